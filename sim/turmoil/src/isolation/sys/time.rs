//! The functions of libc that read a clock, or wait for one.
//!
//! A blocking wait takes real time, as on bare turmoil. Its deadline is translated for the kernel, and when it expires, the caller's
//! clock is [moved to that deadline](clock::Wait).

use std::ffi::{c_int, c_long, c_void};
use std::io;
use std::sync::OnceLock;
use std::time::Duration;

use libc::{CLOCK_MONOTONIC, CLOCK_REALTIME, ETIMEDOUT, time_t, timespec, timeval};

use super::imports::hooks;
use crate::clock;
use crate::isolation::threads;

type ClockGettime = unsafe extern "C" fn(c_int, *mut c_void) -> c_int;

/// That of libc, which needs no system call.
static REAL_CLOCK: OnceLock<Option<ClockGettime>> = OnceLock::new();

/// How a call gives its timeout.
#[derive(Clone, Copy)]
enum Timeout {
    Relative,
    DeadlineOn(c_int),
}

pub(super) fn find_real_clock() {
    // SAFETY: the symbol has this signature, and a null pointer becomes `None`.
    REAL_CLOCK.get_or_init(|| unsafe {
        std::mem::transmute::<*mut c_void, Option<ClockGettime>>(libc::dlsym(
            libc::RTLD_NEXT,
            c"clock_gettime".as_ptr(),
        ))
    });
}

/// clock_gettime(2).
///
/// # Safety
/// `time` must be valid for a write of a `timespec`.
pub unsafe fn clock_gettime(clock: c_int, time: *mut c_void) -> c_int {
    // SAFETY: the caller guarantees the pointer.
    unsafe {
        if !clock::is_simulated() {
            return real_clock_gettime(clock, time);
        }
        time.cast::<timespec>().write(to_timespec(simulated(clock)));
    }
    0
}

unsafe fn real_clock_gettime(clock: c_int, time: *mut c_void) -> c_int {
    // SAFETY: the caller guarantees the pointer.
    unsafe {
        match REAL_CLOCK.get().copied().flatten() {
            Some(real) => real(clock, time),
            None => c_int::try_from(libc::syscall(libc::SYS_clock_gettime, clock, time)).unwrap_or(-1),
        }
    }
}

pub(super) fn real_time(clock: c_int) -> Duration {
    let mut time = to_timespec(Duration::ZERO);
    // SAFETY: the pointer is valid.
    unsafe { real_clock_gettime(clock, (&raw mut time).cast()) };
    to_duration(&time).unwrap_or_default()
}

fn simulated(clock: c_int) -> Duration {
    let is_wall = matches!(clock, CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI);
    if is_wall { clock::wall() } else { clock::monotonic() }
}

fn to_timespec(time: Duration) -> timespec {
    // SAFETY: it has only integers, some of which are private padding on 32-bit targets.
    let mut result: timespec = unsafe { std::mem::zeroed() };
    result.tv_sec = time.as_secs().try_into().unwrap_or(time_t::MAX);
    result.tv_nsec = time.subsec_nanos().cast_signed().into();
    result
}

/// `None` for a value that the kernel would refuse.
fn to_duration(time: &timespec) -> Option<Duration> {
    let nanos = u32::try_from(time.tv_nsec).ok().filter(|nanos| *nanos < 1_000_000_000)?;
    Some(Duration::new(time.tv_sec.try_into().ok()?, nanos))
}

/// Makes a blocking call, whose `time` may be null.
unsafe fn wait<T: Copy>(
    timeout: Timeout,
    time: *const timespec,
    call: impl FnOnce(*const timespec) -> T,
    has_expired: impl FnOnce(T) -> bool,
) -> T {
    // SAFETY: the caller guarantees the pointer.
    let Some(given) = unsafe { time.as_ref() }.and_then(to_duration) else { return call(time) };
    let Some(wait) = clock::Wait::begin() else { return call(time) };

    let mut length = given;
    let mut real_start = Duration::ZERO;
    if let Timeout::DeadlineOn(clock) = timeout {
        length = given.saturating_sub(simulated(clock));
        real_start = real_time(clock);
    }

    let result = call(&to_timespec(real_start.saturating_add(length)));
    if has_expired(result) {
        wait.expire(length);
        threads::note_switch();
    }
    result
}

/// Sleeps without moving a simulated clock.
pub(crate) fn real_sleep(length: Duration) {
    // SAFETY: the timeout is valid, and there are no file descriptors.
    unsafe { libc::ppoll(std::ptr::null_mut(), 0, &to_timespec(length), std::ptr::null()) };
}

/// The caller of a hooked function may be about to read `errno`.
pub(crate) fn keeping_errno(code: impl FnOnce()) {
    // SAFETY: the pointer is valid for the life of the thread.
    unsafe {
        let errno = *libc::__errno_location();
        code();
        *libc::__errno_location() = errno;
    }
}

fn failed_by_timeout(result: impl Into<c_long>) -> bool {
    result.into() < 0 && io::Error::last_os_error().raw_os_error() == Some(ETIMEDOUT)
}

/// futex(2). `call` makes the real call with the given timeout.
#[expect(clippy::cast_possible_truncation, reason = "the operation is an `int`")]
pub(super) unsafe fn futex(
    operation: usize,
    time: *const timespec,
    call: impl FnOnce(*const timespec) -> c_long,
) -> c_long {
    let operation = operation as c_int;
    let timeout = match operation & libc::FUTEX_CMD_MASK {
        _ if !clock::is_simulated() => return call(time),
        libc::FUTEX_WAIT => Timeout::Relative,
        libc::FUTEX_WAIT_BITSET if operation & libc::FUTEX_CLOCK_REALTIME != 0 => {
            Timeout::DeadlineOn(CLOCK_REALTIME)
        }
        libc::FUTEX_WAIT_BITSET => Timeout::DeadlineOn(CLOCK_MONOTONIC),
        _ => {
            let woken = call(time);
            if woken > 0 {
                threads::note_switch();
            }
            return woken;
        }
    };

    // SAFETY: for these operations, the argument is a timeout or null.
    let result = unsafe { wait(timeout, time, call, failed_by_timeout) };
    threads::note_switch();
    result
}

/// A condition variable does not tell which clock it has, but the two are years apart.
fn nearest_clock(deadline: &timespec) -> c_int {
    let distance = |clock| simulated(clock).abs_diff(to_duration(deadline).unwrap_or_default());
    if distance(CLOCK_MONOTONIC) < distance(CLOCK_REALTIME) { CLOCK_MONOTONIC } else { CLOCK_REALTIME }
}

// SAFETY: in each of these, the caller guarantees the pointers.
hooks! {
    fn gettimeofday(time: *mut timeval, zone: *mut c_void) -> c_int {
        // The real call would read the time-stamp counter, which is trapped.
        let real_time = if clock::is_simulated() { std::ptr::null_mut() } else { time };
        let result = unsafe { real::gettimeofday(real_time, zone) };

        if clock::is_simulated() && let Some(time) = unsafe { time.as_mut() } {
            let now = to_timespec(clock::wall());
            time.tv_sec = now.tv_sec;
            time.tv_usec = now.tv_nsec / 1_000;
        }
        result
    }

    fn time(copy: *mut time_t) -> time_t {
        if !clock::is_simulated() {
            return unsafe { real::time(copy) };
        }

        let now = to_timespec(clock::wall()).tv_sec;
        if !copy.is_null() {
            unsafe { copy.write(now) };
        }
        now
    }

    fn nanosleep(length: *const timespec, left: *mut timespec) -> c_int {
        let call = |length| unsafe { real::nanosleep(length, left) };
        unsafe { wait(Timeout::Relative, length, call, |result| result == 0) }
    }

    fn clock_nanosleep(clock: c_int, flags: c_int, time: *const timespec, left: *mut timespec) -> c_int {
        let timeout = if flags & libc::TIMER_ABSTIME == 0 { Timeout::Relative } else { Timeout::DeadlineOn(clock) };
        let call = |time| unsafe { real::clock_nanosleep(clock, flags, time, left) };
        unsafe { wait(timeout, time, call, |error| error == 0) }
    }

    fn pthread_cond_timedwait(condition: *mut c_void, mutex: *mut c_void, deadline: *const timespec) -> c_int {
        let clock = nearest_clock(unsafe { &*deadline });
        let call = |deadline| unsafe { real::pthread_cond_timedwait(condition, mutex, deadline) };
        unsafe { wait(Timeout::DeadlineOn(clock), deadline, call, |error| error == ETIMEDOUT) }
    }

    fn pthread_cond_clockwait(condition: *mut c_void, mutex: *mut c_void, clock: c_int, deadline: *const timespec) -> c_int {
        let call = |deadline| unsafe { real::pthread_cond_clockwait(condition, mutex, clock, deadline) };
        unsafe { wait(Timeout::DeadlineOn(clock), deadline, call, |error| error == ETIMEDOUT) }
    }

    fn sem_timedwait(semaphore: *mut c_void, deadline: *const timespec) -> c_int {
        let call = |deadline| unsafe { real::sem_timedwait(semaphore, deadline) };
        unsafe { wait(Timeout::DeadlineOn(CLOCK_REALTIME), deadline, call, failed_by_timeout) }
    }
}
