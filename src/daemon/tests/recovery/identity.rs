//! `store.ledger_id`, `store.state_folder`, and the copy of the position in the archive's folder.

use std::fs;

use super::copies::{copy, spend};
use super::defaults::recreate_container;
use super::server::Server;
use super::{Node, balance, block_on, fund, has_fault, says, serves, sql, url_on};
use crate::support::{Backend, Daemon, postgres};

const LOST: &str = "firedrill_store_lost_transactions_total";

fn ledger_id(node: &Daemon) -> String {
    node.get("/health").json()["components"]["store"]["details"]["ledger_id"].as_str().unwrap().to_owned()
}

pub(super) fn with_state(node: Node) -> Node {
    fs::create_dir(node.dir.join("state")).unwrap();
    node.with("STORE__STATE_FOLDER", "state")
}

#[tier::each_store]
#[test]
fn a_pinned_node_neither_creates_nor_serves_another_ledger(backend: Backend) {
    let url = url_on(backend, "identity_pinned");
    let other_url = url_on(backend, "identity_other");
    let node = Node::issuing("identity-pinned", url.as_deref());
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    let id = ledger_id(&daemon);
    daemon.logs(&id);
    drop(daemon);

    let pinned = node.with("STORE__LEDGER_ID", &id);
    let other = Node::netting("identity-other", other_url.as_deref());
    says(&pinned.at(&other.url).refusal(), &["has no ledger", &id]);
    for command in ["--seal", "--repair", "--reset-rows", "--remove-future-rows"] {
        says(&pinned.at(&other.url).run(&[command]).1, &["has no ledger"]);
    }
    assert_eq!(fs::read_dir(&other.dir).unwrap().count(), 0);
    if let Some(url) = other_url {
        assert_eq!(sql(&url, "SELECT relname::TEXT FROM pg_stat_user_tables"), [""; 0]);
    }

    let other_id = ledger_id(&other.start());
    says(&pinned.at(&other.url).refusal(), &[&other_id, &id]);
    says(&pinned.at("sqlite::memory:").refusal(), &["in memory"]);
    assert_eq!(balance(&pinned.start(), "wallet:ann"), 100);
}

#[tier::needs(postgres)]
#[test]
fn a_file_without_its_log_is_refused_until_the_log_is_back_or_the_loss_is_accepted() {
    let node = with_state(Node::netting("identity-log", None));
    let path = |name| node.dir.join(name);
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    daemon.stop();

    assert_eq!(spend(&node.start(), "wallet:bob"), 200);
    fs::copy(path("node.db"), path("old")).unwrap();
    fs::rename(path("node.db-wal"), path("log")).unwrap();
    says(&node.refusal(), &["lacks 1 of the transactions", "--accept-loss"]);
    for command in [&["--repair"][..], &["--seal"], &["--move-from", "node.db"]] {
        says(&node.run(command).1, &["lacks 1 of the transactions"]);
    }

    fs::rename(path("log"), path("node.db-wal")).unwrap();
    let daemon = node.start();
    assert_eq!(balance(&daemon, "wallet:bob"), 100);
    daemon.stop();
    says(&node.run(&["--accept-loss"]).1, &["no loss to accept"]);

    // Each loss has to be accepted anew.
    for _ in 0..2 {
        fs::copy(path("old"), path("node.db")).unwrap();
        says(&node.refusal(), &["--accept-loss"]);
        assert_eq!(node.run(&["--accept-loss"]).0, 0);

        let daemon = node.start();
        assert_eq!(spend(&daemon, "wallet:cy"), 200);
        assert_eq!(daemon.metric(LOST), 1);
        daemon.stop();
    }
}

#[test]
fn a_state_folder_that_cannot_protect_the_ledger_is_reported() {
    let node = Node::netting("identity-folder", None).with("STORE__STATE_FOLDER", "state");
    says(&node.refusal(), &["store.state_folder", "mount or create"]);
    assert_eq!(node.run(&["--check"]).0, 2);

    // A ledger that never held money does not bind the node.
    let node = with_state(node);
    assert_eq!(spend(&node.at("sqlite:typo.db").start(), "wallet:bob"), 402);
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);

    fs::rename(node.dir.join("state"), node.dir.join("away")).unwrap();
    daemon.logs("position_unwritable");
    fs::rename(node.dir.join("away"), node.dir.join("state")).unwrap();
    drop(daemon);
    says(&node.at("sqlite:typo.db").refusal(), &["a.position says that this node used"]);

    fs::write(node.dir.join("state/a.position"), "").unwrap();
    says(&node.refusal(), &["a.position", "damaged"]);
}

#[tier::needs(postgres)]
#[test]
fn a_lone_node_with_a_state_folder_refuses_a_dump_until_that_loss_is_accepted() {
    let url = block_on(postgres("identity_dump"));
    let node = with_state(Node::netting("identity-dump", Some(&url)));
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    let older = node.at(&copy(&node, "identity_dump_older"));
    fund(&daemon, "wallet:dan", 1);
    let restored = node.at(&copy(&node, "identity_dump_restored"));
    assert_eq!(spend(&daemon, "wallet:bob"), 200);
    drop(daemon);

    for refused in [&restored, &older] {
        let daemon = refused.start();
        assert_eq!(spend(&daemon, "wallet:cy"), 503);
        has_fault(&daemon, "loss_not_accepted");
        assert_eq!(daemon.get("/health/ready").status, 503);
        drop(daemon);
        says(&restored.run(&["--accept-loss"]).1, &["lacks 1 of"]);
    }

    let daemon = restored.start();
    assert_eq!(spend(&daemon, "wallet:cy"), 200);
    assert_eq!(daemon.metric(LOST), 1);
}

#[tier::ci]
#[test]
fn nodes_with_state_folders_leave_a_lossy_standby_untouched_until_the_loss_is_accepted() {
    let server = Server::start("identity_standby");
    let nodes = Node::pair("identity-standby", &server.url()).map(with_state);
    let daemons = nodes.each_ref().map(Node::start);
    fund(&daemons[0], "wallet:ann", 100);

    server.crash_and_recover();
    daemons.iter().for_each(serves);
    server.make_standby();
    fund(&daemons[0], "wallet:dan", 1);
    assert_eq!(spend(&daemons[1], "wallet:bob"), 200);

    server.fail_over();
    daemons.iter().for_each(|daemon| has_fault(daemon, "loss_not_accepted"));
    let clock_version = || sql(&server.url(), "SELECT xmin::TEXT FROM ledger_clock");
    let before = clock_version();
    std::thread::sleep(std::time::Duration::from_secs(3));
    assert_eq!(clock_version(), before, "no heartbeat reaches a refused store");

    for node in &nodes {
        assert_eq!(node.run(&["--accept-loss"]).0, 0);
    }
    daemons.iter().for_each(serves);
    assert_eq!([spend(&daemons[0], "wallet:cy"), spend(&daemons[1], "wallet:bob")], [200, 402]);
    assert!(daemons.iter().all(|daemon| daemon.metric(LOST) > 0));
}

#[tier::needs(postgres)]
#[test]
fn the_archive_folder_keeps_the_position_for_a_recreated_container() {
    let url = block_on(postgres("identity_archive"));
    let node = Node::netting("identity-archive", Some(&url))
        .with("NETTING__ARCHIVE__AFTER_DAYS", "1")
        .with("NETTING__ARCHIVE__FOLDER", ".");
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    let restored = node.at(&copy(&node, "identity_archive_restored"));
    assert_eq!(spend(&daemon, "wallet:bob"), 200);
    daemon.stop();

    recreate_container(&node);
    has_fault(&restored.start(), "loss_not_accepted");
    says(&restored.run(&["--accept-loss"]).1, &["lacks 1 of"]);

    for lost in [1, 0] {
        let daemon = restored.start();
        assert_eq!(balance(&daemon, "wallet:ann"), 100);
        assert_eq!(daemon.metric(LOST), lost);
        daemon.stop();
    }
}

#[tier::ci]
#[test]
fn a_node_that_has_served_an_empty_database_gives_way_to_a_funded_peer() {
    let url = block_on(postgres("identity_funded"));
    let empty = block_on(postgres("identity_stray"));
    let [node_a, node_b] = Node::pair("identity-stray", &url);
    let a = node_a.start();
    fund(&a, "wallet:ann", 100);

    a.signal("STOP");
    let b = node_b.at(&empty).start();
    assert_eq!(spend(&b, "wallet:bob"), 402);
    a.signal("CONT");

    has_fault(&b, "ledger_behind");
    assert_eq!(b.get("/health/ready").status, 503);
    assert_eq!(spend(&a, "wallet:bob"), 200);
    assert!(!a.log().contains("peers_differ"));
}

#[tier::each_store]
#[test]
fn new_payments_do_not_hide_that_the_tables_went_backwards_under_a_running_node(backend: Backend) {
    let url = url_on(backend, "identity_hidden");
    let node = with_state(Node::netting("identity-hidden", url.as_deref()));
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    fund(&daemon, "wallet:dan", 1);

    // As `.restore` in sqlite3 does, this changes the file through an ordinary transaction.
    sql(&node.url, "UPDATE ledger_writes SET writes = 1");
    assert_eq!(spend(&daemon, "wallet:bob"), 503);
    has_fault(&daemon, "loss_not_accepted");
}

#[tier::ci]
#[test]
fn a_node_with_a_state_folder_refuses_a_loss_that_only_its_peer_has_seen() {
    let url = block_on(postgres("identity_peer"));
    let [node_a, node_b] = Node::pair("identity-peer", &url).map(with_state);
    let a = node_a.start();
    fund(&a, "wallet:ann", 100);
    let restored = copy(&node_a, "identity_peer_restored");
    assert_eq!(spend(&a, "wallet:bob"), 200);
    drop(a);

    let a = node_a.at(&restored).start();
    let b = node_b.at(&restored).start();
    assert_eq!(spend(&b, "wallet:cy"), 503);
    has_fault(&b, "loss_not_accepted");
    b.stop();
    a.stop();

    // It remembers the report, which does not count against the original.
    has_fault(&node_b.at(&restored).start(), "loss_not_accepted");
    assert_eq!(balance(&node_b.start(), "wallet:bob"), 100);
    says(&node_b.at(&restored).run(&["--accept-loss"]).1, &["lacks 1 of"]);
    assert_eq!(spend(&node_b.at(&restored).start(), "wallet:cy"), 200);
}
