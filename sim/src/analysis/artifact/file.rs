//! The keys of an artifact, and reading them.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use super::error::{self, ArtifactError, plain};
use super::trail::{self, Mark};
use crate::model::outcome::{Applied, Failure, Violation};

/// The layout that this version writes, and the latest that it reads.
pub const FORMAT: u32 = error::FORMAT;
/// The layout of the first release. It has the same keys, but another digest function, and 6 bits of a mark for its host.
pub const FORMAT_FIRST: u32 = 1;
/// Largest file that is read, in bytes: some tens of millions of events.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// One recorded run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Artifact {
    /// The layout: [`FORMAT`], or an earlier one if it was read from a file.
    pub format: u32,
    /// The version of firedrill that recorded it.
    pub firedrill: String,
    /// What failed; `None` for a run that passed.
    #[serde(deserialize_with = "required")]
    pub failure: Option<Failure>,
    /// The broken invariant, where one broke.
    #[serde(deserialize_with = "required")]
    pub violation: Option<Told>,
    /// Expectations that did not hold, each with what was seen instead, and steps that never fired.
    pub missed: Vec<String>,
    /// The path of the scenario when it was recorded: a name for people, never read.
    pub path: String,
    /// The seed of the run.
    pub seed: u64,
    /// The flags of its back end, which the scenario chooses.
    #[serde(flatten)]
    pub settings: BTreeMap<String, Value>,
    /// The digest of the run.
    pub digest: String,
    /// Events of the run.
    pub events: u64,
    /// The scenario file, as text.
    pub scenario: String,
    /// The files of the recording machine that its programs read, each with a hash.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// The faults as they were applied.
    pub schedule: Vec<Applied>,
    /// A mark of each event.
    #[serde(with = "trail")]
    pub trail: Vec<Mark>,
}

/// A violated invariant as it was reported; see [`Violation`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Told {
    /// The oracle's name.
    pub oracle: String,
    /// What it demands, in a sentence.
    pub invariant: String,
    /// When, in microseconds of the run.
    pub at_us: u64,
    /// The nodes concerned.
    pub nodes: Vec<String>,
    /// One fact …
    pub fact: String,
    /// … and the fact that contradicts it.
    pub contradiction: String,
    /// Whether it is about liveness rather than safety.
    pub liveness: bool,
}

impl From<&Violation> for Told {
    fn from(violation: &Violation) -> Self {
        Self {
            oracle: violation.oracle.to_owned(),
            invariant: violation.invariant.to_owned(),
            at_us: violation.at_us,
            nodes: violation.nodes.clone(),
            fact: violation.fact.clone(),
            contradiction: violation.contradiction.clone(),
            liveness: violation.liveness,
        }
    }
}

impl Artifact {
    /// Reads a file's text. `path` is what messages call it. Its back end has yet to check the scenario.
    ///
    /// # Errors
    /// What is wrong with it, and what to do.
    pub fn from_json(text: &str, path: &str) -> Result<Self, ArtifactError> {
        let path = || path.to_owned();
        let value: Value = serde_json::from_str(text).map_err(|error| ArtifactError::NotJson {
            path: path(),
            line: error.line(),
            column: error.column(),
            why: if text.trim().is_empty() { "it is empty".to_owned() } else { plain(&error) },
        })?;
        let known = u64::from(FORMAT_FIRST)..=u64::from(FORMAT);
        match value.get("format") {
            Some(Value::Number(format)) if format.as_u64().is_some_and(|format| known.contains(&format)) => {}
            Some(Value::Number(format)) => {
                let by = value.get("firedrill").and_then(Value::as_str);
                let by = by.map_or_else(String::new, |version| format!(" ({version})"));
                return Err(ArtifactError::Format { path: path(), found: format.to_string(), by });
            }
            Some(_) | None => return Err(ArtifactError::NoFormat { path: path() }),
        }
        drop(value);
        // Once more from the text, which knows its lines.
        let mut artifact: Self =
            serde_json::from_str(text).map_err(|error| ArtifactError::shape(&path(), &error))?;
        if artifact.format == FORMAT_FIRST {
            trail::keep_hosts_of_first_format(&mut artifact.trail);
        }
        // A drill may fail before its first event: a node panics while it boots, or loses power at once.
        let (marks, events) = (artifact.trail.len(), artifact.events);
        if marks as u64 != events || marks == 0 && artifact.failure.is_none() {
            return Err(ArtifactError::Trail { path: path(), marks, events });
        }
        Ok(artifact)
    }

    /// The file's text.
    pub fn to_json(&self) -> String {
        // Nothing here has keys that are no strings or values that refuse to be written.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Whether this version's digest function made the digest and the marks. If not, only the hosts of the marks can be
    /// compared with another run.
    pub const fn has_comparable_digests(&self) -> bool {
        self.format != FORMAT_FIRST
    }
}

/// A key that may hold `null` but may not be absent: what is not said is not the same as what is not so.
///
/// # Errors
/// Those of the value.
pub fn required<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    Option::deserialize(deserializer)
}

/// The text of an artifact.
///
/// # Errors
/// Why it cannot be read.
pub fn read(path: &Path) -> Result<String, ArtifactError> {
    crate::model::file::read_up_to(path, FILE_BYTES_MAX, "an artifact has at most 1 GiB")
        .map_err(|error: io::Error| ArtifactError::Unreadable { path: path.display().to_string(), error })
}

/// The field `missed` of an artifact, from each expectation that did not hold with what was seen instead, and the unfired steps.
pub fn missed_lines<'a>(
    expectations: impl Iterator<Item = (&'a str, Option<&'a str>)>,
    unfired: impl Iterator<Item = &'a str>,
) -> Vec<String> {
    let expectations = expectations.map(|(text, seen)| match seen {
        Some(seen) => format!("{text} (seen: {seen})"),
        None => text.to_owned(),
    });
    expectations.chain(unfired.map(|step| format!("never fired: {step}"))).collect()
}
