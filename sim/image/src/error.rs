//! The error of this crate: what is wrong and where, then what to do.

use std::path::Path;
use std::{fmt, io};

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// Why an image cannot be used. The message names the image and says what to do.
#[derive(Debug)]
#[non_exhaustive]
pub struct Error {
    problem: String,
    remedy: &'static str,
}

impl Error {
    pub(crate) fn new(problem: impl Into<String>, remedy: &'static str) -> Self {
        Self { problem: problem.into(), remedy }
    }

    pub(crate) fn damaged(why: impl fmt::Display) -> Self {
        Self::new(format!("damaged: {why}"), "Build or save the image again")
    }

    pub(crate) fn too_large(limit: impl fmt::Display) -> Self {
        Self::new(
            format!("too large: the limit is {limit}"),
            "Use a smaller image, or build it again if it is damaged",
        )
    }

    pub(crate) fn unreadable(path: &Path, why: io::Error) -> Self {
        Self::new(format!("cannot read {}: {why}", path.display()), "Check the path and its permissions")
    }

    pub(crate) fn unwritable(path: &Path, why: io::Error) -> Self {
        Self::new(
            format!("cannot write to the cache at {}: {why}", path.display()),
            "Check its permissions and free space, or set FIREDRILL_CACHE to another directory",
        )
    }

    /// Adds where the problem is. Callers add places from the inside out.
    pub(crate) fn at(self, place: impl fmt::Display) -> Self {
        Self::new(format!("{place}: {}", self.problem), self.remedy)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}. {}", self.problem, self.remedy)
    }
}

impl std::error::Error for Error {}
