//! What the orchestrator does for the built-in clients: it restarts services while they learn, and runs their checks.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::orchestrator::{InjectedFault, Observation, Phase};
use firedrill::record::{BrokenRule, Detail};
use firedrill::scenario::VerbId;
use firedrill::scenario::stack::{BuiltInCheck, CHECK, OUTSIDE, SETUP, Section, Service};
use firedrill::verdict::Cause;
use firedrill_world::{Duration, HostIx, Instant};

use super::{Orchestration, Sim, instruct};
use crate::stack::host::{Host, Instruction};
use crate::workloads::io::{CheckOrder, Failure, Judgement, Mailbox, Notice};

#[derive(Default)]
pub(super) struct Progress {
    /// The client that waits for a restart, and whether the services have stopped.
    restart: Option<(HostIx, bool)>,
    /// The checks that nothing could fail, each with its client.
    pub(super) unjudged: BTreeSet<(HostIx, BuiltInCheck)>,
    /// The hosts that have booted again during the drill, and have forgotten what their clients knew.
    pub(super) rebooted: BTreeSet<HostIx>,
}

/// Changes the mailbox of a client, and wakes its host.
pub(super) fn tell(sim: &mut Sim, host: HostIx, change: impl FnOnce(&mut Mailbox)) {
    sim.change_machine(host, |node| {
        if let Some(io) = node.built_in() {
            change(&mut io.mailbox());
        }
    });
}

impl Orchestration {
    /// Comes before a client prepares.
    pub(super) fn tell_ports(&self, client: HostIx, sim: &mut Sim) {
        if self.stack.built_in_on(client).is_none() {
            return;
        }
        let ports_of = |host: HostIx| sim.machine(host).map(Host::public_ports).unwrap_or_default();

        let mut ports: BTreeMap<String, Vec<u16>> =
            self.hosts().map(|host| (self.names[host.0].clone(), ports_of(host))).collect();
        ports.extend(
            self.stack.services.iter().map(|service| (service.name.clone(), ports_of(service.hosts[0]))),
        );
        tell(sim, client, |mailbox| mailbox.ports = ports);
    }

    pub(super) fn hear_built_in_clients(&mut self, sim: &mut Sim) {
        for host in self.stack.built_in.iter().map(|client| client.host).collect::<Vec<_>>() {
            let Some(io) = sim.machine(host).and_then(Host::built_in) else { continue };
            let notices = std::mem::take(&mut io.mailbox().notices);

            for notice in notices {
                match notice {
                    Notice::WantsRestart => self.built_in.restart = Some((host, false)),
                    Notice::Learned(learned) => self.observations.push(Observation::Learned(learned)),
                    Notice::LearnedEffects(effects) => self.hear_learned_effects(effects),
                    Notice::ReportedEffect(failure) => self.hear_reported_effect(failure),
                    Notice::OutsideWarning(why) => self.observations.push(Observation::Warning(OUTSIDE, why)),
                    Notice::CannotJudge(check) => _ = self.built_in.unjudged.insert((host, check)),
                    Notice::SetupFailed(why) if self.phase == Phase::Setup => {
                        let why = why + &self.troubles_with_outside();
                        self.fail(SETUP, host, &why);
                    }
                    Notice::SetupFailed(_) => {}
                    Notice::Warning(why) => {
                        let section = if self.names[host.0] == "jobs" { "jobs" } else { "visit" };
                        self.observations.push(Observation::Warning(section, why));
                    }
                    Notice::Raced(verdict) => self.hear_race(host, verdict, sim),
                    Notice::RaceWarning(why) => {
                        self.observations.push(Observation::Warning(VerbId::Race.name(), why))
                    }
                    Notice::Judged(judgement) => self.hear_judgement(host, judgement, sim),
                }
            }
        }
    }

    /// The services whose memory a drill may take, and whose data is under test.
    fn is_restarted_for_learning(&self, service: &Service, sim: &Sim) -> bool {
        let runs = |host: &HostIx| sim.machine(*host).is_some_and(Host::may_restart_in_setup);
        let may_fail = |host: &HostIx| self.stack.may_lose_memory(*host);

        let is_under_test =
            !service.is_dependency || sim.machine(service.hosts[0]).is_some_and(Host::is_disposable);
        service.section == Section::Service
            && is_under_test
            && service.hosts.iter().all(runs)
            && service.hosts.iter().any(may_fail)
    }

    /// Stops those services, and lets the set-up start them again in the order of their dependencies.
    pub(super) fn advance_restart(&mut self, sim: &mut Sim) {
        let Some((client, is_stopping)) = self.built_in.restart else { return };
        let others_are_done = (0..self.stack.services.len())
            .all(|place| self.stack.services[place].hosts.contains(&client) || self.setup.is_done(place));
        if !others_are_done {
            return;
        }

        if is_stopping {
            self.built_in.restart = None;
            return tell(sim, client, |mailbox| mailbox.has_restarted = true);
        }

        for (place, service) in self.stack.services.iter().enumerate() {
            if self.is_restarted_for_learning(service, sim) {
                service.hosts.iter().for_each(|host| _ = instruct(sim, *host, Instruction::StopForRestart));
                self.setup.start_again(place);
            }
        }
        self.built_in.restart = Some((client, true));
    }

    /// Whether no other client or command can write during the drill.
    pub(super) fn is_client_alone(&self) -> bool {
        let has_periodic_check = self.stack.checks.iter().any(|check| check.every.is_some());
        self.stack.has_one_client() && !self.runs_commands && !has_periodic_check
    }

    pub(super) fn start_built_in_check(&mut self, check: BuiltInCheck, host: HostIx, sim: &mut Sim) {
        let order = CheckOrder {
            check,
            settles_within: self.timeout,
            recovers_within: self.patience,
            is_alone: self.is_client_alone(),
            has_disposable: self.hosts().any(|host| sim.machine(host).is_some_and(Host::is_disposable)),
        };
        let faults = self.faults.clone();

        tell(sim, host, |mailbox| {
            mailbox.faults = faults;
            mailbox.check = Some(order);
        });
    }

    fn hear_judgement(&mut self, host: HostIx, judgement: Judgement, sim: &Sim) {
        let name = self.end_present_check();
        let violations = match judgement {
            Judgement::Holds => Vec::new(),
            Judgement::Undecided => return,
            Judgement::Unread(why) => {
                let why = format!("{name:?} could compare no visit: {why}");
                return self.observations.push(Observation::Prevented(CHECK.name, why, Cause::BlockedCheck));
            }
            Judgement::Fails(failures) => {
                failures.into_iter().map(|failure| self.violation_of_request(&name, host, failure)).collect()
            }
        };
        self.conclude_check(name, violations, sim);
    }

    pub(super) fn violation_of_request(&self, check: &str, host: HostIx, failure: Failure) -> BrokenRule {
        let detail = Detail::Request(Box::new(failure.request.for_output(&self.stack.composed.secrets)));
        BrokenRule { detail, ..self.violation_of(CHECK, check, host, &failure.fact) }
    }

    /// Writes `/run/drill-faults` on each host that runs a check of the user's.
    pub(super) fn publish_faults(&self, sim: &mut Sim) {
        let hosts: BTreeSet<HostIx> = self
            .stack
            .checks
            .iter()
            .filter(|check| check.built_in.is_none())
            .map(|check| check.host)
            .collect();

        for host in hosts {
            let Some(now) = sim.clock(host) else { continue };
            let elapsed = sim.now().since(self.drill_began);

            // By the clock of that host, so that a check can compare them with the times that its client has noted.
            let unix_time = |at: Instant| {
                let ago = elapsed.saturating_sub(at.since(Instant::ZERO));
                (now.wall.unix_micros() - ago.as_micros() as i64) as f64 / 1e6
            };
            let seconds = |at: Instant| Duration::as_secs_f64(&at.since(Instant::ZERO));
            let line = |InjectedFault { verb, hosts, at, until }: &InjectedFault| {
                let fault = serde_json::json!({
                    "verb": verb,
                    "hosts": hosts,
                    "at": seconds(*at),
                    "until": seconds(*until),
                    "unix_at": unix_time(*at),
                    "unix_until": unix_time(*until),
                });
                format!("{fault}\n")
            };
            instruct(sim, host, Instruction::PublishFaults(self.faults.iter().map(line).collect()));
        }
    }
}
