//! `firedrilld --backup` writes complete copies, and harms no other file.

use std::fs;
use std::io::{ErrorKind, Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::os::unix::net::UnixStream;
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::json;

use super::verify::filled;
use super::{Node, balance, contents, deposit, exits, sql, url_on};
use crate::ledger::pay;
use crate::support::{Backend, eventually, scratch};

#[test]
fn a_backup_of_a_running_node_is_one_private_file_on_which_a_node_starts() {
    let node = Node::netting("backup-restored", None);
    let folder = scratch("backup-restored-files");
    let daemon = filled(&node);
    for key in ["first", "second"] {
        exits(node.run(&["--backup", folder.to_str().unwrap()]), 0, &["was backed up to"]);
        assert_eq!(deposit(&daemon, key, "wallet:cy"), 200);
    }

    let files: Vec<_> = contents(&folder).into_keys().collect();
    assert_eq!(files.len(), 2, "{files:?}");
    assert_eq!(files[1].metadata().unwrap().mode() & 0o777, 0o600);

    let latest = format!("sqlite:{}", files[1].display());
    exits(node.run(&["--verify", &latest]), 0, &["note: it lacks"]);
    exits(node.at(&latest).run(&["--accept-loss"]), 0, &["lacks 1 of"]);
    assert_eq!(balance(&node.at(&latest).start(), "wallet:cy"), 1);
}

#[test]
fn a_refused_backup_changes_no_file() {
    let node = Node::netting("backup-refused", None);
    filled(&node).stop();
    fs::write(node.dir.join("empty.db"), "").unwrap();
    fs::write(node.dir.join("other.db-wal"), "a log").unwrap();
    symlink("nowhere.db", node.dir.join("link.db")).unwrap();

    let before = contents(&node.dir);
    for (target, why) in [
        ("node.db", "already exists"),
        ("empty.db", "already exists"),
        ("link.db", "already exists"),
        ("other.db", "other.db-wal already exists"),
        ("node.db-wal", "ends in -wal"),
        ("unmounted/", "there is no folder"),
    ] {
        exits(node.run(&["--backup", target]), 1, &[why]);
    }
    exits(node.at("sqlite:missing.db").run(&["--backup", "new.db"]), 1, &["does not exist"]);
    exits(node.at("sqlite::memory:").run(&["--backup", "new.db"]), 1, &["only SQLite files"]);
    exits(node.run(&["--backup", "new.db", "--seal"]), 2, &[]);
    assert!(contents(&node.dir) == before);
}

#[test]
fn the_backup_of_a_damaged_store_fails_but_is_kept() {
    let node = Node::netting("backup-damaged", None);
    filled(&node).stop();
    sql(&node.url, "UPDATE accounts SET minor = 7");

    exits(node.run(&["--backup", "new.db"]), 1, &["do not rely on that copy", "the row of accounts"]);
    assert!(node.dir.join("new.db").exists());
}

/// Runs `meanwhile` in the middle of a backup to `new.db`. The command waits there because its log is a full socket.
fn during_backup(node: &Node, meanwhile: impl FnOnce()) -> (i32, String) {
    let (mut reader, mut log) = UnixStream::pair().unwrap();
    log.set_nonblocking(true).unwrap();
    while !log.write(b" ").is_err_and(|why| why.kind() == ErrorKind::WouldBlock) {}
    log.set_nonblocking(false).unwrap();

    let log = OwnedFd::from(log);
    let mut child =
        node.command().args(["--backup", "new.db"]).stdout(Stdio::null()).stderr(log).spawn().unwrap();
    let partial =
        || contents(&node.dir).into_keys().find(|file| file.extension().is_some_and(|end| end == "partial"));
    eventually("the backup begins", partial);
    assert!(!node.dir.join("new.db").exists());
    meanwhile();

    let mut said = String::new();
    reader.read_to_string(&mut said).unwrap();
    assert_eq!(partial(), None);
    (child.wait().unwrap().code().unwrap(), said)
}

#[test]
fn a_file_that_appears_during_a_backup_is_not_replaced() {
    let node = Node::netting("backup-race", None);
    let target = node.dir.join("new.db");
    filled(&node).stop();

    exits(during_backup(&node, || fs::write(&target, "precious").unwrap()), 1, &["already exists"]);
    assert_eq!(fs::read(target).unwrap(), b"precious");
}

#[test]
fn a_node_can_start_during_a_backup_which_is_discarded_unless_it_had_locks() {
    let node = Node::netting("backup-start", None);
    let pay_and_crash = |key| assert_eq!(deposit(&node.start(), key, "wallet:cy"), 200);
    filled(&node).stop();

    exits(during_backup(&node, || pay_and_crash("first")), 1, &["changed while it was read"]);
    exits(during_backup(&node, || pay_and_crash("second")), 0, &[]);
}

#[tier::each_store]
#[tier::nightly]
#[test]
fn a_store_under_load_passes_and_its_backups_have_every_acknowledged_payment(backend: Backend) {
    let url = url_on(backend, "backup_load");
    let node = Node::issuing("backup-load", url.as_deref()).with("STORE__STATE_FOLDER", ".");
    let daemon = filled(&node);
    let acknowledged = AtomicU64::new(0);

    let check = |round| {
        exits(node.run(&["--verify"]), 0, &[]);
        if url.is_none() {
            let before = acknowledged.load(Ordering::SeqCst);
            let file = format!("{}/{round}.db", node.dir.display());
            exits(node.run(&["--backup", &file]), 0, &[]);

            let count = "SELECT CAST(count(*) AS TEXT) FROM movements WHERE scope = 'load'";
            assert!(sql(&format!("sqlite:{file}"), count)[0].parse::<u64>().unwrap() >= before);
        }
    };

    std::thread::scope(|scope| {
        let checks = scope.spawn(|| (0..12).for_each(check));
        for key in (0..3_000).take_while(|_| !checks.is_finished()) {
            let payment = json!(pay(&key.to_string(), "external:bank", "wallet:ann", 1));
            assert_eq!(daemon.post_json("/netting/scopes/load/movements", &payment).status, 200);
            acknowledged.fetch_add(1, Ordering::SeqCst);
            if key % 5 == 0 {
                assert_eq!(daemon.post("/netting/scopes/load/settle").status, 200);
            }
        }
    });
}
