//! UDP sockets, with broadcast and multicast over IPv4.

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rustix::io::Errno;

use super::inet::Ends;
use super::packet::{Body, Marks, Packet, is_for_many};
use super::{Address, Control, Network, Protocol, Received, Socket, SocketId, Target};
use crate::abi::{ERR, HUP, IN, OUT, RDHUP, require, when};

/// How many names that did not resolve are kept for a message.
const UNRESOLVED_MAX: usize = 8;

/// A datagram with its sender and its destination.
type Arrived = (SocketAddr, (SocketAddr, Marks), Arc<[u8]>);

const IPV4_PAYLOAD_MAX: usize = 65_507;
const IPV6_PAYLOAD_MAX: usize = 65_527;
/// What Linux charges a receive buffer for each datagram, beside its bytes.
const OVERHEAD: usize = 768;

#[derive(Default)]
pub(super) struct Udp {
    pub(super) ends: Ends,
    pub(super) groups: BTreeSet<IpAddr>,
    inbox: VecDeque<Arrived>,
    charged: usize,
    is_write_shut: bool,
}

impl Udp {
    pub(super) fn poll(&self, socket: &Socket) -> u32 {
        OUT | when(!self.inbox.is_empty(), IN)
            | when(socket.is_read_shut, IN | RDHUP)
            | when(socket.is_read_shut && self.is_write_shut, HUP)
    }

    pub(super) fn unread(&self) -> usize {
        self.inbox.front().map_or(0, |(.., data)| data.len())
    }
}

impl Network {
    fn udp(&mut self, id: SocketId) -> &mut Udp {
        let Protocol::Udp(udp) = &mut self[id].protocol else { unreachable!("the caller has looked") };
        udp
    }

    fn route_datagram(&mut self, id: SocketId, to: SocketAddr) -> Result<(SocketAddr, SocketAddr), Errno> {
        let is_broadcast = is_for_many(to.ip()) && !to.ip().is_multicast();
        require(!is_broadcast || self[id].options.is_on(libc::SO_BROADCAST), Errno::ACCESS)?;
        self.route(id, to)
    }

    pub(super) fn connect_udp(&mut self, id: SocketId, target: &Target) -> Result<(), Errno> {
        let Target::Inet(to) = target else {
            self.disconnect(id);
            return Ok(());
        };
        // The address that an earlier `connect` chose may not reach this peer.
        let any = self[id].any(0);
        let ends = &mut self.udp(id).ends;
        ends.local.iter_mut().for_each(|local| local.set_ip(ends.chosen.unwrap_or(any).ip()));
        let (from, to) = self.route_datagram(id, *to)?;
        let ends = &mut self.udp(id).ends;
        (ends.local, ends.peer) = (Some(from), Some(to));
        Ok(())
    }

    pub(super) fn send_udp(
        &mut self,
        id: SocketId,
        data: &[u8],
        target: Option<&Target>,
        control: &Control,
    ) -> Result<usize, Errno> {
        let to = if let Some(Target::Inet(to)) = target {
            *to
        } else {
            self.udp(id).ends.peer.ok_or(Errno::DESTADDRREQ)?
        };
        require(to.port() != 0, Errno::INVAL)?;
        require(
            data.len() <= if to.is_ipv4() { IPV4_PAYLOAD_MAX } else { IPV6_PAYLOAD_MAX },
            Errno::MSGSIZE,
        )?;
        let (from, to) = self.route_datagram(id, to)?;
        self[id].error.take().map_or(Ok(()), Err)?;
        require(!self.udp(id).is_write_shut, Errno::PIPE)?;
        let usual = self[id].options.marks(to.ip());
        let marks =
            Marks { hops: control.hops.unwrap_or(usual.hops), class: control.class.unwrap_or(usual.class) };
        let packet = Packet { from, to, body: Body::Datagram(data.into(), marks) };
        let (loops, leaves) = if to.ip().is_multicast() {
            self[id].options.multicast_reach()
        } else {
            (is_for_many(to.ip()), true)
        };
        if loops {
            self.loopback.push_back(packet.clone());
        }
        if leaves {
            self.launch(packet);
        }
        Ok(data.len())
    }

    pub(super) fn receive_udp(&mut self, id: SocketId, room: usize, peeks: bool) -> Result<Received, Errno> {
        self[id].error.take().map_or(Ok(()), Err)?;

        let udp = self.udp(id);
        let (from, to, data) = udp.inbox.front().cloned().ok_or(Errno::AGAIN)?;
        if !peeks {
            udp.inbox.pop_front();
            udp.charged -= data.len() + OVERHEAD;
        }
        Ok(Received { from: Some(Address::Inet(from)), to: Some(to), ..Received::of(&data, room) })
    }

    /// As on Linux, it takes effect even where it fails.
    pub(super) fn shutdown_udp(&mut self, id: SocketId, reading: bool, writing: bool) -> Result<(), Errno> {
        self[id].is_read_shut |= reading;
        self.udp(id).is_write_shut |= writing;
        require(self.udp(id).ends.peer.is_some(), Errno::NOTCONN)
    }

    fn peer_of(&self, id: SocketId) -> Option<SocketAddr> {
        if let Protocol::Udp(udp) = &self[id].protocol { udp.ends.peer } else { None }
    }

    pub(super) fn deliver_datagram(&mut self, packet: &Packet, data: &Arc<[u8]>, marks: Marks) {
        let Packet { from, to, .. } = *packet;
        if to == super::dns::SERVER {
            return self.answer_query(packet, data, marks);
        }
        let is_member =
            |socket: &Socket| matches!(&socket.protocol, Protocol::Udp(udp) if udp.groups.contains(&to.ip()));
        // Once one socket has joined a group, all at the port hear it, unless they ask not to.
        let has_joined = to.ip().is_multicast() && self.sockets.values().any(is_member);
        let takes = |id: &SocketId| {
            let socket = &self[*id];
            let is_in_group = !to.ip().is_multicast()
                || is_member(socket)
                || has_joined && socket.options.hears_all_groups();
            socket.hears(to.ip()) && is_in_group && self.peer_of(*id).is_none_or(|peer| peer == from)
        };
        let mut takers: Vec<SocketId> = self.bound_to(libc::SOCK_DGRAM, to.port()).filter(takes).collect();
        if !is_for_many(to.ip()) {
            let connected = takers.iter().copied().rfind(|id| self.peer_of(*id).is_some());
            takers = connected.or_else(|| self.choose(takers, from)).into_iter().collect();
        }
        if takers.is_empty() {
            packet.refusal().into_iter().for_each(|refusal| self.launch(refusal));
        }
        for id in takers {
            let room = self[id].options.receive_buffer();
            let udp = self.udp(id);
            if udp.charged <= room {
                udp.charged += data.len() + OVERHEAD;
                udp.inbox.push_back((from, (to, marks), Arc::clone(data)));
                self.events.push_back((id, IN));
            }
        }
    }

    fn answer_query(&mut self, packet: &Packet, query: &[u8], marks: Marks) {
        let reply = if self.resolves_names {
            let names = self.hosts.dns_names();
            if let Some(name) = super::dns::unknown_name(query, &names)
                && self.unresolved.len() < UNRESOLVED_MAX
                && self.unresolved.insert(name.to_ascii_lowercase())
            {
                self.newly_unresolved.push(name.to_ascii_lowercase());
            }

            let answer = super::dns::answer(query, &names, self.hosts.may_move);
            answer.map(|answer| Packet {
                from: packet.to,
                to: packet.from,
                body: Body::Datagram(answer.into(), marks),
            })
        } else {
            self.has_refused_query = true;
            packet.refusal()
        };
        reply.into_iter().for_each(|reply| self.launch(reply));
    }

    /// Nobody is at a port: whoever is connected to it is told.
    pub(super) fn deliver_refusal(&mut self, packet: &Packet) {
        let is_told = |id: &SocketId| {
            self.peer_of(*id).map_or_else(|| self[*id].options.wants_errors(), |peer| peer == packet.from)
        };
        let told = self.bound_to(libc::SOCK_DGRAM, packet.to.port()).find(is_told);
        if let Some(id) = told {
            self[id].error = Some(Errno::CONNREFUSED);
            self.events.push_back((id, ERR));
        }
    }
}
