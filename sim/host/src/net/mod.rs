//! The sockets of one machine: TCP and UDP between hosts and on loopback, Unix sockets, and as much netlink as lists interfaces.
//!
//! Nothing here blocks: an operation that would fails with `EAGAIN`, and [`Network::events`] says when to try again. Loopback takes
//! no time.

mod address;
pub(crate) mod arrivals;
pub(crate) mod calls;
mod connections;
pub(crate) mod dns;
pub(crate) mod error_replies;
mod gateway;
mod inet;
pub(crate) mod netlink;
mod options;
mod outside;
pub(crate) mod packet;
pub(crate) mod tap;
pub(crate) mod tcp;
mod time_wait;
mod udp;
mod unix;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::rc::Rc;

use firedrill::orchestrator::Traffic;
use firedrill_world::{Instant, Rng};
use rustix::io::Errno;

pub(crate) use self::address::Address;
use self::inet::Tcp;
pub(crate) use self::options::Options;
use self::packet::{Hosts, Marks, Packet};
pub(crate) use self::time_wait::TimeWait;
use self::udp::Udp;
use self::unix::Unix;
pub(crate) use self::unix::UnixKey;
use crate::abi::{IN, OUT, Ucred, when};
use crate::file::OpenFile;
use crate::id_map::IdMap;
use crate::tls;

/// `net.core.somaxconn`
pub(crate) const BACKLOG_MAX: usize = 4096;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketId(pub(crate) u64);

#[expect(clippy::large_enum_variant, reason = "most sockets are of the largest kind")]
enum Protocol {
    Tcp(Tcp),
    Udp(Udp),
    Unix(Unix),
    /// With its port, and the answers that wait.
    Netlink(u32, VecDeque<Vec<u8>>),
}

pub(crate) struct Socket {
    pub(crate) domain: i32,
    /// `SOCK_STREAM` and its like.
    pub(crate) kind: i32,
    pub(crate) options: Options,
    /// What `SO_ERROR` reads, unless a stream has failed.
    error: Option<Errno>,
    is_read_shut: bool,
    protocol: Protocol,
}

/// What `sendmsg` passes beside the data.
#[derive(Clone, Default)]
pub(crate) struct Control {
    pub(crate) rights: Vec<Rc<OpenFile>>,
    pub(crate) sender: Ucred,
    /// In place of the socket's own [`Marks`].
    pub(crate) hops: Option<u8>,
    pub(crate) class: Option<u8>,
}

impl Control {
    pub(crate) fn of(sender: Ucred) -> Self {
        Self { sender, ..Self::default() }
    }
}

/// Where a message or a connection goes.
pub(crate) enum Target {
    Inet(SocketAddr),
    Unix(UnixKey),
    /// `AF_UNSPEC`, or the kernel's netlink.
    Nobody,
}

#[derive(Default)]
pub(crate) struct Received {
    pub(crate) data: Vec<u8>,
    /// Of the whole message, if it was cut.
    pub(crate) length: usize,
    pub(crate) from: Option<Address>,
    /// The address that a datagram was sent to.
    pub(crate) to: Option<(SocketAddr, Marks)>,
    pub(crate) control: Control,
}

impl Received {
    fn of(message: &[u8], room: usize) -> Self {
        Self { data: message[..message.len().min(room)].to_vec(), length: message.len(), ..Self::default() }
    }
}

pub(crate) struct Network {
    pub(crate) hosts: Hosts,
    /// Whether the name server answers, and whether it has just failed to.
    pub(crate) resolves_names: bool,
    pub(crate) has_refused_query: bool,
    /// The first names that programs have looked up in vain.
    unresolved: BTreeSet<String>,
    /// Those of them that have not been reported.
    pub(crate) newly_unresolved: Vec<String>,
    /// `Some` on the host of an outside service, which takes connections to any port.
    pub(crate) acceptor: Option<tls::Acceptor>,
    /// The port that those connections go to if nothing listens on theirs. Without it, that is the lowest one.
    pub(crate) main_port: Option<u16>,
    /// Each with the name of the caller.
    pub(crate) tls_failures: Vec<(String, tls::Failure)>,
    pub(crate) error_replies: error_replies::ErrorReplies,
    /// The hosts of its own service. Their requests get no error replies, and are no calls.
    pub(crate) replicas: Vec<usize>,
    /// Whether whole requests are kept for the checks of effects, and what has been seen of them.
    pub(crate) follows_calls: bool,
    pub(crate) calls: Vec<calls::CallEvent>,
    pub(crate) now: Instant,
    /// Sockets that something has happened to, with the events of `poll` that it may concern.
    pub(crate) events: VecDeque<(SocketId, u32)>,
    /// For other hosts, and for clients.
    pub(crate) outgoing: Vec<Packet>,
    /// Whether the requests of other hosts are [followed](tap), and what has been seen of them.
    pub(crate) is_tapped: bool,
    pub(crate) traffic: Vec<Traffic>,
    /// The requests and replies that breakpoints have yet to see.
    pub(crate) messages: Vec<tap::Message>,
    /// The one at which this host stands still.
    pub(crate) held_message: Option<tap::Message>,
    /// The port whose listener takes all new connections of other hosts, as after a DNAT rule.
    pub(crate) diverted_to: Option<u16>,
    sockets: IdMap<SocketId, Socket>,
    last_id: u64,
    /// Who has each port, of streams and of datagrams.
    bound: BTreeMap<(i32, u16), Vec<SocketId>>,
    /// By the own address and the peer's.
    streams: BTreeMap<(SocketAddr, SocketAddr), SocketId>,
    pub(crate) time_wait: TimeWait,
    unix_names: BTreeMap<UnixKey, SocketId>,
    loopback: VecDeque<Packet>,
    /// Empty between calls, and kept for its allocation.
    segments: Vec<packet::Segment>,
    timers: BTreeSet<(Instant, SocketId)>,
    /// Both begin anywhere, so that a boot is not taken for the one before.
    last_port: u16,
    last_stream: u32,
}

impl std::ops::Index<SocketId> for Network {
    type Output = Socket;

    fn index(&self, id: SocketId) -> &Socket {
        &self.sockets[&id]
    }
}

impl std::ops::IndexMut<SocketId> for Network {
    fn index_mut(&mut self, id: SocketId) -> &mut Socket {
        self.sockets.get_mut(&id).expect("a socket outlives its file")
    }
}

impl Network {
    pub(crate) fn new(hosts: Hosts, now: Instant, rng: &mut Rng) -> Self {
        Self {
            hosts,
            resolves_names: true,
            has_refused_query: false,
            unresolved: BTreeSet::new(),
            newly_unresolved: Vec::new(),
            acceptor: None,
            main_port: None,
            tls_failures: Vec::new(),
            error_replies: error_replies::ErrorReplies::default(),
            replicas: Vec::new(),
            follows_calls: false,
            calls: Vec::new(),
            now,
            events: VecDeque::new(),
            outgoing: Vec::new(),
            is_tapped: false,
            diverted_to: None,
            traffic: Vec::new(),
            messages: Vec::new(),
            held_message: None,
            sockets: IdMap::new(),
            last_id: 0,
            bound: BTreeMap::new(),
            streams: BTreeMap::new(),
            time_wait: TimeWait::default(),
            unix_names: BTreeMap::new(),
            loopback: VecDeque::new(),
            segments: Vec::new(),
            timers: BTreeSet::new(),
            last_port: rng.between(inet::EPHEMERAL.start.into(), inet::EPHEMERAL.end.into()) as u16,
            last_stream: rng.u64() as u32,
        }
    }

    /// # Errors
    /// As `socket`.
    pub(crate) fn create(&mut self, domain: i32, kind: i32, protocol: i32) -> Result<SocketId, Errno> {
        use libc::{
            AF_INET, AF_INET6, AF_NETLINK, AF_UNIX, SOCK_DGRAM, SOCK_RAW, SOCK_SEQPACKET, SOCK_STREAM,
        };
        let protocol = match (domain, kind, protocol) {
            (AF_INET | AF_INET6, SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp(Tcp::default()),
            (AF_INET | AF_INET6, SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp(Udp::default()),
            (AF_UNIX, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET, 0 | AF_UNIX) => {
                Protocol::Unix(Unix::default())
            }
            (AF_NETLINK, SOCK_RAW | SOCK_DGRAM, libc::NETLINK_ROUTE) => Protocol::Netlink(0, VecDeque::new()),
            (AF_INET | AF_INET6, SOCK_RAW, 1..) => return Err(Errno::PERM),
            (AF_INET | AF_INET6 | AF_UNIX | AF_NETLINK, SOCK_STREAM..=SOCK_RAW, _) => {
                return Err(Errno::PROTONOSUPPORT);
            }
            (AF_INET | AF_INET6 | AF_UNIX | AF_NETLINK, 0..=10, _) => return Err(Errno::SOCKTNOSUPPORT),
            (_, 0..=10, _) => return Err(Errno::AFNOSUPPORT),
            _ => return Err(Errno::INVAL),
        };
        Ok(self.add(domain, kind, Options::default(), protocol))
    }

    fn add(&mut self, domain: i32, kind: i32, options: Options, protocol: Protocol) -> SocketId {
        self.last_id += 1;
        let socket = Socket { domain, kind, options, error: None, is_read_shut: false, protocol };
        self.sockets.insert(SocketId(self.last_id), Box::new(socket));
        SocketId(self.last_id)
    }

    /// A Unix socket with a path has its `key` from the file system.
    pub(crate) fn bind(&mut self, id: SocketId, address: Address, key: Option<UnixKey>) -> Result<(), Errno> {
        match (&mut self[id].protocol, address) {
            (Protocol::Unix(_), Address::Unix(name)) => self.bind_unix(id, name, key),
            (Protocol::Netlink(port, _), Address::Netlink(wanted)) => {
                *port = if wanted == 0 { id.0 as u32 } else { wanted };
                Ok(())
            }
            (_, Address::Inet(address)) => self.bind_inet(id, address),
            (Protocol::Unix(_), _) => Err(Errno::INVAL),
            _ => Err(Errno::AFNOSUPPORT),
        }
    }

    pub(crate) fn listen(&mut self, id: SocketId, backlog: i32, caller: Ucred) -> Result<(), Errno> {
        let backlog = (backlog.cast_unsigned() as usize).min(BACKLOG_MAX);
        match self[id].protocol {
            Protocol::Tcp(_) => self.listen_tcp(id, backlog),
            Protocol::Unix(_) if self[id].kind != libc::SOCK_DGRAM => self.listen_unix(id, backlog, caller),
            Protocol::Unix(_) | Protocol::Udp(_) | Protocol::Netlink(..) => Err(Errno::OPNOTSUPP),
        }
    }

    pub(crate) fn is_listening(&self, id: SocketId) -> bool {
        match &self[id].protocol {
            Protocol::Tcp(tcp) => tcp.listener.is_some(),
            Protocol::Unix(unix) => unix.listener.is_some(),
            Protocol::Udp(_) | Protocol::Netlink(..) => false,
        }
    }

    /// Whether a client could reach anything here.
    pub(crate) fn has_open_port(&self) -> bool {
        self.bound.keys().any(|(kind, port)| *kind == libc::SOCK_DGRAM || self.listens_on(*port))
    }

    pub(crate) fn listens_on(&self, port: u16) -> bool {
        self.bound.get(&(libc::SOCK_STREAM, port)).into_iter().flatten().any(|id| self.is_listening(*id))
    }

    pub(crate) fn accept(&mut self, id: SocketId) -> Result<SocketId, Errno> {
        let Socket { protocol, kind, is_read_shut, .. } = &mut self[id];
        let listener = match protocol {
            Protocol::Tcp(Tcp { listener, .. }) => listener,
            Protocol::Unix(Unix { listener, .. }) if *kind != libc::SOCK_DGRAM => listener,
            Protocol::Unix(_) | Protocol::Udp(_) | Protocol::Netlink(..) => return Err(Errno::OPNOTSUPP),
        };
        let waiting = listener.as_mut().ok_or(Errno::INVAL)?.waiting.pop_front();
        let accepted = waiting.ok_or(if *is_read_shut { Errno::INVAL } else { Errno::AGAIN })?;
        // Those who wait for room in the backlog.
        self.events.push_back((id, OUT));
        Ok(accepted)
    }

    /// # Errors
    /// `EINPROGRESS` when a stream is asked for, and `EALREADY` until that is answered.
    pub(crate) fn connect(&mut self, id: SocketId, target: &Target, caller: Ucred) -> Result<(), Errno> {
        match self[id].protocol {
            Protocol::Tcp(_) => self.connect_tcp(id, target),
            Protocol::Udp(_) => self.connect_udp(id, target),
            Protocol::Unix(_) => self.connect_unix(id, target, caller),
            Protocol::Netlink(..) => Ok(()),
        }
    }

    /// Returns how many bytes it took: all or none of a message.
    pub(crate) fn send(
        &mut self,
        id: SocketId,
        data: &[u8],
        target: Option<&Target>,
        control: &Control,
    ) -> Result<usize, Errno> {
        let own = self.hosts.own_address();
        match &mut self[id].protocol {
            Protocol::Tcp(_) => self.send_tcp(id, data),
            Protocol::Udp(_) => self.send_udp(id, data, target, control),
            Protocol::Unix(_) => self.send_unix(id, data, target, control),
            Protocol::Netlink(port, answers) => {
                *port = if *port == 0 { id.0 as u32 } else { *port };
                let mut request = data.to_vec();
                // The answer names the socket's port.
                request.get_mut(12..16).ok_or(Errno::INVAL)?.copy_from_slice(&port.to_le_bytes());
                answers.push_back(netlink::answer(&request, own).ok_or(Errno::PERM)?);
                self.events.push_back((id, IN));
                Ok(data.len())
            }
        }
    }

    pub(crate) fn receive(&mut self, id: SocketId, room: usize, peeks: bool) -> Result<Received, Errno> {
        match &mut self[id].protocol {
            Protocol::Tcp(_) => self.receive_tcp(id, room, peeks),
            Protocol::Udp(_) => self.receive_udp(id, room, peeks),
            Protocol::Unix(_) => self.receive_unix(id, room, peeks),
            Protocol::Netlink(_, answers) => {
                let answer = if peeks { answers.front().cloned() } else { answers.pop_front() };
                Ok(Received {
                    from: Some(Address::Netlink(0)),
                    ..Received::of(&answer.ok_or(Errno::AGAIN)?, room)
                })
            }
        }
    }

    pub(crate) fn shutdown(&mut self, id: SocketId, reading: bool, writing: bool) -> Result<(), Errno> {
        self.events.push_back((id, crate::abi::ANY));
        match self[id].protocol {
            Protocol::Tcp(_) => self.shutdown_tcp(id, reading, writing),
            Protocol::Udp(_) => self.shutdown_udp(id, reading, writing),
            Protocol::Unix(_) => {
                self.shutdown_unix(id, reading, writing);
                Ok(())
            }
            Protocol::Netlink(..) => Err(Errno::OPNOTSUPP),
        }
    }

    /// Its last file descriptor is closed. A TCP stream lives on until it is over.
    pub(crate) fn close(&mut self, id: SocketId) {
        match self[id].protocol {
            Protocol::Tcp(_) => self.close_tcp(id),
            Protocol::Unix(_) => self.close_unix(id),
            Protocol::Udp(_) | Protocol::Netlink(..) => self.remove(id),
        }
    }

    fn remove(&mut self, id: SocketId) {
        self.unbind(id);
        self.sockets.remove(&id);
    }

    pub(crate) fn poll(&self, id: SocketId) -> u32 {
        let socket = &self[id];
        let events = match &socket.protocol {
            Protocol::Tcp(tcp) => tcp.poll(socket),
            Protocol::Udp(udp) => udp.poll(socket),
            Protocol::Unix(unix) => self.poll_unix(socket, unix),
            Protocol::Netlink(_, answers) => OUT | when(!answers.is_empty(), IN),
        };
        events | when(socket.error.is_some(), crate::abi::ERR)
    }

    /// `FIONREAD`
    pub(crate) fn unread(&self, id: SocketId) -> usize {
        match &self[id].protocol {
            Protocol::Tcp(tcp) => tcp.unread(),
            Protocol::Udp(udp) => udp.unread(),
            Protocol::Unix(unix) => unix.unread(self[id].kind),
            Protocol::Netlink(_, answers) => answers.front().map_or(0, Vec::len),
        }
    }

    /// `SIOCOUTQ`
    pub(crate) fn unsent(&self, id: SocketId) -> usize {
        match &self[id].protocol {
            Protocol::Tcp(tcp) => tcp.stream.as_ref().map_or(0, tcp::Stream::unacknowledged),
            Protocol::Unix(unix) => self.queued_at_peer(unix),
            Protocol::Udp(_) | Protocol::Netlink(..) => 0,
        }
    }

    pub(crate) fn local_address(&self, id: SocketId) -> Address {
        match &self[id].protocol {
            Protocol::Tcp(_) | Protocol::Udp(_) => {
                Address::Inet(self[id].local().unwrap_or_else(|| self[id].any(0)))
            }
            Protocol::Unix(unix) => Address::Unix(unix.name.clone()),
            Protocol::Netlink(port, _) => Address::Netlink(*port),
        }
    }

    /// With `even_if_over`, also of a stream that has failed, as `accept` tells it.
    pub(crate) fn peer_address(&self, id: SocketId, even_if_over: bool) -> Option<Address> {
        match &self[id].protocol {
            Protocol::Tcp(tcp) => {
                let is_connected =
                    tcp.stream.as_ref().is_some_and(|stream| stream.is_open() && !stream.is_over());
                tcp.ends.peer.filter(|_| is_connected || even_if_over).map(Address::Inet)
            }
            Protocol::Udp(udp) => udp.ends.peer.map(Address::Inet),
            Protocol::Unix(unix) => unix.peer.as_ref().map(|peer| Address::Unix(self.peer_name(peer))),
            Protocol::Netlink(..) => Some(Address::Netlink(0)),
        }
    }

    /// Whether there is work for [`Self::deliver_loopback`], or an event.
    pub(crate) fn is_busy(&self) -> bool {
        !self.loopback.is_empty() || !self.events.is_empty()
    }

    pub(crate) fn deliver_loopback(&mut self) {
        while let Some(packet) = self.loopback.pop_front() {
            self.deliver(&packet);
        }
    }

    pub(crate) fn deliver(&mut self, packet: &Packet) {
        match &packet.body {
            packet::Body::Segment(segment) => self.deliver_segment(packet, segment),
            packet::Body::Datagram(data, marks) => self.deliver_datagram(packet, data, *marks),
            packet::Body::Refusal => self.deliver_refusal(packet),
        }
    }

    fn launch(&mut self, packet: Packet) {
        crate::observe::recording::capture(&packet);
        if self.hosts.is_own(packet.to.ip()) {
            self.loopback.push_back(packet)
        } else {
            if self.is_tapped && matches!(packet.body, packet::Body::Datagram(..)) {
                self.traffic.push(Traffic::Datagram(self.host_at(packet.to.ip())));
            }
            self.outgoing.push(packet)
        }
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.timers.first().map(|(at, _)| *at)
    }
}

/// The connections that wait to be accepted.
#[derive(Default)]
struct Listener {
    waiting: VecDeque<SocketId>,
    backlog: usize,
}

impl Listener {
    /// Linux takes one more than it is asked to.
    fn is_full(&self) -> bool {
        self.waiting.len() > self.backlog
    }
}
