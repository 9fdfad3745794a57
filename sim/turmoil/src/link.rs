//! The faults of one link, made of turmoil's own.
//!
//! turmoil never sends a segment again, so its `partition` and its fail rate would break a TCP connection for good, and a correct
//! program would hang. Links with TCP are therefore *held* where a real network would lose packets and retransmit them.
//!
//! turmoil holds both directions and all packets of a link. Those that may pass are delivered one by one.

use std::collections::VecDeque;
use std::time::Duration;

use firedrill_world::{FaultId, FaultLog, Instant, LinkSpec, Passage, Rng, Way, micros};
use turmoil::{LinkIter, Sim};

use crate::own_faults::{OwnFaults, OwnLink, Pair};
use crate::packet::{Delivery, Identity, Packet, describe, note, passage};
use crate::trail::Trail;
use crate::window::WindowUse;

/// The shortest retransmission timeout of Linux.
const RETRANSMITS_AFTER: Duration = Duration::from_millis(200);
/// Connection attempts that a link delivers in one tick after a hold. turmoil panics when a listener has more than 64 waiting.
const SYNS_A_TICK: usize = 4;
/// How late a reordered packet may arrive, as a multiple of the longest latency.
const REORDER_LATENCIES_MAX: u64 = 10;

/// What the links of a run share.
pub(crate) struct Shared {
    pub(crate) names: Vec<String>,
    pub(crate) rng: Rng,
    pub(crate) faults: FaultLog,
    pub(crate) trail: Trail,
    pub(crate) window: WindowUse,
    /// Whether a link with TCP loses datagrams. Otherwise it only delays them.
    pub(crate) loses_datagrams: bool,
    /// Whether the test has a fail rate of its own. turmoil does not tell its value, so a fault that replaced it could not restore it.
    pub(crate) has_fail_rate: bool,
    pub(crate) now: Instant,
}

pub(crate) struct Link {
    pub(crate) pair: Pair,
    /// From the lower address to the higher one, and back.
    pub(crate) ways: [Direction; 2],
    /// Set while the test's own faults are not over. The drill leaves the link alone until then.
    pub(crate) reserved: Option<OwnLink>,
    pub(crate) own_faults: OwnFaults,
    has_tcp: bool,
    has_udp: bool,
    /// Until then it is held, because it has lost a segment.
    retransmits_at: Option<Instant>,
    /// What turmoil was told last.
    told: Told,
    /// Whether turmoil has been given another state than that, for a moment.
    is_overridden: bool,
    /// Whether a packet has entered a direction that should drop it.
    has_lost_cut: bool,
    /// The packets on it, oldest first, as turmoil has them.
    in_flight: VecDeque<Packet>,
    /// Whether turmoil is about to deliver a packet that is lost or late.
    needs_intercept: bool,
    /// Whether it needs [`Self::tell`] and [`Self::dispatch`].
    pub(crate) has_changed: bool,
}

pub(crate) struct Direction {
    pub(crate) way: Way,
    pub(crate) is_cut: bool,
    pub(crate) is_held: bool,
    pub(crate) spec: LinkSpec,
    /// Faults that no packet has met yet.
    pub(crate) unmet: Vec<FaultId>,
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

/// When the packets of a link are looked at.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Scan {
    /// After the tick that began at this moment.
    AfterTick(Instant),
    /// Between two ticks, after the setup, a crash or a restart.
    BetweenTicks,
}

impl Link {
    pub(crate) fn new(pair: Pair, (low, high): Way, net: LinkSpec, reserved: Option<OwnLink>) -> Self {
        let direction = |way| Direction { way, is_cut: false, is_held: false, spec: net, unmet: Vec::new() };
        Self {
            pair,
            ways: [direction((low, high)), direction((high, low))],
            reserved,
            own_faults: OwnFaults::default(),
            has_tcp: false,
            has_udp: false,
            retransmits_at: None,
            told: Told { state: State::Open, latency: (net.latency_min, net.latency_max), loss_ppm: 0 },
            is_overridden: false,
            has_lost_cut: false,
            in_flight: VecDeque::new(),
            needs_intercept: false,
            has_changed: false,
        }
    }

    pub(crate) const fn has_traffic(&self) -> bool {
        self.has_tcp || self.has_udp
    }

    const fn is_udp_only(&self) -> bool {
        self.has_udp && !self.has_tcp
    }

    /// Whether the packets of a direction have to wait.
    const fn is_closed(&self, direction: usize) -> bool {
        self.ways[direction].is_cut || self.ways[direction].is_held || self.retransmits_at.is_some()
    }

    const fn addresses(&self, direction: usize) -> Pair {
        if direction == 0 { self.pair } else { (self.pair.1, self.pair.0) }
    }

    /// Brings our list of packets up to turmoil's.
    pub(crate) fn scan(&mut self, packets: LinkIter<'_>, scan: Scan, shared: &mut Shared) {
        let at = if let Scan::AfterTick(began) = scan { began } else { shared.now };
        // What waited for a retransmission has to leave before another loss may hold the link.
        let may_lose = self.retransmits_at.is_none() && self.reserved.is_none();
        self.has_changed |= self.retransmits_at.take_if(|at| *at <= shared.now).is_some();

        // Known packets are taken from the front, and all that are still there are appended.
        let mut unmatched = self.in_flight.len();
        let mut unordered = Vec::new();
        for sent in packets {
            let (identity, bytes) = describe(&sent);
            let is_same = |old: &Packet| {
                old.identity == identity
                    && (scan == Scan::BetweenTicks || old.delivery != Delivery::Dispatched)
            };

            let packet = self.take_until(&mut unmatched, is_same, at, shared).unwrap_or_else(|| {
                let mut packet = self.new_packet(identity, bytes.len(), at, shared);
                if scan == Scan::BetweenTicks {
                    unordered.push((identity, bytes.to_vec(), self.in_flight.len()));
                } else {
                    note(
                        identity,
                        bytes,
                        self.ways[packet.direction].way,
                        at,
                        &shared.names,
                        &mut shared.trail,
                    );
                    if may_lose {
                        self.draw_delay(&mut packet, shared);
                        self.draw_loss(&mut packet, shared);
                    }
                }
                packet
            });

            self.ways[packet.direction].unmet.drain(..).for_each(|fault| shared.faults.mark(fault));
            self.has_changed |= packet.delivery != Delivery::ByTurmoil;
            self.in_flight.push_back(packet);
        }
        self.take_until(&mut unmatched, |_| false, at, shared);

        if !unordered.is_empty() {
            self.put_in_order(unordered, shared);
        }
        self.own_faults.has_just_stopped = false;
    }

    /// Takes the first of the unmatched packets that fits. turmoil keeps the order, so those before it have left the link.
    fn take_until(
        &mut self,
        unmatched: &mut usize,
        fits: impl Fn(&Packet) -> bool,
        at: Instant,
        shared: &mut Shared,
    ) -> Option<Packet> {
        while *unmatched > 0 {
            *unmatched -= 1;
            let packet = self.in_flight.pop_front()?;
            if fits(&packet) {
                return Some(packet);
            }
            if packet.delivery != Delivery::Lost {
                shared.trail.passed(Passage { ended: at, ..packet.passage });
            }
        }
        None
    }

    fn new_packet(&mut self, identity: Identity, bytes: usize, at: Instant, shared: &mut Shared) -> Packet {
        let ((from, to), kind, seq) = identity;
        let direction = usize::from(from.ip() > to.ip());
        let has_protocol = if kind == "udp" { &mut self.has_udp } else { &mut self.has_tcp };
        self.has_changed |= !std::mem::replace(has_protocol, true);

        shared.window.sent(kind, seq);
        self.own_faults.sent(direction);

        // When turmoil's fail rate repairs a link, it also ends our cut of one direction.
        if shared.has_fail_rate && matches!(self.told.state, State::Drops(drops) if drops[direction]) {
            self.has_lost_cut = true;
            self.has_changed = true;
        }

        self.has_changed |= self.reserved.take_if(|link| self.own_faults.is_past(link)).is_some();

        let is_held = self.told.state == State::Held || self.is_overridden;
        let delivery = if is_held { Delivery::Due(at) } else { Delivery::ByTurmoil };
        let passage = passage(self.ways[direction].way, kind, bytes, at);
        Packet { identity, passage, direction, delivery, is_from_crash: false }
    }

    /// Lets later packets overtake this one. TCP keeps the order within a connection, so only other connections get ahead there.
    fn draw_delay(&mut self, packet: &mut Packet, shared: &mut Shared) {
        let LinkSpec { reorder_ppm, latency_max, .. } = self.ways[packet.direction].spec;
        let can_be_held = !matches!(self.told.state, State::Drops(_));
        if reorder_ppm == 0 || !can_be_held || !shared.rng.chance_ppm(reorder_ppm) {
            return;
        }

        let usual_us = micros(latency_max);
        let delay_us = shared.rng.between(usual_us, usual_us.saturating_mul(REORDER_LATENCIES_MAX));
        packet.delivery = Delivery::Due(shared.now.after(Duration::from_micros(delay_us)));
        self.needs_intercept = true;
    }

    /// On a link with only UDP, turmoil's fail rate does this, unless the test uses that.
    fn draw_loss(&mut self, packet: &mut Packet, shared: &mut Shared) {
        let loss_ppm = self.ways[packet.direction].spec.loss_ppm;
        let is_left_to_turmoil = !self.has_tcp && !shared.has_fail_rate;
        if is_left_to_turmoil || loss_ppm == 0 || !shared.rng.chance_ppm(loss_ppm) {
            return;
        }

        if (shared.loses_datagrams || !self.has_tcp) && packet.passage.kind == "udp" {
            self.needs_intercept = true;
            lose(packet, shared);
        } else {
            self.retransmits_at = Some(shared.now.after(RETRANSMITS_AFTER));
            self.has_changed = true;
        }
    }

    /// Records and schedules what a crash has sent, sorted by connection. tokio drops tasks in the order of process-wide ids.
    fn put_in_order(&mut self, mut packets: Vec<(Identity, Vec<u8>, usize)>, shared: &mut Shared) {
        packets.sort_unstable();

        for (identity @ (ends, kind, _), bytes, index) in &packets {
            let packet = &mut self.in_flight[*index];
            if packet.delivery != Delivery::ByTurmoil {
                // The write half of a connection sends this only if it is dropped before the read half resets it.
                if *kind == "fin" && packets.iter().any(|(other, ..)| *other == (*ends, "rst", 0)) {
                    packet.delivery = Delivery::Lost;
                    continue;
                }
                packet.delivery =
                    Delivery::Due(shared.now.after(latency(self.told.latency, &mut shared.rng)));
                packet.is_from_crash = true;
            }
            note(
                *identity,
                bytes,
                self.ways[packet.direction].way,
                shared.now,
                &shared.names,
                &mut shared.trail,
            );
        }
    }

    /// Holds the link until the next [`Self::tell`]. The packets on it get new latencies.
    pub(crate) fn intercept(&mut self, sim: &Sim<'_>, shared: &mut Shared) {
        if self.told.state == State::Open {
            let range = self.told.latency;
            self.hold(sim, |sent| sent.after(latency(range, &mut shared.rng)));
            self.is_overridden = true;
            self.has_changed = true;
        }
    }

    fn hold(&mut self, sim: &Sim<'_>, mut due: impl FnMut(Instant) -> Instant) {
        sim.hold(self.pair.0, self.pair.1);
        for packet in &mut self.in_flight {
            match packet.delivery {
                Delivery::ByTurmoil => packet.delivery = Delivery::Due(due(packet.passage.sent)),
                Delivery::Dispatched => packet.delivery = Delivery::Due(packet.passage.sent),
                Delivery::Due(_) | Delivery::Lost => {}
            }
        }
    }

    /// Drops the packets of one direction, and all that follow until the next [`Self::tell`].
    pub(crate) fn silence(&mut self, direction: usize, sim: &Sim<'_>, shared: &mut Shared) {
        let (from, to) = self.addresses(direction);
        sim.partition_oneway(from, to);

        for packet in self.in_flight.iter_mut().filter(|packet| packet.direction == direction) {
            lose(packet, shared);
        }
        self.in_flight.retain(|packet| packet.direction != direction);
        self.is_overridden = true;
        self.has_changed = true;
    }

    fn wanted(&self, shared: &Shared) -> Told {
        let [up, down] = &self.ways;
        let is_cut = up.is_cut || down.is_cut;
        let is_held = up.is_held || down.is_held;

        let state = if is_held || is_cut && !self.is_udp_only() || self.retransmits_at.is_some() {
            State::Held
        } else if is_cut {
            State::Drops([up.is_cut, down.is_cut])
        } else {
            State::Open
        };

        let drops =
            state == State::Open && self.is_udp_only() && self.reserved.is_none() && !shared.has_fail_rate;
        Told {
            state,
            latency: (up.spec.latency_min, up.spec.latency_max)
                .max((down.spec.latency_min, down.spec.latency_max)),
            loss_ppm: if drops { up.spec.loss_ppm.max(down.spec.loss_ppm) } else { 0 },
        }
    }

    /// Gives turmoil's link the state that the faults ask for.
    pub(crate) fn tell(&mut self, sim: &mut Sim<'_>, shared: &mut Shared) {
        self.remove_lost(sim, shared);

        let (low, high) = self.pair;
        let wanted = self.wanted(shared);
        let told = std::mem::replace(&mut self.told, wanted);
        if wanted.latency != told.latency {
            sim.set_link_latency(low, high, wanted.latency.0);
            sim.set_link_max_message_latency(low, high, wanted.latency.1);
        }
        if wanted.loss_ppm != told.loss_ppm {
            sim.set_link_fail_rate(low, high, f64::from(wanted.loss_ppm) / 1e6);
        }

        // `repair` also ends the partition that a fail rate may have left. Unlike `release`, it leaves held packets to us.
        let has_lost_cut = std::mem::take(&mut self.has_lost_cut);
        if wanted.state != told.state
            || wanted.loss_ppm != told.loss_ppm
            || self.is_overridden
            || has_lost_cut
        {
            sim.repair(low, high);
            match wanted.state {
                State::Open => {}
                State::Held => self.hold(sim, |sent| sent),
                State::Drops(drops) => {
                    (0..2).filter(|it| drops[*it]).for_each(|direction| self.silence(direction, sim, shared));
                }
            }
        }
        self.is_overridden = false;
    }

    /// Keeps lost datagrams from arriving, and drops them once no other packet would go with them.
    fn remove_lost(&mut self, sim: &Sim<'_>, shared: &mut Shared) {
        if std::mem::take(&mut self.needs_intercept) {
            self.intercept(sim, shared);
        }

        for direction in 0..2 {
            let packets = || self.in_flight.iter().filter(|packet| packet.direction == direction);
            let has_datagram = packets().any(|packet| packet.passage.kind == "udp");
            if has_datagram && packets().all(|packet| packet.delivery == Delivery::Lost) {
                self.silence(direction, sim, shared);
            }
        }
    }

    /// Delivers the held packets that are due.
    pub(crate) fn dispatch(&mut self, packets: LinkIter<'_>, shared: &mut Shared) {
        let now = shared.now;
        let is_closed = [0, 1].map(|direction| self.is_closed(direction));
        let may_pass = |packet: &Packet| {
            !is_closed[packet.direction] && matches!(packet.delivery, Delivery::Due(due) if due <= now)
        };

        // Two packets of a crash would arrive in the order in which they were sent, so each gets a tick of its own.
        let from_crash = || self.in_flight.iter().filter(|packet| packet.is_from_crash);
        let is_taken = from_crash().any(|packet| packet.delivery == Delivery::Dispatched);
        let next =
            from_crash().filter(|packet| !is_taken && may_pass(packet)).map(|packet| packet.identity).min();

        let mut syns = 0;
        for (packet, sent) in self.in_flight.iter_mut().zip(packets) {
            let is_syn = packet.passage.kind == "syn";
            if shared.loses_datagrams && packet.passage.kind == "udp" && self.ways[packet.direction].is_cut {
                lose(packet, shared);
            }
            packet.passage.held |= is_closed[packet.direction];

            let has_turn = if packet.is_from_crash {
                Some(packet.identity) == next
            } else {
                !is_syn || syns < SYNS_A_TICK
            };
            if may_pass(packet) && has_turn {
                packet.delivery = Delivery::Dispatched;
                sent.deliver();
            }
            syns += usize::from(is_syn && packet.delivery == Delivery::Dispatched);
        }
        self.has_changed = false;
    }
}

fn lose(packet: &mut Packet, shared: &mut Shared) {
    if std::mem::replace(&mut packet.delivery, Delivery::Lost) != Delivery::Lost {
        shared.trail.passed(Passage { ended: shared.now, lost: true, ..packet.passage });
    }
}

/// Favours short latencies, as turmoil does.
fn latency((least, most): (Duration, Duration), rng: &mut Rng) -> Duration {
    let bound_us = rng.between(0, micros(most.saturating_sub(least)));
    least + Duration::from_micros(rng.between(0, bound_us))
}
