//! The configuration from outside: what is accepted, and how each mistake is told. Helpers here, tests below.

mod accepted;
mod arbitrary;
mod at_once;
mod issuance;
mod layers;
mod netting;
mod refused;
mod secrets;
mod server;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::*;
use crate::facts::Facts;
use crate::issuance::window::Z;
use crate::netting::names::{Account, Currency};
use crate::placement::Placement;

fn env(variables: &[(&str, &str)]) -> BTreeMap<String, String> {
    variables.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect()
}

fn parse(text: &str) -> Result<Config, Problems> {
    Config::parse(text, &env(&[]))
}

/// The only problem of a text.
fn problem(text: &str) -> Problem {
    only(parse(text))
}

/// The only problem of an environment.
fn env_problem(variable: &str, value: &str) -> Problem {
    only(Config::parse("", &env(&[(variable, value)])))
}

fn only(result: Result<Config, Problems>) -> Problem {
    let problems = result.unwrap_err();
    assert_eq!(problems.as_slice().len(), 1, "{problems}");
    problems.into_iter().next().unwrap()
}

fn line(place: &Place) -> usize {
    match place {
        Place::File { line, .. } => *line,
        Place::Env { .. } | Place::Missing => panic!("not in a file: {place}"),
    }
}

fn addr(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

/// A value for each key that differs from its default: as TOML and as a variable.
const VALUES: &[(&str, &str, &str)] = &[
    ("cluster.enabled", "true", "true"),
    ("cluster.secret", "\"correct horse battery\"", "correct horse battery"),
    (
        "cluster.accepted_secrets",
        "[\"an old secret of ours\", \"and one that comes\"]",
        "an old secret of ours, and one that comes",
    ),
    ("cluster.secrets_file", "\"secrets/cluster\"", "secrets/cluster"),
    ("cluster.cluster_name", "\"staging\"", "staging"),
    ("cluster.node_id", "\"web-1\"", "web-1"),
    ("cluster.bind_addr", "\"0.0.0.0:7946\"", "0.0.0.0:7946"),
    ("cluster.advertise_addr", "\"10.0.1.7:7946\"", "10.0.1.7:7946"),
    (
        "cluster.seed_peers",
        "[\"10.0.1.8:7946\", \"web-3.Internal:7946\", \"[::1]:7947\"]",
        "10.0.1.8:7946, [::1]:7947, web-3.internal:7946",
    ),
    ("cluster.facts", "[\"zone=b\", \"http = 10.0.1.7:3000\"]", "http=10.0.1.7:3000,zone=b"),
    ("cluster.push_interval_ms", "100", "100"),
    ("cluster.suspicion_timeout_ms", "450", "450"),
    ("server.bind_addr", "\"0.0.0.0:3000\"", "0.0.0.0:3000"),
    ("server.hosts", "[\"Web-1.internal.\", \"web\"]", "web, web-1.internal"),
    ("server.read_tokens", "[\"read-read-read-read\"]", "read-read-read-read"),
    (
        "server.write_tokens",
        "[\"write-write-write\", \"d3JpdGUtd3JpdGU+/w==\"]",
        "write-write-write, d3JpdGUtd3JpdGU+/w==",
    ),
    ("server.read_tokens_file", "\"tokens/read\"", "tokens/read"),
    ("server.write_tokens_file", "\"tokens/write\"", "tokens/write"),
    ("server.open_health", "false", "false"),
    ("server.open_metrics", "false", "false"),
    ("server.idle_timeout_ms", "20000", "20000"),
    ("server.payment_tokens", "[\"pay-pay-pay-pay-pay\"]", "pay-pay-pay-pay-pay"),
    ("server.payment_tokens_file", "'tokens/payment'", "tokens/payment"),
    ("server.tls_cert_file", "'node.crt'", "node.crt"),
    ("server.tls_key_file", "'node.key'", "node.key"),
    ("server.tls_ca_file", "'ca.crt'", "ca.crt"),
    ("server.tls_peer_name", "'peers.internal'", "peers.internal"),
    ("server.allow_plain_http", "true", "true"),
    ("health.detailed", "true", "true"),
    ("issuance.enabled", "true", "true"),
    ("issuance.issuer", "\"web-2\"", "web-2"),
    ("issuance.width", "2", "2"),
    ("issuance.rate", "\"1.5\"", "1.5"),
    ("issuance.genesis_ms", "1000", "1000"),
    ("issuance.max_elapsed_per_seal", "9", "9"),
    ("issuance.catchup_max_z", "100", "100"),
    ("issuance.failover", "true", "true"),
    ("issuance.silence_z", "70", "70"),
    ("issuance.boot_grace_z", "41", "41"),
    ("issuance.check_z", "17", "17"),
    ("issuance.pull_z", "21", "21"),
    ("issuance.probe_timeout_ms", "1500", "1500"),
    ("issuance.eligible", "[\"web-3\", \"web-1\", \"web-2\"]", "web-3, web-1,web-2"),
    ("issuance.fencing", "\"majority\"", "majority"),
    ("issuance.fence_z", "50", "50"),
    ("issuance.detail_z", "4000", "4000"),
    ("netting.enabled", "true", "true"),
    (
        "netting.nodes",
        "[\"web-1=[::1]:3000\", \"other=10.0.1.8:3000\"]",
        "web-1 = [::1]:3000,other=10.0.1.8:3000",
    ),
    ("netting.epoch_max_age_ms", "2000", "2000"),
    ("netting.batch_max", "8", "8"),
    ("netting.chunk_width", "4", "4"),
    ("netting.takeover_after_ms", "7000", "7000"),
    ("netting.shutdown_settle_max_ms", "9000", "9000"),
    ("netting.sweep.settle_older_than_ms", "4000", "4000"),
    ("netting.sweep.limit", "7", "7"),
    ("netting.sweep.every_ms", "500", "500"),
    ("netting.credit.account", "'wallet:treasury'", "wallet:treasury"),
    ("netting.credit.currency", "'ZEQ'", "ZEQ"),
    ("netting.credit.places", "3", "3"),
    ("netting.archive.after_days", "90", "90"),
    ("netting.archive.folder", "'archive'", "archive"),
    ("store.url", "\"postgres://ann:hunter2@db/ledger\"", "postgres://ann:hunter2@db/ledger"),
    ("store.secret", "'a store secret of some length'", "a store secret of some length"),
    ("store.ledger_id", "'FF00000000000001'", "ff00000000000001"),
    ("store.state_folder", "'state'", "state"),
    ("store.max_connections", "4", "4"),
];

fn facts(facts: &[(&str, &str)]) -> Facts {
    Facts::new(facts.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()).unwrap()
}

fn expected() -> Config {
    Config {
        cluster: ClusterConfig {
            enabled: true,
            secret: Secret::new("correct horse battery"),
            accepted_secrets: ["an old secret of ours", "and one that comes"].map(Secret::new).into(),
            secrets_file: Some("secrets/cluster".into()),
            cluster_name: ClusterName::new("staging").unwrap(),
            node_id: Some(NodeId::new("web-1").unwrap()),
            bind_addr: addr("0.0.0.0:7946"),
            advertise_addr: Some(addr("10.0.1.7:7946")),
            seed_peers: Vec::from([addr("10.0.1.8:7946"), addr("[::1]:7947")]),
            seed_names: Vec::from(["web-3.internal:7946".into()]),
            facts: facts(&[("http", "10.0.1.7:3000"), ("zone", "b")]),
            push_interval_ms: 100,
            suspicion_timeout_ms: 450,
        },
        server: ServerConfig {
            bind_addr: addr("0.0.0.0:3000"),
            hosts: ["web", "web-1.internal"].map(String::from).into(),
            read_tokens: tokens(&["read-read-read-read"]),
            write_tokens: tokens(&["write-write-write", "d3JpdGUtd3JpdGU+/w=="]),
            read_tokens_file: Some("tokens/read".into()),
            write_tokens_file: Some("tokens/write".into()),
            open_health: false,
            open_metrics: false,
            payment_tokens: tokens(&["pay-pay-pay-pay-pay"]),
            payment_tokens_file: Some("tokens/payment".into()),
            tls: Some(TlsConfig {
                cert_file: "node.crt".into(),
                key_file: "node.key".into(),
                ca_file: Some("ca.crt".into()),
                peer_name: Some("peers.internal".into()),
            }),
            idle_timeout_ms: 20_000,
            allow_plain_http: true,
        },
        health: HealthConfig { detailed: true },
        issuance: Some(IssuanceConfig {
            issuer: NodeId::new("web-2").unwrap(),
            width: 2,
            rate: "1.5".parse().unwrap(),
            genesis_ms: 1000,
            max_elapsed_per_seal: 9,
            catchup_max_z: 100,
            failover: true,
            has_new_defaults: false,
            silence_z: Z(70),
            boot_grace_z: Z(41),
            check_z: Z(17),
            pull_z: Z(21),
            probe_timeout_ms: 1500,
            eligible: ids(&["web-1", "web-2", "web-3"]),
            fencing: Fencing::Majority,
            fence_z: Z(50),
            detail_z: Z(4000),
        }),
        netting: Some(NettingConfig {
            nodes: [("web-1", "[::1]:3000"), ("other", "10.0.1.8:3000")]
                .map(|(node, at)| (NodeId::new(node).unwrap(), Some(addr(at))))
                .into(),
            placement: Placement::new(ids(&["web-1", "other"])).unwrap(),
            epoch_max_age_ms: 2000,
            batch_max: 8,
            chunk_width: 4,
            takeover_after_ms: Some(7000),
            shutdown_settle_max_ms: 9000,
            sweep: SweepConfig { settle_older_than_ms: Some(4000), limit: 7, every_ms: 500 },
            credit: Some(CreditConfig {
                account: Account::new("wallet:treasury").unwrap(),
                currency: Currency::new("ZEQ").unwrap(),
                places: 3,
            }),
            archive: Some(ArchiveConfig { after_days: 90, folder: Some("archive".into()) }),
        }),
        idle: Vec::new(),
        store: StoreConfig {
            url: "postgres://ann:hunter2@db/ledger".parse().unwrap(),
            secret: Some(Secret::new("a store secret of some length")),
            ledger_id: "ff00000000000001".parse().ok(),
            state_folder: Some("state".into()),
            max_connections: 4,
            url_source: UrlSource::Program,
        },
    }
}

/// Netting switched on, with these lines.
fn netting(lines: &str) -> String {
    format!("cluster.node_id = 'a'\n[netting]\nenabled = true\nnodes = ['a=10.0.1.7:3000']\n{lines}")
}

fn tokens(texts: &[&str]) -> Vec<Token> {
    texts.iter().map(|text| Token::new(text).unwrap()).collect()
}

fn ids(names: &[&str]) -> BTreeSet<NodeId> {
    names.iter().map(|name| NodeId::new(name).unwrap()).collect()
}

fn file_of(value: impl Fn(&Key) -> Option<String>) -> String {
    KEYS.iter().filter_map(|key| Some(format!("{} = {}\n", key.path(), value(key)?))).collect()
}

fn value_of(key: &Key) -> (&'static str, &'static str) {
    let (_, toml, env) = VALUES.iter().find(|(path, ..)| *path == key.path()).unwrap();
    (toml, env)
}

/// Issuance switched on, with these lines.
fn issuance(lines: &str) -> String {
    format!("cluster.node_id = 'a'\n[issuance]\nenabled = true\nissuer = 'a'\n{lines}")
}

fn config(lines: &str) -> String {
    format!("[cluster]\n{lines}")
}

#[test]
fn every_key_is_documented_once_and_stands_in_a_section() {
    for (index, key) in KEYS.iter().enumerate() {
        assert!(!KEYS[..index].iter().any(|other| other.path() == key.path()), "{}", key.path());
        assert!(SECTIONS.iter().any(|(section, _)| *section == key.section), "{}", key.path());
        assert!(!key.rule.is_empty() && key.doc.len() > key.rule.len() && key.doc.ends_with('.'));
        assert!(!key.doc.contains("  "), "a broken line left blanks: {}", key.path());
    }
}
