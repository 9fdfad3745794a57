//! The functions of libc by which code gets random bytes, and starts the threads that draw them.

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::mem::MaybeUninit;

use libc::{pthread_attr_t, pthread_t};

use super::imports::hooks;
use super::time;
use crate::isolation::randomness::{self, Stream};
use crate::isolation::threads;
use crate::logs;

/// The most that `getentropy` gives.
const ENTROPY_BYTES_MAX: usize = 256;

/// `pthread_exit` unwinds through it.
type ThreadMain = unsafe extern "C-unwind" fn(*mut c_void) -> *mut c_void;

struct NewThread {
    main: ThreadMain,
    argument: *mut c_void,
    stream: Option<Stream>,
}

/// getrandom(2).
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
pub unsafe fn getrandom(buffer: *mut u8, length: usize, _flags: c_uint) -> isize {
    // Libraries probe for the call with an empty buffer, once in each process.
    if length > 0 {
        // SAFETY: the caller guarantees the buffer, and it is initialised first.
        randomness::fill(unsafe {
            buffer.write_bytes(0, length);
            std::slice::from_raw_parts_mut(buffer, length)
        });
    }
    length.cast_signed()
}

/// Random bits that no shim of ours or of the test can affect.
pub(super) fn real_u64() -> u64 {
    // SAFETY: Linux gives each process 16 random bytes at this address.
    let bytes = unsafe { (libc::getauxval(libc::AT_RANDOM) as *const [u8; 16]).read() };
    xxhash_rust::xxh3::xxh3_64(&bytes)
}

/// Whether the calling thread is the first one of its process.
pub(crate) fn is_main_thread() -> bool {
    // SAFETY: it has no arguments.
    u32::try_from(unsafe { libc::syscall(libc::SYS_gettid) }) == Ok(std::process::id())
}

/// The kernel's name for the calling thread, which is that of its creator until std has set the thread up.
pub(crate) fn short_thread_name() -> [u8; 16] {
    let mut name = [0; 16];

    // SAFETY: the kernel writes at most 16 bytes.
    unsafe { libc::prctl(libc::PR_GET_NAME, name.as_mut_ptr()) };
    name
}

/// Whether it is `/dev/random` or `/dev/urandom`.
fn is_random_device(descriptor: c_int) -> bool {
    let mut status = MaybeUninit::zeroed();

    // SAFETY: the pointer is valid, and so is the zeroed structure if the call fails.
    let status = unsafe {
        libc::fstat(descriptor, status.as_mut_ptr());
        status.assume_init()
    };
    status.st_mode & libc::S_IFMT == libc::S_IFCHR
        && [libc::makedev(1, 8), libc::makedev(1, 9)].contains(&status.st_rdev)
}

unsafe extern "C-unwind" fn start_thread(thread: *mut c_void) -> *mut c_void {
    // SAFETY: `pthread_create` has handed this box over.
    let NewThread { main, argument, stream } = *unsafe { Box::from_raw(thread.cast()) };

    randomness::replace_stream(stream);
    logs::listen_on_new_thread();

    // SAFETY: the creator of the thread has asked for this call.
    unsafe { main(argument) }
}

hooks! {
    /// getrandom 0.2 uses this function, and so do the locks of std and parking_lot.
    fn syscall(number: c_long, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long {
        // SAFETY: the caller guarantees the arguments that this system call has, and the kernel ignores the others.
        unsafe {
            match number {
                libc::SYS_getrandom => getrandom(a as *mut u8, b, 0) as c_long,
                libc::SYS_futex => time::futex(b, d as *const _, |timeout| real::syscall(number, a, b, c, timeout as usize, e, f)),
                _ => real::syscall(number, a, b, c, d, e, f),
            }
        }
    }

    fn getentropy(buffer: *mut u8, length: usize) -> c_int {
        // SAFETY: the caller guarantees the buffer.
        unsafe {
            if length > ENTROPY_BYTES_MAX {
                return real::getentropy(buffer, length);
            }
            getrandom(buffer, length, 0);
        }
        0
    }

    fn read(descriptor: c_int, buffer: *mut u8, length: usize) -> isize {
        // SAFETY: the caller guarantees the buffer.
        unsafe {
            let count = real::read(descriptor, buffer, length);
            if count > 0 && is_random_device(descriptor) { getrandom(buffer, length, 0) } else { count }
        }
    }

    fn pthread_create(id: *mut pthread_t, options: *const pthread_attr_t, main: ThreadMain, argument: *mut c_void) -> c_int {
        let thread = Box::into_raw(Box::new(NewThread { main, argument, stream: randomness::stream_for_child() }));

        // SAFETY: the caller guarantees the pointers. The box belongs to the new thread, if there is one.
        unsafe {
            let error = real::pthread_create(id, options, start_thread, thread.cast());
            if error != 0 {
                drop(Box::from_raw(thread));
            }

            threads::note_switch();
            error
        }
    }
}
