//! The clocks of a machine.
//!
//! Each reading moves them a little ahead of the simulation. That lead shrinks as the simulation catches up, so it never adds up
//! to a drift, and no clock goes back.

use firedrill_world::{Instant, Now, Rng};
use rustix::io::Errno;

use super::Kernel;
use crate::abi::{Nanos, Pid, SECOND, Tid, Timespec};
use crate::platform::runner::Clocks;

/// How long the machine has run when a drill begins: no program expects a clock to begin at 0.
const UPTIME: Nanos = 1000 * SECOND;
/// A wall clock that jumps by more than this was set.
const STEP_MIN: Nanos = SECOND / 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClockId {
    Wall,
    Monotonic,
    /// CPU time: that for which threads have been [paused](super::pacing).
    Process(Pid),
    Thread(Tid),
}

pub(crate) struct Clock {
    now: Now,
    /// Nanoseconds by which its wall clock is ahead. Some programs seed their randomness with the time, and would all draw the same.
    error: Nanos,
    /// What the program has added by setting the clock.
    adjustment: Nanos,
    is_wall_frozen: bool,
    /// Nanoseconds by which readings have moved the clocks ahead of `now`.
    lead: u64,
}

impl Clock {
    pub(super) fn new(now: Now, rng: &mut Rng) -> Self {
        Self { now, error: rng.between(0, 999).into(), adjustment: 0, is_wall_frozen: false, lead: 0 }
    }

    /// Returns whether the wall clock has not kept step with the monotonic one.
    pub(super) fn set(&mut self, now: Now) -> bool {
        let wall = self.true_wall();
        let uptime = self.true_uptime();
        self.now = now;

        let wall_passed = self.true_wall() - wall;
        let passed = self.true_uptime() - uptime;
        if passed > 0 {
            self.is_wall_frozen = wall_passed == 0;
        }

        // A wall clock that runs slow must not seem to go back.
        let caught_up = if wall_passed > 0 { passed.min(wall_passed) } else { passed };
        self.lead = (Nanos::from(self.lead) - caught_up).max(0) as u64;
        (wall_passed - passed).abs() > STEP_MIN
    }

    pub(crate) const fn now(&self) -> Instant {
        self.now.instant
    }

    /// The moment that programs take for now. Their timeouts count from here, so that none seems to expire early.
    pub(crate) const fn seen(&self) -> Instant {
        Instant::from_micros(self.now().as_micros() + self.lead.div_ceil(1000))
    }

    pub(super) const fn lead(&self) -> u64 {
        self.lead
    }

    pub(crate) fn uptime(&self) -> Nanos {
        self.true_uptime() + Nanos::from(self.lead)
    }

    pub(crate) fn wall(&self) -> Nanos {
        self.true_wall() + if self.is_wall_frozen { 0 } else { Nanos::from(self.lead) }
    }

    fn true_uptime(&self) -> Nanos {
        UPTIME + Nanos::from(self.now.instant.as_micros()) * 1000
    }

    fn true_wall(&self) -> Nanos {
        (Nanos::from(self.now.wall.unix_micros()) * 1000 + self.error + self.adjustment).max(0)
    }

    /// So long after a moment, rounded up to the simulator's microseconds.
    pub(crate) fn after(from: Instant, span: Nanos) -> Instant {
        let micros = u64::try_from(span.max(0)).map_or(u64::MAX, |span| span.div_ceil(1000));
        Instant::from_micros(from.as_micros().saturating_add(micros))
    }

    /// How long it is until a moment.
    pub(crate) fn until(&self, moment: Instant) -> Nanos {
        Nanos::from(moment.as_micros().saturating_sub(self.seen().as_micros())) * 1000
    }

    /// When the wall clock or the monotonic one will read `time`, unless it is set before.
    pub(crate) fn when(&self, clock: ClockId, time: Nanos) -> Instant {
        let left = time - if clock == ClockId::Wall { self.wall() } else { self.uptime() };
        if left <= 0 {
            return self.now();
        }

        // A clock that stands still gets no nearer, however often we look.
        let is_stuck = clock == ClockId::Wall && self.is_wall_frozen;
        Self::after(self.now(), if is_stuck { left.max(SECOND / 10) } else { left + Nanos::from(self.lead) })
    }

    /// For the vDSO, which adds the lead.
    pub(super) fn table(&self) -> Clocks {
        const ASK_KERNEL: [i64; 2] = [-1; 2];
        let [wall, uptime] =
            [self.true_wall(), self.true_uptime()].map(Timespec::of).map(|time| [time.seconds, time.nanos]);
        let wall = if self.is_wall_frozen { ASK_KERNEL } else { wall };
        [wall, uptime, ASK_KERNEL, ASK_KERNEL, uptime, wall, uptime, uptime]
    }
}

/// Compiles to a few comparisons, which `flatten().min()` does not.
#[inline]
pub(crate) fn earliest<const N: usize>(moments: [Option<Instant>; N]) -> Option<Instant> {
    let first =
        moments.iter().fold(Instant::FAR_FUTURE, |first, at| first.min(at.unwrap_or(Instant::FAR_FUTURE)));
    (first != Instant::FAR_FUTURE).then_some(first)
}

impl Kernel {
    pub(crate) fn clock_id(&self, number: i32) -> Result<ClockId, Errno> {
        // A negative number names a process or, with this bit, a thread.
        const OF_THREAD: i32 = 4;
        let (id, is_of_thread) = (!(number >> 3), number & OF_THREAD != 0);
        Ok(match number {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_REALTIME_ALARM
            | libc::CLOCK_TAI => ClockId::Wall,
            libc::CLOCK_MONOTONIC | libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_MONOTONIC_COARSE => {
                ClockId::Monotonic
            }
            libc::CLOCK_BOOTTIME | libc::CLOCK_BOOTTIME_ALARM => ClockId::Monotonic,
            libc::CLOCK_PROCESS_CPUTIME_ID => ClockId::Process(self.current.pid),
            libc::CLOCK_THREAD_CPUTIME_ID => ClockId::Thread(self.current.tid),
            ..0 if id == 0 => {
                if is_of_thread {
                    ClockId::Thread(self.current.tid)
                } else {
                    ClockId::Process(self.current.pid)
                }
            }
            ..0 if is_of_thread && self.threads.contains_key(&id) => ClockId::Thread(id),
            ..0 if !is_of_thread && self.processes.contains_key(&id) => ClockId::Process(id),
            _ => return Err(Errno::INVAL),
        })
    }

    pub(crate) fn read_clock(&self, clock: ClockId) -> Nanos {
        match clock {
            ClockId::Wall => self.clock.wall(),
            ClockId::Monotonic => self.clock.uptime(),
            ClockId::Process(pid) => self.processes.get(&pid).map_or(0, |process| process.cpu_time),
            ClockId::Thread(tid) => self.threads.get(&tid).map_or(0, |thread| thread.cpu_time),
        }
    }

    pub(super) fn set_lead(&mut self, lead: u64) {
        self.clock.lead = lead;
        self.fs.now = self.clock.wall();
    }

    pub(crate) fn set_wall_clock(&mut self, time: Nanos) {
        self.clock.adjustment += time - self.clock.wall();
        self.fs.now = time;
        crate::platform::runner::show_clocks(&self.clock.table());
        self.follow_wall_clock();
    }

    /// When the current call has waited for so long.
    pub(crate) fn deadline(&self, timeout: Option<Nanos>) -> Option<Instant> {
        timeout.map(|timeout| self.expiry(timeout))
    }

    /// The same for a call that always has a timeout. One of zero polls, and does not wait for the simulation to catch up.
    pub(crate) fn expiry(&self, timeout: Nanos) -> Instant {
        if timeout > 0 { Clock::after(self.call.began, timeout) } else { self.clock.now() }
    }

    pub(crate) fn has_passed(&self, deadline: Option<Instant>) -> bool {
        deadline.is_some_and(|deadline| deadline <= self.clock.now())
    }
}
