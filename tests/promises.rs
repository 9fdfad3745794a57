//! The campaign that checks the promises of the cluster, and the findings of calls, as a user of the command sees them.

use std::fs;

use serde_json::Value;

use crate::backends::{CLUSTER, Drills};

const SETTINGS: &str = "time_limit = '20s'\nnodes.count = 3
config.cluster = { push_interval_ms = 300, suspicion_timeout_ms = 1700 }\nnet.latency = '4ms'";

fn drills(test: &str, text: &str) -> Drills {
    let drills = Drills::new(CLUSTER, test);
    fs::write(drills.folder.join("drill.toml"), text).expect("the folder can be written");
    drills
}

fn row<'a>(report: &'a Value, name: &str) -> &'a Value {
    let mut rows = report["promises"].as_array().into_iter().flatten();
    rows.find(|row| row["name"] == name).expect("every promise has a row")
}

#[test]
fn a_campaign_checks_the_promises_with_the_settings_of_a_file_and_ends_with_their_table() {
    let drills = drills("promises-file", SETTINGS);
    let campaign = "fuzz @drill.toml --profile promises --verbose --engine event --wire fast --seeds 5..10";

    // Seed 7 kills a member of a small cluster. Its deadline is the file's S + L, and a millisecond for the harness.
    let report = drills.json(campaign, 0, "promises");
    let slowest = &row(&report, "dead_member_leaves")["slowest"];
    assert_eq!(slowest["deadline_us"].as_u64().unwrap() / 1_000, 1_705);
    assert!((1_300_000..1_705_000).contains(&slowest["took_us"].as_u64().unwrap()), "{slowest}");

    let text = drills.says(&format!("{campaign} --report @page.html"), 0, "dead_issuer_replaced not tried");
    assert!(text.contains("dead_member_leaves  ") && text.contains("kept in"), "{text}");
    let page = fs::read_to_string(drills.folder.join("page.html")).unwrap();
    assert!(page.contains("A killed member of a small cluster leaves every view."));
}

#[test]
fn a_promise_that_is_not_tried_says_what_it_needs() {
    let drills = drills("promises-needs", SETTINGS);
    let campaign = "fuzz @drill.toml --profile promises --verbose --engine event --wire fast --seeds 7";

    let report = drills.json(campaign, 0, "promises");
    assert_eq!(row(&report, "dead_issuer_replaced")["needs"], "[config.issuance]");
    assert_eq!(row(&report, "shutdown_settles")["needs"], "turmoil");
    assert_eq!(row(&report, "long_absence_heals")["needs"], Value::Null);

    let partitions = drills.json(&format!("{campaign} --faults partition"), 0, "promises");
    assert_eq!(row(&partitions, "dead_member_leaves")["needs"], "other faults");

    drills.says(campaign, 0, "long_absence_heals not tried: needs more seeds");
    drills.says(&format!("{campaign} --format github"), 0, "kept, 0 broken,");
}

#[test]
fn a_promise_that_cannot_be_judged_with_the_settings_of_the_file_says_so() {
    // Seed 5 is for `dead_member_leaves`.
    let campaign = "fuzz @drill.toml --profile promises --verbose --engine event --wire fast --seeds 5";

    let lossy = drills("promises-lossy", &format!("{SETTINGS}\nnet.loss = '1%'"));
    lossy.says(
        campaign,
        0,
        "dead_member_leaves not judged: its conditions excluded 1 occasion, with loss of frames",
    );
    let report = lossy.json(campaign, 0, "promises");
    let row_of_seed = row(&report, "dead_member_leaves");
    assert_eq!((&row_of_seed["kept"], &row_of_seed["excluded"]), (&0.into(), &1.into()));
    assert_eq!(row_of_seed["excluded_by"], "loss of frames");

    let uneven =
        drills("promises-uneven", &format!("{SETTINGS}\nconfig_for.c.cluster.suspicion_timeout_ms = 9000"));
    uneven.says(campaign, 0, "dead_member_leaves not tried: needs the same settings on all nodes");
}

#[test]
fn a_promise_without_a_check_of_its_own_is_only_exercised() {
    let drills = drills("promises-exercised", "time_limit = '10s'\nnodes.count = 2");
    let campaign =
        "fuzz @drill.toml --profile promises --verbose --faults replay_frames --engine event --seeds 0..3";

    drills.says(campaign, 0, "replay_refused exercised in");
    assert_eq!(row(&drills.json(campaign, 0, "promises"), "replay_refused")["kept"], 0);
}

#[test]
fn a_promise_is_not_kept_if_another_check_fails_in_its_drill() {
    // Seed 5 is for `dead_member_leaves`, whose deadline this sabotage does not affect.
    let drills = drills("promises-failed", SETTINGS);
    let campaign = "fuzz @drill.toml --profile promises --verbose --engine event --wire fast --seeds 5 --sabotage cell_per_boot \
                    --shrink-for 0s --keep @found";

    drills.says(campaign, 1, "dead_member_leaves FAILED in 1: another check failed in its drill");
    drills.says(campaign, 1, "Promises: 0 kept");
}

#[test]
fn a_host_can_list_other_nodes_than_the_rest_but_no_strangers() {
    let drill = |list: &str| {
        format!(
            "time_limit = '3s'\nnodes.count = 2\nconfig.netting = {{}}\nconfig_for.b.netting.nodes = {list}
step = [{{ at = '1s', call = {{ op = 'record', on = 'b', scope = 's4', payer = 'external:bank', returns = 'ok' }} }}]"
        )
    };

    drills("own-list", &drill("['b']")).says("run @drill.toml", 0, "PASS");
    drills("common-list", &drill("['a', 'b']")).says("run @drill.toml", 1, "SESSION.MISROUTED");

    let (code, _, err) = drills("strange-list", &drill("['b', 'x']")).output("run @drill.toml");
    assert!(code == 2 && err.contains("`b` lists `x`, which is no host"), "{err}");
}

#[test]
fn a_promise_is_broken_when_the_one_invariant_that_judges_it_fails() {
    let drill = "time_limit = '10s'\nnodes.count = 2";
    let drills = drills("promises-invariant", drill);
    let campaign =
        "fuzz @drill.toml --profile promises --verbose --faults replay_frames --sabotage replay_check";

    let report = drills.json(
        &format!("{campaign} --engine event --seeds 0..3 --shrink-for 0s --keep @found"),
        1,
        "promises",
    );
    assert!(row(&report, "replay_refused")["broken"].as_u64().unwrap() > 0);
    assert_eq!(row(&report, "forged_frame_refused")["broken"], 0);
}

#[test]
fn a_setting_of_the_daemon_is_refused_with_the_step_that_replaces_it() {
    let drills = drills(
        "promises-option",
        "time_limit = '5s'\nnodes.count = 2\nconfig.netting.takeover_after_ms = 5000",
    );

    let (code, _, err) = drills.output("run @drill.toml");
    assert!(code == 2 && err.contains("`takeover = true`"), "{err}");
}

/// Seed 0 is the first scenario by name, as it is written.

#[tier::ci]
#[test]
fn the_campaign_plays_the_shipped_scenarios() {
    let drills = drills("promises-shipped", "");
    let report = drills.json("fuzz --profile promises --seeds 0", 0, "promises");
    let first =
        fs::read_dir("scenarios/regressions").unwrap().map(|entry| entry.unwrap().path()).min().unwrap();

    let run = drills.json(&format!("run {}", first.display()), 0, "");
    assert_eq!(report["totals"]["events"], run["inputs"]);
}

#[test]
fn the_tables_of_shards_add_up_to_that_of_the_campaign() {
    let drills = drills("promises-shards", SETTINGS);
    let campaign = "fuzz @drill.toml --profile promises --verbose --engine event --wire fast --seeds 0..8";
    let whole = drills.json(campaign, 0, "promises");

    for shard in 1..=2 {
        let report = drills.json(&format!("{campaign} --shard {shard}/2"), 0, "");
        fs::write(drills.folder.join(format!("{shard}.json")), report.to_string()).unwrap();
    }
    assert_eq!(drills.json("merge @1.json @2.json", 0, "")["promises"], whole["promises"]);
    assert!(row(&whole, "views_form")["kept"].as_u64().unwrap() > 2);
}

#[test]
fn only_the_profile_of_promises_takes_a_file_and_plain_fuzz_mentions_it() {
    let drills = drills("promises-flags", SETTINGS);

    let (code, _, err) = drills.output("fuzz @drill.toml --profile netting");
    assert!(code == 2 && err.contains("cannot be used with a file"), "{err}");

    let (_, out, err) = drills.output("fuzz --seeds 0..1");
    assert_eq!(err.matches("--profile promises").count(), 1, "{err}");
    assert!(!out.contains("not tried"), "{out}");
}

/// Nothing but time is wrong here, and the drill ends before any other invariant could notice.
#[test]
fn a_missed_deadline_names_its_promise() {
    let drill = "time_limit = '14s'\nnodes.count = 2\nconfig.netting.sweep.settle_older_than_ms = 120000
step = [{ at = '0s', takeover = true }, { at = '5s', kill = 'a' }]";
    let drills = drills("promises-missed", drill);

    drills.says("run @drill.toml", 0, "PASS");
    let run = drills.json("run @drill.toml --sabotage silent_nodes_removed", 1, "");
    assert_eq!(run["violation"]["fact"], "the promise silent_node_removed is not kept for a");
    let contradiction = run["violation"]["contradiction"].as_str().unwrap();
    assert!(contradiction.contains("the node list has a, b"), "{contradiction}");
    assert_eq!(run["violation"]["source"], "src/core/spec/netting.md, Take-over");
}

#[tier::ci]
#[test]
fn a_finding_names_the_few_calls_that_it_needs_and_explain_shows_those_on_its_key() {
    let drill = "time_limit = '12s'\nnodes.count = 1\nconfig.netting = {}
step = [{ at = '1s', every = '10ms', until = '11s', call = 'any' }]";
    let drills = drills("drawn-calls", drill);

    drills.says("shrink @drill.toml --sabotage content_compared -o @small.toml", 0, "");
    let small = fs::read_to_string(drills.folder.join("small.toml")).unwrap();
    assert!(!small.contains("\"any\""), "{small}");
    assert!((2..=4).contains(&small.matches("[[step]]").count()), "{small}");

    let story = drills.says("explain @small.toml --sabotage content_compared", 1, "");
    assert_eq!(story.matches("receives record(").count(), 2, "{story}");
}

#[test]
fn a_node_may_rejoin_later_if_an_outage_has_left_a_heartbeat_without_an_answer() {
    let text = "time_limit = '46s'\nseed = 7\nnodes.count = 4
config.netting = { epoch_max_age_ms = 1000, sweep.settle_older_than_ms = 2500 }
step = [
  { at = '0s', takeover = true },
  { at = '15228ms', isolate = 'b', for = '15587ms' },
  { at = '30621ms', store = { state = 'full' }, for = '5241ms' },
]";
    let drills = drills("promises-rejoin", text);

    // That is over T + 2 s after the outage.
    drills.says("run @drill.toml --verbose", 0, "43.000 s · b writes version 3 of the node list");
}

#[test]
fn no_credit_is_due_for_rows_that_only_dead_nodes_have() {
    let text = "time_limit = '200s'\nnodes = { names = ['a'], later = ['b'], issued = 60000000 }
config.issuance.issuer = 'a'
config.netting.credit = { account = 'wallet:treasury', currency = 'GLD' }
step = [
  { at = '1ms', link = { from = 'a', to = 'b', latency = '600ms' } },
  { at = '1s', add_node = 'b' },
  { at = '3s', kill = 'a' },
]";
    drills("promises-dead-rows", text).says("run @drill.toml", 0, "PASS");
}

/// In the first drill a peer has no room for the name of a counter. In the second, an issuer whose disk skips its syncs regains its
/// majority, and stops reporting a standstill just before it seals.
#[tier::ci]
#[test]
fn a_node_is_blamed_neither_for_a_full_table_of_counters_nor_for_a_disk_that_takes_writes() {
    let drills = drills("promises-false-alarms", SETTINGS);

    // The first drill has no fault, so it cannot pass on its own.
    drills.says("fuzz --profile promises --seeds 9605124343..9605124345", 0, "");
    drills.says("fuzz --profile promises --seeds 9605074249..9605074250", 0, "");
}
