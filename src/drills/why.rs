//! A failing drill of our cluster, as the testbed's [search for the deciding moment](firedrill::why) plays it.

use firedrill::drill::Branch;
use firedrill::page::trace::Trace;
use firedrill::why::{Replay, Run};
use firedrill_world::micros;

use crate::drill::{self, RunOptions, words};
use crate::outcome::Outcome;
use crate::scenario::model::{Scenario, StepIx};
use crate::{fuzz, report};

/// A drill, and how it was run.
#[derive(Debug)]
pub struct Failing<'a> {
    scenario: &'a Scenario,
    options: RunOptions,
}

impl<'a> Failing<'a> {
    /// The drill that came to this outcome with these options.
    pub fn new(scenario: &'a Scenario, options: RunOptions, outcome: &Outcome) -> Self {
        // A future may never come to rest, though the original did.
        let most = fuzz::inputs_max(scenario).max(outcome.numbers.effort().saturating_mul(10));
        Self { scenario, options: RunOptions { inputs_max: options.inputs_max.or(Some(most)), ..options } }
    }

    /// One of its runs, with the story.
    pub fn story(&self, trace: &Trace, outcome: &Outcome) -> Run {
        self.ending(outcome).with_story(&outcome.firings, &outcome.timeline, trace, Vec::new())
    }

    fn ending(&self, outcome: &Outcome) -> Run {
        let unfired = (&outcome.unfired_steps[..], micros(self.scenario.time_limit));
        Run::new(outcome.violation.as_ref(), &outcome.expectations, unfired, &outcome.changes)
    }
}

impl Replay for Failing<'_> {
    fn steps(&self) -> Vec<String> {
        (0..self.scenario.steps.len()).map(|ix| words::step(self.scenario, StepIx(ix))).collect()
    }

    fn play(&self, branch: Branch, story: bool) -> Option<Run> {
        let options = RunOptions { branch: Some(branch), timeline: story, ..self.options.clone() };
        if story {
            let (trace, outcome) = report::trace(self.scenario, &options).ok()?;
            return Some(self.story(&trace, &outcome));
        }
        Some(self.ending(&drill::run(self.scenario, &options).ok()?))
    }
}
