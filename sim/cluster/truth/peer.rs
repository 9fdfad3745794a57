//! The index of a peer in the tables of the ground truth.

/// A node id, by its position among the sorted ids of the drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PeerIx(pub usize);
