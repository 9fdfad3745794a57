//! The hosts of a run: who they are, where they listen, and what they are doing.

use std::net::{Ipv4Addr, SocketAddr};

use firedrill_machine::WallTime;
use firedrill_machine::simulation::DiskHealth;

/// The port of the hosts that [`HostSpec::cluster`] makes.
const PORT: u16 = 7000;

/// A host before the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostSpec {
    /// Where it listens; what is sent to any other address does not reach it.
    pub addr: SocketAddr,
    /// Its wall clock when the run begins.
    pub wall: WallTime,
    /// Whether it boots when the run begins.
    pub from_start: bool,
    /// How its disk treats writes.
    pub disk: DiskHealth,
}

impl HostSpec {
    /// A host that boots when the run begins, with a wall clock that is right.
    pub const fn new(addr: SocketAddr) -> Self {
        Self { addr, wall: WallTime::AT_START, from_start: true, disk: DiskHealth::GOOD }
    }

    /// So many hosts at addresses of their own: 10.0.0.1:7000, 10.0.0.2:7000 and so on.
    pub fn cluster(count: u16) -> Vec<Self> {
        let addr = |host: u16| Ipv4Addr::from_bits(Ipv4Addr::new(10, 0, 0, 1).to_bits() + u32::from(host));
        (0..count).map(|host| Self::new(SocketAddr::from((addr(host), PORT)))).collect()
    }
}

/// What a host is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostState {
    /// Not started, killed or departed.
    Down,
    /// Running.
    Up,
    /// Running, but held.
    Paused,
}
