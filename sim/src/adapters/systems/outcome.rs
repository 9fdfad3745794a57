//! A system's run as the [`Outcome`] that the command shows.

use firedrill_world::HostIx;

use crate::artifact::Mark;
use crate::backend::{Head, Outcome, Settings};
use crate::outcome::{Applied, ExpectationResult, Numbers, Violation};
use crate::record::{Event, EventKind, ExpectationState, Record};
use crate::results::Fact;
use crate::scenario::{DrillSpec, describe};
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

pub(crate) fn outcome(scenario: &DrillSpec, engine: &str, mut run: Record) -> Outcome {
    run.review_expectations(scenario);
    let verdict = run.reported_verdict();
    let failure = run.reported_failure();

    let steps = |steps: &[usize]| {
        let steps = steps.iter().map(|ix| &scenario.steps[*ix]);
        steps.map(|step| (describe::step(scenario, step), step.span)).collect()
    };
    let faults = run.story.iter().filter(|event| event.kind.is_fault());
    let applied =
        |event: &Event| Applied { at_us: event.at_us, by: "the drill".to_owned(), fault: event.text.clone() };
    let marks = run.marks.clone();
    let labels = std::mem::take(&mut run.labels);
    let hosts = head(scenario).hosts;

    // What was still to come when the run ended says nothing.
    let is_cut_off = run.is_abandoned || run.violation.is_some() && run.drill_end.is_none();
    let decided =
        run.expectations.iter().filter(|expectation| expectation.state != ExpectationState::Undecided);

    Outcome {
        settings: Settings::from([("engine".to_owned(), engine.into())]),
        off: scenario.off.clone(),
        last_lines: run.culprit.map(|host| last_lines(scenario, &run, host)).unwrap_or_default(),
        unfired: if is_cut_off { Vec::new() } else { steps(&run.unfired) },
        ineffective: steps(&run.idle),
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
        happening: Box::new(move |event| crate::record::trail::happening(&marks, &labels, event, &hosts)),
        expectations: decided.map(ExpectationResult::from).collect(),
        violation: run.reported_violation().as_deref().map(Violation::from),
        timeline: crate::record::entries(&run.story),
        ..Outcome::new(run, verdict, failure)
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
fn last_lines(scenario: &DrillSpec, run: &Record, host: HostIx) -> Vec<String> {
    let own = run.story.iter().rev().filter(|event| event.node.as_deref() == Some(scenario.name_of(host)));
    let mut own = own
        .take_while(|event| event.kind != EventKind::Boot)
        .filter(|event| !event.kind.ends_boot())
        .peekable();

    // A line that the violation quotes is not shown twice.
    own.next_if(|last| run.violation.as_ref().is_some_and(|broken| broken.fact.contains(&last.text)));
    // What a client printed before it ended well says nothing of a check that ran on its host later.
    let own = own.take_while(|event| event.kind != EventKind::Exit(Some(0)));

    let mut lines: Vec<String> = own.take(LAST_LINES).map(|event| event.text.clone()).collect();
    lines.dedup();
    lines.reverse();
    lines
}
