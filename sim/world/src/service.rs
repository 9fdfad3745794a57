//! A service that all hosts use, such as a database: it is not a host, and decides itself what happens on the way.

use firedrill_machine::simulation::FaultId;
use firedrill_machine::{Effects, HostIx, Instant, Machine, Now};

/// A service beside the hosts, and the ways to it.
///
/// A request that has left its host is carried out whatever becomes of that; a response reaches only the boot that asked.
pub trait Service: Sized + Send {
    /// What it is asked.
    type Request: Clone;
    /// What whoever asked hears.
    type Response;
    /// What it did, for observers.
    type Done;
    /// What a request under way carries beside itself.
    type Ticket: Copy;

    /// A request leaves its host: when it reaches the service.
    fn departs(&mut self, now: Instant, host: HostIx) -> (Instant, Self::Ticket);

    /// A request has reached the service. `mark` is told of each fault that changes something.
    fn arrives(
        &mut self,
        now: Instant,
        host: HostIx,
        request: &Self::Request,
        ticket: Self::Ticket,
        mark: &mut dyn FnMut(FaultId),
    ) -> Arrival<Self>;

    /// What of a response reaches the one who asked, and did so at this time: whoever was held looks at it later.
    fn returns(
        &self,
        ticket: Self::Ticket,
        at: Instant,
        response: Self::Response,
        mark: &mut dyn FnMut(FaultId),
    ) -> Self::Response;
}

/// What came of a request that reached a service.
#[derive(Debug)]
pub struct Arrival<S: Service> {
    /// What the service did, if it did anything.
    pub done: Option<S::Done>,
    /// When whoever asked hears what; nothing ever comes without it.
    pub heard: Option<(Instant, S::Response)>,
    /// When the request comes again, though nobody waits any more.
    pub again: Option<(Instant, S::Ticket)>,
}

impl<S: Service> Default for Arrival<S> {
    fn default() -> Self {
        Self { done: None, heard: None, again: None }
    }
}

/// A machine that uses a service. Every machine uses [`NoService`].
pub trait Uses<S: Service>: Machine {
    /// What it asked in its last call, each under a number of its own choosing.
    fn asked(&self) -> &[(u64, S::Request)];

    /// The service answers.
    fn answered(&mut self, now: Now, id: u64, response: S::Response, effects: &mut Effects<Self>);
}

/// No service: nothing can be asked.
#[derive(Debug, Clone, Copy)]
pub enum NoService {}

impl<M: Machine> Uses<NoService> for M {
    fn asked(&self) -> &[(u64, NoService)] {
        &[]
    }

    fn answered(&mut self, _now: Now, _id: u64, response: NoService, _effects: &mut Effects<Self>) {
        match response {}
    }
}

impl Service for NoService {
    type Request = Self;
    type Response = Self;
    type Done = Self;
    type Ticket = ();

    fn departs(&mut self, _now: Instant, _host: HostIx) -> (Instant, ()) {
        match *self {}
    }

    fn arrives(
        &mut self,
        _now: Instant,
        _host: HostIx,
        _request: &Self,
        _ticket: (),
        _mark: &mut dyn FnMut(FaultId),
    ) -> Arrival<Self> {
        match *self {}
    }

    fn returns(&self, _ticket: (), _at: Instant, _response: Self, _mark: &mut dyn FnMut(FaultId)) -> Self {
        match *self {}
    }
}
