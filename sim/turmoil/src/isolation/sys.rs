//! All unsafe code of this package: `fork`, and the functions of libc that [`isolate!`](crate::isolate) replaces.
#![expect(unsafe_code, reason = "std can neither fork nor replace a function of libc")]

use std::ffi::{c_int, c_uint, c_void};
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitStatus;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use xxhash_rust::xxh3::xxh3_64;

use super::protocol::is_server;
use crate::clock;
use crate::mode::Mode;
use crate::watch::Progress;

/// Plays each run of every drill in this binary in a process of its own. Write it once, outside of any function.
///
/// Hash maps, `getrandom`, `std::time`, `select!` and statics then repeat, and a task that hangs is killed. Random drills also get
/// clock faults, power losses, and faults that aim at log events and roles.
///
/// A run shares no memory with its test, and the test's code before a drill runs once more for each job.
///
/// The macro defines `getrandom` and `clock_gettime`. A binary that has its own, such as those of mad-turmoil, writes
/// `isolate!(own_shims)` and gets no clock faults.
#[macro_export]
macro_rules! isolate {
    () => {
        const _: () = {
            use ::std::ffi::{c_int, c_uint, c_void};

            #[used]
            #[unsafe(link_section = ".init_array")]
            static BEFORE_MAIN: extern "C" fn() = $crate::sys::enable;

            #[unsafe(no_mangle)]
            unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> isize {
                // SAFETY: both functions have the same contract.
                unsafe { $crate::sys::getrandom(buffer, length, flags) }
            }

            #[unsafe(no_mangle)]
            unsafe extern "C" fn clock_gettime(clock: c_int, time: *mut c_void) -> c_int {
                // SAFETY: both functions have the same contract.
                unsafe { $crate::sys::clock_gettime(clock, time) }
            }
        };
    };
    (own_shims) => {
        const _: () = {
            #[used]
            #[unsafe(link_section = ".init_array")]
            static BEFORE_MAIN: extern "C" fn() = $crate::sys::enable_with_own_shims;
        };
    };
}

type ClockGettime = unsafe extern "C" fn(c_int, *mut c_void) -> c_int;

/// That of libc, which needs no system call.
static REAL_CLOCK: OnceLock<Option<ClockGettime>> = OnceLock::new();
/// A fork server has seeded randomness from its start, so that what the test draws before a drill repeats too.
static IS_SERVER: AtomicBool = AtomicBool::new(false);
static RANDOM_COUNTER: AtomicU64 = AtomicU64::new(0);

/// Runs before `main`.
pub extern "C" fn enable() {
    // SAFETY: the symbol has this signature, and a null pointer becomes `None`.
    REAL_CLOCK.get_or_init(|| unsafe {
        std::mem::transmute::<*mut c_void, Option<ClockGettime>>(libc::dlsym(
            libc::RTLD_NEXT,
            c"clock_gettime".as_ptr(),
        ))
    });

    Mode::Isolated.select();
    IS_SERVER.store(is_server(), Relaxed);
}

/// Runs before `main`.
pub extern "C" fn enable_with_own_shims() {
    Mode::OwnShims.select();
    IS_SERVER.store(is_server(), Relaxed);
}

pub(super) fn started_as_server() -> bool {
    IS_SERVER.load(Relaxed)
}

pub(super) fn seed_randomness(seed: u64) {
    RANDOM_COUNTER.store(seed, Relaxed);
}

/// getrandom(2).
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
pub unsafe fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> isize {
    if !started_as_server() {
        // SAFETY: the caller guarantees the buffer.
        return isize::try_from(unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) })
            .unwrap_or(-1);
    }

    for offset in (0..length).step_by(size_of::<u64>()) {
        let bytes = xxh3_64(&RANDOM_COUNTER.fetch_add(1, Relaxed).to_le_bytes()).to_le_bytes();
        // SAFETY: the copy ends at `length` at the latest.
        unsafe { buffer.add(offset).copy_from(bytes.as_ptr(), bytes.len().min(length - offset)) };
    }
    length.cast_signed()
}

/// clock_gettime(2).
///
/// # Safety
/// `time` must be valid for a write of a `timespec`.
pub unsafe fn clock_gettime(clock: c_int, time: *mut c_void) -> c_int {
    if !clock::is_simulated() {
        // SAFETY: the caller guarantees the pointer.
        return unsafe {
            match REAL_CLOCK.get().copied().flatten() {
                Some(real) => real(clock, time),
                None => c_int::try_from(libc::syscall(libc::SYS_clock_gettime, clock, time)).unwrap_or(-1),
            }
        };
    }

    let is_wall = [libc::CLOCK_REALTIME, libc::CLOCK_REALTIME_COARSE, libc::CLOCK_TAI].contains(&clock);
    let now = if is_wall { clock::wall() } else { clock::monotonic() };
    let time = time.cast::<libc::timespec>();

    // SAFETY: the caller guarantees the pointer.
    unsafe {
        (*time).tv_sec = now.as_secs().try_into().unwrap_or_default();
        (*time).tv_nsec = now.subsec_nanos().cast_signed().into();
    }
    0
}

/// A `Progress` that this process shares with those that it forks.
pub(super) fn shared_progress() -> &'static Progress {
    let protection = libc::PROT_READ | libc::PROT_WRITE;
    let flags = libc::MAP_SHARED | libc::MAP_ANONYMOUS;

    // SAFETY: the mapping is new, aligned to a page and never unmapped. Zeroed atomics are valid.
    unsafe {
        let page = libc::mmap(std::ptr::null_mut(), size_of::<Progress>(), protection, flags, -1, 0);
        assert!(page != libc::MAP_FAILED, "a page cannot be mapped: {}", io::Error::last_os_error());
        &*page.cast()
    }
}

/// A forked process that has not been waited for.
pub(super) struct Child(libc::pid_t);

/// Runs `code` in a copy of this process, which dies with it.
pub(super) fn fork(code: impl FnOnce()) -> io::Result<Child> {
    // SAFETY: a fork server has one active thread. That of the test harness waits for it, and holds no lock.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        0 => {
            // SAFETY: it takes no pointer.
            unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) };
            // A panic must not unwind into the test.
            exit(catch_unwind(AssertUnwindSafe(code)).is_err().into())
        }
        child => Ok(Child(child)),
    }
}

impl Child {
    pub(super) const fn id(&self) -> u32 {
        self.0.cast_unsigned()
    }

    /// Kills it, unless it is exiting already, and waits for it.
    pub(super) fn end(self) -> io::Result<ExitStatus> {
        let mut status = 0;

        // SAFETY: the id is that of our child until it has been waited for.
        let waited = unsafe {
            libc::kill(self.0, libc::SIGKILL);
            libc::waitpid(self.0, &raw mut status, 0)
        };
        if waited < 0 { Err(io::Error::last_os_error()) } else { Ok(ExitStatus::from_raw(status)) }
    }
}

/// Ends the process without the exit handlers that it has inherited.
pub(super) fn exit(code: c_int) -> ! {
    // SAFETY: it has no preconditions.
    unsafe { libc::_exit(code) }
}
