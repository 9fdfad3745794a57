//! The requests of a visit that are played, with the answers that they had when they were recorded.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::say::shortened;
use firedrill::scenario::stack::VisitKeys;

use crate::workloads::http::{Request, Response};
use crate::workloads::io::Captured;

/// The learning plays the start of the visit twice for each write, so its cost grows with the square of this.
pub(super) const REQUESTS_MAX: usize = 200;
pub(super) const PATH_CHARS_MAX: usize = 80;

const STATIC_EXTENSIONS: [&str; 18] = [
    "css",
    "js",
    "mjs",
    "map",
    "wasm",
    "png",
    "jpg",
    "jpeg",
    "gif",
    "webp",
    "avif",
    "svg",
    "ico",
    "woff",
    "woff2",
    "ttf",
    "otf",
    "webmanifest",
];
const STATIC_TYPES: [&str; 4] = ["text/css", "javascript", "image/", "font"];

/// Headers that describe one connection, or what the recorder's cache held.
const DROPPED_HEADERS: [&str; 10] = [
    "connection",
    "keep-alive",
    "proxy-connection",
    "proxy-authorization",
    "te",
    "expect",
    "upgrade",
    "transfer-encoding",
    "content-length",
    "accept-encoding",
];
const CACHE_HEADERS: [&str; 2] = ["if-none-match", "if-modified-since"];

const FAILED: &str = "failed requests";

/// Words in the path of a `GET` that changes something.
const CHANGING_WORDS: [&str; 3] = ["delete", "remove", "toggle"];
const LOGOUT_WORDS: [&str; 4] = ["logout", "signout", "sign_out", "sign-out"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) request: Request,
    pub(super) response: Response,
    pub(super) is_write: bool,
    /// Whether it is a read that the recording lacks. It has no recorded answer then, so any answer will do.
    pub(super) is_added: bool,
}

impl Entry {
    pub(super) fn is_refused(&self) -> bool {
        self.response.status >= 400 || self.response.reports_error()
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Recording {
    pub(super) entries: Vec<Entry>,
    /// The port to which its requests went.
    pub(super) port: Option<u16>,
    /// How many requests are not played, for each reason.
    pub(super) left_out: BTreeMap<&'static str, usize>,
    /// The patterns of `reads`, `writes` and `skip` that a request has matched.
    pub(super) matched: BTreeSet<String>,
    /// The writes that got a server error or no answer, each as `POST /orders gets status 502`. They are not played.
    pub(super) failed_writes: Vec<String>,
}

/// Why there is no recording.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Unusable {
    /// In words that follow the name of the file.
    pub(super) why: String,
    pub(super) help: String,
}

impl Unusable {
    pub(super) fn new(why: impl Into<String>, help: impl Into<String>) -> Self {
        Self { why: why.into(), help: help.into() }
    }
}

/// Whether a request begins with a pattern such as `GET /events`, or `/events` for any method.
fn matches(pattern: &str, request: &Request) -> bool {
    let line = format!("{} {}", request.method, request.target);
    line.starts_with(pattern) || request.target.starts_with(pattern)
}

fn is_graphql_query(request: &Request) -> bool {
    let Ok(body) = serde_json::from_slice::<serde_json::Value>(&request.body) else { return false };
    let query = body["query"].as_str().unwrap_or_default().trim_start();

    (query.starts_with('{') || query.starts_with("query"))
        && query.contains('}')
        && !query.contains("mutation")
}

/// Whether a request exchanges a token from an earlier answer for a cookie, as a link for signing in does.
fn redeems_link(request: &Request, response: &Response, earlier: &[Entry]) -> bool {
    const TOKEN_BYTES_MIN: usize = 16;

    if !(300..400).contains(&response.status) || response.cookies().next().is_none() {
        return false;
    }

    let query = request.target.split_once('?').map_or("", |(_, query)| query);
    let values = query.split('&').filter_map(|pair| Some(pair.split_once('=')?.1));
    let mut tokens = values.filter(|value| value.len() >= TOKEN_BYTES_MIN && !value.contains(['/', '%']));
    tokens.any(|token| earlier.iter().any(|entry| entry.response.text().contains(token)))
}

fn is_write(request: &Request, response: &Response, keys: &VisitKeys, earlier: &[Entry]) -> bool {
    if keys.writes.iter().any(|pattern| matches(pattern, request)) {
        return true;
    }
    if keys.reads.iter().any(|pattern| matches(pattern, request)) || is_graphql_query(request) {
        return false;
    }

    let path = request.path().to_ascii_lowercase();
    let has_word = |words: &[&str]| path.split(['/', '.']).any(|segment| words.contains(&segment));
    let asks_for_confirmation = response.status == 200 && response.text().contains("<form");

    has_word(&LOGOUT_WORDS)
        || redeems_link(request, response, earlier)
        || has_word(&CHANGING_WORDS) && !asks_for_confirmation
        || !["GET", "HEAD", "PROPFIND", "REPORT", "QUERY"].contains(&request.method.as_str())
}

/// The method and the path of a request, with the operation of an RPC. Its query may have credentials, and is left out.
pub(super) fn request_line(request: &Request) -> String {
    let line = format!("{} {}", request.method, shortened(request.path(), PATH_CHARS_MAX));
    operation(request).map(|operation| format!("{line} {operation}")).unwrap_or(line)
}

/// What tells the requests of GraphQL or JSON-RPC apart, which all have one path.
pub(super) fn operation(request: &Request) -> Option<String> {
    let body = serde_json::from_slice::<serde_json::Value>(&request.body).ok()?;

    let name = match body["query"].as_str() {
        Some(query) => query.split_once('{')?.1.trim_start(),
        None if body.get("params").is_some() || body.get("jsonrpc").is_some() => body["method"].as_str()?,
        None => return None,
    };
    let name = name.split(|char: char| !char.is_alphanumeric() && !"_.".contains(char)).next()?;
    (!name.is_empty()).then(|| name.to_owned())
}

fn describe_failure(request: &Request, response: &Response) -> String {
    let outcome = match response.status {
        0 => "no answer".to_owned(),
        200..300 => "an error".to_owned(),
        status => format!("status {status}"),
    };
    format!("`{}` gets {outcome}", request_line(request))
}

impl Recording {
    pub(super) fn of_command(captured: Vec<Captured>, keys: &VisitKeys) -> Result<Self, Unusable> {
        let port = keys.port.unwrap_or(captured[0].port);

        let mut recording = Self { port: Some(port), ..Self::default() };
        for Captured { port: own_port, request, response } in captured {
            if own_port == port {
                recording.add(request, response, keys);
            } else {
                recording.leave_out("other ports");
            }
        }

        // A command has run against this very stack, so the write would fail in every visit.
        if !recording.failed_writes.is_empty() {
            return Err(recording.refuse_failed_writes());
        }
        recording.finish()
    }

    fn refuse_failed_writes(&self) -> Unusable {
        Unusable::new(
            format!("has a write that fails: {}", self.failed_writes.join(", ")),
            "make it succeed without faults, or leave it out with `skip`",
        )
    }

    pub(super) fn leave_out(&mut self, reason: &'static str) {
        *self.left_out.entry(reason).or_default() += 1;
    }

    pub(super) fn add(&mut self, mut request: Request, response: Response, keys: &VisitKeys) {
        let patterns = keys.reads.iter().chain(&keys.writes).chain(&keys.skip);
        self.matched.extend(patterns.filter(|pattern| matches(pattern, &request)).cloned());

        let is_write = is_write(&request, &response, keys, &self.entries);
        if let Some(reason) = self.reason_to_leave_out(&request, &response, keys) {
            let failure = describe_failure(&request, &response);
            if is_write && reason == FAILED && !self.failed_writes.contains(&failure) {
                self.failed_writes.push(failure);
            }
            return self.leave_out(reason);
        }

        request.headers.0.retain(|(name, _)| {
            let name = name.to_ascii_lowercase();
            let is_of_cache = !is_write && CACHE_HEADERS.contains(&name.as_str());
            !is_of_cache && !DROPPED_HEADERS.contains(&name.as_str())
        });
        self.entries.push(Entry { request, response, is_write, is_added: false });
    }

    fn reason_to_leave_out(
        &self,
        request: &Request,
        response: &Response,
        keys: &VisitKeys,
    ) -> Option<&'static str> {
        let content_type = response.headers.get("content-type").unwrap_or_default();
        let extension = request.path().rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
        let looks_static = extension.is_some_and(|extension| STATIC_EXTENSIONS.contains(&extension.as_str()))
            || STATIC_TYPES.iter().any(|kind| content_type.contains(kind));

        // A file that the visit has uploaded is data.
        let is_uploaded =
            self.entries.iter().any(|entry| entry.is_write && entry.request.path() == request.path());
        let is_asked_for = keys.reads.iter().chain(&keys.writes).any(|pattern| matches(pattern, request));

        if keys.skip.iter().any(|pattern| matches(pattern, request)) {
            Some("named by `skip`")
        } else if ["OPTIONS", "CONNECT"].contains(&request.method.as_str()) {
            Some("preflights")
        } else if response.status == 101 || content_type.contains("event-stream") {
            Some("streams")
        } else if response.status < 200 || response.status >= 500 {
            Some(FAILED)
        } else if request.method == "GET" && looks_static && !is_uploaded && !is_asked_for {
            Some("static files")
        } else {
            None
        }
    }

    pub(super) fn finish(mut self) -> Result<Self, Unusable> {
        // A visit may try a write that has to be refused, but not only such writes.
        let writes = self.entries.iter().filter(|entry| entry.is_write);
        if writes.clone().all(Entry::is_refused) {
            let refusals = writes.map(|entry| describe_failure(&entry.request, &entry.response));
            self.failed_writes.extend(refusals);
            if !self.failed_writes.is_empty() {
                return Err(self.refuse_failed_writes());
            }
        }

        let count = self.entries.len();
        if count == 0 {
            let reasons: Vec<&str> = self.left_out.keys().copied().collect();
            let only =
                if reasons.is_empty() { String::new() } else { format!(", only {}", reasons.join(" and ")) };
            return Err(Unusable::new(
                format!("has no request to play{only}"),
                "record a visit that creates something, and then reads it",
            ));
        }
        if count > REQUESTS_MAX {
            return Err(Unusable::new(
                format!("has {count} requests to play, and the limit is {REQUESTS_MAX}"),
                "record a shorter visit, or leave out polling requests with `skip`",
            ));
        }

        if self.entries.iter().all(|entry| entry.is_write) {
            self.add_reads();
        }
        Ok(self)
    }

    /// Gives a recording of writes alone something to judge them by. HTTP says that a `GET` shows what a `PUT` or a `PATCH` of the
    /// same URL has stored, and that it changes nothing.
    fn add_reads(&mut self) {
        let mut reads: Vec<Entry> = Vec::new();
        for Entry { request: write, .. } in &self.entries {
            let is_known = reads.iter().any(|read| read.request.target == write.path());
            if is_known || !["PUT", "PATCH"].contains(&write.method.as_str()) {
                continue;
            }

            let mut headers = write.headers.clone();
            headers.0.retain(|(name, _)| {
                let name = name.to_ascii_lowercase();
                !name.starts_with("if-") && !name.starts_with("content-")
            });
            let request = Request {
                method: "GET".to_owned(),
                target: write.path().to_owned(),
                headers,
                body: Vec::new(),
            };
            reads.push(Entry { request, response: Response::default(), is_write: false, is_added: true });
        }

        reads.truncate(REQUESTS_MAX - self.entries.len());
        self.entries.append(&mut reads);
    }
}
