//! `firedrill replay`: is it still the run that was recorded?
//!
//! An artifact is run again and compared with its recording. A scenario file has no recording, so it is run twice and
//! compared with itself. One file is reported in full; several take a line each, and the most severe result decides.
//! It does not matter here whether the drill failed: a reproduced failure is a success.

use std::path::Path;

use serde_json::{Value, json};

use super::cli::ReplayArgs;
use super::context::Context;
use super::options::StoryFormat;
use super::text::replay::{Change, Line, Page, Replayed};
use super::{files, json};
use crate::analysis::backend::Halt;
use crate::analysis::replay::{self, Comparison};
use crate::model::exit::Exit;
use crate::model::file::{Found, has_extension};

/// Replays every file that the arguments name.
pub(super) fn replay(context: &mut Context<'_>, args: &ReplayArgs) -> Result<Exit, Halt> {
    let mut all = Vec::new();
    for path in files::or(&args.files, context.folder) {
        match path.is_dir() {
            // A finding is a scenario and its artifact, and only the artifact knows how the run went.
            true => all.extend(files::find(&[path])?.into_iter().map(|Found { path, .. }| {
                Some(path.with_extension("json")).filter(|artifact| artifact.exists()).unwrap_or(path)
            })),
            false => all.push(path),
        }
    }
    if all.is_empty() {
        writeln!(context.err, "nothing ran: {}", files::nothing_in(&files::or(&args.files, context.folder)))?;
        return Ok(Exit::NothingRan);
    }
    let mut gravest = Exit::Pass;
    for file in &all {
        let exit = match one(context, file) {
            Err(halt) => context.halted(file, halt, args.format)?,
            Ok(replayed) => {
                match args.format {
                    StoryFormat::Json => writeln!(context.out, "{}", document(&replayed))?,
                    StoryFormat::Text if all.len() > 1 => {
                        write!(context.out, "{}", Line { replayed: &replayed })?
                    }
                    StoryFormat::Text => write!(
                        context.out,
                        "{}",
                        Page { replayed: &replayed, cells: crate::output::terminal::cells() }
                    )?,
                }
                replayed.exit()
            }
        };
        context.out.flush()?;
        gravest = gravest.max(exit);
        if exit == Exit::Interrupted {
            break;
        }
    }
    Ok(gravest)
}

/// Replays one file: a scenario if its name says so, else an artifact.
fn one(context: &Context<'_>, file: &Path) -> Result<Replayed, Halt> {
    let case = if has_extension(file, "toml") { context.case(file)? } else { context.artifact(file)? };
    let how = context.how(&case, None);
    let (outcome, finding) = context
        .guarded(&case, "explain", &how, || replay::replay(&*case.drill, case.recorded.as_ref(), &how))?;
    let (name, words) = (case.drill.head().name, (context.program.clone(), case.file));
    Ok(Replayed { file: file.to_owned(), recorded: case.recorded, name, outcome, finding, words })
}

/// A replay for programs. The fields are a contract, like those of a run.
fn document(replayed: &Replayed) -> Value {
    let outcome = &replayed.outcome;
    let failure = outcome.record.reported_failure();
    let digest = outcome.record.digest_text();

    let (verdict, change, difference) = match &replayed.finding {
        Comparison::Reproduced => ("reproduced", None, None),
        Comparison::Changed(difference) => ("changed", Some(Change::of(difference)), Some(difference)),
        Comparison::NotDeterministic(difference) => ("not_deterministic", None, Some(difference)),
    };
    let side = |version: &str, failure, digest: &str, events: usize| json!({ "firedrill": version, "failure": failure, "digest": digest, "events": events });
    let fault = difference.and_then(|difference| difference.fault.as_ref());
    let event = difference.and_then(|difference| difference.event.as_ref());
    let mut document = json!({
        "file": replayed.file.display().to_string(),
        "verdict": verdict,
        "exit_code": replayed.exit().code(),
        "change": change,
        "note": replayed.note(),
        "scenario": replayed.name,
        "seed": outcome.record.seed,
        "recorded": replayed.recorded.as_ref().map(|it| side(&it.firedrill, &it.failure, &it.digest, it.trail.len())),
        "now": side(env!("CARGO_PKG_VERSION"), &failure, &digest, outcome.recording.trail.len()),
        "violation": outcome.record.reported_violation(),
        "first_different_fault": fault.map(|it| json!({ "index": it.index, "runs": [&it.one, &it.other] })),
        "first_different_event": event.map(|it| json!({ "index": it.index, "nodes": [&it.one, &it.other], "happening": it.happening })),
        "changed_files": replayed.changed_files(),
        "failure": failure,
        "digest": digest,
    });
    json::extend(&mut document, json::settings(outcome));
    json::extend(&mut document, json::parting(outcome, difference.filter(|_| change.is_none())));
    document
}
