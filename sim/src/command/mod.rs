//! The command of a system: everything that firedrill does, for its scenario files.
//!
//! A test target has it already: see [`drills`](crate::drills). A binary of its own is one line:
//!
//! ```no_run
//! # use firedrill::{Boot, Effects, Input, Machine, Now, System};
//! # struct Node;
//! # impl Machine for Node {
//! #     type Message = (); type Request = (); type Response = (); type Record = (); type Event = ();
//! #     fn handle(&mut self, _: Now, _: Input<Self>, _: &mut Effects<Self>) {}
//! # }
//! # #[derive(Clone)]
//! # struct MySystem;
//! # impl System for MySystem {
//! #     type Node = Node; type Config = ();
//! #     fn boot(&self, _: Boot<'_, Self>) -> Node { Node }
//! # }
//! fn main() -> std::process::ExitCode {
//!     firedrill::command::main(&MySystem)
//! }
//! ```

mod called;
mod campaign;
mod cases;
mod examples;
mod explain;
mod files;
mod fuzz;
mod list;
mod options;
mod refused;
mod replay;
mod run;
mod text;
mod why;

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anstream::AutoStream;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};

pub(crate) use self::called::{COMMAND, name};
pub(crate) use self::campaign::{campaign, progress};
use self::examples::with_examples;
pub(crate) use self::files::load;
use self::files::{load_all, load_one, or};
use self::fuzz::FuzzArgs;
pub use self::options::{CampaignArgs, JOBS_MAX, RunFormat, ShardArg, StoryFormat, seed, time};
pub(crate) use self::refused::Refused;
pub use self::refused::render;
use self::run::RunArgs;
pub use self::text::told;
pub use self::why::SearchArgs;
use crate::drill::{self, Options, is_outcome, run_twice};
use crate::exit::Exit;
use crate::schema::schema;
use crate::shrink::{ShrinkLimits, shrink};
use crate::system::{System, Words};

const CODES: &str = "\
Exit codes:
  0  everything held
  1  an invariant broke, or an expectation failed
  2  wrong usage, or an invalid scenario
  3  the cluster did not recover in time
  4  nothing ran, or there was no failure to look into
  5  not deterministic: two runs of one seed differ";

/// Drills this system: breaks its network, clocks, disks and processes under simulated time.
#[derive(Debug, Parser)]
#[command(arg_required_else_help = true, after_help = CODES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run drills and tell what happened
    Run(RunArgs),
    /// Play drills drawn from seeds, shrink what fails, keep it
    Fuzz(FuzzArgs),
    /// Make a failing drill as small as it can be
    Shrink(ShrinkArgs),
    /// Tell the story of one drill: what broke, who believed what, and which steps it takes
    Explain {
        #[command(flatten)]
        one: OneArgs,
        /// Output format
        #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
        format: StoryFormat,
    },
    /// Find the moment at which a failure became inevitable, and what decided it
    Why {
        #[command(flatten)]
        one: OneArgs,
        #[command(flatten)]
        search: SearchArgs,
    },
    /// Draw one drill as a page: lanes, messages, faults and beliefs over time
    Report {
        #[command(flatten)]
        one: OneArgs,
        /// Where to write the page [default: the scenario's name, in this folder]
        #[arg(long, short, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Run drills twice: is it the same run, and how does it end?
    Replay {
        /// Scenario files, or folders of them
        #[arg(value_name = "FILE|FOLDER")]
        paths: Vec<PathBuf>,
        /// Output format
        #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
        format: StoryFormat,
    },
    /// Check scenario files without running them
    Validate {
        /// Scenario files, or folders of them
        #[arg(value_name = "FILE|FOLDER")]
        paths: Vec<PathBuf>,
    },
    /// Show what scenarios of this system can say
    List,
    /// Print the JSON schema of its scenario files, for editors
    Schema,
}

/// One scenario, and the seed to play it with.
#[derive(Debug, Args)]
struct OneArgs {
    /// A scenario file
    file: PathBuf,
    /// Seed of every random choice [default: the scenario's own]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    seed: Option<u64>,
}

#[derive(Debug, Args)]
struct ShrinkArgs {
    #[command(flatten)]
    one: OneArgs,
    /// Where to write the small drill [default: standard output]
    #[arg(long, short, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Real time that the search may take; most searches end within a second
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = time)]
    budget: Duration,
    /// Keep every node, under its name
    #[arg(long)]
    keep_nodes: bool,
}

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
    let mut out = AutoStream::auto(io::stdout().lock());
    // Not locked, so that a panic on a drill's thread can be printed.
    let mut err = AutoStream::auto(io::stderr());
    run(system, folder, arguments, &mut out, &mut err)
}

/// Does what the arguments say. `folder` is where scenarios are when none are named.
pub fn run<S: System>(
    system: &S,
    folder: &Path,
    arguments: impl IntoIterator<Item = String>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Exit {
    // Where a message cannot be written, only the exit code is left.
    let line = std::iter::once(name()).chain(arguments);
    let read = with_examples(Cli::command()).try_get_matches_from(line);
    let cli = match read.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) if error.use_stderr() => {
            let _ = write!(err, "{}", error.render().ansi());
            return Exit::Invalid;
        }
        Err(help) => {
            let _ = write!(out, "{}", help.render().ansi());
            return Exit::Pass;
        }
    };
    quiet_panics();
    match perform(system, folder, cli.command, out, err) {
        Ok(exit) => exit,
        // Whoever reads has seen enough.
        Err(Refused::Output(error)) if error.kind() == io::ErrorKind::BrokenPipe => Exit::Pass,
        Err(refused) => {
            let _ = write!(err, "{refused}");
            refused.exit()
        }
    }
}

/// A panic of a node is an outcome, and says nothing on the terminal.
pub(crate) fn quiet_panics() {
    let usual = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !is_outcome(panic) {
            usual(panic);
        }
    }));
}

/// Does what the arguments say.
fn perform<S: System>(
    system: &S,
    folder: &Path,
    command: Command,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<Exit, Refused> {
    match command {
        Command::Run(args) => run::run(system, folder, &args, out, err),
        Command::Fuzz(args) => fuzz::fuzz(system, &args, out, err),
        Command::Shrink(args) => smaller(system, args, out, err),
        Command::Explain { one, format } => {
            let scenario = load_one::<S>(&one.file)?;
            explain::explain(system, &scenario, one.seed, format, out)
        }
        Command::Why { one, search } => {
            why::why(system, &load_one::<S>(&one.file)?, one.seed, &search, out, err)
        }
        Command::Report { one, out: file } => {
            let scenario = load_one::<S>(&one.file)?;
            let outcome = drill::run(system, &scenario, Options { seed: one.seed, ..Options::TOLD })?;
            let file = file.unwrap_or_else(|| PathBuf::from(format!("{}.html", scenario.name)));
            run::write_page(&scenario, &outcome, &file)?;
            writeln!(out, "{}", file.display())?;
            Ok(run::exit(&scenario, &outcome))
        }
        Command::Validate { paths } => {
            let scenarios = load_all::<S>(&or(paths, folder))?;
            scenarios.iter().try_for_each(|scenario| writeln!(out, "  ✓ {}", scenario.name))?;
            Ok(Exit::Pass)
        }
        Command::Replay { paths, format } => replay::replay(system, &or(paths, folder), format, out),
        Command::List => Ok(list::list::<S>(out).map(|()| Exit::Pass)?),
        Command::Schema => {
            let schema = schema(Words::<S>::of_system().vocabulary());
            Ok(writeln!(out, "{schema:#}").map(|()| Exit::Pass)?)
        }
    }
}

fn smaller<S: System>(
    system: &S,
    ShrinkArgs { one, out: file, budget, keep_nodes }: ShrinkArgs,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<Exit, Refused> {
    let scenario = load_one::<S>(&one.file)?;
    let options = Options { seed: one.seed, ..Options::default() };
    let Some(failure) = run_twice(system, &scenario, options)??.failure() else {
        return Err(Refused::Passes(one.file));
    };
    let limits = ShrinkLimits { keep_nodes, budget: Some(budget), ..ShrinkLimits::default() };
    if let Some(shrunk) = shrink(system, &scenario, &failure, options, limits)? {
        if !shrunk.finished {
            writeln!(err, "the search was cut short; a longer --budget may find a smaller drill")?;
        }
        let small = text::kept(shrunk.scenario, &shrunk.outcome);
        match file {
            Some(file) => std::fs::write(&file, small).map_err(|why| Refused::File(file, why))?,
            None => out.write_all(small.as_bytes())?,
        }
    }
    Ok(Exit::Pass)
}
