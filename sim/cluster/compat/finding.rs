//! The [analysis of a failure](firedrill::campaign::look), for callers that want our own types.

use super::report::Found;
use crate::artifact::Artifact;
use crate::backend::detection::shrink_failure;
use crate::convert::convert;
use crate::drill::RunError;
use crate::fuzz::steer::{Corpus, Plan};
use crate::outcome::Failure;

/// A failure that was kept: its report, and the record of its run.
#[derive(Debug)]
pub struct Finding {
    /// For the report.
    pub found: Found,
    /// The run of the smallest drill.
    pub artifact: Artifact,
}

/// Plays a seed that failed once more, and looks for the smallest drill that fails for the same reason.
///
/// `stop` ends the search early (Ctrl-C); what has been found so far is kept.
///
/// # Errors
/// [`RunError`] when the profile drew a drill that its venue cannot run.
pub fn look(
    plan: &Plan,
    corpus: &Corpus,
    seed: u64,
    failure: &Failure,
    stop: &dyn Fn() -> bool,
) -> Result<Finding, RunError> {
    let finding = shrink_failure(plan, corpus, seed, failure, stop)?;
    Ok(Finding { found: convert(&finding.found), artifact: convert(&finding.artifact) })
}
