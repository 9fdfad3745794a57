//! The bytes of a regular file: pages in our heap, over a file of the real machine or over zeros.

use std::collections::BTreeMap;
use std::ops::Range;

use super::base::{Base, RealFile};
use crate::abi::PAGE;
use crate::mm::ranges::Ranges;

pub(crate) type Page = [u8; PAGE as usize];
/// By their offsets.
pub(super) type Pages = BTreeMap<u64, Box<Page>>;

const ZEROS: Page = [0; PAGE as usize];

#[derive(Clone, Default)]
pub(crate) struct Data {
    pub(super) length: u64,
    /// Zeros behind `length`.
    pub(super) pages: Pages,
    pub(super) real: Option<RealFile>,
    /// How much of the real file shows where there is no page.
    pub(super) real_length: u64,
    /// Whether it may differ from the real file.
    pub(super) is_changed: bool,
    /// The blocks that it takes on the disk. Those with only zeros take no page.
    pub(super) allocated: Ranges,
    /// Those of them that `fallocate` has reserved, and nothing has written yet.
    unwritten: Ranges,
}

/// The whole pages around a range.
pub(super) const fn blocks(range: Range<u64>) -> Range<u64> {
    range.start & !(PAGE - 1)..range.end.next_multiple_of(PAGE)
}

impl Data {
    pub(super) fn over(real: RealFile, length: u64) -> Self {
        Self {
            length,
            real: Some(real),
            real_length: length,
            allocated: Ranges::of(blocks(0..length)),
            ..Self::default()
        }
    }

    /// At most `count` bytes; fewer at the end.
    pub(super) fn read(&self, at: u64, count: usize, base: &mut Base) -> Vec<u8> {
        let mut bytes = vec![0; count.min(self.length.saturating_sub(at) as usize)];
        let end = at + bytes.len() as u64;
        if let Some(real) = self.real.as_ref().filter(|_| at < self.real_length) {
            base.read(real, at, &mut bytes[..(end.min(self.real_length) - at) as usize]);
        }
        for (offset, page) in self.pages.range(at & !(PAGE - 1)..end) {
            let (from, to) = (at.max(*offset), end.min(offset + PAGE));
            bytes[(from - at) as usize..(to - at) as usize]
                .copy_from_slice(&page[(from - offset) as usize..(to - offset) as usize]);
        }
        bytes
    }

    pub(super) fn write(&mut self, mut at: u64, mut bytes: &[u8], base: &mut Base) {
        if bytes.is_empty() {
            return;
        }
        let end = at + bytes.len() as u64;
        self.allocated.insert(blocks(at..end));
        if self.unwritten.size() > 0 {
            self.unwritten.remove(blocks(at..end));
        }
        self.is_changed = true;
        while !bytes.is_empty() {
            let (offset, within) = (at & !(PAGE - 1), (at % PAGE) as usize);
            let (now, later) = bytes.split_at(bytes.len().min(ZEROS.len() - within));
            if let Some(page) = self.pages.get_mut(&offset) {
                page[within..within + now.len()].copy_from_slice(now);
            } else if offset < self.real_length || *now != ZEROS[..now.len()] {
                let mut page = Box::new(ZEROS);
                if offset < self.real_length {
                    let before = self.read(offset, page.len(), base);
                    page[..before.len()].copy_from_slice(&before);
                }
                page[within..within + now.len()].copy_from_slice(now);
                self.pages.insert(offset, page);
            }
            (at, bytes) = (at + now.len() as u64, later);
        }
        self.length = self.length.max(end);
    }

    pub(super) fn allocate(&mut self, range: Range<u64>) {
        let mut holes = Ranges::of(blocks(range));
        self.allocated.iter().for_each(|extent| holes.remove(extent));

        for hole in holes.iter() {
            self.allocated.insert(hole.clone());
            self.unwritten.insert(hole);
        }
    }

    /// Whether all blocks of a range have been written before.
    pub(super) fn has_written(&self, range: &Range<u64>) -> bool {
        let covers = |extent: Range<u64>| extent.start <= range.start && range.end <= extent.end;
        range.is_empty()
            || self.allocated.at_or_after(range.start).is_some_and(covers)
                && self.unwritten.at_or_after(range.start).is_none_or(|extent| extent.start >= range.end)
    }

    /// Returns the whole pages that are cut off.
    pub(super) fn set_length(&mut self, length: u64) -> Pages {
        self.is_changed = true;
        let is_shorter = length < std::mem::replace(&mut self.length, length);
        if !is_shorter {
            return Pages::new();
        }
        self.real_length = self.real_length.min(length);
        self.allocated.remove(length.next_multiple_of(PAGE)..u64::MAX);
        let cut = self.pages.split_off(&length);
        if let Some(last) = self.pages.get_mut(&(length & !(PAGE - 1))) {
            last[(length % PAGE) as usize..].fill(0);
        }
        cut
    }

    /// The offsets of the pages within a range that may hold more than zeros.
    pub(super) fn filled(&self, range: Range<u64>) -> Vec<u64> {
        let range = blocks(range.start.min(self.length)..range.end.min(self.length));
        let real_end = self.real_length.next_multiple_of(PAGE).clamp(range.start, range.end);
        let own = self.pages.range(real_end..range.end).map(|(offset, _)| *offset);
        (range.start..real_end).step_by(PAGE as usize).chain(own).collect()
    }
}
