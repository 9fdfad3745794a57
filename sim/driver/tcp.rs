//! When the bytes of a connection may be read, and when it breaks.
//!
//! turmoil carries the bytes, at once and without faults: it never retransmits, so its own partitions would wedge a connection for good.
//! This model counts them instead, and lets a reader have as many as would have arrived by TCP on Linux.
//!
//! Absent: congestion control, and segments that overtake each other, which a reader cannot notice.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::task::{Context, Poll, Waker};

use firedrill_io::UNACKNOWLEDGED_MAX;
use firedrill_world::quirks::{Quirks, Sockets};
use firedrill_world::{Duration, Fate, FaultId, HostIx, Instant, LinkSpec, Network, Seed, Source, Way};

use crate::world::{Due, World};

/// What the buffers of both kernels hold together before a write has to wait.
const WINDOW_BYTES: usize = 256 << 10;
/// The shortest retransmission timeout of Linux. It doubles with each attempt.
const RTO_MIN: Duration = Duration::from_millis(200);

/// One end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Socket {
    connection: u64,
    has_dialled: bool,
}

impl Socket {
    pub(crate) const fn peer(self) -> Self {
        Self { has_dialled: !self.has_dialled, ..self }
    }
}

pub(crate) struct Tcp {
    /// Latency, bandwidth, cuts and corruption. [`messages`](crate::messages) has the other faults of links.
    pub(crate) links: Network<()>,
    /// The dialling end of each connection that waits for its `accept`. A driver dials a peer once at a time.
    pub(crate) backlog: BTreeMap<Way, Socket>,
    ends: BTreeMap<Socket, End>,
    connections: u64,
    sockets: Sockets,
}

struct End {
    way: Way,
    quirks: Quirks,
    /// Whether a process has the socket.
    is_open: bool,
    /// Whether its kernel has lost power, and retransmits nothing.
    is_dead: bool,
    error: Option<ErrorKind>,

    /// Sent and not yet arrived, in order.
    in_flight: VecDeque<Segment>,
    /// Whether the agenda has an entry for the first segment in flight.
    is_in_agenda: bool,
    /// Bytes that were written and that the peer has not read.
    window_used: usize,
    unacknowledged_since: Option<Instant>,
    /// The current retransmission timeout.
    rto: Duration,
    writer: Option<Waker>,

    /// Bytes that have arrived and were not read.
    readable: usize,
    has_eof: bool,
    reader: Option<Waker>,
}

#[derive(Clone, Copy)]
struct Segment {
    content: Content,
    /// When it arrives, or is retransmitted if it is lost.
    due: Instant,
    is_lost: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Content {
    Bytes(usize),
    Fin,
    Reset,
}

/// What a write has put on the wire.
pub(crate) struct Accepted {
    pub(crate) bytes: usize,
    /// Selects a bit to flip.
    pub(crate) corruption: Option<u64>,
}

/// The part of a link's behaviour that TCP does not hide. [`messages`](crate::messages) applies the rest.
pub(crate) const fn without_message_faults(spec: &LinkSpec) -> LinkSpec {
    LinkSpec { loss_ppm: 0, duplicate_ppm: 0, reorder_ppm: 0, ..*spec }
}

const fn reversed((from, to): Way) -> Way {
    (to, from)
}

impl Tcp {
    pub(crate) fn new(hosts: usize, net: &LinkSpec, seed: &Seed) -> Self {
        Self {
            links: Network::new(hosts, &without_message_faults(net), seed.fork("links")),
            backlog: BTreeMap::new(),
            ends: BTreeMap::new(),
            connections: 0,
            sockets: Sockets::new(seed.fork("sockets")),
        }
    }

    /// Adds a connection whose handshake is over, and returns its dialling end.
    pub(crate) fn connect(&mut self, way: Way) -> Socket {
        let dialler = Socket { connection: self.connections, has_dialled: true };
        self.connections += 1;

        for (socket, way, role) in [(dialler, way, "outbound"), (dialler.peer(), reversed(way), "inbound")] {
            let end = End {
                way,
                quirks: self.sockets.open(role, way.0, Some(way.1)),
                is_open: true,
                is_dead: false,
                error: None,
                in_flight: VecDeque::new(),
                is_in_agenda: false,
                window_used: 0,
                unacknowledged_since: None,
                rto: RTO_MIN,
                writer: None,
                readable: 0,
                has_eof: false,
                reader: None,
            };
            self.ends.insert(socket, end);
        }
        self.backlog.insert(way, dialler);
        dialler
    }

    fn end(&mut self, socket: Socket) -> &mut End {
        self.ends.get_mut(&socket).expect("a connection stays until both ends are closed and idle")
    }
}

impl World {
    /// When a packet that is sent now reaches its host, and how it is corrupted. On a cut link it is due at once, and
    /// [`Self::delivers`] then drops it.
    pub(crate) fn transmit(
        &mut self,
        (from, to): Way,
        bytes: Option<usize>,
    ) -> (Instant, Option<(u64, FaultId)>) {
        match self.tcp.links.fate(self.now, Source::of(from).0, Source::of(to).0, bytes, &mut self.faults) {
            Fate::Arrives { at, flip, .. } => (at, flip),
            Fate::Lost | Fate::Held => (self.now, None),
        }
    }

    /// Whether a packet that is due now gets through.
    pub(crate) fn delivers(&mut self, (from, to): Way) -> bool {
        let is_cut = self.tcp.links.swallows_arrival(Source::of(from).0, Source::of(to).0, &mut self.faults);
        !is_cut && self.hosts[to.0].has_power
    }

    pub(crate) fn poll_write(
        &mut self,
        socket: Socket,
        offered: usize,
        context: &Context<'_>,
    ) -> Poll<io::Result<Accepted>> {
        let end = self.tcp.end(socket);
        if let Some(error) = end.error {
            return Poll::Ready(Err(error.into()));
        }

        let room = WINDOW_BYTES - end.window_used;
        if room == 0 {
            end.writer = Some(context.waker().clone());
            return Poll::Pending;
        }

        let bytes = end.quirks.portion(offered.min(room));
        end.window_used += bytes;
        debug_assert!(end.window_used <= WINDOW_BYTES, "a write takes at most the room in the window");

        let flip = self.send(socket, Content::Bytes(bytes));
        if let Some((_, fault)) = flip {
            self.faults.mark(fault);
        }
        Poll::Ready(Ok(Accepted { bytes, corruption: flip.map(|(draw, _)| draw) }))
    }

    /// How many bytes a read gets. Zero is the end of the stream.
    pub(crate) fn poll_read(
        &mut self,
        socket: Socket,
        room: usize,
        context: &Context<'_>,
    ) -> Poll<io::Result<usize>> {
        let end = self.tcp.end(socket);
        if end.readable == 0 {
            return match end.error {
                Some(error) => Poll::Ready(Err(error.into())),
                None if end.has_eof => Poll::Ready(Ok(0)),
                None => {
                    end.reader = Some(context.waker().clone());
                    Poll::Pending
                }
            };
        }

        let bytes = end.quirks.portion(end.readable.min(room));
        end.readable -= bytes;

        let sender = self.tcp.end(socket.peer());
        debug_assert!(bytes <= sender.window_used, "a byte counts against the window until it is read");
        sender.window_used -= bytes;
        if let Some(writer) = sender.writer.take() {
            let host = sender.way.0;
            self.wake(host, writer);
        }
        Poll::Ready(Ok(bytes))
    }

    /// A process closes a socket. Nothing happens if it is closed already.
    pub(crate) fn close(&mut self, socket: Socket) {
        let Some(end) = self.tcp.ends.get_mut(&socket).filter(|end| end.is_open) else { return };
        end.is_open = false;
        end.reader = None;
        end.writer = None;

        if end.error.is_none() && !end.is_dead {
            // Linux resets a connection that is closed with unread data.
            let last_segment = if end.readable > 0 { Content::Reset } else { Content::Fin };
            self.send(socket, last_segment);
        }
        self.remove_if_over(socket);
    }

    /// Removes a connection that was never accepted, and so has carried nothing.
    pub(crate) fn abandon(&mut self, socket: Socket) {
        self.tcp.ends.remove(&socket);
        self.tcp.ends.remove(&socket.peer());
    }

    /// Closes the sockets of a process in a fixed order, since tokio drops its tasks in one that differs from run to run.
    pub(crate) fn close_all(&mut self, host: HostIx, has_lost_power: bool) {
        let own = self.tcp.ends.iter_mut().filter(|(_, end)| end.way.0 == host);
        let mut sockets = Vec::new();
        for (socket, end) in own {
            end.is_dead |= has_lost_power;
            sockets.push(*socket);
        }
        sockets.into_iter().for_each(|socket| self.close(socket));
    }

    fn send(&mut self, socket: Socket, content: Content) -> Option<(u64, FaultId)> {
        let way = self.tcp.end(socket).way;
        let bytes = if let Content::Bytes(bytes) = content { Some(bytes) } else { None };
        let (due, flip) = self.transmit(way, bytes);

        self.tcp.end(socket).in_flight.push_back(Segment { content, due, is_lost: false });
        self.schedule_first(socket);
        flip
    }

    fn schedule_first(&mut self, socket: Socket) {
        let end = self.tcp.end(socket);
        if let Some(&Segment { due, .. }) = end.in_flight.front()
            && !std::mem::replace(&mut end.is_in_agenda, true)
        {
            self.schedule(due, Due::Segment(socket));
        }
    }

    pub(crate) fn on_segment_due(&mut self, socket: Socket) {
        let Some(end) = self.tcp.ends.get_mut(&socket) else { return };
        end.is_in_agenda = false;
        let way = end.way;

        while let Some(&first) = self.tcp.end(socket).in_flight.front()
            && first.due <= self.now
        {
            if first.is_lost {
                self.retransmit(socket);
            } else if self.delivers(way) {
                self.tcp.end(socket).in_flight.pop_front();
                self.arrive(socket.peer(), first.content);
                self.acknowledge(socket);
            } else {
                self.lose_first(socket);
            }
        }

        self.schedule_first(socket);
        self.remove_if_over(socket);
    }

    /// The segments behind a lost one have to wait for it.
    fn lose_first(&mut self, socket: Socket) {
        let now = self.now;
        let end = self.tcp.end(socket);
        let first = end.in_flight.front_mut().expect("a segment was due");

        // TCP never retransmits a reset, and a kernel without power retransmits nothing.
        if end.is_dead || first.content == Content::Reset {
            return end.in_flight.clear();
        }

        let gives_up_at = end.unacknowledged_since.get_or_insert(now).after(UNACKNOWLEDGED_MAX);
        first.is_lost = true;
        first.due = now.after(end.rto).min(gives_up_at);
        end.rto *= 2;
    }

    fn retransmit(&mut self, socket: Socket) {
        if self.has_timed_out(socket) || self.tcp.end(socket).is_dead {
            return self.fail(socket, ErrorKind::TimedOut);
        }

        let way = self.tcp.end(socket).way;
        let (due, _) = self.transmit(way, None);
        for segment in &mut self.tcp.end(socket).in_flight {
            *segment = Segment { due: due.max(segment.due), is_lost: false, ..*segment };
        }
    }

    /// If only the reverse direction is cut, data keeps arriving until its sender times out for lack of acknowledgements.
    fn acknowledge(&mut self, socket: Socket) {
        let now = self.now;
        let way = self.tcp.end(socket).way;
        let is_acknowledged = self.delivers(reversed(way));

        let end = self.tcp.end(socket);
        if is_acknowledged {
            end.unacknowledged_since = None;
            end.rto = RTO_MIN;
        } else {
            end.unacknowledged_since.get_or_insert(now);
        }

        if self.has_timed_out(socket) {
            self.fail(socket, ErrorKind::TimedOut);
        }
    }

    fn has_timed_out(&mut self, socket: Socket) -> bool {
        let now = self.now;
        self.tcp.end(socket).unacknowledged_since.is_some_and(|since| now.since(since) >= UNACKNOWLEDGED_MAX)
    }

    fn arrive(&mut self, socket: Socket, content: Content) {
        let end = self.tcp.end(socket);

        match content {
            Content::Reset => return self.fail(socket, ErrorKind::ConnectionReset),
            Content::Fin => end.has_eof = true,
            Content::Bytes(bytes) if end.is_open && end.error.is_none() => end.readable += bytes,
            Content::Bytes(_) => {
                self.send(socket, Content::Reset);
                return;
            }
        }

        if let Some(reader) = end.reader.take() {
            let host = end.way.0;
            self.wake(host, reader);
        }
    }

    fn fail(&mut self, socket: Socket, error: ErrorKind) {
        let end = self.tcp.end(socket);
        end.error.get_or_insert(error);
        end.in_flight.clear();

        let host = end.way.0;
        for waker in [end.reader.take(), end.writer.take()].into_iter().flatten() {
            self.wake(host, waker);
        }
    }

    fn remove_if_over(&mut self, socket: Socket) {
        let both = [socket, socket.peer()];
        if both.iter().all(|socket| {
            self.tcp.ends.get(socket).is_some_and(|end| !end.is_open && end.in_flight.is_empty())
        }) {
            for socket in both {
                self.tcp.ends.remove(&socket);
            }
        }
    }
}
