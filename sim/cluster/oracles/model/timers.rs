//! Judges the parts of a status that time decides: whether a node has caught up, and whether issuance stands still.
//!
//! All instants are on the node's own monotonic clock.
//!
//! Spec: src/core/spec/gossip.md, Counters.

use std::time::Duration;

use firedrill_core::io::Event;
use firedrill_core::issuance::window::Window;
use firedrill_core::time::Instant;

use super::check::{Check, same};
use super::deadlines::Deadlines;
use crate::engine::Step;
use crate::engine::api::Status;
use crate::truth::world::HostFacts;

/// When things happened in one boot.
#[derive(Debug, Default)]
pub(super) struct Timers {
    booted_at: Option<Instant>,
    last_step_at: Option<Instant>,
    first_peer_at: Option<Instant>,
    tip: Option<Window>,
    tip_rose_at: Option<Instant>,
}

impl Timers {
    pub(super) fn stepped(&mut self, step: &Step<'_>) {
        let now = step.now.instant;
        self.booted_at.get_or_insert(now);
        self.last_step_at = Some(now);

        if step.events.iter().any(|event| matches!(event, Event::MemberUp { .. })) {
            self.first_peer_at.get_or_insert(now);
        }

        let tip = step.node.issuance().and_then(|issuance| issuance.spine().fold().tip);
        if tip > std::mem::replace(&mut self.tip, tip) {
            self.tip_rose_at = Some(now);
        }
    }

    fn age(&self, event: Option<Instant>) -> Duration {
        self.last_step_at.zip(event).map_or(Duration::ZERO, |(now, then)| now.since(then))
    }

    /// A node catches up in three rounds with a peer, or gives up after the suspicion timeout.
    pub(super) fn check_caught_up(&self, facts: &HostFacts, deadlines: &Deadlines, status: &Status) -> Check {
        let uptime = self.age(self.booted_at);
        let timing = facts.timing;
        // With one seed, that seed may be the node itself.
        let expects_peers = facts.seeds.len() > 1;

        if expects_peers && uptime < timing.suspicion && self.age(self.first_peer_at) < timing.push {
            return same("its readiness before it can have caught up", status.is_ready, false);
        }
        if uptime > deadlines.caught_up {
            return same("having caught up, long after its start,", status.core.has_caught_up(), true);
        }
        Ok(())
    }

    pub(super) fn check_standstill(&self, deadlines: &Deadlines, status: &Status) -> Check {
        let Some(issuance) = status.core.issuance() else { return Ok(()) };
        let details = &status.health["components"]["cluster:issuance"]["details"];
        let is_reported = !details["standstill"].is_null();

        // The issuance reports the silence as of its own last input, and has one at least in every pull interval.
        let config = issuance.config();
        let silence = Duration::from_millis(details["silence_ms"].as_u64().unwrap_or_default());
        let most = self.age(self.tip_rose_at.or(self.booted_at));
        let least = most.saturating_sub(config.pull_z.duration() * 2);
        same(
            "the silence of its tip, in milliseconds,",
            silence.as_millis(),
            silence.clamp(least, most).as_millis(),
        )?;

        let is_due = silence > deadlines.standstill;

        // An issuer that is sealing right now has nothing to report. The margin allows for rounding.
        if (is_due && issuance.role_at_last().is_issuer())
            || silence.abs_diff(deadlines.standstill) < Duration::from_millis(1)
        {
            return Ok(());
        }
        same("a standstill of the issuance", is_reported, is_due)
    }
}
