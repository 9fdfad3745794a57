//! The [analysis of a failure](firedrill::campaign::look), for callers that want our own types.

use firedrill::campaign::{self as shared, Steered};
use firedrill::stop::Stop;

use super::campaign::Plan;
use super::draws::{RandomDrills, blank_report};
use super::report::Found;
use super::steer::Corpus;
use super::try_drill;
use crate::artifact::Artifact;
use crate::convert;
use crate::drill::RunError;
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
    try_drill(seed, &plan.drill(corpus, seed), plan.sabotage)?;
    let (generator, mut report) = (Steered(RandomDrills::new(*plan, None), corpus), blank_report(plan));
    (report.seeds, report.shards, report.corpora) =
        (plan.seeds, vec![plan.shard], corpus.summary(0).into_iter().collect());
    let stopped = Stop::default();
    let finding = std::thread::scope(|scope| {
        let search = scope
            .spawn(|| shared::look(&generator, &report, (seed, failure), ("firedrill", None), &stopped).ok());
        while !search.is_finished() {
            stopped.flag().store(stop(), std::sync::atomic::Ordering::Relaxed);
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        search.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    // The drill has run once, so nothing else can have gone wrong.
    let finding = finding.ok_or(RunError::Cancelled { at_ms: 0 })?;
    Ok(Finding { found: convert(&finding.found), artifact: convert(&finding.artifact) })
}
