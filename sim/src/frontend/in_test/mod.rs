//! Drills inside an ordinary `#[test]`, whose code says which hosts there are.
//!
//! The test is a command of its own: it plays drills by calling that, and a failure is a panic with what the command printed. The
//! lines in that message start the test again with `--drill` and the command's arguments, which the test harness ignores.

mod engine;
mod hosts;
mod orphans;
mod place;
mod test;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use anstream::AutoStream;

pub use self::engine::Engine;
use self::hosts::OfTest;
pub use self::place::Place;
pub use self::test::Test;
use super::command::{self, divergence_advice, quoted, warnings};
use super::library::Outcome;
use super::variables::{SEED_VAR, var};
use crate::adapters::systems;
use crate::analysis::campaign::{Failed, Report};
use crate::model::exit::Exit;
use crate::model::file::{self, Table, Written, list};
use crate::model::record::basis::Basis;
use crate::model::record::{Conclusion, Record};
use crate::model::scenario::{Action, DrillSpec, SEEDS_UNMEASURED, input_seed_in};
use crate::model::seeds::{SEEDS_VAR, Seeds};
use crate::model::verdict::Waivers;
use crate::running::drill::{Driver, Options, parting};
pub use crate::running::pool::{SentOptions, SentRecord};
use crate::running::stop::Stop;

/// Sets the seed of the random values that a test draws before its drill.
pub const INPUT_SEED_VAR: &str = "FIREDRILL_INPUT_SEED";
/// A file to play in place of what the test says.
const FILE_VAR: &str = "FIREDRILL_FILE";
/// A file that takes the standard output of the command, which the test harness writes to as well.
const OUTPUT_VAR: &str = "FIREDRILL_OUTPUT";

/// Shows a line about the running test, even if that passes.
pub fn show_note(note: &str) {
    warnings::show(Place::of_thread().as_deref().unwrap_or("main"), note);
}

/// A test that is ready to play. Every method panics when a drill fails.
pub struct Player<D> {
    driver: OfTest<D>,
    place: Place,
    /// The test's own scenario, and the file that has it.
    scenario: DrillSpec,
    file: PathBuf,
}

impl<D: Engine> Player<D> {
    /// Checks what the test says. If the process was asked to be this drill's command, it does that and ends.
    #[track_caller]
    pub fn new(driver: D, test: Test, place: Place) -> Self {
        if let Err(why) = check::<D>(&test) {
            panic!("{why}");
        }
        let about = Written::text(place.test.as_deref().unwrap_or("main")).flat();
        let limit = Written::duration(test.time_limit).flat();
        let text = format!("name = \"test\"\nabout = {about}\ntime_limit = {limit}\n{}\n", test.scenario);
        test.input_seed.into_iter().for_each(announce_input_seed);
        let file = place.findings().join("test.toml");
        let driver = OfTest { driver, test: Arc::new(test), own_text: text.as_str().into() };
        let nothing = |_: &Path| Err(io::ErrorKind::NotFound.into());
        let scenario = match driver.read(&text, &file, &nothing) {
            Ok(scenario) => scenario,
            Err(report) => panic!("{}", command::render(&report)),
        };
        let player = Self { driver, place, scenario, file };
        if let Some(arguments) = player.place.arguments() {
            Place::stop_awaiting();
            std::process::exit(player.be_the_command(arguments).code().into());
        }
        orphans::report(&player.place);
        player.place.await_later_drill();
        player
    }

    /// Plays the test's own scenario with these seeds, or with its own, and the random drills that it asks for. Returns the last run.
    #[track_caller]
    pub fn run(&self, seeds: Option<Range<u64>>) -> Outcome {
        if let Some(outcome) = self.play_files() {
            return outcome;
        }
        if self.scenario.campaign.is_some() {
            self.campaign(&["fuzz", "--quiet"]);
        }
        let own = self.own_seed();
        let seeds = chosen(seeds.unwrap_or(own..own.saturating_add(1)));
        let mut last = Outcome::blank(own);
        for seed in seeds.from..seeds.to {
            last = self.play(&self.scenario, seed);
        }
        last
    }

    /// Plays the random drills of these seeds, after the test's own steps if it has any.
    #[track_caller]
    pub fn fuzz(&self, seeds: Range<u64>) {
        if self.play_files().is_some() {
            return;
        }
        if !self.scenario.steps.is_empty() {
            self.play(&self.scenario, self.own_seed());
        }

        self.campaign(&["fuzz", "--quiet", "--seeds", &chosen(seeds).to_string()]);
    }

    /// The seed of the test's scenario. If that passes despite `fails`, a further one that shows the defect.
    fn own_seed(&self) -> u64 {
        let own = self.scenario.seed;
        let play = |seed| {
            let options = Options { seed: Some(seed), ..Options::default() };
            self.driver.judge(&self.scenario, options, &Stop::default()).ok()
        };
        if self.scenario.fails.is_none() || play(own).is_none_or(|record| !record.has_passed()) {
            return own;
        }

        let is_known = |record: Record| matches!(conclusion(&self.scenario, &record), Conclusion::Known(_));
        let mut further = (own..own.saturating_add(SEEDS_UNMEASURED)).skip(1);
        further.find(|seed| play(*seed).is_some_and(is_known)).unwrap_or(own)
    }

    /// Plays a campaign, which has to pass. With `finds` in `[fuzz]`, it has to break that invariant and no other.
    #[track_caller]
    fn campaign(&self, arguments: &[&str]) {
        let finds = self.scenario.campaign.as_ref().and_then(|campaign| campaign.finds.as_deref());
        if !finds.is_some_and(|invariant| self.breaks_only(invariant, arguments)) {
            self.demand(arguments);
        }
    }

    fn breaks_only(&self, invariant: &str, arguments: &[&str]) -> bool {
        let arguments = arguments
            .iter()
            .chain(&["--format", "json", "--shrink-for", "0s"])
            .map(|word| (*word).to_owned());
        let mut out = Vec::new();
        self.call(arguments.collect(), &mut out, &mut io::sink());

        let Ok(Report { failures, missed, void, .. }) = serde_json::from_str(&String::from_utf8_lossy(&out))
        else {
            return false;
        };
        let is_wanted = |failed: &Failed| failed.failure.to_string() == invariant;
        !failures.is_empty() && failures.iter().all(is_wanted) && missed.is_empty() && void.is_empty()
    }

    /// Plays the test's own scenario once with each seed, and keeps as little of it as a campaign does.
    pub fn play_unrecorded(&self, seeds: Range<u64>) {
        for seed in seeds {
            let played = self.driver.judge(
                &self.scenario,
                Options { seed: Some(seed), ..Options::default() },
                &Stop::default(),
            );
            assert!(played.is_ok_and(|record| record.has_passed()), "seed {seed} fails");
        }
    }

    /// Plays the files that were kept. If the environment names a file, plays only that, and returns its outcome.
    #[track_caller]
    fn play_files(&self) -> Option<Outcome> {
        if let Some(path) = std::env::var_os(FILE_VAR).map(PathBuf::from) {
            self.demand(&["run", &path.to_string_lossy()]);
            let scenario = self.driver.read(&file::read(&path).ok()?, &path, &file::read).ok()?;
            let record =
                self.driver.judge(&scenario, Options { marks: true, ..Options::TOLD }, &Stop::default());
            return Some(record.ok()?.into());
        }
        let kept = self.place.kept();
        if file::find(std::slice::from_ref(&kept), &[]).is_ok_and(|found| !found.is_empty()) {
            self.demand(&["run", &kept.to_string_lossy()]);
        }
        None
    }

    /// Plays a seed twice: a run that does not repeat shows nothing.
    #[track_caller]
    fn play(&self, scenario: &DrillSpec, seed: u64) -> Outcome {
        let options = Options { seed: Some(seed), marks: true, ..Options::TOLD };
        let [one, other] = [(); 2].map(|()| self.driver.judge(scenario, options, &Stop::default()));
        let broken = [&one, &other].into_iter().flatten().find_map(|run| run.violation.as_ref());
        let unstable = broken.map(|broken| format!("unstable: {}\n", broken.headline())).unwrap_or_default();

        if let (Ok(mut one), Ok(other)) = (one, other) {
            if let Some(parting) = parting(scenario, &one, &other) {
                let [one, other] = parting.happened;
                let call = D::compare_calls(&|| drop(self.driver.judge(scenario, options, &Stop::default())));
                let advice =
                    call.map_or_else(|| D::UNSEEDED.to_owned(), |call| divergence_advice(Some(&call)));
                panic!(
                    "{unstable}not deterministic: two runs of seed {seed} diverge\n  one    {one}\n  other  {other}\n{advice}"
                );
            }
            if conclusion(scenario, &one).is_success() {
                one.review_expectations(scenario);
                self.warn(seed, &one.basis);
                return one.into();
            }
        }
        self.demand(&["run", "--seed", &seed.to_string()]);
        panic!(
            "{unstable}not deterministic: seed {seed} failed, and passed when it was played again. {}",
            D::UNSEEDED
        );
    }

    /// Shows each warning for the first seed that has it.
    fn warn(&self, seed: u64, basis: &Basis) {
        // Each test has a thread, and a property test has hundreds of drills.
        thread_local!(static WARNED: RefCell<BTreeSet<String>> = const { RefCell::new(BTreeSet::new()) });

        let test = self.place.test.as_deref().unwrap_or("main");
        for warning in
            basis.warnings().filter(|warning| WARNED.with_borrow_mut(|warned| warned.insert(warning.clone())))
        {
            warnings::show(&format!("{test}, seed {seed}"), &format!("warning: {warning}"));
        }
    }

    /// Calls the command, and panics with what it printed unless it passes.
    #[track_caller]
    #[expect(clippy::print_stdout, reason = "the test harness shows it with --nocapture")]
    fn demand(&self, arguments: &[&str]) {
        let (mut out, mut err) = (AutoStream::never(Vec::new()), AutoStream::never(Vec::new()));
        let arguments = arguments.iter().map(|word| (*word).to_owned()).collect();
        let exit = warnings::with_hidden_output(|| self.call(arguments, &mut out, &mut err));
        let printed = String::from_utf8_lossy(&[out.into_inner(), err.into_inner()].concat()).into_owned();
        assert!(exit == Exit::Pass, "\n{printed}{}", self.how_to_keep(&printed));
        print!("{printed}");
    }

    /// What to do with the findings that a message names.
    fn how_to_keep(&self, printed: &str) -> String {
        let found =
            file::find(&[self.place.findings()], &[]).unwrap_or_default().into_iter().map(|found| found.path);
        let named = found.filter(|path| *path != self.file && printed.contains(&*path.to_string_lossy()));
        let mut named: Vec<PathBuf> = named.collect();

        // Only a finding has an artifact. The drills of failing situations mostly show the same bugs again, and are not shrunk.
        let is_finding = |path: &PathBuf| path.with_extension("json").exists();
        if named.iter().any(is_finding) {
            named.retain(is_finding);
        }
        if named.is_empty() {
            return String::new();
        }
        let mut lines =
            vec!["\n  To have this test play a finding every time, in the folder of its package:".to_owned()];
        lines.extend(named.iter().map(|path| self.line_to_keep(path)));
        if std::env::var_os("NEXTEST").is_some() {
            lines.push("  To play one once:".to_owned());
            lines.extend(named.iter().filter_map(|path| {
                Some(format!("    {}", self.with_input_seed(self.place.nextest_line(path)?)))
            }));
        }

        let drills =
            named.iter().filter_map(|path| self.driver.read(&file::read(path).ok()?, path, &file::read).ok());
        let actions: Vec<Action> = drills.flat_map(|drill| drill.steps).map(|step| step.action).collect();
        if actions.iter().any(|action| action.is("kill") || action.is("restart")) {
            lines.push(
                "  If the test is not meant to survive the crash of a host, add .spare(\"HOST\").".to_owned(),
            );
        }
        if actions.iter().any(|action| action.args.truth("power_loss")) && printed.contains("has not ended") {
            lines.push(
                "  After a power loss, a read without a timeout never ends. If the code relies on TCP keepalive, add .crashes_close_connections()."
                    .to_owned(),
            );
        }

        lines.push("\n  To replay it, with its timeline:".to_owned());
        let program = self.with_input_seed(self.place.line());
        lines.extend(
            named.iter().map(|path| format!("    {program} explain {}", quoted(&path.to_string_lossy()))),
        );
        lines.join("\n") + "\n"
    }

    /// The line that copies a finding to the kept drills, under a name that none of them has.
    fn line_to_keep(&self, finding: &Path) -> String {
        let folder = self.place.kept();
        let stem = finding.file_stem().unwrap_or_default().to_string_lossy();
        let mut paths = command::numbered(&stem).map(|name| folder.join(format!("{name}.toml")));
        let copy = paths.find(|path| !path.exists()).unwrap_or_default();

        let [folder, finding, copy] = [&*folder, finding, &copy].map(|path| quoted(&path.to_string_lossy()));
        format!("    mkdir -p {folder} && cp -n {finding} {copy}")
    }

    fn be_the_command(&self, arguments: Vec<String>) -> Exit {
        let mut err = AutoStream::auto(io::stderr());
        let out: io::Result<Box<dyn Write>> = match std::env::var_os(OUTPUT_VAR) {
            Some(path) => fs::File::create(path).map(|file| Box::new(AutoStream::never(file)) as _),
            None => Ok(Box::new(AutoStream::auto(io::stdout()))),
        };
        match out {
            Ok(mut out) => {
                let exit = self.call(arguments, &mut out, &mut err);
                out.flush().map_or(exit.max(Exit::Invalid), |()| exit)
            }
            Err(why) => {
                let _unheard = writeln!(err, "error: the file in {OUTPUT_VAR} cannot be written: {why}");
                Exit::Invalid
            }
        }
    }

    fn call(&self, mut arguments: Vec<String>, out: &mut dyn Write, err: &mut dyn Write) -> Exit {
        let findings = self.place.findings();
        let text = &self.driver.own_text;
        if let Err(why) = fs::create_dir_all(&findings).and_then(|()| fs::write(&self.file, text.as_bytes()))
        {
            let _unheard = writeln!(
                err,
                "error: the test's scenario cannot be written to {}: {why}",
                self.file.display()
            );
            return Exit::Invalid;
        }
        let names_a_folder =
            arguments.iter().any(|word| word.starts_with("--keep") || word.starts_with("-k"));
        if arguments.first().is_some_and(|verb| verb == "fuzz") && !names_a_folder {
            arguments.extend(["--keep".to_owned(), findings.to_string_lossy().into_owned()]);
        }
        if let Some(jobs) = self.driver.test.jobs
            && arguments.first().is_some_and(|verb| verb == "fuzz")
            && !arguments.iter().any(|word| word.starts_with("--jobs") || word.starts_with("-j"))
        {
            arguments.push(format!("--jobs={jobs}"));
        }
        if self.driver.test.is_verbose
            && arguments.first().is_some_and(|verb| verb == "fuzz")
            && !arguments.iter().any(|word| word == "--verbose" || word == "-v")
        {
            arguments.push("--verbose".to_owned());
        }
        if matches!(&arguments[..], [verb, _file] if verb == "keep") {
            arguments.push(self.place.kept().to_string_lossy().into_owned());
        }
        let backend = systems::of_test(self.driver.clone(), D::NAME, self.file.clone());
        let is_campaign = arguments.first().is_some_and(|verb| verb == "fuzz");
        let program = self.with_input_seed(self.place.line());
        let line = (program.clone(), arguments.into_iter().map(OsString::from).collect());
        let exit = command::as_test(program, D::UNSEEDED, || {
            command::perform(&[&backend], Some(&self.file), line, out, err)
        });

        if is_campaign
            && exit == Exit::Pass
            && let Some(advice) = self.driver.driver.advice()
        {
            show_note(&format!("note: {advice}"));
        }
        exit
    }

    /// A command line that starts the test has to give it the same input.
    fn with_input_seed(&self, line: String) -> String {
        match self.driver.test.input_seed {
            Some(seed) => format!("{INPUT_SEED_VAR}={seed} {line}"),
            None => line,
        }
    }
}

fn conclusion(scenario: &DrillSpec, record: &Record) -> Conclusion {
    record.conclusion(&Waivers { names: record.basis.properties.names(), ..scenario.waivers() })
}

#[expect(clippy::print_stderr, reason = "the test harness shows it if the test fails")]
fn announce_input_seed(seed: u64) {
    thread_local!(static IS_ANNOUNCED: Cell<bool> = const { Cell::new(false) });

    if !IS_ANNOUNCED.replace(true) {
        eprintln!("The test draws random values before its drill. {INPUT_SEED_VAR}={seed} repeats them.");
    }
}

/// Whether the names that a test gives are known.
fn check<D: Driver>(test: &Test) -> Result<(), String> {
    if Table::parse(&test.scenario).is_ok_and(|scenario| input_seed_in(&scenario).is_some()) {
        return Err(format!(
            "the test's own scenario has `input_seed`, but the test has already drawn its values; set {INPUT_SEED_VAR} instead"
        ));
    }

    if let Some(name) = test.spared.iter().find(|name| !test.hosts.contains(name)) {
        let hosts = list(test.hosts.iter().map(String::as_str));
        return Err(format!("`spare` names `{name}`, but the hosts of this test are {hosts}"));
    }
    let targets =
        test.hosts.iter().filter(|name| !test.clients.contains(name) && !test.spared.contains(name)).count();
    let possible = hosts::possible_verbs(&D::dialect(), test.hosts.len(), targets);
    let Some(faults) = &test.faults else { return Ok(()) };
    let known = || list(possible.iter().map(|verb| verb.name));
    match faults.iter().find(|fault| possible.iter().all(|verb| verb.name != *fault)) {
        Some(fault) => {
            let why = if targets > 0 { "" } else { "; every host is a client or spared" };
            Err(format!(
                "`faults` names `{fault}`, but random drills of this test can only draw {}{why}",
                known()
            ))
        }
        None if faults.is_empty() => Err(format!("`faults` names none; choose from {}", known())),
        None => Ok(()),
    }
}

/// The seeds of a test, unless the environment names others.
#[track_caller]
fn chosen(seeds: Range<u64>) -> Seeds {
    let one =
        var(SEED_VAR, command::seed).map(|seed| seed.map(|from| Seeds { from, to: from.saturating_add(1) }));
    match one.and_then(|one| Ok(one.or(var(SEEDS_VAR, str::parse::<Seeds>)?))) {
        Ok(Some(seeds)) => seeds,
        Ok(None) if !seeds.is_empty() => Seeds { from: seeds.start, to: seeds.end },
        Ok(None) => panic!("the range {seeds:?} has no seed, so nothing would be played"),
        Err(why) => panic!("{why}"),
    }
}
