//! The result of a run: its verdict and numbers, what it reached, and what changed nothing.

use std::collections::BTreeMap;

use firedrill::drill::Firing;
use firedrill::steer;
use firedrill_core::time::{Instant, micros};

use super::reach::Reach;
use super::settle::Settled;
use super::{Drill, EngineLabel, stored, words};
use crate::engine::{HostState, clocks};
use crate::outcome::{Numbers, Outcome, Verdict};
use crate::scenario::model::{HostIx, Scenario, StepIx};

pub(super) fn of(conductor: Drill<'_, '_>, label: EngineLabel, seed: u64, settled: Settled) -> Outcome {
    let firings: Vec<Firing> = conductor.firings().collect();
    let unfired: Vec<StepIx> = conductor.unfired().collect();
    let changes = conductor.changes();
    let cluster = conductor.levers;
    let (scenario, engine) = (cluster.scenario, &*cluster.engine);
    let mut reach = cluster.observer.reach.clone();
    reach_by_steps(&mut reach, scenario, &firings, cluster.push_longest() * 3);
    if settled.convergence.is_some() {
        let up = (0..scenario.hosts.len()).filter(|&ix| engine.state(HostIx(ix)) == HostState::Up);
        reach.settled(up.count());
    }
    let stats = engine.stats();
    let numbers = Numbers {
        convergence_us: settled.convergence.map(micros),
        convergence_bound_us: micros(settled.bound),
        simulated_us: micros(engine.now().since(Instant::ZERO)),
        events: stats.events,
        frames_delivered: stats.frames_delivered,
        frames_lost: stats.frames_lost,
        bytes_sent: stats.bytes_sent,
        increments: cluster.increments,
    };
    let observer = cluster.observer;
    let issuance = observer.takeovers.report(engine);
    let mut netting = None;
    engine.with_store(&mut |store| netting = Some(stored::report(store, observer.lost)));
    let all_met = observer.expectations.all_held() && unfired.is_empty();
    let verdict = match &observer.violation {
        Some(violation) if !violation.liveness => Verdict::Safety,
        _ if !all_met => Verdict::Expectation,
        Some(_) => Verdict::Liveness,
        None => Verdict::Pass,
    };
    Outcome {
        scenario: scenario.name.clone(),
        path: scenario.files.first().map(|file| file.path.clone()).unwrap_or_default(),
        seed,
        engine: label.engine,
        wire: label.wire,
        tick_ms: label.tick_ms,
        verdict,
        expectations: observer.expectations.results(),
        violation: observer.violation,
        unfired_steps: unfired.iter().map(|step| words::step(scenario, *step)).collect(),
        unfired_spans: unfired.iter().map(|step| scenario.steps[step.0].span).collect(),
        ineffective_faults: ineffective(scenario, &firings),
        firings,
        changes,
        reach,
        timeline: observer.timeline.into_entries(),
        issuance,
        netting,
        numbers,
        digest: format!("{:032x}", observer.digest.finish()),
        schedule: cluster.log.into_entries(),
        trail: observer.digest.trail().to_vec(),
        happening: observer.lookout.into_happening(),
    }
}

/// Which verbs fired and had an effect, and which followed one another closely.
fn reach_by_steps(reach: &mut Reach, scenario: &Scenario, firings: &[Firing], near: std::time::Duration) {
    let verb = |firing: &Firing| scenario.steps[firing.step.0].action.verb.name;
    for firing in firings {
        reach.fired.insert(verb(firing));
        if firing.acted {
            reach.effective.insert(verb(firing));
        }
    }
    reach.pairs = steer::pairs(&scenario.steps, firings, near);
}

/// Steps that changed nothing, with their moments, in the file's words.
fn ineffective(scenario: &Scenario, firings: &[Firing]) -> Vec<String> {
    let mut idle: BTreeMap<StepIx, Vec<&Firing>> = BTreeMap::new();
    for firing in firings.iter().filter(|firing| !firing.acted) {
        idle.entry(firing.step).or_default().push(firing);
    }
    let tell = |(step, in_vain): (StepIx, Vec<&Firing>)| {
        let name = words::step_name(scenario, step);
        let verb = words::action(scenario, &scenario.steps[step.0].action);
        let at = in_vain.first().map_or_else(String::new, |first| words::moment(clocks::instant(first.at)));
        match firings.iter().filter(|firing| firing.step == step).count() {
            1 => format!("{name} ({verb} at {at}) changed nothing"),
            all => format!("{name} ({verb}) changed nothing {} of {all} times, first at {at}", in_vain.len()),
        }
    };
    idle.into_iter().map(tell).collect()
}
