//! Whether a run repeats. What a seed shows is worth nothing if the next run shows something else.

use std::fmt;

use firedrill_world::Instant;

use super::outcome::{Options, Outcome};
use super::play::run;
use super::trail::Mark;
use crate::file::Report;
use crate::say::time;
use crate::scenario::Scenario;
use crate::system::System;

/// Two runs of one scenario and one seed that part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parting {
    /// The seed.
    pub seed: u64,
    /// When.
    pub at: Instant,
    /// What happened in either run.
    pub happened: [String; 2],
}

impl fmt::Display for Parting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, at, happened: [one, other] } = self;
        write!(
            f,
            "not deterministic: two runs of seed {seed} diverge at {}\n  one    {one}\n  other  {other}\n\
             Look for randomness that does not come from `Boot::seed` (`thread_rng`, the order of a hash map), for a \
             clock other than the `Now` that a node is given (`SystemTime::now`, `Instant::now`), and for what runs share, such as a \
             `static`. In a program, the instruction RDRAND draws real randomness: C++ has it behind `std::random_device`.",
            time(at.since(Instant::ZERO))
        )
    }
}

/// Plays a scenario twice. The outcome, or where the two runs part.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration.
pub fn run_twice<S: System>(
    system: &S,
    scenario: &Scenario,
    options: Options,
) -> Result<Result<Outcome, Parting>, Report> {
    let marked = Options { marks: true, ..options };
    let (one, other) = (run(system, scenario, marked)?, run(system, scenario, marked)?);
    if one.digest == other.digest {
        return Ok(Ok(one));
    }
    let at = one.marks.iter().zip(&other.marks).position(|(one, other)| one != other);
    let at = at.unwrap_or_else(|| one.marks.len().min(other.marks.len()));
    let marks = [&one, &other].map(|outcome| outcome.marks.get(at));
    let mut happened =
        marks.map(|mark| mark.map_or_else(|| "nothing more".to_owned(), |mark| told(mark, scenario)));
    if happened[0] == happened[1] {
        happened[1] = "the same, and then sends, writes, reports or answers something else".to_owned();
    }
    let at = marks.into_iter().flatten().map(|mark| mark.at).min().unwrap_or(one.end);
    Ok(Err(Parting { seed: one.seed, at, happened }))
}

fn told(mark: &Mark, scenario: &Scenario) -> String {
    let hosts: Vec<String> = scenario.hosts.iter().map(|host| host.name.clone()).collect();
    format!("at {}: {}", time(mark.at.since(Instant::ZERO)), mark.happening(0, &hosts).text)
}
