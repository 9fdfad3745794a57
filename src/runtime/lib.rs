//! The tokio driver of the cluster core: the package that a service embeds.
//!
//! ```no_run
//! # use std::collections::BTreeMap;
//! # use firedrill_core::config::Config;
//! # use firedrill_runtime::Cluster;
//! # async fn service() -> Result<(), Box<dyn std::error::Error>> {
//! let config = Config::parse(&std::fs::read_to_string("firedrill.toml")?, &BTreeMap::new())?;
//! let cluster = Cluster::start(&config).await?;
//! let sightings = cluster.counter("sightings")?;
//! sightings.increment()?;
//! cluster.leave().await;
//! # Ok(())
//! # }
//! ```
//!
//! [`Node`] adds issuance and netting on durable stores, with a typed API. `firedrill_daemon::open` starts one.
//!
//! [`Cluster`] runs a node on real sockets; [`ClusterHandle`] is the cheap clone that request handlers keep. [`Driver`]
//! is the same with its network, clock, seed and observer passed in. That is how a simulation runs the production
//! code: no cargo feature swaps anything.
//!
//! Invariants: the driver decides nothing. The core sets every policy (whom to dial, when to close, what to drop, how
//! long to wait), and the driver carries out its outputs in the order in which they were pushed. Nothing here buffers
//! without limit. The order of inputs depends only on what arrives, so a simulated run can be replayed.
//!
//! Absent: time limits and back-off (the core closes a link that takes too long), any use of what a peer sends on a
//! link that this node dialled (it is read only to notice the link's end), any randomness except the first seed,
//! unbounded channels. A blocking thread is used only to read `secrets_file` again, and for an audit.

mod advertise;
mod clock;
mod cluster;
mod driver;
#[doc(hidden)]
pub mod files;
mod handle;
mod journal;
mod names;
pub mod node;
mod pipes;
pub mod refusal;
mod secrets;
mod shared;
mod store;
#[doc(hidden)]
pub mod task;
mod unused;
mod watched;

pub use advertise::resolve_advertised;
pub use clock::{Clock, SystemClock};
pub use cluster::Cluster;
pub use driver::{Bound, Driver, Observer, StartError};
pub use files::LinesError;
#[doc(inline)]
pub use firedrill_io::{Listener, Net, TokioNet, Uptime};
pub use handle::{ClusterHandle, CommandError, Counter, Departure, MemberEvent, MemberEvents};
pub use node::{Node, NodeHandle};
pub use secrets::load_secrets;
pub use store::{Ledger, MemoryLedger, MemoryStore, Store, StoreError, StoreFuture};
pub use unused::{UnusedKey, unused_keys};

// A connection that the kernel has not given up would swallow writes for longer than the core expects.
const _: () =
    assert!(firedrill_io::UNACKNOWLEDGED_MAX.as_nanos() == firedrill_core::limits::WRITE_TIMEOUT.as_nanos());

/// The code on the page about embedding has to compile.
#[cfg(doctest)]
#[doc = include_str!("../../docs/cluster/embed.md")]
struct Page;
