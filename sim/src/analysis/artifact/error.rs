//! Every way in which an artifact can be invalid, each with its remedy.

use std::io;
use std::path::Path;

use super::trail::Mark;
use crate::model::file::{Report, refusal};

/// The layout that this version writes, and the latest that it reads.
pub(super) const FORMAT: u32 = 2;

/// Why a file is no artifact.
#[derive(Debug, thiserror::Error)]
pub enum ArtifactError {
    /// It cannot be read.
    #[error(
        "{}; artifacts are the JSON files that a failed `firedrill fuzz` leaves behind",
        refusal::reading(Path::new(path), error)
    )]
    Unreadable {
        /// Which file.
        path: String,
        /// Why.
        error: io::Error,
    },
    /// It is no JSON.
    #[error(
        "{path}:{line}:{column} is not JSON ({why}); the file was cut off or edited, so record the failure again"
    )]
    NotJson {
        /// Which file.
        path: String,
        /// The line, from 1.
        line: usize,
        /// The column, from 1; 0 before the first.
        column: usize,
        /// What the parser says.
        why: String,
    },
    /// It is JSON, but nothing that firedrill wrote.
    #[error(
        "{path} is not an artifact: it has no numeric `format`; `firedrill fuzz` writes artifacts; to run a scenario file, its name must end in .toml"
    )]
    NoFormat {
        /// Which file.
        path: String,
    },
    /// A later version wrote it.
    #[error(
        "{path} has the format {found}, and this firedrill ({version}) reads format {FORMAT} and earlier; replay it \
         with the firedrill that wrote it{by}, or run the scenario it holds",
        version = env!("CARGO_PKG_VERSION")
    )]
    Format {
        /// Which file.
        path: String,
        /// Its format.
        found: String,
        /// The version that wrote it, as part of a sentence.
        by: String,
    },
    /// A key is missing or holds what it must not.
    #[error(
        "{path}:{line}:{column} is not a complete artifact: {why}; it was edited or cut, so record the failure again"
    )]
    Shape {
        /// Which file.
        path: String,
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// What is wrong.
        why: String,
    },
    /// The trail and the number of events contradict each other.
    #[error(
        "{path}: the trail holds {marks} events, but `events` says {events}; the file was edited or cut, so \
         record the failure again"
    )]
    Trail {
        /// Which file.
        path: String,
        /// Events of the trail.
        marks: usize,
        /// What the file says.
        events: u64,
    },
    /// The trail names a host that the scenario does not have.
    #[error(
        "{path}: event {event} of the trail happened on host {host}, but the scenario has only {hosts}; trail and \
         scenario are not of one run, so record the failure again"
    )]
    Host {
        /// Which file.
        path: String,
        /// Which event.
        event: usize,
        /// The host's number, from 1.
        host: usize,
        /// How many there are.
        hosts: usize,
    },
    /// A guard was off that this version does not have.
    #[error(
        "{path}: it was recorded with the guard `{guard}` off, and this firedrill has no such guard; replay it with \
         the firedrill that recorded it, {version}"
    )]
    Guard {
        /// Which file.
        path: String,
        /// The guard's name.
        guard: String,
        /// The version that recorded it.
        version: String,
    },
    /// The scenario in it is not valid here.
    #[error(
        "{path}: the scenario it holds is not valid for this firedrill; replay it with the firedrill that recorded \
         it, {version}"
    )]
    Scenario {
        /// Which file.
        path: String,
        /// The version that recorded it.
        version: String,
        /// What is wrong, each with its place in the scenario.
        report: Report,
    },
}

impl ArtifactError {
    /// A key of the file is missing, or holds what it must not.
    pub fn shape(path: &str, error: &serde_json::Error) -> Self {
        Self::Shape { path: path.to_owned(), line: error.line(), column: error.column(), why: plain(error) }
    }

    /// Checks that a trail names only hosts that its scenario has.
    ///
    /// # Errors
    /// The first event that does not.
    pub fn check_hosts(path: &str, trail: &[Mark], hosts: usize) -> Result<(), Self> {
        let Some(event) = trail.iter().position(|mark| mark.host().0 >= hosts) else { return Ok(()) };
        Err(Self::Host { path: path.to_owned(), event, host: trail[event].host().0 + 1, hosts })
    }
}

/// What is wrong, without the place, which is reported separately.
pub(super) fn plain(error: &serde_json::Error) -> String {
    if error.is_eof() {
        return "it ends in the middle".to_owned();
    }
    let text = error.to_string();
    text.split(" at line ").next().unwrap_or_default().to_owned()
}
