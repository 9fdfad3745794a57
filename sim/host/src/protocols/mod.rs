//! Decodes the bytes of a TCP connection into exchanges: what was asked, without its literals, and how it ended.
//!
//! It understands plain HTTP/1, PostgreSQL and Redis. Everything else is exchanges of [`bytes`], and so is the rest of a connection
//! after the first thing that its decoder does not understand.
//!
//! Invariants:
//! - Each [`Progress::Asked`] gets exactly one [`Progress::Ended`], and exchanges end in the order in which they were asked.
//! - The result depends on the bytes and on where the two directions alternate, but not on how one direction is cut into calls.
//! - Memory is bounded for each connection. Bodies, rows and long strings are skipped without being read.
//!
//! Absent: time, addresses and ports, which the caller knows; TLS and HTTP/2.

mod access;
mod bytes;
mod codec;
mod exchange;
mod http;
mod place;
mod postgres;
mod redis;
mod sql;

pub(crate) use access::{Access, table_of};
use codec::{Codec, Fallback};
use exchange::Exchanges;
pub(crate) use exchange::{Outcome, Progress, Protocol, Request};
pub(crate) use http::{Body, HEADERS_MAX, Head, declared_body, kind as http_kind, route as http_route};
pub(crate) use place::Sequence;

/// Follows one TCP connection.
#[derive(Debug, Default)]
pub(crate) struct Decoder {
    state: State,
    counts: exchange::Counts,
}

#[derive(Debug, Default)]
enum State {
    /// Neither end has sent anything.
    #[default]
    Silent,
    /// The first request is incomplete, and these protocols can still read it.
    Undecided(Vec<Box<dyn Codec>>),
    Decoding(Box<dyn Codec>),
    Bytes,
    Closed,
}

impl Decoder {
    /// Bytes from the end that connected, in stream order, cut anywhere.
    pub(crate) fn request_bytes(&mut self, bytes: &[u8], out: &mut Vec<Progress>) {
        if bytes.is_empty() {
            return;
        }

        let exchanges = &mut Exchanges::new(&mut self.counts, out);
        self.state = match std::mem::take(&mut self.state) {
            State::Silent => recognise(every_codec(), bytes, exchanges),
            State::Undecided(candidates) => recognise(candidates, bytes, exchanges),
            State::Decoding(mut codec) => {
                let result = codec.request_bytes(bytes, exchanges);
                continue_or_fall_back(codec, result, exchanges)
            }
            state @ (State::Bytes | State::Closed) => state,
        };

        // After a fallback, the bytes that caused it are the first request.
        if matches!(self.state, State::Bytes) {
            bytes::request(exchanges);
        }
    }

    /// Bytes from the end that accepted, in stream order, cut anywhere.
    pub(crate) fn reply_bytes(&mut self, bytes: &[u8], out: &mut Vec<Progress>) {
        if bytes.is_empty() {
            return;
        }

        let exchanges = &mut Exchanges::new(&mut self.counts, out);
        self.state = match std::mem::take(&mut self.state) {
            State::Silent | State::Bytes => {
                bytes::reply(exchanges);
                State::Bytes
            }
            State::Undecided(_) => {
                bytes::request(exchanges);
                bytes::reply(exchanges);
                State::Bytes
            }
            State::Decoding(mut codec) => {
                let result = codec.reply_bytes(bytes, exchanges);
                continue_or_fall_back(codec, result, exchanges)
            }
            State::Closed => State::Closed,
        };
    }

    /// The connection has ended, and with it every open request. A reply that the close delimits keeps its outcome.
    ///
    /// Later calls of any method do nothing.
    pub(crate) fn close(&mut self, out: &mut Vec<Progress>) {
        let exchanges = &mut Exchanges::new(&mut self.counts, out);
        match std::mem::replace(&mut self.state, State::Closed) {
            State::Undecided(_) => bytes::request(exchanges),
            State::Decoding(codec) => {
                if let Some(outcome) = codec.outcome_at_close() {
                    exchanges.end_oldest(outcome);
                }
            }
            State::Silent | State::Bytes | State::Closed => {}
        }

        exchanges.end_all(Outcome::Unanswered);
    }
}

/// No first request is valid in two of these, so their order does not affect the result.
fn every_codec() -> Vec<Box<dyn Codec>> {
    vec![Box::<http::Http>::default(), Box::<postgres::Postgres>::default(), Box::<redis::Redis>::default()]
}

/// Gives the bytes to each candidate, until one has read a whole request.
fn recognise(candidates: Vec<Box<dyn Codec>>, bytes: &[u8], exchanges: &mut Exchanges<'_>) -> State {
    let mut remaining = Vec::new();
    for mut codec in candidates {
        let result = codec.request_bytes(bytes, exchanges);
        if codec.is_recognised() {
            return continue_or_fall_back(codec, result, exchanges);
        }
        if result.is_ok() {
            remaining.push(codec);
        }
    }

    if remaining.is_empty() { State::Bytes } else { State::Undecided(remaining) }
}

fn continue_or_fall_back(
    codec: Box<dyn Codec>,
    result: Result<(), Fallback>,
    exchanges: &mut Exchanges<'_>,
) -> State {
    if result.is_ok() {
        return State::Decoding(codec);
    }

    // Their replies can no longer be found, so they count neither for the server nor against it.
    exchanges.end_all(Outcome::Rejected);
    State::Bytes
}

#[cfg(test)]
mod tests;
