//! The effects of writes on outside services: a charge, a mail, a webhook.
//!
//! ```text
//! set-up:  samples + calls ─► learn ─► effects
//! drill:   effects + writes + calls ─► tally ─► violations ─► failures
//! ```
//!
//! A *unit* is a visit or a job, and a *step* is one of its writes. The network reports each [`Call`] that a followed service gets, and
//! the client notes each [`Write`] that it sends.
//!
//! Invariant: a kind of call is judged only if it was tied to its writes, in the same numbers, in every fault-free sample.

mod calls;
mod learn;
mod report;
mod tally;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use firedrill::file::Problems;
use firedrill::record::Tie;
use firedrill::scenario::stack::{Delivery, Stack};
use firedrill_world::Instant;

pub(crate) use self::calls::{Call, CallOutcome};
pub(super) use self::learn::{Experiment, Sample};
pub(super) use self::report::{Verdicts, Wording};
pub(super) use self::tally::Violation;
use super::outside::Pattern;

/// A service whose calls may have effects.
#[derive(Debug, Clone)]
pub(crate) struct Callee {
    name: String,
    /// Whether the file says that it is an outside service. Any other dependency may be a store, which reads judge.
    is_declared: bool,
    delivery: Option<Delivery>,
    idempotency_key: Option<String>,
    no_effect: Vec<Pattern>,
}

/// One attempt at a write. Its times are those of the client's clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Write {
    pub(super) unit: u64,
    pub(super) step: usize,
    pub(super) sent_at: Instant,
    pub(super) ended_at: Instant,
    /// Whether it is a part of the drill's load, and not of the set-up or of a check.
    pub(super) is_of_drill: bool,
    /// Whether the service may still be working on it.
    pub(super) has_timed_out: bool,
}

/// What the network and the client have noted.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    /// In the order of their arrival.
    pub(crate) calls: Vec<Call>,
    pub(super) writes: Vec<Write>,
    /// The services that the learning has ruled out. Their calls are no longer noted.
    pub(crate) ignored: Vec<String>,
}

/// The values by which a call can name a unit.
#[derive(Debug, Clone, Default)]
pub(super) struct Marks {
    /// The tag of a visit, or the id of a job.
    pub(super) name: String,
    /// The values that the answers of a visit have given, such as the id of its order.
    pub(super) values: Vec<Option<String>>,
}

/// What is known of a write after the recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    /// It has to have its effects.
    Acknowledged,
    /// It may have them.
    Possible,
    /// It has not happened, and must not have them.
    Absent,
}

/// A visit or a job of the drill.
#[derive(Debug, Clone)]
pub(super) struct Unit {
    pub(super) number: u64,
    pub(super) marks: Marks,
    /// A step that is missing here is [`Status::Possible`].
    pub(super) steps: BTreeMap<usize, Status>,
    /// Its last step that has deleted something. That may cancel what earlier steps have left to the background.
    pub(super) deletion: Option<usize>,
}

/// How the calls of one kind are ascribed to units.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Link {
    /// The call mentions the name of the unit.
    Name,
    /// A field of the call has the value of this position among the marks.
    Value { field: String, position: usize },
    /// The call arrives while a write of the unit is in flight.
    InFlight,
}

impl Link {
    const fn tie(&self) -> Tie {
        match self {
            Self::Name => Tie::Name,
            Self::Value { .. } => Tie::Id,
            Self::InFlight => Tie::Time,
        }
    }
}

/// A kind of call that writes cause.
#[derive(Debug, Clone)]
struct Effect {
    /// The position of the called service among the callees.
    callee: usize,
    kind: String,
    link: Link,
    /// How many such calls each step causes. A step that causes none has no entry.
    counts: BTreeMap<usize, usize>,
    /// Whether it may come after the answer to its write even without faults.
    is_in_background: bool,
    /// Whether each of its calls has had a body.
    has_body: bool,
}

/// What a client has learned about the effects of its writes.
#[derive(Debug, Clone, Default)]
pub(super) struct Effects {
    callees: Vec<Callee>,
    all: Vec<Effect>,
    /// Each callee with each kind of call that it got in the set-up.
    usual_kinds: Vec<(usize, String)>,
}

impl Effects {
    pub(super) fn read(stack: &Stack, problems: &mut Problems) -> Self {
        let mut callees = Vec::new();
        for service in stack.services.iter().filter(|service| service.may_have_effects()) {
            let keys = &service.effects;
            callees.push(Callee {
                name: service.name.clone(),
                is_declared: service.outside.is_some() || keys.delivery.is_some(),
                delivery: keys.delivery,
                idempotency_key: keys.idempotency_key.clone(),
                no_effect: keys.no_effect.iter().filter_map(|route| Pattern::read(route, problems)).collect(),
            });
        }
        Self { callees, ..Self::default() }
    }
}
