//! No target is dialled in a loop: between two dials of one target lies at least the shortest back-off, except for the
//! dial after a suspicion timeout of silence. Otherwise a peer that refuses would be dialled as fast as packets
//! travel.
//!
//! Visible only on the full wire. Dials are counted once per second, by target.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::limits::{DIAL_BACKOFF_MIN, DIAL_JITTER_PERCENT};
use firedrill_core::time::{Instant, micros};

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// How often dials are counted.
const EVERY: Duration = Duration::from_secs(1);
/// Dials that no pause precedes: a target's first, and one under way when the count before was taken.
const FREE: u64 = 2;

/// What was counted last at one host, on its own clock.
#[derive(Debug, Clone, Default)]
struct Count {
    at: Instant,
    dials: BTreeMap<SocketAddr, u64>,
}

/// Counts the dials of every host.
#[derive(Debug)]
pub(crate) struct DialsPaced {
    hosts: Vec<Count>,
}

impl DialsPaced {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Count::default(); world.hosts().len()] }
    }
}

impl Oracle for DialsPaced {
    const RULE: Rule = Rule {
        name: "dials_paced",
        invariant: "a node pauses between two dials of one target",
        why: "A refusal comes back at once. Without a pause, the next dial would follow at once as well, and all \
         peers would dial a restarting node as fast as they can.",
        source: "src/core/spec/gossip.md, Connection policy; Limits (dial back-off)",
        liveness: false,
    };
    const WHEN: When = When::Connections;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let now = sight.look.now.instant;
        let count = &mut self.hosts[sight.look.host.0];
        if sight.changed.boot {
            *count = Count { at: now, ..Count::default() };
        }
        let elapsed = now.since(count.at);
        if elapsed < EVERY {
            return Ok(());
        }
        let Some(connections) = sight.look.connections else { return Ok(()) };
        let pauses = |pause: Duration| micros(elapsed) / micros(pause).max(1);
        let shortest = DIAL_BACKOFF_MIN * u32::try_from(DIAL_JITTER_PERCENT.0).unwrap_or(0) / 100;
        let due = pauses(shortest) + pauses(sight.host().facts.timing.suspicion) + FREE;
        let before = std::mem::take(&mut count.dials);
        let mut looped = None;
        connections.dials(&mut |addr, dials| {
            // Less than before: it was given up and is a target again.
            let since = before.get(&addr).copied().filter(|before| *before <= dials).unwrap_or(0);
            if dials - since > due {
                looped = Some((addr, dials - since));
            }
            count.dials.insert(addr, dials);
        });
        count.at = now;
        let Some((addr, dials)) = looped else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!("{} dialled {addr} {dials} times within {}", sight.name(), span(elapsed)),
            format!("with a pause of at least {} there is time for {due}", span(shortest)),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::Bench;

    #[test]
    fn a_dial_loop_fires_and_a_back_off_does_not() {
        let run = |a_second: u64| {
            let mut bench = Bench::new(&["a"]);
            let addr = std::net::SocketAddr::from(([192, 168, 0, 9], 7946));
            (1..5).find_map(|second| {
                bench.wires.dials.insert(addr, second * a_second);
                bench.wake(0, second * 1000).err().map(|broken| broken.oracle)
            })
        };
        // A pause of 40 ms fits 25 times, and two more are free.
        assert_eq!((run(27), run(28)), (None, Some("dials_paced")));
    }
}
