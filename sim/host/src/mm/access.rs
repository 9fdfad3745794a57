//! Page faults, and the kernel's own reads and writes of a program's memory, which take the same steps.

use libc::{PROT_EXEC, PROT_NONE, PROT_READ, PROT_WRITE};
use rustix::io::Errno;

use super::segment::Kind;
use super::{Memory, SegmentId, SpaceId};
use crate::abi::PAGE;
use crate::fs::{FileSystem, Ino};
use crate::platform::memory as host;

/// What became of a page fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resolved {
    /// The instruction will succeed now.
    Retry,
    Unmapped,
    Forbidden,
    /// The file that is mapped ends before.
    BeyondFile,
}

/// Names a byte of memory for every process that has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Identity {
    Private(SpaceId, u64),
    Shared(u64, u64),
    File(Ino, u64),
}

const fn allows(prot: i32, is_write: bool) -> bool {
    if is_write { prot & PROT_WRITE != 0 } else { prot & (PROT_READ | PROT_WRITE | PROT_EXEC) != PROT_NONE }
}

impl Memory {
    /// Handles a fault of the space that runs.
    pub(crate) fn fault(&mut self, space: SpaceId, at: u64, is_write: bool, fs: &mut FileSystem) -> Resolved {
        match self.mapping(space, at) {
            None => Resolved::Unmapped,
            Some((_, mapping)) if !allows(mapping.prot, is_write) => Resolved::Forbidden,
            Some((_, mapping)) => match self.fault_in(space, mapping.segment, at & !(PAGE - 1), is_write, fs)
            {
                Some(true) => Resolved::Retry,
                // The page was accessible, so the program tried to execute it.
                Some(false) => Resolved::Forbidden,
                None => Resolved::BeyondFile,
            },
        }
    }

    /// Makes a page accessible. Returns whether it was not; `None` if its file has no such page.
    fn fault_in(
        &mut self,
        space: SpaceId,
        id: SegmentId,
        page: u64,
        is_write: bool,
        fs: &mut FileSystem,
    ) -> Option<bool> {
        let segment = &mut self.segments[id];
        if let Kind::View(_) = segment.kind {
            return self.load(id, page, is_write, fs);
        }
        if page >= segment.backed_end() {
            return None;
        }
        let is_heated = segment.is_guarded() && segment.heat(page, space, is_write);
        if is_heated {
            self.watch(id);
        }
        Some(is_heated)
    }

    /// Makes memory from `at` on accessible, and returns how many bytes of `length` that are: at least one.
    #[inline]
    fn prepare(
        &mut self,
        space: SpaceId,
        at: u64,
        length: usize,
        is_write: bool,
        fs: &mut FileSystem,
    ) -> Result<usize, Errno> {
        let (_, mapping) =
            self.mapping(space, at).filter(|(_, it)| allows(it.prot, is_write)).ok_or(Errno::FAULT)?;
        let segment = &self.segments[mapping.segment];
        let has_states = matches!(segment.kind, Kind::View(_))
            || segment.is_guarded() && (is_write || segment.has_diverged());
        let mut end = segment.backed_end();
        if has_states || at >= end {
            let page = at & !(PAGE - 1);
            self.fault_in(space, mapping.segment, page, is_write, fs).ok_or(Errno::FAULT)?;
            end = page + PAGE;
        }
        Ok(length.min((end - at) as usize))
    }

    /// Reads without putting the space in place. Returns whether that was possible.
    #[inline(never)]
    fn peek(&self, space: SpaceId, at: u64, into: &mut [u8]) -> bool {
        let mapping = self.mapping(space, at).filter(|(_, mapping)| allows(mapping.prot, false));
        let is_in_one_page = at % PAGE + into.len() as u64 <= PAGE;

        is_in_one_page
            && mapping.is_some_and(|(_, mapping)| self.segments[mapping.segment].peek(space, at, into))
    }

    pub(crate) fn read(
        &mut self,
        space: SpaceId,
        mut at: u64,
        mut into: &mut [u8],
        fs: &mut FileSystem,
    ) -> Result<(), Errno> {
        // A blocked call reads its arguments again whenever it is woken, and often only blocks again.
        if self.active != Some(space) && self.peek(space, at, into) {
            return Ok(());
        }

        self.activate(space);
        while !into.is_empty() {
            let (now, later) = into.split_at_mut(self.prepare(space, at, into.len(), false, fs)?);
            host::read(at, now);
            (at, into) = (at + now.len() as u64, later);
        }
        Ok(())
    }

    pub(crate) fn write(
        &mut self,
        space: SpaceId,
        mut at: u64,
        mut bytes: &[u8],
        fs: &mut FileSystem,
    ) -> Result<(), Errno> {
        self.activate(space);
        while !bytes.is_empty() {
            let (now, later) = bytes.split_at(self.prepare(space, at, bytes.len(), true, fs)?);
            host::write(at, now);
            (at, bytes) = (at + now.len() as u64, later);
        }
        Ok(())
    }

    /// How many bytes from `at` on the program may write, up to `length`.
    pub(crate) fn writable(&self, space: SpaceId, at: u64, length: u64) -> u64 {
        let mut end = at;
        while end - at < length
            && let Some((_, mapping)) = self.mapping(space, end).filter(|(_, it)| allows(it.prot, true))
        {
            end = mapping.end;
        }
        length.min(end - at)
    }

    pub(crate) fn identity(&self, space: SpaceId, at: u64) -> Result<Identity, Errno> {
        let (start, mapping) = self.mapping(space, at).ok_or(Errno::FAULT)?;
        let segment = &self.segments[mapping.segment];
        Ok(match (&segment.kind, &segment.file) {
            (Kind::Shared(object, first), _) => Identity::Shared(*object, at.wrapping_sub(*first)),
            (Kind::View(_) | Kind::Direct, Some(file)) => {
                Identity::File(file.pin.ino(), file.offset + (at - start))
            }
            _ => Identity::Private(space, at),
        })
    }
}
