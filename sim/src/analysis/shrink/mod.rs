//! From a failing drill to a small one that fails for the same reason.
//!
//! A [`Tree`] of searches proposes one smaller drill after the other. The search goes on from whatever still fails.
//! What it keeps fails by its faults: if the drill that came in passes without its steps, so does every one that is kept.
//! If it starts the hosts again that it takes down, so do they.
//!
//! A command keeps its `may_fail` and `timeout`, an expectation its deadline, and recovery its time. A drill with expectations
//! does not get more pauses, partitions or similar faults that never end.

mod anchor;
mod cause;
mod lists;
pub mod numbers;
mod plainer;
#[doc(hidden)]
pub mod script;
mod search;
mod tree;
pub mod values;

pub(crate) use self::anchor::anchor;
pub(crate) use self::cause::{Symptoms, has_failure, missed_subjects};
pub(crate) use self::cause::{Wanted, symptoms};
pub use self::search::{Search, minimize};
pub use self::tree::{Edit, Part, Shape, Stage, Tree};
pub use crate::library::{ShrunkDrill, is_same_failure, missed_expectations, shrink_drill};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::compat::functions::{Shrunk, fails_alike, missed, shrink};
use crate::drill::{self, Driver, Options, Player, Unplayed, alike_until};
use crate::outcome::Failure;
use crate::record::Record;
use crate::scenario::{DrillSpec, without_steps};
use crate::stop::{Decided, Stop};

/// How far shrinking goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShrinkLimits {
    /// No more runs than this.
    pub runs_max: u64,
    /// The search ends after this much real time.
    pub budget: Option<Duration>,
    /// Every node stays, under its name: an incident of five nodes is told of five.
    pub keep_nodes: bool,
}

impl Default for ShrinkLimits {
    fn default() -> Self {
        Self { runs_max: 20_000, budget: None, keep_nodes: false }
    }
}

/// When a run first failed.
fn fails_at(record: &Record) -> Duration {
    let missed =
        record.expectations.iter().filter(|result| !result.has_held()).map(|result| result.at_us).min();
    let at_us = record.reported_violation().map(|broken| broken.at_us).or(missed);
    Duration::from_micros(at_us.unwrap_or(record.end.as_micros()))
}

/// How long a run went on after its time limit.
fn aftermath(record: &Record) -> Duration {
    record.drill_end.map_or(Duration::ZERO, |limit| record.end.since(limit))
}

/// How long a smaller drill gets to recover, if less than the file allows. Many have lost a node that they need, and never do.
fn patience(original: &Record) -> Option<Duration> {
    let patience = (aftermath(original) * 3).max(Duration::from_secs(10));
    (patience < Duration::from_micros(original.recovers_within_us)).then_some(patience)
}

/// What a search looks for, and for how long.
pub(crate) struct Task<'a> {
    /// The failure, unless any will do.
    pub(crate) known: Option<&'a Failure>,
    pub(crate) options: Options,
    pub(crate) limits: ShrinkLimits,
    /// Ends the search.
    pub(crate) stop: &'a Stop,
    /// Also ends the run that confirms its result.
    pub(crate) abort: &'a Stop,
}

/// As [`ShrunkDrill`], with all that is known of its run.
pub(crate) struct Smallest {
    pub(crate) scenario: DrillSpec,
    pub(crate) record: Record,
    pub(crate) runs: u64,
    pub(crate) finished: bool,
}

/// How the run of a candidate ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
enum Ending {
    Passes,
    FailsOtherwise,
    FailsAlike,
}

/// As [`shrink_drill`]. `progress` is told the runs and the smallest drill so far.
pub(crate) fn search<S: Driver>(
    system: &S,
    scenario: &DrillSpec,
    &Task { known, options, limits, stop, abort }: &Task<'_>,
    progress: &mut dyn FnMut(u64, &DrillSpec),
) -> Result<Option<Smallest>, Unplayed> {
    let seed = options.seed.unwrap_or(scenario.seed);
    let least = DrillSpec { seed, campaign: None, ..scenario.clone() };
    let options = Options { seed: None, story: false, trace: false, ..options };
    let mut first = system.judge(&least, options, &known.map_or(stop.clone(), |_| Stop::default()))?;
    if let Some(void) = first.void.take() {
        return Err(Unplayed::Invalid(void));
    }
    let Some(wanted) =
        Wanted::of(&least, &first).filter(|wanted| known.is_none_or(|known| *known == wanted.failure))
    else {
        return Ok(None);
    };
    let runs = Cell::new(1);
    let play_until = |scenario: &DrillSpec, stop: &Stop| {
        runs.set(runs.get() + 1);
        // What cannot be played shows nothing.
        let record = system.judge(scenario, options, stop).ok()?;
        wanted.is(scenario, &record).then_some(record)
    };
    let play = |scenario: &DrillSpec| play_until(scenario, stop);
    let keep_nodes = limits.keep_nodes || S::HAS_FIXED_HOSTS || scenario.is_stack();
    let is_slow = S::isolation().is_some();
    let fails_at = is_slow.then(|| fails_at(&first));
    let patience = patience(&first).filter(|_| is_slow);
    let until_decided = stop.or_at((wanted.failure == Failure::Expectation).then_some(Decided::AllHeld));

    let recovery = drill::recovery(system, &least);
    let keeps_recovery = !recovery.is_missing_from(&least) && wanted.failure != Failure::StepNeverFired;
    let completed = |drill: &DrillSpec| if keeps_recovery { recovery.complete(drill) } else { drill.clone() };
    let unfired = first.unfired.clone();

    let mut reduce = |mut least: DrillSpec| {
        let mut player = Player::new(system);
        // Drills without their steps come up again and again.
        let mut endings = BTreeMap::new();
        let mut ending = |candidate: &DrillSpec, least: &DrillSpec| {
            let candidate = &completed(candidate);
            if !wanted.may_be_in(candidate) {
                return Ending::Passes;
            }

            *endings.entry(candidate.to_toml("")).or_insert_with(|| {
                runs.set(runs.get() + 1);
                let hurried =
                    DrillSpec { settle_within: patience.or(candidate.settle_within), ..candidate.clone() };
                let tell = |record: Record| {
                    // A run that has used up its patience would have gone on otherwise with the file's own.
                    let is_in_time = patience.is_none_or(|patience| aftermath(&record) < patience);
                    if is_in_time && wanted.is_by_its_cause(candidate, &record) {
                        Ending::FailsAlike
                    } else if (record.violation.is_some() || record.gap().is_some())
                        && until_decided.decided.is_none()
                    {
                        Ending::FailsOtherwise
                    } else {
                        Ending::Passes
                    }
                };

                let shared =
                    alike_until(candidate, least).filter(|_| !candidate.has_setup()).unwrap_or_default();
                player
                    .play(&hurried, (options, &until_decided), shared, tell)
                    .unwrap_or(Ending::FailsOtherwise)
            })
        };

        let fired = without_steps(&least, |step| !unfired.contains(&step));
        if !unfired.is_empty()
            && plainer::is_valid(&fired, &recovery.dialect)
            && ending(&fired, &least) == Ending::FailsAlike
        {
            least = fired;
        }

        let calm = |scenario: &DrillSpec| without_steps(scenario, |_| false);
        let without_faults = ending(&calm(&least), &least);
        let tree = plainer::tree(least.clone(), keep_nodes, fails_at, &system.own_dialect());
        let mut allowed_runs = 0..limits.runs_max;
        let (least, cut_short) = minimize(tree, least, |candidate, least| {
            if allowed_runs.next().is_none() {
                return ControlFlow::Break(());
            }

            // A simpler step is no gain if it takes a further restart.
            let is_kept = completed(candidate).steps.len() <= completed(least).steps.len()
                && ending(candidate, least) == Ending::FailsAlike
                && plainer::is_valid(&completed(candidate), &recovery.dialect)
                && (without_faults == Ending::FailsAlike
                    || ending(&calm(candidate), candidate) <= without_faults);
            // A run that was stopped says nothing of its candidate.
            if stop.is_due() {
                return ControlFlow::Break(());
            }

            progress(runs.get(), if is_kept { candidate } else { least });
            ControlFlow::Continue(is_kept)
        });
        (completed(&least), cut_short.is_none())
    };
    // Only the result of the search is given the whole time.
    let waits = plainer::shorter_wait::<S>(&least, &first);
    let hurried = waits.map(|waits| plainer::hurried(&least, waits)).and_then(|hurried| {
        play(&hurried)?;
        let (small, finished) = reduce(hurried);
        let small = DrillSpec { settle_within: least.settle_within, ..small };
        play_until(&small, abort).map(|came| (small, came, finished))
    });
    let (mut least, mut record, finished) = hurried.unwrap_or_else(|| {
        let (small, finished) = reduce(least.clone());
        match play_until(&small, abort) {
            Some(came) => (small, came, finished),
            // It does not repeat.
            None => (least, first, false),
        }
    });
    // A test brings its own clients, so most have no use for a smaller [clients].
    if S::HAS_FIXED_HOSTS {
        let plain = DrillSpec { clients: scenario.clients, ..least.clone() };
        (least, record) = play(&plain).map_or((least, record), |came| (plain, came));
    }
    Ok(Some(Smallest { scenario: least, record, runs: runs.get(), finished }))
}
