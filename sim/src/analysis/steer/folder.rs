//! A corpus on disk: ordinary scenario files, each with the reason why it is kept.
//!
//! Everything that was ever reached is the reason of some file. So a drill may lose every step that its own reasons do not need,
//! and a file can go once the files before it reach all that it does.

use std::path::{Path, PathBuf};
use std::{fs, io};

use xxhash_rust::xxh3::xxh3_64;

use super::corpus::{Corpus, Kept};
use super::drills::Drills;

/// How the names of the files begin that campaigns write. No other file is ever removed.
const PREFIX: &str = "reaches-";
/// Most letters of a reason in a name.
const NAME_MAX: usize = 40;
/// Most reasons that a file names.
const REASONS_MAX: usize = 6;

/// The scenario files of a corpus, in order. Creates the folder if it is not there yet.
///
/// # Errors
/// What is wrong with the folder, and what to do.
pub fn files(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let entries =
        fs::create_dir_all(folder).and_then(|()| fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>());
    let entries = entries.map_err(|error| unusable(folder, &error))?;
    let is_scenario =
        |name: &str| name.to_ascii_lowercase().ends_with(".toml") && !name.starts_with(['_', '.']);
    let scenarios = entries.iter().filter(|entry| entry.file_name().to_str().is_some_and(is_scenario));
    let mut files: Vec<PathBuf> = scenarios.map(fs::DirEntry::path).collect();
    files.sort();
    Ok(files)
}

/// Brings the folder of a corpus up to date with the first so many drills, if it has one. Once `hurry` says so, drills are written
/// without being shrunk.
///
/// # Errors
/// What is wrong with the folder, and what to do.
pub fn save<G: Drills>(
    corpus: &Corpus<G::Drill>,
    drills: &G,
    played: u64,
    hurry: &dyn Fn() -> bool,
) -> Result<(), String> {
    let Some(folder) = &corpus.steering.folder else { return Ok(()) };
    let state = corpus.state();
    let played = state.counted(played);
    let kept = state.kept_of(played);
    for ((file, _), number) in corpus.files.iter().zip(0..played) {
        // Another shard may have been first.
        if is_generated(file) && state.is_redundant(number) && file.exists() {
            fs::remove_file(file).map_err(|error| unusable(folder, &error))?;
        }
    }
    for kept in kept.iter().filter(|kept| corpus.file(kept.number).is_none()) {
        let (drill, about) = (shrunk(drills, kept, hurry), about(&kept.news));
        // With a hash in their names, the files of several machines can be copied into one folder.
        let hash = xxh3_64(drills.write(&drill, "", &about).as_bytes()) >> 40;
        let name = format!("{}-{hash:06x}", name(&kept.news[0]));
        let text = drills.write(&drill, &name, &about);
        write(&folder.join(format!("{name}.toml")), &text).map_err(|error| unusable(folder, &error))?;
    }
    Ok(())
}

/// Whether a campaign wrote this file.
pub(crate) fn is_generated(file: &Path) -> bool {
    file.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX))
}

/// All of it or nothing: half a file would stop the next campaign.
fn write(file: &Path, text: &str) -> io::Result<()> {
    let draft = file.with_extension(format!("{}.tmp", std::process::id()));
    fs::write(&draft, text)?;
    fs::rename(draft, file)
}

fn unusable(folder: &Path, error: &io::Error) -> String {
    format!("the corpus cannot be kept in {}: {error}; choose another folder with --corpus", folder.display())
}

/// Without the steps that its reasons do not need.
fn shrunk<G: Drills>(
    drills: &G,
    Kept { drill, news, .. }: &Kept<G::Drill>,
    hurry: &dyn Fn() -> bool,
) -> G::Drill {
    let is_enough = |drill: &G::Drill| {
        drills
            .reach(drill)
            .is_some_and(|reached| news.iter().all(|reason| reached.all().any(|one| one == reason)))
    };
    let mut least = drill.clone();
    for step in
        (0..drills.outline(drill).steps.len()).rev().take_while(|_| drills.is_worth_shrinking() && !hurry())
    {
        let mut outline = drills.outline(&least);
        // A host that nobody starts any more takes other steps with it.
        if step < outline.steps.len() {
            outline.steps.remove(step);
            least = drills.rebuild(&least, outline).filter(is_enough).unwrap_or(least);
        }
    }
    least
}

/// `reaches-kill-then-pause`.
fn name(reason: &str) -> String {
    let words = reason.split(|char: char| !char.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = words.collect::<Vec<_>>().join("-").to_lowercase();
    name.truncate(NAME_MAX);
    format!("{PREFIX}{}", name.trim_end_matches('-'))
}

fn about(news: &[String]) -> String {
    let (named, more) = news.split_at(news.len().min(REASONS_MAX));
    let more = if more.is_empty() { String::new() } else { format!("; and {} more", more.len()) };
    format!("Kept because it was the first to reach: {}{more}.", named.join("; "))
}
