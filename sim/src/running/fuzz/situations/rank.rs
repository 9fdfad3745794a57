//! How early and how often a round plays each situation.

use super::{CONCURRENCY, Course, POWER_LOSS, POWER_LOSS_WHEN_AGED, PROCEDURE, SITUATIONS, Situation};

/// The situations that have found the most bugs for their cost. The rest follow in the order of the table.
const BY_YIELD: &[&str] = &[
    "request twice",
    "lost reply",
    "error reply",
    "broken reconnect",
    "long outage",
    "long silence",
    POWER_LOSS,
    POWER_LOSS_WHEN_AGED,
    PROCEDURE.name,
    "two writes at once",
    "two visits at once",
    "read during write",
    "lost request",
    "crash",
    "deploy",
    "long pause",
    "outage while idle",
    "split message",
    "clock back",
    "failed sync",
    "half-open connection",
];

impl Situation {
    /// The most drills of one cell in a round, where those take milliseconds. A power loss finds most, since it also loses data.
    pub(in crate::running::fuzz) fn turns_max_if_cheap(&self) -> u64 {
        if self.name == POWER_LOSS { 24 } else { 8 }
    }

    /// Situations with a lower rank come earlier in a round.
    pub(in crate::running::fuzz) fn rank(&self) -> u32 {
        if self.course == Course::Aged { rank_when_aged() } else { rank_of(self.name) }
    }
}

/// All aged drills continue from one snapshot, so they share a rank.
pub(in crate::running::fuzz) fn rank_when_aged() -> u32 {
    rank_of(POWER_LOSS_WHEN_AGED)
}

fn rank_of(situation: &str) -> u32 {
    let rows = SITUATIONS.iter().chain(CONCURRENCY);
    let names = BY_YIELD.iter().copied().chain(rows.map(|situation| situation.name));
    (0..)
        .zip(names)
        .find(|(_, name)| *name == situation)
        .map(|(rank, _)| rank)
        .expect("it is a row of the table")
}
