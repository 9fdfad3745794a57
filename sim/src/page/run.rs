//! The page of a run of any system: its steps, events, frames and beliefs.

use super::drawing::Drawing;
use super::legend::Legend;
use super::programs::Programs;
use super::render::page_with;
use super::summary::{Explanation, Summary};
use super::trace::{Band, DOWN, Fate, Lane, Mark, Message, Span, Trace};
use crate::drill::{Firing, Outcome, words};
use crate::outcome::{Entry, EntryKind};
use crate::scenario::DrillSpec;

/// Firings that are drawn: a step may fire after every answer.
const SPANS_MAX: usize = 1_000;

/// How any system is shown.
pub(crate) fn legend() -> Legend {
    Legend { told: &["event"], ..Legend::default() }
}

/// The page of a run that was played with [`Options::story`](crate::drill::Options) and `trace`. `reproduce` is the command that
/// shows it again.
pub fn of_drill(scenario: &DrillSpec, outcome: &Outcome, reproduce: &str) -> String {
    of_system(scenario, outcome, reproduce, None, None)
}

/// The same with the chance of failure over time, or with what is known of programs.
pub(crate) fn of_system(
    scenario: &DrillSpec,
    outcome: &Outcome,
    reproduce: &str,
    why: Option<&Explanation>,
    programs: Option<&Programs<'_>>,
) -> String {
    // What programs print has a pane of its own.
    let trace = trace_with(scenario, outcome, |entry| programs.is_none() || !entry.is_printed());
    summarised(scenario, outcome, reproduce, |summary| {
        page_with(trace, &legend(), &Summary { why, ..*summary }, programs)
    })
}

/// Such a run for another tool.
pub fn export(drawing: Drawing, scenario: &DrillSpec, outcome: &Outcome) -> String {
    summarised(scenario, outcome, "", |summary| drawing.text(&trace(scenario, outcome), &legend(), summary))
}

fn summarised(
    scenario: &DrillSpec,
    outcome: &Outcome,
    reproduce: &str,
    show: impl FnOnce(&Summary<'_>) -> String,
) -> String {
    let said = |steps: &[usize]| -> Vec<String> {
        steps.iter().map(|ix| words::step(scenario, &scenario.steps[*ix])).collect()
    };
    let (unfired, ineffective) = (said(&outcome.unfired), said(&outcome.idle));
    let summary = Summary {
        name: &scenario.name,
        path: scenario.files.first().map_or("", |file| &file.path),
        about: &scenario.about,
        seed: outcome.seed,
        engine: "event",
        wire: None,
        verdict: outcome.verdict(),
        digest: &format!("{:016x}", outcome.digest),
        events: outcome.stats.events,
        delivered: outcome.stats.frames_delivered,
        lost: outcome.stats.frames_lost,
        bytes: outcome.stats.bytes_sent,
        convergence: outcome.recovered_us,
        convergence_bound: outcome.recovers_within_us,
        unfired: &unfired,
        ineffective: &ineffective,
        sabotage: None,
        reproduce,
        why: None,
        expectations: &outcome.expectations,
        violation: outcome.violation.as_ref(),
    };
    show(&summary)
}

/// What can be drawn of a run that was played with `trace`.
pub(crate) fn trace(scenario: &DrillSpec, outcome: &Outcome) -> Trace {
    trace_with(scenario, outcome, |_| true)
}

fn trace_with(scenario: &DrillSpec, outcome: &Outcome, is_marked: impl Fn(&Entry) -> bool) -> Trace {
    let end_us = outcome.end.as_micros();
    let place = |name: &str| scenario.hosts.iter().position(|host| host.name == name);
    let marks = outcome.story.iter().filter(|entry| is_marked(entry)).filter_map(|entry| {
        let lane = place(entry.node.as_deref()?)?;
        let kind = match entry.text.as_str() {
            crate::drill::BOOTS => "boot",
            crate::drill::IS_DOWN | crate::drill::HAS_LEFT => DOWN,
            _ => "event",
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
        beliefs: outcome.beliefs[ix].clone(),
        clock: Vec::new(),
    });
    let mut messages: Vec<Message> = outcome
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
    messages.sort_by_key(|message| message.sent_us);
    Trace {
        end_us,
        settling_us: outcome.drill_end.map(firedrill_world::Instant::as_micros),
        lanes: lanes.collect(),
        messages,
        spans: spans(scenario, outcome),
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
fn spans(scenario: &DrillSpec, outcome: &Outcome) -> Vec<Span> {
    let limit_us = outcome.drill_end.map_or(outcome.end, |end| end).as_micros();
    let mut told = outcome
        .story
        .iter()
        .filter(|entry| entry.kind == EntryKind::Fault && !entry.text.starts_with("end of "));
    let span = |Firing { step, at, .. }: &Firing| {
        let (step, from_us) = (&scenario.steps[step.0], at.as_micros());
        let until_us = match step.lasts {
            Some(lasts) => from_us + firedrill_world::micros(lasts),
            None if step.action.verb.lasts() => limit_us,
            None => from_us,
        };
        let (mut text, mut lanes) = (
            words::action(scenario, &step.action),
            Vec::from_iter(step.action.args.named().map(|host| host.0)),
        );
        let told = told.next().filter(|entry| entry.at_us == from_us);
        // Only the story knows whom `primary` or `there` has meant.
        if let Some(entry) =
            told.filter(|_| step.action.args.targets().any(|target| target.symbol().is_some()))
        {
            let before_command = entry.text.split(": ").next().unwrap_or_default();
            let is_named = |lane: &usize| {
                before_command.split([' ', ',', '[', ']']).any(|word| word == scenario.hosts[*lane].name)
            };
            (text, lanes) = (entry.text.clone(), (0..scenario.hosts.len()).filter(is_named).collect());
        }
        Span {
            from_us,
            until_us: until_us.min(limit_us),
            text,
            verb: step.action.verb.name.to_owned(),
            lanes,
            momentary: !step.action.verb.lasts() && step.lasts.is_none(),
        }
    };
    outcome.firings.iter().take(SPANS_MAX).map(span).collect()
}
