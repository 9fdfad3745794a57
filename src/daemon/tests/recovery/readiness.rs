//! `/health/netting` while the database is away, accounts are frozen, or the ledger is not the one that had the money.

use std::fs;

use serde_json::Value;

use super::{Node, block_on, exits, fund, says, sql, url_on};
use crate::support::{Backend, Daemon, eventually, postgres};

fn health(node: &Daemon) -> Value {
    node.get("/health").json()["components"]["netting"]["details"].clone()
}

fn becomes_ready(node: &Daemon) {
    eventually("netting is ready", || (node.get("/health/netting").status == 200).then_some(()));
    assert_eq!(health(node)["unable"], Value::Null);
}

/// Waits until netting alone is out of service, for this reason.
fn becomes_unready(node: &Daemon, reason: &str) {
    eventually(reason, || {
        let answer = node.get("/health/netting");
        (answer.status == 503 && answer.body.contains(reason)).then_some(())
    });
    says(health(node)["unable"].as_str().unwrap(), &[reason]);
    eventually("the rest is ready", || (node.get("/health/ready").status == 200).then_some(()));
    assert_eq!(node.get("/health").json()["status"], "UP");
}

#[test]
fn a_node_without_netting_is_not_ready_for_it_and_tells_its_version() {
    let node = Daemon::start("readiness-bare", "a", &[]);
    assert_eq!(node.get("/health/netting").status, 503);
    assert_eq!(health(&node), Value::Null);
    assert_eq!(node.metric(concat!("firedrill_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\"}")), 1);
}

#[tier::each_store]
#[test]
fn a_frozen_account_is_found_without_any_caller_and_thaws_with_a_reconcile(backend: Backend) {
    let url = url_on(backend, "readiness_frozen");
    let node = Node::netting("readiness-frozen", url.as_deref());
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    becomes_ready(&daemon);
    sql(&node.url, "UPDATE accounts SET minor = 999 WHERE account = 'wallet:ann'");
    becomes_unready(&daemon, "frozen");
    assert_eq!(daemon.metric("firedrill_netting_frozen_accounts"), 1);
    assert_eq!(daemon.get("/health/commit").status, 200, "the load balancer keeps the node");
    assert!(!daemon.get("/health").body.contains("wallet:ann"), "health needs no token");
    assert_eq!(daemon.post("/netting/reconcile").status, 200);
    becomes_ready(&daemon);
}

#[tier::needs(postgres)]
#[test]
fn a_database_that_is_away_takes_only_netting_out_of_service() {
    let url = block_on(postgres("readiness_away"));
    let server = std::env::var("FIREDRILL_TEST_POSTGRES").unwrap();
    let daemon = Node::issuing("readiness-away", Some(&url)).start();
    becomes_ready(&daemon);
    assert_eq!(daemon.metric("firedrill_netting_store_up"), 1);
    sql(&server, "ALTER DATABASE readiness_away ALLOW_CONNECTIONS false");
    sql(
        &server,
        "SELECT pg_terminate_backend(pid)::TEXT FROM pg_stat_activity WHERE datname = 'readiness_away'",
    );
    becomes_unready(&daemon, "the database does not answer");
    assert_eq!(daemon.metric("firedrill_netting_store_up"), 0);
    sql(&server, "ALTER DATABASE readiness_away ALLOW_CONNECTIONS true");
    becomes_ready(&daemon);
}

#[tier::each_store]
#[test]
fn a_ledger_that_is_emptied_under_a_running_node_is_reported(backend: Backend) {
    let url = url_on(backend, "readiness_emptied");
    let node = Node::netting("readiness-emptied", url.as_deref());
    fund(&node.start(), "wallet:ann", 100);
    let daemon = node.start();
    becomes_ready(&daemon);
    sql(&node.url, "DELETE FROM accounts");
    becomes_unready(&daemon, "not the ledger that had the money");
}

#[tier::each_store]
#[test]
fn archive_files_of_this_node_show_that_an_empty_ledger_is_the_wrong_one(backend: Backend) {
    let url = url_on(backend, "readiness_files");
    let node = Node::netting("readiness-files", url.as_deref())
        .with("NETTING__ARCHIVE__AFTER_DAYS", "1")
        .with("NETTING__ARCHIVE__FOLDER", ".");
    for name in ["ledger-a-17.jsonl.gz", "ledger-a-1-17.jsonl"] {
        fs::write(node.dir.join(name), "").unwrap();
    }
    says(&node.refusal(), &["has no ledger", "netting.archive.folder has files of this node"]);

    node.clone().with("NETTING__ARCHIVE__FOLDER", "elsewhere").start().stop();
    says(&node.refusal(), &["has the empty ledger", "netting.archive.folder has files of this node"]);

    // The other file is that of node a-1.
    fs::rename(node.dir.join("ledger-a-17.jsonl.gz"), node.dir.join("away")).unwrap();
    node.start().stop();

    fs::rename(node.dir.join("away"), node.dir.join("ledger-a-17.jsonl.gz")).unwrap();
    exits(node.run(&["--accept-loss"]), 0, &["is given up"]);
    becomes_ready(&node.start());
}
