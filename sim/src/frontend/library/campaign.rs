//! A [campaign](crate::analysis::campaign) of a system, for tests that judge its seeds themselves.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::adapters::systems::RandomDrills;
use crate::analysis::campaign::{self as shared, Generator, Plan, Report, Steered, Wish};
use crate::analysis::steer::Corpus;
use crate::model::ordering::Gather;
use crate::model::outcome::Failure;
use crate::model::scenario::{Demands, DrillSpec};
use crate::model::seeds::{Seeds, Shard};
use crate::running::pool::Pool;
use crate::running::stop::{Stop, now};
use crate::running::system::System;

/// A seed whose drill failed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Found {
    /// The seed.
    pub seed: u64,
    /// Why.
    pub failure: Failure,
}

/// Which part of a campaign is played here, when it ends before its last seed, and how much it does at a time.
#[derive(Debug, Clone, Copy, Default)]
pub struct Limits {
    /// Which of several equal parts.
    pub shard: Shard,
    /// Simulations at a time; as many as there are cores when `None`.
    pub jobs: Option<usize>,
    /// No seed begins after this much real time.
    pub budget: Option<Duration>,
    /// No seed begins once one has failed.
    pub fail_fast: bool,
    /// No seed begins once this is true, as after Ctrl-C.
    pub stop: Option<&'static AtomicBool>,
    /// Told how it goes: a campaign may take all night.
    pub progress: Option<fn(Progress<'_>)>,
}

/// How a campaign goes.
#[derive(Debug, Clone, Copy)]
pub enum Progress<'a> {
    /// Before the first drill of a campaign that takes its time, and every few seconds of real time.
    Goes(Pace),
    /// The first seed that fails for this reason.
    Fails(&'a Found),
    /// The drill of this seed is made smaller.
    Shrinks(u64),
}

/// How fast a campaign is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pace {
    /// Drills that were played so far.
    pub played: u64,
    /// Drills in a minute, on all cores together.
    pub a_minute: u64,
    /// How long it goes on like this, until its seeds or its budget are used up. `None` where there is no end in sight.
    pub left: Option<Duration>,
}

impl Limits {
    /// The pace of a campaign that began a while ago, when all cores together need so long for a drill.
    pub(crate) fn pace(&self, seeds: Seeds, played: u64, drill: Duration, began_ago: Duration) -> Pace {
        let drill_us = u64::try_from(drill.as_micros()).unwrap_or(u64::MAX).max(1);
        let unplayed = self.shard.count(seeds).saturating_sub(played);
        let left = Duration::from_micros(drill_us.saturating_mul(unplayed));
        Pace {
            played,
            a_minute: (60_000_000 / drill_us).max(1),
            left: Some(self.budget.map_or(left, |budget| left.min(budget.saturating_sub(began_ago))))
                .filter(|left| *left < NO_END),
        }
    }

    /// How many simulations run at a time.
    pub(crate) fn jobs(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.unwrap_or_else(cores).max(1)
    }
}

/// Nobody waits for a campaign that long: it ends when it is quiet.
const NO_END: Duration = Duration::from_secs(365 * 24 * 3_600);
/// How often a campaign says how far it is.
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

/// What came of a campaign.
#[derive(Debug, Clone, Default)]
pub struct Played {
    /// How many drills were played.
    pub seeds: u64,
    /// Those that failed, in the order of their seeds.
    pub found: Vec<Found>,
    /// The first seed whose run says nothing of the system: its configuration is wrong, or the simulation lacks something.
    pub refused: Option<u64>,
}

/// Plays the drills of seeds on every core. [`draw_drill`](crate::running::fuzz::draw_drill) gives the drill of a seed again, so the faults are not
/// aimed at system calls as those of the command are.
pub fn run_campaign<S: System>(system: &S, seeds: Seeds, like: Option<&DrillSpec>, limits: Limits) -> Played {
    run_campaign_with(system, seeds, like, limits, &Corpus::default())
}

/// The same with a corpus, which may steer the campaign, and end it.
pub fn run_campaign_with<S: System>(
    system: &S,
    seeds: Seeds,
    like: Option<&DrillSpec>,
    limits: Limits,
    corpus: &Corpus<DrillSpec>,
) -> Played {
    play(RandomDrills::plain(Pool::new(system.clone(), limits.jobs()), like.cloned()), seeds, limits, corpus)
}

/// Plays the drills that the command `fuzz` would.
#[doc(hidden)]
pub fn aimed_campaign<S: System>(system: &S, seeds: Seeds, like: &DrillSpec) -> Played {
    let draws = RandomDrills::new(
        Pool::new(system.clone(), Limits::default().jobs()),
        "",
        Some(like.clone()),
        Demands::default(),
        like.fuzz.clone(),
        &Stop::default(),
    );
    play(draws, seeds, Limits::default(), &Corpus::default())
}

fn play<S: System>(
    draws: RandomDrills<S>,
    seeds: Seeds,
    limits: Limits,
    corpus: &Corpus<DrillSpec>,
) -> Played {
    let generator: Arc<dyn Generator> = Arc::new(Steered(draws, corpus));
    let Limits { shard, budget, fail_fast, .. } = limits;
    let plan = Plan { seeds, shard, jobs: limits.jobs(), fail_fast, budget, stop: Stop::default() };
    let (began, progress) = (now(), limits.progress.unwrap_or(|_| ()));
    let (mut periods, mut reasons) = (0, BTreeSet::new());
    let mut announce = |report: &Report| {
        let new = report.failures.iter().filter(|failed| reasons.insert(failed.failure.clone()));
        new.for_each(|failed| {
            progress(Progress::Fails(&Found { seed: failed.seeds[0], failure: failed.failure.clone() }))
        });
    };
    let mut watch = |going: &shared::Progress<'_>| {
        let (played, took) = (going.report.totals.seeds, began.elapsed());
        announce(going.report);
        if took >= PROGRESS_EVERY * (periods + 1) {
            periods += 1;
            let drill = took / u32::try_from(played).unwrap_or(u32::MAX).max(1);
            progress(Progress::Goes(limits.pace(seeds, played, drill, took)));
        }
        if limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) { Wish::Finish } else { Wish::GoOn }
    };
    if limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
        return Played::default();
    }
    let played = std::thread::scope(|scope| {
        shared::play(&generator, &plan, &mut |job| drop(scope.spawn(job)), &mut watch)
    });
    // The system cannot read its configuration.
    let Ok(report) = played else { return Played { refused: shard.nth(seeds, 0), ..Played::default() } };
    announce(&report);
    let failures = report
        .failures
        .iter()
        .flat_map(|failed| failed.seeds.iter().map(|seed| (*seed, failed.failure.clone())));
    let found: BTreeSet<Found> = failures.map(|(seed, failure)| Found { seed, failure }).gather();
    Played {
        seeds: report.totals.seeds,
        found: found.into_iter().collect(),
        refused: report.void.first().copied(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_campaign_ends_with_its_seeds_or_its_budget() {
        let (seeds, secs) = (Seeds { from: 0, to: 1_000 }, Duration::from_secs);
        let unbounded = Limits::default().pace(seeds, 100, secs(12), secs(1_200));
        assert_eq!(unbounded, Pace { played: 100, a_minute: 5, left: Some(secs(900 * 12)) });
        let limits = Limits { budget: Some(secs(1_500)), ..Limits::default() };
        assert_eq!(limits.pace(seeds, 100, secs(12), secs(1_200)).left, Some(secs(300)));
        assert_eq!(limits.pace(seeds, 999, secs(12), secs(1_200)).left, Some(secs(12)));
    }
}
