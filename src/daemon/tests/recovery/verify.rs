//! `firedrilld --verify` passes what is correct, fails what is not, and changes nothing.

use std::fs;

use firedrill_core::id::NodeId;
use firedrill_daemon::archive::Archive;
use serde_json::json;

use super::{Node, block_on, contents, exits, fund, outcome, sql, url_on};
use crate::altered::filled_ledger;
use crate::archived::archive_all;
use crate::ledger::pay;
use crate::support::{Backend, Daemon, SECRET, database, eventually, firedrilld, scratch, scratched};

/// Starts a node, and gives it a settled session and an open one.
pub(super) fn filled(node: &Node) -> Daemon {
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    for scope in ["done", "open"] {
        let payment = json!(pay("one", "wallet:ann", "wallet:bob", 5));
        assert_eq!(daemon.post_json(&format!("/netting/scopes/{scope}/movements"), &payment).status, 200);
    }
    assert_eq!(daemon.post("/netting/scopes/done/settle").status, 200);
    daemon
}

/// Verifies the store of a node that is not running, and checks that its folder stays the same.
#[track_caller]
fn verify(node: &Node) -> (i32, String) {
    let before = contents(&node.dir);
    let outcome = node.run(&["--verify"]);
    assert!(contents(&node.dir) == before, "files were changed: {outcome:?}");
    outcome
}

#[test]
fn a_file_is_read_with_its_log_and_nothing_is_changed() {
    let node = Node::netting("verify-logs %41?", None).with("STORE__SECRET", SECRET);
    let passed = ["passed verification", "movements: 2", "verifying"];
    let log = node.dir.join("node.db-wal");

    drop(filled(&node));
    exits(verify(&node), 0, &passed);

    fs::remove_file(node.dir.join("node.db-shm")).unwrap();
    exits(verify(&node), 0, &passed);
    exits(node.run(&["--backup", "copy.db"]), 0, &passed);

    let old_log = fs::read(&log).unwrap();
    fs::remove_file(&log).unwrap();
    exits(verify(&node), 1, &["error: it lacks"]);

    fs::write(&log, &old_log).unwrap();
    node.start().stop();
    exits(verify(&node), 0, &passed);

    fs::write(&log, "").unwrap();
    exits(verify(&node), 0, &passed);

    fs::write(&log, &old_log).unwrap();
    exits(verify(&node), 1, &["was not written for this"]);
    exits(node.run(&["--backup", "mixed.db"]), 1, &["was not written for this"]);
}

#[test]
fn an_empty_truncated_or_foreign_file_fails() {
    let node = Node::netting("verify-files", None);
    let file = node.dir.join("node.db");
    exits(verify(&node), 1, &["does not exist"]);

    node.start().stop();
    exits(verify(&node), 1, &["neither payments nor issuance rows"]);

    filled(&node).stop();
    let whole = fs::read(&file).unwrap();
    let mut wrong_free_list = whole.clone();
    wrong_free_list[39] ^= 1;

    for (bytes, why) in [
        (&[][..], "is empty"),
        (b"some other kind of file", "is not an SQLite file"),
        (b"PGDMP", "PostgreSQL dump"),
        (&whole[..whole.len() - 1], "is truncated"),
        (&whole[..whole.len() - 4096], "malformed"),
        (&wrong_free_list, "the file is damaged"),
    ] {
        fs::write(&file, bytes).unwrap();
        exits(verify(&node), 1, &[why]);
    }
}

#[tier::needs(postgres)]
#[test]
fn each_kind_of_damage_is_named() {
    let node = Node::netting("verify-damage", None);
    drop(filled(&node));
    exits(node.run(&["--backup", "whole.db"]), 0, &["not checked: forgery"]);

    for (damage, finding) in [
        ("UPDATE ledger_clock SET at_ms = 1", "the row of ledger_clock"),
        ("DELETE FROM movements WHERE scope = 'open'", "entry 1 of session"),
        ("DELETE FROM positions", "has reserved"),
        ("DELETE FROM lines WHERE number = 1", "the lines of posting"),
        ("DELETE FROM results", "the result of session"),
        ("UPDATE settled SET last = 0", "the row of settled"),
        (
            "DELETE FROM results; DELETE FROM sessions WHERE scope = 'done'; DELETE FROM movements WHERE scope = 'done'",
            "which is named in postings",
        ),
        ("DELETE FROM sealed", "it has no id"),
        ("DROP TABLE ledger_forks", "table ledger_forks is missing"),
        ("DROP INDEX sessions_open", "index sessions_open is missing"),
        ("ALTER TABLE sessions RENAME COLUMN turn TO other", "column sessions.turn is missing"),
        ("DELETE FROM _sqlx_migrations WHERE version = 14", "lacks the migration"),
        ("DROP TABLE _sqlx_migrations", "not a store of firedrill"),
        ("UPDATE _sqlx_migrations SET checksum = x'00'", "another program"),
        ("UPDATE _sqlx_migrations SET version = 9999 WHERE version = 14", "later version"),
        ("CREATE TABLE moved_to AS SELECT 'db' AS name, '' AS identity, 1 AS is_finished", "it was moved"),
    ] {
        let copy = node.dir.join("copy.db");
        fs::copy(node.dir.join("whole.db"), &copy).unwrap();
        sql(&format!("sqlite:{}", copy.display()), damage);
        exits(node.run(&["--verify", "copy.db"]), 1, &["failed verification", finding]);
    }
}

#[tier::each_store]
#[test]
fn the_secret_the_identity_the_position_and_the_issuance_rows_are_checked(backend: Backend) {
    let url = url_on(backend, "verify_identity");
    let node = Node::issuing("verify-identity", url.as_deref());
    let node = node.with("STORE__SECRET", SECRET).with("STORE__STATE_FOLDER", ".");
    exits(verify(&node), 1, &[]);

    let daemon = filled(&node);
    eventually("a row is sealed", || daemon.get("/lease").json()["tip"].as_u64());
    daemon.stop();
    exits(verify(&node), 0, &["passed verification"]);

    exits(verify(&node.clone().with("ISSUANCE__GENESIS_MS", "1000")), 1, &["another genesis_ms"]);

    let pinned = node.clone().with("STORE__LEDGER_ID", "0123456789abcdef");
    exits(verify(&pinned), 1, &["store.ledger_id is"]);

    let alone = |secret: Option<&str>| {
        let mut command = firedrilld("verify-identity-alone");
        command.envs(secret.map(|secret| ("FIREDRILL_STORE__SECRET", secret))).args(["--verify", &node.url]);
        outcome(command)
    };
    exits(alone(Some(SECRET)), 0, &["no node is configured"]);
    let without_secret = alone(None);
    assert!(!without_secret.1.contains("altered or missing"), "{without_secret:?}");
    exits(without_secret, 1, &["not checked: checksums", "movements: 2"]);

    sql(&node.url, "DELETE FROM ledger_writes");
    exits(verify(&node), 1, &["error: it lacks"]);
    exits(node.run(&["--verify", &node.url]), 1, &["error: it lacks"]);
    exits(node.run(&["--accept-loss"]), 0, &[]);
    exits(verify(&node), 0, &["note: it lacks"]);

    sql(&node.url, "UPDATE spine SET issuer = 'b'");
    exits(verify(&node), 1, &["the row of spine"]);
}

#[test]
fn another_ledger_fails_even_if_none_is_pinned() {
    let [ours, other] = ["verify-ours", "verify-other"].map(|name| Node::netting(name, None));
    filled(&ours).stop();
    filled(&other).stop();

    exits(ours.run(&["--verify", &other.url]), 1, &["says that this node used the ledger"]);
}

#[tier::each_store]
#[test]
fn an_archived_ledger_passes_unless_an_account_is_gone(backend: Backend) {
    block_on(async {
        let (ledger, mut backdoor) = filled_ledger(backend, "verify-archived").await;
        let file = scratched("verify-archived").join("ledger.db").display().to_string();
        let store = if backend == Backend::Sqlite { file } else { database("verify_archived") };
        let verify = || {
            let mut command = firedrilld("verify-archived-command");
            command.args(["--verify", &store]);
            outcome(command)
        };

        let mut archive = Archive::new(&scratch("verify-archived-files"), &NodeId::new("a").unwrap(), None);
        archive_all(&ledger, &mut archive).await;
        exits(verify(), 0, &["postings: 0", "may be archived"]);

        // No posting is left that names this account.
        for table in ["accounts", "lines"] {
            backdoor.write(&format!("DELETE FROM {table} WHERE account = 'external:bank'")).await;
        }
        exits(verify(), 1, &["come to 200 minor units"]);
    });
}

#[tier::needs(postgres)]
#[test]
fn a_role_that_can_only_read_verifies_the_store() {
    let url = block_on(crate::support::postgres("verify_auditor"));
    let node = Node::issuing("verify-auditor", Some(&url));
    filled(&node).stop();

    let url_of = |role: &str| {
        sql(
            &url,
            &format!("DO $$ BEGIN CREATE ROLE {role} LOGIN; EXCEPTION WHEN duplicate_object THEN END $$"),
        );
        format!("postgres://{role}@{}", url.rsplit_once('@').unwrap().1)
    };
    exits(node.run(&["--verify", &url_of("verify_stranger")]), 1, &["GRANT pg_read_all_data"]);

    let auditor = url_of("verify_auditor");
    sql(&url, "GRANT pg_read_all_data TO verify_auditor");
    exits(node.run(&["--verify", &auditor]), 0, &["movements: 2", "issuance rows of node a: "]);

    sql(&url, "UPDATE accounts SET minor = minor + 1 WHERE account = 'wallet:ann'");
    exits(node.at(&auditor).run(&["--verify"]), 1, &["wallet:ann"]);
}
