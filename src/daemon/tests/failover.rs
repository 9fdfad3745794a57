//! Three real nodes on real sockets and SQLite files: the issuer is killed, followed, and returns as a replica. Or it is deployed, and
//! hands over.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::support::{self, Daemon, cluster_env, eventually, firedrilld, scratch};

/// Silence 9 Z (7 s), pull and check 2 Z, grace 3 Z.
pub(crate) fn start(node: &str, dir: &Path, seeds: &[SocketAddr]) -> Daemon {
    Daemon::spawn(node_command("failover", node, dir, seeds))
}

pub(crate) fn node_command(test: &str, node: &str, dir: &Path, seeds: &[SocketAddr]) -> Command {
    let mut command = firedrilld(&format!("{test}-{node}"));
    command
        .envs(cluster_env(node, seeds))
        .env("FIREDRILL_STORE__URL", format!("sqlite:{}", dir.join(format!("{node}.db")).display()));
    for (key, value) in [
        ("ENABLED", "true"),
        ("ISSUER", "drill-a"),
        ("FAILOVER", "true"),
        ("SILENCE_Z", "9"),
        ("PULL_Z", "2"),
        ("CHECK_Z", "2"),
        ("BOOT_GRACE_Z", "3"),
        ("PROBE_TIMEOUT_MS", "500"),
    ] {
        command.env(format!("FIREDRILL_ISSUANCE__{key}"), value);
    }
    command
}

fn role(node: &Daemon) -> String {
    node.get("/lease").json()["role"].as_str().unwrap().to_owned()
}

fn tip(node: &Daemon) -> u64 {
    node.get("/lease").json()["tip"].as_u64().unwrap_or(0)
}

fn holder(node: &Daemon) -> (Value, Value) {
    let lease = node.get("/lease").json()["lease"].clone();
    (lease["holder"].clone(), lease["epoch"].clone())
}

/// Waits in steps, each with the patience of one: a failover takes longer than that.
pub(crate) fn patiently<T>(what: &str, mut found: impl FnMut() -> Option<T>) -> T {
    for _ in 0..3 {
        let begin = support::now();
        while begin.elapsed() < support::PATIENCE {
            if let Some(found) = found() {
                return found;
            }
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
    }
    panic!("waited in vain: {what}");
}

#[test]
fn kill_9_of_the_issuer_is_followed_by_a_takeover_and_its_return_as_a_replica() {
    let dir = scratch("failover-rows");
    let a = start("drill-a", &dir, &[]);
    let b = start("drill-b", &dir, &[a.cluster]);
    let c = start("drill-c", &dir, &[a.cluster, b.cluster]);
    patiently("a issues and the others have its rows", || (tip(&b) > 0 && tip(&c) > 0).then_some(()));
    assert_eq!((role(&a).as_str(), role(&b).as_str(), role(&c).as_str()), ("issuer", "replica", "replica"));

    a.signal("KILL");
    let shared = tip(&b);
    patiently("b follows", || {
        (role(&b) == "issuer" && holder(&b) == ("drill-b".into(), 1.into())).then_some(())
    });
    patiently("c sees it", || (holder(&c) == ("drill-b".into(), 1.into())).then_some(()));
    assert_eq!(role(&c), "replica");
    patiently("b seals", || (tip(&b) > shared + 9).then_some(()));

    drop(a);
    let a = start("drill-a", &dir, &[b.cluster, c.cluster]);
    let found = eventually("it tells what its store held", || {
        a.log().lines().find(|line| line.contains("issuance: rows found in the store")).map(str::to_owned)
    });
    for part in ["drill-a.db", "\"rows\":", "\"epoch\":0", "\"holder\":\"drill-a\"", "\"tip\":"] {
        assert!(found.contains(part), "{part} is not in {found}");
    }
    patiently("a has caught up", || (holder(&a) == ("drill-b".into(), 1.into())).then_some(()));
    let returned = tip(&a);
    patiently("rows go on", || (tip(&a) > returned + 3).then_some(()));
    assert_eq!(role(&a), "replica");
    assert_eq!(
        a.get("/metrics").body.lines().find(|line| line.starts_with("firedrill_issuance_seals_total ")),
        Some("firedrill_issuance_seals_total 0")
    );

    let to = [&a, &b, &c].map(tip).into_iter().min().unwrap() - 6;
    let audits = [&a, &b, &c].map(|node| node.get(&format!("/audit?window={to}")).json());
    let digests = audits.each_ref().map(|audit| audit["prefix_digest"].clone());
    assert_eq!((&digests[0], &digests[1]), (&digests[1], &digests[2]), "one spine everywhere, up to {to}");
    assert_eq!((&audits[0], &audits[1]), (&audits[1], &audits[2]), "and the same figures");
    for audit in &audits {
        assert_eq!((&audit["duplicates"], &audit["rows_below_tip"]), (&0.into(), &0.into()), "{audit}");
        let number = |key: &str| audit[key].as_u64().unwrap();
        if number("overlap") == 0 {
            assert_eq!(number("elapsed_sum") + number("under_issued"), number("span"), "{audit}");
        }
        assert!(number("elapsed_sum") <= number("span") + number("overlap"), "{audit}");
    }
    let z = a.get("/replication").json();
    assert!(z["zeqond"].as_u64() > Some(2_000_000_000), "{z}");
    assert!(z["origins"].as_array().unwrap().len() >= 2, "{z}");
    let at = |z: u64| b.get(&format!("/issuance/at?z={z}")).json();
    let tick = at(shared);
    assert_eq!((&tick["state"], &tick["row"]["key"]), (&"issued".into(), &tick["key"]), "{tick}");
    for field in
        ["from_window", "elapsed", "rate", "phase", "genesis_pegged", "epoch", "issuer", "origin", "seq"]
    {
        assert!(!tick[field].is_null() && tick[field] == tick["row"][field], "{field}: {tick}");
    }
    // Every tick has its key and its amount, whatever the rows say: this is the protocol's own example.
    let example = at(2_301_711_961);
    assert_eq!(example["key"], "zeq-issuance-v1:w2301711961");
    assert_eq!(
        (&example["amount"], &example["state"]),
        (&"0.999999999999".into(), &"before_first_row".into())
    );
    assert_eq!(at(shared + 1_000_000)["state"], "pending");
    // Nobody sealed while the lease changed hands.
    let first = (shared..).map(at).find(|tick| tick["row"]["window"] != tick["window"]).unwrap();
    assert!(["issued", "forfeited"].contains(&first["state"].as_str().unwrap()), "{first}");
    assert!(first["row"]["window"].as_u64() > first["window"].as_u64(), "{first}");
}

#[tier::nightly]
#[test]
fn an_operator_moves_the_lease_by_stopping_the_issuer() {
    let dir = scratch("failover-operator");
    let a = start("drill-a", &dir, &[]);
    let b = start("drill-b", &dir, &[a.cluster]);
    patiently("a issues", || (tip(&b) > 0).then_some(()));
    let refused = a.post("/issuance/pause?node=drill-b");
    assert_eq!(refused.status, 400, "{refused:?}");
    assert!(refused.body.contains("the node that receives the call"), "{}", refused.body);
    assert_eq!(a.get("/lease").json()["paused"], false);

    assert_eq!(a.post("/issuance/pause").json()["paused"], true);
    let details = a.get("/health").json()["components"]["cluster:issuance"]["details"].clone();
    assert_eq!(
        (&details["unable"], &details["lease"]["epoch"]),
        (&"it is paused".into(), &0.into()),
        "{details}"
    );
    patiently("b follows", || (role(&b) == "issuer").then_some(()));
    patiently("a stands down", || (role(&a) == "replica").then_some(()));
    assert_eq!(a.post("/issuance/resume").json()["paused"], false);
    let decision =
        eventually("a decides", || a.get("/election").json()["decision"].as_str().map(str::to_owned));
    assert!(["tip_advancing", "is_holder"].contains(&decision.as_str()), "{decision}");
}

#[test]
fn a_node_without_issuance_says_what_to_set() {
    let node = Daemon::start("no-issuance", "node-a", &[]);
    for path in ["/lease", "/audit", "/election", "/replication", "/issuance/at?z=1"] {
        let answer = node.get(path);
        assert_eq!(answer.status, 404, "{path}");
        assert!(answer.body.contains("[issuance]"), "{path}: {}", answer.body);
    }
    assert_eq!(node.post("/issuance/pause").status, 404);
}

/// Every window that passes without an issuer is lost here, since no row covers more than one.
#[tier::nightly]
#[test]
fn a_rolling_deploy_loses_at_most_one_window_for_each_stop() {
    let dir = scratch("deploy-rows");
    let start = |node: &str, seeds: &[SocketAddr]| {
        let mut command = node_command("deploy", node, &dir, seeds);
        command.env("FIREDRILL_ISSUANCE__MAX_ELAPSED_PER_SEAL", "1");
        Daemon::spawn(command)
    };
    let a = start("drill-a", &[]);
    let b = start("drill-b", &[a.cluster]);
    let c = start("drill-c", &[a.cluster, b.cluster]);
    let mut nodes = [a, b, c];
    for (place, name) in ["drill-a", "drill-b", "drill-c"].into_iter().enumerate() {
        // Whoever started last is past its grace, and has seen the others.
        let since = tip(&nodes[place]);
        patiently("everybody has new rows", || {
            nodes.iter().all(|node| node.ids().len() == 3 && tip(node) > since + 5).then_some(())
        });
        nodes[place].signal("TERM");
        assert!(nodes[place].wait().success());
        let others = || nodes.iter().enumerate().filter(|(other, _)| *other != place).map(|(_, node)| node);
        let last = others().map(tip).max().unwrap();
        // Whoever is back at once keeps the lease.
        patiently("the others go on without it", || others().any(|node| tip(node) > last + 2).then_some(()));
        let seeds: Vec<SocketAddr> = others().map(|node| node.cluster).collect();
        nodes[place] = start(name, &seeds);
    }
    let lost = patiently("everybody is back", || {
        let audits = nodes.iter().map(|node| node.get("/audit").json());
        let lost: Vec<Option<u64>> = audits.map(|audit| audit["under_issued"].as_u64()).collect();
        nodes.iter().all(|node| node.ids().len() == 3 && tip(node) > 0).then_some(lost)
    });
    assert!(lost.iter().all(|lost| lost.is_some_and(|lost| lost <= 3)), "{lost:?}");
}

/// From their first restart on, silence, grace and promises last an hour: whoever waits for one of them stops this test.
#[tier::nightly]
#[test]
fn with_fencing_a_deploy_that_waits_for_readiness_waits_for_nothing_else() {
    let dir = scratch("deploy-fenced");
    let names = ["drill-a", "drill-b", "drill-c"];
    let start = |node: &str, seeds: &[SocketAddr], times: &[(&str, &str)]| {
        let mut command = node_command("fenced", node, &dir, seeds);
        let fenced = [("FENCING", "majority"), ("ELIGIBLE", "drill-a,drill-b,drill-c")];
        for (key, value) in fenced.iter().chain(times) {
            command.env(format!("FIREDRILL_ISSUANCE__{key}"), value);
        }
        Daemon::spawn(command)
    };
    let short = [("FENCE_Z", "4")];
    let long = [("FENCE_Z", "4800"), ("SILENCE_Z", "6000"), ("BOOT_GRACE_Z", "4800"), ("PULL_Z", "20")];
    let a = start(names[0], &[], &short);
    let b = start(names[1], &[a.cluster], &short);
    let c = start(names[2], &[a.cluster, b.cluster], &short);
    let mut nodes = [a, b, c];
    patiently("everybody has rows", || nodes.iter().all(|node| tip(node) > 0).then_some(()));
    for place in [2, 1, 0, 2, 1, 0] {
        nodes[place].signal("TERM");
        assert!(nodes[place].wait().success());
        let others = || nodes.iter().enumerate().filter(|(other, _)| *other != place).map(|(_, node)| node);
        let last = others().map(tip).max().unwrap();
        patiently("the others go on without it", || others().any(|node| tip(node) > last + 1).then_some(()));
        let seeds: Vec<SocketAddr> = others().map(|node| node.cluster).collect();
        nodes[place] = start(names[place], &seeds, &long);
        patiently("it is ready", || (nodes[place].get("/health/ready").status == 200).then_some(()));
        assert_eq!(nodes[place].metric("firedrill_issuance_seals_total"), 0, "no seal after return");
    }
}

#[tier::nightly]
#[test]
fn health_a_metric_and_the_log_say_why_issuance_stands_still_and_what_to_do() {
    let node = start("drill-a", &scratch("standstill"), &[]);
    let standstill =
        || node.get("/health").json()["components"]["cluster:issuance"]["details"]["standstill"].clone();
    assert_eq!((standstill(), node.metric("firedrill_issuance_standstill")), (Value::Null, 0));
    assert_eq!(node.post("/issuance/pause").status, 200);
    let told = patiently("it stands still", || Some(standstill()).filter(|told| !told.is_null()));
    assert_eq!(told["reason"], "this node cannot seal: it is paused");
    assert_eq!(told["remedy"], "POST /issuance/resume here");
    assert_eq!(node.metric("firedrill_issuance_standstill"), 1);
    node.logs("issuance stands still");
    node.logs("POST /issuance/resume here");
    assert_eq!(node.post("/issuance/resume").status, 200);
    eventually("the remedy helps", || standstill().is_null().then_some(()));
}
