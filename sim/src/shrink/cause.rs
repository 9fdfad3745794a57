//! What a smaller drill has to keep: the identity of its failure, and the symptoms that point to its cause.
//!
//! Every lost write looks alike to a client. A server that acknowledges what its disk has refused has another defect than one that
//! syncs late, and a drill without the fault of the disk may well show the second.

use std::collections::BTreeSet;

use firedrill_world::Instant;

use crate::campaign::Symptoms;
use crate::drill::{self, Firing, Judged, Outcome};
use crate::identity;
use crate::outcome::{ExpectationResult, Failure};
use crate::scenario::{Action, CONVERGES, DrillSpec, Expect, Fact, LINEARIZABLE};

/// Which expectations were missed that had begun to count, by what they are about. One that never did says nothing of why others
/// are missed.
pub fn missed_expectations(scenario: &DrillSpec, outcome: &Outcome) -> BTreeSet<String> {
    let missed =
        |result: &ExpectationResult| !result.held && result.seen.as_deref() != Some(drill::NEVER_OPENED);
    let about = |expect: &Expect| match &expect.fact {
        Fact::Event(event) => event.event,
        Fact::Claim(claim) => claim.subject,
    };
    let results = scenario.expects.iter().zip(&outcome.expectations);
    results
        .filter(|(_, result)| missed(result))
        .map(|(expect, _)| format!("{:?} {}", std::mem::discriminant(&expect.window), about(expect)))
        .collect()
}

/// Whether a drill fails for the same reason as another did, which missed these expectations.
pub fn is_same_failure(
    scenario: &DrillSpec,
    outcome: &Outcome,
    failure: &Failure,
    before: &BTreeSet<String>,
) -> bool {
    outcome.failure().as_ref() == Some(failure)
        && (*failure != Failure::Expectation
            || before.is_empty()
            || !missed_expectations(scenario, outcome).is_disjoint(before))
}

/// The failure that a smaller drill has to show.
pub(crate) struct Wanted {
    pub(super) failure: Failure,
    identity: Option<String>,
    missed: BTreeSet<String>,
    down: usize,
    symptoms: Symptoms,
}

impl Wanted {
    /// That of this run, if it failed.
    pub(crate) fn of(scenario: &DrillSpec, judged: &Judged) -> Option<Self> {
        Some(Self {
            failure: judged.outcome.failure()?,
            identity: judged.identity.clone(),
            missed: missed_expectations(scenario, &judged.outcome),
            down: judged.down,
            symptoms: symptoms(scenario, judged),
        })
    }

    /// Whether a drill has what it takes to show it.
    pub(super) const fn may_be_in(&self, scenario: &DrillSpec) -> bool {
        match &self.failure {
            Failure::Expectation => !scenario.expects.is_empty(),
            Failure::StepNeverFired => !scenario.steps.is_empty(),
            Failure::Invariant(_) => true,
        }
    }

    /// Whether a run shows it. The words of an expectation change as it shrinks, so that is known by what it is about.
    pub(crate) fn is(&self, scenario: &DrillSpec, judged: &Judged) -> bool {
        // Most checks fail under the same name if a service is left down.
        let has_same_cause = judged.down <= self.down && reason(scenario, judged) == self.symptoms.reason;
        judged.void.is_none()
            && (has_same_cause || !scenario.is_stack())
            && is_same_failure(scenario, &judged.outcome, &self.failure, &self.missed)
            && (self.failure == Failure::Expectation || judged.identity == self.identity)
    }

    /// The same, and with the same symptoms.
    pub(super) fn is_by_its_cause(&self, scenario: &DrillSpec, judged: &Judged) -> bool {
        self.is(scenario, judged) && self.symptoms.recur_in(&symptoms(scenario, judged))
    }

    /// The same, but a wrong history may be wrong in other words.
    pub(crate) fn is_like(&self, scenario: &DrillSpec, judged: &Judged) -> bool {
        let has_wrong_history = identity::is_of_history(&self.failure)
            && judged.outcome.failure().as_ref() == Some(&self.failure)
            && judged.void.is_none();
        (has_wrong_history || self.is(scenario, judged))
            && self.symptoms.recur_in(&symptoms(scenario, judged))
    }
}

pub(crate) fn symptoms(scenario: &DrillSpec, judged: &Judged) -> Symptoms {
    Symptoms { reason: reason(scenario, judged), ignored_faults: ignored_faults(scenario, judged) }
}

fn reason(scenario: &DrillSpec, judged: &Judged) -> Option<String> {
    identity::reason_of_check(judged.outcome.violation.as_ref(), &scenario.host_names())
}

/// How a step keeps a disk from storing, if it does.
fn fault_of_disk(action: &Action) -> Option<&str> {
    match action.verb.name {
        "disk" => action.args.text("state").filter(|state| *state != "works"),
        name => ["fail_sync", "disk_error"].contains(&name).then_some(name),
    }
}

/// The faults of disks under which their nodes acknowledged writes, in a run whose history is wrong after that.
fn ignored_faults(scenario: &DrillSpec, judged: &Judged) -> BTreeSet<String> {
    let of_history =
        judged.outcome.violation.iter().find(|it| [LINEARIZABLE.name, CONVERGES.name].contains(&it.oracle));
    let Some(broken) = of_history.map(|broken| Instant::from_micros(broken.at_us)) else {
        return BTreeSet::new();
    };
    let ignored = |Firing { step, at, .. }: &Firing| {
        let step = &scenario.steps[step.0];
        let (fault, hosts) = (fault_of_disk(&step.action)?, step.action.args.hosts("target"));
        let until = step.lasts.map_or(broken, |lasts| at.after(lasts).min(broken));
        let mut writes =
            judged.history.entries.iter().filter(|entry| entry.has_written() && entry.asked >= *at);
        writes
            .any(|write| {
                // A role names no host.
                (hosts.is_empty() || hosts.contains(&write.host))
                    && write.reply.as_ref().is_some_and(|(answered, _)| *answered < until)
            })
            .then(|| fault.to_owned())
    };
    judged.outcome.firings.iter().filter(|firing| firing.acted).filter_map(ignored).collect()
}
