//! No session gets movements for longer than the configured age.

use std::collections::BTreeMap;

use firedrill_core::netting::machine::AskId;
use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::Request;
use firedrill_core::time::Instant;

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict};
use crate::engine::{Cause, Step};
use crate::oracles::rule::Rule;
use crate::scenario::model::HostIx;
use crate::truth::broken::{Broken, span};
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct SessionsRotate {
    /// Requests to open a session that have no answer.
    asked: BTreeMap<(HostIx, AskId), SessionId>,
    /// When the last of them was answered, by the clock of the node that asked.
    opened: BTreeMap<(HostIx, SessionId), Instant>,
}

impl Auditor for SessionsRotate {
    const RULE: Rule = Rule {
        name: "sessions_rotate",
        invariant: "a node hands movements to a session for no longer than epoch_max_age_ms after it was opened",
        why: "The sweep's bound relies on this: a session that a live node fills for longer is taken for an orphan.",
        source: "src/core/spec/netting.md, Orphans",
        liveness: false,
    };

    fn stepped(&mut self, _tracker: &MoneyTracker, world: &World, step: &Step<'_>) -> Verdict {
        let Some(most) = world.epoch_max_age(step.host) else { return Ok(()) };
        let now = step.now.instant;
        if let Cause::Answered(ask) = step.cause
            && let Some(session) = self.asked.remove(&(step.host, ask))
        {
            self.opened.insert((step.host, session), now);
        }
        for (ask, request) in step.asks {
            if let Request::Open { session, .. } = request {
                self.asked.insert((step.host, AskId(*ask)), session.clone());
            }
            let Request::Accept { session, .. } = request else { continue };
            let since = self.opened.get(&(step.host, session.clone())).copied().unwrap_or(now);
            if now.since(since) > most {
                return Err(Broken::new(
                    vec![world.name(step.host).to_owned()],
                    format!("{session} is handed movements {} after it was opened", span(now.since(since))),
                    format!("sessions accept movements for {}", span(most)),
                ));
            }
        }
        Ok(())
    }

    fn down(&mut self, host: HostIx) {
        self.asked.retain(|(of, _), _| *of != host);
        self.opened.retain(|(of, _), _| *of != host);
    }
}
