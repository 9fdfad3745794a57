//! The current time, as far as this node can vouch for it.
//!
//! Wall clocks are sometimes wrong, and nobody seals below the tip: one row from a clock that is a month ahead would
//! stop everybody for a month.
//! [`Present`] keeps a confirmed wall time and advances it with the monotonic clock, which nothing steps. [`agreement`]
//! finds the time on which clocks agree.
//!
//! Absent: what is sealed and which rows count; the machine uses this module for both.
//!
//! Spec: src/core/spec/issuance.md, The present.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::time::{Duration, Instant, Now, WallTime};

/// Fewest clocks that can agree: one alone may be the wrong one.
const CLOCKS_MIN: usize = 2;
/// The present follows the wall clock by at most one part in this many of the time that passes. Kernels correct a
/// clock by half of that at most, and quartz is far more accurate.
const DRIFT: u32 = 1_000;
/// No monotonic clock is slow by more than one part in this many: the fence requires the same.
const SLOW: u32 = 100;

/// A wall time, and who confirmed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vouched {
    /// The time.
    pub wall: WallTime,
    /// The latest that it may be, if clocks that agreed, or an operator, confirmed it: the monotonic clock that
    /// advances it may be slow. None if this node accepted the time by itself: then it limits the node's own seals,
    /// and judges nobody's rows.
    pub latest: Option<WallTime>,
}

impl Vouched {
    /// A time that clocks agree on, or that an operator confirms.
    pub const fn by_others(wall: WallTime) -> Self {
        Self { wall, latest: Some(wall) }
    }

    /// A time that this node accepts as the present by itself.
    pub const fn by_itself(wall: WallTime) -> Self {
        Self { wall, latest: None }
    }

    /// The latest reading of a wall clock that is not ahead of everybody, where `silence` is how far clocks may be
    /// apart: rows with a later one are from the future. None if no other node confirms the present.
    pub fn horizon(self, silence: Duration) -> Option<WallTime> {
        Some(self.latest?.after(silence))
    }

    /// The same so much later, by a monotonic clock.
    #[must_use]
    pub fn after(self, by: Duration) -> Self {
        let latest_by = by.saturating_add(by / SLOW);
        Self { wall: self.wall.after(by), latest: self.latest.map(|latest| latest.after(latest_by)) }
    }
}

/// A peer's report about the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reading {
    /// When that was, by this node's clock.
    pub at: Instant,
    /// What its wall clock showed.
    pub wall: WallTime,
    /// The time on which the clocks that it heard agreed.
    pub agreed: Option<WallTime>,
}

/// The time that a node can vouch for.
#[derive(Debug, Clone, Copy, Default)]
pub struct Present(Option<(Instant, Vouched)>);

/// How a node's wall clock compares with the present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clock {
    /// It can be used for sealing.
    Right,
    /// It is too far ahead.
    Ahead {
        /// How far.
        by: Duration,
    },
    /// It is too far behind the time that others confirm: each of its rows would be late.
    Behind {
        /// How far.
        by: Duration,
    },
    /// Nothing confirms it.
    Unconfirmed,
}

impl Present {
    /// Accepts a time as the present.
    pub const fn set(&mut self, now: Instant, vouched: Vouched) {
        self.0 = Some((now, vouched));
    }

    /// The present as it is at `now`; none when nothing ever vouched for a time.
    pub fn at(&self, now: Instant) -> Option<Vouched> {
        let (then, vouched) = self.0?;
        Some(vouched.after(now.since(then)))
    }

    /// How far a wall clock is ahead of the present: zero when it is not.
    pub fn ahead(&self, now: Now) -> Option<Duration> {
        self.at(now.instant).map(|present| ahead(now.wall, present.wall))
    }

    /// How far a wall clock is behind the present, where others vouch for that: zero when it is not.
    pub fn behind(&self, now: Now) -> Duration {
        let present = self.at(now.instant).filter(|present| present.latest.is_some());
        present.map_or(Duration::ZERO, |present| ahead(present.wall, now.wall))
    }

    /// Follows a wall clock as far as two clocks may drift apart in the time that passed. A clock that is off by more
    /// than `tolerance` is wrong, and following it would mislead.
    pub fn follow(&mut self, now: Now, tolerance: Duration) {
        let Some((then, _)) = self.0 else { return };
        let Some(Vouched { wall, latest }) = self.at(now.instant) else { return };
        let most = now.instant.since(then) / DRIFT;
        // Less than a microsecond would be lost each time.
        if most >= Duration::from_micros(1) && apart(now.wall, wall) <= tolerance {
            let wall = now.wall.clamp(wall.before(most), wall.after(most));
            self.set(now.instant, Vouched { wall, latest });
        }
    }
}

/// The time on which clocks agree: the median of this node's clock and the others', each as it was read at a moment of
/// this node's monotonic clock, if more than half of them, and at least two, are within `tolerance` of it.
pub fn agreement(
    now: Now,
    others: impl IntoIterator<Item = Reading>,
    tolerance: Duration,
) -> Option<WallTime> {
    let others = others.into_iter().map(|told| told.wall.after(now.instant.since(told.at)));
    let mut clocks = Vec::with_capacity(others.size_hint().1.unwrap_or(0) + 1);
    clocks.extend(others.chain([now.wall]));
    let median = middle(&mut clocks)?;
    let agree = clocks.iter().filter(|clock| apart(**clock, median) <= tolerance).count();
    (agree >= CLOCKS_MIN && agree * 2 > clocks.len()).then_some(median)
}

/// The time in the middle; if their number is even, the lower of the middle two: a row that is late costs less than
/// one that is early.
pub fn median(mut clocks: Vec<WallTime>) -> Option<WallTime> {
    middle(&mut clocks)
}

fn middle(clocks: &mut [WallTime]) -> Option<WallTime> {
    clocks.sort_unstable();
    clocks.get(clocks.len().checked_sub(1)? / 2).copied()
}

/// How far two times are apart.
pub fn apart(one: WallTime, other: WallTime) -> Duration {
    ahead(one, other).max(ahead(other, one))
}

/// How far one time is ahead of another; zero when it is not.
fn ahead(one: WallTime, other: WallTime) -> Duration {
    let by = one.unix_micros().saturating_sub(other.unix_micros());
    Duration::from_micros(u64::try_from(by).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000;
    const MINUTE: Duration = Duration::from_secs(60);

    /// The clocks of a node whose wall clock is `off` seconds from the truth, `at` seconds after its start.
    fn now(at: i64, off: i64) -> Now {
        let instant = Instant::from_micros(u64::try_from(at * SECOND).unwrap());
        Now { instant, wall: WallTime::from_unix_micros((1_000_000 + at + off) * SECOND) }
    }

    /// What clocks agree on, in seconds from the truth; the first is this node's.
    fn agreed(offs: &[i64]) -> Option<i64> {
        let told = |off: &i64| Reading { at: now(3, *off).instant, wall: now(3, *off).wall, agreed: None };
        let others = offs[1..].iter().map(told);
        let wall = agreement(now(9, offs[0]), others, MINUTE)?;
        Some(wall.unix_micros() / SECOND - 1_000_009)
    }

    #[test]
    fn clocks_agree_when_two_at_least_and_more_than_half_show_one_time() {
        assert_eq!(agreed(&[0]), None, "one alone");
        assert_eq!(agreed(&[0, 60]), Some(0));
        assert_eq!(agreed(&[0, 61]), None, "of two each may be the wrong one");
        assert_eq!(agreed(&[3600, 0, 1]), Some(1), "a wrong clock is told the right time");
        assert_eq!(agreed(&[0, -3600, 3600]), None);
        assert_eq!(agreed(&[0, 0, 3600, 7200]), None, "half of them are not more than half");
        assert_eq!(agreed(&[0, -7200, 0, 3600, 0]), Some(0));
    }

    #[test]
    fn the_present_goes_on_whatever_the_wall_clock_does() {
        let mut present = Present::default();
        assert_eq!(present.ahead(now(0, 0)), None);
        present.set(now(0, 0).instant, Vouched::by_others(now(0, 0).wall));
        assert_eq!(present.ahead(now(500, 0)), Some(Duration::ZERO));
        assert_eq!(present.ahead(now(500, 3600)), Some(Duration::from_secs(3600)));
        assert_eq!(present.ahead(now(500, -3600)), Some(Duration::ZERO));
        let behind = [3600, 0, -3600].map(|off| present.behind(now(500, off)).as_secs());
        assert_eq!(behind, [0, 0, 3600]);
        present.set(now(0, 0).instant, Vouched::by_itself(now(0, 0).wall));
        assert_eq!(
            present.behind(now(500, -3600)),
            Duration::ZERO,
            "it may have been the present that was wrong"
        );
    }

    #[test]
    fn it_follows_a_clock_that_drifts_and_not_one_that_leaps() {
        for (off, follows) in [(1, 1), (-1, -1), (30, 10), (-30, -10), (3600, 0), (-3600, 0)] {
            let mut present = Present::default();
            present.set(now(0, 0).instant, Vouched::by_itself(now(0, 0).wall));
            // In steps of any length: 10,000 s allow for 10.
            for at in [1, 2, 500, 501, 10_000] {
                present.follow(now(at, off), MINUTE);
            }
            let wall = present.at(now(10_000, 0).instant).unwrap().wall;
            assert_eq!(wall.unix_micros() - now(10_000, 0).wall.unix_micros(), follows * SECOND);
        }
    }
}
