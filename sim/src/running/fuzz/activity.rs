//! What each host does while clients are at work, and in which rhythm, as the [survey](super::survey) saw it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use firedrill_world::HostIx;

use super::gaps::Gap;
use crate::model::record::{Call, Learned};
use crate::model::scenario::{Breakpoint, CallFilter, Operation, RequestKind};

/// A write that makes more calls of one kind probably makes them in a loop.
const STEPS_OF_KIND_MAX: u64 = 6;

/// A reply is told apart by the one before it only if at most this many kinds come before it, in at least this share of all cases.
/// Otherwise several connections take turns, and the order is chance.
const CONTEXTS_MAX: usize = 4;
const CONTEXTS_PERCENT_MIN: usize = 90;
/// A context that was seen less often may not come again with another seed.
const CONTEXT_SEEN_MIN: usize = 3;

/// The calls of a routine that follow the same kind of call. The sync of a journal follows a write, and after a compaction a truncation.
///
/// A step names such a call by its count and not by its context, because the fix of a bug often changes the call before.
#[derive(Debug, Clone)]
pub(super) struct Occasion {
    pub(super) follows: Option<Operation>,
    pub(super) calls: Vec<CountedCall>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct CountedCall {
    /// Its number among the calls of its routine, from 1.
    pub(super) nth: u64,
    pub(super) at: Duration,
}

/// One call among those of its kind that a write of a visit causes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WriteStep {
    /// The label of the write.
    pub(super) request: String,
    /// The first is number 1.
    pub(super) nth: u64,
}

/// A kind of call that one host makes repeatedly.
#[derive(Debug, Clone)]
pub(super) struct Routine {
    pub(super) host: HostIx,
    pub(super) operation: Operation,
    /// The port, the shape of the path, or the system call before two readings of the clock.
    pub(super) object: String,
    /// For a request or a reply, the host at the other end.
    pub(super) peer: Option<HostIx>,
    /// For those, the kind of the request. `None` stands for all kinds.
    pub(super) request: Option<RequestKind>,
    /// `None` stands for any moment.
    pub(super) during: Option<WriteStep>,
    /// As [`Call::follows`]. `None` stands for any context.
    pub(super) follows: Option<String>,
    /// Only the routines of a turmoil test have these.
    pub(super) occasions: Vec<Occasion>,
    pub(super) count: u64,
    /// The time from one burst of these calls to the next.
    pub(super) period: Duration,
    /// The calls in such a burst.
    pub(super) burst: u64,
    /// For a send, the time until its answer.
    pub(super) latency: Duration,
    pub(super) gaps: Vec<Gap>,
}

/// The routines of all hosts.
#[derive(Debug, Clone, Default)]
pub(super) struct Activity {
    /// Those of a host's own steps: calls that change a file or send data, barriers and timers.
    pub(super) routines: Vec<Routine>,
    /// Those of requests and replies, once for each kind and once for all kinds together.
    pub(super) exchanges: Vec<Routine>,
    /// See [`exchanges_in_writes`].
    pub(super) requests_in_writes: Vec<Routine>,
    pub(super) replies_in_writes: Vec<Routine>,
    /// See [`replies_in_context`].
    pub(super) replies_in_context: Vec<Routine>,
    /// Those of repeated clock readings.
    pub(super) readings: Vec<Routine>,
    /// The first and last request of the work, if that leaves much of the drill idle.
    pub(super) short_work: Option<RangeInclusive<Duration>>,
}

/// What the calls of a routine have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Likeness<'a> {
    host: usize,
    operation: Operation,
    object: &'a str,
    peer: Option<usize>,
    request: Option<&'a RequestKind>,
    follows: Option<&'a str>,
}

impl Activity {
    /// `in_service_us` is the time after the boot. The objects of `calls` are already reduced to their shapes.
    pub(super) fn of(calls: &[Call], clients: &[HostIx], in_service_us: RangeInclusive<u64>) -> Self {
        let limit_us = *in_service_us.end();
        let is_request = |call: &&Call| {
            call.operation == Operation::Send && clients.contains(&HostIx(call.host)) && call.at_us < limit_us
        };
        let requests = calls.iter().find(is_request).zip(calls.iter().rfind(is_request));
        let work_us = requests.map(|(first, last)| first.at_us..=last.at_us);
        let short_work_us = work_us.filter(|work| work.end() - work.start() < limit_us / 4 * 3);
        Self::during(calls, in_service_us, short_work_us)
    }

    /// With `short_work_us`, it has the calls of that time only. Without, it has those that go on throughout the drill.
    pub(super) fn during(
        calls: &[Call],
        in_service_us: RangeInclusive<u64>,
        short_work_us: Option<RangeInclusive<u64>>,
    ) -> Self {
        let limit_us = *in_service_us.end();

        // The last request still has to be served.
        let window_us = short_work_us
            .as_ref()
            .map_or(in_service_us, |work| *work.start()..=limit_us.min(work.end() + 100_000));
        let mut moments: BTreeMap<Likeness<'_>, Vec<u64>> = BTreeMap::new();
        let mut answers: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        for call in calls.iter().filter(|call| window_us.contains(&call.at_us)) {
            let peer = call.exchange.as_ref().map(|(peer, _)| *peer);
            let any_kind = Likeness {
                host: call.host,
                operation: call.operation,
                object: &call.object,
                peer,
                request: None,
                // The input of a state machine is a part of its point.
                follows: call.follows.as_deref().filter(|_| call.exchange.is_none()),
            };
            moments.entry(any_kind).or_default().push(call.at_us);

            if let Some((_, kind)) = &call.exchange {
                moments.entry(Likeness { request: Some(kind), ..any_kind }).or_default().push(call.at_us);
            }
            if call.operation == Operation::Answer {
                answers.entry(&call.object).or_default().push(call.at_us);
            }
        }

        moments.retain(|_, seen| short_work_us.is_some() || is_steady(seen, limit_us));

        let short_work = short_work_us
            .map(|work| Duration::from_micros(*work.start())..=Duration::from_micros(*work.end()));
        let mut activity = Self { short_work, ..Self::default() };
        for (likeness, seen) in moments {
            let answered = answers.get(likeness.object).map_or(&[][..], Vec::as_slice);
            let list = if likeness.operation.is_step() {
                &mut activity.routines
            } else if likeness.operation.is_of_exchange() {
                &mut activity.exchanges
            } else {
                &mut activity.readings
            };
            list.push(Routine::new(likeness, &seen, answered));
        }
        activity
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Routine> {
        [
            &self.routines,
            &self.exchanges,
            &self.requests_in_writes,
            &self.replies_in_writes,
            &self.replies_in_context,
            &self.readings,
        ]
        .into_iter()
        .flatten()
    }

    pub(super) fn of_hosts(&self, hosts: &[HostIx]) -> Vec<&Routine> {
        self.routines.iter().filter(|routine| hosts.contains(&routine.host)).collect()
    }
}

fn likeness_of_exchange<'a>(call: &'a Call, peer: usize, kind: &'a RequestKind) -> Likeness<'a> {
    Likeness {
        host: call.host,
        operation: call.operation,
        object: &call.object,
        peer: Some(peer),
        request: Some(kind),
        follows: None,
    }
}

/// The kinds of request or of reply that a visit causes in several places, such as `COMMIT`, once for each such place in a write.
///
/// A kind that reads get too changes nothing, unless it ends the work of the write.
pub(super) fn exchanges_in_writes(
    operation: Operation,
    calls: &[Call],
    learned: Option<&Learned>,
) -> Vec<Routine> {
    assert!(operation.is_of_exchange());
    let Some(learned) = learned else { return Vec::new() };
    let is_write =
        |label: &str| learned.requests.iter().any(|request| request.is_write && request.label == label);

    let mut moments: BTreeMap<Likeness<'_>, BTreeMap<WriteStep, Vec<u64>>> = BTreeMap::new();
    let mut counts = BTreeMap::new();
    let mut last_of_server = BTreeMap::new();
    for call in calls.iter().filter(|call| call.operation == operation) {
        let (Some(request), Some((peer, kind @ RequestKind::Decoded(_)))) = (&call.during, &call.exchange)
        else {
            continue;
        };
        let likeness = likeness_of_exchange(call, *peer, kind);

        let count = counts.entry((request.number, likeness)).or_insert(0);
        *count += 1;

        let step = WriteStep { request: request.label.clone(), nth: *count };
        moments.entry(likeness).or_default().entry(step).or_default().push(call.at_us);

        let server = if operation == Operation::Reply { call.host } else { *peer };
        last_of_server.insert((request.number, server), (request.label.as_str(), likeness));
    }
    let endings: BTreeSet<_> = last_of_server.into_values().collect();

    let mut routines = Vec::new();
    for (likeness, by_step) in moments.iter().filter(|(_, by_step)| by_step.len() > 1) {
        let is_only_of_writes = by_step.keys().all(|step| is_write(&step.request));

        for (step, seen) in by_step.iter().filter(|(step, _)| step.nth <= STEPS_OF_KIND_MAX) {
            let may_change_data = is_only_of_writes || endings.contains(&(&*step.request, *likeness));
            if is_write(&step.request) && may_change_data && seen.len() > 1 {
                routines.push(Routine { during: Some(step.clone()), ..Routine::new(*likeness, seen, &[]) });
            }
        }
    }
    routines
}

/// The replies to background work whose kind is a single word, such as `COMMIT`, once for each kind of request that comes before.
///
/// Such a request names no object, so what it does depends on the one before it.
pub(super) fn replies_in_context(calls: &[Call], in_service_us: &RangeInclusive<u64>) -> Vec<Routine> {
    let mut moments: BTreeMap<Likeness<'_>, BTreeMap<&str, Vec<u64>>> = BTreeMap::new();
    for call in calls.iter().filter(|call| call.operation == Operation::Reply && call.during.is_none()) {
        let (Some(follows), Some((peer, kind @ RequestKind::Decoded(text)))) =
            (&call.follows, &call.exchange)
        else {
            continue;
        };
        if text.contains(' ') || !in_service_us.contains(&call.at_us) {
            continue;
        }

        let likeness = likeness_of_exchange(call, *peer, kind);
        moments.entry(likeness).or_default().entry(follows).or_default().push(call.at_us);
    }

    let mut routines = Vec::new();
    for (likeness, mut contexts) in moments {
        let count = |contexts: &BTreeMap<&str, Vec<u64>>| contexts.values().map(Vec::len).sum::<usize>();
        let all = count(&contexts);
        contexts.retain(|_, seen| seen.len() >= CONTEXT_SEEN_MIN && is_steady(seen, *in_service_us.end()));

        if (2..=CONTEXTS_MAX).contains(&contexts.len())
            && count(&contexts) * 100 >= all * CONTEXTS_PERCENT_MIN
        {
            let routine = |(follows, seen): (&str, Vec<u64>)| {
                Routine::new(Likeness { follows: Some(follows), ..likeness }, &seen, &[])
            };
            routines.extend(contexts.into_iter().map(routine));
        }
    }
    routines
}

/// Whether calls went on into the last third of the drill. Under steady load, a fault would wait in vain for a call of the warm-up.
fn is_steady(seen: &[u64], limit_us: u64) -> bool {
    seen.len() > 1 && seen.last() > Some(&(limit_us / 3 * 2))
}

impl Routine {
    /// A breakpoint at one of its calls. A step of a write has its own `nth`.
    pub(super) fn breakpoint(&self, nth: u64, from: Option<Duration>, on: &[HostIx]) -> Breakpoint {
        let filter = CallFilter {
            request: self.request.clone(),
            during: self.during.as_ref().map(|step| step.request.clone()),
            follows: self.follows.clone(),
            ..CallFilter::default()
        };
        let breakpoint = Breakpoint {
            operation: self.operation,
            object: self.object.clone(),
            filter,
            nth: self.during.as_ref().map_or(nth, |step| step.nth),
            from,
            on: on.iter().map(|host| host.0).collect(),
        };
        breakpoint.at_file_kind()
    }

    /// `seen` are the moments of its calls, and `answered` those of the answers on its port.
    fn new(
        Likeness { host, operation, object, peer, request, follows }: Likeness<'_>,
        seen: &[u64],
        answered: &[u64],
    ) -> Self {
        let intervals: Vec<u64> = seen.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let period_us = typical(intervals.clone());
        let bursts = intervals.iter().filter(|interval| **interval > period_us / 2).count() + 1;
        let wait = |sent: &u64| answered.get(answered.partition_point(|at| at < sent)).map(|at| at - sent);

        Self {
            host: HostIx(host),
            operation,
            object: object.to_owned(),
            peer: peer.map(HostIx),
            request: request.cloned(),
            during: None,
            follows: follows.map(str::to_owned),
            occasions: Vec::new(),
            count: seen.len() as u64,
            period: Duration::from_micros(period_us),
            burst: seen.len().div_ceil(bursts) as u64,
            latency: Duration::from_micros(typical(seen.iter().filter_map(wait).collect())),
            gaps: if operation.is_output() { Gap::all_in(&intervals) } else { Vec::new() },
        }
    }
}

/// The interval that a random moment typically falls into: the median, weighted by length.
fn typical(mut intervals: Vec<u64>) -> u64 {
    intervals.sort_unstable();

    let mut left = intervals.iter().sum::<u64>() / 2;
    for interval in intervals {
        if interval >= left {
            return interval;
        }
        left -= interval;
    }
    0
}
