//! The profile `takeover`: the netting's clusters and faults, with outages around the timeout of take-over.

use std::time::Duration;

use super::kinds::Kind;
use super::{Sketch, Theme, hosts};
use crate::fuzz::Venue;
use crate::fuzz::calls::with_surroundings;
use crate::fuzz::coverage::{Goal, TAKEOVER_GOALS};
use crate::fuzz::profile::Profile;
use crate::planning::planned::takeover;
use crate::planning::planned::{one, store};
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{HostIx, Scenario, StoreSpec, StoreState, Target};

/// Money on nodes that take over each other's scopes.
#[derive(Debug)]
pub(in crate::fuzz) struct Takeover;

impl Profile for Takeover {
    fn name(&self) -> &'static str {
        "takeover"
    }

    fn about(&self) -> &'static str {
        "netting with take-over: nodes that die, pause, flap, restart in turn or are cut off, and outages of the store"
    }

    fn draw(&self, seed: u64, venue: Venue) -> Scenario {
        with_surroundings(Sketch::new(seed, Theme::Takeover).scenario(seed), venue)
    }

    fn sometimes(&self) -> &'static [Goal] {
        TAKEOVER_GOALS
    }
}

/// Enables take-over, and plans the incidents of a drill.
pub(super) fn plan(sketch: &mut Sketch) {
    for netting in sketch.hosts.iter_mut().filter_map(|host| host.netting.as_mut()) {
        netting.sweep.settle_older_than_ms.get_or_insert(2 * netting.epoch_max_age_ms);
    }
    // These drills are longer than those of the netting.
    for workload in &mut sketch.workloads {
        workload.every *= 3;
    }

    let mut at_ms = sketch.draw.between(100, 3_000);
    if sketch.draw.one_in(5) {
        sketch.plan(at_ms, None, takeover());
        at_ms = rolling_restart(sketch, at_ms + 100);
    } else {
        sketch.plan(0, None, takeover());
    }

    // A favourite victim makes one node flap.
    let favourite = one(sketch.host());
    sketch.limit_ms = 0;
    for _ in 0..sketch.draw.between(1, 3) {
        let victim = if sketch.draw.one_in(2) { favourite.clone() } else { sketch.some() };
        let until_ms = incident(sketch, at_ms, victim);
        sketch.limit_ms = sketch.limit_ms.max(until_ms + 7_000);

        if sketch.draw.one_in(2) {
            let kind: Kind = sketch.kinds[sketch.draw.index(sketch.kinds.len())];
            let during_ms = sketch.draw.between(at_ms, until_ms + 5_000);
            sketch.fault(kind, during_ms);
        }
        at_ms = sketch.draw.between(at_ms, until_ms + 9_000);
    }
}

/// Returns when the incident is over.
fn incident(sketch: &mut Sketch, at_ms: u64, victim: Target) -> u64 {
    let (least_ms, most_ms) =
        sketch.draw.pick(&[(500, 5_000), (5_000, 6_500), (6_500, 9_000), (6_500, 18_000)]);
    let lasts_ms = sketch.draw.between(least_ms, most_ms);
    let until_ms = at_ms + lasts_ms;

    let state = sketch.draw.pick(&[StoreState::Away, StoreState::Full]);
    let outage = StoreSpec { state, ..StoreSpec::GOOD };

    match sketch.draw.between(0, 12) {
        8..=11 => return split(sketch, at_ms, lasts_ms, victim),
        12 => sketch.plan(at_ms, Some(lasts_ms), on("evict", victim)),
        0 | 1 => sketch.plan(at_ms, Some(lasts_ms), on("pause", victim)),
        2 => sketch.plan(at_ms, Some(lasts_ms), store(victim, outage)),
        3 => sketch.plan(at_ms, Some(lasts_ms), store(Target::ALL, outage)),
        4 => {
            // Heartbeats overtake each other only on a slow store.
            if sketch.draw.one_in(3) {
                let slow = StoreSpec { latency: Duration::from_millis(700), ..StoreSpec::GOOD };
                sketch.plan(at_ms, Some(lasts_ms), store(Target::ALL, slow));
            }
            return rolling_restart(sketch, at_ms);
        }
        _ => {
            let verb = sketch.draw.pick(&["kill", "kill", "stop"]);
            sketch.plan(at_ms, None, on(verb, victim));
            if !sketch.draw.one_in(4) {
                sketch.plan(until_ms, None, on("restart", Target::DOWN));
            }
        }
    }
    until_ms
}

/// Cuts links between the nodes, while all reach the store. Returns when they work again.
fn split(sketch: &mut Sketch, at_ms: u64, lasts_ms: u64, victim: Target) -> u64 {
    // Only a cut of more than 15 s meets the deadline of a removal.
    let lasts_ms = if sketch.draw.one_in(2) { sketch.draw.between(15_500, 22_000) } else { lasts_ms };
    let one_host = sketch.host();
    let others = (0..sketch.hosts.len()).map(HostIx).filter(|host| *host != one_host);
    let others: Vec<HostIx> = others.collect();

    let fault = match sketch.draw.between(0, 5) {
        0 | 1 => on("isolate", victim),
        2 => between("cut", hosts(others), one(one_host)),
        3 => between("cut", one(one_host), hosts(others)),
        4 => between("cut", one(one_host), one(sketch.draw.pick(&others))),
        _ => {
            let side = others.into_iter().skip(1).filter(|_| sketch.draw.one_in(2));
            action("partition").with("groups", vec![hosts(side.chain([one_host]))])
        }
    };
    sketch.plan(at_ms, Some(lasts_ms), fault);
    at_ms + lasts_ms
}

/// Returns when the last node has started.
fn rolling_restart(sketch: &mut Sketch, mut at_ms: u64) -> u64 {
    let starters = sketch.hosts.iter().filter(|host| host.from_start).count();
    for host in (0..starters).map(HostIx) {
        sketch.plan(at_ms, None, on("stop", one(host)));
        at_ms += sketch.draw.between(300, 1_500);
        sketch.plan(at_ms, None, on("restart", one(host)));
        at_ms += sketch.draw.between(20, 2_000);
    }
    at_ms
}
