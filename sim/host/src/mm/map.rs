//! Changes of an address space: `mmap`, `munmap`, `mprotect`, `mremap` and `brk`.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;

use libc::{PROT_NONE, PROT_READ, PROT_WRITE};
use rustix::io::Errno;

use super::ranges::Ranges;
use super::segment::{Kind, MappedFile, Role, Segment};
use super::{Mapping, Memory, SegmentId, SpaceId};
use crate::abi::{PAGE, require};
use crate::fs::FileSystem;
use crate::platform::{GUESTS, memory as host};

/// Each space has a window for its heap and its small mappings, so that its libraries are near each other. A full window spills
/// into its neighbour's. Large mappings lie below all windows.
const WINDOW: u64 = 8 << 30;
const WINDOWS: u64 = 2048;
const LARGE: u64 = 1 << 30;
const LARGE_END: u64 = GUESTS.end - WINDOWS * WINDOW;
/// Reservations of this size get an area of their own, in which the hints of smaller mappings are ignored. V8 gives each page of its heap
/// a random hint, which would leave no gap for the 8 TiB that each MariaDB reserves.
const HUGE: u64 = 1 << 40;
const HUGE_AREA: Range<u64> = 36 << 40..62 << 40;
/// Below this, addresses are left to programs that were built for fixed ones.
const FIXED_END: u64 = 1 << 32;

pub(super) const fn home_and_heap(space: usize) -> (u64, u64) {
    let home = GUESTS.end - space as u64 % WINDOWS * WINDOW;
    (home - PAGE, home - WINDOW / 2)
}

/// Where a new mapping goes.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Placement {
    /// At this address if it is available, and otherwise anywhere. 0 is no hint.
    Near(u64),
    /// Within the first 2 GB.
    Low,
    /// At this address, in place of what is there.
    Replace(u64),
}

/// What a new mapping holds.
pub(crate) enum Backing<'f> {
    Zeros,
    SharedZeros,
    /// A private mapping of a file of the real machine, or a read-only shared one.
    Real {
        file: MappedFile,
        handle: &'f File,
        is_shared: bool,
    },
    /// A private copy of a file.
    Copy(MappedFile),
    View(MappedFile),
}

/// What the child of a `fork` gets of a mapping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Inherit {
    Copy,
    Zeros,
    Nothing,
}

/// A mapping, as `/proc/PID/maps` describes it.
pub(crate) struct Region {
    pub(crate) range: Range<u64>,
    pub(crate) prot: i32,
    pub(crate) is_shared: bool,
    pub(crate) role: Role,
    pub(crate) file: Option<MappedFile>,
}

impl Memory {
    /// Maps whole pages, and returns where.
    pub(crate) fn map(
        &mut self,
        space: SpaceId,
        placement: Placement,
        length: u64,
        prot: i32,
        backing: Backing<'_>,
        fs: &mut FileSystem,
    ) -> Result<u64, Errno> {
        self.activate(space);
        if let (Placement::Near(0), Backing::View(file)) = (placement, &backing)
            && let Some(id) = self.joinable_view(space, file, length)
        {
            return Ok(self.join(space, id, prot));
        }
        let start = self.place(space, placement, length)?;
        let range = start..start + length;
        self.unmap(space, range.clone(), fs);
        if let Backing::Real { file, is_shared: false, .. } = &backing
            && let Some(id) = self.joinable_text(space, file, &range, prot)
        {
            self.spaces[space.0].inodes.extend(file.real.map(|(real, _)| (real, file.pin.clone())));
            return Ok(self.join(space, id, prot));
        }
        self.vacate(&range);
        let (kind, file) = self.fill(&range, prot, backing, fs)?;
        let mut segment = Segment::new(range, kind, prot, space);
        segment.file = file;
        let id = self.add(segment);
        self.spaces[space.0]
            .mappings
            .insert(start, Mapping { end: start + length, segment: id, prot, inherit: Inherit::Copy });
        self.coalesce(space, start..start + length);
        Ok(start)
    }

    /// Maps a file, privately or shared. As long as it is that of the real machine, Linux's page cache serves all who read it.
    pub(crate) fn map_file(
        &mut self,
        space: SpaceId,
        placement: Placement,
        length: u64,
        prot: i32,
        (mut file, is_shared): (MappedFile, bool),
        fs: &mut FileSystem,
    ) -> Result<u64, Errno> {
        let ino = file.pin.ino();
        self.write_back(&file.pin, file.offset..file.offset.saturating_add(length), fs);
        fs[ino].is_mapped |= is_shared;
        fs.is_damage_seen |= fs.damaged.contains(&ino);
        if is_shared && file.may_write {
            self.invalidate(&file.pin, 0..0, fs);
        }
        let real = fs
            .real_file(ino)?
            .filter(|_| !is_shared || !file.may_write && !self.has_writable_view(&file.pin));
        file.real = real.as_ref().map(|(_, id)| (*id, fs.length(ino)));
        let backing = match &real {
            Some((handle, _)) => Backing::Real { file, handle, is_shared },
            None if is_shared => Backing::View(file),
            None => Backing::Copy(file),
        };
        let start = self.map(space, placement, length, prot, backing, fs)?;
        if prot & libc::PROT_EXEC != 0 && !is_shared {
            self.seed_random_device(space, start, fs);
        }
        Ok(start)
    }

    fn place(&self, space: SpaceId, placement: Placement, length: u64) -> Result<u64, Errno> {
        let fits =
            |at: u64| at >= GUESTS.start && at.checked_add(length).is_some_and(|end| end <= GUESTS.end);
        let is_honoured = |hint: u64| {
            let is_outside_huge_area = || hint + length <= HUGE_AREA.start || hint >= HUGE_AREA.end;
            fits(hint) && (length >= HUGE || is_outside_huge_area()) && self.is_unused(&(hint..hint + length))
        };

        let found = match placement {
            Placement::Replace(at) => fits(at).then_some(at),
            Placement::Near(hint) if is_honoured(hint) => Some(hint),
            Placement::Near(_) if length >= HUGE => {
                self.gap(FIXED_END..HUGE_AREA.end, length).or_else(|| self.gap(FIXED_END..LARGE_END, length))
            }
            Placement::Near(_) if length >= LARGE => self.gap(FIXED_END..LARGE_END, length),
            Placement::Near(_) => self.gap(FIXED_END..self.spaces[space.0].home, length),
            Placement::Low => self.gap(1 << 30..2 << 30, length),
        };
        found.ok_or(Errno::NOMEM)
    }

    /// Makes the real mapping.
    fn fill(
        &mut self,
        range: &Range<u64>,
        prot: i32,
        backing: Backing<'_>,
        fs: &mut FileSystem,
    ) -> Result<(Kind, Option<MappedFile>), Errno> {
        let zeros = |prot| host::map(range.clone(), prot, None);
        Ok(match backing {
            Backing::Zeros => zeros(prot).map(|()| (Kind::Private, None))?,
            Backing::SharedZeros => {
                zeros(prot)?;
                self.shared_objects += 1;
                (Kind::Shared(self.shared_objects, range.start), None)
            }
            Backing::Real { file, handle, is_shared } => {
                host::map(range.clone(), prot, Some((handle, file.offset)))?;
                (if is_shared { Kind::Direct } else { Kind::Private }, Some(file))
            }
            Backing::Copy(file) => {
                zeros(PROT_READ | PROT_WRITE)?;
                let offsets = file.offset..file.offset + (range.end - range.start);
                fs.for_each_page(file.pin.ino(), offsets, |offset, page| {
                    host::write(range.start + (offset - file.offset), page);
                });
                host::protect(range.clone(), prot);
                (Kind::Private, Some(file))
            }
            Backing::View(file) => zeros(PROT_NONE).map(|()| (Kind::View(BTreeMap::new()), Some(file)))?,
        })
    }

    fn add(&mut self, segment: Segment) -> SegmentId {
        let start = segment.range.start;
        let id = self.segments.insert(segment);
        self.resident.insert(start, id);
        self.open_view(id);
        id
    }

    /// The same code of the same file that another process has at these addresses. So processes of one program that was built
    /// for fixed addresses need not swap it.
    fn joinable_text(
        &self,
        space: SpaceId,
        file: &MappedFile,
        range: &Range<u64>,
        prot: i32,
    ) -> Option<SegmentId> {
        let is_same = |id: &SegmentId| {
            let segment = &self.segments[*id];
            let source = |file: &MappedFile| (file.real, file.offset);
            segment.range == *range
                && segment.is_pristine
                && segment.prot == prot
                && matches!(segment.kind, Kind::Private)
                && segment.file.as_ref().map(source) == Some(source(file))
                && segment.trampolines.is_none_or(|at| self.mapping(space, at).is_none())
        };
        self.resident.get(&range.start).into_iter().chain(&self.parked).copied().find(is_same)
    }

    /// Maps a segment that others have, with its trampolines.
    pub(super) fn join(&mut self, space: SpaceId, id: SegmentId, prot: i32) -> u64 {
        let segment = &mut self.segments[id];
        let (Range { start, end }, other) = (segment.range.clone(), segment.users()[0]);
        segment.add_user(space, other);
        let (needs_watch, trampolines) = (segment.is_watched || segment.prot != prot, segment.trampolines);
        self.spaces[space.0]
            .mappings
            .insert(start, Mapping { end, segment: id, prot, inherit: Inherit::Copy });
        if needs_watch {
            self.watch(id);
            self.spaces[space.0].watch(start);
            self.active = None;
        }
        if let Some(&Mapping { segment, prot, .. }) =
            trampolines.and_then(|at| self.spaces[other.0].mappings.get(&at))
            && self.mapping(space, self.segments[segment].range.start).is_none()
        {
            self.join(space, segment, prot);
        }
        start
    }

    /// Whether no process has anything at these addresses.
    pub(super) fn is_unused(&self, range: &Range<u64>) -> bool {
        self.gap(range.clone(), range.end - range.start).is_some()
    }

    /// The highest addresses within a range that no process uses.
    pub(super) fn gap(&self, within: Range<u64>, length: u64) -> Option<u64> {
        let mut end = within.end;
        loop {
            for (start, id) in self.resident.range(..end).rev() {
                if self.segments[*id].range.end.saturating_add(length) <= end {
                    break;
                }
                end = *start;
                if end < within.start.saturating_add(length) {
                    return None;
                }
            }
            let start = end.checked_sub(length).filter(|start| *start >= within.start)?;
            let mut parked = self.parked.iter().map(|id| &self.segments[*id].range);
            match parked.find(|parked| parked.start < end && start < parked.end) {
                Some(parked) => end = parked.start,
                None => return Some(start),
            }
        }
    }

    /// The mapping of an address, with its start.
    #[inline]
    pub(super) fn mapping(&self, space: SpaceId, at: u64) -> Option<(u64, Mapping)> {
        self.spaces[space.0].mappings.at(at)
    }

    /// Makes `at` the border of two segments, for all who use the one there.
    fn split(&mut self, space: SpaceId, at: u64) {
        let Some((start, mapping)) = self.mapping(space, at).filter(|(start, _)| *start < at) else { return };
        self.free_parking(mapping.segment);
        let upper = self.segments[mapping.segment].split_off(at);
        let (users, is_watched) = (upper.users(), upper.is_watched);
        let upper = self.add(upper);
        for user in users {
            let space = &mut self.spaces[user.0];
            let lower = space.mappings.get_mut(&start).expect("a user maps its segment");
            let upper = Mapping { segment: upper, ..*lower };
            lower.end = at;
            space.mappings.insert(at, upper);
            space.watched.extend(is_watched.then_some(at));
        }
    }

    /// The mappings within a range, after cutting those that reach beyond it.
    fn carve(&mut self, space: SpaceId, range: &Range<u64>) -> Vec<(u64, Mapping)> {
        self.activate(space);
        self.split(space, range.start);
        self.split(space, range.end);
        self.spaces[space.0]
            .mappings
            .range(range.clone())
            .map(|(start, mapping)| (*start, *mapping))
            .collect()
    }

    /// Joins anonymous neighbours in and around a range, so that an allocator that grows page by page leaves one segment.
    fn coalesce(&mut self, space: SpaceId, range: Range<u64>) {
        let starts = self.spaces[space.0].mappings.range(range.start..=range.end).map(|(start, _)| *start);
        for start in starts.collect::<Vec<_>>() {
            let (Some((below, lower)), Some((_, upper))) =
                (self.mapping(space, start - 1), self.mapping(space, start))
            else {
                continue;
            };
            let is_plain = |mapping: &Mapping| {
                let segment = &self.segments[mapping.segment];
                matches!(segment.kind, Kind::Private)
                    && segment.is_exclusive()
                    && segment.file.is_none()
                    && segment.role == Role::Plain
            };
            if (lower.prot, lower.inherit) != (upper.prot, upper.inherit)
                || !is_plain(&lower)
                || !is_plain(&upper)
            {
                continue;
            }
            self.free_parking(lower.segment);
            self.free_parking(upper.segment);
            let gone = self.segments.remove(upper.segment);
            self.resident.remove(&start);
            let segment = &mut self.segments[lower.segment];
            (segment.range.end, segment.is_pristine) = (upper.end, segment.is_pristine && gone.is_pristine);
            let mappings = &mut self.spaces[space.0].mappings;
            mappings.remove(&start);
            mappings.insert(below, Mapping { end: upper.end, ..lower });
        }
    }

    pub(crate) fn unmap(&mut self, space: SpaceId, range: Range<u64>, fs: &mut FileSystem) {
        let mut unused = Ranges::default();
        for (start, mapping) in self.carve(space, &range) {
            self.spaces[space.0].mappings.remove(&start);
            self.spaces[space.0].watched.remove(&start);
            unused.insert(self.leave(mapping.segment, space, fs));
        }
        unused.iter().for_each(host::unmap);
    }

    /// The total size of the mappings of a space.
    pub(crate) fn mapped_bytes(&self, space: SpaceId) -> u64 {
        self.spaces[space.0].mappings.iter().map(|(start, mapping)| mapping.end - start).sum()
    }

    /// The mappings that reach into a range, cut to it.
    pub(crate) fn regions(&self, space: SpaceId, range: Range<u64>) -> Vec<Region> {
        let first = self.mapping(space, range.start).map_or(range.start, |(start, _)| start);
        let mappings = self.spaces[space.0].mappings.range(first..range.end.max(first));
        let region = |(start, mapping): (&u64, &Mapping)| {
            let segment = &self.segments[mapping.segment];
            let range = range.start.max(*start)..range.end.min(mapping.end);
            let mut file = segment.file.clone();
            if let Some(file) = &mut file {
                file.offset += range.start - start;
                let own = file.real.and_then(|(real, _)| self.spaces[space.0].inodes.get(&real));
                own.into_iter().for_each(|own| file.pin = own.clone());
            }
            let role = if self.spaces[space.0].heap.contains(start) { Role::Heap } else { segment.role };
            Region {
                range,
                prot: mapping.prot,
                is_shared: !matches!(segment.kind, Kind::Private),
                role,
                file,
            }
        };
        mappings.map(region).collect()
    }

    /// Fails with `ENOMEM` if part of the range is not mapped.
    pub(crate) fn require_mapped(&self, space: SpaceId, range: &Range<u64>) -> Result<(), Errno> {
        let mut at = range.start;
        while at < range.end {
            at = self.mapping(space, at).ok_or(Errno::NOMEM)?.1.end;
        }
        Ok(())
    }

    pub(crate) fn protect(&mut self, space: SpaceId, range: Range<u64>, prot: i32) -> Result<(), Errno> {
        // As on Linux, what lies before a hole is changed.
        let mut next = range.start;
        for (start, mapping) in self.carve(space, &range) {
            require(start == next, Errno::NOMEM)?;
            next = mapping.end;
            let segment = &mut self.segments[mapping.segment];
            let is_read_only = !matches!(segment.kind, Kind::Private)
                && segment.file.as_ref().is_some_and(|file| !file.may_write);
            require(prot & PROT_WRITE == 0 || !is_read_only, Errno::ACCESS)?;
            segment.set_prot(prot);
            if prot != mapping.prot && !segment.is_exclusive() {
                self.watch(mapping.segment);
            }
            self.spaces[space.0].mappings.insert(start, Mapping { prot, ..mapping });
        }
        self.coalesce(space, range.clone());
        require(next == range.end, Errno::NOMEM)
    }

    pub(crate) fn set_inherit(
        &mut self,
        space: SpaceId,
        range: Range<u64>,
        inherit: Inherit,
    ) -> Result<(), Errno> {
        for (start, mapping) in self.carve(space, &range) {
            self.spaces[space.0].mappings.insert(start, Mapping { inherit, ..mapping });
        }
        self.require_mapped(space, &range)
    }

    pub(crate) fn set_role(&mut self, space: SpaceId, range: Range<u64>, role: Role) {
        for (_, mapping) in self.carve(space, &range) {
            self.segments[mapping.segment].role = role;
        }
    }

    /// Fills one private anonymous mapping, or part of it, with zeros.
    pub(crate) fn discard(
        &mut self,
        space: SpaceId,
        range: Range<u64>,
        fs: &mut FileSystem,
    ) -> Result<(), Errno> {
        self.activate(space);
        let (_, Mapping { segment, prot, inherit, .. }) =
            self.mapping(space, range.start).ok_or(Errno::NOMEM)?;
        if self.segments[segment].is_exclusive() {
            host::discard(range);
            return Ok(());
        }
        self.map(space, Placement::Replace(range.start), range.end - range.start, prot, Backing::Zeros, fs)?;
        self.set_inherit(space, range, inherit)
    }

    /// Whether a mapping can grow to these addresses without getting into another process's way.
    pub(crate) fn is_free(&self, range: &Range<u64>) -> bool {
        range.end <= GUESTS.end && self.is_unused(range)
    }

    /// Whether no other space has the mapping at an address.
    pub(crate) fn is_exclusive(&self, space: SpaceId, at: u64) -> bool {
        self.mapping(space, at).is_some_and(|(_, mapping)| self.segments[mapping.segment].is_exclusive())
    }

    /// Moves private or anonymous mappings to addresses that this space has mapped for that.
    ///
    /// # Errors
    /// `EOPNOTSUPP` for shared memory that another process has too: it can be at one address only.
    pub(crate) fn relocate(
        &mut self,
        space: SpaceId,
        from: Range<u64>,
        to: u64,
        fs: &mut FileSystem,
    ) -> Result<(), Errno> {
        for (start, mapping) in self.carve(space, &from) {
            let target = to + (start - from.start)..to + (mapping.end - from.start);
            let segment = &self.segments[mapping.segment];
            if !segment.is_exclusive() {
                require(segment.is_guarded(), Errno::OPNOTSUPP)?;
                self.copy_mapping(space, start..mapping.end, target, mapping.prot, fs)?;
                continue;
            }
            self.unmap(space, target.clone(), fs);
            self.vacate(&target);
            self.free_parking(mapping.segment);
            host::relocate(start..mapping.end, target.start);
            let segment = &mut self.segments[mapping.segment];
            if let Kind::Shared(_, first) = &mut segment.kind {
                *first = first.wrapping_add(target.start).wrapping_sub(start);
            }
            (segment.range, segment.is_watched) = (target.clone(), false);
            self.resident.remove(&start);
            self.resident.insert(target.start, mapping.segment);
            self.spaces[space.0].mappings.remove(&start);
            self.spaces[space.0].mappings.insert(target.start, Mapping { end: target.end, ..mapping });
        }
        self.coalesce(space, to..to + (from.end - from.start));
        Ok(())
    }

    fn copy_mapping(
        &mut self,
        space: SpaceId,
        from: Range<u64>,
        to: Range<u64>,
        prot: i32,
        fs: &mut FileSystem,
    ) -> Result<(), Errno> {
        self.protect(space, from.clone(), PROT_READ)?;
        self.map(
            space,
            Placement::Replace(to.start),
            to.end - to.start,
            PROT_READ | PROT_WRITE,
            Backing::Zeros,
            fs,
        )?;
        let mut page = [0; PAGE as usize];
        for at in from.clone().step_by(page.len()) {
            if self.read(space, at, &mut page, fs).is_ok() && page != [0; PAGE as usize] {
                self.write(space, to.start + (at - from.start), &page, fs)?;
            }
        }
        self.unmap(space, from, fs);
        self.protect(space, to, prot)
    }

    /// Moves the end of the heap, and returns where it is. After a `fork`, it grows only for whoever asks first; allocators then
    /// turn to `mmap`, as they do on Linux when a mapping is in the way.
    pub(crate) fn brk(&mut self, space: SpaceId, end: u64, fs: &mut FileSystem) -> u64 {
        let heap = self.spaces[space.0].heap.clone();
        if !(heap.start..GUESTS.end).contains(&end) {
            return heap.end;
        }
        let (old, new) = (heap.end.next_multiple_of(PAGE), end.next_multiple_of(PAGE));
        if new > old {
            let prot = PROT_READ | PROT_WRITE;
            if !self.is_free(&(old..new))
                || self.map(space, Placement::Replace(old), new - old, prot, Backing::Zeros, fs).is_err()
            {
                return heap.end;
            }
        } else if new < old {
            self.unmap(space, new..old, fs);
        }
        self.spaces[space.0].heap.end = end;
        end
    }
}
