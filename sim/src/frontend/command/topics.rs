//! `help`: topics, each a screen of text, and the introduction below the command's own help.
//!
//! Every line of a topic that begins with `  firedrill ` is a command to copy, and the tests parse it.

use std::io::Write;

use clap::builder::PossibleValuesParser;

use crate::adapters::interface::{Backend, Topic};
use crate::analysis::backend::Halt;
use crate::model::exit::Exit;
use crate::output::terminal;
use crate::output::terminal::style::{STRONG, paint};
use crate::output::terminal::wrap::{hanging, padded, width, wrap};

/// The topics of every back end.
const TOPICS: [Topic; 4] = [
    Topic {
        name: "output",
        about: "how to read a run, and what to do if it failed",
        text: include_str!("topics/output.txt"),
    },
    Topic { name: "seeds", about: "why a failure can be reproduced", text: include_str!("topics/seeds.txt") },
    Topic { name: "ci", about: "drills on every push", text: include_str!("topics/ci.txt") },
    Topic {
        name: "exit-codes",
        about: "what each exit code means",
        text: include_str!("topics/exit-codes.txt"),
    },
];

/// What `help` explains besides topics. A constant, because the arguments cannot be queried while they are being
/// built.
const COMMANDS: [&str; 17] = [
    "run",
    "fuzz",
    "keep",
    "shrink",
    "explain",
    "why",
    "look",
    "report",
    "replay",
    "merge",
    "init",
    "validate",
    "list",
    "schema",
    "completions",
    "help",
    "firedrill",
];

/// The commands that most people need, in the order in which they need them. The help lists them before the others.
const COMMON_COMMANDS: [&str; 6] = ["init", "run", "fuzz", "explain", "look", "keep"];

/// The width at which clap wraps the rest of the help.
const HELP_CELLS_MAX: usize = 100;

const FIRST: &str = "\
First drill:
  firedrill init --program ./app --database postgresql  for a web service
  firedrill init --program ./my-server                  for a server: see `firedrill help servers`
  firedrill init --system                               for a Rust state machine, in its package
  firedrill init --turmoil TARGET                       a CI workflow for your turmoil tests
  firedrill init                                        for the built-in cluster
  firedrill run scenarios/gossip/partition-heal.toml    an example, in a clone of the repository

When one fails:
  firedrill explain FILE        show node states and the events before the failure
  firedrill look FILE           inspect a server's threads, files and traffic
  firedrill report FILE         write an HTML report with a timeline
  firedrill keep FILE           make a finding a regression test

A drill of your own:
  firedrill list programs       the keys, verbs, facts and events for a server
  firedrill list keys           the keys for the cluster that comes with firedrill
  firedrill list verbs          what a step can do to that cluster
  firedrill list facts          what an expectation can require
  firedrill validate FILE       check for errors without running anything

";

/// In the order in which a newcomer needs them.
fn all(backends: &[&dyn Backend]) -> impl Iterator<Item = Topic> {
    backends.iter().flat_map(|backend| backend.topics()).copied().chain(TOPICS)
}

/// The layout of the command's own help. It is clap's, except that the commands are in two groups, which clap cannot do.
pub(super) fn help_template(cli: &clap::Command) -> String {
    let visible = || cli.get_subcommands().filter(|command| !command.is_hide_set());
    let common =
        COMMON_COMMANDS.iter().filter_map(|name| visible().find(|command| command.get_name() == *name));
    let others = visible().filter(|command| !COMMON_COMMANDS.contains(&command.get_name()));

    let styles = cli.get_styles();
    let heading = |text| paint(*styles.get_header(), text);
    let name_cells = visible().map(|command| width(command.get_name())).max().unwrap_or(0);
    let cells = terminal::cells().min(HELP_CELLS_MAX);
    let line = |command: &clap::Command| {
        let name = paint(*styles.get_literal(), padded(command.get_name(), name_cells));
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        format!("  {name}  {}\n", hanging(&about, name_cells + 4, cells))
    };

    let sections = [
        "{about-with-newline}\n{usage-heading} {usage}\n".to_owned(),
        format!("{}\n{}", heading("Commands:"), common.map(line).collect::<String>()),
        format!("{}\n{}", heading("More commands:"), others.map(line).collect::<String>()),
        format!("{}\n{{options}}{{after-help}}", heading("Options:")),
    ];
    sections.join("\n")
}

/// Below the help of the command itself.
pub(super) fn lesson(backends: &[&dyn Backend], is_of_a_system: bool) -> String {
    format!("{}{}", if is_of_a_system { "" } else { FIRST }, index(backends))
}

/// Every topic, one per line.
pub(super) fn index(backends: &[&dyn Backend]) -> String {
    let lines = all(backends).map(|Topic { name, about, .. }| format!("\n  {name:<12}  {about}"));
    format!("Topics, as in `firedrill help output`:{}", lines.collect::<String>())
}

/// What can be asked for.
pub(super) fn names(backends: &[&dyn Backend]) -> PossibleValuesParser {
    PossibleValuesParser::new(all(backends).map(|topic| topic.name).chain(COMMANDS))
}

/// Explains a topic or a command; without either, the command as a whole.
pub(super) fn help(
    backends: &[&dyn Backend],
    mut cli: clap::Command,
    topic: Option<&str>,
    out: &mut dyn Write,
) -> Result<Exit, Halt> {
    if let Some(Topic { name, about, text }) = all(backends).find(|known| Some(known.name) == topic) {
        writeln!(out, "{}: {about}\n", paint(STRONG, name))?;
        let cells = terminal::cells();
        for line in text.lines() {
            let lines = if line.starts_with("  ") { vec![line.to_owned()] } else { wrap(line, cells) };
            writeln!(out, "{}", lines.join("\n"))?;
        }
        return Ok(Exit::Pass);
    }
    // Usage lines contain the full command only after this.
    cli.build();
    let command = topic.and_then(|name| cli.find_subcommand(name)).cloned();
    write!(out, "{}", command.unwrap_or(cli).render_long_help().ansi())?;
    Ok(Exit::Pass)
}
