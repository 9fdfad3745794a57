//! A new list is in force on a node once everything that it had requested before is answered, or given up.

use std::collections::BTreeMap;

use firedrill_core::netting::machine::{ANSWER_PATIENCE, AskId, Call, CallId, Reply};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict};
use crate::engine::{Cause, Step};
use crate::oracles::rule::Rule;
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct ListsHold {
    /// Which requests had no answer when a list came.
    before: BTreeMap<(HostIx, CallId), Vec<AskId>>,
}

impl Auditor for ListsHold {
    const RULE: Rule = Rule {
        name: "lists_hold",
        invariant: "a node confirms a new node list exactly when all its earlier store requests have \
                    completed or timed out",
        why: "Operators wait for the confirmation before they rely on the old writer having stopped.",
        source: "src/core/spec/netting.md, List changes",
        liveness: false,
    };

    fn stepped(&mut self, tracker: &MoneyTracker, world: &World, step: &Step<'_>) -> Verdict {
        let Some(writer) = tracker.writer(step.host) else { return Ok(()) };
        if let Cause::Call(id, Call::SetNodes(_)) = step.cause {
            let own: Vec<AskId> = step.asks.iter().map(|(ask, _)| AskId(*ask)).collect();
            let before = writer.asks.keys().filter(|ask| !own.contains(ask)).copied().collect();
            self.before.insert((step.host, id), before);
        }
        for (id, reply) in step.replies {
            let Some(before) = self.before.remove(&(step.host, *id)) else { continue };
            if !matches!(reply, Ok(Reply::NodesSet)) {
                continue;
            }
            let waits = |ask: &&AskId| {
                writer.asks.get(ask).is_some_and(|asked| step.now.instant < asked.after(ANSWER_PATIENCE))
            };
            if let Some(ask) = before.iter().find(waits) {
                return Err(Broken::new(
                    vec![world.name(step.host).to_owned()],
                    format!("{} confirms a list of nodes", world.name(step.host)),
                    format!("its earlier request {} is neither answered nor given up", ask.0),
                ));
            }
        }
        Ok(())
    }

    fn down(&mut self, host: HostIx) {
        self.before.retain(|(of, _), _| *of != host);
    }
}
