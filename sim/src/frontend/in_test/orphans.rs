//! Finds kept drills whose test has been renamed or removed. Nothing would play them, and their bugs could return unnoticed.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Once;

use super::place::{KEPT, Place, folder_name};
use crate::model::file;

/// Set in the process that is asked for its tests.
const LISTING_VAR: &str = "FIREDRILL_LISTING";

/// Warns of each such folder, once in a process.
pub(super) fn report(place: &Place) {
    // A harness of the user's own has ignored `--list`.
    if std::env::var_os(LISTING_VAR).is_some() {
        std::process::exit(1);
    }

    static REPORTED: Once = Once::new();
    REPORTED.call_once(|| {
        let own = place.kept();
        let Some(target) = own.parent().filter(|_| place.test.is_some()) else { return };

        for folder in without_test(target, &own).into_iter().chain(without_target(target)) {
            let warning = format!(
                "warning: no test plays the drills in {}; if their test was renamed, rename this folder too\n",
                folder.display()
            );
            // libtest captures `println!`, but not the stream itself.
            let _unheard = std::io::stdout().write_all(warning.as_bytes());
        }
    });
}

fn without_test(target: &Path, own: &Path) -> Vec<PathBuf> {
    let mut folders = folders_with_drills(target, own);
    let Some(tests) = folders.first().and_then(|_| tests()) else { return Vec::new() };

    folders.retain(|folder| {
        // The second drill of a test has the suffix `-2`.
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        !tests.iter().any(|test| name.split('-').next() == Some(test))
    });
    folders
}

/// The folders of the tests of this binary.
fn tests() -> Option<Vec<String>> {
    let mut command = Command::new(std::env::current_exe().ok()?);
    command.args(["--list", "--format", "terse"]).env(LISTING_VAR, "1").stdin(Stdio::null());
    let output = command.output().ok().filter(|output| output.status.success())?;

    let listing = String::from_utf8_lossy(&output.stdout);
    Some(listing.lines().filter_map(|line| line.strip_suffix(": test")).map(folder_name).collect())
}

fn without_target(own: &Path) -> Vec<PathBuf> {
    let Ok(manifest) = fs::read_to_string("Cargo.toml") else { return Vec::new() };
    let is_target = |name: &String| {
        let exists = |folder| {
            [".rs", "/main.rs"].iter().any(|end| Path::new(&format!("{folder}/{name}{end}")).exists())
        };
        manifest.contains(&format!("\"{name}\""))
            || ["tests", "examples", "benches", "src/bin"].into_iter().any(exists)
    };

    let mut folders = folders_with_drills(Path::new(KEPT), own);
    folders.retain(|folder| {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let has_tests = !folders_with_drills(folder, own).is_empty();
        has_tests && ![name.to_string(), name.replace('_', "-")].iter().any(is_target)
    });
    folders
}

fn folders_with_drills(parent: &Path, except: &Path) -> Vec<PathBuf> {
    let has_drills =
        |path: &PathBuf| file::find(std::slice::from_ref(path), &[]).is_ok_and(|found| !found.is_empty());
    let paths = fs::read_dir(parent).into_iter().flatten().flatten().map(|entry| entry.path());

    let mut folders: Vec<PathBuf> =
        paths.filter(|path| path.is_dir() && path != except).filter(has_drills).collect();
    folders.sort();
    folders
}
