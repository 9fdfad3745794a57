//! Balances, statements and journals, and what an operator asks of the ledger as a whole.

use std::sync::Arc;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, Reply};
use firedrill_core::netting::names::{Account, Currency, SessionId};
use firedrill_core::netting::store::{
    ACCOUNTS_MAX, Accounts, Answer, Balance, Balances, Journal, LINES_MAX, Line, Request, first_broken,
};
use serde::Serialize;
use tracing::{info, warn};

use super::error::{CONFUSED, CallError, UNAVAILABLE};
use super::handle::NodeHandle;
use super::meter::Operation;

/// Which lines of a statement to read.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StatementQuery {
    /// The account of the statement.
    pub account: Account,
    /// Its currency.
    pub currency: Currency,
    /// Only lines up to this time, in Unix milliseconds.
    pub until_ms: Option<i64>,
    /// Only lines with a lower number.
    pub before: Option<u64>,
    /// The size of a page. It is brought into the range from 1 to [`LINES_MAX`].
    pub limit: u32,
}

impl StatementQuery {
    /// The latest lines.
    pub const fn new(account: Account, currency: Currency) -> Self {
        Self { account, currency, until_ms: None, before: None, limit: LINES_MAX }
    }
}

/// A page of a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Statement {
    /// The latest first.
    pub lines: Vec<Line>,
    /// If there may be more, the [`before`](StatementQuery::before) of the next page.
    pub next: Option<u64>,
}

/// What a reconcile did.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Reconciled {
    /// The accounts that were checked, each in one currency.
    pub accounts: u64,
    /// Those of them that were wrong.
    pub adjusted: u64,
    /// The sessions that were open meanwhile.
    pub open: u64,
}

/// The books. Any node reads them.
impl NodeHandle {
    /// What an account has in a currency; zero if it never had any.
    pub async fn balance(&self, account: &Account, currency: &Currency) -> Result<Balance, CallError> {
        let balances = self.balances(Accounts::Named(vec![account.clone()])).await?;
        Ok(balances.get(account).and_then(|balances| balances.get(currency)).copied().unwrap_or_default())
    }

    /// What at most [`ACCOUNTS_MAX`] accounts have at one moment: some by name, or a page of all.
    pub async fn balances(&self, accounts: Accounts) -> Result<Balances, CallError> {
        if matches!(&accounts, Accounts::Named(named) if named.len() > ACCOUNTS_MAX) {
            return Err(CallError::TooManyAccounts);
        }

        let named = match &accounts {
            Accounts::Named(named) => named.as_slice(),
            Accounts::After(last) => last.as_slice(),
        };
        self.check_names(Operation::Balances, named.iter().map(Account::as_str))?;

        let Reply::Balances(balances) = self.call(Call::Balances(accounts)).await? else {
            return Err(CONFUSED);
        };
        Ok(balances)
    }

    /// The postings that changed an account.
    pub async fn statement(&self, query: StatementQuery) -> Result<Statement, CallError> {
        let StatementQuery { account, currency, until_ms, before, limit } = query;
        let limit = limit.clamp(1, LINES_MAX);
        self.check_names(Operation::Statement, [account.as_str(), currency.as_str()])?;

        let request = Request::Statement {
            account: account.clone(),
            currency: currency.clone(),
            until_ms,
            before,
            limit,
        };
        let Answer::Statement(lines) = self.read(Operation::Statement, request).await? else {
            return Err(CONFUSED);
        };

        let is_full = lines.len() >= limit as usize;
        let next = lines.last().map(|line| line.number).filter(|number| is_full && *number > 1);
        let may_be_archived = next.is_some() || (lines.is_empty() && before.is_none_or(|before| before > 1));
        if !may_be_archived {
            return Ok(Statement { lines, next });
        }

        let attempt = self.attempt()?;
        let first = attempt.query(attempt.netting.backend.first_line(&account, &currency)).await?;
        match first.filter(|first| first.number > 1) {
            Some(first) if lines.is_empty() => Err(CallError::StatementArchived {
                account,
                currency,
                first_line: first.number,
                at_ms: first.at_ms,
            }),
            Some(first) => Ok(Statement { lines, next: next.filter(|next| *next > first.number) }),
            None => Ok(Statement { lines, next }),
        }
    }

    /// The movements of a session, after a check of their hash chain.
    pub async fn journal(&self, session: &SessionId) -> Result<Journal, CallError> {
        self.check_names(Operation::Movements, [session.as_str()])?;

        let answer = self.read(Operation::Movements, Request::Journal { session: session.clone() }).await?;
        if answer == Answer::UnknownSession {
            return Err(NettingError::UnknownSession(session.clone()).into());
        }

        let Answer::Journal(journal) = answer else { return Err(CONFUSED) };
        match first_broken(&journal.entries, journal.taken, journal.head) {
            Some(seq) => Err(NettingError::ChainBroken { session: session.clone(), seq }.into()),
            None => Ok(journal),
        }
    }

    /// Rebuilds reservations from the journals, and altered balances from their statements. A large ledger takes minutes.
    pub async fn reconcile(&self) -> Result<Reconciled, CallError> {
        let node = self.clone();
        let turn = Arc::clone(&self.0.reconciling).lock_owned().await;

        let work = async move {
            let _turn = turn;
            tokio::select! {
                biased;
                result = node.reconcile_ledger() => result,
                () = node.stopping() => Err(NettingError::Departed.into()),
            }
        };
        self.detached(Operation::Reconcile, work).await
    }

    /// Goes to the store directly, since the core would not wait for so long. Each step has its own timeout.
    async fn reconcile_ledger(&self) -> Result<Reconciled, CallError> {
        let netting = self.netting()?;

        match netting.ledger.handle(Request::Reconcile).await {
            Ok(Answer::Reconciled { accounts, adjusted, open }) => {
                info!(accounts, adjusted, open, "reconciled the ledger");
                Ok(Reconciled { accounts, adjusted, open })
            }
            Ok(Answer::Altered(account)) => match netting.backend.unlisted_postings(&account).await {
                Ok(postings) => Err(CallError::PostingsUnlisted { account, postings }),
                Err(why) => {
                    warn!(%why, "the netting store does not answer");
                    Err(UNAVAILABLE)
                }
            },
            Ok(_) => Err(CONFUSED),
            Err(_) => Err(UNAVAILABLE),
        }
    }

    /// Confirms that the store's clock is right, so that records age by it. Returns that clock in Unix milliseconds.
    pub async fn confirm_store_clock(&self) -> Result<i64, CallError> {
        let attempt = self.attempt()?;
        let now_ms = attempt.query(attempt.netting.backend.confirm_clock()).await?;

        warn!(now_ms, "an operator has confirmed the store's clock: rows have aged by it");
        Ok(now_ms)
    }
}
