//! `firedrill why`: finds the moment at which a failure became inevitable.
//!
//! Ends as `firedrill run` would for a drill that failed, and with 4 for one that passed. Ctrl-C ends it at once: half a search says
//! nothing.

use std::io::{self, Write};
use std::sync::Arc;

use firedrill::exit::Exit;

use super::case::Case;
use super::cli::WhyArgs;
use super::page::Drawn;
use super::{files, show, testbed, text};

/// Plays futures of the drill that the arguments name, and reports what they show.
pub(crate) fn why(args: &WhyArgs, out: &mut dyn Write, err: &mut dyn Write) -> io::Result<Exit> {
    let (path, report) = (&args.case.file, args.search.report.as_deref());
    let Case { scenario, plan, is_artifact, recording } =
        match Case::load(path, args.case.wanted(), &Arc::default()) {
            Ok(case) => case,
            Err(no_case) => return write!(err, "{}", no_case.text()).map(|()| Exit::Invalid),
        };
    if let Some(Err(why)) = report.map(files::writable) {
        return write!(err, "{}", text::error(why)).map(|()| Exit::Invalid);
    }
    let (trace, outcome) = match show::traced(path, &scenario, &plan, err)? {
        Ok((trace, ran)) => (trace, ran.outcome),
        Err(exit) => return Ok(exit),
    };
    if let Some(recording) = &recording {
        recording.note_difference(&outcome, err)?;
    }
    let drill = testbed::failing(&scenario, &plan, &outcome);
    let original = drill.story(&trace, &outcome);
    let Some(why) =
        args.search.answer(&drill, &original, (&path.to_string_lossy(), outcome.seed), out, err)?
    else {
        return Ok(Exit::NothingRan);
    };
    let Some(to) = report else { return Ok(outcome.verdict.into()) };
    let why = drill.explanation(why);
    let verb = if is_artifact { "why" } else { "run" };
    let drawn = Drawn { verb, path, scenario: &scenario, plan: &plan, outcome: &outcome, why: Some(&why) };
    let is_written = drawn.write(trace, to, err)?;
    Ok(if is_written { outcome.verdict.into() } else { Exit::Invalid })
}
