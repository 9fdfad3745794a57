//! Nodes whose URL leads to a copy of their ledger, to another ledger, or to another schema.

use std::process::Command;

use serde_json::json;

use super::defaults::recreate_container;
use super::identity::with_state;
use super::server::Server;
use super::{Node, balance, block_on, exits, fund, has_fault, outcome, says, serves, sql};
use crate::ledger::pay;
use crate::support::{Daemon, postgres};

/// Ann pays all her 100. Returns the status.
pub(super) fn spend(node: &Daemon, payee: &str) -> u16 {
    node.post_json("/netting/transfers", &json!(pay(payee, "wallet:ann", payee, 100))).status
}

fn client(node: &Node, program: &str, args: &[&str]) {
    let mut command = Command::new(program);
    command.args(["--dbname", &node.url]).args(args).current_dir(&node.dir);
    let (code, output) = outcome(command);
    assert_eq!(code, 0, "{output}");
}

/// Dumps the node's database into a new one, and returns the URL of that.
pub(super) fn copy(node: &Node, name: &str) -> String {
    let url = block_on(postgres(name));
    client(node, "pg_dump", &["--format=custom", "--file=dump"]);
    client(&node.at(&url), "pg_restore", &["--single-transaction", "dump"]);
    url
}

#[tier::needs(postgres)]
#[test]
fn the_rollout_of_a_complete_copy_pauses_netting_and_loses_nothing() {
    let url = block_on(postgres("copies_whole"));
    let [node_a, node_b] = Node::pair("copies-whole", &url).map(with_state);
    let a = node_a.start();
    let b = node_b.start();
    serves(&b);
    fund(&a, "wallet:ann", 100);
    let moved = copy(&node_a, "copies_whole_moved");

    a.stop();
    let a = node_a.at(&moved).start();
    assert_eq!(spend(&a, "wallet:bob"), 503);
    has_fault(&a, "peers_differ");
    has_fault(&b, "peers_differ");
    assert_eq!(spend(&b, "wallet:cy"), 503);
    assert_eq!(a.get("/health/ready").status, 200, "the rollout may go on");

    // The pause can begin before b has seen the first deposit. It then has no position file yet, and needs one for its vote.
    let _may_be_missing = std::fs::remove_file(node_b.dir.join("state/b.position"));

    b.stop();
    let b = node_b.at(&moved).start();
    serves(&a);
    assert_eq!([spend(&a, "wallet:bob"), spend(&b, "wallet:cy")], [200, 402]);
}

#[tier::needs(postgres)]
#[test]
fn money_that_was_spent_after_a_copy_was_made_is_not_spent_again() {
    let server = Server::start("copies_old");
    let [node_a, node_b] = Node::pair("copies-old", &server.url());
    let mut a = node_a.start();
    let mut b = node_b.start();
    fund(&a, "wallet:ann", 100);

    let dump = copy(&node_a, "copies_old_dump");
    let empty = block_on(postgres("copies_old_empty"));
    server.make_snapshot();
    assert_eq!(spend(&b, "wallet:cy"), 200);

    for wrong in [&dump, &empty, &server.serve_copy()] {
        a.stop();
        // Without their state folders, the nodes have only each other's word.
        recreate_container(&node_a);
        a = node_a.at(wrong).start();
        assert_eq!(spend(&a, "wallet:bob"), 503);
        has_fault(&a, "ledger_behind");
        assert_eq!(a.get("/health/ready").status, 503, "the rollout has to stop");
        assert_eq!(balance(&b, "wallet:cy"), 100);

        b.stop();
        recreate_container(&node_b);
        b = node_b.at(wrong).start();
        assert_eq!([spend(&a, "wallet:bob"), spend(&b, "wallet:bob")], [503, 503]);

        b.stop();
        b = node_b.start();
        assert_eq!(spend(&b, "wallet:dan"), 402);
    }

    // The documented restore, which gives the payment up on purpose.
    a.stop();
    b.stop();
    exits(node_b.at(&dump).run(&["--accept-loss"]), 0, &["is now activated"]);
    let [a, b] = [node_a, node_b].map(|node| node.at(&dump).start());
    assert_eq!([spend(&a, "wallet:bob"), spend(&b, "wallet:cy")], [200, 402]);
}

#[tier::needs(postgres)]
#[test]
fn a_database_that_is_replaced_under_a_running_node_is_refused_until_the_loss_is_accepted() {
    let url = block_on(postgres("copies_in_place"));
    let node = Node::netting("copies-in-place", Some(&url));
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    client(&node, "pg_dump", &["--format=custom", "--file=dump"]);
    assert_eq!(spend(&daemon, "wallet:cy"), 200);

    client(&node, "pg_restore", &["--clean", "--single-transaction", "dump"]);
    assert_eq!(spend(&daemon, "wallet:bob"), 503);
    has_fault(&daemon, "loss_not_accepted");
    daemon.stop();

    let daemon = node.start();
    has_fault(&daemon, "loss_not_accepted");
    exits(node.run(&["--accept-loss"]), 0, &["lacks 1 of"]);
    serves(&daemon);
    assert_eq!(spend(&daemon, "wallet:bob"), 200);
    block_on(postgres("copies_in_place"));
    has_fault(&daemon, "ledger_replaced");
}

#[tier::needs(postgres)]
#[test]
fn another_sqlite_ledger_in_the_place_of_the_right_one_is_refused() {
    let [own, other] = ["copies-own-file", "copies-other-file"].map(|test| Node::netting(test, None));
    for node in [&own, &other] {
        let daemon = node.start();
        fund(&daemon, "wallet:ann", 100);
        daemon.stop();
    }

    std::fs::copy(other.dir.join("node.db"), own.dir.join("node.db")).unwrap();
    says(&own.refusal(), &["has the ledger", "says that this node used the ledger"]);
}

#[test]
fn every_route_says_that_a_refused_store_has_changed_nothing() {
    let node = Node::netting("copies-refusals", None);
    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    sql(&node.url, "DELETE FROM ledger_writes");
    has_fault(&daemon, "loss_not_accepted");

    let payment = json!(pay("rent", "wallet:ann", "wallet:bob", 1));
    for refusal in [
        daemon.post_json("/netting/transfers", &payment).json(),
        daemon.post_json("/netting/scopes/s/movements", &payment).json(),
        daemon.post_json("/netting/scopes/s/batch", &json!([payment])).json()["results"][0].clone(),
        daemon.post("/netting/reconcile").json(),
        daemon.post("/netting/confirm-clock").json(),
        daemon.get("/netting/statement?account=wallet:ann&currency=EUR").json(),
    ] {
        assert_eq!(refusal["code"], "STORE.UNAVAILABLE");
        says(refusal["error"].as_str().unwrap(), &["refuses its store", "has changed nothing"]);
    }
}

#[tier::needs(postgres)]
#[test]
fn the_ledger_is_found_in_its_schema_whatever_becomes_of_the_search_path() {
    let url = block_on(postgres("copies_schema"));
    let node = Node::netting("copies-schema", Some(&url));
    let ledgers = || sql(&url, "SELECT schemaname::TEXT FROM pg_tables WHERE tablename = 'accounts'").len();
    fund(&node.start(), "wallet:ann", 100);

    for change in
        ["CREATE SCHEMA AUTHORIZATION CURRENT_USER", "ALTER SCHEMA public RENAME TO \"Off \"\"the\"\" path\""]
    {
        sql(&url, change);
        assert_eq!(node.run(&["--repair"]).0, 0);
        assert_eq!(node.run(&["--seal"]).0, 0);
        assert_eq!(balance(&node.start(), "wallet:ann"), 100);
        assert_eq!(ledgers(), 1);
    }
}

#[tier::needs(postgres)]
#[test]
fn an_empty_ledger_never_hides_the_real_one_and_the_operator_chooses_between_two_with_money() {
    let url = block_on(postgres("copies_two_schemas"));
    let node = Node::netting("copies-two-schemas", Some(&url));
    fund(&node.start(), "wallet:ann", 100);

    sql(&url, "CREATE SCHEMA second");
    sql(&url, "ALTER DATABASE copies_two_schemas SET search_path = second, public");
    let separator = if url.contains('?') { '&' } else { '?' };
    let second = node.at(&format!("{url}{separator}options=-csearch_path%3Dsecond"));
    second.start().stop();
    assert_eq!(balance(&node.start(), "wallet:ann"), 100);

    fund(&second.start(), "wallet:ann", 5);
    says(&node.run(&["--repair"]).1, &["public and second each hold a ledger with money", "SET search_path"]);
    sql(&url, "ALTER ROLE CURRENT_USER IN DATABASE copies_two_schemas SET search_path = public");
    assert_eq!(balance(&node.start(), "wallet:ann"), 100);
}

#[tier::needs(postgres)]
#[test]
fn the_ledger_with_money_is_chosen_even_if_the_empty_one_is_older() {
    let url = block_on(postgres("copies_older_empty"));
    let node = Node::netting("copies-older-empty", Some(&url));
    node.start().stop();

    sql(&url, "CREATE SCHEMA second");
    let separator = if url.contains('?') { '&' } else { '?' };
    fund(&node.at(&format!("{url}{separator}options=-csearch_path%3Dsecond")).start(), "wallet:ann", 100);

    sql(&url, "ALTER DATABASE copies_older_empty SET search_path = public, second");
    assert_eq!(balance(&node.start(), "wallet:ann"), 100);
}

#[tier::needs(postgres)]
#[test]
fn a_joining_node_that_lists_only_itself_hears_its_seeds_before_it_serves_a_copy() {
    let url = block_on(postgres("copies_joining"));
    let node_a = Node::netting("copies-joining-a", Some(&url));
    let a = node_a.start();
    fund(&a, "wallet:ann", 100);
    let dump = copy(&node_a, "copies_joining_dump");
    assert_eq!(spend(&a, "wallet:bob"), 200);

    let hub = Daemon::start("copies-joining-hub", "hub", &[a.cluster]);
    crate::support::eventually("the hub has joined", || (a.ids().len() == 2).then_some(()));

    for seed in [a.cluster.to_string(), format!("localhost:{}", a.cluster.port()), hub.cluster.to_string()] {
        let d = Node::netting("copies-joining-d", Some(&dump))
            .with("CLUSTER__NODE_ID", "d")
            .with("NETTING__NODES", "d")
            .with("CLUSTER__SEED_PEERS", &seed)
            // Its first round comes long after its first request.
            .with("CLUSTER__PUSH_INTERVAL_MS", "500")
            .with("CLUSTER__SUSPICION_TIMEOUT_MS", "1500")
            .start();
        assert_eq!(spend(&d, "wallet:cy"), 503, "with the seed {seed}");
        d.stop();
    }
    serves(&a);
}

#[tier::needs(postgres)]
#[test]
fn a_new_node_on_a_complete_copy_stops_nobody_else() {
    let url = block_on(postgres("copies_complete"));
    let [node_a, node_b] = Node::pair("copies-complete", &url);
    let [a, b] = [&node_a, &node_b].map(Node::start);
    serves(&b);
    fund(&a, "wallet:ann", 100);
    let dump = copy(&node_a, "copies_complete_dump");

    let d = Node::netting("copies-complete-d", Some(&dump))
        .with("CLUSTER__NODE_ID", "d")
        .with("NETTING__NODES", "a,b,d")
        .with("CLUSTER__SEED_PEERS", &a.cluster.to_string())
        .start();
    d.logs("netting answers 503");

    assert_eq!(spend(&a, "wallet:bob"), 200, "{}", a.log());
    assert_eq!(spend(&d, "wallet:cy"), 503);
}
