//! A contradiction between two facts, and the words for its times.

use std::time::Duration;

use firedrill_core::time::{Instant, micros};

/// Two facts that contradict each other, found by an oracle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broken {
    /// The nodes concerned.
    pub nodes: Vec<String>,
    /// One fact …
    pub fact: String,
    /// … and the one it contradicts.
    pub contradiction: String,
}

impl Broken {
    /// Boxed, because a finding is rare and a verdict is returned after every step.
    #[cold]
    pub fn new(nodes: Vec<String>, fact: String, contradiction: String) -> Box<Self> {
        Box::new(Self { nodes, fact, contradiction })
    }
}

/// A moment of the run, for a sentence: seconds with all six decimals.
pub(crate) fn clock(at: Instant) -> String {
    span(Duration::from_micros(at.as_micros()))
}

/// A duration, for a sentence.
pub(crate) fn span(duration: Duration) -> String {
    let micros = micros(duration);
    format!("{}.{:06} s", micros / 1_000_000, micros % 1_000_000)
}
