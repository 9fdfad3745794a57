//! What sockets may do and seldom do: short writes, a full buffer, split and merged reads, and failing accepts.

use std::collections::BTreeMap;

use firedrill_turmoil::net::split_point;
use firedrill_world::{HostIx, Rng, Seed};

/// The share of socket calls that are irregular, in parts per million.
const IRREGULAR_PPM: u32 = 60_000;

/// Gives each socket a random generator of its own, so that the order in which a host's tasks run decides nothing.
pub(super) struct Sockets {
    seed: Seed,
    /// How many sockets there have been, by role, host and peer.
    opened: BTreeMap<(&'static str, HostIx, Option<HostIx>), u64>,
}

impl Sockets {
    pub(super) const fn new(seed: Seed) -> Self {
        Self { seed, opened: BTreeMap::new() }
    }

    pub(super) fn open(&mut self, role: &'static str, host: HostIx, peer: Option<HostIx>) -> Quirks {
        let opened = self.opened.entry((role, host, peer)).or_default();
        *opened += 1;

        let peer = peer.map_or(u64::MAX, |peer| peer.0 as u64);
        let seed =
            self.seed.fork_index(role, host.0 as u64).fork_index("peer", peer).fork_index("socket", *opened);
        Quirks(Box::new(seed.rng()))
    }
}

/// Decides which calls on one socket are irregular.
pub(super) struct Quirks(Box<Rng>);

impl Quirks {
    pub(super) fn is_irregular(&mut self) -> bool {
        self.0.chance_ppm(IRREGULAR_PPM)
    }

    /// Frames seldom wait together, so half of the reads try to merge them.
    pub(super) fn merges(&mut self) -> bool {
        self.0.chance_ppm(500_000)
    }

    /// How many of these bytes one read or write transfers.
    pub(super) fn portion(&mut self, available: usize) -> usize {
        if available < 2 || !self.is_irregular() {
            return available;
        }
        split_point(available, &mut self.0)
    }
}
