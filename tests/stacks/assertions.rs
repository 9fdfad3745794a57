//! Assertions as lines of JSON. `tests/live/sdks.py` has the real SDKs.

use serde_json::json;

use super::{IDLE, Stack, assert_has, lines};

/// `say TYPE MESSAGE CONDITION [MORE]`
const SAY: &str = r#"say() {
  echo "{\"antithesis_assert\":{\"assert_type\":\"$1\",\"message\":\"$2\",\"condition\":$3$4}}" >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl
}"#;

fn asserting(text: &str, script: &str) -> Stack {
    Stack::new(text).with("app.sh", &format!("{SAY}\n{script}"))
}

#[test]
fn a_failed_assertion_has_its_name_place_and_details_whatever_becomes_of_the_disk() {
    let script = r#"sleep 3; echo now; say always "no overdraft" false ',"details":{"account":7},"location":{"file":"bank.js","begin_line":12}'
exec sleep 1000"#;
    let steps = "step = [{ at = '0s', disk = { target = 'a', state = 'full' } }, { when.log = 'now', restart = 'a' }]";
    for hosts in ["service.a.program = 'sh app.sh'", "nodes.count = 1\nconfig.program = 'sh app.sh'"] {
        let broken = &asserting(&format!("{hosts}\n{steps}"), script).run(1)["violation"];
        assert_eq!(broken["invariant"], "no overdraft");
        assert_eq!(broken["fact"], r#"a fails this assertion at bank.js:12, with {"account":7}"#);
        asserting(&format!("{hosts}\nfails = 'assertion: no overdraft'"), script).run(0);
    }
}

#[test]
fn a_step_waits_for_an_assertion_and_a_garbled_one_is_no_pass() {
    let parts = format!("service.db = {{ {IDLE} }}\nclient.app.program = 'sh app.sh'");
    let waits = format!("{parts}\nstep = [{{ when.asserts = 'retries', restart = 'db' }}]");
    let run = asserting(&waits, "say sometimes retries false; sleep 2; say sometimes retries true").run(0);
    assert_eq!(lines(&run, "restart"), ["2 - restart db"]);
    assert_has(&asserting(&parts, "say always sums False").run(4)["basis"]["skipped"], "no assertion");
}

#[test]
fn shards_add_up_what_held_and_a_campaign_demands_what_none_reached() {
    let script = r#"say always sums true; say sometimes retries false; say reachability panics false ',"hit":false,"must_hit":false'"#;
    let mut stack =
        asserting(&format!("service.db = {{ {IDLE} }}\nclient.app.program = 'sh app.sh'"), script);
    for shard in ["1", "2"] {
        let report = stack.json(&format!("fuzz stack.toml --seeds 0..6 --shard {shard}/2"), 0);
        stack = stack.with(&format!("{shard}.json"), &report.to_string());
    }
    let merged = stack.json("merge 1.json 2.json", 4);
    assert_eq!(merged["missed"], json!(["retries"]));
    let held = ["sums", "retries", "panics"].map(|name| merged["basis"]["properties"][name]["held"].as_u64());
    assert_eq!(held, [6, 0, 0].map(Some));
}
