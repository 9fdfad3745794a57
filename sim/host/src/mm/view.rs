//! Views: shared mappings of files.
//!
//! A file's bytes live in the [file system](crate::fs), and a view caches them. Its pages are loaded on a fault, and
//! write-protected until they are dirty. A dirty page is in one view only, and is written back before anybody else reads it. So
//! syncing a mapping costs its dirty pages, and needs no real shared memory.
//!
//! Absent: one instruction that reads a page through one view and writes it through another.

use std::collections::BTreeMap;
use std::ops::Range;

use libc::{PROT_NONE, PROT_READ, PROT_WRITE};

use super::segment::{Kind, MappedFile, Segment};
use super::{Memory, SegmentId, SpaceId};
use crate::abi::PAGE;
use crate::fs::{FileSystem, Page, Pin};
use crate::platform::memory as host;

/// A read fault loads this many bytes around it.
const READ_AROUND: u64 = 16 * PAGE;
/// Pages of one view that may be loaded. Linux counts each run of them as a mapping, and allows 65,530.
const LOADED_MAX: usize = 16_384;

impl Segment {
    /// The addresses at which it shows these offsets of its file.
    fn addresses(&self, offsets: &Range<u64>) -> Range<u64> {
        let first = self.file.as_ref().map_or(0, |file| file.offset);
        let address =
            |offset: u64| self.range.start.saturating_add(offset.saturating_sub(first)).min(self.range.end);
        address(offsets.start & !(PAGE - 1))..address(offsets.end)
    }

    fn offset(&self, address: u64) -> u64 {
        self.file.as_ref().map_or(0, |file| file.offset) + (address - self.range.start)
    }

    fn loaded(&mut self) -> Option<&mut BTreeMap<u64, bool>> {
        if let Kind::View(loaded) = &mut self.kind { Some(loaded) } else { None }
    }

    fn write_back(&mut self, addresses: Range<u64>, fs: &mut FileSystem) {
        let Some((ino, loaded)) = self.file.as_ref().map(|file| file.pin.ino()).zip(self.loaded()) else {
            return;
        };
        let dirty =
            loaded.range_mut(addresses).filter_map(|(page, dirty)| std::mem::take(dirty).then_some(*page));
        for page in dirty.collect::<Vec<_>>() {
            let mut bytes: Page = [0; PAGE as usize];
            self.protect(page..page + PAGE, self.prot & !PROT_WRITE | PROT_READ);
            host::read(self.host(page), &mut bytes);
            if self.prot == PROT_NONE {
                self.protect(page..page + PAGE, PROT_NONE);
            }
            fs.store_page(ino, self.offset(page), &bytes);
        }
    }

    /// Forgets pages that are not dirty.
    fn evict(&mut self, addresses: Range<u64>) {
        let Some(loaded) = self.loaded() else { return };
        let evicted: Vec<u64> = loaded.extract_if(addresses, |_, _| true).map(|(page, _)| page).collect();
        if let Some((first, last)) = evicted.first().zip(evicted.last()) {
            self.protect(*first..last + PAGE, PROT_NONE);
            if evicted.len() as u64 * PAGE > READ_AROUND {
                host::discard(self.host_range(&(*first..last + PAGE)));
            }
        }
    }
}

impl Memory {
    pub(super) fn open_view(&mut self, id: SegmentId) {
        if let Segment { kind: Kind::View(_) | Kind::Direct, file: Some(file), range, .. } =
            &self.segments[id]
        {
            let views = self.views.entry(file.pin.key()).or_default();
            views.has_direct |= matches!(self.segments[id].kind, Kind::Direct);
            views.insert(id, file.offset, range.end - range.start);
        }
    }

    pub(super) fn close_view(&mut self, id: SegmentId, fs: &mut FileSystem) {
        let segment = &mut self.segments[id];
        let Segment { kind: Kind::View(_) | Kind::Direct, file: Some(file), .. } = segment else { return };
        let key = file.pin.key();
        let offset = file.offset;
        segment.write_back(segment.range.clone(), fs);
        let views = self.views.entry(key).or_default();
        views.remove(id, offset);
        if views.count() == 0 {
            self.views.remove(&key);
        }
    }

    /// Another process's view of the same part of a file. Two processes with one view never pass pages back and forth.
    pub(super) fn joinable_view(&self, space: SpaceId, file: &MappedFile, length: u64) -> Option<SegmentId> {
        self.views.get(&file.pin.key())?.near(file.offset..file.offset + 1).find(|id| {
            let Segment { range, kind, file: theirs, role, .. } = &self.segments[*id];
            matches!(kind, Kind::View(_))
                && *role == super::Role::Plain
                && range.end - range.start == length
                && theirs
                    .as_ref()
                    .is_some_and(|theirs| (theirs.offset, theirs.may_write) == (file.offset, file.may_write))
                && self.regions(space, range.clone()).is_empty()
        })
    }

    /// Makes a page of a view accessible. Returns whether it was not; `None` if the file ends before it.
    pub(super) fn load(
        &mut self,
        id: SegmentId,
        page: u64,
        is_write: bool,
        fs: &mut FileSystem,
    ) -> Option<bool> {
        let segment = &mut self.segments[id];
        let loaded = segment.loaded()?;
        let state = loaded.get(&page).copied();
        if state.is_some_and(|is_dirty| is_dirty || !is_write) {
            return Some(false);
        }
        if state.is_none() && loaded.len() >= LOADED_MAX {
            segment.write_back(segment.range.clone(), fs);
            segment.evict(segment.range.clone());
        }
        let (pin, offset) = (segment.file.as_ref()?.pin.clone(), segment.offset(page));
        let length = fs.length(pin.ino());
        if offset >= length {
            return None;
        }
        let views = &self.views[&pin.key()];
        let around = if is_write || views.count() > 1 { PAGE } else { READ_AROUND };
        let offsets = offset / around * around..length.min((offset / around + 1) * around);
        for other in views.near(offsets.clone()).filter(|view| *view != id) {
            let other = &mut self.segments[other];
            other.write_back(other.addresses(&offsets), fs);
            if is_write {
                other.evict(other.addresses(&offsets));
            }
        }
        let segment = &mut self.segments[id];
        let (mut first, mut end) = (page, page + PAGE);
        let bounds = segment.addresses(&offsets);
        let loaded = segment.loaded()?;
        if state.is_none() {
            first =
                loaded.range(bounds.start..page).next_back().map_or(bounds.start, |(known, _)| known + PAGE);
            end = loaded
                .range(page..bounds.end)
                .next()
                .map_or(bounds.end.next_multiple_of(PAGE), |(known, _)| *known);
        }
        loaded.extend((first..end).step_by(PAGE as usize).map(|page| (page, is_write)));
        if state.is_none() {
            segment.protect(first..end, PROT_READ | PROT_WRITE);
            let mut bytes = fs.peek(pin.ino(), segment.offset(first), (end - first) as usize);
            bytes.resize((end - first) as usize, 0);
            host::write(segment.host(first), &bytes);
        }
        segment.protect(
            first..end,
            if is_write { segment.prot } else { segment.prot & !PROT_WRITE | PROT_READ },
        );
        if is_write {
            fs.mark_dirty_in_memory(pin.ino());
        }
        Some(true)
    }

    /// Writes dirty pages of a file back, before these offsets are read or synced.
    pub(crate) fn write_back(&mut self, file: &Pin, offsets: Range<u64>, fs: &mut FileSystem) {
        for id in self.views.get(&file.key()).into_iter().flat_map(|views| views.near(offsets.clone())) {
            let segment = &mut self.segments[id];
            segment.write_back(segment.addresses(&offsets), fs);
        }
    }

    /// Empties the views of a file, before these offsets change.
    pub(crate) fn invalidate(&mut self, file: &Pin, offsets: Range<u64>, fs: &mut FileSystem) {
        let Some(views) = self.views.get_mut(&file.key()) else { return };
        let affected = if std::mem::take(&mut views.has_direct) { 0..u64::MAX } else { offsets.clone() };

        for id in views.near(affected) {
            let segment = &mut self.segments[id];
            if let (Kind::Direct, Some(file)) = (&segment.kind, &mut segment.file) {
                (file.real, segment.kind) = (None, Kind::View(BTreeMap::new()));
                let replaced = host::map(segment.host_range(&segment.range), PROT_NONE, None);
                replaced.unwrap_or_else(|error| panic!("{}", host::exhausted(error)));
            }
            segment.write_back(segment.addresses(&offsets), fs);
            segment.evict(segment.addresses(&offsets));
        }
    }

    /// Whether somebody can write to a file through a mapping.
    pub(crate) fn has_writable_view(&self, file: &Pin) -> bool {
        let mut views = self.views.get(&file.key()).into_iter().flat_map(|views| views.all());
        views.any(|id| self.segments[id].file.as_ref().is_some_and(|file| file.may_write))
    }
}
