//! Guards of folding. The core turns them off by name.

use super::row::{Sabotage, shown_in};

const GOSSIP: Sabotage = Sabotage::of("gossip");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "folded_for_room",
        without: "nodes fold after every restart, and lose counts that only an absent member has",
        drill: "cut one node off while all others lose power, count on and are deployed",
        shown: shown_in("outlives"),
        caught_by: &["counters_exact"],
        ..GOSSIP
    },
    Sabotage {
        guard: "unfolded_remembered",
        without: "nodes fold once they have forgotten a peer that does not, and that peer lacks the folded counts for good",
        drill: "deploy beside a node that does not fold, and hold it until it is forgotten",
        shown: shown_in("legacy-peer-held"),
        caught_by: &["folded_when_told"],
        ..GOSSIP
    },
    Sabotage {
        guard: "sums_withheld",
        without: "a peer that does not fold is sent a sum beside the cells that it holds, and counts them twice",
        drill: "hold a node that does not fold, restart all others at once, and deploy",
        shown: shown_in("legacy-peer-outlives-all"),
        caught_by: &["counter_bounded"],
        ..GOSSIP
    },
];
