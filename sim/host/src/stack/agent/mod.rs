//! Runs a built-in client on its host: polls its function, and carries out its operations.

mod capture;
mod connection;

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::pin::Pin;

use firedrill::orchestrator::{Ending, Task, Traffic};
use firedrill_world::{FaultId, Instant};

use self::capture::Capture;
use self::connection::Connection;
use super::commands::Command;
use crate::kernel::Kernel;
use crate::net::packet::{Body, Packet};
use crate::observe::recording::capture;
use crate::workloads::Workload;
use crate::workloads::io::{Completion, Io, Operation, OperationId, Outgoing, Stage};

/// Above the ephemeral ports, which the commands of the same host use.
const PORTS: RangeInclusive<u16> = 61_000..=65_535;

pub(crate) struct Agent {
    pub(crate) io: Io,
    /// `None` once the function has been abandoned, or has returned, which it does only if the set-up fails.
    function: Option<Pin<Box<dyn Future<Output = ()>>>>,
    sleeps: Vec<Sleep>,
    /// Each connection with the operation of its request. One that has delivered its result stays here until it has closed.
    connections: Vec<(OperationId, Connection)>,
    /// How many connections have been opened. They take the [`PORTS`] in rotation.
    opened: u64,
    /// How many requests and commands are under way.
    in_flight: usize,
    capture: Option<Capture>,
    /// The step that lets several users work.
    overlap: Option<FaultId>,
}

struct Sleep {
    id: OperationId,
    until: Instant,
    yields_to_end: bool,
}

/// Tells the breakpoints of all hosts which request is in flight.
fn note_request(kernel: &Kernel, label: Option<String>) {
    if let Some(watch) = &kernel.breakpoints.watch {
        watch.note_request_in_flight(label);
    }
}

impl Agent {
    pub(crate) fn new(workload: Workload) -> Self {
        let io = Io::default();
        let function = Box::pin(workload.run(io.clone()));

        Self {
            io,
            function: Some(function),
            sleeps: Vec::new(),
            connections: Vec::new(),
            opened: 0,
            in_flight: 0,
            capture: None,
            overlap: None,
        }
    }

    pub(crate) fn abandon(&mut self) {
        self.function = None;
        self.io.mailbox().stage = Stage::Finished;
    }

    pub(crate) fn begin_overlap(&mut self, fault: FaultId, users: usize) {
        self.overlap = Some(fault);
        self.io.mailbox().further_users = users - 1;
        self.io.mailbox().has_overlapped = true;
    }

    pub(crate) fn end_overlap(&mut self, fault: FaultId) {
        if self.overlap.take_if(|own| *own == fault).is_some() {
            self.io.mailbox().further_users = 0;
        }
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        let of_connections = self.connections.iter().filter_map(|(_, connection)| connection.next_wake());
        of_connections.chain(self.sleeps.iter().map(|sleep| sleep.until)).min()
    }

    /// Sees each packet that reaches the host. Returns whether it was for one of the client's own connections.
    pub(crate) fn receive(&mut self, packet: &Packet, now: Instant) -> bool {
        if let Some(capture) = &mut self.capture {
            capture.note(packet);
        }

        let Body::Segment(segment) = &packet.body else { return false };
        let own =
            self.connections.iter_mut().find(|(_, it)| it.local == packet.to && it.server == packet.from);
        let Some((_, connection)) = own else { return false };

        connection.receive(segment, now);
        true
    }

    /// Sees the packets that leave the host.
    pub(crate) fn note_sent(&mut self, packets: &[Packet]) {
        if let Some(capture) = &mut self.capture {
            packets.iter().for_each(|packet| capture.note(packet));
        }
    }

    pub(crate) fn end_command(&mut self, id: OperationId, ending: Ending) {
        let captured = self.capture.take().map(Capture::finish).unwrap_or_default();
        self.in_flight -= 1;
        self.io.mailbox().completions.insert(id, Completion::Ran(ending, captured));
    }

    /// Lets the client run until it waits. Returns the commands to start.
    pub(crate) fn advance(&mut self, kernel: &mut Kernel, now: Instant) -> Vec<Command> {
        self.io.mailbox().now = now;

        let mut commands = Vec::new();
        loop {
            self.advance_connections(kernel, now);

            let is_drill_over = self.io.is_drill_over();
            let is_due = |sleep: &mut Sleep| sleep.until <= now || sleep.yields_to_end && is_drill_over;
            for sleep in self.sleeps.extract_if(.., is_due) {
                self.io.mailbox().completions.insert(sleep.id, Completion::Slept);
            }

            let Some(function) = &mut self.function else { return commands };
            if self.io.poll(function.as_mut()).is_ready() {
                self.function = None;
            }

            let operations = std::mem::take(&mut self.io.mailbox().operations);
            if operations.is_empty() {
                return commands;
            }
            for (id, operation) in operations {
                commands.extend(self.begin(id, operation, kernel, now));
            }
        }
    }

    fn begin(
        &mut self,
        id: OperationId,
        operation: Operation,
        kernel: &mut Kernel,
        now: Instant,
    ) -> Option<Command> {
        match operation {
            Operation::Sleep { time, yields_to_end } => {
                self.sleeps.push(Sleep { id, until: now.after(time), yields_to_end });
                None
            }
            Operation::Draw(least, most) => {
                self.io.mailbox().completions.insert(id, Completion::Drawn(kernel.rng.between(least, most)));
                None
            }
            Operation::Send(outgoing) => {
                self.count_in_flight(kernel);
                self.connect(id, outgoing, kernel, now);
                None
            }
            Operation::Run { command, timeout, captures } => {
                self.count_in_flight(kernel);
                self.capture = captures.map(|service| Capture::new(kernel.net.hosts.replicas_of(&service)));
                Some(Command::new(Task::BuiltIn(id), &command, timeout))
            }
        }
    }

    /// An overlap has had an effect only once two operations are in flight at the same time.
    fn count_in_flight(&mut self, kernel: &mut Kernel) {
        self.in_flight += 1;
        if self.in_flight > 1 {
            kernel.outbox.felt.extend(self.overlap);
        }
    }

    fn connect(&mut self, id: OperationId, outgoing: Outgoing, kernel: &mut Kernel, now: Instant) {
        // With several requests in flight, a call of a service cannot be ascribed to one of them.
        note_request(kernel, if self.in_flight == 1 { outgoing.label.clone() } else { None });

        let hosts = &kernel.net.hosts;
        let replicas = hosts.replicas_of(&outgoing.service);
        assert!(!replicas.is_empty(), "the scenario has checked the name of the service");

        let drawn = kernel.rng.between(0, replicas.len() as u64 - 1) as usize;
        let server = replicas[outgoing.replica.unwrap_or(drawn) % replicas.len()];
        let port = PORTS.start() + (self.opened % PORTS.len() as u64) as u16;
        self.opened += 1;

        let local = SocketAddr::new(IpAddr::V4(hosts.own_address()), port);
        let server = SocketAddr::new(server, outgoing.port);
        self.connections.retain(|(_, old)| old.local != local);
        self.connections.push((id, Connection::open(local, server, kernel.rng.u64() as u32, outgoing, now)));
    }

    fn advance_connections(&mut self, kernel: &mut Kernel, now: Instant) {
        let before = kernel.net.outgoing.len();

        for (id, connection) in &mut self.connections {
            let Some(result) = connection.advance(now, &mut kernel.net.outgoing) else { continue };
            self.in_flight -= 1;
            note_request(kernel, None);

            let net = &mut kernel.net;
            if result.is_err() {
                let server = net.host_at(connection.server.ip());
                net.traffic.extend(server.map(Traffic::Failed));
            }
            self.io.mailbox().completions.insert(*id, Completion::Answered(result));
        }

        kernel.net.outgoing[before..].iter().for_each(capture);
        self.connections.retain(|(_, connection)| !connection.is_over());
    }
}
