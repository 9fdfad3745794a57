//! Presents a [`Machine`], its store and its observer to `firedrill-world` as that package's own traits.

use firedrill_core::time::{Instant, Now, WallTime};
use firedrill_world::{self as world, FaultId, Flow, HostIx};

use super::machine::{Arrival, Ask, Effects, Handled, Input, Machine, Observer, SharedStore, To, Trigger};

pub(super) const fn core_instant(at: world::Instant) -> Instant {
    Instant::from_micros(at.as_micros())
}

pub(super) const fn world_instant(at: Instant) -> world::Instant {
    world::Instant::from_micros(at.as_micros())
}

pub(super) const fn core_now(now: world::Now) -> Now {
    Now { instant: core_instant(now.instant), wall: WallTime::from_unix_micros(now.wall.unix_micros()) }
}

/// A machine, and the effects of its latest call, which observers read.
pub(super) struct Hosted<M: Machine> {
    pub(super) machine: M,
    effects: Effects<M>,
}

impl<M: Machine> Hosted<M> {
    pub(super) fn new(machine: M) -> Self {
        Self { machine, effects: Effects::default() }
    }

    fn call(&mut self, now: world::Now, input: Input<M>, out: &mut world::Effects<Self>) {
        let (now, is_wake) = (core_now(now), matches!(input, Input::Wake));
        self.effects = Effects::default();
        self.machine.handle(now, input, &mut self.effects);
        if is_wake && self.machine.next_wake().is_some_and(|due| due <= now.instant) {
            self.effects.alarms.extend(self.machine.stuck());
        }
        Self::hand_over(&mut self.effects, out);
    }

    /// Moves what the simulator has to carry out.
    fn hand_over(effects: &mut Effects<M>, out: &mut world::Effects<Self>) {
        for (to, message) in effects.sends.drain(..) {
            match to {
                To::Many(targets) => out.send_all(targets, message),
                To::One(target) => out.send(target, message),
                To::Back(station) => out.reply(station, message),
            }
        }
        for (token, record) in effects.writes.drain(..) {
            out.persist(token, record);
        }
        if effects.departed {
            out.depart();
        }
    }
}

impl<M: Machine> world::Machine for Hosted<M> {
    type Message = M::Message;
    type Request = M::Command;
    type Response = M::Answer;
    type Record = M::Record;
    type Event = ();

    // For `command_when_resumed`; `command` never reaches a paused host.
    const KEEPS_REQUESTS: bool = true;

    fn handle(&mut self, now: world::Now, input: world::Input<Self>, out: &mut world::Effects<Self>) {
        match input {
            world::Input::Boot => self.call(now, Input::Boot, out),
            world::Input::Wake => self.call(now, Input::Wake, out),
            world::Input::Deliver { from, message } => self.call(now, Input::Deliver { from, message }, out),
            world::Input::Persisted(token, outcome) => self.call(now, Input::Persisted(token, outcome), out),
            world::Input::Request { id, request } => {
                self.call(now, Input::Command(request), out);
                if let Some(answer) = self.effects.answer.take() {
                    out.respond(id, answer);
                }
            }
        }
    }

    fn next_wake(&self) -> Option<world::Instant> {
        self.machine.next_wake().map(world_instant)
    }

    fn frame_bytes(message: &M::Message) -> Option<usize> {
        M::frame_bytes(message)
    }

    fn corrupt(message: &mut M::Message, draw: u64) -> bool {
        M::corrupt(message, draw)
    }

    fn held(
        &mut self,
        now: world::Now,
        from: world::Source,
        message: M::Message,
        out: &mut world::Effects<Self>,
    ) -> Option<M::Message> {
        self.effects = Effects::default();
        let waiting = self.machine.held(core_now(now), from, message, &mut self.effects);
        Self::hand_over(&mut self.effects, out);
        waiting
    }

    fn refuse(message: &M::Message) -> Option<M::Message> {
        M::refuse(message)
    }
}

impl<M: Machine> world::Uses<Served<M::Store>> for Hosted<M> {
    fn asked(&self) -> &[Ask<M>] {
        self.effects.asks()
    }

    fn answered(
        &mut self,
        now: world::Now,
        id: u64,
        response: <M::Store as SharedStore>::Response,
        out: &mut world::Effects<Self>,
    ) {
        self.call(now, Input::Answered(id, response), out);
    }
}

/// A shared store as a service.
pub(super) struct Served<S>(pub(super) S);

impl<S: SharedStore> world::Service for Served<S> {
    type Request = S::Request;
    type Response = S::Response;
    type Done = S::Done;
    type Ticket = S::Ticket;

    fn departs(&mut self, now: world::Instant, host: HostIx) -> (world::Instant, S::Ticket) {
        let (at, ticket) = self.0.departs(core_instant(now), host);
        (world_instant(at), ticket)
    }

    fn arrives(
        &mut self,
        now: world::Instant,
        host: HostIx,
        request: &S::Request,
        ticket: S::Ticket,
        mark: &mut dyn FnMut(FaultId),
    ) -> world::Arrival<Self> {
        let Arrival { done, heard, again } = self.0.arrives(core_instant(now), host, request, ticket, mark);
        world::Arrival {
            done,
            heard: heard.map(|(at, response)| (world_instant(at), response)),
            again: again.map(|(at, ticket)| (world_instant(at), ticket)),
        }
    }

    fn returns(
        &self,
        ticket: S::Ticket,
        at: world::Instant,
        response: S::Response,
        mark: &mut dyn FnMut(FaultId),
    ) -> S::Response {
        self.0.returns(ticket, core_instant(at), response, mark)
    }
}

/// An observer of the machine, watching its host.
pub(super) struct Watching<'a, O>(pub(super) &'a mut O);

impl<M: Machine, O: Observer<M>> world::Observer<Hosted<M>, Served<M::Store>> for Watching<'_, O> {
    fn handled(&mut self, handled: &world::Handled<'_, Hosted<M>>) -> Flow {
        let Hosted { machine, effects } = handled.machine;
        effects.sent.set((handled.effects.frames_sent(), handled.effects.bytes_sent()));
        let trigger = match handled.trigger {
            world::Trigger::Boot => Trigger::Boot,
            world::Trigger::Wake => Trigger::Wake,
            world::Trigger::Deliver => Trigger::Deliver,
            // No lever of `EventSim` stops a host: an operator's wish is a command.
            world::Trigger::Request(_) | world::Trigger::Stop => Trigger::Command,
            world::Trigger::Persisted(outcome) => Trigger::Persisted(outcome),
            world::Trigger::Answered(id) => Trigger::Answered(id),
        };
        let (at, now) = (core_instant(handled.at), core_now(handled.now));
        self.0.handled(&Handled {
            at,
            now,
            host: handled.host,
            boot: handled.boot,
            trigger,
            machine,
            effects,
        })
    }

    fn served(
        &mut self,
        at: world::Instant,
        host: HostIx,
        request: &<M::Store as SharedStore>::Request,
        done: &<M::Store as SharedStore>::Done,
        service: &Served<M::Store>,
    ) -> Flow {
        self.0.transacted(core_instant(at), host, request, done, &service.0)
    }

    fn down(&mut self, at: world::Instant, host: HostIx, boot: u32, graceful: bool) {
        self.0.down(core_instant(at), host, boot, graceful);
    }
}

/// For faults that neither call nor end a machine.
pub(super) struct Unwatched;

impl<M: Machine> world::Observer<Hosted<M>, Served<M::Store>> for Unwatched {}
