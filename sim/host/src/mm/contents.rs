//! Finds out whether a running process changes its memory.

use libc::PROT_WRITE;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Memory, SpaceId};
use crate::abi::PAGE;
use crate::platform::memory as host;

/// A hash of the pages that a process may have written lately. It is valid until its next system call or page fault.
pub(crate) struct Contents {
    pages: Vec<u64>,
    hash: u64,
}

impl Contents {
    pub(crate) fn is_unchanged(&self) -> bool {
        hash(&self.pages) == self.hash
    }
}

impl Memory {
    /// Those of the space that runs.
    pub(crate) fn contents(&self, space: SpaceId) -> Contents {
        let writable =
            self.spaces[space.0].mappings.values().filter(|mapping| mapping.prot & PROT_WRITE != 0);
        let pages: Vec<u64> =
            writable.flat_map(|mapping| self.segments[mapping.segment].written_pages()).collect();
        Contents { hash: hash(&pages), pages }
    }
}

fn hash(pages: &[u64]) -> u64 {
    let mut bytes = [0; PAGE as usize];
    pages.iter().fold(0, |hash, page| {
        host::read(*page, &mut bytes);
        xxh3_64_with_seed(&bytes, hash)
    })
}
