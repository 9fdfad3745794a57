//! One node's access to a simulated ledger. The turmoil engine of `firedrill-drills` uses this module too, and it may change.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::{pending, ready};

use firedrill_core::config::CreditConfig;
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency, Key};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Accounts, Answer, Line, Request, Unavailable};
use firedrill_core::netting::takeover::{EvictionError, Heartbeat, Roster, Snapshot};
use firedrill_core::time::WallTime;
use firedrill_runtime::node::Transfer;
use firedrill_runtime::node::backend::{
    Ballot, Comparison, CreditTerms, Gate, History, Instance, LedgerBackend, LossReport, Meter, Position,
    Query, RequestFailure, StoreState, in_memory,
};
use firedrill_runtime::{Ledger, StoreError, StoreFuture};
use tokio::time::Instant;

/// The connection from one node to a simulated database. After an error, a transaction may have run, or may still run.
pub trait Connection: Send + Sync + 'static {
    /// The id of the ledger that the node found at its start.
    fn ledger_id(&self) -> i64;

    /// The copy of the ledger that a transaction would reach now.
    fn instance(&self) -> Instance;

    /// Carries out a request of the netting. A database that can lose transactions counts them in `position`.
    fn execute<'a>(
        &'a self,
        request: Request,
        position: &'a Position,
    ) -> StoreFuture<'a, Result<Answer, RequestFailure>>;

    /// Runs a transaction that changes nothing. It receives the ledger and the database's clock.
    fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut LedgerState, WallTime) -> T + Send + 'static,
    ) -> Query<'_, T>;

    /// As [`LedgerBackend::heartbeat`].
    fn heartbeat(&self) -> Query<'_, ()>;

    /// As [`LedgerBackend::report_presence`].
    fn report_presence(&self, heartbeat: Heartbeat) -> Query<'_, Snapshot>;

    /// As [`LedgerBackend::set_evicted`].
    fn set_evicted(&self, node: NodeId, is_evicted: bool) -> Query<'_, Result<Roster, EvictionError>>;

    /// As [`LedgerBackend::examine`].
    fn examine<'a>(&'a self, position: &'a Position) -> Query<'a, Option<StoreState>>;

    /// As [`LedgerBackend::keep_terms`].
    fn keep_terms(&self, terms: CreditTerms) -> Query<'_, ()>;

    /// As [`LedgerBackend::vote`].
    fn vote<'a>(&'a self, _ballot: &'a Ballot) -> Query<'a, ()> {
        unreachable!("a database without a record of activation has no copies")
    }

    /// As [`LedgerBackend::enrol`].
    fn enrol<'a>(&'a self, _nodes: &'a BTreeSet<NodeId>) -> Query<'a, ()> {
        unreachable!("a database without a record of activation has no members")
    }

    /// As [`LedgerBackend::store_report`].
    fn store_report(&self, _instance: Instance, _report: LossReport) -> Query<'_, ()> {
        unreachable!("a database that counts no transactions loses none")
    }

    /// Records the position in the node's state folder.
    fn save_position(&self, _position: &Position) {}

    /// Whether the node's state folder names another ledger.
    fn remembers_another_ledger(&self) -> bool {
        false
    }
}

/// The ledger back end of a simulated node.
pub struct SimLedger<C> {
    connection: C,
    gate: Gate,
    position: Position,
}

impl<C: Connection> SimLedger<C> {
    /// A back end for one boot of a node.
    pub fn new(connection: C) -> Self {
        Self { connection, gate: Gate::default(), position: Position::default() }
    }

    /// Waits until the node has verified the copy of the ledger that its connection leads to.
    async fn pass_gate(&self) -> Result<(), StoreError> {
        let since = Instant::now();
        while !self.gate.admits(self.connection.instance()) {
            self.gate.wait(since).await.map_err(|why| StoreError(why.to_owned()))?;
        }
        Ok(())
    }

    fn query<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut LedgerState, WallTime) -> T + Send + 'static,
    ) -> Query<'_, T> {
        Box::pin(async {
            self.pass_gate().await?;
            self.connection.read(read).await
        })
    }
}

impl<C: Connection> Ledger for SimLedger<C> {
    fn handle(&self, request: Request) -> StoreFuture<'_, Result<Answer, Unavailable>> {
        Box::pin(async { self.execute(request).await.map_err(|_| Unavailable) })
    }
}

impl<C: Connection> LedgerBackend for SimLedger<C> {
    fn id(&self) -> Option<i64> {
        Some(self.connection.ledger_id())
    }

    fn is_shared(&self) -> bool {
        true
    }

    fn gate(&self) -> &Gate {
        &self.gate
    }

    fn position(&self) -> &Position {
        &self.position
    }

    fn execute(&self, request: Request) -> StoreFuture<'_, Result<Answer, RequestFailure>> {
        Box::pin(async {
            self.pass_gate().await.map_err(|_| RequestFailure::Isolated)?;
            self.connection.execute(request, &self.position).await
        })
    }

    fn heartbeat(&self) -> Query<'_, ()> {
        Box::pin(async {
            self.pass_gate().await?;
            self.connection.heartbeat().await
        })
    }

    /// A simulated database takes or refuses all writes alike.
    fn test_payment(&self) -> Query<'_, ()> {
        self.heartbeat()
    }

    fn report_presence(&self, heartbeat: Heartbeat) -> Query<'_, Snapshot> {
        Box::pin(async {
            self.pass_gate().await?;
            self.connection.report_presence(heartbeat).await
        })
    }

    fn set_evicted(&self, node: NodeId, is_evicted: bool) -> Query<'_, Result<Roster, EvictionError>> {
        Box::pin(async move {
            self.pass_gate().await?;
            self.connection.set_evicted(node, is_evicted).await
        })
    }

    fn is_loss_accepted<'a>(&'a self, comparison: &'a Comparison) -> StoreFuture<'a, bool> {
        Box::pin(ready(comparison.is_excused))
    }

    fn save_position(&self) -> Query<'_, ()> {
        self.connection.save_position(&self.position);
        Box::pin(ready(Ok(())))
    }

    fn examine(&self) -> Query<'_, Option<StoreState>> {
        self.connection.examine(&self.position)
    }

    fn vote<'a>(&'a self, ballot: &'a Ballot) -> Query<'a, ()> {
        self.connection.vote(ballot)
    }

    fn enrol<'a>(&'a self, nodes: &'a BTreeSet<NodeId>) -> Query<'a, ()> {
        Box::pin(async {
            self.pass_gate().await?;
            self.connection.enrol(nodes).await
        })
    }

    fn store_report(&self, instance: Instance, report: LossReport) -> Query<'_, ()> {
        self.connection.store_report(instance, report)
    }

    fn remembers_another_ledger(&self) -> bool {
        self.connection.remembers_another_ledger()
    }

    /// Every transaction has a new connection.
    fn reconnect(&self) {}

    fn keep_terms(&self, terms: CreditTerms) -> Query<'_, ()> {
        self.connection.keep_terms(terms)
    }

    fn credited<'a>(&'a self, credit: &'a CreditConfig) -> Query<'a, Option<Decimal>> {
        let credit = credit.clone();
        self.query(move |ledger, _| Some(in_memory::credited(ledger, &credit.currency, credit.places)))
    }

    fn probe(&self, accounts: Accounts) -> Query<'_, Answer> {
        self.query(|ledger, now| ledger.handle(now, &Request::Balances(accounts)))
    }

    fn history(&self, numbers: [u64; 2]) -> Query<'_, History> {
        self.query(move |ledger, _| in_memory::history(ledger, numbers))
    }

    fn first_line<'a>(&'a self, account: &'a Account, currency: &'a Currency) -> Query<'a, Option<Line>> {
        let account = account.clone();
        let currency = currency.clone();
        self.query(move |ledger, _| in_memory::first_line(ledger, &account, &currency))
    }

    fn find_transfer<'a>(&'a self, key: &'a Key) -> Query<'a, Option<Transfer>> {
        let key = key.clone();
        self.query(move |ledger, _| in_memory::find_transfer(ledger, &key))
    }

    /// Only a node of an earlier release leaves such postings.
    fn unlisted_postings<'a>(&'a self, _: &'a Account) -> Query<'a, Vec<String>> {
        self.query(|_, _| Vec::new())
    }

    fn confirm_clock(&self) -> Query<'_, i64> {
        self.query(|_, now| now.unix_ms())
    }

    /// There are no checksums to inspect, and no run lasts as long as a retention period.
    fn maintain<'a>(&'a self, _: &'a Meter) -> StoreFuture<'a, Infallible> {
        Box::pin(pending())
    }

    fn close(&self) -> StoreFuture<'_, ()> {
        Box::pin(ready(()))
    }
}
