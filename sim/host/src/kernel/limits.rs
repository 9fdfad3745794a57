//! What this machine cannot do for a program. That never looks like a mistake of the program.
//!
//! A program may do without much of it. So a call is refused, as an old or a locked-down system would refuse it, and the run goes
//! on. If something fails then, the run has no verdict, and the message names what was refused.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::OnceLock;

use firedrill::record::NoteKind;
use firedrill_world::{Duration, Instant};
use rustix::io::Errno;

use super::process::Death;
use super::{End, Error, Kernel};
use crate::abi::{Addr, Nanos, Rlimit, SECOND, SigInfo};
use crate::kernel::Line;
use crate::platform::{cpuid, memory as host, runner};

pub(crate) const PROCESSORS: u32 = cpuid::CORES;
/// The memory of a node. All nodes together get at most three quarters of the real machine's.
pub(crate) const MEMORY: u64 = 8 << 30;
/// What a node may print in one boot. Every line is kept for the story.
const OUTPUT_BYTES_MAX: usize = 128 << 20;
/// Threads and zombies of a node.
const TASKS_MAX: u64 = 4096;
/// Real CPU time that a thread may use between two system calls.
const COMPUTING_MAX: Duration = Duration::from_secs(10);
/// The same for a thread that also reads a clock.
const TIMED_COMPUTING_MAX: Duration = Duration::from_secs(30);
/// From here on, it matters that no other thread runs meanwhile.
const COMPUTING_LONG: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A program that gives up because it was refused something does so at once.
const AT_ONCE: Duration = Duration::from_millis(100);

/// Something that Linux would have given to a process.
pub(crate) struct Refusal {
    at: Instant,
    what: String,
    /// Whether further work leaves open that the process is giving up. A server that cannot map its cache still shuts down cleanly.
    pub(crate) outlasts_work: bool,
    /// Whether a process that goes on to use epoll has done without it.
    pub(crate) falls_back_to_epoll: bool,
}
/// How often the story names one refusal.
const REPORTS_MAX: u32 = 8;

/// The resource limits of the first process.
pub(super) fn initial() -> [Rlimit; 16] {
    let mut limits = [Rlimit { soft: u64::MAX, hard: u64::MAX }; 16];
    let queued = super::signal::QUEUED_MAX as u64;
    for (resource, soft, hard) in [
        (libc::RLIMIT_NOFILE, 65_536, 1 << 20),
        (libc::RLIMIT_STACK, 8 << 20, u64::MAX),
        (libc::RLIMIT_CORE, 0, u64::MAX),
        (libc::RLIMIT_NPROC, TASKS_MAX, TASKS_MAX),
        (libc::RLIMIT_SIGPENDING, queued, queued),
        (libc::RLIMIT_NICE, 0, 0),
        (libc::RLIMIT_RTPRIO, 0, 0),
    ] {
        limits[resource as usize] = Rlimit { soft, hard };
    }
    limits
}

#[derive(Default)]
pub(super) struct Usage {
    output_bytes: usize,
    /// The last line that a program has printed.
    last_words: String,
    /// How often each refusal was named, and how much had been printed then.
    reported: BTreeMap<String, (u32, usize)>,
    /// Why the node has to end.
    given_up: Option<String>,
    has_warned: bool,
    /// The real CPU time of the last look at real resources.
    looked_at: Duration,
}

/// The real CPU time of the first tick since a thread's last system call.
#[derive(Default)]
pub(super) struct Computing(Option<Duration>);

impl Usage {
    pub(super) const fn has_given_up(&self) -> bool {
        self.given_up.is_some()
    }
}

impl Kernel {
    pub(crate) fn print(&mut self, line: String) {
        self.limits.last_words.clone_from(&line);
        self.outbox.lines.push(Line::Output(line));
    }

    pub(crate) fn count_output(&mut self, bytes: usize) {
        self.limits.output_bytes += bytes;
        if self.limits.output_bytes > OUTPUT_BYTES_MAX {
            self.give_up(
                &format!("prints more than {} MB", OUTPUT_BYTES_MAX >> 20),
                "Lower its log level, or let it log to a file.",
            );
        }
    }

    /// Fails the current call with `error`, and says in the story that `what` is not simulated.
    pub(crate) fn refuse(&mut self, what: &str, error: Errno) -> Error {
        self.note_refusal(format!("{what}, which is not simulated"), true);
        error.into()
    }

    /// Unless it `is_told` now, the story hears of it only if the process then gives up: most programs only probe for such a thing.
    pub(crate) fn note_refusal(&mut self, what: String, is_told: bool) {
        let output = self.limits.output_bytes;
        let (reports, printed) = self.limits.reported.entry(what.clone()).or_insert((0, usize::MAX));
        if is_told && *reports < REPORTS_MAX && *printed != output {
            (*reports, *printed) = (*reports + 1, output);
            self.note(NoteKind::Refused, what.clone());
        }
        let refusal =
            Refusal { at: self.clock.now(), what, outlasts_work: false, falls_back_to_epoll: false };
        self.process_mut().refused = Some(refusal);
    }

    /// The current process has ended. If that is because it was refused something, it is not to blame.
    pub(super) fn excuse(&mut self, end: &End) {
        let Some(Refusal { at, what, .. }) = self.process_mut().refused.take() else { return };
        if *end == End::Exit(0) || self.clock.now().since(at) > AT_ONCE || self.init.end.is_some() {
            return;
        }
        let said = Some(&self.limits.last_words).filter(|line| !line.is_empty());
        let said = said.map_or_else(String::new, |line| format!(". Its last words: {line}"));
        self.outbox.unsupported.push(format!(
            "{what}, and then {end}{said}\nTurn off what needs that, or ask firedrill's maintainers to simulate it"
        ));
    }

    /// Ends a node that cannot go on here.
    pub(crate) fn give_up(&mut self, what: &str, to_do: &str) {
        if self.limits.given_up.is_none() && self.init.end.is_none() {
            self.outbox.unsupported.push(format!("{what}\n{to_do}"));
            self.limits.given_up = Some(what.to_owned());
        }
    }

    pub(super) fn end_if_given_up(&mut self) {
        if let Some(what) = self.limits.given_up.take() {
            self.end_node(End::Unsupported(what));
        }
    }

    /// A tick has interrupted the current thread. Returns whether it may go on.
    pub(super) fn watch_real_resources(&mut self, Computing(since): &mut Computing) -> bool {
        static INSTALLED: OnceLock<u64> = OnceLock::new();
        let now = runner::cpu_time();
        let computed = now - *since.get_or_insert(now);
        let timed = self.thread_mut().slice.count_tick();
        // The clock of a snapshot's copy begins anew.
        if now.abs_diff(self.limits.looked_at) < LOOK_EVERY {
            return true;
        }
        self.limits.looked_at = now;
        if computed > COMPUTING_LONG && self.threads.len() > 1 {
            self.warn_of_computing();
        }
        if computed > COMPUTING_MAX {
            let at = self.describe_code(self.thread().context.instruction());
            self.give_up(
                &format!("has computed for {} s without a system call, last at {at}", COMPUTING_MAX.as_secs()),
                "Give it less to do. If it should not be busy, it hangs: a debugger shows what is at that address. If it spins for a \
                 lock, try `preempt = false` in [config].",
            );
        }
        if timed > TIMED_COMPUTING_MAX {
            self.give_up(
                &format!("has only computed and read a clock for {} s", TIMED_COMPUTING_MAX.as_secs()),
                "Computing takes no simulated time, so a loop that works until a deadline hardly ends. Let it sleep, or count its rounds.",
            );
        }
        let nodes = std::rc::Rc::strong_count(&self.memory) as u64;
        let limit = (MEMORY * nodes).min(INSTALLED.get_or_init(host::installed) / 4 * 3);
        if host::resident() > limit {
            self.give_up(
                &format!("runs when the memory and the files of the nodes exceed {} MB", limit >> 20),
                "A drill has 8 GB for each node, and at most three quarters of this machine's memory. Give the programs smaller caches, or less data.",
            );
        }
        !self.limits.has_given_up()
    }

    /// Not in the story, since real time must not decide a digest.
    fn warn_of_computing(&mut self) {
        if std::mem::replace(&mut self.limits.has_warned, true) {
            return;
        }
        let (node, at) = (self.net.hosts.own_name(), self.describe_code(self.thread().context.instruction()));
        // Nobody is left to tell if standard error is closed.
        let _ = writeln!(
            std::io::stderr(),
            "warning: a thread of {node} has computed for {} s without a system call, last at {at}. Meanwhile its clocks stand \
             still and no other thread runs: if it waits for one, let it yield. The node's last line: {:?}",
            COMPUTING_LONG.as_secs(),
            self.secrets.mask(&self.limits.last_words),
        );
    }

    /// `RLIMIT_CPU`
    pub(super) fn enforce_cpu_limit(&mut self) {
        let (pid, process) = (self.current.pid, self.process_mut());
        let (used, limit) = (process.cpu_time, &mut process.limits[libc::RLIMIT_CPU as usize]);
        if used >= Nanos::from(limit.hard) * SECOND {
            self.kill(pid, Death::Signal(libc::SIGKILL, None));
        } else if used >= Nanos::from(limit.soft) * SECOND {
            limit.soft += 1;
            self.signal_process(pid, SigInfo::of_kernel(libc::SIGXCPU));
        }
    }

    /// An address of the current process as a file and an offset in it, which is what a debugger needs.
    pub(super) fn describe_code(&self, at: Addr) -> String {
        let region = self.memory.borrow().regions(self.current.space, at..at.saturating_add(1)).pop();
        match region.and_then(|region| region.file) {
            Some(file) => {
                format!("{}+{:#x}", String::from_utf8_lossy(&self.fs[file.pin.ino()].name), file.offset)
            }
            None => format!("{at:#x}"),
        }
    }
}
