//! Finds the jumps of a curve by bisection.
//!
//! Two moments are compared future by future, with McNemar's test: only those count that end differently. The search follows every
//! rise that looks real, so some of what it finds is noise. Each find is therefore tested again with futures that the search never saw.

/// A stretch of the run in microseconds: from its first moment on, and before its second.
pub(super) type Stretch = (u64, u64);

/// A smaller rise is no jump.
const RISE_MIN_PERCENT: usize = 10;
/// McNemar's χ² from which a rise is worth following. Noise gets there once in 25 times.
pub(super) const LIKELY: usize = 3;
/// The same for a rise that is reported: once in 400 times.
pub(super) const CERTAIN: usize = 8;
/// Where nothing visible happens, the search ends at a stretch of this length.
pub(super) const GRAIN_US: u64 = 1_000;
/// A rise that no single moment explains is still a jump if it takes no more than one such part of the time until the failure.
const PARTS: u64 = 100;

/// How the futures of two moments differ.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rise {
    futures: usize,
    /// Those that fail only from the later moment.
    up: usize,
    /// Those that fail only from the earlier one.
    down: usize,
}

impl Rise {
    pub(super) fn between(before: &[Option<bool>], after: &[Option<bool>]) -> Self {
        let count = |pair| {
            before.iter().zip(after).filter(|(before, after)| before.zip(**after) == Some(pair)).count()
        };
        Self { futures: before.len(), up: count((false, true)), down: count((true, false)) }
    }

    const fn net(self) -> usize {
        self.up.saturating_sub(self.down)
    }

    /// Whether it is large enough, and has at least this χ².
    pub(super) const fn is_real(self, chi_squared: usize) -> bool {
        self.net() * 100 >= RISE_MIN_PERCENT * self.futures
            && self.net().pow(2) >= chi_squared * (self.up + self.down)
    }
}

/// The search on one curve.
pub(super) struct Search<'a> {
    /// Whether each future of a moment fails; `None` where its run said nothing.
    pub(super) fail: &'a mut dyn FnMut(u64) -> Vec<Option<bool>>,
    /// The moments right before and right after everything that happened, in order.
    pub(super) cuts: &'a [u64],
    /// The first moment at which the failure is a fact.
    pub(super) end_us: u64,
}

impl Search<'_> {
    /// Looks at so many moments, evenly spread, and closes in on what rises between them.
    pub(super) fn run(&mut self, moments: usize) -> Vec<Stretch> {
        let gaps = moments.max(2) as u64 - 1;
        let grid: Vec<u64> = (0..=gaps).map(|nth| self.end_us * nth / gaps).collect();
        let mut jumps: Vec<Stretch> = Vec::new();
        for (from, until) in grid.windows(2).flat_map(|pair| self.close_in((pair[0], pair[1]))) {
            match jumps.last_mut() {
                // Delays smear one jump over a few milliseconds.
                Some(last) if from - last.1 < GRAIN_US => last.1 = until,
                Some(_) | None => jumps.push((from, until)),
            }
        }
        jumps
    }

    fn rise(&mut self, (from, until): Stretch) -> Rise {
        Rise::between(&(self.fail)(from), &(self.fail)(until))
    }

    fn close_in(&mut self, (from, until): Stretch) -> Vec<Stretch> {
        let rise = self.rise((from, until));
        if !rise.is_real(LIKELY) {
            return Vec::new();
        }
        let Some(middle) = self.middle((from, until)) else { return vec![(from, until)] };
        let found = [self.close_in((from, middle)), self.close_in((middle, until))].concat();
        let explained: usize = found.iter().map(|jump| self.rise(*jump).net()).sum();
        let is_short = until - from <= self.end_us / PARTS;
        if is_short && explained * 3 < rise.net() * 2 { vec![(from, until)] } else { found }
    }

    /// Where to split a stretch: between its events if it has several.
    fn middle(&self, (from, until): Stretch) -> Option<u64> {
        let later = &self.cuts[self.cuts.partition_point(|cut| *cut <= from)..];
        let inside = &later[..later.partition_point(|cut| *cut < until)];
        inside.get(inside.len() / 2).copied().or((until - from > GRAIN_US).then(|| from.midpoint(until)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The jumps in a minute, where so many of 50 futures fail at each moment.
    fn jumps(cuts: &[u64], failing: fn(u64) -> u64) -> Vec<Stretch> {
        let fail = &mut |at_us| (0..50).map(|future| Some(future < failing(at_us))).collect();
        Search { fail, cuts, end_us: 60_000_000 }.run(40)
    }

    #[test]
    fn two_jumps_between_the_same_two_moments_are_each_traced_to_their_event() {
        let cuts = [19_100_000, 19_100_001, 19_200_000, 19_200_001, 19_300_000, 19_300_001];
        let found = jumps(&cuts, |at_us| match at_us {
            ..=19_100_000 => 5,
            19_100_001..=19_300_000 => 25,
            _ => 50,
        });
        assert_eq!(found, [(19_100_000, 19_100_001), (19_300_000, 19_300_001)]);
    }

    #[test]
    fn a_rise_within_some_milliseconds_is_one_jump() {
        let found = jumps(&[], |at_us| at_us.saturating_sub(19_000_000) / 400);
        let [(from, until)] = found[..] else { panic!("{found:?}") };
        assert!(from < 19_005_000 && until > 19_015_000 && until - from < 100_000, "{found:?}");
    }

    #[test]
    fn a_chance_that_creeps_or_falls_has_no_jump() {
        assert_eq!(jumps(&[], |at_us| at_us / 600_000), []);
        assert_eq!(jumps(&[], |at_us| if at_us < 30_000_000 { 50 } else { 10 }), []);
    }
}
