//! Gathers the record of a run that is over. The verdict follows from that record, as for every other back end.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill::drill::Firing;
use firedrill::record::{BrokenRule, Record, entries, results};
use firedrill::steer;
use firedrill::verdict::Waivers;
use firedrill_core::time::micros;

use super::basis::{Extent, basis};
use super::cluster::Drill;
use super::concessions::FinalState;
use super::options::EngineLabel;
use super::settle::Settled;
use super::{stored, words};
use crate::digest::Mark;
use crate::engine::{HostState, clocks};
use crate::outcome::{Applied, Happening, IssuanceReport, NettingReport, Outcome};
use crate::scenario::model::{Action, HostIx, Scenario, StepIx};
use crate::truth::reach::Reach;
use firedrill::campaign::PromiseResult;

/// The record of a run, and the facts that only this cluster has.
#[derive(Debug, Clone)]
pub(crate) struct RecordedRun {
    pub(crate) record: Record,
    pub(crate) label: EngineLabel,
    pub(crate) reach: Reach,
    pub(crate) promises: Vec<PromiseResult>,
    /// How many calls its clients made, retries included.
    pub(crate) calls: u64,
    /// The calls that `any` has drawn, each as the step that would make it.
    pub(crate) drawn_calls: Vec<(Duration, Action)>,
    /// `None` where nobody issues, and where no timeline was kept.
    pub(crate) issuance: Option<IssuanceReport>,
    /// `None` where nobody nets.
    pub(crate) netting: Option<NettingReport>,
    /// This and the following fields are filled only if the options ask for them.
    pub(crate) schedule: Vec<Applied>,
    pub(crate) trail: Vec<Mark>,
    pub(crate) happening: Option<Happening>,
}

/// The nominal cost of one input, in microseconds.
pub(crate) const fn input_cost_us(has_whole_nodes: bool) -> u64 {
    if has_whole_nodes { 40 } else { 4 }
}

pub(super) fn of(conductor: Drill<'_, '_>, label: EngineLabel, seed: u64, settled: Settled) -> RecordedRun {
    let mut record = conductor.record(seed);
    let cluster = conductor.levers;
    let near = cluster.push_longest() * 3;
    let (scenario, engine, observer) = (cluster.scenario, &*cluster.engine, cluster.observer);

    let running = (0..scenario.hosts.len()).filter(|&ix| engine.state(HostIx(ix)) == HostState::Up).count();
    let is_deserted = settled.convergence.is_some() && running == 0;
    let mut reach = observer.reach;
    reach_by_steps(&mut reach, scenario, &record.firings, near);
    if settled.convergence.is_some() {
        reach.settled(running);
    }

    let issuance = observer.takeovers.report(engine);
    let mut netting = None;
    engine.with_store(&mut |store| netting = Some(stored::report(store, observer.lost)));

    record.violation = observer.violation.as_ref().map(BrokenRule::from);
    record.outlasts_violation = settled.is_finished;
    record.expectations = observer.expectations.results();
    record.story = observer.timeline.into_story();
    record.drill_end = settled.drill_end.map(clocks::world_instant);

    // No nodes agree trivially, which is no recovery.
    record.recovered_us = if is_deserted { None } else { settled.convergence.map(micros) };
    record.recovers_within_us = micros(settled.bound);

    record.stats = engine.stats();
    record.increments = cluster.increments;
    record.cost.drill = Duration::from_micros(record.effort() * input_cost_us(engine.runs_whole_nodes()));
    record.set_wide_digest(observer.digest.finish());

    let is_cut_off = record.violation.as_ref().is_some_and(|broken| !broken.liveness);
    record.basis =
        basis(scenario, Extent { has_whole_nodes: engine.runs_whole_nodes(), is_deserted, is_cut_off });
    record.basis.acknowledged = record.increments + netting.as_ref().map_or(0, |netting| netting.accepted);

    let has_recovered = record.recovered_us.is_some();
    let end =
        FinalState { scenario, engine, world: &observer.world, has_recovered, lost_movements: observer.lost };
    observer.concessions.note_in(&mut record.basis, end);

    record.close_unmasked(&waivers(scenario));

    let broken_rule = record.violation.as_ref().map(|violation| violation.oracle);
    let promises = observer.promises.map(|monitor| monitor.results(broken_rule)).unwrap_or_default();

    RecordedRun {
        record,
        label,
        reach,
        promises,
        calls: observer.calls.next_number,
        drawn_calls: cluster.explorer.drawn,
        issuance,
        netting,
        schedule: cluster.log.into_entries(),
        trail: observer.digest.trail().to_vec(),
        happening: observer.lookout.into_happening(),
    }
}

/// What a scenario accepts by itself. Its `fails` and `known` are for the command.
pub(crate) fn waivers(scenario: &Scenario) -> Waivers<'_> {
    let hosts = scenario.hosts.iter().map(|host| host.name.as_str()).collect();
    Waivers { off: Some(&scenario.oracles_off), hosts, ..Waivers::default() }
}

impl RecordedRun {
    /// The steps that never fired, in the file's words.
    pub(crate) fn unfired(&self, scenario: &Scenario) -> Vec<String> {
        self.record.unfired.iter().map(|step| words::step(scenario, StepIx(*step))).collect()
    }

    /// The steps that changed nothing, with their moments, in the file's words.
    pub(crate) fn ineffective(&self, scenario: &Scenario) -> Vec<String> {
        ineffective(scenario, &self.record.firings)
    }

    /// The released form.
    pub(crate) fn into_outcome(self, scenario: &Scenario) -> Outcome {
        let unfired_steps = self.unfired(scenario);
        let ineffective_faults = self.ineffective(scenario);
        let Self { record, label, reach, issuance, netting, schedule, trail, happening, .. } = self;

        Outcome {
            scenario: scenario.name.clone(),
            path: scenario.path().to_owned(),
            seed: record.seed,
            engine: label.engine,
            wire: label.wire,
            tick_ms: label.tick_ms,
            verdict: record.reported_verdict(),
            expectations: results(&record.expectations),
            violation: record.reported_violation(),
            unfired_steps,
            unfired_spans: record.unfired.iter().map(|step| scenario.steps[*step].span).collect(),
            ineffective_faults,
            reach,
            timeline: entries(&record.story),
            issuance,
            netting,
            numbers: record.numbers(),
            digest: record.digest_text(),
            schedule,
            trail,
            happening,
            firings: record.firings,
            changes: record.changes,
        }
    }
}

/// Which verbs fired and had an effect, and which followed one another closely.
fn reach_by_steps(reach: &mut Reach, scenario: &Scenario, firings: &[Firing], near: Duration) {
    let verb = |firing: &Firing| scenario.steps[firing.step.0].action.verb.name;
    for firing in firings {
        reach.fired.insert(verb(firing));
        if firing.acted {
            reach.effective.insert(verb(firing));
        }
    }
    reach.pairs = steer::pairs(&scenario.steps, firings, near);
}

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
