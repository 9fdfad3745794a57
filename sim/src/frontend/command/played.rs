//! A drill that ran, ready to print. All formats agree because they read this one value.

use std::time::Duration;

use crate::analysis::backend::{Head, Outcome, RunSummary};
use crate::analysis::replay::{Comparison, Difference};
use crate::model::exit::Exit;
use crate::model::record::Conclusion;
use crate::model::record::basis::Skipped;
use crate::model::scenario::stack::{CHECK, SETUP};
use crate::model::scenario::{CHECKED, Demands, MEETS_WORK, RESUMES};
use crate::model::text::say::{self, Fact};
use crate::model::verdict::Waivers;
use crate::output::results::{self, Case, JudgedDrill};

/// One drill that ran.
pub(super) struct Played {
    pub(super) backend: &'static str,
    pub(super) head: Head,
    /// The known defect that its file names.
    pub(super) fails: Option<String>,
    pub(super) outcome: Outcome,
    /// The verdict that every output shows.
    pub(super) conclusion: Conclusion,
    pub(super) real: Duration,
    /// The real time with that of the other seeds, if several were played to choose this one.
    pub(super) real_of_all_seeds: Option<Duration>,
    /// The comparison with a second run, if there was one.
    pub(super) twice: Option<Comparison>,
    /// The command that repeats the run, here and on another machine.
    pub(super) reproduce: String,
    pub(super) elsewhere: String,
    /// The command that tells its story.
    pub(super) explain: Option<String>,
    /// For a finding: the command that looks for its failure again.
    pub(super) renew: Option<String>,
    /// How many seeds were played to choose this one.
    pub(super) seeds: u64,
    /// How many earlier seeds of `--seeds` showed the known defect.
    pub(super) known_before: u64,
}

impl Played {
    /// Decides the verdict of a run, and of its comparison with a second one. The caller adds the commands that it offers.
    pub(super) fn judge(
        backend: &'static str,
        head: Head,
        demands: &Demands,
        mut outcome: Outcome,
        twice: Option<Comparison>,
    ) -> Self {
        if let Some(finding) = &demands.finding {
            outcome.judge_as_finding(finding, &head.hosts);
        }

        let conclusion = if let Some(Comparison::NotDeterministic(_)) = twice {
            Conclusion::NotDeterministic
        } else {
            outcome.record.conclusion(&outcome.waivers(&head.hosts, demands.fails.as_slice()))
        };

        // Nothing in the record of such a run shows why it fails.
        if let Some(known) = &demands.fails
            && outcome.record.has_passed()
            && !conclusion.is_success()
        {
            outcome.record.basis.warn("fails", format!("the known defect `{known}` did not show"));
        }

        Self {
            backend,
            head,
            fails: demands.fails.clone(),
            outcome,
            conclusion,
            real: Duration::ZERO,
            real_of_all_seeds: None,
            twice,
            reproduce: String::new(),
            elsewhere: String::new(),
            explain: None,
            renew: None,
            seeds: 1,
            known_before: 0,
        }
    }

    /// What its page and its trace say of it.
    pub(super) fn summary(&self) -> RunSummary {
        RunSummary::new(&self.head, &self.outcome, self.conclusion, &self.elsewhere)
    }

    /// Where its two runs part, if they do.
    pub(super) const fn parted(&self) -> Option<&Difference> {
        if let Some(Comparison::NotDeterministic(difference)) = &self.twice { Some(difference) } else { None }
    }

    /// Whether it failed by the defect that its file names.
    pub(super) fn is_known(&self) -> bool {
        self.outcome.record.known(&self.waivers()).is_some()
    }

    fn waivers(&self) -> Waivers<'_> {
        self.outcome.waivers(&self.head.hosts, self.fails.as_slice())
    }

    /// Whether it is a stack whose violation can be understood without the timeline. That is not so for a failed set-up, whose reason is in
    /// the output of its programs. A stale finding needs no timeline either.
    pub(super) fn has_self_contained_failure(&self) -> bool {
        let violation = self.outcome.record.decisive_violation();
        let is_after_setup = violation.is_some_and(|violation| violation.oracle != SETUP.name);
        let has_failed =
            matches!(self.conclusion, Conclusion::Fail(_) | Conclusion::Known(_)) && is_after_setup;
        self.outcome.wording.is_stack && (has_failed || self.is_stale())
    }

    /// Whether it is a finding whose trigger did not come.
    pub(super) fn is_stale(&self) -> bool {
        self.conclusion == Conclusion::Stale
    }

    /// ` with 20 seeds`, if there were several.
    pub(super) fn with_seeds(&self) -> String {
        if self.seeds > 1 { format!(" with {} seeds", self.seeds) } else { String::new() }
    }

    /// What is wrong if it passed although its file names a defect.
    pub(super) fn fixed(&self) -> Option<String> {
        let known = self.fails.as_ref()?;
        if !self.outcome.record.has_passed() {
            return None;
        }

        if self.known_before > 0 {
            return Some(format!(
                "the file says that this drill breaks `{known}`. Earlier seeds do, but this one passes, and --seeds requires the defect \
                 in every seed: leave out --seeds, or add an empty [finding] table to accept seeds that pass"
            ));
        }

        let others = if self.seeds > 1 {
            format!("; none of {} further seeds shows that", self.seeds - 1)
        } else {
            String::new()
        };
        Some(format!(
            "the file says that this drill breaks `{known}`, and it passes{others}: if the defect is fixed, remove `fails`"
        ))
    }

    pub(super) fn why_stale(&self) -> String {
        if self.outcome.record.basis.missed().is_some_and(|missed| missed.check == MEETS_WORK.name) {
            return format!(
                "nothing failed, but the faults of this finding no longer meet any work of the clients{}",
                self.with_seeds()
            );
        }
        let is_witness = |missed: &&Skipped| [CHECK.name, RESUMES.name].contains(&missed.check.as_str());
        if let Some(missed) = self.outcome.record.basis.missed().filter(is_witness) {
            return format!("nothing failed, but {}", missed.why);
        }
        format!("nothing failed, but the event that this finding waits for never came{}", self.with_seeds())
    }

    /// How the command ends if this is the only result.
    pub(super) const fn exit(&self) -> Exit {
        self.conclusion.exit()
    }

    /// The verdict in a word or two.
    pub(super) fn verdict(&self) -> String {
        self.conclusion.key().replace('_', " ")
    }

    /// The drill as CI reads it.
    pub(super) fn case(&self) -> Case {
        let Self { head, outcome, .. } = self;
        if let Some(void) = outcome.record.void.as_ref().filter(|_| self.conclusion == Conclusion::NoVerdict)
        {
            return results::invalid(head.path().as_ref(), void);
        }
        // What a known defect breaks is nothing to look at.
        let is_news = !self.is_known();
        let missed: Vec<_> = outcome.missed().collect();
        let unfired = outcome.unfired();
        let drill = JudgedDrill {
            name: &head.name,
            path: head.path(),
            files: &head.files,
            passed: self.conclusion.is_success(),
            violation: if is_news { outcome.record.violation.as_ref() } else { None },
            missed: if is_news { &missed } else { &[] },
            unfired: if is_news { &unfired } else { &[] },
            ineffective: &outcome.wording.ineffective,
            reproduce: &self.reproduce,
        };

        let mut facts: Vec<Fact> = vec![("seed", outcome.record.seed.to_string())];
        let setting = |name| Some((name, outcome.setting(name)?.to_owned()));
        facts.extend(["engine", "wire"].into_iter().filter_map(setting));
        facts.push(("system", say::system(self.backend).to_owned()));
        facts.push(("digest", outcome.record.digest_text()));
        facts.extend(self.fails.clone().map(|known| ("known defect", known)));
        facts.extend(outcome.record.basis.facts());
        let mut case = drill.case(facts);
        case.findings.extend(self.fixed().map(|message| drill.finding("expectation", message)));
        if self.is_stale() {
            let stale = drill.finding("nothing_ran", format!("stale: {}", self.why_stale()));
            case.findings.insert(0, results::Finding { reproduce: self.renew.clone(), ..stale });
        } else if self.conclusion == Conclusion::Incomplete
            && let Some(missed) = outcome.record.basis.missed()
        {
            case.findings.push(drill.finding(CHECKED.name, missed.text()));
        }
        let place = || Some(results::Place::top(head.path()));
        let warnings = outcome.record.basis.warnings().map(results::Finding::warning);
        case.findings.extend(warnings.map(|warning| results::Finding { place: place(), ..warning }));
        if let Some(Difference { event, digests: (one, other), .. }) = self.parted() {
            let message = match event {
                Some(event) => format!("two runs of one seed differ, first in event {}", event.index),
                None => "two runs of one seed differ in their results, not in their events".to_owned(),
            };
            let mut details = vec![("digests", format!("{one} and {other}"))];
            details
                .extend(outcome.recording.differing_call.iter().flatten().map(|call| ("call", call.clone())));
            case.findings
                .insert(0, results::Finding { details, ..drill.finding("not_deterministic", message) });
        }
        case
    }
}
