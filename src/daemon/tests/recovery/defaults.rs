//! A node that has only the required keys never lets money be spent twice, whatever happens to its store.

use std::fs;
use std::path::Path;

use super::copies::{copy, spend};
use super::server::Server;
use super::{Node, balance, block_on, deposit, exits, fund, has_fault, says, serves, sql, url_on};
use crate::failover::patiently;
use crate::support::{Backend, Daemon, STATE_HOME, postgres, scratch};

/// The default state folder is part of a container's own file system.
pub(super) fn recreate_container(node: &Node) {
    fs::remove_dir_all(node.dir.join(STATE_HOME)).unwrap();
}

/// Gives Ann 100, and stops the node, so that an SQLite file is complete without its log.
fn fund_and_stop(node: &Node) {
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    daemon.stop();
}

fn copy_file(from: &Path, to: &Path) {
    fs::copy(from, to).unwrap();
}

#[test]
fn a_lost_log_is_refused_also_in_a_recreated_container() {
    for is_recreated in [false, true] {
        let node = Node::netting("defaults-log", None);
        fund_and_stop(&node);
        assert_eq!(spend(&node.start(), "wallet:bob"), 200);

        for log in ["node.db-wal", "node.db-shm"] {
            fs::remove_file(node.dir.join(log)).unwrap();
        }
        if is_recreated {
            recreate_container(&node);
        }
        says(&node.refusal(), &["lacks 1 of the transactions", "--accept-loss"]);

        exits(node.run(&["--accept-loss"]), 0, &["lacks 1 of"]);
        assert_eq!(spend(&node.start(), "wallet:cy"), 200);
    }
}

#[test]
fn a_volume_that_is_restored_as_a_whole_is_refused() {
    let node = Node::netting("defaults-volume", None);
    let files = ["node.db", "node.db.position"].map(|name| node.dir.join(name));
    fund_and_stop(&node);
    let snapshot = files.each_ref().map(|file| fs::read(file).unwrap());

    // The second time, the snapshot is also older than an acceptance.
    for payee in ["wallet:bob", "wallet:cy"] {
        let daemon = node.start();
        assert_eq!(spend(&daemon, payee), 200);
        daemon.stop();

        files.iter().zip(&snapshot).for_each(|(file, bytes)| fs::write(file, bytes).unwrap());
        says(&node.refusal(), &["lacks 1 of the transactions", STATE_HOME]);
        exits(node.run(&["--accept-loss"]), 0, &["lacks 1 of"]);
    }
}

#[tier::each_store]
#[test]
fn the_url_of_an_old_copy_is_refused_from_the_file_and_from_the_environment(backend: Backend) {
    for is_in_file in [true, false] {
        let url = url_on(backend, "defaults_copy");
        let node = Node {
            is_url_in_file: is_in_file,
            ..Node::netting(&format!("defaults-copy-{}", url.is_some()), url.as_deref())
        };
        fund_and_stop(&node);

        let old = if backend == Backend::Postgres {
            node.at(&copy(&node, "defaults_copy_dump"))
        } else {
            copy_file(&node.dir.join("node.db"), &node.dir.join("backup.db"));
            node.at("sqlite:backup.db")
        };
        assert_eq!(spend(&node.start(), "wallet:bob"), 200);

        if backend == Backend::Postgres {
            let daemon = old.start();
            assert_eq!(spend(&daemon, "wallet:cy"), 503);
            has_fault(&daemon, "loss_not_accepted");
        } else {
            says(&old.refusal(), &["lacks 1 of the transactions"]);
        }
        assert_eq!(spend(&node.start(), "wallet:cy"), 402, "the original is still served");

        // Once the copy is accepted, the original is the outdated one.
        exits(old.run(&["--accept-loss"]), 0, &["of the recorded transactions"]);
        assert_eq!(spend(&old.start(), "wallet:cy"), 200);
        let refuses = |daemon: Daemon| spend(&daemon, "wallet:dan") == 503;
        assert!(Daemon::try_spawn(node.command()).map_or(true, refuses));
    }
}

#[tier::needs(postgres)]
#[test]
fn a_lone_node_without_any_record_does_not_activate_a_dump() {
    let node = Node::netting("defaults-lone", Some(&block_on(postgres("defaults_lone"))));
    fund_and_stop(&node);
    let dump = node.at(&copy(&node, "defaults_lone_dump"));

    recreate_container(&node);
    let daemon = dump.start();
    has_fault(&daemon, "not_activated");
    assert_eq!(spend(&daemon, "wallet:cy"), 503);
}

#[tier::each_store]
#[test]
fn a_missing_ledger_is_refused_until_it_is_given_up(backend: Backend) {
    let url = url_on(backend, "defaults_missing");
    let node = Node {
        is_url_in_file: true,
        ..Node::netting(&format!("defaults-missing-{}", url.is_some()), url.as_deref())
    };
    fund_and_stop(&node);

    let empty =
        node.at(&url_on(backend, "defaults_missing_empty").unwrap_or_else(|| "sqlite:typo.db".to_owned()));
    says(&empty.refusal(), &["has no ledger", "says that this node used the ledger", "--accept-loss"]);
    assert_eq!(balance(&node.start(), "wallet:ann"), 100);

    exits(empty.run(&["--accept-loss"]), 0, &["is given up with all its money"]);
    assert_eq!(spend(&empty.start(), "wallet:bob"), 402);
    says(&node.refusal(), &["says that this node used the ledger"]);
}

#[test]
fn the_marker_of_an_earlier_release_is_evidence_until_its_ledger_is_given_up() {
    let node = Node::netting("defaults-marker", None);
    let marker = node.dir.join("node.db.had-money");
    fund_and_stop(&node);
    assert!(!marker.exists());

    // As release 0.1.3 leaves a file, whose id is not the one in the marker.
    let id = sql(&node.url, "SELECT CAST(id AS TEXT) FROM sealed").remove(0);
    let as_released = |id: &str| {
        recreate_container(&node);
        let _absent = fs::remove_file(node.dir.join("node.db.position"));
        fs::write(
            &marker,
            format!("The ledger in the SQLite file of this name has had money.\nIts id: {id}.\n"),
        )
        .unwrap();
    };
    as_released("7");
    says(&node.refusal(), &["node.db.had-money says"]);

    as_released(&id);
    node.start().stop();

    as_released(&id);
    fs::remove_file(node.dir.join("node.db")).unwrap();
    says(&node.refusal(), &["has no ledger", "node.db.had-money says"]);
    exits(node.run(&["--accept-loss"]), 0, &["is given up"]);
    assert!(!marker.exists());
    assert_eq!(spend(&node.start(), "wallet:bob"), 402);
}

#[tier::each_store]
#[test]
fn clusters_with_the_same_names_and_directory_share_no_state(backend: Backend) {
    let first = Node::netting(&format!("defaults-apart-{}", backend == Backend::Postgres), None);
    let urls = ["defaults_apart_one", "defaults_apart_two"]
        .map(|name| url_on(backend, name).unwrap_or_else(|| format!("sqlite:{name}.db")));
    let nodes = [first.at(&urls[0]), first.at(&urls[1]), first.at("sqlite::memory:")];

    nodes.iter().for_each(fund_and_stop);
    let statuses = nodes.map(|node| spend(&node.start(), "wallet:bob"));
    assert_eq!(statuses, [200, 200, 402]);
}

#[tier::needs(postgres)]
#[test]
fn another_directory_shares_only_the_record_of_the_same_ledger() {
    let url = block_on(postgres("defaults_directories"));
    let first = Node { is_url_in_file: true, ..Node::netting("defaults-directories", Some(&url)) };
    let second = Node { dir: scratch("defaults-directories-second"), ..first.clone() };
    fs::create_dir(first.dir.join(STATE_HOME)).unwrap();
    std::os::unix::fs::symlink(first.dir.join(STATE_HOME), second.dir.join(STATE_HOME)).unwrap();
    fund_and_stop(&first);

    // A deployment that puts each version into a new directory.
    sql(&url, "DELETE FROM ledger_writes");
    has_fault(&second.start(), "loss_not_accepted");

    // A test that creates its database anew.
    block_on(postgres("defaults_directories"));
    let third = Node { dir: scratch("defaults-directories-third"), ..first.clone() };
    std::os::unix::fs::symlink(first.dir.join(STATE_HOME), third.dir.join(STATE_HOME)).unwrap();
    fund_and_stop(&third);
    says(&first.refusal(), &["says that this node used the ledger"]);
}

#[tier::needs(postgres)]
#[test]
fn without_a_usable_home_sqlite_keeps_its_state_beside_the_file_and_postgresql_asks_for_a_folder() {
    let node = Node::netting("defaults-homeless", None);
    fs::write(node.dir.join(STATE_HOME), "no folder").unwrap();
    fund_and_stop(&node);
    assert!(node.dir.join("node.db.state/a.position").exists());

    let shared = node.at(&block_on(postgres("defaults_homeless")));
    exits(shared.run(&["--check"]), 2, &["set store.state_folder"]);
    says(&shared.refusal(), &["set store.state_folder"]);
}

#[tier::ci]
#[test]
fn a_snapshot_is_refused_and_a_crash_of_the_original_needs_no_operator() {
    let server = Server::start("defaults_snapshot");
    let node = Node::netting("defaults-snapshot", Some(&server.url()));
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    patiently("its address", || sql(&node.url, "SELECT node FROM ledger_addresses").pop());
    server.make_snapshot();
    assert_eq!(spend(&daemon, "wallet:bob"), 200);
    drop(daemon);

    // Neither a newcomer nor this node without its records knows of the payment.
    let snapshot = server.serve_copy();
    let newcomer =
        Node::netting("defaults-snapshot-d", None).with("CLUSTER__NODE_ID", "d").with("NETTING__NODES", "d");
    recreate_container(&node);
    for stranger in [&newcomer, &node] {
        let daemon = stranger.at(&snapshot).start();
        has_fault(&daemon, "not_activated");
        assert_eq!(spend(&daemon, "wallet:cy"), 503);
    }

    recreate_container(&node);
    server.crash_and_recover();
    let daemon = node.start();
    serves(&daemon);
    assert_eq!(balance(&daemon, "wallet:bob"), 100);
}

#[tier::needs(postgres)]
#[test]
fn tables_that_are_rewritten_in_place_are_no_copy() {
    let url = block_on(postgres("defaults_rewritten"));
    let [node_a, _] = Node::pair("defaults-rewritten", &url);
    let a = node_a.start();
    fund(&a, "wallet:ann", 100);
    patiently("both members", || (sql(&url, "SELECT node FROM ledger_members").len() == 2).then_some(()));
    a.stop();

    // Like pg_repack, the update gives each row a new transaction id. Node a alone is no majority.
    sql(&url, "UPDATE _sqlx_migrations SET version = version");
    sql(&url, "VACUUM FULL");
    assert_eq!(spend(&node_a.start(), "wallet:bob"), 200);
}

#[tier::needs(postgres)]
#[test]
fn a_joining_node_on_an_empty_database_gives_way_to_a_peer_that_it_does_not_list() {
    let node_a = Node::netting("defaults-unlisted-a", Some(&block_on(postgres("defaults_unlisted"))));
    let a = node_a.start();
    fund(&a, "wallet:ann", 100);

    let b = Node::netting("defaults-unlisted-b", Some(&block_on(postgres("defaults_unlisted_empty"))))
        .with("CLUSTER__NODE_ID", "b")
        .with("NETTING__NODES", "b")
        .with("CLUSTER__SEED_PEERS", &a.cluster.to_string())
        // Its first round comes long after its first request.
        .with("CLUSTER__PUSH_INTERVAL_MS", "500")
        .with("CLUSTER__SUSPICION_TIMEOUT_MS", "1500")
        .start();
    assert_eq!(deposit(&b, "early", "wallet:cy"), 503);
    has_fault(&b, "ledger_behind");
    assert_eq!([spend(&b, "wallet:bob"), spend(&a, "wallet:bob")], [503, 200]);
}
