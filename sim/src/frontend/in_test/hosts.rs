//! The driver of a test. Its hosts are in the test's code, so files need not list them, and cannot have others.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use firedrill_world::HostIx;

use super::engine::Engine;
use super::test::Test;
use crate::model::file::{Problem, Problems, Report, Resolver, Table, Written, list};
use crate::model::record::{EventKind, Record};
use crate::model::scenario::stack::FaultVerb;
use crate::model::scenario::{
    Dialect, DrillSpec, Fact, FuzzOptions, Host, InFuzz, Pattern, Subject, Verb, Window, input_seed_in,
};
use crate::running::drill::{Driver, Options, Play, Unplayed, words_for_drawing};
use crate::running::fuzz::{Rota, Survey, TestRules, drawn, is_drawn};
use crate::running::stop::{SharedFlag, Stop};
use crate::running::system::Apart;

/// The drills whose log lines a campaign aims at, beside the run without faults.
const SURVEY_DRILLS: u64 = 3;

/// A driver with the hosts of one test.
#[derive(Clone)]
pub(super) struct OfTest<D> {
    pub(super) driver: D,
    pub(super) test: Arc<Test>,
    /// The test's own scenario. It leaves out the input seed, so that the shards of a campaign have the same file.
    pub(super) own_text: Arc<str>,
}

impl<D: Engine> OfTest<D> {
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
        let mut verbs = possible_verbs(&D::dialect(), like.hosts.len(), self.targets(like).len());
        if let Some(faults) = &self.test.faults {
            verbs.retain(|verb| faults.iter().any(|fault| fault == verb.name));
        }
        verbs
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

    fn survey(&self, like: &DrillSpec, tuning: &FuzzOptions, _play: Play<'_>) -> Option<Survey> {
        let calm = DrillSpec { steps: Vec::new(), expects: Vec::new(), ..like.clone() };
        // If that run cannot be played, neither can the first random drill, which reports it.
        let run = self.judge(&calm, Options::TOLD, &Stop::default()).unwrap_or_default();

        let rules = TestRules {
            clients: self.clients(like),
            spared: self.spared(like),
            verbs: self.verbs(like).iter().map(|verb| verb.id()).collect(),
            loses_power: self.test.loses_power && self.test.aims,
            has_points: self.test.aims,
            is_limited: self.test.limits_random_faults,
            end: self.end_of(like, &run),
        };
        let words = words_for_drawing(self);
        let rota = Rota { like, words: &words, tuning, survey: None };
        let survey = Survey::of_test(rota, rules, &run);
        if !self.test.aims {
            return Some(survey);
        }

        // A recovery has lines of its own. The verdicts of these drills do not matter, so they need not wait for a client that hangs.
        let play = |seed| {
            let drill = drawn(seed, &words, Some(&calm), tuning, Some(&survey));
            let drill = DrillSpec { settle_within: Some(Duration::from_secs(1)), ..drill };
            self.judge(&drill, Options { story: true, ..Options::default() }, &Stop::default()).ok()
        };
        let runs: Vec<Record> = (0..SURVEY_DRILLS).filter_map(play).collect();
        Some(survey.with_reactions(Rota { survey: Some(&survey), ..rota }, &runs))
    }
}

/// The verbs that have something to act on in a test with so many hosts, of which so many may be killed.
pub(super) fn possible_verbs(words: &Dialect, hosts: usize, targets: usize) -> Vec<&'static Verb> {
    let has_object = |verb: &Verb| if verb.id().harms_host() { targets > 0 } else { hosts > 1 };
    words.verbs.iter().copied().filter(|verb| is_drawn(verb, words) && has_object(verb)).collect()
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
