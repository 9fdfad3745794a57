//! The answer to "when was it too late?", as data. Times are microseconds of the run.

use serde::{Deserialize, Serialize};

/// When a failure became inevitable, and by what.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Why {
    /// What failed, in words.
    pub failure: String,
    /// When that showed.
    pub failed_us: u64,
    /// The answer, in a few sentences.
    pub summary: Vec<String>,
    /// How often it fails with its steps as written, and, if it has any, when they vary.
    pub curves: Vec<Curve>,
    /// Where a curve jumps, in the order of time.
    pub jumps: Vec<Jump>,
    /// How many futures were played.
    pub runs: usize,
}

/// Which steps a failure needs with its seed, by their positions.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Needs {
    /// Without any one of these it does not fail so.
    pub needed: Vec<usize>,
    /// Restarts that only bring back the nodes that those took down.
    pub revealing: Vec<usize>,
    /// There was no time to leave these out.
    pub untried: Vec<usize>,
}

/// What differs from future to future.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Varied {
    /// Delays, losses, orders and what clients ask.
    Luck,
    /// These, and the remaining steps.
    Steps,
}

/// The chance of failure over time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Curve {
    /// What its futures differ in.
    pub varied: Varied,
    /// In the order of time, from 0 to the failure.
    pub points: Vec<Point>,
}

/// The futures that begin at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Point {
    /// What happened before this is settled.
    pub at_us: u64,
    /// How many were played.
    pub futures: usize,
    /// How many of them failed.
    pub failed: usize,
}

impl Point {
    /// The chance of failure, rounded down: 100 means all.
    pub fn percent(self) -> usize {
        self.failed * 100 / self.futures.max(1)
    }
}

/// A short stretch of the run in which the chance of failure rose sharply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Jump {
    /// On which curve.
    pub varied: Varied,
    /// Where it begins.
    pub before: Point,
    /// Where it ends.
    pub after: Point,
    /// Both in a sentence.
    pub text: String,
    /// The steps that made it.
    pub steps: Vec<Decider>,
    /// What happened in between.
    pub events: Vec<Event>,
    /// If no node reported anything in between: the first later report that the surviving futures avoid.
    pub next: Option<Event>,
    /// What the futures that survived did differently, the strongest difference first.
    pub differences: Vec<Difference>,
}

/// A step that made a jump.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Decider {
    /// Its position in the file, from 0.
    pub step: usize,
    /// In words.
    pub text: String,
    /// It had begun earlier, and had now lasted long enough.
    pub lasted: bool,
}

/// Something that happened in a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// When.
    pub at_us: u64,
    /// Who did it.
    pub kind: EventKind,
    /// A sentence.
    pub text: String,
}

/// Who does something in a run, the most telling first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// A step fires, or its fault ends.
    Step,
    /// A node reports something.
    Node,
    /// A client asks.
    Client,
    /// A message leaves. Its delay and its loss are drawn then.
    Sent,
    /// A message arrives, a timer is due, or a disk answers.
    Input,
}

/// Something that is more common in futures that survived than in those that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// What.
    pub text: String,
    /// In how many percent of those that survived.
    pub survived_percent: usize,
    /// In how many percent of those that failed.
    pub failed_percent: usize,
}
