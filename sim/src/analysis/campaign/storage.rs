//! Keeps a campaign from spending its budget on the storage of a database that the application only uses.
//!
//! A failure counts against a service's storage if the drill no longer fails without the faults of that storage. After a few of
//! those, drills with such faults are skipped. The campaign has failed by then, so skipping never leads to a PASS.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::model::ordering::Gather;
use crate::model::scenario::FaultSet;

/// Fewer may be chance: leaving out a fault also changes the timing of the others.
const FAILURES_MIN: u64 = 3;

/// Faults of the storage of one service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StorageFaults {
    pub(crate) service: String,
    pub(crate) faults: FaultSet,
}

/// The failures of a campaign that needed storage faults.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Storage {
    /// Failed drills by service.
    failures: BTreeMap<String, u64>,
    /// Seeds that were not played for that reason.
    pub(crate) skipped: u64,
    /// The faults that those drills needed, by service.
    #[serde(skip)]
    faults: BTreeMap<String, FaultSet>,
}

impl Storage {
    pub(super) fn add(&mut self, StorageFaults { service, faults }: &StorageFaults) {
        crate::model::record::basis::count(&mut self.failures, service, 1);
        self.faults.entry(service.clone()).or_default().0.extend(faults.0.iter().cloned());
    }

    pub(super) fn merge(&mut self, other: &Self) {
        crate::model::record::basis::merge(&mut self.failures, &other.failures);
        self.skipped += other.skipped;
    }

    /// The services whose storage keeps failing, each with its number of failed drills.
    pub(crate) fn fragile(&self) -> impl Iterator<Item = (&String, &u64)> {
        self.failures.iter().filter(|(_, failures)| **failures >= FAILURES_MIN)
    }

    /// The faults for which a drill is skipped. The set only grows.
    pub(super) fn avoided(&self) -> FaultSet {
        let sets = self.fragile().filter_map(|(service, _)| self.faults.get(service));
        FaultSet(sets.flat_map(|faults| faults.0.iter().cloned()).gather())
    }
}
