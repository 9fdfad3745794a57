//! Pages of our cluster: the testbed's page of a run with our words, and those of campaigns.

use firedrill::page::{Drawing, Explanation, Summary};

use super::kinds::LEGEND;
use super::trace::Trace;
pub use crate::compat::page as campaign;
use crate::outcome::Outcome;

/// What a page says about a run besides the events.
#[derive(Debug, Clone, Copy, Default)]
pub struct About<'a> {
    /// The story in the words of the scenario.
    pub about: &'a str,
    /// The guard that was off.
    pub sabotage: Option<&'a str>,
    /// The command that shows the run again.
    pub reproduce: &'a str,
    /// When its failure became inevitable, where somebody asked.
    pub why: Option<&'a Explanation>,
}

/// The page of one run.
pub fn page(trace: Trace, outcome: &Outcome, about: About<'_>) -> String {
    firedrill::page::page(trace, &LEGEND, &summary(outcome, about))
}

/// The run for another tool.
pub fn draw(drawing: Drawing, trace: &Trace, outcome: &Outcome) -> String {
    drawing.text(trace, &LEGEND, &summary(outcome, About::default()))
}

fn summary<'a>(outcome: &'a Outcome, about: About<'a>) -> Summary<'a> {
    let numbers = &outcome.numbers;
    Summary {
        name: &outcome.scenario,
        path: &outcome.path,
        about: about.about,
        seed: outcome.seed,
        engine: outcome.engine,
        wire: outcome.wire,
        verdict: outcome.verdict,
        digest: &outcome.digest,
        events: numbers.events,
        delivered: numbers.frames_delivered,
        lost: numbers.frames_lost,
        bytes: numbers.bytes_sent,
        convergence: numbers.convergence_us,
        convergence_bound: numbers.convergence_bound_us,
        unfired: &outcome.unfired_steps,
        ineffective: &outcome.ineffective_faults,
        sabotage: about.sabotage,
        reproduce: about.reproduce,
        why: about.why,
        expectations: &outcome.expectations,
        violation: outcome.violation.as_ref(),
    }
}
