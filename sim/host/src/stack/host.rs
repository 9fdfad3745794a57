//! A simulated program as a machine of the simulator, with its clients.

mod built_in;
mod ending;
mod guest;
mod outside;
mod read_only;
mod requests;
mod startup;
mod state;
mod supervisor;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use firedrill::orchestrator::{BlindSpot, NodeReport};
use firedrill::record::NoteKind;
use firedrill::scenario::Action;
use firedrill::system::CallWatch;
use firedrill_world::{
    DiskHealth, Duration, Effects, FaultId, Input, Instant, Machine, Now, Rng, Vacancy, WriteId,
};

pub(crate) use self::guest::Awaits;
use self::guest::Guest;
use self::state::StateAnswer;
pub(crate) use self::supervisor::Instruction;
pub(super) use self::supervisor::RESTART_AFTER;
use self::supervisor::{Life, Supervisor};
use super::assertion;
use super::commands::{Command, Commands, title};
use super::config::{Config, Probe, Restart};
use super::faults::Order;
use super::stand_in::StandIn;
use super::visit::{Purpose, Told, Visit};
use crate::fs::{Disk, Loss};
use crate::kernel::Attached;
use crate::kernel::{End, Kernel, Launch, Line, Node, earliest};
use crate::net::packet::{Packet, is_for_many};
use crate::net::tap::REPEATER;
use crate::observe::recording::{capture, record};
use crate::stack::agent::Agent;
use crate::stack::proof::Proof;
use crate::workloads::exchange::Exchange;

/// Where clients come from.
const CLIENTS: Ipv4Addr = Ipv4Addr::new(10, 255, 0, 1);
/// How often a program is asked whether it can serve, until it can, and from then on.
const PROBE_EVERY: Duration = Duration::from_millis(200);
const PROBE_READY_EVERY: Duration = Duration::from_secs(1);

const NO_PORT: &str = "it listens on no port";
/// What `refused` says of a program that closes its port on purpose, as some standbys do.
const NOT_LISTENING: &str = "not listening";

/// What clients ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ask {
    /// To write a value under a key.
    Write(u64, u64),
    /// What is under a key.
    Read(u64),
}

/// What a program is seen to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Seen {
    /// It printed a line.
    Line(String),
    /// The power loss before it started took back names on its disk.
    Forgets(String),
    /// It ended, and whether it was meant to.
    End(End, bool),
    /// It needed something that cannot be simulated. From the second line on, what to do.
    Unsupported(String),
}

/// A disk, which outlives the processes of its host.
pub type SharedDisk = Arc<Mutex<Disk>>;

/// A machine with its processes.
pub struct Host {
    kernel: Kernel,
    /// Once its processes have ended: when it stops waiting for its peers to get their last bytes.
    departs_by: Option<Instant>,
    config: Config,
    launch: Launch,
    supervisor: Supervisor,
    commands: Commands,
    guest: Option<Guest>,
    agent: Option<Agent>,
    stand_in: Option<StandIn>,
    read_only: read_only::ReadOnly,
    /// What the last power loss took back, until the boot has told it.
    lost: Option<Loss>,
    /// What the drill has done to it since it last ran.
    orders: Vec<(FaultId, Order)>,
    /// Where all hosts are reached.
    addresses: Vec<SocketAddr>,
    visits: Vec<Visit>,
    /// What it has shown of its function, if it is the host of a test.
    proof: Option<Proof>,
    next_client: u16,
    is_ready: bool,
    /// Whether the verb `hang` has suspended this life of the program.
    is_hung: bool,
    /// What came of the last question whether it is.
    probed: String,
    /// The last request of a client, if it was not carried out, and what came back; and whether the program had it.
    pub(super) unserved: Option<(String, bool)>,
    /// The last read that it served, and its answer.
    pub(crate) last_read: Option<String>,
    /// What the program last said of itself, in the order of its configuration.
    state: Vec<StateAnswer>,
    next_probe: Option<Instant>,
    is_asked_to_stop: bool,
    /// Whether the main process has crashed while it was being stopped, and orphans have kept the node up.
    is_crash_reported: bool,
    /// Those of the last input, each with the number of events before it.
    pub(crate) reports: Vec<(usize, NodeReport)>,
}

impl Host {
    /// Starts a program. Why it cannot be started is reported as its end.
    pub fn start(launch: Launch, config: Config, addresses: Vec<SocketAddr>, rng: Rng, now: Now) -> Self {
        let preempts = config.preempt.unwrap_or(true);
        let node = Node {
            user: config.user(),
            ends: config.ends,
            promises: config.file_system,
            power_loss: config.power_loss,
            preempts,
            stop_signal: config.stop_signal(),
        };
        let (mut kernel, lost) = Kernel::boot(&launch, node, rng, now);
        kernel.secrets = config.secrets();
        kernel.net.is_tapped = config.member.is_some();
        let mut supervisor = Supervisor::default();
        // The hosts of a stack wait for each other.
        let is_free = config.starts_at_boot() && record(|recording| recording.holds_programs) != Some(true);
        record(|recording| recording.probes.extend(config.probes_in_a_log()));
        (supervisor.may_prepare, supervisor.may_start, supervisor.keeps_probing) =
            (is_free, is_free, is_free);
        let mut host = Self {
            next_probe: (matches!(config.ready, Some(Probe::Request(_) | Probe::Port(_) | Probe::Listener))
                || !config.state.is_empty())
            .then_some(now.instant),
            state: vec![StateAnswer::default(); config.state.len()],
            is_ready: config.ready.is_none(),
            is_hung: false,
            probed: String::new(),
            unserved: None,
            last_read: None,
            proof: Proof::of(&config),
            agent: config.workload.clone().map(Agent::new),
            stand_in: config.member.as_ref().and_then(|member| member.routes.clone()).map(StandIn::new),
            kernel,
            departs_by: None,
            config,
            launch,
            supervisor,
            commands: Commands::default(),
            guest: None,
            read_only: read_only::ReadOnly::default(),
            lost: Some(lost),
            orders: Vec::new(),
            addresses,
            visits: Vec::new(),
            next_client: 1024,
            is_asked_to_stop: false,
            is_crash_reported: false,
            reports: Vec::new(),
        };
        host.prepare_for_outside();
        host.plan_setup();
        host
    }

    /// A fault of [`super::faults`] begins, or it ends.
    pub(crate) fn suffer(&mut self, id: FaultId, action: Option<&Action>) {
        self.orders.push((id, action.map_or(Order::End, Order::of)));
    }

    pub(crate) fn kernel(&mut self) -> Attached<'_> {
        self.kernel.attached()
    }

    pub(crate) fn unfinished_lines(&self) -> Vec<String> {
        self.kernel.unfinished_lines()
    }

    pub(crate) fn hanging_handlers(&self) -> Vec<String> {
        self.kernel.hanging_handlers()
    }

    pub(crate) fn watch_calls(&mut self, watch: CallWatch) {
        self.kernel.breakpoints.watch = Some(watch);
    }

    /// Comes before every input.
    fn catch_up(&mut self, now: Now, effects: &mut Effects<Self>) {
        self.reports.clear();
        self.kernel.fs.attach_volumes();
        self.kernel.set_time(now);
        if self.lost.is_none() && self.orders.is_empty() && self.supervisor.instructions.is_empty() {
            return;
        }
        let lost = self.lost.take();
        if let Some(Loss { names, files, .. }) = &lost {
            let forgets = |names| {
                Seen::Forgets(format!("the power loss undid, as their directory was not synced: {names}"))
            };
            first_few(names, ", ").map(forgets).into_iter().for_each(|forgets| effects.event(forgets));
            first_few(files, "; ").iter().for_each(|files| {
                self.kernel.note(NoteKind::Storage, format!("after the power loss, {files}"))
            });
        }
        if lost.is_some() && self.config.member.is_some() {
            self.report(NodeReport::Booted, effects);
        }
        if lost.is_some()
            && assertion::variables().iter().any(|usual| {
                !self.launch.environment.contains(usual) && self.config.env.contains_key(&usual.0)
            })
        {
            self.report(NodeReport::BlindSpot(BlindSpot::RedirectedAssertions), effects);
        }
        let is_command = |(_, order): &(FaultId, Order)| matches!(order, Order::Run(_));
        // Before the faults that wait for this boot, which may be meant for its processes.
        if lost.is_some() && !self.orders.iter().any(is_command) {
            self.supervise(now.instant);
        }
        for instruction in std::mem::take(&mut self.supervisor.instructions) {
            self.follow(instruction, now, effects);
        }
        for (id, order) in std::mem::take(&mut self.orders) {
            match order {
                Order::Strike(blow) => self.kernel.strike(id, &blow),
                Order::Begin(ailment) => self.kernel.begin_ailment(id, ailment, lost.is_some()),
                Order::ReadOnly => self.begin_read_only(id, effects),
                Order::ErrorReply(error) => _ = self.kernel.net.error_replies.active.insert(id, error),
                Order::Overlap { users } => {
                    self.agent.iter_mut().for_each(|agent| agent.begin_overlap(id, users))
                }
                Order::Hang => {
                    if self.kernel.hang(id) {
                        self.is_hung = true;
                        self.report(NodeReport::BlindSpot(BlindSpot::Hung), effects);
                    }
                }
                Order::End => {
                    self.end_read_only(id);
                    self.agent.iter_mut().for_each(|agent| agent.end_overlap(id));
                    self.kernel.end_ailment(id);
                }
                Order::Run(command) if lost.is_some() => {
                    self.supervisor.prelude.push_back(Command { step: Some(id), ..command })
                }
                Order::Run(command) => self.add_command(Command { step: Some(id), ..command }),
            }
        }
    }

    /// Whether the program has yet to end by itself.
    pub(crate) const fn has_work(&self) -> bool {
        self.config.ends && !matches!(self.supervisor.life, Life::Ended)
    }

    /// Whether its processes have ended, and it only sends their last bytes.
    pub(super) const fn is_departing(&self) -> bool {
        self.departs_by.is_some()
    }

    /// What the program says of itself, each answer behind the name of its request.
    pub(crate) fn state(&self) -> String {
        let said = self
            .config
            .state
            .keys()
            .zip(self.state.iter().map(|answer| &answer.text))
            .filter(|(_, said)| !said.is_empty());
        said.map(|(name, said)| format!("{name} {said}")).collect::<Vec<_>>().join("; ")
    }

    /// Whether the program says that it can serve.
    pub const fn is_ready(&self) -> bool {
        let is_booting = self.lost.is_some() && self.config.starts_at_boot();
        (self.is_ready || self.is_hung)
            && self.supervisor.kills_at.is_none()
            && (is_booting || matches!(self.supervisor.life, Life::Running | Life::Ended))
    }

    /// Why a fact says nothing of the program.
    pub(crate) fn unobserved(&self, fact: &str) -> Option<&'static str> {
        match fact {
            "ready" if self.config.ready.is_none() => Some("[config] has no request `ready`; add one"),
            "state" if self.config.state.is_empty() => Some("[config] has no requests in `state`; add one"),
            "state" if self.state.iter().all(|answer| !answer.has_succeeded) => {
                Some("no request of `state` was answered")
            }
            _ => None,
        }
    }

    /// What was asked to see whether it can serve, and what came back.
    pub(crate) fn probed(&self) -> String {
        match (self.supervisor.life, &self.config.ready) {
            _ if self.supervisor.kills_at.is_some() => "it was asked to stop, and has not ended".to_owned(),
            (Life::RestartsAt(_), _) => format!("it keeps ending, and {}", self.supervisor.last_end),
            (Life::Unstarted, _) | (_, None) => "its program has not started".to_owned(),
            (_, Some(Probe::Request(Exchange { text, .. }))) => format!("{text}: {}", self.probed),
            (_, Some(Probe::Port(port))) => self.describe_closed_port(*port),
            (_, Some(Probe::Listener)) => self.describe_missing_listener(),
            (_, Some(Probe::Run(command))) => format!("`{}`: {}", title(command), self.probed),
        }
    }

    /// What it was last asked by a client and did not do, and what came back.
    pub(crate) fn unserved(&self) -> Option<String> {
        let waits = || self.visits.iter().rev().find(|visit| visit.is_unserved()).map(Visit::in_words);
        match self.unserved.clone() {
            Some((refused, true)) => Some(refused),
            // A client that came before the program listened says less than one that is left waiting.
            other => waits().or(other.map(|(refused, _)| refused)),
        }
    }

    /// Whether the program had the last request that was refused, or need not have.
    pub(crate) fn took_request(&self) -> bool {
        self.unserved.as_ref().is_none_or(|(_, is_heard)| *is_heard)
            || self.config.write.is_none()
            || self.may_close_its_port()
    }

    /// Whether a refusal that the driver reports can have come from the program, or need not have.
    pub(super) fn can_refuse(&self) -> bool {
        self.kernel.net.has_open_port() || self.may_close_its_port()
    }

    fn may_close_its_port(&self) -> bool {
        self.config.refused.iter().any(|refusal| refusal == NOT_LISTENING)
    }

    /// Lets the program run until it waits, and its clients with it.
    fn run(&mut self, now: Now, effects: &mut Effects<Self>) {
        loop {
            self.kernel.run();
            if self.stand_in.is_some() {
                self.serve_as_stand_in(now);
            }
            if let Some(agent) = &mut self.agent {
                agent.note_sent(&self.kernel.net.outgoing);
                // The end of a command is in the outbox, and the client may be waiting for it.
                self.empty_outbox(now, effects);
                self.advance_agent(now.instant, effects);
            }
            if self.is_test() && self.is_running() && self.kernel.net.outgoing.iter().any(Packet::is_request)
            {
                self.report(NodeReport::Requested, effects);
            }

            let mut to_clients = Vec::new();
            self.record_answers();
            self.kernel.withhold_packets();
            // A reply at a breakpoint leaves with the next input, unless the step loses it.
            let sendable =
                if self.kernel.net.held_message.is_some() { 0 } else { self.kernel.net.outgoing.len() };
            for packet in self.kernel.net.outgoing.drain(..sendable) {
                if packet.to.ip() == CLIENTS || packet.to.ip() == REPEATER {
                    to_clients.push(packet)
                } else {
                    self.supervisor.has_used_network = true;
                    send(packet, &self.addresses, effects)
                }
            }
            to_clients.iter().for_each(|packet| self.answer_client(now, packet, effects));
            if !to_clients.is_empty() {
                continue;
            }
            if !self.kernel.outbox.is_empty() {
                self.empty_outbox(now, effects);
            }
            if self.kernel.breakpoints.is_hit
                || !self.supervise(now.instant) && !self.kernel.scheduler.has_ready()
            {
                break;
            }
        }
        self.report_unfinished_assertions(effects);
        self.report_outside(effects);
        if !self.kernel.net.traffic.is_empty() {
            let traffic = std::mem::take(&mut self.kernel.net.traffic);
            self.report(NodeReport::Traffic(traffic.into()), effects);
        }

        // Taken, or it would look like a timer that is due again at once.
        let is_lingering = self.departs_by.is_some() && self.kernel.net.is_any_lingering();
        if self.departs_by.take_if(|latest| *latest <= now.instant || !is_lingering).is_some() {
            effects.depart();
        }

        if self.kernel.detach_volumes() {
            self.report(NodeReport::VolumeChanged, effects);
        }
    }

    /// The answers to probes and to reads of the built-in clients promise nothing.
    fn record_answers(&self) {
        record(|recording| {
            let net = &self.kernel.net;
            let is_to_writer = |to| {
                self.visits
                    .iter()
                    .any(|visit| visit.client == to && matches!(visit.purpose, Purpose::Write(_)))
            };
            for (at, _, to) in recording.sent.iter().filter(|(_, port, _)| !net.listens_on(*port)) {
                let peer = self.addresses.iter().position(|address| address.ip() == to.ip().to_canonical());
                recording.requests.extend(peer.map(|peer| (net.hosts.own_index(), *at, peer)));
            }

            let answers = std::mem::take(&mut recording.sent).into_iter().filter(|(_, port, to)| {
                net.listens_on(*port)
                    && !net.hosts.is_own(to.ip())
                    && (to.ip() != CLIENTS || is_to_writer(*to))
            });
            recording.answers.extend(answers.map(|(at, port, _)| (net.hosts.own_index(), at, port)));
        });
    }

    fn empty_outbox(&mut self, now: Now, effects: &mut Effects<Self>) {
        let outbox = &mut self.kernel.outbox;
        for number in outbox.syncs.drain(..) {
            effects.persist(WriteId(number), Arc::clone(&self.launch.disk));
        }
        outbox.felt.drain(..).for_each(|fault| effects.feel(fault));
        for line in std::mem::take(&mut outbox.lines) {
            match line {
                Line::Output(line) => self.print(line, now.instant, effects),
                Line::Note(note) => {
                    if note.kind == NoteKind::Refused {
                        self.supervisor.printed.note(&note.line(), now.instant);
                    }
                    self.report(NodeReport::Kernel(note), effects);
                }
            }
        }

        let outbox = &mut self.kernel.outbox;
        outbox.unsupported.drain(..).for_each(|what| effects.event(Seen::Unsupported(what)));
        for captured in std::mem::take(&mut outbox.captured) {
            self.hear(captured, now.instant, effects);
        }
        if let Some(end) = self.kernel.outbox.end.take() {
            self.end_program(end, now.instant, effects);
        }
    }

    fn print(&mut self, line: String, now: Instant, effects: &mut Effects<Self>) {
        if self.config.restart != Restart::No {
            self.supervisor.printed.note(&line, now);
        }
        let line = if let Some(proof) = &mut self.proof { proof.hear(line) } else { Some(line) };
        line.into_iter().for_each(|line| effects.event(Seen::Line(line)));
    }

    fn report(&mut self, report: NodeReport, effects: &Effects<Self>) {
        self.reports.push((effects.events().len(), report));
    }
}

fn send(packet: Packet, addresses: &[SocketAddr], effects: &mut Effects<Host>) {
    if is_for_many(packet.to.ip()) {
        let others = addresses.iter().filter(|address| address.ip() != packet.from.ip());
        others.for_each(|address| effects.send(*address, packet.clone()));
    } else if let Some(address) = addresses.iter().find(|address| address.ip() == packet.to.ip()) {
        effects.send(*address, packet);
    }
}

fn first_few(lost: &[String], separator: &str) -> Option<String> {
    const TOLD: usize = 3;
    let more = lost.len().saturating_sub(TOLD);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    (!lost.is_empty()).then(|| lost.get(..TOLD).unwrap_or(lost).join(separator) + &more)
}

impl Machine for Host {
    type Message = Packet;
    type Request = Ask;
    type Response = Told;
    type Record = SharedDisk;
    type Event = Seen;

    /// The machine below a stopped program still accepts connections, and what clients send.
    const KEEPS_REQUESTS: bool = true;
    const HAS_WALL_TIMERS: bool = true;
    const HAS_FILE_SYSTEM: bool = true;

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        self.catch_up(now, effects);
        match input {
            // Whoever boots next finds the same disk, unless it is lost.
            Input::Boot => effects.persist(WriteId(0), Arc::clone(&self.launch.disk)),
            // It was under way during a failover.
            Input::Deliver { message, .. } if self.kernel.net.hosts.is_former(message.to.ip()) => {}
            Input::Deliver { message, .. } => {
                if message.bytes() > 0 && self.is_test() && self.is_running() {
                    self.report(NodeReport::Served, effects);
                }
                if !self.agent.as_mut().is_some_and(|agent| agent.receive(&message, now.instant)) {
                    self.kernel.deliver(&message);
                }
            }
            Input::Request { id, request } => self.ask(now, id, request, effects),
            Input::Persisted(WriteId(number), _) => self.kernel.synced(number),
            Input::Wake => self.kill_if_overdue(now.instant, effects),
        }
        self.probe(now);
        self.run(now, effects);
    }

    fn next_wake(&self) -> Option<Instant> {
        // What is due has to wait as well while the node stands still.
        if self.kernel.breakpoints.is_hit {
            return self.kernel.next_wake();
        }
        let supervisor =
            if let Life::RestartsAt(at) = self.supervisor.life { Some(at) } else { self.supervisor.kills_at };
        earliest([
            self.kernel.next_wake(),
            self.next_probe,
            self.departs_by,
            self.commands.next_wake(),
            self.agent.as_ref().and_then(Agent::next_wake),
            supervisor,
        ])
    }

    fn stop(&mut self, now: Now, effects: &mut Effects<Self>) {
        self.is_asked_to_stop = true;
        if let Some(grace) = self.config.stop_grace() {
            self.supervisor.kills_at.get_or_insert(now.instant.after(grace));
        }
        self.catch_up(now, effects);
        self.kernel.stop();
        self.run(now, effects);
    }

    fn disk_changed(&mut self, health: DiskHealth, fault: Option<FaultId>) {
        self.kernel().set_disk_health(health, fault);
    }

    fn update_record(disk: &SharedDisk, vacancy: Vacancy) {
        disk.lock().unwrap_or_else(PoisonError::into_inner).catch_up(vacancy);
    }

    fn frame_bytes(packet: &Packet) -> Option<usize> {
        Some(packet.bytes())
    }

    fn refuse(packet: &Packet) -> Option<Packet> {
        packet.refusal().inspect(capture)
    }

    fn absent(packet: &Packet) -> Option<Packet> {
        packet.refusal().inspect(capture)
    }
}
