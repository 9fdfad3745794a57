//! A drill that ran, ready to print. All formats agree because they read this one value.

use std::time::Duration;

use crate::backend::{Head, Outcome};
use crate::exit::Exit;
use crate::identity;
use crate::outcome::Verdict;
use crate::replay::{Difference, Finding};
use crate::results::{self, Case, Drill, Fact};

/// One drill that ran.
pub(super) struct Played {
    pub(super) backend: &'static str,
    pub(super) head: Head,
    /// The known defect that its file names.
    pub(super) fails: Option<String>,
    pub(super) outcome: Outcome,
    pub(super) real: Duration,
    /// The comparison with a second run, if there was one.
    pub(super) twice: Option<Finding>,
    /// The command that repeats the run, here and on another machine.
    pub(super) reproduce: String,
    pub(super) elsewhere: String,
}

impl Played {
    /// Where its two runs part, if they do.
    pub(super) const fn parted(&self) -> Option<&Difference> {
        if let Some(Finding::NotDeterministic(difference)) = &self.twice { Some(difference) } else { None }
    }

    /// Whether it failed by the defect that its file names.
    pub(super) fn is_known(&self) -> bool {
        let hosts: Vec<&str> = self.head.hosts.iter().map(String::as_str).collect();
        let both = self.outcome.identity.as_ref().zip(self.fails.as_ref());
        both.is_some_and(|(identity, fails)| identity::is_named(identity, fails, &hosts))
            && !identity::is_missed_before(self.outcome.violation.as_ref(), &self.outcome.expectations)
    }

    /// What is wrong if it passed although its file names a defect.
    pub(super) fn fixed(&self) -> Option<String> {
        let known = self.fails.as_ref().filter(|_| self.outcome.failure.is_none())?;
        Some(format!(
            "the file says that this drill breaks `{known}`, and it passes: if the defect is fixed, remove `fails`"
        ))
    }

    /// How the command ends if this is the only result.
    pub(super) fn exit(&self) -> Exit {
        match self.outcome.verdict {
            _ if self.parted().is_some() => Exit::NotDeterministic,
            _ if self.is_known() => Exit::Pass,
            _ if self.outcome.void.is_some() => Exit::Invalid,
            _ if self.outcome.is_incomplete() => Exit::NothingRan,
            _ if self.fixed().is_some() => Exit::Violated,
            verdict @ (Verdict::Pass | Verdict::Liveness | Verdict::Expectation | Verdict::Safety) => {
                verdict.into()
            }
        }
    }

    /// The verdict in a word or two.
    pub(super) fn verdict(&self) -> &'static str {
        match (self.exit(), self.outcome.verdict) {
            (Exit::NotDeterministic, _) => "not deterministic",
            (Exit::Invalid, _) => "invalid",
            (Exit::NothingRan, _) => "incomplete",
            (_, Verdict::Pass) => "pass",
            (_, Verdict::Liveness) => "liveness",
            (_, Verdict::Expectation) => "expectation",
            (_, Verdict::Safety) => "safety",
        }
    }

    /// The drill as CI reads it.
    pub(super) fn case(&self) -> Case {
        let Self { head, outcome, .. } = self;
        if let Some(void) = outcome.void.as_ref().filter(|_| self.exit() == Exit::Invalid) {
            return results::invalid(head.path().as_ref(), void);
        }
        // What a known defect breaks is nothing to look at.
        let is_news = !self.is_known();
        let drill = Drill {
            name: &head.name,
            path: head.path(),
            files: &head.files,
            passed: self.exit() == Exit::Pass,
            violation: outcome.violation.as_ref().filter(|_| is_news),
            expectations: if is_news { &outcome.expectations } else { &[] },
            unfired: if is_news { &outcome.unfired } else { &[] },
            ineffective: &outcome.ineffective,
            reproduce: &self.reproduce,
        };
        let mut facts: Vec<Fact> = vec![("seed", outcome.seed.to_string())];
        let setting = |name| Some((name, outcome.settings.get(name)?.as_str()?.to_owned()));
        facts.extend(["engine", "wire"].into_iter().filter_map(setting));
        facts.push(("digest", outcome.digest.clone()));
        facts.extend(self.fails.clone().map(|known| ("known defect", known)));
        facts.extend(outcome.basis.facts());
        let mut case = drill.case(facts);
        case.findings.extend(self.fixed().map(|message| drill.finding("expectation", message)));
        if let Some(Difference { event, digests: (one, other), .. }) = self.parted() {
            let message = match event {
                Some(event) => format!("two runs of one seed differ, first in event {}", event.index),
                None => "two runs of one seed differ in their results, not in their events".to_owned(),
            };
            let details = vec![("digests", format!("{one} and {other}"))];
            case.findings
                .insert(0, results::Finding { details, ..drill.finding("not_deterministic", message) });
        }
        case
    }
}
