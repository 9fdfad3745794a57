//! The interface of a generator of drills.

use super::coverage;
use super::venue::{Mix, Venue};
use crate::scenario::Scenario;

/// What a campaign is about: a generator of drills, and what they have to reach together.
pub trait Profile: Sync {
    /// Its name on the command line.
    fn name(&self) -> &'static str;

    /// What it drills, in a sentence.
    fn about(&self) -> &'static str;

    /// The drill of a seed. It is valid for the venue, ends all its faults by its time limit, and is the same for the
    /// same seed and venue, always.
    fn draw(&self, seed: u64, venue: Venue) -> Scenario;

    /// Where the drill of a seed runs.
    fn venue(&self, seed: u64, mix: Mix) -> Venue {
        mix.venue(seed)
    }

    /// What a campaign must have reached, some time, to have tested anything.
    fn sometimes(&self) -> &'static [coverage::Goal];
}

/// A drill, and where it runs.
pub type Drill = (Scenario, Venue);
