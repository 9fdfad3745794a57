//! turmoil as a driver of the testbed: has a scenario played, here or in another process, and gives the verdict.

use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use firedrill::drill::{Driver, Options, Unplayed};
use firedrill::file::{Problem, Problems, Report, Resolver};
use firedrill::in_test::Engine;
use firedrill::record::{BrokenRule, Record};
use firedrill::scenario::{Dialect, DrillSpec};
use firedrill::stop::Stop;
use firedrill_world::{HostIx, LinkSpec};

use crate::isolation::Remote;
use crate::mode::Mode;
use crate::own_faults::OwnLink;
use crate::play::{Job, Played, Unfinished, play};
use crate::setup::{Layout, Setup};
use crate::{window, words};

/// One turmoil test.
#[derive(Clone)]
pub(crate) struct Turmoil {
    setup: Arc<Setup>,
    pub(crate) layout: Arc<Layout>,
    remote: Option<Arc<Remote>>,
    /// The links that the test partitions or holds itself.
    own_links: Arc<OnceLock<Vec<OwnLink>>>,
    /// Held during each run, if runs must not overlap. Commands other than `fuzz` have threads too.
    turn: Option<Arc<Mutex<()>>>,
}

impl Turmoil {
    /// The error says why the test cannot be drilled.
    pub(crate) fn new(setup: Setup, is_serial: bool) -> Result<Self, String> {
        let remote = Remote::of_test(setup.hang_timeout)?;
        let layout = remote.as_ref().map_or_else(|| setup.layout(), Remote::layout)?;

        Ok(Self {
            setup: Arc::new(setup),
            layout: Arc::new(layout),
            remote: remote.map(Arc::new),
            own_links: Arc::default(),
            turn: is_serial.then(Arc::default),
        })
    }

    /// Finds the test's own faults in a run without any of ours.
    fn own_links(&self, scenario: &DrillSpec) -> &[OwnLink] {
        self.own_links.get_or_init(|| {
            let mut calm = scenario.clone().with_seed(1);
            calm.steps.clear();
            calm.expects.clear();
            calm.net = LinkSpec::DEFAULT;
            calm.time_limit = calm.time_limit.max(Duration::from_secs(10));
            calm.settle_within = calm.settle_within.filter(|within| *within > Duration::from_secs(60));

            let played = self.play(&calm, Options::default(), window::USUAL, &Stop::default());
            let mut links = played.map(|played| played.own_links).unwrap_or_default();
            if !Mode::current().forks() {
                links.iter_mut().for_each(|link| link.releases = None);
            }
            links
        })
    }

    fn play(
        &self,
        scenario: &DrillSpec,
        options: Options,
        window: u16,
        stop: &Stop,
    ) -> Result<Played, Unplayed> {
        let find =
            |named: &firedrill::scenario::Host| self.layout.hosts.iter().find(|host| host.name == named.name);
        let job = Job {
            options: options.into(),
            seed: options.seed.unwrap_or(scenario.seed),
            hosts: scenario.hosts.iter().filter_map(find).cloned().collect(),
            own_links: if scenario.has_faults() { self.own_links(scenario).to_vec() } else { Vec::new() },
            window,
        };

        let _turn = self.turn.as_ref().map(|turn| turn.lock());
        let played = match &self.remote {
            Some(remote) => remote.play(scenario, &self.layout.roles, job, stop),
            None => play(&self.setup, scenario, &job, stop),
        };
        played.map_err(|unfinished| match unfinished {
            Unfinished::Stopped(at) => Unplayed::Stopped(at),
            Unfinished::Refused { what, help } => Unplayed::Invalid(problem(scenario, &what, &help)),
        })
    }
}

fn record_of(scenario: &DrillSpec, played: Played) -> Record {
    let mut record = played.record.open();
    for (expectation, expect) in record.expectations.iter_mut().zip(&scenario.expects) {
        expectation.span = expect.span;
    }

    // Replicas differ by a number, and fail alike.
    record.culprit = record.violation.as_ref().and_then(|broken| broken.culprit);
    let name = record.culprit.map_or("", |host| scenario.name_of(host));
    name.trim_end_matches(|char: char| !char.is_alphabetic()).clone_into(&mut record.kind);

    // turmoil reports this only in the message of its panic.
    let is_overrun =
        record.violation.as_ref().is_some_and(|broken| broken.fact.contains("server socket buffer full"));
    record.void = is_overrun.then(|| {
        let help = "raise its limit: .builder(|builder| builder.tcp_capacity(1024))";
        problem(scenario, "more connections wait for a listener than turmoil allows", help).after_a_run()
    });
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

    fn dialect() -> Dialect {
        words::for_drawing()
    }

    fn own_dialect(&self) -> Dialect {
        words::for_files(&self.layout.roles)
    }

    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report> {
        let scenario = DrillSpec::parse(text, path, resolver, &words::for_reading(&self.layout.roles))?;
        let mut problems = Problems::default();
        words::refuse(&scenario, &self.layout.hosts, &mut problems);
        problems.finish(&scenario.files.clone(), Some(scenario))
    }

    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Record, Unplayed> {
        let played = self.play(scenario, options, window::USUAL, stop)?;
        let is_suspect = played.window.has_closed && played.window.may_have_filled(window::USUAL);
        let mut record = record_of(scenario, played);
        if !is_suspect || !record.violation.as_ref().is_some_and(is_stall) {
            return Ok(record);
        }

        let wide = self.play(scenario, options, window::WIDE, stop)?;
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
        getrandom 0.2 (behind rand 0.8 and ring), `/dev/urandom`, hashers that are seeded by addresses (hashbrown, ahash), threads and \
        `spawn_blocking`, and real files. If only ids or timestamps differ, and nothing acts on them, call `.ignore_contents()`.";
}
