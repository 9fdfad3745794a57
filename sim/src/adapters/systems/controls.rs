//! Plays the negative controls of a campaign of programs.
//!
//! They are planned with the survey, and played after the drills: a user who waits for the first failure does not need them.

use std::collections::BTreeMap;

use crate::analysis::campaign::{ControlResult, Report};
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{DrillSpec, Expect, SEEDS_A_SETUP};
use crate::running::drill::Driver;
use crate::running::fuzz::{CellPlan, Control, Extent, Harm, Rota};
use crate::running::pool::{Lookahead, Pool, RunRequest};
use crate::running::stop::Stop;

/// The controls that the cells of a table depend on.
#[derive(Default)]
pub(super) struct Controls {
    /// By the position of the cell. At least one control of each list has to be noticed.
    needed: Vec<Vec<Vec<Control>>>,
    drills: BTreeMap<Control, ControlDrills>,
}

struct ControlDrills {
    later_writes: DrillSpec,
    all_writes: DrillSpec,
}

impl Controls {
    /// `expects` are the expectations that every random drill has.
    pub(super) fn plan(rota: Rota<'_>, cells: &[CellPlan], expects: &[Expect]) -> Self {
        let needed_by =
            |cell: &CellPlan| if cell.obstacle.is_none() { rota.controls(cell) } else { Vec::new() };
        let needed: Vec<_> = cells.iter().map(needed_by).collect();

        let mut drills = BTreeMap::new();
        for control in needed.iter().flatten().flatten() {
            let drill =
                |extent| DrillSpec { expects: expects.to_vec(), ..rota.control_drill(control, extent) };
            drills.entry(control.clone()).or_insert_with(|| ControlDrills {
                later_writes: drill(Extent::LaterWrites),
                all_writes: drill(Extent::AllWrites),
            });
        }
        Self { needed, drills }
    }

    /// Plays them, and withdraws the results of the cells in which a failure would have gone unnoticed.
    pub(super) fn judge<S: Driver>(&self, pool: &Pool<S>, report: &mut Report, stop: &Stop) {
        if self.drills.is_empty() {
            return;
        }

        let play = |controls, extent| self.play(pool, controls, extent, report.seeds.from, stop);
        let mut results = play(self.drills.keys().cloned().collect(), Extent::LaterWrites);

        // Clients may write only at their start, and read from then on.
        let unnoticed =
            results.extract_if(.., |result| !result.noticed && result.control.harm == Harm::DataLoss);
        let unnoticed = unnoticed.map(|result| result.control).collect();
        results.extend(play(unnoticed, Extent::AllWrites));
        results.order_by_key(|result| result.control.clone());

        // A control that was stopped does not show that the checks are blind.
        if stop.is_due() {
            results.retain(|result| result.noticed);
        }
        report.survival.apply_controls(&self.needed, results);
    }

    fn play<S: Driver>(
        &self,
        pool: &Pool<S>,
        controls: Vec<Control>,
        extent: Extent,
        first_seed: u64,
        stop: &Stop,
    ) -> Vec<ControlResult> {
        let request = |control: &Control| {
            let drill = match extent {
                Extent::LaterWrites => &self.drills[control].later_writes,
                Extent::AllWrites => &self.drills[control].all_writes,
            };
            RunRequest::new(with_setup_of(drill.clone(), first_seed))
        };
        let requests: Vec<RunRequest> = controls.iter().map(request).collect();

        let played = Lookahead::new(pool, stop).batch(requests.into_iter());

        let mut results = Vec::new();
        for (control, (request, record)) in controls.into_iter().zip(played) {
            results.push(ControlResult::new(control, extent, &request.scenario, record.as_ref().ok()));
        }
        results
    }
}

/// Gives a drill a seed that shares the set-up of `seed`, of which a worker usually still has a snapshot.
fn with_setup_of(drill: DrillSpec, seed: u64) -> DrillSpec {
    if !drill.has_setup() {
        return drill;
    }

    let first_of_setup = seed - seed % SEEDS_A_SETUP;
    let place = drill.seed % SEEDS_A_SETUP;
    drill.with_seed(first_of_setup.saturating_add(place))
}
