//! The result of one seed, and what the drills of many reached.
//!
//! A name is counted once per drill, however often it occurred, so shards and threads add up in any order.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use super::failed::Found;
use super::promises::PromiseResult;
use super::storage::StorageFaults;
use crate::analysis::shrink::Symptoms;
use crate::analysis::steer::Reached;
use crate::model::outcome::Failure;
use crate::model::record::basis::{Basis, count, merge};
use crate::model::record::{ExpectationState, NominalCost, Record};
use crate::model::scenario::{FaultSet, FuzzOptions, KnownFailure};
use crate::model::verdict::{Waivers, split_request};

/// The result of one seed.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Tested {
    /// The seed.
    pub seed: u64,
    /// Where it ran, in a word.
    pub venue: Cow<'static, str>,
    /// Why it failed, if it did.
    pub failure: Option<Failure>,
    /// The [identity](crate::model::record::identity) of that.
    pub identity: String,
    /// The same without the error that a service has logged.
    pub(crate) identity_without_error: String,
    /// Whether that is about liveness.
    pub liveness: bool,
    /// Why the run says nothing of the system, if it does not.
    pub void: Option<String>,
    /// Inputs handled.
    pub events: u64,
    /// Inputs that a drill of this size is expected to handle; 0 if nobody knows.
    pub expected: u64,
    /// Virtual time, in microseconds.
    pub simulated_us: u64,
    /// What it reached.
    pub reach: Reach,
    /// The goals of the scenario that it reached.
    pub goals: Vec<String>,
    /// What a corpus keeps it for, if one asked and it passed.
    pub reached: Option<Reached>,
    /// What its verdict rests on.
    pub basis: Basis,
    #[doc(hidden)]
    pub promises: Vec<PromiseResult>,
    pub(crate) facts: Option<Box<Found>>,
    pub(crate) symptoms: Symptoms,
    pub(crate) fate: Fate,
    pub(crate) cost: NominalCost,
    /// The identities of the exits that only a `restart` policy accepted.
    pub(crate) supervised_exits: BTreeSet<String>,
    /// Its failure in words, if that needs a fault for which the file has not asked.
    pub(crate) optional_failure: Option<String>,
    /// The steps that never fired.
    pub(crate) unfired: Vec<usize>,
    /// The host whose own behaviour broke the rule.
    pub(crate) culprit: Option<HostIx>,
    /// Whether an expectation failed because its `from` never came. That has the identity of a real miss, but not its cause.
    pub(crate) is_untriggered: bool,
    /// The entries of `known` that name its failure if it needs their faults, by position.
    pub(crate) suspected: Vec<usize>,
    /// The faults of such entries without which it still fails.
    pub(crate) left_out: FaultSet,
    /// The storage faults without which it does not fail.
    pub(crate) storage: Option<StorageFaults>,
    /// `None` unless its drill tried one situation.
    pub(crate) attempt: Option<Attempt>,
    /// The position of the pair of faults that its drill has tried, if both had an effect.
    pub(crate) fault_pair: Option<usize>,
    /// Whether its stack has not recovered in the longest time that it may take.
    pub(crate) is_stuck: bool,
    /// Whether it seemed to have the failure of `identity` after a short wait, and was not waited for any longer.
    pub(crate) is_unconfirmed: bool,
    /// The [version](super::Hindsight::version) of the hindsight with which it was played.
    pub(crate) hindsight: usize,
}

/// A drill's attempt at one cell of the table of situations.
#[derive(Debug, Clone)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct Attempt {
    /// The index of the cell.
    pub(crate) cell: usize,
    /// The cell of the fault that its failure needs. `None` if that needs no fault, or one that has no cell here.
    pub(crate) needed_cell: Option<usize>,
    /// The cell of the power loss that follows the fault of the situation, if one does.
    pub(crate) power_loss_cell: Option<usize>,
    /// Whether the cell is that of a procedure, whose drills may also have faults.
    pub(crate) is_procedure: bool,
    /// Whether the situation has concurrent requests in place of a fault.
    pub(crate) is_of_concurrency: bool,
    /// Whether the fault of the situation had an effect.
    pub(crate) has_struck: bool,
    /// The positions of the points at which it had one.
    pub(crate) points: Vec<usize>,
    /// Whether a service exited by itself, and an excuse or its `restart` policy accepted that.
    pub(crate) has_given_up: bool,
    /// Whether a fault met the work of the cell's own service.
    pub(crate) has_met_service: bool,
    /// Whether that service usually answers requests and was asked none after the faults, or a usual call to or from it has stopped.
    pub(crate) is_unasked: bool,
    /// Whether the clients of a test ended before its host had restarted, or its delayed task had gone on.
    pub(crate) has_ended_early: bool,
    /// The requests that services have failed.
    pub(crate) failed_requests: u64,
    /// The time from the last fault until the last of them served again.
    pub(crate) resumed_after_us: Option<u64>,
}

/// What became of a seed that was handed to a thread.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Fate {
    #[default]
    Judged,
    /// Its drill began, and was stopped.
    CutOff,
    /// The campaign was over before its drill began.
    NotBegun,
}

/// What one drill reached, by the fields of [`Coverage`].
#[derive(Debug, Clone, Default)]
#[expect(missing_docs, reason = "those of `Coverage`")]
pub struct Reach {
    pub events: Vec<Cow<'static, str>>,
    pub verbs: Vec<Cow<'static, str>>,
    pub effective: Vec<Cow<'static, str>>,
    pub traces: Vec<Cow<'static, str>>,
    pub pairs: Vec<Cow<'static, str>>,
}

/// Drills that reached something, by its name. What no drill reached is there with 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// Events that nodes reported.
    pub events: BTreeMap<String, u64>,
    /// Verbs that fired.
    pub verbs: BTreeMap<String, u64>,
    /// Verbs that changed something.
    pub effective: BTreeMap<String, u64>,
    /// Traces that no event reports, but the state of nodes shows.
    #[serde(default)]
    pub traces: BTreeMap<String, u64>,
    /// `kill, partition`: the second close upon the first.
    pub pairs: BTreeMap<String, u64>,
}

impl Coverage {
    /// Adds what one drill reached.
    pub fn add(&mut self, Reach { events, verbs, effective, traces, pairs }: &Reach) {
        for (counts, names) in self.all().into_iter().zip([events, verbs, effective, traces, pairs]) {
            names.iter().for_each(|name| count(counts, name, 1));
        }
    }

    /// Adds what other drills reached.
    pub fn merge(&mut self, Self { events, verbs, effective, traces, pairs }: &Self) {
        for (counts, others) in self.all().into_iter().zip([events, verbs, effective, traces, pairs]) {
            merge(counts, others);
        }
    }

    const fn all(&mut self) -> [&mut BTreeMap<String, u64>; 5] {
        [&mut self.events, &mut self.verbs, &mut self.effective, &mut self.traces, &mut self.pairs]
    }
}

impl Tested {
    pub(super) fn unjudged(seed: u64, fate: Fate) -> Self {
        Self { seed, fate, ..Self::default() }
    }

    /// Withdraws the failure of a drill that has not waited in full, and with it whatever its checks have found.
    pub(super) fn unconfirmed(self) -> Self {
        assert!(self.failure.is_some(), "only a failure needs confirmation");

        let Self { seed, venue, identity, events, simulated_us, reach, cost, attempt, .. } = self;
        Self {
            seed,
            venue,
            identity,
            events,
            simulated_us,
            reach,
            cost,
            attempt,
            is_unconfirmed: true,
            ..Self::default()
        }
    }

    /// Turns its failure into one that a campaign counts like a known one, and reports with an example.
    pub(super) fn only_reported(mut self, faults: &FaultSet) -> Self {
        self.basis.known = Some(format!("optional: {}", KnownFailure::text_for(&self.identity, faults)));
        self.basis.is_optional = true;
        self.basis.failed_request = None;
        self.optional_failure = Some(format!("after {faults}: {}", self.identity));
        Self { failure: None, void: None, ..self }
    }

    /// Judges it as one drill of a campaign: `known` in `[fuzz]` may name its failure, and rules may excuse the checks that it missed.
    pub fn judge<'a>(&mut self, options: &'a FuzzOptions, record: Record, mut waivers: Waivers<'a>) {
        let unconditional = options.known.iter().filter(|known| known.needs.is_none());
        waivers.known = unconditional.map(|known| known.pattern.as_str()).collect();
        self.facts = self.failure.as_ref().and_then(|_| Found::facts(&record)).map(Box::new);
        if self.failure.is_some() {
            self.identity_without_error =
                record.identify_without_first_error(&waivers.hosts).unwrap_or_default();
        }
        self.culprit = record.culprit;
        self.cost = record.cost;
        self.liveness = record.decisive_violation().is_some_and(|broken| broken.liveness);
        self.is_untriggered = record.decisive_violation().is_none()
            && record.unmet().next().is_some_and(|missed| missed.state == ExpectationState::NeverOpened);

        let mut known = None;

        if matches!(self.failure, Some(Failure::Invariant(_))) && self.void.is_none() {
            let waivers = Waivers { names: record.basis.properties.names(), ..waivers.clone() };
            let matches = |position: &usize| {
                let known = vec![options.known[*position].pattern.as_str()];
                record.known(&Waivers { known, ..waivers.clone() }).is_some()
            };

            self.suspected = (0..options.known.len()).filter(matches).collect();
            known = record.known(&waivers).map(str::to_owned);
            self.failure.take_if(|_| known.is_some());
        }

        self.supervised_exits = record.exits.into_iter().filter_map(|exit| exit.supervised).collect();
        // The steps that a stopped run did not reach are needed once its cause is fixed.
        self.unfired =
            if record.is_abandoned && record.drill_end.is_none() { Vec::new() } else { record.unfired };
        self.identity = record.identity.unwrap_or_default();
        let failed_request = split_request(&self.identity).1.map(str::to_owned);
        self.basis = Basis { known, failed_request, ..record.basis };
        self.basis.judge_missed(&waivers);
        self.basis.judge_as_random();
    }
}
