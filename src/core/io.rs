//! The vocabulary of both layers: what goes into a state machine and what comes out.
//!
//! [`NodeInput`] and [`NodeOutput`] deal with messages, [`EndpointInput`] and [`EndpointOutput`] with bytes and connections. All are plain data: the sequence of inputs with their times defines a run, and replays it. Handlers push into an [`Outbox`]
//! that the caller owns and drains; there is nothing else to poll.
//!
//! Spec: src/core/spec/gossip.md, Receive path; Refused return; Duplicate id.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::id::{CounterName, Incarnation};
use crate::issuance::writer::{Batch, Token, Written};
use crate::limits::COUNTERS_MAX;
use crate::link::DialError;
use crate::netting::error::NettingError;
use crate::netting::machine::{self as netting, AskId, Call, CallId};
use crate::netting::store::{Answer, Request, Unavailable};
use crate::wire::Header;
use crate::wire::message::{Message, Payload};

pub use crate::event::{CloseReason, Event, ResetReason};

/// Where a handler leaves its outputs; the caller drains it after every call.
#[derive(Debug)]
pub struct Outbox<T>(Vec<T>);

impl<T> Default for Outbox<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> Outbox<T> {
    /// An empty outbox.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds one output.
    pub fn push(&mut self, output: T) {
        self.0.push(output);
    }

    /// Takes everything out, in order.
    pub fn drain(&mut self) -> alloc::vec::Drain<'_, T> {
        self.0.drain(..)
    }

    /// The waiting outputs, in order.
    pub fn as_slice(&self) -> &[T] {
        &self.0
    }

    /// Whether nothing waits.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// What a service asks of its node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Add to a cluster-wide counter.
    Increment {
        /// Which counter; created on first use.
        counter: CounterName,
        /// How much; the cell saturates at `u64::MAX`.
        by: u64,
    },
    /// Leave gracefully: a final push and a leave to every target.
    Leave,
    /// Stop sealing, or continue. Not kept across a restart.
    PauseIssuance {
        /// Whether to stop.
        paused: bool,
    },
    /// An operator has checked: the wall clock of this node's machine is right.
    ConfirmClock,
    /// Names of seeds were looked up: dial these addresses besides those in the configuration, and no earlier ones.
    Seeds(Vec<SocketAddr>),
    /// Give up the issuance rows that are missing here and that no node in view has. Kept across restarts.
    AcceptLoss,
}

/// A node's reply to a [`Command`]: exactly one per command, pushed during the call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The counter after the increment, as this node sees it.
    Incremented {
        /// The saturating sum over all cells.
        total: u64,
    },
    /// The departure is under way.
    Leaving,
    /// The node has stopped sealing, or may seal again.
    IssuancePaused {
        /// Whether it has stopped.
        paused: bool,
    },
    /// The node seals by its wall clock, unless clocks agree on another time.
    ClockConfirmed,
    /// The addresses are dialled from now on.
    SeedsTaken,
    /// The missing rows are given up.
    LossAccepted {
        /// How many they were.
        rows: u64,
    },
}

/// Why a command was refused. The node's state is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// The node has left, or is leaving.
    #[error("the node has departed; start it again to use it")]
    Departed,
    /// A new counter name when [`COUNTERS_MAX`] are in use.
    #[error(
        "{COUNTERS_MAX} counter names are in use already; use one of them (names are for code, not for user input)"
    )]
    TooManyCounters,
    /// The node has no issuance.
    #[error("this node has no issuance; set enabled and issuer in [issuance] and start it again")]
    NoIssuance,
    /// Rows cannot be given up while a peer in view may have them.
    #[error(
        "a peer in view is still sending its rows; give up what is missing only when all have sent everything"
    )]
    RowsArriving,
}

/// The inputs of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeInput {
    /// Time has passed: do whatever is due. Sent when [`crate::node::Node::next_wake`] is reached; harmless if early.
    Wake,
    /// A frame passed the MAC (or an engine without MACs vouches for it).
    Frame {
        /// The authenticated head.
        header: Header,
        /// Its content.
        payload: Payload,
    },
    /// A command from the service.
    Command(Command),
    /// The disk answered a [`NodeOutput::Persist`].
    Persisted {
        /// Which.
        token: Token,
        /// The result.
        written: Written,
    },
    /// A call to the netting; answered by a [`NodeOutput::Called`], now or later.
    Call {
        /// The caller's number for the answer.
        id: CallId,
        /// The call.
        call: Call,
    },
    /// The store of the netting answered a [`NodeOutput::Ask`], or nobody knows what it did.
    Answered {
        /// Which.
        ask: AskId,
        /// Its answer.
        answer: Result<Answer, Unavailable>,
    },
}

/// Which of a peer's two queues a frame takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lane {
    /// The send queue. These targets become the ones to which connections are kept.
    Normal,
    /// The send queue, for a message to some peers; connections to others stay as they are.
    Direct,
    /// The send queue, for a push to some members of a large cluster; connections that have rested for long are closed.
    Gossip,
    /// Written before everything queued: last words.
    Farewell,
}

/// One message on its way to all its targets: encoded once, sent to each.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outgoing {
    /// Where to, without duplicates and without this node's own address.
    pub targets: Arc<[SocketAddr]>,
    /// Which queue it takes.
    pub lane: Lane,
    /// The head; one sequence number for all targets.
    pub header: Header,
    /// Its content.
    pub message: Message,
    /// Bytes of the frame's body once encoded, prefix excluded. Never above the cap.
    pub body_bytes: usize,
}

/// The outputs of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeOutput {
    /// Send this message to its targets.
    Send(Outgoing),
    /// Something happened.
    Event(Event),
    /// The answer to the command of this call.
    Reply(Result<Reply, Refusal>),
    /// Make a batch durable, after the earlier ones; answer with [`NodeInput::Persisted`]. One at a time.
    Persist {
        /// The number for the answer.
        token: Token,
        /// All of it, or nothing.
        batch: Batch,
    },
    /// Ask the store of the netting; answer with [`NodeInput::Answered`]. Any number at a time.
    Ask {
        /// The number for the answer.
        ask: AskId,
        /// One transaction.
        request: Request,
    },
    /// The answer to a [`NodeInput::Call`]: exactly one per call, unless the node ends first.
    Called {
        /// The caller's number.
        id: CallId,
        /// The result of the call.
        reply: Result<netting::Reply, NettingError>,
    },
    /// The farewell has been handed over; there will be no more outputs.
    Departed,
    /// An invariant of the code was violated. Fails every simulation; a driver logs it as an error.
    Alarm(Alarm),
}

/// A violated invariant: an error in this code, never in a peer's data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Alarm {
    /// A refutation did not raise our incarnation.
    #[error("own incarnation {next} does not exceed {previous}")]
    IncarnationFell {
        /// The one before.
        previous: Incarnation,
        /// The one drawn.
        next: Incarnation,
    },
    /// A wake-up was handled at its time and is still due: time would never advance past it.
    #[error("a wake-up for {wake:?} was handled and is still due at the same moment")]
    WakeStuck {
        /// What it is for.
        wake: Wake,
    },
    /// A message that was cut to fit into a frame does not fit.
    #[error("a message that is cut to fit a frame takes {body_bytes} bytes")]
    MessageTooLong {
        /// Bytes of the body.
        body_bytes: usize,
    },
    /// The measured length of a message differs from its encoding.
    #[error("a message measured at {measured} bytes encoded to {encoded}")]
    MeasureWrong {
        /// What the measure said.
        measured: usize,
        /// What the encoder wrote.
        encoded: usize,
    },
}

/// An outbound connection attempt; a new one for every dial, so late reports are recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LinkId(pub u64);

/// An inbound connection, numbered by the driver; never reused within a boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct InboundId(pub u64);

/// The inputs of an endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EndpointInput {
    /// Time has passed: do whatever is due.
    Wake,
    /// The service asks for something.
    Command(Command),
    /// A peer connected.
    Accepted {
        /// The driver's number for it.
        inbound: InboundId,
    },
    /// The listener failed to accept.
    AcceptFailed,
    /// Bytes arrived.
    Received {
        /// On which connection.
        inbound: InboundId,
        /// Any part of the stream, in order.
        bytes: Bytes,
    },
    /// An inbound connection ended.
    InboundClosed {
        /// Which.
        inbound: InboundId,
    },
    /// A dial succeeded.
    Connected {
        /// Which.
        link: LinkId,
    },
    /// A dial failed.
    DialFailed {
        /// Which.
        link: LinkId,
        /// Why.
        why: DialError,
    },
    /// The last [`EndpointOutput::Write`] of this link was passed to the operating system.
    Written {
        /// Which.
        link: LinkId,
    },
    /// An outbound connection broke.
    LinkClosed {
        /// Which.
        link: LinkId,
    },
    /// The disk answered an [`EndpointOutput::Persist`].
    Persisted {
        /// Which.
        token: Token,
        /// What became of it.
        written: Written,
    },
    /// A call to the netting; answered by an [`EndpointOutput::Called`], now or later.
    Call {
        /// The caller's number for the answer.
        id: CallId,
        /// What is asked.
        call: Call,
    },
    /// The store of the netting answered an [`EndpointOutput::Ask`], or nobody knows what it did.
    Answered {
        /// Which.
        ask: AskId,
        /// What it said.
        answer: Result<Answer, Unavailable>,
    },
}

/// The outputs of an endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EndpointOutput {
    /// Connect; answer with `Connected` or `DialFailed`.
    Dial {
        /// The number for the answer.
        link: LinkId,
        /// Where to.
        addr: SocketAddr,
    },
    /// Write the whole frame in one call; answer with `Written` or `LinkClosed`. One at a time per link.
    Write {
        /// On which link.
        link: LinkId,
        /// Prefix and body, shared by all targets of a push.
        frame: Bytes,
    },
    /// Give up a link, dialled or dialling. No answer.
    CloseLink {
        /// Which.
        link: LinkId,
    },
    /// Close an inbound connection. No answer.
    CloseInbound {
        /// Which.
        inbound: InboundId,
    },
    /// Make a batch durable, after the earlier ones; answer with [`EndpointInput::Persisted`]. One at a time.
    Persist {
        /// The number for the answer.
        token: Token,
        /// All of it, or nothing.
        batch: Batch,
    },
    /// Ask the store of the netting; answer with [`EndpointInput::Answered`]. Any number at a time.
    Ask {
        /// The number for the answer.
        ask: AskId,
        /// One transaction.
        request: Request,
    },
    /// The answer to an [`EndpointInput::Call`]: exactly one per call, unless the node ends first.
    Called {
        /// The caller's number.
        id: CallId,
        /// What it came to.
        reply: Result<netting::Reply, NettingError>,
    },
    /// Stop accepting until [`EndpointOutput::ResumeAccept`].
    PauseAccept,
    /// Accept again.
    ResumeAccept,
    /// Something happened.
    Event(Event),
    /// The answer to the command of this call.
    Reply(Result<Reply, Refusal>),
    /// The departure is over, complete or out of time: the process may end.
    Departed {
        /// Whether every farewell was written.
        flushed: bool,
    },
    /// An invariant of the code was violated.
    Alarm(Alarm),
}

/// Why a machine wants to be woken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wake {
    /// A push round is due.
    Round,
    /// A nudged push is due.
    Nudge,
    /// A refutation that had to wait is allowed now.
    Refute,
    /// A member's silence reaches a threshold.
    Liveness,
    /// A link's dial, back-off, write or silence is due.
    Link,
    /// An inbound connection's idle limit.
    Inbound,
    /// Accepting resumes.
    Accept,
    /// The departure is out of time.
    Departure,
    /// A window begins, or a pull, an election or a promise is due.
    Issuance,
    /// A session is due to be replaced, a sweep or a settle is due, or an answer of the store is overdue.
    Netting,
}
