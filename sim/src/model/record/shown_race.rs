//! The interleaving of two requests that a failed race is about.

use serde::{Deserialize, Serialize};

use crate::model::text::say::Fact;

/// Follows the text of a read whose result was outdated when its request went on.
const STALE: &str = "<- goes stale";

/// One of the two requests of a race.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Side {
    /// The first.
    A,
    /// The second.
    B,
}

impl Side {
    /// Both sides, A first.
    pub const BOTH: [Self; 2] = [Self::A, Self::B];

    /// Its position in [`Self::BOTH`].
    pub const fn index(self) -> usize {
        self as usize
    }

    /// The other request.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::A => Self::B,
            Self::B => Self::A,
        }
    }

    /// Its letter.
    pub const fn name(self) -> &'static str {
        match self {
            Self::A => "A",
            Self::B => "B",
        }
    }
}

/// Two requests side by side.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownRace {
    /// The method, the target and the body of A and of B.
    pub requests: [String; 2],
    /// What the services did for them, in the order in which it happened.
    pub steps: Vec<RaceStep>,
    /// The result of this interleaving, and then that of each serial order.
    pub results: Vec<RaceResult>,
}

/// A statement, another exchange or a file operation of one of the two requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaceStep {
    /// The request that it belongs to.
    pub side: Side,
    /// The step without its literals.
    pub text: String,
    /// Whether it is the read whose result the other request has outdated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stale: bool,
}

/// What came of the two requests in one order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaceResult {
    /// Such as `at once` or `A, then B`.
    pub order: String,
    /// The answers, and what the reads have shown afterwards.
    pub outcome: String,
}

impl RaceStep {
    /// Its text, with the mark of a stale read.
    pub(crate) fn marked(&self) -> String {
        if self.is_stale { format!("{} {STALE}", self.text) } else { self.text.clone() }
    }
}

impl ShownRace {
    pub(super) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let steps = self.steps.iter_mut().map(|step| &mut step.text);
        let outcomes = self.results.iter_mut().map(|result| &mut result.outcome);
        self.requests.iter_mut().chain(steps).chain(outcomes)
    }

    /// The race in one column, for formats that have labelled lines.
    pub(crate) fn facts(&self) -> Vec<Fact> {
        let requests = ["request A", "request B"].into_iter().zip(self.requests.clone());
        let steps = self.steps.iter().map(|step| (step.side.name(), step.marked()));
        let results =
            self.results.iter().map(|result| ("result", format!("{}: {}", result.order, result.outcome)));
        requests.chain(steps).chain(results).collect()
    }
}
