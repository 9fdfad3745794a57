//! Settings that give stored amounts their meaning.

use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::{Answer, Request};

use super::{Node, stop};
use crate::ledger::ask;
use crate::support::Backend;

fn crediting(node: &Node) -> Node {
    node.with("NETTING__CREDIT__ACCOUNT", "wallet:treasury").with("NETTING__CREDIT__CURRENCY", "ZEQ")
}

#[tier::each_store]
#[tokio::test]
async fn a_node_with_another_meaning_for_the_amounts_does_not_start(backend: Backend) {
    let plain = Node::on(backend, "settings").await;
    let node = crediting(&plain).with("ISSUANCE__ENABLED", "true").with("ISSUANCE__ISSUER", "b");
    stop(node.start());
    for (key, value, told) in [
        ("NETTING__CREDIT__PLACES", "6", "netting.credit.places = 2, and this node has 6"),
        ("NETTING__CREDIT__CURRENCY", "EUR", "netting.credit.currency = ZEQ, and this node has EUR"),
        ("ISSUANCE__GENESIS_MS", "5", "issuance.genesis_ms = 0, and this node has 5"),
        ("ISSUANCE__WIDTH", "2", "issuance.width = 1, and this node has 2"),
    ] {
        let why = node.with(key, value).refusal();
        assert!(why.contains(told) && why.contains("set it to"), "{why}");
    }
    stop(node.with("NETTING__CREDIT__ACCOUNT", "wallet:another").start());
    stop(plain.start());

    let six = node.with("NETTING__CREDIT__PLACES", "6");
    assert!(six.refusal().contains("run `DELETE FROM ledger_settings`"), "nothing is credited yet");
    assert_eq!(node.backdoor().await.write("DELETE FROM ledger_settings").await, 4);
    stop(six.start());
    assert!(node.refusal().contains("places = 6, and this node has 2"));
}

#[tier::each_store]
#[tokio::test]
async fn a_ledger_without_stored_settings_adopts_them_once_if_they_fit_its_credits(backend: Backend) {
    let node = Node::on(backend, "adopts").await;
    let ledger = node.ledger().await;
    let (account, currency) = (Account::new("wallet:treasury").unwrap(), Currency::new("ZEQ").unwrap());
    assert_eq!(
        ask(&ledger, &Request::Credit { account, currency, issued: 5 }).await,
        Answer::Credited { minor: 5 }
    );
    ledger.close().await;
    drop(ledger);
    let node = crediting(&node);
    let why = node.with("NETTING__CREDIT__CURRENCY", "EUR").with("NETTING__CREDIT__PLACES", "0").refusal();
    assert!(why.contains("currency = ZEQ, and this node has EUR") && !why.contains("DELETE"), "{why}");
    let daemon = node.with("NETTING__CREDIT__PLACES", "3").start();
    assert!(daemon.log().contains("cannot tell whether its credits"), "{}", daemon.log());
    stop(daemon);
    assert!(node.refusal().contains("places = 3, and this node has 2"));
}
