//! What became of each expectation of a file.

use serde::{Deserialize, Serialize};

use crate::model::file::Span;

/// One expectation at the end of a run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Expectation {
    /// The expectation in words.
    pub text: String,
    /// What became of it.
    pub state: ExpectationState,
    /// When it was decided, in microseconds of the drill.
    pub at_us: u64,
    /// What was seen instead.
    pub seen: Option<String>,
    /// Its place in the file.
    #[serde(skip)]
    pub span: Span,
}

/// What became of an [`Expectation`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExpectationState {
    /// It was met.
    Held,
    /// It was checked, and not met.
    Missed,
    /// Its `from` never came.
    NeverOpened,
    /// The run ended first.
    Undecided,
}

impl Expectation {
    /// Whether it was met.
    pub fn has_held(&self) -> bool {
        self.state == ExpectationState::Held
    }
}

impl ExpectationState {
    /// Why nothing was seen, in the states in which nothing was checked.
    pub(crate) const fn reason(self) -> Option<&'static str> {
        match self {
            Self::Held | Self::Missed => None,
            Self::NeverOpened => Some("its `from` never came, so it was not checked"),
            Self::Undecided => Some("the run ended before it was decided"),
        }
    }
}
