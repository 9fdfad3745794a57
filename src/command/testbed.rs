//! The interface to the testbed: the only module of the command that loads and runs scenarios.
//!
//! Absent: text. Errors come back as values, and the renderers print them.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use firedrill::seeds::Seeds;
use firedrill_drills::artifact::Artifact;
use firedrill_drills::drill::{self, RunError, RunOptions};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::explain::{self, Story};
use firedrill_drills::fuzz::{Mix, steer};
use firedrill_drills::oracles::RULES;
use firedrill_drills::outcome::{Outcome, Verdict};
use firedrill_drills::replay::{self, Replay, ReplayError};
use firedrill_drills::report::{self, trace::Trace};
use firedrill_drills::sabotage::Sabotage;
use firedrill_drills::scenario::{LoadOptions, Report as Problems, Scenario};
use firedrill_drills::shrink::{self, Progress, ShrinkError, ShrinkLimits, Shrunk};
use firedrill_drills::why::Failing;

use super::cli::{EngineArg, WireArg};

/// How to run a drill.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    /// Replaces the scenario's own seed.
    pub(crate) seed: Option<u64>,
    /// Which engine.
    pub(crate) engine: EngineKind,
    /// Which wire, if it is set.
    pub(crate) wire: Option<Wire>,
    /// The tick length on turmoil in milliseconds, if it is set.
    pub(crate) tick_ms: Option<u64>,
    /// After this many inputs the run counts as one that never ends, if it is set.
    pub(crate) inputs_max: Option<u64>,
    /// The guard that is off, if one is.
    pub(crate) sabotage: Option<&'static Sabotage>,
    /// Set by Ctrl-C.
    pub(crate) cancel: Arc<AtomicBool>,
}

impl Plan {
    /// The engine, as the command line names it.
    pub(crate) const fn engine_name(&self) -> &'static str {
        match self.engine {
            EngineKind::Event => "event",
            EngineKind::Turmoil => "turmoil",
        }
    }

    /// The wire, as the command line names it.
    pub(crate) const fn wire_name(&self) -> Option<&'static str> {
        match self.wire {
            Some(Wire::Fast) => Some("fast"),
            Some(Wire::Full) => Some("full"),
            None => None,
        }
    }

    /// The same for the testbed.
    fn options(&self) -> RunOptions {
        let usual = RunOptions::default();
        RunOptions {
            seed: self.seed,
            engine: self.engine,
            wire: self.wire,
            tick_ms: self.tick_ms.unwrap_or(usual.tick_ms),
            inputs_max: self.inputs_max,
            cancel: Some(Arc::clone(&self.cancel)),
            sabotage: self.sabotage,
            ..usual
        }
    }
}

impl From<EngineArg> for EngineKind {
    fn from(engine: EngineArg) -> Self {
        match engine {
            EngineArg::Event => Self::Event,
            EngineArg::Turmoil => Self::Turmoil,
        }
    }
}

impl From<WireArg> for Wire {
    fn from(wire: WireArg) -> Self {
        match wire {
            WireArg::Fast => Self::Fast,
            WireArg::Full => Self::Full,
        }
    }
}

/// The names that a scenario may turn off.
const ORACLES: [&str; RULES.len()] = {
    let mut names = [""; RULES.len()];
    let mut index = 0;
    while index < RULES.len() {
        names[index] = RULES[index].name;
        index += 1;
    }
    names
};

/// Why a file is not a usable scenario.
#[derive(Debug)]
pub(crate) enum Refused {
    /// It is not a valid scenario.
    Invalid(Problems),
    /// It is valid, but this engine or wire cannot express it.
    Beyond(Problems),
}

/// Reads and checks one file for this engine and wire.
pub(crate) fn load(path: &Path, engine: EngineKind, wire: Option<Wire>) -> Result<Scenario, Refused> {
    Scenario::load(path, LoadOptions { engine, wire, oracles: &ORACLES }).map_err(|problems| {
        // The event engine with an unspecified wire can express everything.
        let anywhere = LoadOptions { engine: EngineKind::Event, wire: None, oracles: &ORACLES };
        match Scenario::load(path, anywhere) {
            Ok(_) => Refused::Beyond(problems),
            Err(_) => Refused::Invalid(problems),
        }
    })
}

/// Reads a file of a corpus. `None` if it runs on an engine or wire that is not in the mix.
pub(crate) fn load_kept(path: &Path, mix: Mix) -> Result<Option<steer::Drill>, Problems> {
    steer::load(path, mix, LoadOptions { engine: EngineKind::Event, wire: None, oracles: &ORACLES })
}

/// A run and the real time it took.
#[derive(Debug)]
pub(crate) struct Ran {
    /// Its result.
    pub(crate) outcome: Outcome,
    /// Real time.
    pub(crate) real: Duration,
}

/// Runs a scenario with one seed after another: yields the first run that does not pass, or the last one.
pub(crate) fn run_seeds(scenario: &Scenario, plan: &Plan, seeds: Seeds) -> Result<Ran, RunError> {
    let with = |seed| run(scenario, &Plan { seed: Some(seed), ..plan.clone() }, false);
    let mut ran = with(seeds.from)?;
    for seed in seeds.from + 1..seeds.to {
        if ran.outcome.verdict != Verdict::Pass {
            break;
        }
        ran = with(seed)?;
    }
    Ok(ran)
}

/// Runs a scenario once. With `trail`, the outcome keeps a digest per event.
pub(crate) fn run(scenario: &Scenario, plan: &Plan, trail: bool) -> Result<Ran, RunError> {
    let (outcome, real) =
        timed(|| drill::run(scenario, &RunOptions { keep_trail: trail, ..plan.options() }))?;
    Ok(Ran { outcome, real })
}

/// Runs a scenario once and tells its story.
pub(crate) fn explain(scenario: &Scenario, plan: &Plan) -> Result<(Story, Ran), RunError> {
    let ((story, outcome), real) = timed(|| explain::explain(scenario, &plan.options()))?;
    Ok((story, Ran { outcome, real }))
}

/// Runs a scenario once and records what can be drawn.
pub(crate) fn trace(scenario: &Scenario, plan: &Plan) -> Result<(Trace, Ran), RunError> {
    let ((trace, outcome), real) = timed(|| report::trace(scenario, &plan.options()))?;
    Ok((trace, Ran { outcome, real }))
}

/// The drill of a run that failed, ready for other futures.
pub(crate) fn failing<'a>(scenario: &'a Scenario, plan: &Plan, outcome: &Outcome) -> Failing<'a> {
    Failing::new(scenario, plan.options(), outcome)
}

/// Repeats a recorded run and compares it with the recording.
pub(crate) fn replay(artifact: &Artifact, cancel: &Arc<AtomicBool>) -> Result<Replay, ReplayError> {
    replay::replay(artifact, Some(Arc::clone(cancel)))
}

/// Runs a scenario twice, as its file says, and compares the runs.
pub(crate) fn twice(scenario: Scenario, cancel: &Arc<AtomicBool>) -> Result<Replay, RunError> {
    let options = RunOptions { cancel: Some(Arc::clone(cancel)), ..RunOptions::default() };
    replay::twice(scenario, &options)
}

/// A run's result, and the real time that it took.
fn timed<T>(run: impl FnOnce() -> Result<T, RunError>) -> Result<(T, Duration), RunError> {
    #[expect(
        clippy::disallowed_methods,
        reason = "measures the run from outside; the run itself never sees it"
    )]
    let start = Instant::now();
    let yielded = run()?;
    Ok((yielded, start.elapsed()))
}

/// Shrinks a failing drill until `budget` is used up or Ctrl-C is pressed. Any failure will do: the first run
/// determines which.
pub(crate) fn shrink(
    scenario: &Scenario,
    plan: &Plan,
    (budget, keep_nodes): (Duration, bool),
    progress: &mut dyn FnMut(&Progress),
) -> Result<Shrunk, ShrinkError> {
    let options = &plan.options();
    #[expect(clippy::disallowed_methods, reason = "the budget is real time; no run sees it")]
    let start = Instant::now();
    let first = drill::run(scenario, &RunOptions { timeline: false, ..options.clone() })?;
    let Some(failure) = first.failure() else {
        return Err(ShrinkError::Passes { scenario: first.scenario, seed: first.seed });
    };
    let stop = || plan.cancel.load(Ordering::Relaxed) || start.elapsed() >= budget;
    let allow_fast = options.wire.is_none();
    let limits = ShrinkLimits { stop: &stop, allow_fast, keep_nodes, ..ShrinkLimits::default() };
    shrink::shrink(scenario, options, &failure, &limits, progress)
}
