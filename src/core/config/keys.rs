//! Every key of the configuration: its type, default, rule and advice, in one table.
//!
//! The reader takes its names from this table, and so do the suggestions for unknown keys, the JSON schema and the
//! manual. So no key can exist without documentation.

use alloc::format;
use alloc::string::String;
use core::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::issuance::keys as issuance;
use super::netting::keys as netting;
use super::{ClusterConfig, Config, Secret, ServerConfig, StoreConfig, server, tls};
use crate::id::ClusterName;
use crate::limits::PUSH_INTERVAL_MS_MIN;

/// Prefix of all environment variables that override keys.
pub const ENV_PREFIX: &str = "FIREDRILL_";
/// Separates section and key in the name of such a variable.
pub const ENV_SEPARATOR: &str = "__";

/// One key of the configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Key {
    /// Its table, such as `cluster` or `netting.sweep`.
    pub section: &'static str,
    /// Its name within the section.
    pub name: &'static str,
    /// What values it takes.
    pub kind: Kind,
    /// Its default, as TOML. `None` if there is none; `doc` then says what happens without the key.
    pub default: Option<&'static str>,
    /// The rule in a line, for a table.
    pub rule: &'static str,
    /// Purpose, bounds, relation to other keys, and how to choose.
    pub doc: &'static str,
    /// What happens where nodes of one cluster have different values.
    pub differing: Differing,
}

/// What happens where nodes of one cluster have different values for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Differing {
    /// Each node has its own value: nothing on another node depends on it.
    Own,
    /// Nodes may differ, during a roll-out or permanently. The text says which value then counts.
    Free(&'static str),
    /// Nodes notice, report it, and do no harm. The text says how.
    Compared(&'static str),
    /// Nobody notices. The text says what must be the same, and what goes wrong otherwise.
    Unchecked(&'static str),
}

impl Differing {
    /// In a sentence or two, for people.
    pub const fn text(self) -> &'static str {
        match self {
            Self::Own => "Set independently on each node.",
            Self::Free(text) | Self::Compared(text) | Self::Unchecked(text) => text,
        }
    }
}

impl Key {
    pub(super) const fn new(
        section: &'static str,
        name: &'static str,
        kind: Kind,
        default: Option<&'static str>,
        rule: &'static str,
        doc: &'static str,
        differing: Differing,
    ) -> Self {
        Self { section, name, kind, default, rule, doc, differing }
    }

    /// `section.name`, as in messages.
    pub fn path(&self) -> String {
        format!("{}.{}", self.section, self.name)
    }

    /// The environment variable that overrides it.
    pub fn env(&self) -> String {
        format!(
            "{ENV_PREFIX}{}{ENV_SEPARATOR}{}",
            env_of_section(self.section),
            self.name.to_ascii_uppercase()
        )
    }
}

/// A section as it appears in names of variables: `NETTING__SWEEP`.
pub(super) fn env_of_section(section: &str) -> String {
    section.to_ascii_uppercase().replace('.', ENV_SEPARATOR)
}

/// What values a key takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// `true` or `false`.
    Bool,
    /// A whole number from `min` to `max`.
    U64 {
        /// The least allowed.
        min: u64,
        /// The most allowed; `u64::MAX` where nothing is too large.
        max: u64,
    },
    /// A string that is never printed.
    Secret,
    /// A list of [`Kind::Secret`]; comma-separated in the environment.
    Secrets,
    /// A string of 1 to 64 bytes, not blank, without `#`.
    Name,
    /// An IP literal and port to listen at; wildcard and port 0 are allowed.
    ListenAddr,
    /// An IP literal or host name, and a port, that others dial; neither wildcard nor port 0.
    DialAddr,
    /// A list of [`Kind::DialAddr`]; comma-separated in the environment.
    DialAddrs,
    /// A list of [`Kind::Name`], none of them twice; comma-separated in the environment.
    Names,
    /// A list of nodes, each `node` or `node=address`, no node twice; comma-separated in the environment.
    NodeAddrs,
    /// A list of facts, each `name=value`, no name twice; comma-separated in the environment.
    Facts,
    /// A list of host names without ports; comma-separated in the environment.
    HostNames,
    /// A list of bearer tokens, which are never printed; comma-separated in the environment.
    Tokens,
    /// A string; the key's rule says more.
    Text,
    /// The path of a file.
    FilePath,
    /// Where a database is: a [`StoreUrl`]. Its password is never printed.
    StoreUrl,
    /// A positive decimal number as a string, with at most 12 places.
    Decimal,
    /// One of these words.
    Choice(&'static [&'static str]),
}

impl Kind {
    /// The type in a word or two, for a table.
    pub const fn type_name(self) -> &'static str {
        match self {
            Self::Bool => "bool",
            Self::U64 { .. } => "u64",
            Self::Secret => "redacted string",
            Self::Name | Self::Text | Self::FilePath | Self::Choice(_) => "string",
            Self::Decimal => "decimal string",
            Self::ListenAddr | Self::DialAddr => "socket address",
            Self::DialAddrs => "list of socket addresses",
            Self::Names | Self::NodeAddrs | Self::Facts | Self::HostNames => "list of strings",
            Self::Secrets | Self::Tokens => "list of redacted strings",
            Self::StoreUrl => "url",
        }
    }
}

pub(super) const ENABLED: Key = Key {
    section: "cluster",
    name: "enabled",
    kind: Kind::Bool,
    default: Some("false"),
    rule: "true or false",
    doc: "Whether this node takes part in a cluster. If off, it neither listens for peers nor dials any, and \
          its counters are local. Turning it on makes `secret` required. The other keys are validated even \
          when it is off.",
    differing: Differing::Own,
};

pub(super) const SECRET: Key = Key {
    section: "cluster",
    name: "secret",
    kind: Kind::Secret,
    default: None,
    rule: "at least 16 bytes when enabled; the same on every node",
    doc: "The shared secret that authenticates every frame; anyone who has it can be a member. Frames are not \
          encrypted. Generate it (`openssl rand -hex 32`), and set it in the environment rather than in the file. It \
          is never printed: errors show only its length.",
    differing: Differing::Compared(
        "Nodes with different secrets refuse each other's frames: \
         `firedrill_cluster_frames_rejected_total{reason=\"mac\"}` rises.",
    ),
};

pub(super) const ACCEPTED_SECRETS: Key = Key {
    section: "cluster",
    name: "accepted_secrets",
    kind: Kind::Secrets,
    default: Some("[]"),
    rule: "at least 16 bytes each",
    doc: "Other secrets with which peers may sign. To replace `secret` without an interruption: first accept \
          the new one on every node, then make it the `secret` of every node and accept the old one, then \
          accept none. Each step needs a rolling restart, unless you use `secrets_file`.",
    differing: Differing::Free(
        "Nodes may differ while the secret is replaced. Every node must accept the secret that any other \
         node signs with.",
    ),
};

pub(super) const SECRETS_FILE: Key = Key {
    section: "cluster",
    name: "secrets_file",
    kind: Kind::FilePath,
    default: None,
    rule: "a readable file with at least one secret, in place of `secret` and `accepted_secrets`",
    doc: "The secrets, one per line, from a file such as a mounted Kubernetes secret: the first is `secret`, the others are \
          `accepted_secrets`. It is read again every 10 seconds, so the secret can be replaced without a restart. If the file \
          cannot be read later on, the secrets stay as they were, and the log says why.",
    differing: Differing::Own,
};

pub(super) const CLUSTER_NAME: Key = Key {
    section: "cluster",
    name: "cluster_name",
    kind: Kind::Name,
    default: Some("\"firedrill\""),
    rule: "1 to 64 bytes, not blank, no '#'",
    doc: "Separates clusters that can reach each other: frames from a cluster with another name are refused. Give \
          staging and production different names (and different secrets).",
    differing: Differing::Compared(
        "Nodes with different names refuse each other's frames: \
         `firedrill_cluster_frames_rejected_total{reason=\"cluster\"}` rises.",
    ),
};

pub(super) const NODE_ID: Key = Key {
    section: "cluster",
    name: "node_id",
    kind: Kind::Name,
    default: None,
    rule: "1 to 64 bytes, not blank, no '#'",
    doc: "This node's permanent name, unique in the cluster. If it is missing, the node picks a random name \
          at each boot, `node-` and 32 hex digits, and every boot leaves a counter cell behind: set it on \
          every long-lived node. Two processes that run with the same id lose counts, even if both shut down \
          gracefully, so stop the old one before you start its replacement.",
    differing: Differing::Own,
};

pub(super) const BIND_ADDR: Key = Key {
    section: "cluster",
    name: "bind_addr",
    kind: Kind::ListenAddr,
    default: Some("\"127.0.0.1:0\""),
    rule: "IP literal and port; port 0 takes any free port; a wildcard needs advertise_addr",
    doc: "Where to listen for peers. The default only serves peers on the same host. Elsewhere, use a fixed port on \
          a trusted network. With a wildcard such as 0.0.0.0, also set `advertise_addr`, because peers cannot dial a \
          wildcard.",
    differing: Differing::Own,
};

pub(super) const ADVERTISE_ADDR: Key = Key {
    section: "cluster",
    name: "advertise_addr",
    kind: Kind::DialAddr,
    default: None,
    rule: "IP literal or host name, and port; never a wildcard, never port 0",
    doc: "The address that peers dial to reach this node; the bound address by default. Needed when `bind_addr` is a \
          wildcard or the node is behind address translation. Every node must be able to dial every other: replies \
          never travel back over an accepted connection. The node looks a host name up once, when it starts, and \
          tells its peers the IP address: restart it if that changes.",
    differing: Differing::Own,
};

pub(super) const SEED_PEERS: Key = Key {
    section: "cluster",
    name: "seed_peers",
    kind: Kind::DialAddrs,
    default: Some("[]"),
    rule: "IP literals or host names, and ports; never a wildcard, never port 0",
    doc: "Addresses to dial for first contact; the node learns the others from there. One direction is enough, and a \
          node's own address does no harm, so all nodes may share one list. Name two or three nodes, so that a new \
          node finds one of them up. A host name stands for all its addresses, and is looked up again every 10 s: use \
          names where nodes come back at other addresses, such as the headless service of a StatefulSet.",
    differing: Differing::Own,
};

pub(super) const FACTS: Key = Key {
    section: "cluster",
    name: "facts",
    kind: Kind::Facts,
    default: Some("[]"),
    rule: "`name=value` each, no name twice, at most 512 bytes together",
    doc: "Metadata about this node that every member can read, such as its HTTP address, version, role or \
          zone: `[\"http=10.0.1.7:3000\", \"zone=b\"]`. Shown by `/members`, by `members()`, and in the \
          event that reports the node as up. With netting on PostgreSQL, `firedrilld` uses 110 of the bytes \
          for a fact of its own.",
    differing: Differing::Own,
};

pub(super) const PUSH_INTERVAL_MS: Key = Key {
    section: "cluster",
    name: "push_interval_ms",
    kind: Kind::U64 { min: PUSH_INTERVAL_MS_MIN, max: u64::MAX },
    default: Some("500"),
    rule: "at least 10",
    doc: "Milliseconds between two pushes to each peer, with a jitter of 20 %. A push is also the heartbeat. \
          A shorter interval detects failures sooner and costs proportionally more traffic. Changes are \
          pushed immediately regardless. Choose `suspicion_timeout_ms` first, then use a fifth of it.",
    differing: Differing::Free(
        "Nodes may differ. Keep the longest at no more than a third of the shortest `suspicion_timeout_ms` of any \
         node, or that node considers a healthy member down between two pushes.",
    ),
};

pub(super) const SUSPICION_TIMEOUT_MS: Key = Key {
    section: "cluster",
    name: "suspicion_timeout_ms",
    kind: Kind::U64 { min: 0, max: u64::MAX },
    default: Some("2500"),
    rule: "at least 3 x push_interval_ms",
    doc: "Milliseconds of silence after which a member counts as down: how long a crash may go unnoticed. At least \
          three times `push_interval_ms`, or one late push evicts a healthy member; five times is comfortable. Keep \
          it above the longest pause that you expect (garbage collection, a host that swaps).",
    differing: Differing::Free("Nodes may differ: each applies its own timeout to its peers."),
};

pub(super) const STORE_URL: Key = Key {
    section: "store",
    name: "url",
    kind: Kind::StoreUrl,
    default: Some("\"sqlite:firedrill.db\""),
    rule: "sqlite:FILE, sqlite::memory:, or postgres://USER:PASSWORD@HOST/DATABASE",
    doc: "The database for sessions, the ledger and rows. An SQLite file belongs to one node, and is created \
          if it does not exist; nodes that run netting for the same ledger share one PostgreSQL database, in \
          which each node keeps its issuance rows in its own schema. `sqlite::memory:` keeps nothing, which \
          is useful for trying things out. Set a password in the environment rather than in the file; it is \
          never printed. Specify only one host. `firedrilld --check` lists the URL parameters that have no \
          effect. A PgBouncer in between needs `pool_mode = session`.",
    differing: Differing::Compared(
        "For issuance, nodes can have their own files or share a PostgreSQL database. For netting, all nodes \
         must use the same database. They verify this, and a node that uses another database or a copy \
         answers 503.",
    ),
};

pub(super) const STORE_SECRET: Key = Key {
    section: "store",
    name: "secret",
    kind: Kind::Secret,
    default: None,
    rule: "at least 16 bytes; the same on every node that uses the database",
    doc: "The secret key for the checksums of rows and money in the database. Someone who can write to the \
          database but does not know the secret cannot change a balance, a movement or a row undetected. \
          Without it, checksums only detect damage. Set it in the environment, and keep it for as long as \
          the data: `firedrilld --seal` replaces it.",
    differing: Differing::Compared("A node with another secret does not start on the same database."),
};

pub(super) const LEDGER_ID: Key = Key {
    section: "store",
    name: "ledger_id",
    kind: Kind::Text,
    default: None,
    rule: "16 hexadecimal digits, as in `ledger_id` of /health",
    doc: "Pins the identity of the ledger. The node then never creates a ledger, and does not start on another one. Start \
          once without this key, and copy the id from /health or the log. Backups, replicas and --move-from keep the id.",
    differing: Differing::Compared("A node with another id does not start on the same database."),
};

pub(super) const STATE_FOLDER: Key = Key {
    section: "store",
    name: "state_folder",
    kind: Kind::FilePath,
    default: None,
    rule: "an existing folder that this node can write to",
    doc: "Where the node records the position of its ledger, and writes its token. It refuses a ledger that lacks \
          committed transactions, as after a restore or a failover to an asynchronous standby, until you run \
          `firedrilld --accept-loss`. By default, the node creates a folder in $STATE_DIRECTORY, or else in \
          $XDG_STATE_HOME/firedrill or ~/.local/state/firedrill. A folder that you name is never created. In a \
          container, name one on a volume. Use a local disk, and never restore this folder from a backup.",
    differing: Differing::Own,
};

pub(super) const MAX_CONNECTIONS: Key = Key {
    section: "store",
    name: "max_connections",
    kind: Kind::U64 { min: 3, max: 64 },
    default: Some("9"),
    rule: "from 3 to 64",
    doc: "The most connections that the node keeps to PostgreSQL. One is reserved for issuance rows, and one for health \
          checks. Keep the sum over all nodes below the server's limit. SQLite ignores this key.",
    differing: Differing::Own,
};

/// Every key of [`Config`], in the order in which to present them.
pub const KEYS: &[Key] = &[
    ENABLED,
    SECRET,
    ACCEPTED_SECRETS,
    SECRETS_FILE,
    CLUSTER_NAME,
    NODE_ID,
    BIND_ADDR,
    ADVERTISE_ADDR,
    SEED_PEERS,
    FACTS,
    PUSH_INTERVAL_MS,
    SUSPICION_TIMEOUT_MS,
    server::BIND_ADDR,
    server::HOSTS,
    server::READ_TOKENS,
    server::WRITE_TOKENS,
    server::READ_TOKENS_FILE,
    server::WRITE_TOKENS_FILE,
    server::OPEN_HEALTH,
    server::OPEN_METRICS,
    server::IDLE_TIMEOUT_MS,
    server::PAYMENT_TOKENS,
    server::PAYMENT_TOKENS_FILE,
    tls::CERT_FILE,
    tls::KEY_FILE,
    tls::CA_FILE,
    tls::PEER_NAME,
    server::ALLOW_PLAIN_HTTP,
    server::DETAILED,
    issuance::ENABLED,
    issuance::ISSUER,
    issuance::WIDTH,
    issuance::RATE,
    issuance::GENESIS_MS,
    issuance::MAX_ELAPSED_PER_SEAL,
    issuance::CATCHUP_MAX_Z,
    issuance::FAILOVER,
    issuance::SILENCE_Z,
    issuance::BOOT_GRACE_Z,
    issuance::CHECK_Z,
    issuance::PULL_Z,
    issuance::PROBE_TIMEOUT_MS,
    issuance::ELIGIBLE,
    issuance::FENCING,
    issuance::FENCE_Z,
    issuance::DETAIL_Z,
    netting::ENABLED,
    netting::NODES,
    netting::EPOCH_MAX_AGE_MS,
    netting::BATCH_MAX,
    netting::CHUNK_WIDTH,
    netting::TAKEOVER_AFTER_MS,
    netting::SHUTDOWN_SETTLE_MAX_MS,
    netting::SETTLE_OLDER_THAN_MS,
    netting::LIMIT,
    netting::EVERY_MS,
    netting::ACCOUNT,
    netting::CURRENCY,
    netting::PLACES,
    netting::AFTER_DAYS,
    netting::FOLDER,
    STORE_URL,
    STORE_SECRET,
    LEDGER_ID,
    STATE_FOLDER,
    MAX_CONNECTIONS,
];

/// Every section: its name and what it is for.
pub const SECTIONS: [(&str, &str); 9] = [
    ("cluster", "Membership, counters and communication between nodes."),
    ("server", "The admin server of the production node."),
    ("health", "What `/health` shows to callers without a token."),
    (
        "issuance",
        "Minting currency. One node, the issuer, seals (durably writes) a row for each time window, and \
         another node takes over if it fails.",
    ),
    (
        "netting",
        "Netting combines many payments, called movements, into a few ledger postings. Each scope (a group \
         of movements) is owned by one node.",
    ),
    ("netting.sweep", "The periodic sweep that settles abandoned sessions."),
    ("netting.credit", "The account that receives the issued currency."),
    ("netting.archive", "Archiving or deleting old settled sessions."),
    ("store", "The database for data that must survive a restart."),
];

/// The keys of one section.
pub fn keys_of(section: &str) -> impl Iterator<Item = &'static Key> {
    KEYS.iter().filter(move |key| key.section == section)
}

const LOOPBACK_ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

impl Default for Config {
    /// The meaning of an empty file: no cluster, no issuance and no netting.
    fn default() -> Self {
        Self {
            cluster: ClusterConfig {
                enabled: false,
                secret: Secret::new(""),
                accepted_secrets: alloc::vec::Vec::new(),
                secrets_file: None,
                cluster_name: ClusterName::new("firedrill").expect("a literal that keeps the rule"),
                node_id: None,
                bind_addr: LOOPBACK_ANY_PORT,
                advertise_addr: None,
                seed_peers: alloc::vec::Vec::new(),
                seed_names: alloc::vec::Vec::new(),
                facts: crate::facts::Facts::default(),
                push_interval_ms: 500,
                suspicion_timeout_ms: 2500,
            },
            server: ServerConfig::at(LOOPBACK_ANY_PORT),
            health: server::HealthConfig::default(),
            issuance: None,
            netting: None,
            idle: alloc::vec::Vec::new(),
            store: StoreConfig::default(),
        }
    }
}
