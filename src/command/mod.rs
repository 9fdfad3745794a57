//! The command: from arguments to an exit code.
//!
//! [`main`] parses and dispatches. [`run`], [`fuzz`], [`shrink`], [`explain`], [`why`], [`page`], [`replay`], [`merge`] and [`list`] do
//! the work; [`show`] presents a single run, and [`guards`] plays one without each guard. [`case`] finds out what a
//! file contains, and [`programs`] takes those that drill ordinary programs. [`text`], [`json`] and [`ci`] print results. [`testbed`] is the interface to the testbed. [`topics`] has the
//! help texts, and [`usage`] helps with a wrong command line. Output goes to the writers that `main` is given, never to the
//! process's own.

mod case;
mod ci;
mod cli;
mod explain;
mod files;
mod fuzz;
mod guards;
mod init;
mod json;
mod list;
mod merge;
mod pace;
mod page;
mod programs;
mod replay;
mod report;
mod run;
mod shell;
mod show;
mod shrink;
mod testbed;
mod text;
mod topics;
mod usage;
mod why;

use std::ffi::OsString;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::{CommandFactory, Parser};
use firedrill::exit::Exit;
use firedrill::terminal::cells as terminal_cells;
use firedrill_drills::refusal;
use firedrill_drills::scenario::Report as Problems;
use miette::GraphicalTheme;

use cli::{Cli, Command};
use text::style::{BAD, paint};

/// Runs the command with these arguments, the program's name first.
pub(crate) fn main(args: impl Iterator<Item = OsString>, out: &mut dyn Write, err: &mut dyn Write) -> Exit {
    let args: Vec<OsString> = args.collect();
    let err = &mut Remarks(err);
    let outcome = catch_unwind(AssertUnwindSafe(|| dispatch(&args, out, err)));
    match outcome {
        Ok(Ok(exit)) => exit,
        // The reader of our output has seen enough (`firedrill … | head`).
        Ok(Err(error)) if error.kind() == io::ErrorKind::BrokenPipe => Exit::Pass,
        Ok(Err(error)) => {
            // If the message cannot be written either, only the exit code is left.
            let _unwritten = writeln!(
                err,
                "{}: the result cannot be written: {}",
                paint(BAD, "error"),
                refusal::using(&error)
            );
            Exit::Internal
        }
        Err(_panic) => {
            let _unwritten = writeln!(
                err,
                "{}: this is a bug in firedrill, not in your scenario; please report it with the lines above",
                paint(BAD, "internal error")
            );
            Exit::Internal
        }
    }
}

/// Standard error carries side remarks. If nobody reads them, results still go to standard output, and the exit code
/// stays the same.
struct Remarks<'a>(&'a mut dyn Write);

impl Write for Remarks<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        heard(self.0.write(bytes), bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        heard(self.0.flush(), ())
    }
}

/// Accepts everything, like a pipe whose reader is gone.
fn heard<T>(written: io::Result<T>, all: T) -> io::Result<T> {
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(all),
        written => written,
    }
}

fn dispatch(args: &[OsString], out: &mut dyn Write, err: &mut dyn Write) -> io::Result<Exit> {
    if let Some(exit) = programs::play(args, out, err) {
        return Ok(exit);
    }
    let program =
        args.first().map_or_else(|| "firedrill".to_owned(), |name| name.to_string_lossy().into_owned());
    let parsed = Cli::try_parse_from(args)
        .and_then(|cli| cli.command.as_ref().map_or(Ok(()), usage::check).map(|()| cli));
    let cli = match parsed {
        Ok(cli) => cli,
        Err(error) => {
            let error = usage::with_tips(error, args);
            let text = error.render();
            return if error.use_stderr() {
                write!(err, "{}", text.ansi())?;
                Ok(Exit::Invalid)
            } else {
                write!(out, "{}", text.ansi())?;
                Ok(Exit::Pass)
            };
        }
    };
    match cli.command {
        None => {
            write!(out, "{}", Cli::command().render_long_help().ansi())?;
            Ok(Exit::Pass)
        }
        Some(Command::Run(args)) => run::run(&args, &program, &on_interrupt(), out, err),
        Some(Command::Fuzz(args)) => fuzz::fuzz(&args, &on_interrupt(), out, err),
        Some(Command::Shrink(args)) => shrink::run(&args, &program, &on_interrupt(), out, err),
        Some(Command::Explain(args)) => explain::explain(&args, &program, &on_interrupt(), out, err),
        Some(Command::Why(args)) => why::why(&args, out, err),
        Some(Command::Report(args)) => page::report(&args, &on_interrupt(), out, err),
        Some(Command::Replay(args)) => replay::replay(&args, &program, &on_interrupt(), out, err),
        Some(Command::Merge(args)) => merge::merge(&args, out, err),
        Some(Command::Init(args)) => init::init(&args, &program, out, err),
        Some(Command::Validate(args)) => list::validate(&args, out, err),
        Some(Command::List(args)) => list::list(args.what.as_ref(), out, err),
        Some(Command::Help(args)) => topics::help(args.topic.as_deref(), out),
        Some(Command::Completions(args)) => {
            // The writer may fail, and the generator would panic on that, so it writes into memory first.
            let mut script = Vec::new();
            clap_complete::generate(args.shell, &mut Cli::command(), "firedrill", &mut script);
            out.write_all(&script)?;
            Ok(Exit::Pass)
        }
        Some(Command::Schema(_)) => {
            serde_json::to_writer_pretty(&mut *out, &firedrill_drills::scenario::schema::schema())?;
            writeln!(out)?;
            Ok(Exit::Pass)
        }
    }
}

/// A flag that Ctrl-C sets; the drill checks it and ends. A second Ctrl-C ends the process at once.
fn on_interrupt() -> Arc<AtomicBool> {
    let flag = Arc::new(AtomicBool::new(false));
    let set = Arc::clone(&flag);
    let handler = move || {
        if set.swap(true, Ordering::Relaxed) {
            std::process::exit(i32::from(Exit::Interrupted.code()));
        }
    };
    // Without a handler, Ctrl-C still ends the process, only less gracefully.
    let _unhandled = ctrlc::set_handler(handler);
    flag
}

/// What is wrong with a file, with carets.
fn problems_text(problems: &Problems, cells: usize) -> String {
    problems.render(GraphicalTheme::unicode(), cells)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Output that fails.
    struct Faulty(fn() -> io::Error);

    impl Write for Faulty {
        fn write(&mut self, _bytes: &[u8]) -> io::Result<usize> {
            Err(self.0())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn list_verbs(out: &mut dyn Write, err: &mut dyn Write) -> Exit {
        main(["firedrill", "list", "verbs"].into_iter().map(OsString::from), out, err)
    }

    #[test]
    fn a_panic_is_reported_as_a_bug_of_the_program() {
        let mut err = Vec::new();
        assert_eq!(list_verbs(&mut Faulty(|| panic!("on purpose")), &mut err).code(), 70);
        assert!(String::from_utf8_lossy(&err).contains("bug in firedrill"));
    }

    #[test]
    fn a_reader_that_has_seen_enough_is_no_error() {
        let mut err = Vec::new();
        assert_eq!(list_verbs(&mut Faulty(|| io::ErrorKind::BrokenPipe.into()), &mut err), Exit::Pass);
        assert!(err.is_empty());
        assert_eq!(list_verbs(&mut Faulty(|| io::ErrorKind::StorageFull.into()), &mut err).code(), 70);
    }

    #[test]
    fn that_nobody_reads_the_remarks_changes_nothing() {
        let mut out = Vec::new();
        let args = ["firedrill", "merge", "no-such-report.json"].into_iter().map(OsString::from);
        assert_eq!(main(args, &mut out, &mut Faulty(|| io::ErrorKind::BrokenPipe.into())), Exit::Invalid);
    }
}
