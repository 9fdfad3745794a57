//! The real mappings below the memory of programs.
//!
//! Why this is sound: every function checks that its range lies among the addresses of programs or in the parking area, where no
//! Rust value lives, and none returns a reference. Touching a page that the caller has not mapped ends the process.
//!
//! Every mapping is private, so one `fork` of our process copies a whole simulation.

use std::arch::x86_64::{
    __m256i, _mm256_or_si256 as or, _mm256_setzero_si256, _mm256_testz_si256, _mm256_xor_si256 as xor,
};
use std::fs::{self, File};
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::ptr;

use rustix::io::Errno;

use super::{GUESTS, PARKING};
use crate::abi::PAGE;

fn checked(at: u64, length: u64) -> *mut libc::c_void {
    assert!(at >= GUESTS.start && at.saturating_add(length) <= PARKING.end, "{at:#x} is no program's memory");
    at as *mut libc::c_void
}

fn last_error() -> Errno {
    Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::NOMEM)
}

/// x86-64 cannot forbid reading alone, except by protection keys, which would make the page unreadable for us too.
const fn readable(prot: i32) -> i32 {
    if prot == libc::PROT_NONE { prot } else { prot | libc::PROT_READ }
}

/// Maps zeros, or a file from an offset on, in place of what is there.
pub(crate) fn map(range: Range<u64>, prot: i32, file: Option<(&File, u64)>) -> Result<(), Errno> {
    let length = range.end - range.start;
    let (fd, offset) = file.map_or((-1, 0), |(file, offset)| (file.as_raw_fd(), offset.cast_signed()));
    // Without a reserve, the answer does not depend on how much memory the real machine has.
    let flags = libc::MAP_PRIVATE | libc::MAP_FIXED | libc::MAP_NORESERVE;
    let flags = if fd < 0 { flags | libc::MAP_ANONYMOUS } else { flags };
    // SAFETY: see the module.
    let mapped = unsafe {
        libc::mmap(checked(range.start, length), length as usize, readable(prot), flags, fd, offset)
    };
    if mapped == libc::MAP_FAILED { Err(last_error()) } else { Ok(()) }
}

pub(crate) fn unmap(range: Range<u64>) {
    let length = range.end - range.start;
    // SAFETY: see the module.
    let result = unsafe { libc::munmap(checked(range.start, length), length as usize) };
    assert!(result == 0, "{}", exhausted(last_error()));
}

pub(crate) fn protect(range: Range<u64>, prot: i32) {
    let length = range.end - range.start;
    // SAFETY: see the module.
    let result = unsafe { libc::mprotect(checked(range.start, length), length as usize, readable(prot)) };
    assert!(result == 0, "{}", exhausted(last_error()));
}

/// Frees the pages: they read as zeros again, or as the file that is mapped there.
pub(crate) fn discard(range: Range<u64>) {
    let length = range.end - range.start;
    // SAFETY: see the module.
    unsafe { libc::madvise(checked(range.start, length), length as usize, libc::MADV_DONTNEED) };
}

/// Moves pages with their protection, without copying them.
pub(crate) fn relocate(from: Range<u64>, to: u64) {
    let length = from.end - from.start;
    let flags = libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED;
    // SAFETY: see the module.
    let moved = unsafe {
        libc::mremap(
            checked(from.start, length),
            length as usize,
            length as usize,
            flags,
            checked(to, length),
        )
    };
    if moved != libc::MAP_FAILED {
        return;
    }
    // Before Linux 6.17 one call moves one mapping, and we do not know where Linux has split the range.
    let error = last_error();
    assert!(error == Errno::FAULT && length > PAGE, "{}", exhausted(error));
    let half = (length / 2).next_multiple_of(PAGE);
    relocate(from.start..from.start + half, to);
    relocate(from.start + half..from.end, to + half);
}

/// Why Linux refuses to change our mappings, and what to do.
pub(crate) fn exhausted(error: Errno) -> String {
    format!(
        "this machine refuses to map the memory of the simulated programs: {error}\nRaise `sysctl vm.max_map_count` and \
         `ulimit -v`, or drill fewer processes."
    )
}

/// The pages of a mapped range that are in real memory. Programs reserve far more than they ever touch.
pub(crate) fn resident_pages(range: Range<u64>) -> Vec<u64> {
    const PAGES_AT_ONCE: usize = 4096;
    let mut states = [0; PAGES_AT_ONCE];
    let mut resident = Vec::new();

    for start in range.clone().step_by(PAGES_AT_ONCE * PAGE as usize) {
        let length = (range.end - start).min(PAGES_AT_ONCE as u64 * PAGE);
        // SAFETY: it writes one byte for each page, and `states` has room for them.
        let result = unsafe { libc::mincore(checked(start, length), length as usize, states.as_mut_ptr()) };

        // Where a sandbox forbids the call, every page counts.
        let pages = (start..start + length).step_by(PAGE as usize).zip(&states);
        resident.extend(pages.filter(|(_, state)| result != 0 || *state & 1 != 0).map(|(page, _)| page));
    }
    resident
}

pub(crate) fn read(at: u64, into: &mut [u8]) {
    // SAFETY: see the module. `into` is a Rust value, so the two do not overlap.
    unsafe { ptr::copy_nonoverlapping(checked(at, into.len() as u64).cast(), into.as_mut_ptr(), into.len()) };
}

pub(crate) fn write(at: u64, bytes: &[u8]) {
    // SAFETY: as in `read`.
    unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), checked(at, bytes.len() as u64).cast(), bytes.len()) };
}

pub(crate) fn equals(at: u64, bytes: &[u8]) -> bool {
    // SAFETY: see the module.
    unsafe { libc::memcmp(checked(at, bytes.len() as u64), bytes.as_ptr().cast(), bytes.len()) == 0 }
}

/// A copy of a page, aligned as the processor's cache lines are.
#[derive(Clone)]
#[repr(align(64))]
pub(crate) struct PageCopy(pub(crate) [u8; PAGE as usize]);

/// A set of the chunks of a page, one bit for each.
pub(crate) type Chunks = u32;
type Chunk = [__m256i; 4];

impl PageCopy {
    pub(crate) fn differences(&self, other: &Self) -> Chunks {
        let (own, other) = (self.0.as_chunks::<{ size_of::<Chunk>() }>().0, other.0.as_chunks().0);
        own.iter().zip(other).rev().fold(0, |chunks, (own, other)| chunks << 1 | Chunks::from(own != other))
    }
}

/// Brings `saved` up to date with the page at `at`, and puts `next` in its place. Returns whether `saved` has changed.
///
/// Outside of `chunks` both equal `original`, so only those are copied. Chunks in which the page now differs are added.
pub(crate) fn exchange(
    at: u64,
    (original, chunks): (&PageCopy, &mut Chunks),
    saved: &mut PageCopy,
    next: &PageCopy,
) -> bool {
    if is_x86_feature_detected!("avx2") {
        // SAFETY: see the module. The processor has the instructions.
        return unsafe { exchange_chunks(checked(at, PAGE).cast(), (original, chunks), saved, next) };
    }
    let has_changed = !equals(at, &saved.0);
    read(at, &mut saved.0);
    write(at, &next.0);
    *chunks = Chunks::MAX;
    has_changed
}

/// # Safety
/// `page` is a writable page that no Rust value lives in.
#[target_feature(enable = "avx2")]
unsafe fn exchange_chunks(
    page: *mut Chunk,
    (original, chunks): (&PageCopy, &mut Chunks),
    saved: &mut PageCopy,
    next: &PageCopy,
) -> bool {
    let [original, next] = [original, next].map(|copy| ptr::from_ref(copy).cast::<Chunk>());
    let saved = ptr::from_mut(saved).cast::<Chunk>();
    let differences =
        |[a, b, c, d]: Chunk, [e, f, g, h]: Chunk| or(or(xor(a, e), xor(b, f)), or(xor(c, g), xor(d, h)));
    let mut varying = *chunks;
    let mut changes = _mm256_setzero_si256();

    // SAFETY: all four are aligned, and as long as a `Chunks` has bits.
    unsafe {
        for chunk in set_bits(!varying) {
            let changed = differences(*page.add(chunk), *original.add(chunk));
            varying |= Chunks::from(_mm256_testz_si256(changed, changed) == 0) << chunk;
        }
        for chunk in set_bits(varying) {
            let now = page.add(chunk).replace(*next.add(chunk));
            changes = or(changes, differences(now, saved.add(chunk).replace(now)));
        }
    }
    *chunks = varying;
    _mm256_testz_si256(changes, changes) == 0
}

/// This is outside of [`exchange_chunks`], whose closures inherit its target feature and so are not inlined into iterator adapters.
#[inline]
fn set_bits(mut chunks: Chunks) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (chunks != 0).then(|| chunks.trailing_zeros() as usize);
        chunks &= chunks.wrapping_sub(1);
        lowest
    })
}

const _: () = assert!(Chunks::BITS as usize * size_of::<Chunk>() == PAGE as usize);

/// How much real memory this process uses, in bytes.
pub(crate) fn resident() -> u64 {
    let statm = fs::read_to_string("/proc/self/statm").unwrap_or_default();
    statm.split(' ').nth(1).and_then(|pages| pages.parse::<u64>().ok()).unwrap_or(0) * PAGE
}

/// How much memory the real machine has, or our container, in bytes.
pub(crate) fn installed() -> u64 {
    let of_container = fs::read_to_string("/sys/fs/cgroup/memory.max").ok();
    let of_container = of_container.and_then(|limit| limit.trim().parse().ok());
    // SAFETY: it asks for a number.
    let pages = unsafe { libc::sysconf(libc::_SC_PHYS_PAGES) };
    pages.cast_unsigned().saturating_mul(PAGE).min(of_container.unwrap_or(u64::MAX))
}
