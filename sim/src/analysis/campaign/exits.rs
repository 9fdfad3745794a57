//! What has failed no campaign, and may still be a bug: an exit that a `restart` policy accepted, a failure after a fault for which
//! the file has not asked, or a wrong effect on a service without a `delivery`. Each gets an example.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::tested::Tested;
use super::unchecked::KeptDrill;
use crate::model::ordering::Gather;
use crate::model::record::HOW_TO_JUDGE;
use crate::model::text::say::count;

/// The drills that had one such exit or failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ToleratedExample {
    drills: u64,
    /// The first of them that did not fail for another reason, or else the first of all.
    pub(crate) seed: u64,
    fails: bool,
    /// The drill of that seed, once it is saved.
    pub(crate) kept: Option<KeptDrill>,
}

impl ToleratedExample {
    fn describe(&self, what: &str) -> String {
        let s = if self.drills == 1 { "" } else { "s" };
        format!("{what} in {} drill{s}, such as seed {}", count(self.drills), self.seed)
    }
}

/// Each exit, failure and effect in words, with its example.
pub(super) fn described<'a>(
    exits: &'a Tolerated,
    failures: &'a Tolerated,
    effects: &'a Tolerated,
) -> impl Iterator<Item = (String, &'a ToleratedExample)> {
    let exits = exits
        .0
        .iter()
        .map(|(exit, example)| (format!("{}: {exit}", example.describe("supervised exit")), example));

    let failures = failures.0.iter().map(|(failure, example)| {
        let advice = "this does not fail the campaign, as the file does not ask for that fault; if it should, add `failover = true` to the service; `failover = false` leaves these drills out";
        (format!("{}, {failure}; {advice}", example.describe("optional failure")), example)
    });

    let effects = effects.0.iter().map(|(effect, example)| {
        (format!("{}: {effect}; {HOW_TO_JUDGE}", example.describe("reported effect")), example)
    });
    exits.chain(failures).chain(effects)
}

/// All of them, by their identities.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Tolerated(pub(crate) BTreeMap<String, ToleratedExample>);

impl Tolerated {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add<'a>(&mut self, tested: &Tested, names: impl IntoIterator<Item = &'a String>) {
        let fails = tested.failure.is_some() || tested.basis.known.is_some();
        let example = ToleratedExample { drills: 1, seed: tested.seed, fails, kept: None };
        self.merge(Self(names.into_iter().map(|name| (name.clone(), example.clone())).gather()));
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (exit, mut example) in other.0 {
            if let Some(own) = self.0.remove(&exit) {
                let drills = own.drills + example.drills;
                example = ToleratedExample {
                    drills,
                    ..std::cmp::min_by_key(own, example, |it| (it.fails, it.seed))
                };
            }
            self.0.insert(exit, example);
        }
    }
}
