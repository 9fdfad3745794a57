//! Whether netting works on this node: the ledger answers, no account is frozen, and it is the ledger that had the money.
//!
//! A probe reads the ledger every second, so the answer does not depend on callers: none come to a node that is not ready.
//!
//! Absent: any effect on requests. They fail or succeed by themselves.
//!
//! Spec: docs/cluster/recovery.md, Readiness of netting.

mod witness;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::netting::names::Account;
use firedrill_core::netting::store::{ACCOUNTS_MAX, Accounts, Answer, Balances, Request, Verdict};
use firedrill_runtime::{Clock as _, SystemClock};
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, info, warn};

use self::witness::Witness;
use crate::netting::Meter;
use crate::store::Ledger;

/// Between two probes.
const PAUSE: Duration = Duration::from_secs(1);
/// A ledger that has not answered for this long is away.
const SILENCE: Duration = Duration::from_secs(5);
/// After reading a page of accounts, the probe reads none for this many times as long.
const PAGE_REST: u32 = 50;

/// What a node knows about its ledger.
#[derive(Debug, Default)]
pub(crate) struct Readiness(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// When the last probe was answered; none if it failed.
    answered_at: Option<Instant>,
    frozen: BTreeSet<Account>,
    is_missing: bool,
}

/// The state of netting on this node. It names no account: health answers without a token.
#[derive(Debug, Serialize)]
pub(crate) struct NettingHealth {
    /// Why it is not ready; none if it is.
    pub(crate) unable: Option<&'static str>,
    pub(crate) store_up: bool,
    pub(crate) frozen_accounts: usize,
    pub(crate) ledger_missing: bool,
}

impl Readiness {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn health(&self) -> NettingHealth {
        let known = self.known();
        let store_up = known.answered_at.is_some_and(|at| at.elapsed() < SILENCE);
        let unable = if !store_up {
            Some("the database does not answer: the log says why")
        } else if known.is_missing {
            Some("this is not the ledger that had the money: the log says what to do")
        } else if !known.frozen.is_empty() {
            Some("accounts were altered in the database, and are frozen: the log names them")
        } else {
            None
        };
        NettingHealth {
            unable,
            store_up,
            frozen_accounts: known.frozen.len(),
            ledger_missing: known.is_missing,
        }
    }

    /// Takes note of the accounts that an answer of the ledger calls altered.
    pub(crate) fn saw(&self, answer: &Answer) {
        if let Answer::Altered(account) = answer {
            self.known().frozen.insert(account.clone());
        }
        let Answer::Verdicts(verdicts) = answer else { return };
        for verdict in verdicts {
            if let Verdict::Altered(account) = verdict {
                self.known().frozen.insert(account.clone());
            }
        }
    }
}

/// Keeps the [`Readiness`] of a meter up to date.
pub(crate) struct Probe {
    ledger: Arc<Ledger>,
    meter: Arc<Meter>,
    witness: Witness,
    /// Where the next page of accounts begins, and when it is due.
    after: Option<Account>,
    page_at: Instant,
    /// What was logged last about a failure, and about a missing ledger.
    failure: Option<String>,
    missing: Option<String>,
}

impl Probe {
    /// Takes the first look, before anything is written to the ledger.
    pub(crate) async fn start(config: &Config, ledger: Arc<Ledger>, meter: Arc<Meter>) -> Self {
        let witness = Witness::of(config, ledger.id());
        let page_at = Instant::now();
        let mut probe = Self { ledger, meter, witness, after: None, page_at, failure: None, missing: None };
        probe.look_now().await;
        probe
    }

    /// Looks for ever.
    pub(crate) async fn run(probe: Option<&mut Self>) -> Infallible {
        let Some(probe) = probe else { return std::future::pending().await };
        loop {
            sleep(PAUSE).await;
            probe.look().await;
        }
    }

    /// Looks at the first accounts, and waits no longer than [`PAUSE`] for them: the node is about to start, or to end.
    pub(crate) async fn look_now(&mut self) {
        (self.after, self.page_at) = (None, Instant::now());
        let _late = timeout(PAUSE, self.look()).await;
    }

    async fn look(&mut self) {
        let failure = self.read().await.err();
        self.meter.readiness.known().answered_at = failure.is_none().then(Instant::now);
        match (&self.failure, &failure) {
            (None, Some(why)) => warn!(%why, "netting is not ready: the ledger cannot be read"),
            (Some(_), None) => info!("the ledger can be read again"),
            (None, None) | (Some(_), Some(_)) => {}
        }
        self.failure = failure;
    }

    async fn read(&mut self) -> Result<(), String> {
        // Those that are sound again thaw at once, wherever the pages are. Without any, this only shows that the ledger answers.
        let frozen: Vec<Account> =
            self.meter.readiness.known().frozen.iter().take(ACCOUNTS_MAX).cloned().collect();
        if let Answer::Balances(_) = self.balances(Accounts::Named(frozen.clone())).await? {
            self.meter.readiness.known().frozen.retain(|account| frozen.binary_search(account).is_err());
        }
        let began = Instant::now();
        if began < self.page_at {
            return Ok(());
        }
        if let Answer::Balances(page) = self.balances(Accounts::After(self.after.clone())).await? {
            self.page_at = began + began.elapsed().min(PAUSE) * PAGE_REST;
            if self.after.is_none() {
                self.judge(page.is_empty()).await;
            }
            self.take(page);
        }
        Ok(())
    }

    async fn balances(&self, accounts: Accounts) -> Result<Answer, String> {
        let now = SystemClock::new().now().wall;
        self.ledger.handle(now, &Request::Balances(accounts)).await.map_err(|why| why.to_string())
    }

    /// In a page, a frozen account has no balances.
    fn take(&mut self, page: Balances) {
        self.after = page.keys().nth(ACCOUNTS_MAX - 1).cloned();
        let mut known = self.meter.readiness.known();
        let mut new = Vec::new();
        for (account, balances) in page {
            if !balances.is_empty() {
                known.frozen.remove(&account);
            } else if known.frozen.insert(account.clone()) {
                new.push(account);
            }
        }
        if let Some(first) = new.first() {
            error!(accounts = new.len(), %first, "netting is not ready: accounts were altered in the database, and are frozen");
        }
    }

    async fn judge(&mut self, is_empty: bool) {
        let mut witness = self.witness.clone();
        let judged = tokio::task::spawn_blocking(move || (witness.judge(is_empty), witness));
        let Ok((missing, witness)) = judged.await else { return };
        self.meter.readiness.known().is_missing = missing.is_some();
        if let Some(why) = missing.as_ref().filter(|_| missing != self.missing) {
            error!("netting is not ready: {why}");
        }
        (self.witness, self.missing) = (witness, missing);
    }
}
