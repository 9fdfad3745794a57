//! From arguments to an exit code. Output goes to the writers that are given, never to the process's own.

use std::ffi::OsString;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Once;

use anstream::AutoStream;
use clap::FromArgMatches;
use clap::error::ErrorKind;

use super::called::name;
use super::cli::{self, Cli, Command};
use super::context::Context;

use super::shell::quoted;
use super::{
    explain, fuzz, init, keep, list, look, merge, replay, run as running, shrink, text, topics, usage, why,
};
use crate::adapters::interface::{Backend, Call};
use crate::analysis::backend::{Halt, Settings};
use crate::model::exit::Exit;
use crate::running::drill::is_outcome;

use crate::adapters::systems;
use crate::running::stop::Stop;
use crate::running::system::System;

/// Reads the command line, does what it says, and returns the exit code.
pub fn main<S: System>(system: &S) -> ExitCode {
    of_process(system, Path::new("scenarios"), std::env::args().skip(1)).into()
}

/// As [`run`], for this process.
pub(crate) fn of_process<S: System>(
    system: &S,
    folder: &Path,
    arguments: impl Iterator<Item = String>,
) -> Exit {
    with_streams(|out, err| run(system, folder, arguments, out, err))
}

/// Does what the arguments say. `folder` is where scenarios are when none are named.
pub fn run<S: System>(
    system: &S,
    folder: &Path,
    arguments: impl IntoIterator<Item = String>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Exit {
    let arguments = arguments.into_iter().map(OsString::from).collect();
    perform(&[&systems::state_machines(system.clone())], Some(folder), (name(), arguments), out, err)
}

/// The command of this process for these back ends. The last one gets the files that no other one claims.
pub fn of_backends(backends: &[&dyn Backend]) -> Exit {
    let mut arguments = std::env::args_os();
    let program = arguments.next().map_or_else(name, |program| quoted(&program.to_string_lossy()));
    with_streams(|out, err| perform(backends, None, (program, arguments.collect()), out, err))
}

fn with_streams(perform: impl FnOnce(&mut dyn Write, &mut dyn Write) -> Exit) -> Exit {
    // Standard error is not locked, so that a panic on a drill's thread can be printed.
    perform(&mut AutoStream::auto(io::stdout().lock()), &mut AutoStream::auto(io::stderr()))
}

/// Does what a command line says: how the command was called, and its arguments.
pub fn perform(
    backends: &[&dyn Backend],
    folder: Option<&Path>,
    (program, arguments): (String, Vec<OsString>),
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Exit {
    quiet_panics();
    let (out, err) = (&mut Unheard(out), &mut Unheard(err));
    let mut context =
        Context { backends, folder, program, settings: Settings::new(), stop: Stop::default(), out, err };
    let done = catch_unwind(AssertUnwindSafe(|| dispatch(&mut context, arguments)));
    let done =
        done.unwrap_or_else(|_panic| Err(Halt::Internal("the testbed panicked, see above".to_owned())));
    done.unwrap_or_else(|halt| {
        // If the message cannot be written either, only the exit code is left.
        let _unwritten = write!(context.err, "{}", text::halted(&halt));
        halt.exit()
    })
}

/// A stream whose reader may have seen enough (`firedrill … | head`). The command goes on, so that its exit code is the verdict.
struct Unheard<'a>(&'a mut dyn Write);

impl Write for Unheard<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        heard(self.0.write(bytes), bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        heard(self.0.flush(), ())
    }
}

fn heard<T>(written: io::Result<T>, all: T) -> io::Result<T> {
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(all),
        written => written,
    }
}

/// A panic of a node is an outcome, and says nothing on the terminal.
pub fn quiet_panics() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if !is_outcome(panic) {
                usual(panic);
            }
        }));
    });
}

fn dispatch(context: &mut Context<'_>, arguments: Vec<OsString>) -> Result<Exit, Halt> {
    let mut root = cli::command(context.backends, context.folder.is_some());
    let line: Vec<OsString> = std::iter::once(name().into()).chain(arguments).collect();
    let parsed = root.try_get_matches_from_mut(&line).and_then(|matches| {
        let command = Cli::from_arg_matches(&matches)?.command;
        let Some((verb, own)) = matches.subcommand() else { return Ok(None) };
        for flag in context.backends.iter().flat_map(|backend| backend.flags()) {
            let value = own.try_get_one::<String>(flag).ok().flatten();
            context.settings.extend(value.map(|value| ((*flag).to_owned(), value.clone().into())));
        }
        let conflict = context.backends.iter().find_map(|backend| backend.conflict(&context.settings));
        match conflict.zip(root.find_subcommand_mut(verb)) {
            Some((why, subcommand)) => Err(subcommand.error(ErrorKind::ArgumentConflict, why)),
            None => Ok(command.map(|command| (command, verb.to_owned(), own.clone()))),
        }
    });
    let (command, verb, matches) = match parsed.map_err(|error| usage::with_tips(error, &mut root, &line)) {
        Ok(Some(parsed)) => parsed,
        Ok(None) => return topics::help(context.backends, root, None, context.out),
        Err(error) if error.use_stderr() => {
            return Ok(write!(context.err, "{}", error.render().ansi()).map(|()| Exit::Invalid)?);
        }
        Err(help) => return Ok(write!(context.out, "{}", help.render().ansi()).map(|()| Exit::Pass)?),
    };
    for backend in context.backends {
        let Context { settings, program, out, err, .. } = context;
        if let Some(done) = backend.divert(Call {
            command: &verb,
            matches: &matches,
            settings,
            program,
            out: *out,
            err: *err,
        }) {
            return done;
        }
    }
    context.stop = Stop::on_interrupt();
    let jobs = command.jobs();
    context.backends.iter().for_each(|backend| backend.set_jobs(jobs));

    match command {
        Command::Run(args) => running::run(context, &args, jobs),
        Command::Fuzz(args) => fuzz::fuzz(context, &args),
        Command::Keep(args) => keep::keep(context, &args),
        Command::Shrink(args) => shrink::shrink(context, &args),
        Command::Explain(args) => explain::explain(context, &args),
        Command::Why(args) => why::why(context, &args.case.file, args.case.seed, &args.search, args.budget),
        Command::Look(args) => look::look(context, &args),
        Command::Report(args) => explain::report(context, &args),
        Command::Replay(args) => replay::replay(context, &args),
        Command::Merge(args) => merge::merge(context, &args),
        Command::Init(args) => init::init(context, &args),
        Command::Validate(args) => list::validate(context, &args.paths),
        Command::List => list::list(context, &matches),
        Command::Schema(args) => list::schema(context, args.backend.as_deref()),
        Command::Help(args) => topics::help(context.backends, root, args.topic.as_deref(), context.out),
        Command::Completions(args) => {
            // The writer may fail, and the generator would panic on that, so it writes into memory first.
            let (mut script, name) = (Vec::new(), name());
            // Parsing has put the whole name into `root`, and a shell completes a single word.
            let word = name.rsplit([' ', '-']).next().filter(|_| name.contains(' ')).unwrap_or(&name);
            let mut root = cli::command(context.backends, context.folder.is_some());
            clap_complete::generate(args.shell, &mut root, word, &mut script);
            Ok(context.out.write_all(&script).map(|()| Exit::Pass)?)
        }
    }
}
