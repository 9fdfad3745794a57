//! Fuzzing: drills drawn from seeds, each judged by every oracle, and campaigns of many drills.
//!
//! A [`Profile`] draws a [`Scenario`](crate::scenario::Scenario) from a seed for a [`Venue`] (engine and wire, drawn from the same seed by a [`Mix`]).
//! [`try_seed`] plays it, and `firedrill fuzz` plays many.
//!
//! The result is an ordinary scenario: a failure is written as a file, and can be replayed after the generator has
//! changed.
//!
//! Absent: clocks (the caller decides when a campaign has run long enough), files, text, and expectations: oracles
//! judge what must hold in every drill.

mod bursts;
pub(crate) mod calls;
pub(crate) mod chosen;
pub mod coverage;
mod deployments;
mod gossip;
mod issuance;
mod netting;

pub(crate) mod profile;
pub(crate) mod profiles;
pub(crate) mod rotation;
mod situations;
pub mod steer;
pub(crate) mod trial;
pub(crate) mod unusual;
mod venue;

pub use firedrill::campaign::Totals;

#[doc(hidden)]
pub use self::chosen::partition_drill;
pub use self::gossip::Gossip;
pub use self::issuance::{Fencing, Issuance};
pub use self::netting::{All, Netting};
pub use self::profile::Profile;
pub use self::profiles::PROFILES;
pub use self::trial::{Tested, options, try_seed};
pub use self::venue::{EngineMix, Mix, Venue, WireMix};
#[doc(hidden)]
pub use crate::compat::report::{self, Report};
pub use crate::compat::sabotage;
#[doc(hidden)]
pub use crate::compat::{campaign, finding};

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::scenario::{LoadOptions, Scenario};

    /// What is drawn is a scenario like any other: written to a file, it is the same drill.
    #[tier::ci]
    #[test]
    fn a_drawn_drill_reads_back_from_its_file_as_the_same_drill() {
        std::thread::scope(|scope| {
            for profile in PROFILES {
                // A turn of `promises` through all of its situations takes about 200 seeds.
                let seeds = if ["gossip", "promises"].contains(&profile.name()) { 300 } else { 60 };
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

            // Playing takes far longer than reading.
            if venue == Venue::Fast && tier::is_nightly!() {
                let digest = |scenario| {
                    crate::drill::run(scenario, &options(scenario, venue, None)).expect("it runs").digest
                };
                assert_eq!(digest(&read), digest(&scenario), "seed {seed}:\n{text}");
            }
        }
    }
}
