//! Every key of the configuration either changes an embedded node, or is reported as unused.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeMap;
use std::sync::Arc;

use firedrill_core::config::{Config, KEYS, Key, Kind, NettingConfig, Secret};
use firedrill_core::endpoint::Endpoint;
use firedrill_core::id::{Incarnation, NodeId, Seq};
use firedrill_core::io::{EndpointInput, InboundId, Outbox};
use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now, WallTime};
use firedrill_core::wire::{Header, envelope};
use firedrill_runtime::{Driver, MemoryLedger, MemoryStore, SystemClock, TokioNet, unused_keys};

use crate::support::file;

const OTHER_SECRET: &str = "another-secret-of-the-tests";
const BASE: &str = "
    cluster = { enabled = true, secret = 'a secret of the tests', node_id = 'a', advertise_addr = '127.0.0.1:7000' }
    issuance = { enabled = true, issuer = 'a', eligible = ['a', 'b', 'c'] }
    [netting]
    enabled = true
    nodes = ['a', 'b']
    credit = { account = 'wallet:treasury', currency = 'ZEQ' }
    archive = { after_days = 1 }
";

/// A valid value that differs from the one in [`BASE`].
fn other_value(key: &Key) -> String {
    let value = match key.kind {
        Kind::U64 { .. } => {
            let unset = if key.name.ends_with("_ms") { 200_000 } else { 10 };
            return (key.default.map_or(unset, |value| value.parse::<u64>().unwrap()) + 1).to_string();
        }
        Kind::FilePath => return file("keys.secret", OTHER_SECRET),
        Kind::Bool if key.default == Some("false") && key.name != "enabled" => "true",
        Kind::Bool => "false",
        Kind::Text if key.name == "ledger_id" => "0000000000000001",
        Kind::Secret | Kind::Secrets | Kind::Tokens => OTHER_SECRET,
        Kind::Name | Kind::Text | Kind::HostNames => "b",
        Kind::ListenAddr if key.section == "cluster" => "[::1]:0",
        Kind::ListenAddr | Kind::DialAddr | Kind::DialAddrs => "127.0.0.1:7001",
        Kind::Names | Kind::NodeAddrs => "a,b,d",
        Kind::Facts => "zone=north",
        Kind::StoreUrl => "sqlite:other.db",
        Kind::Decimal => "2",
        Kind::Choice(words) => words.first().unwrap(),
    };
    value.to_owned()
}

/// The whole state of a node that the driver has booted, after it has received a frame signed with [`OTHER_SECRET`]. The node is
/// never run, so it dials nobody.
async fn booted(config: &Config) -> String {
    let driver = Driver {
        net: TokioNet,
        clock: SystemClock::new(),
        seed: Seed::from_u64(1),
        observer: (),
        store: Some(Box::new(MemoryStore::default())),
        ledger: Some(Arc::new(MemoryLedger::default())),
    };
    let now = Now { instant: Instant::ZERO, wall: WallTime::from_unix_ms(1_000_000) };
    let header = Header { sender: NodeId::new("z").unwrap(), incarnation: Incarnation(1), seq: Seq(0) };
    let key = envelope::Key::new(&Secret::new(OTHER_SECRET));
    let bytes = envelope::seal(&key, &config.cluster.cluster_name, &header, "{}").unwrap();

    let mut state = String::new();
    let bound = driver.bind_with(config, |config, seed, recovered, _| {
        // The core keeps a copy of these settings without reading them.
        let mut config = config.clone();
        if let Some(netting) = &mut config.netting {
            netting.takeover_after_ms = None;
            netting.shutdown_settle_max_ms = NettingConfig::SHUTDOWN_SETTLE_MAX_MS;
            netting.archive = None;
        }

        let mut endpoint = Endpoint::new(&config, seed, recovered, now);
        let inbound = InboundId(1);
        endpoint.handle(now, EndpointInput::Accepted { inbound }, &mut Outbox::new());
        endpoint.handle(now, EndpointInput::Received { inbound, bytes }, &mut Outbox::new());
        state = format!("{endpoint:?}");
        endpoint
    });

    match bound.await {
        Ok(bound) => format!("{} {state}", bound.handle().local_addr().ip()),
        Err(error) => error.to_string(),
    }
}

fn unused(config: &Config) -> Vec<&'static str> {
    unused_keys(config).iter().map(|unused| unused.key).collect()
}

#[tokio::test]
async fn every_key_takes_effect_or_is_reported_as_unused() {
    let base = booted(&Config::parse(BASE, &BTreeMap::new()).unwrap()).await;

    for key in KEYS {
        let mut env = BTreeMap::from([(key.env(), other_value(key))]);
        if key.name.starts_with("open_") {
            env.insert("FIREDRILL_SERVER__READ_TOKENS".to_owned(), OTHER_SECRET.to_owned());
        }
        if key.name.starts_with("tls_") {
            env.extend(
                ["CERT", "KEY"]
                    .map(|name| (format!("FIREDRILL_SERVER__TLS_{name}_FILE"), "node.pem".to_owned())),
            );
        }
        let config = Config::parse(BASE, &env).unwrap();

        let takes_effect = booted(&config).await != base;
        let is_reported = unused(&config).contains(&key.path().as_str());
        assert_ne!(takes_effect, is_reported, "{}", key.path());
    }
}

#[test]
fn keys_that_other_settings_override_are_reported() {
    let text =
        BASE.replace("enabled = true, issuer", "issuer").replace("node_id", "secrets_file = 'f', node_id");
    let config = Config::parse(&text, &BTreeMap::new()).unwrap();

    assert_eq!(
        unused(&config),
        ["cluster.secret", "netting.credit", "netting.archive.after_days", "issuance"]
    );
    assert_eq!(unused_keys(&Config::default()), []);
}
