//! Results for programs: one JSON object per line.
//!
//! The fields are a contract. They are listed here one by one, so that a change inside the testbed does not silently change what
//! scripts read. Where releases spelt one thing in two ways, both are written, and docs/reference/json.md shows the first.

use serde_json::{Value, json};

use super::played::Played;
use crate::backend::Outcome;
use crate::campaign::Report;
use crate::exit::Exit;
use crate::file::Span;
use crate::replay::{Difference, EventDifference};

/// One drill that ran.
pub(super) fn run(played: &Played) -> Value {
    let Played { head, outcome, .. } = played;
    let steps = |steps: &[(String, Span)]| Value::from_iter(steps.iter().map(|(step, _)| step.clone()));
    let event = played.parted().and_then(|parted| parted.event.as_ref());
    let numbers = &outcome.numbers;
    let mut document = json!({
        "backend": played.backend,
        "scenario": head.name,
        "path": head.path(),
        "about": head.about,
        "seed": outcome.seed,
        "seeds_played": played.seeds,
        "verdict": played.verdict().replace(' ', "_"),
        "exit_code": played.exit().code(),
        "identity": outcome.record.identity,
        "violation": outcome.violation,
        "last_lines": outcome.last_lines,
        "problems": outcome.record.void.iter().flat_map(|void| void.problems()).map(ToString::to_string).collect::<Value>(),
        "expectations": outcome.expectations,
        "unfired_steps": steps(&outcome.unfired),
        "ineffective_steps": steps(&outcome.ineffective),
        "basis": outcome.record.basis,
        "warnings": Value::from_iter(outcome.record.basis.warnings()),
        "deterministic": played.twice.as_ref().map(|_| played.parted().is_none()),
        "first_different_event": event.map(|event| event.index),
        "first_different_nodes": event.map(|event| [&event.one, &event.other]),
        "numbers": numbers,
        "digest": outcome.digest,
        "real_us": u64::try_from(played.real.as_micros()).unwrap_or(u64::MAX),
        "reproduce": played.reproduce,
        "renew": played.renew,
        "timeline": outcome.timeline,
    });
    let second_spellings = json!({
        "ineffective_faults": steps(&outcome.ineffective),
        "recovered_us": numbers.convergence_us,
        "inputs": numbers.events,
        "frames_delivered": numbers.frames_delivered,
        "frames_lost": numbers.frames_lost,
        "bytes_sent": numbers.bytes_sent,
    });
    for more in [settings(outcome), parting(outcome, played.parted()), second_spellings] {
        extend(&mut document, more);
    }
    document
}

/// Adds the fields of one object to another.
pub(super) fn extend(document: &mut Value, more: Value) {
    if let (Value::Object(document), Value::Object(more)) = (document, more) {
        document.extend(more);
    }
}

/// What a run was played on; `null` for what its back end does not have.
pub(super) fn settings(outcome: &Outcome) -> Value {
    let setting = |name| outcome.settings.get(name);
    json!({ "engine": setting("engine"), "wire": setting("wire"), "tick_ms": setting("tick_ms"), "sabotage": setting("sabotage") })
}

/// When two runs part, and what happened in each, as far as that is known.
pub(super) fn parting(outcome: &Outcome, parted: Option<&Difference>) -> Value {
    let both = |event: &EventDifference| [(outcome.happening)(event.index), event.happening.clone()];
    let both = parted.and_then(|parted| parted.event.as_ref()).map(both);
    let at_us = both.iter().flatten().flatten().map(|happening| happening.at_us).min();
    let runs = both.map(|both| both.map(|it| it.map_or_else(|| "nothing more".to_owned(), |it| it.text)));
    json!({ "parted_us": at_us, "runs": at_us.and(runs) })
}

/// The report of a campaign with what the releases wrote for programs and state machines. `folder` has its findings.
pub(super) fn with_second_spellings(report: &Report, exit: Exit, folder: &str) -> Value {
    let mut document = json!(report);
    let shard = report.shards.first().filter(|_| report.shards.len() == 1);
    let (played, corpus) = (report.totals.seeds, report.corpora.first());
    extend(
        &mut document,
        json!({ "shard": shard, "played": played, "corpus": corpus, "exit_code": exit.code() }),
    );
    for (place, failed) in report.failures.iter().enumerate() {
        let found = failed.found.as_ref();
        let violation = found.map(|found| {
            let mut violation = json!({ "oracle": failed.failure.to_string(), "liveness": failed.liveness });
            for key in ["invariant", "source", "at_us", "nodes", "fact", "contradiction"] {
                violation[key] = json!(found)[key].take();
            }
            violation
        });
        let more = json!({
            "corpus_files": failed.paths(),
            "violation": violation,
            "file": found.map(|found| format!("{}/{}.toml", folder.trim_end_matches('/'), found.name)),
            "scenario": found.map(|found| &found.scenario),
        });
        extend(&mut document["failures"][place], more);
    }
    document
}
