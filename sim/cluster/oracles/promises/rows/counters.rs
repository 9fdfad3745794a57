//! The promises of `src/core/spec/gossip.md` about counters.

use std::time::Duration;

use firedrill_core::id::CounterName;

use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::row::{Check, Due, Needs, Promise, Timed};
use crate::oracles::promises::settings::millis;
use crate::oracles::promises::situation::{Situation, ms};
use crate::oracles::subsystem::Subsystem;
use crate::scenario::model::{HostIx, Work};

const COUNTER_NAMES_MAX: usize = 64;

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "increment_spreads",
        claim: "An increment reaches every node of a small cluster with the next nudge.",
        source: "src/core/spec/gossip.md, Counters",
        needs: Needs { subsystem: Subsystem::Counters, ..Needs::gossip(2..=5) },
        situation: count,
        check: Check::Within(Timed {
            formula: "clamp(P/4, 50 ms, P) + L",
            span: |settings| (settings.push / 4).max(millis(50)).min(settings.push) + settings.delay,
            due: increment_spreads,
        }),
    },
    Promise {
        name: "counter_names_limited",
        claim: "A node takes 64 counter names, from its callers and its peers together, and refuses any more.",
        source: "src/core/spec/gossip.md, Bounds before the merge",
        needs: Needs { subsystem: Subsystem::Counters, ..Needs::gossip(1..=3) },
        situation: name_too_many_counters,
        check: Check::Always(Timed { formula: "", span: |_| Duration::ZERO, due: counter_names_limited }),
    },
];

fn count(situation: &mut Situation) {
    let counter = CounterName::new("sightings").expect("a word is the name of a counter");
    let every_ms = situation.draw.between(10, ms(situation.settings.push));
    situation.work(Work::Increment { counter, counters: 1, by: 1, on: Vec::new() }, every_ms);

    let calm_ms = situation.calm_ms();
    situation.wait_until(calm_ms);
}

fn increment_spreads(facts: &Facts, host: HostIx) -> Option<Due> {
    let tracer = facts.increment.as_ref().filter(|tracer| tracer.origin == host)?;
    let is_settled = facts.settled_since()? < tracer.at && facts.process(host).has_caught_up;
    // A node whose names are used up has to refuse a new one.
    let has_room = facts.running.iter().all(|node| facts.process(node).counter_names < COUNTER_NAMES_MAX);

    (is_settled && has_room && facts.running.len() > 1 && !facts.settings.is_large())
        .then(|| Due::new(tracer.at, facts.running.minus(tracer.reached).is_empty()))
}

/// The first and the last host each want 40 names.
fn name_too_many_counters(situation: &mut Situation) {
    let last = HostIx(situation.hosts.len() - 1);

    for (name, host) in [("visits", HostIx(0)), ("errors", last)] {
        let counter = CounterName::new(name).expect("a word is the name of a counter");
        let every_ms = situation.draw.between(10, 50);

        situation.work(Work::Increment { counter, counters: 40, by: 1, on: vec![host] }, every_ms);
        situation.wait_until(41 * every_ms);
    }
}

fn counter_names_limited(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let is_at_limit = process.has_refused_counter || process.counter_names > COUNTER_NAMES_MAX;

    (is_at_limit && facts.active().contains(host))
        .then(|| Due::new(process.booted_at, process.counter_names == COUNTER_NAMES_MAX))
}
