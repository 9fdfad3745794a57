//! Fits the steps of a drill into its time limit.

use std::time::Duration;

use crate::model::scenario::{Breakpoint, Dialect, DrillSpec, Start};

/// Shortens the waits and faults that cannot be over by the time limit. No file may have those, and a finding has to be a file.
pub(super) fn end_in_time(scenario: &mut DrillSpec, words: &Dialect) {
    let mut left = scenario.time_limit;
    for step in &mut scenario.steps {
        if let Some(from) = Breakpoint::of_step(step).and_then(|breakpoint| breakpoint.from) {
            left = scenario.time_limit.saturating_sub(from);
        }
        match &mut step.start {
            Start::At(at) => left = scenario.time_limit.saturating_sub(*at),
            Start::AfterEvent(_, wait) | Start::AfterStep(_, wait) => {
                *wait = (*wait).min(left.saturating_sub(Duration::from_millis(1)));
                left -= *wait;
            }
        }
        // Who gives up is restarted a millisecond before the end, and must not meet the fault again.
        let gives_up = words.capabilities.programs && step.action.verb.id().may_give_up();
        let left = left
            .checked_sub(Duration::from_millis(2))
            .filter(|early| gives_up && !early.is_zero())
            .unwrap_or(left);
        step.lasts = step.lasts.map(|lasts| lasts.min(left));
    }
}
