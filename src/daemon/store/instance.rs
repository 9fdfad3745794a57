//! Identifiers that tell one copy of a database from another.

pub(super) use firedrill_runtime::node::backend::{Instance, Lineage};
use sha2::{Digest as _, Sha256};

/// A short hash of what a server says about itself. Nodes compare these, so it must not change between versions.
pub(super) fn fingerprint(parts: [&str; 2]) -> u64 {
    let digest = Sha256::digest(parts.join("\n"));
    u64::from_be_bytes(std::array::from_fn(|byte| digest[byte]))
}
