//! Which seeds are reserved for a plain partition, and the sizes of its sides.

use std::ops::RangeInclusive;

/// A prime, so that the usual numbers of shards share these seeds evenly.
const ONE_SEED_IN: u64 = 7;

/// The sizes of one split.
#[derive(Debug, Clone, Copy)]
pub(super) struct Split {
    pub(super) hosts: u64,
    /// The hosts on the side of the lease holder, including the holder.
    pub(super) with_holder: u64,
}

impl Split {
    /// The split that a seed stands for, if any. `sizes` are the numbers of hosts to choose from.
    pub(super) fn of_seed(seed: u64, sizes: RangeInclusive<u64>) -> Option<Self> {
        if seed % ONE_SEED_IN != ONE_SEED_IN - 1 {
            return None;
        }

        let of_size = |hosts| (1..hosts).map(move |with_holder| Self { hosts, with_holder });
        let all: Vec<Self> = sizes.flat_map(of_size).collect();
        let turn = seed / ONE_SEED_IN % all.len() as u64;
        Some(all[usize::try_from(turn).ok()?])
    }
}
