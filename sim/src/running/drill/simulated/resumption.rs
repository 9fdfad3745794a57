//! The rule `resumes`: after the faults, each service has to answer the requests of [`Resumes`] again.
//!
//! Invariant: a service is blamed only for requests that have reached its host. One reply to a kind of request ends the matter.
//!
//! Spec: docs/reference/verdicts.md, Service must resume.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{Fault, HostIx, HostState, Instant};

use super::Simulated;
use super::exchanges::{Failure, Kind, Symptom};
use crate::model::record::{BrokenRule, EventKind};
use crate::model::scenario::stack::{Section, Service};
use crate::model::scenario::{BYTES, Listener, RESUMES, Resumes, VerbId};
use crate::model::text::say::time;
use crate::running::drill::levers::Levers as _;
use crate::running::orchestrator::Caller;
use crate::running::system::System;

/// How long a failed request is expected to be sent again. The longer time covers a back-off of a minute, and is spent only on a
/// service that has answered nothing.
const RETRIED_WITHIN: Duration = Duration::from_secs(5);
const RETRIED_LATE_WITHIN: Duration = Duration::from_secs(65);
/// How long clients go on for a service that nobody asks.
const ASKED_WITHIN: Duration = Duration::from_secs(15);

/// A shorter wait for a reply does not count towards the time until a service resumed.
const NOTICEABLE: Duration = Duration::from_secs(1);
const FAREWELL_WITHIN: Duration = Duration::from_millis(100);

/// A program that was restarted is watched for this long, unless it has had this many successes at either end of a request.
const WATCHED_FOR: Duration = Duration::from_secs(60);
const SUCCESSES_AS_PROOF: u64 = 8;

/// Requests that a listener has not answered since the faults ended.
#[derive(Debug, Clone)]
pub(in crate::running::drill) struct Outage {
    listener: Listener,
    /// The position of their kind. Refused connections have none.
    kind: Option<usize>,
    latest: Failure,
    /// How long its oldest request has been waiting. A refusal or an error counts as an endless wait.
    waited: Duration,
}

/// The state of the rule in one run.
#[derive(Debug, Default)]
pub(super) struct Resumption {
    /// When faults ended.
    since: Option<Instant>,
    /// When each service was last seen in an outage.
    pub(super) outages: Vec<(String, Instant)>,
    /// The outages that have outlasted the time for recovery.
    overdue: Vec<Outage>,
    /// Whether a service has used up the time for a slow recovery, so that later phases do not grant that time again.
    pub(super) is_stuck: bool,
    repeats: usize,
}

impl<'s, S: System> Simulated<'s, S> {
    /// `None` unless the rule applies to this drill.
    pub(in crate::running::drill) fn resumes(&self) -> Option<&'s Resumes> {
        self.scenario.resumes.as_ref().filter(|_| self.is_on(RESUMES) && self.scenario.is_stack())
    }

    /// Faults are over, but clients are not told yet.
    pub(super) fn begin_resumption(&mut self) {
        self.resumption.since = Some(self.now());
        if self.resumes().is_some() {
            self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.hold_clients());
        }
    }

    pub(in crate::running::drill) fn release_clients(&mut self) {
        self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.release_clients(self.sim.event()));
    }

    fn running_clients(&self) -> impl Iterator<Item = (&Service, HostIx)> {
        let clients = self.settings.stack.client_programs();
        let hosts = clients.flat_map(|client| client.hosts.iter().map(move |host| (client, *host)));
        hosts.filter(|(_, host)| !self.finished.contains(host) && self.sim.state(*host) != HostState::Down)
    }

    /// Suspends the clients, or lets them continue. This is no fault, and only makes a long wait cheap.
    pub(in crate::running::drill) fn suspend_clients(&mut self, is_suspended: bool) {
        let may_pause = |(client, host): &(&Service, HostIx)| {
            client.table.get("faults").is_none() || self.settings.stack.admits(VerbId::Pause, *host)
        };
        let hosts: Vec<HostIx> = self.running_clients().filter(may_pause).map(|(_, host)| host).collect();

        for host in hosts {
            let fault = if is_suspended { Fault::Pause(host) } else { Fault::Resume(host) };
            self.track_fault(&fault);
            self.sim.apply(&fault, &mut self.watch);
        }
    }

    pub(super) fn hosts_of(&self, service: &str) -> &[HostIx] {
        self.settings.stack.service(service).map_or(&[], |service| &service.hosts)
    }

    /// The first success of any replica from that moment on.
    pub(super) fn first_served(&self, service: &str, from: Instant) -> Option<Instant> {
        let first = |host: &HostIx| {
            let served_at = &self.exchanges.hosts[host.0].served_at;
            served_at.get(served_at.partition_point(|at| *at < from)).copied()
        };
        self.hosts_of(service).iter().filter_map(first).min()
    }

    pub(super) fn has_resumed(&self, service: &str) -> bool {
        self.resumption.since.is_some_and(|since| self.first_served(service, since).is_some())
    }

    /// The hosts that a service has served since the faults ended.
    pub(super) fn resumed_callers(&self, service: &Service) -> Vec<HostIx> {
        let served = service.hosts.iter().flat_map(|host| &self.exchanges.hosts[host.0].last_served);
        let is_late = |at: Instant| self.resumption.since.is_some_and(|since| at >= since);
        served.filter(|(_, at)| is_late(**at)).map(|(caller, _)| *caller).collect()
    }

    fn judged_kinds(&self) -> impl Iterator<Item = (usize, &Kind)> {
        let is_judged = |kind: &Kind| {
            self.resumes()
                .and_then(|it| it.0.get(&kind.listener))
                .is_some_and(|kinds| kinds.contains(&kind.text))
        };
        self.exchanges.kinds.iter().enumerate().filter(move |(_, kind)| is_judged(kind))
    }

    /// The kinds that are judged, and that have had no reply since the faults ended.
    fn unanswered_kinds(&self) -> impl Iterator<Item = (usize, &Kind)> {
        self.judged_kinds().filter(|(_, kind)| kind.answered_at < self.resumption.since)
    }

    fn has_listener_answered(&self, listener: &Listener) -> bool {
        self.exchanges
            .kinds
            .iter()
            .any(|kind| kind.listener == *listener && kind.answered_at >= self.resumption.since)
    }

    /// The outages for which somebody still asks. In a long wait, that is any which has had a failure since `asked_since`.
    pub(in crate::running::drill) fn outages(&self, asked_since: Option<Instant>) -> Vec<Outage> {
        let Some(resumes) = self.resumes() else { return Vec::new() };
        let now = self.now();
        let has_clients = self.running_clients().next().is_some();

        let is_current = |listener: &Listener, failure: &Failure| {
            let is_patient = has_clients && !self.has_resumed(&listener.service);
            let within = if is_patient { RETRIED_LATE_WITHIN } else { RETRIED_WITHIN };
            let is_recent = asked_since.map_or(now.since(failure.at) < within, |since| failure.at >= since);

            // Without clients, a request may be waiting for work that never comes.
            is_recent
                && (failure.symptom != Symptom::Silence || has_clients || failure.caller == Caller::Testbed)
        };

        let mut outages = Vec::new();
        for (position, kind) in self.unanswered_kinds() {
            let waiting =
                self.exchanges.open.iter().filter(|(_, open)| {
                    open.kind == Some(position) && Some(open.asked_at) >= kind.answered_at
                });
            let longest_wait = waiting.clone().map(|(_, open)| now.since(open.asked_at)).max();
            // A protocol that is not decoded may end each connection with a farewell, which follows a reply at once and gets none.
            let is_farewell = |failure: Failure| {
                kind.text == BYTES
                    && kind.answered_at.is_some_and(|at| failure.at.since(at) < FAREWELL_WITHIN)
            };
            let has_failed = kind.failure.is_some_and(|failure| !is_farewell(failure));
            let waited = if has_failed { Duration::MAX } else { longest_wait.unwrap_or_default() };
            let silences = waiting.map(|((server, _), open)| Failure {
                at: now,
                server: *server,
                caller: open.caller,
                symptom: Symptom::Silence,
            });

            if let Some(latest) =
                kind.failure.into_iter().chain(silences).find(|it| is_current(&kind.listener, it))
            {
                outages.push(Outage {
                    listener: kind.listener.clone(),
                    kind: Some(position),
                    latest,
                    waited,
                });
            }
        }

        for (listener, latest) in &self.exchanges.refusals {
            if resumes.0.contains_key(listener)
                && !self.has_listener_answered(listener)
                && is_current(listener, latest)
            {
                outages.push(Outage {
                    listener: listener.clone(),
                    kind: None,
                    latest: *latest,
                    waited: Duration::MAX,
                });
            }
        }
        outages
    }

    /// Whether a service has neither answered nor failed anything so far, and may still be asked.
    pub(in crate::running::drill) fn awaits_requests(&self) -> bool {
        let Some((resumes, since)) = self.resumes().zip(self.resumption.since) else { return false };
        let can_ask = self.running_clients().next().is_some() || self.repeatable().next().is_some();

        can_ask
            && self.now().since(since) < ASKED_WITHIN
            && resumes.0.keys().any(|listener| !self.has_resumed(&listener.service))
    }

    fn repeatable(&self) -> impl Iterator<Item = &Kind> {
        let kinds = self.unanswered_kinds().map(|(_, kind)| kind);
        kinds.filter(|kind| {
            kind.repeatable.is_some() && (kind.failure.is_some() || !self.has_resumed(&kind.listener.service))
        })
    }

    /// If the clients have ended, sends again each `GET` whose service has yet to answer.
    pub(in crate::running::drill) fn repeat_requests(&mut self) {
        if self.running_clients().next().is_some() {
            return;
        }
        self.resumption.repeats += 1;

        let mut requests = Vec::new();
        for kind in self.repeatable() {
            let mut hosts = self.hosts_of(&kind.listener.service).to_vec();
            hosts.retain(|host| self.sim.state(*host) == HostState::Up);

            let host = self.resumption.repeats.checked_rem(hosts.len()).map(|turn| hosts[turn]);
            requests.extend(
                host.zip(kind.repeatable.clone()).map(|(host, bytes)| (host, kind.listener.port, bytes)),
            );
        }

        let Some(orchestrator) = &mut self.orchestrator else { return };
        for (host, port, bytes) in requests {
            orchestrator.repeat(host, port, bytes, self.sim.event());
        }
    }

    pub(in crate::running::drill) fn note_outages(&mut self, outages: &[Outage]) {
        let now = self.now();
        let seen = &mut self.resumption.outages;

        // A request that has only just arrived is no outage.
        for Outage { listener, .. } in outages.iter().filter(|outage| outage.waited >= NOTICEABLE) {
            seen.retain(|(service, _)| *service != listener.service);
            seen.push((listener.service.clone(), now));
        }
    }

    /// The time for recovery is over. The verdict waits for the end of the run, since other rules name a cause more exactly.
    pub(in crate::running::drill) fn give_up_on(&mut self, outages: Vec<Outage>) {
        let services: BTreeSet<&str> =
            outages.iter().map(|outage| outage.listener.service.as_str()).collect();
        for service in services {
            self.tell(None, EventKind::Phase, || {
                format!("{service} still fails requests, and the time for recovery is over")
            });
        }

        // Nobody knows whether a service can do without a host that is down.
        if !outages.is_empty() && self.missing().is_empty() && self.scenario.slow_recovery_limit().is_some() {
            self.resumption.is_stuck = true;
            self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.end_slow_recovery());
        }
        self.resumption.overdue = outages;
    }

    /// Adds to a failure that the short wait in its message is not the first.
    pub(super) fn mention_slow_recovery(&self, mut violation: BrokenRule) -> BrokenRule {
        if self.resumption.is_stuck
            && violation.oracle != RESUMES.name
            && let Some(outage) = self.resumption.overdue.first()
            && let Some(limit) = self.scenario.slow_recovery_limit()
        {
            let service = &outage.listener.service;
            violation.fact += &format!("; before that, {service} had failed requests for {}", time(limit));
        }
        violation
    }

    pub(in crate::running::drill) const fn has_given_up_on_a_service(&self) -> bool {
        !self.resumption.overdue.is_empty()
    }

    /// Decides the rule at the end of a run.
    pub(super) fn judge_resumption(&mut self) {
        let Some((resumes, since)) = self.resumes().zip(self.resumption.since) else { return };
        if resumes.0.keys().any(|listener| self.has_resumed(&listener.service)) {
            self.basis.checked.push(RESUMES.name.into());
        }

        let mut overdue = std::mem::take(&mut self.resumption.overdue);
        overdue.retain(|outage| match outage.kind {
            Some(position) => self.exchanges.kinds[position].answered_at < Some(since),
            None => !self.has_listener_answered(&outage.listener),
        });

        // A service that fails because of another one is among the callers of that one.
        let calls_failing_service = |outage: &&Outage| {
            let hosts = self.hosts_of(&outage.listener.service);
            overdue
                .iter()
                .any(|other| matches!(other.latest.caller, Caller::Host(caller) if hosts.contains(&caller)))
        };
        let deepest = overdue.iter().find(|outage| !calls_failing_service(outage)).or(overdue.first());

        // Nobody knows whether a service can do without a host that is down.
        if let Some(outage) = deepest.filter(|_| self.missing().is_empty()) {
            let contradiction =
                "a service has to resume in the time for recovery, which is `settle_within` in [liveness]";
            self.break_off(self.violation(outage, self.now().since(since), contradiction));
        }
    }

    /// Decides `resume_within`, once it is known when the last fault ended.
    pub(super) fn judge_ended_outages(&mut self, faults_end: Instant) {
        let Some(limit) = self.scenario.resume_within else { return };

        let mut longest: Option<Outage> = None;
        for (position, kind) in self.judged_kinds() {
            for &(since, latest) in &kind.ended_outages {
                let waited = latest.at.since(since.max(faults_end));
                if waited > longest.as_ref().map_or(limit, |outage| outage.waited) {
                    longest = Some(Outage {
                        listener: kind.listener.clone(),
                        kind: Some(position),
                        latest,
                        waited,
                    });
                }
            }
        }

        if let Some(outage) = longest {
            let contradiction = "`resume_within` in [liveness] requires an earlier recovery";
            self.break_off(self.violation(&outage, outage.waited, contradiction));
        }
    }

    fn violation(&self, outage: &Outage, waited: Duration, contradiction: &str) -> BrokenRule {
        let Failure { server, caller, symptom, .. } = outage.latest;
        let port = outage.listener.port;

        let requests = match outage.kind.map(|position| self.exchanges.kinds[position].text.as_str()) {
            None | Some(BYTES) => format!("requests on port {port}"),
            Some(kind) => format!("`{kind}`"),
        };
        let failure = match symptom {
            Symptom::Refusal => format!("takes no connections on port {port}"),
            Symptom::Silence => format!("does not answer {requests}"),
            Symptom::ServerError => format!("answers {requests} only with server errors"),
        };
        let caller = match caller {
            Caller::Host(host) => self.scenario.name_of(host),
            Caller::Testbed => "firedrill",
        };

        let waited = time(Duration::from_secs(waited.as_secs()));
        let fact = format!(
            "{} {failure}; {caller} has asked in vain for {waited} after the faults ended",
            self.scenario.name_of(server)
        );
        BrokenRule {
            liveness: true,
            contradiction: contradiction.to_owned(),
            ..RESUMES.broken(self.now(), fact).by(server)
        }
    }

    /// Whether a program has been restarted, and has neither lived nor worked for long enough to show that it stays up.
    pub(super) fn is_unproven(&self, host: HostIx) -> bool {
        let Some(service) = self.settings.stack.service_of(host) else { return false };
        let Some(started) = self.tracked[host.0].lives.started else { return false };

        // Only a supervised program can loop. The built-in clients ask each server by themselves.
        let may_loop =
            service.section == Section::Service && !service.is_dependency && self.role(host).is_supervised;
        let is_watched = self.resumes().is_some() && may_loop && self.traffic.is_none();
        let is_restarted =
            self.first_fault.is_some_and(|first_fault| started >= first_fault) && !self.role(host).ends;
        let has_worked = self.exchanges.hosts[host.0].successes_in_life >= SUCCESSES_AS_PROOF
            || self.has_resumed(&service.name);

        is_watched && is_restarted && !has_worked && self.now().since(started) < WATCHED_FOR
    }
}
