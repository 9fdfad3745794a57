//! Counters of nodes that have folded different boots, made comparable.
//!
//! Written apart from the core's own folding, which it judges.
//!
//! Spec: src/core/spec/gossip.md, Folded boots.

use firedrill_core::id::{Cell, Incarnation, NodeId};
use firedrill_core::wire::message::{Cells, Counters, Folds};

/// Whether a fold holds this cell's count.
pub(crate) fn holds(folds: &Folds, cell: &Cell) -> bool {
    folds.get(&cell.node).is_some_and(|up_to| cell.incarnation <= *up_to)
}

/// The same counts, with all cells that a fold holds in one.
pub(crate) fn folded(counters: &Counters, folds: &Folds) -> Counters {
    let fold = |cells: &Cells| {
        let mut folded = cells.clone();
        for (node, up_to) in folds {
            let fold = Cell { node: node.clone(), incarnation: *up_to };
            let single = cells.iter_from(|cell| cell.node < *node).take_while(|(cell, _)| **cell < fold);
            if let Some(sum) = single.map(|(_, value)| *value).reduce(u64::saturating_add) {
                folded.retain(|cell, _| cell.node != *node || *cell >= fold);
                let all = folded.get_or_default(fold);
                *all = all.saturating_add(sum);
            }
        }
        folded
    };
    counters.iter().map(|(name, cells)| (name.clone(), fold(cells))).collect()
}

/// How far `now` has folded that `before` had not.
pub(crate) fn further(before: &Folds, now: &Folds) -> Folds {
    let is_new = |(node, up_to): &(&NodeId, &Incarnation)| before.get(*node) != Some(*up_to);
    now.iter().filter(is_new).map(|(node, up_to)| (node.clone(), *up_to)).collect()
}

/// How far either of two has folded.
pub(crate) fn joined(one: &Folds, other: &Folds) -> Folds {
    let mut joined = one.clone();
    for (node, up_to) in other {
        let known = joined.get_or_default(node.clone());
        *known = (*known).max(*up_to);
    }
    joined
}
