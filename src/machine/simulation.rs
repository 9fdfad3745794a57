//! What only a simulator and a machine that models a whole host exchange. `firedrill-world` exports the part that is offered.

use crate::ids::HostIx;
use crate::time::{Duration, Instant};

/// A handle to an applied fault, to ask later whether it changed anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultId(pub usize);

/// How a disk treats writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskHealth {
    /// Each write is durable after this long, never before the one ahead of it.
    Answers(Duration),
    /// Each write is refused after this long.
    Full(Duration),
    /// Each write is reported as durable after this long, but a power loss takes back what was written since this
    /// began.
    Unsynced(Duration),
    /// No write completes.
    Dead,
}

impl DiskHealth {
    /// As good as a disk can be.
    pub const GOOD: Self = Self::Answers(Duration::ZERO);

    /// `None` if no write completes.
    #[doc(hidden)]
    pub const fn latency(self) -> Option<Duration> {
        match self {
            Self::Answers(latency) | Self::Full(latency) | Self::Unsynced(latency) => Some(latency),
            Self::Dead => None,
        }
    }
}

/// A host that has had power until now, and whose process is gone.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Vacancy {
    /// The host.
    pub host: HostIx,
    /// The monotonic clock of its last boot.
    pub now: Instant,
    /// The state of its disk.
    pub health: DiskHealth,
    /// Whether it loses power even if its process had ended before.
    pub cuts_power: bool,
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
