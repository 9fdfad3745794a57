//! The stand-in for an outside service: an HTTP/1.1 server without I/O, whose answers come from the scenario file.
//!
//! ```text
//! bytes ─► reader ─► fields ─► routes ─► template ─► bytes
//! ```
//!
//! Invariant: its only state is the first answer to each idempotency key, and a counter for ids.
//!
//! Absent: sockets and TLS, which `stack::stand_in` and `net::gateway` provide.

pub(crate) mod fields;
pub(crate) mod reader;
mod routes;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use firedrill::orchestrator::OutsideTrouble;

use self::fields::Fields;
use self::reader::Reader;
pub(crate) use self::routes::{Pattern, Routes};
use self::template::Fresh;
use super::http::{Headers, Request, Response};

/// The largest body of a request. An object store takes more, and needs a real server.
const BODY_BYTES_MAX: usize = 16 << 20;

/// What a stand-in remembers, even through a power loss.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    /// How many answers it has generated. Ids derive from this count.
    answered: u64,
    /// By the method, the path and the idempotency key of a request.
    first_answers: BTreeMap<(String, String, String), Response>,
}

/// What the answers of one moment depend on.
pub(crate) struct Service<'a> {
    pub(crate) routes: &'a Routes,
    pub(crate) memory: &'a mut Memory,
    /// The index of its host.
    pub(crate) host: usize,
    pub(crate) unix_seconds: i64,
    pub(crate) troubles: &'a mut Vec<OutsideTrouble>,
}

/// The stand-in's side of one connection.
#[derive(Debug)]
pub(crate) struct Conversation {
    reader: Reader,
    is_over: bool,
}

impl Default for Conversation {
    fn default() -> Self {
        Self { reader: Reader::refusing_above(BODY_BYTES_MAX), is_over: false }
    }
}

impl Conversation {
    /// Whether the connection is to be closed once the replies are sent.
    pub(crate) const fn is_over(&self) -> bool {
        self.is_over
    }

    /// Takes bytes from the client, and returns the replies that they complete.
    pub(crate) fn receive(&mut self, mut bytes: &[u8], service: &mut Service<'_>) -> Vec<Vec<u8>> {
        let mut replies = Vec::new();

        while !bytes.is_empty() && !self.is_over {
            match self.reader.read(&mut bytes) {
                Ok(Some(request)) => {
                    self.is_over = self.reader.closes_connection();
                    replies.push(service.answer(&request).to_bytes(request.method == "HEAD", self.is_over));
                }
                Ok(None) if self.reader.take_expectation() => {
                    replies.push(b"HTTP/1.1 100 Continue\r\n\r\n".to_vec())
                }
                Ok(None) => {}
                Err(why) => {
                    self.is_over = true;
                    replies.push(Response::error(why.status(), why.text()).to_bytes(false, true));
                    service.troubles.push(OutsideTrouble::Unreadable(why.text()));
                }
            }
        }
        replies
    }
}

impl Service<'_> {
    fn answer(&mut self, request: &Request) -> Response {
        let mut fields = Fields::of(request);
        let kind = fields.kind(request);

        let Some(route) = self.routes.find(request, &mut fields) else {
            let message = format!("the stand-in has no answer for {kind}");
            self.troubles.push(OutsideTrouble::NoRoute { route: routes::suggest(&kind), kind });
            return Response::error(404, &message);
        };

        let key = fields.idempotency_key(self.routes.idempotency_key.as_deref());
        let key = key.map(|key| (request.method.clone(), request.path().to_owned(), key.to_owned()));
        if let Some(first) = key.as_ref().and_then(|key| self.memory.first_answers.get(key)) {
            return first.clone();
        }

        self.memory.answered += 1;
        let fresh =
            Fresh { number: self.memory.answered, salt: self.host as u64, unix_seconds: self.unix_seconds };

        let mut missing = Vec::new();
        let mut fill = |template: &template::Template| template.fill(fresh, &fields, &mut missing);
        let headers =
            route.headers.iter().map(|(name, value)| (name.clone(), fill(value).replace(['\r', '\n'], " ")));
        let headers = Headers(headers.collect());
        let response = Response { status: route.status, headers, body: fill(&route.body).into_bytes() };

        for field in missing {
            self.troubles.push(OutsideTrouble::NoField { kind: kind.clone(), field });
        }
        if let Some(key) = key {
            self.memory.first_answers.insert(key, response.clone());
        }
        response
    }
}
