//! The page of a run of any system: its steps, events, frames and beliefs.

use firedrill_world::HostIx;

use super::programs::Programs;
use super::render::page_with;
use super::summary::Explanation;
use crate::analysis::backend::RunSummary;
use crate::model::ordering::OrderByKey;
use crate::model::record::legend::Legend;
use crate::model::record::trace::{Band, DOWN, Fate, Lane, Mark, Message, Span, Trace};
use crate::model::record::{Event, EventKind, Record};
use crate::model::scenario::{DrillSpec, describe};

/// Firings that are drawn: a step may fire after every answer.
const SPANS_MAX: usize = 1_000;

/// How any system is shown.
pub(crate) fn legend() -> Legend {
    Legend { told: &["event"], ..Legend::default() }
}

/// The page of a run, perhaps with the chance of failure over time, or with what is known of programs.
pub(crate) fn of_system(
    scenario: &DrillSpec,
    record: &Record,
    summary: &RunSummary,
    why: Option<&Explanation>,
    programs: Option<&Programs<'_>>,
) -> String {
    // What programs print has a pane of its own.
    let trace = trace_with(scenario, record, |entry| programs.is_none() || entry.kind != EventKind::Output);
    page_with(trace, &legend(), summary, why, programs)
}

/// What can be drawn of a run that was played with `trace`.
pub(crate) fn trace(scenario: &DrillSpec, record: &Record) -> Trace {
    trace_with(scenario, record, |_| true)
}

fn trace_with(scenario: &DrillSpec, record: &Record, is_marked: impl Fn(&Event) -> bool) -> Trace {
    let end_us = record.end.as_micros();
    let place = |name: &str| scenario.hosts.iter().position(|host| host.name == name);
    let marks = record.story.iter().filter(|entry| is_marked(entry)).filter_map(|entry| {
        let lane = place(entry.node.as_deref()?)?;
        let kind = if entry.kind == EventKind::Boot {
            "boot"
        } else if entry.kind.ends_boot() {
            DOWN
        } else {
            "event"
        };
        Some(Mark {
            at_us: entry.at_us,
            lane,
            by: None,
            kind,
            matters: kind != "event",
            text: entry.text.clone(),
        })
    });
    let marks: Vec<Mark> = marks.collect();
    let lanes = scenario.hosts.iter().enumerate().map(|(ix, host)| Lane {
        name: host.name.clone(),
        id: host.name.clone(),
        kind: "node",
        bands: bands(&marks, ix, end_us),
        beliefs: record.beliefs[ix].clone(),
        clock: Vec::new(),
    });
    let mut messages: Vec<Message> = record
        .passages
        .iter()
        .map(|passage| Message {
            from: passage.from.0,
            to: passage.to.0,
            sent_us: passage.sent.as_micros(),
            ended_us: passage.ended.as_micros(),
            bytes: passage.bytes,
            kind: passage.kind,
            fate: if passage.lost { Fate::Lost } else { Fate::Delivered },
            held: passage.held,
            copy: passage.copy,
        })
        .collect();
    messages.order_by_key(|message| message.sent_us);
    Trace {
        end_us,
        settling_us: record.drill_end.map(firedrill_world::Instant::as_micros),
        lanes: lanes.collect(),
        messages,
        spans: spans(scenario, record),
        marks,
        sessions: Vec::new(),
        charts: Vec::new(),
        requests: Vec::new(),
    }
}

/// When a host ran.
fn bands(marks: &[Mark], lane: usize, end_us: u64) -> Vec<Band> {
    let mut bands: Vec<Band> = Vec::new();
    for mark in marks.iter().filter(|mark| mark.lane == lane) {
        let state = match mark.kind {
            "boot" => "up",
            DOWN => DOWN,
            _ => continue,
        };
        bands.iter_mut().last().into_iter().for_each(|band| band.until_us = mark.at_us);
        bands.push(Band { from_us: mark.at_us, until_us: end_us, state, epoch: None });
    }
    bands
}

/// Every step that fired, for as long as it stood.
fn spans(scenario: &DrillSpec, record: &Record) -> Vec<Span> {
    let limit_us = record.drill_end.unwrap_or(record.end).as_micros();
    let span = |event: &Event| {
        let EventKind::FaultStart(step, hosts) = &event.kind else { return None };
        let step = scenario.steps.get(step.0)?;
        let from_us = event.at_us;
        let until_us = match step.lasts {
            Some(lasts) => from_us + firedrill_world::micros(lasts),
            None if step.action.verb.lasts() => limit_us,
            None => from_us,
        };

        // The event says whom `primary` or `there` has meant.
        let has_symbol = step.action.args.targets().any(|target| target.symbol().is_some());
        let text = if has_symbol { event.text.clone() } else { describe::action(scenario, &step.action) };
        let lanes = if has_symbol {
            (0..scenario.hosts.len()).filter(|lane| hosts.contains(&HostIx(*lane))).collect()
        } else {
            step.action.args.named().map(|host| host.0).collect()
        };

        Some(Span {
            from_us,
            until_us: until_us.min(limit_us),
            text,
            verb: step.action.verb.name.to_owned(),
            lanes,
            momentary: !step.action.verb.lasts() && step.lasts.is_none(),
        })
    };
    record.story.iter().filter_map(span).take(SPANS_MAX).collect()
}
