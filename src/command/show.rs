//! `firedrill run` for a single drill that is drawn for another tool or watched in the terminal.
//!
//! Both use the trace of a run. Ends as `firedrill run` does.

use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use firedrill::command::RunFormat;
use firedrill::exit::Exit;
use firedrill::page::Drawing;
use firedrill::terminal;
use firedrill::terminal::timeline::Fold;
use firedrill_drills::drill::RunError;
use firedrill_drills::report::kinds::LEGEND;
use firedrill_drills::report::page::draw as drawn;
use firedrill_drills::report::trace::Trace;
use firedrill_drills::scenario::Scenario;

use super::cli::RunArgs;
use super::report::{Report, Setting};
use super::testbed::{self, Plan, Ran, Refused};
use super::text::style::{BAD, FAINT, moment, paint};
use super::text::{Detail, Head, Page};
use super::{ci, page, problems_text, shell, terminal_cells, text};

/// The requested presentation of a single run; `None` if it is only reported.
pub(crate) fn one_run(args: &RunArgs) -> Option<&'static str> {
    match args.format {
        RunFormat::Drawn(_) => args.format.drawn(),
        RunFormat::Told(_) if args.watch => Some("--watch"),
        RunFormat::Told(_) if args.report.is_some() => Some("--report"),
        RunFormat::Told(_) if args.sabotage.is_some_and(|sabotage| sabotage.guard.is_none()) => {
            Some("--sabotage all")
        }
        RunFormat::Told(_) => None,
    }
}

/// Runs a drill and draws it, or shows it at a pace to follow.
pub(crate) fn show(
    args: &RunArgs,
    program: &str,
    path: &Path,
    plan: &Plan,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<Exit> {
    let scenario = match testbed::load(path, plan.engine, plan.wire) {
        Ok(scenario) => scenario,
        Err(Refused::Beyond(problems) | Refused::Invalid(problems)) => {
            write!(err, "{}", problems_text(&problems, terminal_cells()))?;
            return Ok(Exit::Invalid);
        }
    };
    let (trace, ran) = match traced(path, &scenario, plan, err)? {
        Ok(seen) => seen,
        Err(exit) => return Ok(exit),
    };
    let seed = plan.seed.unwrap_or(scenario.seed);
    let report = Report {
        setting: Setting::of(&scenario),
        sabotage: plan.sabotage,
        reproduce: shell::repeat(program, "run", path, plan, seed, ran.outcome.wire),
        outcome: ran.outcome,
        real: ran.real,
        twice: None,
    };
    match args.format {
        RunFormat::Drawn(drawing) => draw(drawing, &trace, &report, out, err)?,
        RunFormat::Told(_) => {
            let cells = terminal_cells();
            write!(out, "{}", Head { report: &report, cells })?;
            let timeline = &report.outcome.timeline;
            let fold = if args.verbose { Fold::Never } else { text::FOLDED };
            let run = terminal::Run { trace: &trace, legend: &LEGEND, timeline, fold, cells };
            if let Some(at_us) = terminal::play(&run, args.speed, &plan.cancel, out, err)? {
                let title = paint(BAD, "INTERRUPTED");
                writeln!(out, "  {title} at {} of the run: {} is not judged", moment(at_us), path.display())?;
                return Ok(Exit::Interrupted);
            }
            write!(out, "{}", Page { report: &report, detail: Detail::Seen, cells })?;
        }
    }
    out.flush()?;
    if let Some(to) = &args.report {
        let drawn =
            page::Drawn { verb: "run", path, scenario: &scenario, plan, outcome: &report.outcome, why: None };
        if !drawn.write(trace, to, err)? {
            return Ok(Exit::Invalid);
        }
    }
    let exit = report.exit();
    ci::append_summary(&ci::drill::results(exit, vec![ci::drill::ran(&report)]), err)?;
    Ok(exit)
}

/// Writes the drawing, and prints what to do with it.
fn draw(
    drawing: Drawing,
    trace: &Trace,
    report: &Report,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    out.write_all(drawn(drawing, trace, &report.outcome).as_bytes())?;
    let (name, verdict, advice) = (&report.outcome.scenario, report.verdict(), drawing.advice());
    writeln!(err, "{}", paint(FAINT, format!("{name}: {verdict}; {advice}")))
}

/// Runs a drill and records what can be drawn. If there is nothing to see, it prints why, and the inner error is how
/// the command ends.
pub(crate) fn traced(
    path: &Path,
    scenario: &Scenario,
    plan: &Plan,
    err: &mut dyn Write,
) -> io::Result<Result<(Trace, Ran), Exit>> {
    let exit = match catch_unwind(AssertUnwindSafe(|| testbed::trace(scenario, plan))) {
        Ok(Ok(seen)) => return Ok(Ok(seen)),
        Ok(Err(RunError::Cancelled { at_ms })) => {
            let text = format!("interrupted at {} of the run", moment(at_ms.saturating_mul(1_000)));
            writeln!(err, "{}: there is nothing to see yet", paint(BAD, text))?;
            Exit::Interrupted
        }
        Ok(Err(error @ (RunError::NeedsBytes { .. } | RunError::Oracle { .. }))) => {
            write!(err, "{}", text::error(format!("{}: {error}", path.display())))?;
            Exit::Invalid
        }
        Err(_panic) => {
            let title = paint(BAD, "the run panicked");
            writeln!(err, "{title}: this is a bug in firedrill; please report it")?;
            Exit::Internal
        }
    };
    Ok(Err(exit))
}
