//! Identifiers that tell one copy of a database from another.

use sha2::{Digest as _, Sha256};

/// One set of tables on one run of one server. Any copy has another, and so has the same database after a restart of its server.
/// An SQLite file cannot change under a process, and has the default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Instance(pub(crate) u64);

/// What a database has in common with its physical replicas, and not with a restored dump.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Lineage(pub(crate) u64);

/// A short hash of what a server says about itself. Nodes compare these, so it must not change between versions.
pub(super) fn fingerprint(parts: [&str; 2]) -> u64 {
    let digest = Sha256::digest(parts.join("\n"));
    u64::from_be_bytes(std::array::from_fn(|byte| digest[byte]))
}
