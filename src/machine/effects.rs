//! What a machine wants done after an input.

use std::fmt::{self, Debug};
use std::net::SocketAddr;
use std::sync::Arc;

use crate::ids::{RequestId, Source, WriteId};
use crate::machine::Machine;
use crate::simulation::{FaultId, OutputSummary};

/// Collects what a machine wants done. Create one with `Effects::default()`, and read it with [`drain`](Self::drain).
// The fields are hidden instead of private, because our simulators and our driver read them in place.
#[non_exhaustive]
pub struct Effects<M: Machine> {
    #[doc(hidden)]
    pub sends: Vec<(To, M::Message)>,
    #[doc(hidden)]
    pub writes: Vec<(WriteId, Write<M::Record>)>,
    #[doc(hidden)]
    pub swallowed: Vec<(FaultId, SocketAddr, M::Message)>,
    #[doc(hidden)]
    pub felt: Vec<FaultId>,
    #[doc(hidden)]
    pub responses: Vec<(RequestId, M::Response)>,
    #[doc(hidden)]
    pub events: Vec<M::Event>,
    #[doc(hidden)]
    pub departed: bool,
    #[doc(hidden)]
    pub frames_sent: u64,
    #[doc(hidden)]
    pub bytes_sent: u64,
    #[doc(hidden)]
    pub summary: Option<OutputSummary>,
}

/// The destination of a message.
#[doc(hidden)]
#[derive(Debug)]
pub enum To {
    Many(Arc<[SocketAddr]>),
    One(SocketAddr),
    Back(Source),
}

/// A change of the records on a disk.
#[doc(hidden)]
#[derive(Debug)]
pub enum Write<R> {
    Append(R),
    Replace(Vec<R>),
}

/// One thing that a machine wants done. A driver should fail on a variant that it does not know.
#[non_exhaustive]
pub enum Effect<M: Machine> {
    /// From [`Effects::persist`].
    Persist {
        /// Names the write in [`Input::Persisted`](crate::Input::Persisted).
        write: WriteId,
        /// The record to append.
        record: M::Record,
    },
    /// From [`Effects::checkpoint`].
    Checkpoint {
        /// Names the write in [`Input::Persisted`](crate::Input::Persisted).
        write: WriteId,
        /// The records that replace all earlier ones.
        records: Vec<M::Record>,
    },
    /// From [`Effects::send`] and [`Effects::send_all`].
    Send {
        /// The address of the receiver.
        to: SocketAddr,
        /// The message to deliver.
        message: M::Message,
    },
    /// From [`Effects::reply`].
    Reply {
        /// The sender of an earlier message.
        to: Source,
        /// The message to deliver.
        message: M::Message,
    },
    /// From [`Effects::respond`].
    Respond {
        /// The request that is answered.
        id: RequestId,
        /// The answer.
        response: M::Response,
    },
    /// From [`Effects::event`].
    Event(M::Event),
    /// From [`Effects::depart`].
    Depart,
}

impl<M> Debug for Effect<M>
where
    M: Machine<Message: Debug, Record: Debug, Response: Debug, Event: Debug>,
{
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Persist { write, record } => f.debug_tuple("Persist").field(write).field(record).finish(),
            Self::Checkpoint { write, records } => {
                f.debug_tuple("Checkpoint").field(write).field(records).finish()
            }
            Self::Send { to, message } => f.debug_tuple("Send").field(to).field(message).finish(),
            Self::Reply { to, message } => f.debug_tuple("Reply").field(to).field(message).finish(),
            Self::Respond { id, response } => f.debug_tuple("Respond").field(id).field(response).finish(),
            Self::Event(event) => f.debug_tuple("Event").field(event).finish(),
            Self::Depart => f.write_str("Depart"),
        }
    }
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

    /// Writes a record; [`Input::Persisted`](crate::Input::Persisted) says when it is durable. Records become durable in the order of these calls.
    pub fn persist(&mut self, write: WriteId, record: M::Record) {
        self.writes.push((write, Write::Append(record)));
    }

    /// Replaces all records, including those of earlier calls that are not durable yet, by these.
    ///
    /// The replacement is atomic: after a crash, a boot finds either the old records or the new ones. [`Input::Persisted`](crate::Input::Persisted) reports
    /// it in order with the other writes. If it is refused, the old records stay, and later ones are appended to them.
    pub fn checkpoint(&mut self, write: WriteId, records: Vec<M::Record>) {
        self.writes.push((write, Write::Replace(records)));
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

/// What a driver or a unit test calls.
impl<M: Machine> Effects<M> {
    /// Takes everything that the machine has left, so that the value can be used for the next call.
    ///
    /// Writes come first, then messages, responses and events, each kind in the order of the machine's calls. A message to several
    /// addresses becomes one [`Effect::Send`] for each. [`Effect::Depart`] is last.
    pub fn drain(&mut self) -> Vec<Effect<M>> {
        let mut all = Vec::new();

        for (write, content) in self.writes.drain(..) {
            all.push(match content {
                Write::Append(record) => Effect::Persist { write, record },
                Write::Replace(records) => Effect::Checkpoint { write, records },
            });
        }

        for (destination, message) in self.sends.drain(..) {
            match destination {
                To::One(to) => all.push(Effect::Send { to, message }),
                To::Back(to) => all.push(Effect::Reply { to, message }),
                To::Many(targets) => {
                    all.extend(targets.iter().map(|&to| Effect::Send { to, message: message.clone() }));
                }
            }
        }

        all.extend(self.responses.drain(..).map(|(id, response)| Effect::Respond { id, response }));
        all.extend(self.events.drain(..).map(Effect::Event));
        if self.departed {
            all.push(Effect::Depart);
        }

        self.swallowed.clear();
        self.felt.clear();
        self.clear();
        all
    }
}

/// What an observer reads.
impl<M: Machine> Effects<M> {
    /// The events that the machine has reported, in order.
    pub fn events(&self) -> &[M::Event] {
        &self.events
    }

    /// What clients were told, in order.
    pub fn responses(&self) -> &[(RequestId, M::Response)] {
        &self.responses
    }

    /// Frames that a simulator has handed to its network in this call, one per target.
    pub const fn frames_sent(&self) -> u64 {
        self.frames_sent
    }

    /// Bytes of those frames' bodies.
    pub const fn bytes_sent(&self) -> u64 {
        self.bytes_sent
    }

    /// `None` unless a simulator has asked for it.
    #[doc(hidden)]
    pub const fn summary(&self) -> Option<&OutputSummary> {
        self.summary.as_ref()
    }

    /// Fills the summary, if one was asked for.
    #[doc(hidden)]
    #[cold]
    pub fn summarize(&mut self) {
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

    /// Resets the value for the next call. The caller has already taken the messages and the writes.
    #[doc(hidden)]
    #[inline]
    pub fn clear(&mut self) {
        self.responses.clear();
        self.events.clear();
        self.departed = false;
        self.frames_sent = 0;
        self.bytes_sent = 0;
    }
}
