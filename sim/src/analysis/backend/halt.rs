//! Why a drill, a campaign or a command has no result.

use std::collections::BTreeSet;
use std::time::SystemTime;
use std::{fmt, io};

use serde::{Deserialize, Serialize};

use crate::analysis::artifact::ArtifactError;
use crate::model::exit::Exit;
use crate::model::file::Report;

/// Why there is no result.
#[derive(Debug)]
pub enum Halt {
    /// A file is not a valid scenario.
    Invalid(Report),
    /// It is valid, but cannot be played with these flags. A folder does without it.
    Beyond(Report),
    /// A file is not a usable artifact.
    Artifact(Box<ArtifactError>),
    /// Something else is wrong with what was asked for: what, where, and what to do.
    Usage(String),
    /// Two runs of one seed differ.
    NotDeterministic(String),
    /// Ctrl-C or a budget ended the run, so many microseconds into it.
    Stopped(u64),
    /// A bug in firedrill.
    Internal(String),
    /// The output cannot be written.
    Output(io::Error),
}

impl Halt {
    pub(crate) const fn exit(&self) -> Exit {
        match self {
            Self::Invalid(_) | Self::Beyond(_) | Self::Artifact(_) | Self::Usage(_) => Exit::Invalid,
            Self::NotDeterministic(_) => Exit::NotDeterministic,
            Self::Stopped(_) => Exit::Interrupted,
            Self::Internal(_) | Self::Output(_) => Exit::Internal,
        }
    }

    /// What is wrong in a sentence, and inside a scenario.
    pub(crate) fn parts(&self) -> (Option<String>, Option<&Report>) {
        match self {
            Self::Invalid(report) | Self::Beyond(report) => (None, Some(report)),
            Self::Artifact(error) => {
                let report =
                    if let ArtifactError::Scenario { report, .. } = &**error { Some(report) } else { None };
                (Some(error.to_string()), report)
            }
            Self::Usage(why) | Self::NotDeterministic(why) | Self::Internal(why) => (Some(why.clone()), None),
            Self::Stopped(at_us) => {
                (Some(format!("interrupted at {} of the run", crate::model::text::say::moment(*at_us))), None)
            }
            Self::Output(error) => (
                Some(format!("the result cannot be written: {}", crate::model::file::refusal::using(error))),
                None,
            ),
        }
    }

    /// Every problem, a line each.
    pub(crate) fn reasons(&self) -> Vec<String> {
        let (why, report) = self.parts();
        why.into_iter()
            .chain(report.into_iter().flat_map(Report::problems).map(ToString::to_string))
            .collect()
    }
}

/// Files of the real machine that changed between two runs of one command, such as a program that was rebuilt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedFiles(Vec<String>);

impl ChangedFiles {
    /// Those of the files that were written or replaced after `time`; `None` if there is none.
    pub(crate) fn since(time: SystemTime, paths: impl Iterator<Item = String>) -> Option<Self> {
        let changed: Vec<String> =
            paths.filter(|path| changed_at(path).is_some_and(|at| at > time)).collect();
        (!changed.is_empty()).then_some(Self(changed))
    }

    /// The files of either.
    pub(crate) fn union(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        let paths: BTreeSet<String> = one.into_iter().chain(other).flat_map(|files| files.0).collect();
        (!paths.is_empty()).then(|| Self(paths.into_iter().collect()))
    }
}

/// The status change time, which even a rename or a copy that keeps the modification time sets.
#[cfg(unix)]
fn changed_at(path: &str) -> Option<SystemTime> {
    use std::os::unix::fs::MetadataExt as _;

    let metadata = std::fs::metadata(path).ok()?;
    let since_epoch =
        std::time::Duration::new(metadata.ctime().try_into().ok()?, metadata.ctime_nsec().try_into().ok()?);
    Some(SystemTime::UNIX_EPOCH + since_epoch)
}

#[cfg(not(unix))]
fn changed_at(path: &str) -> Option<SystemTime> {
    std::fs::metadata(path).ok()?.modified().ok()
}

impl fmt::Display for ChangedFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NAMED_MAX: usize = 3;

        let named = &self.0[..self.0.len().min(NAMED_MAX)];
        write!(f, "{}", crate::model::text::inert::line(&named.join(", ")))?;
        if self.0.len() > NAMED_MAX {
            write!(f, " and {} more", self.0.len() - NAMED_MAX)?;
        }
        write!(f, " changed while firedrill was running")
    }
}

impl From<ChangedFiles> for Halt {
    fn from(changed: ChangedFiles) -> Self {
        Self::Usage(format!(
            "{changed}, so two runs of one seed differ; run the command again when the build has finished"
        ))
    }
}

impl From<Report> for Halt {
    fn from(report: Report) -> Self {
        Self::Invalid(report)
    }
}

impl From<ArtifactError> for Halt {
    fn from(error: ArtifactError) -> Self {
        Self::Artifact(Box::new(error))
    }
}

impl From<String> for Halt {
    fn from(why: String) -> Self {
        Self::Usage(why)
    }
}

impl From<io::Error> for Halt {
    fn from(error: io::Error) -> Self {
        Self::Output(error)
    }
}
