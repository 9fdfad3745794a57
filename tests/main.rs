//! End-to-end tests: the command, shipped drills, pages. One binary, since each further one would be linked
//! separately.
//!
//! Each file is a topic: `cargo test --test suite replay`. Two have their own binary, so that they can be run alone
//! and often: `determinism` and `tidy`.

mod backends;
mod ci;
mod cli;
mod common;
mod concessions;
mod debuggers;
mod engines;
mod errors;
mod explain;
mod fuzz;
mod pages;
mod promises;
mod released;
mod replay;
mod report;
mod scenarios;
mod settings;
mod stacks;
mod surroundings;
mod teeth;
mod verdict_table;
mod verdicts;
mod why;
mod workflows;

/// Says that this test checks nothing. The harness hides what `eprintln!` prints in a test that passes.
fn skipped(why: &str) {
    use std::io::Write as _;

    let test = std::thread::current().name().unwrap_or("a test").to_owned();
    writeln!(std::io::stderr(), "skipped {test}: {why}").expect("standard error is there");
}

fn has_git() -> bool {
    let has_git = std::process::Command::new("git").arg("--version").output().is_ok();
    if !has_git {
        assert!(std::env::var_os("FIREDRILL_TEST_SERVERS_REQUIRED").is_none(), "git is required here");
        skipped("git is not installed");
    }
    has_git
}
