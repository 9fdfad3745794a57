//! Nothing is posted from a session whose journal does not match its chain.

use std::collections::BTreeSet;

use firedrill_core::netting::movement::Link;
use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::{Answer, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::{is_chained, posting};
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct ChainHeeded {
    /// Sessions that somebody read while their journal was sound, and how it ended.
    sound: BTreeSet<(SessionId, Link)>,
}

impl Auditor for ChainHeeded {
    const RULE: Rule = Rule {
        name: "chain_heeded",
        invariant: "nothing is posted from a journal whose hash chain was not verified",
        why: "Anyone who alters a journal moves money. So the chain has to be checked before anything is posted.",
        source: "src/core/spec/netting.md, Session",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        if let (Request::Journal { session }, Answer::Journal(journal)) =
            (transaction.request, transaction.answer)
        {
            let whole = tracker.session(session).is_none_or(|held| held.taken.len() == journal.entries.len());
            if whole && is_chained(&journal.entries) {
                self.sound.insert((session.clone(), journal.head));
            }
        }
        let Some((id, Some(session), _)) = posting(transaction) else { return Ok(()) };
        let head = transaction.store.sessions.get(session).map(|session| session.head);
        if head.is_some_and(|head| self.sound.contains(&(session.clone(), head))) {
            return Ok(());
        }
        Err(Broken::new(
            asker(tracker, transaction),
            format!("posting {id} is made"),
            format!("whenever the journal of {session} was read, it did not match its chain"),
        ))
    }
}
