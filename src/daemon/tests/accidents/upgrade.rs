//! One PostgreSQL, and a node that knows only the first version of its tables: that node's statements stand in for it.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use firedrill_core::netting::movement::{Link, Movement};
use firedrill_core::netting::names::Account;
use firedrill_core::netting::store::{Accounts, Answer, Request};
use firedrill_daemon::store::Ledger;
use serde_json::json;
use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, SqlSafeStr as _};

use super::{Node, balance, fund, stop, transfer};
use crate::altered::{self, inspect};
use crate::ledger::{ask, pay};
use crate::support::{Backend, eventually};

/// Creates the tables as the releases did: 1 and 3.
async fn tables(node: &Node, version: i64) {
    let all = [
        (1, "netting", include_str!("../../migrations/postgres/1_netting.sql")),
        (2, "positions", include_str!("../../migrations/postgres/2_positions.sql")),
        (3, "seals", include_str!("../../migrations/postgres/3_seals.sql")),
    ];
    let all = all.map(|(version, name, sql)| {
        Migration::new(version, Cow::Borrowed(name), MigrationType::Simple, sql.into_sql_str(), false)
    });
    let mut connection = PgConnection::connect(&node.url).await.unwrap();
    Migrator::with_migrations(all.into()).run_to(version, &mut connection).await.unwrap();
}

/// A connection of the older node. sqlx keeps its statements prepared.
struct Older(PgConnection);

impl Older {
    async fn connect(node: &Node) -> Self {
        let options: PgConnectOptions = node.url.parse().unwrap();
        Self(PgConnection::connect_with(&options.application_name("firedrill")).await.unwrap())
    }

    async fn transaction(&mut self, statements: &[String]) -> Result<(), sqlx::Error> {
        let mut transaction = self.0.begin().await?;
        for statement in statements {
            sqlx::query(AssertSqlSafe(statement.clone())).execute(&mut *transaction).await?;
        }
        transaction.commit().await
    }

    async fn transfer(&mut self, movement: &Movement) -> Result<(), sqlx::Error> {
        self.transaction(&posting(&format!("tx_{}", movement.key()), movement)).await
    }

    /// Opens the session `sess:SCOPE:1-1` with one movement, whose first leg is a wallet's.
    async fn accept(&mut self, scope: &str, movement: &Movement) -> Result<(), sqlx::Error> {
        let (key, legs, link) = (movement.key(), json!(movement.legs()), Link::GENESIS.then(movement));
        let (payer, minor) = (&movement.legs()[0].account, -movement.legs()[0].minor);
        self.transaction(&[
            format!("SELECT id FROM sessions WHERE scope = '{scope}' AND phase = 'open' FOR UPDATE"),
            format!("SELECT legs FROM movements WHERE scope = '{scope}' AND key = '{key}'"),
            format!("SELECT minor FROM accounts WHERE account = '{payer}' FOR UPDATE"),
            format!(
                "INSERT INTO sessions (id, scope, node, phase, stamp_ms, taken, head, turn) VALUES ('sess:{scope}:1-1', '{scope}', \
                 'b', 'open', CAST(extract(epoch FROM now()) * 1000 AS BIGINT), 1, '{link}', 1)"
            ),
            format!(
                "INSERT INTO movements (scope, key, legs, session, seq, link) \
                 VALUES ('{scope}', '{key}', '{legs}', 'sess:{scope}:1-1', 1, '{link}')"
            ),
            add(payer, 0, minor),
        ])
        .await
    }

    /// Closes that session, and posts its only chunk.
    async fn post(&mut self, scope: &str, movement: &Movement) -> Result<(), sqlx::Error> {
        let mut statements =
            vec![format!("UPDATE sessions SET phase = 'netting', chunk_width = 16 WHERE scope = '{scope}'")];
        statements.extend(posting(&format!("net_sess:{scope}:1-1_c0"), movement));
        self.transaction(&statements).await
    }

    async fn finish(&mut self, scope: &str, movement: &Movement) -> Result<(), sqlx::Error> {
        let head = Link::GENESIS.then(movement);
        let report =
            json!({"mode": "netted", "postings": 1, "rejected": [], "journal_head": head, "netted": 1});
        self.transaction(&[
            format!("UPDATE sessions SET phase = 'settled', report = '{report}' WHERE scope = '{scope}'"),
            format!("UPDATE movements SET outcome = 'posted' WHERE scope = '{scope}'"),
            add(&movement.legs()[0].account, 0, movement.legs()[0].minor),
        ])
        .await
    }
}

fn posting(id: &str, movement: &Movement) -> Vec<String> {
    let [from, to] = movement.legs() else { panic!("two legs") };
    vec![
        format!("SELECT legs FROM postings WHERE id = '{id}'"),
        format!(
            "SELECT minor FROM accounts WHERE account IN ('{}', '{}') ORDER BY account FOR UPDATE",
            from.account, to.account
        ),
        format!("INSERT INTO postings (id, legs, refused) VALUES ('{id}', '{}', 0)", json!(movement.legs())),
        add(&from.account, from.minor, 0),
        add(&to.account, to.minor, 0),
    ]
}

fn add(account: &Account, minor: i64, reserved: i64) -> String {
    format!(
        "INSERT INTO accounts (account, currency, minor, reserved) VALUES ('{account}', 'EUR', {minor}, {reserved}) \
         ON CONFLICT (account, currency) DO UPDATE \
         SET minor = accounts.minor + excluded.minor, reserved = accounts.reserved + excluded.reserved"
    )
}

/// The first version of the tables, in which Ann and Bob have 100 each.
async fn funded(node: &Node) -> Older {
    tables(node, 1).await;
    let mut older = Older::connect(node).await;
    for wallet in ["wallet:ann", "wallet:bob"] {
        older.transfer(&pay(wallet, "external:bank", wallet, 100)).await.unwrap();
    }
    older
}

#[tier::needs(postgres)]
#[tokio::test]
async fn an_older_node_writes_nothing_after_the_upgrade_and_its_sessions_are_settled() {
    let node = Node::on(Backend::Postgres, "refused").await;
    let mut older = funded(&node).await;
    let small = pay("small", "wallet:ann", "wallet:bob", 5);
    for scope in ["open", "half"] {
        older.accept(scope, &small).await.unwrap();
    }
    older.post("half", &small).await.unwrap();
    let pulls_back = ["UPDATE sessions SET stamp_ms = stamp_ms - 1".to_owned()];
    older.transaction(&pulls_back).await.unwrap();

    let ledger = node.ledger().await;
    let sixty = pay("sixty", "wallet:ann", "wallet:bob", 60);
    for refused in [
        older.transfer(&sixty).await,
        older.accept("new", &sixty).await,
        older.post("open", &small).await,
        older.finish("half", &small).await,
        older.transaction(&pulls_back).await,
        older.transaction(&["UPDATE movements SET outcome = 'insufficient_funds'".to_owned()]).await,
        older
            .transaction(&[
                "INSERT INTO movements (scope, key, legs, outcome) VALUES ('s', 'k', '[]', 'overflow')"
                    .to_owned(),
            ])
            .await,
        older.transaction(&[add(&Account::new("wallet:ann").unwrap(), 0, 1)]).await,
    ] {
        assert!(refused.unwrap_err().to_string().contains("upgrade this node"));
    }
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());

    let daemon = node.start();
    for scope in ["open", "half"] {
        assert_eq!(daemon.post(&format!("/netting/sessions/sess:{scope}:1-1/recover")).status, 200);
    }
    assert_eq!(transfer(&daemon, "sixty", "wallet:ann", "wallet:bob", 60).json()["outcome"], "posted");
    assert_eq!((balance(&daemon, "wallet:ann"), balance(&daemon, "wallet:bob")), (Ok((30, 0)), Ok((170, 0))));
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_start_that_is_refused_leaves_the_older_node_its_tables() {
    let node = Node::on(Backend::Postgres, "kept").await;
    let mut older = funded(&node).await;
    let why = node.with("STORE__SECRET", "a secret that no row knows").refusal();
    assert!(why.contains("have no checksums with [store] secret yet"), "{why}");
    older.transfer(&pay("sixty", "wallet:ann", "wallet:bob", 60)).await.unwrap();
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((40, 0)));
}

#[tier::needs(postgres)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_under_load_has_every_acknowledged_payment_and_no_deadlock() {
    let node = Node::on(Backend::Postgres, "load").await;
    funded(&node).await;
    let (paid, is_over) = (Arc::new(AtomicI64::new(0)), Arc::new(AtomicBool::new(false)));
    let mut writers = Vec::new();
    for writer in 0..4 {
        let (mut older, paid, is_over) =
            (Older::connect(&node).await, Arc::clone(&paid), Arc::clone(&is_over));
        writers.push(tokio::spawn(async move {
            for n in (0..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
                let name = format!("w{writer}-{n}");
                let done = match writer % 2 {
                    0 => older.transfer(&pay(&name, "external:bank", "wallet:cy", 1)).await.map(|()| 1),
                    _ => {
                        let movement = pay(&name, "wallet:ann", "wallet:bob", 1);
                        let locks = [
                            "SELECT id FROM sessions FOR UPDATE".to_owned(),
                            "SELECT key FROM movements".to_owned(),
                        ];
                        let posts = posting(&name, &movement);
                        older.transaction(&[&locks[..], &posts[..2]].concat()).await.map(|()| 0)
                    }
                };
                match done {
                    Ok(minor) => drop(paid.fetch_add(minor, Ordering::Relaxed)),
                    Err(why) => assert!(why.to_string().contains("upgrade this node"), "{why}"),
                }
            }
        }));
    }
    while paid.load(Ordering::Relaxed) < 20 {
        assert!(!writers[0].is_finished(), "nothing is paid");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let (ledger, _) = tokio::join!(node.ledger(), node.ledger());
    is_over.store(true, Ordering::Relaxed);
    for writer in writers {
        writer.await.unwrap();
    }
    let cy = Account::new("wallet:cy").unwrap();
    let Answer::Balances(found) = ask(&ledger, &Request::Balances(Accounts::Named(vec![cy.clone()]))).await
    else {
        panic!("it is refused")
    };
    assert_eq!(found[&cy].values().next().unwrap().minor, paid.load(Ordering::Relaxed));
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
}

#[tier::needs(postgres)]
#[tokio::test]
async fn an_upgrade_gives_way_to_a_transaction_that_locks_in_another_order() {
    const WAITS: &str = "SELECT EXISTS (SELECT 1 FROM pg_locks WHERE NOT granted AND relation = CAST('movements' AS regclass) \
                         AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))";
    for version in [1, 3] {
        let node = Node::on(Backend::Postgres, &format!("order_{version}")).await;
        tables(&node, version).await;
        let mut older = Older::connect(&node).await.0;
        older.execute("BEGIN; DELETE FROM movements").await.unwrap();
        let url = node.url.clone();
        let upgrade = tokio::spawn(async move { Ledger::in_postgres(&url).await.map(drop) });
        while !sqlx::query_scalar::<_, bool>(WAITS).fetch_one(&mut older).await.unwrap() {
            assert!(!upgrade.is_finished(), "it did not wait for the table");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        older.execute("DELETE FROM sessions; COMMIT").await.unwrap();
        upgrade.await.unwrap().unwrap();
    }
}

/// What an operator did after an older node had posted to tables that did not refuse it.
#[derive(Debug, Clone, Copy)]
struct Since {
    /// A reconcile that put balances back to the last lines of their statements.
    reconciled: bool,
    sealed: bool,
}

/// Ann and Bob have 100 each; the older node moves 60 between them by a transfer, 7 to Cy in a session that it settles, and 3 in
/// one that it only posts.
async fn harm(node: &Node, since: Since) {
    let daemon = node.start();
    for wallet in ["wallet:ann", "wallet:bob", "wallet:dan"] {
        assert_eq!(fund(&daemon, wallet), "posted");
    }
    stop(daemon);
    let mut older = Older::connect(node).await;
    let unguarded =
        "CREATE TEMPORARY TABLE sound AS SELECT * FROM accounts; SET session_replication_role = replica";
    older.0.execute(unguarded).await.unwrap();
    older.transfer(&pay("sixty", "wallet:ann", "wallet:bob", 60)).await.unwrap();
    for (scope, minor) in [("settled", 7), ("half", 3)] {
        let movement = pay("m", "wallet:bob", "wallet:cy", minor);
        older.accept(scope, &movement).await.unwrap();
        older.post(scope, &movement).await.unwrap();
    }
    older.finish("settled", &pay("m", "wallet:bob", "wallet:cy", 7)).await.unwrap();
    if since.reconciled {
        older.0.execute("DELETE FROM accounts; INSERT INTO accounts SELECT * FROM sound").await.unwrap();
    }
    older.0.close().await.unwrap();
    if since.sealed {
        let why = node.run("--seal").unwrap_err();
        assert!(why.contains("the lines of posting tx_sixty") && why.contains("--repair"), "{why}");
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn what_an_older_node_posted_is_never_dropped_and_a_repair_brings_it_into_the_balances() {
    let count = if tier::is_nightly!() { 4 } else { 2 };
    for (reconciled, sealed) in
        [(false, false), (true, true), (true, false), (false, true)].into_iter().take(count)
    {
        let since = Since { reconciled, sealed };
        let node = Node::on(Backend::Postgres, "repair").await;
        harm(&node, since).await;

        let daemon = node.start();
        assert_eq!(balance(&daemon, "wallet:ann"), Err("LEDGER.ALTERED".to_owned()), "{since:?}");
        let spent = transfer(&daemon, "all", "wallet:ann", "external:bank", 100);
        assert_eq!(spent.json()["code"], "LEDGER.ALTERED", "{since:?}");
        assert_eq!(transfer(&daemon, "on", "wallet:dan", "external:bank", 1).status, 200, "others go on");
        let stopped = daemon.post("/netting/reconcile");
        assert!(
            stopped.status == 500 && stopped.body.contains("tx_sixty") && stopped.body.contains("--repair"),
            "{stopped:?}"
        );
        assert!(node.run("--repair").unwrap_err().contains("stop every node"));
        stop(daemon);
        let ledger = node.ledger().await;
        assert!(
            ledger.old(Duration::ZERO).await.unwrap_err().to_string().contains("--repair"),
            "nothing leaves"
        );
        ledger.close().await;

        let done = if sealed {
            node.run("--repair").unwrap()
        } else {
            assert!(node.run("--repair").unwrap_err().contains("postings with id tx_sixty"));
            node.run("--repair --trust-unverified").unwrap()
        };
        assert!(
            done.contains("entered tx_sixty") && done.contains("wallet:ann has 40 minor units of EUR"),
            "{done}"
        );
        assert!(node.run("--repair").unwrap().contains(": 0 postings were entered"));
        let daemon = node.start();
        assert_eq!(daemon.post("/netting/sessions/sess:half:1-1/recover").status, 200, "{since:?}");
        assert_eq!(transfer(&daemon, "sixty", "wallet:ann", "wallet:bob", 60).json()["outcome"], "already");
        let found = ["wallet:ann", "wallet:bob", "wallet:cy"].map(|wallet| balance(&daemon, wallet));
        assert_eq!(found, [Ok((40, 0)), Ok((150, 0)), Ok((10, 0))], "{since:?}");
        assert_eq!(daemon.get("/netting/settled").json()["next"], 2, "followers get both sessions");
        assert_eq!(inspect(&node.ledger().await).await, Vec::<String>::new());
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_session_that_an_older_node_left_open_leads_to_the_repair() {
    let node = Node::on(Backend::Postgres, "left_open").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    stop(daemon);
    let mut older = Older::connect(&node).await;
    older.0.execute("SET session_replication_role = replica").await.unwrap();
    older.accept("s", &pay("sixty", "wallet:ann", "wallet:bob", 60)).await.unwrap();
    older.0.close().await.unwrap();

    let daemon = node.start();
    assert_eq!(daemon.post("/netting/reconcile").status, 503);
    eventually("the log names the repair", || daemon.log().contains("--repair").then_some(()));
    assert!(!daemon.log().contains("check [store] url and its server"), "{}", daemon.log());
    stop(daemon);
    assert!(node.run("--repair").unwrap_err().contains("--trust-unverified"));
    node.run("--repair --trust-unverified").unwrap();
    let daemon = node.start();
    assert_eq!(daemon.post("/netting/sessions/sess:s:1-1/recover").status, 200);
    assert_eq!((balance(&daemon, "wallet:ann"), balance(&daemon, "wallet:bob")), (Ok((40, 0)), Ok((60, 0))));
}

#[tier::each_store]
#[tokio::test]
async fn a_reconcile_does_not_undo_a_payment_whose_line_is_gone(backend: Backend) {
    let node = Node::on(backend, "lineless").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    for (key, minor) in [("ten", 10), ("fifty", 50)] {
        assert_eq!(transfer(&daemon, key, "wallet:ann", "wallet:bob", minor).status, 200);
    }
    let mut backdoor = node.backdoor().await;
    assert_eq!(backdoor.write("UPDATE accounts SET minor = 7 WHERE account = 'wallet:ann'").await, 1);
    assert_eq!(backdoor.write("DELETE FROM lines WHERE account = 'wallet:ann' AND number = 3").await, 1);
    let stopped = daemon.post("/netting/reconcile");
    assert!(stopped.status == 500 && stopped.body.contains("drop: tx_fifty\""), "{stopped:?}");
    stop(daemon);
    node.run("--repair").unwrap();
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((40, 0)));

    // This one is in the balance already.
    assert_eq!(backdoor.write("DELETE FROM lines WHERE account = 'wallet:ann' AND number = 2").await, 1);
    let why = node.run("--repair").unwrap_err();
    assert!(why.contains("lacks posting tx_ten, but other lines of it are missing"), "{why}");
    assert_eq!(balance(&node.start(), "wallet:ann"), Ok((40, 0)));
}

#[tier::each_store]
#[tokio::test]
async fn a_balance_whose_postings_have_left_is_not_made_up_from_the_rest(backend: Backend) {
    let node = Node::on(backend, "baseless").await;
    let ledger = node.ledger().await;
    for wallet in ["wallet:ann", "wallet:bob"] {
        altered::transfer(&ledger, wallet, "external:bank", wallet, 100).await;
    }
    tokio::time::sleep(Duration::from_millis(3)).await;
    let (records, before_ms) = ledger.old(Duration::ZERO).await.unwrap();
    ledger.forget(&records, before_ms).await.unwrap();
    tokio::time::sleep(Duration::from_millis(3)).await;
    altered::transfer(&ledger, "more", "external:bank", "wallet:bob", 1).await;
    let mut backdoor = node.backdoor().await;
    assert_eq!(backdoor.write("DELETE FROM lines WHERE account LIKE 'wallet:%'").await, 3);
    assert_eq!(backdoor.write("UPDATE accounts SET reserved = 1 WHERE account = 'wallet:ann'").await, 1);
    ask(&ledger, &Request::Reconcile).await;
    ledger.close().await;
    drop(ledger);
    let why = node.run("--repair").unwrap_err();
    assert!(why.contains("wallet:bob in EUR lacks posting tx_more, but other lines"), "{why}");
    let kept = "SELECT CAST(minor AS TEXT) FROM accounts WHERE account LIKE 'wallet:%' ORDER BY account";
    assert_eq!(backdoor.read(kept).await.unwrap(), ["100", "101"]);
}
