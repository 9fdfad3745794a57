//! A node that could not seal neither asks electors for their promise nor renews one: it would keep them from
//! supporting a node that can.

use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Keeps when each host asked last.
#[derive(Debug)]
pub(crate) struct UnableAsksNothing {
    asked: Vec<Option<Instant>>,
}

impl UnableAsksNothing {
    pub(crate) fn new(world: &World) -> Self {
        Self { asked: vec![None; world.hosts().len()] }
    }
}

impl Oracle for UnableAsksNothing {
    const RULE: Rule = Rule {
        name: "unable_asks_nothing",
        invariant: "no node asks electors for a promise while it could not seal",
        why: "A promise to a node that cannot seal keeps all others from sealing. With its renewals, a useless node \
         would hold the lease without end.",
        source: "src/core/spec/issuance.md, Fencing",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let asked = turn.issuance.last_claim_at();
        let before = std::mem::replace(&mut self.asked[sight.look.host.0], asked);
        if asked == before || asked.is_none() {
            return Ok(());
        }
        let Err(unfit) = turn.issuance.able() else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!("{} asks the electors for their promise", sight.name()),
            format!("it could not seal: {unfit}"),
        ))
    }
}
