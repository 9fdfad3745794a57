//! What a smaller drill has to keep: the identity of its failure, and the symptoms that point to its cause.
//!
//! Every lost write looks alike to a client. A server that acknowledges what its disk has refused has another defect than one that
//! syncs late, and a drill without the fault of the disk may well show the second.

use std::collections::BTreeSet;

use firedrill_world::Instant;

use crate::model::outcome::Failure;
use crate::model::record::{ClientWork, Expectation, ExpectationState, Firing, Record, identity};
use crate::model::scenario::{Action, CONVERGES, DrillSpec, Expect, Fact, LINEARIZABLE, VerbId};

/// Which expectations were missed that had begun to count, by what they are about. One that never did says nothing of why others
/// are missed.
pub(crate) fn missed_subjects(scenario: &DrillSpec, record: &Record) -> BTreeSet<String> {
    let missed =
        |result: &Expectation| matches!(result.state, ExpectationState::Missed | ExpectationState::Undecided);
    let about = |expect: &Expect| match &expect.fact {
        Fact::Event(event) => event.event,
        Fact::Claim(claim) => claim.subject,
    };
    let results = scenario.expects.iter().zip(&record.expectations);
    results
        .filter(|(_, result)| missed(result))
        .map(|(expect, _)| format!("{:?} {}", std::mem::discriminant(&expect.window), about(expect)))
        .collect()
}

/// Whether a drill fails for the same reason as another did, which missed these expectations.
pub(crate) fn has_failure(
    scenario: &DrillSpec,
    record: &Record,
    failure: &Failure,
    before: &BTreeSet<String>,
) -> bool {
    record.reported_failure().as_ref() == Some(failure)
        && (*failure != Failure::Expectation
            || before.is_empty()
            || !missed_subjects(scenario, record).is_disjoint(before))
}

/// The failure that a smaller drill has to show.
pub(crate) struct Wanted {
    pub(super) failure: Failure,
    identity: Option<String>,
    missed: BTreeSet<String>,
    down: usize,
    work: ClientWork,
    symptoms: Symptoms,
}

impl Wanted {
    /// That of this run, if it failed.
    pub(crate) fn of(scenario: &DrillSpec, record: &Record) -> Option<Self> {
        Some(Self {
            failure: record.reported_failure()?,
            identity: record.identity.clone(),
            missed: missed_subjects(scenario, record),
            down: record.down,
            work: if needs_replies(scenario) {
                record.work.unwrap_or_default()
            } else {
                ClientWork::default()
            },
            symptoms: symptoms(scenario, record),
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
    pub(crate) fn is(&self, scenario: &DrillSpec, record: &Record) -> bool {
        // Most checks fail under the same name if a service is left down.
        let has_same_cause = record.down <= self.down && reason(scenario, record) == self.symptoms.reason;
        record.void.is_none()
            && self.work.is_kept_in(record.work.unwrap_or_default(), scenario.has_faults())
            && (has_same_cause || !scenario.is_stack())
            && has_failure(scenario, record, &self.failure, &self.missed)
            && (self.failure == Failure::Expectation || record.identity == self.identity)
    }

    /// The same, and with the same symptoms.
    pub(super) fn is_by_its_cause(&self, scenario: &DrillSpec, record: &Record) -> bool {
        self.is(scenario, record) && self.symptoms.recur_in(&symptoms(scenario, record))
    }

    /// The same, but a wrong history may be wrong in other words.
    pub(crate) fn is_like(&self, scenario: &DrillSpec, record: &Record) -> bool {
        let has_wrong_history = identity::is_of_history(&self.failure)
            && record.reported_failure().as_ref() == Some(&self.failure)
            && record.void.is_none();
        (has_wrong_history || self.is(scenario, record))
            && self.symptoms.recur_in(&symptoms(scenario, record))
    }
}

/// Whether a smaller drill has to [keep some replies](ClientWork::is_kept_in). The checks of a built-in client need none, as they also
/// look at what it has written in the set-up.
pub(super) fn needs_replies(scenario: &DrillSpec) -> bool {
    let Some(stack) = &scenario.stack else { return true };

    let has_only_built_in_client = !stack.built_in.is_empty() && stack.has_one_client();
    !has_only_built_in_client || stack.checks.iter().any(|check| check.built_in.is_none())
}

pub(crate) fn symptoms(scenario: &DrillSpec, record: &Record) -> Symptoms {
    Symptoms { reason: reason(scenario, record), ignored_faults: ignored_faults(scenario, record) }
}

fn reason(scenario: &DrillSpec, record: &Record) -> Option<String> {
    identity::reason_of_check(record.violation.as_ref(), &scenario.host_names())
}

/// How a step keeps a disk from storing, if it does.
fn fault_of_disk(action: &Action) -> Option<&str> {
    if action.does(VerbId::Disk) {
        return action.args.text("state").filter(|state| *state != "works");
    }
    action.verb.id().properties().fails_writes.then_some(action.verb.name)
}

/// The faults of disks under which their nodes acknowledged writes, in a run whose history is wrong after that.
fn ignored_faults(scenario: &DrillSpec, record: &Record) -> BTreeSet<String> {
    let of_history =
        record.violation.iter().find(|it| [LINEARIZABLE.name, CONVERGES.name].contains(&it.oracle));
    let Some(broken) = of_history.map(|broken| Instant::from_micros(broken.at_us)) else {
        return BTreeSet::new();
    };
    let ignored = |Firing { step, at, .. }: &Firing| {
        let step = &scenario.steps[step.0];
        let (fault, hosts) = (fault_of_disk(&step.action)?, step.action.args.hosts("target"));
        let until = step.lasts.map_or(broken, |lasts| at.after(lasts).min(broken));
        let mut writes =
            record.history.entries.iter().filter(|entry| entry.has_written() && entry.asked >= *at);
        writes
            .any(|write| {
                // A role names no host.
                (hosts.is_empty() || hosts.contains(&write.host))
                    && write.reply.as_ref().is_some_and(|(answered, _)| *answered < until)
            })
            .then(|| fault.to_owned())
    };
    record.firings.iter().filter(|firing| firing.acted).filter_map(ignored).collect()
}

/// What tells apart failures of one identity, beside their faults.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Symptoms {
    /// What a failed check said.
    pub(crate) reason: Option<String>,
    /// The faults of disks under which their nodes acknowledged writes.
    pub(crate) ignored_faults: BTreeSet<String>,
}

impl Symptoms {
    /// Of several faults that were ignored, one is enough.
    pub(crate) fn recur_in(&self, other: &Self) -> bool {
        self.reason == other.reason
            && (self.ignored_faults.is_empty() || !self.ignored_faults.is_disjoint(&other.ignored_faults))
    }
}
