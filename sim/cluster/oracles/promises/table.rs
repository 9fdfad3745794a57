//! The table of all promises.

use super::row::Promise;
use super::rows::{gossip, health, issuance, netting, takeover};

/// The promises under the headings of their page.
pub(crate) const SECTIONS: [(&str, &[Promise]); 5] = [
    ("Gossip and counters", gossip::PROMISES),
    ("Issuance", issuance::PROMISES),
    ("Netting", netting::PROMISES),
    ("Take-over", takeover::PROMISES),
    ("Health and verification", health::PROMISES),
];

pub(crate) fn promises() -> impl Iterator<Item = &'static Promise> + Clone {
    SECTIONS.iter().flat_map(|(_, promises)| *promises)
}
