//! Follows the requests of clients, to tell whether the faults of a run met any work.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use super::Simulated;
use crate::model::record::{ClientWork, Firing};
use crate::model::scenario::Target;
use crate::model::scenario::stack::{FaultVerb, Faults};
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

/// Whether a fault can take away what was acknowledged before it.
fn endangers_data(verb: &str) -> bool {
    ["crash", "stop", "failover", "corrupt_file", "truncate_file"].contains(&verb)
        || FaultVerb::common(verb).is_some_and(|fault| fault.is_called("power"))
}

impl<S: System> Simulated<'_, S> {
    /// `drill_end` is `None` if the run ended before its time limit.
    pub(super) fn client_work(
        &mut self,
        firings: &[Firing],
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

        let end = drill_end.unwrap_or_else(|| self.now().after(Duration::from_micros(1)));
        let history = self.traffic.iter().flat_map(|traffic| traffic.history());
        let moments =
            history.map(|entry| entry.asked).chain(sent.iter().chain(served).copied()).filter(|at| *at < end);
        let first = moments.clone().min();
        let last = if *was_waiting || self.traffic.is_some() { Some(end) } else { moments.max() };
        let is_checked_later = !stack.checks.is_empty() || sent.last() >= Some(&end);

        let mut is_met = false;
        let mut faults_begin = end;
        let mut faults_end = Instant::ZERO;
        for Firing { step, at, .. } in firings.iter().filter(|firing| firing.acted) {
            let step = &self.scenario.steps[step.0];
            let verb = step.action.verb;
            if !Faults::is_fault(verb.name) {
                continue;
            }

            let until = step.lasts.map(|lasts| at.after(lasts));
            faults_begin = faults_begin.min(*at);
            faults_end = faults_end.max(until.unwrap_or(if verb.lasts() { end } else { *at }));
            if step.action.args.targets().any(|target| *target == Target::DOWN) {
                continue;
            }

            // A fault without an end, such as a reset or a clock step, also affects later requests.
            is_met |= first.is_some_and(|first| first <= until.unwrap_or(end)) && last >= Some(*at);
            is_met |= endangers_data(verb.name)
                && is_checked_later
                && served.first().is_some_and(|first| first <= at);
        }

        Some(ClientWork {
            is_met,
            is_of_programs,
            served_before: served.partition_point(|at| *at < faults_begin),
            served_after: served.iter().filter(|at| (faults_end.max(faults_begin)..end).contains(at)).count(),
        })
    }
}
