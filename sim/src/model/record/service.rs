//! What the services of a stack were asked in a run, and what they answered.

use serde::{Deserialize, Serialize};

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
    /// The time from the end of the last fault until it served again, in microseconds.
    pub(crate) resumed_after_us: Option<u64>,
}

/// A kind of request that was answered promptly and without a server error, until the first fault.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct UsualRequest {
    pub(crate) listener: Listener,
    pub(crate) kind: String,
    pub(crate) successes: u64,
}
