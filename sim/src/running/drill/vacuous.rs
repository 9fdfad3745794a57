//! Expectations that hold whatever the faults of their drill do.

use firedrill_world::Instant;

use crate::model::record::basis::Basis;
use crate::model::record::{Expectation, Firing, Record};
use crate::model::scenario::{DrillSpec, Expect, Step, Window};
use crate::model::text::say::time;

impl Record {
    /// Adds the warnings that concern the file's own steps, which random drills do not have.
    pub(crate) fn review_expectations(&mut self, scenario: &DrillSpec) {
        warn_of_early_expectations(
            &scenario.expects,
            &self.expectations,
            &scenario.steps,
            &self.firings,
            &mut self.basis,
        );
    }
}

/// Warns of each expectation that seems to be about a fault, and was met before the first one, or without a host that it names.
pub fn warn_of_early_expectations<F, E, T>(
    expects: &[Expect<F, E>],
    results: &[Expectation],
    steps: &[Step<T>],
    firings: &[Firing],
    basis: &mut Basis,
) {
    for result in results.iter().filter(|result| result.has_held()) {
        if let Some(unasked) = &result.seen {
            basis.excuse_for_outage("expectation", format!("\"{}\" was met, but {unasked}", result.text));
        }
    }

    let is_fault = |firing: &&Firing| steps[firing.step.0].action.verb.id().is_fault();
    let Some(fault) = firings.iter().find(is_fault).map(|firing| firing.at) else { return };
    let fault_after = fault.since(Instant::ZERO);

    for (expect, result) in expects.iter().zip(results) {
        let outlasts_fault = match expect.window {
            Window::By(deadline) | Window::Within(deadline) => deadline > fault_after,
            Window::Sometimes => true,
            Window::Always | Window::Every(_) | Window::Never | Window::AtEnd => false,
        };
        let is_unbounded = expect.from.is_none() && expect.until.is_none();

        if outlasts_fault && is_unbounded && result.has_held() && result.at_us < fault.as_micros() {
            let why = format!(
                "\"{}\" was met before the first fault at {}, so it says nothing of that fault; give it a `from`",
                result.text,
                time(fault_after)
            );
            basis.warn("expectation", why);
        }
    }
}
