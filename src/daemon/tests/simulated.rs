//! The production binary as it ships, on simulated machines that lose power.

use std::path::Path;

use firedrill::Words;
use firedrill::drill::{Options, run_drill, run_drill_twice};
use firedrill::scenario::DrillSpec;
use firedrill_host::Programs;

/// People play these files with the binary that `cargo build` makes.
fn read(text: &str) -> DrillSpec {
    let text = text.replace("target/debug/firedrilld", env!("CARGO_BIN_EXE_firedrilld"));
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Programs>::of_system();
    let scenario = DrillSpec::parse(&text, Path::new("drill.toml"), &none, words.dialect());
    scenario.unwrap_or_else(|problems| panic!("{problems:?}"))
}

#[tier::ci]
#[test]
fn a_failed_sync_loses_no_payment_and_does_not_stop_the_node() {
    let scenario = read(include_str!("failed-sync.toml"));

    // The seed decides whether the kernel evicts the pages by itself, and each case has its own danger.
    for seed in 0..6 {
        let outcome =
            run_drill(&Programs, &scenario.clone().with_seed(seed), Options::TOLD).expect("it is configured");
        let story: Vec<&str> = outcome.story.iter().map(|entry| entry.text.as_str()).collect();
        assert_eq!(outcome.failure(), None, "seed {seed}: {story:#?}");
    }
}

#[tier::ci]
#[test]
fn the_binary_that_ships_survives_the_death_of_its_issuer() {
    let scenario = read(include_str!("failover.toml"));
    let played = run_drill_twice(&Programs, &scenario, Options::TOLD).expect("it is configured");
    let outcome = played.unwrap_or_else(|parting| panic!("{parting}"));
    let story: Vec<&str> = outcome.story.iter().map(|entry| entry.text.as_str()).collect();
    assert_eq!(outcome.failure(), None, "{story:#?}");
    let found = story.iter().filter(|line| line.contains("rows found in the store"));
    let rows = |line: &&str| line.rsplit_once("rows=").map(|(_, rows)| rows.to_owned());
    let rows: Vec<String> = found.filter_map(rows).collect();
    assert!(rows.len() == 4 && rows[..3] == ["0"; 3] && rows[3] != "0", "{rows:?}");
}
