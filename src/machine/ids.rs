//! The numbers by which a machine names hosts, requests and writes.

use serde::{Deserialize, Serialize};

/// A host, by its position in the cluster's list of hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct HostIx(pub usize);

/// Where a message came from. A host is always the same source, also after its restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Source(pub u32);

impl Source {
    /// The source of the messages of this host.
    ///
    /// # Panics
    ///
    /// If the position does not fit in 32 bits.
    pub fn of(host: HostIx) -> Self {
        Self(u32::try_from(host.0).expect("a cluster has fewer than 2^32 hosts"))
    }

    /// The host that sent the message.
    ///
    /// A drill with `replay_frames` also delivers messages from strangers, whose positions lie beyond the list of hosts.
    pub const fn host(self) -> HostIx {
        HostIx(self.0 as usize)
    }
}

/// The number of a client's request. It is unique across the hosts of a cluster and their restarts, and says nothing about order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RequestId(pub u64);

/// A write's name, chosen by the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct WriteId(pub u64);
