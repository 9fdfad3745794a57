//! What ordinary HTTP clients send: batches that they repeat, and counters with a body.

use serde_json::{Value, json};

use super::{assert_exact, free, pay, start};
use crate::support::{Daemon, send};

#[test]
fn what_follows_an_undecided_movement_of_a_batch_stays_undecided() {
    let [addr] = free();
    let settings = [("NETTING__BATCH_MAX", "3"), ("NETTING__EPOCH_MAX_AGE_MS", "600000")];
    let node = start("batch-chain", "a", &[("a", addr)], "sqlite:ledger.db", &settings);
    let deposit = pay("in", "external:bank", "wallet:ann", 100);
    assert_eq!(node.post_json("/netting/scopes/deposits/movements", &deposit).status, 200);

    let batch = json!([
        pay("0", "wallet:empty", "wallet:ann", 1),
        pay("1", "wallet:ann", "wallet:bob", 100),
        pay("2", "wallet:bob", "wallet:cy", 100),
        pay("3", "wallet:cy", "wallet:dan", 100),
    ]);
    let codes = || {
        let answer = node.post_json("/netting/scopes/s/batch", &batch);
        assert_eq!(answer.status, 200, "{answer:?}");
        answer.json()["results"]
            .as_array()
            .unwrap()
            .iter()
            .map(|result| result["code"].clone())
            .collect::<Value>()
    };
    assert_eq!(codes(), json!(["INSUFFICIENT_FUNDS", "FUNDS.PENDING", "FUNDS.PENDING", "FUNDS.PENDING"]));

    node.post("/netting/scopes/deposits/settle");
    assert_eq!(codes(), json!(["INSUFFICIENT_FUNDS", null, null, null]));
    node.post("/netting/scopes/s/settle");
    assert_eq!(assert_exact(&node)["wallet:dan"], (100, 0));
}

#[test]
fn a_counter_takes_its_amount_from_the_body_and_ignores_an_idempotency_key() {
    let node = Daemon::start("counter-body", "a", &[]);
    let mut total = 0;
    for (query, body, added) in [
        ("", r#"{"by": 5}"#, Some(5)),
        ("", "\u{feff} {\"by\": 5, \"why\": 1}\n", Some(5)),
        ("", "why=1&by=5", Some(5)),
        ("?by=5", r#"{"by": 5}"#, Some(5)),
        ("?by=3", "{}", Some(3)),
        ("", "", Some(1)),
        ("", "null", Some(1)),
        ("", r#"{"event": "push"}"#, Some(1)),
        ("?by=3", r#"{"by": 5}"#, None),
        ("", r#"{"by": 0}"#, None),
        ("", r#"{"by": -5}"#, None),
        ("", r#"{"by": 1.5}"#, None),
        ("", r#"{"by": "5"}"#, None),
        ("", r#"{"by": 18446744073709551616}"#, None),
        ("", r#"{"by": 5, "by": 6}"#, None),
        ("", "{by: 5}", None),
        ("", "by=x", None),
        ("", "by=5&by=6", None),
    ] {
        let path = format!("/counters/c{query}");
        let answer =
            send(node.admin, "POST", &path, &[("Idempotency-Key", b"same")], body.as_bytes()).unwrap();
        assert_eq!(answer.status, if added.is_some() { 200 } else { 400 }, "{body}: {answer:?}");

        total += added.unwrap_or(0);
        assert_eq!(node.get("/counters/c").json()["value"], total, "{body}");
    }
}
