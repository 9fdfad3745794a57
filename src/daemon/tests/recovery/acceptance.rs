//! `firedrilld --accept-loss` is recorded once in the ledger, and excuses only the transactions that it has shown.

use std::fs;

use super::copies::{copy, spend};
use super::identity::with_state;
use super::server::Server;
use super::takeover::{NEVER, shows, with_takeover};
use super::{Node, balance, block_on, exits, fund, has_fault, says, serves, sql, url_on};
use crate::support::{Backend, Daemon, postgres};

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
    // A node that stops reads the counts of its peers once more, so the command for node a shows all that b has recorded.
    daemons.into_iter().for_each(Daemon::stop);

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

    // That release knew no activation, so the migration activates its dump.
    sql(&consented.url, "DELETE FROM _sqlx_migrations WHERE version >= 10");
    sql(&consented.url, "DROP TABLE ledger_activation, ledger_site");

    write("a.position", 2);
    write("a.accepted", 1);
    serve_once(&consented);
    assert!(!consented.dir.join("state/a.accepted").exists(), "it applies once");

    write("a.position", 2);
    refuses(&accepted);
    accept(&accepted);
    serve_once(&accepted);
}

#[tier::ci]
#[test]
fn an_acceptance_does_not_excuse_what_a_node_has_since_committed_on_the_old_primary() {
    let server = Server::start("acceptance_unseen");
    let [node_a, node_b] = Node::pair("acceptance-unseen", &server.url()).map(with_state);
    let a = node_a.start();
    fund(&a, "wallet:ann", 100);
    server.make_standby();
    fund(&a, "wallet:dan", 1);
    a.stop();

    let promoted = server.serve_promoted();
    exits(node_a.at(&promoted).run(&["--accept-loss"]), 0, &["lacks 1 of", "recorded by: a\n"]);
    let b = node_b.start();
    assert_eq!(spend(&b, "wallet:bob"), 200);
    b.stop();

    let b = node_b.at(&promoted).start();
    has_fault(&b, "loss_not_accepted");
    assert_eq!(spend(&b, "wallet:cy"), 503);

    // Node b has reported its loss in the ledger, so the command for node a shows it.
    exits(node_a.at(&promoted).run(&["--accept-loss"]), 0, &["lacks 2 of", "recorded by: b\n"]);
    serves(&b);
}

#[tier::needs(postgres)]
#[test]
fn a_loss_that_the_position_file_could_not_record_lasts_through_a_restart_and_can_be_accepted() {
    let server = Server::start("acceptance_full");
    let node = with_state(Node::netting("acceptance-full", Some(&server.url())));
    let file = node.dir.join("state/a.position");
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    let before_full = fs::read(&file).unwrap();

    server.make_standby();
    assert_eq!(spend(&daemon, "wallet:bob"), 200);
    server.fail_over();
    has_fault(&daemon, "loss_not_accepted");
    drop(daemon);

    fs::write(&file, &before_full).unwrap();
    has_fault(&node.start(), "loss_not_accepted");

    fs::write(&file, &before_full).unwrap();
    exits(node.run(&["--accept-loss"]), 0, &["lacks 1 of"]);
    assert_eq!(spend(&node.start(), "wallet:cy"), 200);
}

#[tier::ci]
#[test]
fn a_failover_that_undoes_an_eviction_is_a_loss_and_the_operator_is_told_of_it() {
    const UNDONE: &str = "the eviction of node b is undone";

    let server = Server::start("acceptance_eviction");
    let nodes = Node::pair("acceptance-eviction", &server.url()).map(|node| with_takeover(&node, NEVER));
    let daemons = nodes.each_ref().map(Node::start);
    shows(&daemons[0], "nodes", &["a", "b"]);
    fund(&daemons[0], "wallet:ann", 100);

    server.make_standby();
    assert_eq!(daemons[0].post("/netting/nodes/b/evict").status, 200);
    server.fail_over();
    has_fault(&daemons[0], "loss_not_accepted");
    exits(nodes[1].run(&["--accept-loss"]), 0, &["lacks 1 of", UNDONE]);
    daemons[0].logs(UNDONE);
}
