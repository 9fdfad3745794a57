//! Leaps over the ticks in which nothing happens. A tick costs turmoil the cube of the hosts, whether they have work or not.
//!
//! turmoil has no way to skip time, but each host has a paused tokio clock. A leap advances all of these clocks between two ticks,
//! without running any host. True time is turmoil's, plus what was leapt.
//!
//! A leap moves no event to another moment. It can reorder what one host does within a millisecond, as tokio picks its next task by
//! how often it has looked for one, and only processes its timers again once the host has run out of tasks.
//!
//! Invariants:
//! - No timer is due within a leap, as it would fire late. tokio does not tell its next timer, so whatever sleeps on a host announces
//!   it first: the node through its injected clock and scheduler, everything else through [`Fabric::sleep`].
//! - No task is runnable when a leap begins. Hosts must not use `spawn_local`, since tokio does not report the queue of such tasks.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Wake, Waker};

use firedrill_world::{Duration, Instant, micros};
use tokio::runtime::Handle;

use super::engine::TurmoilEngine;
use super::fabric::Fabric;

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
    runtimes: Vec<Weak<OnceLock<HostRuntime>>>,
}

impl Idle {
    /// A timer is set, to fire after `span`. Returns when that is.
    pub(super) fn announce(&mut self, now: Instant, span: Duration) -> Instant {
        let grains = micros(span).div_ceil(micros(GRAIN));
        let at = now.after(Duration::from_micros(grains.saturating_mul(micros(GRAIN))));
        *self.timers.entry(at).or_default() += 1;
        at
    }

    fn cancel(&mut self, at: Instant) {
        if let Some(count @ 2..) = self.timers.remove(&at) {
            self.timers.insert(at, count - 1);
        }
    }

    /// The whole ticks from `now` to at most `limit` in which no host has work, unless a packet arrives.
    fn span(&mut self, now: Instant, limit: Instant, tick: Duration) -> Duration {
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
    fn leap(&mut self, span: Duration) {
        self.runtimes.retain(|runtime| runtime.strong_count() > 0);
        for runtime in self.runtimes.iter().filter_map(Weak::upgrade) {
            runtime.get().expect("a host that has yet to run prevents leaps").advance(span);
        }
        self.leapt += span;
    }
}

impl TurmoilEngine {
    /// Runs every tick from now on, idle or not. Tests compare leaps with such a run.
    #[doc(hidden)]
    pub const fn disable_leaps(&mut self) {
        self.may_leap = false;
    }

    /// Skips the ticks before `until` in which no host has work. Returns whether there were any.
    pub(super) fn leap(&self, until: Instant) -> bool {
        let span = {
            let state = &mut *self.fabric.lock();
            let limit = state.late.iter().map(|late| late.at).fold(until, Instant::min);
            state.idle.span(state.ticked_to, limit, state.tick)
        };
        if !self.may_leap || span.is_zero() || self.has_packets() {
            return false;
        }

        self.fabric.lock().idle.leap(span);
        self.catch_up();
        // Readiness can lapse with time alone.
        self.observe_readiness();
        true
    }

    fn has_packets(&self) -> bool {
        let mut any = false;
        self.sim.links(|links| any = links.flatten().next().is_some());
        any
    }
}

/// The tokio runtime of a host, as seen between two ticks.
struct HostRuntime {
    handle: Handle,
    main_task: Arc<MainTask>,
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
struct MainTask {
    waker: Waker,
    is_woken: AtomicBool,
}

impl Wake for MainTask {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Relaxed);
        self.waker.wake_by_ref();
    }
}

impl Fabric {
    /// Wraps the main task of a host, so that the host takes part in leaps.
    pub(super) fn follow_leaps<F: Future>(&self, main: F) -> impl Future<Output = F::Output> + use<F> {
        let runtime = Arc::new(OnceLock::new());
        self.lock().idle.runtimes.push(Arc::downgrade(&runtime));

        async move {
            // The future is a whole task, so its first waker stays valid.
            let waker = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
            let main_task = Arc::new(MainTask { waker, is_woken: AtomicBool::new(false) });
            let recording_waker = Waker::from(Arc::clone(&main_task));
            let runtime = runtime.get_or_init(|| HostRuntime { handle: Handle::current(), main_task });

            let mut main = pin!(main);
            poll_fn(|_| {
                runtime.main_task.is_woken.store(false, Ordering::Relaxed);
                main.as_mut().poll(&mut Context::from_waker(&recording_waker))
            })
            .await
        }
    }

    /// No leap passes over the end of this span, which is returned.
    pub(super) fn announce(&self, span: Duration) -> Instant {
        let mut state = self.lock();
        let now = state.now();
        state.idle.announce(now, span)
    }

    /// Sleeps on a host.
    pub(super) async fn sleep(&self, span: Duration) {
        self.announce(span);
        tokio::time::sleep(span).await;
    }

    /// Runs a future on a host for at most `limit`.
    pub(super) async fn timeout<F: Future>(&self, limit: Duration, future: F) -> Option<F::Output> {
        let deadline = self.announce(limit);
        let output = tokio::time::timeout(limit, future).await;

        self.lock().idle.cancel(deadline);
        output.ok()
    }
}
