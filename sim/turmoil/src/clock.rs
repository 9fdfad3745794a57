//! The clocks that `std::time` reads in a forked run.
//!
//! The monotonic clock of a host is tokio's, so that a deadline means the same to both. Its wall clock follows that, with the steps
//! and the drift of the drill. tokio's clock stands still within a poll, so code that keeps reading a clock moves it itself.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use firedrill_world::{FaultId, HostIx, micros};

use crate::logs;

/// Leaves room for code that subtracts from an `Instant`.
const UPTIME: Duration = Duration::from_secs(400 * 86_400);
/// turmoil lets each new runtime sleep for this long.
const HEAD_START: Duration = Duration::from_millis(1);
const MILLION: i128 = 1_000_000;
/// After so many readings of one moment, the reader is probably waiting for the clock.
const FREE_READINGS: u64 = 1_000;
/// Each further reading takes about as long as a real one. That time doubles now and then, so that a long wait stays cheap.
const READING_TAKES: Duration = Duration::from_nanos(20);
const DOUBLES_EVERY: u64 = 2_048;
const DOUBLINGS_MAX: u64 = 16;

static IS_SIMULATED: AtomicBool = AtomicBool::new(false);
/// The latest simulated time that was seen. Code outside of hosts reads it, also on other threads.
static ELAPSED_US: AtomicU64 = AtomicU64::new(0);
static EPOCH_US: AtomicU64 = AtomicU64::new(0);

/// Whether any clock has been moved ahead of the simulation in this run.
static HAS_WAITED: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The host and the moment of the last reading on this thread, and how often that was repeated.
    static READINGS: Cell<(Option<usize>, Duration, u64)> = const { Cell::new((None, Duration::ZERO, 0)) };
    /// Whether that was a reading of the time-stamp counter.
    static HAS_READ_COUNTER: Cell<bool> = const { Cell::new(false) };
    /// The end of the last expired [`Wait`] or busy wait on this thread, for each host that runs on it.
    static WAITED_UNTIL: RefCell<BTreeMap<Option<usize>, Duration>> = const { RefCell::new(BTreeMap::new()) };
    /// When the run began. It is set only on the thread of the run, and only while tokio may be asked for the time.
    static ORIGIN: Cell<Option<Instant>> = const { Cell::new(None) };
    /// Set by each reading that tokio has no part in.
    static IS_OUTSIDE: Cell<bool> = const { Cell::new(false) };
    /// The last answer of tokio, and its distance from the origin. tokio itself reads the clock several times in each tick.
    static LAST: Cell<Option<(Instant, Duration)>> = const { Cell::new(None) };
    static WALL_CLOCKS: RefCell<Vec<WallClock>> = const { RefCell::new(Vec::new()) };
}

/// How the wall clock of one host differs from true time.
#[derive(Clone, Default)]
struct WallClock {
    /// The offset at `since_us`, from which it drifts.
    offset_us: i128,
    since_us: i128,
    drift_ppm: i128,
    /// Its faults, and how many of them came before its last reading.
    faults: Vec<FaultId>,
    faults_seen: usize,
}

impl WallClock {
    const fn offset_at(&self, now_us: i128) -> i128 {
        self.offset_us + (now_us - self.since_us) * self.drift_ppm / MILLION
    }
}

/// Simulates the clocks of this process from now on. The calling thread plays the run.
#[expect(clippy::disallowed_methods, reason = "it reads the simulated clock")]
pub(crate) fn simulate() {
    IS_SIMULATED.store(true, Relaxed);
    ORIGIN.set(Some(Instant::now()));
}

pub(crate) fn is_simulated() -> bool {
    IS_SIMULATED.load(Relaxed)
}

pub(crate) fn set_epoch(since_unix_epoch: Duration) {
    EPOCH_US.store(micros(since_unix_epoch), Relaxed);
}

pub(crate) fn advance(elapsed: Duration) {
    // Only the thread of the run writes it, and an atomic maximum would cost as much as the rest of a reading.
    let elapsed_us = micros(elapsed);
    if is_simulated() && elapsed_us > ELAPSED_US.load(Relaxed) {
        ELAPSED_US.store(elapsed_us, Relaxed);
    }
}

/// Runs code in which the current runtime, if any, is not that of a running host.
pub(crate) fn outside_hosts<T>(code: impl FnOnce() -> T) -> T {
    let origin = ORIGIN.take();
    let result = code();
    ORIGIN.set(origin);
    result
}

/// The time on tokio's clock, if a host is running.
fn in_host() -> Option<Duration> {
    let Some(origin) = ORIGIN.get() else {
        IS_OUTSIDE.set(true);
        return None;
    };

    // Without a runtime, tokio reads the clock of std, which comes back to this function.
    IS_OUTSIDE.set(false);
    let now = outside_hosts(tokio::time::Instant::now).into_std();
    if IS_OUTSIDE.get() {
        return None;
    }
    if let Some((_, elapsed)) = LAST.get().filter(|(last, _)| *last == now) {
        return Some(elapsed);
    }

    let elapsed = now.saturating_duration_since(origin);
    LAST.set(Some((now, elapsed)));
    advance(elapsed.saturating_sub(HEAD_START));
    Some(elapsed)
}

/// A blocking call with a timeout.
///
/// The simulation usually stands still meanwhile, and a caller that compares the clock with its deadline would wait for ever. So the
/// clocks of that thread or host jump to the deadline, and stay there until the simulation has caught up.
pub(crate) struct Wait {
    began: Duration,
}

impl Wait {
    /// `None` outside of a run, and when tokio parks until a blocking task ends: how often that wait expires depends on real time.
    pub(crate) fn begin() -> Option<Self> {
        if !is_simulated() || in_host().is_some() && tokio::task::try_id().is_none() {
            return None;
        }
        Some(Self { began: monotonic() })
    }

    pub(crate) fn expire(self, length: Duration) {
        jump_to(self.began + length);
    }
}

fn jump_to(moment: Duration) {
    HAS_WAITED.store(true, Relaxed);

    // A thread that is ending has no entry any more. An allocator may read the clock while the entry is added.
    let _ =
        WAITED_UNTIL.try_with(|ends| ends.try_borrow_mut().map(|mut ends| ends.insert(logs::host(), moment)));
}

/// Moves the clock of a caller that keeps reading the same moment.
fn count_reading(uptime: Duration) {
    let (host, moment, before) = READINGS.get();
    let count = if (host, moment) == (logs::host(), uptime) { before + 1 } else { 0 };
    READINGS.set((logs::host(), uptime, count));
    HAS_READ_COUNTER.set(false);

    if let Some(surplus) = count.checked_sub(FREE_READINGS) {
        let doublings = (surplus / DOUBLES_EVERY).min(DOUBLINGS_MAX);
        jump_to(uptime.max(waited_until()) + READING_TAKES * (1 << doublings));
    }
}

fn waited_until() -> Duration {
    if !HAS_WAITED.load(Relaxed) {
        return Duration::ZERO;
    }

    let end = WAITED_UNTIL.try_with(|ends| ends.try_borrow().ok()?.get(&logs::host()).copied());
    end.ok().flatten().unwrap_or_default()
}

/// The simulated uptime. A reading that `counts` may move the caller's clock ahead of it.
fn uptime(counts: bool) -> Duration {
    let in_host = in_host();
    let uptime = UPTIME + in_host.unwrap_or_else(|| Duration::from_micros(ELAPSED_US.load(Relaxed)));

    // How often tokio reads the clock between tasks can depend on real time.
    if counts && (in_host.is_none() || tokio::task::try_id().is_some()) {
        count_reading(uptime);
    }
    uptime
}

pub(crate) fn monotonic() -> Duration {
    uptime(true).max(waited_until())
}

/// The monotonic clock for the time-stamp counter. A reading right after one of a clock shows the same time, so a calibration is exact.
#[cfg(target_arch = "x86_64")]
pub(crate) fn for_counter() -> Duration {
    let now = uptime(HAS_READ_COUNTER.get()).max(waited_until());
    HAS_READ_COUNTER.set(true);
    now
}

pub(crate) fn wall() -> Duration {
    let elapsed_us = in_host().map(|elapsed| micros(elapsed.saturating_sub(HEAD_START)));
    let elapsed_us = i128::from(elapsed_us.unwrap_or_else(|| ELAPSED_US.load(Relaxed)));

    let offset_us = logs::host().and_then(|host| {
        let read = |clocks: &RefCell<Vec<WallClock>>| {
            let mut clocks = clocks.try_borrow_mut().ok()?;
            let clock = clocks.get_mut(host)?;
            clock.faults_seen = clock.faults.len();
            Some(clock.offset_at(elapsed_us))
        };
        WALL_CLOCKS.try_with(read).ok()?
    });

    // Linux cannot be set to a time before 1970 either.
    let now_us = i128::from(EPOCH_US.load(Relaxed)) + elapsed_us + offset_us.unwrap_or(0);
    let uptime = uptime(true);
    Duration::from_micros(u64::try_from(now_us).unwrap_or(0)) + waited_until().saturating_sub(uptime)
}

/// The wall clock of the running host, with or without `isolate!`. This serves `firedrill-sim-node`, and may change.
pub fn host_wall_clock() -> Option<Duration> {
    if is_simulated() { Some(wall()) } else { turmoil::since_epoch() }
}

pub(crate) fn step(host: HostIx, by_us: i64, fault: FaultId) {
    change(host, fault, |clock| clock.offset_us += i128::from(by_us));
}

pub(crate) fn set_rate(host: HostIx, rate_ppm: u32, fault: FaultId) {
    change(host, fault, |clock| clock.drift_ppm = i128::from(rate_ppm) - MILLION);
}

fn change(HostIx(host): HostIx, fault: FaultId, edit: impl FnOnce(&mut WallClock)) {
    WALL_CLOCKS.with_borrow_mut(|clocks| {
        clocks.resize(clocks.len().max(host + 1), WallClock::default());
        let clock = &mut clocks[host];
        let now_us = i128::from(ELAPSED_US.load(Relaxed));

        clock.offset_us = clock.offset_at(now_us);
        clock.since_us = now_us;
        clock.faults.push(fault);
        edit(clock);
    });
}

/// Whether a host has read its wall clock after this fault changed it.
pub(crate) fn had_effect(fault: FaultId) -> bool {
    WALL_CLOCKS.with_borrow(|clocks| clocks.iter().any(|it| it.faults[..it.faults_seen].contains(&fault)))
}
