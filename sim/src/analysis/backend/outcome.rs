//! What came of a run, whatever was drilled: its record, and what only its back end can put into words.

use std::collections::{BTreeMap, BTreeSet};

use super::source::Settings;
use crate::analysis::artifact::Mark;
use crate::model::file::Span;
use crate::model::outcome::{Applied, Happening};

use super::traced::Traced;
use crate::model::outcome::Failure;
use crate::model::record::{Expectation, ExpectationState, Record};
use crate::model::scenario::stack::CHECK;
use crate::model::scenario::{FindingOptions, MEETS_WORK, RESUMES, STAYS_UP, VerbId};
use crate::model::text::say::Fact;
use crate::model::verdict::{Cause, Waivers};

/// A step in words, and its place in the file.
pub type StepText = (String, Span);

/// What came of a run.
#[non_exhaustive]
pub struct Outcome {
    /// The facts. No other field repeats one of them.
    pub record: Record,
    /// `[oracles.off]` of its file.
    pub off: BTreeMap<String, String>,
    /// The back end's flags, as the run resolved them.
    pub settings: Settings,
    /// The same for a command line, each after a space.
    pub flags: String,
    /// How the back end describes the run to people.
    pub wording: Wording,
    /// What a replay compares, if the run was recorded.
    pub recording: Recording,
    /// What can be drawn, if the run was traced.
    pub traced: Option<Box<dyn Traced>>,
}

/// How a back end describes a run.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Wording {
    /// What ran.
    pub header: Vec<Fact>,
    /// Every step of the file.
    pub steps: Vec<StepText>,
    /// The steps that changed nothing.
    pub ineffective: Vec<StepText>,
    /// The positions of the steps that wait for one kind of request or of file.
    pub(crate) at_points: Vec<usize>,
    /// Whether the file describes services, and not a cluster of equal nodes.
    pub(crate) is_stack: bool,
    /// Those of `ineffective` that restart whichever hosts are down. A supervisor often does that first.
    pub(crate) idle_restarts: Vec<StepText>,
    /// The verbs of the steps.
    pub(crate) verbs: Vec<VerbId>,
    /// What else the back end shows of the run, ready to print.
    pub sections: String,
    /// Whether the back end marks [landmarks](crate::model::record::EventKind::Landmark), so that a long timeline has an outline.
    pub has_landmarks: bool,
    /// Whether the expectations and steps that a violation has cut off are listed, as the built-in cluster's released JSON does.
    pub lists_cut_off: bool,
}

impl Wording {
    /// What the verbs mean, to be appended to a list of faults: ` (kill: a power loss)`. Empty if all speak for themselves.
    pub(crate) fn meanings_of_verbs(&self) -> String {
        let explained = self.verbs.iter().filter(|verb| !verb.properties().meaning.is_empty());
        let meanings: BTreeSet<String> =
            explained.map(|verb| format!("{}: {}", verb.name(), verb.properties().meaning)).collect();

        if meanings.is_empty() {
            String::new()
        } else {
            format!(" ({})", Vec::from_iter(meanings).join("; "))
        }
    }

    /// The steps without an effect that a reader may have to correct.
    pub(crate) fn idle_faults(&self) -> impl Iterator<Item = &str> {
        let faults = self.ineffective.iter().filter(|step| !self.idle_restarts.contains(step));
        faults.map(|(text, _)| text.as_str())
    }
}

/// What two runs are compared by, beside their records.
#[derive(Default)]
#[non_exhaustive]
pub struct Recording {
    /// The faults as they were applied.
    pub schedule: Vec<Applied>,
    /// A mark of each event.
    pub trail: Vec<Mark>,
    /// Says what the event with a number was, where that is known.
    pub happenings: Option<Box<dyn Fn(usize) -> Option<Happening> + Send>>,
    /// The files of this machine that the run read, each with a hash.
    pub files: BTreeMap<String, String>,
    /// If runs of this seed differ: the first system call that does, as each of two runs made it.
    pub(crate) differing_call: Option<[String; 2]>,
}

impl Recording {
    pub(crate) fn happening(&self, event: usize) -> Option<Happening> {
        self.happenings.as_ref()?(event)
    }
}

impl Outcome {
    /// The outcome of a run that has not been described yet.
    pub fn new(record: Record, off: BTreeMap<String, String>) -> Self {
        Self {
            record,
            off,
            settings: Settings::new(),
            flags: String::new(),
            wording: Wording::default(),
            recording: Recording::default(),
            traced: None,
        }
    }

    /// The value of one of the back end's flags, if that is a word.
    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name)?.as_str()
    }

    /// The expectations that outputs list.
    pub(crate) fn expectations(&self) -> impl Iterator<Item = &Expectation> {
        let is_listed =
            |it: &&Expectation| self.wording.lists_cut_off || it.state != ExpectationState::Undecided;
        self.record.expectations.iter().filter(is_listed)
    }

    /// Those of them that did not hold.
    pub(crate) fn missed(&self) -> impl Iterator<Item = &Expectation> {
        self.expectations().filter(|expectation| !expectation.has_held())
    }

    /// The steps that outputs list as never fired.
    pub(crate) fn unfired(&self) -> Vec<&StepText> {
        self.unfired_positions().iter().map(|step| &self.wording.steps[*step]).collect()
    }

    pub(crate) fn unfired_positions(&self) -> &[usize] {
        let record = &self.record;

        // What was still to come when the run ended says nothing.
        let is_cut_off = record.is_abandoned || record.violation.is_some() && record.drill_end.is_none();
        if is_cut_off && !self.wording.lists_cut_off {
            return &[];
        }
        &record.unfired
    }

    pub(crate) fn waivers<'a>(&'a self, hosts: &'a [String], known: &'a [String]) -> Waivers<'a> {
        Waivers {
            off: Some(&self.off),
            known: known.iter().map(String::as_str).collect(),
            hosts: hosts.iter().map(String::as_str).collect(),
            names: self.record.basis.properties.names(),
        }
    }

    /// Applies the rules of `[finding]`.
    pub(crate) fn judge_as_finding(&mut self, finding: &FindingOptions, hosts: &[String]) {
        if self.record.violation.is_none() && self.record.failure() == Some(Failure::StepNeverFired) {
            self.judge_triggers(finding);
        } else {
            // A violation of liveness may have ranked below the unfired steps, and then decides now.
            self.record.unfired.clear();
            self.record.identity = self.record.identify(&Vec::from_iter(hosts.iter().map(String::as_str)));
        }

        let lacks_work = finding.meets_work
            && !self.record.work.is_some_and(|work| work.is_met)
            && !self.off.contains_key(MEETS_WORK.name);
        if lacks_work && self.record.has_passed() {
            self.record.basis.miss_work(Cause::MissedTrigger);
        }
        if self.record.has_passed() {
            self.miss_witness(finding);
        }
    }

    /// A finding that passes says nothing if its rule could not have failed.
    fn miss_witness(&mut self, finding: &FindingOptions) {
        let record = &mut self.record;

        if let Some(check) = finding.check.as_deref()
            && !record.basis.properties.names().contains(&check)
        {
            let why =
                format!("the stack no longer has {check:?}; if it was renamed, change `check` in [finding]");
            record.basis.miss_by(CHECK.name, why, Some(Cause::MissedTrigger));
        }

        if let Some(service) = finding.resumes.as_deref()
            && !record.services.iter().any(|work| work.name == service && work.has_resumed)
            && !self.off.contains_key(RESUMES.name)
        {
            let why = format!("nobody asks {service} after the faults any more");
            record.basis.miss_by(RESUMES.name, why, Some(Cause::MissedTrigger));
        }
    }

    /// Nobody has promised the events that the steps of a finding wait for. One that does not come is a gap, and no failure.
    fn judge_triggers(&mut self, finding: &FindingOptions) {
        let record = &mut self.record;
        record.identity = None;
        record.void = None;
        record.basis.with_setting = None;

        // A usual fix is to stop at the first fault, and so never to make the call that the second one waits for.
        let has_given_up = record.basis.skipped.iter().any(|it| {
            it.warning && it.check == STAYS_UP.name && it.cause.is_some_and(|cause| cause != Cause::Stopped)
        });
        let has_no_effect = record.unfired.len() + self.wording.ineffective.len() >= self.wording.steps.len();
        // Any of its points may be the one that the failure needs, so other steps cannot stand in for it.
        let lacks_point = record.unfired.iter().any(|step| self.wording.at_points.contains(step));
        if (finding.all_steps || lacks_point) && !has_given_up || has_no_effect {
            record.basis.miss_by("steps", "a step never fired".to_owned(), Some(Cause::MissedTrigger));
        } else {
            record.basis.warn("steps", "some of them never fired".to_owned());
            record.unfired.clear();
        }
    }
}
