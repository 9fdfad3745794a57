//! Packets that have reached a machine, and that a fault keeps back or cuts into pieces.

use std::collections::BTreeMap;

use firedrill_world::{Duration, Instant, Rng};

use super::packet::{Body, Packet, Segment};

/// Pieces come one after the other, as they would from a real network. A short read while more is waiting would break programs
/// that rightly take it for the end of what `epoll` announced.
const BETWEEN_PIECES: Duration = Duration::from_micros(100);
const PIECES_MAX: u64 = 4;

#[derive(Default)]
pub(crate) struct Arrivals {
    /// By when they are due, and in the order in which they came.
    waiting: BTreeMap<(Instant, u64), Packet>,
    count: u64,
}

impl Arrivals {
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.waiting.first_key_value().map(|((due, _), _)| *due)
    }

    /// Keeps a packet until then, and behind the others of its connection.
    pub(crate) fn keep(&mut self, packet: Packet, until: Instant) {
        self.count += 1;
        self.waiting.insert((self.behind_others(&packet, until), self.count), packet);
    }

    fn behind_others(&self, packet: &Packet, until: Instant) -> Instant {
        let last = self.waiting.iter().rfind(|(_, other)| (other.from, other.to) == (packet.from, packet.to));
        last.map_or(until, |((due, _), _)| until.max(*due))
    }

    /// The same in pieces. Returns whether it had more than one byte of a stream.
    pub(crate) fn keep_in_pieces(&mut self, packet: &Packet, until: Instant, rng: &mut Rng) -> bool {
        let Body::Segment(whole @ Segment { data, .. }) = &packet.body else { return false };
        let Some(last @ 1..) = (data.len() as u64).checked_sub(1) else { return false };
        let mut ends: Vec<u64> = (1..rng.between(2, PIECES_MAX)).map(|_| rng.between(1, last)).collect();
        ends.push(last + 1);
        ends.sort_unstable();
        ends.dedup();
        let (mut from, mut due) = (0, self.behind_others(packet, until));
        for end in ends {
            let data = data[from as usize..end as usize].into();
            let piece =
                Segment { at: whole.at + from, data, ends: whole.ends && end > last, ..whole.clone() };
            self.keep(Packet { body: Body::Segment(piece), ..*packet }, due);
            (from, due) = (end, due.after(BETWEEN_PIECES));
        }
        true
    }

    pub(crate) fn take_due(&mut self, now: Instant) -> Option<Packet> {
        self.waiting.first_entry().filter(|first| first.key().0 <= now).map(|first| first.remove())
    }

    /// Lets everything arrive at once, in its order.
    pub(crate) fn hurry(&mut self, now: Instant) {
        std::mem::take(&mut self.waiting).into_values().for_each(|packet| self.keep(packet, now));
    }
}
