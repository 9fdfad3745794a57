//! Results for programs: one JSON object per line.
//!
//! The fields are a contract. They are listed here one by one, so that a change inside the testbed does not silently change what
//! scripts read. Where releases spelt one thing in two ways, both are written, and docs/reference/json.md shows the first.

use serde::Serialize;
use serde_json::{Value, json};

use super::played::Played;
use crate::analysis::backend::Outcome;
use crate::analysis::campaign::Report;
use crate::analysis::replay::{Difference, EventDifference};
use crate::model::outcome::ExpectationResult;
use crate::model::record::{Conclusion, entries};

/// One drill that ran.
pub(super) fn run(played: &Played) -> Value {
    let Played { head, outcome, .. } = played;
    let record = &outcome.record;

    let unfired = Value::from_iter(outcome.unfired().into_iter().map(|(step, _)| step.clone()));
    let ineffective = Value::from_iter(outcome.wording.ineffective.iter().map(|(step, _)| step.clone()));
    let expectations: Vec<_> = outcome.expectations().map(ExpectationResult::from).collect();
    let event = played.parted().and_then(|parted| parted.event.as_ref());
    let numbers = record.numbers();

    let mut document = json!({
        "backend": played.backend,
        "scenario": head.name,
        "path": head.path(),
        "about": head.about,
        "seed": record.seed,
        "seeds_played": played.seeds,
        "identity": record.identity,
        "violation": record.reported_violation(),
        "last_lines": record.last_lines(&head.hosts),
        "problems": record.void.iter().flat_map(|void| void.problems()).map(ToString::to_string).collect::<Value>(),
        "expectations": expectations,
        "unfired_steps": unfired,
        "ineffective_steps": ineffective,
        "basis": record.basis,
        "warnings": Value::from_iter(record.basis.warnings()),
        "deterministic": played.twice.as_ref().map(|_| played.parted().is_none()),
        "first_different_event": event.map(|event| event.index),
        "first_different_nodes": event.map(|event| [&event.one, &event.other]),
        "numbers": numbers,
        "digest": record.digest_text(),
        "real_us": u64::try_from(played.real.as_micros()).unwrap_or(u64::MAX),
        "reproduce": played.reproduce,
        "renew": played.renew,
        "timeline": entries(&record.story),
    });
    let second_spellings = json!({
        "ineffective_faults": ineffective,
        "recovered_us": numbers.convergence_us,
        "inputs": numbers.events,
        "frames_delivered": numbers.frames_delivered,
        "frames_lost": numbers.frames_lost,
        "bytes_sent": numbers.bytes_sent,
    });
    for more in
        [json!(played.conclusion), settings(outcome), parting(outcome, played.parted()), second_spellings]
    {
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
    let both = |event: &EventDifference| [outcome.recording.happening(event.index), event.happening.clone()];
    let both = parted.and_then(|parted| parted.event.as_ref()).map(both);
    let at_us = both.iter().flatten().flatten().map(|happening| happening.at_us).min();
    let runs = both.map(|both| both.map(|it| it.map_or_else(|| "nothing more".to_owned(), |it| it.text)));
    json!({ "parted_us": at_us, "runs": at_us.and(runs) })
}

/// The report of a campaign, with its verdict.
#[derive(Serialize)]
pub(super) struct Campaign<'a> {
    #[serde(flatten)]
    pub(super) report: &'a Report,
    #[serde(flatten)]
    pub(super) conclusion: Conclusion,
}

/// The same with what the releases wrote for programs and state machines. `folder` has its findings.
pub(super) fn with_second_spellings(campaign: &Campaign<'_>, folder: &str) -> Value {
    let report = campaign.report;
    let mut document = json!(campaign);
    let shard = report.shards.first().filter(|_| report.shards.len() == 1);
    let (played, corpus) = (report.totals.seeds, report.corpora.first());
    extend(&mut document, json!({ "shard": shard, "played": played, "corpus": corpus }));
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
