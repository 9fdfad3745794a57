//! An embedded node authenticates with the secrets of its file, and never with an empty key.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::config::{ClusterConfig, Secret};
use firedrill_core::wire::Reject;
use firedrill_runtime::{Cluster, StartError};

use crate::support::{config, eventually, file, ids, start};

const PRODUCTION: &str = "the-secret-of-production";
const STAGING: &str = "quite-another-for-staging";

async fn start_from(path: &str, id: &str, seeds: &[SocketAddr]) -> Result<Cluster, StartError> {
    let secrets_file = Some(path.to_owned());
    Cluster::start(&ClusterConfig { secret: Secret::new(""), secrets_file, ..config(id, seeds) }.into()).await
}

#[tokio::test]
async fn nodes_with_different_files_stay_apart_until_one_is_rotated() {
    let production = file("production.secret", PRODUCTION);
    let staging = file("staging.secret", STAGING);
    let a = start_from(&production, "a", &[]).await.unwrap();
    let b = start_from(&staging, "b", &[a.local_addr()]).await.unwrap();
    b.counter("orders").unwrap().add(1000).unwrap();

    eventually("a rejects b's frames", || a.metrics().frames_rejected[Reject::Mac as usize] > 0).await;
    assert_eq!(ids(&a), ["a"]);
    assert_eq!(a.counter("orders").unwrap().get(), 0);

    // A node whose file has disappeared keeps its secret.
    fs::remove_file(production).unwrap();
    fs::write(staging, format!("{PRODUCTION}\r\n{STAGING}\r\n")).unwrap();
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(10)).await;
    tokio::time::resume();
    eventually("they share counts", || a.counter("orders").unwrap().get() == 1000).await;
}

#[tokio::test]
async fn a_node_does_not_start_without_a_usable_file() {
    for (path, reason) in [
        ("no-such-file".to_owned(), "no-such-file"),
        (file("blank.secret", " \n"), "has no secret"),
        (file("short.secret", &format!("{PRODUCTION}\nshort")), "line 2: the secret is 5 bytes long"),
        (file("zeroed.secret", &"\0".repeat(32)), "only zero bytes"),
    ] {
        let error = start_from(&path, "a", &[]).await.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[tokio::test]
async fn a_node_does_not_start_with_an_empty_key() {
    for cluster in [
        ClusterConfig { secret: Secret::new(""), ..config("a", &[]) },
        ClusterConfig { secret: Secret::new(&"\0".repeat(16)), ..config("a", &[]) },
        ClusterConfig { accepted_secrets: vec![Secret::new("")], ..config("a", &[]) },
    ] {
        let started = Cluster::start(&cluster.into()).await;
        assert!(matches!(started, Err(StartError::EmptySecret)), "{started:?}");
    }
}

#[tokio::test]
async fn a_running_node_keeps_its_secret_when_it_is_given_an_empty_one() {
    let a = start("a", &[]).await;
    a.replace_secrets(&Secret::new(""), &[]);

    let b = start("b", &[a.local_addr()]).await;
    eventually("b hears a", || ids(&b) == ["b", "a"]).await;
}
