//! A run as Chrome trace events: one JSON file that ui.perfetto.dev opens.
//!
//! The drill is a process, and so is every lane; separate rows are threads of it. Times are those of the run. A frame
//! is two slices without a length, one where it was sent and one where it arrived, with an arrow between them.
//!
//! Invariants: slices of one thread never overlap, since viewers would nest or drop them: simultaneous slices get
//! another thread of the same name. Every arrow has its beginning before its end. The same run gives the same bytes.
//!
//! If a run has more frames than a viewer can take, only those around important events are shown, and the drill says
//! where that is.
//!
//! Absent: gaps in counters. The format has none, so a number that disappears reads 0.

use std::borrow::Cow;

use serde::Serialize;
use serde_json::{Value, json};

use super::thin::{complete, is_in};
use crate::analysis::backend::RunSummary;
use crate::model::record::legend::Legend;
use crate::model::record::trace::{Band, Chart, DOWN, Fate, Lane, Message, Session, Span, Trace};

/// The process of the drill itself; those of the lanes follow.
const DRILL: usize = 1;
/// Threads of one process at the most, for their numbers: unique, and never that of a process.
const THREADS: usize = 10_000;

/// Most frames: some 350 bytes each, and viewers hold the whole file in memory several times.
const FRAMES_MAX: usize = 200_000;

/// One trace event, as "Trace Event Format" names its fields.
#[derive(Debug, Serialize)]
struct Event<'a> {
    ph: &'static str,
    name: Cow<'a, str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cat: Option<&'a str>,
    pid: usize,
    tid: usize,
    ts: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    dur: Option<u64>,
    /// Of an arrow: its number.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<usize>,
    /// Of an arrow's end: `e`, so that it ends at the slice before it.
    #[serde(skip_serializing_if = "Option::is_none")]
    bp: Option<&'static str>,
    /// Of an instant: how much of the picture it crosses.
    #[serde(skip_serializing_if = "Option::is_none")]
    s: Option<&'static str>,
    #[serde(skip_serializing_if = "Value::is_null")]
    args: Value,
}

/// A thread.
#[derive(Debug, Clone, Copy)]
struct Track {
    pid: usize,
    tid: usize,
}

/// A stretch of time with a name.
#[derive(Debug)]
struct Slice<'a> {
    from_us: u64,
    until_us: u64,
    name: Cow<'a, str>,
    args: Value,
}

/// The run as one JSON document, an event a line.
pub(super) fn text(trace: &Trace, legend: &Legend, run: &RunSummary) -> String {
    let about = json!({
        "scenario": run.name,
        "path": run.path,
        "seed": run.seed,
        "engine": run.engine,
        "wire": run.wire,
        "verdict": run.conclusion.key(),
        "verdict_label": run.conclusion.label(),
        "exit_code": run.conclusion.exit().code(),
        "basis": Value::from_iter(run.basis.iter().map(|(label, text)| format!("{label}: {text}"))),
        "digest": run.digest,
    });
    let mut out = Writer::new(&about);
    drill(&mut out, trace, run);
    let subjects = legend.subjects(trace);
    let frames: Vec<Track> = trace
        .lanes
        .iter()
        .enumerate()
        .map(|(ix, lane)| one_lane(&mut out, trace, &subjects, ix, lane))
        .collect();
    let complete = complete(trace, &run.failures(), FRAMES_MAX);
    if !complete.is_empty() {
        let shown =
            complete.iter().map(|(from_us, until_us)| Slice::new(*from_us, *until_us, "frames shown"));
        out.rows(DRILL, "frames shown", shown.collect());
    }
    let shown = |message: &Message| complete.is_empty() || is_in(&complete, message.sent_us);
    for (number, message) in trace.messages.iter().enumerate().filter(|(_, message)| shown(message)) {
        frame(&mut out, trace, &frames, number, message);
    }
    for chart in &trace.charts {
        counters(&mut out, chart);
    }
    out.finish()
}

/// What concerns the whole run: phases, faults, requests to the cluster.
fn drill(out: &mut Writer, trace: &Trace, run: &RunSummary) {
    out.process(DRILL, &format!("drill {}", run.name));
    let settling_us = trace.settling_us.unwrap_or(trace.end_us);
    let phase = |name: &'static str, from_us, until_us| Slice::new(from_us, until_us, name);
    let mut phases = vec![phase("drill", 0, settling_us)];
    if settling_us < trace.end_us {
        phases.push(phase("liveness phase", settling_us, trace.end_us));
    }
    out.rows(DRILL, "phases", phases);
    out.rows(DRILL, "faults", trace.spans.iter().map(|span| fault(trace, span)).collect());
    let track = out.thread(DRILL, "expectations");
    for expectation in &run.expectations {
        let mark = if expectation.has_held() { '✓' } else { '✗' };
        let args = expectation.seen.as_ref().map_or(Value::Null, |seen| json!({ "seen": seen }));
        out.instant(track, expectation.at_us, format!("{mark} {}", expectation.text), None, args);
    }
    if let Some(broken) = &run.violation {
        let args = json!({
            "invariant": broken.invariant,
            "nodes": broken.nodes,
            "fact": broken.fact,
            "but": broken.contradiction,
        });
        out.instant(track, broken.at_us, format!("✗ {}", broken.oracle), None, args);
    }
}

fn fault<'a>(trace: &Trace, span: &'a Span) -> Slice<'a> {
    let lanes: Vec<&str> = span.lanes.iter().map(|lane| trace.lanes[*lane].name.as_str()).collect();
    Slice { args: json!({ "lanes": lanes }), ..Slice::new(span.from_us, span.until_us, span.text.as_str()) }
}

/// One lane without its frames, whose thread is returned.
fn one_lane(out: &mut Writer, trace: &Trace, subjects: &[&'static str], ix: usize, lane: &Lane) -> Track {
    let pid = process_of(ix);
    out.process(pid, &lane.name);
    out.rows(pid, "state", lane.bands.iter().map(state).collect());
    for subject in subjects {
        out.rows(pid, subject, held(lane, subject, trace.end_us));
    }
    let touching = trace.spans.iter().filter(|span| span.lanes.contains(&ix));
    out.rows(pid, "faults", touching.map(|span| fault(trace, span)).collect());
    let opened = trace.sessions.iter().filter(|session| session.lane == ix);
    out.rows(pid, "sessions", opened.map(|opened| session(trace, opened)).collect());
    let events = out.thread(pid, "events");
    for mark in trace.marks.iter().filter(|mark| mark.lane == ix) {
        out.instant(events, mark.at_us, mark.text.as_str(), Some(mark.kind), Value::Null);
    }
    out.thread(pid, "frames")
}

const fn process_of(lane: usize) -> usize {
    DRILL + 1 + lane
}

fn state(band: &Band) -> Slice<'_> {
    let name = match band.epoch {
        Some(epoch) => Cow::from(format!("{}, epoch {epoch}", band.state)),
        None => Cow::from(band.state),
    };
    Slice::new(band.from_us, band.until_us, name)
}

/// What a lane held for true of a subject, for as long as it ran.
fn held<'a>(lane: &'a Lane, subject: &str, end_us: u64) -> Vec<Slice<'a>> {
    let changes = lane.beliefs.get(subject).map_or(&[][..], Vec::as_slice);
    let mut slices: Vec<Slice<'a>> = Vec::new();
    for band in lane.bands.iter().filter(|band| band.state != DOWN) {
        for (place, (since_us, what)) in changes.iter().enumerate() {
            let next_us = changes.get(place + 1).map_or(end_us, |(next_us, _)| *next_us);
            let (from_us, until_us) = (band.from_us.max(*since_us), band.until_us.min(next_us));
            match slices.last_mut() {
                _ if from_us >= until_us => {}
                Some(last) if last.until_us == from_us && last.name == what.as_str() => {
                    last.until_us = until_us;
                }
                Some(_) | None => slices.push(Slice::new(from_us, until_us, what.as_str())),
            }
        }
    }
    slices
}

fn session<'a>(trace: &Trace, session: &'a Session) -> Slice<'a> {
    let settled_by = session.settled_by.map(|lane| trace.lanes[lane].name.as_str());
    let args = json!({ "scope": session.scope, "settled by": settled_by });
    Slice { args, ..Slice::new(session.from_us, session.until_us, session.id.as_str()) }
}

/// A frame: where it was sent, where it arrived, and the arrow between.
fn frame(out: &mut Writer, trace: &Trace, frames: &[Track], number: usize, message: &Message) {
    let (from, to) = (&trace.lanes[message.from].name, &trace.lanes[message.to].name);
    let kind = message.kind;
    let arrives = message.fate != Fate::Lost && message.ended_us <= trace.end_us;
    let fate = match message.fate {
        Fate::Lost => ", lost",
        Fate::Delivered | Fate::Refused if !arrives => ", on its way at the end",
        Fate::Delivered | Fate::Refused => "",
    };
    let copy = if message.copy { "second copy of " } else { "" };
    let mut args = json!({ "bytes": message.bytes });
    if message.held {
        args["held"] = true.into();
    }
    let slice = |at_us, name: String, args| Slice { args, ..Slice::new(at_us, at_us, name) };
    out.slice(frames[message.from], slice(message.sent_us, format!("{copy}{kind} to {to}{fate}"), args));
    if arrives {
        out.arrow("s", frames[message.from], message.sent_us, number);
        let refused = if message.fate == Fate::Refused { ", refused" } else { "" };
        let name = format!("{copy}{kind} from {from}{refused}");
        out.slice(frames[message.to], slice(message.ended_us, name, Value::Null));
        out.arrow("f", frames[message.to], message.ended_us, number);
    }
}

/// Viewers call a counter by its name and that of its value.
fn counters(out: &mut Writer, chart: &Chart) {
    for series in &chart.series {
        let (pid, value) = match series.lane {
            Some(lane) if chart.unit.is_empty() => (process_of(lane), "value"),
            Some(lane) => (process_of(lane), chart.unit),
            None => (DRILL, series.name.as_str()),
        };
        for (at_us, number) in &series.points {
            let event = Event::new("C", chart.title.as_str(), Track { pid, tid: pid * THREADS }, *at_us);
            out.event(&Event { args: json!({ value: number.unwrap_or(0.0) }), ..event });
        }
    }
}

impl<'a> Slice<'a> {
    fn new(from_us: u64, until_us: u64, name: impl Into<Cow<'a, str>>) -> Self {
        Self { from_us, until_us, name: name.into(), args: Value::Null }
    }
}

impl<'a> Event<'a> {
    fn new(ph: &'static str, name: impl Into<Cow<'a, str>>, Track { pid, tid }: Track, ts: u64) -> Self {
        let (name, args) = (name.into(), Value::Null);
        Self { ph, name, cat: None, pid, tid, ts, dur: None, id: None, bp: None, s: None, args }
    }
}

/// The document so far.
#[derive(Debug)]
struct Writer {
    text: String,
    threads: usize,
}

impl Writer {
    fn new(about: &Value) -> Self {
        let text = format!("{{\"displayTimeUnit\":\"ms\",\"otherData\":{about},\"traceEvents\":[\n");
        Self { text, threads: 0 }
    }

    fn event(&mut self, event: &Event<'_>) {
        // Plain data: it always has a text.
        self.text.push_str(&serde_json::to_string(event).unwrap_or_default());
        self.text.push_str(",\n");
    }

    fn process(&mut self, pid: usize, name: &str) {
        self.threads = 0;
        self.named("process_name", "process_sort_index", Track { pid, tid: pid * THREADS }, name, pid);
    }

    fn thread(&mut self, pid: usize, name: &str) -> Track {
        self.threads += 1;
        let track = Track { pid, tid: pid * THREADS + self.threads };
        self.named("thread_name", "thread_sort_index", track, name, self.threads);
        track
    }

    fn named(&mut self, what: &'static str, order: &'static str, track: Track, name: &str, place: usize) {
        self.event(&Event { args: json!({ "name": name }), ..Event::new("M", what, track, 0) });
        self.event(&Event { args: json!({ "sort_index": place }), ..Event::new("M", order, track, 0) });
    }

    /// Slices in the order of their beginnings, on as many threads as it takes; on none where there are none.
    fn rows(&mut self, pid: usize, name: &str, slices: Vec<Slice<'_>>) {
        let mut rows: Vec<(Track, u64)> = Vec::new();
        for slice in slices {
            let free = rows.iter().position(|(_, until_us)| *until_us <= slice.from_us);
            let row = free.unwrap_or_else(|| {
                rows.push((self.thread(pid, name), 0));
                rows.len() - 1
            });
            rows[row].1 = slice.until_us;
            self.slice(rows[row].0, slice);
        }
    }

    fn slice(&mut self, track: Track, Slice { from_us, until_us, name, args }: Slice<'_>) {
        let dur = Some(until_us - from_us);
        self.event(&Event { dur, args, ..Event::new("X", name, track, from_us) });
    }

    fn instant<'a>(
        &mut self,
        track: Track,
        at_us: u64,
        name: impl Into<Cow<'a, str>>,
        cat: Option<&'a str>,
        args: Value,
    ) {
        self.event(&Event { s: Some("t"), cat, args, ..Event::new("i", name, track, at_us) });
    }

    /// One end of an arrow, at the slice written just before.
    fn arrow(&mut self, ph: &'static str, track: Track, at_us: u64, number: usize) {
        let bp = (ph == "f").then_some("e");
        let cat = Some("frame");
        self.event(&Event { cat, bp, id: Some(number), ..Event::new(ph, "frame", track, at_us) });
    }

    fn finish(mut self) -> String {
        // The last line has no comma behind it.
        self.text.truncate(self.text.trim_end_matches(",\n").len());
        self.text.push_str("\n]}\n");
        self.text
    }
}
