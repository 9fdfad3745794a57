//! A store that is restored from a backup, and those who follow its settled sessions.

use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use super::{Node, balance, fund, settle_one, stop};
use crate::support::{Backend, Daemon, eventually, postgres, run, scratch};

/// Runs a client of PostgreSQL on the node's database.
fn client(program: &str, node: &Node, arguments: &[&str]) {
    let mut command = Command::new(program);
    command.args(["--dbname", &node.url]).args(arguments);
    let output = run(command);
    assert!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Backs the store up while the node may run.
async fn dump(node: &Node) -> PathBuf {
    let backup = scratch(&format!("accidents-{}-backup", node.test)).join("backup");
    match node.file() {
        Some(_) => drop(node.backdoor().await.write(&format!("VACUUM INTO '{}'", backup.display())).await),
        None => client("pg_dump", node, &["--format=custom", "--file", backup.to_str().unwrap()]),
    }
    backup
}

fn restore(node: &Node, backup: &std::path::Path) {
    match node.file() {
        Some(file) => drop(std::fs::copy(backup, file).unwrap()),
        None => client("pg_restore", node, &["--clean", "--exit-on-error", backup.to_str().unwrap()]),
    }
    node.run("--accept-loss").unwrap();
}

/// The sessions after a number or a cursor, or the `detail` of the refusal that says that history changed.
fn follow(daemon: &Daemon, from: &str) -> Result<Value, Value> {
    let answer = daemon.get(&format!("/netting/settled?{from}"));
    if answer.status == 200 {
        return Ok(answer.json());
    }
    assert_eq!((answer.status, &answer.json()["code"]), (409, &"HISTORY.CHANGED".into()), "{answer:?}");
    Err(answer.json()["detail"].clone())
}

#[tier::each_store]
#[tokio::test]
async fn a_follower_of_what_a_restore_lost_is_told_however_much_is_settled_since(backend: Backend) {
    let node = Node::on(backend, "follower").await;
    let daemon = node.start();
    settle_one(&daemon, "kept");
    let backup = dump(&node).await;
    let note = node.file().map(|file| file.with_extension("db.settled"));
    let noted = note.as_ref().map(|note| std::fs::read(note).unwrap());
    stop(daemon);
    let daemon = node.start();
    settle_one(&daemon, "lost");
    let mut lost = vec![follow(&daemon, "after=1").unwrap()["next"].clone()];
    assert_eq!(lost, [2], "a restart leaves no number out");
    stop(daemon);

    for round in 0..3 {
        restore(&node, &backup);
        match (round, note.as_ref().zip(noted.as_ref())) {
            (1, Some((note, noted))) => std::fs::write(note, noted).unwrap(),
            (2, Some((note, _))) => std::fs::remove_file(note).unwrap(),
            _ => {}
        }
        let daemon = node.start();
        let mut sessions = Vec::new();
        for key in ["new", "newer", "newest"] {
            for after in &lost {
                assert_eq!(
                    follow(&daemon, &format!("after={after}")),
                    Err(json!({"resume": 1})),
                    "before {key}"
                );
            }
            sessions.push(Value::from(settle_one(&daemon, key)));
        }
        let resumed = follow(&daemon, "after=1").unwrap();
        let found = resumed["sessions"].as_array().unwrap().iter().map(|one| one["session"].clone());
        assert_eq!((found.collect::<Vec<_>>(), &resumed["skipped"]), (sessions, &0.into()));
        assert_eq!(follow(&daemon, &format!("after={}", resumed["next"])).unwrap()["sessions"], json!([]));
        lost.push(resumed["next"].clone());
        stop(daemon);
    }
}

#[tokio::test]
async fn a_cursor_tells_even_if_the_store_cannot_know_that_it_was_restored() {
    let node = Node::on(Backend::Sqlite, "cursor").await;
    let [note, snapshot] = ["db.settled", "snapshot"].map(|name| node.file().unwrap().with_extension(name));
    let daemon = node.start();
    settle_one(&daemon, "kept");
    let cursor =
        |answer: Result<Value, Value>| format!("cursor={}", answer.unwrap()["cursor"].as_str().unwrap());
    let kept = cursor(follow(&daemon, "cursor=0"));
    let backup = dump(&node).await;
    std::fs::hard_link(&note, &snapshot).unwrap();
    settle_one(&daemon, "lost");
    let lost = cursor(follow(&daemon, &kept));
    assert_eq!(cursor(follow(&daemon, &lost)), lost, "there is nothing new");
    assert_eq!(cursor(follow(&daemon, "cursor=2")), lost, "a number becomes a cursor");
    stop(daemon);

    // As a snapshot of the disk does it.
    restore(&node, &backup);
    std::fs::rename(snapshot, note).unwrap();
    let daemon = node.start();
    for key in ["new", "newer", "newest"] {
        assert_eq!(follow(&daemon, &lost), Err(Value::Null), "before {key}");
        settle_one(&daemon, key);
    }
    assert_eq!(follow(&daemon, &kept).unwrap()["next"], 4);
    for wrong in ["cursor=1-abc", "cursor=1&after=1"] {
        assert_eq!(daemon.get(&format!("/netting/settled?{wrong}")).status, 400);
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_node_neither_reads_nor_writes_until_a_restore_has_ended() {
    let node = Node::on(Backend::Postgres, "restoring").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    let backup = dump(&node).await;
    postgres("accidents_restoring").await;
    for section in ["--section=pre-data", "--section=data", "--section=post-data"] {
        for _ in 0..2 {
            assert_eq!(fund(&daemon, "wallet:bob"), Value::Null, "before {section}");
            assert_eq!(balance(&daemon, "wallet:ann"), Err("STORE.UNAVAILABLE".to_owned()));
        }
        if section == "--section=post-data" {
            assert!(node.refusal().contains("as during a restore"));
        }
        client("pg_restore", &node, &["--exit-on-error", section, backup.to_str().unwrap()]);
    }
    eventually("it goes on", || (fund(&daemon, "wallet:bob") == "posted").then_some(()));
    assert_eq!(balance(&daemon, "wallet:ann"), Ok((100, 0)));
}
