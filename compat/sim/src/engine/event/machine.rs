//! The contract between [`EventSim`](super::EventSim) and a machine, as 0.1.0 declared it.
//!
//! Absent: any behaviour. `bridge` carries it out on `firedrill-world`.

use std::cell::Cell;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now};
use firedrill_drills::engine::traffic::FrameKind;
use firedrill_world::{FaultId, Flow, HostIx};

use super::{Outcome, Station, Token};

/// A process without I/O.
pub trait Machine: Sized {
    /// What it writes to its disk.
    type Record;
    /// What crosses the network: a whole message, or a packet of a connection.
    type Message: Clone;
    /// What a client asks.
    type Command;
    /// What a client is told.
    type Answer;
    /// What observers are told.
    type Event;
    /// A broken invariant of the machine's own code.
    type Alarm;
    /// The store that all hosts share.
    type Store: SharedStore;
    /// What clients are told after the call in which they asked.
    type Reply;

    /// Takes one input and leaves what follows from it, due timers included.
    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>);

    /// When to send [`Input::Wake`] at the latest, on the machine's monotonic clock.
    fn next_wake(&self) -> Option<Instant>;

    /// The alarm for a wake-up that was handled and is still due. Asked right after that; the simulator puts the
    /// wake-up off, so that the run goes on and the alarm is seen.
    fn stuck(&self) -> Option<Self::Alarm> {
        None
    }

    /// Bytes of the body when the message is a whole frame. `None` marks what holds a connection together:
    /// it takes time and meets cuts, but loss, duplication, reordering, bandwidth and counts leave it alone.
    fn frame_bytes(message: &Self::Message) -> Option<usize>;

    /// What a frame says, for a record of the traffic.
    fn frame_kind(_message: &Self::Message) -> FrameKind {
        FrameKind::Other
    }

    /// Flips the bit that `draw` selects. False when there is nothing to flip.
    fn corrupt(_message: &mut Self::Message, _draw: u64) -> bool {
        false
    }

    /// What the host itself does with a message that reaches it while its process is held: kernels run on. Gives
    /// back what waits for the process, which is delivered when it goes on.
    fn held(
        &mut self,
        _now: Now,
        _from: Station,
        message: Self::Message,
        _effects: &mut Effects<Self>,
    ) -> Option<Self::Message> {
        Some(message)
    }

    /// What the host itself answers when a message reaches it and no process listens at that address.
    fn refuse(_message: &Self::Message) -> Option<Self::Message> {
        None
    }
}

/// What a machine is told.
pub enum Input<M: Machine> {
    /// The first call of a boot.
    Boot,
    /// [`Machine::next_wake`] is reached.
    Wake,
    /// A message arrived.
    Deliver {
        /// From where.
        from: Station,
        /// The message.
        message: M::Message,
    },
    /// A client asks.
    Command(M::Command),
    /// A write is durable, or was refused.
    Persisted(Token, Outcome),
    /// The shared store answered a request.
    Answered(u64, <M::Store as SharedStore>::Response),
}

/// Why a machine was called: an [`Input`] without what it carried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// The first call of a boot.
    Boot,
    /// A timer.
    Wake,
    /// A message.
    Deliver,
    /// A client.
    Command,
    /// The answer to a write.
    Persisted(Outcome),
    /// The answer of the shared store to a request.
    Answered(u64),
}

/// What a new process is given.
#[derive(Debug)]
pub struct Boot<'a, R> {
    /// Which host.
    pub host: HostIx,
    /// Which boot of it, from 0.
    pub boot: u32,
    /// How peers answer it.
    pub station: Station,
    /// Its address.
    pub addr: SocketAddr,
    /// Both its clocks.
    pub now: Now,
    /// The randomness of this boot.
    pub seed: Seed,
    /// What it had made durable, in order.
    pub recovered: &'a [R],
}

/// Where to.
#[derive(Debug)]
pub(super) enum To {
    Many(Arc<[SocketAddr]>),
    One(SocketAddr),
    Back(Station),
}

/// A request of a machine to the shared store, under the machine's number for it.
pub type Ask<M> = (u64, <<M as Machine>::Store as SharedStore>::Request);

/// What a machine wants done.
pub struct Effects<M: Machine> {
    pub(super) sends: Vec<(To, M::Message)>,
    pub(super) writes: Vec<(Token, M::Record)>,
    pub(super) events: Vec<M::Event>,
    pub(super) alarms: Vec<M::Alarm>,
    pub(super) answer: Option<M::Answer>,
    pub(super) asks: Vec<Ask<M>>,
    pub(super) replies: Vec<M::Reply>,
    pub(super) departed: bool,
    /// Frames and their bytes. The simulator counts them after the call, when it lends the effects to an observer.
    pub(super) sent: Cell<(u64, u64)>,
}

impl<M: Machine> Default for Effects<M> {
    fn default() -> Self {
        Self {
            sends: Vec::new(),
            writes: Vec::new(),
            events: Vec::new(),
            alarms: Vec::new(),
            answer: None,
            asks: Vec::new(),
            replies: Vec::new(),
            departed: false,
            sent: Cell::default(),
        }
    }
}

impl<M: Machine> Effects<M> {
    /// Sends one message to each of these addresses. Cheapest when the same `Arc` comes again.
    pub fn send_all(&mut self, targets: Arc<[SocketAddr]>, message: M::Message) {
        self.sends.push((To::Many(targets), message));
    }

    /// Sends one message.
    pub fn send(&mut self, target: SocketAddr, message: M::Message) {
        self.sends.push((To::One(target), message));
    }

    /// Sends one message back to where another came from.
    pub fn reply(&mut self, to: Station, message: M::Message) {
        self.sends.push((To::Back(to), message));
    }

    /// Writes a record; [`Input::Persisted`] says when it is durable.
    pub fn persist(&mut self, token: Token, record: M::Record) {
        self.writes.push((token, record));
    }

    /// Tells observers.
    pub fn event(&mut self, event: M::Event) {
        self.events.push(event);
    }

    /// Reports a broken invariant.
    pub fn alarm(&mut self, alarm: M::Alarm) {
        self.alarms.push(alarm);
    }

    /// Answers the command of this call.
    pub fn answer(&mut self, answer: M::Answer) {
        self.answer = Some(answer);
    }

    /// Asks the shared store; [`Input::Answered`] may tell what came of it.
    pub fn ask(&mut self, id: u64, request: <M::Store as SharedStore>::Request) {
        self.asks.push((id, request));
    }

    /// Tells a client what came of something it had asked.
    pub fn told(&mut self, reply: M::Reply) {
        self.replies.push(reply);
    }

    /// What the shared store was asked, in order.
    pub fn asks(&self) -> &[Ask<M>] {
        &self.asks
    }

    /// What clients were told, in order.
    pub fn replies(&self) -> &[M::Reply] {
        &self.replies
    }

    /// The process ends by itself, after everything else left here is carried out.
    pub fn depart(&mut self) {
        self.departed = true;
    }

    /// What observers were told, in order.
    pub fn events(&self) -> &[M::Event] {
        &self.events
    }

    /// Broken invariants, in order.
    pub fn alarms(&self) -> &[M::Alarm] {
        &self.alarms
    }

    /// Frames handed to the network in this call, one per target.
    pub fn frames_sent(&self) -> u64 {
        self.sent.get().0
    }

    /// Bytes of those frames' bodies.
    pub fn bytes_sent(&self) -> u64 {
        self.sent.get().1
    }
}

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
    /// What it reported.
    pub effects: &'a Effects<M>,
}

/// A store that all hosts share, with everything that may happen on the way to it.
pub trait SharedStore: Sized + Send {
    /// What it is asked.
    type Request: Clone;
    /// What whoever asked hears.
    type Response;
    /// What it did.
    type Done;
    /// What a request under way carries beside itself.
    type Ticket: Copy;

    /// A request leaves its host: when it reaches the store.
    fn departs(&mut self, now: Instant, host: HostIx) -> (Instant, Self::Ticket);

    /// A request has reached the store. `mark` is told of each fault that changes something.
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

/// What came of a request that reached a shared store.
#[derive(Debug)]
pub struct Arrival<S: SharedStore> {
    /// What the store did, if it did anything.
    pub done: Option<S::Done>,
    /// When whoever asked hears what; nothing ever comes without it.
    pub heard: Option<(Instant, S::Response)>,
    /// When the request comes again, though nobody waits any more.
    pub again: Option<(Instant, S::Ticket)>,
}

impl<S: SharedStore> Default for Arrival<S> {
    fn default() -> Self {
        Self { done: None, heard: None, again: None }
    }
}

/// No shared store: nothing can be asked.
#[derive(Debug, Clone, Copy)]
pub enum NoStore {}

impl SharedStore for NoStore {
    type Request = Infallible;
    type Response = Infallible;
    type Done = Infallible;
    type Ticket = ();

    fn departs(&mut self, _now: Instant, _host: HostIx) -> (Instant, ()) {
        match *self {}
    }

    fn arrives(
        &mut self,
        _now: Instant,
        _host: HostIx,
        _request: &Infallible,
        _ticket: (),
        _mark: &mut dyn FnMut(FaultId),
    ) -> Arrival<Self> {
        match *self {}
    }

    fn returns(
        &self,
        _ticket: (),
        _at: Instant,
        _response: Infallible,
        _mark: &mut dyn FnMut(FaultId),
    ) -> Infallible {
        match *self {}
    }
}

/// Who looks at every handled input of an [`super::EventSim`].
pub trait Observer<M: Machine> {
    /// Called once per handled input, in order.
    fn handled(&mut self, handled: &Handled<'_, M>) -> Flow;

    /// Called once per transaction of the shared store, in order.
    fn transacted(
        &mut self,
        _at: Instant,
        _host: HostIx,
        _request: &<M::Store as SharedStore>::Request,
        _done: &<M::Store as SharedStore>::Done,
        _store: &M::Store,
    ) -> Flow {
        Flow::Continue
    }

    /// A process ended.
    fn down(&mut self, at: Instant, host: HostIx, boot: u32, graceful: bool);
}
