//! Edge cases that are added to a finished drill, so that they meet every other fault: counters that saturate, increments right
//! before a clean stop, and a rotation of the secret in which some hosts run ahead.

use std::time::Duration;

use firedrill_core::id::CounterName;

use super::Sketch;
use crate::fuzz::Venue;
use crate::planning::planned::NOWHERE;
use crate::scenario::catalog::on;
use crate::scenario::model::{HostIx, Target, Work, Workload};

/// The largest integer that a scenario file can hold.
const INCREMENT_MAX: u64 = i64::MAX.unsigned_abs();
/// Increments before a stop. The first is pushed at once, so only the final document has the others.
const BURST: u64 = 3;
/// The most stops of a drill that get such a burst.
const BURSTS_MAX: usize = 3;

pub(super) fn add(sketch: &mut Sketch) {
    if sketch.draw.one_in(10) {
        huge_increments(sketch);
    }
    if sketch.draw.one_in(2) {
        increments_before_stops(sketch);
    }

    // Few drills of a mixed campaign sign their frames, so most of those rotate. A campaign on turmoil signs in every drill.
    let rotates = match sketch.venue {
        Venue::Fast => false,
        Venue::Full => !sketch.has_wire_story && !sketch.draw.one_in(4),
        Venue::Turmoil => sketch.draw.one_in(6),
    };
    // A host of another cluster would get the new secret, too.
    if rotates && sketch.oracles_off.is_empty() {
        hasty_rotation(sketch);
    }
}

/// A total saturates after 3 to 65 increments, and single cells and their folds follow.
fn huge_increments(sketch: &mut Sketch) {
    // Stories with many counters depend on the size of their document.
    if let Some(Workload { work: Work::Increment { by, counters: 1, .. }, .. }) = sketch.workloads.first_mut()
    {
        *by = INCREMENT_MAX >> sketch.draw.between(0, 5);
    }
}

fn increments_before_stops(sketch: &mut Sketch) {
    let every_ms = if sketch.venue == Venue::Turmoil { sketch.venue.tick_ms() } else { 1 };
    let burst_ms = BURST * every_ms;
    let times_ms = burst_ms + 1..sketch.limit_ms;
    let stops = sketch.planned.iter().filter(|step| step.action.is("stop") && times_ms.contains(&step.at_ms));

    for stop in stops.take(BURSTS_MAX) {
        let counter = CounterName::new("last_words").expect("the literal is a valid counter name");
        let on = stop.action.args.hosts("target").to_vec();
        sketch.workloads.push(Workload {
            work: Work::Increment { counter, counters: 1, by: 1, on },
            every: Duration::from_millis(every_ms),
            from: Duration::from_millis(stop.at_ms - burst_ms),
            until: Some(Duration::from_millis(stop.at_ms)),
            span: NOWHERE,
        });
    }
}

/// Some hosts remove the old secret while the others still sign with it, and may not even have installed the new one.
fn hasty_rotation(sketch: &mut Sketch) {
    let (ahead, behind) = sketch.way();
    let hosts = (0..sketch.starters()).map(HostIx);
    let hasty = hosts.filter(|host| *host == ahead || (*host != behind && sketch.draw.one_in(2)));
    let hasty = Target::Hosts(hasty.collect());
    let everybody = Target::Hosts((0..sketch.hosts.len()).map(HostIx).collect());

    let push_ms = sketch.push_ms;
    let install_ms = sketch.draw.between(push_ms, 6 * push_ms);
    let use_ms = install_ms + sketch.draw.between(1, push_ms);
    let remove_ms = use_ms + sketch.draw.between(1, push_ms);
    let repair_ms = remove_ms + sketch.draw.between(2 * push_ms, 2 * sketch.suspicion_ms);

    // The operator completes the rotation, or accepts the old secret again. Then the cluster has to work with both in use.
    let (installed, repaired, last_stage) = match sketch.draw.between(0, 2) {
        0 => (hasty.clone(), everybody, "remove"),
        1 => (everybody.clone(), everybody, "remove"),
        _ => (everybody, hasty.clone(), "use"),
    };
    let stages = [
        (install_ms, installed, "install"),
        (use_ms, hasty.clone(), "use"),
        (remove_ms, hasty, "remove"),
        (repair_ms, repaired, last_stage),
    ];
    for (at_ms, target, stage) in stages {
        sketch.plan(at_ms, None, on("rotate_secret", target).with("stage", stage));
    }
    sketch.limit_ms = sketch.limit_ms.max(repair_ms + push_ms);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fuzz::profile::Profile;
    use crate::fuzz::{Gossip, Mix};
    use crate::scenario::Scenario;

    #[test]
    fn two_hundred_seeds_have_each_edge_case() {
        let drills: Vec<_> = (0..200).map(|seed| Gossip.draw(seed, Mix::ALL.venue(seed))).collect();
        let with_workload = |wanted: fn(&Workload) -> bool| {
            drills.iter().filter(|drill| drill.workloads.iter().any(wanted)).count()
        };
        assert!(with_workload(|load| matches!(load.work, Work::Increment { by, .. } if by > 1 << 56)) >= 5);
        assert!(
            with_workload(
                |load| matches!(&load.work, Work::Increment { counter, .. } if counter.as_str() == "last_words")
            ) >= 5
        );

        // An orderly rotation has three steps for each host.
        let is_hasty =
            |drill: &Scenario| drill.steps.iter().filter(|step| step.action.is("rotate_secret")).count() == 4;
        assert!(drills.iter().any(is_hasty));
    }
}
