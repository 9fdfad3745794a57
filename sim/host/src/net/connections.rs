//! The TCP connections of a machine, as faults and `/proc` see them.

use std::net::{IpAddr, SocketAddr};

use firedrill::inspect::{ConnectionId, ForgottenBy};
use firedrill::scenario::Operation;

use super::inet::Tcp;
use super::packet::Segment;
use super::tap::Message;
use super::tcp::Stream;
use super::{Network, Protocol, SocketId};
use crate::observe::connections::note_forgotten;

// The states in `/proc/net/tcp`, as `include/net/tcp_states.h` of Linux numbers them.
const TCP_ESTABLISHED: u8 = 0x01;
const TCP_SYN_SENT: u8 = 0x02;
const TCP_FIN_WAIT2: u8 = 0x05;
const TCP_CLOSE_WAIT: u8 = 0x08;
const TCP_LAST_ACK: u8 = 0x09;
const TCP_LISTEN: u8 = 0x0a;

impl Network {
    /// The open connections that leave this machine, each by its own end and the peer's.
    pub(crate) fn connections(&self, port: Option<u16>) -> impl Iterator<Item = (SocketAddr, SocketAddr)> {
        self.connections_where(port, Stream::is_open)
    }

    /// The open connections, and those in SYN-RECEIVED, which the peer may already regard as open.
    pub(crate) fn resettable_connections(
        &self,
        port: Option<u16>,
    ) -> impl Iterator<Item = (SocketAddr, SocketAddr)> {
        self.connections_where(port, |stream| stream.is_open() || stream.is_syn_received())
    }

    fn connections_where(
        &self,
        port: Option<u16>,
        counts: fn(&Stream) -> bool,
    ) -> impl Iterator<Item = (SocketAddr, SocketAddr)> {
        let is_counted = move |id: SocketId| {
            let Protocol::Tcp(tcp) = &self[id].protocol else { return false };
            tcp.stream.as_ref().is_some_and(counts)
        };

        let open = self.streams.iter().filter(move |(_, id)| is_counted(**id)).map(|(ends, _)| *ends);
        open.filter(move |(own, peer)| {
            !self.hosts.is_own(peer.ip()) && port.is_none_or(|port| [own.port(), peer.port()].contains(&port))
        })
    }

    /// Whether a segment continues what has arrived on a connection.
    pub(crate) fn is_next_segment(&self, ends: (SocketAddr, SocketAddr), segment: &Segment) -> bool {
        let protocol = self.streams.get(&ends).map(|id| &self[*id].protocol);
        matches!(protocol, Some(Protocol::Tcp(Tcp { stream: Some(stream), .. })) if stream.expects(segment))
    }

    pub(crate) fn connection_id(&self, id: SocketId) -> Option<ConnectionId> {
        let Protocol::Tcp(tcp) = &self.sockets.get(&id)?.protocol else { return None };
        Some(ConnectionId { local: tcp.ends.local?, peer: tcp.ends.peer?, stream: tcp.stream.as_ref()?.id() })
    }

    /// The machine goes down, and its connections vanish.
    pub(crate) fn note_power_off(&self) {
        for &id in self.streams.values() {
            let Some(connection) = self.connection_id(id) else { continue };
            let is_closed = matches!(&self[id].protocol, Protocol::Tcp(tcp) if tcp.is_orphan);
            note_forgotten(connection, if is_closed { ForgottenBy::Close } else { ForgottenBy::PowerLoss });
        }
    }

    /// Resets one of the open connections, as a firewall would.
    pub(crate) fn break_off(&mut self, ends: (SocketAddr, SocketAddr), tells_peer: bool) {
        if !tells_peer && let Some(connection) = self.connection_id(self.streams[&ends]) {
            note_forgotten(connection, ForgottenBy::Fault);
        }

        self.lose_held_message(ends);
        self.change_stream(self.streams[&ends], |stream, now, out| {
            // Acknowledge first. Otherwise the peer would soon retransmit, and so learn of the reset.
            stream.say(out);

            let reset = Segment::reset(stream.id());
            stream.receive(now, &reset, out);
            if tells_peer {
                out.push(reset);
            }
        });
    }

    /// A connection that breaks at a breakpoint takes its request or reply with it.
    fn lose_held_message(&mut self, ends: (SocketAddr, SocketAddr)) {
        let id = self.streams[&ends];
        let is_its_own =
            |stream: &Stream, held: &Message| held.connection.0 == stream.id() && held.port == ends.0.port();

        let Some(held) = self.held_message.clone() else { return };
        let Some(stream) = self.tcp(id).stream.as_mut().filter(|stream| is_its_own(stream, &held)) else {
            return;
        };
        if held.operation == Operation::Request {
            let _discarded = stream.read(&mut vec![0; stream.unread()], false, &mut Vec::new());
            self.withhold_request(id);
        } else {
            self.outgoing.retain(|packet| (packet.from, packet.to) != ends);
        }
    }

    /// `/proc/net/tcp` or `/proc/net/tcp6`.
    pub(crate) fn list_tcp(&self, domain: i32) -> String {
        // Linux prints an address as 32-bit words in the byte order of the machine.
        let hex = |address: SocketAddr| {
            let bytes = match address.ip() {
                IpAddr::V4(ip) if domain == libc::AF_INET => ip.octets().to_vec(),
                IpAddr::V4(ip) => ip.to_ipv6_mapped().octets().to_vec(),
                IpAddr::V6(ip) => ip.octets().to_vec(),
            };
            let digits = bytes.chunks(4).flat_map(|word| word.iter().rev()).map(|byte| format!("{byte:02X}"));
            format!("{}:{:04X}", digits.collect::<String>(), address.port())
        };

        let row = |id: &SocketId| {
            let socket = &self[*id];
            let Protocol::Tcp(tcp) = &socket.protocol else { return None };
            let stream = tcp.stream.as_ref().filter(|stream| !stream.is_over());
            let state = match stream.map(|stream| (stream.is_open(), stream.is_shut(), stream.has_ended())) {
                None => tcp.listener.as_ref().map(|_| TCP_LISTEN)?,
                Some((false, ..)) => TCP_SYN_SENT,
                Some((_, false, false)) => TCP_ESTABLISHED,
                Some((_, true, false)) => TCP_FIN_WAIT2,
                Some((_, false, true)) => TCP_CLOSE_WAIT,
                Some((_, true, true)) => TCP_LAST_ACK,
            };

            let local = hex(tcp.ends.local?);
            let peer = hex(tcp.ends.peer.unwrap_or_else(|| socket.any(0)));
            let queues = format!("{:08X}:{:08X}", self.unsent(*id), self.unread(*id));
            (socket.domain == domain)
                .then(|| format!("{local} {peer} {state:02X} {queues} 00:00000000 00000000 0 0 {} 1", id.0))
        };

        let rows =
            self.sockets.keys().filter_map(row).enumerate().map(|(slot, row)| format!("{slot:4}: {row}\n"));
        let head = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";
        rows.fold(head.to_owned(), |text, row| text + &row)
    }
}
