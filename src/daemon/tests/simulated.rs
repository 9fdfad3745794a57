//! The production binary as it ships, on simulated machines: three nodes with their files, and the issuer that loses power.

use std::path::Path;

use firedrill::Words;
use firedrill::drill::{Options, run_drill_twice};
use firedrill::scenario::DrillSpec;
use firedrill_host::Programs;

/// People play it with the binary that `cargo build` makes.
const DRILL: &str = include_str!("failover.toml");

#[tier::ci]
#[test]
fn the_binary_that_ships_survives_the_death_of_its_issuer() {
    let text = DRILL.replace("target/debug/firedrilld", env!("CARGO_BIN_EXE_firedrilld"));
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Programs>::of_system();
    let scenario = DrillSpec::parse(&text, Path::new("failover.toml"), &none, words.dialect());
    let scenario = scenario.unwrap_or_else(|problems| panic!("{problems:?}"));
    let played = run_drill_twice(&Programs, &scenario, Options::TOLD).expect("it is configured");
    let outcome = played.unwrap_or_else(|parting| panic!("{parting}"));
    let story: Vec<&str> = outcome.story.iter().map(|entry| entry.text.as_str()).collect();
    assert_eq!(outcome.failure(), None, "{story:#?}");
    let found = story.iter().filter(|line| line.contains("rows found in the store"));
    let rows = |line: &&str| line.rsplit_once("rows=").map(|(_, rows)| rows.to_owned());
    let rows: Vec<String> = found.filter_map(rows).collect();
    assert!(rows.len() == 4 && rows[..3] == ["0"; 3] && rows[3] != "0", "{rows:?}");
}
