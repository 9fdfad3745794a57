//! A run names each weaker guarantee that it has used, and still passes.

use serde_json::Value;

use crate::backends::{CLUSTER, Drills};

const ISSUERS: &str = "time_limit = '60s'\nnodes.count = 3
config.issuance = { issuer = 'a', failover = true, silence_z = 12, boot_grace_z = 8, check_z = 2, pull_z = 2 }";
const SPLIT: &str = "step = [{ at = '20s', partition = [['a'], ['b', 'c']], for = '30s' }]";
const OUTAGE: &str = "step = [{ at = '20s', kill = 'a', for = '30s' }]";

const COUNTERS: &str =
    "time_limit = '6s'\nnodes.count = 2\nworkload = [{ increment = 'hits', every = '10ms' }]";
const PAYMENTS: &str = "time_limit = '8s'\nnodes.count = 2\nconfig.netting.epoch_max_age_ms = 30000
workload = [{ transfer = { wallets = 4, scopes = 8 }, every = '50ms' }]";

fn drills(test: &str, text: &str) -> Drills {
    let drills = Drills::new(CLUSTER, test);
    std::fs::write(drills.folder.join("drill.toml"), text).expect("the folder can be written");
    drills
}

fn guarantees(test: &str, text: &str) -> Vec<String> {
    let run = drills(test, text).json("run @drill.toml", 0, "");
    let gave_up = run["basis"]["gave_up"].as_array().cloned().unwrap_or_default();
    gave_up.iter().filter_map(|concession| concession["guarantee"].as_str().map(str::to_owned)).collect()
}

/// Each remedy that is a setting has a row in which it is applied.
#[tier::ci]
#[test]
fn a_guarantee_is_named_exactly_if_the_run_did_without_it() {
    let fenced = ISSUERS.replace(
        " }",
        ", fencing = 'majority', eligible = ['a', 'b', 'c'], fence_z = 6, catchup_max_z = 200 }",
    );
    let catches_up = ISSUERS.replace(" }", ", catchup_max_z = 200 }");
    let swept = format!("{PAYMENTS}\nconfig.netting.sweep.settle_older_than_ms = 60000");
    let kill = "{ at = '3s', kill = 'a' }";
    let unsynced = "{ at = '2s', store = { state = 'unsynced' } }, { at = '4s', crash_store = true }";

    let rows: [(&str, String, &[&str]); 10] = [
        (ISSUERS, String::new(), &[]),
        (ISSUERS, SPLIT.to_owned(), &["one issuer at a time"]),
        (&fenced, SPLIT.to_owned(), &[]),
        (ISSUERS, OUTAGE.to_owned(), &["issuance for every window"]),
        (&catches_up, OUTAGE.to_owned(), &[]),
        (COUNTERS, format!("step = [{{ at = '2s', isolate = 'a' }}, {kill}]"), &["exact counters"]),
        (COUNTERS, "step = [{ at = '3s', stop = 'a' }]".to_owned(), &[]),
        (
            PAYMENTS,
            format!("step = [{kill}]"),
            &["settlement of every session", "payments while a node is away"],
        ),
        (&swept, format!("step = [{{ at = '0s', takeover = true }}, {kill}]"), &[]),
        (PAYMENTS, format!("step = [{unsynced}]"), &["durable payments"]),
    ];
    for (cluster, steps, expected) in rows {
        assert_eq!(guarantees("gave-up", &format!("{cluster}\n{steps}")), expected, "{cluster}\n{steps}");
    }
}

#[tier::ci]
#[test]
fn summary_page_and_campaign_say_that_two_nodes_issued() {
    let drills = drills("two-issuers", &format!("{ISSUERS}\n{SPLIT}"));

    // Both sides seal from the promotion until the heal, and the audit of the nodes supersedes one row for each such window.
    let summary =
        drills.says("run @drill.toml --report @page.html", 0, "one issuer at a time: a, b both issued for ");
    let summary = summary.split_whitespace().collect::<Vec<_>>().join(" ");
    let superseded = summary.split_once(" superseded rows").and_then(|(before, _)| before.rsplit(' ').next());
    assert!(
        summary.contains(&format!("sealed {} windows twice", superseded.expect("rows are superseded"))),
        "{summary}"
    );
    assert!(summary.contains("`fencing = \"majority\"` prevents that"), "{summary}");

    let page = std::fs::read_to_string(drills.folder.join("page.html")).expect("the page is there");
    assert!(page.contains("a, b both issued"));

    let campaign = drills.json("fuzz @drill.toml --faults partition --engine event --seeds 0..12", 0, "");
    let counts = campaign["basis"]["gave_up"].as_object().cloned().unwrap_or_default();
    let overlaps = counts.iter().find(|(text, _)| text.starts_with("one issuer")).map(|(_, drills)| drills);
    assert!(overlaps.and_then(Value::as_u64).is_some_and(|drills| (1..12).contains(&drills)), "{counts:?}");
}
