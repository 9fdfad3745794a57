//! Hands the facts of a record to the [verdict](crate::model::verdict).

use std::borrow::Cow;

use super::basis::Skipped;
use super::broken::BrokenRule;
use super::conclusion::{Conclusion, FailureKind};
use super::expectation::{Expectation, ExpectationState};
use super::run::Record;
use crate::model::outcome::Failure;
use crate::model::scenario::CHECKED;
use crate::model::scenario::stack::CHECK;
use crate::model::verdict::{Cause, Evidence, Ruling, Verdict, Waivers, decide, judge};

impl Record {
    /// The violation, unless something else says more about the run.
    ///
    /// If a run went on after a violation of liveness, its missed expectations and unfired steps are facts of their own. They rank
    /// higher, as their exit code does.
    pub fn decisive_violation(&self) -> Option<&BrokenRule> {
        let broken = self.violation.as_ref()?;
        let has_deviated = self.unmet().next().is_some() || !self.unfired.is_empty();

        if broken.liveness && self.outlasts_violation && has_deviated { None } else { Some(broken) }
    }

    /// What failed. A run without a failure may still be incomplete.
    pub fn failure(&self) -> Option<Failure> {
        // What broke says more than what nobody could see any more because of it.
        if let Some(broken) = self.decisive_violation() {
            Some(Failure::Invariant(broken.oracle.to_owned()))
        } else if self.unmet().next().is_some() {
            Some(Failure::Expectation)
        } else if !self.unfired.is_empty() && !self.is_abandoned {
            Some(Failure::StepNeverFired)
        } else {
            None
        }
    }

    /// The first check that did not run, if nothing else keeps the run from passing.
    pub fn gap(&self) -> Option<&Skipped> {
        if self.failure().is_some() { None } else { self.basis.missed() }
    }

    /// Whether nothing failed and every check ran.
    pub(crate) fn has_passed(&self) -> bool {
        self.failure().is_none() && self.basis.missed().is_none()
    }

    /// The expectations that did not hold, except for those that an abandoned run left open.
    pub fn unmet(&self) -> impl Iterator<Item = &Expectation> {
        self.expectations.iter().filter(|expectation| match expectation.state {
            ExpectationState::Held => false,
            ExpectationState::Undecided => !self.is_abandoned,
            ExpectationState::Missed | ExpectationState::NeverOpened => true,
        })
    }

    /// Whether this is the run of a finding that missed its trigger.
    pub(crate) fn is_stale(&self) -> bool {
        let mut missed = self.basis.skipped.iter().filter(|skipped| skipped.required && !skipped.warning);
        missed.any(|skipped| skipped.cause == Some(Cause::MissedTrigger))
    }

    /// The pattern that accounts for the failure. None does if an expectation was missed before.
    pub(crate) fn known<'w>(&self, waivers: &Waivers<'w>) -> Option<&'w str> {
        let position = self.pattern(waivers)?;
        (!self.has_missed_before()).then(|| waivers.known[position])
    }

    /// The verdict of a drill that was played by itself. The known defect of the waivers, if they have one, has to show.
    pub fn conclusion(&self, waivers: &Waivers<'_>) -> Conclusion {
        let mut waivers = waivers.clone();
        // A stale run cannot tell whether its known defect is fixed.
        if self.is_stale() {
            waivers.known.clear();
        }

        let kind = match self.named_rule() {
            Some(broken) if broken.liveness => FailureKind::Liveness,
            Some(_) => FailureKind::Safety,
            None => FailureKind::Expectation,
        };
        let verdict = self.verdict(&waivers, false);
        if verdict == Verdict::Incomplete && self.is_stale() {
            Conclusion::Stale
        } else {
            Conclusion::new(verdict, kind)
        }
    }

    /// What `fails` and the identity call the result: the decisive violation, or the rule `checked` for a check that did not run.
    pub(super) fn named_rule(&self) -> Option<Cow<'_, BrokenRule>> {
        let Some(missed) = self.gap() else { return self.decisive_violation().map(Cow::Borrowed) };

        let fact = format!("`{}` did not run: {}", missed.check, missed.why);
        Some(Cow::Owned(BrokenRule { liveness: true, ..CHECKED.broken(self.end, fact) }))
    }

    /// The verdict on a run whose file demands the known defect of these waivers, if they have one. `is_random` says that the run is
    /// one of many, so that another may make a check in its place.
    pub(crate) fn verdict(&self, waivers: &Waivers<'_>, is_random: bool) -> Verdict {
        let is_named = self.pattern(waivers).is_some();
        if self.void.is_some() && !is_named {
            return decide([Evidence::Unsupported], waivers);
        }

        let mut evidence = Vec::new();
        evidence.extend((is_random || !self.is_stale()).then_some(Evidence::Completed));
        evidence
            .extend(self.decisive_violation().map(|broken| Evidence::Violation(broken.breach(&self.kind))));
        evidence.extend(self.exits.iter().map(|exit| Evidence::Termination(exit.termination)));
        evidence.extend(self.deviates(is_named, waivers).then_some(Evidence::Deviation));

        // `fails = "checked"` accepts the missed checks as the known defect.
        if is_named && self.decisive_violation().is_none() {
            return decide(evidence, waivers).max(Verdict::Known);
        }
        let missed = self.basis.skipped.iter().filter(|skipped| skipped.required || skipped.is_asked_for);
        evidence.extend(missed.map(|skipped| skipped.evidence(is_random)));
        decide(evidence, waivers)
    }

    /// The position of the pattern that names the violation, or else the gap.
    fn pattern(&self, waivers: &Waivers<'_>) -> Option<usize> {
        let broken = self.named_rule()?;
        let ruling = judge(Evidence::Violation(broken.breach(&self.kind)), waivers);
        if let Ruling::Known(position) = ruling { Some(position) } else { None }
    }

    /// Whether the drill did not go as its file requires.
    fn deviates(&self, is_named: bool, waivers: &Waivers<'_>) -> bool {
        let has_unfired_steps = !self.unfired.is_empty() && !self.is_stale();
        match self.decisive_violation() {
            // A violation ends the run, so what was still to come says nothing.
            Some(broken) => {
                let has_had_time = is_check(broken) && self.drill_end.is_some();
                is_named && (self.has_missed_before() || has_had_time && has_unfired_steps)
            }
            None if self.gap().is_some() => false,
            None => self.unmet().next().is_some() || has_unfired_steps || !waivers.known.is_empty(),
        }
    }

    fn has_missed_before(&self) -> bool {
        let end_us = self
            .violation
            .as_ref()
            .filter(|broken| !is_check(broken))
            .map_or(u64::MAX, |broken| broken.at_us);
        self.unmet().any(|missed| missed.at_us < end_us && missed.state != ExpectationState::Undecided)
    }
}

/// A known check after the recovery lets the run go on to its end, so it excuses nothing else.
fn is_check(broken: &BrokenRule) -> bool {
    broken.oracle == CHECK.name
}
