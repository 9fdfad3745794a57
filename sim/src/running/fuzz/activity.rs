//! What each host does while clients are at work, and in which rhythm, as the [survey](super::survey) saw it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use firedrill_world::HostIx;

use super::gaps::Gap;
use crate::model::record::{Call, Learned};
use crate::model::scenario::{CallFilter, Operation, RequestKind};

/// A write that makes more calls of one kind probably makes them in a loop.
const STEPS_OF_KIND_MAX: u64 = 6;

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
    /// Those of system calls that change a file or send data.
    pub(super) routines: Vec<Routine>,
    /// Those of requests and replies, once for each kind and once for all kinds together.
    pub(super) exchanges: Vec<Routine>,
    /// See [`replies_in_writes`].
    pub(super) replies_in_writes: Vec<Routine>,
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
            };
            moments.entry(any_kind).or_default().push(call.at_us);

            if let Some((_, kind)) = &call.exchange {
                moments.entry(Likeness { request: Some(kind), ..any_kind }).or_default().push(call.at_us);
            }
            if call.operation == Operation::Answer {
                answers.entry(&call.object).or_default().push(call.at_us);
            }
        }

        // Under steady load, a fault would wait in vain for a call that belongs to the warm-up.
        let is_steady = |seen: &[u64]| seen.len() > 1 && seen.last() > Some(&(limit_us / 3 * 2));
        moments.retain(|_, seen| short_work_us.is_some() || is_steady(seen));

        let short_work = short_work_us
            .map(|work| Duration::from_micros(*work.start())..=Duration::from_micros(*work.end()));
        let mut activity = Self { short_work, ..Self::default() };
        for (likeness, seen) in moments {
            let answered = answers.get(likeness.object).map_or(&[][..], Vec::as_slice);
            let list = if likeness.operation.is_output() {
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

    pub(super) fn of_hosts(&self, hosts: &[HostIx]) -> Vec<&Routine> {
        self.routines.iter().filter(|routine| hosts.contains(&routine.host)).collect()
    }
}

/// The kinds of reply that a visit gets in several places, such as that to `COMMIT`, once for each such place in a write.
///
/// A kind that reads get too changes nothing, unless it ends the work of the write.
pub(super) fn replies_in_writes(calls: &[Call], learned: Option<&Learned>) -> Vec<Routine> {
    let Some(learned) = learned else { return Vec::new() };
    let is_write =
        |label: &str| learned.requests.iter().any(|request| request.is_write && request.label == label);

    let mut moments: BTreeMap<Likeness<'_>, BTreeMap<WriteStep, Vec<u64>>> = BTreeMap::new();
    let mut counts = BTreeMap::new();
    let mut last_of_host = BTreeMap::new();
    for call in calls.iter().filter(|call| call.operation == Operation::Reply) {
        let (Some(request), Some((peer, kind @ RequestKind::Decoded(_)))) = (&call.during, &call.exchange)
        else {
            continue;
        };
        let likeness = Likeness {
            host: call.host,
            operation: call.operation,
            object: &call.object,
            peer: Some(*peer),
            request: Some(kind),
        };

        let count = counts.entry((request.number, likeness)).or_insert(0);
        *count += 1;

        let step = WriteStep { request: request.label.clone(), nth: *count };
        moments.entry(likeness).or_default().entry(step).or_default().push(call.at_us);
        last_of_host.insert((request.number, call.host), (request.label.as_str(), likeness));
    }
    let endings: BTreeSet<_> = last_of_host.into_values().collect();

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

impl Routine {
    /// What a breakpoint at one of its calls has to demand.
    pub(super) fn filter(&self) -> CallFilter {
        let during = self.during.as_ref().map(|step| step.request.clone());
        CallFilter { request: self.request.clone(), during, ..CallFilter::default() }
    }

    /// `seen` are the moments of its calls, and `answered` those of the answers on its port.
    fn new(
        Likeness { host, operation, object, peer, request }: Likeness<'_>,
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
