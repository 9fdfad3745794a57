//! Rebuilds reservations from the journals, and altered balances from their statements.
//!
//! It works in steps of one session or one page, so memory, locks and the length of a transaction do not grow with the ledger.
//! Requests go on in between, and the result is still exact: positions change only under the lock of their session, and what they
//! reserve changes only under the lock of the account, together with the account's total.
//!
//! Invariant: no balance is restored before all postings have been compared with the statements.
//!
//! Spec: src/core/spec/netting.md, Reconcile.

use std::collections::BTreeSet;

use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::memory::{LedgerState, Statement};
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::time::WallTime;

use super::load::{
    load_balances, load_entries, load_last_lines, load_postings, load_session, reserved_by_positions,
    take_accounts,
};
use super::rows::{ACCOUNTS, POSITIONS, take_position};
use super::save::{save_accounts, save_positions};
use super::tables::Job;
use super::unlisted::{self, Place};
use super::{Ledger, LedgerError, missing};
use crate::store::columns::{Columns, Done};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, LIST_MAX};

/// A reconcile does not depend on the time.
const ANY_TIME: WallTime = WallTime::from_unix_ms(0);

impl Ledger {
    /// Reconciles a ledger that is in use, with a transaction for each step.
    pub(super) async fn reconcile(&self) -> Result<Answer, LedgerError> {
        let mut progress = Progress::default();
        loop {
            progress = self.carry_out(&progress).await?;
            if let Step::Finished(answer) = progress.next {
                return Ok(answer);
            }
        }
    }
}

/// Reconciles within the caller's transaction. It stops where it would drop a posting, which the inspection then names.
pub(in crate::store) async fn reconcile<S: Sql>(db: &mut Db<'_, S>) -> Done<()> {
    let mut progress = Progress::default();
    while !matches!(progress.next, Step::Finished(_)) {
        progress = progress.on_tables(db, ANY_TIME).await?;
    }
    Ok(())
}

#[derive(Debug, Clone, Default)]
enum Step {
    #[default]
    ListSessions,
    RebuildPositions,
    /// Gives a row to each account that has only a statement, so that the scan finds it.
    RecreateAccounts {
        after: Vec<Value>,
    },
    ScanAccounts,
    /// Reads every posting, so it runs at most once, when the scan finds the first altered account.
    CheckPostings {
        after: String,
    },
    AdjustAccounts,
    Finished(Answer),
}

/// The state between two steps. A step changes a copy, because its transaction may have to start again.
#[derive(Debug, Clone, Default)]
struct Progress {
    next: Step,
    /// The unsettled sessions that are still to be rebuilt.
    sessions: Vec<SessionId>,
    /// Wallets that were refused because of an altered position. They count as adjusted.
    thawed: BTreeSet<Place>,
    /// The key of the last account that was scanned.
    cursor: Option<Vec<Value>>,
    /// The accounts of the current page that looked wrong.
    suspects: Vec<Place>,
    postings_checked: bool,
    accounts: u64,
    adjusted: u64,
    open: u64,
}

impl Job for Progress {
    type Output = Self;

    fn needs_snapshot(&self) -> bool {
        self.only_reads()
    }

    fn only_reads(&self) -> bool {
        !matches!(self.next, Step::RebuildPositions | Step::RecreateAccounts { .. } | Step::AdjustAccounts)
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self> {
        let mut progress = self.clone();
        progress.next = match &self.next {
            Step::ListSessions => progress.list_sessions(db).await?,
            Step::RebuildPositions => progress.rebuild_positions(db).await?,
            Step::RecreateAccounts { after } => match missing::recreate_page(db, after).await? {
                Some(after) => Step::RecreateAccounts { after },
                None => Step::ScanAccounts,
            },
            Step::ScanAccounts => progress.scan_accounts(db).await?,
            Step::CheckPostings { after } => progress.check_postings(db, after).await?,
            Step::AdjustAccounts => progress.adjust_accounts(db).await?,
            Step::Finished(_) => return Ok(progress),
        };
        Ok(progress)
    }

    fn in_memory(&self, memory: &mut LedgerState) -> Self {
        Self { next: Step::Finished(memory.handle(ANY_TIME, &Request::Reconcile)), ..Self::default() }
    }
}

impl Progress {
    async fn list_sessions<S: Sql>(&mut self, db: &mut Db<'_, S>) -> Done<Step> {
        if let Some(first) = unlisted::untimed(db).await?.into_iter().next() {
            return Ok(Step::Finished(Answer::Altered(first.leg.account)));
        }

        for row in db.fetch("SELECT id FROM sessions WHERE phase <> 'settled'", Vec::new()).await? {
            self.sessions.push(Columns::of(Some(&row)).name("sessions.id", SessionId::new)?);
        }
        Ok(Step::RebuildPositions)
    }

    async fn rebuild_positions<S: Sql>(&mut self, db: &mut Db<'_, S>) -> Done<Step> {
        let Some(id) = self.sessions.pop() else {
            resolve_stray_positions(db).await?;
            return Ok(Step::RecreateAccounts { after: vec!["".into(), "".into()] });
        };

        let mut stored = LedgerState::default();
        load_session(db, &mut stored, &id).await?;
        load_entries(db, &mut stored, &id, None).await?;
        let postings = stored.postings_of(&id);
        load_postings(db, &mut stored, &postings).await?;
        for row in db.find_each(&POSITIONS, "WHERE session = $1", vec![id.as_str().into()]).await? {
            take_position(&mut stored, &row)?;
        }

        let mut rebuilt = stored.clone();
        rebuilt.handle(ANY_TIME, &Request::Reconcile);
        save_positions(db, &stored, &rebuilt).await?;

        self.open += stored.open.len() as u64;
        self.thawed.extend(stored.altered);
        Ok(Step::RebuildPositions)
    }

    async fn scan_accounts<S: Sql>(&mut self, db: &mut Db<'_, S>) -> Done<Step> {
        let rows = db.page(&ACCOUNTS, self.cursor.as_deref(), LIST_MAX).await?;
        let Some((last, _)) = rows.last() else {
            let Self { accounts, adjusted, open, .. } = *self;
            return Ok(Step::Finished(Answer::Reconciled { accounts, adjusted, open }));
        };
        self.cursor = Some(last[..ACCOUNTS.keys].to_vec());

        let mut page = LedgerState::default();
        take_accounts(db, &mut page, &rows).await?;
        let reserved = reserved_by_positions(db, &page).await?;
        for (account, balances) in page.balances {
            for (currency, balance) in balances {
                let place = (account.clone(), currency);
                let is_exact = balance.reserved == reserved.get(&place).copied().unwrap_or(0);
                if is_exact && !page.altered.contains(&place) && !self.thawed.contains(&place) {
                    self.accounts += 1;
                } else {
                    self.suspects.push(place);
                }
            }
        }

        Ok(if self.suspects.is_empty() { Step::ScanAccounts } else { Step::AdjustAccounts })
    }

    /// Stops the reconcile if a balance would be restored from a statement that lacks one of the next postings.
    async fn check_postings<S: Sql>(&mut self, db: &mut Db<'_, S>, after: &str) -> Done<Step> {
        let page = unlisted::timed(db, after).await?;
        for legs in page.unlisted.chunks(LIST_MAX) {
            let keys = legs
                .iter()
                .map(|one| vec![one.leg.account.as_str().into(), one.leg.currency.as_str().into()]);
            let rows = db.find_among(&ACCOUNTS, "account, currency", keys.collect(), "").await?;
            let mut memory = LedgerState::default();
            take_accounts(db, &mut memory, &rows).await?;
            load_last_lines(db, &mut memory).await?;

            let is_restored = |place: &&Place| stated_balance(&memory.statements[*place]).is_some();
            if let Some((account, _)) = memory.altered.iter().find(is_restored) {
                return Ok(Step::Finished(Answer::Altered(account.clone())));
            }
        }

        self.postings_checked = page.next.is_none();
        Ok(page.next.map_or(Step::AdjustAccounts, |after| Step::CheckPostings { after }))
    }

    /// Reads the suspects again under their locks, and corrects them.
    async fn adjust_accounts<S: Sql>(&mut self, db: &mut Db<'_, S>) -> Done<Step> {
        let mut stored = LedgerState::default();
        let suspects = self.suspects.iter().map(|(account, currency)| (account, currency)).collect();
        load_balances(db, &mut stored, suspects).await?;
        if !stored.altered.is_empty() && !self.postings_checked {
            return Ok(Step::CheckPostings { after: String::new() });
        }
        load_last_lines(db, &mut stored).await?;
        let reserved = reserved_by_positions(db, &stored).await?;

        let mut rebuilt = stored.clone();
        for (account, balances) in &mut rebuilt.balances {
            for (currency, balance) in balances {
                let place = (account.clone(), currency.clone());
                let is_altered = stored.altered.contains(&place);
                if is_altered {
                    let Some(minor) = stated_balance(&stored.statements[&place]) else { continue };
                    balance.minor = minor;
                    rebuilt.altered.remove(&place);
                }

                let exact = reserved.get(&place).copied().unwrap_or(0);
                self.accounts += 1;
                self.adjusted +=
                    u64::from(self.thawed.remove(&place) || is_altered || balance.reserved != exact);
                balance.reserved = exact;
            }
        }
        save_accounts(db, &stored, &rebuilt).await?;

        self.suspects.clear();
        Ok(Step::ScanAccounts)
    }
}

/// Deals with positions whose session or account is gone.
async fn resolve_stray_positions<S: Sql>(db: &mut Db<'_, S>) -> Done<()> {
    const RELEASE: &str =
        "DELETE FROM positions WHERE session NOT IN (SELECT id FROM sessions WHERE phase <> 'settled')";
    // The new row has no checksum, so the scan restores it from its statement like any altered one.
    const RECREATE: &str = "INSERT INTO accounts (account, currency, minor, reserved, lines, line_ms, seal) \
        SELECT account, currency, 0, 0, 0, 0, 0 FROM positions WHERE need + posted > 0 AND NOT EXISTS \
        (SELECT 1 FROM accounts WHERE account = positions.account AND currency = positions.currency) ON CONFLICT DO NOTHING";

    db.execute(RELEASE, Vec::new()).await?;
    db.execute(RECREATE, Vec::new()).await
}

/// The balance according to a statement; `None` if its last line was altered or removed.
fn stated_balance(statement: &Statement) -> Option<i64> {
    statement.lines.last().map(|line| line.balance).or((statement.count == 0).then_some(0))
}
