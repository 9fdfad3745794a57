//! A standby takes over, with or without the latest commits.

use firedrill_core::id::NodeId;
use firedrill_core::issuance::fence::PromiseRecord;
use firedrill_core::issuance::window::{Calendar, Epoch};
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_daemon::store::Postgres;
use firedrill_runtime::Store as _;
use serde_json::{Value, json};

use super::server::Server;
use super::{Node, balance, block_on, exits, fund, has_fault, serves, sql};
use crate::failover::patiently;
use crate::ledger::pay;
use crate::support::Daemon;

const LOST: &str = "firedrill_store_lost_transactions_total";

/// Settles one movement in a scope of this node, and returns the session.
fn settle(node: &Daemon, key: &str) -> Value {
    let mut scopes = (0..).map(|number| format!("/netting/scopes/s{number}"));
    let scope = scopes.find(|scope| node.get(&format!("{scope}/owner")).json()["here"] == true).unwrap();
    let movement = json!(pay(key, "external:bank", "wallet:ann", 1));

    patiently("the movement is accepted", || {
        (node.post_json(&format!("{scope}/movements"), &movement).status == 200).then_some(())
    });
    node.post(&format!("{scope}/settle")).json()["session"].clone()
}

fn follow(node: &Daemon, cursor: &str) -> Value {
    node.get(&format!("/netting/settled?cursor={cursor}")).json()
}

fn sessions(answer: &Value) -> Vec<Value> {
    answer["sessions"].as_array().unwrap().iter().map(|one| one["session"].clone()).collect()
}

fn seals_rows(node: &Daemon, count: u64) {
    let rows = || node.get("/audit").json()["rows"].as_u64().unwrap();
    let before = rows();
    patiently("more rows", || (rows() >= before + count).then_some(()));
}

#[tier::needs(postgres)]
#[test]
fn lost_rows_are_rewritten_whether_or_not_the_node_writes_again() {
    for goes_on in [true, false] {
        let server = Server::start("standby_rows");
        let node = Node::issuing("standby-rows", Some(&server.url())).with("ISSUANCE__DETAIL_Z", "1");
        seals_rows(&node.start(), 1);

        // The standby also misses that the node has restarted.
        server.make_standby();
        let mut daemon = node.start();
        seals_rows(&daemon, 3);
        if !goes_on {
            assert_eq!(daemon.post("/issuance/pause").status, 200);
        }
        let shown = daemon.get("/audit").json();

        server.fail_over();
        patiently("the repair", || {
            (daemon.metric("firedrill_store_rewritten_rows_total") >= 3).then_some(())
        });
        if goes_on {
            seals_rows(&daemon, 2);
        }

        daemon.signal("KILL");
        daemon.wait();
        let kept = node.start().get(&format!("/audit?window={}", shown["digest_to"])).json();
        assert_eq!(kept, shown);
    }
}

#[tier::needs(postgres)]
#[test]
fn a_lost_promise_is_rewritten_before_the_next_write() {
    let server = Server::start("standby_promise");
    block_on(async {
        let mut rows =
            Postgres::open(&server.url(), &NodeId::new("a").unwrap(), Calendar::new(0, 1)).await.unwrap();
        server.make_standby();
        let promised = Some(PromiseRecord { epoch: Epoch(7), lasts_us: Some(9) });
        assert_eq!(
            rows.persist(Batch { promised, had_peers: true, ..Batch::default() }).await,
            Written::Durable
        );

        server.fail_over();
        assert_eq!(rows.persist(Batch::default()).await, Written::Refused);
        assert_eq!(rows.persist(Batch::default()).await, Written::Durable);
    });
    assert_eq!(sql(&server.url(), "SELECT epoch::TEXT FROM promised, had_peers"), ["7"]);
}

#[tier::needs(postgres)]
#[test]
fn a_follower_resumes_where_the_histories_part_whichever_node_settles_first() {
    for is_promoted in [true, false] {
        let server = Server::start("standby_follower");
        let nodes = Node::pair("standby-follower", &server.url());
        let [a, b] = nodes.each_ref().map(Node::start);
        let kept = settle(&a, "kept");
        if is_promoted {
            server.make_standby();
        } else {
            server.make_snapshot();
        }
        for key in ["lost", "gone", "undone"] {
            settle(&a, key);
        }
        let seen = follow(&a, "0");

        server.fail_over();
        has_fault(&a, "loss_not_accepted");
        exits(nodes[0].run(&["--accept-loss"]), 0, &["no node refuses it"]);
        let new = [settle(&b, "new"), settle(&b, "newer"), settle(&a, "newest")];
        let refusal = follow(&a, seen["cursor"].as_str().unwrap());
        assert_eq!(refusal["code"], "HISTORY.CHANGED");

        // Without a new timeline, nobody knows where the histories part.
        assert_eq!(refusal["detail"]["resume"].as_u64(), is_promoted.then_some(1));
        assert_eq!(sessions(&follow(&a, "1")), new);
        assert_eq!(sessions(&follow(&a, "0"))[0], kept);
    }
}

#[tier::needs(postgres)]
#[test]
fn lost_transfers_are_counted_and_can_be_repeated() {
    let server = Server::start("standby_transfers");
    let node = Node::netting("standby-transfers", Some(&server.url()));
    let daemon = node.start();
    server.make_standby();
    fund(&daemon, "wallet:ann", 100);
    fund(&daemon, "wallet:ann", 20);

    server.fail_over();
    has_fault(&daemon, "loss_not_accepted");
    exits(node.run(&["--accept-loss"]), 0, &["lacks 2 of"]);
    daemon.logs("callers have to repeat their latest calls");
    fund(&daemon, "wallet:ann", 100);
    assert_eq!(balance(&daemon, "wallet:ann"), 100);
    assert_eq!(daemon.metric(LOST), 2);
    assert_eq!(daemon.get("/health").json()["components"]["store"]["details"]["lost_transactions"], 2);
}

#[tier::needs(postgres)]
#[test]
fn a_crash_and_a_failover_without_loss_need_no_operator_and_report_none() {
    let server = Server::start("standby_whole");
    let [a, b] = Node::pair("standby-whole", &server.url()).map(|node| node.start());
    settle(&a, "first");

    server.crash_and_recover();
    settle(&b, "second");
    let seen = follow(&b, "0");
    assert_eq!(seen["next"], 2, "a crash leaves no number out");

    server.make_standby();
    server.fail_over();
    let third = settle(&a, "third");
    let rest = follow(&a, seen["cursor"].as_str().unwrap());
    assert_eq!(sessions(&rest), [third]);
    assert_eq!(rest["skipped"], 0);

    for node in [a, b] {
        serves(&node);
        assert_eq!(node.metric(LOST), 0);
    }
}
