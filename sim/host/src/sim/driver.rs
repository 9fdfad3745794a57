//! Plays scenarios on the hosts of a test. Files do not name the test's binary, which changes with every build.

use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use firedrill::drill::{Driver, Options, Unplayed, Unseen};
use firedrill::file::{Problem, Problems, Report, Resolver, Table, Written};
use firedrill::in_test::Engine;
use firedrill::inspect::{Evidence, Look};
use firedrill::record::Record;
use firedrill::scenario::{Dialect, DrillSpec};
use firedrill::stop::{SharedFlag, Stop};
use firedrill::{Apart, HostIx, Words};

use crate::programs::Programs;
use crate::stack::proof::{self, HOST_VAR};

/// The functions of one [`Sim`](super::Sim).
#[derive(Clone)]
pub(super) struct Functions {
    /// The command line that runs the test.
    pub(super) program: String,
    /// The environment of every host.
    pub(super) environment: Arc<[(&'static str, String)]>,
    pub(super) clients: Arc<[String]>,
}

impl Functions {
    /// The same drill with the program of each host.
    fn complete(&self, scenario: &DrillSpec) -> DrillSpec {
        let mut complete = scenario.clone();
        for name in scenario.hosts.iter().map(|host| &host.name) {
            let variables = self.environment.iter().map(|(variable, value)| (*variable, value));
            let variables = variables.chain([(HOST_VAR, name)]);
            let mut text: String = variables
                .map(|(variable, value)| format!("env.{variable} = {}\n", Written::text(value).flat()))
                .collect();
            text += &format!("program = {}\n", Written::text(&self.program).flat());
            text += if self.clients.contains(name) { "ends = true" } else { "" };
            complete
                .config_for
                .entry(name.clone())
                .or_default()
                .merge(Table::parse(&text).expect("its values are quoted"));
        }
        complete
    }
}

impl Driver for Functions {
    fn dialect() -> Dialect {
        Words::<Programs>::of_system().dialect().clone()
    }

    fn compare_calls(play: &dyn Fn()) -> Option<[String; 2]> {
        Programs::compare_calls(play)
    }

    fn shared_flag() -> Option<SharedFlag> {
        Programs::shared_flag()
    }

    fn isolation() -> Option<Apart> {
        Programs::isolation()
    }

    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report> {
        let scenario = DrillSpec::parse(text, path, resolver, &Self::dialect())?;
        firedrill::drill::check_drill::<Programs>(&self.complete(&scenario)).map(|()| scenario)
    }

    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Record, Unplayed> {
        proof::reset();
        let mut record = Programs.judge(&self.complete(scenario), options, stop)?;
        // A test brings its own clients.
        record.basis.skipped.retain(|skipped| skipped.required || skipped.check != "clients");
        // A failure ends the run before other hosts have had their turn.
        let is_suspect = |host: &HostIx| record.violation.is_none() || record.culprit == Some(*host);
        let mut suspects = (0..scenario.hosts.len()).map(HostIx).filter(is_suspect);
        let Some(host) = suspects.find(|host| !proof::has_begun(scenario.name_of(*host))) else {
            return Ok(record);
        };
        let end = record.violation.map_or_else(String::new, |broken| format!(" ({})", broken.fact));
        let mut problems = Problems::default();
        problems.push(Problem::without_place(format!("the function of `{}` never ran{end}", scenario.name_of(host)))).help(
            "each host starts the test anew, and has to reach its function without waiting. There, earlier `Sim`s of the test \
             return an empty outcome, and the test has no environment variables. Give this `Sim` a #[test] of its own",
        );
        Err(Unplayed::Invalid(problems.finish::<()>(&scenario.files, None).expect_err("there is a problem")))
    }

    fn inspect(
        &self,
        scenario: &DrillSpec,
        run: (u64, &Stop),
        look: &Look,
        streams: (&mut dyn Write, &mut dyn Write),
    ) -> Result<Evidence, Unseen> {
        proof::reset();
        Programs.inspect(&self.complete(scenario), run, look, streams)
    }

    fn spared(&self, _: &DrillSpec) -> Vec<HostIx> {
        Vec::new()
    }
}

impl Engine for Functions {
    const NAME: &'static str = "test";
    const UNSEEDED: &'static str = "Time, threads and `getrandom` are simulated. Look for the instruction RDRAND, and for files \
        outside of the host's own folder that change between runs.";
}
