//! A [`Ledger`] as a node uses it: with its witness, its position file, its inspection and its retention.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;

use firedrill_core::config::{Config, CreditConfig, LedgerId, StoreUrl};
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
use tokio::sync::{Mutex, OnceCell};

use super::identity::Expected;
use super::inspection::inspect;
use super::ledger::{Ledger, LedgerError};
use super::recorder::Recorder;
use super::retention::retain;
use super::witness::Witness;

pub(super) struct Backend {
    config: Config,
    ledger: Ledger,
    witness: Arc<Mutex<Witness>>,
    /// Set once the witness knows of a posting by this process.
    money_noted: OnceCell<()>,
    recorder: Option<Recorder>,
}

impl Backend {
    pub(super) fn of(config: &Config, expected: Expected<'_>, ledger: Ledger) -> Arc<dyn LedgerBackend> {
        let witness = Arc::new(Mutex::new(Witness::of(config, ledger.id())));
        let recorder = ledger.id().zip(expected.file).map(|(id, file)| {
            Recorder::resume(LedgerId::from_stored(id), file, expected.recorded, &ledger.position)
        });
        Arc::new(Self { config: config.clone(), ledger, witness, money_noted: OnceCell::new(), recorder })
    }

    /// Leaves evidence of a commit outside the database before its caller is answered, since the process may be killed right after.
    async fn note_commit(&self, answer: &Answer) {
        let is_posted = *answer == Answer::Post(Post::Posted);
        if is_posted && !self.is_shared() {
            let note = async || {
                let mut witness = Arc::clone(&self.witness).lock_owned().await;
                let _logged = tokio::task::spawn_blocking(move || witness.note_money()).await;
            };
            self.money_noted.get_or_init(note).await;
        }

        let Some(recorder) = &self.recorder else { return };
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

    fn refuses_losses(&self) -> bool {
        self.recorder.as_ref().is_some_and(Recorder::refuses_losses)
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
            let found = self.ledger.examine().await?;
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
        query(self.ledger.enrol(nodes))
    }

    fn store_report(&self, instance: Instance, report: LossReport) -> Query<'_, ()> {
        query(self.ledger.store_report(instance, report))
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
