//! The arguments that `firedrill` understands, and the help that teaches them.
//!
//! [`prepare`] has the commands that run nothing.
//!
//! Absent: defaults that depend on a scenario. A missing seed comes from the file, a missing wire from its verbs.

use firedrill::command::{CampaignArgs, RunFormat, SearchArgs, StoryFormat, seed, time};
use firedrill::results::Format;
use firedrill::seeds::Seeds;
use firedrill::terminal::Speed;

mod prepare;

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum};
use firedrill_drills::fuzz::{EngineMix, PROFILES, WireMix};
use firedrill_drills::sabotage::{self, SABOTAGE, Sabotage};

use super::topics;
pub(crate) use prepare::{
    CompletionsArgs, HelpArgs, InitArgs, ListArgs, ListWhat, SCENARIOS, SchemaArgs, ValidateArgs,
};

const LONG_ABOUT: &str = "\
Deterministic simulation testing and fault injection for small clusters.

A drill is a file: some nodes, some faults, and what must hold. The nodes run your server as it is, a state machine in \
Rust, or the cluster code that comes with firedrill. Time is simulated, and a run follows from a seed: the same seed \
gives the same run, bit for bit. A failure comes with the two facts that contradict each other.

To drill your server, start with `firedrill init --program COMMAND`, and read `firedrill help servers`. The options and \
most topics below are about the cluster that comes with firedrill.";

/// Deterministic simulation testing and fault injection for small clusters.
#[derive(Debug, Parser)]
#[command(name = "firedrill", version, long_about = LONG_ABOUT, after_help = topics::lesson())]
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
    /// Play random drills from seeds, then shrink and keep the ones that fail
    Fuzz(FuzzArgs),
    /// Make a failing drill as small as possible
    Shrink(ShrinkArgs),
    /// Tell the story of one drill: what broke, who believed what, and why
    Explain(ExplainArgs),
    /// Find the moment at which a failure became inevitable, and what decided it
    Why(WhyArgs),
    /// Draw one drill as a page: lanes, messages, faults, roles and numbers over time
    Report(ReportArgs),
    /// Run a recorded failure again: is it still the same run?
    Replay(ReplayArgs),
    /// Merge the reports of a campaign's shards, and end as the whole campaign would
    Merge(MergeArgs),
    /// Write a first drill, a node's configuration and a CI workflow to start from
    Init(InitArgs),
    /// Check scenario files without running them
    Validate(ValidateArgs),
    /// List scenarios, or the words that they are written in
    List(ListArgs),
    /// Print the JSON schema of scenario files, for editors
    Schema(SchemaArgs),
    /// Print a script with which a shell completes commands, options and names
    Completions(CompletionsArgs),
    /// Explain a topic, such as `scenario` or `exit-codes`, or a command
    Help(HelpArgs),
}

/// `firedrill run`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill run scenarios/gossip/partition-heal.toml            one drill, reported in full
  firedrill run scenarios                                       every drill, one line each
  firedrill run scenarios --engine turmoil                      every drill that turmoil can express
  firedrill run scenarios/gossip/pause.toml --seed 7 --twice    is seed 7 deterministic?
  firedrill run scenarios --format json | jq .verdict           one JSON object per line
  firedrill run scenarios/gossip/partition-heal.toml --watch    slow enough to follow
  firedrill run drill.toml --format perfetto > drill.json       for ui.perfetto.dev

A scenario that names a program has other options: add --help after the file.")]
pub(crate) struct RunArgs {
    /// Scenario files, or folders of them (names that begin with `_` are for includes and are skipped)
    #[arg(required = true, value_name = "FILE|FOLDER")]
    pub(crate) paths: Vec<PathBuf>,
    /// Seed of every random choice [default: the scenario's own]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub(crate) seed: Option<u64>,
    /// Play the seeds FROM..TO (without TO) one after the other, and report the first that fails
    #[arg(long, value_name = "RANGE", conflicts_with_all = ["seed", "twice", "report", "watch"])]
    pub(crate) seeds: Option<Seeds>,
    /// Run twice at once and compare every event
    #[arg(long)]
    pub(crate) twice: bool,
    /// Also draw the run as a page; for one scenario (`firedrill report` only draws the page)
    #[arg(long, value_name = "FILE", conflicts_with = "twice")]
    pub(crate) report: Option<PathBuf>,
    /// Show the run at a pace you can follow: a column for each node, with the faults across them; for one scenario
    #[arg(long, conflicts_with_all = ["twice", "format", "quiet"])]
    pub(crate) watch: bool,
    /// How fast to show it: 1x is real time [default: quiet stretches shortened, half a minute at most]
    #[arg(long, value_name = "N", requires = "watch")]
    pub(crate) speed: Option<Speed>,
    /// Turn off a guard of the protocol, to see what notices (`firedrill list sabotages`). With `all`, play the drill without
    /// each guard in turn: which one prevents this incident?
    #[arg(long, value_name = "NAME|all", value_parser = sabotages_or_all(), hide_possible_values = true)]
    pub(crate) sabotage: Option<SabotageArg>,
    /// Output format
    #[arg(long, value_enum, default_value_t = RunFormat::Told(Format::Text))]
    pub(crate) format: RunFormat,
    /// Print only failures and a last line
    #[arg(long, short, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Show every line of the timeline, and each of several drills in full
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// What runs the cluster
    #[arg(long, help_heading = "Engines", value_enum, default_value_t = EngineArg::Event)]
    pub(crate) engine: EngineArg,
    /// What travels over the event engine's network [default: full where a verb needs bytes, else fast]
    #[arg(long, help_heading = "Engines", value_enum)]
    pub(crate) wire: Option<WireArg>,
}

/// Over the options that drills of servers do not have.
const OURS: &str = "For the cluster that comes with firedrill";

/// `firedrill fuzz`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Your server:
  firedrill fuzz first-drill.toml                     random drills of the server in this file
  firedrill fuzz first-drill.toml --budget 10min      as many as that time allows
  firedrill fuzz first-drill.toml --help              all options for such files

The cluster that comes with firedrill:
  firedrill fuzz                                      2,000 seeds on all cores: a few seconds
  firedrill fuzz --budget 5min --seed-from-commit     five minutes, with new seeds for every commit
  firedrill fuzz --seeds 0..100000 --shard 1/4        the first of four equal parts
  firedrill fuzz --corpus corpus --until-quiet        until nothing new comes; keeps what was new
  firedrill fuzz --seeds 4711 --engine event          one seed again
  firedrill fuzz --sabotage refutation                until a drill notices that the guard is off
  firedrill fuzz --sabotage all                       the same for every guard, as a table
  firedrill fuzz --report campaign.html               with a page to look at

Most seeds run on the event engine with values for messages, one in 16 with real bytes, one in 500 on turmoil. \
Each kind of failure is shrunk, and its first seed kept as two files: a scenario for `firedrill run` and \
`firedrill explain`, and an artifact for `firedrill replay`. What is printed on standard output is the same for \
the same seeds, whatever --jobs is. Ctrl-C ends a campaign with the report so far.

Exit codes:
  0    every invariant held; with --sabotage all: something noticed for every guard
  1    an invariant did not hold
  2    wrong usage
  3    a cluster did not converge
  4    no seed was played, 5,000 seeds or more never reached a goal, or no drill noticed --sabotage
  70   a bug in firedrill
  130  interrupted, and nothing had failed until then")]
pub(crate) struct FuzzArgs {
    /// A drill of your server, whose [config] names a program: random drills are like it, and have other options
    /// (`firedrill fuzz FILE --help`)
    #[arg(value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    /// Seeds to play: FROM..TO (without TO), or one [default: 0..2000, or as many as the budget allows]
    #[arg(long, value_name = "RANGE")]
    pub(crate) seeds: Option<Seeds>,
    /// Where, how long and how many at a time.
    #[command(flatten)]
    pub(crate) campaign: CampaignArgs,
    /// Kind of drills to draw [default: gossip; with --sabotage, those that can show its guard]
    #[arg(long, help_heading = OURS, value_parser = profiles())]
    pub(crate) profile: Option<String>,
    /// Turn off a guard of the protocol and play until a drill notices (`firedrill list sabotages`), or `all` in turn;
    /// if none notices, the campaign fails with code 4
    #[arg(long, help_heading = OURS, value_name = "NAME|all", value_parser = sabotages_or_all(), hide_possible_values = true)]
    pub(crate) sabotage: Option<SabotageArg>,
    /// Also draw the result as a page: failures by cause, what was reached, the busiest seeds
    #[arg(long, help_heading = OURS, value_name = "FILE")]
    pub(crate) report: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Which engines take part
    #[arg(long, help_heading = OURS, value_enum, default_value_t = EngineMixArg::Mix)]
    pub(crate) engine: EngineMixArg,
    /// Which wires of the event engine take part
    #[arg(long, help_heading = OURS, value_enum, default_value_t = WireMixArg::Mix)]
    pub(crate) wire: WireMixArg,
}

/// A guard to turn off, or all in turn.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SabotageArg {
    /// Which; all when `None`.
    pub(crate) guard: Option<&'static Sabotage>,
}

/// Names of guards, and `all`.
fn sabotages_or_all() -> impl TypedValueParser<Value = SabotageArg> {
    let names = PossibleValuesParser::new(SABOTAGE.iter().map(|row| row.guard).chain(["all"]));
    names.map(|name| SabotageArg { guard: sabotage::find(&name) })
}

/// Names of profiles.
fn profiles() -> PossibleValuesParser {
    PossibleValuesParser::new(PROFILES.iter().map(|profile| profile.name()))
}

/// Which engines take part in a campaign.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum EngineMixArg {
    /// Mostly the event engine, one seed in 500 on turmoil
    Mix,
    /// The event engine alone
    Event,
    /// Turmoil alone
    Turmoil,
}

/// Which wires of the event engine take part in a campaign.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum WireMixArg {
    /// Mostly fast, one seed in 16 full
    Mix,
    /// Messages as values
    Fast,
    /// Real bytes, MACs and connections
    Full,
}

impl From<EngineMixArg> for EngineMix {
    fn from(engine: EngineMixArg) -> Self {
        match engine {
            EngineMixArg::Mix => Self::Mix,
            EngineMixArg::Event => Self::Event,
            EngineMixArg::Turmoil => Self::Turmoil,
        }
    }
}

impl From<WireMixArg> for WireMix {
    fn from(wire: WireMixArg) -> Self {
        match wire {
            WireMixArg::Mix => Self::Mix,
            WireMixArg::Fast => Self::Fast,
            WireMixArg::Full => Self::Full,
        }
    }
}

/// `firedrill merge`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  firedrill fuzz --seeds 0..10000 --shard 1/2 --format json > 1.json    on one machine
  firedrill fuzz --seeds 0..10000 --shard 2/2 --format json > 2.json    on another
  firedrill merge 1.json 2.json                                         the result of both
  firedrill merge 1.json 2.json --format sarif > campaign.sarif         for code scanning

Exit codes are the same as for a single campaign: 0 pass, 1 an invariant failed, 3 did not converge, 4 when nothing failed \
but a goal was missed, a shard is missing or no drill noticed a sabotage; 2 when the reports do not go together.

A seed fails when it was far busier than the rest of the campaign. That is judged again over all shards.")]
pub(crate) struct MergeArgs {
    /// One report for each shard, as `firedrill fuzz --format json` writes them
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Folder with the scenarios that the campaign kept, so that annotations can point to them
    #[arg(long, value_name = "FOLDER", default_value = "scenarios/regressions")]
    pub(crate) kept: PathBuf,
}

/// `firedrill shrink`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill shrink drill.toml -o small.toml           the smallest drill that fails like this one
  firedrill shrink drill.toml --seed 7 --budget 10s   from this seed; as small as ten seconds allow
  firedrill shrink failure.json                       the run that an artifact recorded

The small drill comes with a comment: what breaks, when, and how to run it. The same drill and seed give the \
same small drill, unless the budget cuts the search short.

Exit codes:
  0    there is a smaller drill, or no smaller one fails
  2    wrong usage, an invalid scenario, or --out cannot be written
  4    the drill passes: there is nothing to shrink
  130  interrupted; the smallest drill so far was written")]
pub(crate) struct ShrinkArgs {
    /// A scenario file that fails, or an artifact of a run that failed (*.json)
    #[arg(value_name = "FILE")]
    pub(crate) path: PathBuf,
    /// Where to write the small drill [default: standard output]
    #[arg(long, short, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Seed of every random choice [default: the scenario's own, or the artifact's]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub(crate) seed: Option<u64>,
    /// What runs the cluster [default: event, or the artifact's]
    #[arg(long, value_enum)]
    pub(crate) engine: Option<EngineArg>,
    /// What travels over the event engine's network [default: full where a verb needs bytes, else fast]
    #[arg(long, value_enum)]
    pub(crate) wire: Option<WireArg>,
    /// Turn off a guard of the protocol; the small drill shows what it is for (`firedrill list sabotages`)
    #[arg(long, value_name = "NAME", value_parser = sabotages(), hide_possible_values = true)]
    pub(crate) sabotage: Option<&'static Sabotage>,
    /// Real time that the search may take; most searches end within a second
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = time)]
    pub(crate) budget: Duration,
    /// Keep every node, under its name: the small drill tells the same incident
    #[arg(long)]
    pub(crate) keep_nodes: bool,
}

/// One run to look at.
#[derive(Debug, Clone, Args)]
pub(crate) struct CaseArgs {
    /// A scenario file, or an artifact of a run that failed (*.json)
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Seed of every random choice [default: the scenario's own, or the artifact's]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub(crate) seed: Option<u64>,
    /// What runs the cluster [default: event, or the artifact's]
    #[arg(long, value_enum)]
    pub(crate) engine: Option<EngineArg>,
    /// What travels over the event engine's network [default: full where a verb needs bytes, else fast, or the
    /// artifact's]
    #[arg(long, value_enum)]
    pub(crate) wire: Option<WireArg>,
    /// Turn off a guard of the protocol (`firedrill list sabotages`)
    #[arg(long, value_name = "NAME", value_parser = sabotages(), hide_possible_values = true)]
    pub(crate) sabotage: Option<&'static Sabotage>,
}

/// `firedrill explain`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill explain scenarios/gossip/partition-heal.toml        what a healthy cluster survives
  firedrill explain drill.toml --seed 7 --wire full             the failure that a run showed
  firedrill explain scenarios/gossip/clock-back-restart.toml --sabotage refutation
                                                                a failure on purpose
  firedrill explain failure.json                                the run that an artifact recorded

Ends as `firedrill run` does: 0 when the drill passed, 1 or 3 when it did not.")]
pub(crate) struct ExplainArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// Output format
    #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
    pub(crate) format: StoryFormat,
}

/// `firedrill why`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill why drill.toml --seed 7                   when was it too late?
  firedrill why drill.toml --report why.html          with a page: the curve above the lanes
  firedrill why failure.json --futures 200            the run of an artifact, with smaller jumps too
  firedrill why scenarios/gossip/clock-back-restart.toml --sabotage refutation
                                                      a failure on purpose

The drill is replayed up to many moments. From each it gets many other futures: other delays, losses and orders, and \
steps that are left out, moved or shortened. Where the share of failing futures jumps, something was decided.

Ends as `firedrill run` does when the drill fails, with 1 or 3, and with 4 when it passes.")]
pub(crate) struct WhyArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// How closely to look.
    #[command(flatten)]
    pub(crate) search: SearchArgs,
}

/// `firedrill report`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill report scenarios/issuance/failover-drill.toml       writes failover-drill.html
  firedrill report drill.toml --seed 7 -o seven.html            another seed, another name
  firedrill report scenarios/gossip/clock-back-restart.toml --sabotage refutation
                                                                a failure on purpose
  firedrill report failure.json                                 the run that an artifact recorded

The page is one file that needs no network: open it in a browser, attach it to an issue. The same run gives the same \
bytes. Ends as `firedrill run` does: 0 when the drill passed, 1 or 3 when it did not.")]
pub(crate) struct ReportArgs {
    /// Which run.
    #[command(flatten)]
    pub(crate) case: CaseArgs,
    /// Where to write the page [default: a file with the scenario's name, in this folder]
    #[arg(long, short, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
}

/// `firedrill replay`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
  firedrill replay failure.json                             is it still the run that was recorded?
  firedrill replay found/*.json                             each of them, one line each
  firedrill replay scenarios/gossip/pause.toml              two runs of a scenario, compared
  firedrill replay failure.json --format json | jq .change  what became of the failure, for scripts

An artifact holds the drill itself, so it replays after the generator that drew it has changed. If the run \
differs, the output names the first fault or event that differs, and what happened to the failure.

Exit codes; of several files, the most severe:
  0    the same run, fault for fault and event for event, whether it failed or not
  1    the program behaves differently now: the failure is gone, differs, or came about differently
  2    a file is neither an artifact nor a valid scenario
  5    not deterministic: two new runs differ
  70   a bug in firedrill
  130  interrupted")]
pub(crate) struct ReplayArgs {
    /// Artifacts (*.json) of runs that failed, or scenario files (*.toml)
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
    pub(crate) format: StoryFormat,
}

/// Names of guards, with a suggestion for one that does not exist.
fn sabotages() -> impl TypedValueParser<Value = &'static Sabotage> {
    let names = PossibleValuesParser::new(SABOTAGE.iter().map(|row| row.guard));
    names.try_map(|name| sabotage::find(&name).ok_or("there is no guard with this name"))
}

/// Which engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum EngineArg {
    /// Time jumps from event to event
    Event,
    /// The production network code on a simulated network
    Turmoil,
}

/// Which wire of the event engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum WireArg {
    /// Messages as values
    Fast,
    /// Real bytes, MACs and connections
    Full,
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_arguments_are_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_example_in_a_help_is_understood() {
        let mut examples = 0;
        for (name, text) in after_texts(&Cli::command()) {
            examples += topics::examples(&text);
            assert!(name == "firedrill" || text.contains("firedrill "), "{name} shows no example:\n{text}");
        }
        assert!(examples >= 40, "only {examples} examples: does the search still work?");
    }

    /// The text after the options of the command and of each subcommand, as written.
    fn after_texts(command: &clap::Command) -> Vec<(String, String)> {
        let own = command.get_after_help().map(|text| (command.get_name().to_owned(), text.to_string()));
        own.into_iter().chain(command.get_subcommands().flat_map(after_texts)).collect()
    }

    #[test]
    fn help_wraps_paragraphs_and_leaves_lists_as_they_are() {
        let texts = after_texts(&Cli::command());
        assert!(texts.len() >= 6, "{texts:?}");
        for (command, text) in texts {
            for block in text.split("\n\n") {
                // A paragraph is one line, which the terminal wraps; a list has lines that fit.
                let is_list = block.contains("\n  ");
                assert!(is_list || !block.contains('\n'), "{command}: a paragraph broken by hand:\n{block}");
                let longest = block.lines().map(crate::command::text::wrap::width).max().unwrap_or(0);
                assert!(!is_list || longest <= 100, "{command}: {longest} cells:\n{block}");
            }
        }
    }

    #[test]
    fn help_names_the_limits_that_are_enforced() {
        let fuzz = Cli::command().find_subcommand_mut("fuzz").unwrap().render_long_help().to_string();
        let thousands = |number: u64| crate::command::text::style::count(number);
        for limit in
            [thousands(u64::from(firedrill::command::JOBS_MAX)), thousands(firedrill::seeds::SHARDS_MAX)]
        {
            assert!(fuzz.contains(&format!("at most {limit}")), "{limit}: {fuzz}");
        }
    }
}
