//! The reasons for which drills of a campaign missed a check.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use serde::{Deserialize, Serialize};

use crate::model::record::basis::Basis;
use crate::model::record::identity;
use crate::model::verdict::{Cause, Evidence};

/// The drills that missed one check for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Gap {
    pub(crate) check: String,
    /// As the first of them says it.
    pub(crate) why: String,
    #[serde(rename = "rule")]
    pub(crate) cause: Option<Cause>,
    pub(crate) drills: u64,
    pub(crate) first_seed: u64,
    /// The drill of that seed, once it is kept.
    pub(crate) kept: Option<KeptDrill>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeptDrill {
    /// The name of its file, without the extension.
    pub(crate) name: String,
    pub(crate) scenario: String,
}

impl Gap {
    pub(crate) fn evidence(&self) -> Evidence<'_> {
        Evidence::MissingCheck { check: &self.check, cause: self.cause, is_random: true }
    }
}

/// All gaps, by their reasons without what differs from drill to drill.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Unchecked(pub(crate) BTreeMap<String, Gap>);

impl Unchecked {
    pub(super) fn add(&mut self, seed: u64, basis: &Basis) {
        let mut own = BTreeMap::new();
        for missed in basis.skipped.iter().filter(|skipped| skipped.required) {
            // An excused gap must not absorb one that is not.
            let rule = missed.cause.map(|cause| format!(" ({})", cause.rule().name)).unwrap_or_default();
            let reason = format!("{}{rule}: {}", missed.check, identity::words(&missed.why, &[]));

            own.entry(reason).or_insert_with(|| Gap {
                check: missed.check.clone(),
                why: missed.why.clone(),
                cause: missed.cause,
                drills: 1,
                first_seed: seed,
                kept: None,
            });
        }
        self.merge(Self(own));
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (reason, gap) in other.0 {
            match self.0.entry(reason) {
                Entry::Vacant(entry) => _ = entry.insert(gap),
                Entry::Occupied(mut entry) => {
                    let drills = entry.get().drills + gap.drills;
                    if gap.first_seed < entry.get().first_seed {
                        entry.insert(gap);
                    }
                    entry.get_mut().drills = drills;
                }
            }
        }
    }
}
