//! Adds to the drill of any profile what surrounds a node: clients of its API, an operator, host names and a failing listener.

use std::time::Duration;

use super::bursts::with_bursts;
use super::{Venue, unusual};
use crate::planning::draw::Draw;
use crate::planning::planned::{self, Planned, call, insert, limit_ms, repeat};
use crate::scenario::catalog::on;
use crate::scenario::catalog::properties::{ClockEffect, Properties, Role};
use crate::scenario::model::{Scenario, Start, Step, Target};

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

/// Adds the steps of a file that stand for settings of the daemon. Only a whole node has a state folder.
pub(super) fn keep_settings(drill: &mut Scenario, file: &Scenario, venue: Venue) {
    let is_setting = |step: &&Step| {
        step.action.is("takeover") || (step.action.is("state_folder") && venue == Venue::Turmoil)
    };
    for step in file.steps.iter().filter(is_setting) {
        insert(drill, Step { id: None, start: Start::At(Duration::ZERO), lasts: None, ..step.clone() });
    }
}

/// Enables take-over from the start, if the other drill enables it at all.
pub(super) fn keep_takeover(drill: &mut Scenario, other: &[Step]) {
    if let Some(step) = other.iter().find(|step| step.action.is("takeover")) {
        insert(drill, Step { start: Start::At(Duration::ZERO), ..step.clone() });
    }
}

/// Adds random calls. They have a random generator of their own, so the faults of a seed do not depend on them.
pub(super) fn with_calls(mut drill: Scenario, venue: Venue) -> Scenario {
    let mut draw = Draw::new(drill.seed, "calls");
    let limit_ms = limit_ms(&drill);

    let has_netting = drill.hosts.iter().any(|host| host.netting.is_some());
    if has_netting {
        // Calls such as `settle` shorten sessions, so some drills do without.
        let has_calls = !draw.one_in(4);
        with_bursts(&mut drill, &mut draw, has_calls);
    } else if venue == Venue::Turmoil {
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

/// Adds random calls, and in some drills commands of an operator, host names, a failing listener or name server, foreign frames or unusual values.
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

    // While every node keeps its address, the addresses from the first lookup are enough.
    let has_move = drill.steps.iter().any(|step| step.action.args.0.contains_key("addr"));
    if venue == Venue::Turmoil && drill.seeds_by_name && !has_move && draw.one_in(2) {
        let at_ms = draw.between(1, limit_ms / 2);
        let failure = Planned { at_ms, lasts_ms: None, action: on("fail_lookups", Target::ALL) };
        for step in planned::steps(limit_ms, vec![failure]) {
            insert(&mut drill, step);
        }
    }

    drill
}

/// An operator confirms only a clock that is right.
fn has_right_clocks(drill: &Scenario) -> bool {
    let moves_clock = |step: &Step| {
        Properties::of(step.action.verb).clock != ClockEffect::None || step.action.args.0.contains_key("wall")
    };
    drill.hosts.iter().all(|host| host.wall_offset_us == 0) && !drill.steps.iter().any(moves_clock)
}
