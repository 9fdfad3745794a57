//! Faults of the network, made of turmoil's own.
//!
//! turmoil never sends a segment again, so its `partition` and its fail rate would break a TCP connection for good, and a correct
//! program would hang. Links with TCP are therefore *held* where a real network would lose packets and retransmit them. Only a link
//! that has carried nothing but UDP drops packets.
//!
//! turmoil holds both directions of a link. For a fault of one direction, the packets of the other are delivered one by one.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use firedrill_world::{Fault, FaultId, FaultLog, HostIx, Instant, LinkSpec, Passage, Rng, Way};
use turmoil::{LinkIter, Protocol, Segment, SentRef, Sim};
use xxhash_rust::xxh3::xxh3_64;

use crate::hosts::Host;
use crate::record::Record;

/// The shortest retransmission timeout of Linux.
const RETRANSMITS_AFTER: Duration = Duration::from_millis(200);
/// Connection attempts that a link delivers in one tick after a hold. turmoil panics when a listener has more than 64 waiting.
const SYNS_A_TICK: usize = 4;

/// Two addresses, the lower one first.
pub(crate) type Pair = (IpAddr, IpAddr);

/// Every link of a run, in turmoil's order.
pub(crate) struct Network {
    links: Vec<Link>,
    names: Vec<String>,
    rng: Rng,
    pub(crate) faults: FaultLog,
}

struct Link {
    pair: Pair,
    /// From the lower address to the higher one, and back.
    ways: [Direction; 2],
    /// The test itself partitions or holds it. Faults of the drill would undo that, and leave it alone.
    is_the_tests: bool,
    has_tcp: bool,
    has_udp: bool,
    /// Until then it is held, because it has lost a segment.
    retransmits_at: Option<Instant>,
    /// What turmoil was told last.
    told: Told,
    /// The packets on it, oldest first, as turmoil has them.
    in_flight: Vec<(Identity, Passage)>,
    /// Whether turmoil may have to be told something new.
    has_changed: bool,
}

struct Direction {
    way: Way,
    is_cut: bool,
    is_held: bool,
    spec: LinkSpec,
    /// Faults that no packet has met yet.
    unmet: Vec<FaultId>,
}

#[derive(Clone, Copy, PartialEq)]
struct Told {
    state: State,
    latency: (Duration, Duration),
    loss_ppm: u32,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Open,
    Held,
    /// By direction.
    Drops([bool; 2]),
}

/// What tells a packet from the others on its link: turmoil gives it no number.
type Identity = ((SocketAddr, SocketAddr), &'static str, u64);

impl Network {
    /// `None` if the simulation has other hosts than these.
    pub(crate) fn new(
        sim: &Sim<'_>,
        hosts: &[&Host],
        net: LinkSpec,
        own: &BTreeSet<Pair>,
        rng: Rng,
    ) -> Option<Self> {
        let mut pairs = Vec::new();
        sim.links(|links| pairs.extend(links.map(|link| link.pair())));
        let host = |ip| hosts.iter().position(|host| host.ip == ip).map(HostIx);
        let direction = |way| Direction { way, is_cut: false, is_held: false, spec: net, unmet: Vec::new() };
        let link = |pair: Pair| {
            let (low, high) = (host(pair.0)?, host(pair.1)?);
            Some(Link {
                pair,
                ways: [direction((low, high)), direction((high, low))],
                is_the_tests: own.contains(&pair),
                has_tcp: false,
                has_udp: false,
                retransmits_at: None,
                told: Told { state: State::Open, latency: (net.latency_min, net.latency_max), loss_ppm: 0 },
                in_flight: Vec::new(),
                has_changed: false,
            })
        };
        let links: Vec<Link> = pairs.into_iter().map(link).collect::<Option<_>>()?;
        let names = hosts.iter().map(|host| host.name.clone()).collect();
        (links.len() == hosts.len() * (hosts.len() - 1) / 2).then(|| Self {
            links,
            names,
            rng,
            faults: FaultLog::default(),
        })
    }

    /// Applies a fault of the network, and ignores any other.
    pub(crate) fn apply(&mut self, sim: &mut Sim<'_>, fault: &Fault) -> FaultId {
        let id = self.faults.add();
        let mut change = |ways: &[Way], change: &dyn Fn(&mut Direction)| {
            for link in self.links.iter_mut().filter(|link| !link.is_the_tests) {
                for direction in link.ways.iter_mut().filter(|direction| ways.contains(&direction.way)) {
                    change(direction);
                    // The fault before this one is over, or hidden by it.
                    direction.unmet.retain(|_| matches!(fault, Fault::Block(_) | Fault::Hold(_)));
                    direction.unmet.push(id);
                    link.has_changed = true;
                }
            }
        };
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "the reader refuses the verbs of all other faults"
        )]
        match fault {
            Fault::Block(ways) => change(ways, &|way| way.is_cut = true),
            Fault::Unblock(ways) => change(ways, &|way| way.is_cut = false),
            Fault::Hold(ways) => change(ways, &|way| way.is_held = true),
            Fault::Release(ways) => change(ways, &|way| way.is_held = false),
            Fault::Link(ways, spec) => change(ways, &|way| way.spec = *spec),
            _ => {}
        }
        self.tell(sim);
        id
    }

    /// A link has dropped a packet at once, which is therefore never seen on it.
    pub(crate) fn dropped(&mut self, now: Instant, (from, to): Pair, record: &mut Record) {
        let Some(link) = self.links.iter_mut().find(|link| link.pair == (from.min(to), from.max(to))) else {
            return;
        };
        let direction = &mut link.ways[usize::from(from > to)];
        direction.unmet.drain(..).for_each(|fault| self.faults.mark(fault));
        record.passed(Passage { lost: true, ..passage(direction.way, "packet", 0, now) });
    }

    /// Looks at every link after the tick that began at `sent`, and keeps its faults up.
    pub(crate) fn after_tick(
        &mut self,
        sim: &mut Sim<'_>,
        (sent, now): (Instant, Instant),
        record: &mut Record,
    ) {
        let Self { links, names, rng, faults } = self;
        sim.links(|in_turmoil| {
            for (link, packets) in links.iter_mut().zip(in_turmoil) {
                link.look(packets, (sent, now), (names, rng, faults), record);
            }
        });
        self.tell(sim);
    }

    fn tell(&mut self, sim: &mut Sim<'_>) {
        self.links.iter_mut().filter(|link| link.has_changed).for_each(|link| link.tell(sim));
    }

    /// Another future begins.
    pub(crate) fn reseed(&mut self, rng: Rng) {
        self.rng = rng;
    }
}

impl Link {
    const fn is_udp_only(&self) -> bool {
        self.has_udp && !self.has_tcp
    }

    /// Whether the packets of a direction have to wait.
    fn is_closed(&self, direction: usize) -> bool {
        self.ways[direction].is_cut || self.ways[direction].is_held || self.retransmits_at.is_some()
    }

    fn look(
        &mut self,
        packets: LinkIter<'_>,
        (sent, now): (Instant, Instant),
        (names, rng, faults): (&[String], &mut Rng, &mut FaultLog),
        record: &mut Record,
    ) {
        // What waited for a retransmission has to leave before another loss may hold the link.
        let is_retransmitting = self.retransmits_at.is_some();
        self.has_changed |=
            self.retransmits_at.take_if(|at| *at <= now).is_some() || self.told.state == State::Held;
        let (mut place, mut syns) = (0, 0);
        for packet in packets {
            let (identity, bytes) = describe(&packet);
            let ((from, to), kind, _) = identity;
            let direction = usize::from(from.ip() > to.ip());
            // turmoil keeps the order, so those before a known packet are gone, and an unknown one is behind all known ones.
            let known = self.in_flight[place..].iter().position(|(known, _)| *known == identity);
            self.leave(place..known.map_or(self.in_flight.len(), |known| place + known), sent, record);
            if known.is_none() {
                let Direction { way, spec, .. } = self.ways[direction];
                self.has_changed |= !std::mem::replace(
                    if kind == "udp" { &mut self.has_udp } else { &mut self.has_tcp },
                    true,
                );
                self.in_flight.push((identity, passage(way, kind, bytes.len(), sent)));
                if self.has_tcp
                    && spec.loss_ppm > 0
                    && !self.is_the_tests
                    && !is_retransmitting
                    && rng.chance_ppm(spec.loss_ppm)
                {
                    (self.retransmits_at, self.has_changed) = (Some(now.after(RETRANSMITS_AFTER)), true);
                }
                note(identity, bytes, way, sent, names, record);
            }
            self.ways[direction].unmet.drain(..).for_each(|fault| faults.mark(fault));
            if self.told.state == State::Held {
                syns += usize::from(kind == "syn" && !self.is_closed(direction));
                if self.is_closed(direction) {
                    self.in_flight[place].1.held = true;
                } else if kind != "syn" || syns <= SYNS_A_TICK {
                    packet.deliver();
                }
            }
            place += 1;
        }
        if place < self.in_flight.len() {
            self.leave(place..self.in_flight.len(), sent, record);
        }
    }

    /// These packets are on the link no more.
    fn leave(&mut self, packets: std::ops::Range<usize>, at: Instant, record: &mut Record) {
        for (((from, to), ..), passage) in self.in_flight.drain(packets) {
            let lost =
                matches!(self.told.state, State::Drops(drops) if drops[usize::from(from.ip() > to.ip())]);
            record.passed(Passage { ended: at, lost, ..passage });
        }
    }

    fn wanted(&self) -> Told {
        let [up, down] = &self.ways;
        let (is_cut, is_held) = (up.is_cut || down.is_cut, up.is_held || down.is_held);
        let syns = || self.in_flight.iter().filter(|((_, kind, _), _)| *kind == "syn").count();
        let state = if is_held || is_cut && !self.is_udp_only() || self.retransmits_at.is_some() {
            State::Held
        } else if is_cut {
            State::Drops([up.is_cut, down.is_cut])
        } else if self.told.state == State::Held && syns() > SYNS_A_TICK {
            State::Held
        } else {
            State::Open
        };
        let drops = state == State::Open && self.is_udp_only() && !self.is_the_tests;
        Told {
            state,
            latency: (up.spec.latency_min, up.spec.latency_max)
                .max((down.spec.latency_min, down.spec.latency_max)),
            loss_ppm: if drops { up.spec.loss_ppm.max(down.spec.loss_ppm) } else { 0 },
        }
    }

    fn tell(&mut self, sim: &mut Sim<'_>) {
        let ((low, high), wanted) = (self.pair, self.wanted());
        let told = std::mem::replace(&mut self.told, wanted);
        self.has_changed = false;
        if wanted.latency != told.latency {
            sim.set_link_latency(low, high, wanted.latency.0);
            sim.set_link_max_message_latency(low, high, wanted.latency.1);
        }
        if wanted.loss_ppm != told.loss_ppm {
            sim.set_link_fail_rate(low, high, f64::from(wanted.loss_ppm) / 1e6);
        }
        // A release also ends a partition, and the one that a fail rate may have left.
        if wanted.state != told.state || wanted.loss_ppm != told.loss_ppm {
            match wanted.state {
                State::Held => sim.hold(low, high),
                State::Open => sim.release(low, high),
                State::Drops(drops) => {
                    sim.release(low, high);
                    let ways = [(low, high), (high, low)].into_iter().zip(drops).filter(|(_, drops)| *drops);
                    ways.for_each(|((from, to), _)| sim.partition_oneway(from, to));
                }
            }
        }
    }
}

fn describe<'p>(packet: &'p SentRef<'_>) -> (Identity, &'p [u8]) {
    /// Enough to tell most datagrams apart. Taking one for another only moves an arrow on the page.
    const HEAD_BYTES: usize = 32;
    let (kind, number, bytes): (_, _, &[u8]) = match packet.protocol() {
        Protocol::Tcp(Segment::Syn(_)) => ("syn", 0, &[]),
        Protocol::Tcp(Segment::Data(seq, bytes)) => ("data", *seq, bytes),
        Protocol::Tcp(Segment::Fin(seq)) => ("fin", *seq, &[]),
        Protocol::Tcp(Segment::Rst) => ("rst", 0, &[]),
        Protocol::Udp(datagram) => {
            ("udp", xxh3_64(&datagram.0[..datagram.0.len().min(HEAD_BYTES)]), &datagram.0)
        }
    };
    ((packet.pair(), kind, number), bytes)
}

/// Records a packet that was just sent.
fn note(
    (ends, kind, seq): Identity,
    bytes: &[u8],
    (from, to): Way,
    at: Instant,
    names: &[String],
    record: &mut Record,
) {
    const SHOWN_BYTES: usize = 60;
    record.stats.events += 1;
    record.stats.bytes_sent += bytes.len() as u64;
    if !record.is_kept() {
        return;
    }
    let bytes = if kind == "data" { record.comparable(ends, seq, bytes) } else { bytes };
    record.event(at, from, xxh3_64(kind.as_bytes()) ^ to.0 as u64, bytes, || {
        let shown = bytes[..bytes.len().min(SHOWN_BYTES)].escape_ascii();
        let shown = if bytes.is_empty() { String::new() } else { format!(" \"{shown}\"") };
        format!("{} sends {kind}{shown} to {}", names[from.0], names[to.0])
    });
}

const fn passage((from, to): Way, kind: &'static str, bytes: usize, sent: Instant) -> Passage {
    Passage {
        from,
        to,
        kind,
        bytes,
        sent,
        ended: sent,
        lost: false,
        held: false,
        copy: false,
        corrupted: false,
    }
}
