//! Movements that a closed session did not accept are recorded in the next one; a caller is told only if it met closed
//! ones repeatedly.

use std::collections::BTreeMap;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, CallId, TRIES_MAX};
use firedrill_core::netting::names::{Key, Scope, SessionId};
use firedrill_core::netting::store::{Answer, Request, Verdict};

use super::MoneyTracker;
use super::auditor::Auditor;
use crate::engine::{Cause, Step, Transaction};
use crate::oracles::rule::Rule;
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct Rerecorded {
    /// How many closed sessions each movement met.
    met: BTreeMap<(Scope, Key), u8>,
    calls: BTreeMap<(HostIx, CallId), (Scope, Key)>,
    /// Of which scope each session is, or was before the store lost it.
    scopes: BTreeMap<SessionId, Scope>,
}

impl Auditor for Rerecorded {
    const RULE: Rule = Rule {
        name: "rerecorded",
        invariant: "a caller is told that the session is closed only if its movement met several closed ones in a row",
        why: "A sweep may close the session of a live writer. That is a matter between these two: otherwise the \
         caller would have to ask again, without knowing how often.",
        source: "src/core/spec/netting.md, Session",
        liveness: false,
    };

    fn transacted(
        &mut self,
        _tracker: &MoneyTracker,
        transaction: &Transaction<'_>,
    ) -> super::auditor::Verdict {
        if let Request::Open { session, scope, .. } = transaction.request {
            self.scopes.insert(session.clone(), scope.clone());
        }
        let Request::Accept { session, movements } = transaction.request else { return Ok(()) };
        let Some(scope) = self.scopes.get(session) else { return Ok(()) };
        for (ix, movement) in movements.iter().enumerate() {
            let was_closed = if let Answer::Verdicts(verdicts) = transaction.answer {
                verdicts.get(ix) == Some(&Verdict::Closed)
            } else {
                // The store may have lost the session.
                *transaction.answer == Answer::UnknownSession
            };
            if was_closed {
                let met = self.met.entry((scope.clone(), movement.key().clone())).or_default();
                *met = met.saturating_add(1);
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
            self.calls.insert((step.host, id), (scope.clone(), movement.key().clone()));
        }
        for (id, reply) in step.replies {
            let Some(place) = self.calls.remove(&(step.host, *id)) else { continue };
            let Err(NettingError::Settled(session)) = reply else { continue };
            let met = self.met.get(&place).copied().unwrap_or_default();
            if met <= TRIES_MAX {
                let (scope, key) = place;
                let name = world.name(step.host);
                return Err(Broken::new(
                    vec![name.to_owned()],
                    format!("{name} refuses {key} of {scope} because {session} is closed"),
                    format!(
                        "it met {met} closed sessions, and is recorded in the next one {TRIES_MAX} times"
                    ),
                ));
            }
        }
        Ok(())
    }

    fn down(&mut self, host: HostIx) {
        self.calls.retain(|(of, _), _| *of != host);
    }
}
