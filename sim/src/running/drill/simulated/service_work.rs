//! Follows the traffic between the hosts of a stack, and sums up the work of each service for the record.

use std::collections::BTreeSet;

use firedrill_world::{HostIx, Instant, micros};

use super::Simulated;
use super::requests::FaultSpan;
use crate::model::record::{CallerSpan, EventKind, NoteKind, ServiceWork};
use crate::model::scenario::stack::{ASSERTION, Section, Service};
use crate::running::drill::levers::Levers as _;
use crate::running::orchestrator::{Caller, Request, Traffic};
use crate::running::system::System;

impl<S: System> Simulated<'_, S> {
    pub(super) fn note_traffic(&mut self, host: HostIx, traffic: &Traffic) {
        let now = self.now();
        let stack = &self.settings.stack;

        // The requests of the last checks are no work at which a fault could aim.
        let is_in_drill = now < Instant::ZERO.after(self.scenario.time_limit);
        if self.first_fault.is_none() && is_in_drill {
            if let Traffic::Asked(_, Request { caller: Caller::Host(caller), .. }) = traffic {
                self.exchanges.note_caller(now, host, *caller);
            } else if let Traffic::Datagram(Some(to)) = traffic {
                self.exchanges.note_caller(now, *to, host);
            }
        }

        match traffic {
            Traffic::Asked(id, request) => self.exchanges.asked(now, stack, (host, *id), request),
            Traffic::Ended(id, outcome, _) => {
                self.exchanges.ended(now, (host, *id), *outcome, self.first_fault)
            }
            Traffic::Refused(caller, port) => self.exchanges.refused(now, stack, host, *caller, *port),
            Traffic::Datagram(to) => self.exchanges.note_work(now, to.unwrap_or(host), Caller::Host(host)),
            Traffic::Failed(server) => self.exchanges.hosts[server.0].failed += 1,
            Traffic::Broken(..) => {}
        }

        if self.options.story {
            for (caller, kind) in self.lost_replies.note(traffic) {
                self.tell(Some(caller), EventKind::Kernel(NoteKind::Fault), || {
                    format!("the reply to `{kind}` was lost")
                });
            }
        }
    }

    /// The work of each service, and how the faults relate to it.
    pub(super) fn service_work(&self, faults: &[FaultSpan]) -> Vec<ServiceWork> {
        let stack = &self.settings.stack;
        let faults_end = faults.iter().map(|fault| fault.over_at).max().unwrap_or_default();

        let has_assertions = self.basis.checked.iter().any(|check| check == ASSERTION.name);
        let is_observed = self.traffic.is_some() || has_assertions || !self.scenario.expects.is_empty();

        let work_of = |service: &Service| {
            let hosts = || service.hosts.iter().map(|host| &self.exchanges.hosts[host.0]);
            let is_met =
                hosts().filter_map(|work| work.span).any(|span| faults.iter().any(|fault| fault.meets(span)));

            // These judge a service without any connection from another host.
            let has_local_work = is_observed
                || service.is_shorthand
                || service.hosts.iter().any(|host| self.role(*host).ends)
                || stack.checks.iter().any(|check| service.hosts.contains(&check.host));

            let outage =
                self.resumption.outages.iter().find(|(name, _)| *name == service.name).map(|(_, at)| *at);
            let served_at = self.first_served(&service.name, faults_end.max(outage.unwrap_or_default()));
            ServiceWork {
                name: service.name.clone(),
                is_met: is_met || has_local_work,
                failed: hosts().map(|work| work.failed).sum(),
                has_resumed: self.has_resumed(&service.name),
                resumed_after_us: served_at.map(|at| micros(at.since(faults_end))),
                resumed_callers: self.resumed_callers(service),
                callers: self.callers_of(service),
                http_ports: BTreeSet::from_iter(hosts().flat_map(|work| work.http_ports.clone()))
                    .into_iter()
                    .collect(),
                volume_sharers: self.volume_sharers(service),
                first_start: self.calls.first_start(service.hosts[0]),
            }
        };
        stack.services.iter().filter(|service| service.section == Section::Service).map(work_of).collect()
    }

    fn callers_of(&self, service: &Service) -> Vec<CallerSpan> {
        let all = service.hosts.iter().flat_map(|host| self.exchanges.hosts[host.0].callers.values());
        all.filter(|caller| !service.hosts.contains(&caller.host)).copied().collect()
    }

    fn volume_sharers(&self, service: &Service) -> Vec<HostIx> {
        let Some(orchestrator) = &self.orchestrator else { return Vec::new() };
        let stack = &self.settings.stack;

        // A migration has ended by now, and a client without a program only runs commands.
        let has_program = |host: &HostIx| match stack.service_of(*host).map(|other| other.section) {
            Some(Section::Service) => !self.role(*host).ends,
            Some(Section::Client) => stack.client_programs().any(|client| client.hosts.contains(host)),
            Some(Section::Driver) | None => true,
        };

        let sharers = service.hosts.iter().flat_map(|host| orchestrator.volume_sharers(*host));
        let sharers: BTreeSet<HostIx> = sharers.filter(has_program).collect();
        sharers.into_iter().collect()
    }
}
