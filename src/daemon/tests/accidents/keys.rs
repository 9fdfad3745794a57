//! Keys that are used again after their transfer was archived.

use std::time::Duration;

use firedrill_core::netting::store::{Answer, Post, Request};
use firedrill_daemon::store::Record;

use super::clock::{DAY_MS, step};
use super::{Node, balance};
use crate::altered::{inspect, transfer};
use crate::ledger::{ask, pay, wall};
use crate::support::Backend;

/// Gives a wallet 100, always under the same key, two days after everything was archived.
async fn pay_rent(node: &Node, from: &str, to: &str) -> Answer {
    let ledger = node.ledger().await;
    tokio::time::sleep(Duration::from_millis(3)).await;
    let (records, before_ms) = ledger.old(Duration::ZERO).await.unwrap();
    ledger.forget(&records, before_ms).await.unwrap();
    ledger.close().await;
    drop(ledger);
    step(node, 2 * DAY_MS).await;

    let ledger = node.ledger().await;
    let answer = transfer(&ledger, "rent", from, to, 100).await;
    assert_eq!(inspect(&ledger).await, [""; 0], "{from} to {to}");
    ledger.close().await;
    answer
}

#[tier::each_store]
#[tokio::test]
async fn an_archived_key_is_free_for_the_same_accounts_and_for_others(backend: Backend) {
    let node = Node::on(backend, "key_again").await;
    for (from, to, outcome) in [
        ("external:bank", "wallet:ann", Post::Posted),
        ("external:bank", "wallet:ann", Post::Posted),
        ("wallet:empty", "wallet:ann", Post::Refused),
        ("external:shop", "wallet:bob", Post::Posted),
    ] {
        assert_eq!(pay_rent(&node, from, to).await, Answer::Post(outcome));
    }

    assert!(node.run("--repair").unwrap().contains(" 0 postings were entered"));
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((200, 0)));
}

#[tier::each_store]
#[tokio::test]
async fn the_line_of_an_archived_transfer_does_not_hide_a_missing_line_of_its_successor(backend: Backend) {
    let node = Node::on(backend, "key_hides").await;
    for _ in 0..2 {
        pay_rent(&node, "external:bank", "wallet:ann").await;
    }
    for statement in [
        "DELETE FROM lines WHERE account = 'wallet:ann' AND number = 2",
        "UPDATE accounts SET minor = 1 WHERE account = 'wallet:ann'",
    ] {
        assert_eq!(node.backdoor().await.write(statement).await, 1);
    }

    let ledger = node.ledger().await;
    assert!(inspect(&ledger).await.contains(&"the lines of posting tx_rent".to_owned()));
    assert!(matches!(ask(&ledger, &Request::Reconcile).await, Answer::Altered(_)));
    ledger.close().await;
    drop(ledger);

    node.run("--repair").unwrap();
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((200, 0)));
}

#[tier::each_store]
#[tokio::test]
async fn a_transfer_stays_until_its_lines_are_old_too(backend: Backend) {
    let node = Node::on(backend, "key_late_line").await;
    pay_rent(&node, "external:bank", "wallet:ann").await;

    // After the clock is set back, a new line keeps the later time of the line before.
    step(&node, -600_000).await;
    let ledger = node.ledger().await;
    let pay = || transfer(&ledger, "late", "external:bank", "wallet:ann", 1);
    assert_eq!(pay().await, Answer::Post(Post::Posted));

    tokio::time::sleep(Duration::from_millis(3)).await;
    let (records, before_ms) = ledger.old(Duration::ZERO).await.unwrap();
    ledger.forget(&records, before_ms).await.unwrap();
    assert_eq!(pay().await, Answer::Post(Post::Already));
}

/// Pays under the key `late` while the statements of the bank and of Ann end `ahead_ms` in the future.
async fn pay_with_late_lines(node: &Node, ahead_ms: i64, to: &str) {
    pay_rent(node, "external:bank", "wallet:ann").await;
    for (table, column) in [("postings", "at_ms"), ("lines", "at_ms"), ("accounts", "line_ms")] {
        node.backdoor().await.write(&format!("UPDATE {table} SET {column} = {column} + {ahead_ms}")).await;
    }
    node.run("--seal").unwrap();

    let ledger = node.ledger().await;
    assert_eq!(transfer(&ledger, "late", "external:bank", to, 1).await, Answer::Post(Post::Posted));
    ledger.close().await;
}

#[tier::each_store]
#[tokio::test]
async fn a_key_is_free_although_a_release_archived_its_transfer_before_its_lines(backend: Backend) {
    for (test, ahead_ms, to) in
        [("key_minutes", 600_000, "wallet:ann"), ("key_days", 9 * DAY_MS, "wallet:bob")]
    {
        let node = Node::on(backend, test).await;
        pay_with_late_lines(&node, ahead_ms, to).await;

        // 0.1.1 and 0.1.2 selected a transfer by its own time alone.
        let legs = pay("late", "external:bank", to, 1).legs().to_vec();
        let record = Record::Posting { id: "tx_late".to_owned(), legs, refused: false };
        let ledger = node.ledger().await;
        ledger.forget(&[record], wall().unix_ms() + 1).await.unwrap();
        ledger.close().await;
        drop(ledger);
        step(&node, 2 * DAY_MS).await;

        let ledger = node.ledger().await;
        for outcome in [Post::Posted, Post::Already] {
            assert_eq!(inspect(&ledger).await, [""; 0], "{test}");
            assert_eq!(transfer(&ledger, "late", "external:bank", to, 5).await, Answer::Post(outcome));
        }
    }
}

#[tier::each_store]
#[tokio::test]
async fn late_lines_do_not_hide_that_a_recent_transfer_was_removed(backend: Backend) {
    let node = Node::on(backend, "key_removed").await;
    pay_with_late_lines(&node, 600_000, "wallet:ann").await;
    assert_eq!(node.backdoor().await.write("DELETE FROM postings WHERE id = 'tx_late'").await, 1);

    let ledger = node.ledger().await;
    let again = Request::Transfer(pay("late", "external:bank", "wallet:ann", 1));
    let why = ledger.handle(wall(), &again).await.unwrap_err().to_string();
    assert!(why.contains("posting tx_late is missing, but not its lines"), "{why}");
    assert_eq!(inspect(&ledger).await.len(), 2);
}
