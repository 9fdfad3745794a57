//! Increments trigger early pushes only at intervals: at most one within the nudge floor, in addition to the rounds.
//! Otherwise a service that counts fast would send its whole document to everybody at every increment.

use firedrill_core::id::Incarnation;
use firedrill_core::time::{Instant, micros};

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, clock, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Pushes within one nudge floor that are too many where it is as long as a round: a nudge and two rounds are due.
const PUSHES_KEPT: usize = 3;

/// Per host, on its own clock.
#[derive(Debug, Clone, Default)]
struct Pace {
    pushes_sent: u64,
    /// The last incarnation that a push introduced.
    introduced: Option<Incarnation>,
    /// Steps that pushed, introductions aside; the latest first.
    pushes: [Option<Instant>; PUSHES_KEPT],
}

/// Checks how close together pushes are.
#[derive(Debug)]
pub(crate) struct NudgesSpaced {
    hosts: Vec<Pace>,
}

impl NudgesSpaced {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Pace::default(); world.hosts().len()] }
    }
}

impl Oracle for NudgesSpaced {
    const RULE: Rule = Rule {
        name: "nudges_spaced",
        invariant: "the extra pushes that increments trigger are rate-limited",
        why: "A service that counts often would push its whole document with every count. With the floor, many \
         increments share one push.",
        source: "src/core/spec/gossip.md, Counters; Limits (nudge floor)",
        liveness: false,
    };
    const WHEN: When = When::Active;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let pace = &mut self.hosts[sight.look.host.0];
        if sight.changed.boot {
            *pace = Pace::default();
        }
        let sent = sight.look.node.metrics().pushes_sent;
        if std::mem::replace(&mut pace.pushes_sent, sent) == sent {
            return Ok(());
        }
        // The first push of an incarnation is no nudge: nobody listens to a boot or a refutation before it.
        let incarnation = Some(sight.look.node.incarnation());
        if std::mem::replace(&mut pace.introduced, incarnation) != incarnation {
            return Ok(());
        }
        let now = sight.look.now.instant;
        let timing = &sight.host().facts.timing;
        let floor = timing.nudge_floor;
        // Rounds are at least 0.8 P apart, so a floor below that sees one of them at the most.
        let due = if micros(floor).saturating_mul(5) < micros(timing.push).saturating_mul(4) { 2 } else { 3 };
        let first = pace.pushes[due - 1];
        pace.pushes = [Some(now), pace.pushes[0], pace.pushes[1]];
        let Some(first) = first.filter(|first| now.since(*first) < floor) else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!(
                "{} pushed {} times from {} to {} of its own clock",
                sight.name(),
                due + 1,
                clock(first),
                clock(now)
            ),
            format!("within {} at most {} rounds and one nudge are due", span(floor), due - 1),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::Bench;

    fn pushes(at: &[u64]) -> Option<&'static str> {
        let mut bench = Bench::new(&["a"]);
        bench.turn_off("rounds_paced");
        at.iter().find_map(|at| {
            bench.nodes[0].metrics.pushes_sent += 2;
            bench.wake(0, *at).err().map(|broken| broken.oracle)
        })
    }

    #[test]
    fn a_second_nudge_within_the_floor_fires() {
        assert_eq!(pushes(&[500, 1000, 1060, 1124]), Some("nudges_spaced"));
        assert_eq!(pushes(&[500, 1000, 1060, 1125]), None);
    }

    #[test]
    fn the_push_that_introduces_a_boot_is_no_nudge() {
        assert_eq!(pushes(&[1000, 1060, 1124]), None);
        assert_eq!(pushes(&[1000, 1030, 1060, 1124]), Some("nudges_spaced"));
    }
}
