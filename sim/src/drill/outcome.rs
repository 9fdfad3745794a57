//! How a scenario is played, and what comes of it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_world::{HostIx, Instant, Passage, Stats};

use super::branch::{Branch, Change};
use super::calls::Call;
use super::conclusion::Conclusion;
use super::trail::Mark;
use crate::basis::Basis;
use crate::clients::{History, Operation};
use crate::file::Report;
use crate::identity;
use crate::outcome::{Entry, EntryKind, ExpectationResult, Failure, Happening, Verdict, Violation};
use crate::scenario::{CHECKED, DrillSpec, InvariantRow, StepIx};
use crate::verdict::Waivers;

/// What a story says of a process that begins, ends, or ends by itself.
pub(crate) const BOOTS: &str = "boots";
pub(crate) const IS_DOWN: &str = "is down";
pub(crate) const HAS_LEFT: &str = "has left";

impl Entry {
    /// In a story of programs: whether one of them printed it, and not the simulation.
    pub(crate) fn is_printed(&self) -> bool {
        const OWN: [&str; 13] = [
            "kernel: ",
            "the power loss undid",
            "exits with code",
            "is ended",
            "crashes: ",
            "has written to",
            "is syncing",
            "has created",
            "has renamed a file",
            "has removed",
            "has set the length",
            "has answered on port",
            "has sent to port",
        ];
        self.kind == EntryKind::Event
            && ![BOOTS, IS_DOWN, HAS_LEFT].contains(&&*self.text)
            && !OWN.iter().any(|start| self.text.starts_with(start))
    }
}

/// A step that fired.
#[derive(Debug, Clone, Copy)]
pub struct Firing {
    /// Which.
    pub step: StepIx,
    /// When.
    pub at: Instant,
    /// Whether it changed anything so far.
    pub acted: bool,
}

/// How to play a scenario.
#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// The seed; the scenario's own when `None`.
    pub seed: Option<u64>,
    /// Keep what happened, in words.
    pub story: bool,
    /// Keep every frame, and what nodes held for true.
    pub trace: bool,
    /// Keep every input, to compare two runs.
    pub marks: bool,
    /// The run fails after so many inputs: a cluster that talks itself to death never ends by itself.
    pub inputs_max: Option<u64>,
    /// Gives the run another future from a moment on.
    pub branch: Option<Branch>,
}

impl Options {
    /// Keeps everything that people are shown of a run.
    pub const TOLD: Self =
        Self { seed: None, story: true, trace: true, marks: false, inputs_max: None, branch: None };
}

/// What came of a run.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// The seed that was used.
    pub seed: u64,
    /// What clients asked and were told, if their workload is a register or a set.
    pub history: Vec<Operation>,
    /// Each expectation and whether it held, in the order of the file.
    pub expectations: Vec<ExpectationResult>,
    /// The invariant that broke.
    pub violation: Option<Violation>,
    /// Steps that never fired, by position.
    pub unfired: Vec<usize>,
    /// Steps that fired and changed nothing, by position.
    pub idle: Vec<usize>,
    /// Every step that fired, in that order.
    pub firings: Vec<Firing>,
    /// What [`Options::branch`] did to the steps.
    pub changes: Vec<(StepIx, Change)>,
    /// How long the cluster took to recover after the last fault, in microseconds.
    pub recovered_us: Option<u64>,
    /// How long it may take, in microseconds.
    pub recovers_within_us: u64,
    /// When the run ended.
    pub end: Instant,
    /// When the drill was over.
    pub drill_end: Option<Instant>,
    /// Counts.
    pub stats: Stats,
    /// A fingerprint of everything that happened.
    pub digest: u64,
    /// Every input, where that was asked for.
    pub marks: Vec<Mark>,
    /// What happened, where that was asked for.
    pub story: Vec<Entry>,
    /// Every frame, where that was asked for.
    pub passages: Vec<Passage>,
    /// What each host held for true, by subject: each change, with its moment in microseconds.
    pub beliefs: Vec<Beliefs>,
}

/// An outcome, and what a verdict needs beside it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Judged {
    /// What came of the run.
    pub outcome: Outcome,
    /// What clients asked and were told, in any workload.
    pub history: History,
    /// What the verdict rests on.
    pub basis: Basis,
    /// See [`identity`]; `None` if it passed.
    pub identity: Option<String>,
    /// The node whose last lines may explain the failure.
    pub culprit: Option<HostIx>,
    /// The kinds of event that happened.
    pub events: BTreeSet<&'static str>,
    /// Why the failure says nothing of the system: the simulation could not do something.
    pub void: Option<Report>,
    /// What each mark was, in words, where the driver knows more than its trigger.
    pub labels: Vec<String>,
    /// See [`Note::Strict`](crate::Note::Strict).
    pub(crate) kinder: Option<&'static str>,
    /// How many nodes are down in the end.
    pub(crate) down: usize,
    /// What programs did to files and sent, with [`Options::trace`].
    pub(crate) calls: Vec<Call>,
}

impl Judged {
    /// An outcome of which nothing else is known.
    pub(crate) fn of(scenario: &DrillSpec, outcome: Outcome) -> Self {
        Self::new(scenario, outcome, Basis::default(), "")
    }

    /// The verdict of a run. It is incomplete if nothing failed and a check was missed. `kind` is that of the node that failed.
    pub fn new(scenario: &DrillSpec, mut outcome: Outcome, mut basis: Basis, kind: &str) -> Self {
        basis.judge_missed(&scenario.waivers());
        if let Some(missed) = basis.missed().filter(|_| outcome.failure().is_none()) {
            let fact = format!("`{}` did not run: {}", missed.check, missed.why);
            outcome.violation = Some(Violation { liveness: true, ..CHECKED.broken(outcome.end, fact) });
        }
        let identity = outcome.identity(scenario, kind);
        Self {
            outcome,
            history: History::default(),
            basis,
            identity,
            culprit: None,
            events: BTreeSet::new(),
            void: None,
            labels: Vec::new(),
            kinder: None,
            down: 0,
            calls: Vec::new(),
        }
    }

    pub(crate) fn conclusion(&self) -> Conclusion<'_> {
        Conclusion {
            is_void: self.void.is_some(),
            ..self.outcome.conclusion(self.identity.as_deref(), &self.basis)
        }
    }

    /// What the input with this number was.
    pub(crate) fn happening(
        marks: &[Mark],
        labels: &[String],
        event: usize,
        hosts: &[String],
    ) -> Option<Happening> {
        let happening = marks.get(event)?.happening(event, hosts);
        Some(Happening { text: labels.get(event).cloned().unwrap_or(happening.text), ..happening })
    }
}

impl InvariantRow {
    /// Its violation, by this fact.
    #[doc(hidden)]
    pub fn broken(self, at: Instant, fact: String) -> Violation {
        Violation {
            oracle: self.name,
            invariant: self.demands,
            source: "",
            at_us: at.as_micros(),
            nodes: Vec::new(),
            fact,
            contradiction: self.demands.to_owned(),
            liveness: false,
        }
    }
}

/// How far a run has come.
#[derive(Debug, Default)]
pub(super) struct Phases {
    /// When the drill was over.
    pub(super) drill_end: Option<Instant>,
    /// How long the cluster may take to recover after the last fault.
    pub(super) within: Duration,
    /// Whether the invariants of a recovered cluster held.
    pub(super) has_settled: bool,
    /// How long it took.
    pub(super) recovered: Option<Duration>,
}

/// The beliefs of one host over time.
pub type Beliefs = BTreeMap<&'static str, Vec<(u64, String)>>;

impl Outcome {
    /// How it ended.
    pub fn verdict(&self) -> Verdict {
        match &self.violation {
            // What broke says more than what nobody could see any more because of it.
            Some(violation) if violation.liveness => Verdict::Liveness,
            Some(_) => Verdict::Safety,
            None if self.expectations.iter().any(|expectation| !expectation.held) => Verdict::Expectation,
            None if !self.unfired.is_empty() => Verdict::Expectation,
            None => Verdict::Pass,
        }
    }

    /// A run in which nothing happened.
    #[doc(hidden)]
    pub fn blank(seed: u64) -> Self {
        Self {
            seed,
            history: Vec::new(),
            expectations: Vec::new(),
            violation: None,
            unfired: Vec::new(),
            idle: Vec::new(),
            firings: Vec::new(),
            changes: Vec::new(),
            recovered_us: None,
            recovers_within_us: 0,
            end: Instant::ZERO,
            drill_end: None,
            stats: Stats::default(),
            digest: 0,
            marks: Vec::new(),
            story: Vec::new(),
            passages: Vec::new(),
            beliefs: Vec::new(),
        }
    }

    /// Whether it ended as its file says: it passed, or failed by the defect that is known.
    pub fn is_as_specified(&self, scenario: &DrillSpec) -> bool {
        match &scenario.fails {
            Some(known) => {
                // An outcome does not know the kinds of its nodes, so the pattern supplies that.
                let basis = Basis::default();
                let waivers = Waivers { off: None, ..scenario.waivers() };
                self.conclusion(Some(known), &basis).known(&waivers).is_some()
            }
            None => self.verdict() == Verdict::Pass,
        }
    }

    fn conclusion<'a>(&'a self, identity: Option<&'a str>, basis: &'a Basis) -> Conclusion<'a> {
        Conclusion {
            violation: self.violation.as_ref(),
            identity,
            expectations: &self.expectations,
            has_unfired_steps: !self.unfired.is_empty(),
            is_void: false,
            basis,
        }
    }

    fn identity(&self, scenario: &DrillSpec, kind: &str) -> Option<String> {
        let hosts = scenario.host_names();
        Some(identity::of(&self.failure()?, self.violation.as_ref(), &self.expectations, kind, &hosts))
    }

    /// Why the run failed, or `None` when it passed.
    pub fn failure(&self) -> Option<Failure> {
        match (self.verdict(), &self.violation) {
            (Verdict::Pass, _) => None,
            (Verdict::Safety | Verdict::Liveness, Some(violation)) => {
                Some(Failure::Invariant(violation.oracle.to_owned()))
            }
            (Verdict::Safety | Verdict::Liveness | Verdict::Expectation, _) => {
                let missed = self.expectations.iter().any(|expectation| !expectation.held);
                Some(if missed { Failure::Expectation } else { Failure::StepNeverFired })
            }
        }
    }
}

/// A line of a story.
pub(super) fn entry(at: Instant, node: Option<String>, kind: EntryKind, text: String) -> Entry {
    Entry { at_us: at.as_micros(), node, kind, text }
}
