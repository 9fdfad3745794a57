//! `firedrilld --accept-loss` is recorded once in the ledger, and excuses only the positions from before it.

use std::fs;

use super::copies::{copy, spend};
use super::identity::with_state;
use super::server::Server;
use super::{Node, balance, block_on, exits, fund, has_fault, says, serves, sql, url_on};
use crate::support::{Backend, postgres};

/// The same node on a copy of its store.
fn on_copy(node: &Node, name: &str) -> Node {
    if !node.url.starts_with("sqlite:") {
        return node.at(&copy(node, name));
    }

    let file = node.dir.join(format!("{name}.db"));
    exits(node.run(&["--backup", file.to_str().unwrap()]), 0, &[]);
    node.at(&format!("sqlite:{}", file.display()))
}

fn refuses(node: &Node) {
    if node.url.starts_with("sqlite:") {
        says(&node.refusal(), &["--accept-loss"]);
    } else {
        has_fault(&node.start(), "loss_not_accepted");
    }
}

fn accept(node: &Node) {
    exits(node.run(&["--accept-loss"]), 0, &["no node refuses it"]);
}

/// Starts the node once, so that it records the position of this store.
fn serve_once(node: &Node) {
    let daemon = node.start();
    assert_eq!(balance(&daemon, "wallet:ann"), 100);
    daemon.stop();
}

/// A node whose store has one transaction more than each of these copies.
fn with_copies<const COUNT: usize>(test: &str, url: Option<&str>) -> (Node, [Node; COUNT]) {
    let node = with_state(Node::netting(test, url));
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);

    let copies = std::array::from_fn(|number| on_copy(&node, &format!("{test}_{number}")));
    fund(&daemon, "wallet:dan", 1);
    daemon.stop();
    (node, copies)
}

#[tier::ci]
#[test]
fn a_node_that_missed_the_restore_needs_no_operator_and_stops_nobody() {
    let server = Server::start("acceptance_missed");
    let [node_a, node_b] = Node::pair("acceptance-missed", &server.url()).map(with_state);
    let daemons = [node_a.start(), node_b.start()];
    fund(&daemons[0], "wallet:ann", 100);
    server.make_snapshot();
    for (daemon, wallet) in daemons.iter().zip(["wallet:dan", "wallet:eve"]) {
        fund(daemon, wallet, 1);
    }
    drop(daemons);

    server.fail_over();
    accept(&node_a);
    exits(node_b.run(&["--accept-loss"]), 0, &["already accepted"]);
    let a = node_a.start();
    serves(&a);

    let b = node_b.start();
    serves(&b);
    server.crash_and_recover();
    [&a, &b].into_iter().for_each(serves);
    assert_eq!([spend(&a, "wallet:bob"), spend(&b, "wallet:cy")], [200, 402]);
    assert!(b.metric("firedrill_store_lost_transactions_total") > 0);
    assert_eq!(sql(&server.url(), "SELECT node FROM ledger_acceptances"), ["a"]);
}

#[tier::each_store]
#[tier::ci]
#[test]
fn a_ledger_from_before_the_acceptance_is_a_loss_even_if_it_has_as_many_transactions(backend: Backend) {
    let url = url_on(backend, "acceptance_before");
    let (original, [restored, from_before]) = with_copies("acceptance_before", url.as_deref());
    accept(&restored);
    serve_once(&restored);

    refuses(&from_before);
    refuses(&original);
    accept(&from_before);
    serve_once(&from_before);
    exits(from_before.run(&["--verify"]), 0, &["accepted loss: at 1 transactions, for node a"]);
}

#[tier::each_store]
#[tier::ci]
#[test]
fn a_node_that_has_served_one_of_two_accepted_copies_refuses_the_other(backend: Backend) {
    let url = url_on(backend, "acceptance_two");
    let (_, [first, second]) = with_copies("acceptance_two", url.as_deref());
    accept(&first);
    accept(&second);
    serve_once(&first);

    refuses(&second);
    accept(&second);
    serve_once(&second);
    refuses(&first);
}

#[tier::needs(postgres)]
#[test]
fn an_accepted_copy_is_a_loss_again_once_the_node_has_gone_on_with_the_original() {
    let (original, [restored]) = with_copies("acceptance_undone", None);
    accept(&restored);
    assert_eq!(spend(&original.start(), "wallet:bob"), 200);

    refuses(&restored);
    accept(&restored);
    serve_once(&restored);
}

#[tier::needs(postgres)]
#[test]
fn the_position_file_and_the_consent_of_release_0_1_4_keep_their_meaning() {
    let url = block_on(postgres("acceptance_released"));
    let (_, [consented, accepted]) = with_copies("acceptance_released", Some(&url));

    let id = sql(&url, "SELECT lpad(to_hex(id), 16, '0') FROM sealed").remove(0);
    let write = |name: &str, writes: u64| {
        let text =
            format!("{{\"format\":1,\"ledger_id\":\"{id}\",\"reported_total\":0}}\n[\"a\",0,{writes}]\n");
        fs::write(consented.dir.join("state").join(name), text).unwrap();
    };

    write("a.position", 2);
    write("a.accepted", 1);
    serve_once(&consented);
    assert!(!consented.dir.join("state/a.accepted").exists(), "it applies once");

    write("a.position", 2);
    refuses(&accepted);
    accept(&accepted);
    serve_once(&accepted);
}
