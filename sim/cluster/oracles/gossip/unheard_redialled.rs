//! No connection remains open to a peer that was unheard for longer than S, counted from its connect: it is closed and
//! dialled again. This is how a half-open connection recovers where kernels are slow to notice.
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
pub(crate) struct UnheardRedialled {
    due: Vec<Instant>,
}

impl UnheardRedialled {
    pub(crate) fn new(world: &World) -> Self {
        Self { due: vec![Instant::ZERO; world.hosts().len()] }
    }
}

impl Oracle for UnheardRedialled {
    const RULE: Rule = Rule {
        name: "unheard_redialled",
        invariant: "a connection to a peer that was not heard for a suspicion timeout is closed and dialled again",
        why: "A half-open connection accepts what is written and delivers nothing, without an error. Only the peer's \
         silence reveals it; a node that keeps the connection cuts itself off from a healthy peer.",
        source: "src/core/spec/gossip.md, Connection policy; Redial the silent",
        liveness: false,
    };
    const WHEN: When = When::Connections;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let now = sight.look.now.instant;
        let limit = sight.host().facts.timing.suspicion;
        let due = &mut self.due[sight.look.host.0];
        if sight.changed.boot {
            *due = now.after(limit);
        }
        if now <= *due || sight.look.node.has_departed() {
            return Ok(());
        }
        let Some(connections) = sight.look.connections else { return Ok(()) };
        let since = connections.states().unheard_since.unwrap_or(now);
        *due = since.after(limit);
        if now <= *due {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!(
                "{} keeps a connection whose peer it has not heard for {}",
                sight.name(),
                span(now.since(since))
            ),
            format!("after {} without a frame it has to be dialled again", span(limit)),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, ms};

    #[test]
    fn a_connection_unheard_for_longer_than_the_timeout_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.wires.states.unheard_since = Some(ms(100));
        bench.wake(0, 2550).unwrap();
        bench.wake(0, 2600).unwrap();
        assert_eq!(bench.wake(0, 2601).unwrap_err().oracle, "unheard_redialled");
    }

    #[test]
    fn hearing_the_peer_moves_the_moment() {
        let mut bench = Bench::new(&["a"]);
        for at in (0..20_000).step_by(500) {
            bench.wires.states.unheard_since = Some(ms(at));
            bench.wake(0, at + 400).unwrap();
        }
    }
}
