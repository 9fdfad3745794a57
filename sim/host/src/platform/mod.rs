//! What the kernel needs from the real machine: all `unsafe` code, and all that knows the registers and instructions of x86-64.

#![expect(unsafe_code, reason = "running another program's code in our address space has no safe interface")]

pub(crate) mod alone;
pub(crate) mod cpu;
pub(crate) mod cpuid;
pub(crate) mod memory;
pub(crate) mod patch;
pub(crate) mod runner;
pub(crate) mod spin;
pub(crate) mod vdso;

use std::ops::Range;
use std::os::unix::process::CommandExt;
use std::sync::OnceLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The addresses of simulated programs. A system call from above them is our own.
pub(crate) const GUESTS: Range<u64> = 0x1_0000..0x5000_0000_0000;
/// Where mappings wait while another process uses their addresses. Linux loads our own code above.
pub(crate) const PARKING: Range<u64> = GUESTS.end..0x5500_0000_0000;

/// Emulators of single programs, such as that of Docker on ARM, pass system calls on without asking us.
const NEEDS_DISPATCH: &str = "simulated programs need syscall user dispatch, which Linux has on x86-64 since 5.11. Sandboxes such as \
    gVisor lack it, and so do containers that emulate x86-64 on ARM. On ARM, use a virtual machine that emulates all of x86-64, such \
    as `colima start --arch x86_64 --cpu-type max`";

const NEEDS_TSC_TRAP: &str = "this machine cannot trap the instruction `rdtsc`, so simulated programs would read real time, and \
    their runs would not repeat. Allow `prctl(PR_SET_TSC)` in the sandbox's seccomp profile, or use a virtual machine";

/// Whether this machine can run programs.
///
/// # Errors
/// What is missing, and what to do.
pub(crate) fn check() -> Result<(), String> {
    static CHECKED: OnceLock<Result<(), String>> = OnceLock::new();
    // On a thread of its own, because the probe turns dispatch on for its thread.
    let on_a_thread = || {
        std::thread::spawn(probe).join().unwrap_or_else(|_| Err("this machine cannot be checked".to_owned()))
    };
    CHECKED.get_or_init(on_a_thread).clone()
}

fn probe() -> Result<(), String> {
    if are_guest_addresses_taken() {
        return Err("this process has its libraries at the addresses that simulated programs need. Linux does that when \
                    the stack size is unlimited: run `ulimit -s 8192` first"
            .to_owned());
    }
    runner::dispatch().map_err(|error| format!("{NEEDS_DISPATCH}. This kernel answers: {error}"))?;

    if let Some(feature) = cpu::missing_feature() {
        return Err(format!(
            "simulated programs need a processor with {feature}, which this one lacks or Linux has turned off. In a virtual \
             machine, choose a newer model of processor: `-cpu max` for QEMU, or `--cpu-type max` for colima"
        ));
    }

    if runner::can_trap_tsc() { Ok(()) } else { Err(NEEDS_TSC_TRAP.to_owned()) }
}

fn are_guest_addresses_taken() -> bool {
    [libc::getpid as *const () as u64, probe as *const () as u64].iter().any(|code| *code < PARKING.end)
}

/// Starts this process again with a limited stack, if an unlimited one has made Linux put our libraries where simulated programs
/// belong. Call it first in `main`.
#[doc(hidden)]
pub fn restart_with_limited_stack() {
    const STACK: u64 = 64 << 20;
    let limit = getrlimit(Resource::Stack);
    if !are_guest_addresses_taken() || limit.current.is_some_and(|current| current <= STACK) {
        return;
    }
    if setrlimit(Resource::Stack, Rlimit { current: Some(STACK), ..limit }).is_ok()
        && let Ok(program) = std::env::current_exe()
    {
        let mut args = std::env::args_os();
        // If this fails, `check` says what to do.
        let _ = std::process::Command::new(program).arg0(args.next().unwrap_or_default()).args(args).exec();
    }
}
