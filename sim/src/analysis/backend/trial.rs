//! One of several seeds of a drill, reduced to what decides whether to play the next.

use super::outcome::Outcome;
use crate::model::outcome::Failure;
use crate::model::record::NominalCost;
use crate::model::record::basis::Basis;
use crate::model::scenario::Demands;
use crate::model::verdict::Verdict;

/// What a seed means for its drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TrialResult {
    /// It ran every check, and nothing failed.
    Passed,
    /// It failed as `fails` says.
    Known,
    /// A seed of a finding that says nothing either way. A campaign would pass over it too.
    Inconclusive,
    Failed,
}

/// A run of one seed.
#[derive(Debug)]
pub struct Trial {
    pub(crate) result: TrialResult,
    pub(crate) failure: Option<Failure>,
    /// The positions of the steps that never fired.
    pub(crate) unfired: Vec<usize>,
    pub(crate) effort: u64,
    pub(crate) cost: NominalCost,
    pub(crate) basis: Basis,
}

impl Trial {
    /// Judges the outcome of a drill with these hosts.
    pub(crate) fn of(mut outcome: Outcome, hosts: &[String], demands: &Demands) -> Self {
        let unfired = outcome.unfired_positions().to_vec();
        if let Some(finding) = &demands.finding {
            outcome.judge_as_finding(finding, hosts);
        }

        let verdict = |known: &[String], is_random| {
            let waivers = outcome.waivers(hosts, known);
            outcome.record.verdict(&waivers, is_random)
        };
        let other_known = demands.finding.as_ref().and_then(|finding| {
            let known = outcome.record.known(&outcome.waivers(hosts, &finding.known));
            known.filter(|_| verdict(&finding.known, true) == Verdict::Known).map(str::to_owned)
        });

        let result = if verdict(&[], false) == Verdict::Pass {
            TrialResult::Passed
        } else if verdict(demands.fails.as_slice(), false) == Verdict::Known {
            TrialResult::Known
        } else if other_known.is_some() || demands.finding.is_some() && verdict(&[], true) == Verdict::Pass {
            TrialResult::Inconclusive
        } else {
            TrialResult::Failed
        };

        let record = outcome.record;
        let failure = if record.is_stale() { None } else { record.reported_failure() };
        let effort = record.effort();

        let mut basis = record.basis;
        basis.judge_as_random();
        if let Some(known) = other_known {
            basis.warn("known", format!("a seed ended in `{known}`"));
        }
        Self { result, failure, unfired, effort, cost: record.cost, basis }
    }
}
