//! Node `b` forwards to `a`, the owner of every scope.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener};

use serde_json::{Value, json};

use super::{command, free, pay};
use crate::support::{Answer, Daemon, eventually, send};

const BEARER: &str = "Bearer a-write-token-of-both";
const MOVEMENTS: &str = "/netting/scopes/a%2Fshop/movements";

/// Each node has its own ledger, which shows where a movement went.
fn node(test: &str, name: &str, more: &[(&str, &str)]) -> Daemon {
    let [address] = free();
    let mut command = command(test, name, &[(name, address)], "sqlite::memory:", more);
    command.arg("--forward").env("FIREDRILL_SERVER__WRITE_TOKENS", BEARER.trim_start_matches("Bearer "));
    command.env("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "20000");
    Daemon::spawn(command)
}

fn call(node: &Daemon, method: &str, path: &str, body: &Value) -> Answer {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let headers = [("Authorization", BEARER.as_bytes()), ("Idempotency-Key", b"k")];
    send(node.admin, method, path, &headers, body.as_bytes()).unwrap()
}

/// `a` publishes this address instead of its own, if there is one.
fn pair(test: &str, published: Option<SocketAddr>) -> (Daemon, Daemon) {
    let facts = published.map(|address| format!("http={address}")).unwrap_or_default();
    let a = node(test, "a", &[("CLUSTER__FACTS", &facts)]);
    let b = node(test, "b", &[("CLUSTER__SEED_PEERS", &a.cluster.to_string())]);

    for node in [&a, &b] {
        eventually("they hear each other", || (node.metric("firedrill_cluster_members") == 2).then_some(()));
    }
    assert_eq!(call(&b, "POST", "/netting/nodes", &json!({"nodes": ["a"]})).status, 200);
    (a, b)
}

/// Its key is only in the header.
fn record(node: &Daemon) -> Answer {
    call(node, "POST", MOVEMENTS, &json!({"legs": pay("", "external:bank", "wallet:ann", 5)["legs"]}))
}

#[track_caller]
fn assert_refused(answer: &Answer, code: &str) {
    assert_eq!((answer.status, &answer.json()["code"]), (503, &json!(code)), "{answer:?}");
}

#[test]
fn the_owner_gets_the_key_and_the_token_and_its_answer_comes_back() {
    let (a, b) = pair("forwarded", None);
    assert_eq!(b.post(MOVEMENTS).status, 401);

    assert_eq!(record(&b).json()["seq"], 1);
    assert_eq!(record(&b).body, record(&a).body);
    assert_eq!(call(&b, "POST", MOVEMENTS, &pay("k", "external:bank", "wallet:ann", 6)).status, 409);

    let batch = json!([pay("other", "external:bank", "wallet:ann", 1)]);
    assert_eq!(call(&b, "POST", "/netting/scopes/a%2Fshop/batch", &batch).json()["results"][0]["seq"], 2);
    assert_eq!(
        call(&b, "POST", "/netting/scopes/a%2Fshop/settle", &Value::Null).json()["report"]["netted"],
        2
    );
    assert_eq!(b.metric("firedrill_netting_forwards_total{outcome=\"answered\"}"), 5);
}

#[test]
fn a_token_goes_to_another_machine_in_clear_text_only_if_that_is_allowed() {
    // This is no loopback address, and yet a connection to it stays on this machine.
    let [address] = free();
    let published = format!("http=0.0.0.0:{}", address.port());
    let a = node(
        "clear-text",
        "a",
        &[("CLUSTER__FACTS", &published), ("SERVER__BIND_ADDR", &address.to_string())],
    );

    for (name, is_allowed) in [("b", "false"), ("c", "true")] {
        let seed = a.cluster.to_string();
        let peer = node(
            "clear-text",
            name,
            &[("CLUSTER__SEED_PEERS", &seed), ("SERVER__ALLOW_PLAIN_HTTP", is_allowed)],
        );
        assert_eq!(call(&peer, "POST", "/netting/nodes", &json!({"nodes": ["a"]})).status, 200);

        let is_heard = |answer: &Answer| !answer.body.contains("not among the members");
        let answer = eventually("it hears the owner", || Some(record(&peer)).filter(is_heard));
        if is_allowed == "true" {
            assert_eq!(answer.status, 200, "{answer:?}");
        } else {
            assert_refused(&answer, "OWNER.UNREACHABLE");
            assert!(answer.body.contains("allow_plain_http"), "{answer:?}");
        }
    }
}

#[test]
fn nodes_that_disagree_about_the_owner_make_one_hop() {
    let (a, b) = pair("one-hop", None);
    call(&a, "POST", "/netting/nodes", &json!({"nodes": ["b"]}));

    let answer = record(&b);
    assert_eq!((answer.status, &answer.json()["owner"]), (421, &json!("b")), "{answer:?}");
}

#[test]
fn a_request_that_may_have_arrived_has_an_unknown_outcome_and_is_not_sent_again() {
    let owner = TcpListener::bind(free::<1>()[0]).unwrap();
    let (_a, b) = pair("unknown", owner.local_addr().ok());

    for (answer, code) in [
        ("", "OUTCOME.UNKNOWN"),
        ("HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n{", "OUTCOME.UNKNOWN"),
        ("HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", "OWNER.UNREACHABLE"),
    ] {
        std::thread::scope(|threads| {
            threads.spawn(|| {
                let (mut stream, _) = owner.accept().unwrap();
                // Closing with unread data would reset the connection.
                let mut request = Vec::new();
                while !request.ends_with(b"]}") {
                    assert!((&mut stream).take(1).read_to_end(&mut request).unwrap() > 0);
                }
                stream.write_all(answer.as_bytes()).unwrap();
            });
            assert_refused(&record(&b), code);
        });
    }
    owner.set_nonblocking(true).unwrap();
    assert_eq!(owner.accept().unwrap_err().kind(), ErrorKind::WouldBlock);

    drop(owner);
    assert_refused(&record(&b), "OWNER.UNREACHABLE");
}

#[tier::nightly]
#[test]
fn an_owner_that_stays_silent_times_out() {
    let owner = TcpListener::bind("127.0.0.1:0").unwrap();
    let (_a, b) = pair("silent", owner.local_addr().ok());

    assert_refused(&record(&b), "OUTCOME.UNKNOWN");
}

#[test]
fn a_node_of_another_cluster_at_the_address_of_the_owner_takes_nothing() {
    let stranger = node("stranger", "a", &[("CLUSTER__CLUSTER_NAME", "staging")]);
    let (_a, b) = pair("reused-address", Some(stranger.admin));

    assert_refused(&record(&b), "OWNER.UNREACHABLE");
    assert_eq!(call(&stranger, "GET", &format!("{MOVEMENTS}/k"), &Value::Null).status, 404);
}

#[tier::needs(postgres)]
#[tokio::test]
async fn nothing_goes_to_a_configured_address_whose_node_is_no_member() {
    let url = crate::support::postgres("forward_no_member").await;
    let owner = TcpListener::bind("127.0.0.1:0").unwrap();
    let nodes = format!("a={},b", owner.local_addr().unwrap());
    let b = node("no-member", "b", &[("STORE__URL", &url), ("NETTING__NODES", &nodes)]);
    call(&b, "POST", "/netting/nodes", &json!({"nodes": ["a"]}));

    assert_refused(&record(&b), "OWNER.UNREACHABLE");
    owner.set_nonblocking(true).unwrap();
    assert_eq!(owner.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}
