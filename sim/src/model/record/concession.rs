//! Guarantees that a run did without. Its configuration allows that, so they never change a verdict.

use serde::{Deserialize, Serialize};

/// The label of a concession among the facts of a run.
pub(crate) const GAVE_UP: &str = "gave up";

/// One guarantee that a run did without.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Concession {
    /// The guarantee in a few words, by which a campaign counts it.
    pub(crate) guarantee: String,
    /// What happened instead, with its figures.
    pub(crate) instead: String,
    /// What would prevent that.
    pub(crate) remedy: String,
}

impl Concession {
    pub(super) fn text(&self) -> String {
        format!("{}: {}; {}", self.guarantee, self.instead, self.remedy)
    }

    /// The text without the figures of one run.
    pub(super) fn general_text(&self) -> String {
        format!("{}; {}", self.guarantee, self.remedy)
    }
}
