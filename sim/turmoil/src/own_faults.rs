//! The holds and partitions that a test makes itself. A fault of the drill would undo them.
//!
//! turmoil does not tell the state of a link, so they are inferred from the packets that it holds or drops. Its `fail_rate` drops packets
//! in the same way, but only for a moment, so that needs no protection. A second run without the rate tells the two apart.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// Two addresses, the lower one first.
pub(crate) type Pair = (IpAddr, IpAddr);

/// What runs without faults have shown of a test's own use of the network.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct OwnNetwork {
    pub(crate) links: Vec<OwnLink>,
    /// Whether turmoil's `fail_rate` has dropped a packet.
    pub(crate) has_fail_rate: bool,
}

impl OwnNetwork {
    /// `survey` plays the test without faults, and returns the links that stopped a packet. Its argument turns the fail rate off.
    pub(crate) fn find(survey: impl Fn(bool) -> Vec<OwnLink>) -> Self {
        let as_written = survey(false);
        if as_written.is_empty() {
            return Self::default();
        }

        let mut links = survey(true);
        let has_fail_rate = links != as_written;
        if has_fail_rate {
            // A random drop and the packet after it would count as a release.
            links.iter_mut().for_each(|link| link.releases = None);
        }
        Self { links, has_fail_rate }
    }
}

/// A link that the test holds or partitions in a run without faults.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct OwnLink {
    pub(crate) pair: Pair,
    /// After this many releases it is open for good, if it ever is.
    pub(crate) releases: Option<u32>,
}

/// What was seen of them on one link.
#[derive(Default)]
pub(crate) struct OwnFaults {
    is_held: bool,
    /// By direction.
    is_cut: [bool; 2],
    /// Whether a packet was stopped in this tick.
    pub(crate) has_just_stopped: bool,
    releases: u32,
}

impl OwnFaults {
    pub(crate) const fn stopped(&mut self, direction: usize, is_dropped: bool) {
        self.is_cut[direction] |= is_dropped;
        self.is_held |= !is_dropped;
        self.has_just_stopped = true;
    }

    /// A new packet is on the link.
    pub(crate) const fn sent(&mut self, direction: usize) {
        if self.is_closed() && !self.has_just_stopped {
            self.is_held = false;
            self.is_cut[direction] = false;
            self.releases += !self.is_closed() as u32;
        }
    }

    const fn is_closed(&self) -> bool {
        self.is_held || self.is_cut[0] || self.is_cut[1]
    }

    /// Whether this run has seen the last release of the link.
    pub(crate) fn is_past(&self, link: &OwnLink) -> bool {
        link.releases.is_some_and(|releases| self.releases >= releases)
    }

    /// The link, if the test has closed it at all.
    pub(crate) fn summary(&self, pair: Pair) -> Option<OwnLink> {
        let releases = (!self.is_closed()).then_some(self.releases);
        (releases != Some(0)).then_some(OwnLink { pair, releases })
    }
}
