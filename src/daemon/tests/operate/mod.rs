//! What an operator does: database URLs, backup and restore, the files in `deploy`.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod advertise;
mod deploy;
mod grants;
// Its commands are GNU's.
#[cfg(target_os = "linux")]
mod handbook;
mod pgbouncer;
mod url;

use std::process::{Command, Stdio};

use serde_json::json;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};

use crate::support::{Daemon, cluster_env, eventually, firedrilld};

const ISSUANCE: &[(&str, &str)] = &[
    ("FIREDRILL_ISSUANCE__ENABLED", "true"),
    ("FIREDRILL_ISSUANCE__ISSUER", "a"),
    ("FIREDRILL_ISSUANCE__BOOT_GRACE_Z", "1"),
    ("FIREDRILL_ISSUANCE__CHECK_Z", "1"),
];
const NETTING: &[(&str, &str)] = &[("FIREDRILL_NETTING__ENABLED", "true"), ("FIREDRILL_NETTING__NODES", "a")];

/// Node `a` with these parts on this store.
fn node(test: &str, parts: &[&[(&str, &str)]], url: &str) -> Command {
    let mut command = firedrilld(&format!("operate-{test}"));
    command.envs(cluster_env("a", &[])).envs(parts.concat()).env("FIREDRILL_STORE__URL", url);
    command
}

/// The exit code and the output of a command that has to end by itself.
fn ended(mut command: Command) -> (i32, String) {
    /// Kills a node that has started after all.
    struct Running(Option<std::process::Child>);
    impl Drop for Running {
        fn drop(&mut self) {
            if let Some(mut child) = self.0.take() {
                let _ = (child.kill(), child.wait());
            }
        }
    }
    let mut running = Running(Some(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()));
    eventually("the command ends", || running.0.as_mut().unwrap().try_wait().unwrap());
    let output = running.0.take().unwrap().wait_with_output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Posts a transfer, and waits for a durable row: both stores work.
fn uses_both_stores(node: &Daemon, key: &str) {
    let leg = |account: &str, minor: i64| json!({"account": account, "currency": "EUR", "minor": minor});
    let body = json!({"key": key, "legs": [leg("external:bank", -5), leg("wallet:ann", 5)]});
    let answer = node.post_json("/netting/transfers", &body);
    assert_eq!(answer.json()["outcome"], "posted", "{answer:?}");
    eventually("a row is sealed", || (!node.get("/lease").json()["tip"].is_null()).then_some(()));
}

async fn execute(url: &str, statements: &str) {
    let mut connection = PgConnection::connect(url).await.unwrap();
    connection.execute(AssertSqlSafe(statements.to_owned())).await.unwrap();
}

/// The user, and the host with its port, of a url of [`crate::support::postgres`].
fn user_and_host(url: &str) -> (&str, &str) {
    url.split('/').nth(2).unwrap().rsplit_once('@').unwrap()
}
