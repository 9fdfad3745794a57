//! The released view of a run's record.

use firedrill_world::{Instant, Passage, Stats};

use crate::model::clients::{self, History, Operation};
use crate::model::outcome::{Entry, ExpectationResult, Failure, Verdict, Violation};
use crate::model::record::{self, Beliefs, BrokenRule, Change, Expectation, Firing, Mark, Record};
use crate::model::scenario::{CHECKED, DrillSpec, StepIx};
use crate::model::verdict;
use crate::running::pool::SentRecord;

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
    /// What [`Options::branch`](crate::running::drill::Options::branch) did to the steps.
    pub changes: Vec<(StepIx, Change)>,
    /// How long the cluster took to recover after the last fault, in microseconds.
    pub recovered_us: Option<u64>,
    /// How long it may take, in microseconds.
    pub recovers_within_us: u64,
    /// When the run ended.
    pub end: Instant,
    /// When the drill was over.
    pub drill_end: Option<Instant>,
    /// The counters of the run.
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

impl From<Record> for Outcome {
    fn from(record: Record) -> Self {
        Self {
            history: clients::operations(&record.history),
            expectations: record::results(&record.expectations),
            violation: record.reported_violation(),
            story: record::entries(&record.story),
            seed: record.seed,
            unfired: record.unfired,
            idle: record.idle,
            firings: record.firings,
            changes: record.changes,
            recovered_us: record.recovered_us,
            recovers_within_us: record.recovers_within_us,
            end: record.end,
            drill_end: record.drill_end,
            stats: record.stats,
            digest: record.digest,
            marks: record.marks,
            passages: record.passages,
            beliefs: record.beliefs,
        }
    }
}

impl Outcome {
    /// A run in which nothing happened.
    #[doc(hidden)]
    pub fn blank(seed: u64) -> Self {
        Record::new(seed).into()
    }

    /// How it ended. A check that did not run counts as a violation of liveness here, and `fails` is ignored;
    /// [`judge_drill`](super::judge_drill) gives the verdict of the command.
    pub fn verdict(&self) -> Verdict {
        self.checks().reported_verdict()
    }

    /// Why the run failed, or `None` when it passed.
    pub fn failure(&self) -> Option<Failure> {
        self.checks().failure()
    }

    /// Whether it ended as its file says: it passed, or failed by the defect that is known.
    pub fn is_as_specified(&self, scenario: &DrillSpec) -> bool {
        let mut record = self.checks();
        let Some(known) = &scenario.fails else { return record.has_passed() };

        // An outcome has neither the kinds of its nodes nor the function of a crash, so the pattern supplies those.
        verdict::parts(known).1.clone_into(&mut record.kind);
        if let Some(broken) = &mut record.violation {
            broken.site = verdict::site(known).map(str::to_owned);
        }
        record.known(&scenario.waivers()).is_some()
    }

    /// The part of its record that decides whether it failed.
    pub(super) fn checks(&self) -> Record {
        Record {
            violation: self.violation.as_ref().map(BrokenRule::from),
            expectations: self.expectations.iter().map(Expectation::from).collect(),
            unfired: self.unfired.clone(),
            ..Record::new(self.seed)
        }
    }

    /// As much of its record as it has kept. `hosts` are the names of the drill's hosts.
    pub(crate) fn record(&self, hosts: &[&str]) -> Record {
        let mut record = Record {
            history: History { entries: clients::entries(&self.history), ..History::default() },
            idle: self.idle.clone(),
            firings: self.firings.clone(),
            changes: self.changes.clone(),
            recovered_us: self.recovered_us,
            recovers_within_us: self.recovers_within_us,
            end: self.end,
            drill_end: self.drill_end,
            stats: self.stats,
            digest: self.digest,
            marks: self.marks.clone(),
            passages: self.passages.clone(),
            beliefs: self.beliefs.clone(),
            ..self.checks()
        };
        record.restore_story(&self.story, hosts);
        record.identity = record.identify(hosts);
        record
    }

    /// The same for an output, which has to show a check that did not run as such.
    pub(super) fn record_to_show(&self, scenario: &DrillSpec) -> Record {
        let mut record = self.record(&scenario.host_names());
        if let Some(gap) = record.violation.take_if(|broken| broken.oracle == CHECKED.name) {
            record.basis.miss(CHECKED.name, gap.fact);
        }
        record
    }
}

impl SentRecord {
    /// Packs as much of a record as an outcome has.
    pub fn of(outcome: &Outcome) -> Self {
        Self::new(outcome.record(&[]))
    }
}
