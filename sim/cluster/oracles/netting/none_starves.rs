//! Every unsettled session is listed within the number of lists that it takes to show all of them.

use std::collections::BTreeMap;

use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Phase, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

/// A session that was passed over.
#[derive(Debug, Clone, Copy, Default)]
struct Passed {
    looks: u64,
    /// How many sessions those lists had room for. Nodes may have different limits.
    room: u64,
    /// Most that were unsettled meanwhile.
    most: u64,
}

#[derive(Debug, Default)]
pub(super) struct NoneStarves {
    passed: BTreeMap<SessionId, Passed>,
}

impl Auditor for NoneStarves {
    const RULE: Rule = Rule {
        name: "none_starves",
        invariant: "successive sweeps reach every unsettled session in turn",
        why: "If no sweep ever lists a session, its money stays reserved for good.",
        source: "src/core/spec/netting.md, Orphans",
        liveness: false,
    };

    fn went_back(&mut self, _tracker: &MoneyTracker, _store: &LedgerState) {
        self.passed.clear();
    }

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let (Request::ListUnsettled { limit, takes_turn: true }, Answer::Unsettled(listed)) =
            (transaction.request, transaction.answer)
        else {
            return Ok(());
        };
        let unsettled = || tracker.sessions().filter(|(_, held)| held.phase != Phase::Settled);
        let many = unsettled().count() as u64;
        let mut passed = BTreeMap::new();
        for (session, _) in unsettled().filter(|(id, _)| listed.iter().all(|one| one.session != **id)) {
            let before = self.passed.get(session).copied().unwrap_or_default();
            let room = before.room + u64::from(*limit).max(1);
            let now = Passed { looks: before.looks + 1, room, most: before.most.max(many) };
            if now.room >= now.most {
                return Err(Broken::new(
                    asker(tracker, transaction),
                    format!("{session} was passed over {} times in a row", now.looks),
                    format!("at most {} were unsettled, and those lists had room for {room}", now.most),
                ));
            }
            passed.insert(session.clone(), now);
        }
        self.passed = passed;
        Ok(())
    }
}
