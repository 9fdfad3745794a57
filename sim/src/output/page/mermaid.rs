//! A run as a Mermaid sequence diagram: for a short drill, in a pull request.
//!
//! The important events are listed in order of time: faults, who was promoted or stood down, changes of views, and on
//! which links frames were lost or refused. The time between two actions of the drill is a stretch. For each stretch,
//! a view is shown as it was at the end, and these frames are counted, with one arrow per direction.
//!
//! Invariants: the diagram says what it leaves out, and stays far below GitHub's limit of 50,000 characters.
//!
//! Absent: frames that arrived.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use crate::model::ordering::OrderByKey;
use crate::model::record::trace::{DOWN, Fate, Lane, Trace};

use crate::analysis::backend::RunSummary;
use crate::model::record::basis::{SKIPPED, WARNING};
use crate::model::record::legend::Legend;
use crate::model::text::say;

/// Most lanes that fit next to each other.
const LANES_MAX: usize = 12;
/// Notes and arrows that a reader still follows.
const ITEMS_MAX: usize = 60;
/// Skipped checks and warnings.
const CAVEATS_MAX: usize = 8;
/// Arrows of lost frames in one stretch.
const ARROWS_MAX: usize = 4;
/// Characters of a line of a note, and of the whole note.
const LINE_MAX: usize = 44;
const NOTE_MAX: usize = 240;

/// How much something matters, the most first: where not everything has room, the last goes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Failure,
    Fault,
    Role,
    View,
    End,
    Lost,
    Event,
}

/// One line of the diagram.
#[derive(Debug)]
struct Item {
    at_us: u64,
    rank: Rank,
    text: String,
    shape: Shape,
}

#[derive(Debug)]
enum Shape {
    /// Over these lanes, or over all where there are none.
    Note(Vec<usize>),
    /// From one to another, where it never arrives.
    Arrow(usize, usize),
}

/// The diagram, as text that Mermaid reads.
pub(super) fn text(trace: &Trace, legend: &Legend, run: &RunSummary) -> String {
    let stretches = stretches(trace);
    let mut items = faults(trace);
    items.extend(events(trace, legend, &stretches));
    for subject in subjects(trace, legend) {
        items.extend(beliefs(trace, legend, subject, &stretches));
    }
    let (arrows, lost) = losses(trace, &stretches);
    items.extend(arrows);
    items.extend(failures(run));
    let shown = lanes(trace);
    let hidden = |item: &Item| match &item.shape {
        Shape::Note(lanes) => !lanes.is_empty() && !lanes.iter().any(|lane| shown.contains(lane)),
        Shape::Arrow(from, to) => !shown.contains(from) || !shown.contains(to),
    };
    let all = items.len();
    items.retain(|item| !hidden(item));
    items.order_by_key(|item| (item.rank, item.at_us));
    items.truncate(ITEMS_MAX);
    let dropped = all - items.len();
    items.order_by_key(|item| (item.at_us, item.rank));

    let mut out = "sequenceDiagram\n".to_owned();
    for lane in &shown {
        let _ = writeln!(out, "    participant n{lane} as {}", escaped(&trace.lanes[*lane].name));
    }
    note(&mut out, &shown, &[], &format!("{}, seed {}", run.name, run.seed));
    for Item { at_us, text, shape, .. } in &items {
        // Nobody reads microseconds in a picture.
        let text = format!("{}: {text}", say::time(Duration::from_millis(at_us / 1_000)));
        match shape {
            Shape::Note(lanes) => note(&mut out, &shown, lanes, &text),
            Shape::Arrow(from, to) => {
                let _ = writeln!(out, "    n{from}-xn{to}: {}", wrapped(&text));
            }
        }
    }

    // The names of the checks that ran would not fit.
    for (label, text) in
        run.basis.iter().filter(|(label, _)| [SKIPPED, WARNING].contains(label)).take(CAVEATS_MAX)
    {
        note(&mut out, &shown, &[], &format!("{label}: {text}"));
    }
    note(&mut out, &shown, &[], run.conclusion.label());
    note(&mut out, &shown, &[], &left_out(trace, (shown.len(), dropped, lost)));
    out
}

/// What the diagram does not show.
fn left_out(trace: &Trace, (lanes, items, lost): (usize, usize, usize)) -> String {
    let arrived = trace.messages.iter().filter(|message| message.fate == Fate::Delivered).count();
    let counts = [
        (arrived, "frames that arrived"),
        (lost, "other frames"),
        (items, "notes and arrows"),
        (trace.lanes.len() - lanes, "nodes"),
    ];
    let parts = counts.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}"));
    let parts: Vec<String> = parts.chain(["what nodes saw on the way".to_owned()]).collect();
    format!("left out: {}", parts.join(", "))
}

/// The lanes that are shown, in their order: where there are too many, those that something was done to.
fn lanes(trace: &Trace) -> Vec<usize> {
    let mut all: Vec<usize> = (0..trace.lanes.len()).collect();
    let touched = |lane: &usize| trace.spans.iter().any(|span| span.lanes.contains(lane));
    all.order_by_key(|lane| !touched(lane));
    all.truncate(LANES_MAX);
    all.sort_unstable();
    all
}

/// The times between two acts of the drill.
fn stretches(trace: &Trace) -> Vec<(u64, u64)> {
    let edges = trace.spans.iter().flat_map(|span| [span.from_us, span.until_us]);
    let mut edges: Vec<u64> = edges.chain([0, trace.end_us + 1]).collect();
    edges.sort_unstable();
    edges.dedup();
    edges.windows(2).map(|edge| (edge[0], edge[1])).collect()
}

fn faults(trace: &Trace) -> Vec<Item> {
    let mut items = Vec::new();
    for span in &trace.spans {
        let item = |at_us, rank, text| Item { at_us, rank, text, shape: Shape::Note(span.lanes.clone()) };
        items.push(item(span.from_us, Rank::Fault, format!("▲ {}", span.text)));
        // A restart tells by itself what it ends.
        let is_told = trace.spans.iter().any(|next| next.from_us == span.until_us);
        if !span.momentary && span.until_us < trace.end_us && !is_told {
            items.push(item(span.until_us, Rank::End, format!("end of {}", without_length(&span.text))));
        }
    }
    items
}

/// A fault without its planned duration, since the timeline shows its end.
fn without_length(text: &str) -> &str {
    let is_length = |tail: &str| tail.starts_with(|first: char| first.is_ascii_digit());
    text.rsplit_once(" for ").filter(|(_, tail)| is_length(tail)).map_or(text, |(fault, _)| fault)
}

/// What happened to nodes, those together that did the same in one stretch.
fn events(trace: &Trace, legend: &Legend, stretches: &[(u64, u64)]) -> Vec<Item> {
    let mut told: BTreeMap<(u64, &str), Item> = BTreeMap::new();
    for mark in &trace.marks {
        let rank = if legend.turns.contains(&mark.kind) {
            Rank::Role
        } else if legend.told.contains(&mark.kind) {
            Rank::Event
        } else {
            continue;
        };
        let stretch = stretches.partition_point(|(from_us, _)| *from_us <= mark.at_us) as u64;
        let item = told.entry((stretch, &mark.text)).or_insert_with(|| Item {
            at_us: mark.at_us,
            rank,
            text: mark.text.clone(),
            shape: Shape::Note(Vec::new()),
        });
        if let Shape::Note(lanes) = &mut item.shape {
            lanes.push(mark.lane);
        }
    }
    told.into_values().collect()
}

/// The beliefs that are told: whom nodes see, or all where that is none of them.
fn subjects(trace: &Trace, legend: &Legend) -> BTreeSet<&'static str> {
    let all = trace.lanes.iter().flat_map(|lane| lane.beliefs.keys().copied());
    all.filter(|subject| legend.view.is_empty() || *subject == legend.view).collect()
}

/// What each node came to believe in each stretch, where that is news; nodes that believe the same together.
fn beliefs(trace: &Trace, legend: &Legend, subject: &str, stretches: &[(u64, u64)]) -> Vec<Item> {
    let mut items = Vec::new();
    let mut before: Vec<Option<String>> = vec![None; trace.lanes.len()];
    // A view names members, with a mark behind suspects, who are still in it.
    let is_view = subject == legend.view;
    let said = |text: &str| if is_view { text.replace('?', "").replace(' ', ", ") } else { text.to_owned() };
    for stretch in stretches {
        let mut beliefs: BTreeMap<String, (u64, Vec<usize>)> = BTreeMap::new();
        for (ix, lane) in trace.lanes.iter().enumerate() {
            let Some((since_us, belief)) = belief(lane, subject, *stretch, said) else {
                before[ix] = None;
                continue;
            };
            if before[ix].replace(belief.clone()).as_ref() != Some(&belief) {
                let (last_us, lanes) = beliefs.entry(belief).or_default();
                *last_us = since_us.max(*last_us);
                lanes.push(ix);
            }
        }
        items.extend(beliefs.into_iter().map(|(belief, (at_us, lanes))| Item {
            at_us,
            rank: Rank::View,
            text: format!("{subject}: {belief}"),
            shape: Shape::Note(lanes),
        }));
    }
    items
}

/// What a lane believes at the end of a stretch, and since when; `None` for a node that does not run.
fn belief(
    lane: &Lane,
    subject: &str,
    (from_us, until_us): (u64, u64),
    said: impl Fn(&str) -> String,
) -> Option<(u64, String)> {
    let band = lane.bands.iter().rfind(|band| band.from_us < until_us)?;
    if band.state == DOWN {
        return None;
    }
    let changes = lane.beliefs.get(subject)?;
    let mut reached: Option<(u64, String)> = None;
    for (at_us, belief) in changes.iter().take_while(|(at_us, _)| *at_us < until_us) {
        let belief = said(belief);
        if reached.as_ref().is_none_or(|(_, last)| *last != belief) {
            reached = Some((*at_us, belief));
        }
    }
    reached.map(|(at_us, belief)| (at_us.max(from_us), belief))
}

/// An arrow for each direction in which most frames came to nothing, and how many such frames have none.
fn losses(trace: &Trace, stretches: &[(u64, u64)]) -> (Vec<Item>, usize) {
    let (mut arrows, mut rest) = (Vec::new(), 0);
    let mut vain = trace.messages.iter().filter(|message| message.fate != Fate::Delivered).peekable();
    for (_, until_us) in stretches {
        let mut directions: BTreeMap<(usize, usize, Fate), (u64, usize)> = BTreeMap::new();
        while let Some(message) = vain.next_if(|message| message.sent_us < *until_us) {
            let direction = (message.from, message.to, message.fate);
            directions.entry(direction).or_insert((message.sent_us, 0)).1 += 1;
        }
        let mut directions: Vec<_> = directions.into_iter().collect();
        directions.order_by_key(|(_, (_, count))| std::cmp::Reverse(*count));
        let few = directions.split_off(directions.len().min(ARROWS_MAX));
        rest += few.iter().map(|(_, (_, count))| count).sum::<usize>();
        arrows.extend(directions.into_iter().map(|((from, to, fate), (at_us, count))| {
            let fate = if fate == Fate::Lost { "lost" } else { "refused" };
            let text =
                if count == 1 { format!("a frame is {fate}") } else { format!("{count} frames are {fate}") };
            Item { at_us, rank: Rank::Lost, text, shape: Shape::Arrow(from, to) }
        }));
    }
    (arrows, rest)
}

fn failures(run: &RunSummary) -> Vec<Item> {
    let item = |at_us, text| Item { at_us, rank: Rank::Failure, text, shape: Shape::Note(Vec::new()) };
    let missed = run.expectations.iter().filter(|expectation| !expectation.has_held());
    let missed = missed.map(|missed| item(missed.at_us, format!("✗ {}", missed.text)));
    let broken = run.violation.iter().map(|broken| {
        item(broken.at_us, format!("✗ {}: {}, but {}", broken.oracle, broken.fact, broken.contradiction))
    });
    missed.chain(broken).collect()
}

/// A note over lanes, or over all where none are named. Lanes that are not neighbours get one each.
fn note(out: &mut String, shown: &[usize], lanes: &[usize], text: &str) {
    let wanted = |lane: &usize| lanes.is_empty() || lanes.contains(lane);
    let text = wrapped(text);
    for run in shown.chunk_by(|one, next| wanted(one) == wanted(next)).filter(|run| wanted(&run[0])) {
        let _ = match run {
            [only] => writeln!(out, "    Note over n{only}: {text}"),
            [first, .., last] => writeln!(out, "    Note over n{first},n{last}: {text}"),
            [] => Ok(()),
        };
    }
}

/// In lines that are short enough, the end left out where it is too much.
fn wrapped(text: &str) -> String {
    let short: String = text.chars().take(NOTE_MAX).collect();
    let mut lines: Vec<String> = Vec::new();
    for word in short.split(' ') {
        let fits = |line: &&mut String| line.chars().count() + 1 + word.chars().count() <= LINE_MAX;
        match lines.last_mut().filter(fits) {
            Some(line) => line.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    let lines: Vec<String> = lines.iter().map(|line| escaped(line)).collect();
    lines.join("<br/>") + if short.len() < text.len() { " …" } else { "" }
}

/// Mermaid ends a text at `;` and `#`, and takes the rest for HTML.
fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '#' | ';' | '<' | '>' | '&' | '%' => {
                let _ = write!(safe, "#{};", u32::from(letter));
            }
            _ => safe.push(letter),
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::outcome::Verdict;
    use crate::model::record::trace::Span;
    use crate::output::page::summary::Summary;

    const RUN: Summary<'_> = Summary {
        why: None,
        name: "storm",
        path: "",
        about: "",
        seed: 1,
        engine: "event",
        wire: None,
        verdict: Verdict::Pass,
        digest: "",
        events: 0,
        delivered: 0,
        lost: 0,
        bytes: 0,
        convergence: None,
        convergence_bound: 0,
        unfired: &[],
        ineffective: &[],
        sabotage: None,
        reproduce: "",
        expectations: &[],
        violation: None,
    };

    #[test]
    fn a_drill_of_hundreds_of_faults_stays_small_and_says_so() {
        let lane = |number: usize| Lane {
            name: format!("n{number}"),
            id: format!("n{number}"),
            kind: "node",
            bands: Vec::new(),
            beliefs: BTreeMap::new(),
            clock: Vec::new(),
        };
        let fault = |number: usize| Span {
            from_us: number as u64 * 1_000,
            until_us: number as u64 * 1_000,
            text: "pause ".to_owned() + &"a-long-name ".repeat(500),
            verb: "pause".to_owned(),
            lanes: vec![50],
            momentary: true,
        };
        let trace = Trace {
            end_us: 1_000_000,
            lanes: (0..64).map(lane).collect(),
            spans: (0..900).map(fault).collect(),
            ..Trace::default()
        };
        let text = text(&trace, &Legend::default(), &(&RUN).into());
        assert!(text.len() < 50_000, "{}", text.len());
        assert!(text.contains("participant n50 as n50") && !text.contains("participant n49 "), "{text}");
        assert!(text.contains("left out: 840 notes and arrows, 52 nodes"), "{text}");
    }

    #[test]
    fn nothing_in_a_text_can_end_it() {
        assert_eq!(escaped("a; b #1 <i> 5%"), "a#59; b #35;1 #60;i#62; 5#37;");
        assert_eq!(wrapped(&"word ".repeat(12)).matches("<br/>").count(), 1);
    }
}
