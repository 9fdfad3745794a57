//! A scope has at most one open session.

use firedrill_core::netting::store::{Phase, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct OneSessionOpen;

impl Auditor for OneSessionOpen {
    const RULE: Rule = Rule {
        name: "one_session_open",
        invariant: "a scope has at most one open session",
        why: "Two open sessions of a scope are two writers: they promise the same money, and the order of their \
         movements means nothing.",
        source: "src/core/spec/netting.md, Session",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let Request::Open { session, scope, .. } = transaction.request else { return Ok(()) };
        let is_other = |(id, one): &(&_, &firedrill_core::netting::store::memory::Session)| {
            *id != session && one.scope == *scope && one.phase == Phase::Open
        };
        let opened = transaction.store.sessions.get(session).is_some_and(|one| one.phase == Phase::Open);
        match transaction.store.sessions.iter().find(is_other) {
            Some((other, _)) if opened => Err(Broken::new(
                asker(tracker, transaction),
                format!("{session} of {scope} is open"),
                format!("so is {other}"),
            )),
            Some(_) | None => Ok(()),
        }
    }
}
