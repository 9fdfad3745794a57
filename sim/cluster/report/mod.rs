//! Runs in a form that can be drawn.
//!
//! [`trace()`] runs a scenario and records what can be drawn, as a [`trace::Trace`]: lanes, messages, faults, events, numbers. Everything that shows a run is made from that: [`page::page`] and [`page::draw`].
//!
//! Absent: any influence on the run. It has the same digest with and without a trace.

mod faults;
pub mod kinds;
mod marks;
mod numbers;
pub mod page;
mod recorder;
mod sessions;

pub use firedrill::page::trace;

use self::recorder::Recorder;
use self::trace::Trace;
use crate::drill::{self, RunError, RunOptions};
use crate::outcome::Outcome;
use crate::scenario::Scenario;

/// Runs a scenario and notes what can be drawn of it.
///
/// # Errors
/// As [`drill::run`]: there is nothing to see of a run that did not end.
pub fn trace(scenario: &Scenario, options: &RunOptions) -> Result<(Trace, Outcome), RunError> {
    let mut recorder = Recorder::new(scenario);
    let outcome = drill::run_before(scenario, options, Some(&mut recorder))?;
    Ok((recorder.finish(outcome.numbers.simulated_us), outcome))
}
