//! Drills as the tests of a `harness = false` target, and the same binary as the system's command.

use std::fmt::{Display, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use libtest_mimic::{Arguments, Failed, Trial};

use crate::command::{self, COMMAND, progress};
use crate::drill::{Options, run_twice};
use crate::exit::Exit;
use crate::file::find;
use crate::fuzz::{self, Limits};
use crate::outcome::Failure;
use crate::scenario::{Campaign, Scenario};
use crate::seeds::{SEEDS_VAR, Seeds, Shard};
use crate::steer::Corpus;
use crate::system::System;

/// Where the drills of failures are kept.
const FINDINGS: &str = "findings";
/// How many seeds the test `fuzz` plays.
const SEEDS: Seeds = Seeds { from: 0, to: 200 };
/// How many seeds are played before a look at what they found.
const SEEDS_AT_ONCE: usize = 50;
/// A campaign that takes its time says so, as a test that prints nothing looks as if it hung.
const NO_LIMITS: Limits = Limits {
    shard: Shard::WHOLE,
    jobs: None,
    budget: None,
    fail_fast: false,
    stop: None,
    progress: Some(progress),
};
/// One seed for every test, in place of what files say.
const SEED_VAR: &str = "FIREDRILL_SEED";

/// The `main` of a test target: a test for each scenario file in the folder and below it, and one, `fuzz`, that plays random
/// drills. Ends the process.
///
/// ```toml
/// # Cargo.toml
/// [[test]]
/// name = "drills"
/// harness = false
/// ```
///
/// Files are looked up by each run, so a new one needs no rebuild. `FIREDRILL_SEEDS=0..5000` sets how many seeds `fuzz` plays,
/// `FIREDRILL_SEED=7` plays everything with that one. With `--drill` as its first argument, the binary is the system's
/// [command](crate::command): `cargo test --test drills -- --drill run scenarios`.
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
        if let Ok(scenario) = command::load::<S>(&file.path)
            && let Some(campaign) = scenario.campaign.clone()
        {
            let system = Arc::clone(system);
            let test = move || fuzz_like(&*system, &scenario, &campaign);
            tests.push(Trial::test(format!("{name}::fuzz"), test));
        }
        let system = Arc::clone(system);
        tests.push(Trial::test(name, move || play(&*system, &file.path, seed)));
    }
    let system = Arc::clone(system);
    tests.push(Trial::test("fuzz", move || fuzz(&*system, seeds, None)));
    Ok(tests)
}

/// What an environment variable says, if it is set.
fn var<T, E: Display>(name: &str, read: fn(&str) -> Result<T, E>) -> Result<Option<T>, String> {
    match std::env::var(name) {
        Ok(text) => read(&text).map(Some).map_err(|why| format!("{name}={text:?}: {why}")),
        Err(_) => Ok(None),
    }
}

/// Plays one file, and fails with its story.
fn play<S: System>(system: &S, path: &Path, seed: Option<u64>) -> Result<(), Failed> {
    let scenario = command::load::<S>(path).map_err(|report| command::render(&report))?;
    let options = Options { seed, story: true, ..Options::default() };
    let outcome = match run_twice(system, &scenario, options).map_err(|report| command::render(&report))? {
        Ok(outcome) => outcome,
        Err(parting) => return Err(parting.to_string().into()),
    };
    if outcome.is_as_told(&scenario) {
        return Ok(());
    }
    let mut text = command::told(&scenario, &outcome, false);
    let seed =
        if outcome.seed == scenario.seed { String::new() } else { format!(" --seed {}", outcome.seed) };
    // Writing to a string never fails.
    let _ = writeln!(text, "  Again:  {} run {}{seed}", command::name(), path.display());
    let _ = writeln!(text, "  As a page:  {} report {}{seed}", command::name(), path.display());
    Err(text.into())
}

/// Plays drills drawn from seeds, and fails with the smallest that fails.
fn fuzz<S: System>(system: &S, seeds: Seeds, like: Option<&Scenario>) -> Result<(), Failed> {
    let found = command::campaign(system, seeds, like, NO_LIMITS, &Corpus::default(), Path::new(FINDINGS));
    let found = found.map_err(|refused| refused.to_string())?;
    let mut text = String::new();
    for finding in &found.findings {
        let _ = writeln!(text, "{}\n{}", finding.told(found.played), finding.text);
        let _ = writeln!(text, "  Story:  {} explain {}", command::name(), finding.file.display());
    }
    text.extend(found.refused.as_ref().map(command::render));
    if text.is_empty() { Ok(()) } else { Err(text.into()) }
}

/// Plays the random drills that a file asks for.
fn fuzz_like<S: System>(system: &S, scenario: &Scenario, campaign: &Campaign) -> Result<(), Failed> {
    let Some(finds) = &campaign.finds else {
        return fuzz(system, Seeds { from: 0, to: campaign.seeds }, Some(scenario));
    };
    let wanted = Failure::Invariant(finds.clone());
    // What fails here is what the file wants.
    let limits = Limits { progress: None, ..NO_LIMITS };
    for from in (0..campaign.seeds).step_by(SEEDS_AT_ONCE) {
        let seeds = Seeds { from, to: campaign.seeds.min(from + SEEDS_AT_ONCE as u64) };
        let played = fuzz::campaign(system, seeds, Some(scenario), limits);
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
