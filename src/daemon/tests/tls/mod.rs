//! Real nodes with TLS. Their clients are curl and Python, so that rustls is not only tested against itself.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod authority;
mod forwarding;
mod serving;
mod takeover;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::support::{Answer, Daemon, cluster_env, eventually};

const WRITE: &str = "a-write-token-of-all";
const PAYMENT: &str = "a-payment-token-of-all";
const MOVEMENTS: &str = "/netting/scopes/shop/movements";
const DEPOSIT: &str = r#"{"key": "k", "legs": [
    {"account": "external:bank", "currency": "EUR", "minor": -5},
    {"account": "wallet:ann", "currency": "EUR", "minor": 5}]}"#;

/// A node with its own ledger, which shows where a movement went. It has TLS if its folder has a certificate.
fn command(name: &str, folder: &Path) -> Command {
    let mut command = crate::support::firedrilld_in(folder);
    command.envs(cluster_env(name, &[])).envs([
        ("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "20000"),
        ("FIREDRILL_SERVER__WRITE_TOKENS", WRITE),
        ("FIREDRILL_SERVER__PAYMENT_TOKENS", PAYMENT),
        ("FIREDRILL_NETTING__ENABLED", "true"),
        ("FIREDRILL_NETTING__NODES", name),
        ("FIREDRILL_STORE__URL", "sqlite::memory:"),
    ]);

    if folder.join("tls.crt").exists() {
        command.envs([
            ("FIREDRILL_SERVER__TLS_CERT_FILE", "tls.crt"),
            ("FIREDRILL_SERVER__TLS_KEY_FILE", "tls.key"),
            ("FIREDRILL_SERVER__TLS_CA_FILE", "ca.crt"),
        ]);
    }
    command
}

struct Node {
    daemon: Daemon,
    folder: PathBuf,
}

impl Node {
    fn spawn(command: Command) -> Self {
        let folder = command.get_current_dir().unwrap().to_owned();
        Self { daemon: Daemon::spawn(command), folder }
    }

    fn url(&self, path: &str) -> String {
        let scheme = if self.folder.join("tls.crt").exists() { "https" } else { "http" };
        format!("{scheme}://{}{path}", self.daemon.admin)
    }

    fn curl(&self, token: &str, path: &str, args: &[&str]) -> Answer {
        let mut curl = Command::new("curl");
        curl.args(["-q", "-sSi", "--noproxy", "*", "--max-time", "30", "--oauth2-bearer", token]);

        let output = curl.args(args).arg(self.url(path)).current_dir(&self.folder).output().unwrap();
        assert!(output.status.success(), "{output:?}\n{}", self.daemon.log());
        Answer::parse(&String::from_utf8(output.stdout).unwrap())
    }

    /// Works with any certificate, to inspect a node that has a bad one.
    fn inspect(&self, path: &str) -> Answer {
        self.curl(WRITE, path, &["--insecure"])
    }

    /// Verifies the node's certificate.
    fn pay(&self) -> Answer {
        self.curl(PAYMENT, MOVEMENTS, &["--cacert", "ca.crt", "-d", DEPOSIT])
    }

    fn has_payment(&self) -> bool {
        self.inspect(&format!("{MOVEMENTS}/k")).status != 404
    }

    fn await_metric(&self, name: &str, value: u64) {
        let line = format!("\nfiredrill_{name} {value}\n");
        eventually(&line, || {
            // Each attempt starts a process.
            std::thread::sleep(Duration::from_millis(100));
            self.inspect("/metrics").body.contains(&line).then_some(())
        });
    }
}
