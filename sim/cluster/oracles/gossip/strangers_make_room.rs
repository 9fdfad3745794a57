//! A newcomer is turned away only if every place is held by a peer that has proved to know the secret. Otherwise 128
//! silent sockets would keep every peer out.

use firedrill_core::io::{CloseReason, Event};

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Checks who holds the places when a newcomer is turned away.
#[derive(Debug)]
pub(crate) struct StrangersMakeRoom;

impl StrangersMakeRoom {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for StrangersMakeRoom {
    const RULE: Rule = Rule {
        name: "strangers_make_room",
        invariant: "at the connection limit, a node closes an unauthenticated connection instead of refusing \
                    a new one",
        why: "Anybody can open a connection and say nothing. If the first to come kept their places, a few idle \
         sockets would lock the members out.",
        source: "src/core/spec/gossip.md, Connection policy; Oldest stranger makes room",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let full = |event: &Event| matches!(event, Event::InboundClosed { reason: CloseReason::Full, .. });
        if !sight.look.events.iter().any(full) {
            return Ok(());
        }
        let strangers = sight.look.connections.map_or(0, |connections| connections.states().strangers);
        if strangers == 0 {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} turned a newcomer away", sight.name()),
            format!("{strangers} connections on which no frame was accepted hold places"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::io::InboundId;

    use super::*;
    use crate::oracles::testing::Bench;

    #[test]
    fn turning_a_newcomer_away_fires_while_a_stranger_is_held() {
        let event = |reason| [Event::InboundClosed { inbound: InboundId(7), reason }];
        let mut bench = Bench::new(&["a"]);
        bench.events(0, 10, &event(CloseReason::Full)).unwrap();
        bench.wires.states.strangers = 1;
        bench.events(0, 11, &event(CloseReason::Displaced)).unwrap();
        assert_eq!(bench.events(0, 12, &event(CloseReason::Full)).unwrap_err().oracle, "strangers_make_room");
    }
}
