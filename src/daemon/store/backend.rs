//! A [`Ledger`] as a node uses it: with its position files, its inspection and its retention.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;

use firedrill_core::config::{Config, CreditConfig, StoreUrl};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency, Key};
use firedrill_core::netting::store::{Accounts, Answer, Line, Post, Request, Unavailable, Verdict};
use firedrill_core::netting::takeover::{EvictionError, Heartbeat, Roster, Snapshot};
use firedrill_runtime::node::Transfer;
use firedrill_runtime::node::backend::{
    Ballot, Comparison, CreditTerms, Gate, History, Instance, LedgerBackend, LossReport, Meter, Position,
    Query, RequestFailure, StoreState,
};
use firedrill_runtime::{Clock as _, StoreError, StoreFuture, SystemClock};

use super::identity::Expected;
use super::inspection::inspect;
use super::ledger::{Address, Ledger, LedgerError};
use super::recorder::Recorder;
use super::retention::retain;

pub(super) struct Backend {
    config: Config,
    ledger: Ledger,
    /// None for a ledger in memory.
    recorder: Option<Recorder>,
    address: Address,
}

impl Backend {
    pub(super) fn of(
        config: &Config,
        expected: Expected<'_>,
        ledger: Ledger,
    ) -> Result<Arc<dyn LedgerBackend>, StoreError> {
        let recorder = expected.into_recorder(&ledger)?;
        Ok(Arc::new(Self { config: config.clone(), ledger, recorder, address: Address::of(config) }))
    }

    /// Leaves evidence of a commit outside the database before its caller is answered, since the process may be killed right after.
    async fn note_commit(&self, answer: &Answer) {
        let Some(recorder) = &self.recorder else { return };

        let is_posted = *answer == Answer::Post(Post::Posted);
        let is_accepted = |verdict: &Verdict| matches!(verdict, Verdict::Accepted { .. });
        if is_posted || matches!(answer, Answer::Verdicts(verdicts) if verdicts.iter().any(is_accepted)) {
            recorder.mark_used();
        }
        recorder.committed(&self.ledger.position).await;
    }
}

fn query<'a, T>(transaction: impl Future<Output = Result<T, LedgerError>> + Send + 'a) -> Query<'a, T> {
    Box::pin(async { transaction.await.map_err(|why| StoreError(why.to_string())) })
}

impl firedrill_runtime::Ledger for Backend {
    fn handle(&self, request: Request) -> StoreFuture<'_, Result<Answer, Unavailable>> {
        Box::pin(async { self.execute(request).await.map_err(|_| Unavailable) })
    }
}

impl LedgerBackend for Backend {
    fn id(&self) -> Option<i64> {
        self.ledger.id()
    }

    fn is_shared(&self) -> bool {
        matches!(self.config.store.url, StoreUrl::Postgres(_))
    }

    fn can_store(&self, character: char) -> bool {
        self.ledger.can_store(character)
    }

    fn gate(&self) -> &Gate {
        &self.ledger.gate
    }

    fn position(&self) -> &Position {
        &self.ledger.position
    }

    fn execute(&self, request: Request) -> StoreFuture<'_, Result<Answer, RequestFailure>> {
        Box::pin(async move {
            let answer = self.ledger.execute(&request).await?;
            if !request.is_read() {
                self.note_commit(&answer).await;
            }
            Ok(answer)
        })
    }

    fn heartbeat(&self) -> Query<'_, ()> {
        query(self.ledger.heartbeat())
    }

    fn test_payment(&self) -> Query<'_, ()> {
        query(self.ledger.test_payment())
    }

    fn report_presence(&self, heartbeat: Heartbeat) -> Query<'_, Snapshot> {
        query(self.ledger.report_presence(heartbeat))
    }

    fn set_evicted(&self, node: NodeId, is_evicted: bool) -> Query<'_, Result<Roster, EvictionError>> {
        query(async move {
            let changed = self.ledger.set_evicted(node, is_evicted).await?;
            if let Ok(roster) = &changed {
                self.ledger.position.note_evicted(&roster.evicted);
                self.recorder.iter().for_each(Recorder::mark_used);
            }
            if let Some(recorder) = &self.recorder {
                recorder.committed(&self.ledger.position).await;
            }
            Ok(changed)
        })
    }

    fn is_loss_accepted<'a>(&'a self, comparison: &'a Comparison) -> StoreFuture<'a, bool> {
        Box::pin(async {
            let Some(recorder) = &self.recorder else { return false };
            recorder.is_loss_accepted(comparison).await
        })
    }

    fn save_position(&self) -> Query<'_, ()> {
        Box::pin(async {
            let Some(recorder) = &self.recorder else { return Ok(()) };
            recorder.sync(&self.ledger.position).await
        })
    }

    fn examine(&self) -> Query<'_, Option<StoreState>> {
        query(async {
            let found = self.ledger.examine(&self.address).await?;
            if let Some((recorder, found)) = self.recorder.as_ref().zip(found.as_ref())
                && found.has_money
            {
                recorder.mark_used();
            }
            Ok(found)
        })
    }

    fn vote<'a>(&'a self, ballot: &'a Ballot) -> Query<'a, ()> {
        query(self.ledger.vote(ballot))
    }

    fn enrol<'a>(&'a self, nodes: &'a BTreeSet<NodeId>) -> Query<'a, ()> {
        query(self.ledger.enrol(nodes, &self.address))
    }

    fn store_report(&self, instance: Instance, report: LossReport) -> Query<'_, ()> {
        query(self.ledger.store_report(instance, report))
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
