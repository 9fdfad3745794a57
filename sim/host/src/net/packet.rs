//! What simulated hosts send each other, and who they are.

use std::fmt::Write as _;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use firedrill_world::HostIx;

/// What crosses the network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Packet {
    pub(crate) from: SocketAddr,
    pub(crate) to: SocketAddr,
    pub(crate) body: Body,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Body {
    /// Part of a stream.
    Segment(Segment),
    Datagram(Arc<[u8]>, Marks),
    /// Nobody is at the port that a datagram went to.
    Refusal,
}

/// What one end of a stream tells the other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Segment {
    /// Tells the streams apart that had the same two addresses, as initial sequence numbers do.
    pub(crate) stream: u32,
    /// The place of `data` in the stream.
    pub(crate) at: u64,
    pub(crate) data: Arc<[u8]>,
    /// The stream ends behind `data`.
    pub(crate) ends: bool,
    /// Everything before this has arrived; the end of the stream counts as one byte.
    pub(crate) has: Option<u64>,
    /// What comes before this may be sent.
    pub(crate) takes: u64,
    pub(crate) flag: Flag,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flag {
    None,
    /// Opens a stream, or answers that; an answer says what it `has`.
    Open,
    /// Asks for an answer.
    Probe,
    /// There is no such stream, or no more.
    Reset,
}

impl Segment {
    /// The answer to somebody who speaks of a stream that does not exist.
    pub(crate) fn reset(stream: u32) -> Self {
        Self { stream, at: 0, data: Arc::default(), ends: false, has: None, takes: 0, flag: Flag::Reset }
    }
}

/// What the header of a datagram says beside its addresses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Marks {
    /// The time to live, or the hop limit.
    pub(crate) hops: u8,
    /// The type of service, or the traffic class.
    pub(crate) class: u8,
}

impl Packet {
    /// Bytes that a program sent.
    pub fn bytes(&self) -> usize {
        match &self.body {
            Body::Segment(segment) => segment.data.len(),
            Body::Datagram(data, _) => data.len(),
            Body::Refusal => 0,
        }
    }

    /// What the machine answers for a program that does not run.
    #[must_use]
    pub fn refusal(&self) -> Option<Self> {
        let body = match &self.body {
            Body::Segment(segment) if segment.flag != Flag::Reset => {
                Body::Segment(Segment::reset(segment.stream))
            }
            Body::Datagram(..) if !is_for_many(self.to.ip()) => Body::Refusal,
            Body::Segment(_) | Body::Datagram(..) | Body::Refusal => return None,
        };
        Some(Self { from: self.to, to: self.from, body })
    }
}

/// Whether an address is a multicast group or a broadcast. All hosts are on one network, 10.0.0.0/8.
pub(crate) fn is_for_many(address: IpAddr) -> bool {
    address.is_multicast()
        || [Ipv4Addr::BROADCAST, Ipv4Addr::new(10, 255, 255, 255)].map(IpAddr::V4).contains(&address)
}

/// All hosts of a run, as one of them sees them.
#[derive(Debug, Clone)]
pub struct Hosts {
    names: Arc<[(String, Ipv4Addr)]>,
    own: HostIx,
}

impl Hosts {
    /// Names and addresses, and which of them is its own.
    pub const fn new(names: Arc<[(String, Ipv4Addr)]>, own: HostIx) -> Self {
        Self { names, own }
    }

    pub(crate) fn own_name(&self) -> &str {
        &self.names[self.own.0].0
    }

    pub(crate) fn own_address(&self) -> Ipv4Addr {
        self.names[self.own.0].1
    }

    pub(crate) const fn own_index(&self) -> usize {
        self.own.0
    }

    /// The names of all, or of all others.
    pub(crate) fn others(&self, with_itself: bool) -> Vec<&str> {
        let wanted = |(ix, _): &(usize, &(String, Ipv4Addr))| with_itself || *ix != self.own.0;
        self.names.iter().enumerate().filter(wanted).map(|(_, (name, _))| name.as_str()).collect()
    }

    /// Whether an address leads to this host. That of nobody in particular does.
    pub(crate) fn is_own(&self, address: IpAddr) -> bool {
        address.is_loopback() || address.is_unspecified() || address == self.own_address()
    }

    pub(crate) fn is_known(&self, address: IpAddr) -> bool {
        self.is_own(address) || self.names.iter().any(|(_, known)| *known == address)
    }

    /// As `/etc/hosts` has them: all, or only its own.
    pub(crate) fn names(&self, with_others: bool) -> String {
        let mut text = "127.0.0.1 localhost\n".to_owned();
        for (name, address) in self.names.iter().filter(|(name, _)| with_others || name == self.own_name()) {
            // Writing to a string never fails.
            let _ = writeln!(text, "{address} {name}");
        }
        text
    }
}
