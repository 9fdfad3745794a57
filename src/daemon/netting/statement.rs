//! What changed an account: the lines of its statement, and the movements behind them.
//!
//! A netted session changes each account once, however many movements it had. So a line names a posting, the posting its
//! session, and the session has the movements.

use axum::extract::State;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::names::{Account, Key, SessionId};
use firedrill_core::netting::store::{Answer as Answered, Line, Phase, Request, first_broken, session_of};
use serde::Serialize;

use super::meter::Operation;
use super::read::{self, Asked};
use super::refusal::Refusal;
use super::{Answer, Fate, Segment, answered, at_the_door, confused, on, read_ledger};
use crate::admin::{Admin, Json};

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

pub(super) async fn statement(State(admin): State<Admin>, asked: Asked) -> Answer<StatementAnswer> {
    let request = at_the_door(&admin, Operation::Statement, || {
        asked.no_body()?;
        asked.statement()
    })?;
    let Request::Statement { account, currency, before, limit, .. } = request.clone() else {
        return Err(confused());
    };
    let Answered::Statement(lines) = read_ledger(&admin, Operation::Statement, request).await? else {
        return Err(confused());
    };
    let is_full = lines.len() >= usize::try_from(limit).unwrap_or(usize::MAX);
    let mut next = lines.last().map(|line| line.number).filter(|number| is_full && *number > 1);
    if next.is_some() || (lines.is_empty() && before.is_none_or(|before| before > 1)) {
        let first = answered(&admin, on(&admin)?.store.first_line(&account, &currency)).await?;
        match first.filter(|first| first.number > 1) {
            Some(first) if lines.is_empty() => return Err(Refusal::archived(&account, &currency, &first)),
            Some(first) => next = next.filter(|next| *next > first.number),
            None => {}
        }
    }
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
    State(admin): State<Admin>,
    session: Segment,
    asked: Asked,
) -> Answer<SessionMovements> {
    let (session, account) = at_the_door(&admin, Operation::Movements, || {
        asked.no_body()?;
        Ok((read::session(session)?, asked.account()?))
    })?;
    let request = Request::Journal { session: session.clone() };
    let answer = read_ledger(&admin, Operation::Movements, request).await?;
    if answer == Answered::UnknownSession {
        return Err(Refusal::of(&NettingError::UnknownSession(session)));
    }
    let Answered::Journal(journal) = answer else { return Err(confused()) };
    if let Some(seq) = first_broken(&journal.entries, journal.taken, journal.head) {
        return Err(Refusal::of(&NettingError::ChainBroken { session, seq }));
    }
    let is_meant = |legs: &[Leg]| {
        account.as_ref().is_none_or(|meant: &Account| legs.iter().any(|leg| leg.account == *meant))
    };
    let movements = journal.entries.into_iter().filter(|entry| is_meant(entry.movement.legs()));
    let movements = movements.map(|entry| Recorded {
        key: entry.movement.key().clone(),
        fate: Fate::accepted(session.clone(), entry.seq, entry.outcome),
        legs: entry.movement.legs().to_vec(),
    });
    Ok(Json(SessionMovements { movements: movements.collect(), phase: journal.phase, session }))
}
