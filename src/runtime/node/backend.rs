//! What a [`Node`](super::Node) needs from its stores. This serves `firedrill-daemon` and `firedrill-sim-node`, and may change.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use firedrill_core::config::{Config, CreditConfig};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency, Key};
use firedrill_core::netting::store::{Accounts, Answer, Line, Request};
use firedrill_core::netting::takeover::{EvictionError, Heartbeat, Roster, Setup, Snapshot};

pub use super::exposition::CONTENT_TYPE as METRICS_CONTENT_TYPE;
pub use super::feed::{History, Mark, mark};
pub use super::handle::HttpPolicy;
pub use super::health::{ArchiveHealth, Member, Status};
pub use super::meter::{Forwarded, Meter, Operation};
pub use super::reachability::Reachability;
pub use super::takeover::takeover_timeout;
use super::transfers::Transfer;
pub use super::verify::acceptance::{Acceptance, AcceptanceId, Acceptances, LossReport};
pub use super::verify::activation::{Activation, Ballot, Provenance, Site};
pub use super::verify::gate::Gate;
pub use super::verify::position::{Comparison, Known, Position, Served, Slot, Writes};
pub use super::verify::recipient::{Recipient, RecipientRecord};
pub use super::verify::settings::{CreditTerms, Setting, amount, capacity, minor_unit, supply};
pub use crate::cluster::random_seed;
use crate::store::{Ledger, Store, StoreError, StoreFuture};

/// A transaction outside of the contract of the netting.
pub type Query<'a, T> = StoreFuture<'a, Result<T, StoreError>>;

/// The stores that a configuration needs.
#[derive(Default)]
pub struct Stores {
    /// For `[issuance]`.
    pub rows: Option<Box<dyn Store>>,
    /// The same rows, if their database can fail over.
    pub rows_backend: Option<Arc<dyn RowsBackend>>,
    /// For `[netting]`.
    pub ledger: Option<Arc<dyn LedgerBackend>>,
    /// For `netting.takeover_after_ms`. The ledger then has to check the owner of each append.
    pub takeover: Option<Setup>,
    /// For `[issuance]`, on a node that has a state folder.
    pub recipient: Option<Arc<dyn RecipientRecord>>,
}

/// A ledger that a node can verify. Every transaction has to pass its [`Gate`], except those of [`examine`](Self::examine),
/// [`vote`](Self::vote) and [`store_report`](Self::store_report).
pub trait LedgerBackend: Ledger {
    /// The id that was drawn for its database; none in memory.
    fn id(&self) -> Option<i64>;

    /// Whether other nodes can use it at the same time.
    fn is_shared(&self) -> bool;

    /// Whether a name may have this character. A request with another one would fail, along with the rest of its batch.
    fn can_store(&self, _character: char) -> bool {
        true
    }

    /// The gate, which the node controls.
    fn gate(&self) -> &Gate;

    /// The transactions that this process knows of.
    fn position(&self) -> &Position;

    /// Like [`Ledger::handle`], and tells what a failure means for other requests.
    fn execute(&self, request: Request) -> StoreFuture<'_, Result<Answer, RequestFailure>>;

    /// Commits a small write as durably as a payment. It does not advance the position, and does not queue behind callers.
    fn heartbeat(&self) -> Query<'_, ()>;

    /// Like [`heartbeat`](Self::heartbeat), but first writes what a payment would, and undoes that.
    fn test_payment(&self) -> Query<'_, ()>;

    /// Applies a heartbeat of take-over. Like [`heartbeat`](Self::heartbeat), it neither advances the position nor queues.
    fn report_presence(&self, heartbeat: Heartbeat) -> Query<'_, Snapshot>;

    /// Applies [`Roster::set_evicted`], and returns the roster afterwards. Only a node with take-over calls this.
    fn set_evicted(&self, node: NodeId, is_evicted: bool) -> Query<'_, Result<Roster, EvictionError>>;

    /// Whether an operator has accepted that the store lacks writes which this node has recorded.
    fn is_loss_accepted<'a>(&'a self, comparison: &'a Comparison) -> StoreFuture<'a, bool>;

    /// Records the position durably for the next process.
    fn save_position(&self) -> Query<'_, ()>;

    /// The state of the store; none if it now holds another ledger, or none at all.
    fn examine(&self) -> Query<'_, Option<StoreState>>;

    /// Votes until the future is dropped, or until the ballot is carried and the copy is activated. Only a shared ledger has copies.
    fn vote<'a>(&'a self, ballot: &'a Ballot) -> Query<'a, ()>;

    /// Records these nodes as members of a shared ledger, and the address at which this node reaches it.
    fn enrol<'a>(&'a self, nodes: &'a BTreeSet<NodeId>) -> Query<'a, ()>;

    /// Records in this instance of a shared ledger what a node that refuses it has seen.
    fn store_report(&self, instance: Instance, report: LossReport) -> Query<'_, ()>;

    /// Whether the node's state folder names another ledger. The daemon does not start in that case, but a start in a drill cannot fail.
    fn remembers_another_ledger(&self) -> bool {
        false
    }

    /// Makes the next transaction use a new connection.
    fn reconnect(&self);

    /// Stores the settings that the ledger lacks, and fails if it has other values.
    fn keep_terms(&self, terms: CreditTerms) -> Query<'_, ()>;

    /// How much of the issued supply is credited; none if another currency has replaced that of `credit`.
    fn credited<'a>(&'a self, credit: &'a CreditConfig) -> Query<'a, Option<Decimal>>;

    /// Reads balances without logging a failure.
    fn probe(&self, accounts: Accounts) -> Query<'_, Answer>;

    /// The numbers of settled sessions, with the marks of these two; 0 asks for no mark.
    fn history(&self, numbers: [u64; 2]) -> Query<'_, History>;

    /// The first line of a statement that has not been archived.
    fn first_line<'a>(&'a self, account: &'a Account, currency: &'a Currency) -> Query<'a, Option<Line>>;

    /// The transfer with this key.
    fn find_transfer<'a>(&'a self, key: &'a Key) -> Query<'a, Option<Transfer>>;

    /// The postings that statements lack, after a reconcile has stopped at this account.
    fn unlisted_postings<'a>(&'a self, account: &'a Account) -> Query<'a, Vec<String>>;

    /// Lets rows age by the store's clock, and returns that clock in Unix milliseconds.
    fn confirm_clock(&self) -> Query<'_, i64>;

    /// Inspects rows and applies retention, until the node stops.
    fn maintain<'a>(&'a self, meter: &'a Meter) -> StoreFuture<'a, Infallible>;

    /// Closes files and connections, once there are no more requests.
    fn close(&self) -> StoreFuture<'_, ()>;
}

/// Why a request has no answer. In either case, it may have been carried out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestFailure {
    /// The database failed or hung, so other payments probably fail too.
    Store,
    /// The request met a locked or altered row, a full queue, a closed [`Gate`] or a new owner. That says nothing about the database.
    Isolated,
}

/// Issuance rows in a database that other nodes use too.
pub trait RowsBackend: Send + Sync + 'static {
    /// What health and metrics show.
    fn status(&self) -> Arc<RowsStatus>;

    /// Rewrites the rows that the database has lost.
    fn verify(&self) -> StoreFuture<'_, ()>;

    /// Takes over the rows of former nodes, if the ledger was credited from them.
    fn inherit<'a>(&'a self, config: &'a Config, credited: Decimal) -> Query<'a, ()>;
}

/// What health and metrics show of the rows. It can be read while a write hangs.
#[derive(Debug, Default)]
pub struct RowsStatus {
    /// Whether the last write or verification failed.
    pub is_failing: AtomicBool,
    /// How many rows the database had lost.
    pub rewritten: AtomicU64,
}

/// The state of a store that holds the ledger which this process opened.
#[derive(Debug, Clone, Default)]
pub struct StoreState {
    /// The copy that answered.
    pub instance: Instance,
    /// What it has in common with its replicas.
    pub lineage: Lineage,
    /// Its transactions, compared with those that this process knew of.
    pub writes: Comparison,
    /// Whether it has any account.
    pub has_money: bool,
    /// None for a ledger that nodes cannot share.
    pub activation: Option<Activation>,
    /// Whether it is the database that was activated.
    pub provenance: Provenance,
    /// Whether the ledger records another address than the one at which this node reaches it, or none.
    pub is_at_new_address: bool,
    /// The nodes that an operator keeps off the list of take-over.
    pub evicted: BTreeSet<NodeId>,
}

impl StoreState {
    pub(crate) fn members(&self) -> Option<&BTreeSet<NodeId>> {
        self.activation.as_ref().map(|activation| &activation.members)
    }
}

/// One set of tables on one run of one server. Any copy has another, and so has the same database after a restart of its server.
/// An SQLite file cannot change under a process, and has the default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Instance(pub u64);

/// What a database has in common with its physical replicas, and not with a restored dump.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Lineage(pub u64);

/// The queries of [`LedgerBackend`] on a ledger in memory.
pub mod in_memory {
    use firedrill_core::netting::store::memory::LedgerState;
    use firedrill_core::netting::store::transfer_id;

    use super::{Account, Currency, Decimal, History, Key, Line, Transfer, amount, mark};

    /// How much of the issued supply is credited.
    pub fn credited(ledger: &LedgerState, currency: &Currency, places: u8) -> Decimal {
        let balance = ledger.balances.get(&Account::issuance()).and_then(|balances| balances.get(currency));
        amount(balance.map_or(0, |balance| balance.minor.saturating_neg()), places)
    }

    /// The numbers of settled sessions, with the marks of these two.
    pub fn history(ledger: &LedgerState, numbers: [u64; 2]) -> History {
        let marks = numbers.map(|number| {
            let id = ledger.settled.get(usize::try_from(number.checked_sub(1)?).ok()?)?;
            Some(mark(id, ledger.sessions.get(id)?))
        });
        History { last: ledger.settled.len() as u64, marks, ..History::default() }
    }

    /// The first line of a statement.
    pub fn first_line(ledger: &LedgerState, account: &Account, currency: &Currency) -> Option<Line> {
        ledger.statements.get(&(account.clone(), currency.clone()))?.lines.first().cloned()
    }

    /// The transfer with this key.
    pub fn find_transfer(ledger: &LedgerState, key: &Key) -> Option<Transfer> {
        let id = transfer_id(key);
        let posted = ledger.postings.get(&id);
        let legs = posted.or_else(|| ledger.refused.get(&id))?;
        Some(Transfer { legs: legs.clone(), is_posted: posted.is_some() })
    }
}
