//! The verdict of the command, for a test that plays a drill itself.

use super::outcome::Outcome;
use crate::frontend::command;
use crate::model::file::Report;
use crate::model::record::Conclusion;
use crate::model::scenario::DrillSpec;
use crate::running::drill::{Driver as _, Options, Unplayed};
use crate::running::stop::Stop;
use crate::running::system::System;

/// The verdict of one run, and what it rests on.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Judgement {
    /// The verdict that `run` gives this seed.
    pub conclusion: Conclusion,
    /// The names of the checks that ran.
    pub checked: Vec<String>,
    /// Each check that did not run, with the reason.
    pub skipped: Vec<String>,
    /// What was excused, or looks wrong.
    pub warnings: Vec<String>,
    /// What happened in the run.
    pub outcome: Outcome,
}

/// Plays a scenario once, and judges it as the command does: by its waivers, its `fails` and its `[finding]`.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration.
pub fn judge_drill<S: System>(
    system: &S,
    scenario: &DrillSpec,
    options: Options,
) -> Result<Judgement, Report> {
    let record = match system.judge(scenario, options, &Stop::default()) {
        Ok(record) => record,
        Err(Unplayed::Invalid(report)) => return Err(report),
        Err(Unplayed::Stopped(_)) => unreachable!("nothing stops this run"),
    };
    let outcome = Outcome::from(record.clone());

    let (conclusion, judged) = command::verdict_of(scenario, record);
    let basis = judged.basis;
    Ok(Judgement {
        conclusion,
        checked: basis.checked.iter().map(ToString::to_string).collect(),
        skipped: basis
            .skipped
            .iter()
            .filter(|skipped| !skipped.warning)
            .map(|skipped| skipped.text())
            .collect(),
        warnings: basis.warnings().collect(),
        outcome,
    })
}
