//! Calls the command of the journal.

use std::fs;
use std::path::{Path, PathBuf};

use crate::journal::Journal;

/// An empty folder for one test.
pub(crate) fn folder(test: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("sim-driver").join(test);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).expect("it can be created");
    folder
}

/// Writes a scenario of three nodes and six seconds, unless it says otherwise, and returns its path.
pub(crate) fn scenario(test: &str, text: &str) -> String {
    let path = folder(test).join("drill.toml");
    let nodes = if text.contains("nodes.") { "" } else { "nodes.count = 3\n" };
    let time_limit = if text.contains("time_limit") { "" } else { "time_limit = '6s'\n" };

    fs::write(&path, format!("{nodes}{time_limit}{text}")).expect("it can be written");
    path.display().to_string()
}

/// Returns what the command prints, with single spaces between the words.
#[track_caller]
pub(crate) fn command(arguments: &[&str], exit_code: u8) -> String {
    let mut out = Vec::new();
    let mut err = Vec::new();
    let owned = arguments.iter().map(|argument| (*argument).to_owned());
    let exit = firedrill::command::run(&Journal, Path::new("."), owned, &mut out, &mut err);

    let printed = String::from_utf8_lossy(&anstream::adapter::strip_bytes(&[out, err].concat()).into_vec())
        .into_owned();
    assert_eq!(exit.code(), exit_code, "{arguments:?}\n{printed}");
    printed.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ")
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no `{part}` in: {text}");
}
