//! What a campaign with expensive drills has learned about its failures, so that it does not wait for the same stuck system in every drill.
//!
//! A stuck system is watched for up to 40 minutes. One bug often fails most drills, and that wait then multiplies the time of a campaign.
//! So once a failure is *familiar*, most later drills wait only until the system is suspected to be stuck.
//!
//! Invariants:
//! - Nothing changes before a drill has failed, so a campaign that passes has waited in full in every drill.
//! - Each cell waits in full until it has been stuck itself. Several bugs often fail the same check, and only their cells tell them apart.
//! - A drill that was not waited for in full is *unconfirmed*, and counts as no failure.
//! - The result of a drill depends only on the drills before it in the campaign's order, and not on the number of threads.

use std::collections::{BTreeMap, BTreeSet};

use super::tested::Tested;

/// The drills that make a failure familiar.
const CONFIRMATIONS: u32 = 3;

/// The failures of the drills so far.
#[derive(Debug, Clone, Default)]
pub struct Hindsight {
    by_identity: BTreeMap<String, Seen>,
    version: usize,
}

#[derive(Debug, Clone, Default)]
struct Seen {
    /// The drills that have failed in this way, and passed without their faults.
    confirmations: u32,
    /// Whether a drill has failed in this way without any fault.
    needs_no_fault: bool,
    /// The positions of the cells whose drills have been stuck in this way.
    stuck_cells: BTreeSet<usize>,
}

impl Seen {
    const fn is_familiar(&self) -> bool {
        self.confirmations >= CONFIRMATIONS && !self.needs_no_fault
    }

    /// A drill that mixes faults has no cell.
    fn is_expected_in(&self, cell: Option<usize>) -> bool {
        let has_been_stuck =
            cell.map_or(!self.stuck_cells.is_empty(), |cell| self.stuck_cells.contains(&cell));
        self.is_familiar() && has_been_stuck
    }
}

impl Hindsight {
    /// Takes in the next drill of the campaign.
    pub(super) fn learn(&mut self, tested: &Tested) {
        // Only the drill of a situation is played again without its faults.
        let Some(attempt) = &tested.attempt else { return };
        if tested.failure.is_none() || tested.void.is_some() {
            return;
        }

        let seen = self.by_identity.entry(tested.identity.clone()).or_default();
        let was_familiar = seen.is_familiar();
        if !was_familiar {
            seen.confirmations += u32::from(attempt.needed_cell.is_some());
            seen.needs_no_fault |= attempt.needed_cell.is_none();
        }
        let is_new_cell = tested.is_stuck && seen.stuck_cells.insert(attempt.cell);

        if seen.is_familiar() && !seen.stuck_cells.is_empty() && (!was_familiar || is_new_cell) {
            self.version += 1;
        }
    }

    /// Changes whenever this may give a drill another result.
    pub(super) const fn version(&self) -> usize {
        self.version
    }

    /// Whether a drill of this cell should first be played with a short wait for its recovery.
    pub(super) fn expects_stuck_drill(&self, cell: Option<usize>) -> bool {
        self.by_identity.values().any(|seen| seen.is_expected_in(cell))
    }

    /// Whether such a drill, which fails in this way after the short wait, has probably met a bug that is already reported.
    pub(super) fn is_stuck_as_before(&self, cell: Option<usize>, identity: &str) -> bool {
        self.by_identity.get(identity).is_some_and(|seen| seen.is_expected_in(cell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::campaign::tested::Attempt;
    use crate::model::outcome::Failure;

    fn stuck_in(cell: usize) -> Tested {
        Tested {
            failure: Some(Failure::Invariant("ready".to_owned())),
            identity: "ready on app".to_owned(),
            is_stuck: true,
            attempt: Some(Attempt { cell, needed_cell: Some(cell), ..Attempt::default() }),
            ..Tested::default()
        }
    }

    #[test]
    fn a_wait_is_short_only_for_a_familiar_failure_in_a_cell_that_has_had_it() {
        let mut hindsight = Hindsight::default();
        let short_waits = |hindsight: &Hindsight| {
            [Some(0), Some(1), None].map(|cell| hindsight.is_stuck_as_before(cell, "ready on app"))
        };

        for _ in 0..CONFIRMATIONS {
            assert_eq!(short_waits(&hindsight), [false, false, false]);
            hindsight.learn(&stuck_in(0));
        }
        assert_eq!(short_waits(&hindsight), [true, false, true]);
        assert!(!hindsight.is_stuck_as_before(Some(0), "ready on db"));

        let version = hindsight.version();
        hindsight.learn(&stuck_in(1));
        assert_eq!(short_waits(&hindsight), [true, true, true]);
        assert_ne!(hindsight.version(), version);
    }
}
