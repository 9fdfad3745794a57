//! Which seed of a round has which turn of a [cell](super::rota), and in which order a campaign plays those seeds.
//!
//! Invariants:
//! - Any run of consecutive seeds as long as one round has every turn exactly once. The other seeds of a round draw from the whole
//!   [space](super::space): mixed drills, pairs of faults, and faults at the rare calls of an aged system.
//! - The length of a round is prime, so a shard, which takes every nth seed, goes through the table too.
//! - The drills of a cell are numbered in the order of their seeds, so each continues its list of points where the last one ended.

use std::time::Duration;

use super::ageing::FATES;
use super::backend::Backend;
use super::situations::{Course, Situation};
use crate::model::scenario::VerbId;

/// Without a dependency, a server is under test, and its bugs often need several kinds of fault. Mixed drills then fill a round up to
/// this length, or to about half of it.
const ROUND_FILLED_TO: usize = 37;
/// Any round has at least one mixed drill for this many cells.
const CELLS_PER_MIXED_DRILL: usize = 6;
/// A round has one drill with any fault for each rare call of an aged system, up to this many. Each has to replay that age.
const RARE_CALL_DRILLS_MAX: usize = 4;
/// The rank of the first mixed drill, and how many ranks lie between two, with a dependency and without.
const FIRST_MIXED_RANK: u32 = 6;
const MIXED_STRIDE: [u32; 2] = [4, 2];

/// How fast a cell goes through its points.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    /// In each drill.
    pub(super) strikes: u32,
    /// Its drills in each round.
    pub(super) turns: u64,
}

impl Pace {
    pub(super) fn new(situation: &Situation, points: usize, strikes_max: u32, turns_max: u64) -> Self {
        // A power loss can leave many different states on the disk, so one try says little.
        let tries = if situation.course == Course::Aged && situation.verbs == [VerbId::Kill] {
            FATES.len()
        } else {
            1
        };
        let wanted = (points * tries) as u64;

        let turns = wanted.div_ceil(strikes_max.into()).clamp(1, turns_max);
        let strikes = u32::try_from(wanted.div_ceil(turns)).unwrap_or(u32::MAX);
        Self { strikes: strikes.max(situation.strikes).min(strikes_max), turns }
    }
}

/// The drills of a round that belong to no cell.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rest {
    /// How many of them are mixed drills or pairs, at least.
    count: usize,
    /// Of each three of those, how many are pairs.
    pairs_in_three: usize,
    at_rare_calls: usize,
    has_dependency: bool,
}

impl Rest {
    pub(super) fn new(
        backend: Backend<'_>,
        cells: usize,
        has_dependency: bool,
        is_replicated: bool,
        rare_points: usize,
    ) -> Self {
        let (count, pairs_in_three) = match backend {
            Backend::Programs => return Self::of_programs(cells, has_dependency, rare_points),
            // Replicas exist to hide a single fault, so their bugs need several.
            Backend::Test(_) if is_replicated => (cells * 3, 1),
            Backend::Test(_) => (cells, 1),
            // A campaign has hundreds of drills, and a few rounds are enough for the single faults.
            Backend::Machines => (cells * 4, 2),
        };
        Self { count, pairs_in_three, at_rare_calls: 0, has_dependency }
    }

    fn of_programs(cells: usize, has_dependency: bool, rare_points: usize) -> Self {
        let filled = if has_dependency { 0 } else { ROUND_FILLED_TO.min(cells * 2) };
        let count = filled.saturating_sub(cells).max(cells.div_ceil(CELLS_PER_MIXED_DRILL));
        Self {
            count,
            pairs_in_three: 1,
            at_rare_calls: rare_points.min(RARE_CALL_DRILLS_MAX),
            has_dependency,
        }
    }

    /// The kind of the drill with this index among them.
    const fn kind(self, index: usize) -> DrillKind {
        match index.checked_sub(self.at_rare_calls) {
            None => DrillKind::RareCall,
            Some(index) if index % 3 + self.pairs_in_three >= 3 => DrillKind::Pair,
            Some(_) => DrillKind::Mixed,
        }
    }
}

/// What a seed of a round tries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DrillKind {
    /// The cell at this position.
    Cell(usize),
    Mixed,
    Pair,
    /// Any fault at a rare call of an aged system.
    RareCall,
}

/// The drills of a round.
#[derive(Debug, Clone)]
pub(crate) struct Schedule {
    /// By the remainder of a seed.
    kinds: Vec<DrillKind>,
    has_dependency: bool,
}

/// One drill of a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Turn {
    pub(super) kind: DrillKind,
    /// How many drills of that kind have lower seeds.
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
    /// `turns` are those of each cell that the file allows.
    pub(super) fn new(turns: &[u64], rest: Rest) -> Self {
        let of_cells = turns
            .iter()
            .enumerate()
            .flat_map(|(cell, turns)| (0..*turns).map(move |_| DrillKind::Cell(cell)));
        let mut in_order: Vec<DrillKind> = of_cells.collect();

        let length = prime_from(in_order.len() + rest.count + rest.at_rare_calls);
        let others = usize::try_from(length).expect("a round is short") - in_order.len();
        in_order.extend((0..others).map(|index| rest.kind(index)));

        // A stride near the golden section keeps similar rows apart, so that even a few seeds see several kinds of fault.
        let stride = (length * 382).div_ceil(1_000);
        let kind_of =
            |seed: u64| in_order[usize::try_from(seed * stride % length).expect("it is less than a length")];
        Self { kinds: (0..length).map(kind_of).collect(), has_dependency: rest.has_dependency }
    }

    /// How many consecutive seeds make a round.
    pub(crate) const fn length(&self) -> u64 {
        self.kinds.len() as u64
    }

    pub(super) fn turn(&self, seed: u64) -> Turn {
        let place = usize::try_from(seed % self.length()).expect("it is less than a length");
        let kind = self.kinds[place];
        let turns_in = |seeds: &[DrillKind]| seeds.iter().filter(|other| **other == kind).count() as u64;

        Turn { kind, number: seed / self.length() * turns_in(&self.kinds) + turns_in(&self.kinds[..place]) }
    }

    /// The rank of a mixed drill among those of the situations.
    pub(super) fn mixed_rank(&self, seed: u64) -> u32 {
        let place = usize::try_from(seed % self.length()).expect("it is less than a length");
        let earlier = self.kinds[..place].iter().filter(|kind| **kind == DrillKind::Mixed);
        let stride = MIXED_STRIDE[usize::from(!self.has_dependency)];
        earlier.fold(FIRST_MIXED_RANK, |rank, _| rank + stride)
    }
}

pub(super) fn prime_from(least: usize) -> u64 {
    let is_prime = |number: &u64| (2..=number.isqrt()).all(|divisor| !number.is_multiple_of(divisor));
    (least.max(2) as u64..).find(is_prime).expect("there is always a larger prime")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{DrillKind, Rest, Schedule};

    proptest! {
        #[test]
        fn a_round_has_each_turn_once_from_any_seed_and_in_any_shard(
            turns in prop::collection::vec(1..4_u64, 0..60),
            first in 0..u64::MAX / 2,
            shards in 1..20_u64,
            has_dependency: bool,
        ) {
            let schedule = Schedule::new(&turns, Rest::of_programs(turns.len(), has_dependency, 0));
            let length = schedule.length();
            prop_assume!(shards % length != 0);

            let mut tried = vec![0; turns.len()];
            for place in 0..length {
                if let DrillKind::Cell(cell) = schedule.turn(first + place * shards).kind {
                    tried[cell] += 1;
                }
            }
            prop_assert_eq!(&tried, &turns);
            prop_assert!((length - turns.iter().sum::<u64>()) * 6 >= turns.len() as u64, "a mixed drill for six cells");
        }

        #[test]
        fn the_drills_of_a_cell_have_consecutive_numbers(turns in prop::collection::vec(1..4_u64, 1..20), first in 0..u64::MAX / 2) {
            let schedule = Schedule::new(&turns, Rest::of_programs(turns.len(), true, 0));
            let all = (first..first + 3 * schedule.length()).map(|seed| schedule.turn(seed));
            let numbers: Vec<u64> = all.filter(|turn| turn.kind == DrillKind::Cell(0)).map(|turn| turn.number).collect();

            prop_assert_eq!(&numbers, &Vec::from_iter(numbers[0]..numbers[0] + 3 * turns[0]));
        }
    }
}
