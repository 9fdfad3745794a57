//! The trait of a state machine, and its inputs.

use serde::{Deserialize, Serialize};

use crate::effects::Effects;
use crate::ids::{RequestId, Source, WriteId};
use crate::simulation::{DiskHealth, FaultId, Vacancy};
use crate::time::{Instant, Now};

/// A process without I/O. Use `()` for any associated type that it does not need.
///
/// Most machines implement [`handle`](Self::handle), [`next_wake`](Self::next_wake) and [`frame_kind`](Self::frame_kind). Only the
/// event simulator uses `HAS_WALL_TIMERS`, `corrupt`, `held`, `absent` and `refuse`, which model the host around a process.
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

    /// Handles one input and any timers that are due, and leaves the resulting effects in `effects`.
    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>);

    /// When to send [`Input::Wake`] at the latest, on the machine's monotonic clock. May move with every call.
    fn next_wake(&self) -> Option<Instant> {
        None
    }

    /// The operator asks the process to end: a `SIGTERM`. It runs on until it calls [`Effects::depart`], which it may do in a
    /// later call. By default it departs at once.
    fn stop(&mut self, _now: Now, effects: &mut Effects<Self>) {
        effects.depart();
    }

    /// The size of the body in bytes, if the message is a whole frame. `None` marks a control packet of a connection, which has latency
    /// and is stopped by cuts, but is exempt from loss, duplication, reordering, bandwidth limits and statistics.
    fn frame_bytes(_message: &Self::Message) -> Option<usize> {
        Some(size_of::<Self::Message>())
    }

    /// The kind of a message in one word, for the record of the traffic and for faults that act on one kind only.
    fn frame_kind(_message: &Self::Message) -> &'static str {
        "message"
    }

    /// Flips the bit that `draw` selects. False when there is nothing to flip.
    fn corrupt(_message: &mut Self::Message, _draw: u64) -> bool {
        false
    }

    /// Handles a message that reaches the host while its process is paused, as a kernel would. Returns the message to deliver when
    /// the process resumes, if any.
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

/// What became of a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Written {
    /// It is durable, or the disk says so.
    Durable,
    /// Nothing of it was written.
    Refused,
}
