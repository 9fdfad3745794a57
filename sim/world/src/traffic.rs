//! A record of the frames between hosts, for whoever draws a run: when each left, and what became of it.
//!
//! It is written only when somebody asks for it ([`Sim::record_traffic`](crate::Sim::record_traffic)); otherwise a frame
//! costs one comparison more. What strangers send is not in it, nor what holds connections together.
//!
//! Absent: whether the node took the frame. It reports that itself.

use std::collections::{BTreeMap, VecDeque};

use firedrill_machine::{HostIx, Instant};

use crate::network::Fate;

/// One frame from one host to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Passage {
    /// Who sent it.
    pub from: HostIx,
    /// To whom.
    pub to: HostIx,
    /// What it says, by [`Machine::frame_kind`](crate::Machine::frame_kind).
    pub kind: &'static str,
    /// Bytes of its body.
    pub bytes: usize,
    /// When it was sent.
    pub sent: Instant,
    /// When it reached its host, or would have; when it was sent for one that was lost on the way.
    pub ended: Instant,
    /// Whether it did not arrive.
    pub lost: bool,
    /// A fault kept it for a while.
    pub held: bool,
    /// It is the second copy of a frame.
    pub copy: bool,
    /// A fault altered it.
    pub corrupted: bool,
}

/// The record so far. Frames are in it until they were taken.
#[derive(Debug, Default)]
pub struct Traffic {
    /// By when they end, then in the order in which they were sent.
    passages: BTreeMap<(Instant, u64), Passage>,
    number: u64,
    held: BTreeMap<(u32, u32), VecDeque<Passage>>,
    /// A frame that a hold has just let go: it is sent a second time.
    released: Option<Passage>,
}

impl Traffic {
    /// A frame is put on its link.
    pub fn sent(
        &mut self,
        now: Instant,
        (from, to): (u32, u32),
        (kind, bytes): (&'static str, usize),
        fate: Fate,
    ) {
        let fresh = || Passage {
            from: HostIx(from as usize),
            to: HostIx(to as usize),
            kind,
            bytes,
            sent: now,
            ended: now,
            lost: false,
            held: false,
            copy: false,
            corrupted: false,
        };
        let passage = self.released.take().unwrap_or_else(fresh);
        match fate {
            Fate::Lost => self.add(Passage { ended: now, lost: true, ..passage }),
            Fate::Held => {
                self.held.entry((from, to)).or_default().push_back(Passage { held: true, ..passage })
            }
            Fate::Arrives { at, again_at, flip } => {
                self.add(Passage { ended: at, corrupted: flip.is_some(), ..passage });
                if let Some(again_at) = again_at {
                    self.add(Passage { ended: again_at, copy: true, ..passage });
                }
            }
        }
    }

    /// The next frame from one host to the other is the oldest that a hold has kept.
    pub fn released(&mut self, from: u32, to: u32) {
        self.released = self.held.get_mut(&(from, to)).and_then(VecDeque::pop_front);
    }

    /// What would have arrived by now did not: a cut swallowed it, or nobody was there.
    pub fn swallowed(&mut self, now: Instant, from: u32, to: u32) {
        let pair = (HostIx(from as usize), HostIx(to as usize));
        let due = self.passages.range_mut(..=(now, u64::MAX)).rev();
        let mut due = due.map(|(_, passage)| passage).filter(|passage| !passage.lost);
        if let Some(passage) = due.find(|passage| (passage.from, passage.to) == pair) {
            passage.lost = true;
        }
    }

    /// Takes what has ended before a moment, in that order.
    pub fn take(&mut self, before: Instant) -> Vec<Passage> {
        let later = self.passages.split_off(&(before, 0));
        std::mem::replace(&mut self.passages, later).into_values().collect()
    }

    fn add(&mut self, passage: Passage) {
        self.passages.insert((passage.ended, self.number), passage);
        self.number += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(us: u64) -> Instant {
        Instant::from_micros(us)
    }

    #[test]
    fn a_frame_is_taken_once_it_has_ended_with_what_became_of_it() {
        let mut traffic = Traffic::default();
        let (way, what) = ((0, 1), ("pull", 10));
        let arrives = |us| Fate::Arrives { at: at(us), again_at: None, flip: None };
        traffic.sent(at(1), way, what, arrives(5));
        traffic.sent(at(2), way, what, Fate::Held);
        traffic.sent(at(3), way, what, arrives(7));
        traffic.swallowed(at(7), 0, 1);
        assert_eq!(traffic.take(at(5)), []);
        let ended: Vec<_> = traffic.take(at(8)).iter().map(|passage| (passage.sent, passage.lost)).collect();
        assert_eq!(ended, [(at(1), false), (at(3), true)]);
        traffic.released(0, 1);
        traffic.sent(at(20), way, what, arrives(25));
        let released = traffic.take(at(26));
        assert!(released[0].held && released[0].sent == at(2) && released[0].ended == at(25));
    }
}
