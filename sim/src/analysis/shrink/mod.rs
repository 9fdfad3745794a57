//! From a failing drill to a small one that fails for the same reason.
//!
//! Call [`shrink_drill`], as in [the example of a campaign](crate::fuzz). The other items shrink values that are not drills.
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
mod reduce;
#[doc(hidden)]
pub mod script;
mod search;
mod tie;
mod tree;
pub mod values;

pub(crate) use self::anchor::{anchor, tie_before_shrinking};
pub(crate) use self::cause::{Symptoms, Wanted, has_failure, missed_subjects, symptoms};
pub use self::search::{Search, minimize};
pub use self::tree::{Edit, Part, Shape, Stage, Tree};
pub use crate::frontend::library::{ShrunkDrill, is_same_failure, missed_expectations, shrink_drill};
use std::cell::Cell;
use std::time::Duration;

use self::reduce::Reducer;
#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::functions::{Shrunk, fails_alike, missed, shrink};
use crate::model::outcome::Failure;
use crate::model::record::Record;
use crate::model::scenario::{DrillSpec, without_steps};
use crate::running::drill::{Driver, Options, Unplayed, recovery};
use crate::running::pool::{Pool, RunRequest};
use crate::running::stop::Stop;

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

/// As [`shrink_drill`]. `progress` is told the runs and the smallest drill so far.
pub(crate) fn search<S: Driver>(
    pool: &Pool<S>,
    scenario: &DrillSpec,
    &Task { known, options, limits, stop, abort }: &Task<'_>,
    progress: &mut dyn FnMut(u64, &DrillSpec),
) -> Result<Option<Smallest>, Unplayed> {
    let seed = options.seed.unwrap_or(scenario.seed);
    let least = DrillSpec { seed, campaign: None, ..scenario.clone() };
    let options = Options { seed: None, story: false, trace: false, ..options };
    let request = |drill: &DrillSpec| RunRequest::new(drill.clone()).with(options);
    let mut first = pool.play(&request(&least), &known.map_or(stop.clone(), |_| Stop::default()))?;
    if let Some(void) = first.void.take() {
        return Err(Unplayed::Invalid(void));
    }
    let Some(wanted) =
        Wanted::of(&least, &first).filter(|wanted| known.is_none_or(|known| *known == wanted.failure))
    else {
        return Ok(None);
    };
    let runs = Cell::new(1);
    let play_until = |scenario: &DrillSpec, trace, stop: &Stop| {
        runs.set(runs.get() + 1);
        // What cannot be played shows nothing.
        let record = pool.play(&request(scenario).with(Options { trace, ..options }), stop).ok()?;
        wanted.is(scenario, &record).then_some(record)
    };
    let play = |scenario: &DrillSpec| play_until(scenario, false, stop);
    // Anchoring needs the calls of this run next.
    let confirm =
        |scenario: &DrillSpec| play_until(scenario, known.is_none() && S::isolation().is_some(), abort);
    let keep_nodes = limits.keep_nodes || S::HAS_FIXED_HOSTS || scenario.is_stack();

    let reducer = Reducer::new(pool, &least, &first, &wanted, options, stop);
    let mut reduce = |drill: DrillSpec| {
        let reduced = reducer.reduce(drill, keep_nodes, limits.runs_max, &mut |more, least| {
            progress(runs.get() + more, least)
        });
        runs.set(runs.get() + reduced.runs);
        (reduced.drill, reduced.is_finished)
    };

    // Only the result of the search is given the whole time.
    let waits = plainer::shorter_wait::<S>(&least, &first);
    let hurried = waits.map(|waits| plainer::hurried(&least, waits)).and_then(|hurried| {
        play(&hurried)?;
        let (small, finished) = reduce(hurried);
        let small = DrillSpec { settle_within: least.settle_within, ..small };
        confirm(&small).map(|came| (small, came, finished))
    });
    let (mut least, mut record, finished) = hurried.unwrap_or_else(|| {
        let (small, finished) = reduce(least.clone());
        match confirm(&small) {
            Some(came) => (small, came, finished),
            // It does not repeat.
            None => (least, first.clone(), false),
        }
    });

    // A search that ends early can leave steps that wait in vain, and those would make the finding stale once its bug is fixed.
    if !finished && !record.unfired.is_empty() && wanted.failure != Failure::StepNeverFired {
        let fired = without_steps(&least, |step| !record.unfired.contains(&step));
        let fired = recovery(&pool.system, scenario).complete(&fired);
        if plainer::is_valid(&fired, &pool.system.own_dialect())
            && let Some(came) = confirm(&fired)
        {
            (least, record) = (fired, came);
        }
    }

    // A test brings its own clients, so most have no use for a smaller [clients].
    if S::HAS_FIXED_HOSTS {
        let plain = DrillSpec { clients: scenario.clients, ..least.clone() };
        (least, record) = play(&plain).map_or((least, record), |came| (plain, came));
    }
    Ok(Some(Smallest { scenario: least, record, runs: runs.get(), finished }))
}
