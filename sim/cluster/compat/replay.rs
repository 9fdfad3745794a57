//! [Replays](firedrill::replay) a run of our cluster, and gives its own outcome.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use firedrill::artifact as shared;
use firedrill::backend::{Halt, Play};
pub use firedrill::replay::{Comparison as Finding, Difference, EventDifference, FaultDifference};
use firedrill::stop::Stop;

use crate::artifact::Artifact;
use crate::backend::Loaded;
use crate::drill::{self, RunError, RunOptions};
use crate::outcome::Outcome;
use crate::scenario::{Report, Scenario};

/// A replayed run.
#[derive(Debug)]
pub struct Replay {
    /// The scenario that ran.
    pub scenario: Scenario,
    /// The new result.
    pub outcome: Outcome,
    /// What the comparison showed.
    pub finding: Finding,
}

/// Why there is no replay.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The scenario in the artifact is not valid here.
    #[error("the scenario it holds is not valid for this firedrill")]
    Scenario(Report),
    /// A guard was off that this version does not have.
    #[error("it was recorded with the guard `{0}` off, and this firedrill has no such guard")]
    Guard(String),
    /// It did not run.
    #[error(transparent)]
    Run(#[from] RunError),
}

/// Runs the drill of an artifact and compares it with the recording. `cancel` ends it soon after it becomes true.
///
/// # Errors
/// [`ReplayError`] when it cannot run here, or was cancelled.
pub fn replay(artifact: &Artifact, cancel: Option<Arc<AtomicBool>>) -> Result<Replay, ReplayError> {
    let scenario = artifact.scenario().map_err(ReplayError::Scenario)?;
    let options = RunOptions { cancel, ..artifact.options().map_err(ReplayError::Guard)? };
    Ok(compared(scenario, options, Some(&crate::convert::convert(artifact)))?)
}

/// Runs a scenario twice and compares the runs: [`Finding::Reproduced`] or [`Finding::NotDeterministic`]. Trails and
/// schedules are kept whatever the options say of them.
///
/// # Errors
/// [`RunError`] when it cannot run so, or was cancelled.
pub fn twice(scenario: Scenario, options: &RunOptions) -> Result<Replay, RunError> {
    compared(scenario, RunOptions { keep_trail: true, keep_schedule: true, ..options.clone() }, None)
}

fn compared(
    scenario: Scenario,
    options: RunOptions,
    recorded: Option<&shared::Artifact>,
) -> Result<Replay, RunError> {
    let outcome = drill::run(&scenario, &options)?;
    let play = Play { stop: Stop::of(options.cancel.clone().unwrap_or_default()), ..Play::default() };
    // It has run once, so only `cancel` can end it now.
    let cancelled =
        |halt| RunError::Cancelled { at_ms: if let Halt::Stopped(at_us) = halt { at_us / 1_000 } else { 0 } };
    let drill = Loaded::new(scenario.clone(), options);
    let (_, finding) = firedrill::replay::replay(&drill, recorded, &play).map_err(cancelled)?;
    Ok(Replay { scenario, outcome, finding })
}
