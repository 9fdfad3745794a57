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
mod shortcut;
mod tie;
mod tree;
pub mod values;

pub(crate) use self::cause::{Symptoms, Wanted, has_failure, missed_subjects, symptoms};
pub use self::search::{Search, minimize};
pub use self::tree::{Edit, Part, Shape, Stage, Tree};
pub use crate::frontend::library::{ShrunkDrill, is_same_failure, missed_expectations, shrink_drill};
use std::cell::Cell;
use std::time::Duration;

use self::anchor::anchor;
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

/// Why a search ended.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ended {
    /// Nothing smaller that was tried fails.
    Minimal,
    /// It had its runs, or its inputs.
    RunsMax,
    /// It was asked to stop.
    Stopped,
}

/// What a search looks for, and for how long.
pub(crate) struct Task<'a> {
    /// The failure, unless any will do.
    pub(crate) known: Option<&'a Failure>,
    pub(crate) options: Options,
    pub(crate) limits: ShrinkLimits,
    /// Ends the search.
    pub(crate) stop: &'a Stop,
    /// If the result is to be a finding: until when its steps may be anchored to events.
    pub(crate) anchor_until: Option<&'a Stop>,
    /// Also ends the run that confirms its result.
    pub(crate) abort: &'a Stop,
}

/// As [`ShrunkDrill`], with all that is known of its run.
pub(crate) struct Smallest {
    pub(crate) scenario: DrillSpec,
    pub(crate) record: Record,
    pub(crate) runs: u64,
    pub(crate) ended: Ended,
}

/// As [`shrink_drill`]. `progress` is told the runs and the smallest drill so far.
pub(crate) fn search<S: Driver>(
    pool: &Pool<S>,
    scenario: &DrillSpec,
    task: &Task<'_>,
    progress: &mut dyn FnMut(u64, &DrillSpec),
) -> Result<Option<Smallest>, Unplayed> {
    let seed = task.options.seed.unwrap_or(scenario.seed);
    let original = DrillSpec { seed, campaign: None, ..scenario.clone() };
    let options = Options { seed: None, story: false, trace: false, ..task.options };

    let first_stop = if task.known.is_some() { Stop::default() } else { task.stop.clone() };
    let mut first = pool.play(&RunRequest::new(original.clone()).with(options), &first_stop)?;
    if let Some(void) = first.void.take() {
        return Err(Unplayed::Invalid(void));
    }

    let is_asked_for = |wanted: &Wanted| task.known.is_none_or(|known| *known == wanted.failure);
    let Some(wanted) = Wanted::of(&original, &first).filter(is_asked_for) else { return Ok(None) };

    let shrinking = Shrinking { pool, task, original, first, wanted, options, runs: Cell::new(1) };
    let smallest =
        shrinking.with_short_waits(progress).unwrap_or_else(|| shrinking.with_full_waits(progress));
    Ok(Some(smallest))
}

/// One search, from its first run on.
struct Shrinking<'a, S> {
    pool: &'a Pool<S>,
    task: &'a Task<'a>,
    original: DrillSpec,
    /// The run of the original.
    first: Record,
    wanted: Wanted,
    options: Options,
    runs: Cell<u64>,
}

impl<S: Driver> Shrinking<'_, S> {
    /// For a system that is stuck: searches with drills that give up early, and gives only the result the whole time.
    ///
    /// `None` if the failure is no long wait, or if the result only recovers slowly.
    fn with_short_waits(&self, progress: &mut dyn FnMut(u64, &DrillSpec)) -> Option<Smallest> {
        let waits = plainer::shorter_wait::<S>(&self.original, &self.first)?;
        let short = plainer::ending_early(&self.original, waits);
        self.play(&short, self.with_calls(), self.task.stop)?;

        let small = self.reduce(short, self.with_calls(), progress)?;
        let anchored = self.anchor(&small.scenario);

        anchored.into_iter().chain([small.scenario]).find_map(|drill| {
            let scenario = DrillSpec { settle_within: self.original.settle_within, ..drill };
            let record = self.play(&scenario, self.for_finding(), self.task.abort)?;
            Some(Smallest { scenario, record, runs: self.runs.get(), ended: small.ended })
        })
    }

    fn with_full_waits(&self, progress: &mut dyn FnMut(u64, &DrillSpec)) -> Smallest {
        // The original stays if the result does not repeat.
        let small = self.reduce(self.original.clone(), self.for_finding(), progress).unwrap_or_else(|| {
            let ended = self.unfinished();
            Smallest {
                scenario: self.original.clone(),
                record: self.first.clone(),
                runs: self.runs.get(),
                ended,
            }
        });

        let Some(anchored) = self.anchor(&small.scenario) else { return small };
        let request = RunRequest::new(anchored.clone()).with(self.for_finding());
        let Ok(record) = self.pool.play(&request, self.task.abort) else { return small };

        let wanted = Wanted::of(&small.scenario, &small.record);
        let fails_alike = wanted.is_some_and(|wanted| wanted.is_like(&anchored, &record));
        if fails_alike { Smallest { scenario: anchored, record, ..small } } else { small }
    }

    /// The smallest drill that fails as `start` does, with a run that has these `options`. `None` if that run does not fail.
    fn reduce(
        &self,
        start: DrillSpec,
        options: Options,
        progress: &mut dyn FnMut(u64, &DrillSpec),
    ) -> Option<Smallest> {
        let Task { limits, stop, abort, anchor_until, .. } = *self.task;
        let keep_nodes = limits.keep_nodes || S::HAS_FIXED_HOSTS || start.is_stack();

        let reducer = Reducer::new(self.pool, &self.original, &self.first, &self.wanted, self.options, stop)
            .rewriting_steps(anchor_until.is_some());
        let mut tell = |more, least: &DrillSpec| progress(self.runs.get() + more, least);
        let reduced = reducer.reduce(start, keep_nodes, limits.runs_max, &mut tell);
        self.runs.update(|runs| runs + reduced.runs);

        let ended = if reduced.is_finished { Ended::Minimal } else { self.unfinished() };
        let mut least = reduced.drill;
        let mut record = self.play(&least, options, abort)?;

        // A search that ends early can leave steps that wait in vain, and those would make the finding stale once its bug is fixed.
        if !reduced.is_finished
            && !record.unfired.is_empty()
            && self.wanted.failure != Failure::StepNeverFired
        {
            let fired = without_steps(&least, |step| !record.unfired.contains(&step));
            let fired = recovery(&self.pool.system, &self.original).complete(&fired);
            if plainer::is_valid(&fired, &self.pool.system.own_dialect())
                && let Some(its_record) = self.play(&fired, options, abort)
            {
                (least, record) = (fired, its_record);
            }
        }

        // A test brings its own clients, so most have no use for a smaller [clients].
        if S::HAS_FIXED_HOSTS {
            let plain = DrillSpec { clients: self.original.clients, ..least.clone() };
            if let Some(its_record) = self.play(&plain, options, stop) {
                (least, record) = (plain, its_record);
            }
        }
        Some(Smallest { scenario: least, record, runs: self.runs.get(), ended })
    }

    fn anchor(&self, small: &DrillSpec) -> Option<DrillSpec> {
        anchor(self.pool, small, self.original.time_limit, self.task.anchor_until?)
    }

    /// Why a search has ended that has candidates left.
    fn unfinished(&self) -> Ended {
        if self.task.stop.is_due() { Ended::Stopped } else { Ended::RunsMax }
    }

    /// The record of a drill, if it has the wanted failure. What cannot be played shows nothing.
    fn play(&self, drill: &DrillSpec, options: Options, stop: &Stop) -> Option<Record> {
        self.runs.update(|runs| runs + 1);
        let record = self.pool.play(&RunRequest::new(drill.clone()).with(options), stop).ok()?;
        self.wanted.is(drill, &record).then_some(record)
    }

    /// Whether a finding of programs is being made. The pool remembers their runs, so later stages need not repeat one that has their details.
    fn keeps_details(&self) -> bool {
        self.task.anchor_until.is_some() && S::isolation().is_some()
    }

    /// The options of a run whose calls are needed to tie and anchor its steps.
    fn with_calls(&self) -> Options {
        Options { trace: self.keeps_details(), ..self.options }
    }

    /// The options of a run that may become the artifact and the story of a finding.
    fn for_finding(&self) -> Options {
        if self.keeps_details() {
            Options { story: true, trace: true, marks: true, ..self.options }
        } else {
            self.options
        }
    }
}
