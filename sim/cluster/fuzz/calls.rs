//! Adds clients of the typed API and failing listeners to the drill of any profile.

use std::time::Duration;

use super::Venue;
use super::draw::Draw;
use super::planned::{self, Planned};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{Action, Scenario, Start, Step, Target};

/// A step that makes one call.
pub(super) fn call(op: &str) -> Action {
    action("call").with("op", op)
}

/// Adds them. They have a random generator of their own, so the faults of a seed do not depend on them.
pub(super) fn with_calls(mut drill: Scenario, venue: Venue) -> Scenario {
    let mut draw = Draw::new(drill.seed, "calls");
    let limit_ms = u64::try_from(drill.time_limit.as_millis()).unwrap_or(u64::MAX);

    // Calls such as `settle` shorten sessions, so some drills do without.
    let has_netting = drill.hosts.iter().any(|host| host.netting.is_some());
    if has_netting && !draw.one_in(4) {
        repeat(&mut drill, call("any"), draw.between(1, 500), draw.pick(&[70, 130, 330]), limit_ms);
    } else if venue == Venue::Turmoil && !has_netting {
        let every_ms = (limit_ms / 12).max(1);
        repeat(
            &mut drill,
            call("any").with("on", Target::ALL),
            draw.between(1, every_ms),
            every_ms,
            limit_ms,
        );
    }

    // On turmoil, accepts fail without a step.
    if venue == Venue::Full && draw.one_in(4) {
        let failure = Planned {
            at_ms: draw.between(1, limit_ms / 2),
            lasts_ms: None,
            action: on("fail_accept", Target::ALL),
        };
        for step in planned::steps(limit_ms, vec![failure]) {
            insert(&mut drill, step);
            drill.needs_full = true;
        }
    }
    drill
}

/// Adds a step that repeats until shortly before `end_ms`.
pub(super) fn repeat(drill: &mut Scenario, action: Action, at_ms: u64, every_ms: u64, end_ms: u64) {
    for step in
        planned::steps(end_ms.saturating_sub(every_ms), vec![Planned { at_ms, lasts_ms: None, action }])
    {
        let every = Some(Duration::from_millis(every_ms));
        insert(drill, Step { every, until: Some(Duration::from_millis(end_ms - 1)), ..step });
    }
}

fn insert(drill: &mut Scenario, step: Step) {
    let time = |step: &Step| if let Start::At(at) = step.start { Some(at) } else { None };
    debug_assert!(
        !drill.steps.iter().any(|step| matches!(step.start, Start::AfterStep(..))),
        "indices may shift"
    );

    let index = drill.steps.iter().position(|other| time(other) > time(&step)).unwrap_or(drill.steps.len());
    drill.steps.insert(index, step);
}
