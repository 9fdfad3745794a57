//! How the faults of a run relate to the work of its clients.

use serde::{Deserialize, Serialize};

/// A smaller drill keeps this many replies. The first few may be only a handshake.
const REPLIES_KEPT: usize = 8;

/// What the clients of a run did around its faults.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct ClientWork {
    /// Whether a fault met attempted requests, or acknowledged data that is checked later.
    pub(crate) is_met: bool,
    /// Whether client programs did the work. The built-in clients always go on after the faults, and never end early.
    pub(crate) is_of_programs: bool,
    /// The replies that client programs got before the first fault.
    pub(crate) served_before: usize,
    /// The same between the end of the last fault and the time limit.
    pub(crate) served_after: usize,
}

impl ClientWork {
    /// Whether a finding has to go on meeting work.
    pub(crate) const fn binds_finding(self) -> bool {
        self.is_met && self.is_of_programs
    }

    /// Whether a smaller drill has enough of this work left. A corrected system may serve nothing while a fault lasts, and a check
    /// that refuses an empty result would then fail for ever.
    pub(crate) fn is_kept_in(self, smaller: Self, has_faults: bool) -> bool {
        let before = self.served_before.min(REPLIES_KEPT);
        let in_all = (self.served_before + self.served_after).min(REPLIES_KEPT);

        smaller.served_before >= before
            && smaller.served_before + smaller.served_after >= in_all
            && (smaller.is_met || !self.binds_finding() || !has_faults)
    }
}
