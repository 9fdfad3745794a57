//! What can be done to a cluster.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_machine::HostIx;
use firedrill_machine::simulation::DiskHealth;

use crate::network::{LinkSpec, Sieve};

/// One direction between two hosts: sender, receiver.
pub type Way = (HostIx, HostIx);

/// Something done to a cluster, with its targets resolved. `O` is what only one kind of cluster can have done to it.
#[derive(Debug, Clone, PartialEq)]
pub enum Fault<O = Infallible> {
    /// Power loss.
    Kill(HostIx),
    /// The operator asks a process to end: a `SIGTERM`. It goes down when it has said goodbye.
    Stop(HostIx),
    /// Boot what is down; what runs loses power first.
    Start {
        /// Who.
        host: HostIx,
        /// The machine restarts too, and its wall clock comes back off by this many microseconds.
        wall_step_us: Option<i64>,
        /// Where it listens from now on.
        addr: Option<SocketAddr>,
        /// It finds an empty disk.
        lose_disk: bool,
    },
    /// Its disk treats writes so from now on.
    Disk {
        /// Whose.
        host: HostIx,
        /// How.
        disk: DiskHealth,
    },
    /// Hold execution.
    Pause(HostIx),
    /// Go on.
    Resume(HostIx),
    /// Nothing gets through on these ways.
    Block(Vec<Way>),
    /// They are open.
    Unblock(Vec<Way>),
    /// What is sent on these ways is kept.
    Hold(Vec<Way>),
    /// What was kept is delivered, in order.
    Release(Vec<Way>),
    /// Of what is sent on these ways, frames of one kind are cut or held, or no longer.
    Sift {
        /// Where.
        ways: Vec<Way>,
        /// Which, by [`Machine::frame_kind`](crate::Machine::frame_kind).
        kind: &'static str,
        /// What becomes of them.
        how: Sieve,
        /// Whether it begins or ends.
        stands: bool,
    },
    /// Links behave so from now on.
    Link(Vec<Way>, LinkSpec),
    /// Flip a bit in so many frames of a million; 0 ends it.
    Corrupt(Vec<Way>, u32),
    /// Step the wall clock.
    ClockStep {
        /// Whose.
        host: HostIx,
        /// How far, in microseconds.
        by_us: i64,
    },
    /// Run both clocks at this rate, in millionths.
    ClockRate {
        /// Whose.
        host: HostIx,
        /// 1,000,000 is right.
        rate_ppm: u32,
    },
    /// Stop the wall clock, or let it go on from where it stood.
    ClockFreeze {
        /// Whose.
        host: HostIx,
        /// Whether it stands.
        frozen: bool,
    },
    /// Send captured frames again.
    Replay {
        /// Whose.
        from: HostIx,
        /// To whom.
        to: HostIx,
        /// Captured in this span of the run.
        captured: (Duration, Duration),
        /// Only frames of these kinds; of all when empty.
        only: Vec<&'static str>,
        /// At most so many, the earliest.
        count: usize,
    },
    /// What only this kind of cluster knows.
    Own(O),
}

impl<O> Fault<O> {
    /// Boots a host as it was: the same address, clock and disk.
    pub const fn start(host: HostIx) -> Self {
        Self::Start { host, wall_step_us: None, addr: None, lose_disk: false }
    }
}

impl Fault {
    /// The same for a cluster that knows faults of its own.
    pub fn widen<O>(self) -> Fault<O> {
        match self {
            Self::Kill(host) => Fault::Kill(host),
            Self::Stop(host) => Fault::Stop(host),
            Self::Start { host, wall_step_us, addr, lose_disk } => {
                Fault::Start { host, wall_step_us, addr, lose_disk }
            }
            Self::Disk { host, disk } => Fault::Disk { host, disk },
            Self::Pause(host) => Fault::Pause(host),
            Self::Resume(host) => Fault::Resume(host),
            Self::Block(ways) => Fault::Block(ways),
            Self::Unblock(ways) => Fault::Unblock(ways),
            Self::Hold(ways) => Fault::Hold(ways),
            Self::Release(ways) => Fault::Release(ways),
            Self::Sift { ways, kind, how, stands } => Fault::Sift { ways, kind, how, stands },
            Self::Link(ways, spec) => Fault::Link(ways, spec),
            Self::Corrupt(ways, rate_ppm) => Fault::Corrupt(ways, rate_ppm),
            Self::ClockStep { host, by_us } => Fault::ClockStep { host, by_us },
            Self::ClockRate { host, rate_ppm } => Fault::ClockRate { host, rate_ppm },
            Self::ClockFreeze { host, frozen } => Fault::ClockFreeze { host, frozen },
            Self::Replay { from, to, captured, only, count } => {
                Fault::Replay { from, to, captured, only, count }
            }
            Self::Own(none) => match none {},
        }
    }
}
