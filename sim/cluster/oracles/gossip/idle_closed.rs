//! Every inbound connection that has not delivered a whole frame within the idle limit, prefix and body together, is
//! closed. Otherwise half a frame would hold a place for ever.
//!
//! Visible only on the full wire. A host's connections are checked when one could be overdue, not before.

use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Keeps the earliest moment, on each host's own clock, at which a connection could be overdue.
#[derive(Debug)]
pub(crate) struct IdleClosed {
    due: Vec<Instant>,
}

impl IdleClosed {
    pub(crate) fn new(world: &World) -> Self {
        Self { due: vec![Instant::ZERO; world.hosts().len()] }
    }
}

impl Oracle for IdleClosed {
    const RULE: Rule = Rule {
        name: "idle_closed",
        invariant: "an inbound connection that delivers no whole frame within the idle limit is closed",
        why: "A connection costs the other side next to nothing. Half a frame, or an occasional byte, must not \
         occupy one of the few places.",
        source: "src/core/spec/gossip.md, Connection policy; Idle limit",
        liveness: false,
    };
    const WHEN: When = When::Connections;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let now = sight.look.now.instant;
        let limit = sight.host().facts.timing.idle;
        let due = &mut self.due[sight.look.host.0];
        if sight.changed.boot {
            *due = now.after(limit);
        }
        if now <= *due || sight.look.node.has_departed() {
            return Ok(());
        }
        let Some(connections) = sight.look.connections else { return Ok(()) };
        let states = connections.states();
        let since = states.frame_awaited_since.unwrap_or(now);
        let rests = states.rests_since.unwrap_or(now).after(sight.host().facts.timing.rest);
        *due = since.after(limit).min(rests);
        if now <= *due {
            return Ok(());
        }
        if now > rests {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} keeps the connection of a peer that has sent nothing for long", sight.name()),
                format!("it has to close the connection after {}", span(sight.host().facts.timing.rest)),
            ));
        }
        Err(Broken::new(
            vec![sight.name()],
            format!(
                "{} has waited for a whole frame on a connection for {}",
                sight.name(),
                span(now.since(since))
            ),
            format!("it has to close the connection after {}", span(limit)),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, ms};

    #[test]
    fn a_connection_without_a_frame_for_longer_than_the_limit_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.turn_off("late_round");
        bench.wires.states.frame_awaited_since = Some(ms(100));
        bench.wake(0, 10_050).unwrap();
        bench.wake(0, 10_100).unwrap();
        assert_eq!(bench.wake(0, 10_101).unwrap_err().oracle, "idle_closed");
    }

    #[test]
    fn a_peer_that_rests_for_longer_than_a_minute_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.turn_off("late_round");
        bench.wires.states.rests_since = Some(ms(100));
        bench.wake(0, 60_100).unwrap();
        assert_eq!(bench.wake(0, 60_101).unwrap_err().oracle, "idle_closed");
    }
}
