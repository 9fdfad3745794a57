//! A system's run as the [`Outcome`] that the command shows.

use firedrill_world::HostIx;

use crate::artifact::Mark;
use crate::backend::{Head, Outcome, Settings};
use crate::drill::{self, BOOTS, HAS_LEFT, IS_DOWN, Judged, words};
use crate::outcome::{Applied, Entry, EntryKind, Numbers};
use crate::results::Fact;
use crate::scenario::DrillSpec;
use crate::terminal::setting;

/// How many of a node's last lines a verdict quotes.
const LAST_LINES: usize = 8;

pub(crate) fn head(scenario: &DrillSpec) -> Head {
    Head {
        name: scenario.name.clone(),
        about: scenario.about.clone(),
        seed: scenario.seed,
        hosts: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
        steps: scenario.steps.len(),
        files: scenario.files.clone(),
        flags: String::new(),
    }
}

pub(crate) fn outcome(scenario: &DrillSpec, engine: &str, mut judged: Judged) -> Outcome {
    judged.review_expectations(scenario);
    let Judged { outcome: run, basis, identity, culprit, void, labels, history, .. } = judged;
    let steps = |steps: &[usize]| {
        let steps = steps.iter().map(|ix| &scenario.steps[*ix]);
        steps.map(|step| (words::step(scenario, step), step.span)).collect()
    };
    let faults = run.story.iter().filter(|entry| entry.kind == EntryKind::Fault);
    let applied =
        |entry: &Entry| Applied { at_us: entry.at_us, by: "the drill".to_owned(), fault: entry.text.clone() };
    let (marks, hosts) = (run.marks.clone(), head(scenario).hosts);
    // A broken invariant ends the run: what was still to come says nothing.
    let is_cut_off = run.violation.is_some() && run.drill_end.is_none();
    let mut expectations = run.expectations.clone();
    expectations.retain(|result| result.seen.as_deref() != Some(drill::ENDED_EARLY));
    Outcome {
        settings: Settings::from([("engine".to_owned(), engine.into())]),
        identity,
        last_lines: culprit.map(|host| last_lines(scenario, &run, host)).unwrap_or_default(),
        void,
        unfired: if is_cut_off { Vec::new() } else { steps(&run.unfired) },
        ineffective: steps(&run.idle),
        basis,
        numbers: Numbers {
            convergence_us: run.recovered_us,
            convergence_bound_us: run.recovers_within_us,
            simulated_us: run.end.as_micros(),
            events: run.stats.events,
            frames_delivered: run.stats.frames_delivered,
            frames_lost: run.stats.frames_lost,
            bytes_sent: run.stats.bytes_sent,
            increments: 0,
        },
        digest: format!("{:016x}", run.digest),
        header: header(scenario, run.seed),
        schedule: faults.map(applied).collect(),
        trail: run.marks.iter().map(|mark| Mark::new(mark.digest.into(), HostIx(mark.host))).collect(),
        happening: Box::new(move |event| Judged::happening(&marks, &labels, event, &hosts)),
        expectations,
        violation: run.violation.clone(),
        history,
        timeline: run.story.clone(),
        ..Outcome::new(run.seed, run.verdict(), run.failure())
    }
}

fn header(scenario: &DrillSpec, seed: u64) -> Vec<Fact> {
    vec![
        ("seed", seed.to_string()),
        ("nodes", setting::nodes(&head(scenario).hosts)),
        ("network", setting::network(&scenario.net)),
        ("faults end", format!("at {}", crate::terminal::style::span(scenario.time_limit))),
    ]
}

/// What a node reported last, in its last boot.
fn last_lines(scenario: &DrillSpec, run: &drill::Outcome, host: HostIx) -> Vec<String> {
    let is_own = |entry: &&Entry| {
        entry.kind == EntryKind::Event && entry.node.as_deref() == Some(scenario.name_of(host))
    };
    let own = run.story.iter().rev().filter(is_own).map(|entry| entry.text.as_str());
    let own = own.take_while(|line| *line != BOOTS).filter(|line| ![IS_DOWN, HAS_LEFT].contains(line));
    let mut own = own.peekable();
    // How it ended is the fact already.
    own.next_if(|last| run.violation.as_ref().is_some_and(|broken| broken.fact.contains(last)));
    // What a client printed before it ended well says nothing of a check that ran on its host later.
    let own = own.take_while(|line| *line != "exits with code 0");
    let mut lines: Vec<String> = own.take(LAST_LINES).map(str::to_owned).collect();
    lines.dedup();
    lines.reverse();
    lines
}
