//! The determinism check of a campaign: a campaign proves nothing unless its drills repeat.

use std::time::Duration;

use super::called::name;
use super::text;
use crate::analysis::backend::{Halt, Outcome, Play};
use crate::analysis::campaign::{Generator, Plan};
use crate::analysis::replay::{self, Comparison};
use crate::model::record::Record;
use crate::model::scenario::stack::SETUP;

/// What one run tells about the others of its campaign. It is empty if no run was needed.
#[derive(Default)]
pub(super) struct Sample {
    /// The nominal cost.
    pub(super) cost: Duration,
    /// The files of the real machine that it read.
    pub(super) files: Vec<String>,
}

/// Checks the first drill before the campaign. Returns `None` if that would take too much of the budget.
pub(super) fn check_before(generator: &dyn Generator, plan: &Plan) -> Result<Option<Sample>, Halt> {
    let stop = plan.stop.within(plan.budget.map(|budget| budget / 4));
    check(generator, plan, 0, &Play { stop, may_reuse: true, ..Play::default() })
}

/// Checks a drill that the campaign has played to its end, so this needs no time limit. Returns `None` after Ctrl-C.
pub(super) fn check_after(
    generator: &dyn Generator,
    plan: &Plan,
    first_finished: Option<u64>,
) -> Result<Option<Sample>, Halt> {
    // Without such a drill, the campaign cannot pass.
    let Some(place) = first_finished else { return Ok(Some(Sample::default())) };

    let play = Play { stop: plan.stop.clone(), may_reuse: true, ..Play::default() };
    match check(generator, plan, place, &play) {
        // A program may have been replaced since the snapshot was taken. That gets a warning, and two new runs can still be compared.
        Err(Halt::Usage(_)) => check(generator, plan, place, &Play { may_reuse: false, ..play }),
        checked => checked,
    }
}

fn check(generator: &dyn Generator, plan: &Plan, place: u64, play: &Play) -> Result<Option<Sample>, Halt> {
    let Some(seed) = plan.seed_at(generator, place) else { return Ok(Some(Sample::default())) };
    let play = Play { has_two_jobs: plan.jobs > 1, ..play.clone() };

    match replay::replay(&*generator.drill(place, seed).0, None, &play) {
        Ok((outcome, Comparison::NotDeterministic(difference))) => Err(text::parted(&outcome, &difference)),
        // Every other seed would say the same.
        Ok((Outcome { record: Record { violation: Some(broken), .. }, .. }, _))
            if broken.oracle == SETUP.name =>
        {
            Err(format!("the stack does not come up: {}; `{} run` shows what it prints", broken.fact, name())
                .into())
        }
        Ok((outcome, _)) => Ok(Some(Sample {
            cost: outcome.record.cost.setup + outcome.record.cost.drill,
            files: outcome.recording.files.into_keys().collect(),
        })),
        Err(Halt::Stopped(_)) => Ok(None),
        Err(halt) => Err(halt),
    }
}
