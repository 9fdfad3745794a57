//! Settings that have no field in [`Config`](super::Config), whose structs are exhaustive. They come from the same file and environment.
//!
//! Invariant: none is dropped silently. A function that returns only a `Config` reports them as problems.

mod server;

use alloc::string::String;
use core::fmt;
use core::str::FromStr;

pub use self::server::{ServerOptions, TlsOptions};
use super::keys::{Differing, Key, Kind};
use super::read::Reader;
use super::value::{self, Why};
use crate::netting::takeover::TIMEOUT_MS_MIN;

const LEDGER_ID: Key = Key {
    section: "store",
    name: "ledger_id",
    kind: Kind::Text,
    default: None,
    rule: "16 hexadecimal digits, as in `ledger_id` of /health",
    doc: "Pins the identity of the ledger. The node then never creates a ledger, and does not start on another one. Start \
          once without this key, and copy the id from /health or the log. Backups, replicas and --move-from keep the id.",
    differing: Differing::Compared("A node with another id does not start on the same database."),
};

const STATE_FOLDER: Key = Key {
    section: "store",
    name: "state_folder",
    kind: Kind::FilePath,
    default: None,
    rule: "an existing folder that this node can write to",
    doc: "Where the node records the position of its ledger. It then refuses a ledger that lacks committed transactions, \
          as after a restore or a failover to an asynchronous standby, until you run `firedrilld --accept-loss`. Use a \
          local disk, and never restore this folder from a backup.",
    differing: Differing::Free("Each node has its own. A node without one can serve an outdated copy."),
};

const MAX_CONNECTIONS: Key = Key {
    section: "store",
    name: "max_connections",
    kind: Kind::U64 { min: 3, max: 64 },
    default: Some("9"),
    rule: "from 3 to 64",
    doc: "The most connections that the node keeps to PostgreSQL. One is reserved for issuance rows, and one for health \
          checks. Keep the sum over all nodes below the server's limit. SQLite ignores this key.",
    differing: Differing::Own,
};

const TAKEOVER_AFTER_MS: Key = Key {
    section: "netting",
    name: "takeover_after_ms",
    kind: Kind::U64 { min: TIMEOUT_MS_MIN, max: 600_000 },
    default: None,
    rule: "from 5000 to 600000; needs PostgreSQL and `sweep.settle_older_than_ms`",
    doc: "Turns take-over on: when a node's heartbeat in the database has stopped for this long, or most nodes cannot reach it, \
          its scopes move to the other nodes. If this key is not set, a scope keeps its owner while that node is down.",
    differing: Differing::Free(
        "Take-over begins once every node in `netting.nodes` has this key, and ends when one restarts without it. The shortest \
         value decides when a node is removed.",
    ),
};

const SHUTDOWN_SETTLE_MAX_MS: Key = Key {
    section: "netting",
    name: "shutdown_settle_max_ms",
    kind: Kind::U64 { min: 1_000, max: 3_600_000 },
    default: Some("40000"),
    rule: "from 1000 to 3600000",
    doc: "The longest time that a stopping node spends on settling its sessions. It gives up earlier after 5 s without progress. \
          Let the supervisor wait 20 s longer than this before it kills the node. Sessions that remain are orphans.",
    differing: Differing::Own,
};

/// The further settings of a complete node. [`Config::parse_with_options`](super::Config::parse_with_options) reads them.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// `[server]`: payment tokens, TLS and the idle timeout.
    pub server: ServerOptions,
    /// `store.ledger_id`: the only ledger that the node may use.
    pub ledger_id: Option<LedgerId>,
    /// `store.state_folder`: where the node records the position of the ledger, in order to refuse an older one.
    pub state_folder: Option<String>,
    /// `store.max_connections`: the most connections to PostgreSQL. Values below 3 count as 3.
    pub max_connections: u16,
    /// `netting.takeover_after_ms`: how long a node may be silent or unreachable before its scopes move. None keeps the node list fixed.
    pub takeover_after_ms: Option<u64>,
    /// `netting.shutdown_settle_max_ms`: how long a shutdown may settle sessions.
    pub shutdown_settle_max_ms: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            server: ServerOptions::default(),
            ledger_id: None,
            state_folder: None,
            max_connections: 9,
            takeover_after_ms: None,
            shutdown_settle_max_ms: 40_000,
        }
    }
}

impl Options {
    pub(super) const KEYS: &[Key] = &[
        LEDGER_ID,
        STATE_FOLDER,
        MAX_CONNECTIONS,
        TAKEOVER_AFTER_MS,
        SHUTDOWN_SETTLE_MAX_MS,
        server::IDLE_TIMEOUT_MS,
        server::PAYMENT_TOKENS,
        server::PAYMENT_TOKENS_FILE,
        server::TLS_CERT_FILE,
        server::TLS_KEY_FILE,
        server::TLS_CA_FILE,
        server::TLS_PEER_NAME,
    ];

    /// Whether a key such as `store.ledger_id` is one of these settings.
    #[doc(hidden)]
    pub fn has_key(path: &str) -> bool {
        Self::KEYS.iter().any(|key| key.path() == path)
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Self {
        const CONNECTIONS: Why =
            Why { least: "issuance, health checks and payments need one each", most: "" };

        const TAKEOVER: Why = Why {
            least: "a brief outage of the database would look like a dead node",
            most: "more than ten minutes is probably a typo",
        };

        const SETTLE: Why =
            Why { least: "every shutdown would leave orphans", most: "more than an hour is probably a typo" };

        let max_connections = reader.number(&MAX_CONNECTIONS, CONNECTIONS).some();
        let max_connections = max_connections.and_then(|count| u16::try_from(count).ok());
        Self {
            server: ServerOptions::read(reader),
            ledger_id: reader.slot(&LEDGER_ID, value::ledger_id).some(),
            state_folder: reader.slot(&STATE_FOLDER, value::folder_path).some(),
            max_connections: max_connections.unwrap_or(Self::default().max_connections),
            takeover_after_ms: reader.number(&TAKEOVER_AFTER_MS, TAKEOVER).some(),
            shutdown_settle_max_ms: reader
                .number(&SHUTDOWN_SETTLE_MAX_MS, SETTLE)
                .or(Self::default().shutdown_settle_max_ms),
        }
    }
}

/// The random id that a ledger gets when it is created. All its copies share it. Its text form has 16 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LedgerId(u64);

impl LedgerId {
    /// The id that a database stores as this number. This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub const fn from_stored(id: i64) -> Self {
        Self(id.cast_unsigned())
    }
}

impl fmt::Display for LedgerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The error for a text that is not a [`LedgerId`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must have 16 hexadecimal digits")]
#[non_exhaustive]
pub struct LedgerIdError;

impl FromStr for LedgerId {
    type Err = LedgerIdError;

    fn from_str(text: &str) -> Result<Self, LedgerIdError> {
        // `from_str_radix` would also accept a sign.
        if text.len() != 16 || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(LedgerIdError);
        }
        u64::from_str_radix(text, 16).map(Self).map_err(|_| LedgerIdError)
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;
    use alloc::format;
    use alloc::string::ToString as _;

    use super::*;
    use crate::config::Config;

    const ALL: &str = "[store]\nledger_id = 'FF00000000000001'\nstate_folder = 'state'\nmax_connections = 4\n\
                       [netting]\ntakeover_after_ms = 7000";

    #[test]
    fn options_come_from_the_file_and_the_environment() {
        let env = BTreeMap::from([(MAX_CONNECTIONS.env(), "5".into())]);
        let (config, options) = Config::parse_with_options(ALL, &env).unwrap();

        assert_eq!(config, Config::default());
        assert_eq!(options.ledger_id.unwrap().to_string(), "ff00000000000001");
        assert_eq!(options.state_folder.unwrap(), "state");
        assert_eq!(options.max_connections, 5);
        assert_eq!(options.takeover_after_ms, Some(7_000));
        assert_eq!(MAX_CONNECTIONS.default.unwrap(), Options::default().max_connections.to_string());
        assert_eq!(SHUTDOWN_SETTLE_MAX_MS.default.unwrap(), options.shutdown_settle_max_ms.to_string());
        assert_eq!(server::IDLE_TIMEOUT_MS.default.unwrap(), options.server.idle_timeout_ms.to_string());
    }

    #[test]
    fn a_parser_that_cannot_return_options_refuses_them() {
        for key in Options::KEYS {
            let text = format!("[{}]\n{} = 'any'", key.section, key.name);
            let problems = Config::parse(&text, &BTreeMap::new()).unwrap_err().to_string();
            assert!(problems.contains(&format!("{} would have no effect", key.path())), "{problems}");
        }
    }

    #[test]
    fn mistakes_in_options_are_explained() {
        for (line, expected) in [
            ("ledger_id = 'ff'", "16 hexadecimal digits"),
            ("ledger_id = '+f00000000000001'", "16 hexadecimal digits"),
            ("ledger_id = 1000000000000001", "must be a string"),
            ("state_folder = ''", "name a folder"),
            ("max_connections = 2", "need one each"),
            ("ledgerid = 'ff'", "did you mean ledger_id?"),
        ] {
            let problems =
                Config::parse_with_options(&format!("[store]\n{line}"), &BTreeMap::new()).unwrap_err();
            assert!(problems.to_string().contains(expected), "{problems}");
        }
    }
}
