//! Learns from fault-free visits or jobs which calls each write causes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use firedrill::record::{LearnedEffect, Tie};
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::Instant;

use super::calls::{CallOutcome, Occurrence, mentions, occurrences};
use super::{Effect, Effects, Journal, Link, Marks, Write};
use crate::workloads::io::{Io, Notice};

/// A visit or a job without faults.
#[derive(Debug, Clone)]
pub(in crate::workloads) struct Sample {
    pub(in crate::workloads) unit: u64,
    pub(in crate::workloads) marks: Marks,
    /// How many of the steps it has done.
    pub(in crate::workloads) writes: usize,
}

/// What a client has done in the set-up. All its background work has ended.
pub(in crate::workloads) struct Experiment {
    /// The writes of a complete unit, in their order, each with its name for people.
    pub(in crate::workloads) steps: Vec<(usize, String)>,
    pub(in crate::workloads) samples: Vec<Sample>,
    /// When the experiment began. Earlier calls belong to the start of a service.
    pub(in crate::workloads) began_at: Instant,
    /// A period in which the client has sent only reads.
    pub(in crate::workloads) reading: RangeInclusive<Instant>,
}

impl Write {
    pub(super) fn is_in_flight(&self, at: Instant) -> bool {
        (self.sent_at..=self.ended_at).contains(&at)
    }
}

impl Effects {
    /// Whether a service is not known to be a store, and has been asked for a change since `began_at` or may be yet.
    pub(in crate::workloads) fn may_exist(
        &self,
        io: &Io,
        reading: &RangeInclusive<Instant>,
        began_at: Instant,
    ) -> bool {
        let journal = &io.mailbox().journal;
        let is_candidate =
            |it: &Occurrence| it.call.at >= began_at && !self.is_store(it.callee, journal, reading);

        self.callees.iter().any(|callee| callee.is_declared)
            || occurrences(&journal.calls, &self.callees).iter().any(is_candidate)
    }

    /// A dependency that reads depend on holds the application's data, and those reads judge it.
    fn is_store(&self, callee: usize, journal: &Journal, reading: &RangeInclusive<Instant>) -> bool {
        let callee = &self.callees[callee];
        !callee.is_declared
            && journal.calls.iter().any(|call| call.service == callee.name && reading.contains(&call.at))
    }

    /// Learns, and tells the orchestrator what will be judged.
    pub(in crate::workloads) fn learn(&mut self, io: &Io, experiment: &Experiment) {
        let learned = self.learn_from(&io.mailbox().journal, experiment);

        let is_judged = |callee: &usize| self.all.iter().any(|effect| effect.callee == *callee);
        let ignored = (0..self.callees.len()).filter(|callee| !is_judged(callee));
        io.mailbox().journal.ignored = ignored.map(|callee| self.callees[callee].name.clone()).collect();

        if !learned.is_empty() {
            io.notify(Notice::LearnedEffects(learned));
        }
    }

    /// Withdraws the checks that nothing could fail. `is_shown` says whether the client can find out that a step has not happened.
    pub(in crate::workloads) fn withdraw_checks(&self, io: &Io, is_shown: impl Fn(usize) -> bool) {
        if self.all.is_empty() {
            io.notify(Notice::CannotJudge(BuiltInCheck::CountEffects));
        }

        for check in BuiltInCheck::OF_EFFECTS {
            let mut demanded = self
                .all
                .iter()
                .filter(|effect| self.callees[effect.callee].delivery.is_some_and(|it| it.demands(check)));

            // The id of a write that has not happened is never known.
            let may_be_orphaned = |effect: &Effect| {
                !matches!(effect.link, Link::Value { .. }) && effect.counts.keys().any(|step| is_shown(*step))
            };
            if !demanded.any(|effect| check != BuiltInCheck::NoOrphanedEffect || may_be_orphaned(effect)) {
                io.notify(Notice::CannotJudge(check));
            }
        }
    }

    pub(super) fn learn_from(&mut self, journal: &Journal, experiment: &Experiment) -> Vec<LearnedEffect> {
        let mut by_kind: BTreeMap<(usize, String), Vec<Occurrence>> = BTreeMap::new();
        for occurrence in occurrences(&journal.calls, &self.callees) {
            by_kind.entry((occurrence.callee, occurrence.kind.clone())).or_default().push(occurrence);
        }
        self.usual_kinds = by_kind.keys().cloned().collect();

        let mut learned = Vec::new();
        for ((callee, kind), mut calls) in by_kind {
            calls.retain(|it| it.call.outcome == CallOutcome::Done && it.call.at >= experiment.began_at);
            if calls.is_empty() || self.is_store(callee, journal, &experiment.reading) {
                continue;
            }

            // The checks read a lot, so they would add calls of such a kind.
            let is_of_reads = calls.iter().any(|it| experiment.reading.contains(&it.call.at));
            let effect = if is_of_reads { None } else { best_effect(&calls, &journal.writes, experiment) };

            let describe = |write: Option<&String>, times, tie| LearnedEffect {
                service: self.callees[callee].name.clone(),
                kind: kind.clone(),
                write: write.cloned(),
                times,
                tie,
                delivery: self.callees[callee].delivery,
            };
            let Some(effect) = effect else {
                learned.push(describe(None, 0, Tie::None));
                continue;
            };

            for (step, name) in &experiment.steps {
                if let Some(times) = effect.counts.get(step) {
                    learned.push(describe(Some(name), *times, effect.link.tie()));
                }
            }
            self.all.push(effect);
        }
        learned
    }
}

/// Of the links that hold in all samples, the one that explains most calls. Names and ids still hold when users overlap.
fn best_effect(calls: &[Occurrence], writes: &[Write], experiment: &Experiment) -> Option<Effect> {
    assert!(!calls.is_empty(), "a kind without calls is skipped");

    let is_in_flight = |it: &Occurrence| writes.iter().any(|write| write.is_in_flight(it.call.at));
    let is_in_background = !calls.iter().all(is_in_flight);

    // The id of a write is unknown if its answer is lost, so the time says more about the calls that come before that answer.
    let mut links = vec![Link::Name];
    if is_in_background {
        links.extend(value_links(calls, &experiment.samples));
    } else {
        links.push(Link::InFlight);
    }

    let mut best: Option<(Link, BTreeMap<usize, usize>)> = None;
    for link in links {
        let count = |sample: &Sample| {
            let is_own = |it: &&Occurrence| match link {
                Link::InFlight => {
                    writes.iter().any(|write| write.unit == sample.unit && write.is_in_flight(it.call.at))
                }
                Link::Name | Link::Value { .. } => it.names(&sample.marks, &link),
            };
            calls.iter().filter(is_own).count()
        };

        let Some(counts) = counts_of_steps(experiment, count) else { continue };
        let explained = |counts: &BTreeMap<usize, usize>| counts.values().sum::<usize>();
        if explained(&counts) > best.as_ref().map_or(0, |(_, counts)| explained(counts)) {
            best = Some((link, counts));
        }
    }

    let (link, counts) = best?;
    let has_body = calls.iter().all(|it| !it.call.request.body.is_empty());
    Some(Effect {
        callee: calls[0].callee,
        kind: calls[0].kind.clone(),
        link,
        counts,
        is_in_background,
        has_body,
    })
}

/// Each field of these calls that has had a value of a sample, unless two samples share that value.
fn value_links(calls: &[Occurrence], samples: &[Sample]) -> Vec<Link> {
    let Some(complete) = samples.iter().max_by_key(|sample| sample.writes) else { return Vec::new() };

    let mut links = Vec::new();
    for (position, value) in complete.marks.values.iter().enumerate() {
        let all: Vec<&String> =
            samples.iter().filter_map(|sample| sample.marks.values[position].as_ref()).collect();
        let is_unique = BTreeSet::from_iter(&all).len() == all.len();
        if !is_unique {
            continue;
        }
        let Some(value) = value else { continue };

        let fields = calls.iter().flat_map(|call| &call.fields.0);
        let names: BTreeSet<&String> =
            fields.filter(|field| mentions(&field.text, value)).map(|field| &field.name).collect();
        links.extend(names.into_iter().map(|field| Link::Value { field: field.clone(), position }));
    }
    links
}

/// How many calls each step adds. `None` unless all samples with the same steps have the same number.
fn counts_of_steps(
    experiment: &Experiment,
    count: impl Fn(&Sample) -> usize,
) -> Option<BTreeMap<usize, usize>> {
    // The number of calls after each number of writes. The difference between neighbours is the share of one step.
    let mut totals = BTreeMap::from([(0, 0)]);
    for sample in &experiment.samples {
        let count = count(sample);
        if *totals.entry(sample.writes).or_insert(count) != count {
            return None;
        }
    }

    let mut counts = BTreeMap::new();
    for (before, (step, _)) in experiment.steps.iter().enumerate() {
        let added = totals.get(&(before + 1))?.checked_sub(*totals.get(&before)?)?;
        if added > 0 {
            counts.insert(*step, added);
        }
    }
    Some(counts)
}
