//! The links between hosts, as faults leave them: cut, worse than in the scenario, or normal.
//!
//! Absent: the hosts. [`super::world`] keeps them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_core::time::Instant;
use firedrill_world::Sieve;

use crate::scenario::model::HostIx;

/// One direction between two hosts: sender, receiver.
type Way = (HostIx, HostIx);

/// Why nothing passes on a link. One reason may end while another continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Closed {
    /// Frames vanish.
    Cut,
    /// Frames are kept.
    Held,
    /// Frames of one kind are cut or kept, and others pass.
    For(Sieve, &'static str),
}

/// What a fault does to a way, short of closing it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Harm {
    /// It is slower, or loses frames.
    Worse,
    /// It spoils frames.
    Spoils,
}

/// Every way that is not as it should be.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ways {
    /// Those on which nothing passes, and since when.
    closed: BTreeMap<(Way, Closed), Instant>,
    harmed: BTreeSet<(Way, Harm)>,
}

impl Ways {
    /// Nothing passes here from now on.
    pub(crate) fn close(&mut self, at: Instant, ways: &[Way], how: Closed) {
        for way in ways {
            self.closed.entry((*way, how)).or_insert(at);
        }
    }

    /// They are no longer closed so; how long the longest of them was.
    pub(crate) fn open(&mut self, at: Instant, ways: &[Way], how: Closed) -> Duration {
        let closed = ways.iter().filter_map(|way| self.closed.remove(&(*way, how)));
        closed.map(|since| at.since(since)).max().unwrap_or_default()
    }

    /// A fault does this to ways, or no longer does.
    pub(crate) fn harm(&mut self, ways: &[Way], harm: Harm, stands: bool) {
        for way in ways {
            if stands {
                self.harmed.insert((*way, harm));
            } else {
                self.harmed.remove(&(*way, harm));
            }
        }
    }

    /// How long the way is closed that was closed first.
    pub(crate) fn longest_cut(&self, at: Instant) -> Duration {
        self.closed.values().map(|since| at.since(*since)).max().unwrap_or_default()
    }

    /// Whether two hosts cannot both hear each other.
    pub(crate) fn is_cut(&self, one: HostIx, other: HostIx) -> bool {
        [(one, other), (other, one)].into_iter().any(|way| {
            // The way's own entries begin with the first of the reasons.
            let first = self.closed.range((way, Closed::Cut)..).next();
            first.is_some_and(|((closed, _), _)| *closed == way)
        })
    }

    /// Since when no frame at all has passed in one of the directions between two hosts.
    pub(crate) fn cut_since(&self, one: HostIx, other: HostIx) -> Option<Instant> {
        let ways = [(one, other), (other, one)].into_iter();
        ways.flat_map(|way| [(way, Closed::Cut), (way, Closed::Held)])
            .filter_map(|key| self.closed.get(&key).copied())
            .min()
    }

    /// Whether frames between two hosts are late, lost or spoilt, one way or both.
    pub(crate) fn is_harmed(&self, one: HostIx, other: HostIx) -> bool {
        let harms =
            |way| [Harm::Worse, Harm::Spoils].into_iter().any(|harm| self.harmed.contains(&(way, harm)));
        harms((one, other)) || harms((other, one))
    }

    /// Whether every way is as it should be.
    pub(crate) fn are_good(&self) -> bool {
        self.closed.is_empty() && self.harmed.is_empty()
    }
}
