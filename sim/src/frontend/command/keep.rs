//! `keep`: copies a finding to the regression tests.

use std::path::{Path, PathBuf};

use clap::Args;

use super::context::Context;
use super::files;
use super::folder::Folder;
use super::shell::quoted;
use crate::analysis::backend::{Halt, Source};
use crate::model::exit::Exit;
use crate::model::file::{has_extension, refusal};

/// `firedrill keep`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  firedrill keep findings/check-5.toml                copy it to scenarios/regressions
  firedrill keep findings/check-5.toml drills         to another folder

Existing files are never replaced. If the name is taken, a number is added to the name of the copy.")]
pub(crate) struct KeepArgs {
    /// A scenario file that `fuzz` has written
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Where the regression tests are [default: scenarios/regressions]
    #[arg(value_name = "FOLDER")]
    folder: Option<PathBuf>,
}

pub(super) fn keep(context: &mut Context<'_>, args: &KeepArgs) -> Result<Exit, Halt> {
    files::exists(&args.file)?;
    if has_extension(&args.file, "json") {
        return Err(format!("{} is an artifact; keep the *.toml beside it", args.file.display()).into());
    }
    if let Some(second) = args.folder.as_ref().filter(|folder| folder.is_file()) {
        return Err(format!("{} is not a folder; keep one finding at a time", second.display()).into());
    }
    context.scenario(&args.file)?;

    let usual = context.folder.unwrap_or(Path::new("scenarios")).join("regressions");
    let path = args.folder.as_ref().unwrap_or(&usual);
    let stem = args.file.file_stem().unwrap_or_default().to_string_lossy();

    let mut folder = Folder::new(path);
    let name = folder.add(&stem, &Source::read(&args.file)?.text);
    let kept = folder.file(&name, "toml");
    if let Some(error) = &folder.error {
        return Err(refusal::writing(&kept, error).into());
    }

    // The files that it includes may not be found from there.
    let case = context.scenario(&kept)?;
    writeln!(context.out, "Kept as {}. This plays it:", quoted(&kept.to_string_lossy()))?;
    writeln!(context.out, "{} run {}", context.program, case.file)?;
    if let Some(guard) = files::sabotage_in_comment(&kept) {
        writeln!(
            context.out,
            "It was found with a guard turned off. To see it fail, add --sabotage {guard}"
        )?;
    }
    Ok(Exit::Pass)
}
