//! Signals: sending them, choosing a thread, and the frames of their handlers.

use rustix::io::Errno;
use zerocopy::{FromBytes, Immutable, IntoBytes};

use super::crashes::Handler;
use super::process::{Death, Life, State};
use super::{Channel, Kernel};
use crate::abi::{ANY, Addr, IN, Pid, SigAction, SigInfo, SigStack, Tid, UContext, when};
use crate::mm::Resolved;
use crate::platform::cpu::Fault;

pub(crate) const SIGNALS: i32 = 64;
const FIRST_REAL_TIME: i32 = 32;
/// `RLIMIT_SIGPENDING`
pub(crate) const QUEUED_MAX: usize = 32_768;
pub(crate) const UNBLOCKABLE: u64 = bit(libc::SIGKILL) | bit(libc::SIGSTOP);
const STOPPING: u64 = bit(libc::SIGSTOP) | bit(libc::SIGTSTP) | bit(libc::SIGTTIN) | bit(libc::SIGTTOU);
const HARMLESS: u64 = bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);
const SYNCHRONOUS: u64 =
    bit(libc::SIGSEGV) | bit(libc::SIGBUS) | bit(libc::SIGILL) | bit(libc::SIGTRAP) | bit(libc::SIGFPE);
pub(crate) const SS_AUTODISARM: i32 = 1 << 31;
/// Bytes below the stack pointer that the running function may use.
const RED_ZONE: u64 = 128;
/// Handlers that leave by `longjmp` never return, so only the vector registers of the latest are kept.
const INTERRUPTED_MAX: usize = 64;

pub(crate) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// What a signal does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Disposition {
    Ignore,
    Stop,
    Terminate,
    Handle,
}

#[derive(Clone)]
pub(crate) struct Actions([SigAction; SIGNALS as usize]);

impl Actions {
    pub(super) fn new() -> Self {
        Self([SigAction::default(); SIGNALS as usize])
    }

    pub(crate) const fn get(&self, signal: i32) -> SigAction {
        self.0[signal as usize - 1]
    }

    pub(crate) const fn set(&mut self, signal: i32, action: SigAction) {
        self.0[signal as usize - 1] = action;
    }

    /// Only what is ignored outlives `execve`.
    pub(super) fn reset_handlers(&mut self) {
        for action in &mut self.0 {
            *action = SigAction { handler: when(action.is_ignore(), action.handler), ..SigAction::default() };
        }
    }

    fn disposition(&self, signal: i32) -> Disposition {
        match self.get(signal) {
            action if action.is_ignore() => Disposition::Ignore,
            action if action.handler != libc::SIG_DFL as u64 => Disposition::Handle,
            _ if bit(signal) & HARMLESS != 0 => Disposition::Ignore,
            _ if bit(signal) & STOPPING != 0 => Disposition::Stop,
            _ => Disposition::Terminate,
        }
    }

    pub(crate) fn ignores(&self, signal: i32) -> bool {
        self.disposition(signal) == Disposition::Ignore
    }

    /// The signals that are set to be ignored, and those with a handler.
    pub(super) fn sets(&self) -> (u64, u64) {
        let set =
            |wanted: &dyn Fn(i32) -> bool| (1..=SIGNALS).filter(|signal| wanted(*signal)).map(bit).sum();
        (
            set(&|signal| self.get(signal).is_ignore()),
            set(&|signal| self.disposition(signal) == Disposition::Handle),
        )
    }
}

impl SigAction {
    pub(crate) const fn has(&self, flag: i32) -> bool {
        self.flags & flag.cast_unsigned() as u64 != 0
    }

    pub(crate) const fn is_ignore(&self) -> bool {
        self.handler == libc::SIG_IGN as u64
    }
}

impl SigStack {
    pub(crate) const fn contains(&self, address: Addr) -> bool {
        address > self.base && address - self.base <= self.size
    }

    /// As `sigaltstack` reports it to a thread with this stack pointer.
    pub(crate) fn seen_from(self, stack_pointer: Addr) -> Self {
        let state = if self.size == 0 {
            libc::SS_DISABLE
        } else {
            when(self.contains(stack_pointer), libc::SS_ONSTACK)
        };
        Self { flags: state | self.flags & SS_AUTODISARM, ..self }
    }
}

/// Signals that have come and are not delivered.
#[derive(Default)]
pub(crate) struct Pending {
    pub(crate) set: u64,
    queue: Vec<SigInfo>,
}

impl Pending {
    fn add(&mut self, info: SigInfo) {
        if self.set & bit(info.signal) == 0 || info.signal >= FIRST_REAL_TIME && self.queue.len() < QUEUED_MAX
        {
            self.queue.push(info);
        }
        self.set |= bit(info.signal);
    }

    /// Whether the same timer's signal is there.
    pub(super) fn has_like(&self, info: &SigInfo) -> bool {
        self.queue.iter().any(|known| {
            (known.signal, known.code, known.fields[0]) == (info.signal, info.code, info.fields[0])
        })
    }

    pub(crate) fn is_full(&self) -> bool {
        self.queue.len() >= QUEUED_MAX
    }

    /// The signal of a set that comes next: faults first, then the lowest.
    fn next(&self, set: u64) -> Option<i32> {
        let first = [self.set & set & SYNCHRONOUS, self.set & set].into_iter().find(|set| *set != 0)?;
        Some(first.trailing_zeros().cast_signed() + 1)
    }

    fn take(&mut self, set: u64) -> Option<SigInfo> {
        let signal = self.next(set)?;
        let info = self.queue.remove(self.queue.iter().position(|info| info.signal == signal)?);
        self.set &= !when(self.queue.iter().all(|info| info.signal != signal), bit(signal));
        Some(info)
    }

    fn discard(&mut self, set: u64) {
        self.set &= !set;
        self.queue.retain(|info| bit(info.signal) & set == 0);
    }
}

/// What a handler finds on its stack.
#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Frame {
    restorer: u64,
    context: UContext,
    info: SigInfo,
    /// Room for `fpstate`. The real registers stay with us: a damaged copy would fault in our own code.
    fpstate: [u64; 65],
}

impl Kernel {
    /// Sends a signal to the current thread.
    pub(crate) fn raise(&mut self, info: SigInfo) {
        self.signal_thread(self.current.tid, info);
    }

    pub(crate) fn signal_thread(&mut self, tid: Tid, info: SigInfo) {
        if let Some(pid) = self.threads.get(&tid).map(|thread| thread.pid) {
            self.send_signal(pid, Some(tid), info);
        }
    }

    pub(crate) fn signal_process(&mut self, pid: Pid, info: SigInfo) {
        self.send_signal(pid, None, info);
    }

    /// The first process of a container gets only the signals that it handles. Those of a crash stay fatal, so that they name it.
    /// As on Linux, it cannot ignore a `SIGKILL` or `SIGSTOP` from outside the container, whose sender has the process id 0.
    fn disposition(&self, pid: Pid, info: &SigInfo) -> Disposition {
        let disposition = self.processes[&pid].actions.disposition(info.signal);

        let is_from_outside = info.code == libc::SI_USER && info.fields[0] as Pid == 0;
        let is_forced = is_from_outside && bit(info.signal) & UNBLOCKABLE != 0;
        let is_crash = bit(info.signal) & super::crashes::CRASH_SIGNALS != 0;
        let is_immune = pid == super::process::INIT && !is_forced && !is_crash;

        if is_immune && disposition != Disposition::Handle { Disposition::Ignore } else { disposition }
    }

    fn send_signal(&mut self, pid: Pid, to: Option<Tid>, info: SigInfo) {
        let signal = info.signal;
        if self.processes.get(&pid).is_none_or(|process| process.is_zombie() || process.killed.is_some()) {
            return;
        }
        self.note_sender(pid, &info);
        if signal == libc::SIGCONT {
            self.discard_signals(pid, STOPPING);
            self.resume(pid);
        } else if bit(signal) & STOPPING != 0 {
            self.discard_signals(pid, bit(libc::SIGCONT));
        }
        let process = &self.processes[&pid];
        let is_open = |tid: &Tid| to.is_none_or(|to| to == *tid) && self.threads[tid].mask & bit(signal) == 0;
        // Linux asks the main thread whether an ignored signal is blocked, and so has to be kept.
        let is_kept = to.or(process.threads.first().copied()).is_some_and(|tid| !is_open(&tid));
        let is_taken_now =
            process.threads.iter().any(is_open) && (process.life != Life::Stopped || signal == libc::SIGKILL);
        match self.disposition(pid, &info) {
            Disposition::Ignore if !is_kept => return,
            Disposition::Terminate if is_taken_now => return self.kill(pid, Death::Signal(signal, None)),
            Disposition::Ignore | Disposition::Terminate | Disposition::Stop | Disposition::Handle => {}
        }
        match to.and_then(|tid| self.threads.get_mut(&tid).map(|thread| (tid, thread))) {
            Some((tid, thread)) => {
                thread.pending.add(info);
                if thread.mask & bit(signal) == 0
                    && matches!(thread.state, State::Waiting { is_interruptible: true, .. })
                {
                    self.make_ready(tid);
                }
            }
            None => {
                self.processes.get_mut(&pid).into_iter().for_each(|process| process.pending.add(info));
                self.hand_signals_on(pid);
            }
        }
        self.notify(Channel::Signals(pid), IN);
    }

    /// Wakes a thread for the signals of a process, unless one that takes them is about to run.
    pub(super) fn hand_signals_on(&mut self, pid: Pid) {
        let Some(process) = self.processes.get(&pid).filter(|process| process.pending.set != 0) else {
            return;
        };
        let taker = process.threads.iter().find(|tid| {
            let thread = &self.threads[tid];
            process.pending.set & !thread.mask != 0
                && !matches!(thread.state, State::Waiting { is_interruptible: false, .. })
        });
        if let Some(tid) =
            taker.copied().filter(|tid| matches!(self.threads[tid].state, State::Waiting { .. }))
        {
            self.make_ready(tid);
        }
    }

    /// Ends a process as soon as one of its threads runs.
    pub(crate) fn kill(&mut self, pid: Pid, death: Death) {
        crate::observe::note_interruption(self, pid);
        let Some(process) = self.processes.get_mut(&pid) else { return };
        if process.killed.is_none() && pid == self.current.pid {
            crate::observe::recording::record(|recording| recording.killer = self.current.tid);
        }
        process.killed.get_or_insert(death);
        for tid in process.threads.clone() {
            if !matches!(self.threads[&tid].state, State::Running | State::Ready) {
                self.make_ready(tid);
            }
        }
    }

    pub(crate) fn discard_signals(&mut self, pid: Pid, set: u64) {
        let Some(process) = self.processes.get_mut(&pid) else { return };
        process.pending.discard(set);
        for tid in &process.threads {
            self.threads.get_mut(tid).into_iter().for_each(|thread| thread.pending.discard(set));
        }
    }

    fn resume(&mut self, pid: Pid) {
        const CONTINUED: i32 = 0xffff;
        let Some(process) = self.processes.get_mut(&pid).filter(|process| process.life == Life::Stopped)
        else {
            return;
        };
        (process.life, process.report) = (Life::Running, Some(CONTINUED));
        for tid in process.threads.clone() {
            if matches!(self.threads[&tid].state, State::Stopped) {
                self.make_ready(tid);
            }
        }
        self.tell_parent(pid);
    }

    /// Tells a parent that its child has something to report.
    pub(super) fn tell_parent(&mut self, pid: Pid) {
        let child = &self.processes[&pid];
        let (parent, mut info) = (child.parent, self.child_info(pid));
        info.signal = if child.is_zombie() { child.exit_signal } else { libc::SIGCHLD };
        let is_unwanted = !child.is_zombie()
            && self
                .processes
                .get(&parent)
                .is_some_and(|parent| parent.actions.get(libc::SIGCHLD).has(libc::SA_NOCLDSTOP));
        if info.signal != 0 && !is_unwanted {
            self.signal_process(parent, info);
        }
        self.notify(Channel::Children(parent), ANY);
    }

    /// The report of a child, as `SIGCHLD` and `waitid` give it.
    pub(crate) fn child_info(&self, pid: Pid) -> SigInfo {
        let child = &self.processes[&pid];
        let status = child.report.unwrap_or(0);
        let (code, value) = match (status & 0xff, status >> 8) {
            (0, code) => (libc::CLD_EXITED, code),
            (0x7f, signal) => (libc::CLD_STOPPED, signal),
            (0xff, _) => (libc::CLD_CONTINUED, libc::SIGCONT),
            (signal, _) => (libc::CLD_KILLED, signal),
        };
        SigInfo::of_process(
            libc::SIGCHLD,
            code,
            pid,
            child.credentials.user.real,
            value.cast_unsigned().into(),
        )
    }

    /// What has come for the current thread or its process.
    pub(crate) fn pending_signals(&self) -> u64 {
        self.thread().pending.set | self.process().pending.set
    }

    pub(super) fn deliverable_signals(&self) -> u64 {
        let thread = self.thread();
        (thread.pending.set | self.process().pending.set) & !thread.mask
    }

    pub(crate) fn take_signal(&mut self, set: u64) -> Option<SigInfo> {
        self.thread_mut().pending.take(set).or_else(|| self.process_mut().pending.take(set))
    }

    /// The action of the signal that the current thread takes next, if that has a handler.
    pub(super) fn next_handler(&self) -> Option<SigAction> {
        let (thread, process) = (self.thread(), self.process());
        let signal = thread.pending.next(!thread.mask).or_else(|| process.pending.next(!thread.mask))?;
        (process.actions.disposition(signal) == Disposition::Handle).then(|| process.actions.get(signal))
    }

    /// Whether a handler will end the current call if it waits.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.next_handler().is_some()
    }

    /// Has the current call run with another mask, unless the pointer is null.
    pub(crate) fn borrow_signal_mask(&mut self, mask: Addr) -> Result<(), Errno> {
        if let Some(mask) = self.read_optional::<u64>(mask)? {
            let thread = self.thread_mut();
            let usual = std::mem::replace(&mut thread.mask, mask & !UNBLOCKABLE);
            thread.saved_mask.get_or_insert(usual);
        }
        Ok(())
    }

    pub(super) fn restore_signal_mask(&mut self) {
        let thread = self.thread_mut();
        thread.mask = thread.saved_mask.take().unwrap_or(thread.mask);
    }

    /// Lets the current thread take one signal. Returns whether it still exists.
    pub(super) fn deliver_signal(&mut self) -> bool {
        let Some(info) = self.take_signal(!self.thread().mask) else { return true };
        if let Some(trace) = &mut self.trace {
            trace.signal(self.clock.now(), self.current.tid, &info);
        }
        match self.disposition(self.current.pid, &info) {
            Disposition::Ignore => {}
            Disposition::Handle => self.enter_handler(info, 0),
            Disposition::Terminate => self.kill(self.current.pid, Death::Signal(info.signal, None)),
            // Nobody would let such a group go on, so it is deaf to the signals of a terminal.
            Disposition::Stop if info.signal != libc::SIGSTOP && self.is_orphaned(self.process().group) => {}
            Disposition::Stop => {
                let process = self.process_mut();
                (process.life, process.report) = (Life::Stopped, Some(info.signal << 8 | 0x7f));
                self.tell_parent(self.current.pid);
            }
        }
        true
    }

    fn enter_handler(&mut self, info: SigInfo, trap: u64) {
        let now = self.clock.now();
        let action = self.process().actions.get(info.signal);
        let thread = self.thread_mut();
        let (stack_pointer, alternate) = (thread.context.stack(), thread.signal_stack);
        let switches =
            action.has(libc::SA_ONSTACK) && alternate.size > 0 && !alternate.contains(stack_pointer);
        let top = if switches {
            alternate.base.wrapping_add(alternate.size)
        } else {
            stack_pointer.wrapping_sub(RED_ZONE)
        };
        // As after a call: 8 bytes below a multiple of 16.
        let at = (top.wrapping_sub(size_of::<Frame>() as u64) & !15).wrapping_sub(8);
        let context = UContext {
            stack: alternate.seen_from(stack_pointer),
            registers: thread.context.sigcontext(),
            segments: 0x2b << 48 | 0x33,
            trap,
            fault_address: when(bit(info.signal) & SYNCHRONOUS != 0, info.fields[0]),
            fpstate: at.wrapping_add(std::mem::offset_of!(Frame, fpstate) as u64 + 8),
            mask: thread.saved_mask.take().unwrap_or(thread.mask),
            ..UContext::default()
        };
        if self.write(at, &Frame { restorer: action.restorer, context, info, fpstate: [0; 65] }).is_err() {
            let why = format!("no room on the stack for the handler of signal {}", info.signal);
            return self.kill(self.current.pid, Death::Signal(libc::SIGSEGV, Some(why)));
        }
        let thread = self.thread_mut();
        let args =
            [info.signal.cast_unsigned().into(), at + std::mem::offset_of!(Frame, info) as u64, at + 8];
        let vectors = thread.context.enter_handler(action.handler, args, at);
        thread.interrupted.retain(|(frame, _)| *frame != at);
        thread.interrupted.drain(..thread.interrupted.len().saturating_sub(INTERRUPTED_MAX));
        thread.interrupted.push((at, vectors));
        thread.crash_handler =
            Handler::of(info.signal, at, now, action.has(libc::SA_NODEFER)).or(thread.crash_handler);
        thread.mask |= (action.mask | when(!action.has(libc::SA_NODEFER), bit(info.signal))) & !UNBLOCKABLE;
        if alternate.flags & SS_AUTODISARM != 0 {
            thread.signal_stack = SigStack::default();
        }
        if action.has(libc::SA_RESETHAND) {
            self.process_mut()
                .actions
                .set(info.signal, SigAction { handler: libc::SIG_DFL as u64, ..action });
        }
    }

    /// `rt_sigreturn`
    pub(crate) fn leave_handler(&mut self) {
        let at = self.thread().context.stack();
        let Ok(context) = self.read::<UContext>(at) else {
            return self.kill(
                self.current.pid,
                Death::Signal(libc::SIGSEGV, Some("a signal handler returns without its frame".to_owned())),
            );
        };
        let thread = self.thread_mut();
        thread.crash_handler.take_if(|handler| handler.frame == at.wrapping_sub(8));
        let known = thread.interrupted.iter().rposition(|(frame, _)| *frame == at.wrapping_sub(8));
        thread.context.leave_handler(context.registers, known.map(|ix| thread.interrupted.remove(ix).1));
        thread.mask = context.mask & !UNBLOCKABLE;
        if context.stack.flags & SS_AUTODISARM != 0 {
            thread.signal_stack = context.stack;
        }
    }

    /// Handles a fault of the current thread. Returns whether it was only a page that had to be put in place.
    pub(super) fn resolve(&mut self, fault: Fault) -> bool {
        const PAGE_FAULT: u64 = 14;
        const SEGV_MAPERR: i32 = 1;
        const SEGV_ACCERR: i32 = 2;
        let (signal, code) = if fault.signal == libc::SIGSEGV && fault.trap == PAGE_FAULT {
            match self.memory.borrow_mut().fault(
                self.current.space,
                fault.address,
                fault.is_write,
                &mut self.fs,
            ) {
                Resolved::Retry => return true,
                Resolved::Unmapped => (libc::SIGSEGV, SEGV_MAPERR),
                Resolved::Forbidden => (libc::SIGSEGV, SEGV_ACCERR),
                Resolved::BeyondFile => (libc::SIGBUS, libc::BUS_ADRERR),
            }
        } else {
            (fault.signal, fault.code)
        };
        self.note_origin();
        if signal == libc::SIGSYS {
            self.give_up(
                "makes a system call by `int 0x80`, which is not simulated",
                "Use a build for x86-64.",
            );
        } else if self.process().actions.disposition(signal) == Disposition::Handle
            && self.thread().mask & bit(signal) == 0
        {
            self.enter_handler(SigInfo::new(signal, code, &[fault.address]), fault.trap);
        } else {
            let name = match signal {
                libc::SIGSEGV => "segmentation fault",
                libc::SIGBUS => "bus error",
                libc::SIGFPE => "arithmetic error",
                libc::SIGILL => "illegal instruction",
                _ => "trap",
            };
            let why = format!(
                "{name} at address {:#x}, by the instruction at {}",
                fault.address,
                self.describe_code(fault.instruction)
            );
            self.kill(self.current.pid, Death::Signal(signal, Some(why)));
        }
        false
    }
}
