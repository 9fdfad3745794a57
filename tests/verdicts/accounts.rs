//! Whatever began, or was asked for, is accounted for in the result.

use std::fs;

use serde_json::json;

use super::service;
use crate::stacks::{IDLE, Stack, assert_has};

const FORMATS: [&str; 5] = ["text", "json", "junit", "sarif", "github"];

#[tier::ci]
#[test]
fn every_format_shows_what_random_drills_leave_out_and_which_system_they_test() {
    let expects: Vec<String> =
        (0..12).map(|number| format!("{{ never.event.log = 'mismatch{number}' }}")).collect();
    let stack = service("", &format!("expect = [{}]", expects.join(", "))).judging_nothing();

    for format in FORMATS {
        let (code, out, _) =
            stack.call(&format!("fuzz stack.toml --seeds 0..2 --report page.html --format {format}"));
        assert!(code == 0 && out.contains("mismatch11") && out.contains("programs"), "{format}: {out}");
    }
    assert!(stack.read("page.html").contains("random drills leave out"));
}

#[tier::ci]
#[test]
fn each_distinct_supervised_exit_gets_a_drill_that_shows_it() {
    let script = "echo >>starts; sync; case $(wc -l <starts) in 2) echo error: stale lock $$; exit 1;; 3) echo error: no index; exit 1;; esac";
    let stack = service(script, "config.restart = 'on-failure'").judging_nothing();

    let report = stack.json("fuzz stack.toml --seeds 0..4 --faults restart", 0);

    let exits = report["supervised_exits"].as_object().unwrap();
    assert_eq!(
        Vec::from_iter(exits.keys()),
        ["db exits with code 1: error no index", "db exits with code 1: error stale lock _"]
    );
    for (exit, example) in exits {
        let run = stack.json(&format!("run findings/{}.toml", example["kept"]["name"].as_str().unwrap()), 0);
        assert_has(&run["warnings"], exit.trim_start_matches("db"));
    }
}

#[tier::ci]
#[test]
fn a_drill_that_the_budget_cuts_off_is_named() {
    let stack = Stack::new("").with("long.toml", "time_limit = '24h'\nnodes.count = 9");

    let report = stack.json("fuzz long.toml --seeds 7..99 --jobs 1 --budget 1s --engine turmoil", 4);

    assert_eq!(report["cut_off"], json!([7]));
    let stack = stack.with("report.json", &report.to_string());
    for format in ["text", "junit", "sarif", "github"] {
        assert_has(&stack.call(&format!("merge report.json --format {format}")).1.into(), "seed 7 began");
    }
}

#[test]
fn an_interrupted_shard_does_not_merge_to_a_pass() {
    let mut stack = service("", "").judging_nothing();
    let passed = stack.json("fuzz stack.toml --seeds 0..2", 0);

    // The second is how 0.1.3 says it.
    for (key, value, code) in [
        ("interrupted", passed["shards"].clone(), 4),
        ("exit_code", json!(130), 4),
        ("complete", json!(false), 0),
    ] {
        let mut report = passed.clone();
        report[key] = value;
        stack = stack.with("report.json", &report.to_string());

        stack.json("merge report.json --report page.html", code);
        assert!(stack.read("page.html").contains(if code == 0 {
            r#""verdict_label":"PASS""#
        } else {
            r#""verdict_label":"INCOMPLETE""#
        }));
    }
}

#[test]
fn merge_writes_the_findings_that_its_json_points_to() {
    let stack = service("sleep 2; exit 1", "");
    let report = stack.json("fuzz stack.toml --seeds 0..2 --shrink-for 0s --keep elsewhere", 1);
    let stack = stack.with("report.json", &report.to_string());

    let merged = stack.json("merge report.json", 1);

    stack.json(&format!("run {}", merged["failures"][0]["file"].as_str().unwrap()), 1);
}

#[test]
fn a_flag_of_the_cluster_skips_no_file_of_another_system() {
    let stack = service("sleep 2; exit 1", "").with("cluster.toml", "time_limit = '1s'\nnodes.count = 2");

    for flag in ["--engine turmoil", "--wire fast"] {
        let (code, out, _) = stack.call(&format!("run . {flag}"));
        assert!(code == 1 && out.contains("1 passed, 1 failed"), "{out}");
    }
}

#[test]
fn the_built_in_cluster_never_stands_in_for_another_system_silently() {
    let stack = service("", "").with("theirs.toml", "backend = 'system'\nnodes.count = 2");

    let (code, out, err) = stack.call("fuzz --seeds 0..1 --quiet");
    assert!(code == 0 && out.trim_end().ends_with("(built-in cluster)"), "{out}");
    assert!(err.contains("none of your code") && err.contains("fuzz ./stack.toml"), "{err}");

    fs::remove_file(stack.0.join("stack.toml")).unwrap();
    for command in ["run theirs.toml", "fuzz theirs.toml", "fuzz --corpus ."] {
        let (code, _, err) = stack.call(command);
        assert!(code == 2 && err.contains("your own Rust code"), "{command}: {err}");
    }
}

#[tier::ci]
#[test]
fn a_severe_fault_is_drawn_for_the_host_that_survives_it_and_for_no_other() {
    let rest = format!(
        "service.other = {{ {IDLE}, setup = 'echo x >data' }}
        config_for.db.survives = ['corrupt_file']
        expect = [{{ never.event = {{ log = 'kernel: a bit flips', on = 'other' }}, in_fuzz = 'every' }}]"
    );

    let report = service("echo x >data", &rest)
        .judging_nothing()
        .json("fuzz stack.toml --seeds 0..8 --faults corrupt_file", 0);

    assert_eq!(report["coverage"]["effective"]["corrupt_file"], 8);
}

#[test]
fn a_goal_that_a_drill_of_the_cluster_misses_hides_no_violation() {
    let goal = "expect = [{ sometimes.view = { on = 'a', members = ['b'] }, in_fuzz = 'some' }]";
    let fuzz = |more: &str| {
        let stack =
            Stack::new("").with("cluster.toml", &format!("time_limit = '30s'\nnodes.count = 3\n{more}"));
        let flags =
            "--seeds 0..30 --engine event --shrink-for 0s --sabotage refutation --faults kill,clock_step";
        stack.json(&format!("fuzz cluster.toml {flags}"), 3)["failures"][0]["seeds"].clone()
    };

    assert_eq!(fuzz(goal), fuzz(""));
}
