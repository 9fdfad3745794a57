//! The cluster core of firedrill: membership, cluster-wide counters, [`issuance`] with failover, and [`netting`], as pure state
//! machines.
//!
//! Two layers, each driven by the same four methods (`new`, `handle`, `next_wake`, `view`):
//!
//! - [`node::Node`] takes and returns messages;
//! - [`endpoint::Endpoint`] takes and returns bytes: connections, framing, MACs, limits, queues.
//!
//! A driver owns an
//! [`io::Outbox`], calls `handle` with the time and one input, carries out the outputs in the outbox, and calls again at `next_wake`. Nothing here reads a clock, opens a socket or starts a thread; `no_std`
//! guarantees that.
//!
//! # Example
//!
//! ```
//! use firedrill_core::config::Config;
//! use firedrill_core::id::CounterName;
//! use firedrill_core::io::{Command, NodeInput, Outbox};
//! use firedrill_core::node::{Node, Recovered};
//! use firedrill_core::rng::Seed;
//! use firedrill_core::time::{Instant, Now, WallTime};
//!
//! let text = "cluster = { enabled = true, secret = 'at least 16 bytes', bind_addr = '10.0.0.1:7946' }";
//! let config = Config::parse(text, &[].into())?;
//! let now = Now { instant: Instant::ZERO, wall: WallTime::from_unix_ms(0) };
//! let mut node = Node::new(&config, Seed::from_u64(1), Recovered::default(), now);
//!
//! let visits = CounterName::new("visits")?;
//! let command = Command::Increment { counter: visits.clone(), by: 2 };
//! let mut outbox = Outbox::new();
//! node.handle(now, NodeInput::Command(command), &mut outbox);
//!
//! assert_eq!(node.counter(&visits), 2);
//! for output in outbox.drain() {
//!     // A driver sends, stores or replies here.
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![no_std]

extern crate alloc;

pub mod config;
mod copy_on_write;
mod counter;
pub mod endpoint;
mod event;
pub mod facts;
mod fold;
mod foreign;
pub mod id;
pub mod io;
pub mod issuance;
pub mod limits;
pub mod link;
pub mod map;
mod membership;
pub mod metrics;
pub mod netting;
pub mod node;
mod part;
pub mod placement;
mod replica;
pub mod rng;
pub mod rules;
#[doc(hidden)]
pub mod service;
pub mod time;
pub mod wire;
