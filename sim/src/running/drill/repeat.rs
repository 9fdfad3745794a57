//! Whether a run repeats. What a seed shows is worth nothing if the next run shows something else.

use std::fmt;

use firedrill_world::{Duration, Instant};

use crate::model::record::Record;
use crate::model::scenario::DrillSpec;
use crate::model::text::say::time;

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

/// Where two runs that kept their marks diverge, if they do.
pub(crate) fn parting(scenario: &DrillSpec, first: &Record, second: &Record) -> Option<Parting> {
    if first.digest == second.digest {
        return None;
    }
    let event = first.marks.iter().zip(&second.marks).take_while(|(one, other)| one == other).count();
    let hosts: Vec<String> = scenario.hosts.iter().map(|host| host.name.clone()).collect();
    let happenings = [first, second]
        .map(|run| crate::model::record::trail::happening(&run.marks, &run.labels, event, &hosts));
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
