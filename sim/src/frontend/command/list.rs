//! `list`, `validate` and `schema`: what there is, and whether it is valid.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::ArgMatches;

use super::cli::SCENARIOS;
use super::context::Context;
use super::{files, text};
use crate::analysis::backend::Halt;
use crate::model::exit::Exit;
use crate::model::file::Found;
use crate::output::terminal;
use crate::output::terminal::style::{BAD, FAINT, GOOD, STRONG, paint, plural};
use crate::output::terminal::wrap::hanging;

/// Checks each file without running it.
pub(super) fn validate(context: &mut Context<'_>, paths: &[PathBuf]) -> Result<Exit, Halt> {
    let paths = files::or(paths, context.folder);
    let found = files::find(&paths)?;
    if found.is_empty() {
        writeln!(context.err, "nothing to check: {}", files::nothing_in(&paths))?;
        return Ok(Exit::NothingRan);
    }
    let (mut valid, mut beyond, mut names) = (0, 0, BTreeMap::new());
    for Found { path, from_folder } in &found {
        match context.scenario(path).map(|case| case.drill.head().name) {
            Ok(name) => match names.insert((path.parent(), name.clone()), path) {
                None => valid += 1,
                // Results are listed by name.
                Some(other) => writeln!(
                    context.err,
                    "  × {} has the name `{name}`, and so has {}\n  help: names are unique in a folder",
                    path.display(),
                    other.display()
                )?,
            },
            Err(halt @ Halt::Beyond(_)) if *from_folder => {
                beyond += 1;
                writeln!(
                    context.out,
                    "{}",
                    paint(FAINT, format!("  - {}: {}", path.display(), halt.reasons()[0]))
                )?;
            }
            Err(halt) => write!(context.err, "{}", text::halted(&halt))?,
        }
    }
    let invalid = found.len() - valid - beyond;
    let (mark, style, exit) =
        if invalid == 0 { ("✓", GOOD, Exit::Pass) } else { ("✗", BAD, Exit::Invalid) };
    let mut text = format!("{} valid", plural(valid, "scenario"));
    for (number, what) in [(invalid, "invalid"), (beyond, "this engine cannot express it")] {
        if number > 0 {
            text.push_str(&format!(", {number} {what}"));
        }
    }
    writeln!(context.out, "  {} {text}", paint(style, mark))?;
    Ok(exit)
}

/// Lists scenarios, or a part of a back end's vocabulary. The command of one system lists its words unless it is told otherwise.
pub(super) fn list(context: &mut Context<'_>, matches: &ArgMatches) -> Result<Exit, Halt> {
    let asked = matches.subcommand();
    let mut listings = context.backends.iter().flat_map(|backend| backend.listings());
    if let Some(listing) =
        listings.find(|it| asked.map_or(context.folder.is_some(), |(name, _)| it.name == name))
    {
        (listing.write)(context.out)?;
        return Ok(Exit::Pass);
    }
    let named = asked.and_then(|(_, matches)| matches.get_many::<PathBuf>("paths"));
    let paths: Vec<PathBuf> = named.into_iter().flatten().cloned().collect();
    if asked.is_none() && !std::path::Path::new(SCENARIOS).exists() {
        let names: Vec<_> = context.backends.iter().flat_map(|it| it.listings()).map(|it| it.name).collect();
        let help =
            format!("name a folder after `list scenarios`, or list one of these: {}", names.join(", "));
        return Err(format!("there is no folder {SCENARIOS} here; {help}").into());
    }
    scenarios(context, &files::or(&paths, Some(context.folder.unwrap_or(SCENARIOS.as_ref()))))
}

fn scenarios(context: &mut Context<'_>, paths: &[PathBuf]) -> Result<Exit, Halt> {
    let found = files::find(paths)?;
    if found.is_empty() {
        writeln!(context.err, "{}", files::nothing_in(paths))?;
        return Ok(Exit::NothingRan);
    }
    let (mut exit, mut folder) = (Exit::Pass, None);
    for Found { path, .. } in &found {
        if folder.replace(path.parent()).is_some_and(|folder| folder != path.parent()) {
            writeln!(context.out)?;
        }
        let about =
            context.scenario(path).map(|case| hanging(&case.drill.head().about, 2, terminal::cells()));
        let about = about.unwrap_or_else(|_| {
            exit = Exit::Invalid;
            paint(BAD, "invalid: `firedrill validate` shows why").to_string()
        });
        writeln!(context.out, "{}\n  {about}", paint(STRONG, path.display()))?;
    }
    let count = plural(found.len(), "scenario");
    writeln!(
        context.out,
        "\n{count}; `{} run FILE` plays one and reports what happened",
        super::called::name()
    )?;
    Ok(exit)
}

/// Prints the JSON schema of a back end's files.
pub(super) fn schema(context: &mut Context<'_>, name: Option<&str>) -> Result<Exit, Halt> {
    let named = context.backends.iter().copied().find(|backend| Some(backend.name()) == name);
    writeln!(context.out, "{:#}", named.unwrap_or(context.default_backend()).schema())?;
    Ok(Exit::Pass)
}
