//! Leftovers: the sessions that earlier boots of this node have left unsettled.
//!
//! Their writer is known to be gone, so they are settled whatever their age, and whoever owns their scopes now. A node looks for them
//! when it starts. It looks again as often as it sweeps, because a request of the earlier boot can arrive late, and a store can lose a
//! settlement.
//!
//! Invariant: leftovers never take the last free place among the settlements, so they do not delay the sessions of this boot.
//!
//! Spec: src/core/spec/netting.md, Orphans.

use alloc::collections::VecDeque;

use super::settling::Waiter;
use super::{Asked, Netting, NettingOutput, SETTLES_MAX};
use crate::io::Outbox;
use crate::netting::names::SessionId;
use crate::netting::store::{Answer, Request, Unavailable};
use crate::time::{Duration, Instant};

#[derive(Debug, Clone)]
pub(super) struct Leftovers {
    /// When to look next; none while the store is being asked.
    due_at: Option<Instant>,
    /// Those that were found and wait for a settlement.
    found: VecDeque<SessionId>,
}

impl Leftovers {
    pub(super) const fn new(now: Instant) -> Self {
        Self { due_at: Some(now), found: VecDeque::new() }
    }

    /// When to look next. That waits until all that were found are being settled.
    pub(super) fn next(&self) -> Option<Instant> {
        if self.found.is_empty() { self.due_at } else { None }
    }
}

impl Netting {
    /// Looks for leftovers when that is due, and starts as many settlements as there is room for.
    pub(super) fn finish_leftovers(&mut self, now: Instant, out: &mut Outbox<NettingOutput>) {
        if self.leftovers.next().is_some_and(|due_at| due_at <= now) {
            self.leftovers.due_at = None;
            self.ask(now, Asked::ListingOwn, Request::ListOwn { node: self.me.clone() }, out);
        }

        while self.settling.running() + 1 < SETTLES_MAX
            && let Some(session) = self.leftovers.found.pop_front()
        {
            self.settling.add(session, None, Waiter::Nobody);
            self.run_settles(now, out);
        }
    }

    pub(super) fn listed_own(&mut self, now: Instant, answer: Result<Answer, Unavailable>) {
        let Ok(Answer::Unsettled(listed)) = answer else {
            // The store may be down, or the node may not have verified it yet.
            self.leftovers.due_at = Some(now.after(self.patience.retry));
            return;
        };

        let duties = self.settling.duties();
        let sessions = listed.into_iter().map(|unsettled| unsettled.session);
        let found = sessions.filter(|session| !session.is_of_boot(self.nonce) && !duties.contains(session));

        let due_at = now.after(Duration::from_millis(self.config.sweep.every_ms));
        self.leftovers = Leftovers { due_at: Some(due_at), found: found.collect() };
    }
}
