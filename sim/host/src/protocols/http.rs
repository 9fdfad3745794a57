//! HTTP/1.0 and HTTP/1.1, framed as in RFC 9112, section 6.3.
//!
//! A request is asked when its head is complete, and ends with the last byte of its response. The two directions are framed
//! independently, so a response may overtake the body of its request.
//!
//! Absent: whatever follows a successful `Upgrade` or `CONNECT`, and methods that [`request_line`] does not list.

mod framing;
mod request_line;

use std::collections::VecDeque;

use httparse::{EMPTY_HEADER, Header, ParserConfig};

use super::codec::{Codec, Fallback, enqueue, may_start_with, require};
use super::exchange::{Exchanges, Outcome, Protocol, Request};
pub(crate) use framing::{Body, Head};
use request_line::RequestLine;

/// The most header fields in a head. Apache, hyper and Python accept 100.
pub(crate) const HEADERS_MAX: usize = 128;
/// A path segment of this length is taken for a token or a slug.
const GENERATED_SEGMENT_BYTES_MIN: usize = 20;

#[derive(Debug, Default)]
pub(super) struct Http {
    is_recognised: bool,
    request_line: RequestLine,
    request_head: Head,
    request_body: Option<Body>,
    /// The requests whose final response has no complete head yet.
    awaiting: VecDeque<Awaiting>,
    response_head: Head,
    response_body: Option<Body>,
    /// The outcome with which the end of `response_body` ends its exchange. That of a stream has ended at the head.
    outcome: Option<Outcome>,
}

/// What the response to a request depends on.
#[derive(Debug)]
struct Awaiting {
    is_head: bool,
    is_connect: bool,
    may_block: bool,
}

impl Codec for Http {
    fn request_bytes(&mut self, mut bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        while let Some(first) = bytes.first() {
            if let Some(body) = &mut self.request_body {
                if body.skip(&mut bytes)? {
                    self.request_body = None;
                }
                continue;
            }

            // Some clients send an empty line after a body: RFC 9112, section 2.2.
            if self.is_recognised && self.request_head.bytes().is_empty() && matches!(first, b'\r' | b'\n') {
                bytes = &bytes[1..];
                continue;
            }

            let is_complete = self.request_head.read_line(&mut bytes)?;
            self.request_line.check(self.request_head.bytes())?;
            if is_complete {
                self.begin_request(exchanges)?;
                self.request_head.clear();
                self.request_line = RequestLine::default();
            }
        }
        Ok(())
    }

    fn reply_bytes(&mut self, mut bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        while !bytes.is_empty() {
            if let Some(body) = &mut self.response_body {
                if body.skip(&mut bytes)? {
                    self.end_response(exchanges);
                }
                continue;
            }

            let is_complete = self.response_head.read_line(&mut bytes)?;
            require(may_start_with(self.response_head.bytes(), b"HTTP/1."))?;
            if is_complete {
                self.begin_response(exchanges)?;
                self.response_head.clear();
            }
        }
        Ok(())
    }

    fn is_recognised(&self) -> bool {
        self.is_recognised
    }

    fn outcome_at_close(&self) -> Option<Outcome> {
        if matches!(self.response_body, Some(Body::UntilClose)) { self.outcome } else { None }
    }
}

impl Http {
    fn begin_request(&mut self, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Request::new(&mut headers);
        require(head.parse(self.request_head.bytes()).is_ok_and(|status| status.is_complete()))?;
        let method = head.method.ok_or(Fallback)?;
        let target = head.path.ok_or(Fallback)?;

        self.request_body = declared_body(head.headers)?;
        require(!matches!(self.request_body, Some(Body::UntilClose)))?;

        let is_upgrade = list_items(head.headers, "upgrade").next().is_some();
        let may_block = is_upgrade || names_event_stream(head.headers, "accept");
        let awaiting = Awaiting { is_head: method == "HEAD", is_connect: method == "CONNECT", may_block };
        enqueue(&mut self.awaiting, awaiting)?;

        exchanges.ask(Request::new(Protocol::Http, &kind(method, target), may_block));
        self.is_recognised = true;
        Ok(())
    }

    fn begin_response(&mut self, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let parsed = ParserConfig::default()
            .allow_obsolete_multiline_headers_in_responses(true)
            .allow_spaces_after_header_name_in_responses(true)
            .parse_response(&mut head, self.response_head.bytes());
        require(parsed.is_ok_and(|status| status.is_complete()))?;

        let status = head.code.ok_or(Fallback)?;
        let is_interim = matches!(status, 100 | 102..=199);
        if is_interim {
            return Ok(());
        }

        let request = self.awaiting.pop_front().ok_or(Fallback)?;
        let switches_protocol = status == 101 || (request.is_connect && matches!(status, 200..=299));
        if switches_protocol {
            exchanges.end_oldest(Outcome::Success);
            return Err(Fallback);
        }

        let outcome = outcome_of(status)?;
        let has_body = !request.is_head && !matches!(status, 204 | 304);
        let body =
            if has_body { declared_body(head.headers)?.unwrap_or(Body::UntilClose) } else { Body::Sized(0) };

        // A stream of events never ends, so only its head can say whether the server works.
        let may_block = request.may_block || names_event_stream(head.headers, "content-type");
        let is_stream = may_block && !matches!(body, Body::Sized(_));
        if is_stream {
            exchanges.end_oldest(outcome);
        } else {
            self.outcome = Some(outcome);
        }

        if matches!(body, Body::Sized(0)) {
            self.end_response(exchanges);
        } else {
            self.response_body = Some(body);
        }
        Ok(())
    }

    fn end_response(&mut self, exchanges: &mut Exchanges<'_>) {
        self.response_body = None;
        if let Some(outcome) = self.outcome.take() {
            exchanges.end_oldest(outcome);
        }
    }
}

fn outcome_of(status: u16) -> Result<Outcome, Fallback> {
    match status {
        200..=399 => Ok(Outcome::Success),
        // Request Timeout and Too Many Requests: the same request can succeed later.
        408 | 429 | 500..=599 => Ok(Outcome::ServerError),
        400..=499 => Ok(Outcome::Rejected),
        _ => Err(Fallback),
    }
}

/// The body that the header fields announce, if they say anything about it.
pub(crate) fn declared_body(headers: &[Header<'_>]) -> Result<Option<Body>, Fallback> {
    if let Some(coding) = list_items(headers, "transfer-encoding").last() {
        let is_chunked = coding.eq_ignore_ascii_case(b"chunked");
        return Ok(Some(if is_chunked { Body::chunked() } else { Body::UntilClose }));
    }

    let mut lengths = list_items(headers, "content-length");
    let Some(length) = lengths.next() else { return Ok(None) };
    require(lengths.all(|other| other == length))?;

    let digits = str::from_utf8(length).map_err(|_| Fallback)?;
    Ok(Some(Body::Sized(digits.parse().map_err(|_| Fallback)?)))
}

/// The comma-separated items of all fields with this name.
fn list_items<'a>(headers: &[Header<'a>], name: &str) -> impl Iterator<Item = &'a [u8]> {
    let fields = headers.iter().filter(move |header| header.name.eq_ignore_ascii_case(name));
    fields.flat_map(|header| header.value.split(|byte| *byte == b',')).map(<[u8]>::trim_ascii)
}

fn names_event_stream(headers: &[Header<'_>], name: &str) -> bool {
    let mut media_types =
        list_items(headers, name).filter_map(|item| item.split(|byte| *byte == b';').next());
    media_types.any(|media_type| media_type.trim_ascii().eq_ignore_ascii_case(b"text/event-stream"))
}

/// The method and the path, with `*` for each segment that looks like a value.
pub(crate) fn kind(method: &str, target: &str) -> String {
    outline(method, target, is_value)
}

/// The same with the version of an API, such as `v1`, which its users know as a part of the route.
pub(crate) fn route(method: &str, target: &str) -> String {
    let is_version = |segment: &str| {
        matches!(segment.as_bytes(), [b'v', b'0'..=b'9'] | [b'v', b'0'..=b'9', b'.', b'0'..=b'9'])
    };
    outline(method, target, |segment| is_value(segment) && !is_version(segment))
}

fn outline(method: &str, target: &str, is_value: impl Fn(&str) -> bool) -> String {
    let mut kind = format!("{method} ");
    for (index, segment) in path_of(target).split('/').enumerate() {
        if index > 0 {
            kind.push('/');
        }
        kind.push_str(if is_value(segment) { "*" } else { segment });
    }
    kind
}

fn path_of(target: &str) -> &str {
    let target = target.split(['?', '#']).next().unwrap_or_default();
    if target.starts_with('/') {
        return target;
    }

    // A request to a proxy has a whole URL, and `CONNECT` only a host. Either can contain a password.
    let Some((_, after_scheme)) = target.split_once("://") else { return "*" };
    after_scheme.find('/').map_or("/", |start| &after_scheme[start..])
}

fn is_value(segment: &str) -> bool {
    // `=` marks a parameter, such as `;jsessionid=abc`. Text beyond ASCII is what other clients would percent-encode.
    let marks_value = |byte: u8| matches!(byte, b'0'..=b'9' | b'%' | b'@' | b'=' | 0x80..);
    segment.len() >= GENERATED_SEGMENT_BYTES_MIN || segment.bytes().any(marks_value)
}
