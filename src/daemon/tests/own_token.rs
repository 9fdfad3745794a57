//! What a node without configured tokens allows, and what open probes show.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::process::Command;

use serde_json::{Value, json};

use crate::failover::patiently;
use crate::ledger::pay;
use crate::recovery::{Node, exits};
use crate::support::{
    Answer, Daemon, OWN_TOKEN, SECRET, cluster_env, firedrilld, firedrilld_in, scratch, send,
};

const READ: &str = "read-read-read-read";

fn with(node: &Daemon, token: &str, method: &str, path: &str) -> Answer {
    let header = format!("Bearer {token}");
    let body = json!(pay("in", "external:bank", "wallet:ann", 1)).to_string();
    let body = if path == "/netting/transfers" { body.as_bytes() } else { b"" };
    send(node.admin, method, path, &[("Authorization", header.as_bytes())], body).unwrap()
}

/// The file that the node's log names.
fn token_file(node: &Daemon) -> String {
    let log = node.log();
    let mut lines = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.find_map(|line| Some(line["fields"]["token_file"].as_str()?.to_owned())).unwrap()
}

#[test]
fn every_change_but_a_count_needs_the_token_from_the_state_folder() {
    let node = Node::netting("own-token", None);
    let daemon = node.start();

    let file = token_file(&daemon);
    assert_eq!(std::fs::read_to_string(&file).unwrap(), format!("{OWN_TOKEN}\n"));
    #[cfg(unix)]
    assert_eq!(std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(&file).unwrap()) & 0o077, 0);
    assert_eq!(node.run(&["--print-token"]), (0, format!("{OWN_TOKEN}\n")));

    let document = daemon.get("/openapi.json").json();
    for (path, item) in document["paths"].as_object().unwrap() {
        let at = path.replace(['{', '}'], "");
        for method in item.as_object().unwrap().keys().map(|method| method.to_uppercase()) {
            let is_open = method == "GET" || path.starts_with("/counters/");
            assert_eq!(with(&daemon, "", &method, &at).status != 401, is_open, "{method} {path}");
            assert!(![401, 403].contains(&with(&daemon, OWN_TOKEN, &method, &at).status), "{method} {path}");
        }
    }
    assert!(!daemon.log().contains(OWN_TOKEN));
}

#[test]
fn a_configured_token_replaces_the_own_one() {
    let node = Node::netting("own-token-replaced", None).with("SERVER__READ_TOKENS", READ);
    assert_eq!(with(&node.start(), OWN_TOKEN, "POST", "/netting/transfers").status, 401);
    exits(node.run(&["--print-token"]), 2, &["has tokens"]);
}

#[tier::ci]
#[test]
fn the_token_follows_a_file_of_secrets() {
    const NEW: &str = "a-new-secret-of-some-length";

    let dir = scratch("own-token-rotated");
    let command = || -> Command {
        let mut command = firedrilld_in(&dir);
        command.envs(cluster_env("a", &[])).env_remove("FIREDRILL_CLUSTER__SECRET").envs([
            ("FIREDRILL_CLUSTER__SECRETS_FILE", "secrets"),
            ("FIREDRILL_NETTING__ENABLED", "true"),
            ("FIREDRILL_NETTING__NODES", "a"),
        ]);
        command
    };
    std::fs::write(dir.join("secrets"), format!("{NEW}\n{SECRET}\n")).unwrap();
    let daemon = Daemon::spawn(command());
    let status = |token: &str| with(&daemon, token, "POST", "/netting/transfers").status;
    let in_file = || std::fs::read_to_string(token_file(&daemon)).unwrap().trim_end().to_owned();

    let new = in_file();
    assert_ne!(new, OWN_TOKEN);
    assert_eq!([status(&new), status(OWN_TOKEN)], [200, 200]);

    std::fs::write(dir.join("secrets"), SECRET).unwrap();
    patiently("the token is revoked", || (status(&new) == 401).then_some(()));
    assert_eq!((in_file().as_str(), status(OWN_TOKEN)), (OWN_TOKEN, 200));
}

#[test]
fn open_health_has_members_only_with_a_token_or_the_setting() {
    for is_detailed in [false, true] {
        let mut command = firedrilld("own-token-health");
        command.envs(cluster_env("a", &[])).env("FIREDRILL_SERVER__READ_TOKENS", READ);
        if is_detailed {
            command.env("FIREDRILL_HEALTH__DETAILED", "true");
        }
        let daemon = Daemon::spawn(command);

        let bare = json!({"status": "UP", "components": {"cluster:membership": {"status": "UP"}}});
        assert_eq!(daemon.get("/health").json() != bare, is_detailed);
        assert_eq!(with(&daemon, "not-a-token-of-this-node", "GET", "/health").json() != bare, is_detailed);

        let details =
            &with(&daemon, READ, "GET", "/health").json()["components"]["cluster:membership"]["details"];
        assert_eq!(details["members"][0]["id"], "a");
    }
}
