//! The memory of a simulated process: a slice of our own addresses, which ends as a whole.
//!
//! A slice begins at the same address in every run, so what depends on pointers repeats. What the process maps is recorded:
//! we read and write only what it has.
//!
//! Why this is sound: the process runs only while nobody holds a reference into its memory, as [`Space`] belongs to it and
//! running it takes it by `&mut`.

#![expect(unsafe_code, reason = "another program's memory has no owner that Rust knows")]

mod fixed;

use std::collections::BTreeMap;
use std::ops::Range;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::sync::{Mutex, PoisonError};

use rustix::io::Errno;

use crate::cpu::GUESTS;
pub(crate) use fixed::Constant;
use fixed::{FIXED, WAITS_AT};

pub(crate) const PAGE: u64 = 4096;
/// Addresses of one process. Some allocators reserve a few hundred gigabytes.
const SLICE: u64 = 0x80_0000_0000;
const SLICES: u32 = 128;
/// Where programs are loaded, their heap is, and everything else, from the start of a slice.
pub(crate) const IMAGE_AT: u64 = 0x1000_0000;
const HEAP_AT: u64 = 0x4000_0000;
const MAPS_AT: u64 = 0x10_0000_0000;

/// Slices in use, a bit each.
static TAKEN: Mutex<u128> = Mutex::new(0);

/// What a process may do with some of its memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Region {
    end: u64,
    /// As `mmap` takes it.
    access: i32,
}

/// A file that is mapped, and from where on.
pub(crate) type Backing<'f> = Option<(BorrowedFd<'f>, u64)>;

pub(crate) struct Space {
    slice: u32,
    regions: BTreeMap<u64, Region>,
    heap: Range<u64>,
    /// Where the first thread has its stack.
    pub(crate) stack: Range<u64>,
    /// Pages for detours of system calls: the next free address, and the end.
    pub(crate) detours: Vec<(u64, u64)>,
    /// Whether it has memory at fixed addresses, and whether that is there now.
    is_fixed: bool,
    has_turn: bool,
    constants: Vec<Constant>,
}

impl Space {
    /// Empty memory, for a program that was built for fixed addresses or not.
    pub(crate) fn new(is_fixed: bool) -> Result<Self, String> {
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        let slice = (!*taken).trailing_zeros();
        if slice == SLICES {
            return Err(format!(
                "{SLICES} programs run already, and no more can\nDrill at most {SLICES} nodes."
            ));
        }
        *taken |= 1 << slice;
        let heap = start(slice) + HEAP_AT;
        Ok(Self {
            slice,
            regions: BTreeMap::new(),
            heap: heap..heap,
            stack: 0..0,
            detours: Vec::new(),
            is_fixed,
            has_turn: false,
            constants: Vec::new(),
        })
    }

    pub(crate) const fn start(&self) -> u64 {
        start(self.slice)
    }

    /// Maps memory: at this address, or where there is room.
    pub(crate) fn map(
        &mut self,
        at: Option<u64>,
        length: u64,
        access: i32,
        flags: i32,
        backing: Backing<'_>,
    ) -> Result<u64, Errno> {
        let length = pages(length)?;
        let at = match at {
            Some(at) if at % PAGE == 0 && self.holds(at, length) => at,
            Some(_) => return Err(Errno::INVAL),
            None => self.room(length)?,
        };
        if self.is_constant(at, length) {
            return Err(Errno::ACCESS);
        }
        map(at, length, access, flags, backing)?;
        self.carve(at, at + length);
        self.insert(at, Region { end: at + length, access });
        Ok(at)
    }

    /// Maps part of a program that all its processes share.
    pub(crate) fn map_constant(&mut self, constant: Constant) -> Result<(), Errno> {
        constant.map()?;
        let Constant { at, length, access, .. } = constant;
        self.insert(at, Region { end: at + length, access });
        self.constants.push(constant);
        Ok(())
    }

    /// Gives memory back.
    pub(crate) fn unmap(&mut self, at: u64, length: u64) -> Result<(), Errno> {
        let length = pages(length)?;
        if !at.is_multiple_of(PAGE) || !self.holds(at, length) || self.is_constant(at, length) {
            return Err(Errno::INVAL);
        }
        // SAFETY: as in `map`.
        unsafe { libc::munmap(at as *mut _, size(length)) };
        self.carve(at, at + length);
        Ok(())
    }

    /// Changes what the process may do with some of its memory.
    pub(crate) fn protect(&mut self, at: u64, length: u64, access: i32) -> Result<(), Errno> {
        let length = pages(length)?;
        if !self.holds(at, length) {
            return Err(Errno::NOMEM);
        }
        if self.is_constant(at, length) {
            return Err(Errno::ACCESS);
        }
        // SAFETY: as in `map`.
        if unsafe { libc::mprotect(at as *mut _, size(length), access) } != 0 {
            return Err(last_error());
        }
        let end = at + length;
        let before = self.regions.range(..at).next_back().into_iter();
        let touched = before.chain(self.regions.range(at..end)).filter(|(_, region)| region.end > at);
        let touched: Vec<_> = touched.map(|(start, region)| (at.max(*start), end.min(region.end))).collect();
        self.carve(at, end);
        touched.into_iter().for_each(|(at, end)| self.insert(at, Region { end, access }));
        Ok(())
    }

    /// Makes a mapping longer or shorter; it may move.
    pub(crate) fn remap(&mut self, at: u64, old: u64, new: u64, may_move: bool) -> Result<u64, Errno> {
        let (old, new) = (pages(old)?, pages(new)?);
        let access = self.region(at).ok_or(Errno::FAULT)?.access;
        if !self.holds(at, old) {
            return Err(Errno::FAULT);
        }
        if new <= old {
            if new < old {
                self.unmap(at + new, old - new)?;
            }
            return Ok(at);
        }
        let in_place = self.regions.range(at + old..).next().is_none_or(|(next, _)| *next >= at + new);
        let to = match (in_place && self.holds(at, new), may_move) {
            (true, _) => at,
            (false, true) => self.room(new)?,
            (false, false) => return Err(Errno::NOMEM),
        };
        let flags = if to == at { 0 } else { libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED };
        // SAFETY: both places lie in the slice of this process, and the new one is free.
        let moved =
            unsafe { libc::mremap(at as *mut _, size(old), size(new), flags, to as *mut libc::c_void) };
        if moved == libc::MAP_FAILED {
            return Err(last_error());
        }
        self.carve(at, at + old);
        self.insert(to, Region { end: to + new, access });
        Ok(to)
    }

    /// Advice that gives pages back; other advice changes nothing that a program can see.
    pub(crate) fn advise(&self, at: u64, length: u64, advice: i32) -> Result<(), Errno> {
        if matches!(advice, libc::MADV_DONTNEED | libc::MADV_FREE | libc::MADV_REMOVE)
            && self.holds(at, length)
        {
            // Pages that are free "at some time" would be read at times of the real machine's choosing.
            let advice = if advice == libc::MADV_FREE { libc::MADV_DONTNEED } else { advice };
            // SAFETY: as in `map`; nobody of ours refers to what is there.
            if unsafe { libc::madvise(at as *mut _, size(length), advice) } != 0 {
                return Err(last_error());
            }
        }
        Ok(())
    }

    /// Moves the end of the heap, and says where it is.
    pub(crate) fn set_heap_end(&mut self, end: u64) -> u64 {
        let (old, new) = (self.heap.end.next_multiple_of(PAGE), end.next_multiple_of(PAGE));
        if !(self.heap.start..self.start() + WAITS_AT).contains(&end) {
            return self.heap.end;
        }
        let access = libc::PROT_READ | libc::PROT_WRITE;
        let done = match old.cmp(&new) {
            std::cmp::Ordering::Less => {
                self.map(Some(old), new - old, access, libc::MAP_PRIVATE, None).is_ok()
            }
            std::cmp::Ordering::Equal => true,
            std::cmp::Ordering::Greater => self.unmap(new, old - new).is_ok(),
        };
        if done {
            self.heap.end = end;
        }
        self.heap.end
    }

    /// Memory that the process can read.
    pub(crate) fn bytes(&self, at: u64, length: u64) -> Result<&[u8], Errno> {
        self.check(at, length, libc::PROT_READ)?;
        // SAFETY: it is mapped and readable, and nobody writes while we have it.
        Ok(if length == 0 {
            &[]
        } else {
            unsafe { std::slice::from_raw_parts(at as *const u8, size(length)) }
        })
    }

    /// Memory that the process can write.
    pub(crate) fn bytes_mut(&mut self, at: u64, length: u64) -> Result<&mut [u8], Errno> {
        self.check(at, length, libc::PROT_WRITE)?;
        if length == 0 {
            return Ok(&mut []);
        }
        // SAFETY: it is mapped and writable, and this is the only reference.
        Ok(unsafe { std::slice::from_raw_parts_mut(at as *mut u8, size(length)) })
    }

    pub(crate) fn u32(&self, at: u64) -> Result<u32, Errno> {
        Ok(u32::from_le_bytes(self.array(at)?))
    }

    pub(crate) fn u64(&self, at: u64) -> Result<u64, Errno> {
        Ok(u64::from_le_bytes(self.array(at)?))
    }

    /// Bytes of a fixed number.
    pub(crate) fn array<const N: usize>(&self, at: u64) -> Result<[u8; N], Errno> {
        self.bytes(at, N as u64)?.try_into().map_err(|_| Errno::FAULT)
    }

    pub(crate) fn put(&mut self, at: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.bytes_mut(at, bytes.len() as u64)?.copy_from_slice(bytes);
        Ok(())
    }

    /// Text up to a zero byte.
    pub(crate) fn text(&self, at: u64) -> Result<String, Errno> {
        let mut text = Vec::new();
        for at in at..at + PAGE {
            match self.bytes(at, 1)?[0] {
                0 => return String::from_utf8(text).map_err(|_| Errno::ILSEQ),
                byte => text.push(byte),
            }
        }
        Err(Errno::NAMETOOLONG)
    }

    /// Writes machine code, whatever the process itself may do there.
    pub(crate) fn rewrite(&mut self, at: u64, code: &[u8]) -> Result<(), Errno> {
        let (first, end) = (at & !(PAGE - 1), (at + code.len() as u64).next_multiple_of(PAGE));
        let access = self.region(at).ok_or(Errno::FAULT)?.access;
        self.protect(first, end - first, libc::PROT_READ | libc::PROT_WRITE)?;
        self.bytes_mut(at, code.len() as u64)?.copy_from_slice(code);
        self.protect(first, end - first, access)
    }

    /// Whether a region of this length at this address belongs to the program.
    const fn holds(&self, at: u64, length: u64) -> bool {
        let (start, whole) = if self.is_fixed && at < FIXED.end {
            (FIXED.start, FIXED.end - FIXED.start)
        } else {
            (self.start(), SLICE)
        };
        at >= start && length <= whole && at - start <= whole - length
    }

    /// What is mapped: from where, to where, and what the process may do there. The stack stands by itself.
    pub(crate) fn mapped(&self) -> impl Iterator<Item = (u64, u64, i32)> {
        self.regions.iter().flat_map(|(start, Region { end, access })| {
            let cuts =
                [*start, self.stack.start.clamp(*start, *end), self.stack.end.clamp(*start, *end), *end];
            let parts = [(cuts[0], cuts[1]), (cuts[1], cuts[2]), (cuts[2], cuts[3])];
            parts.into_iter().filter(|(start, end)| start < end).map(|(start, end)| (start, end, *access))
        })
    }

    fn region(&self, at: u64) -> Option<Region> {
        let (_, region) = self.regions.range(..=at).next_back()?;
        (at < region.end && (self.has_turn || at >= FIXED.end)).then_some(*region)
    }

    fn check(&self, mut at: u64, length: u64, access: i32) -> Result<(), Errno> {
        let end = at.checked_add(length).ok_or(Errno::FAULT)?;
        while at < end {
            let region = self.region(at).filter(|region| region.access & access != 0).ok_or(Errno::FAULT)?;
            at = region.end;
        }
        Ok(())
    }

    /// The first gap for maps that is long enough.
    fn room(&self, length: u64) -> Result<u64, Errno> {
        self.gap(self.start() + MAPS_AT, length)
    }

    /// The first gap from an address on that is long enough.
    fn gap(&self, mut at: u64, length: u64) -> Result<u64, Errno> {
        for (start, region) in self.regions.range(at..) {
            if *start >= at + length {
                break;
            }
            at = region.end;
        }
        if self.holds(at, length) { Ok(at) } else { Err(Errno::NOMEM) }
    }

    /// Free memory behind the region of an address.
    pub(crate) fn free_near(&self, address: u64, length: u64) -> Result<u64, Errno> {
        self.gap(self.region(address).ok_or(Errno::FAULT)?.end, length)
    }

    /// Forgets what is known of some addresses.
    fn carve(&mut self, start: u64, end: u64) {
        let before = self.regions.range(..start).next_back().map(|(at, region)| (*at, *region));
        if let Some((at, region)) = before.filter(|(_, region)| region.end > start) {
            self.regions.insert(at, Region { end: start, ..region });
            if region.end > end {
                self.regions.insert(end, region);
            }
        }
        while let Some((at, region)) =
            self.regions.range(start..end).next().map(|(at, region)| (*at, *region))
        {
            self.regions.remove(&at);
            if region.end > end {
                self.regions.insert(end, region);
            }
        }
    }

    /// Adds a region, as one with the region before it if they are alike. At fixed addresses, each is moved by itself.
    fn insert(&mut self, at: u64, region: Region) {
        let before = self.regions.range_mut(FIXED.end..at.max(FIXED.end)).next_back();
        if let Some((_, before)) = before.filter(|(_, b)| b.end == at && b.access == region.access) {
            before.end = region.end;
        } else {
            self.regions.insert(at, region);
        }
    }
}

impl Drop for Space {
    fn drop(&mut self) {
        self.leave_fixed();
        // SAFETY: nobody runs there any more, and no reference into it outlives its owner.
        unsafe { libc::munmap(self.start() as *mut _, size(SLICE)) };
        *TAKEN.lock().unwrap_or_else(PoisonError::into_inner) &= !(1 << self.slice);
    }
}

/// Maps memory at an address that is ours to give.
fn map(at: u64, length: u64, access: i32, flags: i32, backing: Backing<'_>) -> Result<(), Errno> {
    let (file, offset) = backing.map_or((-1, 0), |(file, offset)| (file.as_raw_fd(), offset));
    let flags = flags & (libc::MAP_SHARED | libc::MAP_PRIVATE | libc::MAP_NORESERVE) | libc::MAP_FIXED;
    let flags = if file < 0 { flags | libc::MAP_ANONYMOUS } else { flags };
    // SAFETY: the addresses belong to the process that it is for, and nobody else uses them.
    let mapped = unsafe { libc::mmap(at as *mut _, size(length), access, flags, file, offset.cast_signed()) };
    if mapped == libc::MAP_FAILED { Err(last_error()) } else { Ok(()) }
}

const fn start(slice: u32) -> u64 {
    GUESTS.start + slice as u64 * SLICE
}

/// Whole pages; nothing, and more than a slice, is a mistake.
fn pages(length: u64) -> Result<u64, Errno> {
    match length {
        0 => Err(Errno::INVAL),
        1..=SLICE => Ok(length.next_multiple_of(PAGE)),
        _ => Err(Errno::NOMEM),
    }
}

#[expect(clippy::cast_possible_truncation, reason = "this runs on 64-bit machines only")]
const fn size(length: u64) -> usize {
    length as usize
}

fn last_error() -> Errno {
    Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::NOMEM)
}
