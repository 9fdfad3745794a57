//! Observers that follow a run in order to report it later.
//!
//! A [`Witness`] sees every handled input, what was done to the cluster, and the cluster itself at the moment of a
//! failure. It changes nothing: a run has the same digest with and without one.
//!
//! Absent: judging. Failures are decided before a witness is informed.

use std::fmt;
use std::time::Duration;

use firedrill::scenario::{Action, StepIx};
use firedrill_core::time::Instant;

use crate::engine::api::{CallNumber, HeartbeatCommit, Operation, Response};
use crate::engine::{Engine, Fault, Loss, Passage, Step, Transaction};
use crate::outcome::Violation;
use crate::scenario::model::HostIx;
use crate::truth::bounds::Bound;
use crate::truth::world::World;

/// What failed.
#[derive(Debug, Clone, Copy)]
pub enum Failed<'a> {
    /// An oracle fired.
    Oracle(&'a Violation),
    /// This expectation of the file did not hold, by its position there.
    Expectation(usize),
}

/// Observes a run. Every method does nothing by default.
pub trait Witness: fmt::Debug {
    /// A node handled an input. Nobody has judged it yet.
    fn step(&mut self, _step: &Step<'_>) {}

    /// A host went down.
    fn down(&mut self, _at: Instant, _gone: Gone) {}

    /// The drill begins or ends something, in the words of the timeline.
    fn act(&mut self, _at: Instant, _text: &str) {}

    /// The same with its step. `action` has the hosts on which the step fires, and is `None` when its `for` expires.
    #[doc(hidden)]
    fn step_acts(&mut self, at: Instant, _step: StepIx, _action: Option<&Action>, text: &str) {
        self.act(at, text);
    }

    /// A fault is about to be applied. Several may follow from one act, and at the time limit from none.
    fn fault(&mut self, _at: Instant, _fault: &Fault) {}

    /// The store of the netting carried out a transaction. Nobody has judged it yet.
    fn transacted(&mut self, _transaction: &Transaction<'_>) {}

    /// The store has committed a heartbeat of take-over. Nobody has judged it yet.
    #[doc(hidden)]
    fn heartbeat(&mut self, _at: Instant, _host: HostIx, _commit: &HeartbeatCommit) {}

    /// A client makes a call.
    #[doc(hidden)]
    fn called(&mut self, _at: Instant, _host: HostIx, _call: Called<'_>) {}

    /// A client has received a response. Nobody has judged it yet.
    #[doc(hidden)]
    fn answered(&mut self, _at: Instant, _number: CallNumber, _response: &Response) {}

    /// What the witness saw last has broken an invariant.
    #[doc(hidden)]
    fn violated(&mut self, _violation: &Violation) {}

    /// A crash of the netting's store took back what it had answered.
    fn went_back(&mut self, _loss: &Loss<'_>) {}

    /// Whether it wants to see the frames between hosts.
    fn follows_traffic(&self) -> bool {
        false
    }

    /// These frames have ended, in this order: some time ago, since their fate has to be certain.
    fn traffic(&mut self, _passages: &[Passage]) {}

    /// The liveness phase begins; the nodes have this long to agree.
    fn settling(&mut self, _began: Instant, _within: Duration, _bound: &Bound) {}

    /// Something failed. World and engine are as they were when it was decided.
    fn failed(&mut self, _failed: Failed<'_>, _world: &World, _engine: &dyn Engine) {}
}

/// A call, as its client makes it.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Called<'a> {
    pub(crate) number: CallNumber,
    /// The first call of its batch.
    pub(crate) batch: Option<CallNumber>,
    pub(crate) operation: &'a Operation,
}

/// How a host went down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gone {
    /// Which.
    pub host: HostIx,
    /// After a farewell, rather than by power loss.
    pub graceful: bool,
}
