//! Fuzzing: drills drawn from seeds, each judged by every oracle, and campaigns of many drills.
//!
//! A [`Profile`] draws a [`Scenario`] from a seed for a [`Venue`] (engine and wire, drawn from the same seed by a [`Mix`]).
//! [`try_seed`] plays it, and `firedrill fuzz` plays many.
//!
//! The result is an ordinary scenario: a failure is written as a file, and can be replayed after the generator has
//! changed.
//!
//! Absent: clocks (the caller decides when a campaign has run long enough), files, text, and expectations: oracles
//! judge what must hold in every drill.

mod calls;
#[doc(hidden)]
pub mod campaign;
pub(crate) mod chosen;
pub mod coverage;
mod draw;
pub(crate) mod draws;
#[doc(hidden)]
pub mod finding;
mod gossip;
mod issuance;
mod netting;
mod planned;
#[doc(hidden)]
pub mod report;
pub mod sabotage;
pub mod steer;
pub(crate) mod unusual;
mod venue;

pub use firedrill::campaign::Totals;

#[doc(hidden)]
pub use self::chosen::partition_drill;
pub use self::gossip::Gossip;
pub use self::issuance::{Fencing, Issuance};
pub use self::netting::{All, Netting};
#[doc(hidden)]
pub use self::report::Report;
pub use self::venue::{EngineMix, Mix, Venue, WireMix};
use crate::drill::reach::Reach;
use crate::drill::{RunError, RunOptions, play};
use crate::outcome::Failure;
use crate::sabotage::Sabotage;
use crate::scenario::Scenario;
use firedrill::record::Record;

/// What a campaign is about: a generator of drills, and what they have to reach together.
pub trait Profile: Sync {
    /// Its name on the command line.
    fn name(&self) -> &'static str;

    /// What it drills, in a sentence.
    fn about(&self) -> &'static str;

    /// The drill of a seed. It is valid for the venue, ends all its faults by its time limit, and is the same for the
    /// same seed and venue, always.
    fn draw(&self, seed: u64, venue: Venue) -> Scenario;

    /// What a campaign must have reached, some time, to have tested anything.
    fn sometimes(&self) -> &'static [coverage::Goal];
}

/// Every profile there is.
pub const PROFILES: &[&dyn Profile] = &[&Gossip, &Issuance, &Fencing, &Netting, &All, &netting::Takeover];

/// The result of one seed.
#[derive(Debug, Clone)]
pub struct Tested {
    /// The seed.
    pub seed: u64,
    /// Where it ran.
    pub venue: Venue,
    /// What it reached.
    pub reach: Reach,
    /// Why it failed, if it did.
    pub failure: Option<Failure>,
    /// Inputs handled.
    pub events: u64,
    /// Virtual time, in microseconds.
    pub simulated_us: u64,
    /// Inputs a drill of this size is expected to handle; a campaign compares seeds by the quotient.
    pub expected: u64,
}

/// How the drill of a seed is run at its venue.
pub fn options(scenario: &Scenario, venue: Venue, sabotage: Option<&'static Sabotage>) -> RunOptions {
    RunOptions {
        engine: venue.engine(),
        wire: venue.wire(),
        tick_ms: venue.tick_ms(),
        sabotage,
        timeline: false,
        inputs_max: Some(inputs_max(scenario)),
        ..RunOptions::default()
    }
}

/// Plays the drill of one seed.
///
/// # Errors
/// [`RunError`] when a profile drew a drill that its venue cannot run.
pub fn try_seed(
    profile: &dyn Profile,
    seed: u64,
    mix: Mix,
    sabotage: Option<&'static Sabotage>,
) -> Result<Tested, RunError> {
    let venue = mix.venue(seed);
    try_drill(seed, &(profile.draw(seed, venue), venue), sabotage)
}

/// Plays the drill that stands for a seed.
fn try_drill(
    seed: u64,
    (scenario, venue): &steer::Drill,
    sabotage: Option<&'static Sabotage>,
) -> Result<Tested, RunError> {
    let run = play(scenario, &options(scenario, *venue, sabotage), None)?;
    Ok(tested(seed, *venue, scenario, &run.record, run.reach))
}

fn tested(seed: u64, venue: Venue, scenario: &Scenario, record: &Record, reach: Reach) -> Tested {
    Tested {
        seed,
        venue,
        failure: record.failure(),
        events: record.stats.events,
        simulated_us: record.end.as_micros(),
        expected: expected_inputs(scenario),
        reach,
    }
}

/// A run that needs this many times the expected inputs, or the bytes that cost as much, is cut short. Nudges, replays
/// and floods may turn one input into dozens, and a frame of the largest size counts as a hundred.
const INPUTS_BEYOND_EXPECTED: u64 = 1_000;

/// After so many inputs, a run of this drill counts as one that never ends.
pub(crate) fn inputs_max(scenario: &Scenario) -> u64 {
    expected_inputs(scenario).saturating_mul(INPUTS_BEYOND_EXPECTED)
}

/// Inputs that the pushes of a drill alone make, roughly: one wake and one frame a peer in each push interval.
fn expected_inputs(scenario: &Scenario) -> u64 {
    let hosts = scenario.hosts.len() as u64;
    let rounds = |host: &crate::scenario::model::Host| {
        let push_us = host.config.push_interval_ms.saturating_mul(1_000).max(1);
        u64::try_from(scenario.time_limit.as_micros()).unwrap_or(u64::MAX) / push_us
    };
    let rounds: u64 = scenario.hosts.iter().map(rounds).sum();
    (rounds * hosts).max(100)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::scenario::LoadOptions;

    /// What is drawn is a scenario like any other: written to a file, it is the same drill.
    #[test]
    #[ignore = "slow"]
    fn a_drawn_drill_reads_back_from_its_file_as_the_same_drill() {
        std::thread::scope(|scope| {
            for profile in PROFILES {
                let seeds = if profile.name() == "gossip" { 300 } else { 60 };
                scope.spawn(move || (0..seeds).for_each(|seed| reads_back(*profile, seed)));
            }
        });
    }

    fn reads_back(profile: &dyn Profile, seed: u64) {
        for venue in [Venue::Fast, Venue::Full, Venue::Turmoil] {
            let scenario = profile.draw(seed, venue);
            let text = scenario.to_toml();
            let read = Scenario::parse(
                &text,
                Path::new("drawn.toml"),
                &|_| Err(std::io::Error::other("nothing is included")),
                LoadOptions { engine: venue.engine(), wire: venue.wire(), oracles: &[] },
            )
            .unwrap_or_else(|report| panic!("seed {seed}, {venue:?}: {report:?}\n{text}"));
            assert_eq!(read.to_toml(), text, "seed {seed}");
            if venue == Venue::Fast {
                let digest = |scenario| {
                    crate::drill::run(scenario, &options(scenario, venue, None)).expect("it runs").digest
                };
                assert_eq!(digest(&read), digest(&scenario), "seed {seed}:\n{text}");
            }
        }
    }
}
