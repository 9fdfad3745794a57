//! Finds the views that show a part of a file. .NET has thousands of views of the one file that holds its compiled code.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::SegmentId;

/// The views of one file. A view may lose its end while it is here, but it neither grows nor moves in the file.
#[derive(Default)]
pub(super) struct ViewIndex {
    /// Their first offsets, by the power of two that bounds their length. That bound says how far back a search has to look.
    by_length: BTreeMap<u64, BTreeSet<(u64, SegmentId)>>,
    count: usize,
    /// Whether one of them may map the real file, which any change of the file ends.
    pub(super) has_direct: bool,
}

impl ViewIndex {
    pub(super) fn insert(&mut self, id: SegmentId, offset: u64, length: u64) {
        self.by_length.entry(length.next_power_of_two()).or_default().insert((offset, id));
        self.count += 1;
    }

    pub(super) fn remove(&mut self, id: SegmentId, offset: u64) {
        if self.by_length.values_mut().any(|views| views.remove(&(offset, id))) {
            self.count -= 1;
        }
    }

    pub(super) const fn count(&self) -> usize {
        self.count
    }

    pub(super) fn all(&self) -> impl Iterator<Item = SegmentId> {
        self.by_length.values().flatten().map(|(_, id)| *id)
    }

    /// All views that overlap these offsets, and perhaps some that end shortly before them.
    pub(super) fn near(&self, offsets: Range<u64>) -> impl Iterator<Item = SegmentId> {
        self.by_length.iter().flat_map(move |(length, views)| {
            let earliest = (offsets.start.saturating_sub(length - 1), 0);
            views.range(earliest..).take_while(move |(start, _)| *start < offsets.end).map(|(_, id)| *id)
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn no_overlapping_view_is_missed(views in vec((0..64_u64, 1..40_u64), 1..20), start in 0..100_u64, length in 1..9_u64) {
            let mut index = ViewIndex::default();
            for (id, (offset, length)) in views.iter().enumerate() {
                index.insert(id, *offset, *length);
            }
            index.remove(0, views[0].0);

            let found: Vec<usize> = index.near(start..start + length).collect();
            prop_assert!(!found.contains(&0));
            for (id, (offset, own_length)) in views.iter().enumerate().skip(1) {
                let overlaps = *offset < start + length && start < offset + own_length;
                prop_assert!(!overlaps || found.contains(&id));
            }
        }
    }
}
