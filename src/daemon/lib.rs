//! The production node: SQLite, PostgreSQL and HTTP around the cluster runtime.
//!
//! A service embeds a node with [`open`], and mounts its [`routers`]:
//!
//! ```no_run
//! # async fn service() -> Result<(), Box<dyn std::error::Error>> {
//! use firedrill_daemon::{routers, settings};
//!
//! let settings = settings::load(None, std::env::vars_os())?;
//! let node = firedrill_daemon::open(&settings.config).await?;
//! node.counter("starts")?.increment()?;
//!
//! let app = routers::health(&node).merge(routers::metrics(&node));
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:8080").await?;
//! let interrupted = async { drop(tokio::signal::ctrl_c().await) };
//! axum::serve(listener, app).with_graceful_shutdown(interrupted).await?;
//!
//! node.shutdown().await;
//! # Ok(())
//! # }
//! ```
//!
//! The binary `firedrilld` does the same with all routes:
//!
//! | request | answer |
//! |---|---|
//! | `POST /counters/{name}`, `?by=N` | adds 1 or N; `{"node","counter","value"}` |
//! | `GET /counters/{name}` | the same without adding; 0 for a counter nobody has touched |
//! | `GET /members` | who is in this node's view, itself first |
//! | `GET /health` | UP, with the state of membership, issuance, netting and archive |
//! | `GET /health/ready` | 200, or 503 while catching up, after a start on an outdated copy, and while shutting down |
//! | `GET /health/commit` | 200, or 503 while this node cannot commit a payment |
//! | `GET /health/netting` | 200, or 503 while it cannot commit, credits have stopped, or accounts are frozen |
//! | `GET /metrics` | Prometheus text |
//! | `GET /issuance/at?z=N` | key and amount of tick N, and the row that issued it: `{"key","amount","state",…}` |
//! | `GET /replication` | the present `zeqond`, and per origin the last durable row: `{"origins":[{"origin_node_id":"<origin>#fed","last_seq","updated_zeqond"}]}` |
//! | `GET /lease` | who holds it, at which epoch, the tip, this node's role |
//! | `GET /audit`, `?window=N` | what the rows add up to, and the digest of those up to N (the tip without) |
//! | `GET /election` | the last decision, and why |
//! | `POST /issuance/pause`, `/issuance/resume` | stops this node from sealing, lets it go on |
//! | `POST /netting/scopes/{scope}/movements` | takes a movement: `{"session","seq","outcome"}` |
//! | `GET /netting/scopes/{scope}/movements/{key}` | what became of it |
//! | `POST /netting/scopes/{scope}/session`, `/settle` | opens the scope's session; ends and settles it |
//! | `GET /netting/scopes/{scope}/owner` | which node writes the scope, and where that is |
//! | `GET /netting/balances`, `?account=A` | what accounts have, and what of it is reserved |
//! | `GET /netting/statement?account=A&currency=C` | what changed that, the latest first |
//! | `GET /netting/settled?after=N&wait=S` | sessions as they are settled |
//! | `GET /netting/sessions/{session}/movements` | the movements behind it |
//! | `POST /netting/transfers` | money in or out, outside of netting |
//! | `GET /netting/transfers/{key}` | what became of it |
//! | `GET /netting/orphans`, `POST /netting/sweep` | sessions that are not settled; settles the old ones |
//! | `POST /netting/sessions/{session}/recover` | settles one session, whoever wrote it |
//! | `POST /netting/reconcile` | rebuilds what is reserved |
//! | `GET /openapi.json` | all of this, for programs |
//!
//! Invariants: a request served during shutdown still counts, because the node leaves only after the requests have
//! drained; secret and tokens are never logged; money moves only with a token; beyond loopback, only health and metrics
//! answer without one.

pub mod access;
pub mod admin;
pub mod archive;
pub mod args;
mod compat;
mod connections;
pub mod database_url;
mod endpoint;
pub mod files;
mod forward;
mod issuance;
mod memory;
mod netting;
mod open;
mod openapi;
pub mod reset;
pub mod routers;
mod routes;
pub mod serve;
pub mod settings;
mod state_folder;
pub mod store;
#[doc(hidden)]
pub mod tls;

pub use firedrill_runtime::{Node, NodeHandle};
pub use open::open;
pub use tls::TlsError;
