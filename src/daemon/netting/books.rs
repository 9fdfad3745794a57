//! The routes that belong to no scope: balances, statements, settled sessions, transfers and upkeep.
//!
//! A netted session changes each account once, however many movements it had. So a line names a posting, the posting its
//! session, and the session has the movements.

use axum::extract::State;
use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::names::{Account, Key, SessionId};
use firedrill_core::netting::store::{
    ACCOUNTS_MAX, Accounts, Balances, Line, Phase, Reason, SettledSession, session_of,
};
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::backend::Operation;
use firedrill_runtime::node::{Reconciled, Settlements, Statement};
use serde::Serialize;

use super::read::{self, Asked};
use super::refusal::Refusal;
use super::{Answer, Fate, Segment, at_the_door, require_netting};
use crate::admin::Json;

#[derive(Debug, Serialize)]
pub(super) struct BalancesAnswer {
    balances: Balances,
    /// The last account, if there may be more: ask for those after it.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<Account>,
}

pub(super) async fn balances(State(node): State<NodeHandle>, asked: Asked) -> Answer<BalancesAnswer> {
    let accounts = at_the_door(&node, Operation::Balances, || {
        asked.no_body()?;
        asked.accounts()
    })?;
    let is_page = matches!(accounts, Accounts::After(_));
    let balances = node.balances(accounts).await?;

    let is_full = is_page && balances.len() >= ACCOUNTS_MAX;
    let next = balances.last_key_value().filter(|_| is_full).map(|(last, _)| last.clone());
    Ok(Json(BalancesAnswer { balances, next }))
}

#[derive(Debug, Serialize)]
struct ToldLine {
    #[serde(flatten)]
    line: Line,
    /// The session that posted it; none for a transfer.
    session: Option<SessionId>,
}

impl From<Line> for ToldLine {
    fn from(line: Line) -> Self {
        Self { session: session_of(&line.posting), line }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct StatementAnswer {
    /// The latest first.
    lines: Vec<ToldLine>,
    /// If there may be more: ask for those before this number.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<u64>,
}

pub(super) async fn statement(State(node): State<NodeHandle>, asked: Asked) -> Answer<StatementAnswer> {
    let query = at_the_door(&node, Operation::Statement, || {
        asked.no_body()?;
        asked.statement()
    })?;
    let Statement { lines, next, .. } = node.statement(query).await?;
    Ok(Json(StatementAnswer { lines: lines.into_iter().map(ToldLine::from).collect(), next }))
}

#[derive(Debug, Serialize)]
pub(super) struct SessionMovements {
    session: SessionId,
    phase: Phase,
    movements: Vec<Recorded>,
}

#[derive(Debug, Serialize)]
struct Recorded {
    key: Key,
    #[serde(flatten)]
    fate: Fate,
    legs: Vec<Leg>,
}

/// All movements of a session, or those of one account.
pub(super) async fn movements(
    State(node): State<NodeHandle>,
    session: Segment,
    asked: Asked,
) -> Answer<SessionMovements> {
    let (session, account) = at_the_door(&node, Operation::Movements, || {
        asked.no_body()?;
        Ok((read::session(session)?, asked.account()?))
    })?;
    let journal = node.journal(&session).await?;

    let is_meant = |legs: &[Leg]| {
        account.as_ref().is_none_or(|meant: &Account| legs.iter().any(|leg| leg.account == *meant))
    };
    let movements = journal.entries.into_iter().filter(|entry| is_meant(entry.movement.legs()));
    let movements = movements.map(|entry| Recorded {
        key: entry.movement.key().clone(),
        fate: Fate::new(Some(session.clone()), Some(entry.seq), entry.outcome),
        legs: entry.movement.legs().to_vec(),
    });
    Ok(Json(SessionMovements { movements: movements.collect(), phase: journal.phase, session }))
}

#[derive(Debug, Serialize)]
pub(super) struct SettledAnswer {
    sessions: Vec<SettledSession>,
    /// How many were settled before these, and have left the database since.
    skipped: u64,
    /// Pass it as `after`.
    next: u64,
    /// Pass it as `cursor`; only if the request had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    cursor: Option<String>,
}

pub(super) async fn settled(State(node): State<NodeHandle>, asked: Asked) -> Answer<SettledAnswer> {
    let (from, has_cursor, wait) = at_the_door(&node, Operation::Settled, || {
        asked.no_body()?;
        asked.settled()
    })?;

    let Settlements { sessions, skipped, next, .. } = node.follow(from, wait, has_cursor).await?;
    Ok(Json(SettledAnswer {
        sessions,
        skipped,
        next: next.number(),
        cursor: has_cursor.then(|| next.to_string()),
    }))
}

#[derive(Debug, Serialize)]
pub(super) struct Transferred {
    outcome: &'static str,
}

pub(super) async fn transfer(State(node): State<NodeHandle>, asked: Asked) -> Answer<Transferred> {
    let movement = at_the_door(&node, Operation::Transfer, || {
        asked.no_parameters()?;
        asked.movement()
    })?;

    let is_repeat = node.transfer(movement).await?.is_repeat;
    Ok(Json(Transferred { outcome: if is_repeat { "already" } else { "posted" } }))
}

#[derive(Debug, Serialize)]
pub(super) struct FoundTransfer {
    key: Key,
    outcome: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<Reason>,
    legs: Vec<Leg>,
}

pub(super) async fn find_transfer(
    State(node): State<NodeHandle>,
    key: Segment,
    asked: Asked,
) -> Answer<FoundTransfer> {
    let key = at_the_door(&node, Operation::FindTransfer, || {
        asked.nothing_more()?;
        read::key(key)
    })?;
    let transfer = node.find_transfer(&key).await?.ok_or_else(|| Refusal::unknown_transfer(&key))?;

    let outcome = if transfer.is_posted { "posted" } else { "rejected" };
    let reason = (!transfer.is_posted).then_some(Reason::InsufficientFunds);
    Ok(Json(FoundTransfer { key, outcome, reason, legs: transfer.legs }))
}

pub(super) async fn reconcile(State(node): State<NodeHandle>, asked: Asked) -> Answer<Reconciled> {
    at_the_door(&node, Operation::Reconcile, || asked.nothing_more())?;
    Ok(Json(node.reconcile().await?))
}

#[derive(Debug, Serialize)]
pub(super) struct Confirmed {
    /// The store's clock, in Unix milliseconds.
    now_ms: i64,
}

pub(super) async fn confirm_clock(State(node): State<NodeHandle>, asked: Asked) -> Answer<Confirmed> {
    require_netting(&node)?;
    asked.nothing_more()?;
    Ok(Json(Confirmed { now_ms: node.confirm_store_clock().await? }))
}
