//! Rows that exist according to peers, but not on this node's disk.
//!
//! A page that does not reach the end of a stream says where that end is. The node records this on its own disk until
//! it has the rows. So it knows what it lacks even if the nodes with those rows have died, and after its own restart;
//! and it passes the notes on, because its own peers may know no other node that had the rows.
//!
//! Invariants: a note only rises, and disappears when the rows are here. Rows that an operator gave up are not
//! missing, whoever reports them again.
//!
//! Absent: the rows.
//!
//! Spec: src/core/spec/issuance.md, Missing rows.

use alloc::collections::BTreeMap;
use core::ops::Bound;

use serde::{Deserialize, Serialize};

use super::row::Origin;
use super::spine::Spine;
use crate::id::Seq;

/// The end of a stream, as peers reported it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The last number that some disk had.
    pub seq: Seq,
    /// Whether an operator gave up the rows up to there.
    pub given_up: bool,
}

/// Where streams end that are not complete here.
#[derive(Debug, Clone, Default)]
pub(crate) struct Missing {
    heads: BTreeMap<Origin, Head>,
}

impl Missing {
    /// What the disk remembers, less what it has.
    pub(crate) fn recover(heads: BTreeMap<Origin, Head>, spine: &Spine) -> Self {
        let mut missing = Self { heads };
        missing.forget_found(spine);
        missing
    }

    /// A peer reported that `origin` reaches `seq`, and `here` is the last on this disk. Returns the note if it is
    /// new: it has to reach the disk.
    pub(crate) fn told(&mut self, origin: &Origin, seq: Seq, here: Seq) -> Option<Head> {
        let known = self.heads.get(origin).map_or(here, |head| head.seq.max(here));
        if seq <= known {
            return None;
        }
        let head = Head { seq, given_up: false };
        self.heads.insert(origin.clone(), head);
        Some(head)
    }

    /// Forgets what the disk has by now.
    pub(crate) fn forget_found(&mut self, spine: &Spine) {
        self.heads.retain(|origin, head| head.seq > spine.durable_cursor(origin));
    }

    /// An operator gives up everything that is missing. Returns the notes, which have to reach the disk.
    pub(crate) fn give_up(&mut self) -> impl Iterator<Item = (&Origin, Head)> {
        let missing = self.heads.iter_mut().filter(|(_, head)| !head.given_up);
        missing.map(|(origin, head)| {
            head.given_up = true;
            (origin, *head)
        })
    }

    /// Whether anything is missing.
    pub(crate) fn any(&self) -> bool {
        self.heads.values().any(|head| !head.given_up)
    }

    /// The streams that are not complete, and how many rows of each are missing.
    pub(crate) fn rows<'a>(&'a self, spine: &'a Spine) -> impl Iterator<Item = (&'a Origin, u64)> {
        self.heads_from(None)
            .map(|(origin, seq)| (origin, seq.0.saturating_sub(spine.durable_cursor(origin).0)))
    }

    /// The ends of those streams, from `from` on.
    pub(crate) fn heads_from(&self, from: Option<&Origin>) -> impl Iterator<Item = (&Origin, Seq)> {
        let range = (from.map_or(Bound::Unbounded, Bound::Included), Bound::Unbounded);
        let missing = self.heads.range::<Origin, _>(range).filter(|(_, head)| !head.given_up);
        missing.map(|(origin, head)| (origin, head.seq))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::super::support::{lease, node, origin, row, stamped};
    use super::*;

    fn spine(rows: u64) -> Spine {
        let rows = (1..=rows).map(|seq| stamped("a.1", seq, row(seq, seq + 1, 1, lease(0, "a"))));
        Spine::from_rows(node("c"), rows.collect()).0
    }

    #[test]
    fn what_peers_told_of_is_missing_until_it_is_here() {
        let mut missing = Missing::default();
        let a = origin("a.1");
        assert_eq!(missing.told(&a, Seq(3), Seq(3)), None, "it is here");
        assert!(missing.told(&a, Seq(5), Seq(3)).is_some());
        assert_eq!(missing.told(&a, Seq(4), Seq(3)), None, "a note never falls");
        assert_eq!(missing.rows(&spine(3)).collect::<Vec<_>>(), [(&a, 2)]);
        missing.forget_found(&spine(4));
        assert!(missing.any());
        missing.forget_found(&spine(5));
        assert!(!missing.any());
    }

    #[test]
    fn what_was_given_up_is_missing_no_more_but_what_follows_it_is() {
        let mut missing = Missing::default();
        let a = origin("a.1");
        missing.told(&a, Seq(5), Seq(3));
        let given_up = Head { seq: Seq(5), given_up: true };
        assert_eq!(missing.give_up().map(|(_, head)| head).collect::<Vec<_>>(), [given_up]);
        assert!(!missing.any());
        assert_eq!(missing.told(&a, Seq(5), Seq(3)), None, "whoever tells of it again");
        let recovered = Missing::recover([(a.clone(), given_up)].into(), &spine(3));
        assert!(!recovered.any(), "after a restart too");
        assert!(missing.told(&a, Seq(6), Seq(3)).is_some());
        assert!(missing.any());
    }
}
