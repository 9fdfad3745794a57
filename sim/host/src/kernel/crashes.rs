//! Tells a crash from other deaths: a process crashes by a fatal signal that it has brought on itself.
//!
//! Many servers catch such a signal to print a report, and then raise it again or exit. Both are still crashes. A handler that
//! returns, as that of a JVM does, has dealt with it.

use firedrill::verdict::{Status, Strike};
use firedrill_world::{Duration, Instant};

use super::process::Death;
use super::signal::bit;
use super::{End, Kernel};
use crate::abi::{Addr, Pid, SigInfo, Tid};

pub(super) const CRASH_SIGNALS: u64 = bit(libc::SIGSEGV)
    | bit(libc::SIGBUS)
    | bit(libc::SIGILL)
    | bit(libc::SIGFPE)
    | bit(libc::SIGTRAP)
    | bit(libc::SIGABRT);
/// How long a handler may take to raise the signal again that another process has sent.
const RERAISES_WITHIN: Duration = Duration::from_secs(2);
/// A thread whose stack pointer is further below the frame of a handler is on another stack.
const HANDLER_STACK_BYTES: u64 = 1 << 20;

/// What a process has seen of these signals.
#[derive(Debug, Default)]
pub(super) struct CrashSignals {
    /// When another process last sent it one.
    sent_at: Option<Instant>,
    /// The one in whose handler its program ended.
    exited_in: Option<i32>,
}

/// A handler of one of them that has not returned.
#[derive(Debug, Clone, Copy)]
pub(super) struct Handler {
    signal: i32,
    pub(super) frame: Addr,
}

impl Handler {
    pub(super) fn of(signal: i32, frame: Addr) -> Option<Self> {
        (bit(signal) & CRASH_SIGNALS != 0).then_some(Self { signal, frame })
    }
}

/// What is known about the death of a process beside its exit status.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Circumstances {
    /// [`Status::Abort`] or [`Status::Crash`], if it crashed.
    pub(crate) crash: Option<Status>,
    pub(crate) strike: Option<Strike>,
}

/// The crash of a process that does not end the node by itself.
#[derive(Debug)]
pub(crate) struct Crash {
    pub(crate) name: String,
    pub(crate) end: End,
    pub(crate) status: Status,
    pub(crate) strike: Option<Strike>,
}

impl Kernel {
    /// A signal is sent to a process.
    pub(super) fn note_sender(&mut self, pid: Pid, info: &SigInfo) {
        let has_sender = [libc::SI_USER, libc::SI_TKILL, libc::SI_QUEUE].contains(&info.code);
        if bit(info.signal) & CRASH_SIGNALS != 0 && has_sender && info.fields[0] as Pid != pid {
            self.note_signalled(pid);
        }

        let is_to_itself = has_sender && info.fields[0] as Pid == pid && pid == self.current.pid;
        if is_to_itself && [libc::SIGKILL, libc::SIGTERM, libc::SIGQUIT, libc::SIGINT].contains(&info.signal)
        {
            self.note_exit(false);
        }
    }

    fn note_signalled(&mut self, pid: Pid) {
        if let Some(process) = self.processes.get_mut(&pid) {
            process.crash_signals.sent_at = Some(self.clock.now());
        }
    }

    /// The current thread ends its program: it exits, kills its process, or executes another. If that is a failure, it may do so on
    /// behalf of a thread that waits in its handler.
    pub(crate) fn note_exit(&mut self, is_failure: bool) {
        let handled = |tid: &Tid| {
            let thread = self.threads.get(tid)?;
            let handler = thread.crash_handler?;

            // A handler that left by `siglongjmp` has unblocked its signal, or at least given up its stack.
            let depth = handler.frame.wrapping_sub(thread.context.stack());
            (thread.mask & bit(handler.signal) != 0 && depth < HANDLER_STACK_BYTES).then_some(handler.signal)
        };

        let mut threads = self.process().threads.iter().filter(|tid| is_failure || **tid == self.current.tid);
        if let Some(signal) = threads.find_map(handled) {
            self.process_mut().crash_signals.exited_in = Some(signal);
        }
    }

    /// The current process dies. Returns how, and lets its parent inherit what was done to it.
    pub(super) fn examine_death(&mut self, death: &Death) -> Circumstances {
        let process = self.process();
        let signal = match death {
            Death::Signal(signal, _) if bit(*signal) & CRASH_SIGNALS != 0 => Some(*signal),
            Death::Exit(_) | Death::Signal(..) => process.crash_signals.exited_in,
        };

        let is_recent = |at| self.clock.now().since(at) <= RERAISES_WITHIN;
        let is_sent = process.crash_signals.sent_at.is_some_and(is_recent)
            && !matches!(death, Death::Signal(_, Some(_)));
        let strike = self.strike_of(self.current.pid, process.job);

        // Wrappers such as `timeout` and `sudo` die by the signal of their child.
        if signal.is_some() && is_sent {
            self.note_signalled(process.parent);
        }
        if *death != Death::Exit(0) {
            self.pass_strike_on();
        }

        let status = |signal| if signal == libc::SIGABRT { Status::Abort } else { Status::Crash };
        Circumstances { crash: signal.filter(|_| !is_sent).map(status), strike }
    }
}
