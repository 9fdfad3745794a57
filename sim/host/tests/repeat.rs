//! The same seed gives the same run in every process: not only twice in one, where much is at the same place.

use std::process::{Command, Stdio};

use firedrill::drill::{Options, run_drill};
use firedrill_host::Programs;

use crate::examples::scenarios;

/// How many seeds of each example are played.
const SEEDS: &str = "FIREDRILL_TEST_SEEDS";
/// Tells a process to play them and print the digests.
const PRINTS: &str = "FIREDRILL_TEST_PRINTS";

#[tier::ci]
#[test]
#[expect(clippy::print_stdout, reason = "the other process reads it")]
fn every_example_gives_the_same_digests_in_two_processes() {
    let seeds = std::env::var(SEEDS).map_or(5, |seeds| seeds.parse().expect("a number of seeds"));
    if std::env::var_os(PRINTS).is_some() {
        for scenario in scenarios() {
            for seed in 0..seeds {
                let options = Options { seed: Some(seed), ..Options::default() };
                let outcome = run_drill(&Programs, &scenario, options).expect("it is configured");
                println!("\ndigest of {}, seed {seed}: {:016x}", scenario.name, outcome.digest);
            }
        }
        return;
    }
    let play = || {
        Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "repeat::every_example_gives_the_same_digests_in_two_processes", "--nocapture"])
            .arg("--include-ignored")
            .env(PRINTS, "1")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap()
    };
    let digests = [play(), play()].map(|process| {
        let said = String::from_utf8(process.wait_with_output().unwrap().stdout).unwrap();
        said.lines().filter(|line| line.starts_with("digest of")).map(str::to_owned).collect::<Vec<_>>()
    });
    assert_eq!(digests[0].len() as u64, seeds * scenarios().len() as u64, "a process ended early");
    let differ: Vec<_> = digests[0].iter().zip(&digests[1]).filter(|(one, other)| one != other).collect();
    assert!(differ.is_empty(), "{} of {} differ: {differ:#?}", differ.len(), digests[0].len());
}
