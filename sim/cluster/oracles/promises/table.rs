//! The table of all promises.

use super::row::Promise;
use super::rows::{counters, failover, gossip, health, issuance, netting, shutdown, takeover, verification};

/// The promises under the headings of their page.
pub(crate) const SECTIONS: [(&str, &[Promise]); 9] = [
    ("Gossip", gossip::PROMISES),
    ("Counters", counters::PROMISES),
    ("Issuance", issuance::PROMISES),
    ("Failover", failover::PROMISES),
    ("Netting", netting::PROMISES),
    ("Shutdown", shutdown::PROMISES),
    ("Take-over", takeover::PROMISES),
    ("Health", health::PROMISES),
    ("Verification of the store", verification::PROMISES),
];

pub(crate) fn promises() -> impl Iterator<Item = &'static Promise> + Clone {
    SECTIONS.iter().flat_map(|(_, promises)| *promises)
}

/// The row with this name, for its deadline.
pub(crate) fn promise(name: &str) -> &'static Promise {
    let row = promises().find(|promise| promise.name == name);
    row.unwrap_or_else(|| panic!("no promise is named {name}"))
}
