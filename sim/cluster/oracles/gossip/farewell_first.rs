//! Last words are written before everything that is queued: after the departure began, no write of a queued frame
//! begins on a connection where last words wait. Behind a full queue they would not be written in time.
//!
//! Visible only on the full wire, where connections have queues.

use firedrill_core::io::Command;
use firedrill_core::time::Instant;

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, clock};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Knows when each host said goodbye, on its own clock.
#[derive(Debug)]
pub(crate) struct FarewellFirst {
    left_at: Vec<Option<Instant>>,
}

impl FarewellFirst {
    pub(crate) fn new(world: &World) -> Self {
        Self { left_at: vec![None; world.hosts().len()] }
    }
}

impl Oracle for FarewellFirst {
    const RULE: Rule = Rule {
        name: "farewell_first",
        invariant: "a departing node sends its goodbye ahead of queued frames",
        why: "When a node stops, its queues may hold minutes of pushes. Last words that wait behind them are written \
         too late, and peers learn of the departure only from the silence.",
        source: "src/core/spec/gossip.md, Departure",
        liveness: false,
    };
    const WHEN: When = When::Connections;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        if !sight.look.node.has_departed() {
            return Ok(());
        }
        let left_at = &mut self.left_at[sight.look.host.0];
        if let Cause::Command(Command::Leave) = sight.look.cause {
            *left_at = Some(sight.look.now.instant);
        }
        let (Some(left_at), Some(connections)) = (*left_at, sight.look.connections) else { return Ok(()) };
        let overtaken = connections.states().farewell_overtaken_at;
        let Some(overtaken) = overtaken.filter(|at| *at > left_at) else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!(
                "{} began to write a queued frame at {} of its own clock",
                sight.name(),
                clock(overtaken)
            ),
            format!("its last words have waited for that connection since {}", clock(left_at)),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{Bench, ms};

    #[test]
    fn a_queued_frame_that_overtakes_last_words_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.nodes[0].departed = true;
        bench.wires.states.farewell_overtaken_at = Some(ms(90));
        bench.command(0, 100, &Command::Leave, &[]).unwrap();
        bench.wires.states.farewell_overtaken_at = Some(ms(101));
        assert_eq!(bench.wake(0, 110).unwrap_err().oracle, "farewell_first");
    }
}
