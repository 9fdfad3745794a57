//! Drills as the tests of a `harness = false` target, and the same binary as the system's command.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anstream::AutoStream;
use libtest_mimic::{Arguments, Failed, Trial};

use super::command::{self, COMMAND};
use super::variables::{SEED_VAR, var};
use crate::model::exit::Exit;
use crate::model::file::find;
use crate::model::outcome::Failure;
use crate::model::scenario::{Campaign, DrillSpec, EngineKind};
use crate::model::seeds::{SEEDS_VAR, Seeds};
use crate::running::fuzz;
use crate::running::system::{System, Words};

/// How many seeds the test `fuzz` plays.
const SEEDS: Seeds = Seeds { from: 0, to: 200 };
/// How many seeds are played before a look at what they found.
const SEEDS_AT_ONCE: usize = 50;

/// The `main` of a test target: a test for each scenario file in the folder and below it, and one, `fuzz`, that plays random
/// drills. With [`System::turmoil`], each file that names no engine is played on both. Ends the process.
///
/// ```toml
/// # Cargo.toml
/// [[test]]
/// name = "drills"
/// harness = false
/// ```
///
/// ```no_run
/// // tests/drills.rs
/// # use firedrill::{Boot, Effects, Input, Machine, Now, System};
/// # struct Node;
/// # impl Machine for Node {
/// #     type Message = (); type Request = (); type Response = (); type Record = (); type Event = ();
/// #     fn handle(&mut self, _: Now, _: Input<Self>, _: &mut Effects<Self>) {}
/// # }
/// # #[derive(Clone)]
/// # struct MySystem;
/// # impl System for MySystem {
/// #     type Node = Node; type Config = ();
/// #     fn boot(&self, _: Boot<'_, Self>) -> Node { Node }
/// # }
/// fn main() {
///     firedrill::drills(MySystem, "scenarios")
/// }
/// ```
///
/// Files are looked up by each run, so a new one needs no rebuild. `FIREDRILL_SEEDS=0..5000` sets how many seeds `fuzz` plays,
/// `FIREDRILL_SEED=7` plays everything but findings with that one. With `--drill` as its first argument, the binary is the system's
/// [command](super::command): `cargo test --test drills -- --drill run scenarios`.
pub fn drills<S: System>(system: S, folder: impl Into<PathBuf>) -> ! {
    let (folder, mut arguments) = (folder.into(), std::env::args().skip(1));
    if arguments.next().as_deref() == Some(COMMAND) {
        std::process::exit(i32::from(command::of_process(&system, &folder, arguments).code()));
    }
    command::quiet_panics();
    let arguments = Arguments::from_args();
    match tests(&Arc::new(system), &folder) {
        Ok(tests) => libtest_mimic::run(&arguments, tests).exit(),
        Err(why) => {
            #[expect(clippy::print_stderr, reason = "a test target has nowhere else to say what is wrong")]
            {
                eprintln!("{why}");
            }
            std::process::exit(i32::from(Exit::Invalid.code()));
        }
    }
}

fn tests<S: System>(system: &Arc<S>, folder: &Path) -> Result<Vec<Trial>, String> {
    let seed = var(SEED_VAR, command::seed)?;
    let seeds = match (seed, var(SEEDS_VAR, str::parse::<Seeds>)?) {
        (Some(seed), _) => Seeds { from: seed, to: seed.saturating_add(1) },
        (None, seeds) => seeds.unwrap_or(SEEDS),
    };
    let files = find(&[folder.to_owned()], &[]).map_err(|why| {
        format!("{}: {}\nName it relative to the folder of the package", why.path.display(), why.error)
    })?;
    let mut tests = Vec::new();
    for file in files {
        let name = file.path.strip_prefix(folder).unwrap_or(&file.path).with_extension("");
        let name = name.display().to_string();
        // What is wrong with a file is for its own test to say.
        let scenario = DrillSpec::load(&file.path, Words::<S>::of_system().dialect());
        // A finding would pass with most other seeds.
        let seed = seed.filter(|_| !scenario.as_ref().is_ok_and(|scenario| scenario.finding.is_some()));
        if let Ok(scenario) = &scenario {
            tests.extend(campaign_test(system, format!("{name}::fuzz"), scenario.clone()));

            // A finding repeats only on the engine that has found it.
            if S::turmoil().is_some()
                && scenario.engine.is_none()
                && scenario.finding.is_none()
                && scenario.fits_turmoil()
            {
                tests.extend(turmoil_tests(system, &name, scenario, &file.path, seed));
            }
        }

        let system = Arc::clone(system);
        tests.push(Trial::test(name, move || play(&*system, &file.path, seed, None)));
    }
    let system = Arc::clone(system);
    tests.push(Trial::test("fuzz", move || call(&*system, &["fuzz", "--seeds", &seeds.to_string()])));
    Ok(tests)
}

/// The test of a file's `[fuzz]`, if it has one.
fn campaign_test<S: System>(system: &Arc<S>, name: String, mut scenario: DrillSpec) -> Option<Trial> {
    let campaign = scenario.campaign.clone()?;
    let system = Arc::clone(system);

    // Each engine has to find a known defect by itself.
    if campaign.finds.is_some() {
        scenario.engine.get_or_insert(EngineKind::Event);
    }
    Some(Trial::test(name, move || fuzz_like(&*system, &scenario, &campaign)))
}

/// The tests that play a file on turmoil too. A campaign without `finds` has both engines already.
fn turmoil_tests<S: System>(
    system: &Arc<S>,
    name: &str,
    scenario: &DrillSpec,
    path: &Path,
    seed: Option<u64>,
) -> Vec<Trial> {
    let engine = Some(EngineKind::Turmoil);
    let mut tests = Vec::new();

    if scenario.campaign.as_ref().is_some_and(|campaign| campaign.finds.is_some()) {
        tests.extend(campaign_test(
            system,
            format!("{name}::fuzz::turmoil"),
            DrillSpec { engine, ..scenario.clone() },
        ));
    }

    let system = Arc::clone(system);
    let path = path.to_owned();
    tests.push(Trial::test(format!("{name}::turmoil"), move || play(&*system, &path, seed, engine)));
    tests
}

/// Plays one file, and fails with its story.
fn play<S: System>(
    system: &S,
    path: &Path,
    seed: Option<u64>,
    engine: Option<EngineKind>,
) -> Result<(), Failed> {
    let path = path.to_string_lossy();
    let seed = seed.map(|seed| format!("--seed={seed}"));
    let engine = engine.map(|engine| format!("--engine={}", engine.name()));

    let mut arguments = vec!["run", &path];
    arguments.extend(seed.as_deref().into_iter().chain(engine.as_deref()));
    call(system, &arguments)
}

/// Calls the command, and fails with what it prints unless it passes. Progress is shown at once: a test that prints nothing looks as if it
/// hung.
fn call<S: System>(system: &S, arguments: &[&str]) -> Result<(), Failed> {
    let (mut out, mut err) = (AutoStream::never(Vec::new()), AutoStream::auto(std::io::stderr()));
    let arguments = arguments.iter().map(|it| (*it).to_owned());
    match command::warnings::with_hidden_output(|| {
        command::run(system, Path::new("."), arguments, &mut out, &mut err)
    }) {
        Exit::Pass => Ok(()),
        exit @ (Exit::NothingRan
        | Exit::Invalid
        | Exit::Liveness
        | Exit::Violated
        | Exit::NotDeterministic
        | Exit::Internal
        | Exit::Interrupted) => {
            Err(format!("{}exit code {}", String::from_utf8_lossy(&out.into_inner()), exit.code()).into())
        }
    }
}

/// Plays the random drills that a file asks for.
fn fuzz_like<S: System>(system: &S, scenario: &DrillSpec, campaign: &Campaign) -> Result<(), Failed> {
    let Some(finds) = &campaign.finds else {
        return call(
            system,
            &["fuzz", &scenario.files[0].path, "--seeds", &format!("0..{}", campaign.seeds)],
        );
    };
    // What fails here is what the file wants.
    let wanted = Failure::Invariant(finds.clone());
    for from in (0..campaign.seeds).step_by(SEEDS_AT_ONCE) {
        let seeds = Seeds { from, to: campaign.seeds.min(from + SEEDS_AT_ONCE as u64) };
        let played = fuzz::aimed_campaign(system, seeds, scenario);
        if played.found.iter().any(|found| found.failure == wanted) {
            return Ok(());
        }
    }
    Err(format!(
        "none of {} random drills like {} broke `{finds}`: the defect is fixed, or your tests do not notice it",
        campaign.seeds, scenario.name
    )
    .into())
}
