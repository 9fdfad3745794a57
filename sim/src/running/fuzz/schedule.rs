//! Which seed of a round has which turn of a [pair](super::rota), and in which order a campaign plays those seeds.
//!
//! Invariants:
//! - Any run of consecutive seeds as long as one round has every turn exactly once. The other seeds of a round get mixed drills.
//! - The length of a round is prime, so a shard, which takes every nth seed, goes through the table too.
//! - The drills of a pair are numbered in the order of their seeds, so each continues its list of points where the last one ended.

use std::time::Duration;

use super::ageing::FATES;
use super::situations::{Course, Situation};
use crate::model::scenario::VerbId;

/// Without a dependency, a server is under test, and its bugs often need several kinds of fault. Mixed drills then fill a round up to
/// this length, or to about half of it.
const ROUND_FILLED_TO: usize = 37;
/// Any round has at least one mixed drill for this many pairs.
const PAIRS_PER_MIXED_DRILL: usize = 6;
/// The rank of the first mixed drill, and how many ranks lie between two, with a dependency and without.
const FIRST_MIXED_RANK: u32 = 6;
const MIXED_STRIDE: [u32; 2] = [4, 2];

/// How fast a pair goes through its points.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    /// In each drill.
    pub(super) strikes: u32,
    /// Its drills in each round.
    pub(super) turns: u64,
}

impl Pace {
    pub(super) fn new(situation: &Situation, points: usize, strikes_max: u32) -> Self {
        // A power loss can leave many different states on the disk, so one try says little.
        let tries = if situation.course == Course::Aged && situation.verbs == [VerbId::Kill] {
            FATES.len()
        } else {
            1
        };
        let wanted = (points * tries) as u64;

        let turns = wanted.div_ceil(strikes_max.into()).clamp(1, situation.turns_max);
        let strikes = u32::try_from(wanted.div_ceil(turns)).unwrap_or(u32::MAX);
        Self { strikes: strikes.max(situation.strikes).min(strikes_max), turns }
    }
}

/// The drills of a round.
#[derive(Debug, Clone, Default)]
pub(crate) struct Schedule {
    /// By the remainder of a seed. `None` is a mixed drill.
    pairs: Vec<Option<usize>>,
    has_dependency: bool,
}

/// One drill of a pair.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Turn {
    /// The position of the pair.
    pub(super) pair: usize,
    /// How many drills of that pair have lower seeds.
    pub(super) number: u64,
}

/// A campaign plays the seeds of a round in this order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Priority {
    /// Seeds that share a set-up stay together.
    pub(super) setup: u64,
    pub(super) rank: u32,
    /// A snapshot of an aged system can only move forward.
    pub(super) age: Duration,
}

impl Schedule {
    /// `turns` are those of each pair that the file allows.
    pub(super) fn new(turns: &[u64], has_dependency: bool) -> Self {
        let filled = if has_dependency { 0 } else { ROUND_FILLED_TO.min(turns.len() * 2) };
        let mixed = filled.saturating_sub(turns.len()).max(turns.len().div_ceil(PAIRS_PER_MIXED_DRILL));
        Self { has_dependency, ..Self::with_mixed_drills(turns, mixed) }
    }

    /// A round with at least this many mixed drills.
    pub(super) fn with_mixed_drills(turns: &[u64], mixed: usize) -> Self {
        let each_turn = turns.iter().enumerate().flat_map(|(pair, turns)| (0..*turns).map(move |_| pair));
        let each_turn: Vec<usize> = each_turn.collect();

        let length = prime_from(each_turn.len() + mixed);
        let pair_of = |seed| turn(seed, each_turn.len(), length).map(|index| each_turn[index]);
        Self { pairs: (0..length).map(pair_of).collect(), has_dependency: false }
    }

    /// How many consecutive seeds make a round.
    pub(crate) const fn length(&self) -> u64 {
        self.pairs.len() as u64
    }

    /// The seeds of a round up to this one, and this one last.
    fn so_far(&self, seed: u64) -> &[Option<usize>] {
        &self.pairs[..=usize::try_from(seed % self.length()).expect("it is less than a length")]
    }

    /// `None` for a mixed drill.
    pub(super) fn turn(&self, seed: u64) -> Option<Turn> {
        let (own, earlier) = self.so_far(seed).split_last()?;
        let turns_in = |seeds: &[Option<usize>]| seeds.iter().filter(|pair| *pair == own).count() as u64;

        Some(Turn { pair: (*own)?, number: seed / self.length() * turns_in(&self.pairs) + turns_in(earlier) })
    }

    /// The rank of a mixed drill among those of the situations.
    pub(super) fn mixed_rank(&self, seed: u64) -> u32 {
        let earlier = self.so_far(seed).iter().filter(|pair| pair.is_none()).skip(1);
        let stride = MIXED_STRIDE[usize::from(!self.has_dependency)];
        earlier.fold(FIRST_MIXED_RANK, |rank, _| rank + stride)
    }
}

fn prime_from(least: usize) -> u64 {
    let is_prime = |number: &u64| (2..=number.isqrt()).all(|divisor| !number.is_multiple_of(divisor));
    (least.max(2) as u64..).find(is_prime).expect("there is always a larger prime")
}

/// The index of the turn that a seed has, or `None` for a mixed drill.
fn turn(seed: u64, turns: usize, length: u64) -> Option<usize> {
    // A stride near the golden section keeps similar rows apart, so that even a few seeds see several kinds of fault.
    let stride = (length * 382).div_ceil(1_000);
    usize::try_from(seed % length * stride % length).ok().filter(|index| *index < turns)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::Schedule;

    proptest! {
        #[test]
        fn a_round_has_each_turn_once_from_any_seed_and_in_any_shard(
            turns in prop::collection::vec(1..4_u64, 0..60),
            first in 0..u64::MAX / 2,
            shards in 1..20_u64,
            has_dependency: bool,
        ) {
            let schedule = Schedule::new(&turns, has_dependency);
            let length = schedule.length();
            prop_assume!(shards % length != 0);

            let mut tried = vec![0; turns.len()];
            (0..length).filter_map(|place| schedule.turn(first + place * shards)).for_each(|turn| tried[turn.pair] += 1);
            prop_assert_eq!(&tried, &turns);
            prop_assert!((length - turns.iter().sum::<u64>()) * 6 >= turns.len() as u64, "a mixed drill for six pairs");
        }

        #[test]
        fn the_drills_of_a_pair_have_consecutive_numbers(turns in prop::collection::vec(1..4_u64, 1..20), first in 0..u64::MAX / 2) {
            let schedule = Schedule::new(&turns, true);
            let all = (first..first + 3 * schedule.length()).filter_map(|seed| schedule.turn(seed));
            let numbers: Vec<u64> = all.filter(|turn| turn.pair == 0).map(|turn| turn.number).collect();

            prop_assert_eq!(&numbers, &Vec::from_iter(numbers[0]..numbers[0] + 3 * turns[0]));
        }
    }
}
