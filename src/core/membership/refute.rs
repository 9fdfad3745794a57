//! A node's own incarnation and its refutations.
//!
//! We outrank a record that could bury us by raising our incarnation above it, at most once per push interval. Two
//! hosts with one id would still drive each other's incarnation up without end. Each receives records that say the
//! other is alive. So after the third refutation of such a record within a tombstone window, there is only one per
//! window (the "duplicate id" rule). Burials are refuted without that limit: their author may have a shorter suspicion
//! timeout than ours, and repeats them as long as it cannot hear us.
//!
//! A refutation goes a random step further than it has to. An earlier boot may have refuted the same record, and a
//! node that knows its incarnation drops frames of ours at the same one as replays, with nothing left to refute (the
//! "colliding refutations" rule).
//!
//! Spec: src/core/spec/gossip.md, Refutation; New counter cell; Duplicate id.

use alloc::collections::VecDeque;

use crate::id::Incarnation;
use crate::limits::{MINTED_MAX, REFUTATIONS_BEFORE_SLOW, Timing};
use crate::rules::Rules;
use crate::time::Instant;

/// The incarnations of this boot, and the refutation that may be due.
#[derive(Debug, Clone)]
pub(super) struct Own {
    /// The incarnation that the wall clock gave at boot.
    pub(super) boot: Incarnation,
    /// The present one.
    pub(super) incarnation: Incarnation,
    /// The incarnation in the key of the cell that increments go to (the "new counter cell" rule).
    pub(super) cell: Incarnation,
    /// The incarnations of this boot, oldest first; the oldest is forgotten at [`MINTED_MAX`].
    minted: VecDeque<Incarnation>,
    pending: Option<Pending>,
    /// When the last one was made.
    last_at: Option<Instant>,
    /// When the latest refutations of a record that says alive were made, oldest first; at most
    /// [`REFUTATIONS_BEFORE_SLOW`].
    contests: VecDeque<Instant>,
    /// Only one of these per tombstone window, until a window passes with nothing to refute.
    slow: bool,
}

/// A refutation to be made.
#[derive(Debug, Clone, Copy)]
struct Pending {
    /// The highest record about ourselves that has to be outranked.
    highest: Incarnation,
    /// That record says that we left.
    burial: bool,
    since: Instant,
}

/// A refutation that was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Refutation {
    /// The highest record about ourselves, which it outranks.
    pub(super) told: Incarnation,
    /// Our incarnation before.
    pub(super) from: Incarnation,
    /// It is the third of a record that says alive within a tombstone window, or follows such a one.
    pub(super) again: bool,
}

impl Own {
    pub(super) fn new(boot: Incarnation, rules: &Rules) -> Self {
        Self {
            boot,
            incarnation: boot,
            cell: (rules.cell)(boot, boot, false),
            minted: VecDeque::from([boot]),
            pending: None,
            last_at: None,
            contests: VecDeque::new(),
            slow: false,
        }
    }

    /// Whether this boot ever ran at `incarnation`.
    pub(super) fn minted(&self, incarnation: Incarnation) -> bool {
        self.minted.contains(&incarnation)
    }

    /// Asks for a refutation of a record at `incarnation`, as soon as one is allowed; of a `burial`, if it says that we
    /// left.
    pub(super) fn request(&mut self, now: Instant, incarnation: Incarnation, burial: bool) {
        // At the very top of the range nothing can be outranked any more.
        if incarnation >= self.incarnation && incarnation.next() > incarnation {
            let since = self.pending.map_or(now, |pending| pending.since);
            let told = (incarnation, burial);
            let (highest, burial) =
                self.pending.map_or(told, |pending| told.max((pending.highest, pending.burial)));
            self.pending = Some(Pending { highest, burial, since });
        }
    }

    /// When the pending refutation may be made, if there is one.
    pub(super) fn due(&self, timing: &Timing) -> Option<Instant> {
        let pending = self.pending?;
        let Some(last) = self.last_at else { return Some(Instant::ZERO) };
        let contest = self.contests.back().filter(|_| self.slow && !pending.burial);
        let soonest = last.after(timing.refutation);
        Some(contest.map_or(soonest, |contest| soonest.max(contest.after(timing.contest))))
    }

    /// The cell was folded with those of earlier boots: increments go to one above.
    pub(super) fn renew_cell(&mut self, above: Incarnation) {
        self.cell = self.incarnation.max(above);
    }

    /// Makes the pending refutation if it is allowed now: one above the highest record, and `leap` further.
    pub(super) fn refute(
        &mut self,
        now: Instant,
        leap: u64,
        timing: &Timing,
        rules: &Rules,
    ) -> Option<Refutation> {
        let due = self.due(timing).filter(|due| *due <= now)?;
        let Pending { highest, burial, since } = self.pending.take()?;
        if since >= due && !burial {
            // It did not have to wait: the windows before are over.
            self.slow = false;
        }
        let from = self.incarnation;
        self.incarnation = (rules.refutes_to)(highest, from, leap);
        self.cell = (rules.cell)(self.cell, self.incarnation, highest == self.boot);
        if self.minted.len() >= MINTED_MAX {
            self.minted.pop_front();
        }
        self.minted.push_back(self.incarnation);
        self.last_at = Some(now);
        if burial {
            return Some(Refutation { told: highest, from, again: false });
        }
        if self.contests.len() >= REFUTATIONS_BEFORE_SLOW {
            self.contests.pop_front();
        }
        self.contests.push_back(now);
        let third = self.contests.len() >= REFUTATIONS_BEFORE_SLOW;
        self.slow |=
            third && self.contests.front().is_some_and(|first| now.since(*first) <= timing.tombstone);
        Some(Refutation { told: highest, from, again: self.slow })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Duration;

    fn timing() -> Timing {
        Timing::of(Duration::from_millis(10), Duration::from_millis(30))
    }

    fn at(ms: u64) -> Instant {
        Instant::from_micros(ms * 1000)
    }

    #[test]
    fn refutation_wins_over_the_highest_record_seen() {
        let mut own = Own::new(Incarnation(5), &Rules::PROTOCOL);
        own.request(at(0), Incarnation(4), false);
        assert_eq!(own.refute(at(0), 0, &timing(), &Rules::PROTOCOL), None, "a lower record needs no answer");
        own.request(at(0), Incarnation(7), false);
        own.request(at(0), Incarnation(6), false);
        let made = Refutation { told: Incarnation(7), from: Incarnation(5), again: false };
        assert_eq!(own.refute(at(0), 0, &timing(), &Rules::PROTOCOL), Some(made));
        assert_eq!((own.incarnation, own.cell), (Incarnation(8), Incarnation(5)));
        assert!(own.minted(Incarnation(5)) && own.minted(Incarnation(8)) && !own.minted(Incarnation(7)));
    }

    #[test]
    fn a_new_cell_starts_only_when_the_first_incarnation_is_shared() {
        let mut own = Own::new(Incarnation(5), &Rules::PROTOCOL);
        own.request(at(0), Incarnation(5), false);
        own.refute(at(0), 3, &timing(), &Rules::PROTOCOL);
        assert_eq!((own.incarnation, own.cell), (Incarnation(9), Incarnation(9)));
    }

    #[test]
    fn refutations_slow_to_one_a_window_after_the_third() {
        let mut own = Own::new(Incarnation(1), &Rules::PROTOCOL);
        let mut made = alloc::vec::Vec::new();
        for ms in 0..1000 {
            own.request(at(ms), own.incarnation, false);
            if own.refute(at(ms), 0, &timing(), &Rules::PROTOCOL).is_some() {
                made.push(ms);
            }
        }
        assert_eq!(made, [0, 10, 20, 320, 620, 920]);
    }

    #[test]
    fn refutations_that_never_waited_do_not_slow() {
        let mut own = Own::new(Incarnation(1), &Rules::PROTOCOL);
        // One and a half tombstone windows apart.
        for ms in [0, 450, 900, 1350, 1800] {
            own.request(at(ms), own.incarnation, false);
            assert_eq!(
                own.refute(at(ms), 0, &timing(), &Rules::PROTOCOL).map(|made| made.again),
                Some(false),
                "at {ms}"
            );
        }
    }

    #[test]
    fn a_window_without_anything_to_refute_ends_the_slowness() {
        let mut own = Own::new(Incarnation(1), &Rules::PROTOCOL);
        for ms in [0, 10, 20] {
            own.request(at(ms), own.incarnation, false);
            own.refute(at(ms), 0, &timing(), &Rules::PROTOCOL);
        }
        own.request(at(21), own.incarnation, false);
        assert_eq!(own.due(&timing()), Some(at(320)));
        assert!(own.refute(at(320), 0, &timing(), &Rules::PROTOCOL).is_some_and(|made| made.again));
        own.request(at(700), own.incarnation, false);
        assert!(own.refute(at(700), 0, &timing(), &Rules::PROTOCOL).is_some_and(|made| !made.again));
        own.request(at(701), own.incarnation, false);
        assert_eq!(own.due(&timing()), Some(at(710)));
    }

    #[test]
    fn burials_are_refuted_once_a_push_interval_and_show_no_second_host() {
        let mut own = Own::new(Incarnation(1), &Rules::PROTOCOL);
        let mut made = alloc::vec::Vec::new();
        for ms in 0..50 {
            own.request(at(ms), own.incarnation, true);
            if let Some(refutation) = own.refute(at(ms), 0, &timing(), &Rules::PROTOCOL) {
                assert!(!refutation.again);
                made.push(ms);
            }
        }
        assert_eq!(made, [0, 10, 20, 30, 40]);
    }

    #[test]
    fn a_leap_ends_at_the_top_of_the_range() {
        let mut own = Own::new(Incarnation(1), &Rules::PROTOCOL);
        own.request(at(0), Incarnation(u64::MAX - 2), false);
        assert!(own.refute(at(0), 1000, &timing(), &Rules::PROTOCOL).is_some());
        assert_eq!(own.incarnation, Incarnation(u64::MAX));
    }

    #[test]
    fn a_record_at_the_top_of_the_range_is_left_alone() {
        let mut own = Own::new(Incarnation(1), &Rules::PROTOCOL);
        own.request(at(0), Incarnation(u64::MAX), false);
        assert_eq!(own.due(&timing()), None);
    }
}
