//! What each host does while clients are at work, and in which rhythm, as the [survey](super::survey) saw it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use firedrill_world::HostIx;

use super::gaps::Gap;
use crate::model::record::Call;
use crate::model::scenario::{Operation, RequestKind};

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

impl Routine {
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
