//! The configuration: parsed, then checked, then typed.
//!
//! What [`Config::parse`] and [`Config::from_layers`] return is valid. All problems are reported at once, each with key,
//! value, bound and line; [`KEYS`] documents every key and drives the rest.
//! Secrets and tokens appear in no message and no `Debug`.
//!
//! Absent: the environment and the file system. The caller reads both and passes text.

mod issuance;
mod keys;
mod ledger_id;
mod nearest;
mod netting;
mod problem;
mod read;
mod server;
mod store;
#[cfg(test)]
mod tests;
mod tls;
mod value;

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::net::SocketAddr;

pub(crate) use issuance::SILENCE_Z;
pub use issuance::{Fencing, IssuanceConfig};
pub use keys::{Differing, ENV_PREFIX, ENV_SEPARATOR, KEYS, Key, Kind, SECTIONS, keys_of};
pub use ledger_id::{LedgerId, LedgerIdError};
pub use nearest::nearest;
pub use netting::{ArchiveConfig, BATCH_MAX_MAX, CreditConfig, NettingConfig, SweepConfig};
pub use problem::{Place, Problem, Problems};
pub use read::{Layer, Origin};
pub use server::{HealthConfig, ServerConfig, Token, TokenError};
pub use store::{StoreUrl, StoreUrlError};
pub use tls::TlsConfig;
pub use value::secret_problem;

use crate::facts::Facts;
use crate::id::{ClusterName, NodeId};
use crate::limits::Timing;
use crate::time::Duration;

/// The shared secret. Never printed, not even by `Debug`, and deliberately not serialisable.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Wraps a secret; the configuration checks its length.
    pub fn new(text: &str) -> Self {
        Self(String::from(text))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether this is the empty key, which everybody knows. HMAC pads a key with zero bytes, so those alone are empty, too.
    pub fn is_empty(&self) -> bool {
        self.0.bytes().all(|byte| byte == 0)
    }

    /// The bytes that key the MAC.
    pub fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// A node's whole configuration, checked.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Config {
    /// `[cluster]`: membership, counters, wire.
    pub cluster: ClusterConfig,
    /// `[server]`: the admin server of the production node.
    pub server: ServerConfig,
    /// `[health]`: what the probes show.
    pub health: HealthConfig,
    /// `[issuance]`, when it is enabled.
    pub issuance: Option<IssuanceConfig>,
    /// `[netting]`, when it is enabled.
    pub netting: Option<NettingConfig>,
    /// Sections that are present but do not set `enabled`, which leaves them off: it may have been forgotten.
    pub idle: Vec<&'static str>,
    /// `[store]`: where data is kept that must survive a restart.
    pub store: StoreConfig,
}

impl From<ClusterConfig> for Config {
    /// A cluster node and nothing else.
    fn from(cluster: ClusterConfig) -> Self {
        Self { cluster, ..Self::default() }
    }
}

/// `[cluster]`, checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// Whether the node takes part in a cluster at all.
    pub enabled: bool,
    /// Keys the MAC; at least 16 bytes when enabled. It may be empty otherwise, or until `secrets_file` is read.
    pub secret: Secret,
    /// What frames of others may be signed with, too, while the secret is replaced.
    pub accepted_secrets: Vec<Secret>,
    /// A file with all of them, which the driver reads at the start and while the node runs. The core reads no file.
    pub secrets_file: Option<String>,
    /// Keeps clusters on one network apart.
    pub cluster_name: ClusterName,
    /// This node's permanent name. `None` stays `None` here: the node derives `node-` and 32 hex digits from its seed,
    /// so that a run can be repeated.
    pub node_id: Option<NodeId>,
    /// Where to listen; port 0 takes any free port.
    pub bind_addr: SocketAddr,
    /// What peers dial. When absent: the address of [`ClusterConfig::advertise_name`], or else the bound one.
    pub advertise_addr: Option<SocketAddr>,
    /// Addresses dialled to make first contact.
    pub seed_peers: Vec<SocketAddr>,
    /// The same for those that have a host name, each with its port. The driver looks them up.
    ///
    /// An entry that begins with `advertise=` is no seed, but [`ClusterConfig::advertise_name`].
    pub seed_names: Vec<String>,
    /// What others read about this node.
    pub facts: Facts,
    /// P, in milliseconds, at least 10.
    pub push_interval_ms: u64,
    /// S, in milliseconds, at least 3 P.
    pub suspicion_timeout_ms: u64,
}

/// Marks the host name of `advertise_addr` among the names that the driver looks up. [`ClusterConfig`] is exhaustive, so a field
/// for it would break every literal; no host name has a `=`.
const ADVERTISE: &str = "advertise=";

impl ClusterConfig {
    /// The host name and port in `advertise_addr`, if it is no IP address. The wire carries IP addresses, so a driver looks it up
    /// and calls [`ClusterConfig::advertise`] before it boots the node.
    pub fn advertise_name(&self) -> Option<&str> {
        self.seed_names.iter().find_map(|name| name.strip_prefix(ADVERTISE))
    }

    /// Sets the address that peers dial, in place of an earlier address or host name.
    pub fn advertise(&mut self, addr: SocketAddr) {
        self.seed_names.retain(|name| !name.starts_with(ADVERTISE));
        self.advertise_addr = Some(addr);
    }

    /// The times derived from these values.
    pub fn timing(&self) -> Timing {
        let suspicion = Duration::from_millis(self.suspicion_timeout_ms);
        Timing::of(Duration::from_millis(self.push_interval_ms), suspicion)
    }

    /// The address that peers dial, once the listener has reported its own.
    pub const fn advertised(&self) -> SocketAddr {
        match self.advertise_addr {
            Some(addr) => addr,
            None => self.bind_addr,
        }
    }
}

/// `[store]`, checked.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoreConfig {
    /// Which database.
    pub url: StoreUrl,
    /// Keys the checksums of its rows.
    pub secret: Option<Secret>,
    /// The only ledger that the node may use.
    pub ledger_id: Option<LedgerId>,
    /// Where the node records the position of the ledger, in order to refuse an older one. None stands for the platform's usual place.
    pub state_folder: Option<String>,
    /// The most connections to PostgreSQL. Values below 3 count as 3.
    pub max_connections: u16,
    /// Who chose `url`. This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub url_source: UrlSource,
}

/// Who chose `store.url`. A default state folder follows a node to another URL only if that is likely to be the same deployment.
#[doc(hidden)]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum UrlSource {
    /// The program, which may be a test with a new database for each case.
    #[default]
    Program,
    /// The process's environment.
    Environment,
    /// The configuration file at this path, also by leaving the default.
    File(String),
}

impl Default for StoreConfig {
    fn default() -> Self {
        Self {
            url: StoreUrl::default(),
            secret: None,
            ledger_id: None,
            state_folder: None,
            max_connections: 9,
            url_source: UrlSource::Program,
        }
    }
}
