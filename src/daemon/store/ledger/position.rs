//! The position of a shared ledger: how many transactions each node has committed, and how many of them this process knows of.
//!
//! The log position of PostgreSQL cannot serve for this. It means nothing in a restored dump, and a promoted standby soon passes
//! the position at which its primary ended.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use firedrill_core::id::NodeId;

use crate::store::columns::{Columns, Done};
use crate::store::sql::Sql;

/// The number of committed transactions, by node and slot.
#[derive(Debug, Clone, Default)]
pub(super) struct Writes(BTreeMap<(String, i64), u64>);

impl Writes {
    pub(super) async fn read<S: Sql>(sql: &mut S) -> Done<Self> {
        let mut writes = BTreeMap::new();
        for row in sql.fetch("SELECT node, slot, writes FROM ledger_writes".to_owned(), Vec::new()).await? {
            let mut columns = Columns::of(Some(&row));
            let node = columns.text("ledger_writes.node")?;
            let slot = columns.int("ledger_writes.slot")?;
            writes.insert((node, slot), columns.count("ledger_writes.writes")?);
        }
        Ok(Self(writes))
    }

    fn total(&self) -> u64 {
        self.0.values().fold(0, |sum, writes| sum.saturating_add(*writes))
    }

    fn raise(&mut self, slot: (String, i64), writes: u64) {
        let known = self.0.entry(slot).or_default();
        *known = writes.max(*known);
    }
}

/// What a process knows to be committed.
#[derive(Debug, Clone, Default)]
pub(super) struct Known {
    writes: Writes,
    /// How many losses it has accepted.
    losses: u64,
}

impl Known {
    /// Compares this with what a store had at a later time.
    pub(super) fn compare(self, found: Writes) -> Comparison {
        let lacking =
            |(slot, known): (_, &u64)| known.saturating_sub(found.0.get(slot).copied().unwrap_or(0));
        let missing = self.writes.0.iter().map(lacking).fold(0, u64::saturating_add);
        Comparison { found, missing, losses: self.losses }
    }
}

/// The writes of a store, compared with those that the process knew of before it read them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Comparison {
    found: Writes,
    /// Known writes that the store lacks.
    pub(crate) missing: u64,
    losses: u64,
}

impl Comparison {
    /// The writes that the store has.
    pub(crate) fn total(&self) -> u64 {
        self.found.total()
    }
}

/// Counts the transactions of this process, and remembers the counts of all nodes.
#[derive(Debug, Default)]
pub(crate) struct Position {
    node: OnceLock<NodeId>,
    known: Mutex<Known>,
    busy_slots: Mutex<BTreeSet<i64>>,
}

impl Position {
    /// Counts transactions from now on, under this name.
    pub(crate) fn count_as(&self, node: &NodeId) {
        self.node.get_or_init(|| node.clone());
    }

    pub(super) fn known(&self) -> MutexGuard<'_, Known> {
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

        if comparison.missing > 0 && comparison.losses == known.losses {
            *known = Known { writes: comparison.found.clone(), losses: known.losses + 1 };
            return comparison.missing;
        }

        for (slot, writes) in &comparison.found.0 {
            known.writes.raise(slot.clone(), *writes);
        }
        0
    }

    /// Counts a transaction, as its last statement: nothing is locked afterwards, so this cannot deadlock.
    pub(super) async fn count<S: Sql>(&self, sql: &mut S) -> Done<Option<Counted<'_>>> {
        const INCREMENT: &str = "INSERT INTO ledger_writes (node, slot, writes) VALUES ($1, $2, 1) \
                                 ON CONFLICT (node, slot) DO UPDATE SET writes = ledger_writes.writes + 1 RETURNING writes";
        let Some(node) = self.node.get() else { return Ok(None) };

        let mut counted = Counted { position: self, node, slot: self.take_slot(), writes: 0 };
        let found = sql.fetch(INCREMENT.to_owned(), vec![node.as_str().into(), counted.slot.into()]).await?;
        counted.writes = Columns::of(found.first()).count("ledger_writes.writes")?;
        Ok(Some(counted))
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

/// A transaction that is counted but not committed yet. It holds its slot until it is dropped.
pub(super) struct Counted<'a> {
    position: &'a Position,
    node: &'a NodeId,
    slot: i64,
    writes: u64,
}

impl Counted<'_> {
    pub(super) fn committed(self) {
        self.position.known().writes.raise((self.node.to_string(), self.slot), self.writes);
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.position.busy_slots().remove(&self.slot);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_is_reported_once_and_new_writes_of_another_node_do_not_hide_it() {
        let position = Position::default();
        let compare = |a, b| {
            let found = Writes([(("a".to_owned(), 0), a), (("b".to_owned(), 0), b)].into());
            position.known().clone().compare(found)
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
