//! What a page says of a run beside what happened in it.

use serde::Serialize;

use crate::outcome::{Entry, ExpectationResult, Verdict, Violation};
use crate::why::Why;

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
