//! The result of one seed, and what the drills of many reached.
//!
//! A name is counted once per drill, however often it occurred, so shards and threads add up in any order.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::failed::Found;
use super::storage::StorageFaults;
use crate::basis::{Basis, count, merge};
use crate::drill::Conclusion;
use crate::outcome::{ExpectationResult, Failure, Violation};
use crate::scenario::{FaultSet, FuzzOptions};
use crate::steer::Reached;
use crate::verdict::Waivers;

/// The result of one seed.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Tested {
    /// The seed.
    pub seed: u64,
    /// Where it ran, in a word.
    pub venue: Cow<'static, str>,
    /// Why it failed, if it did.
    pub failure: Option<Failure>,
    /// The [identity](crate::identity) of that.
    pub identity: String,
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
    pub(crate) facts: Option<Box<Found>>,
    pub(crate) symptoms: Symptoms,
    /// The entries of `known` that name its failure if it needs their faults, by position.
    pub(crate) suspected: Vec<usize>,
    /// The faults of such entries without which it still fails.
    pub(crate) left_out: FaultSet,
    /// The storage faults without which it does not fail.
    pub(crate) storage: Option<StorageFaults>,
}

/// What tells apart failures of one identity, beside their faults.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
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

/// What one drill reached, by the fields of [`Coverage`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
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
    /// Judges it as one drill of a campaign: `known` in `[fuzz]` may name its failure, and rules may excuse the checks that it missed.
    pub fn judge<'a>(
        &mut self,
        options: &'a FuzzOptions,
        violation: Option<&Violation>,
        expectations: &[ExpectationResult],
        mut waivers: Waivers<'a>,
    ) {
        let unconditional = options.known.iter().filter(|known| known.needs.is_none());
        waivers.known = unconditional.map(|known| known.pattern.as_str()).collect();
        self.facts = Found::facts(violation, expectations).filter(|_| self.failure.is_some()).map(Box::new);

        if matches!(self.failure, Some(Failure::Invariant(_))) && self.void.is_none() {
            let conclusion = Conclusion {
                violation,
                identity: Some(&self.identity),
                expectations,
                has_unfired_steps: false,
                is_void: false,
                basis: &self.basis,
            };
            let waivers = Waivers { names: self.basis.properties.names(), ..waivers.clone() };
            let matches = |position: &usize| {
                let known = vec![options.known[*position].pattern.as_str()];
                conclusion.known(&Waivers { known, ..waivers.clone() }).is_some()
            };

            self.suspected = (0..options.known.len()).filter(matches).collect();
            self.basis.known = conclusion.known(&waivers).map(str::to_owned);
            self.failure.take_if(|_| self.basis.known.is_some());
        }

        self.basis.judge_missed(&waivers);
        self.basis.judge_as_random();
    }
}
