//! `Sim` passes only if each host's function ran and each client ended.
#![expect(clippy::print_stdout, reason = "what a host prints is in the story")]

use std::panic::{UnwindSafe, catch_unwind};
use std::process::Command;
use std::thread;
use std::time::Duration;

use firedrill_host::Sim;

#[track_caller]
fn failure<T>(test: impl FnOnce() -> T + UnwindSafe) -> String {
    let panic = catch_unwind(test).err().expect("it fails");
    panic
        .downcast_ref::<String>()
        .cloned()
        .expect("it says why")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

/// Runs an ignored test of this binary, with more arguments and variables. Its exit code, and all that it printed.
fn ignored(test: &str, more: &[&str], variables: &[(&str, &str)]) -> (Option<i32>, String) {
    let mut command = Command::new(std::env::current_exe().expect("this program"));
    command.args(["--ignored", "--exact", &format!("proof::{test}")]).args(more);
    let output = command.envs(variables.iter().copied()).output().expect("it starts");
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[test]
#[ignore = "another test runs it"]
#[should_panic(expected = "the client ran")]
fn ignored_client() {
    Sim::new()
        .client("c", || assert_eq!(std::env::var("RUST_LOG").ok(), Some("x".into()), "the client ran"))
        .run();
}

#[test]
fn an_ignored_test_runs_its_client_with_rust_log_and_is_a_command() {
    assert_eq!(ignored("ignored_client", &[], &[]).0, Some(0));
    let (code, printed) = ignored("ignored_client", &[], &[("RUST_LOG", "x")]);
    assert!(code != Some(0) && printed.contains("did not panic"), "{printed}");
    let (code, printed) =
        ignored("ignored_client", &["--", "--drill", "explain"], &[("RUST_BACKTRACE", "0")]);
    assert!(code == Some(2) && printed.contains("<FILE>"), "{printed}");
    let (code, printed) = ignored("ignored_client", &["--", "--drill", "run"], &[("RUST_BACKTRACE", "0")]);
    assert!(code == Some(1) && printed.contains("proof::ignored_client -- --drill run "), "{printed}");
}

#[test]
#[should_panic(expected = "round 3")]
fn every_round_of_a_loop_runs_its_own_function() {
    for round in 1..=3 {
        Sim::new().client("c", move || assert!(round < 3, "round {round}")).run();
    }
}

#[test]
fn a_panic_in_a_task_of_a_host_is_the_verdict() {
    let service = async || {
        tokio::spawn(async { assert_eq!(1 + 1, 3, "in a task") });
        std::future::pending::<()>().await;
    };
    let failure = failure(|| Sim::new().async_host("db.internal", service).run());
    assert!(
        failure.contains("db.internal exits with code 1: panicked at sim/host/tests/proof.rs:"),
        "{failure}"
    );
    assert!(failure.contains("stays_up on db.internal:"), "{failure}");
    assert!(failure.contains("in a task") && !failure.contains("running 1 test"), "{failure}");
}

#[test]
#[should_panic(expected = "never ran to its end")]
fn a_client_that_is_killed_has_checked_nothing() {
    Sim::new()
        .client("c", || thread::sleep(Duration::from_secs(2)))
        .drill("[[step]]\nat = '1s'\nkill = 'all'")
        .run();
}

#[test]
fn a_client_that_exits_with_0_has_not_returned() {
    let failure = failure(|| Sim::new().client("c", || -> () { std::process::exit(0) }).run());
    assert!(failure.contains("exits before its function has returned"), "{failure}");
}

#[test]
fn a_function_that_its_process_never_reaches_is_refused() {
    let is_the_test = std::env::var_os("PATH").is_some();
    if is_the_test {
        let failure = failure(|| Sim::new().client("c", || ()).run());
        assert!(failure.contains("the function of `c` never ran"), "{failure}");
    }
}

#[test]
fn so_is_that_of_a_host_that_waits_before_it() {
    while std::env::var_os("PATH").is_none() {
        thread::park();
    }
    let failure = failure(|| Sim::new().host("h", thread::park).run());
    assert!(failure.contains("the function of `h` never ran"), "{failure}");
}

#[test]
#[should_panic(expected = "never reached 1 goal")]
fn random_drills_that_the_scenario_asks_for_are_played() {
    Sim::new().client("c", || ()).drill("[fuzz]\nseeds = 2\nfinds = 'no_panic'").run();
}

#[test]
fn random_drills_have_only_the_faults_that_the_scenario_chooses() {
    let scenario = "fuzz = { seeds = 8, faults = ['pause'], targets = ['h'] }\n\
                    expect = [{ from = '1ms', never.event.boots = 'h', in_fuzz = 'every' }]";
    Sim::new()
        .host("h", || (0..10_000).for_each(|_| thread::sleep(Duration::from_millis(100))))
        .client("c", || thread::sleep(Duration::from_secs(5)))
        .drill(scenario)
        .run();
}

#[test]
fn a_client_can_return_a_value_and_a_later_sim_can_use_it() {
    let first: Vec<String> = Sim::new().ask("c", || {
        print!("no end of line");
        vec!["{node}\n".repeat(2_000)]
    });
    assert_eq!(first, ["{node}\n".repeat(2_000)]);
    assert_eq!(Sim::new().ask("c", || first[0].len()), 14_000);
}
