//! The arguments of the command, and the help that teaches them. Back ends add flags of their own.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::PossibleValuesParser;
use clap::{Arg, Args, CommandFactory, Parser, Subcommand, value_parser};

use super::called::name;
use super::keep::KeepArgs;
use super::look::LookArgs;
use super::options::{CampaignArgs, CaseArgs, RunFormat, StoryFormat, cores, jobs, seed, time};
use super::topics;
use super::why::SearchArgs;
use crate::adapters::interface::Backend;
use crate::model::file::has_extension;
use crate::model::scenario::stack::WORKLOADS;
use crate::model::seeds::{SEEDS_VAR, Seeds};
use crate::output::results::Format;
use crate::output::terminal::Speed;

/// Where to look for scenarios by default.
pub(crate) const SCENARIOS: &str = "scenarios";

const LONG_ABOUT: &str = "\
Deterministic simulation testing and fault injection for small clusters.

A drill is a simulated test, described by a scenario file with nodes, faults and expectations. The nodes run firedrill's \
built-in cluster, your turmoil test, your Rust state machine, or your unmodified Linux programs. Time is simulated, and \
the same seed always gives the same run.";

/// The command line with all that these back ends add. The command of one system has a folder of scenarios, and needs no `init`.
pub(super) fn command(backends: &[&dyn Backend], is_of_a_system: bool) -> clap::Command {
    let paths = Arg::new("paths").value_name("FILE|FOLDER").help("Where to look").num_args(0..);
    let scenarios = clap::Command::new("scenarios").about("Each scenario with its description");
    let listings = backends.iter().flat_map(|backend| backend.listings());
    let listings = listings.map(|listing| clap::Command::new(listing.name).about(listing.about));
    let lists = std::iter::once(scenarios.arg(paths.value_parser(value_parser!(PathBuf)))).chain(listings);
    let mut cli =
        Cli::command().after_help(topics::lesson(backends, is_of_a_system)).mut_subcommands(|command| {
            let required = |arg: Arg| arg.required(!is_of_a_system);
            match command.get_name() {
                "run" | "validate" => command.mut_arg("paths", required),
                "replay" => command.mut_arg("files", required),
                "init" => command.hide(is_of_a_system),
                "list" => command.disable_help_subcommand(true).subcommands(lists.clone()).after_help(LIST),
                "schema" => command.mut_arg("backend", |arg| {
                    arg.value_parser(PossibleValuesParser::new(backends.iter().map(|backend| backend.name())))
                }),
                "help" => command.after_help(topics::index(backends)).mut_arg("topic", |arg| {
                    arg.value_parser(topics::names(backends)).hide_possible_values(true)
                }),
                _ => command,
            }
        });
    for backend in backends {
        cli = backend.extend(cli);
    }

    let template = topics::help_template(&cli);
    // Examples are shown as they have to be typed.
    cli.help_template(template).mut_subcommands(|command| {
        match command.get_after_help().map(ToString::to_string) {
            Some(help) => command.after_help(help.replace("  firedrill ", &format!("  {} ", name()))),
            None => command,
        }
    })
}

const LIST: &str = "\
Examples:
  firedrill list programs                             every key and verb for programs, with types and defaults
  firedrill list scenarios                            the scenarios in the folder `scenarios`
  firedrill list scenarios scenarios/netting          those of one folder";

/// Deterministic simulation testing and fault injection for small clusters.
#[derive(Debug, Parser)]
#[command(name = "firedrill", version, long_about = LONG_ABOUT)]
#[command(disable_help_subcommand = true)]
pub(crate) struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run drills and report what happened
    Run(RunArgs),
    /// Run random drills, then shrink and save the ones that fail
    Fuzz(FuzzArgs),
    /// Copy a finding to the regression tests
    Keep(KeepArgs),
    /// Make a failing drill as small as possible
    Shrink(ShrinkArgs),
    /// Show what failed in a drill, the state of the nodes, and the events that led there
    Explain(ExplainArgs),
    /// Find the moment at which a failure became inevitable, and what decided it
    Why(WhyArgs),
    /// Inspect the programs of a drill at any moment: a shell, stack traces, a core file, files and traffic
    Look(LookArgs),
    /// Write an HTML report of one drill, with a timeline of messages, faults and node states
    Report(ReportArgs),
    /// Run a recorded failure again, and compare it with the recording
    Replay(ReplayArgs),
    /// Merge the reports of a campaign's shards, and exit with the combined result
    Merge(MergeArgs),
    /// Write a first drill and a CI workflow to start from
    Init(InitArgs),
    /// Check scenario files without running them
    Validate(ValidateArgs),
    /// List scenarios, or the keys, verbs and facts that they can use
    List,
    /// Print the JSON schema of scenario files, for editors
    Schema(SchemaArgs),
    /// Print a shell completion script
    Completions(CompletionsArgs),
    /// Explain a topic, such as `scenario` or `exit-codes`, or a command
    Help(HelpArgs),
}

impl Command {
    /// The value of `--jobs`, or its default.
    pub(super) fn jobs(&self) -> usize {
        // The runs of a test may share statics, and only those who fuzz have had a reason to say so.
        let usual = if super::called::is_test() { 1 } else { cores() };
        match self {
            Self::Fuzz(args) => args.campaign.jobs(),
            Self::Why(args) => args.search.jobs.map_or_else(cores, usize::from),
            Self::Run(RunArgs { parallel, .. })
            | Self::Shrink(ShrinkArgs { parallel, .. })
            | Self::Explain(ExplainArgs { parallel, .. })
            | Self::Report(ReportArgs { parallel, .. }) => parallel.jobs.map_or(usual, usize::from),
            Self::Keep(_)
            | Self::Look(_)
            | Self::Replay(_)
            | Self::Merge(_)
            | Self::Init(_)
            | Self::Validate(_)
            | Self::List
            | Self::Schema(_)
            | Self::Completions(_)
            | Self::Help(_) => 1,
        }
    }
}

#[derive(Debug, Clone, Args)]
pub(crate) struct JobsArg {
    /// Simulations to run in parallel; the result does not depend on it [default: the number of cores]
    #[arg(long, short, value_name = "N", value_parser = jobs, allow_negative_numbers = true)]
    jobs: Option<u16>,
}

/// `firedrill run`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill run drill.toml                                one drill, reported in full
  firedrill run scenarios                                 every drill, one line each
  firedrill run drill.toml --seeds 0..100                 until a seed fails
  firedrill run drill.toml --seed 7 --twice               is seed 7 deterministic?
  firedrill run scenarios --format json | jq .verdict     one JSON object per line
  firedrill run drill.toml --watch                        slow enough to follow
  firedrill run drill.toml --format perfetto > run.json   for ui.perfetto.dev")]
pub(crate) struct RunArgs {
    /// Scenario files, or folders of them (names that begin with `_` are for includes and are skipped)
    #[arg(value_name = "FILE|FOLDER")]
    pub(crate) paths: Vec<PathBuf>,
    /// Seed of every random choice [default: the scenario's own; a finding has several]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub(crate) seed: Option<u64>,
    /// Run the seeds FROM..TO (excluding TO) in order, and report the first that fails
    #[arg(long, value_name = "RANGE", conflicts_with_all = ["seed"])]
    pub(crate) seeds: Option<Seeds>,
    /// Run every drill twice and compare every event (always done for the first drill of a program or a state machine)
    #[arg(long)]
    pub(crate) twice: bool,
    /// Also write an HTML report (one scenario only)
    #[arg(long, value_name = "FILE")]
    pub(crate) report: Option<PathBuf>,
    /// Animate the run in the terminal, with one column per node (one scenario only)
    #[arg(long, conflicts_with_all = ["twice", "format", "quiet"])]
    pub(crate) watch: bool,
    /// Speed of --watch: 1x is real time [default: quiet stretches shortened, half a minute at most]
    #[arg(long, value_name = "N", requires = "watch")]
    pub(crate) speed: Option<Speed>,
    /// Write the clients' history: *.edn for Elle, *.json for Porcupine (one scenario only; not for the built-in cluster)
    #[arg(long, value_name = "FILE", value_parser = history)]
    pub(crate) history: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = RunFormat::Told(Format::Text))]
    pub(crate) format: RunFormat,
    /// Print only failures and a summary
    #[arg(long, short, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Show every line of the timeline, even for several drills, and the CPU time of each program
    #[arg(long, short)]
    pub(crate) verbose: bool,
    #[command(flatten)]
    pub(crate) parallel: JobsArg,
}

/// `firedrill fuzz`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill fuzz drill.toml                           random drills with the nodes of this file
  firedrill fuzz drill.toml --budget 10min            as many as fit into ten minutes
  firedrill fuzz drill.toml --seeds 4711              repeat one seed
  firedrill fuzz drill.toml --faults partition,kill   only these faults
  firedrill fuzz drill.toml --seed-from-commit        new seeds for every commit
  firedrill fuzz drill.toml --shard 1/4               the first of four equal parts
  firedrill fuzz --corpus corpus --until-quiet        until coverage stops growing; saves a corpus
  firedrill fuzz --report campaign.html               with an HTML report

Failures are grouped by the faults that they need. One seed of each cause is shrunk, and kept as two files: a scenario for `firedrill run` and \
`firedrill explain`, and an artifact for `firedrill replay`. For programs, NAME.txt has the story of the failure. The same seeds give the same standard output, \
regardless of --jobs. Ctrl-C stops a campaign and prints the report so far.

Exit codes:
  0    every invariant held
  1    an invariant did not hold
  2    wrong usage, or a program needs a feature that cannot be simulated
  3    a cluster did not recover
  4    no seed was played, a goal was never reached, or no drill ran every check
  5    not deterministic
  70   a bug in firedrill
  130  interrupted, and nothing had failed until then")]
pub(crate) struct FuzzArgs {
    /// The scenario that supplies the nodes, configuration, clients and network
    #[arg(value_name = "FILE", conflicts_with = "like")]
    pub(crate) file: Option<PathBuf>,
    /// The same as FILE
    #[arg(long, value_name = "FILE", hide = true)]
    pub(crate) like: Option<PathBuf>,
    /// Seeds to run: FROM..TO (excluding TO), or a single seed [default: as many as the budget allows or `[fuzz]` says, else 0..1000; 0..2000
    /// for the cluster that comes with firedrill]
    #[arg(long, value_name = "RANGE", env = SEEDS_VAR, hide_env_values = true)]
    pub(crate) seeds: Option<Seeds>,
    /// Inject only these faults, separated by commas: kinds (network, power, process, disk, clock) or verbs, such as partition.
    /// --faults=-clock means all but that [default: `faults` in `[fuzz]`]
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', conflicts_with = "crash_points")]
    pub(crate) faults: Vec<String>,
    /// Repeat a drill of programs, cutting the power at each system call that changes a file or sends data. Each point is tried with
    /// unsynced data mixed, lost, kept and torn. --seeds then selects runs by number
    #[arg(long, requires = "file", conflicts_with_all = ["steer", "corpus", "until_quiet", "seed_from_commit"])]
    pub(crate) crash_points: bool,
    /// Real time for shrinking all findings; 0s only removes steps that never fired [default: the budget, else a fixed amount of simulated work]
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) shrink_for: Option<Duration>,
    /// Add the failures of this campaign to `known` in FILE, so that later campaigns fail only on new ones
    #[arg(long, requires = "file", conflicts_with_all = ["fail_fast", "crash_points"])]
    pub(crate) accept: bool,
    /// Also write an HTML report of failures and coverage
    #[arg(long, value_name = "FILE")]
    pub(crate) report: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Show the whole table of situations or promises, and the statistics
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// Where, how long and how many at a time.
    #[command(flatten)]
    pub(crate) campaign: CampaignArgs,
}

/// `firedrill merge`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  firedrill fuzz drill.toml --shard 1/2 --format json > 1.json     on one machine
  firedrill fuzz drill.toml --shard 2/2 --format json > 2.json     on another
  firedrill merge 1.json 2.json                                    the result of both
  firedrill merge 1.json 2.json --format sarif > campaign.sarif    for code scanning

Exit codes are the same as for a single campaign: 0 pass, 1 an invariant failed, 3 did not converge, 4 when nothing failed \
but a goal was missed, a shard is missing or no drill noticed a sabotage; 2 when the reports are from different campaigns.

A seed of the built-in cluster also fails if it does far more work than the median, which is recomputed over all shards.")]
pub(crate) struct MergeArgs {
    /// One report for each shard, as `firedrill fuzz --format json` writes them
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Show the whole table of situations or promises, and the statistics
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// Also write an HTML report
    #[arg(long, value_name = "FILE")]
    pub(crate) report: Option<PathBuf>,
    /// Folder to write the scenarios of findings to, for annotations [default: findings]
    #[arg(long, value_name = "FOLDER")]
    pub(crate) kept: Option<PathBuf>,
}

/// `firedrill shrink`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill shrink drill.toml -o small.toml           the smallest drill that fails like this one
  firedrill shrink drill.toml --seed 7 --budget 10s   with seed 7, searching for at most ten seconds
  firedrill shrink failure.json                       the run that an artifact recorded

The output includes a comment that says what fails, when, and how to run it. The same drill and seed give the \
same output, unless the budget cuts the search short.

Exit codes:
  0    there is a smaller drill, or no smaller one fails
  2    wrong usage, an invalid scenario, or --out cannot be written
  4    the drill passes: there is nothing to shrink
  130  interrupted; the smallest drill so far was written")]
pub(crate) struct ShrinkArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// Where to write the small drill [default: standard output]
    #[arg(long, short, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Real time that the search may take [default: a fixed amount of simulated work]
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) budget: Option<Duration>,
    /// Do not remove or rename nodes
    #[arg(long)]
    pub(crate) keep_nodes: bool,
    #[command(flatten)]
    pub(crate) parallel: JobsArg,
}

/// `firedrill explain`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill explain drill.toml --seed 7                         the failure that a run showed
  firedrill explain failure.json                                the run that an artifact recorded
  firedrill explain drill.toml --on db --from 2s --until 3s     what one node printed then

Exits as `firedrill run` does: 0 when the drill passed, 1 or 3 when it did not.")]
pub(crate) struct ExplainArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// Show the full log of only these nodes or services
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    pub(crate) on: Vec<String>,
    /// Show the full log from this time on
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) from: Option<Duration>,
    /// Show the full log up to this time
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) until: Option<Duration>,
    /// Output format
    #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
    pub(crate) format: StoryFormat,
    #[command(flatten)]
    pub(crate) parallel: JobsArg,
}

/// `firedrill why`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill why drill.toml --seed 7                   when did the failure become inevitable?
  firedrill why drill.toml --report why.html          also plot the failure rate over time
  firedrill why failure.json --futures 200            a recorded run, with a larger sample

The run is branched at many moments. From each, alternative futures are simulated with different delays, losses and \
scheduling, and with steps omitted, moved or shortened. A jump in their failure rate marks a deciding event.

Exits as `firedrill run` does if the run has a failure, even a known one, and with 4 if it has none.")]
pub(crate) struct WhyArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// How closely to look.
    #[command(flatten)]
    pub(crate) search: SearchArgs,
    /// Stop after this much real time, and report the result so far [default: a fixed amount of simulated work; no limit with --moments or --futures]
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) budget: Option<Duration>,
}

/// `firedrill report`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill report drill.toml                                   writes drill.html
  firedrill report drill.toml --seed 7 -o seven.html            another seed, another name
  firedrill report failure.json                                 the run that an artifact recorded

The report is a single HTML file that works offline. The same run gives the same \
bytes. Exits as `firedrill run` does: 0 when the drill passed, 1 or 3 when it did not.")]
pub(crate) struct ReportArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// Where to write the report [default: a file with the scenario's name, in this folder]
    #[arg(long, short, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) parallel: JobsArg,
}

/// `firedrill replay`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill replay failure.json                             check that it still matches the recording
  firedrill replay found/*.json                             each of them, one line each
  firedrill replay drill.toml                               two runs of a scenario, compared
  firedrill replay failure.json --format json | jq .change  what became of the failure, for scripts

An artifact contains its scenario, so later versions of firedrill can replay it. If the run \
differs, the output names the first fault or event that differs, and what happened to the failure.

Exit codes (with several files, the most severe):
  0    the same run, fault for fault and event for event, whether it failed or not
  1    the program behaves differently now: the failure is gone, differs, or came about differently
  2    a file is neither an artifact nor a valid scenario
  5    not deterministic: two new runs differ
  70   a bug in firedrill
  130  interrupted")]
pub(crate) struct ReplayArgs {
    /// Artifacts (*.json) of runs that failed, scenario files (*.toml), or folders of those
    #[arg(value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
    pub(crate) format: StoryFormat,
}

/// `firedrill init`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  firedrill init                                      in the current folder
  firedrill init my-drills                            in a folder, created if necessary
  firedrill init --program ./app --database postgresql --visit shop.har
                                                      a web service, and a recorded visit to it
  firedrill init --compose compose.yaml --jobs        the services of a Compose file, and jobs for them
  firedrill init --program ./kv                       three copies of a server, in any language
  firedrill init --driver register                    a stack, and a driver for its client library
  firedrill init --system                             drills of a state machine, in its Rust package
  firedrill init --turmoil simulation                 a workflow for the tests in tests/simulation.rs

Writes a first drill and .github/workflows/drills.yml, with comments. Existing files are not replaced.")]
pub(crate) struct InitArgs {
    /// Where to write [default: the current folder]
    #[arg(value_name = "FOLDER")]
    pub(crate) folder: Option<PathBuf>,
    /// Write a drill of this program, given as a command line
    #[arg(long, value_name = "COMMAND", conflicts_with = "system")]
    pub(crate) program: Option<String>,
    /// Write a stack, and a driver in Python for this workload
    #[arg(long, value_name = "WORKLOAD", conflicts_with = "system", value_parser = WORKLOADS)]
    pub(crate) driver: Option<String>,
    /// Write a drill of the services of this Compose file, or of the saved output of `docker compose config --format json`
    #[arg(long, value_name = "FILE", conflicts_with_all = ["system", "program", "driver", "turmoil"])]
    pub(crate) compose: Option<String>,
    /// For a web service: repeat the visit in this HAR file [default: write a script for one]
    #[arg(long, value_name = "HAR", conflicts_with_all = ["system", "driver", "turmoil"])]
    #[expect(clippy::option_option, reason = "clap's type for a flag whose value is optional")]
    pub(crate) visit: Option<Option<String>>,
    /// For a web service: submit jobs, and check that they are done
    #[arg(long, conflicts_with_all = ["system", "driver", "turmoil", "visit"])]
    pub(crate) jobs: bool,
    /// For a web service: its database or broker
    #[arg(long, value_name = "NAME", conflicts_with_all = ["system", "driver", "turmoil", "compose"], value_parser = super::init::web::database_names())]
    pub(crate) database: Option<String>,
    /// For a web service: its port [default: the one in its command or its Compose file, else 8000]
    #[arg(long, conflicts_with_all = ["system", "driver", "turmoil"], value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) port: Option<u16>,
    /// Write a test target that drills a state machine of your own, not the cluster that comes with firedrill
    #[arg(long)]
    pub(crate) system: bool,
    /// Write a workflow for the turmoil tests of this test target
    #[arg(long, value_name = "TARGET", conflicts_with_all = ["system", "program", "driver"])]
    pub(crate) turmoil: Option<String>,
    /// Where CI gets firedrill from: a git URL, or URL#COMMIT; for a Rust package also the folder of a checkout [default: where this
    /// binary came from]
    #[arg(long, value_name = "FOLDER|URL")]
    pub(crate) from: Option<String>,
    /// Replace files that already exist
    #[arg(long)]
    pub(crate) force: bool,
}

/// `firedrill validate`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  firedrill validate scenarios                        every scenario of a folder

Every error is reported with its position and a suggested fix. Exits with 0 if all files are valid, and otherwise with 2.")]
pub(crate) struct ValidateArgs {
    /// Scenario files, or folders of them
    #[arg(value_name = "FILE|FOLDER")]
    pub(crate) paths: Vec<PathBuf>,
}

/// `firedrill schema`.
#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  firedrill schema > scenario.schema.json

An editor that supports TOML schemas (taplo, Even Better TOML) completes and documents keys if a scenario \
begins with this line:

  #:schema ./scenario.schema.json")]
pub(crate) struct SchemaArgs {
    /// The kind of scenario file [default: the last possible value]
    #[arg(value_name = "BACK END")]
    pub(crate) backend: Option<String>,
}

/// `firedrill completions`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  source <(firedrill completions bash)                                      this shell, now
  firedrill completions bash > ~/.local/share/bash-completion/completions/firedrill
  firedrill completions fish > ~/.config/fish/completions/firedrill.fish
  firedrill completions zsh > ~/.zfunc/_firedrill                           a folder of your fpath")]
pub(crate) struct CompletionsArgs {
    /// Which shell
    #[arg(value_enum, value_name = "SHELL")]
    pub(crate) shell: clap_complete::Shell,
}

/// `firedrill help`.
#[derive(Debug, Args)]
pub(crate) struct HelpArgs {
    /// A topic or a command
    pub(crate) topic: Option<String>,
}

/// Reads `--history`.
fn history(text: &str) -> Result<PathBuf, String> {
    let file = PathBuf::from(text);
    let is_known = has_extension(&file, "edn") || has_extension(&file, "json");
    is_known
        .then_some(file)
        .ok_or_else(|| "its name ends in .edn for Elle, or in .json for Porcupine".to_owned())
}
