//! What the deadlines of the netting rely on: no work is left without a request or a timer that continues it.
//!
//! Drills check these after each input. A node never does, so a mistake here cannot stop one in production.

use super::{Asked, Netting, SETTLES_MAX};

impl Netting {
    /// The first invariant that does not hold.
    #[doc(hidden)]
    pub fn broken_invariant(&self) -> Option<&'static str> {
        let asked =
            |is_kind: fn(&Asked) -> bool| self.asks.values().filter(|(_, asked)| is_kind(asked)).count();
        let busy_lanes = self.lanes.values().filter(|lane| lane.is_busy()).count();
        let running_settles = self.settling.running();

        let invariants = [
            (
                busy_lanes == asked(|asked| matches!(asked, Asked::Opening(..) | Asked::Accepting(_))),
                "each busy scope has exactly one request under way",
            ),
            (
                self.lanes.values().all(|lane| lane.is_busy() || !lane.is_wanted()),
                "a call waits only while its scope is busy",
            ),
            (
                running_settles == asked(|asked| matches!(asked, Asked::Settling(_))),
                "each running settlement has exactly one request under way",
            ),
            (running_settles <= SETTLES_MAX, "only a few settlements run at once"),
            (
                self.asks.values().is_sorted_by_key(|(until, _)| *until),
                "requests time out in the order in which they were made",
            ),
        ];
        invariants.into_iter().find_map(|(holds, invariant)| (!holds).then_some(invariant))
    }
}
