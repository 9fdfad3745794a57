//! How computation becomes simulated time.
//!
//! Instructions cannot be counted without privileges, so they take no time. Only what the kernel sees is charged: system calls,
//! readings of a clock, and [spins](super::spin). A thread gets a slice of these at each moment, and is then paused so that the
//! rest of the simulation can go on. The pause counts as its CPU time.
//!
//! | operation | simulated time |
//! |---|---|
//! | reading a clock | 1.2 µs, or about 0.4 µs for `rdtsc`; it doubles after every million consecutive readings |
//! | non-blocking system calls | none for the first thousand, then up to 1 µs each |
//! | a round of a [busy loop](super::busy) | 2 µs after 131,072 futile calls; it doubles after each further 131,072, up to 8 ms |
//! | spinning | until another thread has run, at most 10 ms; a handover between spinning threads takes at least 50 µs |
//! | sleeping for less than 1 ms | up to 50 µs extra; in a loop that only sleeps, up to 0.8 ms, or 3.2 ms below 50 µs |
//! | starting processes | none for a burst of 500, then 2 ms each |

use firedrill::orchestrator::{Delay, DelayCause};
use firedrill_world::{Duration, Instant};

use super::busy::{BusyLoop, SLEEP_MIN};
use super::spin::Spin;
use super::{Captured, Clock, Kernel, Wait};
use crate::abi::Nanos;
use crate::platform::runner;
use crate::platform::vdso::READING_NANOS;
use crate::syscall;

/// The calls of a slice. After a pause it has a few less, or a loop would always pause in the same place, perhaps with a lock held.
const CALLS: i64 = 1000;
/// How many calls a yield counts for if another thread takes over, and if there is none. In that case nothing can change at
/// this moment, and the thread need not ask a thousand times.
const HANDOVER: i64 = 3;
const LONE_YIELD: i64 = CALLS / 20;
/// The readings of a slice.
const READINGS: u64 = 128;
/// How far readings may move a node's clocks ahead of the simulation. It is well below the latency of a network.
const LEAD_MAX_NANOS: u64 = 250_000;
/// A thread that does nothing but read clocks is waiting for one. Its pauses double after each so many readings, to save real time.
const IDLE_READINGS: u64 = 1 << 20;
/// `rdtsc` costs us a signal, so it counts for several of those.
const RDTSC_WEIGHT: u64 = 4;
/// What `rdtsc` takes. Collectors of jitter entropy reject a counter that advances evenly.
const RDTSC_NANOS: (u64, u64) = (256, 511);
/// Pauses double as long as a thread does not block. The longest makes a call cost a microsecond, about as on Linux.
const PAUSE_MIN: Duration = Duration::from_micros(10);
const PAUSE_MAX: Duration = Duration::from_millis(1);
const IDLE_PAUSE_MAX: Duration = Duration::from_millis(10);
/// Short waits end together, as Linux's timer slack has them do. A loop that sleeps for a microsecond would look like a livelock.
const SHORT_WAIT: Duration = Duration::from_millis(1);
const TIMER_SLACK: Duration = Duration::from_micros(50);
/// The slack of a thread that does nothing but wait briefly, for each of these waits in a row. It stays below the tick of a Linux
/// without high-resolution timers at 1,000 Hz.
const DOZING_US: &[u64] = &[50, 50, 50, 100, 200, 400, 800];
/// A wait that is shorter than the slack only yields, as those of Go's `sysmon` do. Its slack stays below the tick at 250 Hz.
const YIELDING_US: &[u64] = &[50, 200, 800, 3200];

/// What a thread was doing when its slice ran out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Activity {
    Calling,
    ReadingClocks,
    Yielding,
    Spinning,
    Looping,
}

/// What a thread has done since it last blocked by itself.
#[derive(Clone, Copy, Default)]
struct Streak {
    /// Its last pause for lack of calls.
    backoff: Duration,
    /// Readings since its last call that did anything else.
    idle_readings: u64,
    /// The pauses that Linux might not have needed.
    delay: Duration,
    last_spin: Option<u64>,
    /// The real time in which it has only computed and read clocks. It decides nothing but whether the run is given up.
    real_time: Duration,
}

/// What a thread has done at this moment, and may still do.
#[derive(Clone, Copy, Default)]
pub(crate) struct Slice {
    began: Option<Instant>,
    calls_left: i64,
    calls: u32,
    readings_left: u64,
    has_read_clock: bool,
    has_worked: bool,
    /// Whether its last call yielded.
    has_yielded: bool,
    /// The CPU time that it was charged ahead of its pause.
    charged: Nanos,
    pause: Option<(Activity, Duration)>,
    streak: Streak,
    pub(super) busy: BusyLoop,
    /// Short waits in a row, with no other call between them.
    short_waits: usize,
    slack: Duration,
    /// The loop in which it was just paused.
    pub(super) spin: Option<Spin>,
}

impl Slice {
    pub(super) const fn count_call(&mut self, number: u64) {
        self.calls_left -= 1;
        self.calls += 1;
        self.has_yielded = false;

        if !syscall::only_looks(number) {
            self.has_worked = true;
            self.streak.idle_readings = 0;
            self.streak.real_time = Duration::ZERO;
        }
    }

    pub(super) const fn count_readings(&mut self, count: u64) {
        self.readings_left = self.readings_left.saturating_sub(count);
        self.has_read_clock = true;
        self.streak.idle_readings += count;
    }

    pub(super) const fn count_yield(&mut self, has_successor: bool) {
        self.calls_left -= if has_successor { HANDOVER } else { LONE_YIELD };
        self.has_yielded = true;
    }

    pub(super) fn end_in(&mut self, spin: Spin) {
        // It has got on since its last pause, so it takes turns with another thread.
        if self.streak.last_spin.replace(spin.identity) != Some(spin.identity) {
            self.streak.backoff = Duration::ZERO;
        }

        self.calls_left = 0;
        self.spin = Some(spin);
    }

    /// Counts a real tick. Returns the real time that the thread has spent on a loop in which its clock all but stands still.
    pub(super) fn count_tick(&mut self) -> Duration {
        const SLOWDOWN_MAX: u32 = 100;
        self.streak.real_time += runner::TICK;
        if self.streak.real_time > self.streak.delay * SLOWDOWN_MAX {
            self.streak.real_time
        } else {
            Duration::ZERO
        }
    }

    /// The slack of its short waits in a row, once they are more than a runtime makes before it backs off.
    pub(super) const fn overslept(&self) -> Duration {
        const USUAL_WAITS: usize = 100;
        if self.short_waits > USUAL_WAITS { self.slack } else { Duration::ZERO }
    }

    /// Up to which lead the thread may read clocks without entering the kernel.
    pub(super) fn lead_limit(&self, lead: u64) -> u64 {
        LEAD_MAX_NANOS.min(lead + self.readings_left * READING_NANOS)
    }

    pub(super) fn is_spent(&self, lead: u64) -> bool {
        self.busy.needs_pause()
            || self.calls_left <= 0
            || self.readings_left == 0
            || self.has_read_clock && lead > LEAD_MAX_NANOS
    }

    /// When a wait really ends.
    pub(super) fn add_slack(&mut self, now: Instant, until: Option<Instant>) -> Option<Instant> {
        let short = until.map(|until| until.since(now)).filter(|wait| *wait < SHORT_WAIT);
        let is_dozing = short.is_some() && self.calls == 1 && self.pause.is_none();
        self.short_waits = if is_dozing { self.short_waits + 1 } else { 0 };

        let slacks = short.map(|wait| if wait < TIMER_SLACK { YIELDING_US } else { DOZING_US });
        let slack = slacks.map_or(1, |slacks| slacks[self.short_waits.clamp(1, slacks.len()) - 1]);
        let until = until.filter(|until| *until != Instant::FAR_FUTURE)?;
        let end = Instant::from_micros(until.as_micros().next_multiple_of(slack));

        self.slack = if is_dozing { self.slack + end.since(until) } else { Duration::ZERO };
        Some(end)
    }

    fn next_pause(&mut self, lead: Duration) -> (Activity, Duration) {
        if self.calls_left > 0 {
            let doublings = (self.streak.idle_readings / IDLE_READINGS).min(8);
            return (Activity::ReadingClocks, (lead * (1 << doublings)).clamp(PAUSE_MIN, IDLE_PAUSE_MAX));
        }

        let activity = match (self.spin, self.has_yielded) {
            (Some(_), _) => Activity::Spinning,
            (None, true) => Activity::Yielding,
            (None, false) => Activity::Calling,
        };
        let longest = if self.has_worked { PAUSE_MAX } else { IDLE_PAUSE_MAX };
        self.streak.backoff = (self.streak.backoff * 2).clamp(PAUSE_MIN, longest);
        (activity, self.streak.backoff)
    }
}

impl Kernel {
    /// The current thread reads a clock by a system call.
    pub(crate) fn charge_reading(&mut self) {
        self.thread_mut().slice.count_readings(1);
        self.set_lead(self.clock.lead() + READING_NANOS);
    }

    /// The same for a clock of CPU time, which otherwise moves only in pauses.
    pub(crate) fn charge_cpu_reading(&mut self) {
        self.charge_reading();
        self.thread_mut().slice.charged += Nanos::from(READING_NANOS);
        self.add_cpu_time(READING_NANOS.into());
    }

    /// The time stamp counter has a tick for each nanosecond of uptime.
    pub(super) fn answer_rdtsc(&mut self) {
        let nanos = self.rng.between(RDTSC_NANOS.0, RDTSC_NANOS.1);
        self.set_lead(self.clock.lead() + nanos);

        let ticks = self.clock.uptime() as u64;
        let thread = self.thread_mut();
        thread.slice.count_readings(1);
        thread.slice.streak.idle_readings += RDTSC_WEIGHT - 1;
        thread.context.answer_rdtsc(ticks);
    }

    fn add_cpu_time(&mut self, nanos: Nanos) {
        self.thread_mut().cpu_time += nanos;
        self.process_mut().cpu_time += nanos;
    }

    /// Pauses the current thread, whose slice is spent.
    pub(super) fn pause(&mut self) {
        let now = self.clock.now();
        let lead = Duration::from_nanos(self.clock.lead());
        let slice = &mut self.thread_mut().slice;
        let usual = slice.next_pause(lead);
        let charge = slice.busy.charge();
        let (activity, length) = if charge > usual.1 { (Activity::Looping, charge) } else { usual };
        slice.pause = Some((activity, length));

        let until = Clock::after(now, length.as_nanos() as Nanos);
        self.block(Wait { until: Some(until), ..Wait::uninterruptible() });
        if activity == Activity::Looping {
            self.note_busy_loop(now);
        } else if matches!(activity, Activity::Yielding | Activity::Spinning) {
            self.scheduler.pollers.push((self.current.tid, now));
        }
    }

    /// Gives the current thread a new slice if time has passed since it last ran, and charges it for its pause.
    pub(super) fn renew_slice(&mut self) {
        let now = self.clock.now();
        let slice = &mut self.thread_mut().slice;
        if slice.began == Some(now) {
            return;
        }

        let old = *slice;
        let has_slept = old.pause.is_none() && old.began.is_none_or(|began| now.since(began) >= SLEEP_MIN);
        *slice = Slice {
            began: Some(now),
            calls_left: CALLS,
            readings_left: READINGS,
            busy: if has_slept { BusyLoop::default() } else { old.busy.resumed() },
            spin: old.spin,
            short_waits: old.short_waits,
            slack: old.slack,
            ..Slice::default()
        };
        let Some((began, (activity, length))) = old.began.zip(old.pause) else { return };

        // A poller may be woken early, and a fault may hold any thread for longer.
        let lasted = length.min(now.since(began));
        let cause = match activity {
            Activity::ReadingClocks => Some(DelayCause::ClockReadings),
            Activity::Yielding => Some(DelayCause::Yields),
            Activity::Spinning => Some(DelayCause::Spins),
            Activity::Calling | Activity::Looping => None,
        };
        let delay = old.streak.delay + cause.map_or(Duration::ZERO, |_| lasted);
        if let Some(cause) = cause {
            self.note_delay(cause, delay);
        }

        let fewer_calls = self.rng.between(0, 100);
        let slice = &mut self.thread_mut().slice;
        slice.streak = Streak { delay, ..old.streak };
        slice.calls_left -= fewer_calls.cast_signed();
        slice.readings_left -= fewer_calls / 8;

        self.add_cpu_time((lasted.as_nanos() as Nanos - old.charged).max(0));
        self.fire_cpu_timers(self.current.pid);
        self.enforce_cpu_limit();
    }

    /// Tells the drill, once for each boot, program and cause, that the simulation has held the current thread up for long.
    pub(super) fn note_delay(&mut self, cause: DelayCause, length: Duration) {
        if length < Delay::NOTICEABLE {
            return;
        }

        let delay = Delay { program: String::from_utf8_lossy(&self.process().name).into_owned(), cause };
        if !self.scheduler.delays.contains(&delay) {
            self.scheduler.delays.push(delay.clone());
            self.outbox.captured.push(Captured::Delay(delay));
        }
    }
}
