//! Connection policy: whom to dial, when to close a connection, what to drop.
//!
//! `outbound` has one connection per push target (`target` is the machine for one), `inbound` has those that peers and
//! strangers opened; a cluster needs both, since replies never travel back over an accepted connection. No connection
//! says anything about liveness. The machines refer to connections by number and never touch one.
//!
//! Spec: src/core/spec/gossip.md, Connection policy; Limits; Idle limit; Redial the silent; Oldest stranger makes room.

pub(crate) mod inbound;
pub(crate) mod outbound;
pub(crate) mod target;

use core::net::SocketAddr;

pub use inbound::{Credit, Frame};

use serde::{Deserialize, Serialize};

/// Why a dial failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DialError {
    /// Nobody listens there.
    Refused,
    /// There is no route to it.
    Unreachable,
    /// No answer came: a firewall that drops what it forbids, or a machine that is off.
    TimedOut,
    /// The operating system gave another reason.
    Other,
}

impl DialError {
    /// All reasons, in the order of [`Metrics::dials_failed`](crate::metrics::Metrics::dials_failed).
    pub const ALL: [Self; 4] = [Self::Refused, Self::Unreachable, Self::TimedOut, Self::Other];

    /// The reason as a metric label.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::Unreachable => "unreachable",
            Self::TimedOut => "timed_out",
            Self::Other => "other",
        }
    }
}

/// The state of the dials to one address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dials {
    /// Where to.
    pub addr: SocketAddr,
    /// Dials so far.
    pub made: u64,
    /// Of these, the ones that failed.
    pub failed: u64,
    /// Why the last one failed; `None` once one has succeeded since.
    pub failing: Option<DialError>,
}
