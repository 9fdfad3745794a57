//! Valid requests that overlap each other, the inspection, the archive or a reconcile. None may look like tampering.

use std::cell::Cell;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::{Scope, SessionId};
use firedrill_core::netting::settle::{Next, Settle};
use firedrill_core::netting::store::{Answer, Post, Request};
use firedrill_daemon::store::Ledger;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};

use super::Node;
use crate::altered::{inspect, transfer};
use crate::ledger::{ask, pay};
use crate::support::{Backend, PATIENCE};

/// Opens a session with these movements.
pub(super) async fn record(ledger: &Ledger, scope: &str, movements: Vec<Movement>) -> SessionId {
    let scope = Scope::new(scope).unwrap();
    let session = SessionId::of(&scope, 1, 1);
    ask(ledger, &Request::Open { session: session.clone(), scope, node: NodeId::new("a").unwrap() }).await;
    ask(ledger, &Request::Accept { session: session.clone(), movements }).await;
    session
}

pub(super) async fn settle(ledger: &Ledger, session: SessionId, chunk_width: u16) {
    let (mut settle, mut request) = Settle::begin(session, chunk_width, None);
    loop {
        match settle.answered(Ok(ask(ledger, &request).await)) {
            Next::Ask(next) => request = next,
            Next::Settled(_) => return,
            end @ (Next::Young | Next::Failed(_)) => panic!("{end:?}"),
        }
    }
}

async fn archive(ledger: &Ledger, age: Duration) {
    let (records, before_ms) = ledger.old(age).await.unwrap();
    ledger.forget(&records, before_ms).await.unwrap();
}

/// Runs `work` against a transaction of these statements, which commits as soon as `work` waits for one of its locks.
async fn overtaken<T>(node: &Node, statements: &str, work: impl Future<Output = T>) -> T {
    const IS_BLOCKING: &str = "SELECT EXISTS (SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))";

    let mut other = PgConnection::connect(&node.url).await.unwrap();
    other.execute(AssertSqlSafe(format!("BEGIN; {statements}"))).await.unwrap();
    let commit = async {
        while !sqlx::query_scalar::<_, bool>(IS_BLOCKING).fetch_one(&mut other).await.unwrap() {
            tokio::time::sleep(Duration::from_millis(3)).await;
        }
        other.execute("COMMIT").await.unwrap();
    };

    let (output, committed) = tokio::join!(work, tokio::time::timeout(PATIENCE, commit));
    committed.expect("the two transactions meet");
    output
}

/// Empties tables, and returns the statements that bring their rows back.
async fn take_back(node: &Node, tables: &[&str]) -> String {
    let mut backdoor = node.backdoor().await;
    let mut redo = Vec::new();
    for table in tables {
        assert!(backdoor.write(&format!("CREATE TABLE later_{table} AS TABLE {table}")).await > 0);
        backdoor.write(&format!("DELETE FROM {table}")).await;
        redo.push(format!("INSERT INTO {table} TABLE later_{table}"));
    }
    redo.join("; ")
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_retry_that_the_first_attempt_overtakes_is_answered_as_a_retry() {
    let node = Node::on(Backend::Postgres, "race_retry").await;
    let ledger = node.ledger().await;
    let deposit = || transfer(&ledger, "key", "external:bank", "wallet:ann", 1);
    deposit().await;

    let first_attempt = take_back(&node, &["postings", "accounts", "lines"]).await;
    let answer = overtaken(&node, &format!("LOCK lines; {first_attempt}"), deposit()).await;
    assert_eq!(answer, Answer::Post(Post::Already));
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_retry_that_waits_for_the_locks_of_the_first_attempt_finds_its_key() {
    let node = Node::on(Backend::Postgres, "race_locks").await;
    let ledger = node.ledger().await;
    let mut backdoor = node.backdoor().await;
    let withdrawal = || transfer(&ledger, "out", "wallet:ann", "external:bank", 5);

    transfer(&ledger, "in", "external:bank", "wallet:ann", 5).await;
    for table in ["postings", "accounts", "lines"] {
        backdoor.write(&format!("CREATE TABLE earlier_{table} AS TABLE {table}")).await;
    }
    withdrawal().await;
    take_back(&node, &["postings", "accounts", "lines"]).await;
    for table in ["postings", "accounts", "lines"] {
        assert!(backdoor.write(&format!("INSERT INTO {table} TABLE earlier_{table}")).await > 0);
    }

    let first_attempt = "UPDATE accounts SET (minor, lines, line_ms, seal) = \
        (SELECT minor, lines, line_ms, seal FROM later_accounts WHERE account = accounts.account); \
        INSERT INTO postings TABLE later_postings EXCEPT TABLE earlier_postings; \
        INSERT INTO lines TABLE later_lines EXCEPT TABLE earlier_lines";

    // A retry that had missed the key would try to store a refusal. This keeps it from starting again and hiding that.
    backdoor.write("ALTER TABLE postings ADD CHECK (refused = 0)").await;
    assert_eq!(overtaken(&node, first_attempt, withdrawal()).await, Answer::Post(Post::Already));
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_movement_that_is_rejected_while_its_result_is_read_is_not_reported_as_posted() {
    let node = Node::on(Backend::Postgres, "race_result").await;
    let ledger = node.ledger().await;
    let mut backdoor = node.backdoor().await;
    let order = pay("order", "wallet:ann", "wallet:bob", 5);
    let result = Request::Result { scope: Scope::new("s").unwrap(), key: order.key().clone() };

    transfer(&ledger, "in", "external:bank", "wallet:ann", 5).await;
    let session = record(&ledger, "s", vec![order]).await;
    backdoor.write("CREATE TABLE undecided AS TABLE movements").await;
    transfer(&ledger, "out", "wallet:ann", "external:bank", 5).await;
    settle(&ledger, session, 2).await;
    let rejected = ask(&ledger, &result).await;

    let reject = take_back(&node, &["movements"]).await;
    assert_eq!(backdoor.write("INSERT INTO movements TABLE undecided").await, 1);
    let settling = format!("LOCK sessions; DELETE FROM movements; {reject}");
    assert_eq!(overtaken(&node, &settling, ask(&ledger, &result)).await, rejected);
}

#[tier::needs(postgres)]
#[tokio::test]
async fn of_two_nodes_that_archive_at_once_the_later_time_holds() {
    let node = Node::on(Backend::Postgres, "race_archives").await;
    let ledger = node.ledger().await;
    transfer(&ledger, "key", "external:bank", "wallet:ann", 1).await;
    tokio::time::sleep(Duration::from_millis(3)).await;
    archive(&ledger, Duration::ZERO).await;

    let further = take_back(&node, &["archived"]).await;
    overtaken(&node, &further, archive(&ledger, Duration::from_secs(86_400))).await;
    assert_eq!(inspect(&ledger).await, [""; 0]);
}

#[tier::each_store]
#[tokio::test]
async fn lines_may_be_archived_between_two_pages_of_an_inspection(backend: Backend) {
    let node = Node::on(backend, "race_pages").await;
    let ledger = node.ledger().await;
    let mut inspector = ledger.inspector().await;
    let mut keys = 0..;

    // The last statement grows past the page that was read, and then loses all lines but its last.
    for _ in 0..16 {
        for key in keys.by_ref().take(2) {
            transfer(&ledger, &key.to_string(), "external:bank", "wallet:ann", 1).await;
        }
        tokio::time::sleep(Duration::from_millis(3)).await;
        archive(&ledger, Duration::ZERO).await;
        assert_eq!(inspector.step().await.unwrap().0, [""; 0]);
    }
}

#[tier::nightly]
#[tokio::test]
async fn two_nodes_that_do_everything_at_once_find_nothing_altered() {
    let node = Node::on(Backend::Postgres, "race_all").await;
    let ledgers = [node.ledger().await, node.ledger().await];
    let clients = Cell::new(4);

    // Both nodes get every request. Wallets are new or nearly empty, so that sessions are replayed, too.
    let client = async |ledger: &Ledger, name: &str| {
        for round in 0..60 {
            let key = format!("{name}-{round}");
            let wallet = format!("wallet:{}", round / 3);
            let deposit = transfer(ledger, &key, "external:bank", &wallet, 10).await;
            assert!(matches!(deposit, Answer::Post(Post::Posted | Post::Already)), "{deposit:?}");

            let movements =
                vec![pay("1", &wallet, "wallet:shop", 7), pay("2", "wallet:shop", "external:bank", 7)];
            let session = record(ledger, &key, movements).await;
            let withdrawal = transfer(ledger, &format!("{key} out"), &wallet, "external:bank", 6).await;
            assert!(matches!(withdrawal, Answer::Post(_)), "{withdrawal:?}");

            // The other node may have settled and archived it by now.
            let (mut settle, mut request) = Settle::begin(session, 1, None);
            while let Next::Ask(next) = settle.answered(Ok(ask(ledger, &request).await)) {
                request = next;
            }
        }
        clients.set(clients.get() - 1);
    };
    let upkeep = async |ledger: &Ledger| {
        let mut inspector = ledger.inspector().await;
        while clients.get() > 0 {
            let reconciled = ask(ledger, &Request::Reconcile).await;
            assert!(matches!(reconciled, Answer::Reconciled { adjusted: 0, .. }), "{reconciled:?}");
            archive(ledger, Duration::from_secs(3)).await;
            for _ in 0..8 {
                assert_eq!(inspector.step().await.unwrap().0, [""; 0]);
            }
        }
    };

    let [a, b] = &ledgers;
    tokio::join!(client(a, "x"), client(b, "x"), client(a, "y"), client(b, "y"), upkeep(a), upkeep(b));
    assert_eq!(inspect(a).await, [""; 0]);
}
