//! Makes the time-stamp counter follow simulated time. Clocks such as quanta and fastant read it without a call of libc.
//!
//! Linux can make `rdtsc` raise `SIGSEGV`, and the handler then answers in its place. The counter keeps the frequency of the real one,
//! because the test may have calibrated its clock before the drill.

use std::arch::x86_64::_rdtsc;
use std::ffi::{c_char, c_int, c_void};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use libc::{CLOCK_MONOTONIC, SIGSEGV};

use super::imports::{IS_SUPPORTED, hooks};
use super::time::{keeping_errno, real_time};
use crate::clock;

/// Above any real reading, from which a clock may have taken its origin.
const FIRST_READING: u64 = 1 << 60;
/// Long enough to tell the frequency to within a tenth of a megahertz.
const CALIBRATION: Duration = Duration::from_millis(2);
/// The handler asks tokio for the time, which needs more stack than std gives to its own handler.
const HANDLER_STACK_BYTES: usize = 256 << 10;
/// The code of the vDSO lies within this distance of its start.
const VDSO_BYTES: usize = 16 << 10;
const RDTSC: [u8; 2] = [0x0f, 0x31];
const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];

/// A reading of the real counter at the start of the process, with its time.
static FIRST_SAMPLE: OnceLock<(u64, Duration)> = OnceLock::new();
/// Whole megahertz, so that all processes on a machine agree.
static MEGAHERTZ: OnceLock<u64> = OnceLock::new();
static PREVIOUS_HANDLER: OnceLock<libc::sigaction> = OnceLock::new();
static IS_TRAPPED: AtomicBool = AtomicBool::new(false);

/// Runs before `main` in a fork server.
pub(super) fn prepare() {
    FIRST_SAMPLE.get_or_init(sample);
    hook();
}

/// Of several readings, the one that lies most tightly between two times.
fn sample() -> (u64, Duration) {
    let attempt = |_| {
        let before = real_time(CLOCK_MONOTONIC);
        // SAFETY: every x86-64 processor has this instruction.
        let reading = unsafe { _rdtsc() };
        (real_time(CLOCK_MONOTONIC).saturating_sub(before), reading, before)
    };

    let (width, reading, before) = (0..8).map(attempt).min().expect("there are attempts");
    (reading, before + width / 2)
}

/// Measures the frequency. Call it before the first fork.
pub(crate) fn calibrate() {
    let Some((first_reading, first_time)) = FIRST_SAMPLE.get() else { return };
    super::real_sleep(CALIBRATION.saturating_sub(real_time(CLOCK_MONOTONIC).saturating_sub(*first_time)));

    let (reading, time) = sample();
    let nanos = time.saturating_sub(*first_time).as_nanos().max(1);
    let megahertz = (u128::from(reading.wrapping_sub(*first_reading)) * 1_000 + nanos / 2) / nanos;
    MEGAHERTZ.get_or_init(|| u64::try_from(megahertz).unwrap_or_default());
}

/// Traps the counter on this thread, and on those that it starts. Where the system refuses that, the counter stays real.
pub(crate) fn simulate() {
    extern "C" fn in_forked_child() {
        set_trap(false);
    }

    // Without hooks, a program that the test starts would inherit the trap, and die in its loader.
    if !IS_SUPPORTED || MEGAHERTZ.get().is_none() {
        return;
    }

    // SAFETY: the stack is a new mapping that is never unmapped, and the handler follows the contract of `SA_SIGINFO`.
    unsafe {
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
        let base = libc::mmap(
            std::ptr::null_mut(),
            HANDLER_STACK_BYTES,
            libc::PROT_READ | libc::PROT_WRITE,
            flags,
            -1,
            0,
        );
        if base == libc::MAP_FAILED {
            return;
        }
        libc::sigaltstack(
            &libc::stack_t { ss_sp: base, ss_flags: 0, ss_size: HANDLER_STACK_BYTES },
            std::ptr::null_mut(),
        );

        let mut action: libc::sigaction = std::mem::zeroed();
        let mut previous = action;
        action.sa_sigaction = on_fault as *const () as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        libc::sigaction(SIGSEGV, &raw const action, &raw mut previous);

        PREVIOUS_HANDLER.get_or_init(|| previous);
        libc::pthread_atfork(None, None, Some(in_forked_child));
    }
    IS_TRAPPED.store(set_trap(true), Relaxed);
}

/// Returns whether the system has allowed it.
fn set_trap(is_on: bool) -> bool {
    // SAFETY: the call touches no memory.
    unsafe {
        libc::prctl(libc::PR_SET_TSC, if is_on { libc::PR_TSC_SIGSEGV } else { libc::PR_TSC_ENABLE }) == 0
    }
}

fn without_trap<T>(code: impl FnOnce() -> T) -> T {
    if !IS_TRAPPED.load(Relaxed) {
        return code();
    }

    set_trap(false);
    let result = code();
    keeping_errno(|| _ = set_trap(true));
    result
}

extern "C" fn on_fault(signal: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: Linux passes valid pointers. After a general protection fault, the processor has read the instruction, and each of its bytes
    // is read here only if those before it are the start of a longer instruction.
    unsafe {
        let registers = &mut (*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs;
        let code = registers[libc::REG_RIP as usize] as *const u8;
        let is_at =
            |bytes: &&[u8]| bytes.iter().enumerate().all(|(index, byte)| code.add(index).read() == *byte);

        let is_forbidden = (*info).si_code == libc::SI_KERNEL;
        let Some(instruction) = [&RDTSC[..], &RDTSCP].into_iter().filter(|_| is_forbidden).find(is_at) else {
            return pass_on(signal, info, context);
        };

        // glibc computes real deadlines from the vDSO.
        let vdso = usize::try_from(libc::getauxval(libc::AT_SYSINFO_EHDR)).unwrap_or_default();
        let is_in_vdso = (vdso..vdso + VDSO_BYTES).contains(&code.addr());
        let reading = if is_in_vdso { without_trap(|| _rdtsc()) } else { simulated_reading() };

        registers[libc::REG_RAX as usize] = (reading & 0xffff_ffff).cast_signed();
        registers[libc::REG_RDX as usize] = (reading >> 32).cast_signed();
        if instruction == RDTSCP {
            registers[libc::REG_RCX as usize] = 0;
        }
        registers[libc::REG_RIP as usize] = code.add(instruction.len()) as i64;
    }
}

fn simulated_reading() -> u64 {
    let megahertz = MEGAHERTZ.get().copied().unwrap_or_default();
    let ticks = clock::for_counter().as_nanos() * u128::from(megahertz) / 1_000;
    FIRST_READING.saturating_add(u64::try_from(ticks).unwrap_or(u64::MAX))
}

/// Leaves a real fault to the handler that was there before, such as the one by which std reports a stack overflow.
unsafe fn pass_on(signal: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    type Handler = extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void);
    let Some(previous) = PREVIOUS_HANDLER.get() else { return };

    // SAFETY: with `SA_SIGINFO`, the field is such a function. Otherwise the instruction faults again, under the previous action.
    unsafe {
        if previous.sa_flags & libc::SA_SIGINFO == 0 || previous.sa_sigaction == libc::SIG_DFL {
            libc::sigaction(signal, previous, std::ptr::null_mut());
        } else {
            std::mem::transmute::<usize, Handler>(previous.sa_sigaction)(signal, info, context);
        }
    }
}

type Opaque = *const c_void;

// SAFETY: each passes its arguments on.
hooks! {
    fn posix_spawn(id: *mut c_int, path: Opaque, actions: Opaque, attributes: Opaque, arguments: Opaque, variables: Opaque) -> c_int {
        without_trap(|| unsafe { real::posix_spawn(id, path, actions, attributes, arguments, variables) })
    }

    fn posix_spawnp(id: *mut c_int, name: Opaque, actions: Opaque, attributes: Opaque, arguments: Opaque, variables: Opaque) -> c_int {
        without_trap(|| unsafe { real::posix_spawnp(id, name, actions, attributes, arguments, variables) })
    }

    fn system(command: *const c_char) -> c_int {
        without_trap(|| unsafe { real::system(command) })
    }

    fn popen(command: *const c_char, mode: *const c_char) -> *mut c_void {
        without_trap(|| unsafe { real::popen(command, mode) })
    }
}
