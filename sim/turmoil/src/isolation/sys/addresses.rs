//! Keeps the addresses that seed hashers the same in every run.
//!
//! foldhash, which hashbrown uses, and ahash take their seeds from the address of a local variable and of a tiny allocation. Turning off
//! address randomisation is not enough for those: the place of a new stack depends on what the fork server has done before, and the heap
//! on whether the run records a timeline. So a fork server sets aside room for the stack, and a pool for the tiny allocations of the
//! test's code.
//!
//! Invariant: the pool holds only real chunks of `malloc`, so a function that is not hooked may free or measure any of them.

use std::cell::Cell;
use std::ffi::c_void;
use std::ptr::null_mut;
use std::sync::atomic::AtomicPtr;
use std::sync::atomic::Ordering::Relaxed;

use super::imports::hooks;
use crate::watch::IS_TEST_CODE;

/// As much as a main thread has.
pub(crate) const STACK_BYTES: usize = 8 << 20;
/// With room for the guard page, and for alignment to a huge page.
const RESERVED_BYTES: usize = STACK_BYTES + (4 << 20);
const TINY_BYTES: usize = size_of::<usize>();
/// While all are in use, further allocations are ordinary ones.
const POOL_CHUNKS: usize = 4_096;
/// Reading the environment has left a few free chunks, whose number may vary.
const SKIPPED_CHUNKS: usize = 64;

static RESERVED: AtomicPtr<c_void> = AtomicPtr::new(null_mut());
/// A fresh heap hands out consecutive chunks, so the pool is the range between these two.
static FIRST_CHUNK: AtomicPtr<c_void> = AtomicPtr::new(null_mut());
static LAST_CHUNK: AtomicPtr<c_void> = AtomicPtr::new(null_mut());

thread_local! {
    /// A list of unused chunks, each of which begins with a pointer to the next. Only the thread of a run takes from its list.
    static UNUSED: Cell<*mut c_void> = const { Cell::new(null_mut()) };
}

/// Must run before `main`.
pub(super) fn reserve() {
    // SAFETY: the mapping is new, and each chunk has room for a pointer.
    unsafe {
        RESERVED.store(
            libc::mmap(
                null_mut(),
                RESERVED_BYTES,
                libc::PROT_NONE,
                libc::MAP_PRIVATE | libc::MAP_ANONYMOUS,
                -1,
                0,
            ),
            Relaxed,
        );

        let mut chunks = std::iter::repeat_with(|| std::hint::black_box(libc::malloc(TINY_BYTES)))
            .skip(SKIPPED_CHUNKS)
            .peekable();
        FIRST_CHUNK.store(chunks.peek().copied().unwrap_or_default(), Relaxed);
        chunks.take(POOL_CHUNKS).for_each(|chunk| give_back(chunk));
    }

    LAST_CHUNK.store(UNUSED.replace(null_mut()), Relaxed);
    hook();
}

/// Makes room for the stack of the next thread. Linux puts a mapping into the first gap that fits, and this one was reserved first.
pub(crate) fn release_stack() {
    let reserved = RESERVED.swap(libc::MAP_FAILED, Relaxed);
    if reserved != libc::MAP_FAILED {
        // SAFETY: nothing uses the mapping, and it is unmapped only once.
        unsafe { libc::munmap(reserved, RESERVED_BYTES) };
    }
}

/// Gives the pool to the calling thread.
pub(crate) fn adopt_pool() {
    static ADOPTED: std::sync::Once = std::sync::Once::new();
    ADOPTED.call_once(|| UNUSED.set(LAST_CHUNK.load(Relaxed)));
}

fn is_pooled(chunk: *mut c_void) -> bool {
    chunk <= LAST_CHUNK.load(Relaxed) && chunk >= FIRST_CHUNK.load(Relaxed)
}

unsafe fn give_back(chunk: *mut c_void) {
    // SAFETY: the caller gives up the chunk, and the smallest one has room for a pointer.
    unsafe { chunk.cast::<*mut c_void>().write(UNUSED.replace(chunk)) };
}

hooks! {
    fn malloc(bytes: usize) -> *mut c_void {
        // SAFETY: an unused chunk begins with the link that `give_back` wrote.
        unsafe {
            if bytes > TINY_BYTES || !IS_TEST_CODE.get() || UNUSED.get().is_null() {
                return real::malloc(bytes);
            }
            UNUSED.replace(UNUSED.get().cast::<*mut c_void>().read())
        }
    }

    fn free(chunk: *mut c_void) -> () {
        // SAFETY: the caller gives up the chunk.
        unsafe { if is_pooled(chunk) { give_back(chunk) } else { real::free(chunk) } }
    }

    fn realloc(chunk: *mut c_void, bytes: usize) -> *mut c_void {
        // SAFETY: the caller owns the chunk, and the copy fits both the old and the new one.
        unsafe {
            if !is_pooled(chunk) {
                return real::realloc(chunk, bytes);
            }

            let moved = real::malloc(bytes);
            if !moved.is_null() {
                moved.copy_from_nonoverlapping(chunk, bytes.min(libc::malloc_usable_size(chunk)));
                give_back(chunk);
            }
            moved
        }
    }
}
