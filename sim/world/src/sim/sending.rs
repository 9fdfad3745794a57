//! What a machine left to be sent or written, on its way.

use firedrill_machine::{Source, To};

use super::Sim;
use super::under_way::Packet;
use crate::directory::Hop;
use crate::network::{Fate, Sieve};
use crate::queue::What;
use crate::service::{Service, Uses};

impl<M: Uses<S>, S: Service> Sim<M, S> {
    /// Sends what the last call left.
    pub(super) fn send_left(&mut self, host: u32) {
        let mut sends = std::mem::take(&mut self.effects.sends);
        for (to, message) in sends.drain(..) {
            match to {
                To::Many(targets) => {
                    let mut route = std::mem::take(&mut self.hosts[host as usize].route);
                    if let Some((last, hops)) = route.resolve(targets, &self.directory).split_last() {
                        for hop in hops {
                            self.send(host, *hop, message.clone());
                        }
                        self.send(host, *last, message);
                    }
                    self.hosts[host as usize].route = route;
                }
                To::One(addr) => self.send(host, self.directory.resolve(addr), message),
                To::Back(station) => self.send_back(host, station, message),
            }
        }
        self.effects.sends = sends;
        if !self.effects.swallowed.is_empty() {
            self.count_swallowed(host);
        }
    }

    #[cold]
    fn count_swallowed(&mut self, host: u32) {
        for (fault, target, message) in std::mem::take(&mut self.effects.swallowed) {
            self.faults.mark(fault);
            self.stats.frames_lost += 1;
            if let (Some(_), Hop::Host(to) | Hop::Refused(to)) =
                (&self.traffic, self.directory.resolve(target))
            {
                self.tap(host, to, &message, &Fate::Lost);
            }
        }
    }

    /// Writes what the last call left.
    pub(super) fn write_left(&mut self, host: u32) {
        let slot = &mut self.hosts[host as usize];
        let uptime = slot.clock.uptime(self.now);
        for (write, record) in self.effects.writes.drain(..) {
            let (due, fault) = slot.disk.change((self.now, uptime), write, record);
            if let Some(at) = due {
                self.queue.push(at, host, What::Persisted(slot.boot));
            }
            if let Some(fault) = fault {
                self.faults.mark(fault);
            }
        }
    }

    /// Answers a station; what goes to a stranger leaves the world.
    pub(super) fn send_back(&mut self, host: u32, station: Source, message: M::Message) {
        if (station.0 as usize) < self.hosts.len() {
            self.send(host, Hop::Host(station.0), message);
        }
    }

    #[inline(always)]
    pub(super) fn send(&mut self, from: u32, hop: Hop, message: M::Message) {
        if let Some(bytes) = M::frame_bytes(&message) {
            self.effects.frames_sent += 1;
            self.effects.bytes_sent += bytes as u64;
            self.stats.bytes_sent += bytes as u64;
        }
        let (to, refused) = match hop {
            Hop::Host(to) => (to, false),
            Hop::Refused(to) => (to, true),
            Hop::Nobody => return self.count_lost(&message),
        };
        if let Some(capture) = &mut self.capture
            && M::frame_bytes(&message).is_some()
        {
            capture.keep(self.now, from as usize, to as usize, &message);
        }
        self.launch(Packet { from: Source(from), refused, message }, to);
    }

    /// Puts a packet on the link from its sender to `to`.
    pub(super) fn launch(&mut self, mut packet: Packet<M::Message>, to: u32) {
        let from = packet.from.0;
        let bytes = M::frame_bytes(&packet.message);
        let fate = if self.sifts(Sieve::Hold, from, to, &packet.message) {
            Fate::Held
        } else if self.sifts(Sieve::Cut, from, to, &packet.message) {
            Fate::Lost
        } else {
            self.net.fate(self.now, from, to, bytes, &mut self.faults)
        };
        if self.traffic.is_some() {
            self.tap(from, to, &packet.message, &fate);
        }
        match fate {
            Fate::Lost => self.count_lost(&packet.message),
            Fate::Held => self.net.keep(from, to, packet),
            Fate::Arrives { at, again_at, flip } => {
                if let Some(again_at) = again_at {
                    let Packet { from, refused, ref message } = packet;
                    let copy = Packet { from, refused, message: message.clone() };
                    let slot = self.packets.insert(copy);
                    self.queue.push(again_at, to, What::Deliver(slot));
                }
                if let Some((draw, fault)) = flip
                    && M::corrupt(&mut packet.message, draw)
                {
                    self.faults.mark(fault);
                }
                let slot = self.packets.insert(packet);
                self.queue.push(at, to, What::Deliver(slot));
            }
        }
    }

    /// Whether a fault singles this message out by its kind.
    #[inline]
    pub(super) fn sifts(&mut self, how: Sieve, from: u32, to: u32, message: &M::Message) -> bool {
        let kind = || M::frame_bytes(message).map(|_| M::frame_kind(message));
        self.net.has_sieves() && self.net.sifts(how, (from, to), kind, &mut self.faults)
    }

    pub(super) fn count_lost(&mut self, message: &M::Message) {
        if M::frame_bytes(message).is_some() {
            self.stats.frames_lost += 1;
        }
    }
}
