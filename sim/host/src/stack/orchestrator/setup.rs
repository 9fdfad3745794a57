//! Brings a stack up: each service after those it depends on, and then the clients' disks and the driver.

use std::sync::PoisonError;

use firedrill::orchestrator::Task;
use firedrill::say::time;
use firedrill::scenario::stack::{SETUP, START_WITHIN, Section, Service, Stack, VolumeCopy};
use firedrill_world::{Duration, HostIx, Instant};

use super::{Orchestration, Sim, instruct};
use crate::stack::commands::Command;
use crate::stack::host::Instruction;

/// How long a program without `ready` gets to start.
const SETTLES: Duration = Duration::from_secs(1);
/// After so many identical exits a program is taken never to start. One that has used the network gets more attempts: many exit
/// until a server answers, and leave the retry to their supervisor.
const IDENTICAL_EXITS_MAX: u32 = 5;
const IDENTICAL_EXITS_WITH_NETWORK_MAX: u32 = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waits,
    /// When it began, and when it was last seen not to be ready.
    Starts(Instant, Instant),
    Bootstraps(HostIx),
    Done,
}

/// The stage of each service.
pub(super) struct Progress(Vec<Stage>);

impl Progress {
    pub(super) fn new(stack: &Stack) -> Self {
        Self(vec![Stage::Waits; stack.services.len()])
    }

    pub(super) fn note_bootstrap(&mut self, host: HostIx) {
        self.0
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
        // It has done its work, as a migration does. Any other end has failed the run.
        let node = sim.machine(*host)?;
        let why = match node.unfinished() {
            Some(command) => format!("its `{command}` has not ended"),
            None if service.section == Section::Client => return None,
            None if node.has_work() => "its program `ends`, and has not".to_owned(),
            None if node.is_ready() => return None,
            None => node.probed(),
        };
        Some((*host, why))
    })
}

impl Orchestration {
    pub(super) fn advance_setup(&mut self, sim: &mut Sim) -> bool {
        for place in 0..self.stack.services.len() {
            match self.next_stage(place, sim) {
                Ok(stage) => self.setup.0[place] = stage,
                Err((host, mut why)) => {
                    why.extend(self.dependency_that_is_down(host, sim));
                    self.fail(SETUP, host, &why);
                }
            }
        }
        self.is_set_up()
    }

    pub(super) fn is_set_up(&self) -> bool {
        self.setup.0.iter().all(|stage| *stage == Stage::Done)
    }

    /// A clause about the exits of a host, if more restarts are pointless.
    fn hopeless_crash_loop(&self, place: usize, host: HostIx, sim: &Sim) -> Option<String> {
        let node = sim.machine(host)?;
        let crash_loop =
            node.crash_loop().filter(|_| self.stack.services[place].start_within <= START_WITHIN)?;

        let is_hopeless = if crash_loop.has_used_network {
            // It may be waiting for a service that `depends_on` does not name.
            let mut others = self.setup.0.iter().enumerate().filter(|(other, _)| *other != place);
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
        let mut services = self.stack.services.iter().zip(&self.setup.0);
        let (writer, _) =
            services.find(|(service, stage)| service.name == copy.writer && **stage == Stage::Done)?;
        let tree = sim.machine_mut(writer.hosts[0])?.kernel().fs.copy_tree(copy.source.as_ref())?;

        for host in &reader.hosts {
            sim.machine_mut(*host)?.kernel().fs.mount_tree(copy.target.as_ref(), &tree);
        }
        Some(())
    }

    fn next_stage(&self, place: usize, sim: &mut Sim) -> Result<Stage, (HostIx, String)> {
        let (service, stage, now) = (&self.stack.services[place], self.setup.0[place], sim.now());
        let first = service.hosts[0];
        Ok(match stage {
            Stage::Waits if service.depends_on.iter().all(|other| self.setup.0[*other] == Stage::Done) => {
                for copy in self.stack.composed.copies.iter().filter(|copy| copy.reader == service.name) {
                    self.copy_volume(copy, service, sim).ok_or_else(|| {
                        let VolumeCopy { writer, target, .. } = copy;
                        (first, format!("cannot get {target} from {writer}; keep that in its `depends_on`, and its host up"))
                    })?;
                }
                for host in &service.hosts {
                    instruct(
                        sim,
                        *host,
                        if service.section == Section::Client { Instruction::Prepare } else { self.start() },
                    );
                }
                Stage::Starts(now, now)
            }
            Stage::Starts(began, lagged) => match (laggard(service, sim), &service.bootstrap) {
                (Some((host, why)), _) if now.since(began) > service.start_within => {
                    let within = time(service.start_within);
                    return Err((
                        host,
                        format!(
                            "is not ready within {within}: {why}; if it needs longer, raise `start_within`"
                        ),
                    ));
                }
                (Some((host, why)), _) => {
                    if let Some(exits) = self.hopeless_crash_loop(place, host, sim) {
                        return Err((
                            host,
                            format!("is not ready within {}: {why}; {exits}", time(now.since(began))),
                        ));
                    }
                    Stage::Starts(began, now)
                }
                (None, _) if now.since(lagged) < SETTLES => stage,
                (None, Some(text)) => {
                    let command = Command::new(Task::Bootstrap, text, service.start_within);
                    instruct(sim, first, Instruction::Run(command));
                    Stage::Bootstraps(first)
                }
                (None, None) => Stage::Done,
            },
            Stage::Bootstraps(_) if sim.machine(first).is_none() => {
                return Err((first, "has ended, so its `bootstrap` cannot run".to_owned()));
            }
            Stage::Waits | Stage::Bootstraps(_) | Stage::Done => stage,
        })
    }
}
