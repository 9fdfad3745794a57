//! Where a node serves its API, and whether with TLS. Nodes learn that from each other's facts.
//!
//! Invariant: a node with TLS publishes `firedrill.https` instead of `http`. So nodes that know nothing of TLS find no address in its
//! facts to which they would send a token in plain text.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use axum::http::Uri;
use firedrill_core::config::Config;
use firedrill_core::facts::{Facts, FactsTooLong};
use firedrill_core::id::NodeId;
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::{HTTP_FACT, Owner};

/// Not plain `https`, which an existing configuration may use for a service of its own.
const HTTPS_FACT: &str = "firedrill.https";

/// The API of a scope's owner.
pub(crate) struct Endpoint {
    pub(crate) address: Option<SocketAddr>,
    /// False also if the owner is not in view.
    pub(crate) is_tls: bool,
}

impl Endpoint {
    pub(crate) fn of(node: &NodeHandle, owner: &Owner) -> Self {
        let published = tls_address(node, &owner.node);
        Self { address: owner.address.or(published), is_tls: published.is_some() }
    }

    /// The URL to send a caller to. One who has come over TLS is never sent to plain HTTP.
    pub(crate) fn location(&self, node: &NodeHandle, uri: &Uri) -> Option<String> {
        let is_tls = self.is_tls || tls_address(node, node.node_id()).is_some();
        Some(url(is_tls, self.address?, uri))
    }
}

/// The path and the query of `uri`, at another address.
pub(crate) fn url(is_tls: bool, address: SocketAddr, uri: &Uri) -> String {
    let scheme = if is_tls { "https" } else { "http" };
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    format!("{scheme}://{address}{path}")
}

/// The facts of a node with TLS. An address that the operator has published, as behind NAT, takes precedence over `bound`.
pub(crate) fn tls_facts(configured: &Facts, bound: SocketAddr) -> Result<Facts, FactsTooLong> {
    let mut facts: BTreeMap<_, _> =
        configured.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();

    let address = facts.remove(HTTP_FACT).filter(|address| address.parse::<SocketAddr>().is_ok());
    facts.insert(HTTPS_FACT.to_owned(), address.unwrap_or_else(|| bound.to_string()));
    Facts::new(facts)
}

fn tls_address(node: &NodeHandle, id: &NodeId) -> Option<SocketAddr> {
    let member = node.members().into_iter().find(|member| member.id == *id)?;
    member.facts.get(HTTPS_FACT)?.parse().ok()
}

/// Where others reach the admin server: behind a wildcard, it is at the address that peers dial.
pub(crate) fn reached_at(config: &Config, admin: SocketAddr) -> SocketAddr {
    let ip = if admin.ip().is_unspecified() { config.cluster.advertised().ip() } else { admin.ip() };
    SocketAddr::new(ip, admin.port())
}
