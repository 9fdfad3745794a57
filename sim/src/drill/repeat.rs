//! Whether a run repeats. What a seed shows is worth nothing if the next run shows something else.

use std::fmt;

use firedrill_world::{Duration, Instant};

use super::outcome::{Judged, Options, Outcome};
use super::play::run_drill;
use crate::file::Report;
use crate::say::time;
use crate::scenario::DrillSpec;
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
             `static`. In a program, the instruction RDRAND draws real randomness: statically linked C++ has it behind `std::random_device`.",
            time(at.since(Instant::ZERO))
        )
    }
}

/// Plays a scenario twice. The outcome, or where the two runs part.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration.
pub fn run_drill_twice<S: System>(
    system: &S,
    scenario: &DrillSpec,
    options: Options,
) -> Result<Result<Outcome, Parting>, Report> {
    let marked = Options { marks: true, ..options };
    let one = run_drill(system, scenario, marked)?;
    let other = run_drill(system, scenario, marked)?;
    let (one, other) = (Judged::of(scenario, one), Judged::of(scenario, other));
    Ok(parting(scenario, &one, &other).map_or(Ok(one.outcome), Err))
}

/// Where two runs that kept their marks diverge, if they do.
pub(crate) fn parting(scenario: &DrillSpec, one: &Judged, other: &Judged) -> Option<Parting> {
    let (first, second) = (&one.outcome, &other.outcome);
    if first.digest == second.digest {
        return None;
    }
    let event = first.marks.iter().zip(&second.marks).take_while(|(one, other)| one == other).count();
    let hosts: Vec<String> = scenario.hosts.iter().map(|host| host.name.clone()).collect();
    let happenings =
        [one, other].map(|run| Judged::happening(&run.outcome.marks, &run.labels, event, &hosts));
    let at = happenings.iter().flatten().map(|it| Instant::from_micros(it.at_us)).min().unwrap_or(first.end);
    let mut happened = happenings.map(|happening| match happening {
        Some(it) => format!("at {}: {}", time(Duration::from_micros(it.at_us)), it.text),
        None => "nothing more".to_owned(),
    });
    if happened[0] == happened[1] {
        happened[1] = "the same, and then sends, writes, reports or answers something else".to_owned();
    }
    Some(Parting { seed: first.seed, at, happened })
}
