//! Runs a thread of a simulated program on this thread, until it makes a system call or faults.
//!
//! Syscall user dispatch turns each `syscall` instruction outside our own code into a signal, whose handler comes back here. Call
//! sites that are used often are [patched](super::patch) to jump here directly.
//!
//! Why this is sound: the program has a stack and a thread pointer of its own, so nothing of ours is on its stack, and all
//! registers are saved and restored both ways. A program that writes to addresses that are not its own can break us, as a
//! debugger's target could: a simulation is no sandbox.

use std::arch::{asm, naked_asm, x86_64};
use std::mem::offset_of;

use super::runner::{self, Anchor};
use super::spin::TRAP_FLAG;

// The processor's numbers for its registers.
const RAX: usize = 0;
const RCX: usize = 1;
const RDX: usize = 2;
const RSP: usize = 4;
const RSI: usize = 6;
const RDI: usize = 7;
const R11: usize = 11;
/// The registers in the order of `struct sigcontext`. The instruction pointer and the flags follow.
const SIGCONTEXT: [usize; 16] = [8, 9, 10, 11, 12, 13, 14, 15, RDI, RSI, 5, 3, RDX, RAX, RCX, RSP];
/// The flags that a program begins with, and has after a system call.
pub(super) const FLAGS: u64 = 0x202;
/// The flags that a signal handler may change: the arithmetic ones, and the direction.
pub(super) const USER_FLAGS: u64 = 0xcd5;
/// The state that `xsave` handles for us: x87, SSE, AVX, AVX-512 and APX. AMX needs a permission that no program gets.
const XSAVE_MASK: u32 = 0x8_00e7;
const XSAVE_BYTES: usize = 2816;
/// The bit of SSE in that mask. If no other state is in use, plain moves fill the same area, in a third of the time.
const SSE: u32 = 2;
/// Offsets in that area.
const MXCSR: usize = 24;
const XMM: usize = 160;
const XSTATE_BV: usize = 512;
/// The control words of a new process, which Rust relies on.
const FCW_DEFAULT: u16 = 0x37f;
const MXCSR_DEFAULT: u32 = 0x1f80;
/// Bytes of the instruction `syscall`.
const SYSCALL_BYTES: u64 = 2;

/// What `enter` and `leave` read and write.
#[derive(Clone, Default)]
#[repr(C)]
pub(super) struct Frame {
    registers: [u64; 16],
    rip: u64,
    flags: u64,
    thread_pointer: u64,
    /// Ours, while the program runs.
    host_stack: u64,
    host_thread_pointer: u64,
    vectors: u64,
    pub(super) trap: Trap,
}

/// What our signal handler saw.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub(super) struct Trap {
    /// 0 after a patched call site.
    pub(super) signal: i32,
    pub(super) code: i32,
    pub(super) address: u64,
    pub(super) error: u64,
    pub(super) number: u64,
    pub(super) rip: u64,
    pub(super) flags: u64,
    pub(super) r11: u64,
    /// The length of the instruction, if it reads the time stamp counter.
    pub(super) rdtsc_bytes: u64,
}

/// Floating point and vector registers, as `xsavec` or `xsave` writes them.
#[derive(Clone)]
#[repr(C, align(64))]
pub(crate) struct Vectors([u8; XSAVE_BYTES]);

impl Vectors {
    fn initial() -> Box<Self> {
        let mut vectors = Box::new(Self([0; XSAVE_BYTES]));
        // `xrstor` resets all else, as the header is empty.
        vectors.0[..2].copy_from_slice(&FCW_DEFAULT.to_le_bytes());
        vectors.0[MXCSR..][..4].copy_from_slice(&MXCSR_DEFAULT.to_le_bytes());
        vectors
    }
}

/// The registers of a thread while it does not run.
#[derive(Clone)]
pub(crate) struct Context {
    frame: Frame,
    vectors: Box<Vectors>,
}

/// A system call as the program made it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) number: u64,
    pub(crate) args: [u64; 6],
}

/// Why a program stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// With the address of the instruction, if that cost a signal.
    Syscall(Request, Option<u64>),
    Fault(Fault),
    /// It reads the time stamp counter: [`Context::answer_rdtsc`].
    Rdtsc,
    /// Our thread has used some more milliseconds of real CPU time. Nothing that a program sees may depend on this.
    Tick,
    /// Its registers [repeat](super::spin).
    Cycle,
}

/// An instruction that the processor could not carry out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) signal: i32,
    /// `si_code`
    pub(crate) code: i32,
    pub(crate) address: u64,
    pub(crate) instruction: u64,
    pub(crate) is_write: bool,
    /// The processor's number for the exception.
    pub(crate) trap: u64,
}

impl Context {
    pub(crate) fn new(instruction: u64, stack: u64) -> Self {
        let mut frame = Frame { rip: instruction, flags: FLAGS, ..Frame::default() };
        frame.registers[RSP] = stack;
        Self { frame, vectors: Vectors::initial() }
    }

    /// Sets the result of a system call.
    pub(crate) const fn set_result(&mut self, result: u64) {
        self.frame.registers[RAX] = result;
    }

    /// Makes the last system call again when it runs next.
    pub(crate) const fn restart(&mut self, number: u64) {
        self.frame.registers[RAX] = number;
        self.frame.rip -= SYSCALL_BYTES;
    }

    pub(crate) const fn answer_rdtsc(&mut self, ticks: u64) {
        const RDTSCP_BYTES: u64 = 3;
        let Frame { registers, rip, trap, .. } = &mut self.frame;
        (registers[RAX], registers[RDX]) = (ticks & 0xffff_ffff, ticks >> 32);
        if trap.rdtsc_bytes == RDTSCP_BYTES {
            registers[RCX] = 0;
        }
        *rip += trap.rdtsc_bytes;
    }

    pub(crate) const fn thread_pointer(&self) -> u64 {
        self.frame.thread_pointer
    }

    pub(crate) const fn set_thread_pointer(&mut self, address: u64) {
        self.frame.thread_pointer = address;
    }

    pub(crate) const fn instruction(&self) -> u64 {
        self.frame.rip
    }

    pub(crate) const fn stack(&self) -> u64 {
        self.frame.registers[RSP]
    }

    pub(crate) const fn set_stack(&mut self, address: u64) {
        self.frame.registers[RSP] = address;
    }

    /// Calls a signal handler when it runs next. Returns the vector registers of what it interrupts.
    pub(crate) fn enter_handler(&mut self, handler: u64, args: [u64; 3], stack: u64) -> Box<Vectors> {
        (self.frame.rip, self.frame.flags) = (handler, FLAGS);
        let registers = &mut self.frame.registers;
        registers[RSP] = stack;
        (registers[RDI], registers[RSI], registers[RDX], registers[RAX]) = (args[0], args[1], args[2], 0);
        std::mem::replace(&mut self.vectors, Vectors::initial())
    }

    /// The first fields of `struct sigcontext`.
    pub(crate) fn sigcontext(&self) -> [u64; 18] {
        let mut saved = [0; 18];
        saved.iter_mut().zip(SIGCONTEXT).for_each(|(saved, ix)| *saved = self.frame.registers[ix]);
        (saved[16], saved[17]) = (self.frame.rip, self.frame.flags);
        saved
    }

    /// Returns from a signal handler, which may have changed the saved registers.
    pub(crate) fn leave_handler(&mut self, saved: [u64; 18], vectors: Option<Box<Vectors>>) {
        saved.iter().zip(SIGCONTEXT).for_each(|(saved, ix)| self.frame.registers[ix] = *saved);
        // The jump to a non-canonical address would fault in our own code.
        self.frame.rip = if saved[16] < super::GUESTS.end { saved[16] } else { 0 };
        self.frame.flags = FLAGS | saved[17] & USER_FLAGS;
        self.vectors = vectors.unwrap_or_else(Vectors::initial);
    }

    /// All its registers, to compare them.
    pub(crate) fn state(&self) -> ([u64; 18], Vec<u8>) {
        (self.sigcontext(), self.vectors.0.to_vec())
    }

    /// Runs it on this thread, for which a [`runner::Runner`] exists. It begins with so many single `steps`.
    #[inline]
    pub(crate) fn run(&mut self, steps: u32) -> Stop {
        if steps > 0 {
            runner::probe(steps);
            self.frame.flags |= TRAP_FLAG;
        } else if runner::take_tick() {
            return Stop::Tick;
        }
        runner::hide_processor();
        self.frame.vectors = (&raw mut *self.vectors) as u64;
        self.frame.trap.signal = 0;
        // SAFETY: the frame is complete, the runner has set up the way back, and the vectors have the size and alignment that
        // `xrstor` needs.
        unsafe {
            // Not `call`: the program would return to where the processor does not expect it, at every level of its stack.
            asm!(
                "lea rax, [rip + 2f]",
                "push rax",
                "jmp {enter}",
                "2:",
                enter = sym enter,
                in("rdi") &raw mut self.frame,
                clobber_abi("sysv64"),
            );
        }
        if steps > 0 {
            runner::probe(0);
        }
        let Frame { registers, rip, flags, trap, .. } = &mut self.frame;
        if trap.signal == 0 || trap.signal == libc::SIGSYS && trap.number == runner::ARCH_X86_64 {
            let args = [RDI, RSI, RDX, 10, 8, 9].map(|register| registers[register]);
            let site = (trap.signal != 0).then(|| trap.rip - SYSCALL_BYTES);
            (*rip, *flags, registers[R11]) = (registers[RCX], FLAGS, FLAGS);
            return Stop::Syscall(Request { number: registers[RAX], args }, site);
        }
        (*rip, *flags, registers[R11]) = (trap.rip, FLAGS | trap.flags & USER_FLAGS, trap.r11);
        match trap.signal {
            runner::TICK_SIGNAL => Stop::Tick,
            libc::SIGTRAP if trap.code == libc::TRAP_TRACE => Stop::Cycle,
            _ if trap.rdtsc_bytes > 0 => Stop::Rdtsc,
            signal => Stop::Fault(Fault {
                signal,
                code: trap.code,
                address: trap.address,
                instruction: trap.rip,
                is_write: trap.error & 2 != 0,
                trap: trap.number,
            }),
        }
    }
}

/// A feature that `enter` and `leave` need, and that the processor lacks or Linux has not enabled.
pub(super) fn missing_feature() -> Option<&'static str> {
    const FSGSBASE: u64 = 2;
    const OSXSAVE: u32 = 1 << 27;

    // SAFETY: it only reads.
    let has_fsgsbase = unsafe { libc::getauxval(libc::AT_HWCAP2) } & FSGSBASE != 0;
    let has_xsave = x86_64::__cpuid(1).ecx & OSXSAVE != 0;
    match (has_fsgsbase, has_xsave) {
        (true, true) => None,
        (true, false) => Some("XSAVE"),
        (false, true) => Some("FSGSBASE"),
        (false, false) => Some("FSGSBASE and XSAVE"),
    }
}

/// Whether `enter` and `leave` can skip the registers that are not in use. QEMU and processors before 2015 cannot.
pub(super) fn has_xsavec() -> bool {
    const XSAVEC_AND_XINUSE: u32 = 6;
    x86_64::__cpuid_count(0xd, 1).eax & XSAVEC_AND_XINUSE == XSAVEC_AND_XINUSE
}

/// Puts the program's registers in place and jumps to it.
#[unsafe(naked)]
unsafe extern "sysv64" fn enter(frame: *mut Frame) {
    naked_asm!(
        "push rbx",
        "push rbp",
        "push r12",
        "push r13",
        "push r14",
        "push r15",
        "push {mxcsr_default}",
        "mov word ptr [rsp + 4], {fcw_default}",
        "mov [rdi + {host_stack}], rsp",
        "rdfsbase rax",
        "mov [rdi + {host_thread_pointer}], rax",
        "mov gs:[{frame}], rdi",
        "mov rax, [rdi + {rip}]",
        "mov gs:[{next}], rax",
        "mov rsi, [rdi + {vectors}]",
        "cmp byte ptr gs:[{has_xsavec}], 0",
        "je 2f",
        "mov ecx, 1",
        "xgetbv",
        "and eax, {mask} & ~{sse}",
        "or eax, [rsi + {xstate_bv}]",
        "cmp eax, {sse}",
        "jne 2f",
        ".irp n, 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15",
        "movaps xmm\\n, [rsi + {xmm} + 16 * \\n]",
        ".endr",
        "ldmxcsr [rsi + {mxcsr}]",
        "jmp 3f",
        "2:",
        "mov eax, {mask}",
        "xor edx, edx",
        "xrstor64 [rsi]",
        "3:",
        "mov rax, [rdi + {thread_pointer}]",
        "wrfsbase rax",
        // `popfq` is slow, and adding 1 to 0 leaves the usual flags too.
        "xor eax, eax",
        "cmp qword ptr [rdi + {flags}], {usual_flags}",
        "je 4f",
        "push qword ptr [rdi + {flags}]",
        "popfq",
        "jmp 5f",
        "4:",
        "add eax, 1",
        "5:",
        "mov r11, rdi",
        "mov rax, [r11]",
        "mov rcx, [r11 + 8]",
        "mov rdx, [r11 + 16]",
        "mov rbx, [r11 + 24]",
        "mov rsp, [r11 + 32]",
        "mov rbp, [r11 + 40]",
        "mov rsi, [r11 + 48]",
        "mov rdi, [r11 + 56]",
        "mov r8, [r11 + 64]",
        "mov r9, [r11 + 72]",
        "mov r10, [r11 + 80]",
        "mov r12, [r11 + 96]",
        "mov r13, [r11 + 104]",
        "mov r14, [r11 + 112]",
        "mov r15, [r11 + 120]",
        "mov r11, [r11 + 88]",
        "jmp qword ptr gs:[{next}]",
        host_stack = const offset_of!(Frame, host_stack),
        host_thread_pointer = const offset_of!(Frame, host_thread_pointer),
        thread_pointer = const offset_of!(Frame, thread_pointer),
        vectors = const offset_of!(Frame, vectors),
        rip = const offset_of!(Frame, rip),
        flags = const offset_of!(Frame, flags),
        usual_flags = const FLAGS,
        mxcsr_default = const MXCSR_DEFAULT,
        fcw_default = const FCW_DEFAULT,
        frame = const offset_of!(Anchor, frame),
        next = const offset_of!(Anchor, next),
        has_xsavec = const offset_of!(Anchor, has_xsavec),
        mask = const XSAVE_MASK,
        sse = const SSE,
        mxcsr = const MXCSR,
        xmm = const XMM,
        xstate_bv = const XSTATE_BV,
    )
}

/// Saves the program's registers, except R11, and returns from `enter`.
#[unsafe(naked)]
pub(super) unsafe extern "sysv64" fn leave() {
    naked_asm!(
        "mov r11, gs:[{frame}]",
        "mov qword ptr gs:[{frame}], 0",
        "mov [r11], rax",
        "mov [r11 + 8], rcx",
        "mov [r11 + 16], rdx",
        "mov [r11 + 24], rbx",
        "mov [r11 + 32], rsp",
        "mov [r11 + 40], rbp",
        "mov [r11 + 48], rsi",
        "mov [r11 + 56], rdi",
        "mov [r11 + 64], r8",
        "mov [r11 + 72], r9",
        "mov [r11 + 80], r10",
        "mov [r11 + 96], r12",
        "mov [r11 + 104], r13",
        "mov [r11 + 112], r14",
        "mov [r11 + 120], r15",
        "mov rdi, [r11 + {vectors}]",
        "mov rsp, [r11 + {host_stack}]",
        "cmp byte ptr gs:[{has_xsavec}], 0",
        "je 4f",
        "mov ecx, 1",
        "xgetbv",
        "test eax, {mask} & ~{sse}",
        "jnz 2f",
        ".irp n, 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15",
        "movaps [rdi + {xmm} + 16 * \\n], xmm\\n",
        ".endr",
        "stmxcsr [rdi + {mxcsr}]",
        "mov qword ptr [rdi + {xstate_bv}], {sse}",
        "jmp 3f",
        "4:",
        "mov eax, {mask}",
        "xor edx, edx",
        "xsave64 [rdi]",
        "jmp 5f",
        "2:",
        "mov eax, {mask}",
        "xor edx, edx",
        "xsavec64 [rdi]",
        "5:",
        "fldcw [rsp + 4]",
        "3:",
        "rdfsbase rax",
        "mov [r11 + {thread_pointer}], rax",
        "mov rax, [r11 + {host_thread_pointer}]",
        "wrfsbase rax",
        "ldmxcsr [rsp]",
        "cld",
        "add rsp, 8",
        "pop r15",
        "pop r14",
        "pop r13",
        "pop r12",
        "pop rbp",
        "pop rbx",
        "pop rax",
        "jmp rax",
        host_stack = const offset_of!(Frame, host_stack),
        host_thread_pointer = const offset_of!(Frame, host_thread_pointer),
        thread_pointer = const offset_of!(Frame, thread_pointer),
        vectors = const offset_of!(Frame, vectors),
        frame = const offset_of!(Anchor, frame),
        has_xsavec = const offset_of!(Anchor, has_xsavec),
        mask = const XSAVE_MASK,
        sse = const SSE,
        mxcsr = const MXCSR,
        xmm = const XMM,
        xstate_bv = const XSTATE_BV,
    )
}
