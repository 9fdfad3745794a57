//! What the services of a stack were asked in a run, and what they answered.

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use crate::model::scenario::Operation;

use crate::model::scenario::Listener;

/// The work of one service.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ServiceWork {
    pub(crate) name: String,
    /// Whether a fault met requests that it served or sent, or data that it had acknowledged.
    pub(crate) is_met: bool,
    /// The requests that it refused, left unanswered or answered with a server error.
    pub(crate) failed: u64,
    /// Whether it answered a request with success after the time limit.
    pub(crate) has_resumed: bool,
    /// The hosts whose requests those were.
    pub(crate) resumed_callers: Vec<HostIx>,
    /// The time from the end of the last fault until it served again, in microseconds.
    pub(crate) resumed_after_us: Option<u64>,
    /// The other services and the clients that have asked it before the first fault and the time limit.
    pub(crate) callers: Vec<CallerSpan>,
    /// The ports on which it has received HTTP requests from those.
    #[serde(default)]
    pub(crate) http_ports: Vec<u16>,
    /// The other hosts whose programs mount a shared volume that it has changed.
    pub(crate) volume_sharers: Vec<HostIx>,
    /// That of its first replica.
    #[serde(default)]
    pub(crate) first_start: FirstStart,
}

/// How often a program may have changed stored data in the set-up, between its start and its first readiness.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FirstStart {
    pub(crate) syncs: u64,
    pub(crate) sends: u64,
}

impl FirstStart {
    pub(crate) const OPERATIONS: [Operation; 2] = [Operation::Sync, Operation::Send];

    pub(crate) fn count(&mut self, operation: Operation) {
        self.syncs += u64::from(operation == Operation::Sync);
        self.sends += u64::from(operation == Operation::Send);
    }
}

/// When one host has sent requests to a service, in microseconds.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct CallerSpan {
    pub(crate) host: HostIx,
    pub(crate) requests: u64,
    pub(crate) first_us: u64,
    pub(crate) last_us: u64,
}

/// A kind of request that was answered promptly and without a server error, until the first fault.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct UsualRequest {
    pub(crate) listener: Listener,
    pub(crate) kind: String,
    pub(crate) successes: u64,
    /// Whether it is an HTTP `GET`.
    pub(crate) is_read: bool,
    /// When the first such `GET` succeeded.
    pub(crate) first_read_us: u64,
    /// Whether the testbed has repeated it, and has had no reply or a server error.
    pub(crate) fails_repetition: bool,
}
