//! Brings a stack up: each service after those it depends on, and then the clients' disks and the driver.

use std::collections::BTreeSet;
use std::sync::PoisonError;

use firedrill::orchestrator::{Observation, Task};
use firedrill::say::time;
use firedrill::scenario::stack::{
    CHECK, Condition, SETUP, START_WITHIN, Section, Service, Stack, VolumeCopy,
};
use firedrill_world::{Duration, HostIx, HostState, Instant};

use super::{Orchestration, Sim, instruct};
use crate::stack::commands::Command;
use crate::stack::dependencies::dependencies;
use crate::stack::host::{Host, Instruction};

/// How long a program without `ready` gets to start.
const SETTLES: Duration = Duration::from_secs(1);
/// How long the set-up waits for a listener or an optional health check, unless `start_within` is set. It allows for two checks at
/// Docker's default interval.
const OPTIONAL_WITHIN: Duration = Duration::from_secs(65);

/// After so many identical exits a program is taken never to start. One that has used the network gets more attempts: many exit
/// until a server answers, and leave the retry to their supervisor.
const IDENTICAL_EXITS_MAX: u32 = 5;
const IDENTICAL_EXITS_WITH_NETWORK_MAX: u32 = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waits,
    /// It is restarted, for a client that learns what survives that.
    Stops,
    Starts(Start),
    Bootstraps(HostIx),
    Done,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Start {
    /// When a host was last seen without its program started.
    unstarted: Instant,
    /// Deadlines count from here: from its start, or from when its dependencies were set up.
    began: Instant,
    /// When it was last seen not to be ready.
    lagged: Instant,
    /// When it last seemed to be in its first boot.
    booted: Instant,
    /// Whether a service that it depends on is not set up yet.
    is_early: bool,
}

pub(super) struct Progress {
    /// The stage of each service.
    stages: Vec<Stage>,
    /// The hosts whose optional probe was given up.
    pub(super) unprobed: BTreeSet<HostIx>,
    /// The services that start for the second time, and have had their `bootstrap`.
    restarted: BTreeSet<usize>,
    /// The hosts whose programs have been started, and those among them that a fault has interrupted.
    started: BTreeSet<HostIx>,
    interrupted: BTreeSet<HostIx>,
}

impl Progress {
    pub(super) fn new(stack: &Stack) -> Self {
        Self {
            stages: vec![Stage::Waits; stack.services.len()],
            unprobed: BTreeSet::new(),
            restarted: BTreeSet::new(),
            started: BTreeSet::new(),
            interrupted: BTreeSet::new(),
        }
    }

    pub(super) fn is_done(&self, place: usize) -> bool {
        self.stages[place] == Stage::Done
    }

    pub(super) fn start_again(&mut self, place: usize) {
        self.stages[place] = Stage::Stops;
        self.restarted.insert(place);
    }

    pub(super) fn note_bootstrap(&mut self, host: HostIx) {
        self.stages
            .iter_mut()
            .filter(|stage| **stage == Stage::Bootstraps(host))
            .for_each(|stage| *stage = Stage::Done);
    }
}

/// Syncs what a host wrote during the set-up. An instruction would come too late for a power loss at 0 s, and would not reach a host
/// whose program has finished.
pub(super) fn make_durable(sim: &mut Sim, host: HostIx) {
    if !sim.change_machine(host, |node| node.kernel().flush_disk())
        && let Some(disk) = sim.last_record(host)
    {
        let fs = &mut disk.lock().unwrap_or_else(PoisonError::into_inner).fs;
        fs.end_sync(fs.begin_sync_of_everything());
    }
}

/// A host that is not ready, and why.
fn laggard(service: &Service, sim: &Sim) -> Option<(HostIx, String)> {
    service.hosts.iter().find_map(|host| {
        if sim.state(*host) == HostState::Down && !sim.is_vacant(*host) {
            return Some((*host, "it is down".to_owned()));
        }

        // It has done its work, as a migration does. Any other end has failed the run.
        let node = sim.machine(*host)?;
        let why = match node.unfinished() {
            Some(command) => format!("its `{command}` has not ended"),
            None if node.is_preparing() => "it is still trying out its requests".to_owned(),
            None if service.section == Section::Client => return None,
            None if node.has_work() => "its program `ends`, and has not".to_owned(),
            None if node.is_ready() || node.fails_optional_probe() => return None,
            None => node.probed(),
        };
        Some((*host, why))
    })
}

impl Orchestration {
    pub(super) fn advance_setup(&mut self, sim: &mut Sim) -> bool {
        if self.setup.stages.iter().all(|stage| *stage == Stage::Waits) {
            self.populate_volumes(sim);
        }

        for place in 0..self.stack.services.len() {
            match self.next_stage(place, sim) {
                Ok(stage) => self.setup.stages[place] = stage,
                Err((host, mut why)) => {
                    why.extend(self.dependency_that_is_down(host, sim));
                    self.fail(SETUP, host, &why);
                }
            }
        }

        self.advance_restart(sim);
        self.is_set_up()
    }

    fn place_of(&self, host: HostIx) -> Option<usize> {
        self.stack.services.iter().position(|service| service.hosts.contains(&host))
    }

    /// A program has been started in the set-up.
    pub(super) fn note_start(&mut self, host: HostIx, sim: &mut Sim) {
        let is_starting =
            self.place_of(host).is_some_and(|place| matches!(self.setup.stages[place], Stage::Starts(_)));
        if !is_starting || !self.setup.started.insert(host) {
            return;
        }

        // `setup` is a part of the test, and need not survive a power loss.
        if self.interrupts_setup {
            make_durable(sim, host);
        }
        self.observations.push(Observation::FirstStartBegun(host));
    }

    /// A host has booted in the set-up. After a step with `first_start`, its program gets another start.
    pub(super) fn start_after_fault(&mut self, host: HostIx, sim: &mut Sim) {
        let Some(place) = self.place_of(host).filter(|_| self.setup.started.contains(&host)) else { return };
        self.setup.interrupted.insert(host);

        self.tell_ports(host, sim);
        if let Stage::Starts(start) = &mut self.setup.stages[place] {
            let now = sim.now();
            *start = Start { unstarted: now, began: now, lagged: now, booted: now, ..*start };
            instruct(sim, host, Instruction::SetEarly(start.is_early));
        }
        instruct(sim, host, self.start());
    }

    pub(super) fn is_set_up(&self) -> bool {
        self.setup.stages.iter().all(|stage| *stage == Stage::Done)
    }

    /// A clause about the exits of a host, if more restarts are pointless.
    fn hopeless_crash_loop(&self, place: usize, host: HostIx, sim: &Sim) -> Option<String> {
        let node = sim.machine(host)?;
        let crash_loop =
            node.crash_loop().filter(|_| self.stack.services[place].start_within <= START_WITHIN)?;

        let is_hopeless = if crash_loop.has_used_network {
            // It may be waiting for a service that `depends_on` does not name.
            let mut others = self.setup.stages.iter().enumerate().filter(|(other, _)| *other != place);
            crash_loop.exits >= IDENTICAL_EXITS_WITH_NETWORK_MAX
                && others.all(|(_, stage)| matches!(stage, Stage::Waits | Stage::Done))
        } else {
            crash_loop.exits >= IDENTICAL_EXITS_MAX
        };

        // For any other program, the reason why it is not ready already quotes the exit.
        let how = if node.has_work() { format!(", in which it {}", crash_loop.how) } else { String::new() };
        is_hopeless.then(|| {
            format!(
                "the set-up was stopped after {} identical exits{how}; to allow more, set `start_within` above {}",
                crash_loop.exits,
                time(START_WITHIN)
            )
        })
    }

    fn copy_volume(&self, copy: &VolumeCopy, reader: &Service, sim: &mut Sim) -> Option<()> {
        let mut services = self.stack.services.iter().zip(&self.setup.stages);
        let (writer, _) =
            services.find(|(service, stage)| service.name == copy.writer && **stage == Stage::Done)?;
        let tree = sim.machine_mut(writer.hosts[0])?.kernel().fs.copy_tree(copy.source.as_ref())?;

        for host in &reader.hosts {
            sim.machine_mut(*host)?.kernel().fs.mount_tree(copy.target.as_ref(), &tree);
        }
        Some(())
    }

    /// A check on the host of a one-shot service has to see what became of the volume that it handed over.
    pub(super) fn return_volumes(&mut self, sim: &mut Sim) {
        let host_of = |name: &str| {
            self.stack.services.iter().find(|service| service.name == name).map(|service| service.hosts[0])
        };
        let checks_on = |host| self.stack.checks.iter().filter(move |check| Some(check.host) == host);

        let copies = &self.stack.composed.copies;
        if copies.iter().all(|copy| checks_on(host_of(&copy.writer)).next().is_none()) {
            return;
        }

        for copy in copies.iter().rev().filter(|copy| copy.may_change) {
            let writer = host_of(&copy.writer);
            let mut copy_back = || {
                let mut reader = sim.machine_mut(host_of(&copy.reader)?)?.kernel();
                reader.write_back_all_views();
                let tree = reader.fs.copy_tree(copy.target.as_ref())?;
                drop(reader);

                sim.machine_mut(writer?)?.kernel().fs.mount_tree(copy.source.as_ref(), &tree);
                Some(())
            };

            if copy_back().is_none() || checks_on(writer).any(|check| check.every.is_some()) {
                let VolumeCopy { writer, source, reader, .. } = copy;
                let why = format!(
                    "{writer} has an old copy of {source}, which {reader} has taken over; run the check on another host"
                );
                self.observations.push(Observation::Missed(CHECK.name, why));
            }
        }
    }

    /// Compose creates containers in the order of their dependencies, and the first image with files for a volume fills it.
    fn populate_volumes(&self, sim: &mut Sim) {
        let mut hosts: Vec<HostIx> = self.hosts().collect();
        hosts.sort_by_key(|host| dependencies(&self.stack, *host).len());

        for host in hosts {
            if let Some(node) = sim.machine_mut(host) {
                node.kernel().fs.populate_volumes();
            }
        }
    }

    fn may_start(&self, service: &Service, now: Instant) -> bool {
        service.depends_on.iter().all(|other| {
            let condition = self.stack.composed.condition(&service.name, &self.stack.services[*other].name);

            match (self.setup.stages[*other], condition) {
                (Stage::Done, _) => true,
                (Stage::Starts(start), Some(Condition::Started)) => now.since(start.unstarted) >= SETTLES,
                (Stage::Starts(start), Some(Condition::Healthy)) => now.since(start.lagged) >= SETTLES,
                _ => false,
            }
        })
    }

    fn is_early(&self, service: &Service) -> bool {
        service.depends_on.iter().any(|other| self.setup.stages[*other] != Stage::Done)
    }

    /// Fails if a host that is not ready has run out of time.
    fn check_deadline(
        &self,
        place: usize,
        host: HostIx,
        why: &str,
        waited: Duration,
        sim: &Sim,
    ) -> Result<(), String> {
        let mut within = self.stack.services[place].start_within;
        if !self.stack.services[place].has_start_within() {
            within = within.max(sim.machine(host).and_then(Host::health_deadline).unwrap_or_default());
        }

        // The lock of an interrupted migration may have to expire.
        if self.setup.interrupted.contains(&host) || sim.machine(host).is_some_and(Host::was_killed) {
            within = within.max(self.patience);
        }

        if waited > within {
            return Err(format!(
                "is not ready within {}: {why}; if it needs longer, raise `start_within`",
                time(within)
            ));
        }
        match self.hopeless_crash_loop(place, host, sim) {
            Some(exits) => Err(format!("is not ready within {}: {why}; {exits}", time(waited))),
            None => Ok(()),
        }
    }

    fn watch_start(
        &mut self,
        place: usize,
        mut start: Start,
        sim: &mut Sim,
    ) -> Result<Stage, (HostIx, String)> {
        let service = &self.stack.services[place];
        let now = sim.now();

        if start.is_early {
            start.began = now;
            start.is_early = self.is_early(service);
            if !start.is_early {
                service.hosts.iter().for_each(|host| _ = instruct(sim, *host, Instruction::SetEarly(false)));
            }
        }

        let nodes = || service.hosts.iter().filter_map(|host| sim.machine(*host));
        if !nodes().all(Host::has_started) {
            start.unstarted = now;
        }

        if let Some((host, why)) = laggard(service, sim) {
            self.check_deadline(place, host, &why, now.since(start.began), sim).map_err(|why| (host, why))?;
            return Ok(Stage::Starts(Start { lagged: now, ..start }));
        }

        let patience = if service.has_start_within() { service.start_within } else { OPTIONAL_WITHIN };
        let booting = nodes().find_map(Host::sign_of_booting);
        if start.is_early || booting.is_some() && now.since(start.began) < patience {
            start.booted = now;
        }
        if now.since(start.lagged.max(start.booted)) < SETTLES {
            return Ok(Stage::Starts(start));
        }

        if let Some(why) = booting {
            let warning = format!(
                "the set-up went on without {} after {}: {why}; if it needs longer, set `start_within`",
                service.name,
                time(patience)
            );
            self.observations.push(Observation::Warning("ready", warning));

            // This holds for all replicas, because the one that listens may change with a failover.
            if nodes().any(Host::fails_optional_probe) {
                self.setup.unprobed.extend(&service.hosts);
                service.hosts.iter().for_each(|host| _ = instruct(sim, *host, Instruction::DropProbe));
            }
        }

        self.observations.extend(service.hosts.iter().copied().map(Observation::FirstStartOver));

        let Some(text) = service.bootstrap.as_ref().filter(|_| !self.setup.restarted.contains(&place)) else {
            return Ok(Stage::Done);
        };
        instruct(
            sim,
            service.hosts[0],
            Instruction::Run(Command::new(Task::Bootstrap, text, service.start_within)),
        );
        Ok(Stage::Bootstraps(service.hosts[0]))
    }

    fn next_stage(&mut self, place: usize, sim: &mut Sim) -> Result<Stage, (HostIx, String)> {
        let service = &self.stack.services[place];
        let stage = self.setup.stages[place];
        let now = sim.now();
        let first = service.hosts[0];

        Ok(match stage {
            Stage::Waits if self.may_start(service, now) => {
                let copies =
                    self.stack.composed.copies.iter().filter(|_| !self.setup.restarted.contains(&place));
                for copy in copies.filter(|copy| copy.reader == service.name) {
                    self.copy_volume(copy, service, sim).ok_or_else(|| {
                        let VolumeCopy { writer, target, .. } = copy;
                        (first, format!("cannot get {target} from {writer}; keep that in its `depends_on`, and its host up"))
                    })?;
                }
                let is_early = self.is_early(service);
                for host in &service.hosts {
                    self.tell_ports(*host, sim);
                    if is_early {
                        instruct(sim, *host, Instruction::SetEarly(true));
                    }
                    instruct(
                        sim,
                        *host,
                        if service.section == Section::Client { Instruction::Prepare } else { self.start() },
                    );
                }
                Stage::Starts(Start { unstarted: now, began: now, lagged: now, booted: now, is_early })
            }
            Stage::Starts(start) => self.watch_start(place, start, sim)?,
            Stage::Stops => {
                // A new server must not meet the old connections and locks of another one.
                let is_stopping = |host| sim.machine(host).is_some_and(Host::is_stopping_for_restart);
                if self.hosts().any(is_stopping) { Stage::Stops } else { Stage::Waits }
            }
            Stage::Bootstraps(_) if sim.machine(first).is_none() => {
                return Err((first, "has ended, so its `bootstrap` cannot run".to_owned()));
            }
            Stage::Waits | Stage::Bootstraps(_) | Stage::Done => stage,
        })
    }
}
