//! The requests that the testbed itself sends to a program: those of the built-in clients, and probes.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use firedrill::orchestrator::{Ending, NodeReport, Task};
use firedrill_world::{Effects, Now, RequestId};

use super::{Ask, CLIENTS, Host, NO_PORT, PROBE_EVERY, PROBE_READY_EVERY};
use crate::net::packet::{Body, Packet};
use crate::net::tap::REPEATER;
use crate::observe::recording::capture;
use crate::placeholders::{self, Syntax};
use crate::stack::config::Probe;
use crate::stack::visit::{Purpose, Told, Visit};
use crate::workloads::exchange::Exchange;

impl Host {
    /// A client comes, if there is somebody to come to.
    pub(super) fn visit(&mut self, now: Now, purpose: Purpose, exchange: &Exchange) -> Result<(), Told> {
        let server = self.kernel.net.address_for_clients(exchange.port).ok_or(Told::Refused)?;
        self.next_client = self.next_client.checked_add(1).unwrap_or(1024);
        let ends = ((CLIENTS, self.next_client).into(), server);
        let (visit, packets) = Visit::begin(purpose, ends, exchange, &self.config.headers, now.instant);
        self.visits.push(visit);
        self.deliver_from_client(&packets);
        Ok(())
    }

    /// Sends a request again that another host has sent before. Only the tap reads the reply.
    pub(super) fn repeat(&mut self, now: Now, port: u16, request: &[u8]) {
        let server = (self.kernel.net.hosts.own_address(), port).into();
        self.next_client = self.next_client.checked_add(1).unwrap_or(1024);

        let client = (REPEATER, self.next_client).into();
        let (visit, packets) = Visit::repeat((client, server), request, now.instant);
        self.visits.push(visit);
        self.deliver_from_client(&packets);
    }

    fn deliver_from_client(&mut self, packets: &[Packet]) {
        for packet in packets {
            capture(packet);
            self.kernel.deliver(packet);
        }
    }

    pub(super) fn answer_client(&mut self, now: Now, packet: &Packet, effects: &mut Effects<Self>) {
        let Body::Segment(segment) = &packet.body else { return };
        let Some(place) = self.visits.iter().position(|visit| visit.client == packet.to) else { return };
        let visit = &mut self.visits[place];
        let (told, packets) = visit.take(segment, &self.config, now.instant);
        match (visit.purpose, told) {
            (Purpose::Write(id) | Purpose::Read(id), Some(told)) => {
                let is_served = !matches!(told, Told::Refused | Told::Unknown);
                self.unserved = (!is_served).then(|| (visit.in_words(), visit.is_heard()));
                if matches!(told, Told::Value(_)) {
                    self.last_read = Some(visit.in_words());
                }
                effects.respond(id, told);
            }
            (Purpose::Probe, Some(told)) => {
                (self.is_ready, self.probed) = (told == Told::Done, visit.came_back());
            }
            (Purpose::State(place), Some(Told::Says(said))) => self.state[place].succeed(said),
            (Purpose::State(place), Some(_)) => self.state[place].fail(&visit.came_back()),
            (Purpose::Role(number), Some(told)) => {
                let (code, output) =
                    if let Told::Says(said) = told { (Some(0), said) } else { Default::default() };
                self.report(
                    NodeReport::Ended(Task::Role(number), Ending { code, output, ..Ending::default() }),
                    effects,
                );
            }
            (Purpose::Repeat, _) | (_, None) => {}
        }
        if self.visits[place].is_over() {
            self.visits.remove(place);
        }
        self.deliver_from_client(&packets);
    }

    pub(super) fn ask(&mut self, now: Now, id: RequestId, ask: Ask, effects: &mut Effects<Self>) {
        let (exchange, purpose, key, value) = match ask {
            Ask::Write(key, value) => (&self.config.write, Purpose::Write(id), key, value),
            Ask::Read(key) => (&self.config.read, Purpose::Read(id), key, 0),
        };
        let asked = exchange.as_ref().ok_or(Told::Refused).map(|exchange| with(exchange, key, value));
        if let Err(told) = asked.and_then(|exchange| self.visit(now, purpose, &exchange)) {
            self.unserved = Some((format!("was asked by a client, and {NO_PORT}"), false));
            effects.respond(id, told);
        }
    }

    pub(super) fn probe(&mut self, now: Now) {
        if self.next_probe.is_none_or(|due| due > now.instant) {
            return;
        }
        let every = if self.is_ready { PROBE_READY_EVERY } else { PROBE_EVERY };
        self.next_probe = Some(now.instant.after(every.max(self.supervisor.backoff)));
        // An answer that is still due will not come.
        if let Some(late) = self.visits.iter().find(|visit| visit.is_due()) {
            (self.is_ready, self.probed) = (false, late.came_back());
        }
        self.visits.retain(|visit| !matches!(visit.purpose, Purpose::Probe | Purpose::State(_)));
        if let Some(Probe::Port(port)) = self.config.ready {
            self.is_ready = self.kernel.net.listens_on(port);
        } else if let Some(Probe::Listener) = self.config.ready {
            self.is_ready = self.has_awaited_listener();
        }
        if let Some(Probe::Request(exchange)) = self.config.ready.clone()
            && self.visit(now, Purpose::Probe, &exchange).is_err()
        {
            (self.is_ready, self.probed) = (false, NO_PORT.to_owned());
        }
        for (place, exchange) in self.config.state.clone().values().enumerate() {
            self.state[place].ask();
            // Nobody listens yet.
            let _ = self.visit(now, Purpose::State(place), exchange);
        }
    }
}

/// Puts a key and a value into what a client sends.
fn with(exchange: &Exchange, key: u64, value: u64) -> Exchange {
    let key = key.to_string();
    let value = value.to_string();
    let length = value.len().to_string();
    let fill = |text: &str| {
        placeholders::expand(text, Syntax::Request, |word| match word {
            "key" => Some(key.clone()),
            "key:base64" => Some(BASE64_STANDARD.encode(&key)),
            "value" => Some(value.clone()),
            "value:base64" => Some(BASE64_STANDARD.encode(&value)),
            "length" => Some(length.clone()),
            _ => None,
        })
    };
    exchange.filled(fill)
}
