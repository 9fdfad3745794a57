//! Fits the steps of a drill into its time limit.

use std::time::Duration;

use crate::model::scenario::{Breakpoint, Dialect, DrillSpec, Start};

/// Shortens the waits and faults that cannot be over by the time limit. A scenario file may not have such steps, and every
/// finding has to be a valid file.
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

        // A node that gives up is restarted a millisecond before the end, and must not meet the fault again.
        let gives_up = words.capabilities.programs && step.action.verb.id().may_give_up();
        let before_restart = left.saturating_sub(Duration::from_millis(2));
        let longest = if gives_up && !before_restart.is_zero() { before_restart } else { left };
        step.lasts = step.lasts.map(|lasts| lasts.min(longest));
    }
}
