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
use crate::drill::{self, RecordedRun, RunError, RunOptions};
use crate::outcome::Outcome;
use crate::scenario::Scenario;

/// Runs a scenario and notes what can be drawn of it.
///
/// # Errors
/// As [`drill::run`]: there is nothing to see of a run that did not end.
pub fn trace(scenario: &Scenario, options: &RunOptions) -> Result<(Trace, Outcome), RunError> {
    let (trace, run) = play(scenario, options)?;
    Ok((trace, run.into_outcome(scenario)))
}

/// The same with the record of the run.
pub(crate) fn play(scenario: &Scenario, options: &RunOptions) -> Result<(Trace, RecordedRun), RunError> {
    let mut recorder = Recorder::new(scenario);
    let run = drill::play(scenario, options, Some(&mut recorder))?;
    Ok((recorder.finish(run.record.end.as_micros()), run))
}
