//! The cluster core of firedrill: membership and cluster-wide counters as pure state machines.
//!
//! Two layers, each driven by the same four methods (`new`, `handle`, `next_wake`, `view`):
//!
//! - [`node::Node`] takes and returns messages;
//! - [`endpoint::Endpoint`] takes and returns bytes: connections, framing, MACs, limits, queues.
//!
//! A driver owns an
//! [`io::Outbox`], calls `handle` with the time and one input, carries out the outputs in the outbox, and calls again at `next_wake`. Nothing here reads a clock, opens a socket or starts a thread; `no_std`
//! guarantees that.

#![no_std]

extern crate alloc;

pub mod config;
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
pub mod time;
pub mod wire;
