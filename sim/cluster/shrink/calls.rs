//! Writes the calls that `any` has drawn out as steps.
//!
//! Removing anything changes all later draws, so a failure that depends on two of them could hardly be shrunk otherwise.

use std::time::Duration;

use super::remap::keep_steps;
use super::valid::settled;
use crate::planning::planned::{NOWHERE, insert};
use crate::scenario::Scenario;
use crate::scenario::model::{Action, Start, Step};

pub(super) fn draws_calls(step: &Step) -> bool {
    step.action.is("call") && step.action.args.text("op") == Some("any")
}

/// The drill with these calls in place of its `any` steps. None if no file could say that.
pub(super) fn written_out(scenario: &Scenario, calls: Vec<(Duration, Action)>) -> Option<Scenario> {
    let mut written = scenario.clone();
    let others: Vec<usize> =
        (0..written.steps.len()).filter(|ix| !draws_calls(&written.steps[*ix])).collect();
    keep_steps(&mut written, &others);

    for (at, action) in calls {
        let start = Start::At(at.min(written.time_limit));
        let step = Step {
            id: None,
            start,
            action,
            lasts: None,
            each_time: false,
            every: None,
            until: None,
            span: NOWHERE,
        };
        insert(&mut written, step);
    }
    settled(written)
}
