//! A node that was held up reports it and restarts its silence clocks before it judges anybody: otherwise its own
//! delay looks like the silence of all others.
//!
//! A node handles nothing between two steps, and its next round is due at most 1.2 P after the first of them. A
//! gap of more than S beyond that is a late round.

use firedrill_core::io::Event;
use firedrill_core::limits::PUSH_JITTER_PERCENT;
use firedrill_core::time::{Duration, Instant, micros};

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Keeps the moment, on each host's own clock, up to which no gap can be too long.
#[derive(Debug)]
pub(crate) struct LateRound {
    due: Vec<Instant>,
}

impl LateRound {
    pub(crate) fn new(world: &World) -> Self {
        Self { due: vec![Instant::ZERO; world.hosts().len()] }
    }
}

impl Oracle for LateRound {
    const RULE: Rule = Rule {
        name: "late_round",
        invariant: "a node resets its failure detector exactly when it was itself paused for longer than the \
                    suspicion timeout",
        why: "A node that was held up heard nobody, but the silence was its own, not theirs. Otherwise the whole \
         cluster would look dead to every node that wakes up.",
        source: "src/core/spec/gossip.md, Hearsay hides nobody",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let is_due = sight.changed.news || sight.look.now.instant > self.due[sight.look.host.0];
        if is_due { self.check(sight) } else { Ok(()) }
    }
}

impl LateRound {
    #[inline(never)]
    fn check<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let now = sight.look.now.instant;
        let gap = now.since(sight.told().previous);
        let timing = &sight.host().facts.timing;
        self.due[sight.look.host.0] = now.after(timing.suspicion);
        let said = sight.news().iter().any(|event| matches!(event, Event::RoundLate { .. }));
        if said && gap <= timing.suspicion && !sight.changed.boot {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} reports that it was held up, and restarts its silence clocks", sight.name()),
                format!("it handled an input {} before: dead members would stay in its view", span(gap)),
            ));
        }
        if gap <= timing.suspicion || sight.changed.boot || sight.look.node.has_departed() {
            return Ok(());
        }
        let punctual = longest_interval(timing.push).saturating_add(timing.suspicion);
        if gap <= punctual || said {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} handled nothing for {} of its own clock", sight.name(), span(gap)),
            format!(
                "its round was late by more than the {} of a suspicion timeout, and it did not report it",
                span(timing.suspicion)
            ),
        ))
    }
}

/// The longest a jittered round may be away.
pub(super) fn longest_interval(push: Duration) -> Duration {
    Duration::from_micros((micros(push) / 100).saturating_add(1).saturating_mul(PUSH_JITTER_PERCENT.1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::Bench;

    #[test]
    fn a_long_gap_without_a_word_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.wake(0, 1000).unwrap();
        bench.wake(0, 4100).unwrap();
        assert_eq!(bench.wake(0, 7250).unwrap_err().oracle, "late_round");
        let mut bench = Bench::new(&["a"]);
        bench.wake(0, 1000).unwrap();
        bench.events(0, 9000, &[Event::RoundLate { late_us: 5_000_000 }]).unwrap();
    }

    #[test]
    fn a_report_without_a_gap_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.wake(0, 500).unwrap();
        let broken = bench.events(0, 1000, &[Event::RoundLate { late_us: 5_000_000 }]).unwrap_err();
        assert_eq!(broken.oracle, "late_round");
    }

    #[test]
    fn a_gap_that_is_barely_too_long_fires() {
        assert_eq!(Bench::new(&["a"]).wake(0, 3150).unwrap_err().oracle, "late_round");
    }
}
