//! Real nodes whose store was altered, moved or restored: what they say, and that their advice loses nothing.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod acceptance;
mod activation;
mod advice;
mod backup;
mod commits;
mod copies;
mod credits;
mod defaults;
mod files;
mod identity;
mod locks;
mod publication;
mod readiness;
mod repeat;
mod restore;
mod server;
mod server_log;
mod standby;
mod synchronous;
mod takeover;
mod verify;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _};

use crate::failover::patiently;
use crate::ledger::pay;
use crate::support::{Backend, Daemon, cluster_env, firedrilld_in, free_addr, postgres, run, scratch};

/// The configuration of a node, and its folder, which stays between starts.
#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) dir: PathBuf,
    pub(crate) url: String,
    env: Vec<(String, String)>,
    /// Whether the URL is in `firedrill.toml` instead of the environment.
    is_url_in_file: bool,
}

impl Node {
    /// The node `a`, which nets alone: on this store, or on `node.db` in its folder.
    pub(crate) fn netting(test: &str, url: Option<&str>) -> Self {
        let dir = scratch(test);
        let url = url.map_or_else(|| format!("sqlite:{}", dir.join("node.db").display()), str::to_owned);
        let env = cluster_env("a", &[]).into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        Self { dir, url, env, is_url_in_file: false }
            .with("NETTING__ENABLED", "true")
            .with("NETTING__NODES", "a")
    }

    /// The same, which also issues.
    fn issuing(test: &str, url: Option<&str>) -> Self {
        Self::netting(test, url).issues()
    }

    /// The nodes `a` and `b`, which gossip with each other and net on one database.
    fn pair(test: &str, url: &str) -> [Self; 2] {
        Self::cluster(test, url, ["a", "b"])
    }

    fn cluster<const N: usize>(test: &str, url: &str, ids: [&str; N]) -> [Self; N] {
        let nodes = ids.map(|id| (id, free_addr().to_string()));
        let seeds = nodes.each_ref().map(|(_, addr)| addr.as_str()).join(",");

        nodes.map(|(id, addr)| {
            Self::netting(&format!("{test}-{id}"), Some(url))
                .with("CLUSTER__NODE_ID", id)
                .with("CLUSTER__BIND_ADDR", &addr)
                .with("CLUSTER__SEED_PEERS", &seeds)
                // A busy machine must not look like a partition.
                .with("CLUSTER__SUSPICION_TIMEOUT_MS", "2000")
                .with("NETTING__NODES", &ids.join(","))
        })
    }

    /// The same node on another store.
    fn at(&self, url: &str) -> Self {
        Self { url: url.to_owned(), ..self.clone() }
    }

    fn issues(self) -> Self {
        let keys =
            [("ENABLED", "true"), ("ISSUER", "a"), ("BOOT_GRACE_Z", "1"), ("CHECK_Z", "1"), ("PULL_Z", "1")];
        let node = self.with("ISSUANCE__FAILOVER", "true").with("ISSUANCE__SILENCE_Z", "8");
        keys.into_iter().fold(node, |node, (key, value)| node.with(&format!("ISSUANCE__{key}"), value))
    }

    pub(crate) fn with(mut self, key: &str, value: &str) -> Self {
        self.env.push((format!("FIREDRILL_{key}"), value.to_owned()));
        self
    }

    fn command(&self) -> Command {
        let mut command = firedrilld_in(&self.dir);
        command.envs(self.env.clone());

        if self.is_url_in_file {
            std::fs::write(self.dir.join("firedrill.toml"), format!("store.url = '{}'", self.url)).unwrap();
        } else {
            command.env("FIREDRILL_STORE__URL", &self.url);
        }
        command
    }

    pub(crate) fn start(&self) -> Daemon {
        Daemon::spawn(self.command())
    }

    /// What the node prints when it refuses to start.
    fn refusal(&self) -> String {
        Daemon::try_spawn(self.command()).err().expect("the node must not start")
    }

    /// The [`outcome`] of a run that ends by itself.
    pub(crate) fn run(&self, args: &[&str]) -> (i32, String) {
        let mut command = self.command();
        command.args(args);
        outcome(command)
    }
}

/// The exit code, and all that was printed.
pub(crate) fn outcome(command: Command) -> (i32, String) {
    let output = run(command);
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}

/// The texts that a statement returns, behind the back of node `a`, whose issuance rows it sees too.
pub(crate) fn sql(url: &str, statement: &str) -> Vec<String> {
    let statement = AssertSqlSafe(statement.to_owned());
    block_on(async {
        if url.starts_with("sqlite:") {
            let mut connection = sqlx::SqliteConnection::connect(url).await.unwrap();
            let found = sqlx::query_scalar(statement).fetch_all(&mut connection).await.unwrap();
            connection.close().await.unwrap();
            return found;
        }
        let mut connection = sqlx::PgConnection::connect(url).await.unwrap();
        sqlx::query("SET search_path TO public, \"issuance a\"").execute(&mut connection).await.unwrap();
        sqlx::query_scalar(statement).fetch_all(&mut connection).await.unwrap()
    })
}

/// For [`Node::netting`], which makes a file if it gets no URL.
fn url_on(backend: Backend, database: &str) -> Option<String> {
    (backend == Backend::Postgres).then(|| block_on(postgres(database)))
}

pub(crate) fn fund(node: &Daemon, wallet: &str, minor: i64) {
    let transfer = json!({"key": format!("{wallet}-{minor}"), "legs": [
        {"account": "external:bank", "currency": "EUR", "minor": -minor},
        {"account": wallet, "currency": "EUR", "minor": minor},
    ]});
    let answer = node.post_json("/netting/transfers", &transfer);
    assert_eq!(answer.status, 200, "{answer:?}");
}

/// Transfers one cent from the bank, and returns the status.
fn deposit(node: &Daemon, key: &str, wallet: &str) -> u16 {
    node.post_json("/netting/transfers", &json!(pay(key, "external:bank", wallet, 1))).status
}

/// Runs `work` while an administrator's transaction is open, which begins with these statements.
fn in_transaction(url: &str, statements: &str, work: impl FnOnce() + Send) {
    block_on(async {
        let statements = sqlx::raw_sql(AssertSqlSafe(statements.to_owned()));
        // On another thread, `work` can use a runtime of its own.
        let work = || std::thread::scope(|scope| drop(scope.spawn(work)));

        if url.starts_with("sqlite:") {
            let mut connection = sqlx::SqliteConnection::connect(url).await.unwrap();
            statements.execute(&mut connection).await.unwrap();
            work();
            // A dropped connection would delete its log some time later, when another may have that name.
            connection.close().await.unwrap();
        } else {
            let mut connection = sqlx::PgConnection::connect(url).await.unwrap();
            statements.execute(&mut connection).await.unwrap();
            work();
        }
    });
}

fn balance(node: &Daemon, wallet: &str) -> Value {
    node.get(&format!("/netting/balances?account={wallet}")).json()["balances"][wallet]["EUR"]["minor"]
        .clone()
}

fn serves(node: &Daemon) {
    patiently("netting is ready", || (node.get("/health/netting").status == 200).then_some(()));
}

/// Waits until a metric, health and the log all name this fault.
fn has_fault(node: &Daemon, cause: &str) {
    patiently(cause, || {
        (node.metric(&format!("firedrill_store_fault{{cause=\"{cause}\"}}")) == 1).then_some(())
    });
    node.logs(cause);

    let fault = node.get("/health").json()["components"]["store"]["details"]["faults"][0].clone();
    assert_eq!(fault["cause"], cause);
    let readiness = node.get("/health/netting");
    assert_eq!((readiness.status, &readiness.json()["reason"]), (503, &fault["message"]));
}

/// The names and contents of the files in a folder.
pub(crate) fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.is_file()).map(|path| (path.clone(), std::fs::read(path).unwrap())).collect()
}

/// Checks an [`outcome`].
#[track_caller]
pub(crate) fn exits((code, text): (i32, String), expected: i32, parts: &[&str]) {
    assert_eq!(code, expected, "{text}");
    says(&text, parts);
}

#[track_caller]
fn says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in: {text}");
    }
}
