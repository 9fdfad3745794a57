//! Who looks at every handled input.

use firedrill_machine::{Effects, HostIx, Instant, Machine, Now};

use crate::machine::Trigger;
use crate::service::{NoService, Service};

/// One handled input, right after the machine handled it.
pub struct Handled<'a, M: Machine> {
    /// True time.
    pub at: Instant,
    /// The host's own clocks.
    pub now: Now,
    /// Which host.
    pub host: HostIx,
    /// Which boot of it.
    pub boot: u32,
    /// Why it was called.
    pub trigger: Trigger,
    /// The machine as it is now.
    pub machine: &'a M,
    /// What it left.
    pub effects: &'a Effects<M>,
    /// It was woken and wants to be woken again at this very moment, which would hold time for ever. The simulator puts the
    /// wake-up off, so that the run goes on and this is seen.
    pub stuck: bool,
}

/// Whether a run goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    /// Go on.
    Continue,
    /// Return to the caller now: something is due at this very moment, or the run has failed.
    Stop,
}

/// Who looks at every handled input of a [`Sim`](crate::Sim).
pub trait Observer<M: Machine, S: Service = NoService> {
    /// Called once for each handled input, in order.
    fn handled(&mut self, _handled: &Handled<'_, M>) -> Flow {
        Flow::Continue
    }

    /// Called once for each request that the service carried out, in order.
    fn served(
        &mut self,
        _at: Instant,
        _host: HostIx,
        _request: &S::Request,
        _done: &S::Done,
        _service: &S,
    ) -> Flow {
        Flow::Continue
    }

    /// A process ended. `boot` is its number.
    fn down(&mut self, _at: Instant, _host: HostIx, _boot: u32, _graceful: bool) {}
}
