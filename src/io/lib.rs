//! What the two tokio drivers share: `firedrill-runtime` for the cluster, and `firedrill-driver` for a user's state machine.
//!
//! Those packages export the items that are offered. The others may change in any release.

mod net;
mod uptime;

pub use net::{Listener, Net, TokioNet, UNACKNOWLEDGED_MAX};
pub use uptime::{Uptime, suspended_so_far};
