//! The machine that a driver runs in a drill. It passes each input on to the user's machine, and notes what that does.
//!
//! The user's machines stay on a [`Bench`], where invariants can read them between two steps.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;

use firedrill::system::Factory;
use firedrill_driver::{Codec, CodecError, Handle};
use firedrill_machine::To;
use firedrill_world::{Effects, HostIx, Input, Instant, Machine, Now, RequestId, Source, Trigger};

use crate::messages::Messages;
use crate::world::{Due, SharedWorld};

/// What the engine shares with the tasks that call machines.
pub(crate) struct Bench<M: Machine> {
    /// Filled only during a step. Between steps the engine has the machines, so that it can lend them out.
    pub(crate) machines: Vec<Option<M>>,
    pub(crate) nodes: Vec<Node<M>>,
    pub(crate) messages: Messages<M>,
    pub(crate) factory: Factory<M>,
    pub(crate) addresses: Arc<[SocketAddr]>,
    /// True time.
    pub(crate) now: Instant,
    /// The call that is under way. It stays set after a panic, so that the report can name the host and its input.
    pub(crate) handling: Option<(HostIx, Trigger)>,
    pub(crate) panic: Option<Box<dyn std::any::Any + Send>>,
}

pub(crate) type SharedBench<M> = Rc<RefCell<Bench<M>>>;

/// One host on the bench.
pub(crate) struct Node<M: Machine> {
    /// `None` until the driver has started.
    pub(crate) handle: Option<Handle<Probe<M>>>,
    /// Whether it was asked to stop before it had a handle.
    pub(crate) must_stop: bool,
    /// The drill's id for each id that the driver has given a request.
    pub(crate) requests: BTreeMap<RequestId, RequestId>,
    /// The events and the summary of its last call.
    pub(crate) effects: Effects<M>,
    /// The last call, until the engine has reported it to the observer.
    pub(crate) call: Option<Call>,
}

pub(crate) struct Call {
    pub(crate) now: Now,
    pub(crate) trigger: Trigger,
    /// Whether the machine was woken, and still asks for a wake-up that is already due.
    pub(crate) is_stuck: bool,
    /// The requests that it has answered, by the drill's ids.
    pub(crate) answered: Vec<RequestId>,
}

/// A message with the number by which the engine follows it.
#[derive(Clone)]
pub(crate) struct Numbered<T> {
    number: u64,
    message: T,
}

pub(crate) struct Probe<M: Machine> {
    pub(crate) host: HostIx,
    pub(crate) bench: SharedBench<M>,
    pub(crate) world: SharedWorld,
}

impl<M: Machine> Machine for Probe<M> {
    type Message = Numbered<M::Message>;
    type Request = (RequestId, M::Request);
    type Response = M::Response;
    type Record = M::Record;
    type Event = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        let bench = &mut *self.bench.borrow_mut();

        let (trigger, input) = match input {
            Input::Boot => (Trigger::Boot, Input::Boot),
            Input::Persisted(write, written) => {
                (Trigger::Persisted(written), Input::Persisted(write, written))
            }
            Input::Request { id, request: (drill_id, request) } => {
                bench.nodes[self.host.0].requests.insert(id, drill_id);
                (Trigger::Request(drill_id), Input::Request { id, request })
            }
            Input::Deliver { from, message } => {
                self.receive(bench, from.host(), message);
                let Some(input) = self.next_message(bench) else { return };
                (Trigger::Deliver, input)
            }
            // `next_wake` also asks for a wake-up when a delayed, duplicated or released message is due.
            Input::Wake => match self.next_message(bench) {
                Some(input) => (Trigger::Deliver, input),
                None => (Trigger::Wake, Input::Wake),
            },
        };
        self.call(bench, now, trigger, effects, |machine, effects| machine.handle(now, input, effects));
    }

    fn next_wake(&self) -> Option<Instant> {
        let bench = self.bench.borrow();
        if bench.messages.has_due(bench.now, self.host) {
            return Some(Instant::ZERO);
        }
        bench.machines[self.host.0].as_ref()?.next_wake()
    }

    fn stop(&mut self, now: Now, effects: &mut Effects<Self>) {
        let bench = &mut *self.bench.borrow_mut();
        self.call(bench, now, Trigger::Stop, effects, |machine, effects| machine.stop(now, effects));
    }
}

impl<M: Machine> Probe<M> {
    fn receive(
        &self,
        bench: &mut Bench<M>,
        from: HostIx,
        Numbered { number, message }: Numbered<M::Message>,
    ) {
        let world = &mut *self.world.lock();
        let delayed_until =
            bench.messages.receive(bench.now, (from, self.host), number, message, &mut world.faults);

        if let Some(due) = delayed_until {
            world.schedule(due, Due::Message(self.host));
        }
    }

    fn next_message(&self, bench: &mut Bench<M>) -> Option<Input<M>> {
        let (from, message) = bench.messages.pop_due(bench.now, self.host)?;
        Some(Input::Deliver { from: Source::of(from), message })
    }

    fn call(
        &self,
        bench: &mut Bench<M>,
        now: Now,
        trigger: Trigger,
        for_driver: &mut Effects<Self>,
        call: impl FnOnce(&mut M, &mut Effects<M>),
    ) {
        let machine =
            bench.machines[self.host.0].as_mut().expect("a driver runs only while its host has a machine");
        let Node { effects, requests, call: reported, .. } = &mut bench.nodes[self.host.0];
        assert!(reported.is_none(), "a machine has one input in each step");

        effects.clear();
        bench.handling = Some((self.host, trigger));
        call(machine, effects);
        bench.handling = None;
        effects.summarize();

        let is_stuck = trigger == Trigger::Wake && machine.next_wake().is_some_and(|due| due <= now.instant);
        let answered = effects.responses.iter().filter_map(|(id, _)| requests.remove(id)).collect();
        *reported = Some(Call { now, trigger, is_stuck, answered });

        for_driver.writes.append(&mut effects.writes);
        for_driver.responses.append(&mut effects.responses);
        for_driver.departed = effects.departed;
        effects.swallowed.clear();

        for (to, message) in effects.sends.drain(..) {
            let number = bench.messages.next_number();
            for receiver in receivers(&to, &bench.addresses) {
                bench.messages.note_sent(bench.now, (self.host, receiver), number, &message);
                if let Some(bytes) = M::frame_bytes(&message) {
                    effects.frames_sent += 1;
                    effects.bytes_sent += bytes as u64;
                }
            }
            for_driver.sends.push((to, Numbered { number, message }));
        }
    }
}

/// The hosts among the destinations of a message.
fn receivers<'a>(to: &'a To, hosts: &'a [SocketAddr]) -> impl Iterator<Item = HostIx> + 'a {
    let addresses = match to {
        To::Many(addresses) => addresses,
        To::One(address) => std::slice::from_ref(address),
        To::Back(source) => hosts.get(source.host().0).map_or(&[][..], std::slice::from_ref),
    };
    addresses.iter().filter_map(|address| hosts.iter().position(|host| host == address)).map(HostIx)
}

/// What [`StrictCodec`] appends to each message. It does not count towards the user's limits.
pub(crate) const NUMBER_BYTES: usize = size_of::<u64>();

/// The user's codec. In production its errors cost a message and a line in the log, but a drill has to fail with their cause.
pub(crate) struct StrictCodec<M: Machine> {
    pub(crate) codec: Arc<dyn Codec<M>>,
    pub(crate) frame_bytes_max: usize,
}

impl<M: Machine + 'static> Codec<Probe<M>> for StrictCodec<M> {
    fn encode_message(
        &self,
        Numbered { number, message }: &Numbered<M::Message>,
    ) -> Result<Vec<u8>, CodecError> {
        let kind = M::frame_kind(message);
        let encoded = self.codec.encode_message(message);
        let mut bytes = encoded.unwrap_or_else(|error| panic!("the codec cannot encode a `{kind}`: {error}"));

        assert!(
            bytes.len() <= self.frame_bytes_max,
            "a `{kind}` has {} bytes, and the driver drops those above {}; split it, or raise `frame_bytes_max` with `engine_with`",
            bytes.len(),
            self.frame_bytes_max
        );

        bytes.extend(number.to_le_bytes());
        Ok(bytes)
    }

    fn decode_message(&self, bytes: &[u8]) -> Result<Numbered<M::Message>, CodecError> {
        let (bytes, number) = bytes.split_last_chunk().expect("firedrill-driver delivers whole messages");
        let decoded = self.codec.decode_message(bytes);
        let message = decoded
            .unwrap_or_else(|error| panic!("the codec cannot decode a message that it has encoded: {error}"));
        Ok(Numbered { number: u64::from_le_bytes(*number), message })
    }

    fn encode_record(&self, record: &M::Record) -> Result<Vec<u8>, CodecError> {
        self.codec.encode_record(record)
    }

    fn decode_record(&self, bytes: &[u8]) -> Result<M::Record, CodecError> {
        self.codec.decode_record(bytes)
    }
}
