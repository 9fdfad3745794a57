//! Every field of every request, with everything that may be wrong with it: a code, and nothing happened.

use std::time::Duration;

use serde_json::{Value, json};

use super::{free, fund, metric, pay, start};
use crate::support::{Daemon, OWN_TOKEN, eventually, scratch, send};

const MOVEMENTS: &str = "/netting/scopes/s/movements";
const TRANSFERS: &str = "/netting/transfers";

/// A movement with one thing changed.
fn with(change: impl FnOnce(&mut Value)) -> String {
    let mut movement = pay("k", "wallet:ann", "wallet:bob", 5);
    change(&mut movement);
    movement.to_string()
}

/// Bodies that are no movement, with status, code, and what the error names.
fn bodies() -> Vec<(String, u16, &'static str, &'static str)> {
    let bad = |body: String, names: &'static str| (body, 400, "OP.MALFORMED", names);
    let mut cases = vec![
        bad(String::new(), "the body is not a movement"),
        bad("{".into(), "the body is not a movement"),
        bad("[]".into(), "the body is not a movement"),
        bad(r#"["k",[["wallet:ann","EUR",-5],["wallet:bob","EUR",5]]]"#.into(), "not a JSON object"),
        bad("{}".into(), "legs"),
        bad("\u{0}".into(), "the body is not a movement"),
        bad(with(|m| m["more"] = 1.into()), "more"),
        bad(with(|m| m["legs"][0]["more"] = 1.into()), "more"),
        bad(with(|m| drop(m.as_object_mut().unwrap().remove("key"))), "there is no key"),
        bad(with(|m| drop(m.as_object_mut().unwrap().remove("legs"))), "legs"),
        bad(with(|m| m["legs"] = json!({})), "sequence"),
        bad(with(|m| m["legs"][1] = json!("x")), "ToldLeg"),
        bad(r#"{"key":"a","key":"b","legs":[]}"#.into(), "duplicate field"),
        bad(with(|m| m["legs"][1]["minor"] = json!(5.5)), "5.5"),
        bad(with(|m| m["legs"][1]["minor"] = json!("5")), "i64"),
        bad(with(|m| m["legs"][1]["minor"] = json!(null)), "i64"),
        bad(with(|m| m["legs"][1]["minor"] = json!(i64::MAX.cast_unsigned() + 1)), "i64"),
        bad(with(|_| ()) + " {}", "trailing"),
    ];
    cases.push(bad(with(|m| m["legs"][1]["account"] = json!("Wallet:bob")), "looks like a wallet"));
    for field in ["account", "currency", "minor"] {
        cases.push(bad(with(|m| drop(m["legs"][0].as_object_mut().unwrap().remove(field))), field));
    }
    for (place, max) in [("key", 255), ("account", 255), ("currency", 16)] {
        let at = |value: Value| {
            with(|m| match place {
                "key" => m["key"] = value,
                field => m["legs"][1][field] = value,
            })
        };
        cases.extend([
            bad(at(json!("")), place),
            bad(at(json!(" \t")), place),
            bad(at(json!("x".repeat(max + 1))), place),
            bad(at(json!("é".repeat(max / 2 + 1))), place),
            bad(at(json!("a\nb")), place),
            bad(at(json!("a\u{7f}b")), place),
            bad(at(json!(5)), "string"),
            bad(at(json!(["x"])), "string"),
        ]);
    }
    let legs = |body: String, code: &'static str, names: &'static str| (body, 422, code, names);
    let many: Vec<Value> = (0..65)
        .map(|n| json!({"account": format!("wallet:{n}"), "currency": "EUR", "minor": if n == 0 { -64 } else { 1 }}))
        .collect();
    cases.extend([
        legs(with(|m| m["legs"] = json!([])), "LEDGER.UNBALANCED", "no legs"),
        legs(with(|m| m["legs"][0]["minor"] = json!(-4)), "LEDGER.UNBALANCED", "add up to 1"),
        legs(with(|m| m["legs"][0]["currency"] = json!("USD")), "LEDGER.UNBALANCED", "EUR"),
        legs(with(|m| m["legs"][0]["minor"] = json!(0)), "OP.MALFORMED", "is 0"),
        legs(with(|m| m["legs"][0]["minor"] = json!(i64::MIN)), "OP.MALFORMED", "at most"),
        legs(with(|m| m["legs"][1]["minor"] = json!(1_000_000_000_000_001_i64)), "OP.MALFORMED", "at most"),
        legs(with(|m| m["legs"][1]["account"] = json!("wallet:ann")), "OP.MALFORMED", "two legs"),
        legs(
            with(|m| m["legs"][1]["account"] = json!("platform:netting_clearing")),
            "OP.MALFORMED",
            "platform:netting_clearing",
        ),
        legs(with(|m| m["legs"] = json!(many)), "OP.MALFORMED", "65 legs"),
    ]);
    cases
}

/// What a request is: method, path, headers, body.
type Request<'a> = (&'a str, String, Vec<(&'a str, &'a [u8])>, String);

fn assert_refused(
    node: &Daemon,
    (method, path, headers, body): &Request<'_>,
    status: u16,
    code: &str,
    names: &str,
) {
    let answer = send(node.admin, method, path, headers, body.as_bytes()).unwrap();
    let shown = &body[..body.len().min(200)];
    let problem = answer.json();
    assert_eq!(
        (answer.status, &problem["code"]),
        (status, &code.into()),
        "{method} {path} {shown}: {answer:?}"
    );
    let error = problem["error"].as_str().unwrap();
    assert!(error.contains(names), "{method} {path} {shown}: {names} is not in {error}");
    assert!(problem["hint"].as_str().is_some_and(|hint| !hint.is_empty()), "{answer:?}");
}

#[test]
fn whatever_is_wrong_with_a_request_has_its_code_and_nothing_happens() {
    let [addr] = free();
    let store = format!("sqlite:{}", scratch("netting-refused-file").join("ledger.db").display());
    let a = start("refused", "a", &[("a", addr)], &store, &[]);
    fund(&a, "wallet:ann", 100);
    let before = a.get("/netting/balances").body;

    let plain = |path: &str| -> Request<'static> { ("POST", path.to_owned(), Vec::new(), String::new()) };
    let mut refused = 0;
    let mut check = |request: &Request<'_>, status: u16, code: &str, names: &str| {
        assert_refused(&a, request, status, code, names);
        refused += 1;
    };
    for (body, status, code, names) in bodies() {
        for path in [MOVEMENTS, TRANSFERS] {
            check(&("POST", path.to_owned(), Vec::new(), body.clone()), status, code, names);
        }
    }
    // The key in the header.
    let keyless = with(|m| drop(m.as_object_mut().unwrap().remove("key")));
    let long = "x".repeat(256);
    for (values, body, names) in [
        (vec![&b"other"[..]], with(|_| ()), "Idempotency-Key is"),
        (vec![b"k", b"k"], keyless.clone(), "occurs twice"),
        (vec![b""], keyless.clone(), "Idempotency-Key"),
        (vec![b"\xff\xfe"], keyless.clone(), "not UTF-8"),
        (vec![long.as_bytes()], keyless.clone(), "256 bytes"),
    ] {
        for path in [MOVEMENTS, TRANSFERS] {
            let headers = values.iter().map(|value| ("Idempotency-Key", *value)).collect();
            check(&("POST", path.to_owned(), headers, body.clone()), 400, "OP.MALFORMED", names);
        }
    }
    // Segments of the path.
    let longer = "x".repeat(320);
    for (text, names) in [("%20", "blank"), (&*long, "256 bytes"), ("a%0Ab", "control"), ("%ff", "UTF-8")] {
        for (method, path) in [
            ("POST", format!("/netting/scopes/{text}/movements")),
            ("POST", format!("/netting/scopes/{text}/session")),
            ("POST", format!("/netting/scopes/{text}/settle")),
            ("GET", format!("/netting/scopes/{text}/owner")),
            ("GET", format!("/netting/scopes/{text}/movements/k")),
            ("GET", format!("/netting/scopes/s/movements/{text}")),
        ] {
            let body = if path.ends_with("/movements") { with(|_| ()) } else { String::new() };
            check(&(method, path, Vec::new(), body), 400, "OP.MALFORMED", names);
        }
    }
    for (text, names) in [("%20", "blank"), (&*longer, "320 bytes"), ("a%0Ab", "control"), ("%ff", "UTF-8")] {
        check(&plain(&format!("/netting/sessions/{text}/recover")), 400, "OP.MALFORMED", names);
    }
    // Parameters.
    let many = format!("/netting/balances?{}", vec!["account=a"; 101].join("&"));
    for (query, names) in [
        ("/netting/balances?acount=a", "acount"),
        ("/netting/balances?after=a&account=b", "cannot be combined"),
        ("/netting/balances?account=", "blank"),
        ("/netting/balances?account=a%0Ab", "control"),
        ("/netting/balances?account=%ff", "not UTF-8"),
        (&*format!("/netting/balances?account={long}"), "256 bytes"),
        (&*many, "101 accounts"),
        ("/netting/orphans?limit=5", "no parameters"),
        ("/netting/scopes/s/owner?node=b", "no parameters"),
        ("/netting/scopes/s/movements/k?x", "no parameters"),
    ] {
        check(&("GET", query.to_owned(), Vec::new(), String::new()), 400, "OP.MALFORMED", names);
    }
    for path in [
        "/netting/scopes/s/session",
        "/netting/scopes/s/settle",
        "/netting/sweep",
        "/netting/sessions/x/recover",
        "/netting/reconcile",
    ] {
        check(&plain(&format!("{path}?node=b")), 400, "OP.MALFORMED", "no parameters");
        check(&("POST", path.to_owned(), Vec::new(), "{}".into()), 400, "OP.MALFORMED", "no body");
    }
    for path in [MOVEMENTS, TRANSFERS] {
        let request = ("POST", format!("{path}?x=1"), Vec::new(), with(|_| ()));
        check(&request, 400, "OP.MALFORMED", "no parameters");
        let request = ("POST", path.to_owned(), Vec::new(), " ".repeat((2 << 20) + 1));
        check(&request, 413, "OP.MALFORMED", "body");
    }
    // What nobody has.
    check(&plain("/netting/sessions/sess:s:0-1/recover"), 404, "SESSION.UNKNOWN", "sess:s:0-1");
    let unknown = ("GET", format!("{MOVEMENTS}/nobody"), Vec::new(), String::new());
    check(&unknown, 404, "MOVEMENT.UNKNOWN", "nobody");
    assert!(refused > 150, "{refused}");

    assert_eq!(a.get("/netting/orphans").json(), json!({"orphans": []}), "no session came of it");
    assert_eq!(a.get("/netting/balances").body, before, "nothing is reserved, nothing moved");
    let malformed = |operation: &str| {
        metric(
            &a,
            &format!("firedrill_netting_calls_total{{operation=\"{operation}\",outcome=\"OP.MALFORMED\"}}"),
        )
    };
    assert!(malformed("record") > 40 && malformed("transfer") > 40 && malformed("balances") == 7);
    let page = [("Origin", &b"http://elsewhere.example"[..])];
    let strange = send(a.admin, "POST", TRANSFERS, &page, with(|_| ()).as_bytes()).unwrap();
    assert_eq!(strange.status, 403, "a page of another site: {strange:?}");
    assert_eq!(a.get("/netting/balances").body, before);
    // The key that all of them had is free.
    let taken = a.post_json(MOVEMENTS, &pay("k", "wallet:ann", "wallet:bob", 5));
    assert_eq!((taken.status, &taken.json()["seq"]), (200, &1.into()), "{taken:?}");
    let moved = a.post_json(TRANSFERS, &pay("k", "wallet:ann", "wallet:bob", 5));
    assert_eq!((moved.status, &moved.json()["outcome"]), (200, &"posted".into()), "{moved:?}");
}

#[test]
fn the_longest_movement_there_is_fits_a_body() {
    let [addr] = free();
    let a = start("longest", "a", &[("a", addr)], "sqlite::memory:", &[]);
    // Each character as the longest escape of JSON.
    let escaped = |n: usize, bytes: usize| {
        let text = format!("x:{n:03}{}", "y".repeat(bytes));
        text.bytes().take(bytes).map(|byte| format!("\\u{byte:04x}")).collect::<String>()
    };
    let legs: Vec<String> = (0..64)
        .map(|n| {
            let minor: i64 = if n % 2 == 0 { -1_000_000_000_000_000 } else { 1_000_000_000_000_000 };
            format!(r#"{{"account":"{}","currency":"{}","minor":{minor}}}"#, escaped(n, 255), escaped(0, 16))
        })
        .collect();
    let body = format!(r#"{{"key":"{}","legs":[{}]}}"#, escaped(0, 255), legs.join(","));
    assert!(body.len() > 100_000);
    let answer = send(a.admin, "POST", MOVEMENTS, &[], body.as_bytes()).unwrap();
    assert_eq!(answer.status, 200, "{answer:?}");
}

#[test]
fn a_caller_that_hangs_up_loses_nothing() {
    let [addr] = free();
    let store = format!("sqlite:{}", scratch("netting-hangup-file").join("ledger.db").display());
    let a = start("hangup", "a", &[("a", addr)], &store, &[]);
    fund(&a, "wallet:ann", 1_000_000);
    let accepted = || metric(&a, "firedrill_netting_calls_total{operation=\"record\",outcome=\"accepted\"}");
    // Some hang up before the server has read them, some while the store works.
    let mut n = 0;
    eventually("some are taken", || {
        let body = pay(&format!("h-{n}"), "wallet:ann", "wallet:bob", 1).to_string();
        let head = format!(
            "POST {MOVEMENTS} HTTP/1.1\r\nAuthorization: Bearer {OWN_TOKEN}\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        let mut stream = std::net::TcpStream::connect(addr).unwrap();
        std::io::Write::write_all(&mut stream, (head + &body).as_bytes()).unwrap();
        std::thread::sleep(Duration::from_micros(100 * (n % 20)));
        drop(stream);
        n += 1;
        (n >= 20 && accepted() >= 3).then_some(())
    });
    eventually("each that was taken was counted, and the other way round", || {
        let (before, reserved) = (accepted(), super::balances(&a)["wallet:ann"].1);
        (before == reserved.cast_unsigned() && before == accepted()).then_some(())
    });
    // A busy server may read a request long after its caller has gone.
    let (known, taken) = eventually("nothing more is taken", || {
        let taken = accepted();
        let known = (0..n).filter(|n| a.get(&format!("{MOVEMENTS}/h-{n}")).status == 200).count();
        (taken == accepted()).then_some((known, taken))
    });
    assert_eq!(known as u64, taken, "no key is lost, none is taken twice");
}
