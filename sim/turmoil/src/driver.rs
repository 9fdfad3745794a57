//! turmoil as a driver of the testbed: builds the simulation of a scenario, plays it, and gives the verdict.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use firedrill::basis::Basis;
use firedrill::drill::{Branch, Conductor, Driver, Judged, Options, Outcome, Script, Unplayed};
use firedrill::file::{Problem, Problems, Report, Resolver};
use firedrill::in_test::Engine;
use firedrill::scenario::{Dialect, DrillSpec, NO_PANIC, Start, Trigger};
use firedrill::stop::Stop;
use firedrill_world::{DiskHealth, HostIx, Instant, LinkSpec, micros};
use turmoil::{Builder, Sim};

use crate::hosts::{self, Host};
use crate::network::{Network, Pair};
use crate::record::Record;
use crate::run::Cluster;
use crate::{logs, panics, words};

/// How long clients may take to end once faults are over, unless the file says it.
const ENDS_WITHIN: Duration = Duration::from_secs(60);
/// turmoil's own limit must never end a run.
const FOR_EVER: Duration = Duration::from_secs(u32::MAX as u64);
/// 2026-01-01, as on the other engines. turmoil would take the real time.
const EPOCH: Duration = Duration::from_secs(1_767_225_600);

/// The assertions that follow a run.
pub(crate) type EndCheck = Option<Box<dyn FnOnce()>>;
type AddsHosts = Box<dyn Fn(&mut Sim<'static>) -> EndCheck + Send + Sync>;
type SetsOptions = Box<dyn Fn(&mut Builder) -> &mut Builder + Send + Sync>;

/// The user's code.
pub(crate) struct Setup {
    pub(crate) hosts: AddsHosts,
    pub(crate) builder: SetsOptions,
    pub(crate) compares_contents: bool,
}

impl Setup {
    fn build(&self, net: LinkSpec, seed: u64) -> (Sim<'static>, EndCheck) {
        let mut builder = Builder::new();
        builder.epoch(SystemTime::UNIX_EPOCH + EPOCH);
        builder.min_message_latency(net.latency_min).max_message_latency(net.latency_max);
        let mut sim = (self.builder)(&mut builder).rng_seed(seed).simulation_duration(FOR_EVER).build();
        let check = (self.hosts)(&mut sim);
        (sim, check)
    }

    /// Whether the user's options set a latency. The builder does not tell, but it refuses a minimum above the maximum.
    fn sets_latency(&self) -> bool {
        [Duration::ZERO, FOR_EVER].into_iter().any(|latency| {
            let mut builder = Builder::new();
            let builder = (self.builder)(builder.min_message_latency(latency).max_message_latency(latency));
            if latency.is_zero() {
                builder.max_message_latency(latency)
            } else {
                builder.min_message_latency(latency)
            };
            panics::caught(|| drop(builder.build())).is_err()
        })
    }
}

/// One turmoil test.
#[derive(Clone)]
pub(crate) struct Turmoil {
    setup: Arc<Setup>,
    pub(crate) hosts: Arc<[Host]>,
    /// The links that the test partitions or holds itself.
    own_links: Arc<OnceLock<BTreeSet<Pair>>>,
}

impl Turmoil {
    pub(crate) fn new(setup: Arc<Setup>) -> Self {
        assert!(
            !setup.sets_latency(),
            "`builder` sets a latency, which scenario files and reports would not know of; write it as \
             .scenario(\"[net]\\nlatency = '1ms..100ms'\")"
        );
        let hosts = logs::listening(&Arc::from([]), false, || hosts::of(setup.build(LinkSpec::DEFAULT, 0).0));
        assert!(
            panics::are_seen(),
            "a panic hook has replaced firedrill's, so a panic in a spawned task would pass; let it call the hook that `take_hook` returns"
        );
        Self { setup, hosts: hosts.into(), own_links: Arc::default() }
    }

    /// Finds the test's own faults in a run without any of ours.
    fn own_links(&self, scenario: &DrillSpec) -> &BTreeSet<Pair> {
        self.own_links.get_or_init(|| {
            let mut calm = scenario.clone().with_seed(1);
            calm.steps.clear();
            calm.expects.clear();
            calm.net = LinkSpec::DEFAULT;
            calm.time_limit = calm.time_limit.max(Duration::from_secs(10));

            let played = self.play(&calm, Options::default(), &BTreeSet::new(), &Stop::default());
            played.map(|(_, stopped)| stopped).unwrap_or_default()
        })
    }

    /// The verdict of a run, and the links that dropped or held a packet in it.
    fn play(
        &self,
        scenario: &DrillSpec,
        options: Options,
        own_links: &BTreeSet<Pair>,
        stop: &Stop,
    ) -> Result<(Judged, BTreeSet<Pair>), Unplayed> {
        let find = |named: &firedrill::scenario::Host| self.hosts.iter().find(|host| host.name == named.name);
        let hosts: Arc<[Host]> = scenario.hosts.iter().filter_map(find).cloned().collect();
        let waits_for_events = scenario.steps.iter().any(|step| matches!(step.start, Start::AfterEvent(..)));
        let wants_lines = Record::is_wanted(options) || waits_for_events || !scenario.expects.is_empty();
        let number = options.seed.unwrap_or(scenario.seed);
        let seed = Branch::seed(options.branch, number);
        logs::listening(&hosts, wants_lines, || {
            let (sim, check) = match panics::caught(|| self.setup.build(scenario.net, seed.rng().u64())) {
                Ok(built) => built,
                Err(panic) => {
                    let fact = format!("the setup panics at {}: {}", panic.place, panic.message);
                    let outcome = Outcome {
                        violation: Some(NO_PANIC.broken(Instant::ZERO, fact)),
                        ..Outcome::blank(number)
                    };
                    return Ok((Judged::new(scenario, outcome, Basis::default(), ""), BTreeSet::new()));
                }
            };
            let listed: Vec<&Host> = hosts.iter().collect();
            let Some(network) = Network::new(&sim, &listed, scenario.net, own_links, seed.fork("loss").rng())
            else {
                let help = "add the same hosts, in the same order, in every call";
                return Err(Unplayed::Invalid(problem(
                    scenario,
                    "the setup adds other hosts than in its first call",
                    help,
                )));
            };
            let record = Record::new(options, self.setup.compares_contents);
            let cluster = Cluster::new(scenario, options, (sim, &hosts), (network, record), stop);
            let mut conductor = Conductor::with_triggers(
                Script::of(scenario, DiskHealth::GOOD),
                &seed.fork("drill"),
                cluster,
            )
            .branching(options.branch);
            let drill_end = conduct(&mut conductor, scenario);
            if conductor.levers.is_stopped {
                return Err(Unplayed::Stopped(conductor.levers.now));
            }
            let steps = Outcome { drill_end, ..conductor.outcome(number) };
            Ok(verdict(conductor.levers, steps, check, own_links))
        })
    }
}

/// Plays the drill until every client has ended, or something breaks. Returns when faults were over, if the run got there.
fn conduct<'s>(conductor: &mut Conductor<'s, Cluster<'s>, Trigger>, scenario: &DrillSpec) -> Option<Instant> {
    conductor.begin();
    conductor.levers.boot_all();
    conductor.run_to(Instant::ZERO.after(scenario.time_limit)).continue_value()?;
    conductor.end_drill();
    let drill_end = conductor.levers.end_drill();
    let _ended = conductor.run_to(drill_end.after(scenario.settle_within.unwrap_or(ENDS_WITHIN)));
    Some(drill_end)
}

fn verdict(
    mut cluster: Cluster<'_>,
    mut steps: Outcome,
    check: EndCheck,
    own_links: &BTreeSet<Pair>,
) -> (Judged, BTreeSet<Pair>) {
    let scenario = cluster.scenario;
    let mut basis = cluster.finish(check);
    if !own_links.is_empty() {
        let name = |ip| cluster.hosts.iter().find(|host| host.ip == ip).map_or("?", |host| &host.name);
        let links: Vec<String> =
            own_links.iter().map(|(low, high)| format!("{} and {}", name(*low), name(*high))).collect();
        basis.warn(
            "faults of some links",
            format!("the test itself cuts or holds those between {}", links.join(", ")),
        );
    }
    // Once a defect is fixed, clients may end before the last steps of its drill. If none has fired, the drill tested nothing.
    if !steps.firings.is_empty() && steps.drill_end.is_none() {
        let is_timed = |step: &mut usize| !matches!(scenario.steps[*step].start, Start::AfterEvent(..));
        let unreached: Vec<usize> = steps.unfired.extract_if(.., is_timed).collect();
        steps.idle.extend(unreached.into_iter().filter(|_| cluster.events.violation.is_none()));
    }
    let Cluster { sim, events, record, culprit, stopped_links, .. } = cluster;
    let _unjudged = panics::caught(|| drop(sim));
    let is_overrun =
        events.violation.as_ref().is_some_and(|broken| broken.fact.contains("server socket buffer full"));
    let outcome = Outcome {
        expectations: events.results(),
        violation: events.violation,
        story: events.story,
        recovers_within_us: micros(scenario.settle_within.unwrap_or(ENDS_WITHIN)),
        beliefs: vec![firedrill::drill::Beliefs::new(); scenario.hosts.len()],
        digest: record.digest(),
        stats: record.stats,
        marks: record.marks,
        passages: record.passages,
        ..steps
    };
    // Replicas differ by a number, and fail alike.
    let kind = culprit
        .map_or("", |host| scenario.name_of(host).trim_end_matches(|char: char| !char.is_alphabetic()));
    let mut judged = Judged::new(scenario, outcome, basis, kind);
    (judged.culprit, judged.events, judged.labels) = (culprit, events.kinds, record.labels);
    judged.void = is_overrun.then(|| {
        let help = "raise its limit: .builder(|builder| builder.tcp_capacity(1024))";
        problem(scenario, "more connections wait for a listener than turmoil allows", help).after_a_run()
    });
    (judged, stopped_links)
}

fn problem(scenario: &DrillSpec, what: &str, help: &str) -> Report {
    let mut problems = Problems::default();
    problems.push(Problem::without_place(what.to_owned())).help(help);
    problems.finish::<()>(&scenario.files, None).expect_err("there is a problem")
}

impl Driver for Turmoil {
    const ENGINE: &'static str = "turmoil";

    fn dialect() -> Dialect {
        words::vocabulary().into()
    }

    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report> {
        let scenario = DrillSpec::parse(text, path, resolver, &words::for_reading().into())?;
        let mut problems = Problems::default();
        words::refuse(&scenario, &self.hosts, &mut problems);
        problems.finish(&scenario.files.clone(), Some(scenario))
    }

    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Judged, Unplayed> {
        let none = BTreeSet::new();
        let has_faults = !scenario.steps.is_empty() || scenario.net.loss_ppm > 0;
        let own_links = if has_faults { self.own_links(scenario) } else { &none };
        self.play(scenario, options, own_links, stop).map(|(judged, _)| judged)
    }

    fn spared(&self, _: &DrillSpec) -> Vec<HostIx> {
        Vec::new()
    }
}

impl Engine for Turmoil {
    const NAME: &'static str = "turmoil";
    const UNSEEDED: &'static str = "The usual causes: iterating over a `HashMap` or `HashSet`; reading `std::time` in place of \
        `tokio::time`; randomness from `getrandom`, as in `rand::rng()` and UUIDs; a `select!` without `biased;`, unless the test is \
        built with `--cfg tokio_unstable`; a thread, or `spawn_blocking`; state that outlives a run, such as a `static`. If only ids or \
        timestamps differ, and nothing acts on them, call `.ignore_contents()`.";
}
