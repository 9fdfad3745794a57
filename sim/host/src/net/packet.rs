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

    /// Whether it carries data, or opens a connection.
    pub(crate) fn is_request(&self) -> bool {
        self.bytes() > 0 || matches!(&self.body, Body::Segment(segment) if segment.flag == Flag::Open)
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
    /// The services with several replicas.
    balanced: Vec<(String, Vec<usize>)>,
    /// Further names, each with the service that it stands for.
    pub(crate) aliases: Vec<(String, String)>,
    /// Names that only the name server knows. They depend on the name of the checkout, which `/etc/hosts` must not.
    pub(crate) container_names: Vec<(String, HostIx)>,
    /// Whether random drills may give a name another address.
    pub(crate) may_move: bool,
}

impl Hosts {
    /// Names and addresses, and which of them is its own.
    pub const fn new(names: Arc<[(String, Ipv4Addr)]>, own: HostIx) -> Self {
        Self {
            names,
            own,
            balanced: Vec::new(),
            aliases: Vec::new(),
            container_names: Vec::new(),
            may_move: false,
        }
    }

    /// Gives each of these services an address of its own, as a load balancer has.
    pub(crate) fn balance(&mut self, services: impl Iterator<Item = (String, Vec<usize>)>) {
        self.balanced = services.filter(|(_, replicas)| replicas.len() > 1).collect();
    }

    /// A load balancer's health checks take lost replicas out.
    pub(crate) fn stop_balancing(&mut self, lost: &[HostIx]) {
        for (_, replicas) in &mut self.balanced {
            replicas.retain(|replica| !lost.contains(&HostIx(*replica)));
            assert!(!replicas.is_empty(), "`may_lose` is less than `replicas`");
        }
    }

    pub(crate) fn move_host(&mut self, host: HostIx, to: Ipv4Addr) {
        Arc::make_mut(&mut self.names)[host.0].1 = to;
    }

    /// Whether a host had this address before a failover. Each failover raises the second byte.
    pub(crate) fn is_former(&self, address: IpAddr) -> bool {
        const GENERATION: u32 = 0x00ff_0000;

        let IpAddr::V4(address) = address else { return false };
        let old = address.to_bits();
        self.names
            .iter()
            .map(|(_, current)| current.to_bits())
            .any(|new| old < new && old & !GENERATION == new & !GENERATION)
    }

    fn balancers(&self) -> impl Iterator<Item = (Ipv4Addr, &(String, Vec<usize>))> {
        (Ipv4Addr::new(10, 254, 0, 1).to_bits()..).map(Ipv4Addr::from_bits).zip(&self.balanced)
    }

    /// Where a socket gets to by an address: to one of the replicas, if it is that of a service.
    pub(crate) fn behind(&self, address: IpAddr, socket: u64) -> IpAddr {
        let Some((_, (_, replicas))) = self.balancers().find(|(own, _)| *own == address.to_canonical())
        else {
            return address;
        };
        // Not in turns: a client may open as many sockets for a request as there are replicas.
        let drawn = xxhash_rust::xxh3::xxh3_64_with_seed(&socket.to_le_bytes(), self.own.0 as u64);
        let replica = self.names[replicas[drawn as usize % replicas.len()]].1;
        if address.is_ipv4() { replica.into() } else { replica.to_ipv6_mapped().into() }
    }

    /// The addresses that a connection to a service or a host may reach.
    pub(crate) fn replicas_of(&self, name: &str) -> Vec<IpAddr> {
        match self.balanced.iter().find(|(service, _)| service == name) {
            Some((_, replicas)) => replicas.iter().map(|replica| self.names[*replica].1.into()).collect(),
            None => self.names.iter().filter(|(host, _)| host == name).map(|(_, ip)| (*ip).into()).collect(),
        }
    }

    pub(crate) fn name(&self, index: usize) -> &str {
        &self.names[index].0
    }

    /// The name of the host at an address, or else that address.
    pub(crate) fn name_at(&self, address: IpAddr) -> String {
        let known = self.names.iter().find(|(_, own)| *own == address.to_canonical());
        known.map_or_else(|| address.to_string(), |(name, _)| name.clone())
    }

    pub(crate) fn all(&self) -> &[(String, Ipv4Addr)] {
        &self.names
    }

    pub(crate) fn count(&self) -> usize {
        self.names.len()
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

    /// Whether an address leads to this host. That of nobody in particular does.
    pub(crate) fn is_own(&self, address: IpAddr) -> bool {
        address.is_loopback() || address.is_unspecified() || address == self.own_address()
    }

    pub(crate) fn is_known(&self, address: IpAddr) -> bool {
        self.is_own(address)
            || self.names.iter().any(|(_, known)| *known == address)
            || self.is_former(address)
    }

    /// Those of hosts, then of services with several, then aliases.
    fn all_names(&self) -> Vec<(&str, Ipv4Addr)> {
        let mut names: Vec<_> = self.names.iter().map(|(name, address)| (name.as_str(), *address)).collect();
        names.extend(self.balancers().map(|(address, (name, _))| (name.as_str(), address)));

        for (alias, service) in &self.aliases {
            let address = names.iter().find(|(name, _)| name == service).map(|(_, address)| *address);
            names.extend(address.map(|address| (alias.as_str(), address)));
        }
        names
    }

    pub(super) fn dns_names(&self) -> Vec<(&str, Ipv4Addr)> {
        let mut names = self.all_names();
        names.extend(self.container_names.iter().map(|(name, host)| (name.as_str(), self.names[host.0].1)));
        names
    }

    /// As `/etc/hosts` has them: all, or only its own.
    pub(crate) fn names(&self, with_others: bool) -> String {
        let mut text = "127.0.0.1 localhost\n".to_owned();
        for (name, address) in
            self.all_names().into_iter().filter(|(name, _)| with_others || *name == self.own_name())
        {
            // Writing to a string never fails.
            let _ = writeln!(text, "{address} {name}");
        }
        text
    }
}
