//! Busy loops: a thread repeats a call that fails or returns nothing, and never sleeps.
//!
//! At a microsecond for each call, a minute of that takes minutes of real time. So the rounds of such a loop are charged more and more
//! simulated time, up to 8 ms each. The loop may be a correct poller: any progress resets the charge, and any event on the
//! node ends the thread's pause.

use std::time::Duration;

use firedrill::orchestrator::{BlindSpot, WORK_SAMPLE};
use firedrill_world::Instant;
use rustix::io::Errno;

use super::{Captured, Kernel};
use crate::platform::cpu::Request;
use crate::syscall;

/// The charge begins after this many futile calls, and doubles after each further such number. A computation that polls for its
/// cancellation looks the same, and must not be slowed down early.
const CALLS_PER_DOUBLING: u64 = 1 << 17;
const DOUBLINGS_MAX: u64 = 13;

/// No computation polls a connection that has ended, so such a call counts for this many.
const HOPELESS_WEIGHT: u64 = 16;

/// The rounds that a thread gets after each pause, so that it sees whatever has happened meanwhile.
const ROUNDS_MIN: u32 = 4;

/// If a call does not recur within this many others, it was no part of the loop.
const ROUND_CALLS_MAX: u32 = 4096;

/// The shortest pause of a loop, and the shortest wait that counts as a sleep. A shorter wait is the handover of a lock.
pub(super) const SLEEP_MIN: Duration = Duration::from_millis(1);

/// The delay of an event that comes at the very moment at which a pause begins.
const REACTION: Duration = Duration::from_micros(10);

/// Starting a program takes about as much real time as this many calls.
const EXEC_WORK: u64 = 500;

/// What a completed call says about its thread.
enum CallResult {
    /// It failed, or found nothing.
    Futile,
    /// The same, and it is likely to do so for ever.
    Hopeless,
    /// Loops make such calls on the way.
    Neutral,
    Progress,
}

/// The futile calls of a thread since it last slept or made progress.
#[derive(Clone, Copy, Default)]
pub(super) struct BusyLoop {
    calls: u64,
    /// The number and the first argument of the call that begins each round.
    first: (u64, u64),
    calls_in_round: u32,
    /// The number of its last hopeless call, which says more than the `poll` before it.
    hopeless: Option<u64>,
    /// The rounds since the last pause.
    rounds: u32,
}

impl BusyLoop {
    fn count(&mut self, request: &Request, weight: u64) {
        let call = (request.number, request.args[0]);
        if self.calls == 0 || self.calls_in_round == ROUND_CALLS_MAX {
            *self = Self { first: call, ..Self::default() };
        }

        self.calls += weight;
        self.calls_in_round += 1;
        if call == self.first {
            self.calls_in_round = 0;
            self.rounds += 1;
        }
    }

    /// What the rounds since the last pause cost.
    pub(super) fn charge(&self) -> Duration {
        match self.calls / CALLS_PER_DOUBLING {
            0 => Duration::ZERO,
            doublings => Duration::from_micros(u64::from(self.rounds) << doublings.min(DOUBLINGS_MAX)),
        }
    }

    pub(super) fn needs_pause(&self) -> bool {
        self.rounds >= ROUNDS_MIN && self.charge() >= SLEEP_MIN
    }

    /// The same loop after a pause.
    pub(super) const fn resumed(self) -> Self {
        Self { rounds: 0, ..self }
    }
}

#[expect(non_upper_case_globals, reason = "Linux's names")]
fn classify(request: &Request, result: Result<u64, Errno>) -> CallResult {
    use libc::*;

    match (request.number.cast_signed(), result) {
        (SYS_futex, _) => CallResult::Neutral,
        (_, Err(Errno::PIPE | Errno::CONNRESET | Errno::NOTCONN)) => CallResult::Hopeless,
        (SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg, Ok(0)) if request.args[0] != 0 => {
            CallResult::Hopeless
        }
        (_, Err(_)) => CallResult::Futile,
        (SYS_read | SYS_readv | SYS_pread64 | SYS_wait4, Ok(0)) => CallResult::Futile,
        // A descriptor that is ready is no progress yet: after a hang-up it stays so for ever.
        (
            SYS_poll | SYS_ppoll | SYS_select | SYS_pselect6 | SYS_epoll_wait | SYS_epoll_pwait
            | SYS_epoll_pwait2,
            _,
        ) => CallResult::Futile,
        // Many loops log each failure.
        (SYS_write | SYS_writev, _) if matches!(request.args[0], 1 | 2) => CallResult::Neutral,
        (
            SYS_socket | SYS_close | SYS_getsockopt | SYS_setsockopt | SYS_getsockname | SYS_getpeername
            | SYS_fcntl | SYS_ioctl | SYS_epoll_ctl | SYS_lseek | SYS_fstat | SYS_newfstatat | SYS_statx
            | SYS_stat | SYS_lstat | SYS_access | SYS_faccessat | SYS_faccessat2 | SYS_getuid | SYS_geteuid
            | SYS_getrandom | SYS_getpid | SYS_getppid | SYS_gettid | SYS_rt_sigprocmask | SYS_rt_sigaction
            | SYS_brk | SYS_mmap | SYS_munmap | SYS_mremap | SYS_mprotect | SYS_madvise | SYS_nanosleep
            | SYS_clock_nanosleep,
            _,
        ) => CallResult::Neutral,
        _ if syscall::only_looks(request.number) => CallResult::Neutral,
        _ => CallResult::Progress,
    }
}

impl Kernel {
    /// The call of the current thread has returned this value, or failed.
    pub(super) fn note_result(&mut self, result: Result<u64, Errno>) {
        let request = self.call.request;
        let busy = &mut self.thread_mut().slice.busy;
        match classify(&request, result) {
            CallResult::Futile => busy.count(&request, 1),
            CallResult::Hopeless => {
                busy.count(&request, HOPELESS_WEIGHT);
                busy.hopeless = Some(request.number);
            }
            CallResult::Neutral => {}
            CallResult::Progress => *busy = BusyLoop::default(),
        }
    }

    /// Counts a call as work. The drill hears of every so many, as from a sampling profiler.
    pub(super) fn count_work(&mut self, number: u64) {
        self.scheduler.work += if number.cast_signed() == libc::SYS_execve { EXEC_WORK } else { 1 };
        if self.scheduler.work >= WORK_SAMPLE {
            self.scheduler.work -= WORK_SAMPLE;
            let program = String::from_utf8_lossy(&self.process().name).into_owned();
            self.outbox.captured.push(Captured::Worked(program));
        }
    }

    /// The current thread has been paused in its loop. The drill is told once for each boot and program.
    pub(super) fn note_busy_loop(&mut self, now: Instant) {
        self.scheduler.loopers.push((self.current.tid, now));

        if !self.scheduler.busy_programs.contains(&self.process().name) {
            let name = self.process().name.clone();
            let program = String::from_utf8_lossy(&name).into_owned();
            let busy = self.thread().slice.busy;
            let call = syscall::name(busy.hopeless.unwrap_or(busy.first.0));
            self.scheduler.busy_programs.push(name);
            self.outbox.captured.push(Captured::BlindSpot(BlindSpot::BusyLoop { program, call }));
        }
    }

    /// Something has happened that a busy loop may be waiting for.
    #[inline]
    pub(super) fn wake_loopers(&mut self) {
        while let Some((tid, since)) = self.scheduler.loopers.pop() {
            if since < self.clock.now() {
                self.make_ready(tid);
            } else {
                // A thread gets one slice at each moment, or two loops could keep time from passing.
                self.shorten_wait(tid, since.after(REACTION));
            }
        }
    }
}
