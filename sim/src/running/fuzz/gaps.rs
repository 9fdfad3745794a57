//! The distinct gaps between the calls of a routine. A job that makes no system calls runs in such a gap.

use std::ops::RangeInclusive;
use std::time::Duration;

/// A shorter interval is a sync or a round trip.
const GAP_MIN_US: u64 = 50_000;
/// Lengths belong to one gap unless they differ by more than this.
const STEP_PERCENT: u64 = 160;

/// Intervals of about the same length.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Gap {
    /// Their median.
    pub(super) length: Duration,
    pub(super) count: u64,
    /// The mean time from one of them to the next.
    pub(super) period: Duration,
    /// Bounds on the interval before it, if those tell it from the other gaps of its routine.
    pub(super) follows: Option<RangeInclusive<Duration>>,
}

impl Gap {
    /// The gaps that recur among these consecutive intervals, the shortest first.
    pub(super) fn all_in(intervals_us: &[u64]) -> Vec<Self> {
        let mut long: Vec<u64> =
            intervals_us.iter().copied().filter(|interval| *interval >= GAP_MIN_US).collect();
        long.sort_unstable();

        let classes = long.chunk_by(|shorter, longer| longer * 100 <= shorter * STEP_PERCENT);
        classes.filter(|class| class.len() > 1).map(|class| Self::of_class(class, intervals_us)).collect()
    }

    /// `class` is sorted.
    fn of_class(class: &[u64], intervals_us: &[u64]) -> Self {
        let lengths = class[0]..=class[class.len() - 1];
        let (own, others): (Vec<&[u64]>, Vec<&[u64]>) =
            intervals_us.windows(2).partition(|pair| lengths.contains(&pair[1]));

        let shortest_before = own.iter().map(|pair| pair[0]).min().unwrap_or_default();
        let longest_before = own.iter().map(|pair| pair[0]).max().unwrap_or_default();
        // Short intervals vary a lot, so they are not told apart.
        let least = if shortest_before < GAP_MIN_US { 0 } else { shortest_before * 2 / 3 };
        let most = GAP_MIN_US.max(longest_before * 3 / 2);

        // A delay that starts in a burst ends in the gap after that burst, so only other gaps need to be ruled out.
        let rivals = others.iter().filter(|pair| pair[1] >= GAP_MIN_US);
        let is_telling = rivals.clone().any(|pair| !(least..=most).contains(&pair[0]));

        let millis = |micros: u64| Duration::from_millis(micros / 1_000);
        Self {
            length: Duration::from_micros(class[class.len() / 2]),
            count: class.len() as u64,
            period: Duration::from_micros(intervals_us.iter().sum::<u64>() / class.len() as u64),
            follows: is_telling.then(|| millis(least)..=millis(most)),
        }
    }

    /// Whether two routines have probably seen the same gap.
    pub(super) fn resembles(&self, other: &Self) -> bool {
        self.length.abs_diff(other.length) * 4 <= self.length.max(other.length)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::Gap;

    fn gaps(cycle_ms: &[u64]) -> Vec<Gap> {
        Gap::all_in(&cycle_ms.repeat(5).iter().map(|millis| millis * 1_000).collect::<Vec<_>>())
    }

    #[test]
    fn a_short_job_is_told_from_the_rest_after_it_by_what_comes_before() {
        let [job, rest] = &gaps(&[900, 3_000])[..] else { panic!("there are two gaps") };
        let millis = Duration::from_millis;

        assert_eq!((job.length, rest.length, job.period), (millis(900), millis(3_000), millis(3_900)));
        assert_eq!(job.follows, Some(millis(2_000)..=millis(4_500)));
        assert_eq!(rest.follows, Some(millis(600)..=millis(1_350)));
    }

    #[test]
    fn round_trips_and_jitter_make_no_gaps_of_their_own() {
        let [only] = &gaps(&[1, 2, 480, 11, 520])[..] else { panic!("there is one gap") };
        assert_eq!((only.count, &only.follows), (10, &None));
    }
}
