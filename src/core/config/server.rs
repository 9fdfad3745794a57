//! `[server]`: the admin server of the production node, and who may use it.
//!
//! Invariant: a server that other machines can reach has tokens, or a file with them, and TLS unless the operator allows plain HTTP. No token is ever printed.
//!
//! Absent: reading those files. The caller does that, and creates a [`Token`] from each line.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::net::SocketAddr;

use subtle::ConstantTimeEq as _;

use super::keys::{Differing, Key, Kind};
use super::problem::Problem;
use super::read::{Reader, Slot};
use super::tls::TlsConfig;
use super::value::{self, Why};
use crate::limits::SECRET_BYTES_MIN;

const fn key(
    name: &'static str,
    kind: Kind,
    default: Option<&'static str>,
    rule: &'static str,
    doc: &'static str,
) -> Key {
    // An admin server is its node's alone.
    Key { section: "server", name, kind, default, rule, doc, differing: Differing::Own }
}

pub(super) const BIND_ADDR: Key = key(
    "bind_addr",
    Kind::ListenAddr,
    Some("\"127.0.0.1:0\""),
    "IP literal and port; port 0 takes any free port; beyond loopback it needs tokens, and TLS or allow_plain_http",
    "Where the admin server (counters, members, health, metrics, issuance, netting) listens. On loopback without \
     configured tokens, anyone may read and count, and all else needs the token that the node writes into its state \
     folder. Anywhere else the node starts only with configured tokens.",
);

pub(super) const HOSTS: Key = key(
    "hosts",
    Kind::HostNames,
    Some("[]"),
    "host names without a port",
    "Names by which clients call the admin server, such as `firedrill-0.internal`. IP addresses and `localhost` \
     always work. Requests for any other name are refused: otherwise a web page could point its own name at this \
     server and use it through a visitor's browser.",
);

pub(super) const READ_TOKENS: Key = key(
    "read_tokens",
    Kind::Tokens,
    Some("[]"),
    "at least 16 characters each; letters, digits and -._~+/=",
    "Bearer tokens that may read but change nothing: for dashboards and monitoring scripts. Several can be valid at \
     the same time, so you can hand out a new one before you remove the old one. Generate each (`openssl rand -hex \
     32`).",
);

pub(super) const WRITE_TOKENS: Key = key(
    "write_tokens",
    Kind::Tokens,
    Some("[]"),
    "at least 16 characters each; letters, digits and -._~+/=",
    "Bearer tokens that may do everything: increment counters, pause issuance, move money. Set them in the \
     environment or in `write_tokens_file` rather than in the configuration file. Once any token is set, \
     reads over loopback need one too, and the node has no token of its own.",
);

pub(super) const READ_TOKENS_FILE: Key = key(
    "read_tokens_file",
    Kind::FilePath,
    None,
    "a file with one token per line",
    "More read tokens, from a file such as a mounted Kubernetes secret. It is read again every 10 seconds, so tokens \
     change without a restart. A file that is empty at two reads in a row revokes its tokens, and the port stays \
     locked. If the file cannot be read later on, its tokens stay as they were, and the log and a metric report it.",
);

pub(super) const WRITE_TOKENS_FILE: Key = key(
    "write_tokens_file",
    Kind::FilePath,
    None,
    "a file with one token per line",
    "More write tokens, from a file; it is read again like `read_tokens_file`.",
);

pub(super) const OPEN_HEALTH: Key = key(
    "open_health",
    Kind::Bool,
    Some("true"),
    "true or false",
    "Whether `/health` and the probes below it answer without a token. They then give only \
     a status, unless `health.detailed` is set. If you set it to false, give your probes a read token.",
);

pub(super) const OPEN_METRICS: Key = key(
    "open_metrics",
    Kind::Bool,
    Some("true"),
    "true or false",
    "Whether `/metrics` answers without a token. Set it to false if your Prometheus can send a read token.",
);

pub(super) const IDLE_TIMEOUT_MS: Key = Key {
    section: "server",
    name: "idle_timeout_ms",
    kind: Kind::U64 { min: 10_000, max: 86_400_000 },
    default: Some("75000"),
    rule: "from 10000 to 86400000",
    doc: "How long firedrilld keeps a connection open between two requests. Set it above the idle timeout of your load \
          balancer, or a request can arrive just as the node closes the connection.",
    differing: Differing::Own,
};

pub(super) const PAYMENT_TOKENS: Key = Key {
    section: "server",
    name: "payment_tokens",
    kind: Kind::Tokens,
    default: Some("[]"),
    rule: "at least 16 characters each; letters, digits and -._~+/=",
    doc: "Bearer tokens for applications. They may read, move money and increment counters, but not operate the \
          cluster. Beyond loopback, the node also needs a read token or a write token.",
    differing: Differing::Free("A forwarded request needs a token that both nodes accept."),
};

pub(super) const PAYMENT_TOKENS_FILE: Key = Key {
    section: "server",
    name: "payment_tokens_file",
    kind: Kind::FilePath,
    default: None,
    rule: "a file with one token per line",
    doc: "More payment tokens, from a file; it is read again like `read_tokens_file`.",
    differing: Differing::Own,
};

pub(super) const ALLOW_PLAIN_HTTP: Key = key(
    "allow_plain_http",
    Kind::Bool,
    Some("false"),
    "true or false",
    "Lets tokens and payments leave this machine unencrypted: the server may listen beyond loopback without TLS, and \
     the node may forward requests to other machines without it. Set it only if the network is trusted, or is \
     encrypted by other means, such as a service mesh.",
);

pub(super) const DETAILED: Key = Key {
    section: "health",
    name: "detailed",
    kind: Kind::Bool,
    default: Some("false"),
    rule: "true or false",
    doc: "Whether `/health` shows its details to callers who may not read the rest of the API. They include the members, \
          with their addresses and facts.",
    differing: Differing::Own,
};

/// `[health]`, checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HealthConfig {
    /// Whether callers without a token get the details of each component.
    pub detailed: bool,
}

/// A bearer token. Never printed, not even by `Debug`.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(String);

/// Why a text is not a token. The text itself is not repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// It could be guessed.
    #[error(
        "is {0} characters long, but at least {SECRET_BYTES_MIN} are needed: a short token can be guessed"
    )]
    Short(usize),
    /// It could not be sent in a header.
    #[error("has a character that tokens cannot contain: only letters, digits and -._~+/= are allowed")]
    Character,
}

impl Token {
    /// Checks a token and keeps it.
    ///
    /// # Errors
    /// [`TokenError`] when it is too short or could not be sent.
    pub fn new(text: &str) -> Result<Self, TokenError> {
        if !text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte)) {
            return Err(TokenError::Character);
        }
        if text.len() < SECRET_BYTES_MIN {
            return Err(TokenError::Short(text.len()));
        }
        Ok(Self(String::from(text)))
    }

    /// Whether `sent` is this token. The time taken reveals only the length.
    pub fn is(&self, sent: &[u8]) -> bool {
        self.0.as_bytes().ct_eq(sent).into()
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}

/// `[server]`, checked.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServerConfig {
    /// Where the admin server listens; port 0 takes any free port.
    pub bind_addr: SocketAddr,
    /// Names by which it is called, in lower case; IP addresses and `localhost` need no entry.
    pub hosts: BTreeSet<String>,
    /// Tokens that may read.
    pub read_tokens: Vec<Token>,
    /// Tokens that may do everything.
    pub write_tokens: Vec<Token>,
    /// A file with more tokens that may read.
    pub read_tokens_file: Option<String>,
    /// A file with more tokens that may do everything.
    pub write_tokens_file: Option<String>,
    /// Whether health answers without a token.
    pub open_health: bool,
    /// Whether metrics answer without a token.
    pub open_metrics: bool,
    /// Tokens that may read, move money and count.
    pub payment_tokens: Vec<Token>,
    /// A file with more tokens that may read, move money and count.
    pub payment_tokens_file: Option<String>,
    /// Without this, the server speaks plain HTTP.
    pub tls: Option<TlsConfig>,
    /// How long a connection may be idle between two requests.
    pub idle_timeout_ms: u64,
    /// Whether tokens may leave this machine without TLS.
    pub allow_plain_http: bool,
}

impl ServerConfig {
    /// The meaning of an empty section, at an address.
    pub const fn at(bind_addr: SocketAddr) -> Self {
        Self {
            bind_addr,
            hosts: BTreeSet::new(),
            read_tokens: Vec::new(),
            write_tokens: Vec::new(),
            read_tokens_file: None,
            write_tokens_file: None,
            open_health: true,
            open_metrics: true,
            payment_tokens: Vec::new(),
            payment_tokens_file: None,
            tls: None,
            idle_timeout_ms: 75_000,
            allow_plain_http: false,
        }
    }
}

/// Every key of the section, read but not yet related to the others.
pub(super) struct ServerDraft {
    bind_addr: Slot<SocketAddr>,
    hosts: Slot<BTreeSet<String>>,
    read_tokens: Slot<Vec<Token>>,
    write_tokens: Slot<Vec<Token>>,
    read_tokens_file: Slot<String>,
    write_tokens_file: Slot<String>,
    open_health: Slot<bool>,
    open_metrics: Slot<bool>,
    payment_tokens: Slot<Vec<Token>>,
    payment_tokens_file: Slot<String>,
    tls: Slot<TlsConfig>,
    idle_timeout_ms: Slot<u64>,
    allow_plain_http: Slot<bool>,
}

impl ServerDraft {
    pub(super) fn read(reader: &mut Reader<'_>) -> Self {
        const IDLE: Why = Why {
            least: "peers reuse a connection for forwarding after up to 5 s",
            most: "more than a day is probably a typo",
        };

        Self {
            bind_addr: reader.slot(&BIND_ADDR, value::listen_addr),
            hosts: reader.slot(&HOSTS, value::host_names),
            read_tokens: reader.slot(&READ_TOKENS, value::tokens),
            write_tokens: reader.slot(&WRITE_TOKENS, value::tokens),
            read_tokens_file: reader.slot(&READ_TOKENS_FILE, value::file_path),
            write_tokens_file: reader.slot(&WRITE_TOKENS_FILE, value::file_path),
            open_health: reader.slot(&OPEN_HEALTH, value::boolean),
            open_metrics: reader.slot(&OPEN_METRICS, value::boolean),
            payment_tokens: reader.slot(&PAYMENT_TOKENS, value::tokens),
            payment_tokens_file: reader.slot(&PAYMENT_TOKENS_FILE, value::file_path),
            tls: TlsConfig::read(reader),
            idle_timeout_ms: reader.number(&IDLE_TIMEOUT_MS, IDLE),
            allow_plain_http: reader.slot(&ALLOW_PLAIN_HTTP, value::boolean),
        }
    }

    /// Clients from other machines have to present a token, which nobody on the way may read.
    pub(super) fn check_relations(&self, problems: &mut Vec<Problem>) {
        let Slot::Set(bound, place) = &self.bind_addr else { return };
        if bound.ip().to_canonical().is_loopback() {
            return;
        }

        let no_tokens = |tokens: &Slot<Vec<Token>>| match tokens {
            Slot::Unset => true,
            Slot::Set(tokens, _) => tokens.is_empty(),
            Slot::Broken => false,
        };
        let no_file = |file: &Slot<String>| matches!(file, Slot::Unset);
        let has_none = no_tokens(&self.read_tokens)
            && no_tokens(&self.write_tokens)
            && no_file(&self.read_tokens_file)
            && no_file(&self.write_tokens_file);
        if has_none {
            problems.push(Problem {
                key: BIND_ADDR.path(),
                place: place.clone(),
                message: format!(
                    "server.bind_addr is \"{bound}\", which other machines can reach, and there is no token in read_tokens \
                     or write_tokens: without tokens, anyone there could stop the issuance or move money"
                ),
                help: Some(format!(
                    "set {} to a random token (openssl rand -hex 32), or listen on 127.0.0.1",
                    WRITE_TOKENS.env()
                )),
            });
        }

        if matches!(self.tls, Slot::Unset)
            && matches!(self.allow_plain_http, Slot::Unset | Slot::Set(false, _))
        {
            problems.push(Problem {
                key: ALLOW_PLAIN_HTTP.path(),
                place: place.clone(),
                message: format!(
                    "server.bind_addr is \"{bound}\", which other machines can reach, and the server has no TLS: tokens and \
                     payments would cross the network in clear text"
                ),
                help: Some(String::from(
                    "set tls_cert_file and tls_key_file, or listen on 127.0.0.1; if the network is trusted, set allow_plain_http = true",
                )),
            });
        }
    }

    pub(super) fn finish(self, defaults: ServerConfig) -> ServerConfig {
        ServerConfig {
            bind_addr: self.bind_addr.or(defaults.bind_addr),
            hosts: self.hosts.or(defaults.hosts),
            read_tokens: self.read_tokens.or(defaults.read_tokens),
            write_tokens: self.write_tokens.or(defaults.write_tokens),
            read_tokens_file: self.read_tokens_file.some(),
            write_tokens_file: self.write_tokens_file.some(),
            open_health: self.open_health.or(defaults.open_health),
            open_metrics: self.open_metrics.or(defaults.open_metrics),
            payment_tokens: self.payment_tokens.or(defaults.payment_tokens),
            payment_tokens_file: self.payment_tokens_file.some(),
            tls: self.tls.some(),
            idle_timeout_ms: self.idle_timeout_ms.or(defaults.idle_timeout_ms),
            allow_plain_http: self.allow_plain_http.or(defaults.allow_plain_http),
        }
    }
}
