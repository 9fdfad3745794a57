//! What is read of rows that were altered, or have left.

use std::time::Duration;

use serde_json::json;

use super::{Node, fund, pay, settle_one, stop, transfer};
use crate::ledger::wall;
use crate::support::Backend;

#[tier::each_store]
#[tokio::test]
async fn an_altered_movement_has_no_result_and_no_legs(backend: Backend) {
    let node = Node::on(backend, "movement").await;
    let daemon = node.start();
    let session = settle_one(&daemon, "altered");
    settle_one(&daemon, "sound");
    let altering = "UPDATE movements SET legs = replace(legs, 'ann', 'eve') WHERE key = 'altered'";
    assert_eq!(node.backdoor().await.write(altering).await, 1);
    let again = |key, minor| pay(key, "external:bank", "wallet:ann", minor);
    for refused in [
        daemon.get("/netting/scopes/s/movements/altered"),
        daemon.get(&format!("/netting/sessions/{session}/movements")),
        daemon.post_json("/netting/scopes/s/movements", &again("altered", 1)),
    ] {
        assert_eq!((refused.status, &refused.json()["code"]), (500, &"CHAIN.BROKEN".into()), "{refused:?}");
    }
    let list = json!([again("altered", 1), again("sound", 1), again("sound", 2)]);
    let results = daemon.post_json("/netting/scopes/s/batch", &list).json()["results"].clone();
    let found = [&results[0]["code"], &results[1]["outcome"], &results[2]["code"]];
    assert_eq!(found, ["CHAIN.BROKEN", "posted", "OP.CONFLICT"]);
}

#[tier::each_store]
#[tokio::test]
async fn only_its_checksum_makes_a_movement_an_altered_one(backend: Backend) {
    let node = Node::on(backend, "placeholder").await;
    // Up to 0.1.2, these legs stood for an altered row.
    let movement = json!({"key": "k", "legs": [
        {"account": "external:altered", "currency": "altered", "minor": -1},
        {"account": "external:row", "currency": "altered", "minor": 1},
    ]});
    let daemon = node.start();
    let record_and_read = || {
        let recorded = daemon.post_json("/netting/scopes/s/movements", &movement);
        [recorded.status, daemon.get("/netting/scopes/s/movements/k").status]
    };
    assert_eq!(record_and_read(), [200, 200]);

    let altering = "UPDATE movements SET legs = replace(legs, 'row', 'eve')";
    assert_eq!(node.backdoor().await.write(altering).await, 1);
    assert_eq!(record_and_read(), [500, 500]);
}

#[tier::each_store]
#[tokio::test]
async fn a_statement_for_a_time_that_has_left_says_so(backend: Backend) {
    let node = Node::on(backend, "statement").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    let (began, early) = (wall().unix_ms() - 60_000, wall().unix_ms());
    tokio::time::sleep(Duration::from_millis(3)).await;
    transfer(&daemon, "second", "wallet:ann", "wallet:bob", 1);
    stop(daemon);
    let ledger = node.ledger().await;
    let (dated, before_ms) = ledger.old_dated(Duration::ZERO).await.unwrap();
    let (records, times): (Vec<_>, Vec<_>) = dated.into_iter().unzip();
    assert!(
        matches!(times[..], [first, second] if began < first && first <= early && early < second),
        "{times:?}"
    );
    ledger.forget(&records, before_ms).await.unwrap();
    ledger.close().await;
    drop(ledger);

    let daemon = node.start();
    let of = |account: &str, more: &str| {
        daemon.get(&format!("/netting/statement?account={account}&currency=EUR&{more}"))
    };
    for more in [&format!("until={early}"), "before=2"] {
        let gone = of("wallet:ann", more);
        assert_eq!((gone.status, &gone.json()["code"]), (410, &"STATEMENT.ARCHIVED".into()), "{gone:?}");
    }
    let last = of("wallet:ann", "limit=1").json();
    assert_eq!((&last["lines"][0]["balance"], last.get("next")), (&99.into(), None), "no page leads there");
    for account in ["wallet:bob", "wallet:nobody"] {
        assert_eq!(of(account, &format!("until={early}")).json(), json!({"lines": []}), "it had nothing");
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_misrouted_call_names_the_owner_in_its_detail() {
    let node = Node::on(Backend::Postgres, "misrouted").await;
    let daemon = node.with("NETTING__NODES", "a,b").start();
    let answers = (0..20).map(|scope| daemon.post(&format!("/netting/scopes/s{scope}/session")));
    let misrouted = answers.into_iter().find(|answer| answer.status == 421).unwrap().json();
    assert_eq!((&misrouted["owner"], &misrouted["detail"]), (&"b".into(), &json!({"owner": "b"})));
}
