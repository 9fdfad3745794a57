//! Every posting is made once, and none after its session is settled.

use std::collections::BTreeSet;

use firedrill_core::netting::store::Phase;
use firedrill_core::netting::store::memory::LedgerState;

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::posting;
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct PostedOnce {
    made: BTreeSet<String>,
}

impl Auditor for PostedOnce {
    const RULE: Rule = Rule {
        name: "posted_once",
        invariant: "settlement is idempotent: each posting is made once, and none after its session is \
                    settled",
        why: "A settle is repeated after every crash and by every sweep. If that posted again, a crash would pay \
         twice.",
        source: "src/core/spec/netting.md, Settle",
        liveness: false,
    };

    fn went_back(&mut self, _tracker: &MoneyTracker, store: &LedgerState) {
        self.made.retain(|id| store.postings.contains_key(id));
    }

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let Some((id, session, _)) = posting(transaction) else { return Ok(()) };
        let settled =
            session.filter(|id| tracker.session(id).is_some_and(|held| held.phase == Phase::Settled));
        if let Some(session) = settled {
            return Err(Broken::new(
                asker(tracker, transaction),
                format!("posting {id} is made"),
                format!("{session} was settled before"),
            ));
        }
        if !self.made.insert(id.clone()) {
            return Err(Broken::new(
                asker(tracker, transaction),
                format!("posting {id} is made"),
                "it was in the ledger already".to_owned(),
            ));
        }
        Ok(())
    }
}
