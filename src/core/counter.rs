//! The cluster-wide counter: grow-only, one cell per node and boot, merged by maximum.
//!
//! A node writes only its own current cell, so no two writers share one and nothing is counted twice. The value is the
//! saturating sum of the cells: a lower bound of the truth that never falls within a boot.
//!
//! Absent: a decrement. The cells of dead boots leave with a fold (see [`crate::fold`]).
//!
//! Spec: src/core/spec/gossip.md, Counters; New counter cell; Bounds before the merge.

use alloc::vec::Vec;

use crate::id::{Cell, CounterName};
use crate::map::SharedMap;
use crate::replica;

/// All counters, cell by cell.
pub type Counters = SharedMap<CounterName, Cells>;

/// The cells of one counter.
pub type Cells = SharedMap<Cell, u64>;

/// The value of a counter.
pub(crate) fn total(counters: &Counters, name: &CounterName) -> u64 {
    counters.get(name).map_or(0, |cells| cells.values().fold(0, |sum: u64, value| sum.saturating_add(*value)))
}

/// Whether a counter with this name may be written: it exists, or is one of the first `most`.
pub(crate) fn admits(counters: &Counters, name: &CounterName, most: usize) -> bool {
    counters.len() < most || counters.contains_key(name)
}

/// How two sets of counters compare.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Comparison {
    /// They hold something we do not.
    pub(crate) theirs_ahead: bool,
    /// We hold something they do not.
    pub(crate) ours_ahead: bool,
    /// New names of theirs that do not fit.
    pub(crate) refused: usize,
}

/// Predicts what [`merge`] would do.
pub(crate) fn compare(
    ours: &Counters,
    theirs: &Counters,
    most: usize,
    combine: fn(u64, u64) -> u64,
) -> Comparison {
    let mut result = Comparison::default();
    let mut room = most.saturating_sub(ours.len());
    let more_names = replica::compare(ours, theirs, |_, our_cells, their_cells| match our_cells {
        Some(ours) if ours.shares(their_cells) => {}
        Some(ours) => {
            let more_cells = replica::compare(ours, their_cells, |_, our, their| {
                let merged = our.map_or(*their, |our| combine(*our, *their));
                result.ours_ahead |= merged != *their;
                result.theirs_ahead |= Some(&merged) != our;
            });
            result.ours_ahead |= more_cells;
        }
        None if room == 0 => result.refused += 1,
        None => {
            room -= 1;
            result.theirs_ahead = true;
        }
    });
    result.ours_ahead |= more_names;
    result
}

/// Merges `theirs` in, cell by cell; `combine` is the maximum. New names beyond `most` are left out.
pub(crate) fn merge(ours: &mut Counters, theirs: &Counters, most: usize, combine: fn(u64, u64) -> u64) {
    for (name, their_cells) in theirs {
        if !admits(ours, name, most) {
            continue;
        }
        let Some(cells) = ours.get_mut(name) else {
            ours.insert(name.clone(), their_cells.clone());
            continue;
        };
        if cells.shares(their_cells) {
            continue;
        }
        let mut new = Vec::new();
        for (cell, value) in their_cells {
            match cells.get(cell).map(|present| (*present, combine(*present, *value))) {
                None => new.push((cell.clone(), *value)),
                // Only a change ends the sharing.
                Some((present, merged)) if present == merged => {}
                Some((_, merged)) => {
                    cells.insert(cell.clone(), merged);
                }
            }
        }
        cells.extend(new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::{Incarnation, NodeId};
    use crate::limits::COUNTERS_MAX;
    use alloc::format;
    use alloc::vec::Vec;
    use proptest::prelude::*;

    fn cell(node: u8, incarnation: u64) -> Cell {
        Cell { node: NodeId::new(&format!("n{node}")).unwrap(), incarnation: Incarnation(incarnation) }
    }

    fn counters() -> impl Strategy<Value = Counters> {
        let cells =
            proptest::collection::btree_map((0..3u8, 0..3u64).prop_map(|(n, i)| cell(n, i)), 0..5u64, 0..5);
        let cells = cells.prop_map(Cells::from_iter);
        proptest::collection::btree_map(
            "[a-d]".prop_map(|name| CounterName::new(&name).unwrap()),
            cells,
            0..4,
        )
        .prop_map(Counters::from_iter)
    }

    fn merged(a: &Counters, b: &Counters) -> Counters {
        let mut result = a.clone();
        merge(&mut result, b, COUNTERS_MAX, u64::max);
        result
    }

    proptest! {
        #[test]
        fn merge_is_commutative_associative_idempotent(a in counters(), b in counters(), c in counters()) {
            prop_assert_eq!(merged(&a, &b), merged(&b, &a));
            prop_assert_eq!(merged(&merged(&a, &b), &c), merged(&a, &merged(&b, &c)));
            prop_assert_eq!(merged(&a, &a), a);
        }

        #[test]
        fn comparing_foretells_the_merge(a in counters(), b in counters()) {
            let comparison = compare(&a, &b, COUNTERS_MAX, u64::max);
            prop_assert_eq!(comparison.theirs_ahead, merged(&a, &b) != a);
            prop_assert_eq!(comparison.ours_ahead, merged(&a, &b) != b);
        }
    }

    #[test]
    fn the_sum_saturates() {
        let name = CounterName::new("c").unwrap();
        let cells = Cells::from([(cell(1, 1), u64::MAX), (cell(2, 1), 9)]);
        assert_eq!(total(&Counters::from([(name.clone(), cells)]), &name), u64::MAX);
        assert_eq!(total(&Counters::new(), &name), 0);
    }

    #[test]
    fn names_beyond_the_bound_are_refused_and_counted() {
        let named = |range: core::ops::Range<usize>| -> Counters {
            range
                .map(|i| (CounterName::new(&format!("c{i:03}")).unwrap(), Cells::from([(cell(1, 1), 1)])))
                .collect()
        };
        let mut ours = named(0..COUNTERS_MAX - 1);
        let theirs = named(COUNTERS_MAX - 1..COUNTERS_MAX + 2);
        assert_eq!(compare(&ours, &theirs, COUNTERS_MAX, u64::max).refused, 2);
        merge(&mut ours, &theirs, COUNTERS_MAX, u64::max);
        assert_eq!(ours.len(), COUNTERS_MAX);
        let names: Vec<_> = theirs.keys().collect();
        assert!(admits(&ours, names[0], COUNTERS_MAX) && !admits(&ours, names[1], COUNTERS_MAX));
    }
}
