//! A [`Ledger`] as a node uses it: with its witness, its inspection and its retention.

use std::convert::Infallible;
use std::sync::Arc;

use firedrill_core::config::{Config, CreditConfig, StoreUrl};
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency, Key};
use firedrill_core::netting::store::{Accounts, Answer, Line, Request, Unavailable};
use firedrill_runtime::node::Transfer;
use firedrill_runtime::node::backend::{
    CreditTerms, Gate, History, LedgerBackend, Meter, Position, Query, StoreState,
};
use firedrill_runtime::{Clock as _, StoreError, StoreFuture, SystemClock};
use tokio::sync::Mutex;

use super::inspection::inspect;
use super::ledger::{Ledger, LedgerError};
use super::retention::retain;
use super::witness::Witness;

pub(super) struct Backend {
    config: Config,
    ledger: Ledger,
    witness: Arc<Mutex<Witness>>,
}

impl Backend {
    pub(super) fn of(config: &Config, ledger: Ledger) -> Arc<dyn LedgerBackend> {
        let witness = Arc::new(Mutex::new(Witness::of(config, ledger.id())));
        Arc::new(Self { config: config.clone(), ledger, witness })
    }
}

fn query<'a, T>(transaction: impl Future<Output = Result<T, LedgerError>> + Send + 'a) -> Query<'a, T> {
    Box::pin(async { transaction.await.map_err(|why| StoreError(why.to_string())) })
}

impl firedrill_runtime::Ledger for Backend {
    fn handle(&self, request: Request) -> StoreFuture<'_, Result<Answer, Unavailable>> {
        firedrill_runtime::Ledger::handle(&self.ledger, request)
    }
}

impl LedgerBackend for Backend {
    fn id(&self) -> Option<i64> {
        self.ledger.id()
    }

    fn is_shared(&self) -> bool {
        matches!(self.config.store.url, StoreUrl::Postgres(_))
    }

    fn gate(&self) -> &Gate {
        &self.ledger.gate
    }

    fn position(&self) -> &Position {
        &self.ledger.position
    }

    fn examine(&self) -> Query<'_, Option<StoreState>> {
        query(self.ledger.examine())
    }

    fn evidence_of_another(&self, has_money: bool, has_failed_over: bool) -> StoreFuture<'_, Option<String>> {
        Box::pin(async move {
            let mut witness = Arc::clone(&self.witness).lock_owned().await;
            if has_failed_over {
                // A standby that never got the first deposit is still this ledger. That loss is reported like any other.
                witness.forget_money();
            }

            // The witness reads files, and a disk that hangs must not hold up other tasks.
            let judged = tokio::task::spawn_blocking(move || witness.judge(!has_money)).await;
            judged.unwrap_or_else(|why| Some(format!("the files beside the ledger were not read: {why}")))
        })
    }

    fn reconnect(&self) {
        self.ledger.reconnect();
    }

    fn keep_terms(&self, terms: CreditTerms) -> Query<'_, ()> {
        query(self.ledger.keep_settings(terms))
    }

    fn credited<'a>(&'a self, credit: &'a CreditConfig) -> Query<'a, Option<Decimal>> {
        query(self.ledger.credited(credit))
    }

    fn probe(&self, accounts: Accounts) -> Query<'_, Answer> {
        query(async { self.ledger.handle(SystemClock::new().now().wall, &Request::Balances(accounts)).await })
    }

    fn history(&self, numbers: [u64; 2]) -> Query<'_, History> {
        query(self.ledger.history(numbers))
    }

    fn first_line<'a>(&'a self, account: &'a Account, currency: &'a Currency) -> Query<'a, Option<Line>> {
        query(self.ledger.first_line(account, currency))
    }

    fn find_transfer<'a>(&'a self, key: &'a Key) -> Query<'a, Option<Transfer>> {
        query(self.ledger.find_transfer(key))
    }

    fn unlisted_postings<'a>(&'a self, account: &'a Account) -> Query<'a, Vec<String>> {
        query(self.ledger.lacking(account))
    }

    fn confirm_clock(&self) -> Query<'_, i64> {
        query(self.ledger.confirm_clock())
    }

    fn maintain<'a>(&'a self, meter: &'a Meter) -> StoreFuture<'a, Infallible> {
        Box::pin(async {
            tokio::select! {
                biased;
                never = inspect(&self.ledger, meter) => never,
                never = retain(&self.config, &self.ledger, meter) => never,
            }
        })
    }

    fn close(&self) -> StoreFuture<'_, ()> {
        Box::pin(self.ledger.close())
    }
}
