//! Accounts that a long transaction has locked in PostgreSQL, such as an administrator's.
//!
//! A request that waits for a lock in the database holds a connection, and the locks of its other accounts. A few such requests
//! would stop all payments. So they give both up after a short timeout, and wait here, while one query polls for all of them.
//!
//! Spec: src/core/spec/netting.md, Locked accounts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::Account;
use firedrill_core::netting::store::Request;
use firedrill_runtime::node::backend::Gate;
use tokio::time::{Instant, sleep};

use super::rows::place_of;
use super::unlisted::Place;
use crate::store::columns::{Columns, Done};
use crate::store::postgres::{Pool, Priority};
use crate::store::sql::Sql as _;

/// Begins a transaction that does not wait long for a lock.
pub(super) const BEGIN_IMPATIENT: &str = "BEGIN; SET LOCAL lock_timeout = '250ms'";
/// Requests wait this long for one transaction, and later ones fail at once. A frozen node keeps its locks for less.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(5);
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The most requests that wait for one account, once it has been locked for longer than ordinary contention explains.
const WAITERS_MAX: usize = 32;
const CONTENTION_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct LockedAccounts {
    locks: Mutex<BTreeMap<Place, Arc<Lock>>>,
    /// Locked during a poll.
    polled_at: tokio::sync::Mutex<Option<Instant>>,
}

/// Each waiting request has a reference to it.
#[derive(Debug)]
struct Lock {
    /// The id of the transaction that holds it.
    holder: String,
    /// When this node first found that transaction in its way.
    since: Instant,
}

impl LockedAccounts {
    fn locks(&self) -> MutexGuard<'_, BTreeMap<Place, Arc<Lock>>> {
        self.locks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The accounts of a request that are known to be locked.
    pub(super) fn needed_by(&self, request: &Request) -> BTreeSet<Place> {
        let locks = self.locks();
        if locks.is_empty() {
            return BTreeSet::new();
        }
        accounts_of(request).into_iter().filter(|account| locks.contains_key(account)).collect()
    }

    /// Waits for the accounts of a request, without holding a connection. Returns those that stay locked.
    pub(super) async fn wait(&self, pool: &Pool, gate: &Gate, request: &Request) -> Done<BTreeSet<Place>> {
        let mut needed = self.needed_by(request);

        while !needed.is_empty() {
            self.poll(pool, gate, BTreeSet::new()).await?;
            needed = self.needed_by(request);

            let awaited = self.join_waiters(&needed);
            if awaited.is_empty() {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(needed)
    }

    /// The locks on these accounts that are still worth waiting for.
    fn join_waiters(&self, accounts: &BTreeSet<Place>) -> Vec<Arc<Lock>> {
        let is_awaited = |lock: &&Arc<Lock>| {
            let patience = if Arc::strong_count(lock) > WAITERS_MAX { CONTENTION_MAX } else { WAIT_MAX };
            lock.since.elapsed() < patience
        };

        let locks = self.locks();
        accounts.iter().filter_map(|account| locks.get(account)).filter(is_awaited).cloned().collect()
    }

    /// Finds out which accounts of a request are locked, after a lock timeout.
    pub(super) async fn diagnose(&self, pool: &Pool, gate: &Gate, request: &Request) -> Done<()> {
        self.poll(pool, gate, accounts_of(request)).await
    }

    /// Adds those of `suspects` that are locked, and forgets the locks that have been released.
    async fn poll(&self, pool: &Pool, gate: &Gate, suspects: BTreeSet<Place>) -> Done<()> {
        // `xmax` is the transaction that has locked or changed a row.
        const COLUMNS: &str = "account, currency, xmax::TEXT";
        const FROM: &str = "FROM accounts seen WHERE (account, currency) IN";
        const IS_LOCKED: &str = "AND NOT EXISTS (SELECT FROM accounts WHERE account = seen.account AND currency = seen.currency \
                                 FOR UPDATE SKIP LOCKED)";

        let mut polled_at = self.polled_at.lock().await;
        let is_recent = polled_at.is_some_and(|at| at.elapsed() < POLL_INTERVAL);
        let names = |(account, currency): &Place| vec![account.as_str().into(), currency.as_str().into()];
        let accounts: Vec<_> = self.locks().keys().chain(&suspects).map(names).collect();
        if accounts.is_empty() || (is_recent && suspects.is_empty()) {
            return Ok(());
        }

        // The queue of callers may be full of requests for these very accounts.
        let mut transaction =
            pool.place(Priority::HealthCheck).await?.begin_verified(gate, BEGIN_IMPATIENT.into()).await?;
        let rows = transaction.sql().select_among(COLUMNS, FROM, accounts, IS_LOCKED).await;
        transaction.roll_back(rows.as_ref().err()).await;
        let rows = rows?;

        let now = Instant::now();
        let mut locks = self.locks();
        let mut found = BTreeMap::new();
        for row in rows {
            let account = place_of(&row)?;
            let holder = Columns::of(row.get(2..)).text("xmax")?;

            // An account whose holder changes is only busy, and requests get their turn in the database's own queue.
            if let Some(known) = locks.get(&account).filter(|known| known.holder == holder) {
                found.insert(account, Arc::clone(known));
            } else if suspects.contains(&account) {
                let since =
                    locks.values().find(|known| known.holder == holder).map_or(now, |known| known.since);
                found.insert(account, Arc::new(Lock { holder, since }));
            }
        }

        *locks = found;
        *polled_at = Some(now);
        Ok(())
    }
}

/// The accounts that a request locks, as far as it names them.
fn accounts_of(request: &Request) -> BTreeSet<Place> {
    let of_legs = |legs: &[Leg]| legs.iter().map(|leg| (leg.account.clone(), leg.currency.clone())).collect();

    match request {
        Request::Transfer(movement) => of_legs(movement.legs()),
        Request::PostChunk { legs, .. } => of_legs(legs),
        Request::Accept { movements, .. } => {
            let debits = movements.iter().flat_map(Movement::wallet_debits);
            debits.map(|(account, currency, _)| (account.clone(), currency.clone())).collect()
        }
        Request::Credit { account, currency, .. } => {
            [account.clone(), Account::issuance()].map(|account| (account, currency.clone())).into()
        }
        Request::Open { .. }
        | Request::Close { .. }
        | Request::Journal { .. }
        | Request::PostComp { .. }
        | Request::ReplayOne { .. }
        | Request::Finish { .. }
        | Request::ListUnsettled { .. }
        | Request::ListOwn { .. }
        | Request::Reconcile
        | Request::Balances(_)
        | Request::Statement { .. }
        | Request::Settled { .. }
        | Request::Result { .. } => BTreeSet::new(),
    }
}
