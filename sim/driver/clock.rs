//! The clock that the driver of one host is given.

use std::task::{Context, Poll, ready};

use firedrill_driver::{Clock, Sleep};
use firedrill_world::{HostIx, Instant, Now};

use crate::world::SharedWorld;

pub(crate) struct SimulatedClock {
    pub(crate) world: SharedWorld,
    pub(crate) host: HostIx,
}

impl Clock for SimulatedClock {
    fn now(&self) -> Now {
        let world = self.world.lock();
        world.hosts[self.host.0].clock.read(world.now)
    }

    fn sleep_until(&self, deadline: Instant) -> Sleep {
        let host = self.host;
        Box::pin(self.world.clone().sleep_until(host, move |world| world.hosts[host.0].clock.when(deadline)))
    }

    /// A machine gets one input in each step, so that invariants and breakpoints see every state that it passes through.
    fn poll_turn(&self, context: &mut Context<'_>) -> Poll<()> {
        let world = &mut *self.world.lock();
        if let Some(pause) = world.hosts[self.host.0].pause {
            world.faults.mark(pause);
        }
        ready!(world.poll_running(self.host, context));

        let host = &mut world.hosts[self.host.0];
        if host.last_turn.replace(world.step) == Some(world.step) {
            host.wants_turn = true;
            return Poll::Pending;
        }
        Poll::Ready(())
    }
}
