//! What the simulator tells a new [`Machine`], and what it tells observers of each call.

use std::net::SocketAddr;

use firedrill_machine::{Duration, HostIx, Input, Machine, Now, RequestId, Seed, Source, Written};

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
    #[doc(hidden)]
    pub const fn of<M: Machine>(input: &Input<M>) -> Self {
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
