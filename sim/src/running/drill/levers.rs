//! What a conductor pulls: the contract between a drill and whatever it acts on.

use std::ops::ControlFlow;

use firedrill_world::{Fault, FaultId, HostIx, Instant, Rng};

use super::agenda::{Agenda, Task};
use super::expect::Demand;
use super::standing::Token;
use crate::model::scenario::{Action, StepIx};

/// Goes on, or ends because something broke.
pub type Run = ControlFlow<()>;

/// How to tell whether a step had an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trace {
    /// It is known already.
    Acted(bool),
    /// The engine knows what became of this.
    Fault(FaultId),
}

/// A cluster under time that the conductor decides about, with whatever looks at it.
pub trait Levers {
    /// Which events steps can wait for.
    type Event;
    /// What expectations can demand.
    type Fact: Demand<Event = Self::Event>;
    /// What is due beside steps.
    type Task: Task;

    /// True time of the run.
    fn now(&self) -> Instant;

    /// Handles what is due before `until`, then moves time there; returns early when something has to be done at once.
    fn run_until(&mut self, until: Instant);

    /// Looks at what has happened since the last call. Breaks when the run is over.
    fn look(&mut self, agenda: &mut Agenda<Self::Task>) -> Run;

    /// A step waits for its event from now on; for the first, unless it fires each time.
    fn arm(&mut self, step: StepIx);

    /// Whether a step waits for its event from the start, and not from the step before it.
    #[doc(hidden)]
    fn waits_alone(&self, _step: StepIx) -> bool {
        false
    }

    /// The steps whose event came since the last call, when and where; once for each event.
    fn take_triggered(&mut self) -> Vec<(StepIx, Instant, HostIx)>;

    /// Puts hosts in place of symbols, and leaves out those that the verb cannot act on.
    fn settle(&self, action: &Action, rng: &mut Rng) -> Action;

    /// Whether it is known whom the symbols of an action mean. Until it is, its step is put off.
    #[doc(hidden)]
    fn knows_targets(&mut self, _action: &Action) -> bool {
        true
    }

    /// Whether an action passes over a host that it does not name.
    #[doc(hidden)]
    fn spares(&self, _action: &Action, _host: HostIx) -> bool {
        false
    }

    /// Whether it leaves the links of such a host alone, too.
    #[doc(hidden)]
    fn spares_links(&self, _action: &Action, _host: HostIx) -> bool {
        false
    }

    /// Whether a step can only show what another one has done. Futures keep it, or it would seem to decide the failure.
    #[doc(hidden)]
    fn only_reveals(&self, _action: &Action) -> bool {
        false
    }

    /// A step is about to act.
    fn fires(
        &mut self,
        step: StepIx,
        action: &Action,
        text: &dyn Fn() -> String,
        agenda: &mut Agenda<Self::Task>,
    );

    /// What a step lets stand is about to end, because its `for` is over.
    fn ends(&mut self, step: StepIx, text: &dyn Fn() -> String);

    /// Applies a fault.
    fn apply(&mut self, fault: Fault, agenda: &mut Agenda<Self::Task>) -> Trace;

    /// Does what only this system knows. What that lets stand goes by the token.
    fn own(&mut self, action: &Action, token: Token, agenda: &mut Agenda<Self::Task>) -> Vec<Trace>;

    /// Ends what [`Levers::own`] let stand, if it did.
    fn end_own(&mut self, _token: Token) {}

    /// Another future begins. Generators that do not come from a [`Seed`](firedrill_world::Seed) can branch by this random number.
    fn branch(&mut self, _salt: u64) {}

    /// Carries out a task that is due.
    fn carry_out(&mut self, task: Self::Task, agenda: &mut Agenda<Self::Task>);

    /// Whether a fault changed anything so far.
    fn had_effect(&self, fault: FaultId) -> bool;

    /// An expectation counts from here.
    fn open(&mut self, expect: usize, at: Instant);

    /// The expectations that an event has opened since the last call, and when. [`Levers::open`] is called for each.
    fn take_opened(&mut self) -> Vec<(usize, Instant)>;

    /// An expectation counts until here.
    fn close(&mut self, expect: usize, at: Instant);

    /// The last moment has passed at which an expectation could be met; the next such moment, if it goes on.
    fn deadline(&mut self, expect: usize, at: Instant) -> Option<Instant>;
}
