//! A copy of the ledger takes no payments until a majority of its members, a witness of the failover or an operator activates it.

use std::net::TcpListener;

use super::copies::{copy, spend};
use super::defaults::recreate_container;
use super::identity::with_state;
use super::server::Server;
use super::{Node, balance, block_on, exits, fund, has_fault, says, serves, sql};
use crate::failover::patiently;
use crate::support::{Daemon, postgres};

/// The same node behind a firewall: its only seed accepts connections, and never answers.
fn unheard(node: &Node, seed: &TcpListener) -> Node {
    let seed = seed.local_addr().unwrap().to_string();
    node.clone()
        .with("CLUSTER__SEED_PEERS", &seed)
        .with("CLUSTER__BIND_ADDR", "127.0.0.1:0")
        .with("CLUSTER__CLUSTER_NAME", "unheard")
}

fn silent_seed() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").unwrap()
}

/// Starts the nodes, and gives Ann 100.
fn start_funded<const COUNT: usize>(nodes: &[Node; COUNT]) -> [Daemon; COUNT] {
    let daemons = start_members(nodes);
    fund(&daemons[0], "wallet:ann", 100);
    daemons
}

fn start_members<const COUNT: usize>(nodes: &[Node; COUNT]) -> [Daemon; COUNT] {
    let daemons = nodes.each_ref().map(Node::start);
    patiently("all nodes are members", || {
        (sql(&nodes[0].url, "SELECT node FROM ledger_members").len() == COUNT).then_some(())
    });
    daemons.iter().for_each(serves);
    daemons
}

fn refuses(node: &Daemon) {
    has_fault(node, "not_activated");
    assert_eq!(spend(node, "wallet:cy"), 503);
}

#[tier::ci]
#[test]
fn a_node_that_hears_nobody_takes_no_payment_on_any_copy() {
    let server = Server::start("activation_unheard");
    let nodes = Node::pair("activation-unheard", &server.url()).map(with_state);
    let [a, b] = start_funded(&nodes);
    b.stop();

    let dump = copy(&nodes[0], "activation_unheard_dump");
    server.make_standby();
    let promoted = server.serve_promoted();
    assert_eq!(spend(&a, "wallet:bob"), 200);

    let seed = silent_seed();
    let newcomer = Node::netting("activation-unheard-d", None).with("CLUSTER__NODE_ID", "d");
    let newcomer = with_state(newcomer).with("NETTING__NODES", "d");
    for url in [&dump, &promoted] {
        // Node b has seen every transaction of the copy, and none that it lacks.
        let daemons = [unheard(&nodes[1], &seed), unheard(&newcomer, &seed)].map(|node| node.at(url).start());
        daemons.iter().for_each(refuses);
        assert_eq!(daemons.each_ref().map(|node| node.get("/health/ready").status), [200, 503]);
        drop(daemons);

        // Without seeds, it could not have heard anybody.
        refuses(&newcomer.at(url).start());
    }
    serves(&a);
}

#[tier::ci]
#[test]
fn a_majority_that_served_the_original_activates_a_copy_only_while_it_is_connected_at_once() {
    let url = block_on(postgres("activation_majority"));
    let nodes = Node::cluster("activation-majority", &url, ["a", "b", "c"]).map(with_state);
    start_funded(&nodes).into_iter().for_each(Daemon::stop);
    let moved = copy(&nodes[0], "activation_majority_moved");

    // A test cluster has the same ids, and state folders of its own.
    let clones =
        Node::cluster("activation-clones", &moved, ["a", "b", "c"]).map(|node| with_state(node).start());
    clones.iter().for_each(refuses);
    drop(clones);

    let seed = silent_seed();
    let [node_a, node_b, _] = nodes.map(|node| node.at(&moved));
    let a = node_a.start();
    refuses(&a);
    a.stop();

    let b = unheard(&node_b, &seed).start();
    refuses(&b);
    assert_eq!(b.get("/health/ready").status, 200, "the rollout may go on");

    // They need not hear each other.
    let a = node_a.start();
    [&a, &b].into_iter().for_each(serves);
    assert_eq!([spend(&a, "wallet:bob"), spend(&b, "wallet:cy")], [200, 402]);
}

#[tier::ci]
#[test]
fn the_first_node_does_not_activate_a_copy_from_before_the_others_joined() {
    let url = block_on(postgres("activation_early"));
    let [node_a, node_b] = Node::pair("activation-early", &url).map(with_state);
    let lone_a = node_a.clone().with("NETTING__NODES", "a").with("CLUSTER__SEED_PEERS", "");
    let [a] = start_funded(std::array::from_ref(&lone_a));
    let early = copy(&node_a, "activation_early_dump");
    a.stop();

    start_members(&[node_a, node_b]).into_iter().for_each(Daemon::stop);
    refuses(&lone_a.at(&early).start());
}

#[tier::ci]
#[test]
fn the_survivor_of_two_nodes_activates_a_promoted_standby_only_if_it_has_kept_running() {
    for restarts in [false, true] {
        let server = Server::start("activation_survivor");
        let nodes = Node::pair("activation-survivor", &server.url()).map(with_state);
        let [mut a, b] = start_funded(&nodes);
        drop(b);
        server.make_standby();

        if restarts {
            a.stop();
            server.fail_over();
            a = nodes[0].start();
            refuses(&a);
            exits(nodes[0].run(&["--accept-loss"]), 0, &["is now activated"]);
        } else {
            server.fail_over();
        }
        patiently("a payment", || (spend(&a, "wallet:bob") == 200).then_some(()));
        assert_eq!(a.metric("firedrill_store_lost_transactions_total"), 0);
    }
}

#[tier::ci]
#[test]
fn a_new_primary_that_lacks_its_synchronous_standby_is_activated_and_readable() {
    let server = Server::start("activation_synchronous");
    let node = Node::netting("activation-synchronous", Some(&server.url()));
    let [daemon] = start_funded(std::array::from_ref(&node));

    // Only the standby reads this setting, at its start.
    sql(&server.url(), "ALTER SYSTEM SET synchronous_standby_names = '*'");
    server.make_standby();
    server.fail_over();

    daemon.logs("the database is activated");
    assert_eq!(balance(&daemon, "wallet:ann"), 100);
    assert_eq!(spend(&daemon, "wallet:bob"), 503);
    daemon.logs("synchronous standby");
    drop(daemon);
    says(&node.refusal(), &["synchronous standby"]);
}

#[tier::ci]
#[test]
fn nodes_that_have_lost_their_state_folders_need_the_operator_once() {
    let url = block_on(postgres("activation_operator"));
    let nodes = Node::pair("activation-operator", &url);
    start_funded(&nodes).into_iter().for_each(Daemon::stop);
    exits(nodes[0].run(&["--accept-loss"]), 0, &["no loss to accept"]);

    let moved = copy(&nodes[0], "activation_operator_moved");
    nodes.iter().for_each(recreate_container);
    let nodes = nodes.map(|node| node.at(&moved));
    let daemons = nodes.each_ref().map(Node::start);
    daemons.iter().for_each(refuses);
    daemons[0].logs("--accept-loss");

    // No other command activates it.
    exits(nodes[0].run(&["--verify"]), 0, &["it is a copy"]);
    exits(nodes[0].run(&["--accept-loss"]), 0, &["is now activated"]);
    daemons.iter().for_each(serves);
    assert_eq!([spend(&daemons[0], "wallet:bob"), spend(&daemons[1], "wallet:cy")], [200, 402]);

    // A copy of that needs its own activation.
    let again = copy(&nodes[0], "activation_operator_again");
    daemons.into_iter().for_each(Daemon::stop);
    refuses(&nodes[0].at(&again).start());
}
