//! Runs a built-in client on its host: polls its function, and carries out its operations.

mod capture;
mod connection;

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::task::{Context, Waker};

use firedrill::orchestrator::{Ending, Traffic};
use firedrill_world::{Duration, Instant};

use self::capture::Capture;
use self::connection::Connection;
use crate::kernel::Kernel;
use crate::net::packet::{Body, Packet};
use crate::observe::recording::capture;
use crate::workloads::Workload;
use crate::workloads::io::{Completion, Io, Operation, Outgoing, Stage};

/// Above the ephemeral ports, which the commands of the same host use.
const PORTS: RangeInclusive<u16> = 61_000..=65_535;

pub(crate) struct Agent {
    pub(crate) io: Io,
    /// `None` once the function has been abandoned, or has returned, which it does only if the set-up fails.
    function: Option<Pin<Box<dyn Future<Output = ()>>>>,
    sleep: Option<Sleep>,
    /// The last one may have a request under way. The others are closing.
    connections: Vec<Connection>,
    opened: u64,
    capture: Option<Capture>,
}

struct Sleep {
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
        Self { io, function: Some(function), sleep: None, connections: Vec::new(), opened: 0, capture: None }
    }

    pub(crate) fn abandon(&mut self) {
        self.function = None;
        self.io.mailbox().stage = Stage::Finished;
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        let of_connections = self.connections.iter().filter_map(Connection::next_wake);
        of_connections.chain(self.sleep.as_ref().map(|sleep| sleep.until)).min()
    }

    /// Sees each packet that reaches the host. Returns whether it was for one of the client's own connections.
    pub(crate) fn receive(&mut self, packet: &Packet, now: Instant) -> bool {
        self.capture.iter_mut().for_each(|capture| capture.note(packet));

        let Body::Segment(segment) = &packet.body else { return false };
        let own = self.connections.iter_mut().find(|it| it.local == packet.to && it.server == packet.from);
        own.map(|connection| connection.receive(segment, now)).is_some()
    }

    /// Sees the packets that leave the host.
    pub(crate) fn note_sent(&mut self, packets: &[Packet]) {
        if let Some(capture) = &mut self.capture {
            packets.iter().for_each(|packet| capture.note(packet));
        }
    }

    pub(crate) fn end_command(&mut self, ending: Ending) {
        let captured = self.capture.take().map(Capture::finish).unwrap_or_default();
        self.io.mailbox().completion = Some(Completion::Ran(ending, captured));
    }

    /// Lets the client run until it waits. Returns a command to start, with its timeout.
    pub(crate) fn advance(&mut self, kernel: &mut Kernel, now: Instant) -> Option<(String, Duration)> {
        self.io.mailbox().now = now;
        loop {
            self.advance_connections(kernel, now);

            let is_drill_over = self.io.is_drill_over();
            if self
                .sleep
                .take_if(|sleep| sleep.until <= now || sleep.yields_to_end && is_drill_over)
                .is_some()
            {
                self.io.mailbox().completion = Some(Completion::Slept);
            }

            if self.function.as_mut()?.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready() {
                self.function = None;
            }

            let operation = self.io.mailbox().operation.take()?;
            match operation {
                Operation::Sleep { time, yields_to_end } => {
                    self.sleep = Some(Sleep { until: now.after(time), yields_to_end });
                }
                Operation::Draw(least, most) => {
                    self.io.mailbox().completion = Some(Completion::Drawn(kernel.rng.between(least, most)));
                }
                Operation::Send(outgoing) => self.connect(outgoing, kernel, now),
                Operation::Run { command, timeout, captures } => {
                    self.capture =
                        captures.map(|service| Capture::new(kernel.net.hosts.replicas_of(&service)));
                    return Some((command, timeout));
                }
            }
        }
    }

    fn connect(&mut self, outgoing: Outgoing, kernel: &mut Kernel, now: Instant) {
        note_request(kernel, outgoing.label.clone());

        let hosts = &kernel.net.hosts;
        let replicas = hosts.replicas_of(&outgoing.service);
        assert!(!replicas.is_empty(), "the scenario has checked the name of the service");

        let server = replicas[kernel.rng.between(0, replicas.len() as u64 - 1) as usize];
        let port = PORTS.start() + (self.opened % PORTS.len() as u64) as u16;
        self.opened += 1;

        let local = SocketAddr::new(IpAddr::V4(hosts.own_address()), port);
        let server = SocketAddr::new(server, outgoing.port);
        self.connections.retain(|old| old.local != local);
        self.connections.push(Connection::open(local, server, kernel.rng.u64() as u32, outgoing, now));
    }

    fn advance_connections(&mut self, kernel: &mut Kernel, now: Instant) {
        let before = kernel.net.outgoing.len();

        for connection in &mut self.connections {
            let Some(result) = connection.advance(now, &mut kernel.net.outgoing) else { continue };
            note_request(kernel, None);

            let net = &mut kernel.net;
            if result.is_err() {
                let server = net.host_at(connection.server.ip());
                net.traffic.extend(server.map(Traffic::Failed));
            }
            self.io.mailbox().completion = Some(Completion::Answered(result));
        }

        kernel.net.outgoing[before..].iter().for_each(capture);
        self.connections.retain(|connection| !connection.is_over());
    }
}
