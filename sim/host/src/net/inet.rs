//! Ports, and TCP sockets around their [streams](super::tcp).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;

use firedrill::orchestrator::{Caller, Traffic};
use firedrill_world::Instant;
use rustix::io::Errno;

use super::gateway::{Closing, Gateway};
use super::packet::{Body, Flag, Packet, Segment, is_for_many};
use super::tap::{Seen, Tap};
use super::tcp::Stream;
use super::{Listener, Network, Protocol, Received, Socket, SocketId, Target};
use crate::abi::{ANY, ERR, HUP, IN, OUT, RDHUP, require, when};
use crate::observe::connections::note_state;

/// `net.ipv4.ip_local_port_range`
pub(super) const EPHEMERAL: Range<u16> = 32_768..61_000;

#[derive(Default, Clone, Copy)]
pub(super) struct Ends {
    pub(super) local: Option<SocketAddr>,
    pub(super) peer: Option<SocketAddr>,
    /// What the program gave to `bind`.
    pub(super) chosen: Option<SocketAddr>,
}

#[derive(Default)]
pub(super) struct Tcp {
    pub(super) ends: Ends,
    pub(super) listener: Option<Listener>,
    pub(super) stream: Option<Stream>,
    /// The listener that it came to, until it is open.
    came_to: Option<SocketId>,
    /// Whether it came to a listener.
    pub(super) is_passive: bool,
    /// Whether `connect` has said that it is open.
    is_known_open: bool,
    /// Whether it has no file any more.
    pub(super) is_orphan: bool,
    timer: Option<Instant>,
    pub(super) tap: Option<Tap>,
    pub(super) gateway: Option<Box<Gateway>>,
}

impl Tcp {
    pub(super) fn unread(&self) -> usize {
        self.gateway
            .as_ref()
            .map_or_else(|| self.stream.as_ref().map_or(0, Stream::unread), |gateway| gateway.unread())
    }

    pub(super) fn poll(&self, socket: &Socket) -> u32 {
        if let Some(listener) = &self.listener {
            return when(!listener.waiting.is_empty(), IN);
        }
        let Some(stream) = &self.stream else { return OUT | HUP };
        let has_ended = stream.has_ended()
            || stream.is_read_shut
            || self.gateway.as_ref().is_some_and(|it| it.has_ended());
        when(self.unread() >= socket.options.receive_low_water() || has_ended, IN)
            | when(stream.is_writable() || stream.is_shut(), OUT)
            | when(has_ended, RDHUP)
            | when(stream.has_failed() || has_ended && stream.is_shut(), HUP)
            | when(stream.error().is_some(), ERR)
    }
}

impl Socket {
    pub(super) const fn ends(&mut self) -> Option<&mut Ends> {
        match &mut self.protocol {
            Protocol::Tcp(tcp) => Some(&mut tcp.ends),
            Protocol::Udp(udp) => Some(&mut udp.ends),
            Protocol::Unix(_) | Protocol::Netlink(..) => None,
        }
    }

    pub(super) const fn local(&self) -> Option<SocketAddr> {
        match &self.protocol {
            Protocol::Tcp(tcp) => tcp.ends.local,
            Protocol::Udp(udp) => udp.ends.local,
            Protocol::Unix(_) | Protocol::Netlink(..) => None,
        }
    }

    /// The wildcard address of its family.
    pub(super) fn any(&self, port: u16) -> SocketAddr {
        if self.domain == libc::AF_INET {
            (Ipv4Addr::UNSPECIFIED, port).into()
        } else {
            (Ipv6Addr::UNSPECIFIED, port).into()
        }
    }

    /// Whether it gets what is sent to `ip`, if it is bound to `bound`.
    pub(super) fn covers(&self, bound: IpAddr, ip: IpAddr) -> bool {
        bound == ip
            || bound.is_unspecified()
                && (bound.is_ipv4() == ip.is_ipv4() || bound.is_ipv6() && !self.options.is_v6_only())
    }

    pub(super) fn hears(&self, ip: IpAddr) -> bool {
        self.local().is_some_and(|local| self.covers(local.ip(), ip))
    }
}

impl Network {
    pub(super) fn tcp(&mut self, id: SocketId) -> &mut Tcp {
        let Protocol::Tcp(tcp) = &mut self[id].protocol else { unreachable!("the caller has looked") };
        tcp
    }

    pub(super) fn bound_to(&self, kind: i32, port: u16) -> impl Iterator<Item = SocketId> {
        self.bound.get(&(kind, port)).into_iter().flatten().copied()
    }

    /// Whether another socket keeps this one from an address.
    fn is_taken(&self, id: SocketId, address: SocketAddr) -> bool {
        let own = &self[id];
        self.bound_to(own.kind, address.port()).filter(|other| *other != id).any(|other| {
            let (theirs, is_listening) = (&self[other], self.is_listening(other));
            let both = |option| own.options.is_on(option) && theirs.options.is_on(option);
            let overlaps = theirs.hears(address.ip())
                || theirs.local().is_some_and(|local| own.covers(address.ip(), local.ip()));
            overlaps && !(both(libc::SO_REUSEPORT) || both(libc::SO_REUSEADDR) && !is_listening)
        })
    }

    pub(super) fn bind_inet(&mut self, id: SocketId, address: SocketAddr) -> Result<(), Errno> {
        let socket = &self[id];
        let is_group = is_for_many(address.ip()) && socket.kind == libc::SOCK_DGRAM;
        require(
            self.hosts.is_own(address.ip()) || is_group || socket.options.binds_freely(),
            Errno::ADDRNOTAVAIL,
        )?;
        require(
            socket.local().is_none() && !(address.is_ipv4() && socket.options.is_v6_only()),
            Errno::INVAL,
        )?;
        self.take_port(id, address)?;
        self[id].ends().into_iter().for_each(|ends| ends.chosen = Some(address));
        Ok(())
    }

    /// Binds a socket; to a free port, if the address has none.
    pub(super) fn take_port(&mut self, id: SocketId, mut address: SocketAddr) -> Result<(), Errno> {
        let kind = self[id].kind;
        if address.port() == 0 {
            let ports = (self.last_port + 1..EPHEMERAL.end).chain(EPHEMERAL);
            self.last_port = ports
                .into_iter()
                .find(|port| !self.bound.contains_key(&(kind, *port)) && !self.is_in_time_wait(kind, *port))
                .ok_or(Errno::ADDRINUSE)?;
            address.set_port(self.last_port);
        }
        require(
            !self.is_taken(id, address) && !self.conflicts_with_time_wait(id, address),
            Errno::ADDRINUSE,
        )?;
        self.bound.entry((kind, address.port())).or_default().push(id);
        self[id].ends().into_iter().for_each(|ends| ends.local = Some(address));
        Ok(())
    }

    pub(super) fn unbind(&mut self, id: SocketId) {
        let Some(local) = self[id].ends().and_then(|ends| ends.local.take()) else { return };
        let key = (self[id].kind, local.port());
        let sockets = self.bound.entry(key).or_default();
        sockets.retain(|bound| *bound != id);
        if sockets.is_empty() {
            self.bound.remove(&key);
        }
    }

    /// Undoes what `connect` did to the addresses of a socket.
    pub(super) fn disconnect(&mut self, id: SocketId) {
        let any = self[id].any(0);
        let Some(ends) = self[id].ends() else { return };
        ends.peer = None;
        let chosen = ends.chosen.unwrap_or(any);
        ends.local.iter_mut().for_each(|local| local.set_ip(chosen.ip()));
        if chosen.port() == 0 {
            self.unbind(id);
        }
    }

    /// Binds a socket that is about to send. Returns the addresses that its packets have.
    pub(super) fn route(
        &mut self,
        id: SocketId,
        mut to: SocketAddr,
    ) -> Result<(SocketAddr, SocketAddr), Errno> {
        to.set_ip(self.hosts.behind(to.ip(), id.0));
        let loopback: IpAddr =
            if to.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() };
        let bound =
            self[id].local().map(|local| local.ip()).filter(|ip| !ip.is_unspecified() && !is_for_many(*ip));
        if to.ip().is_unspecified() {
            to.set_ip(bound.filter(|ip| ip.is_ipv4() == to.is_ipv4()).unwrap_or(loopback));
        }
        let is_group = is_for_many(to.ip()) && to.is_ipv4() && self[id].kind == libc::SOCK_DGRAM;
        let is_reachable = !(to.is_ipv4() && self[id].options.is_v6_only())
            && bound.is_none_or(|ip| ip.is_ipv4() == to.is_ipv4());
        require(is_reachable && (self.hosts.is_known(to.ip()) || is_group), Errno::NETUNREACH)?;
        require(self.hosts.is_own(to.ip()) || bound.is_none_or(|ip| !ip.is_loopback()), Errno::INVAL)?;
        if self[id].local().is_none() {
            self.take_port(id, self[id].any(0)).map_err(|_| Errno::ADDRNOTAVAIL)?;
        }
        let from = bound.unwrap_or_else(|| {
            if to.ip().is_loopback() { loopback } else { self.hosts.own_address().into() }
        });
        Ok(((from, self[id].local().map_or(0, |local| local.port())).into(), to))
    }

    /// Of the sockets that would take a packet, the one that gets it: the most specific, and among equals one by the sender.
    pub(super) fn choose(&self, mut takers: Vec<SocketId>, from: SocketAddr) -> Option<SocketId> {
        let rank =
            |id: &SocketId| self[*id].local().map(|local| (!local.ip().is_unspecified(), local.is_ipv4()));
        let best = takers.iter().map(rank).max()?;
        takers.retain(|id| rank(id) == best);
        let is_balanced = self[takers[0]].options.is_on(libc::SO_REUSEPORT);
        Some(takers[if is_balanced { usize::from(from.port()) % takers.len() } else { takers.len() - 1 }])
    }

    pub(super) fn listen_tcp(&mut self, id: SocketId, backlog: usize) -> Result<(), Errno> {
        require(self.tcp(id).stream.is_none(), Errno::INVAL)?;
        match self[id].local() {
            Some(local) => require(!self.is_taken(id, local), Errno::ADDRINUSE)?,
            None => self.take_port(id, self[id].any(0))?,
        }
        self.tcp(id).listener.get_or_insert_default().backlog = backlog;
        Ok(())
    }

    fn listeners(&self, port: u16) -> impl Iterator<Item = SocketId> {
        self.bound_to(libc::SOCK_STREAM, port).filter(|id| self.is_listening(*id))
    }

    /// Where a client of the drill reaches a port, or else the lowest one at which somebody listens.
    pub(crate) fn address_for_clients(&self, port: Option<u16>) -> Option<SocketAddr> {
        let own: IpAddr = self.hosts.own_address().into();
        let heard = |port: u16| {
            let ips = [own, Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
            let ip = ips.into_iter().find(|ip| self.listeners(port).any(|id| self[id].hears(*ip)));
            ip.map(|ip| SocketAddr::from((ip, port)))
        };
        match port {
            Some(port) => heard(port).or(Some((own, port).into())),
            None => self.tcp_ports().find_map(heard),
        }
    }

    fn tcp_ports(&self) -> impl Iterator<Item = u16> {
        self.bound.keys().filter(|(kind, _)| *kind == libc::SOCK_STREAM).map(|(_, port)| *port)
    }

    /// The ports at which other hosts can connect, in ascending order.
    pub(crate) fn public_ports(&self) -> Vec<u16> {
        let own: IpAddr = self.hosts.own_address().into();
        self.tcp_ports().filter(|port| self.listeners(*port).any(|id| self[id].hears(own))).collect()
    }

    pub(crate) fn listens_only_on_loopback(&self) -> bool {
        let listeners = || self.bound.keys().flat_map(|(_, port)| self.listeners(*port));
        listeners().next().is_some() && !listeners().any(|id| self[id].hears(self.hosts.own_address().into()))
    }

    pub(super) fn connect_tcp(&mut self, id: SocketId, target: &Target) -> Result<(), Errno> {
        let Target::Inet(to) = target else {
            self.stop_listening(id);
            self.with_stream(id, |stream, _, out| stream.abort(out));
            self.drop_stream(id);
            return Ok(());
        };
        let tcp = self.tcp(id);
        require(tcp.listener.is_none() && !tcp.is_known_open, Errno::ISCONN)?;
        if let Some(stream) = &mut tcp.stream {
            if stream.has_failed() {
                let error = stream.take_error().unwrap_or(Errno::CONNABORTED);
                self.drop_stream(id);
                return Err(error);
            }
            tcp.is_known_open = stream.is_open();
            return require(tcp.is_known_open, Errno::ALREADY);
        }
        let (from, to) = self.route(id, *to)?;
        if from == to && self.tcp(id).ends.chosen.is_none() {
            // It would connect to itself: take the next port.
            self.unbind(id);
            return self.connect_tcp(id, target);
        }
        require(!self.streams.contains_key(&(from, to)), Errno::ADDRNOTAVAIL)?;
        self.last_stream = self.last_stream.wrapping_add(1);
        let mut out = Vec::new();
        let stream = Stream::connect(self.now, self.last_stream, self[id].options.tuning(), &mut out);
        if let Some(Caller::Host(server)) = self.caller_at(to.ip()) {
            self.tcp(id).tap = Some(Tap::of_caller(self.now, server));
        }
        self.start_stream(id, stream, (from, to), out);
        Err(Errno::INPROGRESS)
    }

    fn start_stream(
        &mut self,
        id: SocketId,
        stream: Stream,
        (local, peer): (SocketAddr, SocketAddr),
        first: Vec<Segment>,
    ) {
        self.streams.insert((local, peer), id);
        let tcp = self.tcp(id);
        (tcp.stream, tcp.ends.local, tcp.ends.peer) = (Some(stream), Some(local), Some(peer));
        self.with_stream(id, |_, _, out| *out = first);
    }

    /// Makes a socket as it was before `connect`.
    fn drop_stream(&mut self, id: SocketId) {
        let tcp = self.tcp(id);
        (tcp.stream, tcp.is_known_open) = (None, false);
        tcp.tap = None;
        tcp.gateway = None;
        self.disconnect(id);
    }

    /// Does something with a stream, sends what it has to say, and sets its timer.
    pub(super) fn with_stream<T>(
        &mut self,
        id: SocketId,
        action: impl FnOnce(&mut Stream, Instant, &mut Vec<Segment>) -> T,
    ) -> Option<T> {
        let (now, mut out) = (self.now, std::mem::take(&mut self.segments));
        let Protocol::Tcp(tcp) = &mut self.sockets.get_mut(&id)?.protocol else { return None };
        let (stream, from, to) = (tcp.stream.as_mut()?, tcp.ends.local?, tcp.ends.peer?);
        let result = action(stream, now, &mut out);

        let plaintext = tcp.gateway.as_mut().map(|gateway| gateway.pump(stream, now, &mut out));
        if let Some(failure) = tcp.gateway.as_mut().and_then(|gateway| gateway.failure.take()) {
            self.tls_failures.push((self.hosts.name_at(to.ip()), failure));
        }
        if let Some(tap) = &mut tcp.tap {
            let mut seen =
                Seen { traffic: &mut self.traffic, messages: &mut self.messages, calls: &mut self.calls };
            tap.follow(now, stream, plaintext.as_deref(), &mut seen);
        }

        note_state(from, to, stream);
        let is_over = stream.is_over();
        let due = stream.due().filter(|_| !is_over);
        let before = std::mem::replace(&mut tcp.timer, due);
        let is_abandoned = is_over && (tcp.is_orphan || tcp.came_to.is_some());
        if due != before {
            before.map(|before| self.timers.remove(&(before, id)));
            self.timers.extend(due.map(|due| (due, id)));
        }
        out.drain(..).for_each(|segment| self.launch(Packet { from, to, body: Body::Segment(segment) }));
        self.segments = out;
        if is_over && self.streams.get(&(from, to)) == Some(&id) {
            self.streams.remove(&(from, to));
            self.enter_time_wait(id);
        }
        if is_abandoned {
            self.remove(id);
        }
        Some(result)
    }

    pub(super) fn send_tcp(&mut self, id: SocketId, data: &[u8]) -> Result<usize, Errno> {
        self.intercept_reply(id, data);
        if self.has_gateway(id) {
            return self.send_through_gateway(id, data);
        }

        let taken = self
            .with_stream(id, |stream, now, out| stream.write(now, data, out))
            .unwrap_or(Err(Errno::PIPE))?;
        self.tap_write(id, &data[..taken]);
        Ok(taken)
    }

    /// Shows the tap of a socket what its program has written.
    pub(super) fn tap_write(&mut self, id: SocketId, data: &[u8]) {
        let protocol = self.sockets.get_mut(&id).map(|socket| &mut socket.protocol);
        if let Some(Protocol::Tcp(Tcp { tap: Some(tap), gateway, .. })) = protocol {
            let mut seen =
                Seen { traffic: &mut self.traffic, messages: &mut self.messages, calls: &mut self.calls };
            tap.write(self.now, data, gateway.as_ref().map(|gateway| gateway.sent), &mut seen);
        }
    }

    pub(super) fn receive_tcp(&mut self, id: SocketId, room: usize, peeks: bool) -> Result<Received, Errno> {
        self.intercept_request(id);
        if let Some(data) = self.tcp(id).gateway.as_mut().and_then(|gateway| gateway.read(room, peeks)) {
            // The gateway has room for more.
            self.with_stream(id, |_, _, _| {});
            return Ok(Received { length: data.len(), data, ..Received::default() });
        }

        // Most programs read until they are told this.
        if room > 0 && self.tcp(id).stream.as_ref().is_some_and(Stream::awaits_data) {
            return Err(Errno::AGAIN);
        }
        let (mut data, mut spare) = (vec![0; room.min(self.unread(id))], [0]);
        let into = if data.is_empty() { &mut spare[..room.min(1)] } else { &mut data[..] };
        let count = match self.with_stream(id, |stream, _, out| stream.read(into, peeks, out)) {
            Some(Err(Errno::AGAIN)) if self.poll(id) & RDHUP != 0 => 0,
            read => read.ok_or(Errno::NOTCONN)??,
        };
        data.truncate(count);
        Ok(Received { data, length: count, ..Received::default() })
    }

    pub(super) fn shutdown_tcp(&mut self, id: SocketId, reading: bool, writing: bool) -> Result<(), Errno> {
        if self.is_listening(id) {
            if reading {
                self.stop_listening(id);
            }
            return Ok(());
        }
        let stream = self.tcp(id).stream.as_ref().filter(|stream| !stream.is_over()).ok_or(Errno::NOTCONN)?;
        if !stream.is_open() {
            self[id].error = Some(Errno::CONNRESET);
            return self.connect_tcp(id, &Target::Nobody);
        }

        // A gateway first sends what it still has.
        let gateway = self.tcp(id).gateway.as_mut().filter(|_| writing);
        let is_deferred = gateway.map(|gateway| gateway.close_after_output(Closing::ShutDown)).is_some();
        self.with_stream(id, |stream, now, out| {
            stream.is_read_shut |= reading && !is_deferred;
            if writing && !is_deferred {
                stream.shut_down(now, out);
            }
        });
        Ok(())
    }

    fn stop_listening(&mut self, id: SocketId) {
        for waiting in self.tcp(id).listener.take().into_iter().flat_map(|listener| listener.waiting) {
            self.reset(waiting);
        }
    }

    fn reset(&mut self, id: SocketId) {
        self.tcp(id).is_orphan = true;
        self.with_stream(id, |stream, _, out| stream.abort(out));
    }

    pub(super) fn close_tcp(&mut self, id: SocketId) {
        self.stop_listening(id);
        self.tcp(id).is_orphan = true;
        if self.tcp(id).stream.is_none() {
            self.remove(id);
        } else if let Some(gateway) = &mut self.tcp(id).gateway {
            gateway.close_after_output(Closing::Close);
            self.with_stream(id, |_, _, _| {});
        } else if self[id].options.linger().is_some_and(|linger| linger.is_zero()) {
            self.reset(id);
        } else {
            self.with_stream(id, |stream, now, out| stream.close(now, out));
        }
    }

    /// Whether the peer has yet to acknowledge what a stream has sent, or its end.
    pub(crate) fn is_lingering(&self, id: SocketId) -> bool {
        let protocol = self.sockets.get(&id).map(|socket| &socket.protocol);
        matches!(protocol, Some(Protocol::Tcp(Tcp { stream: Some(stream), .. })) if !stream.is_delivered())
    }

    pub(crate) fn is_any_lingering(&self) -> bool {
        self.streams.values().any(|id| self.is_lingering(*id))
    }

    pub(super) fn deliver_segment(&mut self, packet: &Packet, segment: &Segment) {
        let asks = segment.flag == Flag::Open && segment.has.is_none();
        if let Some(id) = self.streams.get(&(packet.to, packet.from)).copied() {
            let known = self.tcp(id).stream.as_ref().map_or(0, Stream::id);
            if known == segment.stream {
                return self.change_stream(id, |stream, now, out| stream.receive(now, segment, out));
            }
            if asks {
                // The peer has restarted. It would answer anything of the old stream with a reset.
                self.change_stream(id, |stream, now, out| stream.receive(now, &Segment::reset(known), out));
            }
        }
        let is_diverted = |port: &u16| self.listens_on(*port) && !self.hosts.is_own(packet.from.ip());
        let port = self.diverted_to.filter(is_diverted).unwrap_or_else(|| self.port_behind(packet));
        let takers = self.listeners(port).filter(|id| asks && self[*id].hears(packet.to.ip()));
        let listener = self.choose(takers.collect(), packet.from);
        let caller = self.caller_at(packet.from.ip()).filter(|_| asks);
        let refusal = caller.map(|caller| Traffic::Refused(caller, packet.to.port()));

        let Some(listener) = listener else {
            self.traffic.extend(refusal);
            return packet.refusal().into_iter().for_each(|refusal| self.launch(refusal));
        };
        // The peer asks again in a second.
        if self.tcp(listener).listener.as_ref().is_some_and(Listener::is_full) {
            return self.traffic.extend(refusal);
        }
        let (options, mut out) = (self[listener].options.clone(), Vec::new());
        let stream = Stream::accept(self.now, segment, options.tuning(), &mut out);
        let tap = caller.map(|caller| self.tap_of_server(&stream, caller, packet.to.port()));
        let gateway = caller.and_then(|caller| self.gateway_for(&stream, caller, packet.to.port()));
        let tcp = Tcp {
            came_to: Some(listener),
            is_passive: true,
            is_known_open: true,
            tap,
            gateway,
            ..Tcp::default()
        };
        let id = self.add(self[listener].domain, libc::SOCK_STREAM, options, Protocol::Tcp(tcp));
        self.bound.entry((libc::SOCK_STREAM, packet.to.port())).or_default().push(id);
        self.start_stream(id, stream, (packet.to, packet.from), out);
    }

    /// Lets every stream do what is due.
    pub(crate) fn fire_timers(&mut self) {
        while let Some((_, id)) = self.timers.first().copied().filter(|(at, _)| *at <= self.now) {
            self.timers.pop_first();
            self.tcp(id).timer = None;
            self.change_stream(id, |stream, now, out| stream.tick(now, out));
        }
    }

    /// Does something with a stream that its program may want to know of.
    pub(super) fn change_stream(
        &mut self,
        id: SocketId,
        action: impl FnOnce(&mut Stream, Instant, &mut Vec<Segment>),
    ) {
        let events = self.with_stream(id, |stream, now, out| {
            let state = |stream: &Stream| {
                (stream.has_ended(), stream.has_failed(), stream.is_open(), stream.is_delivered())
            };
            let (unread, was_writable, before) = (stream.unread(), stream.is_writable(), state(stream));
            action(stream, now, out);
            when(stream.unread() > unread, IN)
                | when(stream.is_writable() && !was_writable, OUT)
                | when(state(stream) != before, ANY)
        });
        self.events.extend(events.filter(|events| *events != 0).map(|events| (id, events)));
        let Some(Protocol::Tcp(tcp)) = self.sockets.get_mut(&id).map(|socket| &mut socket.protocol) else {
            return;
        };
        let has_opened = tcp.stream.as_ref().is_some_and(Stream::has_opened);
        let Some(listener) = tcp.came_to.take_if(|_| has_opened) else { return };
        match self.sockets.get_mut(&listener).map(|socket| &mut socket.protocol) {
            Some(Protocol::Tcp(Tcp { listener: Some(queue), .. })) => {
                queue.waiting.push_back(id);
                self.events.push_back((listener, IN));
            }
            _ => self.reset(id),
        }
    }
}
