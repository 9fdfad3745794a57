//! The databases that a store URL can lead to, and the state folders of nodes.

use std::collections::BTreeSet;

use firedrill_core::id::NodeId;
use firedrill_core::netting::store::Request;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::takeover::Roster;
use firedrill_runtime::node::backend::{Acceptances, Served, Writes};
use firedrill_world::{HostIx, Instant};

use super::activation::Activations;
use crate::engine::Database;
use crate::engine::store_server::Ticket;

/// A counter of transactions: a node, and one of its slots.
pub(super) type SlotName = (String, i64);

/// The state of all databases, except for the original ledger itself.
#[derive(Default)]
pub(super) struct Databases {
    pub(super) writes: Writes,
    pub(super) acceptances: Acceptances,
    pub(super) members: BTreeSet<NodeId>,
    pub(super) activations: Activations,
    /// The slots of the original's counted transactions, in commit order.
    pub(super) log: Vec<SlotName>,
    pub(super) backup: Option<WrongDatabase>,
    empty: WrongDatabase,
    /// Whether nodes that start from now on have take-over enabled.
    pub(super) has_takeover: bool,
}

#[derive(Default)]
pub(super) struct WrongDatabase {
    pub(super) ledger: LedgerState,
    pub(super) roster: Roster,
    pub(super) writes: Writes,
    pub(super) acceptances: Acceptances,
    pub(super) members: BTreeSet<NodeId>,
}

/// What a host keeps outside of its database.
#[derive(Default)]
pub(super) struct StateFolder {
    /// The transactions of the cluster's ledger that it knows of; none until it has served that ledger.
    pub(super) position: Option<Writes>,
    pub(super) served: Option<Served>,
    pub(super) operator: Operator,
}

/// Whether somebody runs `--accept-loss` for a host whenever it finds a loss.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Operator {
    /// No `state_folder` step has named the host. Its losses are accepted, unless that would overrule such a step for another host.
    #[default]
    Unscripted,
    /// Such a step lasts.
    Absent,
    /// Such a step has ended.
    Present,
}

/// A request to the store that arrives long after it was given up.
pub(super) struct Late {
    pub(super) at: Instant,
    pub(super) host: HostIx,
    pub(super) request: Request,
    pub(super) ticket: Ticket,
}

impl Databases {
    /// A crash has undone the latest writes of the original.
    pub(super) fn roll_back(&mut self, writes: usize) {
        let kept =
            self.log.len().checked_sub(writes).expect("only nodes make unsynced writes, and count each");
        for slot in self.log.split_off(kept) {
            self.writes.slots.entry(slot).and_modify(|count| *count -= 1);
        }
    }

    pub(super) fn wrong(&mut self, database: Database) -> Option<&mut WrongDatabase> {
        match database {
            Database::Original | Database::Copy | Database::Standby => None,
            Database::Backup => self.backup.as_mut(),
            Database::Empty => Some(&mut self.empty),
        }
    }
}
