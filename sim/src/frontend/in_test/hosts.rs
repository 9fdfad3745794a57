//! The driver of a test. Its hosts are in the test's code, so files need not list them, and cannot have others.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use super::engine::Engine;
use super::test::Test;
use crate::model::file::{Problem, Problems, Report, Resolver, Table, Written, list};
use crate::model::record::{EventKind, Record};
use crate::model::scenario::stack::FaultVerb;
use crate::model::scenario::{
    Dialect, DrillSpec, Fact, FuzzOptions, Host, InFuzz, Pattern, Subject, Verb, Window, input_seed_in,
};
use crate::running::drill::{Driver, Options, Random, Unplayed};
use crate::running::fuzz::{Aims, TestPairs, TestRota, TestWork, Timed, confine};
use crate::running::stop::{SharedFlag, Stop};
use crate::running::system::Apart;

/// The drills whose log lines a campaign aims at, beside the run without faults.
const SURVEY_DRILLS: u64 = 3;

/// A scenario as text, and its run without faults.
type CalmRun = (String, Arc<Record>);

/// A driver with the hosts of one test.
#[derive(Clone)]
pub(super) struct OfTest<D> {
    pub(super) driver: D,
    pub(super) test: Arc<Test>,
    /// The test's own scenario. It leaves out the input seed, so that the shards of a campaign have the same file.
    pub(super) own_text: Arc<str>,
    /// The last run without faults. The table and the generator of a campaign both need it.
    pub(super) calm_run: Arc<Mutex<Option<CalmRun>>>,
}

impl<D: Engine> OfTest<D> {
    /// If that run cannot be played, neither can the first random drill, which reports it.
    fn calm_run(&self, like: &DrillSpec) -> Arc<Record> {
        let calm = without_faults(like);
        let text = calm.to_toml("");

        let mut known = self.calm_run.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, run)) = known.as_ref().filter(|(other, _)| *other == text) {
            return Arc::clone(run);
        }

        let run = Arc::new(self.judge(&calm, Options::TOLD, &Stop::default()).unwrap_or_default());
        *known = Some((text, Arc::clone(&run)));
        run
    }

    /// The test as another input seed makes it.
    fn test_with(&self, input_seed: Option<u64>) -> Arc<Test> {
        if input_seed == self.test.input_seed {
            return Arc::clone(&self.test);
        }

        let mut test = Test { input_seed, ..Test::clone(&self.test) };
        self.driver.adapt(&mut test);
        Arc::new(test)
    }

    fn clients(&self, scenario: &DrillSpec) -> Vec<HostIx> {
        let test = self.test_with(scenario.input_seed);
        (0..scenario.hosts.len())
            .filter(|host| test.clients.contains(&scenario.hosts[*host].name))
            .map(HostIx)
            .collect()
    }

    /// The hosts that random drills may kill or pause.
    fn targets(&self, like: &DrillSpec) -> Vec<HostIx> {
        let spared = self.spared(like);
        let mut targets =
            like.fuzz.targets.clone().unwrap_or_else(|| (0..like.hosts.len()).map(HostIx).collect());
        targets.retain(|host| !spared.contains(host));
        targets
    }

    /// The verbs that the test allows, and that have something to act on.
    fn verbs(&self, like: &DrillSpec) -> Vec<&'static Verb> {
        let mut verbs = Timed::possible(&D::dialect(), like.hosts.len(), self.targets(like).len());
        if let Some(faults) = &self.test.faults {
            verbs.retain(|verb| faults.iter().any(|fault| fault == verb.name));
        }
        verbs
    }

    /// Collects the lines of a run without faults, and of a few with them: recovery has lines of its own.
    fn aims(&self, timed: &Timed, calm: &Record, options: &FuzzOptions) -> Aims {
        let mut aims = Aims::new(
            self.clients(&timed.like),
            self.test.loses_power,
            self.situations(&timed.like, options),
        );
        aims.learn(&timed.like, &calm.story);

        for seed in 0..SURVEY_DRILLS {
            // Its verdict does not matter, so it need not wait for a client that hangs.
            let drill = DrillSpec { settle_within: Some(Duration::from_secs(1)), ..timed.draw(seed) };
            if let Ok(run) =
                self.judge(&drill, Options { story: true, ..Options::default() }, &Stop::default())
            {
                aims.learn(&drill, &run.story);
            }
        }
        aims
    }

    /// When the last client ended; the time limit if there is none.
    fn end_of(&self, scenario: &DrillSpec, run: &Record) -> Duration {
        let is_client = |node: &String| self.test.clients.contains(node);
        let left = run
            .story
            .iter()
            .rfind(|entry| entry.kind == EventKind::Left && entry.node.as_ref().is_some_and(is_client));
        left.map_or(scenario.time_limit, |entry| Duration::from_micros(entry.at_us))
    }
}

impl<D: Engine> Driver for OfTest<D> {
    const ENGINE: &'static str = D::ENGINE;
    const HAS_FIXED_HOSTS: bool = true;
    const MAY_FORK: bool = D::MAY_FORK;

    fn dialect() -> Dialect {
        D::dialect()
    }

    fn own_dialect(&self) -> Dialect {
        self.driver.own_dialect()
    }

    fn shared_flag() -> Option<SharedFlag> {
        D::shared_flag()
    }

    fn isolation() -> Option<Apart> {
        D::isolation()
    }

    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report> {
        let file = Table::parse(text);
        let input_seed = if *text == *self.own_text {
            self.test.input_seed
        } else {
            file.as_ref().ok().and_then(input_seed_in)
        };
        let test = self.test_with(input_seed);

        let names = || test.hosts.iter().map(String::as_str);
        let text = match file {
            Ok(file) if file.get("nodes").is_none() => {
                format!("{text}\n[nodes]\nnames = {}\n", Written::texts(names()).flat())
            }
            _ => text.to_owned(),
        };
        let mut scenario = self.driver.read(&text, path, resolver)?;
        scenario.input_seed = input_seed;

        let mut problems = Problems::default();
        self.driver.refuse(&scenario, &mut problems);
        for host in scenario.hosts.iter().filter(|host| !test.hosts.contains(&host.name)) {
            problems
                .push(Problem::without_place(format!("the test has no host `{}`", host.name)))
                .help(format!("its hosts are {}; a file may leave [nodes] out", list(names())));
        }
        // A file that was kept goes on working when its test gets another host.
        for name in names() {
            if scenario.hosts.iter().all(|host| host.name != name) {
                scenario.hosts.push(Host { name: name.to_owned(), from_start: true, wall_offset_us: 0 });
            }
        }
        forbid_in_every_drill(&mut scenario);
        problems.finish(&scenario.files.clone(), Some(scenario))
    }

    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Record, Unplayed> {
        self.driver.judge(scenario, options, stop)
    }

    fn spared(&self, scenario: &DrillSpec) -> Vec<HostIx> {
        let test = self.test_with(scenario.input_seed);
        let is_spared = |name: &String| test.clients.contains(name) || test.spared.contains(name);
        (0..scenario.hosts.len()).filter(|host| is_spared(&scenario.hosts[*host].name)).map(HostIx).collect()
    }

    fn possible_faults(&self, like: Option<&DrillSpec>) -> Vec<FaultVerb> {
        let verbs = like.into_iter().flat_map(|like| self.verbs(like));
        verbs.filter_map(|verb| FaultVerb::common(verb.name)).collect()
    }

    fn situations(&self, like: &DrillSpec, options: &FuzzOptions) -> TestPairs {
        if !self.test.aims {
            return TestPairs::default();
        }

        let mut verbs = self.verbs(like);
        verbs.retain(|verb| options.draws(verb.id()));
        let rota = TestRota {
            like,
            words: &D::dialect(),
            verbs: &verbs,
            targets: &self.targets(like),
            clients: &self.clients(like),
            loses_power: self.test.loses_power,
            work: &TestWork::new(&self.calm_run(like).calls),
        };
        rota.pairs()
    }

    fn random_with(&self, like: Option<&DrillSpec>, options: FuzzOptions) -> Random {
        let like = like.expect("the back end of a test has a usual file");
        let calm = without_faults(like);
        let run = self.calm_run(like);
        let end = self.end_of(like, &run);
        let mut verbs = self.verbs(like);
        verbs.retain(|verb| options.draws(verb.id()));
        let traffic =
            run.passages.iter().copied().filter(|packet| packet.sent <= Instant::ZERO.after(end)).collect();
        let targets = self.targets(like);
        let intensity = options.intensity;
        let is_limited = self.test.limits_random_faults;
        let words = self.own_dialect();
        let work = TestWork::new(&run.calls);
        let timed = Timed { like: calm, words, verbs, targets, intensity, traffic, work, end, is_limited };
        let timed = timed.without_idle_verbs(self.test.aims);
        let aims = self.test.aims.then(|| self.aims(&timed, &run, &options));

        // Faults of links follow the traffic, and have yet to be moved to the targets.
        let only_targets = FuzzOptions { targets: options.targets, ..FuzzOptions::default() };
        Box::new(move |seed| {
            let mut drill = aims.as_ref().map_or_else(|| timed.draw(seed), |aims| aims.draw(&timed, seed));
            if only_targets.is_confined() {
                confine(&mut drill, &only_targets, &timed.words);
            }
            drill
        })
    }
}

fn without_faults(like: &DrillSpec) -> DrillSpec {
    DrillSpec { steps: Vec::new(), expects: Vec::new(), ..like.clone() }
}

/// A scenario without steps is never played by `fuzz`, so what it forbids has to hold in the random drills.
fn forbid_in_every_drill(scenario: &mut DrillSpec) {
    if !scenario.steps.is_empty() {
        return;
    }

    for (expect, in_fuzz) in scenario.expects.iter().zip(&mut scenario.in_fuzz) {
        // Faults themselves make hosts boot and exit.
        let is_line = matches!(expect.fact, Fact::Event(Pattern { about: Subject::Text(_), .. }));
        if is_line && expect.window == Window::Never && *in_fuzz == InFuzz::LeftOut {
            *in_fuzz = InFuzz::Every;
        }
    }
}
