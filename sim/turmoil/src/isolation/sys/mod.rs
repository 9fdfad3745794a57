//! All unsafe code of this package: `fork`, and the functions of libc that [`isolate!`](crate::isolate) replaces.
#![expect(unsafe_code, reason = "std can neither fork nor replace a function of libc")]

mod addresses;
mod imports;
mod process;
mod random;
mod stack;
mod time;
#[cfg(target_arch = "x86_64")]
pub(super) mod tsc;

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

pub(super) use self::addresses::{STACK_BYTES, adopt_pool, release_stack};
pub(super) use self::process::{
    Child, exit, fork, memory_file, shared_progress, without_address_randomisation,
};
pub use self::random::getrandom;
pub(super) use self::random::{is_main_thread, short_thread_name};
pub(super) use self::stack::{answer_for_stack, ask_for_stack};
pub use self::time::clock_gettime;
pub(super) use self::time::{keeping_errno, real_sleep};
use super::protocol::is_server;
use crate::mode::Mode;

/// Plays each run of every drill in this binary in a process of its own. Write it once, outside of any function.
///
/// Hash maps, `rand`, `std::time`, `select!` and statics then repeat, and a task that hangs is killed. Random drills also get
/// clock faults, power losses, and faults that aim at log events and roles.
///
/// A run shares no memory with its test, and the test's code before a drill runs again in at least two further processes. Random
/// values that this code draws are the same in all of them. They depend on an *input seed*, which `FIREDRILL_INPUT_SEED` sets.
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

static IS_SERVER: AtomicBool = AtomicBool::new(false);

/// Runs before `main`.
pub extern "C" fn enable() {
    select(Mode::Isolated);
    time::find_real_clock();
    crate::isolation::randomness::init(random::real_u64());

    random::hook();
    if started_as_server() {
        time::hook();
        #[cfg(target_arch = "x86_64")]
        tsc::prepare();
    }
}

/// Runs before `main`.
pub extern "C" fn enable_with_own_shims() {
    select(Mode::OwnShims);
}

fn select(mode: Mode) {
    mode.select();
    IS_SERVER.store(is_server(), Relaxed);

    if started_as_server() {
        addresses::reserve();
    }
}

pub(super) fn started_as_server() -> bool {
    IS_SERVER.load(Relaxed)
}
