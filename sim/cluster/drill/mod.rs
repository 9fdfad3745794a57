//! Plays a drill on any engine.
//!
//! [`run`] creates the engine that the options ask for and passes it to [`conduct`], which knows an [`Engine`] only by
//! its trait: on every engine, the same code judges the same scenario.
//!
//! A run has three phases. In the *drill*, up to the scenario's time limit, steps fire and clients increment. Then the
//! remaining faults end (killed nodes stay down), clients stop, and the *liveness phase* lasts until the nodes agree
//! or the bound is exceeded. Finally everything is checked once more in full. A violated safety invariant ends a run
//! at once; a failed expectation does not.
//!
//! Meaning of the clock verbs: `clock_step` moves the wall clock once, and back if it has a `for`; `clock_rate` and
//! `clock_freeze` last until their `for` or the time limit ends them.
//!
//! Boots of one node id are at least a millisecond apart, because an incarnation is a wall clock in milliseconds: an
//! earlier boot is delayed to that moment, unless the scenario says `same_millisecond`. If a clock verb makes
//! incarnations collide all the same, the timeline says so.
//!
//! Absent: reading scenarios, simulating anything, judging invariants.

mod agreement;
mod applied;
mod basis;
mod belief;
pub(crate) mod budget;
mod call_step;
mod caller;
mod calls;
mod clients;
mod cluster;
mod concessions;
mod expect;
mod explorer;
mod happening;
mod lease;
mod money;
mod money_state;
mod observer;
mod operator;
mod options;
mod record;
mod settle;
mod standing;
mod stored;
mod takeover;
mod tasks;
#[cfg(test)]
mod tests;
pub(crate) mod timeline;
mod witness;
pub(crate) mod words;

use std::any::Any;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use firedrill::drill::{Branch, Conductor, Levers as _, Run, Script};
use firedrill::record::EventKind;
use firedrill_core::time::Instant;
use firedrill_world::{DiskHealth, Seed};

use self::applied::{By, Log};
use self::cluster::{Cluster, Drill};
use self::observer::Observer;
pub use self::options::{EngineLabel, RunError, RunOptions};
pub(crate) use self::record::{RecordedRun, input_cost_us, waivers};
use self::settle::Settled;
use self::standing::Order;
#[doc(hidden)]
pub use self::witness::Called;
pub use self::witness::{Failed, Gone, Witness};
use crate::digest::Digest;
use crate::engine::event::{EventEngine, EventOptions};
use crate::engine::turmoil::{TurmoilEngine, TurmoilOptions};
use crate::engine::{Engine, clocks};
use crate::oracles::Oracles;
use crate::oracles::node::no_alarm;
use crate::oracles::promises::settings::Platform;
use crate::outcome::{Outcome, Violation};
use crate::scenario::Scenario;
use crate::scenario::engines::{EngineKind, Wire};
use crate::scenario::model::{EventPattern, Fact, FloodKind, Host, HostIx, Step};
pub use crate::truth::reach;
use crate::truth::world::World;

/// Runs a scenario on the engine that the options name.
///
/// # Errors
/// [`RunError`] when the engine cannot run it, or the run was cancelled. A failed drill is an outcome.
pub fn run(scenario: &Scenario, options: &RunOptions) -> Result<Outcome, RunError> {
    run_before(scenario, options, None)
}

/// As [`run`], before a witness.
///
/// # Errors
/// As [`run`].
pub fn run_before<'s>(
    scenario: &'s Scenario,
    options: &RunOptions,
    witness: Option<&'s mut dyn Witness>,
) -> Result<Outcome, RunError> {
    play(scenario, options, witness).map(|run| run.into_outcome(scenario))
}

/// Runs a scenario, and fills its record.
pub(crate) fn play<'s>(
    scenario: &'s Scenario,
    options: &RunOptions,
    witness: Option<&'s mut dyn Witness>,
) -> Result<RecordedRun, RunError> {
    let root = Branch::seed(options.branch, options.seed.unwrap_or(scenario.seed));
    let seed = root.fork("engine");
    let (hosts, sabotage) = (staggered(scenario), options.sabotage);
    let replays = |step: &Step| {
        step.action.is("replay_frames") || step.action.args.text("send") == Some(FloodKind::Captured.name())
    };
    let keep_frames = scenario.steps.iter().any(replays);
    match options.engine {
        EngineKind::Event => {
            let needs_full = scenario.needs_full();
            let wire = options.wire.unwrap_or(if needs_full { Wire::Full } else { Wire::Fast });
            if wire == Wire::Fast && needs_full {
                return Err(RunError::NeedsBytes { scenario: scenario.name.clone() });
            }
            let engine_options = EventOptions { sabotage, keep_frames };
            match wire {
                Wire::Fast => {
                    let label = EngineLabel { engine: "event", wire: Some("fast"), tick_ms: None };
                    let mut engine = EventEngine::fast(&hosts, scenario.net, seed, engine_options);
                    conduct_before(scenario, &mut engine, label, &root, options, witness)
                }
                Wire::Full => {
                    let label = EngineLabel { engine: "event", wire: Some("full"), tick_ms: None };
                    let mut engine = EventEngine::full(&hosts, scenario.net, seed, engine_options);
                    conduct_before(scenario, &mut engine, label, &root, options, witness)
                }
            }
        }
        EngineKind::Turmoil => {
            let engine_options = TurmoilOptions { tick_ms: options.tick_ms, sabotage, keep_frames };
            let tick_ms = Some(options.tick_ms);
            let label = EngineLabel { engine: "turmoil", wire: None, tick_ms };
            let mut engine = TurmoilEngine::new(&hosts, scenario.net, seed, engine_options);
            conduct_before(scenario, &mut engine, label, &root, options, witness)
        }
    }
}

/// The hosts as the engine is to boot them. Of several with one id only the first boots by itself: the conductor
/// boots the others, a millisecond apart.
fn staggered(scenario: &Scenario) -> Vec<Host> {
    let mut hosts = scenario.hosts.clone();
    for later in (1..hosts.len()).rev() {
        let (before, host) = (&scenario.hosts[..later], &mut hosts[later]);
        let is_twin = before.iter().any(|other| other.from_start && other.id == host.id);
        host.from_start &= scenario.same_millisecond || !is_twin;
    }
    hosts
}

/// Runs a scenario over an engine whose hosts are the scenario's and whose time is at its start.
///
/// # Errors
/// [`RunError`] when the run was cancelled, or the scenario names an oracle that does not exist.
pub fn conduct(
    scenario: &Scenario,
    engine: &mut dyn Engine,
    label: EngineLabel,
    options: &RunOptions,
) -> Result<Outcome, RunError> {
    let seed = Branch::seed(options.branch, options.seed.unwrap_or(scenario.seed));
    conduct_before(scenario, engine, label, &seed, options, None).map(|run| run.into_outcome(scenario))
}

fn conduct_before<'s>(
    scenario: &'s Scenario,
    engine: &mut dyn Engine,
    label: EngineLabel,
    seed: &Seed,
    options: &RunOptions,
    witness: Option<&'s mut dyn Witness>,
) -> Result<RecordedRun, RunError> {
    let number = options.seed.unwrap_or(scenario.seed);
    let mut world = World::new(scenario);
    if let Some(tick_ms) = label.tick_ms {
        world.tick(Duration::from_millis(tick_ms));
    }
    let oracles = Oracles::new(&world, &scenario.oracles_off)
        .map_err(|problem| RunError::Oracle { scenario: scenario.name.clone(), problem })?;
    let digest = if options.keep_trail { Digest::with_trail() } else { Digest::new() };
    let witness_follows = witness.as_ref().is_some_and(|witness| witness.follows_traffic());
    engine.prepare(scenario);
    let has_connections = label.wire != Some("fast");
    let platform = Platform { has_connections, tick: label.tick_ms.map(Duration::from_millis) };
    let observer =
        Observer::new(scenario, world, oracles, digest, options, engine.runs_whole_nodes(), platform)
            .before(witness);
    let log = Log::new(options.keep_schedule);
    if witness_follows {
        engine.record_traffic();
    }
    let cluster = Cluster::new(scenario, engine, seed, observer, log);
    let mut conductor =
        Conductor::new(script(scenario), &seed.fork("drill"), cluster).branching(options.branch);
    let mut settled = Settled { connections: has_connections, ..Settled::default() };

    // Whatever a panic leaves behind is only read: the engine's clock and counts, and what the observer saw.
    let ran = catch_unwind(AssertUnwindSafe(|| phases(&mut conductor, &mut settled)));
    let cluster = &mut conductor.levers;
    let now = cluster.engine.now();
    if let Err(panic) = ran {
        cluster.observer.violated(panicked(now, &*panic));
    }
    if cluster.observer.is_cancelled() {
        return Err(RunError::Cancelled { at_ms: now.as_micros() / 1000 });
    }
    cluster.observer.show_traffic(Instant::FAR_FUTURE, cluster.engine);
    cluster.observer.expectations.abandon(now);
    cluster.observer.tell_decisions();
    Ok(record::of(conductor, label, number, settled))
}

/// What a scenario has for the conductor.
fn script(scenario: &Scenario) -> Script<'_, EventPattern, Fact> {
    Script {
        hosts: scenario.hosts.iter().map(|host| host.name.as_str()).collect(),
        steps: &scenario.steps,
        expects: &scenario.expects,
        net: scenario.net,
        disk: DiskHealth::GOOD,
        time_limit: scenario.time_limit,
    }
}

fn phases(conductor: &mut Drill<'_, '_>, settled: &mut Settled) -> Run {
    conductor.levers.observer.check_cancel();
    if conductor.levers.observer.is_cancelled() {
        return ControlFlow::Break(());
    }
    conductor.begin();
    conductor.levers.begin(&mut conductor.agenda);
    conductor.run_to(clocks::world_instant(Instant::ZERO.after(conductor.levers.scenario.time_limit)))?;
    end_drill(conductor)?;
    settle::settle(conductor, settled)
}

/// The time limit: active faults end, and clients stop.
fn end_drill(conductor: &mut Drill<'_, '_>) -> Run {
    let cluster = &mut conductor.levers;
    cluster.log.by(By::DrillEnd);
    // A node that is held has to continue before an operator can send it a command.
    cluster.standing.forget_hushes();
    let hushed: Vec<HostIx> = cluster.hushed.iter().copied().collect();
    let applied = cluster.applied;
    conductor.end_drill();
    let cluster = &mut conductor.levers;
    cluster.operate(&hushed, Order::Resume);
    let something_stood = cluster.applied > applied || !hushed.is_empty();
    let now = cluster.engine.now();
    cluster.observer.expectations.end_drill(now, &*cluster.engine);
    cluster.observer.tell_decisions();
    cluster.observer.timeline.tell(now, EventKind::Phase, || {
        let ended = if something_stood { ", standing faults end" } else { "" };
        format!("the drill is over: the workload stops{ended}")
    });
    cluster.look(&mut conductor.agenda)
}

/// A panic anywhere in the run, as the broken invariant it is.
fn panicked(at: Instant, panic: &(dyn Any + Send)) -> Violation {
    let message = panic
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "a panic without a message".to_owned());
    Violation {
        oracle: no_alarm::RULE.name,
        invariant: no_alarm::RULE.invariant,
        source: no_alarm::RULE.source,
        at_us: at.as_micros(),
        nodes: Vec::new(),
        fact: format!("a panic: {message}"),
        contradiction: "no input may make a node panic".to_owned(),
        liveness: false,
    }
}
