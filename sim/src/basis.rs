//! What a verdict rests on: the operations that were acknowledged, the checks that ran, and those that did not.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// What the verdict of one run rests on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Basis {
    /// Operations of clients that a node acknowledged.
    pub acknowledged: u64,
    /// The checks that ran, by name.
    pub checked: Vec<Cow<'static, str>>,
    /// The checks that did not.
    pub skipped: Vec<Skipped>,
    /// What programs asked of the simulated machine in vain.
    pub refused_calls: Vec<String>,
}

/// A check that did not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Skipped {
    /// Its name.
    pub check: String,
    /// The reason, and what to do.
    pub why: String,
    /// Whether the file asks for it. The run does not pass then.
    pub required: bool,
}

impl Basis {
    /// Notes a check that the verdict does without.
    pub fn skip(&mut self, check: &str, why: impl Into<String>) {
        self.skipped.push(Skipped { check: check.to_owned(), why: why.into(), required: false });
    }

    /// Notes a check that the file asks for, and that did not run.
    pub(crate) fn miss(&mut self, check: &str, why: String) {
        self.checked.retain(|checked| checked != check);
        self.skipped.push(Skipped { check: check.to_owned(), why, required: true });
    }

    /// The first such check.
    pub(crate) fn missed(&self) -> Option<&Skipped> {
        self.skipped.iter().find(|skipped| skipped.required)
    }
}

/// The same for many runs: each check, reason and call with the number of runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tally {
    pub(crate) acknowledged: u64,
    pub(crate) checked: BTreeMap<String, u64>,
    pub(crate) skipped: BTreeMap<String, u64>,
    pub(crate) refused_calls: BTreeMap<String, u64>,
    /// Runs that missed a check that their file asks for.
    pub(crate) incomplete: u64,
}

impl Tally {
    pub(crate) fn add(&mut self, basis: &Basis) {
        self.acknowledged += basis.acknowledged;
        self.incomplete += u64::from(basis.missed().is_some());
        basis.checked.iter().for_each(|check| count(&mut self.checked, check, 1));
        for Skipped { check, why, .. } in &basis.skipped {
            count(&mut self.skipped, &format!("{check}: {why}"), 1);
        }
        basis.refused_calls.iter().for_each(|call| count(&mut self.refused_calls, call, 1));
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.acknowledged += other.acknowledged;
        self.incomplete += other.incomplete;
        merge(&mut self.checked, &other.checked);
        merge(&mut self.skipped, &other.skipped);
        merge(&mut self.refused_calls, &other.refused_calls);
    }
}

/// Counts a name without copying one that is known: a campaign does this a hundred times a drill.
pub(crate) fn count(counts: &mut BTreeMap<String, u64>, name: &str, more: u64) {
    match counts.get_mut(name) {
        Some(count) => *count += more,
        None => drop(counts.insert(name.to_owned(), more)),
    }
}

/// Adds counts to others.
pub(crate) fn merge(counts: &mut BTreeMap<String, u64>, others: &BTreeMap<String, u64>) {
    others.iter().for_each(|(name, more)| count(counts, name, *more));
}
