//! `firedrilld --seal`, which takes whatever the rows say for right.

use super::{Node, balance, fund, stop};
use crate::support::Backend;

const SECRET: &str = "STORE__SECRET";

#[tier::each_store]
#[tokio::test]
async fn a_store_is_sealed_neither_beside_a_node_nor_out_of_its_secret(backend: Backend) {
    let plain = Node::on(backend, "seal").await;
    let node = plain.with(SECRET, "the first secret of the store");
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    let why = node.with(SECRET, "the second secret of the store").run("--seal").unwrap_err();
    assert!(why.contains("is in use by"), "{why}");
    stop(daemon);
    let why = plain.run("--seal").unwrap_err();
    assert!(why.contains("none is set"), "{why}");
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((100, 0)));
}

#[tier::needs(postgres)]
#[tokio::test]
async fn one_seal_does_for_every_node_of_a_postgres() {
    let node = Node::on(Backend::Postgres, "seal_once").await;
    let issuing = node.with("ISSUANCE__ENABLED", "true").with("ISSUANCE__ISSUER", "a");
    let other = issuing.with("CLUSTER__NODE_ID", "b\"'x").with("NETTING__ENABLED", "false");
    for node in [&issuing, &other] {
        stop(node.start());
    }
    let keyed = |node: &Node| node.with(SECRET, "the first secret of the store");
    assert!(keyed(&issuing).refusal().contains("--seal"));
    keyed(&other).run("--seal").unwrap();
    for node in [&issuing, &other] {
        stop(keyed(node).start());
    }
}

#[tokio::test]
async fn a_file_that_does_not_exist_is_neither_repaired_nor_sealed() {
    let node = Node::on(Backend::Sqlite, "repair_nothing").await;
    let why = node.run("--repair").unwrap_err();
    assert!(why.contains("ledger.db"), "{why}");
    assert!(node.run("--seal").unwrap().contains("nothing was sealed"));
    assert!(!node.file().unwrap().exists());
}
