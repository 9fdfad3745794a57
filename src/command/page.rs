//! `firedrill report`: runs one drill once more and draws it as a page; also what `run --report` writes.
//!
//! Ends as `firedrill run` would: with 0 for a drill that passed, with the verdict's code for one that failed.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use firedrill::exit::Exit;
use firedrill::page::Explanation;
use firedrill_drills::outcome::Outcome;
use firedrill_drills::refusal;
use firedrill_drills::report::page::{About, page};
use firedrill_drills::report::trace::Trace;
use firedrill_drills::scenario::Scenario;

use super::case::Case;
use super::cli::ReportArgs;
use super::testbed::Plan;
use super::text::style::{BAD, FAINT, GOOD, paint};
use super::{files, shell, show, text};

/// Runs the drill that the arguments name and writes its page.
pub(crate) fn report(
    args: &ReportArgs,
    cancel: &Arc<AtomicBool>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<Exit> {
    let case = match Case::load(&args.case.file, args.case.wanted(), cancel) {
        Ok(case) => case,
        Err(no_case) => {
            write!(err, "{}", no_case.text())?;
            return Ok(Exit::Invalid);
        }
    };
    let to = args.out.clone().unwrap_or_else(|| PathBuf::from(format!("{}.html", case.scenario.name)));
    if let Err(why) = files::writable(&to) {
        write!(err, "{}", text::error(why))?;
        return Ok(Exit::Invalid);
    }
    let (trace, ran) = match show::traced(&args.case.file, &case.scenario, &case.plan, err)? {
        Ok(seen) => seen,
        Err(exit) => return Ok(exit),
    };
    let outcome = ran.outcome;
    if let Some(recording) = &case.recording {
        recording.note_difference(&outcome, err)?;
    }
    let verb = if case.is_artifact { "report" } else { "run" };
    let drawn = Drawn {
        verb,
        path: &args.case.file,
        scenario: &case.scenario,
        plan: &case.plan,
        outcome: &outcome,
        why: None,
    };
    if !drawn.write(trace, &to, err)? {
        return Ok(Exit::Invalid);
    }
    let exit = Exit::from(outcome.verdict);
    let verdict = if exit == Exit::Pass { paint(GOOD, "PASS") } else { paint(BAD, "FAIL") };
    writeln!(out, "{verdict}  {}  {}", outcome.scenario, paint(FAINT, to.display()))?;
    Ok(exit)
}

/// A run to draw.
pub(crate) struct Drawn<'a> {
    /// The command that runs its file again.
    pub(crate) verb: &'a str,
    /// Its file.
    pub(crate) path: &'a Path,
    /// The drill.
    pub(crate) scenario: &'a Scenario,
    /// How it was run.
    pub(crate) plan: &'a Plan,
    /// Its result.
    pub(crate) outcome: &'a Outcome,
    /// When its failure became inevitable, where somebody asked.
    pub(crate) why: Option<&'a Explanation>,
}

impl Drawn<'_> {
    /// Writes its page, or prints why it cannot.
    pub(crate) fn write(&self, trace: Trace, to: &Path, err: &mut dyn Write) -> io::Result<bool> {
        let Self { verb, path, scenario, plan, outcome, why } = *self;
        // The page is read on other machines, where the program is called by its name.
        let reproduce = shell::repeat("firedrill", verb, path, plan, outcome.seed, outcome.wire);
        let sabotage = plan.sabotage.map(|row| row.guard);
        let about = About { about: &scenario.about, sabotage, reproduce: &reproduce, why };
        put(to, &page(trace, outcome, about), err)
    }
}

/// Writes a page to its file, or prints why it cannot.
pub(crate) fn put(to: &Path, text: &str, err: &mut dyn Write) -> io::Result<bool> {
    if let Err(error) = fs::write(to, text) {
        write!(err, "{}", text::error(refusal::writing(to, &error)))?;
        return Ok(false);
    }
    Ok(true)
}
