//! The drills in `examples`: other people's servers, as their own docs start them. Each has a client of that server, which fails the
//! drill unless they have done their job.

use std::path::Path;
use std::process::{Command, Stdio};

use firedrill::drill::{Options, run_drill, run_drill_twice};
use firedrill::scenario::DrillSpec;
use firedrill_host::Programs;

use crate::{parse, told};

/// Tells a process to play so many seeds, and to print their digests and its memory.
const PLAYS: &str = "FIREDRILL_TEST_PLAYS";

fn example(name: &str) -> DrillSpec {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../examples/{name}.toml"));
    parse(&std::fs::read_to_string(path).expect("it is an example"))
        .unwrap_or_else(|problems| panic!("{problems}"))
}

fn does_its_job(name: &str) {
    let scenario = example(name);
    let outcome = run_drill_twice(&Programs, &scenario, Options::TOLD).expect("it is configured");
    let outcome = outcome.unwrap_or_else(|parting| panic!("{parting}"));
    let story = told(&outcome);
    assert!(outcome.failure().is_none() && outcome.idle.is_empty(), "{:?}\n{story}", outcome.violation);
    let said = story.replace("kernel: after the power loss", "");
    assert!(!said.contains("firedrill: ") && !said.contains("kernel: "), "{story}");
}

#[tier::nightly]
#[test]
fn postgresql_with_a_replica() {
    does_its_job("postgresql");
}

#[tier::nightly]
#[test]
fn nginx_with_workers() {
    does_its_job("nginx");
}

#[tier::nightly]
#[test]
fn gunicorn() {
    does_its_job("gunicorn");
}

#[tier::nightly]
#[test]
fn zookeeper_by_its_script() {
    does_its_job("zookeeper");
}

#[tier::nightly]
#[test]
fn mosquitto_with_a_bridge() {
    does_its_job("mosquitto");
}

#[tier::nightly]
#[test]
#[expect(clippy::print_stdout, reason = "the other process reads it")]
fn three_hundred_seeds_of_nginx_repeat_in_two_processes_with_flat_memory() {
    const SEEDS: usize = 300;
    if std::env::var_os(PLAYS).is_some() {
        let scenario = example("nginx");
        for seed in 0..SEEDS as u64 {
            let outcome = run_drill(&Programs, &scenario, Options { seed: Some(seed), ..Options::default() })
                .expect("it is configured");
            let statm = std::fs::read_to_string("/proc/self/statm").unwrap();
            println!(
                "\nplayed {:016x}/{} {}",
                outcome.digest,
                outcome.failure().is_none(),
                statm.split(' ').nth(1).unwrap()
            );
        }
        return;
    }
    let test = std::thread::current().name().unwrap().to_owned();
    let play = || {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command
            .args(["--exact", &test, "--nocapture"])
            .env(PLAYS, "1")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap()
    };
    let [one, other] = [play(), play()].map(|process| {
        let said = String::from_utf8(process.wait_with_output().unwrap().stdout).unwrap();
        let runs = said.lines().filter_map(|line| line.strip_prefix("played ")?.split_once(' '));
        runs.map(|(digest, pages)| (digest.to_owned(), pages.parse::<u64>().unwrap()))
            .unzip::<_, _, Vec<_>, Vec<_>>()
    });
    assert_eq!((one.0.len(), &one.0), (SEEDS, &other.0));
    assert_eq!(one.0.iter().position(|digest| digest.ends_with("false")), None, "that seed fails");
    let (early, late) = (one.1[SEEDS / 10], one.1[SEEDS - 1]);
    println!("resident pages: {early} after a tenth of the seeds, {late} after all");
    assert!(late < early + early / 10);
}
