//! A key names one movement of its scope for ever, and always gets the same answer.

use std::collections::BTreeMap;

use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::{Key, Scope, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Outcome, Reason, Verdict};

use super::MoneyTracker;
use super::auditor::{Auditor, asker};
use super::tracker::decided;
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

/// How a key was answered first.
#[derive(Debug, Clone, PartialEq, Eq)]
enum First {
    Accepted(SessionId, u64, Option<Outcome>),
    Rejected(Reason),
}

#[derive(Debug, Default)]
pub(super) struct KeysKept {
    known: BTreeMap<(Scope, Key), (Movement, First)>,
}

impl KeysKept {
    /// Whether what the store holds under a key is no longer what it took.
    fn is_altered(&self, transaction: &Transaction<'_>, scope: &Scope, movement: &Movement) -> bool {
        let place = (scope.clone(), movement.key().clone());
        let Some((known, First::Accepted(session, seq, _))) = self.known.get(&place) else { return false };
        transaction.store.entries.get(&(session.clone(), *seq)).is_some_and(|entry| entry.movement != *known)
    }

    /// What is wrong with a verdict, after what the key was answered before.
    fn judge(
        &mut self,
        scope: &Scope,
        movement: &Movement,
        verdict: &Verdict,
    ) -> Result<(), (String, String)> {
        let place = (scope.clone(), movement.key().clone());
        let key = movement.key();
        let first = match verdict {
            Verdict::Closed | Verdict::Pending | Verdict::Altered(_) => return Ok(()),
            Verdict::Conflict => {
                return match self.known.get(&place) {
                    Some((known, _)) if known != movement => Ok(()),
                    Some(_) => Err((
                        format!("{key} of {scope} is a conflict"),
                        "it names this very movement".to_owned(),
                    )),
                    None => {
                        Err((format!("{key} of {scope} is a conflict"), "it named nothing before".to_owned()))
                    }
                };
            }
            Verdict::Accepted { session, seq, outcome } => First::Accepted(session.clone(), *seq, *outcome),
            Verdict::Rejected(reason) => First::Rejected(*reason),
        };
        let Some((known, before)) = self.known.get_mut(&place) else {
            self.known.insert(place, (movement.clone(), first));
            return Ok(());
        };
        if known != movement {
            return Err((
                format!("{key} of {scope} with other legs is answered as {first:?}"),
                "it names another movement: that is a conflict".to_owned(),
            ));
        }
        let alike = match (&*before, &first) {
            (First::Accepted(session, seq, outcome), First::Accepted(now, at, decided)) => {
                session == now && seq == at && (outcome.is_none() || outcome == decided)
            }
            (before, first) => before == first,
        };
        if !alike {
            return Err((
                format!("{key} of {scope} is answered as {first:?}"),
                format!("it was answered as {before:?} before"),
            ));
        }
        *before = first;
        Ok(())
    }
}

impl Auditor for KeysKept {
    const RULE: Rule = Rule {
        name: "keys_kept",
        invariant: "within a scope, a repeated key gets the same answer from any node and session, or a \
                    conflict if its legs differ",
        why: "A caller that got no answer asks again with the same key. If that counts as another movement, every \
         lost answer pays twice; if the key accepts other legs, a caller's bug moves money unnoticed.",
        source: "src/core/spec/netting.md, Session",
        liveness: false,
    };

    fn went_back(&mut self, _tracker: &MoneyTracker, store: &LedgerState) {
        self.known.retain(|place, _| store.keys.contains_key(place));
        for (_, first) in self.known.values_mut() {
            if let First::Accepted(session, seq, outcome) = first {
                let entry = store.entries.get(&(session.clone(), *seq));
                *outcome = entry.and_then(|entry| entry.outcome);
            }
        }
    }

    fn transacted(
        &mut self,
        tracker: &MoneyTracker,
        transaction: &Transaction<'_>,
    ) -> super::auditor::Verdict {
        let Some((session, decided)) = decided(transaction) else { return Ok(()) };
        let Some(held) = tracker.session(session) else { return Ok(()) };
        for (movement, verdict) in decided {
            if self.is_altered(transaction, &held.scope, movement) {
                continue;
            }
            self.judge(&held.scope, movement, verdict).map_err(|(fact, contradiction)| {
                Broken::new(asker(tracker, transaction), fact, contradiction)
            })?;
        }
        Ok(())
    }
}
