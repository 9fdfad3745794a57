//! The event engine: the cluster as machines on the simulator of [`firedrill_world`].
//!
//! - [`EventEngine`] uses the testbed's terms: faults and [`crate::engine::Step`]s;
//! - the cluster node is a machine in fast ([`FastNode`]) or full ([`FullNode`]) wire mode.
//!
//! Absent: panics are not caught here (the caller decides what a panic means), and the engine knows nothing about
//! scenarios, oracles or expectations.

pub(super) mod cluster;
mod fast;
pub(super) mod full;
mod heartbeat_tasks;
pub(super) mod machine;
pub(crate) mod strangers;
pub(super) mod tcp;

pub use cluster::{EventEngine, EventOptions};
pub use fast::FastNode;
pub use full::FullNode;
