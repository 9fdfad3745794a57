//! Whether this node can commit a payment, judged by results instead of by known causes.
//!
//! The *heartbeat* is a small write that is as durable as a payment. It needs no callers, so it also notices a repair after the load
//! balancer has stopped sending any. A small write can succeed on a full disk, so a failed payment starts a *test payment*.
//!
//! Invariant: a failed payment alone never takes the node out of service. All nodes lose their connections at once.
//!
//! Spec: src/core/spec/netting.md, When a node is in service.

use std::convert::Infallible;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;
use tracing::{info, warn};

use super::backend::LedgerBackend;
use crate::StoreError;
use crate::task::{sleep, timeout};

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The log has this many different reasons for one outage.
const LOGGED_REASONS_MAX: usize = 3;
/// This tolerates a frozen peer, which keeps its locks for 3 s.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(8);
/// How long the node stays in service while a test payment has no result.
const TEST_TIME_MAX: Duration = Duration::from_secs(3);
/// The least time between two writes, however many payments fail.
const WRITE_PAUSE: Duration = Duration::from_millis(100);

/// The results of recent commits.
#[derive(Debug)]
pub(crate) struct Commits {
    recent: Mutex<Recent>,
    test_wanted: Notify,
}

#[derive(Debug)]
struct Recent {
    committed_at: Instant,
    /// Since when a failed payment has been waiting for a test payment to begin.
    untested_since: Option<Instant>,
    test: Test,
}

/// The state of the latest test payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Test {
    Passed,
    /// It is for a payment that failed at this time.
    Running(Instant),
    /// It is repeated until it passes.
    Failed,
}

impl Default for Commits {
    /// Opening a ledger commits a write, which stands in for the first heartbeat.
    fn default() -> Self {
        let recent = Recent { committed_at: Instant::now(), untested_since: None, test: Test::Passed };
        Self { recent: Mutex::new(recent), test_wanted: Notify::new() }
    }
}

impl Recent {
    fn do_payments_fail(&self) -> bool {
        let awaited_since = match self.test {
            Test::Failed => return true,
            Test::Running(since) => Some(since),
            Test::Passed => self.untested_since,
        };
        awaited_since.is_some_and(|since| since.elapsed() > TEST_TIME_MAX)
    }

    /// Returns whether the write has to be a test payment.
    fn begin_write(&mut self) -> bool {
        if let Some(since) = self.untested_since.take()
            && self.test == Test::Passed
        {
            self.test = Test::Running(since);
        }
        self.test != Test::Passed
    }

    fn end_write(&mut self, has_committed: bool) {
        if has_committed {
            self.committed_at = Instant::now();
            self.test = Test::Passed;
            // Payments that failed during a slow write get the full time for their test.
            self.untested_since = self.untested_since.map(|_| self.committed_at);
        } else if self.test != Test::Passed {
            self.test = Test::Failed;
        }
    }
}

impl Commits {
    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why a payment would probably not commit now.
    pub(crate) fn problem(&self) -> Option<&'static str> {
        let recent = self.recent();

        if recent.committed_at.elapsed() > HEARTBEAT_AGE_MAX {
            Some(
                "the database does not commit writes, as when it is read-only, full, locked or waiting for a standby: the log says why",
            )
        } else if recent.do_payments_fail() {
            Some(
                "the latest payments failed to commit, and so does a test payment: the log has the database's error",
            )
        } else {
            None
        }
    }

    pub(crate) fn payment_failed(&self) {
        self.recent().untested_since.get_or_insert_with(Instant::now);
        self.test_wanted.notify_one();
    }

    /// Writes heartbeats and test payments until the node stops.
    pub(crate) async fn watch(&self, ledger: &dyn LedgerBackend) -> Infallible {
        loop {
            sleep(WRITE_PAUSE).await;
            let _due = timeout(HEARTBEAT_INTERVAL - WRITE_PAUSE, self.test_wanted.notified()).await;

            let mut logged = Vec::new();
            while let Err(why) = self.write(ledger).await {
                // The first failure is often a timeout, and only a later one names the cause. The verifier logs why it refuses a store.
                let is_new = logged.len() < LOGGED_REASONS_MAX && !logged.contains(&why.0);
                if is_new && !ledger.gate().is_denied() {
                    warn!(%why, "the ledger does not commit writes");
                    logged.push(why.0);
                }
                sleep(RETRY_PAUSE).await;
            }

            if !logged.is_empty() {
                info!("the ledger commits writes again");
            }
        }
    }

    async fn write(&self, ledger: &dyn LedgerBackend) -> Result<(), StoreError> {
        let is_test = self.recent().begin_write();
        let result = if is_test { ledger.test_payment().await } else { ledger.heartbeat().await };

        self.recent().end_write(result.is_ok());
        result
    }
}
