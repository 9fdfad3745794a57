//! A session never goes back to an earlier phase.

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::session_of;
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct PhasesForward;

impl Auditor for PhasesForward {
    const RULE: Rule = Rule {
        name: "phases_forward",
        invariant: "a session goes from open to netting, replaying and settled, and never back",
        why: "A settle that is resumed continues from the session's phase. If the phase goes back, movements are \
         posted both as a whole and one by one.",
        source: "src/core/spec/netting.md, Session",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let Some(session) = session_of(transaction.request) else { return Ok(()) };
        let (Some(held), Some(now)) = (tracker.session(session), transaction.store.sessions.get(session))
        else {
            return Ok(());
        };
        if now.phase >= held.phase {
            return Ok(());
        }
        Err(Broken::new(
            asker(tracker, transaction),
            format!("{session} is {} after {}", now.phase, transaction.request.name()),
            format!("it was {} before", held.phase),
        ))
    }
}
