//! What sockets may do and seldom do: short writes, a full buffer, split and merged reads, and failing accepts.

use std::collections::BTreeMap;

use firedrill_machine::{HostIx, Rng, Seed};

/// The share of socket calls that are irregular, in parts per million.
const IRREGULAR_PPM: u32 = 60_000;
/// The usual size of a length prefix.
const PREFIX_BYTES: usize = 4;

/// Gives each socket a random generator of its own, so that the order in which a host's tasks run decides nothing.
pub struct Sockets {
    seed: Seed,
    /// How many sockets there have been, by role, host and peer.
    opened: BTreeMap<(&'static str, HostIx, Option<HostIx>), u64>,
}

impl Sockets {
    /// No socket has been opened yet.
    pub const fn new(seed: Seed) -> Self {
        Self { seed, opened: BTreeMap::new() }
    }

    /// The generator of the next socket of this role between these hosts.
    pub fn open(&mut self, role: &'static str, host: HostIx, peer: Option<HostIx>) -> Quirks {
        let opened = self.opened.entry((role, host, peer)).or_default();
        *opened += 1;

        let peer = peer.map_or(u64::MAX, |peer| peer.0 as u64);
        let seed =
            self.seed.fork_index(role, host.0 as u64).fork_index("peer", peer).fork_index("socket", *opened);
        Quirks(Box::new(seed.rng()))
    }
}

/// Decides which calls on one socket are irregular.
pub struct Quirks(Box<Rng>);

impl Quirks {
    /// Whether the next call is irregular.
    pub fn is_irregular(&mut self) -> bool {
        self.0.chance_ppm(IRREGULAR_PPM)
    }

    /// Frames seldom wait together, so half of the reads try to merge them.
    pub fn merges(&mut self) -> bool {
        self.0.chance_ppm(500_000)
    }

    /// How many of these bytes one read or write transfers.
    pub fn portion(&mut self, available: usize) -> usize {
        if available < 2 || !self.is_irregular() {
            return available;
        }
        split_point(available, &mut self.0)
    }
}

/// How many of at least two bytes a short read or write transfers.
pub fn split_point(available: usize, rng: &mut Rng) -> usize {
    assert!(available >= 2, "{available} bytes cannot be split");

    // A uniform draw would hardly ever split a length prefix.
    let most = if rng.chance_ppm(250_000) { PREFIX_BYTES } else { available };
    usize::try_from(rng.between(1, most.min(available - 1) as u64)).expect("it is less than `available`")
}
