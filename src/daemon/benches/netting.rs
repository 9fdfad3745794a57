//! Movements per second, accepted and settled, on every store: the gain of netting over one transaction per movement.
//!
//! A writer is a scope with its own wallets. Four things are measured, with one writer and with eight:
//! - commits: the store's own rate, with one small row per transaction and one connection per writer; this limits
//!   everything else;
//! - alone: each movement is posted in its own transaction, one after another, as a service without netting does;
//! - netted: a node takes movements from [`CALLERS`] callers per writer, who wait for each reply. Sessions end every
//!   second, so the cost of settling is included;
//! - http: the same with `firedrilld` as a process of its own and [`CONNECTIONS`] connections, with [`LIST`] movements in each
//!   request.
//!
//! A second table compares `http` with the same batches through the typed API of an embedded node, and through a node that forwards them.
//! A third has the [`cost`] of single payments. The argument `cost` selects only that one.
//!
//! Every commit is synced. PostgreSQL is the one that
//! `FIREDRILL_TEST_POSTGRES` names, and is skipped without it: `.ci/postgres cargo bench -p firedrill-daemon`. The
//! table at the end shows the best rate of each.

#![allow(clippy::unwrap_used, reason = "a bench may panic")]

#[path = "netting/cost.rs"]
mod cost;
#[expect(dead_code, reason = "the tests use the rest")]
#[path = "../tests/support/mod.rs"]
mod support;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use criterion::{BenchmarkId, Criterion, SamplingMode, Throughput};
use firedrill_core::config::Config;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope};
use firedrill_core::netting::store::{Answer, Post, Request};
use firedrill_core::time::WallTime;
use firedrill_daemon::store::Ledger;
use firedrill_runtime::Cluster;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{Connection as _, Executor as _, PgConnection, SqliteConnection};
use support::{Daemon, cluster_env, database, eventually, firedrilld, now, postgres, scratch, scratched};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::sync::Mutex;

/// Movements in one iteration: as many as a batch holds.
const BATCH: u64 = 64;
/// Callers per writer: while a batch is under way, the next one fills.
const CALLERS: u64 = 2 * BATCH;
/// Connections to the admin server.
const CONNECTIONS: u64 = 64;
/// Movements of one request.
const LIST: u64 = BATCH;
/// Wallets per writer.
const WALLETS: u64 = 32;
const WRITERS: [u64; 2] = [1, 8];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Memory,
    Sqlite,
    Postgres,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Memory, Self::Sqlite, Self::Postgres];

    const fn name(self) -> &'static str {
        match self {
            Self::Memory => "memory",
            Self::Sqlite => "sqlite",
            Self::Postgres => "postgres",
        }
    }
}

/// Best rates of a store with this many writers, in movements (or commits) per second; 0 if nothing was measured.
#[derive(Debug, Default, Clone, Copy)]
struct Rates {
    commits: f64,
    alone: f64,
    netted: f64,
    http: f64,
}

/// Numbers handed out to the next caller, up to an end.
#[derive(Debug, Default)]
struct Turns {
    next: AtomicU64,
    end: AtomicU64,
}

impl Turns {
    fn open(&self, more: u64) {
        self.end.fetch_add(more, Ordering::SeqCst);
    }

    /// As many as a request has.
    fn take_list(&self) -> Option<std::ops::Range<u64>> {
        let end = self.end.load(Ordering::SeqCst);
        let take = |next| (next < end).then_some(end.min(next + LIST));
        let first = self.next.try_update(Ordering::SeqCst, Ordering::SeqCst, take).ok()?;
        Some(first..end.min(first + LIST))
    }

    fn take(&self) -> Option<u64> {
        let end = self.end.load(Ordering::SeqCst);
        let take = |next| (next < end).then_some(next + 1);
        self.next.try_update(Ordering::SeqCst, Ordering::SeqCst, take).ok()
    }
}

/// The movement of a turn, between two wallets of a writer.
fn movement(writer: u64, turn: u64) -> Movement {
    let wallet = |n: u64| Account::new(&format!("wallet:{writer}-{}", n % WALLETS)).unwrap();
    pay(&format!("m{turn}"), wallet(turn), wallet(turn + 1 + turn / WALLETS % (WALLETS - 1)), 1)
}

fn pay(key: &str, from: Account, to: Account, minor: i64) -> Movement {
    let currency = Currency::new("EUR").unwrap();
    let leg = |account, minor| Leg { account, currency: currency.clone(), minor };
    Movement::new(Key::new(key).unwrap(), vec![leg(from, -minor), leg(to, minor)]).unwrap()
}

fn wall() -> WallTime {
    let since = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap();
    WallTime::from_unix_ms(i64::try_from(since.as_millis()).unwrap())
}

/// None without a server.
async fn server_database(name: &str) -> Option<String> {
    std::env::var_os("FIREDRILL_TEST_POSTGRES")?;
    Some(postgres(&name.replace('-', "_")).await)
}

/// A store in which every wallet has plenty of money; none if there is no server.
async fn ledger(kind: Kind, name: &str) -> Option<Arc<Ledger>> {
    let ledger = match kind {
        Kind::Memory => Ledger::in_memory(),
        Kind::Sqlite => Ledger::in_file(&scratch(name).join("ledger.db")).await.unwrap(),
        Kind::Postgres => Ledger::in_postgres(&server_database(name).await?).await.unwrap(),
    };
    for writer in 0..WRITERS[1] {
        for n in 0..WALLETS {
            let wallet = Account::new(&format!("wallet:{writer}-{n}")).unwrap();
            let fund =
                pay(&format!("fund-{wallet}"), Account::new("external:bank").unwrap(), wallet, 1 << 40);
            let answer = ledger.handle(wall(), &Request::Transfer(fund)).await.unwrap();
            assert_eq!(answer, Answer::Post(Post::Posted));
        }
    }
    Some(Arc::new(ledger))
}

/// Runs `work` in tasks, this many per writer, until `turns` turns are over; returns how long it took.
async fn race<F>(turns: &Arc<Turns>, more: u64, tasks: u64, work: impl Fn(u64, Arc<Turns>) -> F) -> Duration
where
    F: Future<Output = ()> + Send + 'static,
{
    turns.open(more);
    let begun = now();
    let running: Vec<_> = (0..tasks).map(|task| tokio::spawn(work(task, turns.clone()))).collect();
    for task in running {
        task.await.unwrap();
    }
    begun.elapsed()
}

/// A connection that commits one small row at a time.
enum Committer {
    Sqlite(SqliteConnection),
    Postgres(PgConnection, u64),
}

impl Committer {
    async fn commit(&mut self) {
        match self {
            Self::Sqlite(connection) => {
                connection.execute("UPDATE commits SET n = n + 1 WHERE writer = 0").await.map(drop)
            }
            Self::Postgres(connection, writer) => {
                let statement = "UPDATE commits SET n = n + 1 WHERE writer = $1";
                let query = sqlx::query(statement).bind(i64::try_from(*writer).unwrap());
                query.execute(connection).await.map(drop)
            }
        }
        .unwrap();
    }
}

/// Connections for this many writers. SQLite has one writer at a time, so they share one.
async fn committers(kind: Kind, writers: u64) -> Option<Vec<Arc<Mutex<Committer>>>> {
    const TABLE: &str = "CREATE TABLE commits (writer BIGINT PRIMARY KEY, n BIGINT NOT NULL)";
    let name = format!("bench-commits-{}-{writers}", kind.name());
    match kind {
        Kind::Memory => None,
        Kind::Sqlite => {
            let options = SqliteConnectOptions::new()
                .filename(scratch(&name).join("commits.db"))
                .create_if_missing(true)
                .journal_mode(SqliteJournalMode::Wal)
                .synchronous(SqliteSynchronous::Full);
            let mut connection = SqliteConnection::connect_with(&options).await.unwrap();
            connection.execute(TABLE).await.unwrap();
            connection.execute("INSERT INTO commits VALUES (0, 0)").await.unwrap();
            let one = Arc::new(Mutex::new(Committer::Sqlite(connection)));
            Some((0..writers).map(|_| one.clone()).collect())
        }
        Kind::Postgres => {
            let url = server_database(&name).await?;
            let mut made = Vec::new();
            for writer in 0..writers {
                let mut connection = PgConnection::connect(&url).await.unwrap();
                if writer == 0 {
                    connection.execute(TABLE).await.unwrap();
                }
                let row = sqlx::query("INSERT INTO commits VALUES ($1, 0)");
                row.bind(i64::try_from(writer).unwrap()).execute(&mut connection).await.unwrap();
                made.push(Arc::new(Mutex::new(Committer::Postgres(connection, writer))));
            }
            Some(made)
        }
    }
}

fn config(url: &str) -> Config {
    let text = "[cluster]\nenabled = true\nsecret = 'a secret of the benches'\nnode_id = 'a'\nbind_addr = '127.0.0.1:0'\n\
                [netting]\nenabled = true\nnodes = ['a=127.0.0.1:1']\nepoch_max_age_ms = 1000";
    let mut env = BTreeMap::from([("FIREDRILL_STORE__URL".to_owned(), url.to_owned())]);

    // Each run creates its ledger anew, and must not remember the last one.
    if url != "sqlite::memory:" {
        env.insert("FIREDRILL_STORE__STATE_FOLDER".to_owned(), scratch("bench-state").display().to_string());
    }
    Config::parse(text, &env).unwrap_or_else(|why| panic!("{why}"))
}

/// Measures one row of the table; gives back the best rate.
fn measure(
    group: &mut criterion::BenchmarkGroup<'_, criterion::measurement::WallTime>,
    (what, writers): (&str, u64),
    mut run: impl FnMut(u64) -> Duration,
) -> f64 {
    let best = Cell::new(0_f64);
    group.bench_function(BenchmarkId::new(what, format!("{writers} writing")), |bench| {
        bench.iter_custom(|iterations| {
            let took = run(iterations * BATCH);
            best.set(best.get().max((iterations * BATCH) as f64 / took.as_secs_f64()));
            took
        });
    });
    best.get()
}

/// Everything that is measured for a store with this many writers.
fn store(criterion: &mut Criterion, runtime: &Runtime, kind: Kind, writers: u64) -> Option<Rates> {
    let ledgers = ["alone", "netted"]
        .map(|what| runtime.block_on(ledger(kind, &format!("bench-{what}-{}-{writers}", kind.name()))));
    let [Some(alone), Some(netted)] = ledgers else { return None };
    let mut group = criterion.benchmark_group(kind.name());
    group.sampling_mode(SamplingMode::Flat).sample_size(10).throughput(Throughput::Elements(BATCH));
    group.warm_up_time(Duration::from_secs(1)).measurement_time(Duration::from_secs(6));
    let mut rates = Rates::default();

    if let Some(committers) = runtime.block_on(committers(kind, writers)) {
        let turns = Arc::new(Turns::default());
        rates.commits = measure(&mut group, ("commits", writers), |more| {
            runtime.block_on(race(&turns, more, writers, |writer, turns| {
                let committer = committers[usize::try_from(writer).unwrap()].clone();
                async move {
                    while turns.take().is_some() {
                        committer.lock().await.commit().await;
                    }
                }
            }))
        });
    }

    let turns = Arc::new(Turns::default());
    rates.alone = measure(&mut group, ("alone", writers), |more| {
        runtime.block_on(race(&turns, more, writers, |writer, turns| {
            let ledger = alone.clone();
            async move {
                while let Some(turn) = turns.take() {
                    let request = Request::Transfer(movement(writer, turn));
                    assert_eq!(ledger.handle(wall(), &request).await.unwrap(), Answer::Post(Post::Posted));
                }
            }
        }))
    });

    let node = runtime.block_on(Cluster::start_on(&config("sqlite::memory:"), None, Some(netted))).unwrap();
    let turns = Arc::new(Turns::default());
    rates.netted = measure(&mut group, ("netted", writers), |more| {
        runtime.block_on(race(&turns, more, writers * CALLERS, |caller, turns| {
            let (writer, handle) = (caller % writers, node.handle().clone());
            async move {
                let scope = Scope::new(&format!("scope-{writer}")).unwrap();
                while let Some(turn) = turns.take() {
                    handle.call(Call::Record(scope.clone(), movement(writer, turn))).await.unwrap();
                }
            }
        }))
    });
    runtime.block_on(node.leave());

    if kind != Kind::Memory {
        rates.http = measure(&mut group, ("http", writers), over_http(runtime, kind, writers, false));
    }
    group.finish();
    Some(rates)
}

/// Records so many movements, and returns how long that took.
type Way<'a> = Box<dyn FnMut(u64) -> Duration + 'a>;

/// The speeds of embedded and of forwarded calls, relative to HTTP. They take turns, so that load on the machine hits all alike.
fn compare(runtime: &Runtime, kind: Kind, writers: u64) -> Vec<f64> {
    const ROUNDS: u32 = 5;
    const MOVEMENTS: u64 = 300 * LIST;
    /// Lets the last sessions of one turn settle before the next begins.
    const PAUSE: Duration = Duration::from_millis(1_500);

    let mut ways = vec![over_http(runtime, kind, writers, false), embedded(runtime, kind, writers)];
    ways.extend((kind == Kind::Postgres).then(|| over_http(runtime, kind, writers, true)));

    let mut totals = vec![Duration::ZERO; ways.len()];
    for _ in 0..ROUNDS {
        for (way, total) in ways.iter_mut().zip(&mut totals) {
            *total += way(MOVEMENTS);
            std::thread::sleep(PAUSE);
        }
    }

    // A connection pool is dropped inside its runtime.
    runtime.block_on(async { drop(ways) });
    totals[1..].iter().map(|total| totals[0].div_duration_f64(*total)).collect()
}

/// The URL of a new [`ledger`].
async fn funded(kind: Kind, name: &str) -> String {
    drop(ledger(kind, name).await);
    match kind {
        Kind::Postgres => database(&name.replace('-', "_")),
        Kind::Memory | Kind::Sqlite => format!("sqlite:{}", scratched(name).join("ledger.db").display()),
    }
}

fn embedded(runtime: &Runtime, kind: Kind, writers: u64) -> Way<'_> {
    let url = runtime.block_on(funded(kind, &format!("bench-embedded-{}-{writers}", kind.name())));
    let node = runtime.block_on(firedrill_daemon::open(&config(&url))).unwrap();

    let turns = Arc::new(Turns::default());
    Box::new(move |more| {
        runtime.block_on(race(&turns, more, CONNECTIONS, |caller, turns| {
            let writer = caller % writers;
            let scope = Scope::new(&format!("scope-{writer}")).unwrap();
            let node = node.handle();
            async move {
                while let Some(list) = turns.take_list() {
                    let movements: Vec<Movement> = list.map(|turn| movement(writer, turn)).collect();
                    assert!(node.record_all(&scope, &movements).await.iter().all(Result::is_ok));
                }
            }
        }))
    })
}

fn over_http(runtime: &Runtime, kind: Kind, writers: u64, is_forwarded: bool) -> Way<'_> {
    let what = if is_forwarded { "forwarded" } else { "http" };
    let name = format!("bench-{what}-{}-{writers}", kind.name());
    let url = runtime.block_on(funded(kind, &name));

    let owner = http_node(&name, &url, "a", &[]);
    let front = is_forwarded.then(|| http_node(&name, &url, "b", &[owner.cluster]));
    if let Some(front) = &front {
        assert_eq!(front.post_json("/netting/nodes", &serde_json::json!({"nodes": ["a"]})).status, 200);
        eventually("b hears a", || (front.ids().len() == 2).then_some(()));
    }

    let turns = Arc::new(Turns::default());
    Box::new(move |more| {
        let admin = front.as_ref().unwrap_or(&owner).admin;
        runtime.block_on(race(&turns, more, CONNECTIONS, |connection, turns| async move {
            let writer = connection % writers;
            let mut connection = Client::open(admin, writer).await;
            while let Some(list) = turns.take_list() {
                connection.record(writer, list).await;
            }
        }))
    })
}

/// A node as a process of its own.
fn http_node(name: &str, url: &str, node: &str, seeds: &[SocketAddr]) -> Daemon {
    let mut command = firedrilld(&format!("{name}-{node}"));
    command.arg("--forward").envs(cluster_env(node, seeds)).env("FIREDRILL_STORE__URL", url);
    // Under this load, the short timeout of the tests would take a member out of the view.
    command.env("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "2500");
    for (key, value) in [("ENABLED", "true"), ("NODES", node), ("EPOCH_MAX_AGE_MS", "1000")] {
        command.env(format!("FIREDRILL_NETTING__{key}"), value);
    }
    Daemon::spawn(command)
}

/// A connection that is kept.
struct Client {
    stream: BufReader<TcpStream>,
    path: String,
}

impl Client {
    async fn open(admin: SocketAddr, writer: u64) -> Self {
        let stream = BufReader::new(TcpStream::connect(admin).await.unwrap());
        Self { stream, path: format!("/netting/scopes/scope-{writer}/batch") }
    }

    /// Records movements, which are all accepted.
    async fn record(&mut self, writer: u64, turns: std::ops::Range<u64>) {
        let movements: Vec<Movement> = turns.clone().map(|turn| movement(writer, turn)).collect();
        let path = self.path.clone();
        let answer = self.post(&path, &serde_json::to_string(&movements).unwrap()).await;
        let accepted = answer.matches("\"seq\":").count() as u64;
        assert_eq!(accepted, turns.end - turns.start, "{answer}");
    }

    /// Returns the body of the answer, which is a success.
    async fn post(&mut self, path: &str, body: &str) -> String {
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: localhost\r\n{}Content-Length: {}\r\n\r\n",
            support::own_authorization("POST"),
            body.len()
        );
        self.stream.get_mut().write_all((head + body).as_bytes()).await.unwrap();
        let (mut line, mut length) = (String::new(), 0);
        while line != "\r\n" {
            line.clear();
            self.stream.read_line(&mut line).await.unwrap();
            if let Some(bytes) = line.to_lowercase().strip_prefix("content-length: ") {
                length = bytes.trim().parse().unwrap();
            }
        }
        let mut answer = vec![0; length];
        self.stream.read_exact(&mut answer).await.unwrap();
        let answer = String::from_utf8(answer).unwrap();
        assert!(!answer.contains("\"code\""), "{answer}");
        answer
    }
}

fn main() {
    let runtime = Runtime::new().unwrap();
    if std::env::args().any(|argument| argument == "cost") {
        return cost::tell(&runtime);
    }

    let mut criterion = Criterion::default().without_plots().configure_from_args();
    let mut table = Vec::new();
    for kind in Kind::ALL {
        for writers in WRITERS {
            if let Some(rates) = store(&mut criterion, &runtime, kind, writers) {
                table.push((kind, writers, rates));
            }
        }
    }
    criterion.final_summary();
    tell(&runtime, &table);
    if cfg!(target_os = "linux") {
        cost::tell(&runtime);
    }
}

#[expect(clippy::print_stdout, reason = "the table is what the bench is run for")]
fn tell(runtime: &Runtime, table: &[(Kind, u64, Rates)]) {
    println!("\nmovements a second, durable before they are answered, and settled");
    println!(
        "{:<20}{:>10}{:>10}{:>10}{:>10}{:>18}{:>18}",
        "", "commits", "alone", "netted", "http", "netted to alone", "http to commits"
    );
    for (kind, writers, Rates { commits, alone, netted, http }) in table {
        let name = format!("{}, {writers} writing", kind.name());
        let by_http = if *commits > 0.0 { format!("{:.1} x", http / commits) } else { "-".into() };
        let commits = if *commits > 0.0 { format!("{commits:.0}") } else { "-".into() };
        let ratio = if *alone > 0.0 { format!("{:.1} x", netted / alone) } else { "-".into() };
        println!("{name:<20}{commits:>10}{alone:>10.0}{netted:>10.0}{http:>10.0}{ratio:>18}{by_http:>18}");
    }

    println!("\n{:<20}{:>20}{:>20}", "", "embedded to http", "forwarded to http");
    for (kind, writers, _) in table.iter().filter(|(kind, ..)| *kind != Kind::Memory) {
        let name = format!("{}, {writers} writing", kind.name());
        let ratios: String =
            compare(runtime, *kind, *writers).iter().map(|ratio| format!("{ratio:>18.2} x")).collect();
        println!("{name:<20}{ratios}");
    }
}
