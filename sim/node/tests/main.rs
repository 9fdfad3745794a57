//! The typed API of a node, on simulated time.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod lease;
mod money;
mod timing;

use std::collections::BTreeMap;

use firedrill_core::config::Config;

/// The configuration of the node on this host, with more sections.
fn config(host: &str, more: &str) -> Config {
    let text = format!(
        "[cluster]\nenabled = true\nsecret = 'a secret of the tests'\nnode_id = '{host}'\nbind_addr = '0.0.0.0:7946'\n\
         advertise_addr = '{host}:7946'\nseed_peers = ['a:7946']\n{more}"
    );
    Config::parse(&text, &BTreeMap::new()).unwrap_or_else(|why| panic!("{why}"))
}
