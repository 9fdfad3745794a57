//! What the decoders report, and the numbering of one connection's exchanges.
//!
//! Invariant: exchanges end in the order in which they were asked. Every protocol here replies in order, so two counters are enough
//! to give each request exactly one end.

/// The longest kind of a request, in characters. It has to fit into a line of a timeline.
pub(super) const KIND_CHARS_MAX: usize = 80;

/// A step of an exchange. Numbers count from 0 on each connection.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Progress {
    Asked { number: u64, request: Request },
    Ended { number: u64, outcome: Outcome },
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Request {
    pub(crate) protocol: Protocol,
    /// The request without its literals, as one printable line, such as `POST /orders/*/pay`. Empty for [`Protocol::Bytes`].
    pub(crate) kind: String,
    /// Whether a healthy server may leave it unanswered for a long time.
    pub(crate) may_block: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    Http,
    Postgres,
    Redis,
    Bytes,
}

/// How an exchange ended, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    Success,
    /// An error that the request itself causes, or another end that says nothing about the server's health.
    Rejected,
    /// The server replied that it cannot serve.
    ServerError,
    /// The connection ended before the reply was complete.
    Unanswered,
}

impl Request {
    /// Makes `kind` printable, and cuts it to [`KIND_CHARS_MAX`].
    pub(super) fn new(protocol: Protocol, kind: &str, may_block: bool) -> Self {
        Self { protocol, kind: printable_line(kind), may_block }
    }
}

fn printable_line(text: &str) -> String {
    let mut line = String::with_capacity(text.len().min(KIND_CHARS_MAX));
    for (index, char) in text.chars().enumerate() {
        if index == KIND_CHARS_MAX {
            line.pop();
            line.push('…');
            break;
        }

        // Beyond ASCII, `is_control` would miss line separators and changes of the writing direction.
        let is_printable = matches!(char, ' '..='~' | '…') || char.is_alphanumeric();
        line.push(if is_printable { char } else { char::REPLACEMENT_CHARACTER });
    }
    line
}

/// How many exchanges of a connection have begun and ended.
#[derive(Debug, Default)]
pub(super) struct Counts {
    asked: u64,
    ended: u64,
}

/// Reports the progress of one call to the decoder.
pub(super) struct Exchanges<'a> {
    counts: &'a mut Counts,
    out: &'a mut Vec<Progress>,
}

impl<'a> Exchanges<'a> {
    pub(super) fn new(counts: &'a mut Counts, out: &'a mut Vec<Progress>) -> Self {
        Self { counts, out }
    }

    pub(super) fn has_open(&self) -> bool {
        self.counts.ended < self.counts.asked
    }

    pub(super) fn ask(&mut self, request: Request) {
        self.out.push(Progress::Asked { number: self.counts.asked, request });
        self.counts.asked += 1;
    }

    /// Does nothing if no exchange is open.
    pub(super) fn end_oldest(&mut self, outcome: Outcome) {
        if self.has_open() {
            self.out.push(Progress::Ended { number: self.counts.ended, outcome });
            self.counts.ended += 1;
        }
    }

    pub(super) fn end_all(&mut self, outcome: Outcome) {
        while self.has_open() {
            self.end_oldest(outcome);
        }
    }
}
