//! What a test draws before its drill.

use std::collections::HashSet;
use std::path::Path;
use std::process::Command;

use firedrill_turmoil::{Drill, drill};
use proptest::test_runner::{Config, RngSeed, TestError, TestRunner};

use crate::common::sleep;
use crate::repeats::is_fork_server;

const SEED: &str = "FIREDRILL_INPUT_SEED";
/// Makes `subject` do something.
const ROLE: &str = "FIREDRILL_TEST_ROLE";

fn logs(line: String) -> Drill {
    drill(move |sim| {
        let line = line.clone();
        sim.client("client", async move {
            tracing::info!("{line}");
            Ok(())
        });
    })
}

fn draw() -> String {
    let mut bytes = [0; 8];
    getrandom02::getrandom(&mut bytes).unwrap();
    format!("{} {bytes:?} {:?}", rand::random::<u64>(), (0..12).collect::<HashSet<_>>())
}

#[test]
fn hosts_get_what_the_test_has_drawn_also_between_drills_and_on_other_threads() {
    logs(String::new()).run();

    for _ in 0..3 {
        let drawn = draw() + &std::thread::spawn(draw).join().unwrap();
        let story = logs(drawn.clone()).run().story;
        assert!(story.iter().any(|entry| entry.text.ends_with(&drawn)), "{drawn}: {story:?}");
    }
}

#[test]
fn proptest_shrinks_to_the_input_that_fails() {
    let mut runner =
        TestRunner::new(Config { failure_persistence: None, rng_seed: RngSeed::Random, ..Config::default() });

    let result = runner.run(&(0..1_000_u32), |size| {
        drill(move |sim| {
            sim.client("client", async move {
                assert!(size < 100);
                Ok(())
            })
        })
        .run();
        Ok(())
    });
    assert!(matches!(result, Err(TestError::Fail(_, 100))), "{result:?}");
}

/// The other tests start this one in processes of their own.
#[test]
fn subject() {
    let Ok(role) = std::env::var(ROLE) else { return };
    assert!(role != "dies" || !is_fork_server(), "the port is taken");

    let drawn: u64 = rand::random();
    let test = drill(move |sim| {
        sim.host(format!("server-{}", drawn % 1_000), std::future::pending);
        sim.client("client", async move {
            sleep(1).await?;
            Err(format!("value={drawn}").into())
        });
    });
    test.fuzz(0..1);
}

fn output(role: &str, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args(["--exact", "inputs::subject"])
        .env_remove(SEED)
        .env(ROLE, role)
        .envs(variables.iter().copied());
    String::from_utf8(command.output().unwrap().stdout).unwrap()
}

fn number_after(prefix: &str, text: &str) -> String {
    let (_, rest) = text.split_once(prefix).unwrap_or_else(|| panic!("no {prefix} in: {text}"));
    rest.chars().take_while(char::is_ascii_digit).collect()
}

#[test]
fn the_input_seed_varies_and_is_printed_saved_and_settable() {
    let value = |variables: &[_]| number_after("value=", &output("draws", variables));
    let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("input-seed.toml");
    let file = [("FIREDRILL_FILE", copy.to_str().unwrap())];

    let first = output("draws", &[]);
    let seed = number_after(&format!("{SEED}="), &first);
    let finding = first.split_once("cp -n ").unwrap().1.split(' ').next().unwrap();
    std::fs::copy(finding, &copy).unwrap();

    let drawn = number_after("value=", &first);
    assert_ne!(value(&[]), drawn);
    assert_eq!(value(&[(SEED, &seed)]), drawn);
    assert_eq!(value(&file), drawn);

    // As a finding of 0.1.3, it has no input seed.
    std::fs::write(&copy, "name = 'old'").unwrap();
    assert_eq!(value(&file), value(&file));

    assert!(output("draws", &[(SEED, "-1")]).contains("must be a non-negative integer"));
}

#[test]
fn the_standard_error_of_a_dead_server_is_shown() {
    let output = output("dies", &[]);
    assert!(output.contains("its standard error was") && output.contains("the port is taken"), "{output}");
}

#[test]
fn a_later_drill_can_be_the_command() {
    let code = |marker| {
        let test = "inputs::hosts_get_what_the_test_has_drawn_also_between_drills_and_on_other_threads";
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", test, "--", marker, "--version"]).output().unwrap().status.code()
    };

    assert_eq!(["--drill=2", "--drill=9"].map(code), [Some(0), Some(2)]);
}
