//! Drives the take-over of each node on the event engine, as the runtime does on turmoil.
//!
//! Its timers run on true time, like tokio's on turmoil.

use std::time::Duration;

use firedrill_core::io::Outbox;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::takeover::{Heartbeat, Input, Output, Surroundings, Takeover};
use firedrill_core::service::Condition;
use firedrill_world::{Flow, HostIx, HostState, Instant, Service as _};

use super::EventEngine;
use crate::engine::event::heartbeat_tasks::{Process, Task};
use crate::engine::event::machine::ClusterMachine;
use crate::engine::{Engine as _, Watch, clocks};

/// How often an input is offered again to a paused host.
const PAUSE_POLL: Duration = Duration::from_millis(50);

#[expect(private_bounds, reason = "the wire modes are a closed set")]
impl<M: ClusterMachine> EventEngine<M> {
    pub(super) fn enable_takeover(&mut self) {
        let was_enabled = std::mem::replace(&mut self.heartbeats.is_enabled, true);
        if !was_enabled && self.sim.now() == Instant::ZERO {
            (0..self.configs.len()).for_each(|host| self.start_takeover(HostIx(host)));
        }
    }

    pub(super) fn start_takeover(&mut self, host: HostIx) {
        if !self.heartbeats.is_enabled {
            return;
        }
        let netting = self.sim.machine(host).and_then(|machine| machine.node().netting());
        let Some((netting, server)) = netting.zip(self.sim.service()) else { return };

        let boot = self.heartbeats.last_number;
        let machine = Takeover::new(
            netting.id().clone(),
            boot,
            netting.placement().clone(),
            server.takeover_setup(),
            self.now(),
        );
        self.heartbeats.machines.insert(host, (boot, machine));

        // The node handles its boot first.
        let at = self.sim.now().after(Duration::from_micros(1));
        self.heartbeats.schedule(at, Process { host, boot }, Task::AtNode(Input::Wake));
    }

    /// A shutdown takes no time on this engine, so the hand-over gets one attempt, which reaches the store at once.
    pub(super) fn hand_over(&mut self, host: HostIx, watch: &mut dyn Watch) {
        let Some(&(boot, _)) = self.heartbeats.machines.get(&host) else { return };

        let process = Process { host, boot };
        let stopping = Condition { is_stopping: true, ..Condition::SOUND };
        for output in self.deliver(process, Input::Wake, stopping) {
            if let Output::Send(number, heartbeat) = output {
                self.arrive(process, number, heartbeat, watch);
            }
        }
        self.heartbeats.machines.remove(&host);
    }

    /// Carries out the earliest task, which is due.
    pub(super) fn run_heartbeat_task(&mut self, watch: &mut dyn Watch) -> Flow {
        let (_, (process, task)) = self.heartbeats.queue.pop_first().expect("a task is due");
        let input = match task {
            Task::AtNode(input) => input,
            Task::AtStore(number, heartbeat) => return self.arrive(process, number, heartbeat, watch),
        };

        let mut flow = Flow::Continue;
        for output in self.deliver(process, input, Condition::SOUND) {
            match output {
                Output::Send(number, heartbeat) => self.transmit(process, Task::AtStore(number, heartbeat)),
                Output::SetNodes(placement) => {
                    self.call(process.host, Call::SetNodes(placement), watch);
                    // A step or a client may be waiting for what this call has caused.
                    flow = Flow::Stop;
                }
            }
        }
        flow
    }

    /// This engine has no runtime that could find a fault in a node, so `condition` only says whether it stops.
    fn deliver(&mut self, process: Process, input: Input, condition: Condition) -> Vec<Output> {
        let now = self.sim.now();
        let machine =
            self.heartbeats.machines.get_mut(&process.host).filter(|(boot, _)| *boot == process.boot);
        let node = self.sim.machine(process.host).map(|machine| machine.node());
        let Some(((_, machine), node)) = machine.zip(node) else { return Vec::new() };
        let Some(netting) = node.netting() else { return Vec::new() };

        if self.sim.state(process.host) == HostState::Paused {
            self.heartbeats.schedule(now.after(PAUSE_POLL), process, Task::AtNode(input));
            return Vec::new();
        }

        let mut out = Outbox::new();
        let scheduled = machine.next_wake();
        let heard: Vec<_> = node.peers_in_view().map(|(id, _)| id.clone()).collect();
        let surroundings = Surroundings { in_force: netting.placement(), heard: &heard, condition };
        machine.handle(clocks::instant(now), input, surroundings, &mut out);
        if let Some(wake) = machine.next_wake().filter(|wake| Some(*wake) != scheduled) {
            self.heartbeats.schedule(clocks::world_instant(wake), process, Task::AtNode(Input::Wake));
        }
        out.drain().collect()
    }

    fn arrive(&mut self, process: Process, number: u64, heartbeat: Heartbeat, watch: &mut dyn Watch) -> Flow {
        let now = self.sim.now();
        let server = self.sim.service_mut().expect("take-over has a store");

        let mut felt = Vec::new();
        let arrival = server.heartbeat(now, process.host, heartbeat, &mut |fault| felt.push(fault));
        felt.into_iter().for_each(|fault| self.sim.mark(fault));

        if !arrival.hangs {
            self.transmit(process, Task::AtNode(Input::Answered(number, arrival.answer)));
        }
        arrival.commit.map_or(Flow::Continue, |commit| watch.received(self.now(), process.host, commit))
    }

    /// Schedules a task after the latency between a host and the store.
    fn transmit(&mut self, process: Process, task: Task) {
        let now = self.sim.now();
        let (at, _) = self.sim.service_mut().expect("take-over has a store").departs(now, process.host);
        self.heartbeats.schedule(at, process, task);
    }
}
