//! The system calls of programs and the calls of state machines, as far as steps wait for them or a run keeps them.
//!
//! Watching changes nothing in a run until a [breakpoint](crate::model::scenario::Operation) is hit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill_world::{Handled, HostIx, Instant, Machine, Trigger};

use crate::model::record::{Call, FirstStart, InFlight};
use crate::model::scenario::{Breakpoint, Operation, RequestKind, StepIx};
use crate::model::text::Secrets;

/// How many of the kinds that a step did not wait for are remembered.
const OTHER_KINDS_MAX: usize = 12;

struct Armed {
    step: StepIx,
    breakpoint: Breakpoint,
    each_time: bool,
    /// Whether its `from` has come.
    counts: bool,
    /// Whether it ignores the request in flight, because it has missed the first calls of that request.
    awaits_request: bool,
    seen: u64,
    /// When each host last made a matching call, by its own clock.
    last_seen: BTreeMap<HostIx, Instant>,
}

#[derive(Default)]
struct State {
    armed: Vec<Armed>,
    keeps_calls: bool,
    /// A breakpoint names a kind of request as outputs show it.
    secrets: Secrets,
    /// Since the conductor looked last.
    calls: Vec<Call>,
    hits: Vec<Hit>,
    /// For each step that waits for a kind of request or file, the other kinds that have come.
    other_kinds: BTreeMap<StepIx, BTreeSet<String>>,
    /// The request of each built-in client that waits for an answer, and how many there have been.
    in_flight: BTreeMap<HostIx, InFlight>,
    requests: u64,
    /// The kind of the last request, and of the last reply, by host, operation, peer and port.
    last_exchanges: BTreeMap<(HostIx, Operation, HostIx, u16), RequestKind>,
    /// The hosts whose programs are in their first start.
    starting: BTreeSet<HostIx>,
    first_starts: BTreeMap<HostIx, FirstStart>,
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
    pub(crate) fn new(keeps_calls: bool, secrets: Secrets) -> Self {
        let state = State { keeps_calls, secrets, ..State::default() };
        Self { state: Arc::new(Mutex::new(state)), is_on: Arc::new(AtomicBool::new(keeps_calls)) }
    }

    pub(crate) fn keep(&self, keeps_calls: bool) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.keeps_calls = keeps_calls;
        state.calls.clear();
        self.is_on.store(state.is_needed(), Ordering::Relaxed);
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
            state.other_kinds.remove(&step);
            state.armed.push(Armed {
                step,
                awaits_request: breakpoint.filter.during.is_some()
                    && breakpoint.from.is_some_and(|from| !from.is_zero()),
                breakpoint,
                each_time,
                counts: false,
                seen: 0,
                last_seen: BTreeMap::new(),
            });
        }
    }

    /// While a host is starting, its syncs and sends are counted.
    pub(crate) fn set_starting(&self, host: HostIx, is_starting: bool) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if is_starting {
            state.starting.insert(host);
        } else {
            state.starting.remove(&host);
        }
        self.is_on.store(state.is_needed(), Ordering::Relaxed);
    }

    pub(crate) fn first_start(&self, host: HostIx) -> FirstStart {
        let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.first_starts.get(&host).copied().unwrap_or_default()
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

    /// The kinds that came while this step waited for another. They help to correct a misspelt kind.
    pub(crate) fn other_kinds(&self, step: StepIx) -> Vec<String> {
        let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.other_kinds.get(&step).into_iter().flatten().cloned().collect()
    }

    /// Counts what a state machine has done with one input.
    pub(crate) fn note_handled<M: Machine>(&self, handled: &Handled<'_, M>) {
        let Some((summary, mut state)) = handled.effects.summary().zip(self.state()) else { return };

        let input = match handled.trigger {
            Trigger::Boot => "boot",
            Trigger::Wake => "timer",
            Trigger::Deliver | Trigger::Answered(_) => "message",
            Trigger::Request(_) => "request",
            Trigger::Persisted(_) => "write",
            Trigger::Stop => "stop",
        };
        let mut note = |operation, object: &str, follows: Option<&str>| {
            let call = Call {
                at_us: 0,
                host: handled.host.0,
                operation,
                object: object.to_owned(),
                exchange: None,
                site: String::new(),
                during: None,
                follows: follows.map(str::to_owned),
            };
            state.note(handled.at, call, String::new);
        };

        if handled.trigger == Trigger::Wake {
            note(Operation::Timer, "", None);
        }
        if summary.has_written {
            note(Operation::Write, "", Some(input));
        }
        for kind in &summary.kinds_sent {
            note(Operation::Message, kind, Some(input));
        }
        if !handled.effects.responses().is_empty() {
            note(Operation::Answer, "", Some(input));
        }
    }

    /// Counts a line for the breakpoints whose text it `has`.
    pub(crate) fn printed(&self, host: HostIx, has: impl Fn(&str) -> bool) {
        if let Some(mut state) = self.state() {
            state.count(host, Operation::Log, Instant::ZERO, || None, |breakpoint| has(&breakpoint.object));
        }
    }
}

impl State {
    fn is_needed(&self) -> bool {
        self.keeps_calls || !self.armed.is_empty() || !self.hits.is_empty() || !self.starting.is_empty()
    }

    /// Returns whether a breakpoint is hit. `describe` gives the call in words.
    fn count(
        &mut self,
        host: HostIx,
        operation: Operation,
        now: Instant,
        describe: impl Fn() -> Option<String>,
        matches: impl Fn(&Breakpoint) -> bool,
    ) -> bool {
        let before = self.hits.len();
        self.armed.retain_mut(
            |Armed { step, breakpoint, each_time, counts, awaits_request, seen, last_seen }| {
                if !*counts || *awaits_request || !breakpoint.watches(host, operation) || !matches(breakpoint)
                {
                    return true;
                }
                let gap = last_seen.insert(host, now).map(|last| now.since(last));
                if !breakpoint.filter.admits_gap(gap) {
                    return true;
                }

                *seen += 1;
                let is_hit = seen.is_multiple_of(breakpoint.nth);
                if is_hit {
                    self.hits.push((*step, host, describe()));
                }
                !is_hit || *each_time
            },
        );
        self.hits.len() > before
    }

    /// Counts a call, and keeps it if the run does. Returns whether a breakpoint is hit.
    fn note(&mut self, now: Instant, mut call: Call, site: impl FnOnce() -> String) -> bool {
        if self.in_flight.len() == 1 {
            call.during = self.in_flight.values().next().cloned();
        }

        let is_starting = self.starting.contains(&HostIx(call.host));
        if is_starting {
            self.first_starts.entry(HostIx(call.host)).or_default().count(call.operation);
        }

        let request = call.exchange.as_ref().map(|(_, request)| request);
        let matches = |breakpoint: &Breakpoint| {
            call.fits(breakpoint)
                && (is_starting || !breakpoint.filter.first_start)
                && breakpoint.filter.during.as_ref().is_none_or(|label| call.is_during(label))
        };
        let describe = || Some(call.operation.done(&call.object, request));
        let is_hit = self.count(HostIx(call.host), call.operation, now, describe, matches);

        self.note_other_kinds(&call);
        if self.keeps_calls {
            self.calls.push(Call { site: site(), ..call });
        }
        is_hit
    }

    fn note_other_kinds(&mut self, call: &Call) {
        for Armed { step, breakpoint, counts, .. } in &self.armed {
            if !*counts || !breakpoint.watches(HostIx(call.host), call.operation) {
                continue;
            }

            let other = match (&breakpoint.filter.during, &call.during) {
                (Some(wanted), Some(request)) if *wanted != request.label => {
                    call.fits(breakpoint).then(|| format!("the same during {}", request.label))
                }
                (Some(_), None) => None,
                _ => breakpoint.other_kind(&call.object, call.exchange.as_ref().map(|(_, request)| request)),
            };
            if let Some(kind) = other {
                let kinds = self.other_kinds.entry(*step).or_default();
                if kinds.len() < OTHER_KINDS_MAX {
                    kinds.insert(kind);
                }
            }
        }
    }

    fn counting(&self) -> impl Iterator<Item = &Breakpoint> {
        self.armed.iter().filter(|armed| armed.counts).map(|armed| &armed.breakpoint)
    }
}

/// Where one node reports its calls.
#[derive(Clone)]
pub struct CallWatch {
    calls: Calls,
    host: HostIx,
}

/// What a node has to watch, beyond its system calls.
#[derive(Debug, Clone, Default)]
pub struct Watched {
    /// Whether to report requests and replies.
    pub exchanges: bool,
    /// Whether to report a sample of repeated clock readings.
    pub samples_readings: bool,
    /// The system calls after which each repeated reading has to be reported. An empty name stands for all.
    pub readings_after: Vec<String>,
}

impl CallWatch {
    /// Whether such a call has to be [reported](Self::report).
    pub fn wants(&self, operation: Operation) -> bool {
        let watches = |breakpoint: &Breakpoint| breakpoint.watches(self.host, operation);
        self.calls.state().is_some_and(|state| {
            let is_counted =
                FirstStart::OPERATIONS.contains(&operation) && state.starting.contains(&self.host);
            state.keeps_calls || is_counted || state.counting().any(watches)
        })
    }

    /// The built-in client of this node has sent a request with this label, or is done with its request.
    #[doc(hidden)]
    pub fn note_request_in_flight(&self, label: Option<String>) {
        // A breakpoint may be armed in the middle of the request.
        let mut state = self.calls.state.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(label) = label else {
            state.in_flight.remove(&self.host);
            return;
        };

        state.requests += 1;
        let request = InFlight { label: state.secrets.mask(&label).into_owned(), number: state.requests };
        state.in_flight.insert(self.host, request);
        for armed in state.armed.iter_mut().filter(|armed| armed.breakpoint.filter.during.is_some()) {
            armed.seen = 0;
            armed.awaits_request &= !armed.counts;
        }
    }

    /// The steps whose breakpoints this node has hit since the conductor looked last.
    pub fn hit_steps(&self) -> Vec<StepIx> {
        let Some(state) = self.calls.state() else { return Vec::new() };
        state.hits.iter().filter(|(_, host, _)| *host == self.host).map(|(step, ..)| *step).collect()
    }

    /// It stays the same until the node's next input, or until a breakpoint is hit.
    pub fn watched(&self) -> Watched {
        let Some(state) = self.calls.state() else { return Watched::default() };

        let readings = state.counting().filter(|breakpoint| breakpoint.watches(self.host, Operation::Clock));
        Watched {
            exchanges: state.keeps_calls
                || state.counting().any(|breakpoint| breakpoint.operation.is_of_exchange()),
            samples_readings: state.keeps_calls,
            readings_after: readings.map(|breakpoint| breakpoint.object.clone()).collect(),
        }
    }

    /// Reports a call, by its path or port. Returns whether the node has to stand still until its next input, as a step fires.
    pub fn report(
        &self,
        now: Instant,
        operation: Operation,
        object: String,
        site: impl FnOnce() -> String,
    ) -> bool {
        let call = Call {
            at_us: 0,
            host: self.host.0,
            operation,
            object,
            exchange: None,
            site: String::new(),
            during: None,
            follows: None,
        };
        self.calls.state().is_some_and(|mut state| state.note(now, call, site))
    }

    /// The same for a request that has reached this node, or for its reply. A request counts as a call of its `caller`.
    pub fn report_exchange(
        &self,
        now: Instant,
        operation: Operation,
        caller: HostIx,
        port: u16,
        kind: RequestKind,
    ) -> bool {
        assert!(operation.is_of_exchange());
        let Some(mut state) = self.calls.state() else { return false };

        let kind = match kind {
            RequestKind::Decoded(text) => RequestKind::Decoded(state.secrets.mask(&text).into_owned()),
            RequestKind::Place(_) => kind,
        };
        let (host, peer) =
            if operation == Operation::Request { (caller, self.host) } else { (self.host, caller) };
        let follows = match state.last_exchanges.insert((host, operation, peer, port), kind.clone()) {
            Some(RequestKind::Decoded(previous)) => Some(previous),
            Some(RequestKind::Place(_)) | None => None,
        };
        let exchange = Some((peer.0, kind));
        let call = Call {
            at_us: 0,
            host: host.0,
            operation,
            object: port.to_string(),
            exchange,
            site: String::new(),
            during: None,
            follows,
        };
        state.note(now, call, String::new)
    }
}
