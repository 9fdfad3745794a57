//! A store whose clock is wrong for a while.

use std::time::Duration;

use firedrill_core::netting::store::{Answer, Post};
use firedrill_daemon::store::Ledger;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};

use super::{Node, balance, fund, settle_one, stop, transfer};
use crate::altered::{self, inspect};
use crate::ledger::wall;
use crate::support::{Backend, Daemon};

pub(super) const DAY_MS: i64 = 86_400_000;
const YEAR_MS: i64 = 365 * DAY_MS;
const MONTH: Duration = Duration::from_secs(30 * 86_400);

/// Steps the clock of a store that no node uses: every time in it is that much earlier, which is the same to the ledger.
pub(super) async fn step(node: &Node, ms: i64) {
    let mut backdoor = node.backdoor().await;
    for (table, column) in [
        ("sessions", "stamp_ms"),
        ("movements", "at_ms"),
        ("postings", "at_ms"),
        ("lines", "at_ms"),
        ("accounts", "line_ms"),
        ("archived", "until_ms"),
        ("ledger_clock", "wall_ms"),
        ("ledger_clock", "at_ms"),
        ("ledger_gaps", "from_ms"),
        ("ledger_gaps", "until_ms"),
    ] {
        backdoor.write(&format!("UPDATE {table} SET {column} = {column} - ({ms}) WHERE {column} <> 0")).await;
    }
    drop(backdoor);
    node.run("--seal").unwrap();
}

/// Makes a PostgreSQL add the seconds in the table `ahead` to its clock, and returns a connection for changing them.
async fn own_clock(node: &Node) -> PgConnection {
    let clock = format!(
        "CREATE TABLE public.ahead (s INT); INSERT INTO public.ahead VALUES (0); \
         CREATE FUNCTION public.clock_timestamp() RETURNS TIMESTAMPTZ LANGUAGE SQL AS \
         'SELECT pg_catalog.clock_timestamp() + s * INTERVAL ''1 second'' FROM public.ahead'; \
         ALTER DATABASE accidents_{} SET search_path = public, pg_catalog",
        node.test
    );
    let mut connection = PgConnection::connect(&node.url).await.unwrap();
    connection.execute(AssertSqlSafe(clock)).await.unwrap();
    connection
}

/// Removes what is a month old, and returns how much that was.
async fn retain(ledger: &Ledger) -> usize {
    let (records, before_ms) = ledger.old(MONTH).await.unwrap();
    ledger.forget(&records, before_ms).await.unwrap();
    records.len()
}

async fn retained(node: &Node) -> usize {
    let ledger = node.ledger().await;
    let removed = retain(&ledger).await;
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
    ledger.close().await;
    removed
}

/// How many days from now the lines of an account are, the first first.
fn days(daemon: &Daemon, account: &str) -> Vec<i64> {
    let lines =
        daemon.get(&format!("/netting/statement?account={account}&currency=EUR")).json()["lines"].clone();
    let day = |line: &serde_json::Value| {
        (line["at_ms"].as_i64().unwrap() - wall().unix_ms() + DAY_MS / 2).div_euclid(DAY_MS)
    };
    lines.as_array().unwrap().iter().rev().map(day).collect()
}

#[tier::each_store]
#[tokio::test]
async fn a_start_with_the_clock_a_year_ahead_frees_no_key_and_leaves_no_date(backend: Backend) {
    let node = Node::on(backend, "ahead").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    settle_one(&daemon, "before");
    stop(daemon);

    step(&node, YEAR_MS).await;
    assert_eq!(retained(&node).await, 0);
    let daemon = node.start();
    settle_one(&daemon, "meanwhile");
    assert_eq!(transfer(&daemon, "meanwhile", "wallet:ann", "wallet:bob", 2).status, 200);
    stop(daemon);

    step(&node, -YEAR_MS).await;
    let daemon = node.start();
    assert_eq!(fund(&daemon, "wallet:ann"), "already");
    settle_one(&daemon, "after");
    assert_eq!(balance(&daemon, "wallet:ann"), Ok((101, 0)));
    assert_eq!(days(&daemon, "wallet:ann"), [0; 5]);
    stop(daemon);

    // Nothing is kept a year longer, either.
    step(&node, 31 * DAY_MS).await;
    assert_eq!(retained(&node).await, 0, "no node ran");
    let daemon = node.start();
    assert_eq!(daemon.post("/netting/confirm-clock").status, 200);
    stop(daemon);
    assert_eq!(retained(&node).await, 5);
}

#[tier::each_store]
#[tokio::test]
async fn a_start_with_the_clock_a_year_behind_changes_no_date_and_ages_nothing(backend: Backend) {
    let node = Node::on(backend, "behind").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    stop(daemon);

    step(&node, -YEAR_MS).await;
    let daemon = node.start();
    fund(&daemon, "wallet:bob");
    assert!(daemon.log().contains("clock is behind the ledger"), "{}", daemon.log());
    stop(daemon);

    step(&node, YEAR_MS).await;
    assert_eq!(retained(&node).await, 0);
    let daemon = node.start();
    assert_eq!(fund(&daemon, "wallet:bob"), "already");
    assert_eq!(days(&daemon, "external:bank"), [0, 0]);
    assert_eq!(days(&daemon, "wallet:bob"), [0]);
}

#[tier::each_store]
#[tokio::test]
async fn an_operator_corrects_a_ledger_that_began_with_a_wrong_clock(backend: Backend) {
    let node = Node::on(backend, "began").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    stop(daemon);
    step(&node, -YEAR_MS).await;
    let daemon = node.start();
    assert_eq!(days(&daemon, "wallet:ann"), [365], "nothing says which clock was wrong");
    assert_eq!(daemon.post("/netting/confirm-clock").status, 200);
    settle_one(&daemon, "after");
    assert_eq!(days(&daemon, "wallet:ann"), [0, 0]);
    stop(daemon);
    assert_eq!(retained(&node).await, 0);
}

#[tier::each_store]
#[tokio::test]
async fn a_ledger_without_a_stored_time_takes_it_from_its_latest_row(backend: Backend) {
    let node = Node::on(backend, "adopted").await;
    let daemon = node.start();
    fund(&daemon, "wallet:ann");
    stop(daemon);
    step(&node, YEAR_MS).await;
    let mut backdoor = node.backdoor().await;
    for table in ["ledger_clock", "ledger_gaps"] {
        assert_eq!(backdoor.write(&format!("DELETE FROM {table}")).await, 1);
    }
    assert_eq!(retained(&node).await, 0, "only this start says that a year has passed");
    let daemon = node.start();
    fund(&daemon, "wallet:bob");
    stop(daemon);
    for table in ["ledger_clock", "ledger_gaps"] {
        assert_eq!(backdoor.write(&format!("DELETE FROM {table}")).await, 1);
    }
    assert_eq!(retained(&node).await, 1, "a row says so too");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_step_of_the_database_under_running_nodes_is_undone() {
    let node = Node::on(Backend::Postgres, "running").await;
    let mut clock = own_clock(&node).await;
    let (a, b) = (node.ledger().await, node.ledger().await);
    let fund = async |ledger, key| altered::transfer(ledger, key, "external:bank", "wallet:ann", 1).await;
    assert_eq!(fund(&a, "before").await, Answer::Post(Post::Posted));
    for (days, key) in [(365, "ahead"), (0, "back"), (-365, "behind"), (0, "right")] {
        clock.execute(AssertSqlSafe(format!("UPDATE public.ahead SET s = {days} * 86400"))).await.unwrap();
        assert_eq!(fund(&a, key).await, Answer::Post(Post::Posted));
        for ledger in [&b, &a] {
            ledger.tick().await.unwrap();
            assert_eq!(retain(ledger).await, 0, "{key}");
        }
    }
    assert_eq!(inspect(&a).await, Vec::<String>::new());
    tokio::time::sleep(Duration::from_millis(20)).await;
    assert_eq!(a.old(Duration::from_millis(10)).await.unwrap().0.len(), 5, "they age while nodes run");
    assert_eq!(days(&node.start(), "wallet:ann"), [0; 5]);
}

#[tier::each_store]
#[tokio::test]
async fn a_key_that_is_in_use_again_outlives_a_second_removal_of_its_old_record(backend: Backend) {
    let node = Node::on(backend, "twice").await;
    let ledger = node.ledger().await;
    let fund = async || altered::transfer(&ledger, "1", "external:bank", "wallet:ann", 1).await;
    fund().await;
    tokio::time::sleep(Duration::from_millis(3)).await;
    let (records, before_ms) = ledger.old(Duration::ZERO).await.unwrap();
    ledger.forget(&records, before_ms).await.unwrap();
    tokio::time::sleep(Duration::from_millis(3)).await;
    assert_eq!(fund().await, Answer::Post(Post::Posted));
    ledger.forget(&records, before_ms).await.unwrap();
    assert_eq!(fund().await, Answer::Post(Post::Already));
}
