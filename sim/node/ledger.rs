//! One node's access to the simulated ledger. The contract that SQLite and PostgreSQL use carries out its requests.

use std::convert::Infallible;
use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::CreditConfig;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency, Key};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Accounts, Answer, Line, Request, Unavailable};
use firedrill_runtime::node::Transfer;
use firedrill_runtime::node::backend::{
    CreditTerms, Gate, History, LedgerBackend, LossPolicy, Meter, Position, Query, RequestFailure,
    StoreState, Writes, in_memory,
};
use firedrill_runtime::{Ledger, StoreError, StoreFuture};

use crate::database::{Database, Tables};
use crate::host::wall_clock;

/// How soon a supervisor would start a node again that has found its database away.
const RESTART_PAUSE: Duration = Duration::from_millis(500);

pub(crate) struct SimLedger {
    database: Database,
    gate: Gate,
    position: Position,
}

impl SimLedger {
    pub(crate) fn new(database: Database) -> Self {
        Self { database, gate: Gate::default(), position: Position::default() }
    }

    fn query<T: Send + 'static>(
        &self,
        transaction: impl FnOnce(&mut LedgerState) -> T + Send + 'static,
    ) -> Query<'_, T> {
        Box::pin(async {
            self.gate.pass().await.map_err(|why| StoreError(why.to_owned()))?;
            self.database.transact(|tables| transaction(&mut tables.ledger)).await
        })
    }
}

impl Ledger for SimLedger {
    fn handle(&self, request: Request) -> StoreFuture<'_, Result<Answer, Unavailable>> {
        let answer = self.query(move |ledger| ledger.handle(wall_clock(), &request));
        Box::pin(async { answer.await.map_err(|_| Unavailable) })
    }
}

impl LedgerBackend for SimLedger {
    fn id(&self) -> Option<i64> {
        Some(1)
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
        Box::pin(async { self.handle(request).await.map_err(|Unavailable| RequestFailure::Store) })
    }

    /// The simulated database commits every transaction that reaches it.
    fn heartbeat(&self) -> Query<'_, ()> {
        self.query(|_| ())
    }

    /// A simulated node has no state folder.
    fn refuses_losses(&self) -> bool {
        false
    }

    fn loss_policy<'a>(&'a self, _: &'a Writes) -> StoreFuture<'a, LossPolicy> {
        Box::pin(ready(LossPolicy::Report))
    }

    fn save_position(&self) -> Query<'_, ()> {
        Box::pin(ready(Ok(())))
    }

    fn examine(&self) -> Query<'_, Option<StoreState>> {
        let state = |tables: &mut Tables| {
            Some(StoreState { has_money: !tables.ledger.balances.is_empty(), ..StoreState::default() })
        };
        Box::pin(self.database.transact(state))
    }

    /// A simulated node keeps no files beside its ledger.
    fn evidence_of_another(&self, _: bool, _: bool) -> StoreFuture<'_, Option<String>> {
        Box::pin(ready(None))
    }

    /// Every transaction has a new connection.
    fn reconnect(&self) {}

    fn keep_terms(&self, terms: CreditTerms) -> Query<'_, ()> {
        let terms = Arc::new(terms);

        Box::pin(async move {
            loop {
                let terms = Arc::clone(&terms);
                match self.database.transact(move |tables| keep(tables, &terms)).await {
                    Ok(kept) => return kept,
                    Err(_) => tokio::time::sleep(RESTART_PAUSE).await,
                }
            }
        })
    }

    fn credited<'a>(&'a self, credit: &'a CreditConfig) -> Query<'a, Option<Decimal>> {
        let credit = credit.clone();
        self.query(move |ledger| Some(in_memory::credited(ledger, &credit.currency, credit.places)))
    }

    fn probe(&self, accounts: Accounts) -> Query<'_, Answer> {
        self.query(|ledger| ledger.handle(wall_clock(), &Request::Balances(accounts)))
    }

    fn history(&self, numbers: [u64; 2]) -> Query<'_, History> {
        self.query(move |ledger| in_memory::history(ledger, numbers))
    }

    fn first_line<'a>(&'a self, account: &'a Account, currency: &'a Currency) -> Query<'a, Option<Line>> {
        let account = account.clone();
        let currency = currency.clone();
        self.query(move |ledger| in_memory::first_line(ledger, &account, &currency))
    }

    fn find_transfer<'a>(&'a self, key: &'a Key) -> Query<'a, Option<Transfer>> {
        let key = key.clone();
        self.query(move |ledger| in_memory::find_transfer(ledger, &key))
    }

    /// Only a node of an earlier release leaves such postings.
    fn unlisted_postings<'a>(&'a self, _: &'a Account) -> Query<'a, Vec<String>> {
        self.query(|_| Vec::new())
    }

    fn confirm_clock(&self) -> Query<'_, i64> {
        self.query(|_| wall_clock().unix_ms())
    }

    /// No row is ever altered, and no run lasts as long as a retention period.
    fn maintain<'a>(&'a self, _: &'a Meter) -> StoreFuture<'a, Infallible> {
        Box::pin(pending())
    }

    fn close(&self) -> StoreFuture<'_, ()> {
        Box::pin(ready(()))
    }
}

fn keep(tables: &mut Tables, terms: &CreditTerms) -> Result<(), StoreError> {
    let conflict =
        terms.settings.iter().find_map(|setting| setting.conflict(tables.settings.get(setting.name)?));
    if let Some(conflict) = conflict {
        return Err(StoreError(format!("its ledger is kept with {conflict}")));
    }

    tables.settings.extend(terms.settings.iter().map(|setting| (setting.name, setting.value.clone())));
    Ok(())
}
