//! The numbers of a run over time: how many members each node sees, what was counted, issued, promised and sent.
//!
//! There is a chart only if the drill has its data.

use std::collections::BTreeMap;

use firedrill::page::trace::{Chart, Fate, Message, Series};
use firedrill_core::id::CounterName;
use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::{Window, Z};
use firedrill_core::netting::store::Balance;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::micros;

use crate::engine::Step;
use crate::scenario::model::Scenario;

/// Counters that get a chart of their own, by name: names are for code, and few.
const COUNTERS_MAX: usize = 4;
/// Points of a line that could be drawn with two.
const LINE_POINTS: u64 = 300;
/// Frames are counted in at most this many stretches, each a second long if that is enough to see something.
const BINS_MAX: u64 = 300;
const BINS_MIN: u64 = 40;
const SECOND_US: u64 = 1_000_000;

type Points = Vec<(u64, Option<f64>)>;

/// The lines of one chart: the cluster's own by name, and one a lane.
#[derive(Debug, Default)]
struct Lines {
    whole: BTreeMap<&'static str, Points>,
    lanes: BTreeMap<usize, Points>,
}

/// The numbers so far.
#[derive(Debug)]
pub(super) struct Numbers {
    names: Vec<String>,
    members: Lines,
    counters: BTreeMap<CounterName, Lines>,
    windows: Lines,
    money: Lines,
    sessions: Lines,
    /// Documents as they were read last.
    read: Vec<Option<u64>>,
    /// The window that the first row went on from.
    first: Option<(u64, Window)>,
    issued: u64,
    /// How long a window lasts, in microseconds.
    window_us: u64,
}

impl Numbers {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let width = scenario.hosts.iter().find_map(|host| Some(host.issuance.as_ref()?.width));
        Self {
            names: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
            members: Lines::default(),
            counters: BTreeMap::new(),
            windows: Lines::default(),
            money: Lines::default(),
            sessions: Lines::default(),
            read: vec![None; scenario.hosts.len()],
            first: None,
            issued: 0,
            window_us: micros(Z(width.unwrap_or(1)).duration()).max(1),
        }
    }

    pub(super) fn members(&mut self, at_us: u64, lane: usize, members: Option<usize>) {
        put(self.members.lanes.entry(lane).or_default(), at_us, members.map(number));
    }

    pub(super) fn incremented(&mut self, at_us: u64, counter: &CounterName, by: u64) {
        let truth = self.counters.entry(counter.clone()).or_default().whole.entry("truth").or_default();
        let before = truth.last().and_then(|(_, total)| *total).unwrap_or(0.0);
        put(truth, at_us, Some(before + number(by)));
    }

    pub(super) fn counters(&mut self, step: &Step<'_>) {
        let version = step.node.document_version();
        if self.read[step.host.0].replace(version) == Some(version) {
            return;
        }
        for name in step.node.document().counters.keys() {
            let lines = self.counters.entry(name.clone()).or_default();
            let points = lines.lanes.entry(step.host.0).or_default();
            put(points, step.at.as_micros(), Some(number(step.node.counter(name))));
        }
    }

    pub(super) fn event(&mut self, at_us: u64, event: &Event) {
        let Event::Issuance(IssuanceEvent::Sealed { from_window, elapsed, duplicate: false, .. }) = event
        else {
            return;
        };
        self.first.get_or_insert((at_us, *from_window));
        self.issued += elapsed;
        put(self.windows.whole.entry("issued").or_default(), at_us, Some(number(self.issued)));
    }

    /// Tips are counted from where the first row went on.
    pub(super) fn tip(&mut self, at_us: u64, lane: usize, tip: Option<Window>) {
        let Some(tip) = tip else { return };
        let (_, first) = *self.first.get_or_insert((at_us, tip));
        put(self.windows.lanes.entry(lane).or_default(), at_us, Some(number(tip.0.saturating_sub(first.0))));
    }

    pub(super) fn down(&mut self, at_us: u64, lane: usize) {
        self.read[lane] = None;
        let counters = self.counters.values_mut();
        for lines in counters.chain([&mut self.members, &mut self.windows]) {
            if let Some(points) = lines.lanes.get_mut(&lane) {
                put(points, at_us, None);
            }
        }
    }

    /// The store of the netting has this now.
    pub(super) fn stored(&mut self, at_us: u64, store: &LedgerState) {
        let (mut sum, mut reserved) = (0_i64, 0_i64);
        for Balance { minor, reserved: promised } in store.balances.values().flat_map(BTreeMap::values) {
            sum = sum.saturating_add(*minor);
            reserved = reserved.saturating_add(*promised);
        }
        put(self.money.whole.entry("reserved").or_default(), at_us, Some(signed(reserved)));
        put(self.money.whole.entry("sum of the ledger").or_default(), at_us, Some(signed(sum)));
        let unsettled = store.turns.len();
        put(self.sessions.whole.entry("sessions").or_default(), at_us, Some(number(unsettled)));
    }

    /// All charts that there is anything to see in. `messages` may be in any order.
    pub(super) fn charts(mut self, messages: &[Message], end_us: u64) -> Vec<Chart> {
        let mut charts = Vec::new();
        let mut add = |title: String, unit, steps, lines: Lines| {
            let whole = lines.whole.into_iter().map(|(name, points)| (name.to_owned(), None, points));
            let own =
                lines.lanes.into_iter().map(|(lane, points)| (self.names[lane].clone(), Some(lane), points));
            let series: Vec<Series> =
                whole.chain(own).map(|(name, lane, points)| Series { name, lane, points }).collect();
            if !series.is_empty() {
                charts.push(Chart { title, unit, steps, series });
            }
        };
        if let Some((from_us, _)) = self.first.filter(|_| self.issued > 0) {
            self.windows.whole.insert("time passed", passed(from_us, end_us, self.window_us));
        }
        add("Members in view".to_owned(), "nodes", true, self.members);
        for (name, lines) in self.counters.into_iter().take(COUNTERS_MAX) {
            add(format!("Counter {name}"), "", true, lines);
        }
        add("Tip and supply".to_owned(), "windows", true, self.windows);
        add("Money".to_owned(), "minor units", true, self.money);
        add("Sessions not settled".to_owned(), "", true, self.sessions);
        let (frames, bytes) = rates(messages, end_us);
        add("Frames".to_owned(), "a second", false, frames);
        add("Bytes".to_owned(), "a second", false, bytes);
        charts
    }
}

/// The windows that time itself makes, as steps like those of the rest, in few points.
fn passed(from_us: u64, end_us: u64, window_us: u64) -> Points {
    let windows = (end_us - from_us) / window_us;
    let step = windows.div_ceil(LINE_POINTS).max(1);
    (0..=windows / step).map(|at| (from_us + at * step * window_us, Some(number(at * step)))).collect()
}

/// Frames that each lane received, and those that were lost; and the bytes sent.
fn rates(messages: &[Message], end_us: u64) -> (Lines, Lines) {
    let (mut frames, mut bytes) = (Lines::default(), Lines::default());
    if messages.is_empty() || end_us == 0 {
        return (frames, bytes);
    }
    let width_us = SECOND_US.min(end_us / BINS_MIN).max(end_us.div_ceil(BINS_MAX)).max(1);
    let bins = usize::try_from(end_us / width_us + 1).unwrap_or(0);
    let bin = |at_us: u64| usize::try_from(at_us.min(end_us) / width_us).unwrap_or(0);
    let mut received: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
    let (mut lost, mut sent) = (vec![0_u64; bins], vec![0_u64; bins]);
    for message in messages {
        sent[bin(message.sent_us)] += message.bytes as u64;
        match message.fate {
            Fate::Lost => lost[bin(message.ended_us)] += 1,
            Fate::Delivered | Fate::Refused => {
                received.entry(message.to).or_insert_with(|| vec![0; bins])[bin(message.ended_us)] += 1;
            }
        }
    }
    let second = number(SECOND_US) / number(width_us);
    // The last stretch is cut short by the end of the run, and would look like a silence.
    let whole = usize::try_from(end_us / width_us).unwrap_or(0).max(1);
    let points = |counts: Vec<u64>| {
        let point =
            |(ix, count): (u64, u64)| (ix * width_us, Some((number(count) * second * 10.0).round() / 10.0));
        (0..).zip(counts).take(whole).map(point).collect::<Points>()
    };
    if lost.iter().any(|count| *count > 0) {
        frames.whole.insert("lost", points(lost));
    }
    frames.lanes = received.into_iter().map(|(lane, counts)| (lane, points(counts))).collect();
    bytes.whole.insert("sent", points(sent));
    (frames, bytes)
}

/// Adds a point if it says something new.
fn put(points: &mut Points, at_us: u64, value: Option<f64>) {
    match points.last_mut() {
        Some((_, last)) if *last == value => {}
        Some((at, last)) if *at == at_us => *last = value,
        Some(_) | None => points.push((at_us, value)),
    }
}

/// Exact up to 2^53, which is far beyond what can be told apart in a chart.
#[expect(clippy::cast_precision_loss, reason = "drawn, not computed with")]
fn number(count: impl TryInto<u64>) -> f64 {
    count.try_into().unwrap_or(u64::MAX) as f64
}

#[expect(clippy::cast_precision_loss, reason = "drawn, not computed with")]
fn signed(amount: i64) -> f64 {
    amount as f64
}
