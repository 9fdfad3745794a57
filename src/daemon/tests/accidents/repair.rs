//! `firedrilld --repair` on rows that it cannot verify.

use firedrill_core::netting::movement::Link;
use serde_json::Value;

use super::{Node, balance, fund, pay, settle_one};
use crate::support::Backend;

const TRUST: &str = "--repair --trust-unverified";

/// A node with a secret, killed while a payment of 100 from Ann to Bob is unsettled. Ann has 101.
async fn killed(backend: Backend, test: &str) -> Node {
    let node = Node::on(backend, test).await;
    let node = node.with("STORE__SECRET", "the secret of the store");
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    settle_one(&daemon, "settled");

    let record = |movement| daemon.post_json("/netting/scopes/s/movements", &movement).status;
    assert_eq!(record(pay("k", "wallet:ann", "wallet:bob", 100)), 200);
    assert_eq!(record(pay("poor", "wallet:dan", "wallet:bob", 1)), 402);
    node
}

async fn edit(node: &Node, statement: &str) {
    let mut backdoor = node.backdoor().await;
    if node.file().is_none() {
        // Triggers would refuse rows that look like those of release 0.1.0.
        backdoor.write("SET session_replication_role = replica").await;
    }
    assert!(backdoor.write(statement).await > 0, "{statement}");
}

async fn checksums(node: &Node) -> Vec<String> {
    let tables = ["sessions", "movements", "accounts", "lines", "postings", "positions", "results"];
    let selects = tables.map(|table| format!("SELECT CAST(seal AS TEXT) FROM {table}"));
    node.backdoor().await.read(&(selects.join(" UNION ALL ") + " ORDER BY 1")).await.unwrap()
}

/// Asserts that the command fails, says all of this, and seals nothing.
async fn assert_refused(node: &Node, flags: &str, says: &[&str]) {
    let before = checksums(node).await;
    let why = node.run(flags).unwrap_err();

    assert!(says.iter().all(|text| why.contains(text)), "{says:?}: {why}");
    assert_eq!(checksums(node).await, before);
}

#[tier::each_store]
#[tokio::test]
async fn an_edited_payee_is_listed_and_sealed_only_on_request(backend: Backend) {
    let node = killed(backend, "payee").await;
    let link = Link::GENESIS.then(&crate::ledger::pay("k", "wallet:ann", "wallet:cy", 100));
    edit(
        &node,
        &format!("UPDATE movements SET legs = replace(legs, 'bob', 'cy'), link = '{link}' WHERE key = 'k'"),
    )
    .await;
    edit(&node, &format!("UPDATE sessions SET head = '{link}' WHERE phase = 'open'")).await;

    assert_refused(&node, "--repair", &["the row of sessions", "key k:", "wallet:cy", TRUST]).await;
    assert_refused(&node, "--trust-unverified --seal", &["cannot be used with"]).await;

    let done = node.run(TRUST).unwrap();
    assert!(done.contains("2 unverified rows") && done.contains("wallet:cy"), "{done}");
    node.run("--repair").unwrap();
}

#[tier::each_store]
#[tokio::test]
async fn a_forged_posting_without_a_time_makes_no_money(backend: Backend) {
    let node = killed(backend, "forged").await;
    let legs = &pay("forged", "external:bank", "wallet:ann", 900)["legs"];
    edit(
        &node,
        &format!(
            "INSERT INTO postings (id, legs, refused, at_ms, seal) VALUES ('tx_forged', '{legs}', 0, 0, 0)"
        ),
    )
    .await;
    assert_refused(&node, "--repair", &["postings with id tx_forged", "900"]).await;

    edit(&node, "DELETE FROM postings WHERE id = 'tx_forged'").await;
    node.run("--repair").unwrap();
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((101, 100)));
}

#[tier::each_store]
#[tier::ci]
#[tokio::test]
async fn blank_checksums_are_listed_unless_the_rows_can_be_rebuilt(backend: Backend) {
    let node = killed(backend, "blank").await;
    for table in ["sessions", "movements", "postings", "lines", "results", "ledger_copy"] {
        edit(&node, &format!("UPDATE {table} SET seal = 0")).await;
        assert_refused(&node, "--repair", &[&format!("the row of {table}")]).await;
        node.run(TRUST).unwrap();
    }

    for flags in ["--repair", TRUST] {
        edit(&node, "UPDATE accounts SET minor = 900, seal = 0").await;
        edit(&node, "UPDATE positions SET need = 0, seal = 0").await;
        edit(&node, "UPDATE ledger_clock SET seal = 0").await;
        node.run(flags).unwrap();
        assert_eq!(balance(&node.start(), "wallet:ann"), Ok((101, 100)));
    }
}

#[tier::each_store]
#[tokio::test]
async fn rows_that_contradict_the_ledger_are_not_accepted_even_on_request(backend: Backend) {
    let node = killed(backend, "contradicts").await;
    edit(&node, "UPDATE lines SET balance = 900 WHERE account = 'wallet:ann' AND number = 2").await;
    assert_refused(&node, TRUST, &["would not follow", "balance 900"]).await;
}

#[tier::each_store]
#[tokio::test]
async fn no_row_hides_behind_many_others(backend: Backend) {
    let node = Node::on(backend, "many").await;
    let batch = (0..150).map(|n| pay(&format!("k{n}"), "external:bank", "wallet:ann", 1)).collect();
    assert_eq!(node.start().post_json("/netting/scopes/s/batch", &Value::Array(batch)).status, 200);
    edit(&node, "UPDATE movements SET seal = 0").await;

    let why = node.run("--repair").unwrap_err();
    assert_eq!(why.matches("the row of movements").count(), 150, "{why}");
}
