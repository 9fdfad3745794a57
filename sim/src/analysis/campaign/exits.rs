//! The exits that a `restart` policy kept from failing their drills. Each may still be a bug, so each gets an example.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::tested::Tested;
use super::unchecked::KeptDrill;
use crate::model::ordering::Gather;
use crate::model::text::say::count;

/// The drills that had one such exit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SupervisedExit {
    drills: u64,
    /// The first of them that did not fail for another reason, or else the first of all.
    pub(crate) seed: u64,
    fails: bool,
    /// The drill of that seed, once it is saved.
    pub(crate) kept: Option<KeptDrill>,
}

impl SupervisedExit {
    pub(crate) fn describe(&self, exit: &str) -> String {
        let s = if self.drills == 1 { "" } else { "s" };
        format!("supervised exit in {} drill{s}, such as seed {}: {exit}", count(self.drills), self.seed)
    }
}

/// All of them, by their identities.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct SupervisedExits(pub(crate) BTreeMap<String, SupervisedExit>);

impl SupervisedExits {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, tested: &Tested) {
        let fails = tested.failure.is_some() || tested.basis.known.is_some();
        let example = SupervisedExit { drills: 1, seed: tested.seed, fails, kept: None };
        self.merge(Self(tested.supervised_exits.iter().map(|exit| (exit.clone(), example.clone())).gather()));
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (exit, mut example) in other.0 {
            if let Some(own) = self.0.remove(&exit) {
                let drills = own.drills + example.drills;
                example =
                    SupervisedExit { drills, ..std::cmp::min_by_key(own, example, |it| (it.fails, it.seed)) };
            }
            self.0.insert(exit, example);
        }
    }
}
