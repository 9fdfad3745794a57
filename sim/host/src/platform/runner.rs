//! Prepares one of our threads to run programs: signal handlers, dispatch of system calls, and a timer on its CPU time.
//!
//! The signal handler may run with a program's thread pointer, so it uses no thread-local. It finds its state in the [`Anchor`], by
//! the GS register, which nothing else uses on Linux.

use std::arch::asm;
use std::marker::PhantomData;
use std::time::Duration;

use super::cpu::{self, Frame, Trap};
use super::spin::{Next, Probe, Registers, TRAP_FLAG};
use super::{GUESTS, cpuid};

/// How much real CPU time passes between two [ticks](cpu::Stop::Tick).
pub(crate) const TICK: Duration = Duration::from_millis(4);
pub(super) const TICK_SIGNAL: i32 = libc::SIGVTALRM;
/// `AUDIT_ARCH_X86_64`: `int 0x80` is dispatched too, and has other numbers.
pub(super) const ARCH_X86_64: u64 = 0xc000_003e;
const SIGNALS: [i32; 7] =
    [TICK_SIGNAL, libc::SIGSYS, libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE, libc::SIGTRAP];
const CPUID: [u8; 2] = [0x0f, 0xa2];
const HANDLER_STACK_BYTES: usize = 1 << 16;

/// Seconds and nanoseconds of the clocks 0 to 7. Negative seconds send the program to the kernel.
pub(crate) type Clocks = [[i64; 2]; 8];

#[repr(C)]
pub(super) struct Anchor {
    /// Null unless a program runs.
    pub(super) frame: *mut Frame,
    /// Where the program goes on: no register is free to say so.
    pub(super) next: u64,
    /// Where patched call sites jump to. So they hold no address of ours, which differs from process to process.
    pub(super) leave: u64,
    /// The nanoseconds that the vDSO adds to `clocks`, and up to which it may raise them without a system call.
    pub(super) lead: u64,
    pub(super) lead_limit: u64,
    pub(super) clocks: Clocks,
    has_tick: bool,
    probe: Probe,
    /// Whether `rdtsc` shows the real counter: our own code has needed it since programs last ran.
    is_tsc_real: bool,
    /// The same for `cpuid`.
    is_cpuid_real: bool,
    /// Whether the processor tells which registers are in use, and can save only those.
    pub(super) has_xsavec: bool,
}

/// Exists while this thread runs programs.
pub(crate) struct Runner {
    timer: libc::timer_t,
    _on_this_thread: PhantomData<*mut ()>,
}

thread_local!(static ANCHOR: *mut Anchor = prepare_thread());

impl Runner {
    pub(crate) fn new() -> Self {
        ANCHOR.with(|_| ());
        // The child of a `fork` has the anchor, but neither this nor the timer.
        dispatch().expect("`check` has tried it");
        let every = libc::timespec { tv_sec: 0, tv_nsec: TICK.subsec_nanos().into() };
        let mut timer = std::ptr::null_mut();
        // SAFETY: all pointers are to locals, and zeros are a valid `sigevent`.
        unsafe {
            let mut event: libc::sigevent = std::mem::zeroed();
            (event.sigev_notify, event.sigev_signo) = (libc::SIGEV_THREAD_ID, TICK_SIGNAL);
            event.sigev_notify_thread_id = libc::gettid();
            let made = libc::timer_create(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut event, &raw mut timer);
            assert_eq!(made, 0, "no timer can watch the programs: {}", std::io::Error::last_os_error());
            let times = libc::itimerspec { it_interval: every, it_value: every };
            libc::timer_settime(timer, 0, &raw const times, std::ptr::null_mut());
        }
        Self { timer, _on_this_thread: PhantomData }
    }
}

impl Drop for Runner {
    fn drop(&mut self) {
        // SAFETY: the timer is ours. Threads and processes that we start inherit the traps, and need the real processor.
        unsafe {
            libc::timer_delete(self.timer);
            set_tsc_real(anchor(), true);
            set_cpuid_real(anchor(), true);
        }
    }
}

fn anchor() -> *mut Anchor {
    ANCHOR.with(|anchor| *anchor)
}

/// Sets the clocks that programs read without a system call.
pub(crate) fn show_clocks(clocks: &Clocks) {
    // SAFETY: the anchor lives for ever, and no program runs.
    unsafe { (*anchor()).clocks = *clocks };
}

/// Sets how far the clocks are ahead of that, and how far the next thread may move them by reading.
pub(crate) fn allow_readings(lead: u64, limit: u64) {
    let anchor = anchor();
    // SAFETY: as in `show_clocks`.
    unsafe {
        (*anchor).lead = lead;
        (*anchor).lead_limit = limit;
    }
}

/// How far they are ahead now.
pub(crate) fn lead() -> u64 {
    // SAFETY: as in `show_clocks`.
    unsafe { (*anchor()).lead }
}

/// Traps `rdtsc` and `cpuid` again, if our own code has needed them.
#[inline]
pub(super) fn hide_processor() {
    let anchor = anchor();
    // SAFETY: as in `show_clocks`. The signal handler sets the flags, hence volatile.
    unsafe {
        if (&raw const (*anchor).is_tsc_real).read_volatile() {
            set_tsc_real(anchor, false);
        }
        if (&raw const (*anchor).is_cpuid_real).read_volatile() {
            set_cpuid_real(anchor, false);
        }
    }
}

/// [`can_trap_tsc`] has shown that the call works.
///
/// # Safety
/// The anchor is valid.
unsafe fn set_tsc_real(anchor: *mut Anchor, is_real: bool) {
    // SAFETY: the call touches no memory.
    unsafe {
        (*anchor).is_tsc_real = is_real;
        libc::prctl(libc::PR_SET_TSC, if is_real { libc::PR_TSC_ENABLE } else { libc::PR_TSC_SIGSEGV });
    }
}

/// Where the processor cannot trap `cpuid`, the call fails, and programs see the real one.
///
/// # Safety
/// The anchor is valid.
unsafe fn set_cpuid_real(anchor: *mut Anchor, is_real: bool) {
    const ARCH_SET_CPUID: u64 = 0x1012;
    // SAFETY: the call touches no memory.
    unsafe {
        (*anchor).is_cpuid_real = is_real;
        libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, u64::from(is_real));
    }
}

/// Has the next thread take so many single steps at most, in search of a cycle.
pub(super) fn probe(steps: u32) {
    // SAFETY: as in `show_clocks`.
    unsafe { (*anchor()).probe = Probe::of(steps) };
}

/// The real CPU time of this thread.
pub(crate) fn cpu_time() -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: it writes to a local.
    unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut time) };
    Duration::new(time.tv_sec.cast_unsigned(), time.tv_nsec as u32)
}

/// Whether a tick came while our own code ran.
pub(super) fn take_tick() -> bool {
    // SAFETY: the anchor lives for ever. The signal handler sets the flag, hence volatile.
    unsafe {
        let flag = &raw mut (*anchor()).has_tick;
        flag.read_volatile() && {
            flag.write_volatile(false);
            true
        }
    }
}

/// Has Linux send us this thread's system calls from the addresses of programs.
pub(super) fn dispatch() -> std::io::Result<()> {
    const SYSCALL_USER_DISPATCH: i32 = 59;
    const ON: u64 = 1;
    let (ours, length) = (GUESTS.end, 0x7fff_ffff_f000 - GUESTS.end);
    // SAFETY: no selector is given, so nothing is read or written later on.
    let result = unsafe { libc::prctl(SYSCALL_USER_DISPATCH, ON, ours, length, 0_u64) };
    if result == 0 { Ok(()) } else { Err(std::io::Error::last_os_error()) }
}

/// Whether `rdtsc` can be made to trap on this thread. A sandbox may refuse that, and an emulator may accept it without effect.
pub(super) fn can_trap_tsc() -> bool {
    let anchor = anchor();

    // SAFETY: as in `hide_processor`. When our own code traps, the signal handler sets the flag and repeats the instruction.
    unsafe {
        set_tsc_real(anchor, false);
        asm!("rdtsc", out("eax") _, out("edx") _);
        let has_trapped = (&raw const (*anchor).is_tsc_real).read_volatile();

        set_tsc_real(anchor, true);
        has_trapped
    }
}

fn prepare_thread() -> *mut Anchor {
    cpuid::available();

    let anchor: *mut Anchor = Box::leak(Box::new(Anchor {
        frame: std::ptr::null_mut(),
        next: 0,
        leave: cpu::leave as *const () as u64,
        lead: 0,
        lead_limit: 0,
        clocks: Clocks::default(),
        has_tick: false,
        probe: Probe::default(),
        is_tsc_real: true,
        is_cpuid_real: true,
        has_xsavec: cpu::has_xsavec(),
    }));
    let stack = Box::leak(vec![0_u8; HANDLER_STACK_BYTES].into_boxed_slice());
    let stack = libc::stack_t { ss_sp: stack.as_mut_ptr().cast(), ss_flags: 0, ss_size: stack.len() };
    // SAFETY: anchor and stack live for ever; the handler follows the contract of `SA_SIGINFO`.
    unsafe {
        asm!("wrgsbase {}", in(reg) anchor);
        libc::sigaltstack(&raw const stack, std::ptr::null_mut());
        let mut all: libc::sigset_t = std::mem::zeroed();
        for signal in SIGNALS {
            let mut action: libc::sigaction = std::mem::zeroed();
            action.sa_sigaction = on_signal as *const () as usize;
            action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK | libc::SA_NODEFER | libc::SA_RESTART;
            libc::sigaction(signal, &raw const action, std::ptr::null_mut());
            libc::sigaddset(&raw mut all, signal);
        }
        // Whoever started us may have blocked them.
        libc::pthread_sigmask(libc::SIG_UNBLOCK, &raw const all, std::ptr::null_mut());
    }
    anchor
}

extern "C" fn on_signal(signal: i32, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    // SAFETY: Linux gives valid pointers. GS is 0 or an anchor, whose frame is null or that of the program that runs.
    unsafe {
        let registers = &mut (*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs;
        let register = |name: i32| registers[name as usize].cast_unsigned();
        let (rip, code) = (register(libc::REG_RIP), (*info).si_code);
        let anchor: *mut Anchor;
        asm!("rdgsbase {}", out(reg) anchor);
        // Only after a general protection fault is the instruction known to be readable.
        let is_forbidden = signal == libc::SIGSEGV && code == libc::SI_KERNEL;
        let rdtsc_bytes = if is_forbidden { rdtsc_bytes(rip as *const u8) } else { 0 };
        let is_our_code = rip >= GUESTS.end;
        let (flags, is_step) = (register(libc::REG_EFL), signal == libc::SIGTRAP && code == libc::TRAP_TRACE);
        if is_forbidden && !anchor.is_null() && is_cpuid(rip as *const u8) {
            return if is_our_code { set_cpuid_real(anchor, true) } else { emulate_cpuid(registers) };
        }
        if is_step && !anchor.is_null() {
            let probe = &mut (*anchor).probe;
            let next = if !probe.is_on() || rip == (*anchor).leave {
                Next::Run
            } else if is_our_code {
                // On the way into the program.
                Next::Step
            } else {
                let mut now: Registers = std::array::from_fn(|ix| registers[ix].cast_unsigned());
                now[libc::REG_EFL as usize] &= cpu::USER_FLAGS;
                probe.step(&now)
            };
            if next == Next::Run {
                registers[libc::REG_EFL as usize] = (flags & !TRAP_FLAG).cast_signed();
            }
            if next != Next::Stop {
                return;
            }
        } else if signal == TICK_SIGNAL && flags & TRAP_FLAG != 0 {
            return;
        }
        let register = |name: i32| registers[name as usize].cast_unsigned();
        if is_our_code && (signal == TICK_SIGNAL || rdtsc_bytes > 0) && !anchor.is_null() {
            if signal == TICK_SIGNAL {
                (*anchor).has_tick = true;
            } else {
                set_tsc_real(anchor, true);
            }
            return;
        }
        if anchor.is_null() || (*anchor).frame.is_null() {
            // Our own fault: back to the instruction, which then ends this process.
            libc::signal(signal, libc::SIG_DFL);
            return;
        }
        let mut trap = Trap {
            signal,
            code,
            address: (*info).si_addr() as u64,
            error: register(libc::REG_ERR),
            number: register(libc::REG_TRAPNO),
            rip,
            flags,
            r11: register(libc::REG_R11),
            rdtsc_bytes,
        };
        if signal == libc::SIGSYS {
            const SI_ARCH: usize = 7;
            trap.number = info.cast::<u32>().add(SI_ARCH).read().into();
            registers[libc::REG_RCX as usize] = rip.cast_signed();
        }
        (*(*anchor).frame).trap = trap;
        registers[libc::REG_EFL as usize] = cpu::FLAGS.cast_signed();
        registers[libc::REG_RIP as usize] = (*anchor).leave.cast_signed();
    }
}

/// # Safety
/// The processor has read the instruction.
unsafe fn is_cpuid(instruction: *const u8) -> bool {
    // SAFETY: the first byte says that there is a second.
    unsafe { *instruction == CPUID[0] && *instruction.add(1) == CPUID[1] }
}

fn emulate_cpuid(registers: &mut [libc::greg_t]) {
    let leaf = registers[libc::REG_RAX as usize] as u32;
    let subleaf = registers[libc::REG_RCX as usize] as u32;

    let outputs = [libc::REG_RAX, libc::REG_RBX, libc::REG_RCX, libc::REG_RDX];
    for (register, value) in outputs.into_iter().zip(cpuid::answer(leaf, subleaf)) {
        registers[register as usize] = value.into();
    }
    registers[libc::REG_RIP as usize] += CPUID.len() as i64;
}

/// The length of `rdtsc` or `rdtscp`; 0 for another instruction.
///
/// # Safety
/// The processor has read the instruction.
unsafe fn rdtsc_bytes(instruction: *const u8) -> u64 {
    // SAFETY: each byte is read only if the one before says that the instruction goes on.
    unsafe {
        if *instruction != 0x0f {
            return 0;
        }
        match *instruction.add(1) {
            0x31 => 2,
            0x01 if *instruction.add(2) == 0xf9 => 3,
            _ => 0,
        }
    }
}
