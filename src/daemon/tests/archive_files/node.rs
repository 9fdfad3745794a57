//! A real node that archives: its log, health and metrics, `--check` and `--check-archive`.

use std::fs;
use std::path::Path;

use firedrill_runtime::{Clock as _, SystemClock};
use serde_json::Value;

use super::{STORE_SECRET, entries, lines};
use crate::recovery::{Node, fund, outcome, sql};
use crate::support::{Daemon, eventually, firedrilld, scratch};

const AGE_MS: i64 = 3 * 86_400_000;

/// A stopped node whose ledger has a transfer of three days ago, and that keeps one day.
fn aged(test: &str) -> Node {
    let node = Node::netting(test, None).with("STORE__SECRET", STORE_SECRET);
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    daemon.stop();
    for (table, column) in [("postings", "at_ms"), ("lines", "at_ms"), ("accounts", "line_ms")] {
        sql(&node.url, &format!("UPDATE {table} SET {column} = {column} - {AGE_MS}"));
    }
    assert_eq!(node.run(&["--seal"]).0, 0);
    node.with("NETTING__ARCHIVE__AFTER_DAYS", "1")
}

fn health(daemon: &Daemon) -> Value {
    daemon.get("/health").json()["components"]["netting:archive"]["details"].clone()
}

fn postings(node: &Node) -> usize {
    sql(&node.url, "SELECT id FROM postings").len()
}

#[test]
fn records_stay_while_the_folder_is_unusable_and_leave_with_their_time_once_it_works() {
    let node = aged("files-unusable").with("NETTING__ARCHIVE__FOLDER", "in-the-way/files");
    fs::write(node.dir.join("in-the-way"), "").unwrap();
    let daemon = node.start();
    daemon.logs("nothing leaves the ledger");
    assert!(health(&daemon)["unable"].as_str().unwrap().contains("a part of its path is a file"));
    assert_eq!((daemon.metric("firedrill_netting_archive_failing"), postings(&node)), (1, 1));
    assert_eq!(daemon.get("/health/netting").status, 200, "money still moves");

    fs::remove_file(node.dir.join("in-the-way")).unwrap();
    eventually("it recovers", || health(&daemon)["unable"].is_null().then_some(()));
    for (series, value) in [("failing", 0), ("files_total", 1), ("records_total{outcome=\"archived\"}", 1)] {
        assert_eq!(daemon.metric(&format!("firedrill_netting_archive_{series}")), value, "{series}");
    }
    assert!(daemon.metric("firedrill_netting_archive_failures_total") > 0);
    assert!(daemon.metric("firedrill_netting_archive_last_success_timestamp_seconds") > 0);
    let lines = lines(&node.dir.join("in-the-way/files"), Some(STORE_SECRET));
    let age_ms = SystemClock::new().now().wall.unix_ms() - lines[0]["at_ms"].as_i64().unwrap();
    assert_eq!((lines.len(), age_ms / AGE_MS, postings(&node)), (1, 1, 0));
}

#[test]
fn a_ledger_that_refuses_deletes_does_not_fill_the_folder() {
    let node = aged("files-refused").with("NETTING__ARCHIVE__FOLDER", "files");
    sql(&node.url, "CREATE TRIGGER refuse BEFORE DELETE ON postings BEGIN SELECT RAISE(ABORT, 'no'); END");
    let daemon = node.start();
    daemon.logs("nothing leaves the ledger");
    sql(&node.url, "DROP TRIGGER refuse");
    daemon.logs("archived what was settled");
    assert_eq!((entries(&node.dir.join("files")).len(), postings(&node)), (1, 0));
}

#[test]
fn without_a_folder_the_check_and_the_log_say_that_records_are_deleted() {
    let node = aged("files-none");
    let (code, told) = node.run(&["--check"]);
    assert!(code == 0 && told.contains("deleted for good after 1 days"), "{told}");
    let daemon = node.start();
    daemon.logs("deleted for good after 1 days");
    daemon.logs("deleted what was settled long ago, without a copy");
    assert!(!daemon.log().contains("archived what"), "{}", daemon.log());
    let left =
        |outcome| daemon.metric(&format!("firedrill_netting_archive_records_total{{outcome=\"{outcome}\"}}"));
    assert_eq!((left("deleted"), left("archived"), postings(&node)), (1, 0, 0));
}

#[test]
fn the_check_refuses_a_folder_that_cannot_be_written_and_leaves_nothing_behind() {
    let node = Node::netting("files-check", None).with("NETTING__ARCHIVE__AFTER_DAYS", "1");
    fs::write(node.dir.join("file"), "").unwrap();
    std::os::unix::fs::symlink("unmounted/files", node.dir.join("link")).unwrap();
    let before = entries(&node.dir);
    let in_folder = |folder: &str| node.clone().with("NETTING__ARCHIVE__FOLDER", folder);
    for folder in ["file", "file/files", "link", "link/files", &"x".repeat(300)] {
        let (code, told) = in_folder(folder).run(&["--check"]);
        assert!(
            code == 2 && told.contains("CONFIG.INVALID") && told.contains("netting.archive.folder"),
            "{told}"
        );
    }
    for folder in [".", "not/yet"] {
        let (code, told) = in_folder(folder).run(&["--check"]);
        assert!(code == 0 && told.contains("not/yet does not exist") == (folder != "."), "{told}");
    }
    assert_eq!(entries(&node.dir), before);
    // A node says so long before anything is old.
    in_folder("file").start().logs("netting.archive.folder file cannot be written");
}

#[test]
fn the_check_of_a_file_takes_the_secret_from_where_a_node_does_and_needs_no_other() {
    let dir = scratch("files-secret");
    // Without the cluster's secret and the tokens, which a node has in its environment.
    let config = format!(
        "[cluster]\nenabled = true\n[server]\nbind_addr = '0.0.0.0:3000'\n[netting]\nenabled = true\n\
         [store]\nsecret = '{STORE_SECRET}'\n"
    );
    fs::write(dir.join("node.toml"), &config).unwrap();
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/archive_files/format-1.jsonl");
    let code = |args: &[&str], secret: Option<&str>| {
        let mut command = firedrilld("files-secret-elsewhere");
        command.current_dir(&dir).args(args).arg("--check-archive").arg(&file);
        command.envs(secret.map(|secret| ("FIREDRILL_STORE__SECRET", secret)));
        outcome(command).0
    };
    assert_eq!(code(&["--config", "node.toml"], None), 0);
    assert_eq!(code(&["--config", "node.toml"], Some("another secret of the store")), 1);
    assert_eq!(code(&["--config", "gone.toml"], None), 2);
    assert_eq!((code(&[], None), code(&[], Some(STORE_SECRET))), (1, 0));
    fs::write(dir.join("firedrill.toml"), &config).unwrap();
    assert_eq!(code(&[], None), 0);
}
