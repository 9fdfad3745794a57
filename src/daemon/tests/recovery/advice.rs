//! The advice for a store that is refused, followed to the letter.

use std::fs;
use std::process::Command;

use serde_json::Value;

use super::{Node, balance, fund, says, sql, url_on};
use crate::failover::patiently;
use crate::support::{Backend, Daemon, eventually};

fn tip(node: &Daemon) -> u64 {
    node.get("/lease").json()["tip"].as_u64().unwrap_or(0)
}

/// Waits until it has so many rows.
fn has_rows(node: &Daemon, rows: u64) {
    patiently("rows", || (node.get("/audit").json()["rows"].as_u64() >= Some(rows)).then_some(()));
}

fn audit(node: &Daemon, window: u64) -> Value {
    let audit = node.get(&format!("/audit?window={window}")).json();
    serde_json::json!([audit["rows"], audit["supply"], audit["digest"]])
}

/// Starts a node in vain, and does what its error says. Returns what that printed.
fn follow_advice(node: &Node) -> String {
    let (code, why) = node.run(&[]);
    assert_eq!(code, 1, "{why}");
    says(&why, &["run `firedrilld --reset-rows`", "may hold the ledger"]);
    let (code, told) = node.run(&["--reset-rows"]);
    assert_eq!(code, 0, "{told}");
    told
}

/// How many rows the copy of a table has that a reset has named.
fn copied(node: &Node, told: &str, table: &str) -> usize {
    let copy = told.split_whitespace().find(|word| word.starts_with(&format!("{table}_before_"))).unwrap();
    sql(&node.url, &format!("SELECT 'row' FROM {copy}")).len()
}

#[tier::each_store]
#[tier::ci]
#[test]
fn an_altered_row_comes_back_from_a_peer_and_the_money_stays(backend: Backend) {
    let url = url_on(backend, "advice_peer");
    let node = Node::issuing("advice-peer-a", url.as_deref());
    let a = node.start();
    let peer = Node::issuing("advice-peer-b", None)
        .with("CLUSTER__NODE_ID", "b")
        .with("NETTING__ENABLED", "false")
        .with("NETTING__NODES", "b");
    let b = peer.clone().with("CLUSTER__SEED_PEERS", &a.cluster.to_string()).start();
    fund(&a, "wallet:ann", 100);
    has_rows(&b, 4);
    let window = tip(&b);
    let before = audit(&b, window);
    assert_eq!(node.run(&["--reset-rows"]).0, 1, "not beside the running node");
    b.stop();
    a.stop();

    let rows = sql(&node.url, "SELECT origin FROM spine").len();
    sql(&node.url, "UPDATE spine SET amount = '9.000000000000' WHERE seq = 2");
    let told = follow_advice(&node);
    assert_eq!(copied(&node, &told, "spine"), rows);
    says(&node.run(&["--reset-rows"]).1, &["nothing was changed"]);

    let a = node.start();
    assert_eq!(balance(&a, "wallet:ann"), 100);
    assert!(a.metric("firedrill_issuance_missing_rows") >= 3, "it knows what it lacks");
    let _b = peer.with("CLUSTER__SEED_PEERS", &a.cluster.to_string()).start();
    patiently("it has the rows again", || (audit(&a, window) == before).then_some(()));
    eventually("it is ready", || (a.get("/health/ready").status == 200).then_some(()));
}

#[tier::each_store]
#[test]
fn sound_rows_that_no_peer_has_come_back_from_the_copy(backend: Backend) {
    let url = url_on(backend, "advice_copy");
    let node = Node::issuing("advice-copy", url.as_deref());
    let daemon = node.start();
    has_rows(&daemon, 4);
    daemon.stop();
    let rows = sql(&node.url, "SELECT origin FROM spine").len() as u64;
    let window = sql(&node.url, "SELECT CAST(MAX(\"window\") AS TEXT) FROM spine")[0].parse().unwrap();
    sql(&node.url, "INSERT INTO had_peers VALUES (1)");
    sql(&node.url, "UPDATE spine SET amount = '9.000000000000' WHERE seq = 2");
    let told = follow_advice(&node);
    let advice: Vec<&str> = told.split('`').nth(1).unwrap().split(' ').skip(1).collect();
    for other in ["spine", "accounts", "spine_before_1", "spine_before_1; DROP TABLE spine"] {
        says(&node.run(&[advice[0], other]).1, &["give the table that --reset-rows", advice[1]]);
    }
    says(&node.run(&advice).1, &[&format!("sound rows restored: {}", rows - 2)]);
    says(&node.run(&advice).1, &["was restored before"]);

    let daemon = node.start();
    assert_eq!(daemon.metric("firedrill_issuance_missing_rows"), 0);
    assert_eq!(audit(&daemon, window)[0], rows - 1);
    patiently("it issues again", || (tip(&daemon) > window).then_some(()));
}

/// A stopped node with so many rows, which takes itself for one of a cluster.
fn with_rows(node: Node, rows: u64) -> Node {
    let daemon = node.start();
    has_rows(&daemon, rows);
    daemon.stop();
    sql(&node.url, "INSERT INTO had_peers VALUES (1)");
    node
}

/// Alters a row of the first stream, resets the rows, and returns the name of the copy.
fn alter_and_reset(node: &Node, seq: u64) -> String {
    let first = "(SELECT origin FROM spine ORDER BY \"window\" LIMIT 1)";
    sql(
        &node.url,
        &format!("UPDATE spine SET amount = '9.000000000000' WHERE seq = {seq} AND origin = {first}"),
    );
    follow_advice(node).split('`').nth(1).unwrap().rsplit(' ').next().unwrap().to_owned()
}

#[tier::each_store]
#[test]
fn a_stream_that_is_restored_twice_lacks_nothing(backend: Backend) {
    let url = url_on(backend, "advice_twice");
    let node = with_rows(Node::issuing("advice-twice", url.as_deref()), 5);
    for seq in [4, 2] {
        let (code, told) = node.run(&["--restore-rows", &alter_and_reset(&node, seq)]);
        assert!(code == 0 && !told.contains("still missing"), "{told}");
    }
    assert_eq!(node.start().metric("firedrill_issuance_missing_rows"), 0);
}

#[tier::each_store]
#[test]
fn a_copy_of_another_secret_is_kept_and_the_advice_restores_it(backend: Backend) {
    let url = url_on(backend, "advice_secret");
    let old = Node::issuing("advice-secret", url.as_deref()).with("STORE__SECRET", "the secret of the store");
    let old = with_rows(old, 3);
    let new = old.clone().with("STORE__SECRET", "another secret of the store");
    let restore = ["--restore-rows", &alter_and_reset(&old, 2)];
    assert_eq!(new.run(&["--seal"]).0, 0);
    let (code, why) = new.run(&restore);
    assert_eq!(code, 1, "{why}");
    says(&why, &["nothing was changed", "`firedrilld --seal` with the secret of then"]);
    for (node, command) in [(&old, &["--seal"][..]), (&old, &restore), (&new, &["--seal"])] {
        let (code, told) = node.run(command);
        assert!(code == 0 && !told.contains("restored: 0"), "{told}");
    }
    assert_eq!(new.start().metric("firedrill_issuance_missing_rows"), 0);
}

#[test]
fn a_lone_node_keeps_every_sound_row_whatever_was_altered() {
    let node = Node::issuing("advice-lone", None).with("STORE__SECRET", "the secret of the store");
    assert_eq!(node.run(&["--reset-rows"]).0, 1, "there is no file yet, and none is made");
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    has_rows(&daemon, 4);
    daemon.stop();
    let (file, windows) =
        (node.dir.join("node.db"), "SELECT CAST(\"window\" AS TEXT) FROM spine ORDER BY \"window\"");
    let (sound, all) = (fs::read(&file).unwrap(), sql(&node.url, windows));
    for (statement, table, gone) in [
        ("UPDATE spine SET rate = '2' WHERE seq = 1", "spine", &[0][..]),
        ("UPDATE spine SET origin = 'nobody' WHERE seq = 2", "spine", &[1]),
        ("UPDATE spine SET seq = 1000000 WHERE seq = 3", "spine", &[2]),
        ("DELETE FROM spine WHERE seq IN (1, 3)", "spine", &[0, 2]),
        ("INSERT INTO promised VALUES (1, -1, 5)", "promised", &[]),
        ("INSERT INTO heads VALUES ('nobody', 1, 0)", "heads", &[]),
        ("UPDATE calendar SET genesis_ms = -1", "calendar", &[]),
    ] {
        fs::write(&file, &sound).unwrap();
        sql(&node.url, statement);
        let rows = sql(&node.url, &format!("SELECT 'row' FROM {table}")).len();
        let told = follow_advice(&node);
        assert_eq!(copied(&node, &told, table), rows, "{statement}");
        let kept = all.iter().enumerate().filter(|(place, _)| !gone.contains(place));
        assert_eq!(sql(&node.url, windows), kept.map(|(_, window)| window.clone()).collect::<Vec<_>>());
        let daemon = node.start();
        assert_eq!(balance(&daemon, "wallet:ann"), 100, "{statement}");
        assert_eq!(daemon.metric("firedrill_issuance_missing_rows"), 0, "{statement}");
        daemon.stop();
    }
}

#[tier::needs(sqlite3)]
#[test]
fn a_damaged_file_gives_its_money_to_a_new_one() {
    const PAGE: usize = 4096;
    let mut node = Node::netting("advice-damaged", None);
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    daemon.stop();
    let root =
        sql(&node.url, "SELECT CAST(rootpage AS TEXT) FROM sqlite_master WHERE name = 'lines_posting'");
    let start = (root[0].parse::<usize>().unwrap() - 1) * PAGE;
    let mut bytes = fs::read(node.dir.join("node.db")).unwrap();
    bytes[start..start + 8].fill(0x55);
    fs::write(node.dir.join("node.db"), bytes).unwrap();

    let (_, why) = node.run(&[]);
    let advice = why.split('`').nth(1).unwrap().replace("FILE", "node.db").replace("NEW", "new.db");
    assert!(
        Command::new("sh").args(["-c", &advice]).current_dir(&node.dir).output().unwrap().status.success(),
        "{why}"
    );
    node.url = "sqlite:new.db".to_owned();
    assert_eq!(balance(&node.start(), "wallet:ann"), 100);
}

#[tier::needs(postgres)]
#[cfg(target_os = "linux")]
#[test]
fn a_file_that_was_deleted_under_a_running_node_is_rescued_from_that_node() {
    for deleted in
        [&["node.db"][..], &["node.db-wal"], &["node.db", "node.db-wal", "node.db-shm", "node.db.lock"]]
    {
        let mut node = Node::netting("advice-deleted", None);
        let daemon = node.start();
        fund(&daemon, "wallet:ann", 100);
        deleted.iter().for_each(|file| fs::remove_file(node.dir.join(file)).unwrap());
        let open = format!("/proc/{}/fd", daemon.pid());
        daemon.logs(&format!("copy the file and its -wal from {open} to a new name"));
        for fd in fs::read_dir(open).unwrap().flatten() {
            let target = fs::read_link(fd.path()).unwrap_or_default();
            let target = target.to_str().unwrap().trim_end_matches(" (deleted)");
            for end in [".db", ".db-wal"].into_iter().filter(|end| target.ends_with(end)) {
                fs::copy(fd.path(), node.dir.join(format!("new{end}"))).unwrap();
            }
        }
        daemon.stop();
        node.url = "sqlite:new.db".to_owned();
        assert_eq!(balance(&node.start(), "wallet:ann"), 100, "{deleted:?}");
    }
}

#[cfg(unix)]
#[test]
fn a_start_without_the_database_keeps_its_write_ahead_log() {
    let mut node = Node::netting("advice-orphaned-wal", None);
    let file = node.dir.join("node.db");
    let away = node.dir.join("away.db");
    std::os::unix::fs::symlink(&file, node.dir.join("link.db")).unwrap();

    // Dropping the daemon kills it, so the payment is only in the log.
    fund(&node.start(), "wallet:ann", 100);
    fs::rename(&file, &away).unwrap();

    let assert_refused = |node: &Node| {
        let (code, said) = node.run(&[]);
        assert!(code == 1 && said.contains("node.db-wal may hold its latest transactions"), "{said}");
    };
    assert_refused(&node);
    assert!(!file.exists());

    fs::write(&file, "").unwrap();
    assert_refused(&node);

    node.url = "sqlite:link.db".to_owned();
    assert_refused(&node);

    fs::rename(&away, &file).unwrap();
    assert_eq!(balance(&node.start(), "wallet:ann"), 100);
}
