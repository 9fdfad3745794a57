//! Which steps a failure of programs needs. That takes a run for each step, where the curves of `why` take thousands.

use std::collections::BTreeSet;

use crate::analysis::shrink::Wanted;
use crate::analysis::why::Needs;
use crate::model::record::{EventKind, Firing, Record};
use crate::model::scenario::{DrillSpec, VerbId, without_steps};
use crate::running::drill::Driver;
use crate::running::pool::{Lookahead, Pool, RunRequest};
use crate::running::stop::Stop;

/// For each step, those whose nodes it only starts again.
#[derive(Default)]
pub(crate) struct Restarts(Vec<BTreeSet<usize>>);

impl Restarts {
    pub(crate) fn of(scenario: &DrillSpec, record: &Record) -> Self {
        Self((0..scenario.steps.len()).map(|step| brings_back(scenario, record, step)).collect())
    }

    /// The drill without some steps and their restarts: without its `kill`, a restart would cut the power all the same.
    pub(crate) fn without(&self, scenario: &DrillSpec, gone: &BTreeSet<usize>) -> DrillSpec {
        let is_orphaned =
            |step: usize| self.0.get(step).is_some_and(|down| !down.is_empty() && down.is_subset(gone));
        without_steps(scenario, |step| !gone.contains(&step) && !is_orphaned(step))
    }
}

/// Leaves out one step after the other, for as long as the drill fails in the same way.
pub(crate) fn needs<S: Driver>(
    pool: &Pool<S>,
    scenario: &DrillSpec,
    record: &Record,
    stop: &Stop,
) -> Option<Needs> {
    let wanted = Wanted::of(scenario, record)?;
    let steps = 0..scenario.steps.len();
    let restarts = Restarts::of(scenario, record);
    let Restarts(brings_back) = &restarts;
    let mut runs = Lookahead::new(pool, stop);
    let mut gone = BTreeSet::new();
    let mut needs = Needs::default();

    let faults_before = |end: usize| (0..end).rev().filter(|step| brings_back[*step].is_empty());
    for step in faults_before(steps.end) {
        let without = |step| {
            RunRequest::new(
                restarts.without(scenario, &(&gone | &BTreeSet::from([step]))).with_seed(record.seed),
            )
        };
        let less = without(step);
        let played = runs.play(&less, &mut faults_before(step).map(without));

        gone.insert(step);
        match played.map(|record| wanted.is(&less.scenario, &record)) {
            Ok(true) => continue,
            Ok(false) | Err(_) if stop.is_due() => needs.untried.insert(0, step),
            Ok(false) | Err(_) => needs.needed.insert(0, step),
        }
        gone.remove(&step);
    }
    needs.revealing =
        steps.filter(|step| brings_back[*step].iter().any(|down| needs.needed.contains(down))).collect();
    Some(needs)
}

/// The steps whose nodes this one starts again, if it does nothing else.
fn brings_back(scenario: &DrillSpec, record: &Record, step: usize) -> BTreeSet<usize> {
    let action = &scenario.steps[step].action;
    let Some(place) = record.firings.iter().position(|firing| firing.step.0 == step) else {
        return BTreeSet::new();
    };
    let at_us = record.firings[place].at.as_micros();
    let events = || record.story.iter().filter(|entry| entry.at_us <= at_us);
    let booted = events().filter(|entry| entry.at_us == at_us && entry.kind == EventKind::Boot);
    let opener = |node: &Option<String>| {
        let down_us = events()
            .rfind(|entry| entry.node == *node && entry.kind.ends_boot())
            .filter(|entry| entry.at_us < at_us)?
            .at_us;
        let takes_down = |Firing { step, at, .. }: &&Firing| {
            let action = &scenario.steps[step.0].action;
            let mut named = action.args.named().peekable();
            let may_hit =
                named.peek().is_none() || named.any(|host| Some(scenario.name_of(host)) == node.as_deref());
            at.as_micros() <= down_us
                && may_hit
                && action.verb.id().takes_down()
                && !action.does(VerbId::Restart)
        };
        record.firings[..place].iter().rfind(takes_down).map(|firing| firing.step.0)
    };
    let openers: Option<BTreeSet<usize>> = booted.map(|boot| opener(&boot.node)).collect();
    openers.filter(|_| action.is_plain_restart()).unwrap_or_default()
}
