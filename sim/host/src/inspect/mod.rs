//! `firedrill look`, and the evidence for `explain`: what is done with the nodes of a run that is held at a moment.

mod command;
mod connections;
mod core;
mod export;
mod losses;
mod pcap;

use firedrill::inspect::{Aim, Evidence, Held, Inspector, Look, Repair};
use firedrill::scenario::DrillSpec;
use firedrill_world::{Fault, HostIx, Instant, Observer, Sim};

use self::export::Export;
use crate::observe::recording::{Recorder, Recording, record};
use crate::observe::{messages, processes};
use crate::stack::host::Host;

pub(crate) struct Inspection {
    look: Look,
    export: Option<Export>,
    _recorder: Recorder,
}

impl Inspection {
    pub(crate) fn new(scenario: &DrillSpec, look: &Look) -> Result<Self, String> {
        let export = if let Aim::Export(directory) = &look.aim {
            Some(Export::new(directory, scenario, &look.nodes)?)
        } else {
            None
        };
        let dumps = look.nodes.first().copied().filter(|_| matches!(look.aim, Aim::Core(..)));
        let _recorder = Recorder::start(Recording::new(export.is_some(), dumps, look));
        Ok(Self { look: look.clone(), export, _recorder })
    }
}

impl Inspector<Host> for Inspection {
    fn tick(&mut self, now: Instant) {
        record(|recording| {
            recording.times_us.push(now.as_micros());
            self.export.iter_mut().for_each(|export| export.take(recording, now));
        });
    }

    fn repair(&mut self, now: Instant, sim: &mut Sim<Host>) {
        if let Some(Repair::ResetConnections { from_us, connections }) = &mut self.look.repair
            && now.as_micros() >= *from_us
        {
            connections::reset_half_open(connections, sim);
        }
    }

    fn begin_drill(&mut self) {
        record(|recording| {
            recording.times_us.fill(0);
            recording.syncs.clear();
        });
        self.export.iter_mut().for_each(Export::begin_drill);
    }

    fn inspect(self: Box<Self>, mut held: Held<'_, Host>) -> Result<Evidence, String> {
        let Self { look: Look { nodes, aim, .. }, export, _recorder } = *self;
        let mut evidence = Evidence::default();
        match aim {
            Aim::Threads => {
                record(|recording| {
                    evidence.losses = losses::losses(recording, held.scenario);
                    evidence.syncs = losses::syncs(recording);
                    evidence.crashes = processes::crashes(recording);
                    evidence.interrupted = processes::interrupted(recording);
                    evidence.messages = messages::told(recording);
                    evidence.probes = recording.probes.iter().cloned().collect();
                });
                evidence.half_open = connections::half_open(held.sim);
                for host in nodes {
                    let now = held.sim.clock(host).unwrap_or_default().instant;
                    if let Some(machine) = held.sim.machine_mut(host) {
                        evidence.processes.extend(processes::running(&mut machine.kernel(), now));
                    }
                }
            }
            Aim::Command(args) => evidence.failure = command::run(&mut held, nodes[0], args)?,
            Aim::Core(file, process) => core::write(&mut held, nodes[0], &file, process.as_deref())?,
            Aim::Export(_) => export.map_or(Ok(()), |export| export.finish(&mut held))?,
        }
        Ok(evidence)
    }
}

/// Nothing that happens after the moment of a look is judged.
struct Unjudged;

impl Observer<Host> for Unjudged {}

/// Starts the machine of a node if it is down, but not its program, which would change its files.
fn power_on(sim: &mut Sim<Host>, host: HostIx) {
    if sim.machine(host).is_none() {
        record(|recording| recording.holds_programs = true);
        sim.apply(&Fault::start(host), &mut Unjudged);
    }
}
