//! A trace as the page takes it: columns instead of rows, differences instead of times, texts by number.

use std::collections::BTreeMap;

use serde::Serialize;

use super::programs::Programs;
use super::summary::Explanation;
use super::thin::{Thinned, differences};
use crate::analysis::backend::RunSummary;
use crate::model::ordering::Gather;
use crate::model::outcome::Violation;
use crate::model::record::BrokenRule;
use crate::model::record::legend::Shown;
use crate::model::record::trace::{Band, Chart as Numbers, Fate, Message, Span, Trace};
use crate::model::record::{ShownExchange, ShownRace};

/// Numbers for the strips of traffic, on all lanes together.
const STRIPS_MAX: usize = 24_000;

/// Everything on the page.
#[derive(Debug, Serialize)]
pub(super) struct Data<'a> {
    pub(super) run: ExplainedRun<'a>,
    legend: Shown,
    end: u64,
    settling: Option<u64>,
    lanes: Vec<Lane<'a>>,
    spans: &'a [Span],
    marks: Marks<'a>,
    messages: Messages,
    strips: Strips,
    charts: Vec<Chart<'a>>,
    expectations: Vec<Expectation<'a>>,
    violation: Option<Violation>,
    /// The violation in one sentence.
    headline: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    exchanges: Vec<ShownExchange>,
    #[serde(skip_serializing_if = "Option::is_none")]
    race: Option<ShownRace>,
    /// What the numbers of `marks` and `beliefs` stand for.
    texts: Vec<String>,
    /// Where frames are complete; everywhere when empty.
    complete: &'a [(u64, u64)],
    left_out: LeftOut,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) programs: Option<&'a Programs<'a>>,
}

#[derive(Debug, Serialize)]
pub(super) struct ExplainedRun<'a> {
    #[serde(flatten)]
    summary: &'a RunSummary,
    pub(super) why: Option<&'a Explanation>,
}

#[derive(Debug, Serialize)]
struct LeftOut {
    messages: usize,
    marks: usize,
}

#[derive(Debug, Serialize)]
struct Lane<'a> {
    name: &'a str,
    id: &'a str,
    kind: &'a str,
    bands: &'a [Band],
    /// By subject: times and texts.
    beliefs: BTreeMap<&'a str, (Vec<u64>, Vec<usize>)>,
    clock: &'a [(u64, i64)],
}

/// Columns of marks.
#[derive(Debug, Default, Serialize)]
struct Marks<'a> {
    at: Vec<u64>,
    lane: Vec<usize>,
    kind: Vec<&'a str>,
    text: Vec<usize>,
    /// By position, since few have one.
    by: BTreeMap<usize, usize>,
}

/// Columns of messages. `flags`: 1 held, 2 a copy, 4 refused, 8 lost.
#[derive(Debug, Default, Serialize)]
struct Messages {
    sent: Vec<u64>,
    took: Vec<u64>,
    from: Vec<usize>,
    to: Vec<usize>,
    kind: Vec<usize>,
    bytes: Vec<usize>,
    flags: Vec<u8>,
    kinds: Vec<&'static str>,
}

/// Frames that each lane took, and those that were lost or refused, by stretches of `width`.
#[derive(Debug, Serialize)]
pub(super) struct Strips {
    width: u64,
    received: Vec<Vec<u32>>,
    lost: Vec<Vec<u32>>,
}

#[derive(Debug, Serialize)]
struct Chart<'a> {
    title: &'a str,
    unit: &'a str,
    steps: bool,
    series: Vec<Series<'a>>,
}

#[derive(Debug, Serialize)]
struct Series<'a> {
    name: &'a str,
    lane: Option<usize>,
    at: Vec<u64>,
    value: Vec<Option<Number>>,
}

/// A number without needless digits.
#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Number {
    Whole(i64),
    Other(f64),
}

#[derive(Debug, Serialize)]
struct Expectation<'a> {
    text: &'a str,
    held: bool,
    at: u64,
    seen: Option<&'a str>,
}

/// Texts by number, each once.
#[derive(Debug, Default)]
struct Texts<'a> {
    numbers: BTreeMap<&'a str, usize>,
    all: Vec<String>,
}

impl<'a> Texts<'a> {
    fn number(&mut self, text: &'a str) -> usize {
        *self.numbers.entry(text).or_insert_with(|| {
            self.all.push(text.to_owned());
            self.all.len() - 1
        })
    }
}

impl<'a> Data<'a> {
    pub(super) fn new(
        trace: &'a Trace,
        strips: Strips,
        thinned: &'a Thinned,
        run: &'a RunSummary,
        legend: Shown,
    ) -> Self {
        let mut texts = Texts::default();
        let lanes = trace.lanes.iter().map(|lane| Lane {
            name: &lane.name,
            id: &lane.id,
            kind: lane.kind,
            bands: &lane.bands,
            beliefs: lane
                .beliefs
                .iter()
                .map(|(subject, changes)| {
                    let at = differences(changes.iter().map(|(at, _)| *at));
                    (*subject, (at, changes.iter().map(|(_, text)| texts.number(text)).collect()))
                })
                .gather(),
            clock: &lane.clock,
        });
        let lanes = lanes.collect();
        let marks = Marks {
            at: differences(trace.marks.iter().map(|mark| mark.at_us)),
            lane: trace.marks.iter().map(|mark| mark.lane).collect(),
            kind: trace.marks.iter().map(|mark| mark.kind).collect(),
            text: trace.marks.iter().map(|mark| texts.number(&mark.text)).collect(),
            by: trace.marks.iter().enumerate().filter_map(|(ix, mark)| Some((ix, mark.by?))).gather(),
        };
        Self {
            run: ExplainedRun { summary: run, why: None },
            legend,
            end: trace.end_us,
            settling: trace.settling_us,
            lanes,
            spans: &trace.spans,
            marks,
            messages: messages(&trace.messages),
            strips,
            charts: trace.charts.iter().map(chart).collect(),
            expectations: run
                .expectations
                .iter()
                .map(|expectation| Expectation {
                    text: &expectation.text,
                    held: expectation.has_held(),
                    at: expectation.at_us,
                    seen: expectation.seen.as_deref(),
                })
                .collect(),
            violation: run.violation.as_ref().map(Violation::from),
            headline: run.violation.as_ref().map(BrokenRule::headline),
            exchanges: run.violation.iter().flat_map(BrokenRule::exchanges).cloned().collect(),
            race: run.violation.iter().find_map(|violation| violation.race()).cloned(),
            texts: texts.all,
            complete: &thinned.windows,
            left_out: LeftOut { messages: thinned.messages - trace.messages.len(), marks: thinned.marks },
            programs: None,
        }
    }
}

fn messages(messages: &[Message]) -> Messages {
    let mut kinds: Vec<_> = messages.iter().map(|message| message.kind).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let kind = |message: &Message| kinds.binary_search(&message.kind).unwrap_or(0);
    let flags = |message: &Message| {
        let fate = match message.fate {
            Fate::Delivered => 0,
            Fate::Refused => 4,
            Fate::Lost => 8,
        };
        u8::from(message.held) | u8::from(message.copy) << 1 | fate
    };
    Messages {
        sent: differences(messages.iter().map(|message| message.sent_us)),
        took: messages.iter().map(|message| message.ended_us.saturating_sub(message.sent_us)).collect(),
        from: messages.iter().map(|message| message.from).collect(),
        to: messages.iter().map(|message| message.to).collect(),
        kind: messages.iter().map(kind).collect(),
        bytes: messages.iter().map(|message| message.bytes).collect(),
        flags: messages.iter().map(flags).collect(),
        kinds,
    }
}

/// Counts every frame of the run, before any is left out.
pub(super) fn strips(trace: &Trace) -> Strips {
    let lanes = trace.lanes.len().max(1);
    let bins = (STRIPS_MAX / lanes / 2).clamp(60, 1_000);
    let width = trace.end_us.div_ceil(bins as u64).max(1);
    let mut received = vec![vec![0; bins + 1]; lanes];
    let mut lost = received.clone();
    for message in &trace.messages {
        let bin = usize::try_from(message.ended_us / width).unwrap_or(bins).min(bins);
        let counts = if message.fate == Fate::Delivered { &mut received } else { &mut lost };
        counts[message.to][bin] += 1;
    }
    Strips { width, received, lost }
}

fn chart(chart: &Numbers) -> Chart<'_> {
    let series = chart.series.iter().map(|series| Series {
        name: &series.name,
        lane: series.lane,
        at: differences(series.points.iter().map(|(at, _)| *at)),
        value: series.points.iter().map(|(_, value)| value.map(number)).collect(),
    });
    Chart { title: &chart.title, unit: chart.unit, steps: chart.steps, series: series.collect() }
}

#[expect(clippy::cast_possible_truncation, reason = "whole and below 2^53, so exact")]
fn number(value: f64) -> Number {
    if value.fract() == 0.0 && value.abs() < 9e15 {
        Number::Whole(value as i64)
    } else {
        Number::Other(value)
    }
}
