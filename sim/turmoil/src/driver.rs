//! turmoil as a driver of the testbed: has a scenario played, here or in another process, and gives the verdict.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use firedrill::drill::{Driver, Options, Unplayed};
use firedrill::file::{Problem, Problems, Report, Resolver};
use firedrill::in_test::{Engine, Test};
use firedrill::record::{BrokenRule, Record};
use firedrill::scenario::Start;
use firedrill::scenario::{Dialect, DrillSpec};
use firedrill::stop::Stop;
use firedrill_world::{HostIx, LinkSpec};

use crate::idle::Ticks;
use crate::isolation::{Remote, Turn};
use crate::mode::Mode;
use crate::own_faults::OwnNetwork;
use crate::play::{Job, Played, Unfinished, play};
use crate::setup::{Layout, Setup};
use crate::{window, words};

/// The limits that turmoil reports only by a panic: a part of its message, what has happened, and what to do.
const LIMITS: [[&str; 3]; 2] = [
    [
        "server socket buffer full",
        "more connections wait for a listener than turmoil allows",
        "raise its limit: .builder(|builder| builder.tcp_capacity(1024))",
    ],
    [
        "trigger_noop() cannot be used",
        "a barrier cannot suspend a task that calls `trigger_noop`",
        "give those events a type of their own, and leave it out of `barriers!`",
    ],
];

/// One turmoil test.
#[derive(Clone)]
pub(crate) struct Turmoil {
    setup: Arc<Setup>,
    pub(crate) layout: Layout,
    remote: Option<Arc<Remote>>,
    /// By input seed. A finding may have been made with another one than the test has now.
    instances: Arc<Mutex<BTreeMap<Option<u64>, Arc<Instance>>>>,
    /// Whether the test leaves the logger of the `log` crate to firedrill, once a run has shown that.
    is_logger_free: Arc<AtomicBool>,
    ticks: Arc<Mutex<Ticks>>,
    /// Held during each run, if runs must not overlap. Commands other than `fuzz` have threads too.
    turn: Option<Arc<Mutex<()>>>,
}

/// The test as one input seed makes it.
struct Instance {
    layout: Layout,
    own_network: OnceLock<OwnNetwork>,
}

impl Instance {
    fn new(layout: Layout) -> Arc<Self> {
        Arc::new(Self { layout, own_network: OnceLock::new() })
    }
}

thread_local! {
    /// Spares a property test the extra run in each of its cases.
    static IS_LOGGER_FREE: RefCell<BTreeMap<TypeId, Arc<AtomicBool>>> = RefCell::default();
}

impl Turmoil {
    /// The error says why the test cannot be drilled.
    pub(crate) fn new(setup: Setup, turn: &Turn, is_serial: bool) -> Result<Self, String> {
        let remote = Remote::of_test(turn, setup.hang_timeout)?;
        let layout = match &remote {
            Some(remote) => remote.layout(turn.input_seed)?,
            None => outside_runtime(|| setup.layout())?,
        };
        let instances = BTreeMap::from([(turn.input_seed, Instance::new(layout.clone()))]);

        Ok(Self {
            is_logger_free: IS_LOGGER_FREE
                .with_borrow_mut(|all| Arc::clone(all.entry(setup.identity).or_default())),
            setup: Arc::new(setup),
            layout,
            remote: remote.map(Arc::new),
            instances: Arc::new(Mutex::new(instances)),
            ticks: Arc::default(),
            turn: is_serial.then(Arc::default),
        })
    }

    fn instance(&self, input_seed: Option<u64>) -> Result<Arc<Instance>, String> {
        let mut instances = self.instances.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(instance) = instances.get(&input_seed) {
            return Ok(Arc::clone(instance));
        }

        let layout = self
            .remote
            .as_ref()
            .map_or_else(|| Ok(self.layout.clone()), |remote| remote.layout(input_seed))?;
        Ok(Arc::clone(instances.entry(input_seed).or_insert(Instance::new(layout))))
    }

    /// Finds the test's own faults in runs without any of ours.
    fn own_network(&self, scenario: &DrillSpec) -> OwnNetwork {
        let mut calm = scenario.clone().with_seed(1);
        calm.steps.clear();
        calm.expects.clear();
        calm.net = LinkSpec::DEFAULT;
        calm.time_limit = calm.time_limit.max(Duration::from_secs(10));
        calm.settle_within = calm.settle_within.filter(|within| *within > Duration::from_secs(60));

        let mut network = OwnNetwork::find(|removes_fail_rate| {
            let job = Job { removes_fail_rate, ..self.job(&calm, Options::default()) };
            self.play(&calm, job, &Stop::default()).map(|played| played.own_links).unwrap_or_default()
        });
        if !Mode::current().forks() {
            network.links.iter_mut().for_each(|link| link.releases = None);
        }
        network
    }

    fn job(&self, scenario: &DrillSpec, options: Options) -> Job {
        let instance = self
            .instance(scenario.input_seed)
            .expect("a scenario without an instance is refused when it is read");
        let find = |named: &firedrill::scenario::Host| {
            instance.layout.hosts.iter().find(|host| host.name == named.name)
        };

        let own_network = if scenario.has_faults() {
            instance.own_network.get_or_init(|| self.own_network(scenario)).clone()
        } else {
            OwnNetwork::default()
        };

        Job {
            options: options.into(),
            seed: options.seed.unwrap_or(scenario.seed),
            hosts: scenario.hosts.iter().filter_map(find).cloned().collect(),
            own_network,
            removes_fail_rate: false,
            window: window::USUAL,
            installs_logger: self.is_logger_free.load(Relaxed),
        }
    }

    fn play(&self, scenario: &DrillSpec, job: Job, stop: &Stop) -> Result<Played, Unplayed> {
        let _turn = self.turn.as_ref().map(|turn| turn.lock());
        let play_job = |job| match &self.remote {
            Some(remote) => remote.play(scenario, &self.layout.roles, job, stop),
            None => outside_runtime(|| play(&self.setup, scenario, &job, stop)),
        };

        let mut played = play_job(job.clone());
        if played.as_ref().is_ok_and(|played| played.has_missed_log_crate) {
            self.is_logger_free.store(true, Relaxed);
            let again = play_job(Job { installs_logger: true, ..job });

            // A failure that does not repeat must still be reported, unless a step may have missed its log line.
            let has_failed =
                |run: &Result<Played, _>| run.as_ref().is_ok_and(|run| run.record.has_violation());
            let waits_for_events =
                scenario.steps.iter().any(|step| matches!(step.start, Start::AfterEvent(..)));
            if !has_failed(&played) || has_failed(&again) || waits_for_events {
                played = again;
            }
        }
        if let Ok(played) = &played {
            self.ticks.lock().unwrap_or_else(PoisonError::into_inner).add(played.ticks);
        }

        played.map_err(|unfinished| match unfinished {
            Unfinished::Stopped(at) => Unplayed::Stopped(at),
            Unfinished::Refused { what, help } => Unplayed::Invalid(problem(scenario, &what, &help)),
        })
    }
}

/// turmoil cannot block on its runtimes inside another one, such as that of `#[tokio::test]`.
fn outside_runtime<T: Send>(code: impl FnOnce() -> T + Send) -> T {
    if tokio::runtime::Handle::try_current().is_err() {
        return code();
    }

    let result = std::thread::scope(|scope| scope.spawn(code).join());
    result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn record_of(scenario: &DrillSpec, played: Played) -> Record {
    // A task that never yields has no ticks, and runs until a timeout.
    const HANG_COST: Duration = Duration::from_secs(2);

    let mut record = played.record.open_for(scenario);
    record.cost.drill = played.ticks.nominal_cost(scenario.hosts.len());
    if record.violation.as_ref().is_some_and(|broken| broken.oracle == words::PROGRESS.name) {
        record.cost.drill += HANG_COST;
    }

    record.culprit = record.violation.as_ref().and_then(|broken| broken.culprit);
    let name = record.culprit.map_or("", |host| scenario.name_of(host));
    name.trim_end_matches(|char: char| !char.is_alphabetic()).clone_into(&mut record.kind);

    let fact = record.violation.as_ref().map_or("", |broken| &broken.fact);
    let limit = LIMITS.iter().find(|[message, ..]| fact.contains(message));
    record.void = limit.map(|[_, what, help]| problem(scenario, what, help).after_a_run());
    record.close(scenario)
}

/// Whether a client hung, or failed with the error of `tokio::time::timeout`.
fn is_stall(broken: &BrokenRule) -> bool {
    broken.oracle == words::ENDS.name
        || ["deadline has elapsed", "Elapsed("].iter().any(|it| broken.fact.contains(it))
}

fn problem(scenario: &DrillSpec, what: &str, help: &str) -> Report {
    let mut problems = Problems::default();
    problems.push(Problem::without_place(what.to_owned())).help(help);
    problems.finish::<()>(&scenario.files, None).expect_err("there is a problem")
}

impl Driver for Turmoil {
    const ENGINE: &'static str = "turmoil";
    // This package forks its runs itself, and takes no snapshots.
    const MAY_FORK: bool = false;

    fn dialect() -> Dialect {
        words::for_drawing()
    }

    fn own_dialect(&self) -> Dialect {
        words::for_files(&self.layout.roles)
    }

    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report> {
        DrillSpec::parse(text, path, resolver, &words::for_reading(&self.layout.roles))
    }

    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Record, Unplayed> {
        let played = self.play(scenario, self.job(scenario, options), stop)?;
        let is_suspect = played.window.has_closed && played.window.may_have_filled(window::USUAL);
        let mut record = record_of(scenario, played);
        if !is_suspect || !record.violation.as_ref().is_some_and(is_stall) {
            return Ok(record);
        }

        let wide = self.play(scenario, Job { window: window::WIDE, ..self.job(scenario, options) }, stop)?;
        if wide.window.may_have_filled(window::WIDE) {
            let why = "turmoil never wakes a writer whose window is full when its connection ends; that may be the cause";
            record.basis.warn("tcp_capacity", why.to_owned());
            return Ok(record);
        }

        let mut record = record_of(scenario, wide);
        if record.violation.is_none() {
            let why = "the run stalls with turmoil's window of 64 writes, and passes with a wider one";
            record.basis.warn("tcp_capacity", why.to_owned());
        }
        Ok(record)
    }

    fn spared(&self, _: &DrillSpec) -> Vec<HostIx> {
        Vec::new()
    }
}

impl Engine for Turmoil {
    const NAME: &'static str = "turmoil";
    const UNSEEDED: &'static str = "On Linux, `firedrill_turmoil::isolate!();` in the test's file makes the usual causes repeat: \
        the order of a `HashMap`, `std::time`, `getrandom` and `rand`, a `select!` without `biased;`, and statics. These bypass it: \
        the timing of threads, real files, process ids, and what the test takes from the real clock before its drill, as fastrand and \
        tempfile do. So do hashbrown and ahash, if a container forbids turning off address randomisation, and clocks that read the \
        processor's counter, such as quanta, except on x86-64 with glibc. If only ids or timestamps \
        differ, and nothing acts on them, call `.ignore_contents()`.";

    fn adapt(&self, test: &mut Test) {
        // `refuse` reports an error.
        if let Ok(instance) = self.instance(test.input_seed) {
            instance.layout.describe(test);
        }
    }

    fn refuse(&self, scenario: &DrillSpec, problems: &mut Problems) {
        match self.instance(scenario.input_seed) {
            Ok(instance) => words::refuse(scenario, &instance.layout.hosts, problems),
            Err(why) => {
                problems
                    .push(Problem::without_place(why))
                    .help("this happens with the input seed of this file");
            }
        }
    }

    fn advice(&self) -> Option<String> {
        self.ticks.lock().unwrap_or_else(PoisonError::into_inner).advice()
    }
}
