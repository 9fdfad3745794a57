//! The contract of a store, held against every store there is.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;

use firedrill_core::id::{Incarnation, NodeId, Seq};
use firedrill_core::issuance::fence::PromiseRecord;
use firedrill_core::issuance::machine::Recovered;
use firedrill_core::issuance::missing::Head;
use firedrill_core::issuance::present::Vouched;
use firedrill_core::issuance::row::{Fields, Lease, Origin, Row, Stamped};
use firedrill_core::issuance::window::{Calendar, Epoch, Window};
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_core::time::WallTime;
use firedrill_daemon::store::{Postgres, Sqlite};
use firedrill_runtime::{MemoryStore, Store, StoreError};
use sqlx::Connection as _;

use crate::support::{postgres, scratch};

/// What an elector stores with its first promise at an epoch: the length of promises follows from the epoch here, so that
/// each record differs from the one before in both.
fn promised(epoch: u64) -> Option<PromiseRecord> {
    Some(PromiseRecord { epoch: Epoch(epoch), lasts_us: Some(epoch / 2) })
}

fn row(issuer: &str, seq: u64, window: u64, epoch: Option<u64>) -> Stamped {
    let node = NodeId::new(issuer).unwrap();
    let lease = epoch.map(|epoch| Lease { epoch: Epoch(epoch), holder: node.clone() });
    let row = Row::new(Fields {
        window: Window(window),
        from_window: Window(window - 9),
        elapsed: 8,
        rate: "0.999999999999".parse().unwrap(),
        phase: Some("0.25".parse().unwrap()),
        genesis_pegged: true,
        lease,
    });
    Stamped::one(Origin { node, boot: Incarnation(1_765) }, Seq(seq), Arc::new(row.unwrap()))
}

async fn open(file: &Path) -> Result<Sqlite, StoreError> {
    Sqlite::open(file, Calendar::new(0, 1)).await
}

fn batch(rows: impl IntoIterator<Item = Stamped>) -> Batch {
    Batch { rows: rows.into_iter().collect(), ..Batch::default() }
}

async fn held(store: &mut impl Store) -> Recovered {
    let mut held = store.load().await.unwrap();
    held.rows.sort_by(|a, b| (&a.origin, a.seq).cmp(&(&b.origin, b.seq)));
    held
}

/// What every store must do.
async fn contract(mut store: impl Store) {
    assert_eq!(held(&mut store).await, Recovered::default(), "it begins empty");
    let (a1, a2, legacy) = (row("a", 1, 100, Some(0)), row("a", 2, 101, Some(0)), row("old", 1, 50, None));
    assert_eq!(store.persist(batch([a1.clone(), a2.clone(), legacy.clone()])).await, Written::Durable);
    assert_eq!(held(&mut store).await.rows, [a1.clone(), a2.clone(), legacy.clone()]);

    assert_eq!(
        store.persist(batch([a1.clone(), a2.clone()])).await,
        Written::Durable,
        "a batch may come again"
    );
    assert_eq!(held(&mut store).await.rows.len(), 3);

    let winner = row("b", 1, 101, Some(1));
    assert_eq!(
        store.persist(batch([winner.clone()])).await,
        Written::Durable,
        "of one key both rows are kept"
    );
    assert_eq!(held(&mut store).await.rows, [a1, a2, winner, legacy]);

    for epoch in [3, 9] {
        let promise = Batch { promised: promised(epoch), ..Batch::default() };
        assert_eq!(store.persist(promise).await, Written::Durable);
        assert_eq!(held(&mut store).await.promised, promised(epoch));
    }
    let a = row("a", 1, 100, Some(0)).origin;
    for head in [Head { seq: Seq(7), given_up: false }, Head { seq: Seq(9), given_up: true }] {
        let note = Batch { heads: [(a.clone(), head)].into(), ..Batch::default() };
        assert_eq!(store.persist(note).await, Written::Durable);
        assert_eq!(
            held(&mut store).await.heads,
            [(a.clone(), head)].into(),
            "the last note of a stream stands"
        );
    }
    let before = held(&mut store).await;
    assert_eq!(before.rows.len(), 4, "neither a promise nor a note is a row");

    let (c1, c2, c3) = (row("c", 1, 200, None), row("c", 2, 208, None), row("c", 3, 300, None));
    let joined = |repeats| Stamped { repeats, row: Arc::new(c1.row.without_phase()), ..c1.clone() };
    for (rows, kept) in [
        (vec![c1.clone(), c2.clone(), c3.clone()], vec![c1.clone(), c2.clone(), c3.clone()]),
        (vec![joined(1)], vec![joined(1), c3.clone()]),
        (vec![joined(2)], vec![joined(2)]),
        (vec![joined(1), c1.clone()], vec![joined(2)]),
    ] {
        assert_eq!(store.persist(batch(rows)).await, Written::Durable);
        let of_c = held(&mut store).await.rows.into_iter().filter(|row| row.origin == c1.origin);
        assert_eq!(of_c.collect::<Vec<_>>(), kept, "a row that repeats replaces those that it stands for");
    }
    let before = held(&mut store).await;
    assert_eq!(store.persist(Batch::default()).await, Written::Durable, "a working disk says so");
    assert_eq!(held(&mut store).await, before, "and keeps nothing for it");
}

#[tokio::test]
async fn memory_keeps_the_contract() {
    contract(MemoryStore::default()).await;
}

#[tokio::test]
async fn sqlite_keeps_the_contract() {
    contract(open(&scratch("store-contract").join("rows.db")).await.unwrap()).await;
}

async fn in_postgres(url: &str, node: &str) -> Result<Postgres, StoreError> {
    Postgres::open(url, &NodeId::new(node).unwrap(), Calendar::new(0, 1)).await
}

#[tier::needs(postgres)]
#[tokio::test]
async fn postgres_keeps_the_contract_for_each_of_two_nodes() {
    let url = postgres("firedrill_rows").await;
    contract(in_postgres(&url, "a").await.unwrap()).await;
    contract(in_postgres(&url, "it's \"b\"").await.unwrap()).await;
    let again = held(&mut in_postgres(&url, "a").await.unwrap()).await;
    assert_eq!(again.rows.len(), 5, "it is there when it is opened again");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn rows_in_postgres_have_one_user_who_survives_the_end_of_a_connection() {
    let url = postgres("firedrill_rows_ended").await;
    let mut store = in_postgres(&url, "a").await.unwrap();
    let why = in_postgres(&url, "a").await.unwrap_err().to_string();
    says(&why, &["another process uses the rows of node a", "stop that process"]);
    assert!(!why.contains("postgres://"), "{why}");
    let mut admin = sqlx::PgConnection::connect(&url).await.unwrap();
    for seq in 1..=20 {
        let end = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity \
             WHERE application_name = 'firedrill' AND datname = current_database()";
        let (written, _) = tokio::join!(
            store.persist(batch([row("a", seq, 100 + seq, Some(0))])),
            sqlx::query(end).execute(&mut admin)
        );
        // What was refused is not there, and is written again under the same number.
        if written == Written::Refused {
            assert_eq!(store.persist(batch([row("a", seq, 100 + seq, Some(0))])).await, Written::Durable);
        }
        assert_eq!(held(&mut store).await.rows.len() as u64, seq);
    }
    // Another process takes over while this one has no connection, and ends.
    store.close().await;
    in_postgres(&url, "a").await.unwrap().close().await;
    says(&store.load().await.unwrap_err().to_string(), &["another process has used", "restart this one"]);
}

#[tokio::test]
async fn what_sqlite_wrote_is_there_when_it_is_opened_again() {
    let file = scratch("store-reopen").join("rows.db");
    let mut store = open(&file).await.unwrap();
    let rows = [row("a", 1, 100, Some(0)), row("a", 2, 101, Some(0))];
    let written = store
        .persist(Batch { rows: rows.to_vec(), promised: promised(Epoch::MAX.0), ..Batch::default() })
        .await;
    assert_eq!(written, Written::Durable);
    drop(store);
    let held = held(&mut open(&file).await.unwrap()).await;
    assert_eq!(
        held,
        Recovered { rows: rows.to_vec(), promised: promised(Epoch::MAX.0), ..Recovered::default() }
    );
}

#[tokio::test]
async fn a_full_disk_refuses_the_whole_batch_and_takes_it_when_there_is_room() {
    let mut store = open(&scratch("store-full").join("rows.db")).await.unwrap();
    store.limit_pages(1).await.unwrap();
    let many = batch((1..400).map(|seq| row("a", seq, 100 + seq, Some(0))));
    assert_eq!(store.persist(many.clone()).await, Written::Refused);
    assert_eq!(held(&mut store).await.rows.len(), 0, "nothing of it is there");
    store.limit_pages(1_000_000).await.unwrap();
    assert_eq!(store.persist(many).await, Written::Durable);
    assert_eq!(held(&mut store).await.rows.len(), 399);
}

#[tokio::test]
async fn a_row_that_was_there_before_does_not_make_a_refused_batch_durable() {
    let mut store = open(&scratch("store-full-again").join("rows.db")).await.unwrap();
    let last = row("b", 1, 500, Some(0));
    assert_eq!(store.persist(batch([last.clone()])).await, Written::Durable);
    store.limit_pages(1).await.unwrap();
    let rows = (1..400).map(|seq| row("a", seq, 100 + seq, Some(0))).chain([last.clone()]);
    assert_eq!(store.persist(batch(rows)).await, Written::Refused);
    assert_eq!(held(&mut store).await.rows, [last]);
}

#[tier::nightly]
#[tokio::test]
async fn a_file_that_another_program_holds_refuses_writes_until_it_lets_go() {
    let file = scratch("store-held").join("rows.db");
    let mut store = open(&file).await.unwrap();
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(&file);
    let pool = sqlx::SqlitePool::connect_with(options).await.unwrap();
    let other = pool.begin_with("BEGIN IMMEDIATE").await.unwrap();
    let promise = Batch { promised: promised(7), ..Batch::default() };
    assert_eq!(store.persist(promise.clone()).await, Written::Refused);
    assert_eq!(
        store.persist(Batch::default()).await,
        Written::Refused,
        "asked, it says that it does not work"
    );
    assert_eq!(held(&mut store).await, Recovered::default());

    other.rollback().await.unwrap();
    assert_eq!(store.persist(Batch::default()).await, Written::Durable);
    assert_eq!(store.persist(promise).await, Written::Durable);
    assert_eq!(held(&mut store).await.promised, promised(7));
}

#[tokio::test]
async fn sqlite_knows_after_a_restart_of_the_process_what_time_it_is_and_whether_there_was_a_peer() {
    let file = scratch("store-present").join("rows.db");
    let mut store = open(&file).await.unwrap();
    let present = Some(Vouched::by_others(WallTime::from_unix_ms(5_000)));
    let batch = Batch { had_peers: true, present, ahead: Some(Window(900)), ..Batch::default() };
    assert_eq!(store.persist(batch).await, Written::Durable);
    drop(store);
    std::thread::sleep(std::time::Duration::from_millis(20));
    let mut store = open(&file).await.unwrap();
    let read = held(&mut store).await;
    assert!(read.had_peers);
    if cfg!(target_os = "linux") {
        let Vouched { wall, latest } = read.present.unwrap();
        assert!((5_020..60_000).contains(&wall.unix_ms()), "{wall:?}");
        assert!(latest.is_some_and(|latest| latest > wall), "{latest:?} allows for a clock that runs slow");
    }
    sql(&file, "UPDATE present SET boot_id = 'another'").await;
    let read = held(&mut store).await;
    assert_eq!((read.present, read.ahead), (None, Some(Window(900))), "the machine has restarted");
    assert_eq!(store.persist(Batch::default()).await, Written::Durable);
    let read = held(&mut store).await;
    assert_eq!((read.had_peers, read.present), (true, None), "nothing vouches for a time any more");
    assert_eq!(read.ahead, None, "no row is from the future any more");
}

#[tokio::test]
async fn rows_from_the_future_are_removed_from_the_ends_of_their_streams() {
    let file = scratch("store-future").join("rows.db");
    let mut store = open(&file).await.unwrap();
    let rows = [
        row("a", 1, 100, Some(0)),
        row("a", 2, 900, Some(0)),
        row("a", 3, 901, Some(0)),
        row("b", 1, 102, Some(1)),
    ];
    let head = Head { seq: Seq(9), given_up: false };
    let heads = [&rows[0], &rows[3]].map(|row| (row.origin.clone(), head));
    let written = Batch { heads: heads.clone().into(), ..batch(rows.clone()) };
    assert_eq!(store.persist(written).await, Written::Durable);
    let removed = store.remove_after(Window(102)).await.unwrap();
    assert_eq!(removed, [(rows[0].origin.clone(), 2)]);
    let left = held(&mut store).await;
    assert_eq!(left.rows, [rows[0].clone(), rows[3].clone()]);
    assert_eq!(left.heads, [heads[1].clone()].into(), "what is missing after a removed row is later still");
    assert_eq!(store.remove_after(Window(102)).await.unwrap(), []);

    assert_eq!(store.persist(batch([rows[1].clone(), row("a", 3, 103, Some(0))])).await, Written::Durable);
    let why = store.remove_after(Window(103)).await.unwrap_err().to_string();
    assert!(why.contains("row 2 of a.1765") && why.contains("row 3 after it"), "{why}");
    assert_eq!(held(&mut store).await.rows.len(), 4, "the file is as it was");
}

/// What SQLite itself would do to a file.
async fn sql(file: &Path, statement: &'static str) {
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(file);
    let mut connection = sqlx::SqliteConnection::connect_with(&options).await.unwrap();
    sqlx::query(statement).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
}

/// A file with three rows of one boot, a rival for the last one's window, and a promise; closed.
async fn written(name: &str) -> PathBuf {
    let file = scratch(name).join("rows.db");
    let mut store = open(&file).await.unwrap();
    let rows = (1..=3).map(|seq| row("a", seq, 99 + seq, Some(0))).chain([row("b", 1, 102, Some(1))]);
    let batch = Batch { rows: rows.collect(), promised: promised(1), ..Batch::default() };
    assert_eq!(store.persist(batch).await, Written::Durable);
    store.close().await;
    file
}

/// Why the file at `file` is not opened and read.
async fn refusal(file: &Path) -> String {
    match open(file).await {
        Err(why) => why.to_string(),
        Ok(mut store) => store.load().await.unwrap_err().to_string(),
    }
}

fn says(problem: &str, parts: &[&str]) {
    for part in parts {
        assert!(problem.contains(part), "{part:?} is not in: {problem}");
    }
}

#[tokio::test]
async fn what_was_altered_is_told_with_its_place_and_what_to_do() {
    for (name, statement, told) in [
        (
            "amount",
            "UPDATE spine SET amount = '9.000000000000' WHERE seq = 2",
            "the row of spine with origin a.1765, seq 2: it was altered",
        ),
        (
            "gap",
            "DELETE FROM spine WHERE origin = 'a.1765' AND seq = 1",
            "row 1 of a.1765 is missing, but not the rows after it (2)",
        ),
        (
            "origin",
            "UPDATE spine SET origin = 'nobody' WHERE origin = 'b.1765'",
            "the row of spine with origin nobody, seq 1: it was altered",
        ),
        ("promise", "UPDATE promised SET epoch = -1", "the epoch in the table promised is negative"),
    ] {
        let file = written(&format!("store-altered-{name}")).await;
        sql(&file, statement).await;
        says(&refusal(&file).await, &["rows.db: ", told, "restore the file", "-wal and -shm"]);
    }
}

#[tokio::test]
async fn one_file_is_one_nodes() {
    let file = scratch("store-shared").join("rows.db");
    let first = open(&file).await.unwrap();
    says(&refusal(&file).await, &["rows.db is in use by another process", "[store] url"]);
    drop(first);
    open(&file).await.unwrap();
}

#[cfg(unix)]
#[tokio::test]
async fn one_file_is_one_nodes_by_whatever_name() {
    let file = written("store-names").await;
    let (symbolic, hard) = (file.with_file_name("symbolic.db"), file.with_file_name("hard.db"));
    std::os::unix::fs::symlink(&file, &symbolic).unwrap();
    let mut first = open(&symbolic).await.unwrap();
    assert_eq!(held(&mut first).await.rows.len(), 4);
    says(&refusal(&file).await, &["rows.db is in use by another process"]);
    drop(first);
    std::fs::hard_link(&file, &hard).unwrap();
    says(&refusal(&hard).await, &["hard.db is one file with 2 names", "[store] url"]);
}

#[cfg(unix)]
#[tokio::test]
async fn a_file_that_is_gone_takes_no_writes_until_it_is_back() {
    for part in ["rows.db", "rows.db-wal", "rows.db.lock"] {
        let file = scratch(&format!("store-gone-{part}")).join("rows.db");
        let mut store = open(&file).await.unwrap();
        let (there, elsewhere) = (file.with_file_name(part), file.with_file_name("elsewhere"));
        std::fs::rename(&there, &elsewhere).unwrap();
        assert_eq!(
            store.persist(batch([row("a", 1, 100, Some(0))])).await,
            Written::Refused,
            "{part} is gone"
        );
        std::fs::write(&there, "").unwrap();
        assert_eq!(store.persist(Batch::default()).await, Written::Refused, "{part} is another");
        std::fs::rename(&elsewhere, &there).unwrap();
        assert_eq!(store.persist(batch([row("a", 1, 100, Some(0))])).await, Written::Durable);
        assert_eq!(held(&mut store).await.rows.len(), 1);
    }
}

#[tokio::test]
async fn a_closed_store_is_one_file() {
    let file = written("store-closed").await;
    let mut there: Vec<_> = std::fs::read_dir(file.parent().unwrap()).unwrap().collect();
    there.sort_by_key(|entry| entry.as_ref().unwrap().file_name());
    let there: Vec<_> = there.into_iter().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(there, ["rows.db", "rows.db.lock"]);
}

#[tokio::test]
async fn rows_keep_the_calendar_they_were_counted_by() {
    let file = scratch("store-calendar").join("rows.db");
    drop(Sqlite::open(&file, Calendar::new(7, 2)).await.unwrap());
    let mut store = Sqlite::open(&file, Calendar::new(1_000, 3)).await.expect("it holds no rows yet");
    store.persist(batch([row("a", 1, 100, Some(0))])).await;
    store.close().await;
    drop(store);
    for other in [Calendar::new(1_001, 3), Calendar::new(1_000, 1)] {
        let problem = Sqlite::open(&file, other).await.unwrap_err().to_string();
        says(
            &problem,
            &["rows.db holds rows of genesis_ms = 1000 and width = 3", "set them back", "[store] url"],
        );
    }
    Sqlite::open(&file, Calendar::new(1_000, 3)).await.unwrap();
}

#[tokio::test]
async fn a_file_that_is_no_store_is_refused_with_what_to_do() {
    let file = scratch("store-no").join("rows.db");
    std::fs::write(&file, "a letter to a friend, long enough to be mistaken for nothing else").unwrap();
    says(&refusal(&file).await, &["rows.db", "[store] url"]);

    let file = written("store-foreign").await;
    sql(&file, "DROP TABLE _sqlx_migrations").await;
    let before = std::fs::read(&file).unwrap();
    says(
        &refusal(&file).await,
        &[
            "belongs to another program",
            "movements, positions, postings, present, promised, results, sealed, sessions, settled, spine",
            "[store] url",
        ],
    );
    assert!(std::fs::read(&file).unwrap() == before, "it is left as it was");

    let file = written("store-later").await;
    let later = "INSERT INTO _sqlx_migrations SELECT 99, description, installed_on, success, checksum, execution_time \
                 FROM _sqlx_migrations WHERE version = 1";
    sql(&file, later).await;
    says(&refusal(&file).await, &["a later version", "have version 99", "run the version that wrote it"]);
}

#[tokio::test]
async fn a_damaged_file_is_refused_as_such() {
    const PAGE: usize = 4096;
    let file = written("store-damaged").await;
    let sound = std::fs::read(&file).unwrap();
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(&file);
    let mut connection = sqlx::SqliteConnection::connect_with(&options).await.unwrap();
    let root: i64 = sqlx::query_scalar("SELECT rootpage FROM sqlite_master WHERE name = 'spine'")
        .fetch_one(&mut connection)
        .await
        .unwrap();
    connection.close().await.unwrap();
    let table = usize::try_from(root).unwrap() - 1;
    for (damaged, told) in [(0..16, "not a database"), (table * PAGE..table * PAGE + 8, "is damaged")] {
        let mut bytes = sound.clone();
        bytes[damaged].fill(0x55);
        std::fs::write(&file, bytes).unwrap();
        says(&refusal(&file).await, &["rows.db", told, "restore the file", "-wal and -shm"]);
    }
}

/// The child of the next test: writes batches of two rows until it is killed, a line for each that is durable.
#[tokio::test]
async fn writes_until_it_is_killed() {
    let Ok(file) = std::env::var("STORE_UNDER_FIRE") else { return };
    let mut store = open(file.as_ref()).await.unwrap();
    for pair in 0.. {
        let seq = 2 * pair + 1;
        let rows = [row("a", seq, 100 + seq, Some(0)), row("a", seq + 1, 101 + seq, Some(0))];
        assert_eq!(store.persist(batch(rows)).await, Written::Durable);
        use std::io::Write as _;
        writeln!(std::io::stderr(), "durable {}", seq + 1).unwrap();
    }
}

#[cfg(unix)]
#[tokio::test]
async fn a_batch_survives_kill_9_whole_or_not_at_all() {
    use std::io::BufRead as _;
    let file = scratch("store-killed").join("rows.db");
    let mut child = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["store::writes_until_it_is_killed", "--exact", "--nocapture"])
        .env("STORE_UNDER_FIRE", &file)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = std::io::BufReader::new(child.stderr.take().unwrap()).lines();
    let told =
        lines.by_ref().map_while(Result::ok).filter_map(|line| line.strip_prefix("durable ")?.parse().ok());
    let told: u64 = told.take(20).last().unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    let rest = lines.map_while(Result::ok).filter_map(|line| line.strip_prefix("durable ")?.parse().ok());
    let told: u64 = rest.last().unwrap_or(told);
    let rows = held(&mut open(&file).await.unwrap()).await.rows;
    assert!(rows.len() as u64 >= told, "{} rows of {told} that were durable", rows.len());
    assert_eq!(rows.len() % 2, 0, "half a batch");
}
