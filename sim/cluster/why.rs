//! A failing drill of our cluster, as the testbed's [search for the deciding moment](firedrill::why) plays it.

use firedrill::drill::Branch;
use firedrill::page::trace::Trace;
use firedrill::page::{Believed, Explanation};
use firedrill::record::entries;
use firedrill::why::{Replay, Run, Why};
use firedrill_world::micros;

use crate::drill::budget::inputs_max;
use crate::drill::{self, RecordedRun, RunOptions, words};
use crate::explain::{Says, Topic, explain};
use crate::outcome::Outcome;
use crate::report;
use crate::scenario::model::{Scenario, StepIx};

/// A drill, and how it was run.
#[derive(Debug)]
pub struct Failing<'a> {
    scenario: &'a Scenario,
    options: RunOptions,
}

impl<'a> Failing<'a> {
    /// The drill that came to this outcome with these options.
    pub fn new(scenario: &'a Scenario, options: RunOptions, outcome: &Outcome) -> Self {
        Self::with_effort(scenario, options, outcome.numbers.effort())
    }

    /// The same for a run that took this effort.
    pub(crate) fn with_effort(scenario: &'a Scenario, options: RunOptions, effort: u64) -> Self {
        // A future may never come to rest, though the original did.
        let most = inputs_max(scenario).max(effort.saturating_mul(10));
        Self { scenario, options: RunOptions { inputs_max: options.inputs_max.or(Some(most)), ..options } }
    }

    /// One of its runs, with the story.
    pub fn story(&self, trace: &Trace, outcome: &Outcome) -> Run {
        let unfired = (&outcome.unfired_steps[..], micros(self.scenario.time_limit));
        let ending = Run::new(outcome.violation.as_ref(), &outcome.expectations, unfired, &outcome.changes);
        ending.with_story(&outcome.firings, &outcome.timeline, trace, Vec::new())
    }

    /// The same from a record.
    pub(crate) fn recorded_story(&self, trace: &Trace, run: &RecordedRun) -> Run {
        self.ending(run).with_story(&run.record.firings, &entries(&run.record.story), trace, Vec::new())
    }

    /// An answer, and what `explain` adds to it.
    pub fn explanation(&self, why: Why) -> Explanation {
        // This run has come to its end before, so it does again.
        let told = explain(self.scenario, &self.options).map(|(story, _)| (story.chain, story.beliefs));
        let (chain, beliefs) = told.unwrap_or_default();
        let (believed_us, topics) = beliefs.map(|held| (held.at_us, held.topics)).unwrap_or_default();
        let rows = |Topic { label, says }| {
            says.into_iter().map(move |Says { nodes, text }| Believed { subject: label.clone(), nodes, text })
        };
        Explanation { why, chain, beliefs: topics.into_iter().flat_map(rows).collect(), believed_us }
    }

    fn ending(&self, run: &RecordedRun) -> Run {
        Run::of_record(&run.record, &run.unfired(self.scenario), micros(self.scenario.time_limit))
    }
}

impl Replay for Failing<'_> {
    fn steps(&self) -> Vec<String> {
        (0..self.scenario.steps.len()).map(|ix| words::step(self.scenario, StepIx(ix))).collect()
    }

    fn play(&self, branch: Branch, story: bool) -> Option<Run> {
        let options = RunOptions { branch: Some(branch), timeline: story, ..self.options.clone() };
        if story {
            let (trace, run) = report::play(self.scenario, &options).ok()?;
            return Some(self.recorded_story(&trace, &run));
        }
        Some(self.ending(&drill::play(self.scenario, &options, None).ok()?))
    }
}
