//! What an oracle is: its rule, and the steps that it is shown.

use firedrill::outcome::Violation;
use firedrill_core::time::Instant;

use crate::scenario::model::HostIx;
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::look::{Accepted, Subject};
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// What an oracle demands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// The name that scenarios and reports use.
    pub name: &'static str,
    /// The invariant in a sentence.
    pub invariant: &'static str,
    /// What goes wrong for people without it, in a line or two.
    pub why: &'static str,
    /// The page and the heading that specify it.
    pub source: &'static str,
    /// Whether it speaks only at the end, about what must have come true by then.
    pub liveness: bool,
}

/// The steps that [`Oracle::after`] sees. Another step must not be able to break the invariant, or to change what the oracle keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// Every step. The oracle has a quick test that is inlined, and keeps the rest out of line.
    Always,
    /// Steps with [news](crate::truth::look::Changed::news).
    News,
    /// Steps with news, and those that took a command or sent something.
    Active,
    /// Steps that changed the document, the first of a boot, and the last look.
    Document,
    /// Steps in which the issuance did something: [`Sight::turn`] has it.
    Turn,
    /// Steps of an engine that has connections.
    Connections,
}

/// One invariant, watched over a whole run.
pub trait Oracle {
    /// What it demands.
    const RULE: Rule;
    /// When it is asked.
    const WHEN: When = When::Always;

    /// Checks what a step changed.
    ///
    /// # Errors
    /// The two facts that contradict each other.
    fn after<S: Subject>(&mut self, _sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        Ok(())
    }

    /// Checks a frame that was accepted in a step without news. If there is news, the order of the events matters, and
    /// [`Oracle::after`] has to go through them.
    ///
    /// # Errors
    /// The two facts that contradict each other.
    fn accepted<S: Subject>(&mut self, _sight: &Sight<'_, S>, _frame: Accepted) -> Result<(), Box<Broken>> {
        Ok(())
    }

    /// A host went down; the world knows it already.
    fn down(&mut self, _world: &World, _host: HostIx) {}

    /// Checks the cluster after the liveness phase.
    ///
    /// # Errors
    /// The two facts that contradict each other.
    fn at_end(&mut self, _world: &World, _nodes: &Agreement) -> Result<(), Box<Broken>> {
        Ok(())
    }
}

#[cold]
pub(super) fn violation(rule: Rule, broken: Broken, at: Instant) -> Box<Violation> {
    Box::new(Violation {
        oracle: rule.name,
        invariant: rule.invariant,
        source: rule.source,
        at_us: at.as_micros(),
        nodes: broken.nodes,
        fact: broken.fact,
        contradiction: broken.contradiction,
        liveness: rule.liveness,
    })
}
