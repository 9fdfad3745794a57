//! Take-over between real nodes on one PostgreSQL. The drills in `scenarios/netting` cover its timing.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use firedrill_core::netting::takeover::PROBE_INTERVAL;
use serde_json::{Value, json};

use super::{Node, balance, block_on, exits, in_transaction, says, serves, sql};
use crate::failover::patiently;
use crate::ledger::pay;
use crate::netting::document::Document;
use crate::support::{Answer, Daemon, free_addr, postgres};

pub(super) fn with_takeover(node: &Node, timeout_ms: &str) -> Node {
    node.clone()
        .with("NETTING__TAKEOVER_AFTER_MS", timeout_ms)
        .with("NETTING__SWEEP__SETTLE_OLDER_THAN_MS", "120000")
}

/// No heartbeat times out during a test.
pub(super) const NEVER: &str = "600000";

pub(super) fn shows(node: &Daemon, field: &str, names: &[&str]) {
    patiently(&format!("{field} is {names:?}"), || {
        let health = node.get("/health").json();
        (health["components"]["netting:takeover"]["details"][field] == json!(names)).then_some(())
    });
}

fn start_pair(test: &str, url: &str, timeout_ms: &str) -> [Daemon; 2] {
    let daemons = Node::pair(test, url).map(|node| with_takeover(&node, timeout_ms).start());
    for daemon in &daemons {
        shows(daemon, "nodes", &["a", "b"]);
        serves(daemon);
    }
    daemons
}

fn own_scope(node: &Daemon) -> String {
    let mut scopes = (0..100).map(|number| format!("/netting/scopes/s{number}"));
    scopes.find(|scope| node.get(&format!("{scope}/owner")).json()["here"] == true).unwrap()
}

fn record(node: &Daemon, scope: &str, key: &str) -> Answer {
    node.post_json(&format!("{scope}/movements"), &json!(pay(key, "external:bank", "wallet:ann", 1)))
}

fn set_nodes(node: &Daemon) -> Value {
    node.post_json("/netting/nodes", &json!({"nodes": ["a", "b"]})).json()
}

#[test]
fn it_needs_postgresql_a_sweep_and_a_sensible_timeout() {
    let node = Node::netting("takeover-settings", None);
    let unswept = node.clone().with("NETTING__TAKEOVER_AFTER_MS", "5000");

    for (node, why) in [
        (with_takeover(&node, "5000"), "name a PostgreSQL"),
        (with_takeover(&node, "4999"), "would look like a dead node"),
        (unswept, "needs netting.sweep.settle_older_than_ms"),
    ] {
        exits(node.run(&["--check"]), 2, &[why]);
        says(&node.refusal(), &[why]);
    }
}

#[tier::needs(postgres)]
#[test]
fn it_begins_once_all_nodes_have_the_key_and_ends_when_one_drops_it() {
    let url = block_on(postgres("takeover_rollout"));
    let [a, b] = Node::pair("takeover-rollout", &url);

    let first = with_takeover(&a, NEVER).start();
    let second = b.start();
    shows(&first, "waiting_for", &["b"]);
    assert_eq!(first.metric("firedrill_netting_takeover_waiting_for"), 1);

    second.stop();
    let second = with_takeover(&b, NEVER).start();
    shows(&first, "nodes", &["a", "b"]);
    assert_eq!(set_nodes(&first)["code"], "LIST.MANAGED");

    let stranger = Node::netting("takeover-stranger", Some(&url)).with("CLUSTER__NODE_ID", "c");
    says(&stranger.with("NETTING__NODES", "c").refusal(), &["c would ignore its node list"]);

    let scope = own_scope(&second);
    second.stop();
    shows(&first, "nodes", &["a"]);
    assert_eq!(record(&first, &scope, "handed-over").status, 200);

    let _second = b.start();
    shows(&first, "waiting_for", &["b"]);
    assert_eq!(record(&first, &scope, "returned").status, 421);
    assert_eq!(set_nodes(&first)["nodes"], json!(["a", "b"]));
}

#[tier::needs(postgres)]
#[test]
fn a_node_that_the_others_have_not_configured_also_ends_it_until_it_has_the_key_again() {
    let url = block_on(postgres("takeover_added"));
    let [a, b] = Node::pair("takeover-added", &url);
    let first = with_takeover(&a.with("NETTING__NODES", "a"), NEVER).start();
    shows(&first, "nodes", &["a"]);

    let added = with_takeover(&b, NEVER).start();
    patiently("b sends a heartbeat", || sql(&url, "SELECT node FROM takeover_nodes WHERE node = 'b'").pop());
    added.stop();

    let added = b.start();
    shows(&first, "waiting_for", &["b"]);
    added.stop();

    let _added = with_takeover(&b, NEVER).start();
    shows(&first, "waiting_for", &[]);
}

#[tier::needs(postgres)]
#[test]
fn a_former_owner_that_has_not_seen_the_new_list_cannot_append() {
    let url = block_on(postgres("takeover_fence"));
    let [a, b] = start_pair("takeover-fence", &url, NEVER);
    let scope = own_scope(&b);
    assert_eq!(record(&b, &scope, "before").status, 200);

    // This lock holds up the heartbeats through which b would learn of the change.
    in_transaction(&url, "BEGIN; SELECT FROM takeover_nodes WHERE node = 'b' FOR UPDATE", || {
        sql(&url, r#"UPDATE takeover_list SET version = 2, nodes = '["a"]'"#);
        assert_eq!(record(&b, &scope, "after").json()["code"], "STORE.UNAVAILABLE");
        assert_eq!(sql(&url, "SELECT key FROM movements"), ["before"]);
    });

    shows(&a, "nodes", &["a"]);
    assert_eq!(record(&a, &scope, "after").status, 200);
}

#[tier::needs(postgres)]
#[test]
fn an_append_waits_for_a_change_of_the_list_that_is_under_way() {
    let url = block_on(postgres("takeover_lock"));
    let [_a, b] = start_pair("takeover-lock", &url, NEVER);
    let scope = own_scope(&b);
    assert_eq!(record(&b, &scope, "before").status, 200);

    let change = r#"DO $$ BEGIN
        LOCK takeover_list IN EXCLUSIVE MODE;
        UPDATE takeover_list SET version = 2, nodes = '["a"]';
        PERFORM pg_sleep(1.5);
    END $$"#;
    let sleepers =
        "SELECT 'yes' FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";

    std::thread::scope(|threads| {
        let changing = threads.spawn(|| sql(&url, change));
        patiently("the change begins", || {
            (changing.is_finished() || !sql(&url, sleepers).is_empty()).then_some(())
        });
        assert_ne!(record(&b, &scope, "during").status, 200);
    });
    assert_eq!(sql(&url, "SELECT key FROM movements"), ["before"]);
}

#[tier::ci]
#[test]
fn the_scope_of_a_killed_node_takes_payments_again_and_remembers_its_keys() {
    let url = block_on(postgres("takeover_kill"));
    let [a, b] = start_pair("takeover-kill", &url, "5000");
    let scope = own_scope(&b);
    assert_eq!(record(&b, &scope, "first").status, 200);

    drop(b);
    shows(&a, "nodes", &["a"]);
    for key in ["first", "second"] {
        assert_eq!(record(&a, &scope, key).status, 200);
    }

    assert_eq!(a.post(&format!("{scope}/settle")).status, 200);
    patiently("both sessions are settled", || (balance(&a, "wallet:ann") == 2).then_some(()));
}

#[tier::needs(postgres)]
#[test]
fn an_eviction_moves_the_scopes_and_outlasts_a_restart() {
    let url = block_on(postgres("takeover_evict"));
    let [first, second] = Node::pair("takeover-evict", &url).map(|node| with_takeover(&node, NEVER));
    let refuses = |node: &Daemon, path: &str, why: &str| {
        let answer = node.post(path);
        assert_eq!((answer.status, &answer.json()["code"]), (409, &json!("EVICTION.REFUSED")), "{answer:?}");
        says(&answer.body, &[why]);
    };

    let [a, b] = [&first, &second].map(Node::start);
    shows(&b, "nodes", &["a", "b"]);
    serves(&a);
    serves(&b);
    let scope = own_scope(&b);
    assert_eq!(record(&b, &scope, "before").status, 200);

    refuses(&a, "/netting/nodes/z/evict", "check the id");
    for _ in 0..2 {
        let answer = a.post("/netting/nodes/b/evict");
        Document::of(&a).check("post", "/netting/nodes/{node}/evict", &answer);
        assert_eq!(answer.json(), json!({"nodes": ["a"], "evicted": ["b"]}));
    }
    refuses(&a, "/netting/nodes/a/evict", "the last node");
    shows(&a, "nodes", &["a"]);
    assert_eq!(record(&a, &scope, "after").status, 200);

    b.stop();
    let b = second.start();
    patiently("b fails its probe", || b.get("/health/commit").body.contains("evicted").then_some(()));
    assert_eq!(b.metric("firedrill_netting_takeover_evicted"), 1);
    patiently("a rollout goes on", || (b.get("/health/ready").status == 200).then_some(()));

    let answer = b.post("/netting/nodes/b/readmit");
    Document::of(&b).check("post", "/netting/nodes/{node}/readmit", &answer);
    assert_eq!(answer.json()["evicted"], json!([]));
    serves(&b);
}

fn start_forwarding(node: &Node) -> Daemon {
    let mut command = with_takeover(node, "5000").command();
    command.arg("--forward");
    Daemon::spawn(command)
}

#[tier::ci]
#[test]
fn a_node_that_publishes_a_wrong_address_is_removed_although_its_gossip_works() {
    let url = block_on(postgres("takeover_probe"));
    let [first, second, third] = Node::cluster("takeover-probe", &url, ["a", "b", "c"]);
    let [a, _b] = [&first, &second].map(start_forwarding);
    let at = |address| start_forwarding(&third.clone().with("CLUSTER__FACTS", &format!("http={address}")));

    // The wrong process answers the probes.
    let c = at(a.admin);
    shows(&a, "nodes", &["a", "b", "c"]);
    shows(&a, "nodes", &["a", "b"]);
    // The reports can precede the removal, which c reads only with its next heartbeat.
    shows(&c, "nodes", &["a", "b"]);
    shows(&c, "unreachable", &["a", "b"]);
    assert_eq!(a.ids(), ["a", "b", "c"]);
    for probe in ["/health/commit", "/health/ready"] {
        says(&c.get(probe).body, &["do not reach this node"]);
    }
    a.logs("another process answers at");

    c.stop();
    let c = at(free_addr());
    shows(&a, "unreachable", &["c"]);
    assert_eq!([c.get("/health/ready").status, c.get("/health/commit").status], [503; 2]);

    assert_eq!(a.post("/netting/nodes/c/evict").status, 200);
    shows(&c, "evicted", &["c"]);
    says(&c.get("/health/ready").body, &["do not reach this node"]);
    assert_eq!(a.post("/netting/nodes/c/readmit").status, 200);

    c.stop();
    let c = start_forwarding(&third);
    shows(&a, "nodes", &["a", "b", "c"]);
    serves(&c);
    assert_eq!(record(&a, &own_scope(&c), "forwarded").status, 200);
}

/// Relays connections to `server`. While the returned flag is set, it closes new ones at once, and leaves established ones alone.
fn firewall(listener: TcpListener, server: SocketAddr) -> Arc<AtomicBool> {
    let is_closed = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_closed);

    std::thread::spawn(move || {
        for client in listener.incoming().flatten().filter(|_| !is_closed.load(Ordering::Relaxed)) {
            let Ok(server) = TcpStream::connect(server) else { return };

            for (from, to) in [(&client, &server), (&server, &client)] {
                let [mut from, mut to] = [from, to].map(|stream| stream.try_clone().unwrap());
                std::thread::spawn(move || {
                    // An error ends the connection just as its close does.
                    let _ = std::io::copy(&mut from, &mut to);
                    let _ = to.shutdown(std::net::Shutdown::Write);
                });
            }
        }
    });
    flag
}

#[tier::ci]
#[test]
fn a_node_that_accepts_no_new_connections_is_removed_although_its_old_ones_work() {
    let url = block_on(postgres("takeover_firewall"));
    let [first, second, third] = Node::cluster("takeover-firewall", &url, ["a", "b", "c"]);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let third = third.with("CLUSTER__FACTS", &format!("http={}", listener.local_addr().unwrap()));

    let [a, b, c] = [&first, &second, &third].map(start_forwarding);
    let is_closed = firewall(listener, c.admin);
    shows(&c, "nodes", &["a", "b", "c"]);
    let scope = own_scope(&c);
    for peer in [&a, &b] {
        patiently("a forward succeeds", || (record(peer, &scope, "before").status == 200).then_some(()));
    }

    // Two more probes of each peer pass the firewall, and could leave their connections open.
    std::thread::sleep(2 * PROBE_INTERVAL);
    is_closed.store(true, Ordering::Relaxed);
    shows(&a, "nodes", &["a", "b"]);
    shows(&c, "nodes", &["a", "b"]);
    assert_eq!([c.get("/health/ready").status, c.get("/health/commit").status], [503; 2]);

    is_closed.store(false, Ordering::Relaxed);
    shows(&a, "nodes", &["a", "b", "c"]);
    serves(&c);
}
