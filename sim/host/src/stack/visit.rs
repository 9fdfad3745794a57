//! A client's visit to a program: one connection, one request, one answer.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use firedrill_world::{Duration, Instant, RequestId};

use super::config::Config;
use crate::net::packet::{Body, Packet, Segment};
use crate::net::tcp::{Stream, Tuning};
use crate::workloads::answer::{is_complaint, last_number, line};
use crate::workloads::exchange::{Exchange, Speaks};
use crate::workloads::http::Response;

/// What a client was told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Told {
    /// It is done.
    Done,
    /// This is there.
    Value(Option<u64>),
    /// What a program says of itself.
    Says(String),
    /// It was not done, and will not be.
    Refused,
    /// Something went wrong, and it may have been done.
    Unknown,
}

/// Why a client comes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Write(RequestId),
    Read(RequestId),
    /// To see whether the program can serve.
    Probe,
    /// To hear what it says of itself, by the place of the request.
    State(usize),
    /// To see whether it has a role, by the number of the question.
    Role(u64),
    /// To see whether it serves again, after its own clients have ended.
    Repeat,
}

pub(crate) struct Visit {
    pub(crate) purpose: Purpose,
    pub(crate) client: SocketAddr,
    server: SocketAddr,
    /// What it asks, as people are shown it.
    asked: String,
    stream: Stream,
    unsent: Vec<u8>,
    answer: Vec<u8>,
    is_http: bool,
    is_answered: bool,
}

/// Longer than any acknowledgement waits: clients acknowledge at once.
const SOON: Duration = Duration::from_millis(50);

impl Visit {
    /// Opens a connection for an HTTP request that is given as bytes.
    pub(crate) fn repeat(
        ends: (SocketAddr, SocketAddr),
        request: &[u8],
        now: Instant,
    ) -> (Self, Vec<Packet>) {
        let speaks = Speaks::Http { method: String::new(), path: String::new(), body: String::new() };
        let exchange = Exchange { text: String::new(), port: None, speaks };

        let (visit, packets) = Self::begin(Purpose::Repeat, ends, &exchange, &BTreeMap::new(), now);
        (Self { unsent: request.to_vec(), ..visit }, packets)
    }

    /// Opens a connection; what to deliver to the program.
    pub(crate) fn begin(
        purpose: Purpose,
        (client, server): (SocketAddr, SocketAddr),
        exchange: &Exchange,
        headers: &BTreeMap<String, String>,
        now: Instant,
    ) -> (Self, Vec<Packet>) {
        let mut segments = Vec::new();
        // The tap tells connections apart by this number, and several requests are repeated at one instant.
        let offset = if matches!(purpose, Purpose::Repeat) { u32::from(client.port()) << 16 } else { 0 };
        let number = (now.as_micros() as u32).wrapping_add(offset);
        let stream = Stream::connect(now, number, Tuning::default(), &mut segments);
        let unsent = exchange.to_bytes(&server.to_string(), headers);
        let is_http = matches!(exchange.speaks, Speaks::Http { .. });
        let visit = Self {
            purpose,
            client,
            server,
            asked: exchange.text.clone(),
            stream,
            unsent,
            answer: Vec::new(),
            is_http,
            is_answered: false,
        };
        let packets = visit.packets(segments);
        (visit, packets)
    }

    fn packets(&self, segments: Vec<Segment>) -> Vec<Packet> {
        let packet = |segment| Packet { from: self.client, to: self.server, body: Body::Segment(segment) };
        segments.into_iter().map(packet).collect()
    }

    /// Takes what the program sends. What the client was told, once, and what to deliver to the program.
    pub(crate) fn take(
        &mut self,
        segment: &Segment,
        config: &Config,
        now: Instant,
    ) -> (Option<Told>, Vec<Packet>) {
        let mut out = Vec::new();
        self.stream.receive(now, segment, &mut out);
        if self.stream.is_open() && !self.unsent.is_empty() {
            // A request fits into what a new stream takes.
            let _ = self.stream.write(now, &std::mem::take(&mut self.unsent), &mut out);
        }
        let mut room = [0; 4096];
        while let Ok(count @ 1..) = self.stream.read(&mut room, false, &mut out) {
            self.answer.extend(&room[..count]);
        }
        self.stream.tick(now.after(SOON), &mut out);
        let told = if self.is_answered { None } else { self.told(config) };
        if told.is_some() {
            self.is_answered = true;
            self.stream.shut_down(now, &mut out);
        }
        (told, self.packets(out))
    }

    /// Whether it asks if the program can serve, and has no answer yet.
    pub(crate) fn is_due(&self) -> bool {
        self.purpose == Purpose::Probe && !self.is_answered
    }

    /// Whether a client waits for its answer.
    pub(crate) fn is_unserved(&self) -> bool {
        matches!(self.purpose, Purpose::Write(_) | Purpose::Read(_)) && !self.is_answered
    }

    /// Whether the program has the request.
    pub(crate) const fn is_heard(&self) -> bool {
        self.unsent.is_empty()
    }

    /// What was asked, and what came back.
    pub(crate) fn in_words(&self) -> String {
        format!("was asked {:?}, and {}", self.asked, self.came_back())
    }

    /// Whether nothing more will come of it.
    pub(crate) fn is_over(&self) -> bool {
        self.stream.is_over()
    }

    /// What came back so far, as people are shown it.
    pub(crate) fn came_back(&self) -> String {
        const SHOWN: usize = 100;
        let answer = String::from_utf8_lossy(&self.answer);
        let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((&answer, ""));
        let lines = [head.lines().next(), body.lines().next()];
        let shown = |line: &str| format!("{:?}", firedrill::say::shortened(line, SHOWN));
        let lines: Vec<String> = lines.into_iter().flatten().map(shown).collect();
        match (self.unsent.is_empty(), self.stream.has_ended()) {
            _ if !lines.is_empty() => format!("it says {}", lines.join(" and ")),
            (false, true) => format!("nothing listens on port {}", self.server.port()),
            (true, true) => "it closes the connection without an answer".to_owned(),
            (_, false) => "it says nothing".to_owned(),
        }
    }

    /// What the answer says, once it is complete.
    fn told(&self, config: &Config) -> Option<Told> {
        let ended = self.stream.has_ended();
        if ended && self.answer.is_empty() && !self.unsent.is_empty() {
            // It never had the request.
            return Some(Told::Refused);
        }
        if self.stream.has_failed() {
            return Some(Told::Unknown);
        }
        let answer = if self.is_http { http(&self.answer, ended) } else { line(&self.answer) };
        let Some((status, body)) = answer else {
            // No more of the answer will come, and what was asked may have been done.
            return ended.then_some(Told::Unknown);
        };
        // The status line of HTTP counts, and its headers do not: a date may have any number in it.
        let first =
            String::from_utf8_lossy(self.answer.split(|byte| *byte == b'\n').next().unwrap_or_default());
        let is_read = matches!(self.purpose, Purpose::Read(_));
        let is_error = status >= 300 || !self.is_http && !is_read && is_complaint(&first);
        // A value may have the digits of a status in it.
        let is_named = |refusal: &String| {
            (is_error || refusal.contains(char::is_alphabetic))
                && (first.contains(refusal) || body.contains(refusal))
        };
        let value = config.value.as_ref();
        match (self.purpose, status) {
            // Redis says what it is on a later line.
            (Purpose::Role(_), 200..300) if !self.is_http => {
                Some(Told::Says(String::from_utf8_lossy(&self.answer).into_owned()))
            }
            (Purpose::State(_) | Purpose::Role(_), 200..300) => Some(Told::Says(body.trim().to_owned())),
            _ if config.refused.iter().any(is_named) => Some(Told::Refused),
            (_, 500..) => Some(Told::Unknown),
            (_, 200..300) if is_error => Some(Told::Unknown),
            (Purpose::Read(_), 404) => Some(Told::Value(None)),
            // A redirect names somebody else to ask.
            (_, 300..) => Some(Told::Refused),
            (Purpose::Read(_), _) => {
                Some(Told::Value(value.map_or_else(|| last_number(&body), |value| value.find(&body))))
            }
            (
                Purpose::Write(_) | Purpose::Probe | Purpose::State(_) | Purpose::Role(_) | Purpose::Repeat,
                _,
            ) => Some(Told::Done),
        }
    }
}

/// Status and body of an answer of HTTP; nothing until it is complete.
fn http(answer: &[u8], ended: bool) -> Option<(u16, String)> {
    let (response, _) = Response::parse(answer, false, ended)?;
    Some((response.status, response.text().into_owned()))
}
