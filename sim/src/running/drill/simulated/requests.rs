//! Follows the requests of clients, to tell whether the faults of a run met any work.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use super::Simulated;
use crate::model::record::{ClientWork, Firing};
use crate::model::scenario::Target;
use crate::running::drill::levers::Levers;
use crate::running::system::System;

/// When client programs used the network, in order.
#[derive(Debug, Default)]
pub(super) struct Requests {
    sent: Vec<Instant>,
    served: Vec<Instant>,
    /// The clients that have had no reply since their last request.
    waiting: BTreeSet<HostIx>,
    /// Whether a client was still waiting at the time limit.
    was_waiting: bool,
}

impl Requests {
    pub(super) fn note_request(&mut self, client: HostIx, now: Instant) {
        self.sent.push(now);
        self.waiting.insert(client);
    }

    pub(super) fn note_reply(&mut self, client: HostIx, now: Instant) {
        self.served.push(now);
        self.waiting.remove(&client);
    }

    pub(super) fn end_drill(&mut self, finished: &BTreeSet<HostIx>) {
        self.was_waiting = !self.waiting.is_subset(finished);
    }
}

/// When a fault had an effect.
#[derive(Debug, Clone, Copy)]
pub(super) struct FaultSpan {
    at: Instant,
    pub(super) over_at: Instant,
    /// Until when it can affect requests. A fault without an end, such as a reset or a clock step, also affects later ones.
    affects_until: Instant,
    /// Whether it only starts hosts that are down.
    is_repair: bool,
    endangers_data: bool,
}

impl FaultSpan {
    fn overlaps(self, (first, last): (Instant, Instant)) -> bool {
        !self.is_repair && first <= self.affects_until && last >= self.at
    }

    fn endangers(self, acknowledged_at: Instant) -> bool {
        !self.is_repair && self.endangers_data && acknowledged_at <= self.at
    }

    /// Whether it meets the work between these two moments, or the data that came of it.
    pub(super) fn meets(self, work: (Instant, Instant)) -> bool {
        self.overlaps(work) || self.endangers(work.0)
    }
}

impl<S: System> Simulated<'_, S> {
    /// `drill_end` is `None` if the run ended before its time limit.
    fn end_of_faults(&self, drill_end: Option<Instant>) -> Instant {
        drill_end.unwrap_or_else(|| self.now().after(Duration::from_micros(1)))
    }

    pub(super) fn fault_spans(&self, firings: &[Firing], drill_end: Option<Instant>) -> Vec<FaultSpan> {
        let end = self.end_of_faults(drill_end);

        let mut spans = Vec::new();
        for Firing { step, at, .. } in firings.iter().filter(|firing| firing.acted) {
            let step = &self.scenario.steps[step.0];
            let verb = step.action.verb;
            if !verb.id().is_fault() {
                continue;
            }

            let until = step.lasts.map(|lasts| at.after(lasts));
            spans.push(FaultSpan {
                at: *at,
                over_at: until.unwrap_or(if verb.lasts() { end } else { *at }),
                affects_until: until.unwrap_or(end),
                is_repair: step.action.args.targets().any(|target| *target == Target::DOWN),
                endangers_data: verb.id().properties().endangers_data,
            });
        }
        spans
    }

    pub(super) fn client_work(
        &mut self,
        faults: &[FaultSpan],
        drill_end: Option<Instant>,
    ) -> Option<ClientWork> {
        S::linux()?;
        if drill_end.is_none() {
            self.requests.end_drill(&self.finished);
        }

        let Requests { sent, served, was_waiting, .. } = &self.requests;
        let stack = &self.settings.stack;
        let is_of_programs = stack.client_programs().next().is_some()
            || !sent.is_empty() && stack.services.iter().all(|service| service.is_shorthand);
        if !is_of_programs && self.traffic.is_none() {
            return None;
        }

        let end = self.end_of_faults(drill_end);
        let history = self.traffic.iter().flat_map(|traffic| traffic.history());
        let moments =
            history.map(|entry| entry.asked).chain(sent.iter().chain(served).copied()).filter(|at| *at < end);
        let first = moments.clone().min();
        let last = if *was_waiting || self.traffic.is_some() { Some(end) } else { moments.max() };
        let is_checked_later = !stack.checks.is_empty() || sent.last() >= Some(&end);

        let meets_requests = |fault: &FaultSpan| first.zip(last).is_some_and(|work| fault.overlaps(work));
        let meets_data = |fault: &FaultSpan| {
            is_checked_later && served.first().is_some_and(|first| fault.endangers(*first))
        };

        // Clients that ask the wrong address would make any system look healthy. Those that only send datagrams expect no reply.
        let has_failures = self.exchanges.hosts.iter().any(|host| host.failed > 0);
        let is_in_vain =
            self.resumes().is_some() && self.traffic.is_none() && served.is_empty() && has_failures;
        let is_met = !is_in_vain && faults.iter().any(|fault| meets_requests(fault) || meets_data(fault));

        let faults_begin = faults.iter().map(|fault| fault.at).fold(end, Instant::min);
        let faults_end = faults.iter().map(|fault| fault.over_at).fold(Instant::ZERO, Instant::max);

        Some(ClientWork {
            is_met,
            is_of_programs,
            served_before: served.partition_point(|at| *at < faults_begin),
            served_after: served.iter().filter(|at| (faults_end.max(faults_begin)..end).contains(at)).count(),
        })
    }
}
