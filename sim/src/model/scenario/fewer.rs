//! A scenario with fewer steps, as shrinking and fuzzing need it.

use super::breakpoint::earliest_with_breakpoints;
use super::model::{Moment, Start, StepIx};
use super::spec::DrillSpec;

/// The same drill with fewer steps. Who counted from one that is gone fires when it would have.
pub(crate) fn without_steps(scenario: &DrillSpec, keep: impl Fn(usize) -> bool) -> DrillSpec {
    let moments = earliest_with_breakpoints(&scenario.steps);
    let place = |StepIx(ix): StepIx| keep(ix).then(|| StepIx((0..ix).filter(|ix| keep(*ix)).count()));
    let mut less = scenario.clone();
    less.steps = Vec::new();
    for (ix, step) in scenario.steps.iter().enumerate().filter(|(ix, _)| keep(*ix)) {
        let mut step = step.clone();
        if let Start::AfterStep(before, delay) = step.start {
            step.start =
                place(before).map_or(Start::At(moments[ix]), |before| Start::AfterStep(before, delay));
        }
        less.steps.push(step);
    }
    less.expects.retain_mut(|expect| {
        [&mut expect.from, &mut expect.until].into_iter().all(|moment| match moment {
            Some(Moment::Step(step)) => place(*step).map(|place| *step = place).is_some(),
            Some(Moment::At(_) | Moment::Event(_)) | None => true,
        })
    });
    less
}
