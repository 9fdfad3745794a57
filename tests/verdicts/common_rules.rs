//! Results that must not depend on the engine, on the order of keys, or on a compiler that runs beside a campaign.

use std::fs;

use quick_junit::{Report, TestCaseStatus};
use serde_json::Value;

use super::{SAY, service};
use crate::stacks::{Stack, assert_has};

/// A lone node without a state folder cannot recognise a backup, so it accepts the transfer that the file expects it to refuse.
const RESTORED: &str = "nodes.count = 1
config.netting.sweep.settle_older_than_ms = 120000
step = [
  { at = '1s', call = { op = 'transfer', on = 'a', key = 'k0', payer = 'external:bank', payee = 'wallet:0', amount = 100 } },
  { at = '1500ms', backup_store = true },
  { at = '2s', kill = 'a' },
  { at = '2100ms', wrong_store = { target = 'a', leads_to = 'backup' } },
  { at = '2200ms', restart = 'a' },
  { at = '4s', call = { op = 'transfer', on = 'a', key = 'k1', amount = 100, returns = 'STORE.UNAVAILABLE' } },
]";

#[test]
fn a_file_that_needs_the_whole_node_runs_on_turmoil_unless_an_engine_is_named() {
    let stack = Stack::new(RESTORED);
    assert_eq!(stack.run(1)["engine"], "turmoil");

    // The event engine makes the store unreachable instead, which would meet the requirement for the wrong reason.
    for flag in ["--engine event", "--wire full"] {
        let run = stack.json(&format!("run stack.toml {flag}"), 4);
        assert_eq!(run["engine"], "event");
        assert_has(&run["basis"]["skipped"], "store verification");
    }
}

#[test]
fn shows_accepts_keys_in_any_order() {
    for (text, code) in
        [(r#""cluster:membership":{"status":"UP""#, 0), (r#""cluster:membership":{"status":"DOWN""#, 1)]
    {
        let call = format!("{{ op = 'status', shows = '{text}' }}");
        Stack::new(&format!(
            "tick = '10ms'\nengine = 'turmoil'\nnodes.count = 1\nstep = [{{ at = '3s', call = {call} }}]"
        ))
        .run(code);
    }
}

#[tier::ci]
#[test]
fn junit_fails_the_case_of_a_broken_rule() {
    // The assertion holds in the first boot, so some drills reach its goal.
    let holds = SAY.replace("false", "true");
    let script = format!("set kept\nif test -e booted; then {SAY}; else touch booted; sync; {holds}; fi");
    let stack = service(&script, "fuzz.faults = ['restart']");

    let (code, junit, _) = stack.call("fuzz stack.toml --seeds 0..4 --shrink-for 0s --format junit");
    let report = Report::deserialize_from_str(&junit).unwrap();
    let cases = report.test_suites.iter().flat_map(|suite| &suite.test_cases);
    let of_rule: Vec<_> = cases.filter(|case| case.name.contains("kept")).collect();

    assert!(code == 1 && !of_rule.is_empty(), "{junit}");
    assert!(of_rule.iter().all(|case| matches!(case.status, TestCaseStatus::NonSuccess { .. })), "{junit}");
}

/// Plays a campaign, and replaces its program by a correct one as soon as the first finding is saved.
fn replaced_during_campaign(stack: &Stack, options: &str) -> String {
    std::thread::scope(|scope| {
        let line = format!("fuzz stack.toml --seeds 0..60 --jobs 1 --shrink-for 0s {options}");
        let campaign = scope.spawn(move || stack.call(&line));

        let has_finding =
            || fs::read_dir(stack.0.join("findings")).is_ok_and(|mut files| files.next().is_some());
        while !has_finding() && !campaign.is_finished() {
            std::thread::yield_now();
        }
        fs::write(stack.0.join("fixed.sh"), "exec sleep 1000").expect("the folder can be written");
        fs::rename(stack.0.join("fixed.sh"), stack.0.join("db.sh")).expect("the folder can be written");

        let (code, out, err) = campaign.join().expect("the campaign ends");
        assert_eq!(code, 1, "{out}{err}");
        out
    })
}

#[tier::ci]
#[test]
fn a_program_that_is_replaced_during_a_campaign_is_named_and_not_called_non_deterministic() {
    let fails_after_restart =
        || service("test -e booted && exit 3; touch booted; sync", "fuzz.faults = ['restart']");

    let text = replaced_during_campaign(&fails_after_restart(), "--quiet");
    assert!(text.contains("warning     db.sh changed while firedrill was running"), "{text}");

    // The campaign itself notices, so the warning does not depend on a finding that no longer fails.
    let report = replaced_during_campaign(&fails_after_restart(), "--format json");
    assert_has(&serde_json::from_str::<Value>(&report).unwrap()["changed_files"], "db.sh");

    let untouched = fails_after_restart().json("fuzz stack.toml --seeds 0..4 --shrink-for 0s", 1);
    assert_eq!(untouched["changed_files"], Value::Null);
}

#[tier::ci]
#[test]
fn a_campaign_without_effective_faults_shows_that_with_its_own_command_and_never_looks_complete() {
    let silent = "service.idle.program = 'sleep 1000'\nfuzz.faults = ['partition']";
    let stack = service("", silent);
    let (_, out, _) = stack.call("fuzz stack.toml --seeds 0..4");
    let (_, command) = out.lines().find_map(|line| line.split_once("firedrill ")).unwrap();
    assert_eq!(stack.call(command).0, 4, "{command}");

    let waived = service("", &format!("{silent}\noracles.off.checked = 'on purpose'"));
    for format in ["text", "github"] {
        let (_, out, _) = waived.call(&format!("fuzz stack.toml --seeds 0..4 --format {format}"));
        assert!(out.contains("every invariant that was checked held"), "{out}");
    }
}

#[test]
fn why_names_the_verdict_of_a_drill_whose_known_defect_is_gone() {
    let (code, _, err) = Stack::new("nodes.count = 2\nfails = 'views_agree'").call("why stack.toml --seed 1");

    assert!(code == 4 && err.starts_with("FAIL: ") && err.contains("remove `fails`"), "{err}");
}
