//! From a failing drill to a minimal one that fails for the same reason.
//!
//! [`shrink`] runs one smaller candidate after another, as a [`tree`] proposes them, and keeps those that still fail: with the same [`Failure`]
//! on the same engine, wire and guards. An expectation has to be missed in the same way.
//!
//! A kept candidate also fails for the same cause. If the original drill passes without its steps, so does the
//! candidate, so its faults are the cause. If the original passes with every guard on, so does the candidate, so it
//! shows the guard that was turned off.
//!
//! The same drill, seed and limit of runs give the same result. [`comment`] describes what the result shows, for the
//! head of the kept file.
//!
//! Absent: clocks and files. A limit of real time is passed in as [`ShrinkLimits::stop`].

mod calls;
mod comment;
mod edits;
mod fields;
mod issuance;
mod missed;
mod pace;
mod remap;
mod tree;
mod valid;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use firedrill::record::Record;
use firedrill::shrink::minimize;

pub use self::comment::{Origin, comment, file};
use self::missed::Missed;
use self::remap::keep_steps;
pub use self::tree::tree;
pub(crate) use self::valid::settled;
use crate::drill::{RunError, RunOptions, play, run};
use crate::oracles::node::progress;
use crate::outcome::{Failure, Outcome};
use crate::scenario::Scenario;
use crate::scenario::engines::{EngineKind, Wire};

/// A candidate that handles this many times the inputs of the original drill is dropped ...
const INPUTS_TIMES_MAX: u64 = 4;
/// ... but this many are always allowed: some drills fail before they have begun.
const INPUTS_MAX_LEAST: u64 = 200_000;

/// When to stop, however far it has come.
pub struct ShrinkLimits<'l> {
    /// No more runs than this, those that make sure of the failure included.
    pub runs_max: u64,
    /// No more inputs than this handled by all runs together, give or take the last one. What is sent counts too, by
    /// its size ([`effort`](crate::outcome::effort)).
    pub inputs_max: u64,
    /// Asked before every run; `true` ends the search. Ctrl-C and limits of real time come in here.
    pub stop: &'l dyn Fn() -> bool,
    /// A drill that failed on real bytes may continue in fast mode if it fails there too.
    pub allow_fast: bool,
    /// Every node stays, under its name: an incident of five nodes is told of five.
    pub keep_nodes: bool,
}

impl Default for ShrinkLimits<'_> {
    fn default() -> Self {
        Self { runs_max: 20_000, inputs_max: u64::MAX, stop: &|| false, allow_fast: false, keep_nodes: false }
    }
}

/// How large a drill is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size {
    /// Steps of the drill.
    pub steps: usize,
    /// Hosts.
    pub hosts: usize,
    /// Workloads.
    pub workloads: usize,
    /// Expectations.
    pub expectations: usize,
}

impl Size {
    /// The size of a scenario.
    pub const fn of(scenario: &Scenario) -> Self {
        Self {
            steps: scenario.steps.len(),
            hosts: scenario.hosts.len(),
            workloads: scenario.workloads.len(),
            expectations: scenario.expects.len(),
        }
    }
}

/// The current progress; reported after every run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// Runs so far.
    pub runs: u64,
    /// The size of the drill that came in.
    pub before: Size,
    /// The size of the smallest that fails, so far.
    pub now: Size,
}

/// Why the search ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ended {
    /// Nothing smaller that was tried fails.
    Minimal,
    /// It had its runs, or its inputs.
    RunsMax,
    /// It was asked to stop.
    Stopped,
}

/// The smallest drill that was found.
#[derive(Debug, Clone)]
pub struct Shrunk {
    /// The drill; its seed is the one it fails under.
    pub scenario: Scenario,
    /// How it fails, as determined with the given options.
    pub outcome: Outcome,
    /// Whether it passes with every guard on, so that it shows the guard that was turned off. `false` where none was.
    pub needs_sabotage: bool,
    /// Runs that it took.
    pub runs: u64,
    /// The size of the drill that came in.
    pub before: Size,
    /// The size of this one.
    pub after: Size,
    /// Why there was no further search.
    pub ended: Ended,
}

/// Why there is nothing to shrink.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ShrinkError {
    /// The drill passes.
    #[error("scenario {scenario:?} passes with seed {seed}: there is no failure to shrink")]
    Passes {
        /// The scenario's name.
        scenario: String,
        /// The seed it ran with.
        seed: u64,
    },
    /// The drill fails, but for another reason.
    #[error(
        "scenario {scenario:?} fails with seed {seed}, but not as told: {found} breaks where {wanted} should"
    )]
    Otherwise {
        /// The scenario's name.
        scenario: String,
        /// The seed it ran with.
        seed: u64,
        /// What should have broken.
        wanted: Failure,
        /// What breaks.
        found: Failure,
    },
    /// The drill could not be run.
    #[error(transparent)]
    Run(#[from] RunError),
}

/// Shrinks a scenario that fails with `failure` under `options`. All `options` apply, except the timeline and the
/// trail, which only the last run keeps.
///
/// # Errors
/// [`ShrinkError`] if the scenario passes, fails in another way, or cannot be run.
pub fn shrink(
    scenario: &Scenario,
    options: &RunOptions,
    failure: &Failure,
    limits: &ShrinkLimits<'_>,
    progress: &mut dyn FnMut(&Progress),
) -> Result<Shrunk, ShrinkError> {
    search(scenario, options, (failure, false), limits, progress)
}

/// The same; a smaller drill also has to keep the identity of a broken invariant, if that is asked for.
pub(crate) fn search(
    scenario: &Scenario,
    options: &RunOptions,
    (failure, keeps_identity): (&Failure, bool),
    limits: &ShrinkLimits<'_>,
    progress: &mut dyn FnMut(&Progress),
) -> Result<Shrunk, ShrinkError> {
    let before = Size::of(scenario);
    let mut whole = scenario.clone();
    whole.seed = options.seed.unwrap_or(scenario.seed);
    let mut judge = Judge::new(&whole, options, failure)?;
    judge.identity.take_if(|_| !keeps_identity);
    if limits.allow_fast {
        judge.prefer_fast(&whole)?;
    }
    if *failure == Failure::Expectation {
        judge.keep_what_failed(&mut whole)?;
    }
    judge.write_calls_out(&mut whole)?;
    judge.stepless = judge.without_steps(&whole)?;

    let (least, cut_short) = minimize(tree(whole.clone(), limits.keep_nodes), whole, |candidate, least| {
        let is_kept = judge.within(limits, candidate)?;
        progress(&Progress {
            runs: judge.runs,
            before,
            now: Size::of(if is_kept { candidate } else { least }),
        });
        ControlFlow::Continue(is_kept)
    });
    let ended = cut_short.unwrap_or(Ok(Ended::Minimal))?;

    if limits.allow_fast && ended == Ended::Minimal {
        judge.prefer_fast(&least)?;
    }
    let told = RunOptions { seed: None, cancel: None, wire: judge.options.wire, ..options.clone() };
    let outcome = run(&least, &told)?;
    Ok(Shrunk {
        after: Size::of(&least),
        scenario: least,
        outcome,
        needs_sabotage: judge.control,
        runs: judge.runs,
        before,
        ended,
    })
}

/// The same drill without its steps; none where no file could say that.
pub fn stepless(scenario: &Scenario) -> Option<Scenario> {
    let mut stepless = scenario.clone();
    keep_steps(&mut stepless, &[]);
    settled(stepless)
}

/// What a failing drill does without its steps, the cause of its failure first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stepless {
    /// It passes: its steps are why it fails.
    Passes,
    /// It fails, but not as it does with them.
    FailsOtherwise,
    /// It fails just the same: its steps do not matter.
    FailsAlike,
}

/// Runs candidates and says whether they fail as the drill did that came in.
struct Judge<'f> {
    options: RunOptions,
    failure: &'f Failure,
    /// The identity of the failure at first.
    identity: Option<String>,
    /// How expectations were missed at first, where that is the failure.
    missed: BTreeSet<Missed>,
    /// What the drill that came in does without its steps; candidates may depend on theirs no less.
    stepless: Stepless,
    /// Candidates have to pass with every guard on.
    control: bool,
    runs: u64,
    /// Inputs that all runs handled together, with what they sent.
    inputs: u64,
}

impl<'f> Judge<'f> {
    /// Makes sure that the drill fails so.
    fn new(whole: &Scenario, options: &RunOptions, failure: &'f Failure) -> Result<Self, ShrinkError> {
        // A candidate without byte-level verbs stays on the wire on which the whole drill failed.
        let needed = || (whole.needs_full() && options.engine == EngineKind::Event).then_some(Wire::Full);
        let wire = options.wire.or_else(needed);
        let quiet = RunOptions {
            seed: None,
            wire,
            keep_trail: false,
            keep_schedule: false,
            timeline: false,
            ..options.clone()
        };
        let mut judge = Self {
            options: quiet,
            failure,
            identity: None,
            missed: BTreeSet::new(),
            stepless: Stepless::FailsAlike,
            control: false,
            runs: 0,
            inputs: 0,
        };
        let (scenario, seed) = (whole.name.clone(), whole.seed);
        let record = judge.run(whole)?;
        // Where the failure is a hang, the limit is what finds it.
        if *failure != Failure::Invariant(progress::NAME.to_owned()) {
            let inputs = record.effort().saturating_mul(INPUTS_TIMES_MAX).max(INPUTS_MAX_LEAST);
            judge.options.inputs_max =
                Some(judge.options.inputs_max.map_or(inputs, |given| given.min(inputs)));
        }
        match record.reported_failure() {
            Some(found) if found == *failure => judge.identity = record.identity,
            Some(found) => {
                return Err(ShrinkError::Otherwise { scenario, seed, wanted: failure.clone(), found });
            }
            None => return Err(ShrinkError::Passes { scenario, seed }),
        }
        if *failure == Failure::Expectation {
            judge.missed = judge.missed_by(whole)?;
        }
        if judge.options.sabotage.is_some() {
            judge.control = judge.passes_guarded(whole)?;
        }
        Ok(judge)
    }

    /// Continues in fast mode, if the drill fails there too.
    fn prefer_fast(&mut self, whole: &Scenario) -> Result<(), RunError> {
        if self.options.wire == Some(Wire::Full) && !whole.needs_full() {
            self.options.wire = Some(Wire::Fast);
            if !self.still_fails(whole)? {
                self.options.wire = Some(Wire::Full);
            }
        }
        Ok(())
    }

    /// Replaces the steps that draw calls by the calls that they drew, unless the drill then fails in another way.
    fn write_calls_out(&mut self, whole: &mut Scenario) -> Result<(), RunError> {
        if !whole.steps.iter().any(calls::draws_calls) {
            return Ok(());
        }

        self.runs += 1;
        let drawn = play(whole, &self.options, None)?.drawn_calls;
        if let Some(written) = calls::written_out(whole, drawn)
            && self.still_fails(&written)?
        {
            *whole = written;
        }
        Ok(())
    }

    /// Leaves out the expectations that held: a smaller drill must not fail by one of those.
    fn keep_what_failed(&mut self, whole: &mut Scenario) -> Result<(), RunError> {
        let record = self.run(whole)?;
        let mut failed = whole.clone();
        let mut held = record.expectations.iter().map(|expectation| expectation.has_held());
        failed.expects.retain(|_| !held.next().unwrap_or(false));
        if self.still_fails(&failed)? {
            *whole = failed;
        }
        Ok(())
    }

    /// Whether a candidate still fails, unless a limit or an error ends the search.
    fn within(
        &mut self,
        limits: &ShrinkLimits<'_>,
        candidate: &Scenario,
    ) -> ControlFlow<Result<Ended, RunError>, bool> {
        if self.runs >= limits.runs_max || self.inputs >= limits.inputs_max {
            return ControlFlow::Break(Ok(Ended::RunsMax));
        }
        if (limits.stop)() {
            return ControlFlow::Break(Ok(Ended::Stopped));
        }

        match self.still_fails(candidate) {
            Ok(fails) => ControlFlow::Continue(fails),
            Err(RunError::Cancelled { .. }) => ControlFlow::Break(Ok(Ended::Stopped)),
            Err(error @ (RunError::NeedsBytes { .. } | RunError::Oracle { .. })) => {
                ControlFlow::Break(Err(error))
            }
        }
    }

    fn still_fails(&mut self, candidate: &Scenario) -> Result<bool, RunError> {
        Ok((self.stepless == Stepless::FailsAlike || !candidate.steps.is_empty())
            && self.fails_alike(candidate)?
            && (self.stepless == Stepless::FailsAlike || self.without_steps(candidate)? <= self.stepless)
            && (!self.control || self.passes_guarded(candidate)?))
    }

    fn fails_alike(&mut self, scenario: &Scenario) -> Result<bool, RunError> {
        Ok(match self.failure {
            Failure::Expectation => {
                let missed = self.missed_by(scenario)?;
                !missed.is_empty() && missed.is_subset(&self.missed)
            }
            Failure::Invariant(_) | Failure::StepNeverFired => {
                let record = self.run(scenario)?;
                record.reported_failure().as_ref() == Some(self.failure)
                    && self.identity.as_ref().is_none_or(|kept| Some(kept) == record.identity.as_ref())
            }
        })
    }

    /// What a drill that fails does without its steps.
    fn without_steps(&mut self, scenario: &Scenario) -> Result<Stepless, RunError> {
        if scenario.steps.is_empty() {
            return Ok(Stepless::FailsAlike);
        }
        // What no file could say without its steps depends on them.
        let Some(stepless) = stepless(scenario) else { return Ok(Stepless::Passes) };
        if self.run(&stepless)?.failure().is_none() {
            return Ok(Stepless::Passes);
        }
        let alike = self.fails_alike(&stepless)?;
        Ok(if alike { Stepless::FailsAlike } else { Stepless::FailsOtherwise })
    }

    /// How a drill misses its expectations; none if it fails in another way.
    fn missed_by(&mut self, scenario: &Scenario) -> Result<BTreeSet<Missed>, RunError> {
        let watched = missed::watched(scenario);
        let record = self.run(&watched)?;
        let otherwise = record.reported_failure().as_ref() != Some(self.failure);
        Ok(if otherwise { BTreeSet::new() } else { missed::missed(&watched, &record) })
    }

    fn passes_guarded(&mut self, scenario: &Scenario) -> Result<bool, RunError> {
        self.runs += 1;
        let guarded = RunOptions { sabotage: None, ..self.options.clone() };
        let record = play(scenario, &guarded, None)?.record;
        self.inputs += record.effort();
        Ok(record.failure().is_none())
    }

    fn run(&mut self, scenario: &Scenario) -> Result<Record, RunError> {
        self.runs += 1;
        let record = play(scenario, &self.options, None)?.record;
        self.inputs += record.effort();
        Ok(record)
    }
}
