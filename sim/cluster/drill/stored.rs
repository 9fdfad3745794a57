//! The content of the netting store: compared with a fact about accounts or sessions, and summarised at the end.

use firedrill_core::netting::store::memory::{Known, LedgerState, Session};
use firedrill_core::netting::store::{Mode, Outcome, Report};

use super::belief::meets;
use crate::outcome::NettingReport;
use crate::scenario::catalog::phase_name;
use crate::scenario::model::Fact;

/// Whether the fact is true of the store; `None` for facts about nodes.
pub(super) fn holds(fact: &Fact, store: &LedgerState) -> Option<bool> {
    if let Fact::Balance { value, .. } = fact {
        Some(meets(*value, minor(fact, store)?, None))
    } else if let Fact::Session { value, .. } = fact {
        Some(meets(*value, sessions(fact, store)?, None))
    } else {
        None
    }
}

/// What the store has, in words.
pub(super) fn testify(fact: &Fact, store: &LedgerState) -> String {
    if let (Fact::Balance { account, reserved, .. }, Some(minor)) = (fact, minor(fact, store)) {
        let has = if *reserved { "has reserved" } else { "has" };
        format!("{account} {has} {minor}")
    } else if let (Fact::Session { phase, .. }, Some(count)) = (fact, sessions(fact, store)) {
        format!("there are {count} {}", phase_name(*phase))
    } else {
        String::new()
    }
}

/// What the account that is meant has, or what is reserved of it.
fn minor(fact: &Fact, store: &LedgerState) -> Option<i64> {
    let Fact::Balance { account, currency, reserved, .. } = fact else { return None };
    let balance = store.balances.get(account).and_then(|balances| balances.get(currency));
    Some(balance.map_or(0, |balance| if *reserved { balance.reserved } else { balance.minor }))
}

/// How many sessions are meant.
fn sessions(fact: &Fact, store: &LedgerState) -> Option<u64> {
    let Fact::Session { scope, writer, phase, .. } = fact else { return None };
    let is_meant = |session: &&Session| {
        phase.means(session.phase)
            && scope.as_ref().is_none_or(|scope| *scope == session.scope)
            && writer.as_ref().is_none_or(|writer| *writer == session.node)
    };
    Some(store.sessions.values().filter(is_meant).count() as u64)
}

/// The result, with this many movements lost on the way.
pub(super) fn report(store: &LedgerState, lost: u64) -> NettingReport {
    let settled = |mode: Mode| {
        let reports = store.sessions.values().filter_map(|session| session.report.as_ref());
        reports.filter(move |report| report.mode == mode)
    };
    let postings = |report: &Report| report.postings;
    let is_rejected = |outcome: &Outcome| matches!(outcome, Outcome::Rejected(_));
    let outcomes = store.entries.values().filter_map(|entry| entry.outcome.as_ref());
    let balances = store.balances.values().flat_map(|balances| balances.values());
    NettingReport {
        accepted: store.entries.len() as u64,
        refused: store.keys.values().filter(|known| matches!(known, Known::Rejected(..))).count() as u64,
        rejected: outcomes.filter(|outcome| is_rejected(outcome)).count() as u64,
        lost,
        sessions: store.sessions.len() as u64,
        netted: settled(Mode::Netted).count() as u64,
        replayed: settled(Mode::Replayed).count() as u64,
        postings: settled(Mode::Netted).chain(settled(Mode::Replayed)).map(postings).sum(),
        accounts: store.balances.len() as u64,
        reserved: balances.map(|balance| balance.reserved).sum(),
    }
}
