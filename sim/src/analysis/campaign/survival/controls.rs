//! What the negative controls mean for a table whose drills have been played.

use super::{ControlResult, Counts, Doubt, Survival};
use crate::running::fuzz::Control;

impl Survival {
    /// `needed` has the lists of controls of each cell. A control without a result was not played.
    pub(crate) fn apply_controls(&mut self, needed: &[Vec<Vec<Control>>], results: Vec<ControlResult>) {
        assert_eq!(needed.len(), self.cells.len(), "the controls were planned for this table");

        let result_of = |control: &Control| results.iter().find(|result| result.control == *control);
        let is_noticed = |control: &Control| result_of(control).is_some_and(|result| result.noticed);

        for (cell, lists) in self.cells.iter_mut().zip(needed) {
            let Some(unnoticed) = lists.iter().find(|list| !list.iter().any(is_noticed)) else { continue };
            cell.unnoticed = unnoticed.iter().find_map(result_of).cloned();

            let doubt = if cell.unnoticed.is_some() { Doubt::NoWitness } else { Doubt::NoControl };
            let had_shared_volume = cell.doubts.remove(&Doubt::SharedVolume);
            if cell.counts.withdraw_passes() > 0 || had_shared_volume {
                cell.doubts.insert(doubt);
            }
            cell.tried_points.clear();
        }

        if !results.iter().any(|result| result.noticed) {
            self.mixed.withdraw_passes();
        }
        self.controls = results;
    }
}

impl Counts {
    /// Counts the drills that have passed as not judged. Returns their number.
    const fn withdraw_passes(&mut self) -> u64 {
        let passed = self.survived + self.partly_tried;

        // Those that were partly tried are inconclusive already.
        self.inconclusive += self.survived;
        self.not_judged += passed;

        self.survived = 0;
        self.partly_tried = 0;
        self.with_exit = 0;
        passed
    }
}
