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

use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};

use firedrill_world::{Duration, Instant};
use tokio::runtime::Handle;

use super::engine::TurmoilEngine;
use super::fabric::Fabric;
use super::timers::{HostRuntime, MainTask};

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
