//! A node opens sessions and hands in movements for the scopes that its list assigns to it, and for no others.

use firedrill_core::netting::names::Scope;
use firedrill_core::netting::store::Request;

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict};
use crate::engine::Step;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct OwnerWrites;

impl Auditor for OwnerWrites {
    const RULE: Rule = Rule {
        name: "owner_writes",
        invariant: "a node opens sessions and submits movements only for the scopes that it owns by its list",
        why: "Two nodes that write one scope defeat the purpose of placement: sessions close each other, and callers \
         are sent in circles.",
        source: "src/core/spec/netting.md, Placement",
        liveness: false,
    };

    fn stepped(&mut self, tracker: &MoneyTracker, world: &World, step: &Step<'_>) -> Verdict {
        let Some(list) = tracker.writer(step.host).and_then(|writer| writer.list.as_ref()) else {
            return Ok(());
        };
        for (_, request) in step.asks {
            let scope: Option<&Scope> = if let Request::Open { scope, .. } = request {
                Some(scope)
            } else if let Request::Accept { session, .. } = request {
                tracker.session(session).map(|held| &held.scope)
            } else {
                None
            };
            let Some(scope) = scope else { continue };
            let owner = list.owner_of(scope);
            if owner != step.node.id() {
                return Err(Broken::new(
                    vec![world.name(step.host).to_owned(), owner.to_string()],
                    format!("{} asks to {} for {scope}", world.name(step.host), request.name()),
                    format!("its list assigns that scope to {owner}"),
                ));
            }
        }
        Ok(())
    }
}
