//! More callers than a node can hold, who wait for stuck owners or a stuck store.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use sqlx::Connection as _;

use super::{command, free, pay, start};
use crate::altered::Backdoor;
use crate::support::{Backend, Daemon, OWN_TOKEN, PATIENCE, eventually, postgres, scratch};

fn deposit(key: &str) -> Value {
    pay(key, "external:bank", "wallet:ann", 1)
}

/// Sends deposits, each on a connection of its own, without waiting for the responses.
fn callers(node: &Daemon, path: &str, count: usize) -> Vec<TcpStream> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum.or(Some(10_000)), maximum }).unwrap();

    let call = |n| {
        let body = deposit(&format!("k{n}")).to_string();
        let request = format!(
            "POST {path} HTTP/1.1\r\nAuthorization: Bearer {OWN_TOKEN}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );

        let mut stream = TcpStream::connect_timeout(&node.admin, PATIENCE).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        stream
    };
    (0..count).map(call).collect()
}

fn response(mut caller: TcpStream) -> String {
    let mut text = String::new();
    caller.read_to_string(&mut text).unwrap();
    text
}

/// The path for movements in a scope of this owner.
fn movements_of(node: &Daemon, owner: &str) -> String {
    let mut scopes = (0..1_000).map(|n| format!("/netting/scopes/s{n}"));
    scopes.find(|scope| node.get(&format!("{scope}/owner")).json()["owner"] == owner).unwrap() + "/movements"
}

#[tier::ci]
#[test]
fn stuck_owners_do_not_fail_forwards_to_a_healthy_one() {
    const STUCK: [&str; 5] = ["c", "d", "e", "f", "g"];

    let node = |name: &str, more: &[(&str, &str)]| {
        let mut command = command("stuck", name, &[(name, free::<1>()[0])], "sqlite::memory:", more);
        command.arg("--forward").env("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "20000");
        Daemon::spawn(command)
    };
    let a = node("a", &[]);
    let seed = a.cluster.to_string();
    let _healthy = node("b", &[("CLUSTER__SEED_PEERS", &seed)]);
    let _stuck = STUCK.map(|name| {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let facts = format!("http={}", silent.local_addr().unwrap());
        (node(name, &[("CLUSTER__SEED_PEERS", &seed), ("CLUSTER__FACTS", &facts)]), silent)
    });
    eventually("a sees all nodes", || (a.ids().len() == 7).then_some(()));
    assert_eq!(a.post_json("/netting/nodes", &json!({"nodes": a.ids()})).status, 200);

    let mut waiting = Vec::new();
    for owner in STUCK {
        let refused = || a.metric("firedrill_netting_forwards_total{outcome=\"not_sent\"}");
        let before = refused();
        waiting.push(callers(&a, &movements_of(&a, owner), 300));
        eventually("the owner has its share", || (refused() >= before + 300 - 128).then_some(()));

        for healthy in ["a", "b"] {
            let answer = a.post_json(&movements_of(&a, healthy), &deposit(owner));
            assert_eq!(answer.status, 200, "{answer:?}");
        }
    }
}

#[tier::each_store]
#[tier::ci]
#[tokio::test]
async fn health_checks_are_answered_while_callers_fill_the_server(backend: Backend) {
    let file = format!("sqlite:{}/node.db", scratch("overload").display());
    let url = if backend == Backend::Sqlite { file } else { postgres("overload").await };
    let node = start("overload", "a", &[("a", free::<1>()[0])], &url, &[]);
    let (mut backdoor, lock) = if url.starts_with("sqlite:") {
        (Backdoor::Sqlite(sqlx::SqliteConnection::connect(&url).await.unwrap()), "DELETE FROM sessions")
    } else {
        (Backdoor::Postgres(sqlx::PgConnection::connect(&url).await.unwrap()), "LOCK TABLE sessions")
    };
    backdoor.write("BEGIN").await;
    backdoor.write(lock).await;

    let waiting = callers(&node, "/netting/scopes/s/movements", 2_000);
    eventually("the server is full", || node.get("/members").body.contains("SERVER.BUSY").then_some(()));
    for path in ["/health", "/health/ready", "/health/netting"] {
        assert!(node.get(path).json()["status"].is_string(), "{path}");
    }
    assert_eq!(node.get("/metrics").status, 200);

    backdoor.write("ROLLBACK").await;
    for text in waiting.into_iter().map(response) {
        assert!(text.starts_with("HTTP/1.1 200") || text.contains("retry-after"), "{text}");
    }
    assert_eq!(node.get("/members").status, 200);
}
