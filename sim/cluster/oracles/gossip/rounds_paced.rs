//! Rounds keep their pace: at most three pushes per interval apart from nudges, and never in lockstep. A node that has
//! somebody to push to also leaves out no round, and pushes an increment within the nudge floor.

use firedrill_core::facts::Facts;
use firedrill_core::io::{Command, Event};
use firedrill_core::time::Instant;

use super::late_round::longest_interval;
use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, clock, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Pushes outside the nudge that one interval may see: two rounds at the shortest jitter, one refutation.
const PUSHES_MAX: usize = 3;
/// One more if there is an issuance: a node with something to say before its first round pushes first.
const PUSHES_MAX_ISSUANCE: usize = PUSHES_MAX + 1;
/// This many equal intervals in a row are no coincidence: with the fewest possible values (five, for 10 ms read in
/// whole milliseconds) their probability is below 10⁻¹⁰.
const EQUAL_INTERVALS: u32 = 16;

/// Per host, on its own clock.
#[derive(Debug, Clone, Default)]
struct Pace {
    pushes_sent: u64,
    nudged_at: Option<Instant>,
    /// Its own facts at its last push. A whole node with netting changes them, which nudges it too.
    facts: Option<Facts>,
    /// Pushes outside the nudge, the latest first.
    pushes: [Option<Instant>; PUSHES_MAX_ISSUANCE],
    interval_us: u64,
    equal: u32,
    /// Whether it has a member in view that it can push to.
    has_listener: bool,
    /// When the next push is due at the latest, while it has one.
    due: Option<Instant>,
}

/// Counts the pushes that no increment explains.
#[derive(Debug)]
pub(crate) struct RoundsPaced {
    hosts: Vec<Pace>,
}

impl RoundsPaced {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Pace::default(); world.hosts().len()] }
    }
}

impl Oracle for RoundsPaced {
    const RULE: Rule = Rule {
        name: "rounds_paced",
        invariant: "a node misses no push, jitters its rounds, and pushes at most three times per interval \
                    unless an increment or a new fact triggers it",
        why: "Every push carries the whole document to everybody. Without a limit a busy node floods its peers, and \
         without jitter nodes that started together send together for ever.",
        source: "src/core/spec/gossip.md, Bounds after a heal (steady state); Limits (push jitter)",
        liveness: false,
    };
    const WHEN: When = When::Active;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let pace = &mut self.hosts[sight.look.host.0];
        if sight.changed.boot {
            *pace = Pace::default();
        }
        pace.check_due(sight)?;

        let now = sight.look.now.instant;
        if let Cause::Command(Command::Increment { .. }) = sight.look.cause {
            pace.nudged_at = Some(now);
        }
        let sent = sight.look.node.metrics().pushes_sent;
        if sent == pace.pushes_sent {
            return Ok(());
        }
        pace.pushes_sent = sent;
        if sight.host().facts.netting.is_some() {
            let node = sight.look.node;
            let facts = node.document().members.get(node.id()).map(|record| &record.facts);
            if pace.facts.as_ref() != facts {
                pace.facts = facts.cloned();
                pace.nudged_at = Some(now);
            }
        }
        let push = sight.host().facts.timing.push;
        // A nudge follows its increment within the interval.
        if pace.nudged_at.is_some_and(|at| now.since(at) <= push) {
            pace.equal = 0;
            return Ok(());
        }
        let most = if sight.look.node.issuance().is_some() { PUSHES_MAX_ISSUANCE } else { PUSHES_MAX };
        if let Some(first) = pace.pushes[most - 1].filter(|first| now.since(*first) < push) {
            return Err(Broken::new(
                vec![sight.name()],
                format!(
                    "{} pushed {} times from {} to {} of its own clock, with no increment to push for",
                    sight.name(),
                    most + 1,
                    clock(first),
                    clock(now)
                ),
                format!("at most {most} pushes are due in one interval of {}", span(push)),
            ));
        }
        pace.note(now, sight.look.events.iter().any(|event| matches!(event, Event::Refuted { .. })));
        if pace.equal < EQUAL_INTERVALS {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!(
                "{} left exactly {} µs between its last {} rounds",
                sight.name(),
                pace.interval_us,
                pace.equal + 1
            ),
            String::from("every interval is drawn again from 80 to 120 % of the push interval"),
        ))
    }
}

impl Pace {
    /// A node that was held up pushes late, so a push is missing only if the node took a step after it was due.
    fn check_due<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let previous = sight.told().previous;
        if let Some(due) = self.due.filter(|due| previous > *due) {
            return Err(Broken::new(
                vec![sight.name()],
                format!("a push of {} was due by {} of its own clock", sight.name(), clock(due)),
                format!("it ran at {} without having pushed", clock(previous)),
            ));
        }

        let node = sight.look.node;
        let document = node.document();
        if sight.changed.news {
            let addr = |id| document.members.get(id).and_then(|record| record.addr.socket());
            // A node that does not fold stops pushing when its document outgrows the frame.
            self.has_listener = document.folds.is_some()
                && !node.has_departed()
                && node.peers_in_view().any(|(id, _)| addr(id).is_some() && addr(id) != addr(node.id()));
        }

        let now = sight.look.now.instant;
        let timing = &sight.host().facts.timing;
        if !self.has_listener {
            self.due = None;
        } else if self.due.is_none() || node.metrics().pushes_sent != self.pushes_sent {
            self.due = Some(now.after(longest_interval(timing.push)));
        } else if let Cause::Command(Command::Increment { counter, .. }) = sight.look.cause
            && document.counters.contains_key(counter)
        {
            self.due = self.due.min(Some(now.after(timing.nudge_floor)));
        }
        Ok(())
    }

    fn note(&mut self, now: Instant, refuted: bool) {
        let interval_us = self.pushes[0].map_or(0, |last| now.as_micros().saturating_sub(last.as_micros()));
        self.equal = if refuted || interval_us != self.interval_us { 0 } else { self.equal + 1 };
        self.interval_us = interval_us;
        self.pushes.rotate_right(1);
        self.pushes[0] = Some(now);
    }
}

#[cfg(test)]
mod tests {
    use firedrill::outcome::Violation;
    use firedrill_core::wire::message::{Addr, Folds};

    use crate::oracles::testing::{Bench, node_id};

    fn push(bench: &mut Bench, at: u64) -> Result<(), Box<Violation>> {
        bench.nodes[0].metrics.pushes_sent += 2;
        bench.wake(0, at)
    }

    #[test]
    fn a_fourth_push_in_an_interval_fires() {
        let mut bench = Bench::new(&["a"]);
        for at in [1000, 1100, 1400] {
            push(&mut bench, at).unwrap();
        }
        assert_eq!(push(&mut bench, 1499).unwrap_err().oracle, "rounds_paced");
        let mut bench = Bench::new(&["a"]);
        for at in [1000, 1100, 1400, 1500] {
            push(&mut bench, at).unwrap();
        }
    }

    #[test]
    fn pushes_for_increments_are_not_rounds() {
        let mut bench = Bench::new(&["a"]);
        for at in [1000, 1100, 1200, 1300, 1400] {
            bench.increment(0, at - 1, "c", 1).unwrap();
            push(&mut bench, at).unwrap();
        }
    }

    #[test]
    fn lockstep_fires_and_jitter_does_not() {
        let mut bench = Bench::new(&["a"]);
        let broken = (1..30).find_map(|round| push(&mut bench, round * 500).err());
        assert!(broken.unwrap().fact.contains("500000 µs"));
        let mut bench = Bench::new(&["a"]);
        for round in 1..60 {
            push(&mut bench, round * 500 + round % 7).unwrap();
        }
    }

    #[test]
    fn a_round_or_a_nudge_that_is_left_out_fires() {
        let silent_until = |at, counts| {
            let mut bench = Bench::new(&["a", "b"]);
            bench.converge();
            let node = &mut bench.nodes[0];
            node.document.folds = Some(Folds::new());
            node.document.members.get_mut(&node_id("b")).unwrap().addr = Addr::new("10.0.0.2:1");
            node.view_version += 1;
            push(&mut bench, 100).unwrap();

            if counts {
                bench.increment(0, 200, "c", 1).unwrap();
            }
            bench.wake(0, at).unwrap();
            push(&mut bench, 900).err().map(|broken| broken.oracle)
        };

        assert_eq!([silent_until(700, false), silent_until(750, false)], [None, Some("rounds_paced")]);
        assert_eq!([silent_until(325, true), silent_until(326, true)], [None, Some("rounds_paced")]);
    }
}
