//! Upgrades, restores, wrong clocks and changed settings, and the money that has to survive them.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod clock;
mod encodings;
mod groups;
mod half_open;
mod keys;
mod races;
mod reads;
mod reconcile;
mod repair;
mod restore;
mod seal;
mod settings;
mod trips;
mod upgrade;

use std::path::Path;
use std::process::Command;

use firedrill_daemon::store::Ledger;
use serde_json::{Value, json};
use sqlx::Connection as _;

use crate::altered::Backdoor;
use crate::support::{Answer, Backend, Daemon, cluster_env, firedrilld, postgres, run, scratch};

/// A node that nets, and its store.
#[derive(Clone)]
struct Node {
    test: String,
    url: String,
    env: Vec<(&'static str, String)>,
}

impl Node {
    async fn on(backend: Backend, test: &str) -> Self {
        let url = match backend {
            Backend::Sqlite => {
                let file = scratch(&format!("accidents-{test}")).join("ledger.db");
                format!("sqlite:{}", file.display())
            }
            Backend::Postgres => postgres(&format!("accidents_{test}")).await,
        };
        Self { test: test.to_owned(), url, env: Vec::new() }
    }

    /// The same with one more setting.
    fn with(&self, key: &'static str, value: &str) -> Self {
        let mut node = self.clone();
        node.env.push((key, value.to_owned()));
        node
    }

    fn file(&self) -> Option<&Path> {
        self.url.strip_prefix("sqlite:").map(Path::new)
    }

    fn command(&self) -> Command {
        let mut command = firedrilld(&format!("accidents-{}-node", self.test));
        command.envs(cluster_env("a", &[])).env("FIREDRILL_STORE__URL", &self.url);
        command.env("FIREDRILL_NETTING__ENABLED", "true").env("FIREDRILL_NETTING__NODES", "a");
        command.envs(self.env.iter().map(|(key, value)| (format!("FIREDRILL_{key}"), value)));
        command
    }

    fn start(&self) -> Daemon {
        Daemon::spawn(self.command())
    }

    /// What it prints with these space-separated flags, or why it fails.
    fn run(&self, flags: &str) -> Result<String, String> {
        let mut command = self.command();
        command.args(flags.split(' '));
        let output = run(command);
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    /// Why it does not start. If it gets past its store, it fails at a port that is taken.
    fn refusal(&self) -> String {
        let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let node = self.with("CLUSTER__BIND_ADDR", &taken.local_addr().unwrap().to_string());
        node.run("--log=error").unwrap_err()
    }

    async fn ledger(&self) -> Ledger {
        match self.file() {
            Some(file) => Ledger::in_file(file).await.unwrap(),
            None => Ledger::in_postgres(&self.url).await.unwrap(),
        }
    }

    async fn backdoor(&self) -> Backdoor {
        match self.file() {
            Some(_) => Backdoor::Sqlite(sqlx::SqliteConnection::connect(&self.url).await.unwrap()),
            None => Backdoor::Postgres(sqlx::PgConnection::connect(&self.url).await.unwrap()),
        }
    }
}

fn stop(mut daemon: Daemon) {
    daemon.signal("TERM");
    assert!(daemon.wait().success(), "{}", daemon.log());
}

fn pay(key: &str, from: &str, to: &str, minor: i64) -> Value {
    json!(crate::ledger::pay(key, from, to, minor))
}

fn transfer(daemon: &Daemon, key: &str, from: &str, to: &str, minor: i64) -> Answer {
    daemon.post_json("/netting/transfers", &pay(key, from, to, minor))
}

/// Gives a wallet 100, under its name as the key, and returns the outcome.
fn fund(daemon: &Daemon, wallet: &str) -> Value {
    transfer(daemon, wallet, "external:bank", wallet, 100).json()["outcome"].clone()
}

/// Records a movement of 1 to Ann and settles it. Returns its session.
fn settle_one(daemon: &Daemon, key: &str) -> String {
    let taken = daemon.post_json("/netting/scopes/s/movements", &pay(key, "external:bank", "wallet:ann", 1));
    assert_eq!((taken.status, daemon.post("/netting/scopes/s/settle").status), (200, 200), "{taken:?}");
    taken.json()["session"].as_str().unwrap().to_owned()
}

/// What an account has and what of it is reserved, or the code of the refusal.
fn balance(daemon: &Daemon, account: &str) -> Result<(i64, i64), String> {
    let answer = daemon.get(&format!("/netting/balances?account={account}")).json();
    let has = &answer["balances"][account]["EUR"];
    has["minor"]
        .as_i64()
        .zip(has["reserved"].as_i64())
        .ok_or_else(|| answer["code"].as_str().unwrap().to_owned())
}
