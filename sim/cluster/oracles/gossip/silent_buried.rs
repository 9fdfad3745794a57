//! A node records a member as left if it has not heard it for a tombstone window: every record is refreshed or ends.
//!
//! The round does this. A node that handles an input has run the round that was due, so at any step the last round is
//! at most 1.2 P ago.

use std::time::Duration;

use firedrill_core::time::Instant;
use firedrill_core::wire::message::RecordStatus;

use super::late_round::longest_interval;
use crate::oracles::rule::{Oracle, Rule};
use crate::scenario::model::HostIx;
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Keeps the earliest moment, on each host's own clock, at which a record could be overdue.
#[derive(Debug)]
pub(crate) struct SilentBuried {
    due: Vec<Instant>,
}

impl SilentBuried {
    pub(crate) fn new(world: &World) -> Self {
        Self { due: vec![Instant::ZERO; world.hosts().len()] }
    }
}

impl Oracle for SilentBuried {
    const RULE: Rule = Rule {
        name: "silent_buried",
        invariant: "a member not heard for a tombstone window is recorded as left by the next round",
        why: "A member that lost power never sends a leave. Unless its silence is eventually recorded, its record \
         stays for good, and nodes push to it for good.",
        source: "src/core/spec/gossip.md, Liveness (the exit of a member that no leave comes for); What counts as heard",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let is_due = sight.changed.boot
            || !sight.records().is_empty()
            || sight.look.now.instant > self.due[sight.look.host.0];
        if is_due { self.check(sight) } else { Ok(()) }
    }

    fn down(&mut self, _world: &World, _host: HostIx) {
        self.due.fill(Instant::ZERO);
    }
}

impl SilentBuried {
    #[inline(never)]
    fn check<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let now = sight.look.now.instant;
        if sight.look.node.has_departed() {
            return Ok(());
        }
        let timing = &sight.host().facts.timing;
        let (world, is_large) = (sight.world, sight.world.is_large());
        let news = if is_large { world.news_delay() } else { Duration::ZERO };
        let patience = timing.tombstone.saturating_add(longest_interval(timing.push)).saturating_add(news);
        let told = sight.told();
        let own = sight.host().peer;
        let mut due = Instant::FAR_FUTURE;
        for (position, pair) in told.pairs.iter().enumerate() {
            // Members of a large cluster hear of each other through others, so only the dead are silent.
            if is_large {
                let Some((dead, _)) = world.dead_since(PeerIx(position)) else { continue };
                // Others may pass on a later push of the dead when they are heard again.
                let again = [world.healed_at(), world.stale_at(), sight.host().resumed_at];
                let dead = again.into_iter().flatten().fold(dead, Ord::max);
                if sight.look.at < dead.after(patience) {
                    due = due.min(now.after(longest_interval(timing.push)));
                    continue;
                }
            }
            let alive = pair.record.is_some_and(|record| record.status == RecordStatus::Alive);
            let moments =
                [pair.heard, pair.adopted, told.late].into_iter().flatten().map(|moment| moment.own);
            let Some(since) = moments.max().filter(|_| alive && PeerIx(position) != own) else { continue };
            let buried_by = since.after(patience);
            if now > buried_by {
                let id = sight.world.id(PeerIx(position));
                return Err(Broken::new(
                    vec![sight.name(), id.to_string()],
                    format!(
                        "{} has heard nothing of {id} for {} of its own clock",
                        sight.name(),
                        span(now.since(since))
                    ),
                    format!(
                        "it still records {id} as alive, {} after a tombstone window at the latest",
                        span(patience)
                    ),
                ));
            }
            due = due.min(buried_by);
        }
        self.due[sight.look.host.0] = due;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::Bench;

    #[test]
    fn a_record_nobody_refreshes_fires_unless_it_is_a_tombstone() {
        for status in [RecordStatus::Alive, RecordStatus::Left] {
            let mut bench = Bench::new(&["a", "b"]);
            bench.nodes[0].set_record("b", 7, status);
            let found = (1..30).find_map(|second| bench.wake(0, second * 1000).err());
            assert_eq!(
                found.map(|broken| broken.oracle),
                (status == RecordStatus::Alive).then_some("silent_buried")
            );
        }
    }

    #[test]
    fn in_a_large_cluster_the_wait_begins_when_a_member_dies() {
        let mut bench = Bench::new(&["a", "b", "c", "d", "e", "f", "g", "h", "i"]);
        bench.nodes[0].set_record("b", 1001, RecordStatus::Alive);
        bench.wake(0, 10).unwrap();
        bench.kill(1, 20);
        let found = (1..300).find_map(|second| bench.wake(0, second * 1000).err());
        assert_eq!(found.map(|broken| broken.oracle), Some("silent_buried"));
    }
}
