//! The CPU time of single payments over HTTP, node and database together, and the rate on a slow disk.
//!
//! On PostgreSQL the yardstick is a plain transfer by `pgbench`, client included: a payment, two balances and two lines in one
//! transaction. `FIREDRILL_BENCH_BINARIES` lists builds of `firedrilld` to compare, separated as in `PATH`. All take turns, so that load
//! on the machine hits them alike, and each figure is the median of its rounds.
//!
//! This needs Linux, a C compiler, and a PostgreSQL on the same machine.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use firedrill_core::netting::names::Account;
use firedrill_core::rng::Seed;
use sqlx::{Connection as _, Executor as _, PgConnection};
use tokio::runtime::Runtime;

use crate::support::{Daemon, STATE_HOME, cluster_env, eventually, now, scratch};
use crate::{Client, Kind, pay, server_database};

const ROUNDS: usize = 5;
/// Payments of one measurement.
const PAYMENTS: u64 = 800;
const WALLETS: u64 = 1_000;
/// The unit of CPU times in `/proc`.
const TICK_US: f64 = 10_000.0;

const PLAIN_TABLES: &str = "CREATE TABLE balances (wallet INT PRIMARY KEY, minor BIGINT CHECK (minor >= 0)); \
    CREATE TABLE transfers (key TEXT PRIMARY KEY, payer INT, payee INT, minor BIGINT); \
    CREATE TABLE entries (wallet INT, key TEXT, minor BIGINT, PRIMARY KEY (wallet, key)); \
    INSERT INTO balances SELECT generate_series(1, 1000), 1000000";
const PLAIN_TRANSFER: &str = r"\set payer random(1, 500)
\set payee random(501, 1000)
\set key random(1, 9000000000000000000)
BEGIN;
INSERT INTO transfers VALUES (md5(:key), :payer, :payee, 1);
UPDATE balances SET minor = minor - 1 WHERE wallet = :payer;
UPDATE balances SET minor = minor + 1 WHERE wallet = :payee;
INSERT INTO entries VALUES (:payer, md5(:key), -1), (:payee, md5(:key), 1);
COMMIT;
";
/// A library that makes each sync take 5 ms.
const SLOW_SYNC: &str = "#include <unistd.h>\n\
    int fsync(int file) { return usleep(5000); }\n\
    int fdatasync(int file) { return usleep(5000); }\n";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Payment {
    Transfer,
    /// Each caller has a scope, and settles it at the end.
    Movement,
}

/// The CPU time of a process and of the children that it has waited for, in microseconds. Also returns its parent.
fn process(pid: &str) -> Option<(f64, String)> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let ticks: f64 = fields[11..15].iter().map(|ticks| ticks.parse::<f64>().unwrap()).sum();
    Some((ticks * TICK_US, fields[1].to_owned()))
}

/// The CPU time of a process and of all its children.
fn cpu_us(pid: &str) -> f64 {
    let all = fs::read_dir("/proc").unwrap().filter_map(|entry| process(entry.ok()?.file_name().to_str()?));
    let children: f64 = all.filter(|(_, parent)| parent == pid).map(|(us, _)| us).sum();
    children + process(pid).unwrap().0
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// The URL of a new database, without TLS.
async fn database(name: &str) -> Option<String> {
    let url = server_database(name).await?;
    let separator = if url.contains('?') { '&' } else { '?' };
    Some(format!("{url}{separator}sslmode=disable"))
}

/// The PostgreSQL server, with the tables of the plain transfer.
struct Server {
    pid: String,
    url: String,
    script: PathBuf,
}

impl Server {
    async fn prepare() -> Option<Self> {
        let url = database("bench-cost-plain").await?;
        let mut connection = PgConnection::connect(&url).await.unwrap();
        connection.execute(PLAIN_TABLES).await.unwrap();

        let session: i32 =
            sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(&mut connection).await.unwrap();
        let (_, pid) = process(&session.to_string()).expect("the server runs on this machine");
        let script = scratch("bench-cost-plain").join("transfer.sql");
        fs::write(&script, PLAIN_TRANSFER).unwrap();
        Some(Self { pid, url, script })
    }

    fn plain_transfer_us(&self, callers: u64) -> f64 {
        // They are cheap, so more of them hide the start of pgbench.
        const TRANSFERS: u64 = 2 * PAYMENTS;

        let started = fs::read_to_string(format!("/proc/{}/cmdline", self.pid)).unwrap();
        let mut pgbench =
            Command::new(Path::new(started.split('\0').next().unwrap()).with_file_name("pgbench"));
        pgbench.args([
            "-n",
            "-M",
            "prepared",
            "-c",
            &callers.to_string(),
            "-t",
            &(TRANSFERS / callers).to_string(),
        ]);
        pgbench.arg("-f").arg(&self.script).arg(&self.url);

        let used_us = || cpu_us(&self.pid) + process("self").unwrap().0;
        let before_us = used_us();
        let output = pgbench.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        (used_us() - before_us) / TRANSFERS as f64
    }
}

/// A node whose wallets have plenty of money.
fn funded_node(runtime: &Runtime, binary: &Path, name: &str, kind: Kind, preload: Option<&Path>) -> Daemon {
    let mut command = Command::new(binary);
    let dir = scratch(name);
    command
        .env_clear()
        .env("XDG_STATE_HOME", dir.join(STATE_HOME))
        .current_dir(dir)
        .envs(preload.map(|library| ("LD_PRELOAD", library)));
    command.envs(cluster_env("a", &[]).into_iter().filter(|(key, _)| !key.ends_with("_MS")));
    command.envs([("FIREDRILL_NETTING__ENABLED", "true"), ("FIREDRILL_NETTING__NODES", "a")]);
    if kind == Kind::Postgres {
        command.env("FIREDRILL_STORE__URL", runtime.block_on(database(name)).unwrap());
        command.env("FIREDRILL_NETTING__TAKEOVER_AFTER_MS", "5000");
        command.env("FIREDRILL_NETTING__SWEEP__SETTLE_OLDER_THAN_MS", "120000");
    } else {
        command.env("FIREDRILL_STORE__URL", "sqlite:ledger.db");
    }

    let node = Daemon::spawn(command);
    eventually("the node is ready", || (node.get("/health/ready").status == 200).then_some(()));
    runtime.block_on(async {
        let mut client = Client::open(node.admin, 0).await;
        let bank = Account::new("external:bank").unwrap();
        let deposits: Vec<_> = (0..WALLETS)
            .map(|number| pay(&format!("fund-{number}"), bank.clone(), wallet(number), 1 << 30))
            .collect();
        client.post("/netting/scopes/funds/batch", &serde_json::to_string(&deposits).unwrap()).await;
        client.post("/netting/scopes/funds/settle", "").await;
    });
    node
}

fn wallet(number: u64) -> Account {
    Account::new(&format!("wallet:{}", number % WALLETS)).unwrap()
}

/// Makes payments between random wallets. Each `seed` gives other keys.
fn make_payments(runtime: &Runtime, node: &Daemon, payment: Payment, callers: u64, count: u64, seed: u64) {
    let call = |admin, caller: u64| async move {
        let mut rng = Seed::from_u64(seed * 100 + caller).rng();
        let mut client = Client::open(admin, caller).await;
        let scope = format!("/netting/scopes/scope-{caller}");
        let path = match payment {
            Payment::Transfer => "/netting/transfers".to_owned(),
            Payment::Movement => format!("{scope}/movements"),
        };

        for _ in 0..count / callers {
            let payer = rng.between(0, WALLETS - 1);
            let payee = payer + rng.between(1, WALLETS - 1);
            let movement = pay(&format!("{:032x}", rng.u64()), wallet(payer), wallet(payee), 1);
            client.post(&path, &serde_json::to_string(&movement).unwrap()).await;
        }
        if payment == Payment::Movement {
            client.post(&format!("{scope}/settle"), "").await;
        }
    };

    let tasks: Vec<_> = (0..callers).map(|caller| runtime.spawn(call(node.admin, caller))).collect();
    for task in tasks {
        runtime.block_on(task).unwrap();
    }
}

/// Prints a line for each kind of payment, with a column for each binary.
#[expect(clippy::print_stdout, reason = "the table is what the bench is run for")]
fn tell_cpu_times(runtime: &Runtime, binaries: &[PathBuf], server: Option<&Server>) {
    let kind = if server.is_some() { Kind::Postgres } else { Kind::Sqlite };
    let start = |(index, binary): (usize, &PathBuf)| {
        funded_node(runtime, binary, &format!("bench-cost-{}-{index}", kind.name()), kind, None)
    };
    let nodes: Vec<Daemon> = binaries.iter().enumerate().map(start).collect();

    let mut seeds = 0..;
    for (payment, callers) in [(Payment::Transfer, 1), (Payment::Transfer, 8), (Payment::Movement, 8)] {
        let mut plain_us = Vec::new();
        let mut node_us = vec![Vec::new(); nodes.len()];
        for seed in seeds.by_ref().take(ROUNDS) {
            plain_us.extend(server.map(|server| server.plain_transfer_us(callers)));
            for (node, times_us) in nodes.iter().zip(&mut node_us) {
                let used_us =
                    || cpu_us(&node.pid().to_string()) + server.map_or(0.0, |server| cpu_us(&server.pid));
                let before_us = used_us();
                make_payments(runtime, node, payment, callers, PAYMENTS, seed);
                times_us.push((used_us() - before_us) / PAYMENTS as f64);
            }
        }

        let node_us: Vec<f64> = node_us.into_iter().map(median).collect();
        let (base, base_us) =
            if server.is_some() { ("plain", median(plain_us)) } else { ("first", node_us[0]) };
        let columns: String =
            node_us.iter().map(|us| format!("{us:>8.0} us = {:.2} x", us / base_us)).collect();
        println!("{:<8} {payment:?}, {callers} calling, {base} {base_us:>5.0} us:{columns}", kind.name());
    }
}

#[expect(clippy::print_stdout, reason = "the table is what the bench is run for")]
fn tell_rates_on_slow_disk(runtime: &Runtime, binaries: &[PathBuf]) {
    const COUNT: u64 = 400;

    let folder = scratch("bench-cost-slow-sync");
    fs::write(folder.join("slow.c"), SLOW_SYNC).unwrap();
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-o", "slow.so", "slow.c"])
        .current_dir(&folder)
        .status();
    assert!(compiled.unwrap().success());

    for binary in binaries {
        let node =
            funded_node(runtime, binary, "bench-cost-slow", Kind::Sqlite, Some(&folder.join("slow.so")));
        let [one, eight] = [1, 8].map(|callers| {
            let began = now();
            make_payments(runtime, &node, Payment::Transfer, callers, COUNT, callers);
            COUNT as f64 / began.elapsed().as_secs_f64()
        });
        println!(
            "sqlite with a sync of 5 ms: {one:.0} transfers a second for 1 caller, {eight:.0} for 8 = {:.1} x ({})",
            eight / one,
            binary.display()
        );
    }
}

pub(crate) fn tell(runtime: &Runtime) {
    let binaries = std::env::var_os("FIREDRILL_BENCH_BINARIES");
    let binaries = binaries.unwrap_or_else(|| env!("CARGO_BIN_EXE_firedrilld").into());
    let binaries: Vec<PathBuf> = std::env::split_paths(&binaries).collect();

    tell_cpu_times(runtime, &binaries, None);
    if let Some(server) = runtime.block_on(Server::prepare()) {
        tell_cpu_times(runtime, &binaries, Some(&server));
    }
    tell_rates_on_slow_disk(runtime, &binaries);
}
