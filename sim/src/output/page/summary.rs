//! What a page says of a run beside what happened in it.

use serde::Serialize;

use crate::analysis::backend::{Head, Outcome, RunSummary};
use crate::analysis::why::Why;
use crate::model::outcome::{Entry, ExpectationResult, Verdict, Violation};
use crate::model::record::basis::SKIPPED;
use crate::model::record::{BrokenRule, Conclusion, Expectation, FailureKind};
use crate::model::scenario::CHECKED;

/// What a page says of a run beside what happened.
#[derive(Debug, Clone, Serialize)]
pub struct Summary<'a> {
    /// The scenario's name.
    pub name: &'a str,
    /// The path it was read from.
    pub path: &'a str,
    /// The story in the words of the scenario.
    pub about: &'a str,
    /// The seed.
    pub seed: u64,
    /// What simulated it.
    pub engine: &'a str,
    /// What crossed the network, where there is a choice.
    pub wire: Option<&'a str>,
    /// How it ended.
    pub verdict: Verdict,
    /// A fingerprint of everything that happened.
    pub digest: &'a str,
    /// Inputs handled.
    pub events: u64,
    /// Frames delivered.
    pub delivered: u64,
    /// Frames lost.
    pub lost: u64,
    /// Bytes sent.
    pub bytes: u64,
    /// How long the cluster took to recover, in microseconds.
    pub convergence: Option<u64>,
    /// How long it may take.
    pub convergence_bound: u64,
    /// Steps that never fired, in words.
    pub unfired: &'a [String],
    /// Steps that changed nothing, in words.
    pub ineffective: &'a [String],
    /// The guard that was off.
    pub sabotage: Option<&'a str>,
    /// The command that shows the run again.
    pub reproduce: &'a str,
    /// When its failure became inevitable, where somebody asked.
    pub why: Option<&'a Explanation>,
    /// Each expectation and whether it held.
    #[serde(skip)]
    pub expectations: &'a [ExpectationResult],
    /// The invariant that broke.
    #[serde(skip)]
    pub violation: Option<&'a Violation>,
}

impl RunSummary {
    /// The summary of a run that a command has played. `reproduce` is the command that shows it again.
    pub(crate) fn new(head: &Head, outcome: &Outcome, conclusion: Conclusion, reproduce: &str) -> Self {
        let record = &outcome.record;
        let setting = |name| outcome.setting(name).map(str::to_owned);

        Self {
            name: head.name.clone(),
            path: head.path().to_owned(),
            about: head.about.clone(),
            seed: record.seed,
            engine: setting("engine").unwrap_or_default(),
            wire: setting("wire"),
            conclusion,
            basis: record.basis.facts(),
            digest: record.digest_text(),
            events: record.stats.events,
            delivered: record.stats.frames_delivered,
            lost: record.stats.frames_lost,
            bytes: record.stats.bytes_sent,
            convergence: record.recovered_us,
            convergence_bound: record.recovers_within_us,
            unfired: outcome.unfired().into_iter().map(|(step, _)| step.clone()).collect(),
            ineffective: outcome.wording.ineffective.iter().map(|(step, _)| step.clone()).collect(),
            sabotage: setting("sabotage"),
            reproduce: reproduce.to_owned(),
            expectations: outcome.expectations().cloned().collect(),
            violation: record.violation.clone(),
        }
    }
}

impl From<&Summary<'_>> for RunSummary {
    fn from(summary: &Summary<'_>) -> Self {
        // The released types report a check that did not run as a violation of `checked`.
        let mut violation = summary.violation.map(BrokenRule::from);
        let gap = violation.take_if(|broken| broken.oracle == CHECKED.name);

        let conclusion = match summary.verdict {
            _ if gap.is_some() => Conclusion::Incomplete,
            Verdict::Pass => Conclusion::Pass,
            Verdict::Liveness => Conclusion::Fail(FailureKind::Liveness),
            Verdict::Expectation => Conclusion::Fail(FailureKind::Expectation),
            Verdict::Safety => Conclusion::Fail(FailureKind::Safety),
        };

        Self {
            name: summary.name.to_owned(),
            path: summary.path.to_owned(),
            about: summary.about.to_owned(),
            seed: summary.seed,
            engine: summary.engine.to_owned(),
            wire: summary.wire.map(str::to_owned),
            conclusion,
            basis: gap.into_iter().map(|gap| (SKIPPED, gap.fact)).collect(),
            digest: summary.digest.to_owned(),
            events: summary.events,
            delivered: summary.delivered,
            lost: summary.lost,
            bytes: summary.bytes,
            convergence: summary.convergence,
            convergence_bound: summary.convergence_bound,
            unfired: summary.unfired.to_vec(),
            ineffective: summary.ineffective.to_vec(),
            sabotage: summary.sabotage.map(str::to_owned),
            reproduce: summary.reproduce.to_owned(),
            expectations: summary.expectations.iter().map(Expectation::from).collect(),
            violation,
        }
    }
}

/// What `why` and `explain` say of a failure. Jumps alone may not explain it: what prepared them moves no curve.
#[derive(Debug, Clone, Serialize)]
pub struct Explanation {
    /// When it became inevitable.
    #[serde(flatten)]
    pub why: Why,
    /// How it came to this, in the order of time.
    pub chain: Vec<Entry>,
    /// What the nodes believed in the end, by subject.
    pub beliefs: Vec<Believed>,
    /// When they did, in microseconds.
    pub believed_us: u64,
}

/// What some nodes hold for true.
#[derive(Debug, Clone, Serialize)]
pub struct Believed {
    /// About what.
    pub subject: String,
    /// Who.
    pub nodes: Vec<String>,
    /// What.
    pub text: String,
}
