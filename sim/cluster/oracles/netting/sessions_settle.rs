//! Every session is eventually settled: by its writer or a later boot of that node, by the node that opens the next one of its scope,
//! or by a sweep.
//!
//! A session whose journal was altered is set aside. If sweeps only report, a session waits while both of those nodes are down, and so
//! does one that its writer could not close because the request to open it arrived later: it is empty.

use firedrill_core::netting::store::Phase;
use firedrill_core::netting::store::memory::LedgerState;

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict};
use super::tracker::is_chained;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct SessionsSettle;

impl Auditor for SessionsSettle {
    const RULE: Rule = Rule {
        name: "sessions_settle",
        invariant: "every session is eventually settled, by its writer or by a sweep, unless its journal was altered; and \
                    issued currency is eventually credited",
        why: "Movements reach the ledger only when their session is settled, and only then are reservations released.",
        source: "src/core/spec/netting.md, Orphans",
        liveness: true,
    };

    fn at_end(&mut self, tracker: &MoneyTracker, world: &World, store: &LedgerState) -> Verdict {
        settled(tracker, world, store)
    }
}

/// Whether every session that has to be settled is.
pub(super) fn settled(tracker: &MoneyTracker, world: &World, store: &LedgerState) -> Verdict {
    let swept = world.is_swept();
    for (session, held) in tracker.sessions() {
        let Some(now) = store.sessions.get(session).filter(|one| one.phase != Phase::Settled) else {
            continue;
        };
        let lives = [held.writer, held.heir]
            .into_iter()
            .flatten()
            .any(|(host, boot)| world.host(host).running().is_some_and(|running| running.boot == boot));
        let has_restarted = held.writer.is_some_and(|(host, boot)| {
            let host = world.host(host);
            host.facts.id == now.node && host.running().is_some_and(|running| running.boot != boot)
        });
        if (swept || has_restarted || lives && !held.is_late) && is_chained(store.entries_of(session)) {
            let who = held.writer.map_or("somebody", |(host, _)| world.name(host));
            return Err(Broken::new(
                vec![who.to_owned()],
                format!("{session}, opened by {who}, is {}", now.phase),
                format!("every session has to be settled by now; it accepted {}", held.taken.len()),
            ));
        }
    }
    Ok(())
}
