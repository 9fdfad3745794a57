//! The requests that a followed service has received, and which of them count as one effect.

use std::collections::BTreeMap;
use std::sync::Arc;

use firedrill_world::Instant;

use super::{Callee, Link, Marks};
use crate::workloads::http::Request;
use crate::workloads::outside::fields::Fields;

/// RFC 9110, section 9.2, and the reads of WebDAV.
const SAFE_METHODS: [&str; 6] = ["GET", "HEAD", "OPTIONS", "QUERY", "PROPFIND", "REPORT"];
const IDEMPOTENT_METHODS: [&str; 2] = ["PUT", "DELETE"];

/// From least to most certain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CallOutcome {
    /// The service has never seen it: it was lost, or a fault has answered in its place.
    NotDelivered,
    /// The service has replied with an error.
    Refused,
    /// The service has had it, and has not replied.
    Unknown,
    /// The service has replied with success, whether or not that reply has arrived.
    Done,
}

impl CallOutcome {
    /// What a reply says that begins with these bytes. `None` unless they have a final status.
    pub(crate) fn of_reply(bytes: &[u8]) -> Option<Self> {
        let digits = bytes.strip_prefix(b"HTTP/1.")?.get("1 ".len().."1 200".len())?;

        match str::from_utf8(digits).ok()?.parse::<u16>().ok()? {
            ..200 => None,
            200..300 => Some(Self::Done),
            400..500 | 503 => Some(Self::Refused),
            // A redirect may point to the result or ask for a repetition, and any other error may come at any moment.
            _ => Some(Self::Unknown),
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Call {
    pub(crate) service: String,
    pub(crate) request: Arc<Request>,
    /// By the clock of the client.
    pub(crate) at: Instant,
    pub(crate) outcome: CallOutcome,
}

/// The calls that count once: those with one idempotency key, or those of an idempotent method with one target.
#[derive(Debug, Clone)]
pub(super) struct Occurrence {
    /// The position of the called service among the callees.
    pub(super) callee: usize,
    pub(super) kind: String,
    /// The call with the most certain outcome. Of several, the first.
    pub(super) call: Call,
    pub(super) fields: Fields,
    /// The values of all fields, in lower case.
    text: String,
}

/// Whether a text has a word, other than as a part of a longer number.
pub(super) fn mentions(text: &str, word: &str) -> bool {
    let is_digit = |char: char| char.is_ascii_digit();

    !word.is_empty()
        && text.match_indices(word).any(|(start, _)| {
            let is_continued = word.ends_with(is_digit) && text[start + word.len()..].starts_with(is_digit);
            let continues = word.starts_with(is_digit) && text[..start].ends_with(is_digit);
            !is_continued && !continues
        })
}

impl Occurrence {
    /// Whether its content names a unit. That is never so for [`Link::InFlight`].
    pub(super) fn names(&self, marks: &Marks, link: &Link) -> bool {
        match link {
            Link::Name => mentions(&self.text, &marks.name),
            Link::Value { field, position } => {
                let value = marks.values.get(*position).and_then(Option::as_ref);
                self.fields.get(field).zip(value).is_some_and(|(field, value)| mentions(&field.text, value))
            }
            Link::InFlight => false,
        }
    }

    pub(super) fn may_have_happened(&self) -> bool {
        self.call.outcome >= CallOutcome::Unknown
    }

    pub(super) fn has_same_content(&self, other: &Self) -> bool {
        self.call.request.target == other.call.request.target
            && self.call.request.body == other.call.request.body
    }
}

/// The calls that try to change something, in the order of their times.
pub(super) fn occurrences(calls: &[Call], callees: &[Callee]) -> Vec<Occurrence> {
    let mut all: Vec<Occurrence> = Vec::new();
    let mut positions = BTreeMap::new();

    for call in calls.iter().filter(|call| !SAFE_METHODS.contains(&call.request.method.as_str())) {
        let request = &*call.request;
        let Some(callee) = callees.iter().position(|callee| callee.name == call.service) else { continue };

        let fields = Fields::of(request);
        if callees[callee].no_effect.iter().any(|pattern| pattern.matches(request, &fields)) {
            continue;
        }

        // A `PUT` of other content replaces the first one, and is an effect of its own.
        let identity = match fields.idempotency_key(callees[callee].idempotency_key.as_deref()) {
            Some(key) => Some((request.path(), key.as_bytes().to_vec())),
            None if IDEMPOTENT_METHODS.contains(&request.method.as_str()) => {
                Some((&*request.target, request.body.clone()))
            }
            None => None,
        };
        let position = match identity {
            Some(identity) => *positions.entry((callee, &request.method, identity)).or_insert(all.len()),
            None => all.len(),
        };

        let values: Vec<&str> = fields.0.iter().map(|field| field.text.as_str()).collect();
        let text = values.join("\n").to_lowercase();
        let kind = fields.kind(request);
        let occurrence = Occurrence { callee, kind, call: call.clone(), fields, text };

        match all.get_mut(position) {
            None => all.push(occurrence),
            Some(earlier) if earlier.call.outcome < call.outcome => *earlier = occurrence,
            Some(_) => {}
        }
    }

    all.sort_by_key(|occurrence| occurrence.call.at);
    all
}
