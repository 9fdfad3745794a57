//! What steering has to know of the drills of a system.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::model::record::Firing;
use crate::model::scenario::Step;

/// How many earlier firings a firing is paired with at most.
const NEIGHBOURS_MAX: usize = 16;

/// The drills of a campaign.
pub trait Drills {
    /// One of them.
    type Drill: Clone;
    /// What its steps can wait for.
    type Event: Clone;

    /// The random drill of a seed.
    fn draw(&self, seed: u64) -> Self::Drill;

    /// The part of a drill that varies.
    fn outline(&self, drill: &Self::Drill) -> Outline<Self::Event>;

    /// The same drill with the seed and the steps of an outline, and without expectations. `None` if that is no drill to play.
    fn rebuild(&self, drill: &Self::Drill, outline: Outline<Self::Event>) -> Option<Self::Drill>;

    /// Plays a drill. What it reached, if it passed.
    fn reach(&self, drill: &Self::Drill) -> Option<Reached>;

    /// Whether runs are cheap enough to try each kept drill without each of its steps.
    fn is_worth_shrinking(&self) -> bool {
        true
    }

    /// The text of its scenario file.
    fn write(&self, drill: &Self::Drill, name: &str, about: &str) -> String;
}

/// The part of a drill that varies, and the bounds for that.
#[derive(Debug, Clone)]
pub struct Outline<E> {
    /// What it is played with.
    pub seed: u64,
    /// In the order of the file.
    pub steps: Vec<Step<E>>,
    /// How many hosts it has.
    pub hosts: usize,
    /// When it is over.
    pub time_limit: Duration,
}

/// What a drill that passed has reached.
#[derive(Debug, Clone, Default, serde::Serialize, serde::Deserialize)]
pub struct Reached {
    /// Events and states, in the words of the system.
    pub states: BTreeSet<String>,
    /// See [`faults`].
    pub faults: BTreeSet<String>,
    /// What the run cost, in a unit that is the same on every machine.
    pub cost: u64,
}

impl Reached {
    /// All of it.
    pub fn all(&self) -> impl Iterator<Item = &String> {
        self.states.iter().chain(&self.faults)
    }
}

/// Verbs that fired close together: the second while the first stood, or no more than `near` after that.
pub fn pairs<E>(
    steps: &[Step<E>],
    firings: &[Firing],
    near: Duration,
) -> BTreeSet<(&'static str, &'static str)> {
    let mut pairs = BTreeSet::new();
    for (ix, second) in firings.iter().enumerate() {
        for first in &firings[ix.saturating_sub(NEIGHBOURS_MAX)..ix] {
            let Step { action, lasts, .. } = &steps[first.step.0];
            if second.at <= first.at.after(lasts.unwrap_or_default().saturating_add(near)) {
                pairs.insert((action.verb.name, steps[second.step.0].action.verb.name));
            }
        }
    }
    pairs
}

/// The verbs that had an effect, and the pairs of those, in words.
pub fn faults(effective: &BTreeSet<&str>, pairs: &BTreeSet<(&str, &str)>) -> BTreeSet<String> {
    let pairs =
        pairs.iter().filter(|(first, second)| effective.contains(first) && effective.contains(second));
    let pairs = pairs.map(|(first, second)| format!("{first} then {second}"));
    effective.iter().map(|verb| format!("an effect of {verb}")).chain(pairs).collect()
}
