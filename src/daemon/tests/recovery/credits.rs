//! Credits go on after a node is renamed or a currency is exhausted, or the node says why not, and its advice works.

use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::movement::MINOR_MAX;
use serde_json::json;

use super::{Node, balance, block_on, exits, fund, has_fault, serves, sql, url_on};
use crate::failover::patiently;
use crate::ledger::pay;
use crate::support::{Backend, Daemon, eventually, postgres};

/// Credits lag behind the tip by this many windows.
const SILENCE: u64 = 4;

fn crediting(node: Node) -> Node {
    node.issues()
        .with("ISSUANCE__SILENCE_Z", &SILENCE.to_string())
        .with("NETTING__CREDIT__ACCOUNT", "wallet:treasury")
        .with("NETTING__CREDIT__CURRENCY", "ZEQ")
}

fn treasury(node: &Daemon, currency: &str) -> u64 {
    let answer = node.get("/netting/balances?account=wallet:treasury").json();
    answer["balances"]["wallet:treasury"][currency]["minor"].as_u64().unwrap_or(0)
}

fn rows(node: &Daemon) -> u64 {
    node.get("/audit").json()["rows"].as_u64().unwrap()
}

/// Runs until there are so many rows, and restarts, because a node credits at its start. Returns what is credited then.
fn credit_rows(node: &Node, count: u64) -> u64 {
    let daemon = node.start();
    patiently("rows", || (rows(&daemon) >= count).then_some(()));
    let before = treasury(&daemon, "ZEQ");
    daemon.stop();

    let daemon = node.start();
    let credited =
        eventually("a credit", || Some(treasury(&daemon, "ZEQ")).filter(|credited| *credited > before));
    daemon.stop();
    credited
}

#[tier::each_store]
#[tier::nightly]
#[test]
fn a_lone_node_with_a_new_id_says_why_credits_stop_and_goes_on_under_its_old_id(backend: Backend) {
    let url = url_on(backend, "credits_renamed");
    let node = crediting(Node::netting("credits-renamed", url.as_deref()));
    credit_rows(&node, SILENCE + 1);

    let keys = ["CLUSTER__NODE_ID", "ISSUANCE__ISSUER", "NETTING__NODES"];
    let renamed = keys.into_iter().fold(node.clone(), |node, key| node.with(key, "new")).start();
    has_fault(&renamed, "issuer_gone");
    let held = rows(&renamed);
    assert!(held > SILENCE);
    renamed.stop();

    credit_rows(&node, held + 2);
}

#[tier::nightly]
#[test]
fn nodes_that_all_have_new_ids_go_on_from_the_rows_of_the_former_one() {
    let url = block_on(postgres("credits_replaced"));
    let keys = ["CLUSTER__NODE_ID", "ISSUANCE__ISSUER", "NETTING__NODES"];
    let former = crediting(Node::netting("credits-former", Some(&url)));
    let credited =
        credit_rows(&keys.into_iter().fold(former, |node, key| node.with(key, "old")), SILENCE + 1);

    let [node_a, node_b] = Node::pair("credits-replaced", &url).map(crediting);
    let a = node_a.start();
    let _b = node_b.start();
    patiently("a takeover", || (a.get("/lease").json()["lease"]["epoch"] == 1).then_some(()));
    a.stop();

    let a = node_a.start();
    eventually("more credits", || (treasury(&a, "ZEQ") > credited).then_some(()));
}

#[tier::nightly]
#[test]
fn lost_rows_that_were_credited_are_reported_while_payments_go_on() {
    let node = crediting(Node::netting("credits-ahead", None));
    credit_rows(&node.clone().with("ISSUANCE__RATE", "1000"), SILENCE + 1);
    sql(&node.url, "DELETE FROM spine");

    let daemon = node.start();
    has_fault(&daemon, "credits_ahead");
    fund(&daemon, "wallet:ann", 100);
    daemon.stop();
    serves(&node.with("NETTING__CREDIT__ACCOUNT", "").with("NETTING__CREDIT__CURRENCY", "").start());
}

#[tier::each_store]
#[tier::nightly]
#[test]
fn a_new_currency_takes_over_from_an_exhausted_one_and_no_window_is_credited_twice(backend: Backend) {
    let url = url_on(backend, "credits_exhausted");
    let old =
        crediting(Node::netting("credits-exhausted", url.as_deref())).with("NETTING__CREDIT__PLACES", "12");
    let new = old.clone().with("NETTING__CREDIT__CURRENCY", "ZEQ2").with("NETTING__CREDIT__PLACES", "2");
    credit_rows(&old, SILENCE + 1);

    let daemon = old.with("ISSUANCE__RATE", "10000000").start();
    has_fault(&daemon, "currency_exhausted");
    daemon.stop();

    let tip = sql(&new.url, "SELECT CAST(MAX(\"window\") AS TEXT) FROM spine")[0].parse::<u64>().unwrap();
    let daemon = new.start();
    let cents = eventually("a credit", || Some(treasury(&daemon, "ZEQ2")).filter(|cents| *cents > 0));
    serves(&daemon);

    let audit = daemon.get(&format!("/audit?window={}", tip - SILENCE)).json();
    let supply = audit["supply"].as_str().unwrap().parse::<Decimal>().unwrap().units();
    let cent = 10_u128.pow(10);
    let credited = u128::from(treasury(&daemon, "ZEQ")) + u128::from(cents) * cent;
    assert!(credited <= supply && supply - credited < 2 * cent, "{credited} of {supply}");
}

/// Starts a node whose treasury cannot hold another cent, and waits until it says so.
fn with_full_treasury(test: &str) -> (Node, Daemon) {
    let issuing = Node::issuing(test, None).with("ISSUANCE__SILENCE_Z", &SILENCE.to_string());
    let daemon = issuing.start();
    fund(&daemon, "wallet:treasury", 7);
    patiently("rows", || (rows(&daemon) > SILENCE).then_some(()));
    daemon.stop();

    // Filling it through the API would take over 9,000 transfers.
    let full = i64::MAX;
    sql(&issuing.url, &format!("UPDATE postings SET legs = replace(legs, '7', '{full}')"));
    sql(
        &issuing.url,
        &format!("UPDATE lines SET minor = sign(minor) * {full}, balance = sign(minor) * {full}"),
    );
    sql(&issuing.url, &format!("UPDATE accounts SET minor = sign(minor) * {full}"));
    assert_eq!(issuing.run(&["--seal"]).0, 0);

    let node = crediting(issuing).with("NETTING__CREDIT__CURRENCY", "EUR");
    let daemon = node.start();
    has_fault(&daemon, "credit_account_full");
    (node, daemon)
}

#[tier::nightly]
#[test]
fn credits_to_a_full_account_go_on_without_a_restart_once_money_is_transferred_out() {
    let (_, daemon) = with_full_treasury("credits-full-transfer");

    let transfer = json!(pay("out", "wallet:treasury", "wallet:vault", MINOR_MAX));
    assert_eq!(daemon.post_json("/netting/transfers", &transfer).status, 200);

    serves(&daemon);
    assert!(treasury(&daemon, "EUR") > (i64::MAX - MINOR_MAX).cast_unsigned());
}

#[tier::nightly]
#[test]
fn credits_to_a_full_account_go_on_in_another_account() {
    let (node, daemon) = with_full_treasury("credits-full-other");
    daemon.stop();

    let daemon = node.with("NETTING__CREDIT__ACCOUNT", "wallet:second").start();
    eventually("a credit", || balance(&daemon, "wallet:second").as_i64().filter(|minor| *minor > 0));
    serves(&daemon);
    assert_eq!(balance(&daemon, "wallet:treasury"), i64::MAX);
}

#[tier::ci]
#[test]
fn a_second_ledger_is_not_credited_even_while_only_a_node_without_a_ledger_remembers_the_first() {
    let named = |id: &str| {
        let node = crediting(Node::netting(&format!("credits-second-{id}"), None));
        node.with("CLUSTER__NODE_ID", id).with("NETTING__NODES", id)
    };
    let joining = |node: Node, peer: &Daemon| node.with("CLUSTER__SEED_PEERS", &peer.cluster.to_string());

    // Node c has only the rows.
    let node_a = named("a");
    let credited = credit_rows(&node_a, SILENCE + 1);
    let a = node_a.start();
    let node_c = named("c").with("NETTING__ENABLED", "false");
    let c = joining(node_c.clone(), &a).start();
    patiently("the rows on c", || (rows(&c) > SILENCE + 1).then_some(()));
    patiently("the record of c", || has_state(&node_c, "c.credit").then_some(()));
    a.stop();
    c.stop();

    let c = node_c.start();
    let node_b = joining(named("b"), &c);
    let b = node_b.start();
    patiently("the rows on b", || (rows(&b) > SILENCE + 1).then_some(()));
    has_fault(&b, "credited_elsewhere");
    patiently("the record of b", || has_state(&node_b, "b.credit").then_some(()));
    b.stop();

    // A node credits at its start, before it hears anybody.
    let b = node_b.start();
    has_fault(&b, "credited_elsewhere");
    b.stop();
    assert_eq!(sql(&node_b.url, "SELECT account FROM accounts"), [""; 0]);

    exits(node_b.run(&["--accept-loss"]), 0, &["receives all issued currency"]);
    let b = node_b.start();
    eventually("the credit", || (treasury(&b, "ZEQ") >= credited).then_some(()));
    has_fault(&joining(node_a, &b).start(), "credited_elsewhere");
}

/// Whether a default state folder of the node has this file.
fn has_state(node: &Node, name: &str) -> bool {
    let folders = std::fs::read_dir(node.dir.join(crate::support::STATE_HOME).join("firedrill")).unwrap();
    folders.map(|folder| folder.unwrap().path().join(name)).any(|file| file.exists())
}
