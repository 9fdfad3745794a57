//! Large requests and responses share a budget of memory, and small ones do not need it.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use serde_json::{Value, json};
use sqlx::{Connection as _, Executor as _, PgConnection};

use super::{command, free, pay, start};
use crate::failover::patiently;
use crate::support::{Answer, Daemon, OWN_TOKEN, PATIENCE, PUSH, eventually, postgres, send};

const MEMORY: &str = "sqlite::memory:";

/// A batch with this many movements, each of about 16 KiB.
fn batch(name: &str, movements: usize) -> Vec<u8> {
    let leg = |number: i64| {
        let minor = if number == 0 { 55 } else { -1 };
        json!({"account": format!("external:{number:0240}"), "currency": "EUR", "minor": minor})
    };
    let legs: Vec<Value> = (0..56).map(leg).collect();
    let movements: Vec<Value> =
        (0..movements).map(|number| json!({"key": format!("{name}-{number}"), "legs": legs})).collect();
    serde_json::to_vec(&movements).unwrap()
}

/// Sends a request whose body has `length` bytes and begins with `body`, and does not read the response.
fn begin(node: &Daemon, method: &str, path: &str, length: usize, body: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(node.admin).unwrap();
    stream.set_read_timeout(Some(4 * PATIENCE)).unwrap();
    write!(stream, "{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {OWN_TOKEN}\r\nContent-Length: {length}\r\n\r\n")
        .unwrap();
    stream.write_all(body).unwrap();
    stream
}

fn status(stream: &mut TcpStream) -> String {
    let mut line = [0; "HTTP/1.1 200".len()];
    stream.read_exact(&mut line).unwrap();
    String::from_utf8_lossy(&line["HTTP/1.1 ".len()..]).into_owned()
}

fn is_busy(answer: &Answer) -> bool {
    answer.status == 503 && answer.json()["code"] == "SERVER.BUSY"
}

/// A node whose movements wait, and the connection whose lock they wait for.
async fn stuck_node(name: &str) -> (Daemon, PgConnection) {
    let url = postgres(name).await;
    let node = start(name, "a", &[("a", free::<1>()[0])], &url, &[]);

    let mut administrator = PgConnection::connect(&url).await.unwrap();
    administrator.execute("BEGIN; LOCK TABLE sessions").await.unwrap();
    (node, administrator)
}

/// Sends a batch to each of this many scopes, and does not read the responses.
fn burst(node: &Daemon, scopes: usize, body: &[u8]) -> Vec<TcpStream> {
    let call = |scope| begin(node, "POST", &format!("/netting/scopes/s{scope}/batch"), body.len(), body);
    (0..scopes).map(call).collect()
}

#[cfg(target_os = "linux")]
#[tier::ci]
#[tokio::test]
async fn a_burst_of_full_batches_fits_the_manifest() {
    // What `deploy/kubernetes/firedrilld.yaml` requests. Long names take less memory to parse than others, so these need no more.
    const PEAK_KIB_MAX: u64 = 256 * 1024;

    let (node, mut administrator) = stuck_node("memory_burst").await;
    // Beyond 256 unfinished requests, the node would close connections.
    let callers = burst(&node, 250, &batch("burst", 125));
    assert_eq!(node.get("/health").status, 200);
    for mut caller in callers {
        let status = status(&mut caller);
        assert!(status == "200" || status == "503", "{status}");
    }

    let process = std::fs::read_to_string(format!("/proc/{}/status", node.pid())).unwrap();
    let peak = process.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let peak_kib: u64 = peak.trim_end_matches("kB").trim().parse().unwrap();
    assert!(peak_kib < PEAK_KIB_MAX, "{peak_kib} KiB");

    administrator.execute("ROLLBACK").await.unwrap();
    patiently("a batch is accepted", || {
        let answer =
            send(node.admin, "POST", "/netting/scopes/after/batch", &[], &batch("after", 2)).unwrap();
        (answer.status == 200 && answer.json()["results"][1]["seq"].is_u64()).then_some(())
    });
}

#[tier::ci]
#[tokio::test]
async fn a_batch_counts_after_its_caller_has_hung_up() {
    let (node, _administrator) = stuck_node("memory_hang_up").await;
    let mut body = batch("left", 1);
    body.resize(2 << 20, b' ');
    let is_full = || is_busy(&send(node.admin, "POST", "/counters/large", &[], &body).unwrap());

    // The batches fail after a few seconds, so a busy machine may need another attempt.
    patiently("the budget stays used up", || {
        let callers = burst(&node, 20, &body);
        std::thread::sleep(10 * PUSH);
        drop(callers);

        std::thread::sleep(20 * PUSH);
        is_full().then_some(())
    });
}

#[test]
fn unfinished_bodies_keep_out_large_requests_but_no_payment_probe_or_forwarded_batch() {
    let node = |name: &str, more: &[(&str, &str)]| {
        let mut command = command("memory-forward", name, &[(name, free::<1>()[0])], MEMORY, more);
        command.arg("--forward").env("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "20000");
        Daemon::spawn(command)
    };
    let a = node("a", &[]);
    let b = node("b", &[("CLUSTER__SEED_PEERS", &a.cluster.to_string())]);
    eventually("a sees b", || (a.ids().len() == 2).then_some(()));
    assert_eq!(a.post_json("/netting/nodes", &json!({"nodes": ["b"]})).status, 200);

    let body = batch("large", 2);
    let large = |node: &Daemon| send(node.admin, "POST", "/netting/scopes/s/batch", &[], &body).unwrap();
    let payment = pay("small", "external:bank", "wallet:ann", 1).to_string();
    let chunked = format!(
        "POST /netting/transfers HTTP/1.1\r\nAuthorization: Bearer {OWN_TOKEN}\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n{payment}\r\n0\r\n\r\n",
        payment.len()
    );

    // The node gives up on a slow body, so a busy machine may need another attempt.
    patiently("the budget is used up throughout", || {
        let _slow: Vec<_> =
            (0..20).map(|_| begin(&b, "POST", "/netting/scopes/s/batch", 2 << 20, &body)).collect();
        if !is_busy(&large(&b)) {
            return None;
        }

        let mut caller = TcpStream::connect(b.admin).unwrap();
        caller.write_all(chunked.as_bytes()).unwrap();
        assert_eq!(status(&mut caller), "200");
        assert_eq!(b.get("/health").status, 200);
        assert_eq!(large(&a).status, 200);

        is_busy(&large(&b)).then_some(())
    });
    eventually("the budget is free", || (large(&b).status == 200).then_some(()));
}

/// Sends the first chunk of a request, and waits until the node has begun to read it.
fn begin_chunked(node: &Daemon, body: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(node.admin).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let head = "POST /netting/scopes/s/batch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue";
    let head = format!("{head}\r\nAuthorization: Bearer {OWN_TOKEN}\r\n\r\n{:x}\r\n", body.len());
    stream.write_all(&[head.as_bytes(), body].concat()).unwrap();

    assert_eq!(status(&mut stream), "100");
    stream.read_exact(&mut [0; " Continue\r\n\r\n".len()]).unwrap();
    stream
}

#[test]
fn chunked_bodies_count_by_what_has_arrived() {
    let node = start("memory-chunked", "a", &[("a", free::<1>()[0])], MEMORY, &[]);
    let statuses = |body_bytes: usize| -> Vec<String> {
        let mut body = json!([pay("small", "external:bank", "wallet:ann", 1)]).to_string().into_bytes();
        body.resize(body_bytes, b' ');

        let callers: Vec<TcpStream> = (0..40).map(|_| begin_chunked(&node, &body)).collect();
        let finish = |mut caller: TcpStream| {
            caller.write_all(b"\r\n0\r\n\r\n").unwrap();
            status(&mut caller)
        };
        callers.into_iter().map(finish).collect()
    };

    assert_eq!(statuses(25_000), ["200"; 40]);

    // A body that was admitted while it was short cannot grow beyond the budget.
    let large = statuses(1_100_000);
    assert!(large.contains(&"200".to_owned()) && large.contains(&"503".to_owned()), "{large:?}");
}

#[tier::ci]
#[test]
fn unread_responses_count_until_the_node_closes_their_connections() {
    let more = [("NETTING__EPOCH_MAX_AGE_MS", "600000"), ("SERVER__IDLE_TIMEOUT_MS", "30000")];
    let node = start("memory-unread", "a", &[("a", free::<1>()[0])], MEMORY, &more);

    // The journal has about 20 MB, much more than the buffers of the sockets.
    let mut session = Value::Null;
    for number in 0..10 {
        let answer =
            send(node.admin, "POST", "/netting/scopes/s/batch", &[], &batch(&number.to_string(), 125));
        session = answer.unwrap().json()["results"][0]["session"].clone();
    }
    let journal = format!("/netting/sessions/{}/movements", session.as_str().unwrap());

    let mut readers = Vec::new();
    patiently("a read is refused", || {
        assert!(readers.len() < 16, "the node holds any number of responses");
        let mut reader = begin(&node, "GET", &journal, 0, &[]);
        let is_refused = status(&mut reader) == "503";
        readers.push(reader);
        is_refused.then_some(())
    });
    assert_eq!(
        node.post_json("/netting/transfers", &pay("small", "external:bank", "wallet:ann", 1)).status,
        200
    );

    patiently("a read is answered", || {
        (status(&mut begin(&node, "GET", &journal, 0, &[])) == "200").then_some(())
    });
}
