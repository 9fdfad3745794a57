//! From arguments to scenario files, and what to print when there are none.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::called::name;
use crate::analysis::backend::Halt;
use crate::model::file::{self, Found, has_extension, nearest, refusal};

/// Where `init` puts scenarios.
const SCENARIOS: &str = "scenarios";
/// Files that lie beside drills and are none: the configuration of a real node, and that of a package.
const NO_DRILLS: [&str; 2] = ["firedrill.toml", "Cargo.toml"];

/// These paths, or the folder if there are none.
pub(super) fn or(paths: &[PathBuf], folder: Option<&Path>) -> Vec<PathBuf> {
    folder.filter(|_| paths.is_empty()).map_or_else(|| paths.to_vec(), |folder| vec![folder.to_owned()])
}

/// Every scenario file that the paths name, each once, in the given order.
///
/// # Errors
/// The first path that cannot be read, or is an artifact.
pub fn find(paths: &[PathBuf]) -> Result<Vec<Found>, Halt> {
    if let Some(path) = paths.iter().find(|path| has_extension(path, "json") && path.is_file()) {
        let error =
            io::Error::other("it is not a scenario; to run an artifact again, use `firedrill replay`");
        return Err(unreadable(path, &error));
    }
    file::find(paths, &NO_DRILLS).map_err(|file::Unreadable { path, error }| unreadable(&path, &error))
}

/// Checks that there is something at a path.
pub(super) fn exists(path: &Path) -> Result<(), Halt> {
    path.metadata().map(drop).map_err(|error| unreadable(path, &error))
}

/// The scenario or folder of scenarios with this name, for people who type `partition-heal`.
fn meant_by(name: &Path) -> Option<PathBuf> {
    let known = file::find(&[PathBuf::from(SCENARIOS)], &NO_DRILLS).ok()?;
    let known = known.iter().flat_map(|found| found.path.ancestors());
    let stem = |path: &Path| path.file_stem().map(std::ffi::OsStr::to_owned);
    known
        .filter(|path| *path != Path::new(SCENARIOS))
        .find(|path| stem(path) == stem(name))
        .map(Path::to_path_buf)
}

/// Why a path cannot be read, and what may have been meant.
fn unreadable(path: &Path, error: &io::Error) -> Halt {
    let said = refusal::reading(path, error);
    Halt::Usage(match meant_by(path).or_else(|| neighbour(path)) {
        _ if error.kind() != io::ErrorKind::NotFound => said,
        _ if path == Path::new(SCENARIOS) => {
            format!("there is no folder `{SCENARIOS}` here; `firedrill init` creates one, with a first drill")
        }
        Some(meant) => format!("{said}; did you mean {}?", meant.display()),
        None if name().starts_with("cargo ") && path.is_relative() => {
            let here = std::env::current_dir().unwrap_or_default();
            format!(
                "{said} in {}; cargo plays drills in the folder of their package, so write the path from there",
                here.display()
            )
        }
        None if Path::new(SCENARIOS).is_dir() => {
            format!("{said}; `firedrill list scenarios` lists those in the folder `{SCENARIOS}`")
        }
        None => format!("{said}; name a scenario file (*.toml), or a folder of them"),
    })
}

/// Neighbours of a path that does not exist, with nearly the same name. A common file extension does not count as
/// similar.
fn neighbour(path: &Path) -> Option<PathBuf> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let entries = std::fs::read_dir(folder.unwrap_or(Path::new("."))).ok()?;
    let mut names: Vec<_> =
        entries.filter_map(|entry| Some(PathBuf::from(entry.ok()?.file_name()))).collect();
    names.sort();
    let stem = |path: &Path| path.file_stem()?.to_str().map(str::to_owned);
    let stems: Vec<_> = names.iter().filter_map(|name| stem(name)).collect();
    let near = nearest(&stem(path)?, stems.iter().map(String::as_str))?;
    let name = names
        .iter()
        .find(|name| name.extension() == path.extension() && stem(name).as_deref() == Some(near))?;
    Some(path.with_file_name(name))
}

/// The error for paths that hold no scenario, with an explanation of what a scenario is.
pub(crate) fn nothing_in(paths: &[PathBuf]) -> String {
    let paths: Vec<_> = paths.iter().map(|path| path.display().to_string()).collect();
    format!("no scenario (*.toml) in {}", paths.join(", "))
}

/// Whether a file can be written, as far as this can be checked beforehand: better to fail now than after an hour of
/// playing.
pub(crate) fn writable(path: &Path) -> Result<(), String> {
    let refused = match std::fs::metadata(path) {
        Ok(found) if found.is_dir() => io::ErrorKind::IsADirectory.into(),
        // Opening a file changes nothing in it. A pipe would notice.
        Ok(found) if found.is_file() => match std::fs::File::options().append(true).open(path) {
            Ok(_) => return Ok(()),
            Err(error) => error,
        },
        Ok(_) => return Ok(()),
        Err(error) => {
            let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
            if folder.is_none_or(Path::is_dir) {
                return Ok(());
            }
            error
        }
    };
    Err(refusal::writing(path, &refused))
}

/// Writes a file.
///
/// # Errors
/// Why it cannot be written.
pub fn put(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|error| refusal::writing(path, &error))
}

/// The command that the comment at the top of a finding gives for running it.
pub(super) fn command_in_comment(text: &str) -> Option<&str> {
    text.lines().take_while(|line| line.starts_with('#')).find_map(|line| line.strip_prefix("# Run: "))
}

/// The guard that the comment at the top of a scenario turns off, if that comment says how to run it.
pub(super) fn sabotage_in_comment(path: &Path) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    let mut words = command_in_comment(&text)?.split_whitespace();
    words.find(|word| *word == "--sabotage")?;
    words.next().map(str::to_owned)
}
