//! Tells a crash from other deaths: a process crashes by a fatal signal that it has brought on itself.
//!
//! Many servers catch such a signal to print a report, and then raise it again or exit. Both are still crashes. A handler that
//! returns, as that of a JVM does, has dealt with it.

use firedrill::orchestrator::BlindSpot;
use firedrill::verdict::{Contact, Status, Strike};
use firedrill_world::{Duration, Instant};

use super::process::Death;
use super::signal::bit;
use super::{End, Kernel};
use crate::abi::{Addr, Pid, SigInfo, Tid};
use crate::kernel::Captured;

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
    /// The registers with which it last brought one on itself, outside of a handler.
    origin: Option<Box<[u64; 18]>>,
}

/// A handler of one of them that has not returned.
#[derive(Debug, Clone, Copy)]
pub(super) struct Handler {
    signal: i32,
    pub(super) frame: Addr,
    since: Instant,
    /// Whether `SA_NODEFER` leaves its signal unblocked.
    is_reentrant: bool,
}

impl Handler {
    pub(super) fn of(signal: i32, frame: Addr, since: Instant, is_reentrant: bool) -> Option<Self> {
        (bit(signal) & CRASH_SIGNALS != 0).then_some(Self { signal, frame, since, is_reentrant })
    }
}

/// What is known about the death of a process beside its exit status.
#[derive(Debug, Clone, Default)]
pub(crate) struct Circumstances {
    /// The function in which it crashed.
    pub(crate) site: Option<String>,
    /// [`Status::Abort`] or [`Status::Crash`], if it crashed.
    pub(crate) crash: Option<Status>,
    pub(crate) strike: Option<Strike>,
}

/// The crash of a process that does not end the node by itself.
#[derive(Debug)]
pub(crate) struct Crash {
    pub(crate) name: String,
    pub(crate) end: End,
    pub(crate) site: Option<String>,
    /// Whether it is the main process, whose death the end of the program will report too.
    pub(crate) is_main: bool,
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
        if is_to_itself && bit(info.signal) & CRASH_SIGNALS != 0 {
            self.note_origin();
        }
        if is_to_itself && [libc::SIGKILL, libc::SIGTERM, libc::SIGQUIT, libc::SIGINT].contains(&info.signal)
        {
            self.note_exit(false);
        }
    }

    /// The current thread brings a fatal signal on itself. A handler that raises its signal again is not where the bug is.
    pub(super) fn note_origin(&mut self) {
        if self.handler_of(self.current.tid).is_none() {
            let registers = self.threads.get(&self.current.tid).map(|thread| thread.context.sigcontext());
            self.process_mut().crash_signals.origin = registers.map(Box::new);
        }
    }

    /// The handler on whose stack a thread is.
    fn handler_of(&self, tid: Tid) -> Option<Handler> {
        let thread = self.threads.get(&tid)?;
        thread
            .crash_handler
            .filter(|handler| handler.frame.wrapping_sub(thread.context.stack()) < HANDLER_STACK_BYTES)
    }

    /// The signal that a thread is handling. A handler that left by `siglongjmp` has unblocked its signal, or at least given up its stack.
    fn handled_signal(&self, tid: Tid) -> Option<i32> {
        let signal = self.handler_of(tid)?.signal;
        (self.threads[&tid].mask & bit(signal) != 0).then_some(signal)
    }

    /// The names of the processes that have crashed, and whose handlers have not ended them.
    pub(crate) fn hanging_handlers(&self) -> Vec<String> {
        self.processes.keys().filter_map(|pid| self.hanging_handler(*pid)).collect()
    }

    fn hanging_handler(&self, pid: Pid) -> Option<String> {
        let process = &self.processes[&pid];
        let hangs = |tid: &Tid| {
            let Some(handler) = self.handler_of(*tid) else { return false };
            let has_waited = self.threads[tid].call.is_some() || handler.since < self.clock.now();
            has_waited && (handler.is_reentrant || self.handled_signal(*tid).is_some())
        };

        let has_crashed = process.crash_signals.origin.is_some() && process.threads.iter().any(hangs);
        has_crashed.then(|| String::from_utf8_lossy(&process.name).into_owned())
    }

    /// The drill has kept the node paused, so its programs could not react to what came before.
    pub(crate) fn note_pause(&mut self, length: Duration) {
        self.strikes.postpone_all(length);
        for pid in self.processes.keys().copied().collect::<Vec<_>>() {
            if let Some(sent_at) =
                self.processes.get_mut(&pid).and_then(|process| process.crash_signals.sent_at.as_mut())
            {
                *sent_at = sent_at.after(length);
            }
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
        let mut threads = self.process().threads.iter().filter(|tid| is_failure || **tid == self.current.tid);
        if let Some(signal) = threads.find_map(|tid| self.handled_signal(*tid)) {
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
        let crash = signal.filter(|_| !is_sent).map(status);

        if signal.is_none()
            && matches!(death, Death::Signal(..))
            && let Some(name) = self.hanging_handler(self.current.pid)
        {
            self.outbox.captured.push(Captured::BlindSpot(BlindSpot::HangingHandler(name)));
        }

        // Reading symbols takes time, and databases abort at every disk error.
        let gives_up =
            crash == Some(Status::Abort) && strike.is_some_and(|strike| strike.contact == Contact::Process);
        let site = match self.process_mut().crash_signals.origin.take() {
            Some(origin) if crash.is_some() && !gives_up => crate::observe::crash_site(self, &origin),
            Some(_) | None => None,
        };
        Circumstances { site, crash, strike }
    }
}
