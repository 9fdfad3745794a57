//! Faults have to meet the work of clients, in campaigns and in findings.

use super::situations::{PYTHON, campaign, cells, cells_with_doubt, counter, edited};
use super::{IDLE, Stack, assert_has};

#[tier::ci]
#[test]
fn faults_meet_a_client_that_is_done_at_once() {
    let check = "[[check]]\nname = 'once'\non = 'db'\nafter_recovery = 'test $(wc -c <count) = 30'";
    let stack =
        edited(counter(&format!("[client.user]\nprogram = '{PYTHON} retry'\n{check}")), "'5s'", "'60s'");

    let report = campaign(&stack, "reset,cut", 7, 1);
    assert_eq!(cells(&report, "failed"), ["db lost reply"]);
    // These faults have met its work, but nobody asks the service afterwards.
    assert_eq!(cells(&report, "not_judged"), ["db lost request", "db broken reconnect"]);
}

#[test]
fn a_campaign_whose_client_waits_until_the_faults_are_over_is_incomplete() {
    let stack = Stack::new(&format!("service.db.{IDLE}\nclient.user.program = 'bash user'"))
        .with("user", "sleep 6; echo >/dev/udp/db/9");
    let report = campaign(&stack, "kill", 4, 4);
    assert_has(&report["unchecked"], "no fault met a client's requests");
    assert_eq!(cells(&report, "survived"), [""; 0]);

    let stack =
        edited(stack, "service.db", "oracles.off.meets_work = 'it only looks afterwards'\nservice.db")
            .judging_nothing();
    campaign(&stack, "kill", 4, 0);

    let stack = edited(stack, "oracles.off", "#")
        .with("user", "for _ in 1 2 3 4 5; do echo >/dev/udp/db/9; sleep 1; done");
    // The fault has met work, and only a check is missing.
    assert_eq!(cells_with_doubt(&campaign(&stack, "kill", 4, 0), "no_witness"), ["db power loss"]);
}

#[tier::ci]
#[test]
fn a_finding_keeps_served_work_and_is_stale_without_any() {
    let stack = counter(&format!(
        "faults = ['stop']\n[client.user]\nprogram = '{PYTHON} load'
[[check]]\nname = 'one start'\non = 'db'\nafter_recovery = 'test $(wc -l <starts) = 1'
[[check]]\nname = 'something was served'\nafter_recovery = 'test -s served'"
    ));
    let stack = edited(stack, &format!("{PYTHON} serve"), "sh db")
        .with("db", &format!("echo >>starts; exec {PYTHON} serve"));
    let report = stack.json("fuzz stack.toml --fail-fast", 1);
    let found = &report["failures"][0]["found"];
    assert!(found["steps"][1].as_u64() <= Some(2), "{found}");

    let file = format!("findings/{}.toml", found["name"].as_str().unwrap());
    let run = format!("run {file} --seeds {}", found["seed"]);
    let stack = stack.with("db", &format!("echo >starts; exec {PYTHON} serve"));
    stack.json(&run, 0);

    // A fixed time keeps the step firing when its client is gone.
    let finding =
        "stack = '../stack.toml'\ntime_limit = '2s'\nstep = [{ at = '1s', restart = 'db' }]\n[finding]\n";
    assert_has(&found["scenario"], "meets_work = true");
    let stack = edited(stack, &format!("{PYTHON} load"), "cp db served")
        .with(&file, &format!("{finding}meets_work = true"));
    assert_eq!(stack.json(&run, 4)["verdict"], "stale");

    // The findings of earlier releases have recorded no work.
    stack.with(&file, finding).json(&run, 0);
}

#[test]
fn the_summary_of_several_findings_counts_those_with_seeds_that_met_no_work() {
    // The client sends one datagram, and the jitter moves the restart to either side of it.
    let finding = "stack = 'stack.toml'\ntime_limit = '3s'\nstep = [{ at = '1s', restart = 'db' }]
finding = { meets_work = true, seeds = 8, jitter = '900ms' }";
    let stack = Stack::new(&format!("service.db.{IDLE}\nclient.user.program = 'bash user'"))
        .with("user", "sleep 1; echo >/dev/udp/db/9")
        .with("a.toml", finding)
        .with("b.toml", finding);

    let (code, out, _) = stack.call("run a.toml b.toml");
    assert!(code == 0 && out.contains("in 2 of these drills, some seeds had no fault"), "{out}");
}
