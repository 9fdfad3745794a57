//! `firedrill why` on the drills of this repository: its answers are those of `why-answers.txt`, and they are right.

use std::process::Command;

use firedrill::drill::Branch;
use firedrill::say::seconds;
use firedrill_drills::drill::{RunOptions, run};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::scenario::model::Start;
use firedrill_drills::scenario::{LoadOptions, Scenario};
use firedrill_drills::why::Failing;
use firedrill_drills::{report, sabotage};
use firedrill_world::Instant;
use serde_json::Value;

use crate::common;

fn load(name: &str) -> Scenario {
    let path = common::scenarios().into_iter().find(|path| path.file_stem().is_some_and(|stem| stem == name));
    Scenario::load(&path.expect("the drill is there"), LoadOptions::for_engine(EngineKind::Event))
        .expect("it is valid")
}

/// One row of the table: the command names these steps and this moment, and without the steps that failure is gone.
fn check(row: &str) {
    let cells: Vec<&str> = row.split('|').map(str::trim).collect();
    let [name, guard, steps, moment, ..] = cells[..] else { panic!("no row: {row}") };
    let mut scenario = load(name);
    let options = ["--sabotage", guard, "--moments=8", "--futures=50", "--format=json"];
    let said = Command::new(env!("CARGO_BIN_EXE_firedrill"))
        .args(["why", &scenario.files[0].path])
        .args(options)
        .output();
    let said: Value = serde_json::from_slice(&said.expect("the binary runs").stdout).expect("it is JSON");
    let last = said["why"]["jumps"].as_array().and_then(|jumps| jumps.last()).expect("there is a jump");
    let named = last["steps"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|step| usize::try_from(step["step"].as_u64()?).ok());
    let named: Vec<usize> = named.collect();
    assert_eq!(named.iter().map(|ix| (ix + 1).to_string()).collect::<Vec<_>>().join(", "), steps, "{name}");
    assert_eq!(last["after"]["at_us"].as_u64().map(seconds).as_deref(), Some(moment), "{name}");

    let options = RunOptions { sabotage: sabotage::find(guard), ..RunOptions::default() };
    let broken_us =
        |scenario: &Scenario| run(scenario, &options).expect("it runs").violation.map(|broken| broken.at_us);
    let before = broken_us(&scenario);
    // Nothing fires at the time limit.
    named.iter().for_each(|ix| scenario.steps[*ix].start = Start::At(scenario.time_limit));
    assert!(
        broken_us(&scenario).is_none_or(|at_us| Some(at_us) > before),
        "{name} fails without step {steps}"
    );
}

#[tier::nightly]
#[test]
fn the_published_answers_are_given_and_the_failures_go_away_without_the_steps_that_they_name() {
    let answers = include_str!("why-answers.txt");
    let rows: Vec<&str> = answers.lines().filter(|line| !line.starts_with('#')).collect();
    assert!(rows.len() >= 30);
    rows.into_iter().for_each(check);
}

#[test]
fn a_future_has_the_past_of_the_original_run_on_every_engine() {
    let scenario = load("kill-restart");
    let at = Instant::from_micros(9_000_000);
    for (engine, wire) in [
        (EngineKind::Event, Some(Wire::Fast)),
        (EngineKind::Event, Some(Wire::Full)),
        (EngineKind::Turmoil, None),
    ] {
        let play = |branch| {
            run(&scenario, &RunOptions { engine, wire, branch, ..RunOptions::default() }).expect("it runs")
        };
        let [mut original, mut future] =
            [None, Some(Branch { at, future: 0, varies_steps_until: None })].map(play);
        assert_ne!(future.digest, original.digest, "{engine:?} {wire:?}");
        for outcome in [&mut original, &mut future] {
            outcome.timeline.retain(|entry| entry.at_us < at.as_micros());
        }
        assert_eq!(future.timeline, original.timeline, "{engine:?} {wire:?}");
    }
}

#[test]
fn the_jitter_of_rounds_is_luck_that_futures_vary() {
    // On a network without any chance, only the jitter can move the moment at which the dead node is noticed.
    let mut scenario = load("kill-suspicion");
    scenario.net.latency_max = scenario.net.latency_min;
    for wire in [Wire::Fast, Wire::Full].map(Some) {
        let play = |branch| {
            run(&scenario, &RunOptions { wire, branch, ..RunOptions::default() }).expect("it runs").timeline
        };
        let branch = Branch { at: Instant::from_micros(1_000_000), future: 0, varies_steps_until: None };
        assert_ne!(play(Some(branch)), play(None), "{wire:?}");
    }
}

#[test]
fn requests_to_the_store_are_in_the_story() {
    let (scenario, options) = (load("replica-lags"), RunOptions::default());
    let (trace, outcome) = report::trace(&scenario, &options).expect("it runs");
    let story = Failing::new(&scenario, options, &outcome).story(&trace, &outcome);
    let story = serde_json::to_string(&story).expect("it is data");
    let [sent, done] =
        ["b sends finish to the store", "the store carries out finish for b"].map(|text| story.find(text));
    assert!(sent.is_some() && sent < done, "{sent:?}, {done:?}");
}

#[tier::ci]
#[test]
fn faults_after_the_failure_neither_get_the_blame_nor_hide_its_cause() {
    let drill = r#"
        name = "later"
        about = "Each step is enough to miss the expectation."
        time_limit = "20s"
        nodes.count = 3
        step = [
            { at = "3s", isolate = "c", for = "4s" },
            { at = "8s", pause = "a", for = "4s" },
            { at = "11s", pause = "b", for = "4s" },
            { at = "14s", kill = "c" },
        ]
        expect = [{ from = "2s", always = { view = ["a", "b", "c"] } }]
    "#;
    let file = concat!(env!("CARGO_TARGET_TMPDIR"), "/why-later.toml");
    std::fs::write(file, drill).expect("a file can be written");
    let said = Command::new(env!("CARGO_BIN_EXE_firedrill"))
        .args(["why", file, "--moments=4", "--futures=50", "--format=json"])
        .output();
    let said = String::from_utf8(said.expect("the binary runs").stdout).expect("it is text");
    assert!(said.contains("decided by step 1 (isolate c at 3 s)."), "{said}");
    assert!(!["step 2", "step 3", "step 4"].iter().any(|step| said.contains(step)), "{said}");
}
