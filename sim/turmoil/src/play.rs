//! Plays one run in this process.

use std::time::Duration;

use firedrill::clients::History;
use firedrill::drill::{Beliefs, Branch, Conductor, Options, Script};
use firedrill::in_test::{SentOptions, SentRecord};
use firedrill::record::Record;
use firedrill::scenario::{DrillSpec, NO_PANIC, Start, Trigger};
use firedrill::stop::Stop;
use firedrill_world::{DiskHealth, FaultLog, Instant, Seed, micros};
use serde::{Deserialize, Serialize};

use crate::barriers::Suspensions;
use crate::hearing::Hearing;
use crate::hosts::Host;
use crate::idle::Ticks;
use crate::io::RunIo;
use crate::link::Shared;
use crate::mode::Mode;
use crate::network::Network;
use crate::own_faults::{OwnLink, OwnNetwork};
use crate::run::{Cluster, Inside, rule_of};
use crate::setup::Setup;
use crate::trail::Trail;
use crate::window::{self, WindowUse};
use crate::{logs, panics, teardown};

/// How long clients may take to end once faults are over, unless the test or the file says it.
const ENDS_WITHIN: Duration = Duration::from_secs(60);

/// How to play a scenario.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(crate) options: SentOptions,
    pub(crate) seed: u64,
    /// In the order of the scenario.
    pub(crate) hosts: Vec<Host>,
    pub(crate) own_network: OwnNetwork,
    /// Whether the test's own `fail_rate` is set to zero.
    pub(crate) removes_fail_rate: bool,
    /// The TCP window, unless the test sets one.
    pub(crate) window: u16,
    /// Whether the test is known to have no logger for the `log` crate.
    pub(crate) installs_logger: bool,
}

/// The evidence of a run.
#[derive(Serialize, Deserialize)]
pub(crate) struct Played {
    pub(crate) record: SentRecord,
    /// The links that have held or dropped a packet.
    pub(crate) own_links: Vec<OwnLink>,
    pub(crate) window: WindowUse,
    pub(crate) ticks: Ticks,
    /// Whether the run had no logger for the `log` crate, and could have had ours.
    pub(crate) has_missed_log_crate: bool,
}

/// Why there is none.
#[derive(Serialize, Deserialize)]
pub(crate) enum Unfinished {
    Stopped(Instant),
    Refused { what: String, help: String },
}

impl Unfinished {
    pub(crate) fn refused(what: impl Into<String>, help: &str) -> Self {
        Self::Refused { what: what.into(), help: help.to_owned() }
    }
}

pub(crate) fn play(
    setup: &Setup,
    scenario: &DrillSpec,
    job: &Job,
    stop: &Stop,
) -> Result<Played, Unfinished> {
    let waits_for_events = scenario.steps.iter().any(|step| matches!(step.start, Start::AfterEvent(..)));
    let wants_lines =
        Trail::is_wanted(job.options.into()) || waits_for_events || !scenario.expects.is_empty();
    let names = job.hosts.iter().map(|host| host.in_turmoil.clone()).collect();

    let mut tolerated = setup.tolerated_panics.clone();
    tolerated.extend(scenario.off.contains_key(NO_PANIC.name).then(String::new));

    let seed = Branch::seed(Options::from(job.options).branch, job.seed);
    let io = RunIo::new(&seed, setup.medium);
    let (played, places) = panics::tolerating(tolerated, || {
        logs::listening(names, wants_lines, || {
            io.enter(|| run(setup, scenario, job, (&seed, io.clone()), stop))
        })
    });

    let mut played = played?;
    for place in places {
        played.record.basis.warn(NO_PANIC.name, format!("the test tolerates the panic at {place}"));
    }
    Ok(played)
}

fn run(
    setup: &Setup,
    scenario: &DrillSpec,
    job: &Job,
    (seed, io): (&Seed, RunIo),
    stop: &Stop,
) -> Result<Played, Unfinished> {
    let options = Options::from(job.options);
    let hearing = Hearing::begin(scenario, job.installs_logger);
    let (sim, context) =
        match panics::guarded(|| setup.build(scenario.net, job.window, job.removes_fail_rate, seed)) {
            Ok(built) => built,
            Err(failure) => return Ok(failed_setup(job.seed, &failure)),
        };

    let shared = Shared {
        names: job.hosts.iter().map(|host| host.name.clone()).collect(),
        rng: seed.fork("loss").rng(),
        faults: FaultLog::default(),
        trail: Trail::new(options, setup.compares_contents),
        window: WindowUse::default(),
        loses_datagrams: Mode::current().forks(),
        has_fail_rate: job.own_network.has_fail_rate,
        now: Instant::ZERO,
    };
    let Some(network) = Network::new(&sim, &job.hosts, scenario.net, &job.own_network.links, shared) else {
        let help = "add the same hosts, in the same order, in every call";
        return Err(Unfinished::refused("the setup adds other hosts than in its first call", help));
    };

    // Where random drills have no power losses, nothing else would test that data is synced.
    let crash_keeps_data = Mode::current().forks() && setup.loses_power;
    let inside = Inside::new(io, Suspensions::install(&setup.barriers), crash_keeps_data);

    let mut cluster =
        Cluster::new(scenario, options, (sim, &job.hosts), (network, context, inside), hearing, stop);
    cluster.spared = &setup.spared;
    cluster.removes_fail_rate = job.removes_fail_rate;
    cluster.enter_disk.clone_from(&setup.enter_disk);
    cluster.has_wide_window = job.window == window::WIDE;

    let script = Script::of(scenario, DiskHealth::GOOD);
    let mut conductor =
        Conductor::with_triggers(script, &seed.fork("drill"), cluster).branching(options.branch);
    let ends_within = scenario.settle_within.or(setup.duration).unwrap_or(ENDS_WITHIN);
    let deadline = match setup.duration {
        Some(_) if !scenario.has_faults() => ends_within,
        _ => scenario.time_limit.saturating_add(ends_within),
    };

    let drill_end = conduct(&mut conductor, scenario.time_limit.min(deadline), deadline);
    let mut record = conductor.record(job.seed);
    record.drill_end = drill_end;
    record.recovers_within_us = micros(ends_within);
    conclude(conductor.levers, record)
}

fn failed_setup(seed: u64, failure: &panics::Failure) -> Played {
    let violation = rule_of(failure).broken(Instant::ZERO, format!("the setup {}", failure.describe()));
    let mut record = Record::new(seed);
    record.violation = Some(violation);
    Played {
        record: SentRecord::new(record),
        own_links: Vec::new(),
        window: WindowUse::default(),
        ticks: Ticks::default(),
        has_missed_log_crate: false,
    }
}

/// Plays the drill until every client has ended, or something breaks. Returns when faults were over, if the run got there.
fn conduct<'s>(
    conductor: &mut Conductor<'s, Cluster<'s>, Trigger>,
    faults_end: Duration,
    deadline: Duration,
) -> Option<Instant> {
    conductor.begin();
    conductor.levers.boot_all();
    conductor.run_to(Instant::ZERO.after(faults_end)).continue_value()?;

    conductor.end_drill();
    let drill_end = conductor.levers.end_drill();
    let _ended = conductor.run_to(drill_end.after(deadline - faults_end));
    Some(drill_end)
}

fn conclude(mut cluster: Cluster<'_>, mut record: Record) -> Result<Played, Unfinished> {
    if !cluster.is_stopped {
        cluster.finish();
    }

    let Cluster {
        scenario,
        sim,
        context,
        mut events,
        network,
        inside,
        mut basis,
        is_abandoned,
        is_stopped,
        now,
        hearing,
        ticks,
        ..
    } = cluster;
    let history =
        context.history.as_ref().map_or_else(History::default, |history| history.recorder().history());
    let _unjudged = teardown::dropping(|| panics::guarded(|| drop((sim, context, inside))));
    if is_stopped {
        return Err(Unfinished::Stopped(now));
    }

    let between = |(low, high)| format!("{} and {}", scenario.name_of(low), scenario.name_of(high));
    let reserved: Vec<String> = network.reserved().map(between).collect();
    if !reserved.is_empty() {
        let why = format!("the test itself cuts or holds those between {}", reserved.join(", "));
        basis.warn("faults of some links", why);
    }

    // Once a defect is fixed, clients may end before the last steps of its drill. If none has fired, the drill tested nothing.
    if !record.firings.is_empty() && record.drill_end.is_none() {
        let is_timed = |step: &mut usize| !matches!(scenario.steps[*step].start, Start::AfterEvent(..));
        let unreached: Vec<usize> = record.unfired.extract_if(.., is_timed).collect();
        record.idle.extend(unreached.into_iter().filter(|_| events.violation.is_none()));
    }

    let own_links = network.own_links();
    let Shared { trail, window, .. } = network.shared;
    events.record_calls(&mut record);
    record.expectations = events.results();
    record.violation = events.violation;
    record.story = events.story;
    record.events = events.kinds;
    record.basis = basis;
    record.is_abandoned = is_abandoned;
    record.history = history;
    record.beliefs = vec![Beliefs::new(); scenario.hosts.len()];
    record.digest = trail.digest();
    record.stats = trail.stats;
    record.marks = trail.marks;
    record.labels = trail.labels;
    record.passages = trail.passages;

    let has_missed_log_crate = hearing.conclude(scenario, &mut record);
    Ok(Played { record: SentRecord::new(record), own_links, window, ticks, has_missed_log_crate })
}
