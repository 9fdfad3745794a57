//! The state of this node's ledger: whether it is verified and commits writes, and whether an account is frozen.
//!
//! A probe looks for frozen accounts, so the answer does not depend on callers: none come to a node that is not ready.
//!
//! Spec: src/core/spec/netting.md, When a node is in service.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::netting::names::Account;
use firedrill_core::netting::store::{ACCOUNTS_MAX, Accounts, Answer, Balances, Verdict};
use firedrill_core::service::{Ledger, Problem, Service};
use serde::Serialize;
use tokio::time::Instant;
use tracing::{debug, error};

use crate::StoreError;
use crate::node::backend::LedgerBackend;
use crate::node::commits::Commits;
use crate::node::meter::Meter;
use crate::node::reachability::Reachability;
use crate::node::verify::StoreStatus;
use crate::task::sleep;

/// Between two probes.
const PAUSE: Duration = Duration::from_secs(1);
/// After reading a page of accounts, the probe reads none for this many times as long.
const PAGE_REST: u32 = 50;

/// What a node knows about its ledger.
#[derive(Debug, Default)]
pub(crate) struct Readiness {
    pub(crate) store: Arc<StoreStatus>,
    pub(crate) commits: Commits,
    pub(crate) reachability: Reachability,
    frozen: Mutex<BTreeSet<Account>>,
}

/// The state of netting on this node. It names no account: health answers without a token.
#[derive(Debug, Serialize)]
pub(crate) struct NettingHealth {
    /// Why it is not ready; none if it is.
    pub(crate) unable: Option<&'static str>,
    pub(crate) store_up: bool,
    pub(crate) can_commit: bool,
    pub(crate) frozen_accounts: usize,
    pub(crate) ledger_missing: bool,
}

impl Readiness {
    fn frozen(&self) -> MutexGuard<'_, BTreeSet<Account>> {
        self.frozen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn ledger(&self) -> Ledger {
        if let Some(why) = self.store.ledger_problem().or_else(|| self.commits.problem()) {
            Ledger::Unusable(why)
        } else if let Some(why) = self.store.credit_problem() {
            Ledger::Impaired(why)
        } else if !self.frozen().is_empty() {
            Ledger::Impaired("accounts were altered in the database, and are frozen: the log names them")
        } else {
            Ledger::Sound
        }
    }

    pub(crate) fn health(&self, service: Service) -> NettingHealth {
        let frozen_accounts = self.frozen().len();
        NettingHealth {
            unable: service.netting.map(Problem::message),
            can_commit: service.commit.is_none(),
            store_up: self.store.is_up(),
            frozen_accounts,
            ledger_missing: self.store.is_ledger_missing(),
        }
    }

    /// Takes note of the accounts that an answer of the ledger calls altered.
    pub(crate) fn saw(&self, answer: &Answer) {
        if let Answer::Altered(account) = answer {
            self.frozen().insert(account.clone());
        }
        let Answer::Verdicts(verdicts) = answer else { return };
        for verdict in verdicts {
            if let Verdict::Altered(account) = verdict {
                self.frozen().insert(account.clone());
            }
        }
    }
}

/// Keeps the frozen accounts of a meter's [`Readiness`] up to date.
pub(crate) struct Probe<'a> {
    ledger: &'a dyn LedgerBackend,
    meter: &'a Meter,
    /// Where the next page of accounts begins, and when it is due.
    after: Option<Account>,
    page_at: Instant,
}

impl<'a> Probe<'a> {
    /// Looks for ever.
    pub(crate) async fn run(ledger: &'a dyn LedgerBackend, meter: &'a Meter) -> Infallible {
        let mut probe = Self { ledger, meter, after: None, page_at: Instant::now() };

        loop {
            if let Err(why) = probe.read().await {
                debug!(%why, "accounts cannot be probed now");
            }
            sleep(PAUSE).await;
        }
    }

    async fn read(&mut self) -> Result<(), StoreError> {
        // Those that are sound again thaw at once, wherever the pages are. This also waits for a verification, which must not
        // count as the time that a page takes.
        let frozen: Vec<Account> = self.meter.readiness.frozen().iter().take(ACCOUNTS_MAX).cloned().collect();
        if let Answer::Balances(_) = self.ledger.probe(Accounts::Named(frozen.clone())).await? {
            self.meter.readiness.frozen().retain(|account| frozen.binary_search(account).is_err());
        }
        let began = Instant::now();
        if began < self.page_at {
            return Ok(());
        }
        if let Answer::Balances(page) = self.ledger.probe(Accounts::After(self.after.clone())).await? {
            self.page_at = began + began.elapsed().min(PAUSE) * PAGE_REST;
            self.take(page);
        }
        Ok(())
    }

    /// In a page, a frozen account has no balances.
    fn take(&mut self, page: Balances) {
        self.after = page.keys().nth(ACCOUNTS_MAX - 1).cloned();
        let mut frozen = self.meter.readiness.frozen();
        let mut new = Vec::new();
        for (account, balances) in page {
            if !balances.is_empty() {
                frozen.remove(&account);
            } else if frozen.insert(account.clone()) {
                new.push(account);
            }
        }
        if let Some(first) = new.first() {
            error!(accounts = new.len(), %first, "netting is not ready: accounts were altered in the database, and are frozen");
        }
    }
}
