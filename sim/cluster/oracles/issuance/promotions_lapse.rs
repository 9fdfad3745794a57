//! An unsealed promotion ends when its node could not seal: nobody waits for an issuer that cannot.

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Looks whenever an issuance did something.
#[derive(Debug)]
pub(crate) struct PromotionsLapse;

impl PromotionsLapse {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for PromotionsLapse {
    const RULE: Rule = Rule {
        name: "promotions_lapse",
        invariant: "no node keeps an unsealed promotion while it could not seal",
        why: "Others wait for a node that was promoted. If it cannot seal, they must not wait for long.",
        source: "src/core/spec/issuance.md, Fencing",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        // A disk becomes too slow without any input. The node notices in its next turn, before it seals or asks for anything.
        let Some(turn) = sight.turn().filter(|_| !sight.changed.sweep) else { return Ok(()) };
        let Some(epoch) = turn.issuance.promoted() else { return Ok(()) };
        let Err(unfit) = turn.issuance.able() else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!("{} keeps its promotion at epoch {epoch}", sight.name()),
            format!("it could not seal: {unfit}"),
        ))
    }
}
