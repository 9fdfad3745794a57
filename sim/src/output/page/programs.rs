//! What the page of programs has beside their lanes: the log, the clients' operations, syncs, and what points at the cause.

use serde::Serialize;

use super::thin::differences;
use crate::model::clients::{self, Reply};
use crate::running::inspect::Sync;

/// Of more lines, operations or syncs, those in the middle are left out.
const LINES_MAX: usize = 200_000;
const BARS_MAX: usize = 20_000;
/// Characters of a line or a reply.
const TEXT_MAX: usize = 1_000;

/// One line of the log pane.
pub(crate) struct Line<'a> {
    pub(crate) at_us: u64,
    /// `None` for what the drill does.
    pub(crate) lane: Option<usize>,
    pub(crate) kind: LineKind,
    pub(crate) text: &'a str,
}

#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) enum LineKind {
    #[serde(rename = "p")]
    Printed,
    /// A passing run prints nothing of its shape.
    #[serde(rename = "u")]
    Unusual,
    /// The simulation says it.
    #[serde(rename = "s")]
    Simulated,
    #[serde(rename = "f")]
    Fault,
}

#[derive(Debug, Serialize)]
pub(crate) struct Programs<'a> {
    log: Log<'a>,
    operations: Vec<Operation>,
    syncs: Vec<&'a Sync>,
    cause: serde_json::Value,
}

/// Columns of lines.
#[derive(Debug, Serialize)]
struct Log<'a> {
    at: Vec<u64>,
    lane: Vec<Option<usize>>,
    kind: Vec<LineKind>,
    text: Vec<&'a str>,
    left_out: usize,
}

#[derive(Debug, Serialize)]
struct Operation {
    lane: usize,
    from_us: u64,
    /// `None` if it was never answered.
    until_us: Option<u64>,
    asks: String,
    told: String,
    is_read: bool,
    is_served: bool,
    /// Whether the verdict names it.
    is_named: bool,
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(TEXT_MAX)]
}

/// Whether the item at a place is among the first or the last of so many.
const fn is_kept(place: usize, all: usize, most: usize) -> bool {
    place < most / 2 || all - place <= most / 2
}

impl<'a> Programs<'a> {
    /// `named` are places in the history.
    pub(crate) fn new(
        lines: &[Line<'a>],
        (history, named): (&[clients::Entry], &[usize]),
        syncs: &'a [Sync],
        cause: serde_json::Value,
    ) -> Self {
        let kept = || {
            (0..)
                .zip(lines)
                .filter(|(place, _)| is_kept(*place, lines.len(), LINES_MAX))
                .map(|(_, line)| line)
        };
        let log = Log {
            at: differences(kept().map(|line| line.at_us)),
            lane: kept().map(|line| line.lane).collect(),
            kind: kept().map(|line| line.kind).collect(),
            text: kept().map(|line| cut(line.text)).collect(),
            left_out: lines.len().saturating_sub(LINES_MAX),
        };
        let operations = history.iter().enumerate().filter_map(|(place, entry)| {
            let is_named = named.contains(&place);
            (is_named || is_kept(place, history.len(), BARS_MAX)).then(|| operation(entry, is_named))
        });
        let is_drawn =
            |(place, sync): &(usize, &Sync)| sync.flaw.is_some() || is_kept(*place, syncs.len(), BARS_MAX);
        let syncs = syncs.iter().enumerate().filter(is_drawn).map(|(_, sync)| sync).collect();
        Self { log, operations: operations.collect(), syncs, cause }
    }
}

fn operation(entry: &clients::Entry, is_named: bool) -> Operation {
    let asks = clients::request_line(&entry.op)
        .replace("\"op\":", "")
        .replace(['{', '}', '"'], "")
        .replace(':', " ");
    let told = match entry.reply.as_ref().map(|(_, reply)| reply) {
        None | Some(Reply::Unknown) => "unknown".to_owned(),
        Some(Reply::Done) => "done".to_owned(),
        Some(Reply::Refused) => "refused".to_owned(),
        Some(Reply::Rejected) => "rejected".to_owned(),
        Some(Reply::Value(None)) => "nothing".to_owned(),
        Some(Reply::Value(Some(number)) | Reply::Token(number)) => number.to_string(),
        // Each read of a set repeats all of it.
        Some(Reply::Values(values)) => crate::model::text::say::counted(values.len(), "value"),
        Some(Reply::List(values)) => crate::model::text::say::counted(values.len(), "value"),
        Some(Reply::Lists(lists)) => crate::model::text::say::counted(lists.len(), "list"),
        Some(Reply::Balances(balances)) => format!("{balances:?}"),
    };
    Operation {
        lane: entry.host.0,
        from_us: entry.asked.as_micros(),
        until_us: entry.reply.as_ref().map(|(at, _)| at.as_micros()),
        asks: asks.replacen(',', " ", 1).replace(',', ", "),
        told,
        is_read: entry.op.is_read(),
        is_served: entry.served().is_some(),
        is_named,
    }
}
