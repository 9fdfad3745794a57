//! `firedrill help`: topics, each a screen of text, and the introduction below the command's own help.
//!
//! A text consists of paragraphs of one line each, which are wrapped to the terminal, and of lines that begin with two
//! spaces, which stay as they are. Every line that begins with `  firedrill ` is a command to copy, and the tests
//! parse it.
//!
//! Absent: what a command's `--help` explains, and the words of scenarios, which `firedrill list` takes from the
//! catalog.

use std::fmt::Write as _;
use std::io::{self, Write};

use clap::CommandFactory;
use clap::builder::PossibleValuesParser;
use firedrill::exit::Exit;

use super::cli::Cli;
use super::terminal_cells;
use super::text::style::{STRONG, paint};
use super::text::wrap::wrap;

/// A subject that belongs to no single command.
struct Topic {
    name: &'static str,
    /// What the reader learns, for the list.
    about: &'static str,
    text: &'static str,
}

macro_rules! topic {
    ($name:literal, $about:literal) => {
        Topic { name: $name, about: $about, text: include_str!(concat!("topics/", $name, ".txt")) }
    };
}

/// In the order in which a newcomer needs them.
const TOPICS: [Topic; 11] = [
    topic!("servers", "how to drill your own server, as it is"),
    topic!("scenario", "what a drill of the cluster looks like that comes with firedrill"),
    topic!("faults", "what a step does to the cluster, when, and to which nodes"),
    topic!("expectations", "what must hold, and when"),
    topic!("output", "how to read a run, and what to do if it failed"),
    topic!("words", "incarnation, tombstone, lease …: what they mean"),
    topic!("seeds", "why a failure can be reproduced"),
    topic!("engines", "what runs the cluster: three ways, the same rules"),
    topic!("sabotage", "how to see a failure when everything passes"),
    topic!("ci", "drills on every push"),
    topic!("exit-codes", "what a script learns without reading the output"),
];

/// What `help` explains besides topics. A constant, because the arguments cannot be queried while they are being
/// built.
const COMMANDS: [&str; 15] = [
    "run",
    "fuzz",
    "shrink",
    "explain",
    "why",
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

const FIRST: &str = "\
First drill:
  firedrill init --program ./my-server                  of your server: see `firedrill help servers`
  firedrill init --system                               of a state machine in Rust, in its package
  firedrill init                                        of the cluster that comes with firedrill
  firedrill run scenarios/gossip/partition-heal.toml    one of many, in a clone of the repository

When one fails:
  firedrill explain FILE        who believed what, and how it came to that
  firedrill why FILE            when it was too late, and what decided it
  firedrill report FILE         the same drawn: lanes, messages, faults, in one page

A drill of your own:
  firedrill list programs       everything that a drill of a server can say
  firedrill list verbs          what a step can do to the cluster that comes with firedrill
  firedrill list facts          what an expectation can demand
  firedrill validate FILE       every mistake at once, each with its line

";

/// Below the help of the command itself.
pub(super) fn lesson() -> String {
    format!("{FIRST}{}", index())
}

/// Every topic, one per line.
pub(super) fn index() -> String {
    let mut text = "Topics, as in `firedrill help servers`:".to_owned();
    for Topic { name, about, .. } in &TOPICS {
        // Writing to a string cannot fail.
        let _written = write!(text, "\n  {name:<12}  {about}");
    }
    text
}

/// What can be asked for.
pub(super) fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(TOPICS.iter().map(|topic| topic.name).chain(COMMANDS))
}

/// Explains a topic or a command; without either, the command as a whole.
pub(super) fn help(topic: Option<&str>, out: &mut dyn Write) -> io::Result<Exit> {
    if let Some(Topic { name, about, text }) = TOPICS.iter().find(|known| Some(known.name) == topic) {
        writeln!(out, "{}: {about}\n", paint(STRONG, name))?;
        let cells = terminal_cells();
        for line in text.lines() {
            let lines = if line.starts_with("  ") { vec![line.to_owned()] } else { wrap(line, cells) };
            writeln!(out, "{}", lines.join("\n"))?;
        }
        return Ok(Exit::Pass);
    }
    let mut cli = Cli::command();
    // Usage lines contain the full command only after this.
    cli.build();
    let command = topic.and_then(|name| cli.find_subcommand(name)).cloned();
    write!(out, "{}", command.unwrap_or(cli).render_long_help().ansi())?;
    Ok(Exit::Pass)
}

/// Parses every command to copy in a text, and returns how many there were.
#[cfg(test)]
#[track_caller]
pub(super) fn examples(text: &str) -> usize {
    use clap::Parser;
    let commands: Vec<&str> = text.lines().filter(|line| line.starts_with("  firedrill ")).collect();
    for line in &commands {
        // A comment follows after two spaces, a redirection after its sign.
        let command = line.trim().split("  ").next().unwrap_or(line);
        let command = command.split([';', '>', '|']).next().unwrap_or(command);
        if let Err(error) = Cli::try_parse_from(command.split_whitespace()) {
            assert_eq!(error.kind(), clap::error::ErrorKind::DisplayHelp, "{line}\n{error}");
        }
    }
    commands.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::text::wrap::width;
    use firedrill_drills::engine::EngineKind;
    use firedrill_drills::scenario::{LoadOptions, Scenario};

    #[test]
    fn every_topic_fits_a_screen_and_its_commands_are_understood() {
        for Topic { name, text, .. } in &TOPICS {
            assert!(text.lines().count() <= 50, "{name} is longer than a screen");
            let long = text.lines().find(|line| line.starts_with("  ") && width(line) > 100);
            assert_eq!(long, None, "{name}: this line is not wrapped");
            assert!(examples(text) > 0, "{name} shows no command");
        }
    }

    #[test]
    fn every_command_has_a_help_by_name() {
        let cli = Cli::command();
        let mut names: Vec<_> = cli.get_subcommands().map(clap::Command::get_name).collect();
        names.push(cli.get_name());
        assert_eq!(names, COMMANDS);
    }

    #[test]
    fn the_topic_of_exit_codes_has_each_of_them() {
        let topic = TOPICS.iter().find(|topic| topic.name == "exit-codes").unwrap();
        let told =
            topic.text.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()?.parse().ok());
        let all = [
            Exit::Pass,
            Exit::Violated,
            Exit::Invalid,
            Exit::Liveness,
            Exit::NothingRan,
            Exit::NotDeterministic,
            Exit::Internal,
            Exit::Interrupted,
        ];
        assert_eq!(told.collect::<Vec<u8>>(), all.map(Exit::code));
    }

    /// The lines of a topic that are TOML.
    fn toml_of(name: &str) -> String {
        let topic = TOPICS.iter().find(|topic| topic.name == name).unwrap();
        let lines = topic.text.lines().filter_map(|line| line.strip_prefix("  "));
        let lines = lines.filter(|line| line.starts_with('[') || line.contains(" = "));
        lines.fold(String::new(), |text, line| text + line + "\n")
    }

    #[test]
    fn what_the_topics_show_is_a_valid_scenario() {
        let drill = toml_of("scenario") + &toml_of("faults") + &toml_of("expectations");
        let path = std::env::temp_dir().join(format!("firedrill-topics-{}.toml", std::process::id()));
        std::fs::write(&path, &drill).unwrap();
        let read = Scenario::load(&path, LoadOptions::for_engine(EngineKind::Event));
        std::fs::remove_file(&path).unwrap();
        let read = read.unwrap_or_else(|problems| panic!("{problems}\n{drill}"));
        assert_eq!((read.steps.len(), read.expects.len()), (3, 4));
    }
}
