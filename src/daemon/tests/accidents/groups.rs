//! Requests that share a commit on SQLite, and what happens to the others when one of them fails.

use std::future::poll_fn;
use std::process::Command;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use firedrill_core::netting::store::{Answer, Post, Request};
use firedrill_daemon::store::Ledger;
use sqlx::{AssertSqlSafe, Executor as _};

use super::Node;
use crate::altered::{Backdoor, inspect};
use crate::ledger::{pay, wall};
use crate::support::{Backend, Daemon, eventually, now};

const POSTED: Option<Post> = Some(Post::Posted);
const UNKNOWN: Option<Post> = None;

/// A ledger in which Ann has 100.
async fn funded(test: &str) -> (Ledger, Backdoor) {
    let node = Node::on(Backend::Sqlite, test).await;
    let ledger = node.ledger().await;
    crate::altered::transfer(&ledger, "funds", "external:bank", "wallet:ann", 100).await;
    (ledger, node.backdoor().await)
}

async fn run(backdoor: &mut Backdoor, statements: &str) {
    let Backdoor::Sqlite(connection) = backdoor else { unreachable!() };
    connection.execute(AssertSqlSafe(statements.to_owned())).await.unwrap();
}

async fn number(backdoor: &mut Backdoor, query: &str) -> u64 {
    backdoor.read(&format!("SELECT CAST(({query}) AS TEXT)")).await.unwrap()[0].parse().unwrap()
}

async fn commits(backdoor: &mut Backdoor) -> u64 {
    number(backdoor, "SELECT commits FROM file_stamp").await
}

/// The keys of the transfers that are stored, and what Bob has.
async fn stored(backdoor: &mut Backdoor) -> (Vec<String>, u64) {
    let keys = backdoor.read("SELECT substr(id, 4) FROM postings WHERE id <> 'tx_funds' ORDER BY 1").await;
    let minor =
        number(backdoor, "SELECT coalesce(sum(minor), 0) FROM accounts WHERE account = 'wallet:bob'").await;
    (keys.unwrap(), minor)
}

/// Like [`concurrently`], but all requests queue before the first has ended.
async fn together(ledger: &Ledger, backdoor: &mut Backdoor, payments: &[(&str, i64)]) -> Vec<Option<Post>> {
    // On a busy machine, SQLite's thread can answer each statement before it is polled. The first request would then commit alone.
    run(backdoor, "BEGIN IMMEDIATE").await;
    let (answers, ()) = tokio::join!(biased; concurrently(ledger, payments), run(backdoor, "COMMIT"));
    answers
}

/// Ann pays Bob these amounts under these keys. The requests begin in this order.
async fn concurrently(ledger: &Ledger, payments: &[(&str, i64)]) -> Vec<Option<Post>> {
    let pay = async |&(key, minor): &(&str, i64)| match ledger
        .handle(wall(), &Request::Transfer(pay(key, "wallet:ann", "wallet:bob", minor)))
        .await
    {
        Ok(Answer::Post(post)) => Some(post),
        Ok(other) => panic!("{key}: {other:?}"),
        Err(_) => UNKNOWN,
    };
    let mut requests: Vec<_> = payments.iter().map(|payment| Box::pin(pay(payment))).collect();
    let mut answers = vec![None; requests.len()];

    // Tokio would make the later requests of a task yield before they have queued.
    let all = poll_fn(|context| {
        for (request, answer) in requests.iter_mut().zip(&mut answers).filter(|(_, answer)| answer.is_none())
        {
            if let Poll::Ready(post) = request.as_mut().poll(context) {
                *answer = Some(post);
            }
        }
        if answers.contains(&None) { Poll::Pending } else { Poll::Ready(()) }
    });
    tokio::task::unconstrained(all).await;
    answers.into_iter().flatten().collect()
}

/// Makes SQLite run a statement when a transfer whose key begins with `bad` writes its lines, after its posting and its accounts.
async fn trap(backdoor: &mut Backdoor, statement: &str) {
    let trigger = "CREATE TRIGGER trap BEFORE INSERT ON lines WHEN NEW.posting LIKE 'tx_bad%'";
    run(backdoor, &format!("{trigger} BEGIN {statement}; END")).await;
}

#[tokio::test]
async fn waiting_requests_share_a_commit_and_see_each_other() {
    let (ledger, mut backdoor) = funded("group_shared").await;
    let before = commits(&mut backdoor).await;

    let answers = together(&ledger, &mut backdoor, &[("a", 60), ("a", 60), ("b", 60), ("c", 40)]).await;
    assert_eq!(answers, [POSTED, Some(Post::Already), Some(Post::Refused), POSTED]);
    assert_eq!(commits(&mut backdoor).await - before, 1);
    assert_eq!(inspect(&ledger).await, [""; 0]);
}

#[tokio::test]
async fn a_long_queue_commits_in_several_groups() {
    let (ledger, mut backdoor) = funded("group_long").await;
    let before = commits(&mut backdoor).await;

    let keys: Vec<String> = (0..100).map(|key| key.to_string()).collect();
    let payments: Vec<_> = keys.iter().map(|key| (key.as_str(), 1)).collect();
    assert_eq!(together(&ledger, &mut backdoor, &payments).await, [POSTED; 100]);
    assert_eq!(stored(&mut backdoor).await.1, 100);
    assert_eq!(commits(&mut backdoor).await - before, 2);
}

#[tokio::test]
async fn a_request_that_fails_halfway_is_undone_alone() {
    let (ledger, mut backdoor) = funded("group_savepoint").await;
    trap(&mut backdoor, "SELECT RAISE(ABORT, 'no')").await;
    let before = commits(&mut backdoor).await;

    let keys = ["bad1", "a", "bad2", "b", "c", "bad3", "bad4", "d", "bad5"];
    let answers = together(&ledger, &mut backdoor, &keys.map(|key| (key, 1))).await;
    assert_eq!(answers, keys.map(|key| if key.starts_with("bad") { UNKNOWN } else { POSTED }));

    assert_eq!(stored(&mut backdoor).await, (["a", "b", "c", "d"].map(String::from).into(), 4));
    assert_eq!(commits(&mut backdoor).await - before, 1);
    assert_eq!(inspect(&ledger).await, [""; 0]);
}

#[tokio::test]
async fn a_failure_that_ends_the_transaction_fails_the_earlier_requests_too() {
    let (ledger, mut backdoor) = funded("group_rollback").await;
    trap(&mut backdoor, "SELECT RAISE(ROLLBACK, 'as on a full disk')").await;

    let answers = together(&ledger, &mut backdoor, &[("a", 1), ("b", 1), ("bad", 1), ("c", 1)]).await;
    assert_eq!(answers, [UNKNOWN, UNKNOWN, UNKNOWN, POSTED]);
    assert_eq!(stored(&mut backdoor).await, (vec!["c".to_owned()], 1));
}

#[tokio::test]
async fn a_failed_commit_is_unknown_for_all_even_for_a_repeat_and_a_refusal() {
    let (ledger, mut backdoor) = funded("group_commit").await;
    let tables = "CREATE TABLE parents (id INT PRIMARY KEY); \
                  CREATE TABLE orphans (parent INT REFERENCES parents DEFERRABLE INITIALLY DEFERRED)";
    run(&mut backdoor, tables).await;
    trap(&mut backdoor, "INSERT INTO orphans VALUES (1)").await;

    let answers =
        together(&ledger, &mut backdoor, &[("a", 60), ("a", 60), ("b", 60), ("bad", 1), ("c", 1)]).await;
    assert_eq!(answers, [UNKNOWN; 5]);
    assert_eq!(stored(&mut backdoor).await, (Vec::new(), 0));

    assert_eq!(together(&ledger, &mut backdoor, &[("b", 60)]).await, [POSTED]);
}

/// Pays 1 under this key, and is cancelled after so many polls.
async fn cancelled(ledger: Arc<Ledger>, key: String, mut polls: u32) {
    let payments = [(key.as_str(), 1)];
    let mut request = Box::pin(concurrently(&ledger, &payments));

    poll_fn(|context| {
        polls -= 1;
        if request.as_mut().poll(context).is_ready() || polls == 0 { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

#[tokio::test]
async fn a_cancelled_request_leaves_neither_half_of_its_work_nor_a_lock() {
    let (ledger, mut backdoor) = funded("group_cancelled").await;
    let ledger = Arc::new(ledger);
    // The writes of a request take long enough to be interrupted.
    let count = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 5000)";
    let slow = format!(
        "CREATE TRIGGER slow AFTER INSERT ON postings BEGIN SELECT ({count} SELECT count(*) FROM numbers); END"
    );
    run(&mut backdoor, &slow).await;

    for polls in 1..16 {
        for has_company in [false, true] {
            let request =
                tokio::spawn(cancelled(Arc::clone(&ledger), format!("own-{polls}-{has_company}"), polls));
            if has_company {
                // This one is first, because the spawned task has not run yet.
                let key = format!("other-{polls}");
                let answers = concurrently(&ledger, &[(&key, 1)]).await;
                assert!(answers == [UNKNOWN] || stored(&mut backdoor).await.0.contains(&key));
            }
            request.await.unwrap();

            run(&mut backdoor, "BEGIN IMMEDIATE; COMMIT").await;
            let (keys, minor) = stored(&mut backdoor).await;
            assert_eq!(keys.len() as u64, minor, "after {polls} polls");
        }
    }
    assert_eq!(inspect(&ledger).await, [""; 0]);
}

/// Sends four deposits while the file is locked, so that they queue. `answered` gets the key of each as soon as it is posted.
async fn queued_deposits(
    daemon: &Daemon,
    backdoor: &mut Backdoor,
    round: u32,
    answered: impl Fn(&str) + Sync,
) {
    run(backdoor, "BEGIN IMMEDIATE").await;

    let runtime = tokio::runtime::Handle::current();
    tokio::task::block_in_place(|| {
        std::thread::scope(|scope| {
            for caller in 0..4 {
                let (admin, answered) = (daemon.admin, &answered);
                scope.spawn(move || {
                    let key = format!("{round}-{caller}");
                    let body = super::pay(&key, "external:bank", "wallet:ann", 1).to_string();
                    let answer =
                        crate::support::send(admin, "POST", "/netting/transfers", &[], body.as_bytes())
                            .unwrap();
                    assert_eq!(answer.status, 200, "{answer:?}");
                    answered(&key);
                });
            }
            std::thread::sleep(QUEUE_TIME);
            runtime.block_on(run(backdoor, "COMMIT"));
        });
    });
}

/// How long [`queued_deposits`] keeps the file locked.
const QUEUE_TIME: Duration = Duration::from_millis(200);

#[tokio::test(flavor = "multi_thread")]
async fn each_request_of_a_group_has_its_own_position_and_waits_for_the_position_file() {
    /// How long a payment waits for a position file that hangs.
    const FILE_PATIENCE: Duration = Duration::from_secs(1);

    let node = Node::on(Backend::Sqlite, "group_position").await;
    let daemon = node.start();
    eventually("it takes payments", || (super::fund(&daemon, "wallet:ann") == "posted").then_some(()));
    let mut backdoor = node.backdoor().await;
    let notes = "CREATE TABLE seen (id TEXT, position INT, transaction_number INT); \
                 CREATE TRIGGER see AFTER INSERT ON postings BEGIN INSERT INTO seen \
                 SELECT NEW.id, (SELECT sum(writes) FROM ledger_writes), commits FROM file_stamp; END";
    run(&mut backdoor, notes).await;

    // On a busy machine, the requests may arrive too late to share a commit.
    let mut rounds = 0;
    let sharing = "SELECT count(*) - count(DISTINCT transaction_number) FROM seen";
    while number(&mut backdoor, sharing).await == 0 {
        assert!(rounds < 20, "no commit was shared");
        queued_deposits(&daemon, &mut backdoor, rounds, |_| ()).await;
        rounds += 1;
    }
    let positions = number(&mut backdoor, "SELECT count(DISTINCT position) FROM seen").await;
    assert_eq!(positions, u64::from(rounds) * 4);

    let file = node.file().unwrap().with_added_extension("position");
    let position = number(&mut backdoor, "SELECT sum(writes) FROM ledger_writes").await;
    let recorded = std::fs::read_to_string(&file).unwrap();
    assert!(recorded.ends_with(&format!("[\"a\",0,{position}]\n")), "{position}: {recorded}");

    // Nobody reads this pipe, so a write to the file hangs.
    let pipe = file.with_extension("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    std::fs::rename(&pipe, &file).unwrap();

    let began = now();
    let has_waited = |key: &str| assert!(began.elapsed() >= QUEUE_TIME + FILE_PATIENCE, "{key} did not wait");
    queued_deposits(&daemon, &mut backdoor, rounds, has_waited).await;
}
