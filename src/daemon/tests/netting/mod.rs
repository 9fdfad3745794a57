//! Real nodes that net: one on an SQLite file, two on one PostgreSQL, and every request with every fault.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod clients;
mod copied_file;
mod deploy;
pub(crate) mod document;
mod embedded;
mod forwarding;
mod memory;
mod moving;
mod one;
mod overload;
mod refused;
mod two;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::{Daemon, cluster_env, firedrilld, free_addr};

/// Addresses for servers that have to know theirs beforehand.
fn free<const N: usize>() -> [SocketAddr; N] {
    [(); N].map(|()| free_addr())
}

/// Starts a node of these, on a store, with more settings of `[netting]`.
fn start(test: &str, node: &str, nodes: &[(&str, SocketAddr)], store: &str, more: &[(&str, &str)]) -> Daemon {
    Daemon::spawn(command(test, node, nodes, store, more))
}

/// The command that [`start`] runs.
fn command(
    test: &str,
    node: &str,
    nodes: &[(&str, SocketAddr)],
    store: &str,
    more: &[(&str, &str)],
) -> Command {
    let mut command = firedrilld(&format!("netting-{test}-{node}"));
    let list: Vec<String> = nodes.iter().map(|(node, addr)| format!("{node}={addr}")).collect();
    let addr = nodes.iter().find(|(name, _)| *name == node).unwrap().1;
    command
        .envs(cluster_env(node, &[]))
        .env("FIREDRILL_SERVER__BIND_ADDR", addr.to_string())
        .env("FIREDRILL_STORE__URL", store)
        .env("FIREDRILL_NETTING__ENABLED", "true")
        .env("FIREDRILL_NETTING__NODES", list.join(","));
    for (key, value) in more {
        command.env(format!("FIREDRILL_{key}"), value);
    }
    command
}

/// From one account to another, in EUR.
fn pay(key: &str, from: &str, to: &str, minor: i64) -> Value {
    json!({"key": key, "legs": [
        {"account": from, "currency": "EUR", "minor": -minor},
        {"account": to, "currency": "EUR", "minor": minor},
    ]})
}

fn fund(node: &Daemon, wallet: &str, minor: i64) {
    let answer =
        node.post_json("/netting/transfers", &pay(&format!("fund-{wallet}"), "external:bank", wallet, minor));
    assert_eq!((answer.status, &answer.json()["outcome"]), (200, &"posted".into()), "{answer:?}");
}

/// What accounts have in EUR, and what of it is reserved.
fn balances(node: &Daemon) -> BTreeMap<String, (i64, i64)> {
    let answer = node.get("/netting/balances").json();
    let of = |balance: &Value| (balance["minor"].as_i64().unwrap(), balance["reserved"].as_i64().unwrap());
    let accounts = answer["balances"].as_object().unwrap();
    let in_eur = accounts.iter().filter(|(_, currencies)| !currencies["EUR"].is_null());
    in_eur.map(|(account, currencies)| (account.clone(), of(&currencies["EUR"]))).collect()
}

/// That the books are right once all is settled.
fn assert_exact(node: &Daemon) -> BTreeMap<String, (i64, i64)> {
    let found = balances(node);
    assert_eq!(found.values().map(|(minor, _)| minor).sum::<i64>(), 0, "the sum of all accounts: {found:?}");
    for (account, (minor, reserved)) in &found {
        assert_eq!(*reserved, 0, "{account}: {found:?}");
        assert!(!account.starts_with("wallet:") || *minor >= 0, "{account}: {found:?}");
    }
    assert_eq!(found.get("platform:netting_clearing").map_or(0, |(minor, _)| *minor), 0, "{found:?}");
    found
}

/// A line of the metrics.
fn metric(node: &Daemon, series: &str) -> u64 {
    let text = node.get("/metrics").body;
    let value = text.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("{series} is not in\n{text}")).parse().unwrap()
}
