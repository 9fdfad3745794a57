//! Whether this node can commit a payment, judged by results instead of by known causes.
//!
//! The *heartbeat* is a small write that is as durable as a payment. It needs no callers, so it also notices a repair after the load
//! balancer has stopped sending any. Payments count too, because a small write can succeed on a full disk.
//!
//! Spec: docs/cluster/recovery.md, Readiness of netting.

use std::convert::Infallible;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::netting::machine::ANSWER_PATIENCE;
use tokio::time::Instant;
use tracing::{info, warn};

use super::backend::LedgerBackend;
use crate::task::sleep;

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// This tolerates a frozen peer, which keeps its locks for 3 s.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(8);
/// How long failed payments count. They have to expire, because an unhealthy node may get no further payments.
const FAILURE_AGE_MAX: Duration = Duration::from_secs(11);
/// Each committed payment cancels one failure, so this many end any outage.
const FAILURES_MAX: u32 = 3;

// Otherwise health would recover between two payments that hang.
const _: () = assert!(FAILURE_AGE_MAX.as_secs() > ANSWER_PATIENCE.as_secs());

/// The results of recent commits.
#[derive(Debug)]
pub(crate) struct Commits(Mutex<Recent>);

#[derive(Debug)]
struct Recent {
    heartbeat_at: Instant,
    /// Failed payments that no committed payment has cancelled.
    failures: u32,
    failed_at: Instant,
}

impl Default for Commits {
    /// Opening a ledger commits a write, which stands in for the first heartbeat.
    fn default() -> Self {
        let now = Instant::now();
        Self(Mutex::new(Recent { heartbeat_at: now, failures: 0, failed_at: now }))
    }
}

impl Commits {
    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why a payment would probably not commit now.
    pub(crate) fn problem(&self) -> Option<&'static str> {
        let recent = self.recent();

        if recent.heartbeat_at.elapsed() > HEARTBEAT_AGE_MAX {
            Some(
                "the database does not commit writes, as when it is read-only, full, locked or waiting for a standby: the log says why",
            )
        } else if recent.failures > 0 && recent.failed_at.elapsed() < FAILURE_AGE_MAX {
            Some("the latest payments failed to commit: the log has the database's error")
        } else {
            None
        }
    }

    pub(crate) fn payment_committed(&self) {
        let mut recent = self.recent();
        recent.failures = recent.failures.saturating_sub(1);
    }

    pub(crate) fn payment_failed(&self) {
        let mut recent = self.recent();
        recent.failures = FAILURES_MAX.min(recent.failures + 1);
        recent.failed_at = Instant::now();
    }

    /// Writes heartbeats until the node stops.
    pub(crate) async fn watch(&self, ledger: &dyn LedgerBackend) -> Infallible {
        loop {
            sleep(HEARTBEAT_INTERVAL).await;

            let mut has_failed = false;
            while let Err(why) = ledger.heartbeat().await {
                // The verifier logs why it refuses a store.
                if !has_failed && !ledger.gate().is_denied() {
                    warn!(%why, "the ledger does not commit writes");
                    has_failed = true;
                }
                sleep(RETRY_PAUSE).await;
            }

            self.recent().heartbeat_at = Instant::now();
            if has_failed {
                // The outage explains the failed payments, and it is over.
                self.recent().failures = 0;
                info!("the ledger commits writes again");
            }
        }
    }
}
