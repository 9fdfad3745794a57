//! What a verdict rests on: the operations that were acknowledged, the checks that ran, and those that did not.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::property::Properties;
use crate::results::Fact;
use crate::scenario::stack::{ASSERTION, CHECK};
use crate::terminal::style::count as grouped;

/// More checks are counted.
const NAMED_MAX: usize = 12;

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
    /// How a failed run ends with a kinder setting, such as the file system ext4, where that may matter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with_setting: Option<String>,
    #[serde(default, skip_serializing_if = "Properties::is_empty")]
    pub(crate) properties: Properties,
    /// The failure of `known` in `[fuzz]` that ended the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) known: Option<String>,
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

    pub(crate) fn skip_once(&mut self, check: &str, why: String) {
        if self.skipped.iter().all(|skipped| skipped.why != why) {
            self.skip(check, why);
        }
    }

    /// Notes a check that the file asks for, and that did not run.
    pub fn miss(&mut self, check: &str, why: String) {
        self.checked.retain(|checked| checked != check);
        self.skipped.push(Skipped { check: check.to_owned(), why, required: true });
    }

    /// All of it for people, each line with its label.
    pub(crate) fn facts(&self) -> Vec<Fact> {
        let checked = checked(self.acknowledged, self.checked.iter().map(|check| &**check).collect());
        let skipped =
            self.skipped.iter().map(|Skipped { check, why, .. }| ("skipped", format!("{check}: {why}")));
        let refused = self.refused_calls.iter().map(|call| ("refused", call.clone()));
        let with = self.with_setting.clone().map(|with| ("with", with));
        checked
            .into_iter()
            .chain(self.properties.facts(1))
            .chain(skipped)
            .chain(refused)
            .chain(with)
            .collect()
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
    #[serde(default, skip_serializing_if = "Properties::is_empty")]
    pub(crate) properties: Properties,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) known: BTreeMap<String, u64>,
}

impl Tally {
    pub(crate) fn add(&mut self, basis: &Basis) {
        self.acknowledged += basis.acknowledged;
        self.properties.merge(&basis.properties);
        self.incomplete += u64::from(basis.missed().is_some() || basis.known.is_some());
        basis.known.iter().for_each(|failure| count(&mut self.known, failure, 1));
        basis.checked.iter().for_each(|check| count(&mut self.checked, check, 1));
        for Skipped { check, why, .. } in &basis.skipped {
            count(&mut self.skipped, &format!("{check}: {why}"), 1);
        }
        basis.refused_calls.iter().for_each(|call| count(&mut self.refused_calls, call, 1));
    }

    /// All of it for people, of so many runs.
    pub(crate) fn facts(&self, runs: u64) -> Vec<Fact> {
        let line = |label| {
            move |(what, some): (&String, &u64)| match *some < runs {
                true => (label, format!("{what} (in {} of {} drills)", grouped(*some), grouped(runs))),
                false => (label, what.clone()),
            }
        };
        let checked = checked(self.acknowledged, self.checked.keys().map(String::as_str).collect());
        let rest =
            self.skipped.iter().map(line("skipped")).chain(self.refused_calls.iter().map(line("refused")));
        let known = self.known.iter().map(line("known"));
        checked.into_iter().chain(self.properties.facts(runs)).chain(known).chain(rest).collect()
    }

    /// What a campaign without findings has shown.
    pub(crate) fn held(&self) -> String {
        match self.known.values().sum() {
            0 => "every invariant held".to_owned(),
            known => format!("no new failure; {} failed in a known way", grouped(known)),
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.acknowledged += other.acknowledged;
        self.incomplete += other.incomplete;
        self.properties.merge(&other.properties);
        merge(&mut self.known, &other.known);
        merge(&mut self.checked, &other.checked);
        merge(&mut self.skipped, &other.skipped);
        merge(&mut self.refused_calls, &other.refused_calls);
    }
}

/// The checks by name if they are few, and the operations that they were made on.
fn checked(acknowledged: u64, names: Vec<&str>) -> Option<Fact> {
    let checks = match names.len() {
        0 => return None,
        1..=NAMED_MAX => names.join(", "),
        many => format!("{many} invariants"),
    };
    // Clients and rules of the user's own have operations that firedrill does not count.
    if acknowledged == 0 && names.iter().any(|name| [CHECK.name, ASSERTION.name].contains(name)) {
        return Some(("checked", checks));
    }
    let s = if acknowledged == 1 { "" } else { "s" };
    Some(("checked", format!("{checks}; {} operation{s} acknowledged", grouped(acknowledged))))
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
