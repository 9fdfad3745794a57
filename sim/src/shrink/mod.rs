//! From a failing drill to a small one that fails for the same reason.
//!
//! A [`Tree`] of searches proposes one smaller drill after the other. The search goes on from whatever still fails.
//! What it keeps fails by its faults: if the drill that came in passes without its steps, so does every one that is kept.

mod cause;
mod lists;
pub mod numbers;
mod plainer;
#[doc(hidden)]
pub mod script;
mod search;
mod tree;
pub mod values;

pub use self::search::{Search, minimize};
pub use self::tree::{Edit, Part, Shape, Stage, Tree};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::compat::functions::{Shrunk, fails_alike, missed, shrink};
use crate::drill::{self, Driver, Judged, Options, Outcome, Player, Unplayed, alike_until};
use crate::file::Report;
use crate::identity;
use crate::outcome::{ExpectationResult, Failure};
use crate::scenario::{DrillSpec, Expect, Fact, without_steps};
use crate::stop::{Decided, Stop};
use crate::system::System;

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

/// The smallest drill that was found.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ShrunkDrill {
    /// The drill; its seed is the one it fails under.
    pub scenario: DrillSpec,
    /// How it fails.
    pub outcome: Outcome,
    /// Runs that it took.
    pub runs: u64,
    /// Whether the search came to its end, and no limit cut it short.
    pub finished: bool,
}

/// Which expectations were missed that had begun to count, by what they are about. One that never did says nothing of why others
/// are missed.
pub fn missed_expectations(scenario: &DrillSpec, outcome: &Outcome) -> BTreeSet<String> {
    let missed =
        |result: &ExpectationResult| !result.held && result.seen.as_deref() != Some(drill::NEVER_OPENED);
    let about = |expect: &Expect| match &expect.fact {
        Fact::Event(event) => event.event,
        Fact::Claim(claim) => claim.subject,
    };
    let results = scenario.expects.iter().zip(&outcome.expectations);
    results
        .filter(|(_, result)| missed(result))
        .map(|(expect, _)| format!("{:?} {}", std::mem::discriminant(&expect.window), about(expect)))
        .collect()
}

/// Whether a drill fails for the same reason as another did, which missed these expectations.
pub fn is_same_failure(
    scenario: &DrillSpec,
    outcome: &Outcome,
    failure: &Failure,
    before: &BTreeSet<String>,
) -> bool {
    outcome.failure().as_ref() == Some(failure)
        && (*failure != Failure::Expectation
            || before.is_empty()
            || !missed_expectations(scenario, outcome).is_disjoint(before))
}

/// Makes a drill that fails with `failure` smaller, within these limits, and keeps the identity of that failure. None when it does not fail so.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration.
pub fn shrink_drill<S: System>(
    system: &S,
    scenario: &DrillSpec,
    failure: &Failure,
    options: Options,
    limits: ShrinkLimits,
) -> Result<Option<ShrunkDrill>, Report> {
    let stop = Stop::default().within(limits.budget);
    match search(system, scenario, Some(failure), (options, limits), &stop, &mut |_, _| ()) {
        Ok(shrunk) => Ok(shrunk),
        Err(Unplayed::Invalid(report)) => Err(report),
        Err(Unplayed::Stopped(_)) => unreachable!("the first run of a known failure is not stopped"),
    }
}

/// The failure that a smaller drill has to show.
pub(crate) struct Wanted {
    failure: Failure,
    identity: Option<String>,
    missed: BTreeSet<String>,
    down: usize,
    reason: Option<String>,
    ignored_faults: BTreeSet<String>,
}

impl Wanted {
    /// That of this run, if it failed.
    pub(crate) fn of(scenario: &DrillSpec, judged: &Judged) -> Option<Self> {
        let identity = judged.identity.clone();
        let missed = missed_expectations(scenario, &judged.outcome);
        Some(Self {
            failure: judged.outcome.failure()?,
            identity,
            missed,
            down: judged.down,
            reason: Self::reason(scenario, judged),
            ignored_faults: cause::ignored_faults(scenario, judged),
        })
    }

    fn reason(scenario: &DrillSpec, judged: &Judged) -> Option<String> {
        identity::reason_of_check(judged.outcome.violation.as_ref(), &scenario.host_names())
    }

    /// Whether a drill has what it takes to show it.
    fn may_be_in(&self, scenario: &DrillSpec) -> bool {
        match &self.failure {
            Failure::Expectation => !scenario.expects.is_empty(),
            Failure::StepNeverFired => !scenario.steps.is_empty(),
            Failure::Invariant(_) => true,
        }
    }

    /// Whether a run shows it. The words of an expectation change as it shrinks, so that is known by what it is about.
    pub(crate) fn is(&self, scenario: &DrillSpec, judged: &Judged) -> bool {
        // Most checks fail under the same name if a service is left down.
        let has_same_cause = judged.down <= self.down && Self::reason(scenario, judged) == self.reason;
        judged.void.is_none()
            && (has_same_cause || !scenario.is_stack())
            && is_same_failure(scenario, &judged.outcome, &self.failure, &self.missed)
            && (self.failure == Failure::Expectation || judged.identity == self.identity)
    }

    /// The same, and by the same [cause]. Of several faults that were ignored, one is enough.
    fn is_by_its_cause(&self, scenario: &DrillSpec, judged: &Judged) -> bool {
        self.is(scenario, judged)
            && (self.ignored_faults.is_empty()
                || !self.ignored_faults.is_disjoint(&cause::ignored_faults(scenario, judged)))
    }
}

/// When a run first failed.
fn fails_at(outcome: &Outcome) -> Duration {
    let missed = outcome.expectations.iter().filter(|result| !result.held).map(|result| result.at_us).min();
    let at_us = outcome.violation.as_ref().map(|broken| broken.at_us).or(missed);
    Duration::from_micros(at_us.unwrap_or(outcome.end.as_micros()))
}

/// How long a run went on after its time limit.
fn aftermath(outcome: &Outcome) -> Duration {
    outcome.drill_end.map_or(Duration::ZERO, |limit| outcome.end.since(limit))
}

/// How long a smaller drill gets to recover, if less than the file allows. Many have lost a node that they need, and never do.
fn patience(original: &Outcome) -> Option<Duration> {
    let patience = (aftermath(original) * 3).max(Duration::from_secs(10));
    (patience < Duration::from_micros(original.recovers_within_us)).then_some(patience)
}

/// As [`shrink_drill`], until `stop` is due, for any failure unless one is `known`. `progress` is told the runs and the smallest drill so far.
pub(crate) fn search<S: Driver>(
    system: &S,
    scenario: &DrillSpec,
    known: Option<&Failure>,
    (options, limits): (Options, ShrinkLimits),
    stop: &Stop,
    progress: &mut dyn FnMut(u64, &DrillSpec),
) -> Result<Option<ShrunkDrill>, Unplayed> {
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
        let judged = system.judge(scenario, options, stop).ok()?;
        wanted.is(scenario, &judged).then_some(judged.outcome)
    };
    let play = |scenario: &DrillSpec| play_until(scenario, stop);
    let keep_nodes = limits.keep_nodes || S::HAS_FIXED_HOSTS || scenario.is_stack();
    let is_slow = S::isolation().is_some();
    let fails_at = is_slow.then(|| fails_at(&first.outcome));
    let patience = patience(&first.outcome).filter(|_| is_slow);
    let until_decided = stop.or_at((wanted.failure == Failure::Expectation).then_some(Decided::AllHeld));
    let mut reduce = |least: DrillSpec| {
        let (mut player, mut known) = (Player::new(system), BTreeMap::new());
        // Whether it fails. Drills without their steps come up again and again.
        let mut fails = |candidate: &DrillSpec, least: &DrillSpec| {
            wanted.may_be_in(candidate)
                && *known.entry(candidate.to_toml("")).or_insert_with(|| {
                    runs.set(runs.get() + 1);
                    let hurried = DrillSpec {
                        settle_within: patience.or(candidate.settle_within),
                        ..candidate.clone()
                    };
                    // A run that has used up its patience would have gone on otherwise with the file's own.
                    let tell = |judged: Judged| {
                        wanted.is_by_its_cause(candidate, &judged)
                            && patience.is_none_or(|patience| aftermath(&judged.outcome) < patience)
                    };
                    player
                        .play(
                            &hurried,
                            (options, &until_decided),
                            alike_until(candidate, least)
                                .filter(|_| !candidate.has_setup())
                                .unwrap_or_default(),
                            tell,
                        )
                        .unwrap_or(false)
                })
        };
        let calm = |scenario: &DrillSpec| without_steps(scenario, |_| false);
        let by_itself = fails(&calm(&least), &least);
        let tree = plainer::tree(least.clone(), keep_nodes, fails_at, &S::dialect());
        let mut allowed_runs = 0..limits.runs_max;
        let (least, cut_short) = minimize(tree, least, |candidate, least| {
            if allowed_runs.next().is_none() {
                return ControlFlow::Break(());
            }

            let is_kept = fails(candidate, least) && (by_itself || !fails(&calm(candidate), candidate));
            // A run that was stopped says nothing of its candidate.
            if stop.is_due() {
                return ControlFlow::Break(());
            }

            progress(runs.get(), if is_kept { candidate } else { least });
            ControlFlow::Continue(is_kept)
        });
        (least, cut_short.is_none())
    };
    // Turmoil pays for every tick in which a client hangs. So the search hardly waits, and only its result is given the whole time.
    let hangs = S::HAS_FIXED_HOSTS && first.outcome.violation.as_ref().is_some_and(|broken| broken.liveness);
    let waits = Duration::from_micros(first.outcome.recovers_within_us);
    let hurried = hangs.then(|| plainer::hurried(&least, waits)).and_then(|hurried| {
        play(&hurried)?;
        let (small, finished) = reduce(hurried);
        let small = DrillSpec { settle_within: least.settle_within, ..small };
        play_until(&small, &Stop::default()).map(|came| (small, came, finished))
    });
    let (mut least, mut outcome, finished) = hurried.unwrap_or_else(|| {
        let (small, finished) = reduce(least.clone());
        match play_until(&small, &Stop::default()) {
            Some(came) => (small, came, finished),
            // It does not repeat.
            None => (least, first.outcome, false),
        }
    });
    // A test brings its own clients, so most have no use for a smaller [clients].
    if S::HAS_FIXED_HOSTS {
        let plain = DrillSpec { clients: scenario.clients, ..least.clone() };
        (least, outcome) = play(&plain).map_or((least, outcome), |came| (plain, came));
    }
    Ok(Some(ShrunkDrill { scenario: least, outcome, runs: runs.get(), finished }))
}
