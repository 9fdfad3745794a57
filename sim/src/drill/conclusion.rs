//! The evidence of a run that is over, whichever back end played it.

use super::expect::ENDED_EARLY;
use crate::basis::Basis;
use crate::identity;
use crate::outcome::{ExpectationResult, Violation};
use crate::scenario::CHECKED;
use crate::scenario::stack::CHECK;
use crate::verdict::{Evidence, Ruling, Waivers, judge};

/// The parts of an outcome that bear on its verdict.
pub(crate) struct Conclusion<'a> {
    pub(crate) violation: Option<&'a Violation>,
    pub(crate) identity: Option<&'a str>,
    pub(crate) expectations: &'a [ExpectationResult],
    pub(crate) has_unfired_steps: bool,
    /// Whether it failed after the simulation had refused it something.
    pub(crate) is_void: bool,
    pub(crate) basis: &'a Basis,
}

impl<'a> Conclusion<'a> {
    fn violation(&self) -> Option<Evidence<'a>> {
        let kind = self.identity.map_or("", |identity| identity::parts(identity).1);
        self.violation.map(|broken| identity::evidence(broken, kind))
    }

    /// The pattern that accounts for the failure. None does if an expectation was missed before.
    pub(crate) fn known<'w>(&self, waivers: &Waivers<'w>) -> Option<&'w str> {
        let Ruling::Known(position) = judge(self.violation()?, waivers) else { return None };
        (!self.has_missed_before()).then(|| waivers.known[position])
    }

    /// A known check after the recovery lets the run go on to its end, so it excuses nothing else.
    fn is_by_check(&self) -> bool {
        self.violation.is_some_and(|broken| broken.oracle == CHECK.name)
    }

    fn has_missed_before(&self) -> bool {
        let end_us = self.violation.filter(|_| !self.is_by_check()).map_or(u64::MAX, |broken| broken.at_us);
        let mut missed = self.expectations.iter().filter(|result| !result.held);
        missed.any(|result| result.at_us < end_us && result.seen.as_deref() != Some(ENDED_EARLY))
    }

    /// The evidence of a run whose file demands the known defect of these waivers, if they have one.
    pub(crate) fn evidence(&self, waivers: &Waivers<'_>) -> Vec<Evidence<'a>> {
        let is_named = self.violation().is_some_and(|it| matches!(judge(it, waivers), Ruling::Known(_)));
        if self.is_void && !is_named {
            return vec![Evidence::Unsupported];
        }

        let mut evidence = vec![Evidence::Completed];

        // An outcome reports its first missed check as a violation, which `fails` can name.
        let is_incomplete = self.violation.is_some_and(|broken| broken.oracle == CHECKED.name);
        evidence.extend(self.violation().filter(|_| is_named || !is_incomplete));
        if !(is_named && is_incomplete) {
            let missed = self.basis.skipped.iter().filter(|skipped| skipped.required);
            evidence.extend(missed.map(|skipped| skipped.evidence(false)));
        }

        // A violation ends the run, so what was still to come says nothing.
        let deviates = if self.violation.is_some() {
            is_named && (self.has_missed_before() || self.is_by_check() && self.has_unfired_steps)
        } else {
            let has_missed = self.expectations.iter().any(|result| !result.held);
            has_missed || self.has_unfired_steps || !waivers.known.is_empty()
        };
        evidence.extend(deviates.then_some(Evidence::Deviation));
        evidence
    }
}
