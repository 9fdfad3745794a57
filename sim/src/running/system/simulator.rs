//! The engines that run the nodes of a system: the event simulator, and one that the system may bring.

use std::fmt;

use firedrill_world::{
    Fault, FaultId, HostIx, HostSpec, HostState, Instant, LinkSpec, Machine, Now, Observer, Passage,
    RequestId, Seed, Sim, Stats, Trigger,
};

/// A second engine for machines of type `M`, for [`System::turmoil`](super::System::turmoil).
///
/// The function `engine` of the package `firedrill-sim-driver` creates it.
pub struct Engine<M: Machine>(Box<CreateSimulator<M>>);

type CreateSimulator<M> = dyn FnOnce(Plan<'_, M>) -> Box<dyn Simulator<M>>;

/// Makes the machine of a boot.
#[doc(hidden)]
pub type Factory<M> = Box<dyn FnMut(firedrill_world::Boot<'_, <M as Machine>::Record>) -> M + Send>;

/// The cluster of one run.
#[doc(hidden)]
#[non_exhaustive]
pub struct Plan<'a, M: Machine> {
    pub hosts: &'a [HostSpec],
    pub names: &'a [String],
    pub net: &'a LinkSpec,
    pub seed: Seed,
    pub factory: Factory<M>,
}

/// What a drill needs from an engine. Each function means what that of [`Sim`] does, but a host that is up may not have its machine yet.
#[doc(hidden)]
pub trait Simulator<M: Machine> {
    fn now(&self) -> Instant;
    fn delayed_until(&self) -> Instant;
    fn state(&self, host: HostIx) -> HostState;
    fn machine(&self, host: HostIx) -> Option<&M>;
    fn clock(&self, host: HostIx) -> Option<Now>;
    fn handling(&self) -> Option<(HostIx, Trigger)>;
    fn stats(&self) -> Stats;
    fn had_effect(&self, fault: FaultId) -> bool;
    fn run_until(&mut self, until: Instant, observer: &mut dyn Observer<M>);
    fn request(&mut self, host: HostIx, request: M::Request) -> Option<RequestId>;
    fn apply(&mut self, fault: &Fault, observer: &mut dyn Observer<M>) -> FaultId;
    fn summarize_outputs(&mut self);
    fn record_traffic(&mut self);
    fn take_traffic(&mut self, before: Instant) -> Vec<Passage>;
}

impl<M: Machine> Engine<M> {
    #[doc(hidden)]
    pub fn new(create: impl FnOnce(Plan<'_, M>) -> Box<dyn Simulator<M>> + 'static) -> Self {
        Self(Box::new(create))
    }
}

impl<M: Machine> fmt::Debug for Engine<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Engine").finish_non_exhaustive()
    }
}

/// The engine of one run. The event simulator is not behind the trait, so that its calls stay inlined.
#[expect(clippy::large_enum_variant, reason = "a run has one, and reads it after every input")]
pub(crate) enum Simulation<M: Machine> {
    Event(Sim<M>),
    Other(Box<dyn Simulator<M>>),
}

/// Calls the function of this name on either engine.
macro_rules! either {
    ($simulation:expr, $function:ident($($argument:expr),*)) => {
        match $simulation {
            Simulation::Event(sim) => sim.$function($($argument),*),
            Simulation::Other(other) => other.$function($($argument),*),
        }
    };
}

impl<M: Machine> Simulation<M> {
    pub(crate) fn new(engine: Option<Engine<M>>, plan: Plan<'_, M>) -> Self
    where
        M: 'static,
    {
        match engine {
            Some(Engine(create)) => Self::Other(create(plan)),
            None => Self::Event(Sim::new(plan.hosts, plan.net, &plan.seed, plan.factory)),
        }
    }

    /// For what only the event engine has, such as programs.
    pub(crate) fn event(&mut self) -> &mut Sim<M> {
        match self {
            Self::Event(sim) => sim,
            Self::Other(_) => unreachable!("a drill that needs the event engine is refused on another"),
        }
    }

    pub(crate) fn is_vacant(&self, host: HostIx) -> bool {
        matches!(self, Self::Event(sim) if sim.is_vacant(host))
    }

    pub(crate) fn now(&self) -> Instant {
        either!(self, now())
    }

    pub(crate) fn delayed_until(&self) -> Instant {
        either!(self, delayed_until())
    }

    pub(crate) fn state(&self, host: HostIx) -> HostState {
        either!(self, state(host))
    }

    pub(crate) fn machine(&self, host: HostIx) -> Option<&M> {
        either!(self, machine(host))
    }

    pub(crate) fn clock(&self, host: HostIx) -> Option<Now> {
        either!(self, clock(host))
    }

    pub(crate) fn handling(&self) -> Option<(HostIx, Trigger)> {
        either!(self, handling())
    }

    pub(crate) fn stats(&self) -> Stats {
        either!(self, stats())
    }

    pub(crate) fn had_effect(&self, fault: FaultId) -> bool {
        either!(self, had_effect(fault))
    }

    pub(crate) fn apply(&mut self, fault: &Fault, observer: &mut impl Observer<M>) -> FaultId {
        either!(self, apply(fault, observer))
    }

    pub(crate) fn summarize_outputs(&mut self) {
        either!(self, summarize_outputs());
    }

    pub(crate) fn record_traffic(&mut self) {
        either!(self, record_traffic());
    }

    pub(crate) fn take_traffic(&mut self, before: Instant) -> Vec<Passage> {
        either!(self, take_traffic(before))
    }

    pub(crate) fn run_until(&mut self, until: Instant, observer: &mut impl Observer<M>) {
        match self {
            Self::Event(sim) => {
                sim.run_until(until, observer);
            }
            Self::Other(other) => other.run_until(until, observer),
        }
    }

    pub(crate) fn request(
        &mut self,
        host: HostIx,
        request: M::Request,
        observer: &mut impl Observer<M>,
    ) -> Option<RequestId> {
        match self {
            Self::Event(sim) => sim.request(host, request, observer).map(|(id, _)| id),
            Self::Other(other) => other.request(host, request),
        }
    }
}
