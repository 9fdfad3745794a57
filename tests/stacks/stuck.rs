//! Campaigns do not wait in full for every stack that is stuck, and still blame none that only recovers slowly.

use serde_json::Value;

use super::causes::{assert_in_order, said};
use super::situations::{cells, cells_where};
use super::{IDLE, Stack, assert_has};

/// An application whose start takes `$pause` seconds, which `delay` sets from the files of its earlier lives.
fn slow_starter(delay: &str) -> Stack {
    // So many system calls make the stack count as expensive.
    let setup = "setup = 'dd if=/dev/zero of=/dev/null bs=1 count=40000'";
    let db = format!("[service.db]\n{IDLE}\ndependency = true\nfaults = []\n{setup}");
    let app =
        "[service.app]\nprogram = 'sh app'\nready = { run = 'test -e /run/up' }\nfaults = ['kill', 'stop']";

    let script = format!(
        "rm -f /run/up; touch starts; {delay}; echo >>starts; sync
         trap 'touch stopped; sync; exit' TERM
         sleep $pause & wait
         touch /run/up; sleep 99999 & wait"
    );
    Stack::new(&format!("{db}\n{app}\n")).with("app", &script).judging_nothing()
}

fn seeds(list: &Value) -> Vec<u64> {
    list.as_array().into_iter().flatten().filter_map(Value::as_u64).collect()
}

#[tier::nightly]
#[test]
fn once_a_stuck_stack_is_familiar_later_drills_are_only_suspected_with_any_number_of_jobs() {
    // It needs a quarter of an hour after a graceful stop, and never comes back after a power loss.
    let delay =
        "if rm stopped 2>/dev/null; then pause=900; elif test -s starts; then pause=99999; else pause=0; fi";
    let fuzz = |jobs: u32| {
        let args = format!("fuzz stack.toml --faults kill,stop --seeds 0..24 --shrink-for 0s --jobs {jobs}");
        slow_starter(delay).json(&args, 3)
    };

    let report = fuzz(1);
    let failed = &report["failures"][0];
    let unconfirmed = seeds(&failed["unconfirmed"]);
    assert!(unconfirmed.len() >= 5, "{failed}");
    assert!(unconfirmed.iter().all(|seed| !seeds(&failed["seeds"]).contains(seed)), "{failed}");

    assert_eq!(cells(&report, "failed"), ["app power loss"]);

    // A situation that has never been stuck is waited for in full, since it may show another bug.
    assert_eq!(
        cells_where(&report, |cell| cell["doubts"].to_string().contains("unconfirmed")),
        ["app power loss"]
    );
    assert_has(&report["basis"], "recovered only after up to 16 minutes");

    assert_eq!(fuzz(2), report);

    // Such seeds are no failures, so each format has to say how to check them.
    let stack = slow_starter(delay).with("report.json", &report.to_string());
    let command = format!("firedrill fuzz stack.toml --faults='kill,stop' --seeds {}", unconfirmed[0]);
    for format in ["text", "github"] {
        let out = said(&stack, &format!("merge report.json --format {format}"), 3);
        assert_in_order(&out, &["seemed stuck", &command]);
    }
}

#[tier::ci]
#[test]
fn shrinking_does_not_turn_a_stuck_stack_into_a_slow_one() {
    // The first restart takes a quarter of an hour, and the second never ends.
    let stack = slow_starter("case $(wc -l <starts) in 0) pause=0;; 1) pause=900;; *) pause=99999;; esac");
    let report = stack.json("fuzz stack.toml --faults kill --seeds 0..6 --fail-fast", 3);

    let found = &report["failures"][0]["found"];
    assert!(
        found["unstable"].is_null() && found["steps"][1].as_u64() < found["steps"][0].as_u64(),
        "{found}"
    );
    assert!(found["scenario"].as_str().unwrap().matches("kill = ").count() >= 2, "{found}");
    assert!(found["at_us"].as_u64() > Some(1_200_000_000), "{found}");
}
