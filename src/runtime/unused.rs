//! Settings that have no effect on a node that this package runs. The configuration is shared with `firedrilld`, which has more parts.

use firedrill_core::config::{Config, NettingConfig};

/// A key that is set, but that an embedded node does not use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnusedKey {
    /// The section and name, such as `server.bind_addr`. A section alone stands for all its keys.
    pub key: &'static str,
    /// Why it has no effect.
    pub reason: &'static str,
}

const NO_SERVER: &str = "only firedrilld has an admin server";
const NO_DATABASE: &str = "only firedrilld and `firedrill_daemon::open` open a database; this node uses the stores that it is given";
const NO_ARCHIVE: &str = "only firedrilld and `firedrill_daemon::open` archive old records";
const NO_NODE: &str =
    "only firedrilld and `firedrill_daemon::open` take scopes over, and settle sessions at a shutdown";
const NO_ISSUANCE: &str = "[issuance] is off, so this node has nothing to credit";
const FROM_FILE: &str = "cluster.secrets_file takes its place";
const NOT_ENABLED: &str = "the section does not set `enabled`, so it is off";

/// The keys that differ from their defaults and have no effect. A node logs a warning for each when it starts.
pub fn unused_keys(config: &Config) -> Vec<UnusedKey> {
    let Config { cluster, server, health, issuance, netting, idle, store, .. } = config;
    let default = Config::default();
    let has_file = cluster.secrets_file.is_some();
    let archive = netting.as_ref().and_then(|netting| netting.archive.as_ref());
    let has_credit = netting.as_ref().is_some_and(|netting| netting.credit.is_some());
    let has_takeover = netting.as_ref().is_some_and(|netting| netting.takeover_after_ms.is_some());
    let has_settle_max = netting
        .as_ref()
        .is_some_and(|netting| netting.shutdown_settle_max_ms != NettingConfig::SHUTDOWN_SETTLE_MAX_MS);
    let tls = server.tls.as_ref();

    let keys = [
        ("cluster.secret", has_file && !cluster.secret.is_empty(), FROM_FILE),
        ("cluster.accepted_secrets", has_file && !cluster.accepted_secrets.is_empty(), FROM_FILE),
        ("server.bind_addr", server.bind_addr != default.server.bind_addr, NO_SERVER),
        ("server.hosts", !server.hosts.is_empty(), NO_SERVER),
        ("server.read_tokens", !server.read_tokens.is_empty(), NO_SERVER),
        ("server.write_tokens", !server.write_tokens.is_empty(), NO_SERVER),
        ("server.read_tokens_file", server.read_tokens_file.is_some(), NO_SERVER),
        ("server.write_tokens_file", server.write_tokens_file.is_some(), NO_SERVER),
        ("server.open_health", server.open_health != default.server.open_health, NO_SERVER),
        ("server.open_metrics", server.open_metrics != default.server.open_metrics, NO_SERVER),
        ("server.idle_timeout_ms", server.idle_timeout_ms != default.server.idle_timeout_ms, NO_SERVER),
        ("server.payment_tokens", !server.payment_tokens.is_empty(), NO_SERVER),
        ("server.payment_tokens_file", server.payment_tokens_file.is_some(), NO_SERVER),
        ("server.tls_cert_file", tls.is_some(), NO_SERVER),
        ("server.tls_key_file", tls.is_some(), NO_SERVER),
        ("server.tls_ca_file", tls.is_some_and(|tls| tls.ca_file.is_some()), NO_SERVER),
        ("server.tls_peer_name", tls.is_some_and(|tls| tls.peer_name.is_some()), NO_SERVER),
        ("server.allow_plain_http", server.allow_plain_http, NO_SERVER),
        ("health.detailed", health.detailed, NO_SERVER),
        ("netting.takeover_after_ms", has_takeover, NO_NODE),
        ("netting.shutdown_settle_max_ms", has_settle_max, NO_NODE),
        ("netting.credit", has_credit && issuance.is_none(), NO_ISSUANCE),
        ("netting.archive.after_days", archive.is_some(), NO_ARCHIVE),
        ("netting.archive.folder", archive.is_some_and(|archive| archive.folder.is_some()), NO_ARCHIVE),
        ("store.url", store.url != default.store.url, NO_DATABASE),
        ("store.secret", store.secret.is_some(), NO_DATABASE),
        ("store.ledger_id", store.ledger_id.is_some(), NO_DATABASE),
        ("store.state_folder", store.state_folder.is_some(), NO_DATABASE),
        ("store.max_connections", store.max_connections != default.store.max_connections, NO_DATABASE),
    ];

    let set =
        keys.into_iter().filter_map(|(key, is_set, reason)| is_set.then_some(UnusedKey { key, reason }));
    let sections = idle.iter().map(|key| UnusedKey { key, reason: NOT_ENABLED });
    set.chain(sections).collect()
}
