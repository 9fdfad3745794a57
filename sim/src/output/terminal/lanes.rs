//! A run as lanes from top to bottom: a column for each node, faults drawn across the nodes that they affect, and the
//! timeline beside them.
//!
//! The line of a lane shows the node's state: `│` up, `┃` issuer, `╏` promoted,
//! `┆` paused, blank while it is down. Events appear on it as signs, similar to those on the page that `firedrill
//! report` draws. The words are the timeline's.
//!
//! If the terminal is too narrow for lanes, only the timeline and counts of node states remain.

use std::time::Duration;

use anstyle::Style;

use super::line::Line;
use super::style::{BAD, FAINT, FAULT, GOOD, STRONG, paint};
use super::timeline::{Row, columns, dress};
use super::wrap::{padded, width, wrap};
use crate::model::ordering::OrderByKey;
use crate::model::outcome::EntryKind;
use crate::model::record::legend::{Leads, Legend};
use crate::model::record::trace::{Band, DOWN, Lane, Span, Trace};
use crate::model::text::say::{count, moment, span};

/// Least width for the words beside the lanes.
const TEXT_MIN: usize = 40;
/// Width of a lane: the most that looks good, and the least that can be distinguished from the next lane.
const LANE_MAX: usize = 13;
const LANE_MIN: usize = 2;
/// Least width of a lane that shows its state as a word; narrower lanes show only the line.
const WORDS_FIT: usize = 7;
/// Width of the progress bar.
const BAR_CELLS: u64 = 24;

/// Draws the lanes of one run.
#[derive(Debug)]
pub struct Lanes<'a> {
    trace: &'a Trace,
    legend: &'a Legend,
    cells: usize,
    time: usize,
    node: usize,
    /// Width of each lane; none if the lanes do not fit.
    lane: usize,
    /// The millisecond that was last written as a time.
    told_ms: Option<u64>,
}

impl<'a> Lanes<'a> {
    /// For a run, its timeline, and a terminal of this width.
    pub fn new(trace: &'a Trace, legend: &'a Legend, timeline: &[impl Line], cells: usize) -> Self {
        let (time, node) = columns(timeline);
        let room = cells.saturating_sub(2 + time + 2 + 2 + node + 2 + TEXT_MIN);
        let lane = (room / trace.lanes.len().max(1)).min(LANE_MAX);
        let lane = if lane < LANE_MIN { 0 } else { lane };
        Self { trace, legend, cells, time: time.max(5), node, lane, told_ms: None }
    }

    /// The names of the lanes.
    pub fn names(&self) -> String {
        self.row("", |lane| (lane.name.clone(), STRONG))
    }

    /// A line of the timeline on the lanes, or several if its words need them.
    pub fn line<L: Line>(&mut self, row: &Row<'_, L>, at_us: u64) -> String {
        let entry = match row {
            Row::Line(entry) => entry,
            Row::Folded { lines, what } => {
                self.told_ms = None;
                let text = format!("⋮ {} more {what}", count(u64::try_from(*lines).unwrap_or(u64::MAX)));
                return format!("{}{}\n", self.beside("", at_us, None), paint(FAINT, text));
            }
        };
        let is_told = self.told_ms.replace(at_us / 1_000) == Some(at_us / 1_000);
        let time = if is_told { String::new() } else { moment(at_us) };
        let (mark, style) = dress(entry.category());
        let node = padded(entry.node().unwrap_or(""), self.node);
        let beside = 2 + self.time + 2 + self.lane * self.trace.lanes.len() + 2 + self.node + 2;
        let mut lines = String::new();
        for (number, text) in wrap(entry.text(), self.cells.saturating_sub(beside).max(24)).iter().enumerate()
        {
            let (time, mark, node) = if number == 0 { (&*time, mark, &*node) } else { ("", " ", "") };
            let lanes = self.beside(time, at_us, (number == 0).then_some(*entry as &dyn Line));
            let node = padded(node, self.node);
            lines.push_str(&format!("{lanes}{} {node}  {}\n", paint(style, mark), paint(style, text)));
        }
        lines
    }

    /// The current time of the run, the active faults, and the state of every node.
    pub fn status(&self, at_us: u64) -> String {
        let end_us = self.trace.end_us.max(1);
        let filled = (at_us.min(end_us) * BAR_CELLS).div_ceil(end_us);
        let bar = |cells: u64, cell: &str| (0..cells).map(|_| cell).collect::<String>();
        let time = format!("{} of {}", moment(at_us), span(Duration::from_micros(end_us)));
        let standing = self.trace.spans.iter().filter(|fault| stands(fault, at_us));
        let standing: Vec<&str> = standing.map(|fault| fault.text.as_str()).collect();
        let standing = standing.join(", ");
        // After two gaps: the bar, the time and another gap, preceded by a mark.
        let room = self.cells.saturating_sub(2 + 24 + 2 + width(&time) + 2 + 2);
        let faults = match width(&standing) {
            0 => String::new(),
            cells if cells <= room => format!("▲ {standing}"),
            _ if room < 8 => String::new(),
            _ => format!("▲ {}…", cut(&standing, room - 1)),
        };
        let mut text = format!(
            "\n  {}{}  {time}  {}",
            paint(GOOD, bar(filled, "━")),
            paint(FAINT, bar(BAR_CELLS - filled, "─")),
            paint(FAULT, faults)
        );
        for row in self.states(at_us) {
            text.push('\n');
            text.push_str(&row);
        }
        text
    }

    /// The state of every node, and what it believes.
    fn states(&self, at_us: u64) -> Vec<String> {
        if self.lane == 0 {
            let leads = self.legend.leads.map(|leads| [leads.state, leads.elected]);
            let states = ["up"].into_iter().chain(leads.into_iter().flatten()).chain(["paused", DOWN]);
            let all = states.map(|state| {
                let is = |lane: &&Lane| band(lane, at_us).is_some_and(|band| band.state == state);
                (self.trace.lanes.iter().filter(is).count(), state)
            });
            let some = all.filter(|(nodes, _)| *nodes > 0);
            let some: Vec<String> = some.map(|(nodes, state)| format!("{nodes} {state}")).collect();
            return vec![format!("  {}", some.join(", "))];
        }
        let long = self.lane >= WORDS_FIT;
        let runs = |lane: &Lane| band(lane, at_us).is_some_and(|band| band.state != DOWN);
        let believed = |lane: &Lane, subject| {
            lane.believed(subject, at_us).1.filter(|_| runs(lane)).unwrap_or_default().to_owned()
        };
        let state = |lane: &Lane| match band(lane, at_us) {
            None => (String::new(), FAINT),
            Some(band) if long => (band.state.to_owned(), self.look(band.state).1),
            Some(band) => (self.look(band.state).0.to_owned(), self.look(band.state).1),
        };
        let mut rows = vec![self.names(), self.row("is", state)];
        let mut subjects = self.legend.subjects(self.trace);
        subjects.order_by_key(|subject| *subject != self.legend.view);
        for subject in subjects {
            // Of whom a node sees, there is room for the number.
            let is_view = subject == self.legend.view;
            rows.push(self.row(if is_view { "sees" } else { subject }, |lane| {
                let belief = believed(lane, subject);
                let belief = match belief.split_whitespace().count() {
                    0 => String::new(),
                    members if is_view => members.to_string(),
                    _ if self.lane > width(&belief) => belief,
                    _ => belief.replace(", epoch ", " "),
                };
                (belief, Style::new())
            }));
        }
        rows
    }

    /// One word for each lane, below a label.
    fn row(&self, label: &str, word: impl Fn(&Lane) -> (String, Style)) -> String {
        let mut row =
            format!("  {}  ", paint(FAINT, format!("{:>width$}", cut(label, self.time), width = self.time)));
        let mut gap = 0;
        for lane in self.trace.lanes.iter().filter(|_| self.lane > 0) {
            let (word, style) = word(lane);
            let word = cut(&word, self.lane - 1);
            if !word.is_empty() {
                row.push_str(&format!("{}{}", " ".repeat(gap), paint(style, &word)));
                gap = 0;
            }
            gap += self.lane - width(&word);
        }
        row
    }

    /// Time and lanes at a moment, with what crosses them.
    fn beside(&self, time: &str, at_us: u64, entry: Option<&dyn Line>) -> String {
        let mut text = format!("  {}  ", paint(FAINT, format!("{time:>width$}", width = self.time)));
        if self.lane == 0 {
            return text;
        }
        let touched = entry.map(|entry| self.touched(entry)).unwrap_or_default();
        // When a network splits or heals, no line is drawn through all lanes.
        let joins = entry.is_some_and(|entry| {
            let verb = entry.text().trim_start_matches("end of ").split(' ').next();
            !matches!(verb, Some("partition" | "heal"))
        });
        let last = touched.last().copied().filter(|_| joins).unwrap_or(0);
        for (ix, lane) in self.trace.lanes.iter().enumerate() {
            let within = touched.first().is_some_and(|first| *first <= ix) && ix < last;
            let (line, style) = self.sign(ix, lane, at_us, entry, touched.contains(&ix));
            let line = if within && !touched.contains(&ix) { "┼" } else { line };
            let fill = if within { "─" } else { " " }.repeat(self.lane - 1);
            text.push_str(&format!("{}{}", paint(style, line), paint(FAULT, fill)));
        }
        text
    }

    /// What is drawn on a lane.
    fn sign(
        &self,
        ix: usize,
        lane: &Lane,
        at_us: u64,
        entry: Option<&dyn Line>,
        touched: bool,
    ) -> (&'static str, Style) {
        if touched {
            return ("▲", FAULT);
        }
        if let Some(entry) = entry.filter(|entry| entry.node() == Some(&lane.name)) {
            return self.kind(ix, entry).map_or((dress(entry.category()).0, STRONG), |kind| self.mark(kind));
        }
        let hit = self.trace.spans.iter().any(|fault| fault.lanes.contains(&ix) && stands(fault, at_us));
        match band(lane, at_us).map(|band| self.look(band.state)) {
            None => (" ", FAINT),
            Some((line, _)) if hit => (line, FAULT),
            Some((line, style)) => (line, style),
        }
    }

    /// The line character for a lane's state.
    fn look(&self, state: &str) -> (&'static str, Style) {
        let leads = |pick: fn(&Leads) -> &'static str| self.legend.leads.as_ref().map(pick) == Some(state);
        match state {
            "up" => ("│", FAINT),
            "paused" => ("┆", FAULT),
            _ if leads(|leads| leads.state) => ("┃", GOOD),
            _ if leads(|leads| leads.elected) => ("╏", GOOD),
            _ => (" ", BAD),
        }
    }

    /// The sign for an event on a lane, like that on a page.
    fn mark(&self, kind: &str) -> (&'static str, Style) {
        let sign = self.legend.signs.iter().find(|(name, _)| *name == kind);
        match sign.map_or(kind, |(_, sign)| sign.shape) {
            "ring" | "boot" => ("○", GOOD),
            "down" => ("×", BAD),
            "plus" => ("+", GOOD),
            "question" => ("?", FAULT),
            "minus" => ("−", FAULT),
            "turn" => ("↻", STRONG),
            "up" => ("↑", GOOD),
            "fall" => ("↓", FAULT),
            "dots" => ("…", FAULT),
            "diamond" => ("◆", STRONG),
            "open" => ("□", STRONG),
            "square" => ("■", GOOD),
            "alert" => ("!", BAD),
            _ => ("•", STRONG),
        }
    }

    /// The lanes that a fault's line concerns: those on which it begins or ends.
    fn touched(&self, entry: &dyn Line) -> Vec<usize> {
        if entry.category() != EntryKind::Fault {
            return Vec::new();
        }
        let spans = || self.trace.spans.iter();
        let begun = spans().find(|fault| fault.from_us == entry.at_us() && fault.text == entry.text());
        let mut lanes = match begun {
            Some(fault) => fault.lanes.clone(),
            None => spans()
                .filter(|fault| !fault.momentary && fault.until_us == entry.at_us())
                .flat_map(|fault| fault.lanes.clone())
                .collect(),
        };
        lanes.sort_unstable();
        lanes.dedup();
        lanes
    }

    /// The kind of event in a node's line.
    fn kind(&self, lane: usize, entry: &dyn Line) -> Option<&'static str> {
        let from = self.trace.marks.partition_point(|mark| mark.at_us < entry.at_us());
        let now = self.trace.marks[from..].iter().take_while(|mark| mark.at_us == entry.at_us());
        let here = || now.clone().filter(|mark| mark.lane == lane);
        // A line that combines several events shares only the first word with each of them.
        let first = |text: &str| text.split(' ').next().map(str::to_owned);
        let same = here().find(|mark| mark.text == entry.text());
        same.or_else(|| here().find(|mark| first(&mark.text) == first(entry.text()))).map(|mark| mark.kind)
    }
}

/// The state of a lane at a moment; `None` before its node started.
fn band(lane: &Lane, at_us: u64) -> Option<&Band> {
    lane.bands.iter().rfind(|band| band.from_us <= at_us)
}

const fn stands(fault: &Span, at_us: u64) -> bool {
    !fault.momentary && fault.from_us <= at_us && at_us < fault.until_us
}

/// The beginning of a word, cut to the width.
fn cut(word: &str, cells: usize) -> String {
    let mut short = String::new();
    for letter in word.chars() {
        short.push(letter);
        if width(&short) > cells {
            short.pop();
            break;
        }
    }
    short
}
