//! What a client is told about a movement is what the store has durably decided by then.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, CallId, Reply};
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::{Key, Scope, SessionId};
use firedrill_core::netting::store::Verdict;

use super::MoneyTracker;
use super::auditor::Auditor;
use super::tracker::decided;
use crate::engine::{Cause, Step, Transaction};
use crate::oracles::rule::Rule;
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct ToldAsStored {
    /// What the store has, by place.
    accepted: BTreeMap<(SessionId, u64), Key>,
    rejected: BTreeSet<(Scope, Key)>,
    conflicts: BTreeSet<(Scope, Key)>,
    calls: BTreeMap<(HostIx, CallId), (Scope, Movement)>,
}

impl Auditor for ToldAsStored {
    const RULE: Rule = Rule {
        name: "told_as_stored",
        invariant: "a movement is reported as accepted, rejected or in conflict only after the store has durably decided so",
        why: "Callers act on the answer. If a movement is reported as accepted without the store, the caller ships \
         goods that nobody pays; if reported as rejected, it pays again.",
        source: "src/core/spec/netting.md, Session",
        liveness: false,
    };

    fn transacted(
        &mut self,
        tracker: &MoneyTracker,
        transaction: &Transaction<'_>,
    ) -> super::auditor::Verdict {
        let Some((session, decided)) = decided(transaction) else { return Ok(()) };
        let Some(held) = tracker.session(session) else { return Ok(()) };
        for (movement, verdict) in decided {
            let place = (held.scope.clone(), movement.key().clone());
            match verdict {
                Verdict::Accepted { session, seq, .. } => {
                    self.accepted.insert((session.clone(), *seq), place.1);
                }
                Verdict::Rejected(_) => {
                    self.rejected.insert(place);
                }
                Verdict::Conflict => {
                    self.conflicts.insert(place);
                }
                Verdict::Closed | Verdict::Pending | Verdict::Altered(_) => {}
            }
        }
        Ok(())
    }

    fn stepped(
        &mut self,
        _tracker: &MoneyTracker,
        world: &World,
        step: &Step<'_>,
    ) -> super::auditor::Verdict {
        if let Cause::Call(id, Call::Record(scope, movement)) = step.cause {
            self.calls.insert((step.host, id), (scope.clone(), movement.clone()));
        }
        for (id, reply) in step.replies {
            let Some((scope, movement)) = self.calls.remove(&(step.host, *id)) else { continue };
            let place = (scope.clone(), movement.key().clone());
            let (told, true_of) = match reply {
                Ok(Reply::Recorded { session, seq, .. }) => {
                    ("accepted", self.accepted.get(&(session.clone(), *seq)) == Some(movement.key()))
                }
                Err(NettingError::InsufficientFunds { .. }) => ("rejected", self.rejected.contains(&place)),
                Err(NettingError::Conflict(_)) => ("in conflict", self.conflicts.contains(&place)),
                Ok(_) | Err(_) => continue,
            };
            if !true_of {
                return Err(Broken::new(
                    vec![world.name(step.host).to_owned()],
                    format!("{} reports that {} of {scope} is {told}", world.name(step.host), movement.key()),
                    "the store has made no such decision".to_owned(),
                ));
            }
        }
        Ok(())
    }

    fn down(&mut self, host: HostIx) {
        self.calls.retain(|(of, _), _| *of != host);
    }
}
