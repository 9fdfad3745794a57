//! One node on one SQLite file.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::json;

use super::{assert_exact, balances, free, fund, metric, pay, start};
use crate::support::{Daemon, eventually, scratch, send};

fn url(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}

fn alone(test: &str, addr: SocketAddr, file: &Path) -> Daemon {
    start(test, "a", &[("a", addr)], &url(file), &[])
}

const MOVEMENTS: &str = "/netting/scopes/world%2F1/movements";

#[test]
fn a_key_is_answered_as_the_first_time_and_other_legs_under_it_are_refused() {
    let [addr] = free();
    let a = alone("once", addr, &scratch("netting-once-file").join("ledger.db"));
    fund(&a, "wallet:ann", 100);
    let first = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30));
    assert_eq!(first.status, 200, "{first:?}");
    let told = first.json();
    assert!(told["session"].as_str().unwrap().starts_with("sess:world/1:"), "{told}");
    assert_eq!((&told["seq"], &told["outcome"]), (&1.into(), &json!(null)));
    assert_eq!(a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30)).body, first.body);
    assert_eq!(balances(&a)["wallet:ann"], (100, 30), "reserved once");

    let other = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 31));
    assert_eq!((other.status, &other.json()["code"]), (409, &"OP.CONFLICT".into()), "{other:?}");
    let poor = a.post_json(MOVEMENTS, &pay("p", "wallet:ann", "wallet:bob", 71));
    assert_eq!((poor.status, &poor.json()["code"]), (402, &"INSUFFICIENT_FUNDS".into()), "{poor:?}");
    let result = a.get(&format!("{MOVEMENTS}/p")).json();
    assert_eq!(
        result,
        json!({"session": null, "seq": null, "outcome": "rejected", "reason": "insufficient_funds"})
    );

    let settled = a.post("/netting/scopes/world%2F1/settle").json();
    assert_eq!(
        (&settled["session"], &settled["report"]["mode"], &settled["report"]["netted"]),
        (&told["session"], &"netted".into(), &1.into()),
        "{settled}"
    );
    let again = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30)).json();
    assert_eq!((&again["session"], &again["outcome"]), (&told["session"], &"posted".into()), "{again}");
    // That opened another session, which took nothing.
    a.post("/netting/scopes/world%2F1/settle");
    let found = assert_exact(&a);
    assert_eq!((found["wallet:ann"], found["wallet:bob"]), ((70, 0), (30, 0)));

    let calls = |outcome: &str| {
        metric(&a, &format!("firedrill_netting_calls_total{{operation=\"record\",outcome=\"{outcome}\"}}"))
    };
    assert_eq!((calls("accepted"), calls("OP.CONFLICT"), calls("INSUFFICIENT_FUNDS")), (3, 1, 1));
    assert_eq!(metric(&a, "firedrill_netting_movements_total{result=\"posted\"}"), 1);
    let recovered = a.post(&format!(
        "/netting/sessions/{}/recover",
        told["session"].as_str().unwrap().replace('/', "%2F")
    ));
    assert_eq!(recovered.json(), settled, "settled once, and told again");
    assert_eq!(metric(&a, "firedrill_netting_movements_total{result=\"posted\"}"), 1, "and counted once");
    assert_eq!(metric(&a, "firedrill_netting_sessions_unsettled"), 0);
    assert!(
        metric(&a, "firedrill_netting_store_requests_total{request=\"accept\",outcome=\"answered\"}") >= 4
    );
    assert_eq!(
        metric(&a, "firedrill_netting_store_requests_total{request=\"accept\",outcome=\"unavailable\"}"),
        0
    );
}

#[test]
fn the_key_may_stand_in_a_header() {
    let [addr] = free();
    let a = alone("header", addr, &scratch("netting-header-file").join("ledger.db"));
    let mut body = pay("k", "external:x", "wallet:bob", 1);
    let key = [("Idempotency-Key", &b"k"[..])];
    let both = send(a.admin, "POST", MOVEMENTS, &key, body.to_string().as_bytes()).unwrap();
    assert_eq!(both.status, 200, "{both:?}");
    body.as_object_mut().unwrap().remove("key");
    let header = send(a.admin, "POST", MOVEMENTS, &key, body.to_string().as_bytes()).unwrap();
    assert_eq!(header.body, both.body, "the same movement");
}

#[test]
fn a_transfer_is_made_once_and_other_legs_under_its_key_are_refused() {
    let [addr] = free();
    let a = alone("transfer", addr, &scratch("netting-transfer-file").join("ledger.db"));
    let make = |minor| a.post_json("/netting/transfers", &pay("t", "external:bank", "wallet:ann", minor));
    assert_eq!(
        (make(5).json(), make(5).json()),
        (json!({"outcome": "posted"}), json!({"outcome": "already"}))
    );
    let other = make(6);
    assert_eq!((other.status, &other.json()["code"]), (409, &"OP.CONFLICT".into()), "{other:?}");
    let poor = a.post_json("/netting/transfers", &pay("out", "wallet:ann", "external:bank", 6));
    assert_eq!((poor.status, &poor.json()["code"]), (402, &"INSUFFICIENT_FUNDS".into()), "{poor:?}");
    assert_eq!(assert_exact(&a)["wallet:ann"], (5, 0));
    let calls = |outcome: &str| {
        metric(&a, &format!("firedrill_netting_calls_total{{operation=\"transfer\",outcome=\"{outcome}\"}}"))
    };
    assert_eq!((calls("accepted"), calls("OP.CONFLICT"), calls("INSUFFICIENT_FUNDS")), (2, 1, 1));
}

#[test]
fn a_restart_after_kill_9_posts_all_that_was_accepted() {
    let ([addr], file) = (free(), scratch("netting-restart-file").join("ledger.db"));
    let a = alone("restart", addr, &file);
    fund(&a, "wallet:ann", 100);
    let told = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30)).json();
    a.signal("KILL");
    drop(a);

    let a = alone("restart", addr, &file);
    let found = eventually("the node settles its earlier session", || {
        Some(a.get(&format!("{MOVEMENTS}/k")).json()).filter(|found| found["outcome"] == "posted")
    });
    assert_eq!(balances(&a)["wallet:ann"], (70, 0));
    assert_eq!((&found["session"], &found["seq"]), (&told["session"], &told["seq"]));
    assert_eq!(a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30)).json(), found);
    let session = told["session"].as_str().unwrap().replace('/', "%2F");
    let settled = a.post(&format!("/netting/sessions/{session}/recover"));
    assert_eq!((settled.status, &settled.json()["report"]["netted"]), (200, &1.into()), "{settled:?}");
    assert_eq!(assert_exact(&a)["wallet:bob"], (30, 0));
}

#[test]
fn a_graceful_stop_settles_and_leaves_one_file() {
    let ([addr], file) = (free(), scratch("netting-stop-file").join("ledger.db"));
    let mut a = alone("stop", addr, &file);
    fund(&a, "wallet:ann", 100);
    for scope in 0..7 {
        let path = format!("/netting/scopes/scope-{scope}/movements");
        assert_eq!(a.post_json(&path, &pay("k", "wallet:ann", "wallet:bob", 3)).status, 200);
    }
    assert_eq!(metric(&a, "firedrill_netting_sessions_unsettled"), 7);
    a.signal("TERM");
    assert_eq!(a.wait().code(), Some(0));
    eventually("it says so", || a.log().contains("nothing is left unposted").then_some(()));
    assert!(!file.with_extension("db-wal").exists(), "everything is in the file");

    let a = alone("stop", addr, &file);
    assert_eq!(a.get("/netting/orphans").json(), json!({"orphans": []}));
    let found = assert_exact(&a);
    assert_eq!((found["wallet:ann"], found["wallet:bob"]), ((79, 0), (21, 0)));
}

#[test]
fn the_issuance_and_the_netting_share_a_file() {
    let ([addr], file) = (free(), scratch("netting-shared-file").join("both.db"));
    let issuance = [
        ("ISSUANCE__ENABLED", "true"),
        ("ISSUANCE__ISSUER", "a"),
        ("ISSUANCE__BOOT_GRACE_Z", "1"),
        ("ISSUANCE__CHECK_Z", "1"),
        ("ISSUANCE__PULL_Z", "1"),
        ("ISSUANCE__SILENCE_Z", "8"),
    ];
    let both = || start("shared", "a", &[("a", addr)], &url(&file), &issuance);
    let mut a = both();
    fund(&a, "wallet:ann", 1_000);
    let tip = |a: &Daemon| a.get("/lease").json()["tip"].as_u64();
    // Both write at once.
    let sealed = eventually("rows are sealed between movements", || {
        let n = balances(&a)["wallet:ann"].1;
        assert_eq!(a.post_json(MOVEMENTS, &pay(&format!("{n}"), "wallet:ann", "wallet:bob", 1)).status, 200);
        tip(&a).filter(|_| n >= 10)
    });
    let taken = balances(&a)["wallet:ann"].1;
    a.signal("TERM");
    assert_eq!(a.wait().code(), Some(0));
    assert!(!file.with_extension("db-wal").exists(), "everything is in the file");

    let a = both();
    assert!(tip(&a) >= Some(sealed));
    assert_eq!(assert_exact(&a)["wallet:bob"], (taken, 0));
    let second = {
        let mut command = crate::support::firedrilld("netting-shared-second");
        command
            .envs(crate::support::cluster_env("a", &[]))
            .env("FIREDRILL_STORE__URL", url(&file))
            .env("FIREDRILL_NETTING__ENABLED", "true")
            .env("FIREDRILL_NETTING__NODES", "a=127.0.0.1:3000");
        crate::support::run(command)
    };
    assert_eq!(second.status.code(), Some(1));
    let said = String::from_utf8_lossy(&second.stderr).into_owned();
    assert!(said.contains("in use by another process"), "{said}");
}

#[test]
fn a_node_without_netting_says_what_to_set() {
    let node = Daemon::start("netting-off", "node-a", &[]);
    for answer in
        [node.get("/netting/balances"), node.post("/netting/sweep"), node.post("/netting/transfers")]
    {
        assert_eq!((answer.status, &answer.json()["code"]), (404, &"NETTING.OFF".into()), "{answer:?}");
        assert!(answer.body.contains("[netting]"), "{answer:?}");
    }
    assert!(!node.get("/metrics").body.contains("firedrill_netting_"));
}

#[test]
fn a_store_that_is_lost_is_unavailable_and_nothing_is_said_to_be_taken() {
    let ([addr], dir) = (free(), scratch("netting-lost-file"));
    let a = alone("lost", addr, &dir.join("ledger.db"));
    fund(&a, "wallet:ann", 100);
    let kept = scratch("netting-lost-kept");
    for name in ["ledger.db", "ledger.db-wal", "ledger.db-shm"] {
        std::fs::rename(dir.join(name), kept.join(name)).unwrap();
    }
    let lost = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30));
    assert_eq!((lost.status, &lost.json()["code"]), (503, &"STORE.UNAVAILABLE".into()), "{lost:?}");
    assert!(lost.head.contains("retry-after: "), "{}", lost.head);
    eventually("the log says why", || a.log().contains("was removed or replaced").then_some(()));
    for _ in 0..20 {
        assert_eq!(a.get("/netting/balances").status, 503);
    }
    assert_eq!(a.log().matches("the netting store does not answer").count(), 1, "rarely told");
    assert!(
        metric(&a, "firedrill_netting_store_requests_total{request=\"balances\",outcome=\"unavailable\"}")
            >= 20
    );

    for name in ["ledger.db", "ledger.db-wal", "ledger.db-shm"] {
        std::fs::rename(kept.join(name), dir.join(name)).unwrap();
    }
    let found = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 30));
    assert_eq!(found.status, 200, "the same call again: {found:?}");
    assert_eq!(balances(&a)["wallet:ann"], (100, 30));
}

#[test]
fn a_list_of_movements_is_answered_one_by_one_and_received_money_is_paid_on() {
    let [addr] = free();
    let a = alone("batch", addr, &scratch("netting-batch-file").join("ledger.db"));
    fund(&a, "wallet:ann", 60);
    let poor = pay("poor", "wallet:nobody", "wallet:ann", 1);
    let list =
        json!([pay("1", "wallet:ann", "wallet:bob", 60), poor, pay("2", "wallet:bob", "wallet:cy", 60)]);
    let answer = a.post_json("/netting/scopes/world%2F1/batch", &list);
    assert_eq!(answer.status, 200, "{answer:?}");
    let results = answer.json()["results"].clone();
    let told: Vec<_> = (0..3).map(|place| (&results[place]["key"], &results[place]["seq"])).collect();
    assert_eq!(told, [(&"1".into(), &1.into()), (&"poor".into(), &json!(null)), (&"2".into(), &2.into())]);
    assert_eq!(results[1]["code"], "INSUFFICIENT_FUNDS");
    assert_eq!(
        a.post_json("/netting/scopes/world%2F1/batch", &list).body,
        answer.body,
        "a retry is answered alike"
    );

    let wrong = json!([pay("3", "wallet:cy", "wallet:bob", 1), pay("4", "wallet:cy", "wallet:cy", 1)]);
    let refused = a.post_json("/netting/scopes/world%2F1/batch", &wrong);
    assert_eq!(refused.status, 422, "{refused:?}");
    assert!(refused.json()["error"].as_str().unwrap().starts_with("number 2 of the list: "), "{refused:?}");
    assert_eq!(a.get(&format!("{MOVEMENTS}/3")).status, 404, "nothing of it was recorded");

    let many: Vec<_> =
        (0..1_000).map(|n| pay(&format!("many-{n}"), "external:bank", "wallet:dee", 1)).collect();
    let answer = a.post_json("/netting/scopes/world%2F1/batch", &json!(many));
    assert_eq!(answer.json()["results"].as_array().map(Vec::len), Some(1_000));
    a.post("/netting/scopes/world%2F1/settle");
    let found = assert_exact(&a);
    assert_eq!([found["wallet:ann"].0, found["wallet:cy"].0], [0, 60]);
    assert!(!found.contains_key("wallet:bob"), "what he got and gave is no position");
    assert_eq!(found["wallet:dee"].0, 1_000);
}

#[test]
fn a_statement_leads_to_the_movements_behind_it() {
    let [addr] = free();
    let a = alone("statement", addr, &scratch("netting-statement-file").join("ledger.db"));
    fund(&a, "wallet:ann", 100);
    for (key, to, minor) in [("1", "wallet:bob", 30), ("2", "wallet:cy", 20), ("3", "wallet:bob", 5)] {
        assert_eq!(a.post_json(MOVEMENTS, &pay(key, "wallet:ann", to, minor)).status, 200);
    }
    a.post("/netting/scopes/world%2F1/settle");
    let ann = "/netting/statement?account=wallet:ann&currency=EUR";
    let lines = a.get(ann).json()["lines"].clone();
    let told =
        |line: &serde_json::Value| (line["number"].clone(), line["minor"].clone(), line["balance"].clone());
    assert_eq!(told(&lines[0]), (2.into(), (-55).into(), 45.into()), "{lines}");
    assert_eq!(told(&lines[1]), (1.into(), 100.into(), 100.into()), "{lines}");
    assert!(lines[1]["session"].is_null(), "{lines}");
    let funded_ms = lines[1]["at_ms"].as_i64().unwrap();
    let before = a.get(&format!("{ann}&until={}&limit=1", funded_ms - 1)).json();
    assert_eq!(before["lines"], json!([]), "it had nothing then");
    assert_eq!(a.get(&format!("{ann}&limit=1")).json()["next"], 2);

    let session = lines[0]["session"].as_str().unwrap().replace('/', "%2F");
    let movements = a.get(&format!("/netting/sessions/{session}/movements?account=wallet:bob")).json();
    let keys: Vec<_> = movements["movements"].as_array().unwrap().iter().map(|one| &one["key"]).collect();
    assert_eq!(keys, ["1", "3"]);
    assert_eq!(movements["movements"][0]["outcome"], "posted");
}

#[test]
fn results_are_followed_as_sessions_are_settled() {
    let [addr] = free();
    let a = alone("settled", addr, &scratch("netting-settled-file").join("ledger.db"));
    fund(&a, "wallet:ann", 100);
    assert_eq!(a.get("/netting/settled").json(), json!({"sessions": [], "skipped": 0, "next": 0}));
    let taken = a.post_json(MOVEMENTS, &pay("1", "wallet:ann", "wallet:bob", 30)).json();
    let admin = a.admin;
    let waiting =
        std::thread::spawn(move || send(admin, "GET", "/netting/settled?wait=10", &[], b"").unwrap());
    a.post("/netting/scopes/world%2F1/settle");
    let told = waiting.join().unwrap().json();
    assert_eq!((&told["next"], &told["sessions"][0]["session"]), (&1.into(), &taken["session"]), "{told}");
    assert_eq!(told["sessions"][0]["report"]["netted"], 1);
    assert_eq!(a.get("/netting/settled?after=1").json(), json!({"sessions": [], "skipped": 0, "next": 1}));
}
