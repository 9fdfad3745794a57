//! Adds to the drill of any profile what surrounds a node: clients of its API, an operator, host names and a failing listener.

use std::time::Duration;

use super::draw::Draw;
use super::planned::{self, Planned};
use super::{Venue, unusual};
use crate::scenario::catalog::properties::{ClockEffect, Properties, Role};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{Action, Scenario, Start, Step, Target, Value};

/// A step that makes one call.
pub(super) fn call(op: &str) -> Action {
    action("call").with("op", op)
}

/// Adds the calls and settings of a file that have a fixed time. Under other faults, calls can have other results.
pub(crate) fn keep_calls(drill: &mut Scenario, file: &Scenario) {
    let is_kept = |step: &Step| Properties::of(step.action.verb).role == Role::Workload;
    for step in file.steps.iter().filter(|step| is_kept(step) && matches!(step.start, Start::At(_))) {
        let mut step = Step { id: None, ..step.clone() };
        step.action.args.0.remove("returns");
        step.action.args.0.remove("shows");
        // Nothing starts a latecomer before the call any more.
        if step.action.args.named().all(|host| file.hosts[host.0].from_start) {
            insert(drill, step);
        }
    }
}

/// A step that enables take-over.
pub(super) fn takeover() -> Action {
    action("takeover").with("enable", Value::Truth(true))
}

/// Enables take-over from the start, if the other drill enables it at all.
pub(super) fn keep_takeover(drill: &mut Scenario, other: &[Step]) {
    if let Some(step) = other.iter().find(|step| step.action.is("takeover")) {
        insert(drill, Step { start: Start::At(Duration::ZERO), ..step.clone() });
    }
}

fn limit_ms(drill: &Scenario) -> u64 {
    u64::try_from(drill.time_limit.as_millis()).unwrap_or(u64::MAX)
}

/// Adds random calls. They have a random generator of their own, so the faults of a seed do not depend on them.
pub(super) fn with_calls(mut drill: Scenario, venue: Venue) -> Scenario {
    let mut draw = Draw::new(drill.seed, "calls");
    let limit_ms = limit_ms(&drill);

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

    drill
}

/// Adds random calls, and in some drills commands of an operator, host names, a failing listener, foreign frames or unusual values.
pub(super) fn with_surroundings(drill: Scenario, venue: Venue) -> Scenario {
    let mut drill = with_calls(drill, venue);
    let mut draw = Draw::new(drill.seed, "surroundings");
    let limit_ms = limit_ms(&drill);

    let mut actions = Vec::new();
    // On turmoil, accepts fail without a step.
    if venue == Venue::Full && draw.one_in(4) {
        actions.push(on("fail_accept", Target::ALL));
        drill.needs_full = true;
    }
    if venue != Venue::Fast && Draw::new(drill.seed, "foreign").one_in(5) {
        actions.push(on("foreign_frames", Target::ANY));
        drill.needs_full = true;
    }
    if drill.hosts.iter().all(|host| host.issuance.is_some()) {
        if has_right_clocks(&drill) && draw.one_in(4) {
            actions.push(on("confirm_clock", Target::ANY));
        }
        if draw.one_in(4) {
            actions.push(on("accept_loss", Target::ALL));
        }
    }

    let planned = actions.into_iter().map(|action| Planned {
        at_ms: draw.between(1, limit_ms * 9 / 10),
        lasts_ms: None,
        action,
    });
    for step in planned::steps(limit_ms, planned.collect()) {
        insert(&mut drill, step);
    }

    unusual::vary(&mut drill);
    drill.seeds_by_name |= draw.one_in(if venue == Venue::Turmoil { 3 } else { 8 });
    drill
}

/// An operator confirms only a clock that is right.
fn has_right_clocks(drill: &Scenario) -> bool {
    let moves_clock = |step: &Step| {
        Properties::of(step.action.verb).clock != ClockEffect::None || step.action.args.0.contains_key("wall")
    };
    drill.hosts.iter().all(|host| host.wall_offset_us == 0) && !drill.steps.iter().any(moves_clock)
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
    let index = drill.steps.iter().position(|other| time(other) > time(&step)).unwrap_or(drill.steps.len());

    for other in &mut drill.steps {
        if let Start::AfterStep(earlier, _) = &mut other.start
            && earlier.0 >= index
        {
            earlier.0 += 1;
        }
    }
    drill.steps.insert(index, step);
}
