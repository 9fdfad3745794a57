//! Leaps over the ticks in which nothing happens. A tick costs turmoil the cube of the hosts, whether they have work or not.
//!
//! turmoil has no way to skip time, but each host has a paused tokio clock. A leap is one tick in which a task on every host advances
//! that clock by many ticks. True time is turmoil's, plus what was leapt.
//!
//! A leap moves no event to another moment. It can reorder what one host does within a millisecond, as tokio picks its next task by
//! how often it has looked for one.
//!
//! Invariant: no timer is due within a leap, as it would fire late. tokio does not tell its next timer, so whatever sleeps on a host
//! announces it first: the node through its injected clock and scheduler, everything else through [`Fabric::sleep`].

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use firedrill_world::{Duration, Instant, micros};
use tokio::sync::Notify;

use super::fabric::Fabric;

/// The resolution of tokio's timers.
const GRAIN: Duration = Duration::from_millis(1);

/// When hosts have work next, and how much time they have leapt.
#[derive(Default)]
pub(super) struct Idle {
    /// How many timers fire at each instant. One that the node has cancelled stays, and only costs a tick.
    timers: BTreeMap<Instant, u32>,
    /// By how much true time is ahead of turmoil's.
    pub(super) leapt: Duration,
    /// The length of the leap that is under way.
    leap: Duration,
    /// Wakes the task that advances the clock of a host, as long as that host runs.
    clocks: Vec<Weak<Notify>>,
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

    /// Makes the next tick a leap, up to the tick of the next timer or of `limit`. Returns by how much that is longer than a tick.
    pub(super) fn begin_leap(&mut self, now: Instant, limit: Instant, tick: Duration) -> Duration {
        // The driver sleeps at least a grain, also for a timer that is due.
        while self.timers.keys().next().is_some_and(|at| at.after(GRAIN) < now) {
            self.timers.pop_first();
        }
        let next = self.timers.keys().next().map_or(limit, |timer| limit.min(*timer));
        let ticks = micros(next.since(now)) / micros(tick);
        if ticks < 2 {
            return Duration::ZERO;
        }
        self.leap = Duration::from_micros(ticks * micros(tick));
        self.clocks.retain(|clock| clock.upgrade().inspect(|clock| clock.notify_one()).is_some());
        self.leap - tick
    }
}

impl Fabric {
    /// Makes the host on which this is called take part in leaps.
    pub(super) fn follow_leaps(&self) {
        let (fabric, begins) = (self.clone(), Arc::new(Notify::new()));
        self.lock().idle.clocks.push(Arc::downgrade(&begins));
        tokio::spawn(async move {
            loop {
                begins.notified().await;
                let leap = fabric.lock().idle.leap;
                tokio::time::advance(leap).await;
            }
        });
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
