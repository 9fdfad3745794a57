//! Guards of folding. The core turns them off by name.

use super::row::{Sabotage, shown_in};

const GOSSIP: Sabotage = Sabotage::of("gossip");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "folded_for_room",
        without: "nodes fold after every restart, and lose counts that only an absent member has",
        drill: "partition one node while all others lose power, keep counting and are redeployed",
        shown: shown_in("outlives"),
        caught_by: &["counters_exact"],
        ..GOSSIP
    },
    Sabotage {
        guard: "unfolded_remembered",
        without: "nodes fold after pruning a non-folding peer, which then never gets the folded counts",
        drill: "pause a non-folding node until it is pruned, and redeploy the others",
        shown: shown_in("legacy-peer-held"),
        caught_by: &["folded_when_told"],
        ..GOSSIP
    },
    Sabotage {
        guard: "sums_withheld",
        without: "a non-folding peer receives a sum of cells that it already has, and counts them twice",
        drill: "pause a non-folding node, restart all others at once, and redeploy them",
        shown: shown_in("legacy-peer-outlives-all"),
        caught_by: &["counter_bounded"],
        ..GOSSIP
    },
];
