//! A reconcile in steps. `tests/live/large_ledger.py` measures its memory.

use firedrill_core::id::NodeId;
use firedrill_core::netting::names::{Account, Scope, SessionId};
use firedrill_core::netting::store::{Accounts, Answer, Post, Request, Verdict};
use serde_json::json;
use sqlx::{Connection as _, Executor as _, PgConnection};

use super::Node;
use super::races::{record, settle};
use crate::altered::{filled_ledger, inspect, transfer};
use crate::ledger::{ask, pay};
use crate::support::Backend;

#[tier::each_store]
#[tokio::test]
async fn reservations_are_rebuilt_whichever_of_their_rows_was_altered(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "reconcile-reserved").await;
    let balances = Request::Balances(Accounts::After(None));
    transfer(&ledger, "dan", "external:bank", "wallet:dan", 100).await;
    for scope in ["one", "two"] {
        record(&ledger, scope, vec![pay("key", "wallet:dan", "external:bank", 10)]).await;
    }
    let before = ask(&ledger, &balances).await;

    for (change, expected) in [
        ("UPDATE positions SET need = 99", 1),
        ("UPDATE positions SET session = session || 'x'", 0),
        ("DELETE FROM positions", 0),
        ("UPDATE accounts SET reserved = 0", 1),
        ("DELETE FROM accounts", 1),
    ] {
        assert!(backdoor.write(&format!("{change} WHERE account = 'wallet:dan'")).await > 0, "{change}");

        let answer = ask(&ledger, &Request::Reconcile).await;
        assert!(
            matches!(answer, Answer::Reconciled { adjusted, .. } if adjusted == expected),
            "{change}: {answer:?}"
        );
        assert_eq!(ask(&ledger, &balances).await, before, "{change}");
        assert_eq!(inspect(&ledger).await, [""; 0], "{change}");
    }
}

#[tier::each_store]
#[tokio::test]
async fn an_account_whose_row_is_missing_is_frozen_until_it_is_restored(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "reconcile-missing").await;
    let dan = Account::new("wallet:dan").unwrap();
    let altered = Answer::Altered(dan.clone());
    let balances = Request::Balances(Accounts::Named(vec![dan.clone()]));

    for currency in ["CHF", "EUR", "USD"] {
        let leg =
            |account: &str, minor: i64| json!({ "account": account, "currency": currency, "minor": minor });
        let deposit =
            json!({ "key": currency, "legs": [leg("external:bank", -100), leg("wallet:dan", 100)] });
        ask(&ledger, &Request::Transfer(serde_json::from_value(deposit).unwrap())).await;
    }
    let before = ask(&ledger, &balances).await;

    for which in ["= 'CHF'", "= 'EUR'", "= 'USD'", "<> ''"] {
        let deletion = format!("DELETE FROM accounts WHERE account = 'wallet:dan' AND currency {which}");
        assert!(backdoor.write(&deletion).await > 0, "{which}");
        assert_eq!(ask(&ledger, &balances).await, altered, "{which}");

        ask(&ledger, &Request::Reconcile).await;
        assert_eq!(ask(&ledger, &balances).await, before, "{which}");
    }

    // A refusal for lack of funds would be final for its key.
    let scope = Scope::new("missing").unwrap();
    let session = SessionId::of(&scope, 1, 1);
    ask(&ledger, &Request::Open { session: session.clone(), scope, node: NodeId::new("a").unwrap() }).await;
    let movement = Request::Accept { session, movements: vec![pay("key", "wallet:dan", "external:bank", 5)] };
    let spend = || transfer(&ledger, "spend", "wallet:dan", "external:bank", 5);
    let deposit = || transfer(&ledger, "deposit", "external:bank", "wallet:dan", 5);

    backdoor.write("DELETE FROM accounts WHERE account = 'wallet:dan'").await;
    assert_eq!(ask(&ledger, &movement).await, Answer::Verdicts(vec![Verdict::Altered(dan)]));
    assert_eq!(spend().await, altered);
    assert_eq!(deposit().await, altered);

    ask(&ledger, &Request::Reconcile).await;
    assert_eq!(spend().await, Answer::Post(Post::Posted));
    assert_eq!(deposit().await, Answer::Post(Post::Posted));
    assert_eq!(inspect(&ledger).await, [""; 0]);
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_reconcile_does_not_wait_for_the_lock_of_a_sound_account() {
    let node = Node::on(Backend::Postgres, "reconcile_locks").await;
    let ledger = node.ledger().await;
    transfer(&ledger, "key", "external:bank", "wallet:ann", 1).await;

    let mut payment = PgConnection::connect(&node.url).await.unwrap();
    payment.execute("BEGIN; SELECT 1 FROM accounts FOR UPDATE").await.unwrap();
    assert_eq!(
        ask(&ledger, &Request::Reconcile).await,
        Answer::Reconciled { accounts: 2, adjusted: 0, open: 0 }
    );
}

#[tier::each_store]
#[tier::nightly]
#[tokio::test]
async fn a_posting_that_the_last_page_lacks_stops_a_reconcile_before_the_first_page(backend: Backend) {
    let node = Node::on(backend, "reconcile_pages").await;
    let ledger = node.ledger().await;
    let deposits = (0..1_100).map(|n| pay(&n.to_string(), "external:bank", &format!("wallet:{n}"), 1));
    settle(&ledger, record(&ledger, "s", deposits.collect()).await, 4).await;
    for key in ["first", "last"] {
        transfer(&ledger, key, "external:bank", "wallet:zoe", 1).await;
    }

    let mut backdoor = node.backdoor().await;
    let alter = "UPDATE accounts SET minor = 999";
    let accounts = backdoor.write(alter).await;
    assert_eq!(
        ask(&ledger, &Request::Reconcile).await,
        Answer::Reconciled { accounts, adjusted: accounts, open: 0 }
    );
    assert_eq!(inspect(&ledger).await, [""; 0]);

    backdoor.write("DELETE FROM accounts").await;
    assert_eq!(
        ask(&ledger, &Request::Reconcile).await,
        Answer::Reconciled { accounts, adjusted: accounts, open: 0 }
    );
    assert_eq!(inspect(&ledger).await, [""; 0]);
    ledger.close().await;
    drop(ledger);

    backdoor.write(alter).await;
    assert_eq!(backdoor.write("DELETE FROM lines WHERE account = 'wallet:zoe' AND number = 2").await, 1);
    let refusal = node.start().post("/netting/reconcile");
    assert!(refusal.status == 500 && refusal.body.contains("would drop: tx_last"), "{refusal:?}");
    assert_eq!(backdoor.read("SELECT account FROM accounts WHERE minor <> 999").await.unwrap(), [""; 0]);
}
