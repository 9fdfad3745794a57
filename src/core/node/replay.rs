//! Replay watermarks: the highest incarnation and sequence number accepted from each sender (step 6).
//!
//! A frame at or below its sender's watermark is a replay. The number of rows is limited: a sender without a record
//! loses its row after a tombstone window, and new senders are refused while the table is full.
//!
//! Spec: src/core/spec/gossip.md, Receive path (step 6); Tables forget; Unmoved watermark; Bounds before the merge.

use alloc::vec::Vec;

use crate::id::{Incarnation, NodeId, Seq};
use crate::map;
use crate::time::{Duration, Instant};
use crate::wire::Header;

#[derive(Debug, Clone)]
struct Row {
    incarnation: Incarnation,
    seq: Seq,
    moved_at: Instant,
}

/// What a frame is by its head alone (steps 5 and 6).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Freshness {
    /// In our own name.
    Own,
    /// Above the sender's watermark.
    Fresh,
    /// Above, or no watermark yet; a row would have to be added.
    NewSender,
    /// At the incarnation of the watermark, not above its number.
    OldSeq,
    /// Below the incarnation of the watermark.
    OldIncarnation,
}

impl Freshness {
    /// Judges a frame that reached `me`, by the last one accepted of its sender.
    pub fn of(me: &NodeId, mark: Option<(Incarnation, Seq)>, header: &Header) -> Self {
        match mark {
            _ if header.sender == *me => Self::Own,
            None => Self::NewSender,
            Some((incarnation, _)) if header.incarnation < incarnation => Self::OldIncarnation,
            Some((incarnation, seq)) if header.incarnation == incarnation && header.seq <= seq => {
                Self::OldSeq
            }
            Some(_) => Self::Fresh,
        }
    }
}

/// One row per sender, in the order of their ids.
#[derive(Debug, Clone, Default)]
pub struct Watermarks(Vec<(NodeId, Row)>);

impl Watermarks {
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// The incarnation and number at or below which a sender's frames are replays.
    #[inline]
    pub(crate) fn of(&self, sender: &NodeId) -> Option<(Incarnation, Seq)> {
        let (_, row) = &self.0[map::position(&self.0, sender)?];
        Some((row.incarnation, row.seq))
    }

    /// Moves the sender's watermark to an accepted frame.
    #[inline(always)]
    pub(crate) fn advance(&mut self, now: Instant, sender: &NodeId, incarnation: Incarnation, seq: Seq) {
        let row = Row { incarnation, seq, moved_at: now };
        match map::position(&self.0, sender) {
            Some(place) => self.0[place].1 = row,
            None => self.0.insert(self.0.partition_point(|(other, _)| other < sender), (sender.clone(), row)),
        }
    }

    /// Forgets a sender whole.
    pub(crate) fn forget(&mut self, sender: &NodeId) {
        self.0.retain(|(other, _)| other != sender);
    }

    /// Frees the rows of senders that have no record and were not heard for `window` (the "tables forget" rule). `members`
    /// have a record, and come in order.
    pub(crate) fn expire<'a>(
        &mut self,
        now: Instant,
        window: Duration,
        members: impl IntoIterator<Item = &'a NodeId>,
    ) {
        let mut members = members.into_iter().peekable();
        let mut has_record = |sender: &NodeId| {
            while members.next_if(|id| *id < sender).is_some() {}
            members.peek() == Some(&sender)
        };
        self.0.retain(|(sender, row)| now <= row.moved_at.after(window) || has_record(sender));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_higher_incarnation_starts_a_new_sequence() {
        let mut watermarks = Watermarks::default();
        let sender = NodeId::new("a").unwrap();
        let judge = |w: &Watermarks, incarnation, seq| {
            let header =
                Header { sender: sender.clone(), incarnation: Incarnation(incarnation), seq: Seq(seq) };
            Freshness::of(&NodeId::new("b").unwrap(), w.of(&sender), &header)
        };
        assert_eq!(judge(&watermarks, 5, 0), Freshness::NewSender);
        watermarks.advance(Instant::ZERO, &sender, Incarnation(5), Seq(7));
        assert_eq!(judge(&watermarks, 5, 7), Freshness::OldSeq);
        assert_eq!(judge(&watermarks, 5, 8), Freshness::Fresh);
        assert_eq!(judge(&watermarks, 4, 99), Freshness::OldIncarnation);
        assert_eq!(judge(&watermarks, 6, 0), Freshness::Fresh);
    }

    #[test]
    fn a_row_without_a_record_expires_after_the_window() {
        let mut watermarks = Watermarks::default();
        let (kept, freed) = (NodeId::new("kept").unwrap(), NodeId::new("freed").unwrap());
        for sender in [&kept, &freed] {
            watermarks.advance(Instant::ZERO, sender, Incarnation(1), Seq(0));
        }
        let window = Duration::from_secs(1);
        watermarks.expire(Instant::ZERO.after(window), window, [&kept]);
        assert_eq!(watermarks.len(), 2, "exactly the window is not above it");
        watermarks.expire(Instant::from_micros(1_000_001), window, [&kept]);
        assert_eq!(watermarks.len(), 1);
        assert_eq!(watermarks.of(&freed), None);
    }

    #[test]
    fn members_keep_their_rows_among_strangers_and_members_without_one() {
        let ids = ["a", "b", "c", "d", "e", "f"].map(|name| NodeId::new(name).unwrap());
        let mut watermarks = Watermarks::default();
        for sender in [4, 2, 5, 3] {
            watermarks.advance(Instant::ZERO, &ids[sender], Incarnation(1), Seq(0));
        }
        watermarks.expire(Instant::from_micros(1), Duration::ZERO, [0, 1, 2, 4].map(|member| &ids[member]));
        assert_eq!(ids.map(|id| watermarks.of(&id).is_some()), [false, false, true, false, true, false]);
    }
}
