//! The record of one run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_world::{HostIx, Instant, Passage, Stats};
use serde::{Deserialize, Serialize};

use super::basis::Basis;
use super::broken::BrokenRule;
use super::client_work::ClientWork;
use super::event::{Call, Event, EventKind};
use super::expectation::Expectation;
use super::service::{ServiceWork, UsualRequest};
use super::trail::Mark;
use crate::model::clients::History;
use crate::model::file::Report;
use crate::model::outcome::effort;
use crate::model::scenario::{DrillSpec, StepIx};
use crate::model::text::Secrets;
use crate::model::verdict::{Termination, Waivers};

/// Everything that is known of a run. The back end fills it, and then [closes](Self::close) it.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Record {
    /// The seed of the run.
    pub seed: u64,
    /// The invariant that broke. A check that did not run is in `basis`.
    pub violation: Option<BrokenRule>,
    /// Whether the run went on after its violation, and decided every expectation.
    pub outlasts_violation: bool,
    /// The expectations, in the order of the file.
    pub expectations: Vec<Expectation>,
    /// The checks that ran, and those that did not.
    pub basis: Basis,
    /// The exits and crashes after which the run went on.
    pub(crate) exits: Vec<ProcessExit>,
    /// Why a failure says nothing of the system: the simulation could not do something.
    pub void: Option<Report>,
    /// Whether the run was given up without a failure. `basis` has the reason.
    pub is_abandoned: bool,
    /// The node whose last lines may explain the failure.
    pub culprit: Option<HostIx>,
    /// The kind of the nodes that failed, or nothing if all nodes are alike.
    pub kind: String,
    /// See [`identity`](super::identity). `None` if the run passed.
    pub identity: Option<String>,

    /// Every step that fired, in that order.
    pub firings: Vec<Firing>,
    /// The positions of the steps that never fired.
    pub unfired: Vec<usize>,
    /// For those that waited for a kind of request or file, some of the kinds that came instead.
    pub(crate) other_kinds: BTreeMap<usize, Vec<String>>,
    /// The positions of the steps that fired and changed nothing.
    pub idle: Vec<usize>,
    /// What a branch did to the steps.
    pub changes: Vec<(StepIx, Change)>,

    /// What clients asked and were told.
    pub history: History,
    /// The names of the events that occurred, as files write them.
    pub events: BTreeSet<&'static str>,
    /// When faults ended, if the run got that far.
    pub drill_end: Option<Instant>,
    /// When the run ended.
    pub end: Instant,
    /// How long the system took to recover after the last fault, in microseconds.
    pub recovered_us: Option<u64>,
    /// How long it was allowed to take, in microseconds.
    pub recovers_within_us: u64,
    /// How many nodes are down at the end.
    pub(crate) down: usize,
    /// `None` unless it is a run of programs that has clients.
    pub(crate) work: Option<ClientWork>,
    /// The work of each service of a stack.
    pub(crate) services: Vec<ServiceWork>,
    /// See [`Note::Strict`](crate::running::system::Note::Strict).
    pub(crate) kinder: Option<&'static str>,
    /// Counts of inputs and frames.
    pub stats: Stats,
    /// How often a workload of the built-in cluster has incremented a counter.
    pub increments: u64,
    /// What limits charge for it.
    pub cost: NominalCost,
    /// A hash of everything that happened.
    pub digest: u64,
    /// The upper half of that hash, if the back end's hash has 128 bits.
    pub(crate) digest_high: Option<u64>,

    /// The timeline. This and the following fields are filled only on request, which campaigns do not make.
    pub story: Vec<Event>,
    /// Every input.
    pub marks: Vec<Mark>,
    /// What each mark was, where the back end knows more than its trigger.
    pub labels: Vec<String>,
    /// Every frame.
    pub passages: Vec<Passage>,
    /// The state of each host over time.
    pub beliefs: Vec<Beliefs>,
    /// What programs did to files, and what they sent.
    pub(crate) calls: Vec<Call>,
    /// What services answered before the first fault.
    pub(crate) usual_requests: Vec<UsualRequest>,
}

/// The simulated work of a run, as the time that a typical core takes for it. It is the same on every machine.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NominalCost {
    /// The set-up of a stack, which runs can share.
    pub setup: Duration,
    /// Everything after that.
    pub drill: Duration,
}

impl NominalCost {
    /// Whether users notice each further run of this kind.
    pub(crate) fn is_expensive(self) -> bool {
        // A program that computes between few system calls is underrated. A set-up of this size shows that it runs beside a real database.
        self.drill > Duration::from_millis(500) || self.setup > Duration::from_secs(2)
    }
}

/// An unexpected end of a process.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ProcessExit {
    pub(crate) termination: Termination,
    /// Its identity, if only the `restart` policy kept it from failing the run.
    pub(crate) supervised: Option<String>,
}

/// A step that fired.
#[derive(Debug, Clone, Copy)]
pub struct Firing {
    /// The index of the step in the scenario.
    pub step: StepIx,
    /// The simulated time at which the step ran.
    pub at: Instant,
    /// Whether it changed anything so far.
    pub acted: bool,
}

/// What a future did to a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Change {
    /// It did nothing when it fired.
    LeftOut,
    /// It fired earlier.
    Earlier,
    /// It fired later.
    Later,
    /// Its fault ended sooner.
    Shortened,
}

/// The beliefs of one host over time.
pub type Beliefs = BTreeMap<&'static str, Vec<(u64, String)>>;

impl Record {
    /// A run in which nothing has happened.
    pub fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// Completes the record when its run is over.
    ///
    /// Secrets are masked here, after expectations and triggers have seen the real text. Any later place would be too late, because
    /// identities, findings and corpora are made of pieces of these texts.
    #[must_use]
    pub fn close(mut self, scenario: &DrillSpec) -> Self {
        if !scenario.secrets().is_empty() {
            self.mask(scenario);
        }
        self.close_unmasked(&scenario.waivers());
        self
    }

    /// The same for a back end whose files have no secrets. It may be called again if the facts change.
    pub fn close_unmasked(&mut self, waivers: &Waivers<'_>) {
        self.basis.judge_missed(waivers);

        // A missed check is no node's fault.
        if self.failure().is_none() {
            self.kind.clear();
        }
        self.identity = self.identify(&waivers.hosts);
    }

    /// Sets a digest of 128 bits.
    #[expect(clippy::cast_possible_truncation, reason = "each field takes one half")]
    pub const fn set_wide_digest(&mut self, digest: u128) {
        self.digest = digest as u64;
        self.digest_high = Some((digest >> 64) as u64);
    }

    /// The digest in hexadecimal.
    pub fn digest_text(&self) -> String {
        match self.digest_high {
            Some(high) => format!("{high:016x}{:016x}", self.digest),
            None => format!("{:016x}", self.digest),
        }
    }

    /// Whether its stack has been given the whole time for a slow recovery, in vain.
    pub(crate) fn is_stuck(&self, scenario: &DrillSpec) -> bool {
        let waited = self.drill_end.map(|drill_end| self.end.since(drill_end));
        waited.zip(scenario.slow_recovery_limit()).is_some_and(|(waited, limit)| waited >= limit)
    }

    /// The work of the run, as [`effort`] counts it.
    pub const fn effort(&self) -> u64 {
        effort(self.stats.events, self.stats.bytes_sent)
    }

    /// What the culprit reported last, in its last boot. `hosts` are the names of all hosts.
    pub(crate) fn last_lines(&self, hosts: &[String]) -> Vec<String> {
        const LINES_MAX: usize = 8;

        let Some(culprit) = self.culprit else { return Vec::new() };
        let own = self.story.iter().rev().filter(|event| event.node.as_ref() == hosts.get(culprit.0));
        let mut own = own
            .take_while(|event| event.kind != EventKind::Boot)
            .filter(|event| !event.kind.ends_boot())
            .peekable();

        // A line that the violation quotes is not shown twice.
        own.next_if(|last| self.violation.as_ref().is_some_and(|broken| broken.fact.contains(&last.text)));
        // What a client printed before it ended well says nothing of a check that ran on its host later.
        let own = own.take_while(|event| event.kind != EventKind::Exit(Some(0)));

        let mut lines: Vec<String> = own.take(LINES_MAX).map(|event| event.text.clone()).collect();
        lines.dedup();
        lines.reverse();
        lines
    }

    fn mask(&mut self, scenario: &DrillSpec) {
        let secrets = scenario.secrets();
        if let Some(broken) = &mut self.violation {
            broken.mask(secrets);
        }
        self.basis.mask(secrets, &scenario.waivers().names);
        mask_events(&mut self.story, secrets);

        let beliefs = self.beliefs.iter_mut().flat_map(Beliefs::values_mut).flatten();
        secrets.mask_all(beliefs.map(|(_, belief)| belief));
        secrets.mask_all(self.expectations.iter_mut().filter_map(|expectation| expectation.seen.as_mut()));
        secrets.mask_all(self.calls.iter_mut().map(|call| &mut call.object));
        secrets.mask_all(self.other_kinds.values_mut().flatten());
        secrets.mask_all(self.usual_requests.iter_mut().map(|request| &mut request.kind));
    }
}

/// Steps are left alone: they come from the file, and `replay` compares their text.
pub(crate) fn mask_events(events: &mut [Event], secrets: &Secrets) {
    let quoted = events.iter_mut().filter(|event| !event.kind.is_fault() && event.kind != EventKind::Phase);
    secrets.mask_all(quoted.map(|event| &mut event.text));
}
