//! The timers and runnable tasks of all hosts, which show for how long none of them has work.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Wake, Waker};

use firedrill_world::{Duration, Instant, micros};
use tokio::runtime::Handle;

/// The resolution of tokio's timers.
pub(super) const GRAIN: Duration = Duration::from_millis(1);

/// When hosts have work next, and how much time they have leapt.
#[derive(Default)]
pub(super) struct Idle {
    /// How many timers fire at each instant. One that the node has cancelled stays, and only costs a tick.
    timers: BTreeMap<Instant, u32>,
    /// By how much true time is ahead of turmoil's.
    pub(super) leapt: Duration,
    /// One for each boot, owned by its main task. It is unset until that task has first run.
    pub(super) runtimes: Vec<Weak<OnceLock<HostRuntime>>>,
}

impl Idle {
    /// A timer is set, to fire after `span`. Returns when that is.
    pub(super) fn announce(&mut self, now: Instant, span: Duration) -> Instant {
        let grains = micros(span).div_ceil(micros(GRAIN));
        let at = now.after(Duration::from_micros(grains.saturating_mul(micros(GRAIN))));
        *self.timers.entry(at).or_default() += 1;
        at
    }

    pub(super) fn cancel(&mut self, at: Instant) {
        if let Some(count @ 2..) = self.timers.remove(&at) {
            self.timers.insert(at, count - 1);
        }
    }

    /// The whole ticks from `now` to at most `limit` in which no host has work, unless a packet arrives.
    pub(super) fn span(&mut self, now: Instant, limit: Instant, tick: Duration) -> Duration {
        // A timer of this very instant has fired, but its task only runs in the next tick.
        while self.timers.keys().next().is_some_and(|at| *at < now) {
            self.timers.pop_first();
        }

        let next = self.timers.keys().next().map_or(limit, |timer| limit.min(*timer));
        let ticks = micros(next.since(now)) / micros(tick);
        if ticks == 0 || self.has_runnable_task() {
            return Duration::ZERO;
        }
        Duration::from_micros(ticks * micros(tick))
    }

    fn has_runnable_task(&self) -> bool {
        let mut runtimes = self.runtimes.iter().filter_map(Weak::upgrade);
        runtimes.any(|runtime| runtime.get().is_none_or(HostRuntime::has_runnable_task))
    }

    /// Advances the clock of every host that runs.
    pub(super) fn leap(&mut self, span: Duration) {
        self.runtimes.retain(|runtime| runtime.strong_count() > 0);
        for runtime in self.runtimes.iter().filter_map(Weak::upgrade) {
            runtime.get().expect("a host that has yet to run prevents leaps").advance(span);
        }
        self.leapt += span;
    }
}

/// The tokio runtime of a host, as seen between two ticks.
pub(super) struct HostRuntime {
    pub(super) handle: Handle,
    pub(super) main_task: Arc<MainTask>,
}

impl HostRuntime {
    /// A paused clock only reaches the end of a tick once the local queue is empty. What wakes a task after that is either a timer, or
    /// comes from outside of the runtime and uses the global queue.
    fn has_runnable_task(&self) -> bool {
        self.main_task.is_woken.load(Ordering::Relaxed) || self.handle.metrics().global_queue_depth() > 0
    }

    fn advance(&self, span: Duration) {
        let _entered = self.handle.enter();
        let before = tokio::time::Instant::now();

        // The rest of this future only yields to the scheduler.
        let _ = pin!(tokio::time::advance(span)).poll(&mut Context::from_waker(Waker::noop()));
        assert_eq!(before.elapsed(), span, "tokio advances its clock in the first poll");
    }
}

/// Records wake-ups of a host's main task. turmoil runs it in a `LocalSet`, which tokio's metrics do not cover.
pub(super) struct MainTask {
    pub(super) waker: Waker,
    pub(super) is_woken: AtomicBool,
}

impl Wake for MainTask {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Relaxed);
        self.waker.wake_by_ref();
    }
}
