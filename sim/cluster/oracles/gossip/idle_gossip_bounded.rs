//! An idle member of a large cluster sends little: a few pushes in a round, each with its own record and its inventory.
//!
//! Judged by the bytes that the engine carries, and by what the harness did: a node that finds news in every round for ever is
//! found out. Clusters that issue or net have more to say, and are not judged.

use std::time::Duration;

use firedrill_core::io::Command;
use firedrill_core::limits::WHOLE_MAX;
use firedrill_core::time::Instant;

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule};
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Rounds over which the bytes are averaged.
const ROUNDS: u32 = 20;
/// Pushes in a round, on average: one asks, one goes to a place where nobody is seen, and about one answers. Over so many rounds
/// chance adds more than two once in 10⁹ times.
const PUSHES: u64 = 5;
/// Of a push: head, MAC and own record, without facts.
const PUSH_BYTES: u64 = 450;
/// Of the inventory, for each member: 8 bytes in base64.
const MEMBER_BYTES: u64 = 11;
/// Rounds until the last news has reached everybody, and earlier boots are folded.
const SETTLED: u32 = 360;

/// What a host has sent lately.
#[derive(Debug, Clone, Copy, Default)]
struct Sent {
    since: Instant,
    bytes: u64,
}

/// Adds up what each host sends.
#[derive(Debug)]
pub(crate) struct IdleGossipBounded {
    hosts: Vec<Sent>,
    /// When anybody last counted.
    counted_at: Instant,
}

impl IdleGossipBounded {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Sent::default(); world.hosts().len()], counted_at: Instant::ZERO }
    }
}

impl Oracle for IdleGossipBounded {
    const RULE: Rule = Rule {
        name: "idle_gossip_bounded",
        invariant: "an idle member of a large cluster sends at most 5 times its record and inventory in a round",
        why: "Gossip that grows with the square of the cluster costs a core and megabytes a second at 64 nodes, with \
         nothing to say.",
        source: "src/core/spec/gossip.md, Large clusters",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        if sight.world.is_large() { self.check(sight) } else { Ok(()) }
    }
}

impl IdleGossipBounded {
    #[inline(never)]
    fn check<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let (world, look) = (sight.world, sight.look);
        if let Cause::Command(Command::Increment { .. }) = look.cause {
            self.counted_at = look.at;
        }
        let sent = &mut self.hosts[look.host.0];
        sent.bytes += look.bytes_sent;
        let round = sight.host().true_time_min(sight.host().facts.timing.push);
        let lasted = look.at.since(sent.since);
        if lasted < round * ROUNDS {
            return Ok(());
        }
        let Sent { since, bytes } = std::mem::replace(sent, Sent { since: look.at, bytes: 0 });
        let Some(stirred) = world.quiet_since() else { return Ok(()) };
        let idle = stirred.max(self.counted_at).after(round * SETTLED);
        // Strangers count as hosts, and not as members.
        let is_small = look.node.document().members.len() <= WHOLE_MAX;
        if since < idle || is_small || look.node.issuance().is_some() || world.nets() {
            return Ok(());
        }
        let most = most_bytes(look.node, lasted, round);
        if bytes <= most {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} sent {bytes} bytes in {}, with nothing to say", sight.name(), span(lasted)),
            format!("at most {most} bytes are due in that time"),
        ))
    }
}

/// What this node may send in such a time.
fn most_bytes<S: Subject>(node: &S, lasted: Duration, round: Duration) -> u64 {
    let members = &node.document().members;
    let facts = members.get(node.id()).into_iter().flat_map(|record| record.facts.iter());
    let facts: usize = facts.map(|(name, value)| name.len() + value.len() + "\"\":\"\",".len()).sum();
    let push = PUSH_BYTES + facts as u64 + MEMBER_BYTES * members.len() as u64;
    let rounds = lasted.as_micros().div_ceil(round.as_micros().max(1));
    push * PUSHES * u64::try_from(rounds).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use firedrill_core::wire::message::RecordStatus;

    use crate::oracles::testing::Bench;

    #[test]
    fn whole_documents_for_everybody_fire_once_the_cluster_is_idle() {
        let names = ["a", "b", "c", "d", "e", "f", "g", "h", "i"];
        for (bytes, counts, fires) in [(800, false, false), (3_000, false, true), (3_000, true, false)] {
            let mut bench = Bench::new(&names);
            bench.turn_off_all(&["late_round", "dead_leaves_view", "silence_alone"]);
            names.iter().for_each(|name| bench.nodes[0].set_record(name, 1_000, RecordStatus::Alive));
            let told = (1..1_000).find_map(|round| {
                if counts {
                    bench.increment(1, round * 500, "c", 1).unwrap();
                }
                bench.sent = (1, bytes);
                let told = bench.wake(0, round * 500).err();
                bench.sent = (0, 0);
                told
            });
            assert_eq!(
                told.map(|told| told.oracle),
                fires.then_some("idle_gossip_bounded"),
                "{bytes} {counts}"
            );
        }
    }
}
