//! The values that situations draw for the keys of their verbs.

use crate::model::scenario::{Action, Value};
use crate::running::fuzz::draw::Draw;

/// The key that ends the delay of a task early.
pub(in crate::running::fuzz) const UNTIL_OVERTAKEN: &str = "until_overtaken";

/// From minutes, as after a late NTP correction, to a day.
pub(in crate::running::fuzz) fn clock_step_us(draw: &mut Draw<'_>) -> i64 {
    draw.one_of(&[2, 10, 60, 24 * 60]) * 60_000_000
}

/// Only 500 leaves open whether the request has taken effect. A single error tests the retry, and a series what follows the last one.
pub(in crate::running::fuzz) fn error_reply(
    action: Action,
    is_after_effect: bool,
    draw: &mut Draw<'_>,
) -> Action {
    let mut action = if is_after_effect {
        action.with("status", Value::Count(500)).with("after_effect", Value::Truth(true))
    } else {
        action.with("status", Value::Count(draw.one_of(&[503, 429, 500])))
    };

    if draw.one_in(3).is_some() {
        action = action.with("times", Value::Count(1));
    }
    action
}

/// Most races need another task to pass, which may take as long as the timeout of a client.
pub(super) fn mostly_until_overtaken(delay: Action, draw: &mut Draw<'_>) -> Action {
    if draw.one_in(4).is_some() { delay } else { delay.with(UNTIL_OVERTAKEN, Value::Truth(true)) }
}

/// The OOM killer often takes one worker, and leaves its parent running.
pub(super) fn sometimes_only_a_worker(crash: Action, draw: &mut Draw<'_>) -> Action {
    crash.with_some("worker", draw.one_in(4).map(|()| Value::Truth(true)))
}
