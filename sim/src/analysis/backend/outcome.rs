//! What came of a run, whatever was drilled: the input of every format.

use std::collections::BTreeMap;

use super::source::Settings;
use crate::artifact::Mark;
use crate::file::Span;
use crate::outcome::{Applied, Entry, ExpectationResult, Failure, Happening, Numbers, Verdict, Violation};
use crate::record::Record;
use crate::record::legend::{Drawing, Legend};
use crate::record::trace::Trace;
use crate::say::Fact;
use crate::scenario::MEETS_WORK;
use crate::scenario::{FindingOptions, STAYS_UP};
use crate::stop::Stop;
use crate::verdict::{Cause, Waivers};
use crate::why::{Replay, Run, Why};

/// What came of a run.
#[non_exhaustive]
pub struct Outcome {
    /// The facts on which the verdict rests. The other fields are what the formats show.
    pub record: Record,
    /// `[oracles.off]` of its file.
    pub off: BTreeMap<String, String>,
    /// The seed that was used.
    pub seed: u64,
    /// If runs of this seed differ: the first system call that does, as each of two runs made it.
    pub(crate) differing_call: Option<[String; 2]>,
    /// The back end's flags, as the run resolved them.
    pub settings: Settings,
    /// The same for a command line, each after a space.
    pub flags: String,
    /// In a run that is recorded: the files of this machine that it read, each with a hash.
    pub files: std::collections::BTreeMap<String, String>,
    /// How it ended.
    pub verdict: Verdict,
    /// Why it failed, if it did.
    pub failure: Option<Failure>,
    /// The invariant that broke.
    pub violation: Option<Violation>,
    /// What the node that it is about printed last.
    pub last_lines: Vec<String>,
    /// Each expectation, in the order of the file.
    pub expectations: Vec<ExpectationResult>,
    /// Steps that never fired, and where they stand.
    pub unfired: Vec<(String, Span)>,
    /// Steps that changed nothing, and where they stand.
    pub ineffective: Vec<(String, Span)>,
    /// Counts and times.
    pub numbers: Numbers,
    /// A fingerprint of every event, in hexadecimal.
    pub digest: String,
    /// What ran, for people.
    pub header: Vec<Fact>,
    /// What happened, in order.
    pub timeline: Vec<Entry>,
    /// The beginnings of the lines that a folded timeline keeps.
    pub landmarks: &'static [&'static str],
    /// What else the back end shows of the run, ready to print.
    pub sections: String,
    /// The faults as they were applied, if the run was recorded.
    pub schedule: Vec<Applied>,
    /// A mark of each event, likewise.
    pub trail: Vec<Mark>,
    /// What the event with this number was, where that is known.
    pub happening: Box<dyn Fn(usize) -> Option<Happening> + Send>,
    /// What can be drawn, if the run was traced.
    pub traced: Option<Box<dyn Traced>>,
}

impl Outcome {
    /// A run of which only the end is known yet.
    pub fn new(record: Record, verdict: Verdict, failure: Option<Failure>) -> Self {
        Self {
            seed: record.seed,
            record,
            off: BTreeMap::new(),
            settings: Settings::new(),
            flags: String::new(),
            files: std::collections::BTreeMap::new(),
            verdict,
            failure,
            violation: None,
            last_lines: Vec::new(),
            expectations: Vec::new(),
            unfired: Vec::new(),
            ineffective: Vec::new(),
            numbers: Numbers::default(),
            digest: String::new(),
            header: Vec::new(),
            timeline: Vec::new(),
            landmarks: &[],
            sections: String::new(),
            schedule: Vec::new(),
            trail: Vec::new(),
            happening: Box::new(|_| None),
            traced: None,
            differing_call: None,
        }
    }

    pub(crate) fn waivers<'a>(&'a self, hosts: &'a [String], known: &'a [String]) -> Waivers<'a> {
        Waivers {
            off: Some(&self.off),
            known: known.iter().map(String::as_str).collect(),
            hosts: hosts.iter().map(String::as_str).collect(),
            names: self.record.basis.properties.names(),
        }
    }

    /// Applies the rules of `[finding]` to a drill with this many steps.
    pub(crate) fn judge_as_finding(&mut self, finding: &FindingOptions, steps: usize) {
        self.judge_triggers(finding, steps);

        let lacks_work = finding.meets_work
            && !self.record.work.is_some_and(|work| work.is_met)
            && !self.off.contains_key(MEETS_WORK.name);
        if lacks_work && self.failure.is_none() && !self.record.is_stale() {
            self.record.basis.miss_work(Cause::MissedTrigger);
        }
    }

    /// Nobody has promised the events that the steps of a finding wait for. One that does not come is a gap, and no failure.
    fn judge_triggers(&mut self, finding: &FindingOptions, steps: usize) {
        if self.failure.take_if(|failure| *failure == Failure::StepNeverFired).is_none() {
            self.record.unfired.clear();
            return self.unfired.clear();
        }
        self.verdict = Verdict::Pass;
        self.record.identity = None;
        self.record.void = None;
        self.record.basis.with_setting = None;

        // A usual fix is to stop at the first fault, and so never to make the call that the second one waits for.
        let has_given_up = self.record.basis.skipped.iter().any(|it| {
            it.warning && it.check == STAYS_UP.name && it.cause.is_some_and(|cause| cause != Cause::Stopped)
        });
        let has_no_effect = self.unfired.len() + self.ineffective.len() >= steps;
        if finding.all_steps && !has_given_up || has_no_effect {
            self.record.basis.miss_by("steps", "a step never fired".to_owned(), Some(Cause::MissedTrigger));
        } else {
            self.record.basis.warn("steps", "some of them never fired".to_owned());
            self.unfired.clear();
            self.record.unfired.clear();
        }
    }
}

/// A run with all its messages and beliefs.
pub trait Traced: Send {
    /// Its lanes, and the back end's names for what is on them.
    fn lanes(&self) -> (&Trace, &Legend);

    /// Its page. `reproduce` is the command that shows the run again.
    fn page(&self, reproduce: &str, why: Option<Why>) -> String;

    /// The run for another tool.
    fn draw(&self, drawing: Drawing) -> String;

    /// The drill, ready to be given other futures, and the run as the search for the deciding moment reads it.
    fn futures(&self, stop: &Stop) -> (Box<dyn Replay + '_>, Run);
}
