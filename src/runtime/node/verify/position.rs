//! The position of a ledger: how many transactions each node has committed, and how many of them this process knows of.
//!
//! The log position of PostgreSQL cannot serve for this. It means nothing in a restored dump, and a promoted standby soon passes
//! the position at which its primary ended.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use firedrill_core::id::NodeId;

use super::acceptance::{AcceptanceId, Acceptances, LossReport};
use super::activation::Activation;

/// The number of committed transactions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Writes {
    /// By node and slot.
    pub slots: BTreeMap<(String, i64), u64>,
    /// A higher total that a peer has seen, or 0. Peers do not gossip their slots.
    pub reported_total: u64,
    /// The acceptance to which these counts belong.
    pub acceptance: AcceptanceId,
}

impl Writes {
    /// The writes of a peer, which gossips only their sum.
    pub(super) fn of_total(acceptance: AcceptanceId, total: u64) -> Self {
        Self { slots: BTreeMap::new(), reported_total: total, acceptance }
    }

    /// The sum over all slots.
    pub fn total(&self) -> u64 {
        self.slots.values().fold(0, |sum, writes| sum.saturating_add(*writes))
    }

    /// How many of these transactions `other` lacks, by the counts alone.
    pub fn missing_from(&self, other: &Self) -> u64 {
        let lacking =
            |(slot, known): (_, &u64)| known.saturating_sub(other.slots.get(slot).copied().unwrap_or(0));
        let by_slot = self.slots.iter().map(lacking).fold(0, u64::saturating_add);
        by_slot.max(self.reported_total.saturating_sub(other.total().max(other.reported_total)))
    }

    /// Raises the count of a slot to at least `writes`.
    pub fn raise(&mut self, slot: (String, i64), writes: u64) {
        let known = self.slots.entry(slot).or_default();
        *known = writes.max(*known);
    }

    /// Adds the transactions of `other`.
    pub fn include(&mut self, other: &Self) {
        for (slot, writes) in &other.slots {
            self.raise(slot.clone(), *writes);
        }
        self.reported_total = self.reported_total.max(other.reported_total);
    }
}

/// What a shared ledger recorded about its nodes, when this node last served it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Served {
    /// The evidence with which the node can vote for a copy of that ledger.
    pub activation: Activation,
    /// The nodes that an operator had evicted.
    pub evicted: BTreeSet<NodeId>,
}

/// What a process knows to be committed.
#[derive(Debug, Clone, Default)]
pub struct Known {
    /// The highest count that it has seen in each slot.
    pub writes: Writes,
    /// None until the node has served a shared ledger.
    pub served: Option<Served>,
    /// Rises when a loss is accepted or reported, which outdates all earlier comparisons.
    revision: u64,
    /// How many evictions and readmissions this process has committed.
    own_evictions: u64,
}

impl Known {
    /// Compares this with what a store had at a later time.
    pub fn compare(self, found: Writes, acceptances: Acceptances) -> Comparison {
        debug_assert_eq!(found.acceptance, acceptances.latest(), "both are of one moment");

        let missing = acceptances.missing(&self.writes, &found);
        let is_excused = acceptances.excuse(&self.writes, &found);
        let Self { revision, own_evictions, .. } = self;
        Comparison { found, acceptances, missing, is_excused, revision, own_evictions }
    }

    /// What to show an operator, if a ledger lacks some of this.
    pub fn report(&self, node: &str) -> LossReport {
        let evicted = self.served.as_ref().map(|served| served.evicted.clone());
        LossReport { node: node.to_owned(), writes: self.writes.clone(), evicted }
    }
}

/// The writes of a store, compared with those that the process knew of before it read them.
#[derive(Debug, Clone, Default)]
pub struct Comparison {
    /// The writes of the store.
    pub found: Writes,
    /// The losses that were accepted there.
    pub acceptances: Acceptances,
    /// Known writes that the store lacks.
    pub(crate) missing: u64,
    /// Whether an operator has given up all the known writes that the store lacks.
    pub is_excused: bool,
    revision: u64,
    own_evictions: u64,
}

impl Comparison {
    /// The writes that the store has.
    pub(crate) fn total(&self) -> u64 {
        self.found.total()
    }
}

/// Counts the transactions of this process, and remembers the counts of all nodes.
#[derive(Debug, Default)]
pub struct Position {
    node: OnceLock<NodeId>,
    known: Mutex<Known>,
    busy_slots: Mutex<BTreeSet<i64>>,
}

impl Position {
    /// Counts transactions from now on, under this name.
    pub(crate) fn count_as(&self, node: &NodeId) {
        self.node.get_or_init(|| node.clone());
    }

    /// What this process knows to be committed.
    pub fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn busy_slots(&self) -> MutexGuard<'_, BTreeSet<i64>> {
        self.busy_slots.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The writes that this process knows of, including its own since the last comparison.
    pub(crate) fn total(&self) -> u64 {
        self.known().writes.total()
    }

    /// Goes on from what the store has. Returns how many known writes that gives up; each loss is returned once.
    pub(crate) fn accept(&self, comparison: &Comparison) -> u64 {
        let mut known = self.known();

        if comparison.missing > 0 && comparison.revision == known.revision {
            known.writes = comparison.found.clone();
            known.revision += 1;
            return comparison.missing;
        }

        for (slot, writes) in &comparison.found.slots {
            known.writes.raise(slot.clone(), *writes);
        }
        known.writes.acceptance = comparison.found.acceptance;
        0
    }

    /// Remembers what the ledger that the node serves had at the time of this comparison.
    pub(crate) fn note_served(
        &self,
        comparison: &Comparison,
        activation: &Activation,
        evicted: &BTreeSet<NodeId>,
    ) {
        let mut known = self.known();
        let is_latest = known.own_evictions == comparison.own_evictions;

        let served = known.served.get_or_insert_default();
        served.activation.clone_from(activation);
        if is_latest {
            served.evicted.clone_from(evicted);
        }
    }

    /// Remembers the evicted nodes, after this process has committed a change to them.
    pub fn note_evicted(&self, evicted: &BTreeSet<NodeId>) {
        let mut known = self.known();
        known.own_evictions += 1;
        if let Some(served) = &mut known.served {
            served.evicted.clone_from(evicted);
        }
    }

    /// Adds the losses that earlier processes of this node have reported in the store, and returns the comparison with those.
    ///
    /// The position file lacks them if its volume was full. Call this only while no transaction can commit.
    pub(crate) fn recall(&self, node: &str, comparison: Comparison) -> Comparison {
        let Comparison { found, acceptances, .. } = comparison;
        let mut known = self.known();

        for report in acceptances.unaccepted(&found).filter(|report| report.node == node) {
            let is_outdated =
                acceptances.missing(&known.writes, &found) == 0 || acceptances.excuse(&known.writes, &found);
            if known.writes.acceptance == report.writes.acceptance {
                known.writes.include(&report.writes);
            } else if is_outdated {
                known.writes = report.writes.clone();
            }
        }
        known.clone().compare(found, acceptances)
    }

    /// Remembers that a peer has seen this many transactions after this acceptance, which the store lacks.
    pub(crate) fn note_report(&self, acceptance: AcceptanceId, total: u64) {
        let mut known = self.known();
        known.writes.acceptance = acceptance;
        known.writes.reported_total = total;
        known.revision += 1;
    }

    /// Whether a peer has reported a loss since this comparison was begun, so that the comparison does not show it.
    pub(crate) fn has_report_since(&self, comparison: &Comparison) -> bool {
        let known = self.known();
        known.revision != comparison.revision && known.writes.reported_total > 0
    }

    /// Reserves a slot for a transaction; none while transactions are not counted.
    pub fn reserve(&self) -> Option<Slot<'_>> {
        let node = self.node.get()?;
        Some(Slot { position: self, node, number: self.take_slot() })
    }

    fn take_slot(&self) -> i64 {
        let mut busy = self.busy_slots();
        let mut slot = 0;
        while !busy.insert(slot) {
            slot += 1;
        }
        slot
    }
}

/// The counter that one transaction increments. No other gets it until this is dropped.
pub struct Slot<'a> {
    position: &'a Position,
    /// The node that commits the transaction.
    pub node: &'a NodeId,
    /// Its number among the slots of that node.
    pub number: i64,
}

impl Slot<'_> {
    /// Whether an earlier transaction has already raised the counter to `writes`, which means that the store went backwards.
    pub fn has_reached(&self, writes: u64) -> bool {
        self.position.known().writes.slots.get(&(self.node.to_string(), self.number)) >= Some(&writes)
    }

    /// The transaction that raised the counter to `writes` is committed.
    pub fn committed(self, writes: u64) {
        self.position.known().writes.raise((self.node.to_string(), self.number), writes);
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.position.busy_slots().remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_is_reported_once_and_new_writes_of_another_node_do_not_hide_it() {
        let position = Position::default();
        let compare = |a, b| {
            let found = Writes {
                slots: [(("a".to_owned(), 0), a), (("b".to_owned(), 0), b)].into(),
                ..Writes::default()
            };
            position.known().clone().compare(found, Acceptances::default())
        };
        assert_eq!(position.accept(&compare(10, 1)), 0);

        let first = compare(7, 50);
        let concurrent = compare(7, 51);
        assert_eq!(position.accept(&first), 3);
        assert_eq!(position.accept(&concurrent), 0);
        assert_eq!(position.total(), 58);
        assert_eq!(position.accept(&compare(6, 51)), 1);
    }
}
