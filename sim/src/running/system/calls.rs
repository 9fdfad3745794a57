//! The system calls of programs, as far as steps wait for them or a run keeps them.
//!
//! Watching changes nothing in a run until a [breakpoint](crate::model::scenario::Operation) is hit.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill_world::{HostIx, Instant};

use crate::model::record::Call;
use crate::model::scenario::{Breakpoint, Operation, StepIx};

struct Armed {
    step: StepIx,
    breakpoint: Breakpoint,
    each_time: bool,
    /// Whether its `from` has come.
    counts: bool,
    seen: u64,
}

#[derive(Default)]
struct State {
    armed: Vec<Armed>,
    keeps_calls: bool,
    /// Since the conductor looked last.
    calls: Vec<Call>,
    hits: Vec<Hit>,
}

/// A breakpoint that was hit, with the call in words. The story has a line of a log already.
pub(crate) type Hit = (StepIx, HostIx, Option<String>);

/// What the conductor and all nodes of a run share.
#[derive(Clone, Default)]
pub(crate) struct Calls {
    state: Arc<Mutex<State>>,
    /// Whether anybody has asked. Most runs take no lock.
    is_on: Arc<AtomicBool>,
}

impl Calls {
    pub(crate) fn new(keeps_calls: bool) -> Self {
        let state = State { keeps_calls, ..State::default() };
        Self { state: Arc::new(Mutex::new(state)), is_on: Arc::new(AtomicBool::new(keeps_calls)) }
    }

    pub(crate) fn keep(&self, keeps_calls: bool) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.keeps_calls = keeps_calls;
        state.calls.clear();
        self.is_on.store(keeps_calls || !state.armed.is_empty() || !state.hits.is_empty(), Ordering::Relaxed);
    }

    fn state(&self) -> Option<MutexGuard<'_, State>> {
        let is_on = self.is_on.load(Ordering::Relaxed);
        is_on.then(|| self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn of_host(&self, host: HostIx) -> CallWatch {
        CallWatch { calls: self.clone(), host }
    }

    pub(crate) fn arm(&self, step: StepIx, breakpoint: Breakpoint, each_time: bool) {
        self.is_on.store(true, Ordering::Relaxed);
        if let Some(mut state) = self.state() {
            state.armed.push(Armed { step, breakpoint, each_time, counts: false, seen: 0 });
        }
    }

    pub(crate) fn disarm(&self, first: StepIx) {
        self.state().iter_mut().for_each(|state| state.armed.retain(|armed| armed.step < first));
    }

    /// Lets the breakpoints count whose time has come. Returns when that of the next one comes.
    pub(crate) fn advance(&self, now: Instant) -> Option<Instant> {
        let later = |armed: &mut Armed| {
            let from = Instant::ZERO.after(armed.breakpoint.from.unwrap_or_default());
            armed.counts = from <= now;
            (!armed.counts).then_some(from)
        };
        self.state()?.armed.iter_mut().filter_map(later).min()
    }

    /// What has happened since the last time.
    pub(crate) fn take(&self) -> Option<(Vec<Call>, Vec<Hit>)> {
        self.state().map(|mut state| (std::mem::take(&mut state.calls), std::mem::take(&mut state.hits)))
    }

    /// Counts a line for the breakpoints whose text it `has`.
    pub(crate) fn printed(&self, host: HostIx, has: impl Fn(&str) -> bool) {
        if let Some(mut state) = self.state() {
            state.count(host, Operation::Log, "", |breakpoint| has(&breakpoint.object));
        }
    }
}

impl State {
    /// Returns whether a breakpoint is hit.
    fn count(
        &mut self,
        host: HostIx,
        operation: Operation,
        object: &str,
        matches: impl Fn(&Breakpoint) -> bool,
    ) -> bool {
        let before = self.hits.len();
        self.armed.retain_mut(|Armed { step, breakpoint, each_time, counts, seen }| {
            if !*counts || !breakpoint.watches(host, operation) || !matches(breakpoint) {
                return true;
            }
            *seen += 1;
            let is_hit = seen.is_multiple_of(breakpoint.nth);
            if is_hit {
                self.hits.push((*step, host, (operation != Operation::Log).then(|| operation.done(object))));
            }
            !is_hit || *each_time
        });
        self.hits.len() > before
    }
}

/// Where one node reports its calls.
#[derive(Clone)]
pub struct CallWatch {
    calls: Calls,
    host: HostIx,
}

impl CallWatch {
    /// Whether such a call has to be [reported](Self::report).
    pub fn wants(&self, operation: Operation) -> bool {
        let watches = |armed: &Armed| armed.counts && armed.breakpoint.watches(self.host, operation);
        self.calls.state().is_some_and(|state| state.keeps_calls || state.armed.iter().any(watches))
    }

    /// Reports a call, by its path or port. Returns whether the node has to stand still until its next input, as a step fires.
    pub fn report(&self, operation: Operation, object: String, site: impl FnOnce() -> String) -> bool {
        let Some(mut state) = self.calls.state() else { return false };
        let is_hit = state.count(self.host, operation, &object, |breakpoint| breakpoint.matches(&object));
        if state.keeps_calls {
            state.calls.push(Call { at_us: 0, host: self.host.0, operation, object, site: site() });
        }
        is_hit
    }
}
