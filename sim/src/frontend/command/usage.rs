//! Errors for a wrong command line: clap's message with additional tips for newcomers.
//!
//! clap knows what is wrong. It does not know which command was meant when letters are swapped, that an option belongs
//! to another command, or what a correct line looks like; those are tips here. Examples come from the help.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, Error};

use crate::model::file::nearest;
use crate::output::terminal::style::plural;

/// Longest list of values that is printed; longer ones have to be looked up.
const VALUES_MAX: usize = 12;

/// The error for a command line with these arguments, with tips.
pub(super) fn with_tips(mut error: Error, root: &mut Command, args: &[OsString]) -> Error {
    root.build();
    let at = called(root, args);
    let mut tips = Vec::new();
    #[expect(clippy::wildcard_enum_match_arm, reason = "the kinds are clap's and open-ended")]
    match error.kind() {
        ErrorKind::InvalidSubcommand => tips.extend(which_command(&mut error, at)),
        ErrorKind::UnknownArgument => {
            // How to pass it as a value: nobody who mistypes an option wants that.
            error.remove(ContextKind::Suggested);
            if error.get(ContextKind::SuggestedArg).is_none() {
                tips.extend(whose_option(&error, root));
            }
        }
        ErrorKind::InvalidValue => tips.extend(long_list(&mut error)),
        ErrorKind::MissingRequiredArgument => {
            tips.extend(example(at).map(|example| format!("for example: {example}")));
        }
        _ => {}
    }
    if !tips.is_empty() {
        let tips = tips.into_iter().map(Into::into).collect();
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    error
}

/// The command that the arguments call, as far as they can be parsed.
fn called<'a>(root: &'a Command, args: &[OsString]) -> &'a Command {
    let words = args.iter().skip(1).filter(|word| !word.to_string_lossy().starts_with('-'));
    let mut at = root;
    for word in words {
        match at.find_subcommand(word) {
            Some(found) => at = found,
            None => break,
        }
    }
    at
}

/// A command that is nearer than clap's suggestion, or all of them.
fn which_command(error: &mut Error, at: &Command) -> Option<String> {
    if error.get(ContextKind::SuggestedSubcommand).is_some() {
        return None;
    }
    let word = text_of(error, ContextKind::InvalidSubcommand)?;
    let names: Vec<&str> = at.get_subcommands().map(Command::get_name).collect();
    if let Some(near) = nearest(&word, names.iter().copied()) {
        let near = ContextValue::String(near.to_owned());
        error.insert(ContextKind::SuggestedSubcommand, near);
        return None;
    }
    if word.ends_with(".toml") {
        return Some(format!("to run a drill: firedrill run {word}"));
    }
    Some(format!("the commands are {}", names.join(", ")))
}

/// The commands that have an option which this one lacks.
fn whose_option(error: &Error, root: &Command) -> Option<String> {
    let option = text_of(error, ContextKind::InvalidArg)?;
    let long = option.strip_prefix("--")?;
    let has = |command: &&Command| command.get_arguments().any(|argument| argument.get_long() == Some(long));
    let having: Vec<&str> = root.get_subcommands().filter(has).map(Command::get_name).collect();
    (!having.is_empty()).then(|| format!("{option} belongs to: {}", having.join(", ")))
}

/// Where to look the values up, instead of a list that fills the screen. There are that many guards and topics.
fn long_list(error: &mut Error) -> Option<String> {
    let Some(ContextValue::Strings(values)) = error.get(ContextKind::ValidValue) else { return None };
    if values.len() <= VALUES_MAX {
        return None;
    }
    // `all` is none.
    let there_are = plural(values.iter().filter(|value| *value != "all").count(), "guard");
    let is_guard =
        text_of(error, ContextKind::InvalidArg).is_some_and(|argument| argument.contains("sabotage"));
    error.remove(ContextKind::ValidValue);
    Some(match is_guard {
        true => format!("`firedrill list sabotages` lists all {there_are}"),
        false => "`firedrill help` lists the topics, `firedrill list verbs` what you can do to a cluster"
            .to_owned(),
    })
}

/// The first example of the command's help.
fn example(command: &Command) -> Option<String> {
    let help = command.get_after_help().or_else(|| command.get_after_long_help())?.to_string();
    let begins = format!("firedrill {} ", command.get_name());
    let line = help.lines().map(str::trim).find(|line| line.starts_with(&begins))?;
    // Its description follows in a column of its own.
    Some(line.split("  ").next().unwrap_or(line).to_owned())
}

fn text_of(error: &Error, kind: ContextKind) -> Option<String> {
    match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.clone()),
        _ => None,
    }
}
