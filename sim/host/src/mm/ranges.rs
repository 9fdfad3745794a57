//! Sets of addresses or offsets.

use std::collections::BTreeMap;
use std::ops::Range;

/// Ranges that neither overlap nor touch.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ranges {
    ends: BTreeMap<u64, u64>,
    size: u64,
}

impl Ranges {
    pub(crate) fn of(range: Range<u64>) -> Self {
        let mut ranges = Self::default();
        ranges.insert(range);
        ranges
    }

    /// The sum of their lengths.
    pub(crate) const fn size(&self) -> u64 {
        self.size
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Range<u64>> {
        self.ends.iter().map(|(start, end)| *start..*end)
    }

    /// The range that contains `at`, or else the next one.
    pub(crate) fn at_or_after(&self, at: u64) -> Option<Range<u64>> {
        let around = self.ends.range(..=at).next_back().filter(|(_, end)| at < **end);
        around.or_else(|| self.ends.range(at..).next()).map(|(start, end)| *start..*end)
    }

    pub(crate) fn insert(&mut self, range: Range<u64>) {
        let is_covered = |known: Range<u64>| known.start <= range.start && range.end <= known.end;
        if range.is_empty() || self.at_or_after(range.start).is_some_and(is_covered) {
            return;
        }
        self.remove(range.clone());
        self.size += range.end - range.start;
        let end = self.ends.remove(&range.end).unwrap_or(range.end);
        let before = self.ends.range(..range.start).next_back().filter(|(_, end)| **end == range.start);
        self.ends.insert(before.map_or(range.start, |(start, _)| *start), end);
    }

    pub(crate) fn remove(&mut self, range: Range<u64>) {
        while !range.is_empty()
            && let Some((&start, &end)) = self.ends.range(..range.end).next_back()
            && end > range.start
        {
            self.ends.remove(&start);
            self.size -= end.min(range.end) - start.max(range.start);
            let rests = [(start, range.start), (range.end, end)];
            self.ends.extend(rests.into_iter().filter(|(start, end)| start < end));
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn ranges_are_a_set(edits in prop::collection::vec((any::<bool>(), 0..40_u64, 0..12_u64), 0..30)) {
            let (mut ranges, mut set) = (Ranges::default(), std::collections::BTreeSet::new());
            for (inserts, start, length) in edits {
                let range = start..start + length;
                if inserts {
                    set.extend(range.clone());
                    ranges.insert(range);
                } else {
                    set.retain(|at| !range.contains(at));
                    ranges.remove(range);
                }
            }
            prop_assert!(ranges.iter().flatten().eq(set.iter().copied()));
            prop_assert_eq!(ranges.size(), set.len() as u64);
            prop_assert!(ranges.iter().all(|range| !set.contains(&range.end)));
        }
    }
}
