//! Whole drills on the event engine: phases, verdicts, timelines.

use std::path::Path;

use firedrill_drills::drill::{RunOptions, run};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::outcome::{Outcome, Verdict};
use firedrill_drills::scenario::{LoadOptions, Scenario};

fn scenario(body: &str) -> Scenario {
    let text = format!("name = \"drill\"\nabout = \"A drill.\"\n{body}");
    let missing = |path: &Path| Err(std::io::Error::other(format!("no include here: {}", path.display())));
    let options = LoadOptions::for_engine(EngineKind::Event);
    Scenario::parse(&text, Path::new("drill.toml"), &missing, options)
        .unwrap_or_else(|report| panic!("{report:?}"))
}

fn play(body: &str) -> Outcome {
    run(&scenario(body), &RunOptions::default()).expect("the event engine runs every scenario")
}

fn story(outcome: &Outcome) -> String {
    let line = |entry: &firedrill_drills::outcome::Entry| {
        format!(
            "{:>9.3} {:<5} {}\n",
            entry.at_us as f64 / 1e6,
            entry.node.as_deref().unwrap_or("-"),
            entry.text
        )
    };
    outcome.timeline.iter().map(line).collect()
}

#[test]
fn a_partition_heals_and_the_cluster_settles() {
    let outcome = play(
        r#"
        time_limit = "30s"
        [nodes]
        names = ["a", "b", "c"]
        [[workload]]
        increment = "sightings"
        every = "200ms"
        [[step]]
        id = "cut"
        at = "5s"
        partition = [["a"], ["b", "c"]]
        for = "10s"
        [[step]]
        when = { down = "a", on = "b" }
        after = "1s"
        kill = "c"
        [[step]]
        when = "cut"
        after = "15s"
        restart = "c"
        [[expect]]
        by = "5s"
        view = ["a", "b", "c"]
        [[expect]]
        by = "9s"
        event = { down = "a", on = "b" }
        [[expect]]
        from = "1s"
        never = { event = { refuted = "b" } }
        [[expect]]
        at_end = { counter = { name = "sightings", equals = "truth" } }
        "#,
    );
    assert_eq!(outcome.verdict, Verdict::Pass, "{}", story(&outcome));
    let told = story(&outcome);
    for line in [
        "partition [a] [b, c] for 10 s",
        "end of partition",
        "kill c",
        "restart c",
        "all views agree: a, b, c",
    ] {
        assert!(told.contains(line), "{line:?} is missing in\n{told}");
    }
    let numbers = &outcome.numbers;
    let took = numbers.convergence_us.expect("it converged");
    assert!(took > 0 && took <= numbers.convergence_bound_us, "{numbers:?}");
    assert_eq!(outcome.ineffective_faults, [""; 0]);
}

#[tier::ci]
#[test]
fn the_same_seed_gives_the_same_run_and_another_seed_another() {
    let drill = scenario(STORM);
    let with = |seed, wire| {
        let options =
            RunOptions { seed: Some(seed), wire: Some(wire), keep_trail: true, ..RunOptions::default() };
        run(&drill, &options).expect("the event engine runs every scenario")
    };
    for wire in [Wire::Fast, Wire::Full] {
        let (one, again, other) = (with(7, wire), with(7, wire), with(8, wire));
        assert_eq!(one.verdict, Verdict::Pass, "{wire:?}: {:#?}\n{}", one.violation, story(&one));
        assert_eq!((&one.digest, &one.trail), (&again.digest, &again.trail));
        assert_eq!(story(&one), story(&again));
        assert_ne!(one.digest, other.digest);
    }
}

/// Every kind of fault that both wire modes know.
const STORM: &str = r#"
    time_limit = "60s"
    [nodes]
    names = ["a", "b", "c", "d", "e"]
    [[workload]]
    increment = "sightings"
    every = "100ms"
    [[step]]
    at = "5s"
    partition = [["a", "b"]]
    for = "5s"
    [[step]]
    at = "8s"
    kill = "any"
    [[step]]
    at = "14s"
    restart = "any"
    [[step]]
    at = "16s"
    pause = "any"
    for = "4s"
    [[step]]
    at = "20s"
    link = { from = "all", to = "all", latency = "10ms..200ms", loss = "2%", duplicate = "2%", reorder = "2%" }
    for = "5s"
    [[step]]
    at = "28s"
    hold = { from = "a", to = "b" }
    for = "2s"
    [[step]]
    at = "32s"
    clock_step = { target = "any", by = "-1h" }
    [[step]]
    at = "34s"
    restart = "all"
    [[step]]
    at = "40s"
    isolate = "any"
    for = "6s"
    [[step]]
    at = "50s"
    stop = "any"
    [[expect]]
    sometimes = { event = { down = "a" } }
"#;

#[test]
fn two_hosts_with_one_id_boot_a_millisecond_apart() {
    let outcome = play(
        r#"
        time_limit = "5s"
        [nodes]
        names = ["a", "b", "b2"]
        [config_for.b2.cluster]
        node_id = "b"
        [oracles.off]
        views_agree = "two hosts fight over one id"
        documents_agree = "two hosts fight over one id"
        counters_exact = "two hosts fight over one id"
        "#,
    );
    let told = story(&outcome);
    assert!(told.contains("0.001 b2    starts with incarnation 1767225600001"), "{told}");
    assert!(!told.contains("already had"), "{told}");
}

#[test]
fn a_reused_incarnation_is_told() {
    let outcome = play(
        r#"
        time_limit = "40s"
        [nodes]
        names = ["a", "b"]
        [[step]]
        at = "5s"
        clock_freeze = "a"
        for = "10s"
        [[step]]
        at = "6s"
        restart = "a"
        [[step]]
        at = "8s"
        restart = "a"
        "#,
    );
    let told = story(&outcome);
    assert!(told.contains("boots with incarnation 1767225605000, which boot 1 of a already had"), "{told}");
}

#[test]
fn a_cluster_that_cannot_agree_fails_the_liveness_phase() {
    let outcome = play(
        r#"
        time_limit = "10s"
        [nodes]
        names = ["a", "b"]
        [config_for.b.cluster]
        secret = "another secret of sixteen bytes"
        "#,
    );
    assert_eq!(outcome.verdict, Verdict::Liveness, "{:#?}", outcome.violation);
    let violation = outcome.violation.expect("it says what is wrong");
    assert!(violation.liveness && violation.fact.contains("view"), "{violation:?}");
    assert_eq!(outcome.wire, Some("full"), "only bytes can tell two secrets apart");
}

#[test]
fn metric_expectations_read_the_counts_of_connections_in_this_boot() {
    let outcome = play(
        r#"
        time_limit = "20s"
        [nodes]
        names = ["a", "b"]
        # While b is down a's queue for it overflows: 64 frames are 3.2 s of pushes.
        [config.cluster]
        push_interval_ms = 50
        suspicion_timeout_ms = 10000
        [[step]]
        at = "2s"
        forge_frames = { sender = "b", to = "a", count = 3 }
        [[step]]
        at = "4s"
        kill = "b"
        [[step]]
        at = "10s"
        restart = "b"
        [[step]]
        at = "12s"
        restart = "a"
        [[expect]]
        by = "3s"
        metric = { on = "a", name = "firedrill_cluster_frames_rejected_total", reason = "mac", equals = 3 }
        [[expect]]
        by = "11s"
        metric = { on = "a", name = "firedrill_cluster_frames_dropped_total", at_least = 1 }
        [[expect]]
        at_end = { metric = { on = "a", name = "firedrill_cluster_frames_rejected_total", reason = "mac", equals = 0 } }
        "#,
    );
    assert_eq!(outcome.verdict, Verdict::Pass, "{}", story(&outcome));
    assert_eq!(outcome.wire, Some("full"));
}

#[test]
fn a_run_is_limited_by_what_it_sends_as_well_as_by_its_inputs() {
    let drill = scenario("time_limit = \"20s\"\n[nodes]\ncount = 8\n");
    let limited = |inputs_max| {
        let options = RunOptions { inputs_max, ..RunOptions::default() };
        run(&drill, &options).expect("the event engine runs every scenario")
    };
    let whole = limited(None).numbers;
    assert!(whole.effort() > whole.events + whole.events / 2, "{whole:?}");
    assert_eq!(limited(Some(whole.effort())).verdict, Verdict::Pass);
    // Room for every input, and not for what they send.
    for inputs_max in [whole.events, whole.effort() - 1] {
        let outcome = limited(Some(inputs_max));
        let violation = outcome.violation.expect("it sends too much");
        assert_eq!(violation.oracle, "progress");
        assert!(violation.fact.contains("bytes sent"), "{}", violation.fact);
        assert!(outcome.numbers.events <= whole.events);
    }
}

#[test]
fn expectations_of_money_are_judged_by_what_the_store_has() {
    let outcome = play(
        r#"
        time_limit = "20s"
        [nodes]
        names = ["a", "b"]
        [config.netting]
        epoch_max_age_ms = 2000
        [[workload]]
        transfer = { wallets = 4, scopes = 2, fund = 500 }
        every = "100ms"
        [[expect]]
        by = "10s"
        session = { phase = "settled", scope = "s0", at_least = 2 }
        [[expect]]
        always = { session = { phase = "open", scope = "s0", at_most = 1 } }
        [[expect]]
        at_end = { balance = { account = "external:bank", equals = -2000 } }
        [[expect]]
        from = "1s"
        never = { balance = { account = "wallet:0", reserved = true, at_least = 1 } }
        [[expect]]
        by = "10s"
        session = { phase = "replaying", equals = 1 }
        [[expect]]
        sometimes = { event = { settled = "any" } }
        "#,
    );
    let told: Vec<_> = outcome.expectations.iter().map(|one| (one.held, one.seen.as_deref())).collect();
    assert_eq!(told[..3], [(true, None); 3]);
    let (held, seen) = told[3];
    assert!(!held && seen.is_some_and(|seen| seen.starts_with("wallet:0 has reserved ")), "{seen:?}");
    assert_eq!(told[4], (false, Some("there are 0 replaying")));
    assert_eq!(told[5], (true, None));
    let netting = outcome.netting.expect("it is told what the netting came to");
    assert_eq!((netting.accounts, netting.reserved, netting.replayed), (5, 0, 0));
    assert!(netting.netted == netting.sessions && netting.accepted > 100, "{netting:?}");
}

#[test]
fn only_the_pushes_of_a_node_are_lost_or_only_its_votes() {
    let drill = |only: &str| {
        scenario(&format!(
            "time_limit = \"30s\"\n[nodes]\nnames = [\"a\", \"b\", \"c\"]\n\
             [[step]]\nat = \"5s\"\ncut = {{ from = \"a\", to = \"b\", only = {only} }}\nfor = \"10s\"\n\
             [[expect]]\nby = \"12s\"\nevent = {{ down = \"a\", on = \"b\" }}\n"
        ))
    };
    let verdict = |only: &str, wire| {
        let options = RunOptions { wire: Some(wire), ..RunOptions::default() };
        run(&drill(only), &options).expect("it is a drill").verdict
    };
    for wire in [Wire::Fast, Wire::Full] {
        assert_eq!(verdict("\"state_push\"", wire), Verdict::Pass);
        assert_eq!(verdict("[\"vote\", \"claim\"]", wire), Verdict::Expectation, "nobody votes here");
    }
}

#[test]
fn a_node_comes_back_in_1970_and_after_2038() {
    for wall in ["-56y", "+12y1month", "-100y"] {
        let outcome = play(&format!(
            "time_limit = \"20s\"\n[nodes]\nnames = [\"a\", \"b\", \"c\"]\n\
             [[step]]\nat = \"5s\"\nrestart = {{ target = \"b\", wall = \"{wall}\" }}\n\
             [[expect]]\nat_end = {{ view = [\"a\", \"b\", \"c\"] }}\n"
        ));
        assert_eq!(outcome.verdict, Verdict::Pass, "{wall}: {}", story(&outcome));
    }
}
