//! The points of a service: the distinct steps of its work, at which a [situation](super::situations) strikes in turn.
//!
//! Invariant: a list of points depends only on the file and its survey, so every shard and every round numbers them alike.
//!
//! Spec: docs/reference/stacks.md, Points.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::{Activity, Routine};
use super::backend::Backend;
use super::gaps::Gap;
use super::situations::Concern;
use super::survey::Survey;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{DrillSpec, Operation, RequestKind};
use crate::model::text::say;

/// A place that was seen less often may be a chance match of random bytes.
const PLACE_SEEN_MIN: u64 = 3;
/// If the kinds that recur make up less of a port's requests than this, the rest gets a point of its own.
const KNOWN_PERCENT_MIN: u64 = 80;

/// One kind of call, or a gap after it.
#[derive(Debug, Clone, Copy)]
pub(super) struct WorkPoint<'a> {
    pub(super) routine: &'a Routine,
    pub(super) gap: Option<&'a Gap>,
    pub(super) part: Part,
}

/// What tells two points of one call or gap apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    /// The call itself, or the end of the gap.
    Main,
    /// The earlier part of the gap. A worker first waits for a job and then does it, so the end is a point of its own.
    EarlyInGap,
    /// The moment at which a request has taken effect.
    AfterEffect,
}

impl<'a> WorkPoint<'a> {
    pub(super) const fn at(routine: &'a Routine) -> Self {
        Self { routine, gap: None, part: Part::Main }
    }

    /// About how long a step may have to wait for it.
    pub(super) fn period(self) -> Duration {
        self.gap.map_or(self.routine.period, |gap| gap.period)
    }

    pub(super) fn count(self) -> u64 {
        self.gap.map_or(self.routine.count, |gap| gap.count)
    }

    /// In the words of a step that waits for it.
    pub(super) fn describe(self, like: &DrillSpec, backend: Backend<'_>) -> String {
        let on = if backend.merges_replicas() { Vec::new() } else { vec![self.routine.host] };
        let call = self.routine.breakpoint(1, None, &on).say(|host| like.name_of(host));

        match self.gap {
            Some(gap) if self.part == Part::EarlyInGap => {
                format!("early in the gap of {} after {call}", say::time(gap.length))
            }
            Some(gap) => format!("gap of {} after {call}", say::time(gap.length)),
            None if self.part == Part::AfterEffect => format!("{call}, after its effect"),
            None => call,
        }
    }
}

/// The work of some replicas of one service.
#[derive(Clone, Copy)]
pub(super) struct Work<'a, 'h> {
    pub(super) survey: &'a Survey,
    pub(super) stack: Option<&'h Stack>,
    pub(super) hosts: &'h [HostIx],
    /// Its own files and timers are not under test then.
    pub(super) is_dependency: bool,
}

impl<'a> Work<'a, '_> {
    pub(super) fn points(self, concern: Concern) -> Vec<WorkPoint<'a>> {
        match concern {
            Concern::Requests => self.requests_received(),
            Concern::Replies => self.replies(),
            Concern::Effects => self.effects(),
            Concern::Steps if self.is_dependency => self.outline(3),
            Concern::Steps => self.steps(),
            Concern::Gaps if self.is_dependency => self.outline(2),
            Concern::Gaps => {
                let early =
                    self.gaps().into_iter().map(|point| WorkPoint { part: Part::EarlyInGap, ..point });
                self.gaps().into_iter().chain(self.in_request()).chain(early).collect()
            }
            Concern::Barriers => self.calls(|operation| operation == Operation::Barrier),
            Concern::Outline => self.outline(2),
            Concern::Readings => self.distinct(self.own(&self.activity().readings)),
            Concern::Nothing | Concern::RareCalls => Vec::new(),
        }
    }

    fn activity(self) -> &'a Activity {
        self.survey.activity_of(self.hosts)
    }

    fn own(self, routines: &'a [Routine]) -> impl Iterator<Item = &'a Routine> {
        routines.iter().filter(move |routine| self.hosts.contains(&routine.host))
    }

    /// The first replica of a host's service. Without a stack, all hosts are replicas.
    fn service_of(self, host: HostIx) -> Option<HostIx> {
        self.stack?.service_of(host).map(|service| service.hosts[0])
    }

    fn is_among_replicas(self, exchange: &Routine) -> bool {
        exchange.peer.is_some_and(|peer| self.service_of(peer) == self.service_of(exchange.host))
    }

    /// One point for the routines that differ only in their replicas. The busiest stands for them.
    fn distinct(self, routines: impl Iterator<Item = &'a Routine>) -> Vec<WorkPoint<'a>> {
        let mut busiest: BTreeMap<_, &'a Routine> = BTreeMap::new();
        for routine in routines {
            let likeness = (
                self.service_of(routine.host),
                routine.operation,
                &routine.object,
                &routine.request,
                &routine.during,
                &routine.follows,
            );
            let known = busiest.entry(likeness).or_insert(routine);
            if routine.count > known.count {
                *known = routine;
            }
        }
        busiest.into_values().map(WorkPoint::at).collect()
    }

    /// A point for each kind among the exchanges that `is_meant`. Those among replicas are mostly heartbeats, and get one for each port.
    fn kinds(self, is_meant: impl Fn(&Routine) -> bool) -> Vec<WorkPoint<'a>> {
        let all: Vec<&'a Routine> =
            self.activity().exchanges.iter().filter(|routine| is_meant(routine)).collect();
        let recurs = |routine: &Routine| match routine.request {
            Some(RequestKind::Decoded(_)) => !self.is_among_replicas(routine),
            Some(RequestKind::Place(_)) => {
                !self.is_among_replicas(routine) && routine.count >= PLACE_SEEN_MIN
            }
            None => false,
        };

        let mut known: BTreeMap<_, u64> = BTreeMap::new();
        for routine in all.iter().filter(|routine| recurs(routine)) {
            *known.entry((routine.host, routine.peer, &routine.object)).or_default() += routine.count;
        }
        let has_unknown_kinds = |routine: &Routine| {
            let known =
                known.get(&(routine.host, routine.peer, &routine.object)).copied().unwrap_or_default();
            routine.request.is_none() && known * 100 < routine.count * KNOWN_PERCENT_MIN
        };

        self.distinct(all.iter().copied().filter(|routine| recurs(routine) || has_unknown_kinds(routine)))
    }

    fn is_received(self, routine: &Routine) -> bool {
        routine.operation == Operation::Request
            && routine.peer.is_some_and(|server| self.hosts.contains(&server))
    }

    fn is_sent(self, routine: &Routine) -> bool {
        routine.operation == Operation::Request && self.hosts.contains(&routine.host)
    }

    fn requests_received(self) -> Vec<WorkPoint<'a>> {
        let points = self.kinds(|routine| self.is_received(routine));
        // Only the connections of a stack are decoded.
        if points.is_empty() {
            self.distinct(self.survey.requests_to(self.hosts).into_iter())
        } else {
            points
        }
    }

    fn effects(self) -> Vec<WorkPoint<'a>> {
        let service = self.stack.and_then(|stack| stack.service_of(self.hosts[0]));
        let work = service.and_then(|service| self.survey.work_of(&service.name));
        let is_http = |routine: &Routine| {
            routine.object.parse().is_ok_and(|port| work.is_some_and(|work| work.http_ports.contains(&port)))
        };

        let before = self.kinds(|routine| {
            self.is_received(routine) && !self.is_among_replicas(routine) && is_http(routine)
        });
        let after: Vec<_> =
            before.iter().map(|point| WorkPoint { part: Part::AfterEffect, ..*point }).collect();
        [before, after].concat()
    }

    fn replies(self) -> Vec<WorkPoint<'a>> {
        let mut points =
            self.kinds(|routine| routine.operation == Operation::Reply && self.hosts.contains(&routine.host));

        for in_context in [&self.activity().replies_in_writes, &self.activity().replies_in_context] {
            points.extend(
                self.distinct(self.own(in_context).filter(|routine| !self.is_among_replicas(routine))),
            );
        }

        // The requests of the built-in clients are no exchanges. During a sync, their replies are still to come.
        if points.iter().all(|point| self.is_among_replicas(point.routine)) {
            points.extend(self.calls(|operation| operation == Operation::Sync));
        }
        if points.is_empty() { self.requests_received() } else { points }
    }

    fn calls(self, is_meant: impl Fn(Operation) -> bool) -> Vec<WorkPoint<'a>> {
        self.distinct(self.own(&self.activity().routines).filter(|routine| is_meant(routine.operation)))
    }

    /// The longest first.
    fn gaps(self) -> Vec<WorkPoint<'a>> {
        // The calls of one request all see the same gap, and those on the network mark the ends of a job.
        let mut calls = self.calls(Operation::is_on_network);
        if calls.is_empty() {
            calls = self.calls(Operation::is_output);
        }

        let mut points: Vec<WorkPoint<'a>> = Vec::new();
        for WorkPoint { routine, .. } in calls {
            let is_new =
                |gap: &&Gap| points.iter().filter_map(|point| point.gap).all(|known| !known.resembles(gap));
            let new: Vec<&Gap> = routine.gaps.iter().filter(is_new).collect();
            points.extend(new.into_iter().map(|gap| WorkPoint { routine, gap: Some(gap), part: Part::Main }));
        }
        points.order_by_key(|point| std::cmp::Reverse(point.gap.map(|gap| gap.length)));
        points
    }

    /// The busiest routine that `is_meant`, of those that take all kinds of request together.
    fn busiest_exchange(self, is_meant: impl Fn(&Routine) -> bool) -> Option<WorkPoint<'a>> {
        let routines =
            self.activity().exchanges.iter().filter(|routine| routine.request.is_none() && is_meant(routine));
        routines.max_by_key(|routine| (!self.is_among_replicas(routine), routine.count)).map(WorkPoint::at)
    }

    /// While it waits for a reply, or else while a caller does.
    fn in_request(self) -> Option<WorkPoint<'a>> {
        let own = self.busiest_exchange(|routine| self.is_sent(routine) && !self.is_among_replicas(routine));
        let busiest_call = || self.calls(Operation::is_output).into_iter().max_by_key(|point| point.count());
        own.or_else(|| self.busiest_exchange(|routine| self.is_received(routine))).or_else(busiest_call)
    }

    /// At most this many points: idle, in a request, and with a reply that has not left.
    fn outline(self, most: usize) -> Vec<WorkPoint<'a>> {
        let idle = self
            .gaps()
            .into_iter()
            .max_by_key(|point| point.gap.map(|gap| gap.length.as_micros() * u128::from(gap.count)));
        let reply = self.busiest_exchange(|routine| {
            routine.operation == Operation::Reply && self.hosts.contains(&routine.host)
        });

        [idle, self.in_request(), reply].into_iter().flatten().take(most).collect()
    }

    /// Every point, with the sorts spread evenly over the list, so that each drill gets some of each.
    fn steps(self) -> Vec<WorkPoint<'a>> {
        let sent = self.kinds(|routine| self.is_sent(routine) && !self.is_among_replicas(routine));
        let replies =
            self.kinds(|routine| routine.operation == Operation::Reply && self.hosts.contains(&routine.host));

        // Datagrams and the answers to the built-in clients are no exchanges.
        let is_in_exchange = |call: &WorkPoint<'_>| {
            let is_on_its_port = |point: &WorkPoint<'_>| point.routine.object == call.routine.object;
            let is_served = replies.iter().any(is_on_its_port);
            let is_requested = call.routine.operation == Operation::Send && sent.iter().any(is_on_its_port);
            call.routine.operation.is_on_network() && (is_served || is_requested)
        };
        let mut calls = self.calls(Operation::is_step);
        calls.retain(|call| !is_in_exchange(call));

        // A write is left half done by a fault between two of its own requests, so one `COMMIT` does not stand for the others.
        let in_writes = self.own(&self.activity().requests_in_writes);
        let in_writes = self.distinct(in_writes.filter(|routine| !self.is_among_replicas(routine)));

        let mut spread = Vec::new();
        for sort in [self.gaps(), sent, in_writes, calls, replies] {
            // The position in its own list, as a fraction: sorting by it interleaves the lists.
            let length = sort.len();
            spread.extend(sort.into_iter().enumerate().map(|(index, point)| ((index << 20) / length, point)));
        }
        spread.order_by_key(|(position, _)| *position);
        spread.into_iter().map(|(_, point)| point).collect()
    }
}
