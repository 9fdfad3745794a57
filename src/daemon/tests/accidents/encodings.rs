//! Databases whose encoding is not UTF-8.

use std::collections::BTreeSet;

use firedrill_core::netting::store::ACCOUNTS_MAX;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};

use super::{Node, balance, fund, pay, stop, transfer};
use crate::support::{Answer, Backend};

async fn node_on(encoding: &str, test: &str) -> Node {
    let node = Node::on(Backend::Postgres, test).await;

    let mut server = PgConnection::connect(&std::env::var("FIREDRILL_TEST_POSTGRES").unwrap()).await.unwrap();
    let create =
        format!("CREATE DATABASE accidents_{test} TEMPLATE template0 ENCODING '{encoding}' LOCALE 'C'");
    for statement in [format!("DROP DATABASE accidents_{test}"), create] {
        server.execute(AssertSqlSafe(statement)).await.unwrap();
    }
    node
}

fn in_url(name: &str) -> String {
    utf8_percent_encode(name, NON_ALPHANUMERIC).to_string()
}

#[track_caller]
fn assert_refused(answer: &Answer, character: char) {
    let body = answer.json();
    assert_eq!((answer.status, &body["code"]), (422, &json!("OP.MALFORMED")), "{answer:?}");
    assert!(body["error"].as_str().unwrap().ends_with(&format!("lacks {character:?}")), "{answer:?}");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn every_call_with_a_name_that_the_encoding_lacks_is_refused_alone_and_for_good() {
    let node = node_on("LATIN1", "latin1").await;
    let daemon = node.start();
    assert_eq!(fund(&daemon, "wallet:zoë"), "posted");

    let name = in_url("李");
    let good = |key| pay(key, "wallet:zoë", "wallet:ann", 1);
    let in_currency: Value = serde_json::from_str(&good("k").to_string().replace("EUR", "李")).unwrap();
    for bad in [good("李"), pay("k", "wallet:zoë", "wallet:李", 1), in_currency] {
        assert_refused(&daemon.post_json("/netting/transfers", &bad), '李');
        assert_refused(&daemon.post_json("/netting/scopes/s/movements", &bad), '李');
    }
    assert_refused(&daemon.post_json(&format!("/netting/scopes/{name}/movements"), &good("k")), '李');
    for path in [format!("scopes/{name}/session"), format!("sessions/{name}/recover")] {
        assert_refused(&daemon.post(&format!("/netting/{path}")), '李');
    }
    for path in [
        format!("transfers/{name}"),
        format!("scopes/s/movements/{name}"),
        format!("scopes/{name}/movements/k"),
        format!("sessions/{name}/movements"),
        format!("balances?account={name}"),
        format!("balances?after={name}"),
        format!("statement?account={name}&currency=EUR"),
    ] {
        assert_refused(&daemon.get(&format!("/netting/{path}")), '李');
    }

    let batch = json!([good("first"), good("李"), good("é")]);
    let results = daemon.post_json("/netting/scopes/s/batch", &batch).json()["results"].clone();
    assert_eq!(
        json!([results[0]["seq"], results[1]["code"], results[2]["seq"]]),
        json!([1, "OP.MALFORMED", 2])
    );
    let results = daemon.post_json("/netting/scopes/s/batch", &json!([good("李")])).json()["results"].clone();
    assert_eq!(results[0]["code"], "OP.MALFORMED");

    assert_eq!(daemon.post("/netting/scopes/s/settle").status, 200);
    assert_eq!(balance(&daemon, "wallet:zoë"), Ok((98, 0)));
    assert!(!daemon.log().contains("does not answer"), "{}", daemon.log());

    // The rest of a batch still finds its owner.
    assert_eq!(daemon.post_json("/netting/nodes", &json!({"nodes": ["b"]})).status, 200);
    assert_eq!(daemon.post_json("/netting/scopes/s/batch", &json!([good("李"), good("k")])).status, 421);
    stop(daemon);

    let refusal = node.with("NETTING__NODES", "a,李").refusal();
    assert!(refusal.contains("netting.nodes") && refusal.contains("lacks '李'"), "{refusal}");
}

#[tier::ci]
#[tokio::test]
async fn each_encoding_takes_exactly_the_characters_that_it_returns_unchanged() {
    // EUC_JP stores the broken bar as another character, which would no longer match the row's checksum.
    for (encoding, stored, refused) in [
        ("WIN1252", "€é", "Жő"),
        ("KOI8R", "Ж■", "é€"),
        ("EUC_JP", "李かｶ丂Ж", "¦🙂한"),
        ("SQL_ASCII", "李🙂é", ""),
    ] {
        let daemon = node_on(encoding, &encoding.to_lowercase()).await.start();

        let wallet = format!("wallet:{stored}");
        assert_eq!(fund(&daemon, &wallet), "posted", "{encoding}");
        assert_eq!(
            daemon.get("/netting/balances").json()["balances"][&wallet]["EUR"]["minor"],
            100,
            "{encoding}"
        );

        for character in refused.chars() {
            assert_refused(
                &transfer(&daemon, "k", "external:bank", &format!("wallet:{character}"), 1),
                character,
            );
        }
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn pages_of_balances_leave_no_account_out_where_the_encoding_has_another_order() {
    let daemon = node_on("WIN1252", "order").await.start();

    // In this encoding, the euro sign comes before the accented letters.
    let mut expected = BTreeSet::from(["external:bank".to_owned(), "wallet:é".to_owned()]);
    assert_eq!(fund(&daemon, "wallet:é"), "posted");
    for group in 0..ACCOUNTS_MAX / 50 {
        let wallets: Vec<String> = (0..50).map(|number| format!("wallet:€{group}-{number}")).collect();
        let leg = |account: &str, minor| json!({"account": account, "currency": "EUR", "minor": minor});
        let legs: Vec<Value> =
            wallets.iter().map(|wallet| leg(wallet, 1)).chain([leg("external:bank", -50)]).collect();

        let answer = daemon.post_json("/netting/transfers", &json!({"key": group.to_string(), "legs": legs}));
        assert_eq!(answer.status, 200);
        expected.extend(wallets);
    }

    let first = daemon.get("/netting/balances").json();
    let second =
        daemon.get(&format!("/netting/balances?after={}", in_url(first["next"].as_str().unwrap()))).json();
    let listed =
        [first, second].map(|page| page["balances"].as_object().unwrap().keys().cloned().collect::<Vec<_>>());
    assert_eq!(listed.concat(), Vec::from_iter(expected));
}
