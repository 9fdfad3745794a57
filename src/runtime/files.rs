//! Tokens and secrets from files, one per line, which are read again and again so that they change without a restart.
//!
//! Invariants: no message contains a line; a file that cannot be read changes nothing.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tracing::{info, warn};

use crate::refusal;

/// How often files are read again.
const REREAD: Duration = Duration::from_secs(10);

/// Why a file has nothing to offer. Its content is never repeated.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum LinesError {
    /// The file cannot be read.
    #[error("{0}; {1} names it")]
    File(String, &'static str),
    /// The file is empty.
    #[error("{path} has no {what}: write one into it (openssl rand -hex 32), or remove {key}")]
    Empty {
        /// Which.
        path: PathBuf,
        /// What it should have.
        what: &'static str,
        /// The key that names it.
        key: &'static str,
    },
    /// A line breaks a rule.
    #[error("{path}, line {line}: the {what} {why}")]
    Line {
        /// Which.
        path: PathBuf,
        /// Counts from 1.
        line: usize,
        /// What it should have been.
        what: &'static str,
        /// What is wrong.
        why: String,
    },
}

/// The lines of a file, which `key` names: each is a `what`.
pub fn lines<T, E: Display>(
    path: &Path,
    key: &'static str,
    what: &'static str,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<Vec<T>, LinesError> {
    let text =
        std::fs::read_to_string(path).map_err(|why| LinesError::File(refusal::reading(path, &why), key))?;
    let lines = text.lines().map(str::trim).enumerate().filter(|(_, line)| !line.is_empty());
    let lines = lines.map(|(index, line)| {
        let wrong = |why: E| (index + 1, why.to_string());
        parse(line).map_err(wrong).map_err(|(line, why)| LinesError::Line {
            path: path.to_owned(),
            line,
            what,
            why,
        })
    });
    let lines = lines.collect::<Result<Vec<_>, _>>()?;
    if lines.is_empty() { Err(LinesError::Empty { path: path.to_owned(), what, key }) } else { Ok(lines) }
}

/// Reads files again and again, for ever. `replace` gets what was read, and returns whether that is new.
pub async fn follow<T: Send + 'static>(
    what: &'static str,
    read: impl Fn() -> Result<T, LinesError> + Clone + Send + 'static,
    mut replace: impl FnMut(T) -> bool,
) {
    let mut told = None;
    loop {
        tokio::time::sleep(REREAD).await;
        // A volume that hangs must not hold up other tasks.
        let Ok(read) = tokio::task::spawn_blocking(read.clone()).await else { continue };
        match read {
            Ok(new) => {
                told = None;
                if replace(new) {
                    info!("{what} have changed");
                }
            }
            Err(why) if told.as_ref() == Some(&why) => {}
            Err(why) => {
                warn!(%why, "{what} could not be read again and stay as they were");
                told = Some(why);
            }
        }
    }
}
