//! What is accepted: defaults, every key from both sources, boundary values.

use super::*;

#[test]
fn the_defaults_of_the_table_are_those_of_an_empty_file() {
    let written_out = file_of(|key| key.default.map(String::from));
    assert_eq!(parse(&written_out).unwrap(), Config::default());
    assert_eq!(parse("").unwrap(), Config::default());
    assert_eq!(Config::from_layers(&[], &env(&[])).unwrap(), Config::default());
}

#[test]
fn every_key_is_read_from_a_file() {
    let text = file_of(|key| Some(value_of(key).0.into()));
    assert_eq!(parse(&text).unwrap(), expected());
}

#[test]
fn every_key_is_read_from_the_environment() {
    let env = KEYS.iter().map(|key| (key.env(), value_of(key).1.into())).collect();
    assert_eq!(Config::parse("", &env).unwrap(), expected());
}

#[test]
fn each_variable_overrides_the_file_for_its_key_alone() {
    let text = file_of(|key| Some(value_of(key).0.into()));
    let others = [
        ("FIREDRILL_CLUSTER__ENABLED", "false"),
        ("FIREDRILL_CLUSTER__SECRET", "another secret of some length"),
        ("FIREDRILL_CLUSTER__ACCEPTED_SECRETS", "one more secret of some length"),
        ("FIREDRILL_CLUSTER__SECRETS_FILE", "other/secrets"),
        ("FIREDRILL_CLUSTER__CLUSTER_NAME", "other"),
        ("FIREDRILL_CLUSTER__NODE_ID", "other"),
        ("FIREDRILL_CLUSTER__BIND_ADDR", "127.0.0.1:1"),
        ("FIREDRILL_CLUSTER__ADVERTISE_ADDR", "127.0.0.1:2"),
        ("FIREDRILL_CLUSTER__SEED_PEERS", "127.0.0.1:3"),
        ("FIREDRILL_CLUSTER__FACTS", "zone=c"),
        ("FIREDRILL_CLUSTER__PUSH_INTERVAL_MS", "150"),
        ("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "300"),
        ("FIREDRILL_SERVER__BIND_ADDR", "127.0.0.1:4"),
        ("FIREDRILL_SERVER__HOSTS", "web-2"),
        ("FIREDRILL_SERVER__READ_TOKENS", "another-read-token"),
        ("FIREDRILL_SERVER__WRITE_TOKENS", "another-write-token"),
        ("FIREDRILL_SERVER__READ_TOKENS_FILE", "other/read"),
        ("FIREDRILL_SERVER__WRITE_TOKENS_FILE", "other/write"),
        ("FIREDRILL_SERVER__OPEN_HEALTH", "true"),
        ("FIREDRILL_SERVER__OPEN_METRICS", "true"),
        ("FIREDRILL_SERVER__IDLE_TIMEOUT_MS", "30000"),
        ("FIREDRILL_SERVER__PAYMENT_TOKENS", "another-payment-token"),
        ("FIREDRILL_SERVER__PAYMENT_TOKENS_FILE", "other/payment"),
        ("FIREDRILL_SERVER__TLS_CERT_FILE", "other.crt"),
        ("FIREDRILL_SERVER__TLS_KEY_FILE", "other.key"),
        ("FIREDRILL_SERVER__TLS_CA_FILE", "other-ca.crt"),
        ("FIREDRILL_SERVER__TLS_PEER_NAME", "other.internal"),
        ("FIREDRILL_SERVER__ALLOW_PLAIN_HTTP", "false"),
        ("FIREDRILL_HEALTH__DETAILED", "false"),
        ("FIREDRILL_ISSUANCE__ENABLED", "false"),
        ("FIREDRILL_ISSUANCE__ISSUER", "web-3"),
        ("FIREDRILL_ISSUANCE__WIDTH", "3"),
        ("FIREDRILL_ISSUANCE__RATE", "2"),
        ("FIREDRILL_ISSUANCE__GENESIS_MS", "2000"),
        ("FIREDRILL_ISSUANCE__MAX_ELAPSED_PER_SEAL", "10"),
        ("FIREDRILL_ISSUANCE__CATCHUP_MAX_Z", "200"),
        ("FIREDRILL_ISSUANCE__FAILOVER", "true"),
        ("FIREDRILL_ISSUANCE__SILENCE_Z", "80"),
        ("FIREDRILL_ISSUANCE__BOOT_GRACE_Z", "42"),
        ("FIREDRILL_ISSUANCE__CHECK_Z", "18"),
        ("FIREDRILL_ISSUANCE__PULL_Z", "22"),
        ("FIREDRILL_ISSUANCE__PROBE_TIMEOUT_MS", "1600"),
        ("FIREDRILL_ISSUANCE__ELIGIBLE", "web-2,web-3,web-4"),
        ("FIREDRILL_ISSUANCE__FENCING", "none"),
        ("FIREDRILL_ISSUANCE__FENCE_Z", "51"),
        ("FIREDRILL_ISSUANCE__DETAIL_Z", "4001"),
        ("FIREDRILL_NETTING__ENABLED", "false"),
        ("FIREDRILL_NETTING__NODES", "web-1=10.0.1.9:3000"),
        ("FIREDRILL_NETTING__EPOCH_MAX_AGE_MS", "1500"),
        ("FIREDRILL_NETTING__BATCH_MAX", "9"),
        ("FIREDRILL_NETTING__CHUNK_WIDTH", "5"),
        ("FIREDRILL_NETTING__TAKEOVER_AFTER_MS", "8000"),
        ("FIREDRILL_NETTING__SHUTDOWN_SETTLE_MAX_MS", "9500"),
        ("FIREDRILL_NETTING__SWEEP__SETTLE_OLDER_THAN_MS", "5000"),
        ("FIREDRILL_NETTING__SWEEP__LIMIT", "8"),
        ("FIREDRILL_NETTING__SWEEP__EVERY_MS", "600"),
        ("FIREDRILL_NETTING__CREDIT__ACCOUNT", "wallet:other"),
        ("FIREDRILL_NETTING__CREDIT__CURRENCY", "EUR"),
        ("FIREDRILL_NETTING__CREDIT__PLACES", "4"),
        ("FIREDRILL_NETTING__ARCHIVE__AFTER_DAYS", "7"),
        ("FIREDRILL_NETTING__ARCHIVE__FOLDER", "elsewhere"),
        ("FIREDRILL_STORE__URL", "sqlite:other.db"),
        ("FIREDRILL_STORE__SECRET", "another store secret of some length"),
        ("FIREDRILL_STORE__LEDGER_ID", "0000000000000002"),
        ("FIREDRILL_STORE__STATE_FOLDER", "other/state"),
        ("FIREDRILL_STORE__MAX_CONNECTIONS", "5"),
    ];
    assert_eq!(Vec::from_iter(others.map(|(name, _)| name)), Vec::from_iter(KEYS.iter().map(Key::env)));
    fn tls(config: &mut Config) -> &mut TlsConfig {
        config.server.tls.as_mut().unwrap()
    }
    fn issuance(config: &mut Config) -> &mut IssuanceConfig {
        config.issuance.as_mut().unwrap()
    }
    fn credit(config: &mut Config) -> &mut CreditConfig {
        netting(config).credit.as_mut().unwrap()
    }
    fn netting(config: &mut Config) -> &mut NettingConfig {
        config.netting.as_mut().unwrap()
    }
    let change: [fn(&mut Config); KEYS.len()] = [
        |c| c.cluster.enabled = false,
        |c| c.cluster.secret = Secret::new("another secret of some length"),
        |c| c.cluster.accepted_secrets = Vec::from([Secret::new("one more secret of some length")]),
        |c| c.cluster.secrets_file = Some("other/secrets".into()),
        |c| c.cluster.cluster_name = ClusterName::new("other").unwrap(),
        |c| c.cluster.node_id = Some(NodeId::new("other").unwrap()),
        |c| c.cluster.bind_addr = addr("127.0.0.1:1"),
        |c| c.cluster.advertise_addr = Some(addr("127.0.0.1:2")),
        |c| {
            c.cluster.seed_peers = Vec::from([addr("127.0.0.1:3")]);
            c.cluster.seed_names = Vec::new();
        },
        |c| c.cluster.facts = facts(&[("zone", "c")]),
        |c| c.cluster.push_interval_ms = 150,
        |c| c.cluster.suspicion_timeout_ms = 300,
        |c| c.server.bind_addr = addr("127.0.0.1:4"),
        |c| c.server.hosts = ["web-2".into()].into(),
        |c| c.server.read_tokens = tokens(&["another-read-token"]),
        |c| c.server.write_tokens = tokens(&["another-write-token"]),
        |c| c.server.read_tokens_file = Some("other/read".into()),
        |c| c.server.write_tokens_file = Some("other/write".into()),
        |c| c.server.open_health = true,
        |c| c.server.open_metrics = true,
        |c| c.server.idle_timeout_ms = 30_000,
        |c| c.server.payment_tokens = tokens(&["another-payment-token"]),
        |c| c.server.payment_tokens_file = Some("other/payment".into()),
        |c| tls(c).cert_file = "other.crt".into(),
        |c| tls(c).key_file = "other.key".into(),
        |c| tls(c).ca_file = Some("other-ca.crt".into()),
        |c| tls(c).peer_name = Some("other.internal".into()),
        |c| c.server.allow_plain_http = false,
        |c| c.health.detailed = false,
        |c| c.issuance = None,
        |c| issuance(c).issuer = NodeId::new("web-3").unwrap(),
        |c| issuance(c).width = 3,
        |c| issuance(c).rate = "2".parse().unwrap(),
        |c| issuance(c).genesis_ms = 2000,
        |c| issuance(c).max_elapsed_per_seal = 10,
        |c| issuance(c).catchup_max_z = 200,
        |c| issuance(c).failover = true,
        |c| issuance(c).silence_z = Z(80),
        |c| issuance(c).boot_grace_z = Z(42),
        |c| issuance(c).check_z = Z(18),
        |c| issuance(c).pull_z = Z(22),
        |c| issuance(c).probe_timeout_ms = 1600,
        |c| issuance(c).eligible = ids(&["web-2", "web-3", "web-4"]),
        |c| issuance(c).fencing = Fencing::None,
        |c| issuance(c).fence_z = Z(51),
        |c| issuance(c).detail_z = Z(4001),
        |c| c.netting = None,
        |c| {
            netting(c).nodes = [(NodeId::new("web-1").unwrap(), Some(addr("10.0.1.9:3000")))].into();
            netting(c).placement = Placement::new(ids(&["web-1"])).unwrap();
        },
        |c| netting(c).epoch_max_age_ms = 1500,
        |c| netting(c).batch_max = 9,
        |c| netting(c).chunk_width = 5,
        |c| netting(c).takeover_after_ms = Some(8000),
        |c| netting(c).shutdown_settle_max_ms = 9500,
        |c| netting(c).sweep.settle_older_than_ms = Some(5000),
        |c| netting(c).sweep.limit = 8,
        |c| netting(c).sweep.every_ms = 600,
        |c| credit(c).account = Account::new("wallet:other").unwrap(),
        |c| credit(c).currency = Currency::new("EUR").unwrap(),
        |c| credit(c).places = 4,
        |c| netting(c).archive.as_mut().unwrap().after_days = 7,
        |c| netting(c).archive.as_mut().unwrap().folder = Some("elsewhere".into()),
        |c| c.store.url = "sqlite:other.db".parse().unwrap(),
        |c| c.store.secret = Some(Secret::new("another store secret of some length")),
        |c| c.store.ledger_id = Some(LedgerId::from_stored(2)),
        |c| c.store.state_folder = Some("other/state".into()),
        |c| c.store.max_connections = 5,
    ];
    for (variable, change) in others.into_iter().zip(change) {
        let mut expected = expected();
        change(&mut expected);
        assert_eq!(Config::parse(&text, &env(&[variable])).unwrap(), expected, "{variable:?}");
    }
}

#[test]
fn an_empty_variable_is_unset_unless_it_is_a_name() {
    let text = file_of(|key| Some(value_of(key).0.into()));
    let mut env: BTreeMap<String, String> = KEYS.iter().map(|key| (key.env(), String::new())).collect();
    env.insert("FIREDRILL_CLUSTER__NO_SUCH_KEY".into(), String::new());

    let refused = Config::parse(&text, &env).unwrap_err();
    let names = Vec::from_iter(refused.iter().map(|problem| problem.key.as_str()));
    assert_eq!(names, ["cluster.cluster_name", "cluster.node_id"], "{refused}");

    env.remove("FIREDRILL_CLUSTER__CLUSTER_NAME");
    env.remove("FIREDRILL_CLUSTER__NODE_ID");
    assert_eq!(Config::parse(&text, &env).unwrap(), expected());
}

#[test]
fn a_disabled_cluster_needs_no_secret_nor_a_long_one() {
    assert!(parse("cluster.enabled = false").is_ok());
    assert!(parse("cluster.enabled = false\ncluster.secret = 'short'").is_ok());
    assert!(parse("cluster.secret = ''").is_ok());
}

#[test]
fn an_absent_node_id_stays_absent() {
    assert_eq!(parse("[cluster]").unwrap().cluster.node_id, None);
}

#[test]
fn boundary_values_pass() {
    let passes = |lines: &str| assert!(parse(&config(lines)).is_ok(), "{lines}");
    passes("push_interval_ms = 10");
    passes("push_interval_ms = 10\nsuspicion_timeout_ms = 30");
    passes("suspicion_timeout_ms = 1500");
    passes("suspicion_timeout_ms = 18446744073709551615");
    passes("suspicion_timeout_ms = 9223372036854775808");
    passes("suspicion_timeout_ms = 0xffff_ffff_ffff_ffff");
    passes("push_interval_ms = 6148914691236517205\nsuspicion_timeout_ms = 18446744073709551615");
    passes("enabled = true\nsecret = '16 bytes exactly'");
    passes("enabled = true\nsecret = 'ééééääää'");
    passes(&format!("node_id = '{0}'\ncluster_name = '{0}'", "x".repeat(64)));
    passes("bind_addr = '127.0.0.1:65535'");
    passes("seed_peers = []");
}

#[test]
fn a_host_name_is_advertised_until_a_driver_puts_its_address_in() {
    let text = "[cluster]\nbind_addr = '0.0.0.0:1'\nadvertise_addr = 'Web-1.internal:7946'\nseed_peers = ['web:7946']";
    let mut cluster = Config::parse(text, &BTreeMap::new()).unwrap().cluster;
    assert_eq!((cluster.advertise_name(), cluster.advertise_addr), (Some("web-1.internal:7946"), None));
    cluster.advertise(addr("10.0.1.7:7946"));
    let literal = text.replace("Web-1.internal", "10.0.1.7");
    assert_eq!(cluster, Config::parse(&literal, &BTreeMap::new()).unwrap().cluster);
}
