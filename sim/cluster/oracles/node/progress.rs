//! Time advances: no moment has endless inputs, and no cluster drowns in its own messages.
//!
//! A machine that answers every answer, or whose wake-up is due again at once, would never let a simulation end, and
//! one whose documents grow without limit would end too late for anybody. A run with a limit on inputs and bytes
//! reports exceeding it under the same rule. The promises cannot replace it, because their deadlines expire only if time advances.

use std::time::Duration;

use firedrill::outcome::Violation;
use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule};
use crate::scenario::model::Scenario;
use crate::truth::broken::{Broken, clock};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// The rule's name, for campaigns to report a hang under.
pub const NAME: &str = Progress::RULE.name;
/// Most inputs at one instant. A hundred thousand replayed frames that arrive at once are legitimate.
const AT_ONCE_MAX: u64 = 1_000_000;

/// Counts what is handled while time does not advance.
#[derive(Debug)]
pub(crate) struct Progress {
    at: Instant,
    handled: u64,
}

impl Progress {
    pub(crate) const fn new(_world: &World) -> Self {
        Self { at: Instant::ZERO, handled: 0 }
    }
}

impl Oracle for Progress {
    const RULE: Rule = Rule {
        name: "progress",
        invariant: "simulated time advances: no node livelocks, or handles far more inputs than expected",
        why: "A node that answers every answer, or that wakes itself again at once, has no time left for its cluster \
         and fills the network for all others. Here it would never let the drill end.",
        source: "src/core/spec/gossip.md, Receive path (no exchange feeds itself)",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        if self.at == sight.look.at {
            return self.check(sight);
        }
        (self.at, self.handled) = (sight.look.at, 1);
        Ok(())
    }
}

impl Progress {
    #[inline(never)]
    fn check<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        self.handled += 1;
        if self.handled <= AT_ONCE_MAX {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!(
                "{} inputs were handled at {}, the last by {}",
                self.handled,
                clock(self.at),
                sight.name()
            ),
            format!("more than {AT_ONCE_MAX} at one instant is a loop: time does not advance"),
        ))
    }
}

/// The violation of a run that handled and sent more than it was given.
pub fn too_much(at: Instant, inputs: u64, bytes_sent: u64, scenario: &Scenario) -> Violation {
    let planned = Duration::from_micros(at.as_micros()).max(Duration::from_millis(1));
    Violation {
        oracle: Progress::RULE.name,
        invariant: Progress::RULE.invariant,
        source: Progress::RULE.source,
        at_us: at.as_micros(),
        nodes: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
        fact: format!(
            "{inputs} inputs were handled and {bytes_sent} bytes sent in {}",
            crate::truth::broken::span(planned)
        ),
        contradiction: format!(
            "{} nodes that push small documents as configured need a hundredth of that: they keep each other busy",
            scenario.hosts.len()
        ),
        liveness: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::Bench;

    #[tier::ci]
    #[test]
    fn a_moment_that_never_ends_fires_and_a_busy_one_does_not() {
        let mut bench = Bench::new(&["a"]);
        for _ in 0..AT_ONCE_MAX {
            bench.wake(0, 10).unwrap();
        }
        bench.wake(0, 11).unwrap();
        let broken = (0..=AT_ONCE_MAX).find_map(|_| bench.wake(0, 12).err()).expect("time stands still");
        assert_eq!(broken.oracle, "progress");
    }
}
