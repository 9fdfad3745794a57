//! What each read has to return, according to the books of the model.

use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{self as netting, Call};
use firedrill_core::netting::names::{Account, Key, Scope, SessionId};
use firedrill_core::netting::store::{
    ACCOUNTS_MAX, Accounts, Balance, Balances, Journal, Line, Mode, Outcome, Phase, Rejection, Report,
    Request, SETTLED_MAX, SettledSession, Unsettled,
};
use firedrill_runtime::node::{Cursor, StatementQuery};

use super::books::Books;
use crate::engine::api::{Operation, Reply, Response};

impl Books {
    /// The response to an operation, if this transaction of the same node can be the one that reads it.
    pub(super) fn read(
        &self,
        operation: &Operation,
        request: &Request,
        sweep_limit: u32,
    ) -> Option<Response> {
        let core = |reply| Ok(Reply::Core(reply));

        Some(match (operation, request) {
            (Operation::Core(Call::Balances(accounts)), Request::Balances(_)) => self.balances(accounts),
            (Operation::Core(Call::Result(scope, key)), Request::Result { .. }) => {
                core(netting::Reply::Result(self.find(scope, key).map(|(_, verdict)| verdict)))
            }
            (Operation::Core(Call::ListOrphans), Request::ListUnsettled { .. }) => {
                core(netting::Reply::Orphans(self.listing(sweep_limit)))
            }
            (Operation::Core(Call::Reconcile), Request::Reconcile) => core(netting::Reply::Reconciled {
                accounts: self.statements.len() as u64,
                adjusted: self.frozen.len() as u64,
                open: self.sessions.values().filter(|session| session.phase == Phase::Open).count() as u64,
            }),
            (Operation::Statement(query), Request::Statement { .. }) => Ok(self.statement(query)),
            (Operation::Journal(session), Request::Journal { session: read }) if session == read => {
                self.journal(session)
            }
            (Operation::Settlements(cursor), Request::Settled { .. }) => {
                Ok(self.settlements(cursor.number()))
            }
            _ => return None,
        })
    }

    pub(super) fn find_transfer(&self, key: &Key) -> Reply {
        Reply::Transfer(self.transfers.get(key).cloned())
    }

    fn balances(&self, accounts: &Accounts) -> Response {
        let is_frozen = |account: &Account| self.frozen.iter().any(|(frozen, _)| frozen == account);
        if let Accounts::Named(named) = accounts
            && let Some(account) = named.iter().find(|account| is_frozen(account))
        {
            return Err(NettingError::Altered(account.clone()).into());
        }

        let is_meant = |account: &Account| match accounts {
            Accounts::Named(named) => named.contains(account),
            Accounts::After(last) => Some(account) > last.as_ref(),
        };
        let mut balances = Balances::new();
        for holding @ (account, currency) in self.statements.keys().filter(|(account, _)| is_meant(account)) {
            let currencies = balances.entry(account.clone()).or_default();
            if !is_frozen(account) {
                currencies.insert(
                    currency.clone(),
                    Balance { minor: self.balance(holding), reserved: self.reserved(holding) },
                );
            }
        }
        Ok(Reply::Core(netting::Reply::Balances(balances.into_iter().take(ACCOUNTS_MAX).collect())))
    }

    fn statement(&self, query: &StatementQuery) -> Reply {
        let all = self.statements.get(&(query.account.clone(), query.currency.clone()));
        let mut matching = all.into_iter().flatten().rev().skip_while(|line| {
            line.number >= query.before.unwrap_or(u64::MAX) || line.at_ms > query.until_ms.unwrap_or(i64::MAX)
        });

        let lines: Vec<Line> = matching.by_ref().take(query.limit as usize).cloned().collect();
        Reply::Statement { lines, next: matching.next().map(|older| older.number + 1) }
    }

    fn journal(&self, id: &SessionId) -> Response {
        let session = self.sessions.get(id).ok_or_else(|| NettingError::UnknownSession(id.clone()))?;

        Ok(Reply::Journal(Journal {
            phase: session.phase,
            chunk_width: session.chunk_width,
            taken: session.entries.len() as u64,
            head: session.head(),
            entries: session.entries.clone(),
        }))
    }

    fn settlements(&self, after: u64) -> Reply {
        let page = (1..).zip(&self.feed).filter(|(number, _)| *number > after).take(SETTLED_MAX as usize);
        let sessions: Vec<SettledSession> = page
            .filter_map(|(number, id)| {
                Some(SettledSession { number, session: id.clone(), report: self.report(id)? })
            })
            .collect();

        Reply::Settlements { next: Cursor::after(after + sessions.len() as u64), sessions, skipped: 0 }
    }

    /// The unsettled sessions whose turn it is.
    pub(super) fn listing(&self, limit: u32) -> Vec<Unsettled> {
        let listed = self.unsettled.iter().take(limit as usize).map(|id| {
            let session = &self.sessions[id];
            let age_ms = (self.now_ms - session.active_at_ms).max(0).unsigned_abs();
            Unsettled { session: id.clone(), phase: session.phase, age_ms }
        });
        listed.collect()
    }

    /// The report of a session, once it is settled.
    pub(super) fn report(&self, id: &SessionId) -> Option<Report> {
        let session = self.sessions.get(id).filter(|session| session.phase == Phase::Settled)?;

        let mut rejected = Vec::new();
        for entry in &session.entries {
            if let Some(Outcome::Rejected(reason)) = entry.outcome {
                rejected.push(Rejection { key: entry.movement.key().clone(), reason });
            }
        }

        Some(Report {
            mode: if session.is_replayed { Mode::Replayed } else { Mode::Netted },
            postings: session.postings.len() as u64,
            netted: (session.entries.len() - rejected.len()) as u64,
            rejected,
            journal_head: session.head(),
        })
    }
}

/// The node with the highest weight for a scope: FNV-1a, followed by the finalizer of MurmurHash3.
pub(super) fn owner<'n>(nodes: &'n [NodeId], scope: &Scope) -> Option<&'n NodeId> {
    nodes.iter().max_by_key(|node| {
        let mut weight: u64 = 0xcbf2_9ce4_8422_2325;
        for unit in format!("{node}\n{scope}").encode_utf16() {
            weight = (weight ^ u64::from(unit)).wrapping_mul(0x100_0000_01b3);
        }
        for factor in [0xff51_afd7_ed55_8ccd, 0xc4ce_b9fe_1a85_ec53, 1] {
            weight = (weight ^ (weight >> 33)).wrapping_mul(factor);
        }
        weight
    })
}
