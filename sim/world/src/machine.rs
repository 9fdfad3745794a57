//! The contract between the simulator and whatever it simulates.
//!
//! A [`Machine`] is one process without I/O: it takes an [`Input`] at a time, leaves what it wants done in
//! [`Effects`], and says when to wake it. The simulator gives it clocks, a network, a disk and
//! death; it never looks inside a message except through the functions here.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::disk::{DiskHealth, WriteId, Written};
use crate::fault_log::FaultId;
use crate::host::HostIx;
use crate::rng::Seed;
use crate::time::{Duration, Instant, Now};

/// Where a message came from: a host, or a stranger that a fault brought in. A host is the same source for the whole run, so a node
/// can tell its peers apart by it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source(pub u32);

/// The number of a client's request, unique in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(pub u64);

/// A process without I/O. What it does not need is `()`.
pub trait Machine: Sized {
    /// What crosses the network: a whole message, or a packet of a connection.
    type Message: Clone;
    /// What a client asks.
    type Request;
    /// What a client is told.
    type Response;
    /// What it writes to its disk.
    type Record;
    /// What it reports to observers.
    type Event;

    /// Whether a client's request waits while the process is held, as a kernel keeps connections for a server. Otherwise a paused
    /// host takes none.
    const KEEPS_REQUESTS: bool = false;

    /// Whether it gets an [`Input::Wake`] when its wall clock is changed, to look at timers that follow that clock.
    const HAS_WALL_TIMERS: bool = false;

    /// Whether it models a full disk and one that lies by itself. It [hears](Self::disk_changed) of them, and its writes succeed.
    #[doc(hidden)]
    const HAS_FILE_SYSTEM: bool = false;

    /// How its disk is from now on, and by which fault. An [`Input::Wake`] follows.
    #[doc(hidden)]
    fn disk_changed(&mut self, _health: DiskHealth, _fault: Option<FaultId>) {}

    /// Brings the last record of a host up to date when no process runs there: at a power loss, and before a restart.
    #[doc(hidden)]
    fn update_record(_record: &Self::Record, _vacancy: Vacancy) {}

    /// Takes one input and leaves what follows from it, due timers included.
    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>);

    /// When to send [`Input::Wake`] at the latest, on the machine's monotonic clock. May move with every call.
    fn next_wake(&self) -> Option<Instant> {
        None
    }

    /// The operator asks the process to end: a `SIGTERM`. It runs on until it calls [`Effects::depart`], which it may do in a
    /// later call; one that says nothing to it ends at once.
    fn stop(&mut self, _now: Now, effects: &mut Effects<Self>) {
        effects.depart();
    }

    /// Bytes of the body when the message is a whole frame. `None` marks what holds a connection together:
    /// it takes time and meets cuts, but loss, duplication, reordering, bandwidth and counts leave it alone.
    fn frame_bytes(_message: &Self::Message) -> Option<usize> {
        Some(size_of::<Self::Message>())
    }

    /// What a frame says in a word: for a record of the traffic, and for faults that act on one kind alone.
    fn frame_kind(_message: &Self::Message) -> &'static str {
        "message"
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
        _from: Source,
        message: Self::Message,
        _effects: &mut Effects<Self>,
    ) -> Option<Self::Message> {
        Some(message)
    }

    /// What the host itself answers when its process has ended without a power loss. Silence, unless the system says otherwise.
    fn absent(_message: &Self::Message) -> Option<Self::Message> {
        None
    }

    /// What the host itself answers when a message reaches it and no process listens at that address.
    fn refuse(_message: &Self::Message) -> Option<Self::Message> {
        None
    }
}

/// A host that has had power until now, and whose process is gone.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Vacancy {
    /// The host.
    pub host: crate::host::HostIx,
    /// The monotonic clock of its last boot.
    pub now: Instant,
    /// The state of its disk.
    pub health: DiskHealth,
    /// Whether it loses power even if its process had ended before.
    pub cuts_power: bool,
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
        from: Source,
        /// The message.
        message: M::Message,
    },
    /// A client asks. [`Effects::respond`] answers, in this call or a later one.
    Request {
        /// Names the request in the answer.
        id: RequestId,
        /// What it asks.
        request: M::Request,
    },
    /// What became of a write.
    Persisted(WriteId, Written),
}

/// Why a machine was called: an [`Input`] without what it carried, or the answer of a [`Service`](crate::Service).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// The first call of a boot.
    Boot,
    /// A timer.
    Wake,
    /// A message.
    Deliver,
    /// A client.
    Request(RequestId),
    /// The operator, who asks it to end.
    Stop,
    /// The answer to a write.
    Persisted(Written),
    /// The service's answer to the request of this number.
    Answered(u64),
}

impl Trigger {
    /// The trigger that an input is.
    pub(crate) const fn of<M: Machine>(input: &Input<M>) -> Self {
        match input {
            Input::Boot => Self::Boot,
            Input::Wake => Self::Wake,
            Input::Deliver { .. } => Self::Deliver,
            Input::Request { id, .. } => Self::Request(*id),
            Input::Persisted(_, written) => Self::Persisted(*written),
        }
    }
}

/// What a new process is given.
#[derive(Debug)]
pub struct Boot<'a, R> {
    /// Which host.
    pub host: HostIx,
    /// Which boot of it, from 0.
    pub boot: u32,
    /// How peers answer it.
    pub source: Source,
    /// Its address.
    pub addr: SocketAddr,
    /// Both its clocks.
    pub now: Now,
    /// The randomness of this boot.
    pub seed: Seed,
    /// What it had made durable, in order.
    pub recovered: &'a [R],
    /// How long ago it wrote the last of that, by a clock of the machine that nothing steps; none when the machine has
    /// restarted since.
    pub written_ago: Option<Duration>,
}

/// Where to.
#[derive(Debug)]
pub(crate) enum To {
    Many(Arc<[SocketAddr]>),
    One(SocketAddr),
    Back(Source),
}

/// What a machine wants done. Buffers are reused from call to call.
pub struct Effects<M: Machine> {
    pub(crate) sends: Vec<(To, M::Message)>,
    pub(crate) writes: Vec<(WriteId, M::Record)>,
    pub(crate) swallowed: Vec<(FaultId, SocketAddr, M::Message)>,
    pub(crate) felt: Vec<FaultId>,
    pub(crate) responses: Vec<(RequestId, M::Response)>,
    pub(crate) events: Vec<M::Event>,
    pub(crate) departed: bool,
    pub(crate) frames_sent: u64,
    pub(crate) bytes_sent: u64,
    /// `None` unless an observer has asked for it.
    pub(crate) summary: Option<OutputSummary>,
}

/// What a machine has sent and written in one call. The simulator takes the messages and records before an observer looks.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct OutputSummary {
    /// The kinds of message, each once.
    pub kinds_sent: Vec<&'static str>,
    /// Whether it has handed a record to its disk.
    pub has_written: bool,
}

impl<M: Machine> Default for Effects<M> {
    fn default() -> Self {
        Self {
            sends: Vec::new(),
            writes: Vec::new(),
            swallowed: Vec::new(),
            felt: Vec::new(),
            responses: Vec::new(),
            events: Vec::new(),
            departed: false,
            frames_sent: 0,
            bytes_sent: 0,
            summary: None,
        }
    }
}

/// What a machine calls.
impl<M: Machine> Effects<M> {
    /// Sends one message.
    pub fn send(&mut self, target: SocketAddr, message: M::Message) {
        self.sends.push((To::One(target), message));
    }

    /// Sends one message to each of these addresses. Cheapest when the same `Arc` comes again.
    pub fn send_all(&mut self, targets: Arc<[SocketAddr]>, message: M::Message) {
        self.sends.push((To::Many(targets), message));
    }

    /// Sends one message back to where another came from.
    pub fn reply(&mut self, to: Source, message: M::Message) {
        self.sends.push((To::Back(to), message));
    }

    /// Writes a record; [`Input::Persisted`] says when it is durable. Records become durable in the order of these calls.
    pub fn persist(&mut self, write: WriteId, record: M::Record) {
        self.writes.push((write, record));
    }

    /// Answers a client.
    pub fn respond(&mut self, id: RequestId, response: M::Response) {
        self.responses.push((id, response));
    }

    /// Reports something to observers.
    pub fn event(&mut self, event: M::Event) {
        self.events.push(event);
    }

    /// The process ends by itself, after everything else left here is carried out.
    pub fn depart(&mut self) {
        self.departed = true;
    }

    /// A fault that lives inside the machine has had an effect.
    #[doc(hidden)]
    pub fn feel(&mut self, fault: FaultId) {
        self.felt.push(fault);
    }

    /// A fault that lives inside the machine swallowed a frame on its way to this address.
    pub fn swallow(&mut self, fault: FaultId, target: SocketAddr, message: M::Message) {
        self.swallowed.push((fault, target, message));
    }
}

/// What an observer reads.
impl<M: Machine> Effects<M> {
    /// What it reported, in order.
    pub fn events(&self) -> &[M::Event] {
        &self.events
    }

    /// What clients were told, in order.
    pub fn responses(&self) -> &[(RequestId, M::Response)] {
        &self.responses
    }

    /// Frames handed to the network in this call, one per target.
    pub const fn frames_sent(&self) -> u64 {
        self.frames_sent
    }

    /// Bytes of those frames' bodies.
    pub const fn bytes_sent(&self) -> u64 {
        self.bytes_sent
    }

    /// `None` unless [`Sim::summarize_outputs`](crate::Sim::summarize_outputs) was called.
    #[doc(hidden)]
    pub const fn summary(&self) -> Option<&OutputSummary> {
        self.summary.as_ref()
    }

    #[cold]
    pub(crate) fn summarize(&mut self) {
        let Some(summary) = &mut self.summary else { return };

        summary.has_written = !self.writes.is_empty();
        summary.kinds_sent.clear();
        for (_, message) in self.sends.iter().filter(|(_, message)| M::frame_bytes(message).is_some()) {
            let kind = M::frame_kind(message);
            if !summary.kinds_sent.contains(&kind) {
                summary.kinds_sent.push(kind);
            }
        }
    }

    /// Forgets the call, once what it left is sent and written.
    #[inline]
    pub(crate) fn clear(&mut self) {
        self.responses.clear();
        self.events.clear();
        self.departed = false;
        self.frames_sent = 0;
        self.bytes_sent = 0;
    }
}
