//! Which node writes a scope: rendezvous hashing, a pure function of the list of nodes.
//!
//! Each node has a weight for a scope, `fmix64(fnv1a64(node + "\n" + scope))` over UTF-16 code units, and the node
//! with the highest weight owns the scope. Nodes only have to agree on the list, whose order does not matter. A node
//! that leaves it gives away its own scopes, and one that joins takes only what it owns from then on. The weights
//! equal those of other implementations to the bit, so that a fleet can be mixed.
//!
//! Cost: a step for each character of the scope and each node; the contribution of a node's name is computed once.
//!
//! Absent: which nodes are up. A scope keeps its owner while that node is down.
//!
//! Spec: src/core/spec/netting.md, Placement.

#[cfg(test)]
mod tests;

use alloc::vec::Vec;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::id::NodeId;
use crate::netting::names::Scope;

const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
const FNV_PRIME: u64 = 0x0000_0100_0000_01b3;
/// Nodes whose weights are computed side by side: a step waits for the one before, and four fill the wait.
const ABREAST: usize = 4;

/// The nodes that scopes are placed on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Placement {
    /// In the order of their names.
    nodes: Vec<NodeId>,
    /// For each, the digest of its name and the line break.
    seeds: Vec<u64>,
}

/// Why a list of nodes is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlacementError {
    /// There are no nodes.
    #[error("the list of nodes is empty; every scope needs a writer")]
    Empty,
    /// A node is in the list twice.
    #[error("node {0:?} is in the list twice")]
    Duplicate(NodeId),
    /// A name holds the character that separates it from the scope.
    #[error("the name {0:?} contains a line break")]
    LineBreak(NodeId),
}

impl Placement {
    /// Places scopes on `nodes`.
    ///
    /// # Errors
    /// [`PlacementError`] when the list is empty, names a node twice, or a name contains a line break.
    pub fn new(nodes: impl IntoIterator<Item = NodeId>) -> Result<Self, PlacementError> {
        let mut nodes: Vec<NodeId> = nodes.into_iter().collect();
        nodes.sort();
        if nodes.is_empty() {
            return Err(PlacementError::Empty);
        }
        if let Some(pair) = nodes.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(PlacementError::Duplicate(pair[0].clone()));
        }
        if let Some(node) = nodes.iter().find(|node| node.as_str().contains('\n')) {
            return Err(PlacementError::LineBreak(node.clone()));
        }
        let seeds = nodes.iter().map(|node| seed(node.as_str())).collect();
        Ok(Self { nodes, seeds })
    }

    /// The nodes, in the order of their names.
    pub fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// Whether scopes are placed on `node`.
    pub fn has(&self, node: &NodeId) -> bool {
        self.nodes.binary_search(node).is_ok()
    }

    /// Who writes `scope`. Of equal weights, which nobody has seen, the lower name owns.
    pub fn owner_of(&self, scope: &Scope) -> &NodeId {
        self.owner_of_text(scope.as_str())
    }

    fn owner_of_text(&self, text: &str) -> &NodeId {
        let place = if text.is_ascii() {
            self.heaviest(|| text.bytes().map(u64::from))
        } else {
            self.heaviest(|| text.encode_utf16().map(u64::from))
        };
        // The list is not empty, so somebody is the heaviest.
        &self.nodes[place]
    }

    /// The first node of the highest weight for a text of these code units.
    fn heaviest<U: Iterator<Item = u64>>(&self, units: impl Fn() -> U) -> usize {
        let (mut heaviest, mut most) = (0, None);
        for (group, seeds) in self.seeds.chunks(ABREAST).enumerate() {
            let mut digests = [0; ABREAST];
            digests[..seeds.len()].copy_from_slice(seeds);
            for unit in units() {
                for digest in &mut digests {
                    *digest = step(*digest, unit);
                }
            }
            for (place, digest) in digests.into_iter().enumerate().take(seeds.len()) {
                let weight = Some(fmix64(digest));
                if weight > most {
                    (heaviest, most) = (group * ABREAST + place, weight);
                }
            }
        }
        heaviest
    }
}

impl Serialize for Placement {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.nodes.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Placement {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(Vec::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

/// The weight of a node for a scope; the highest owns it.
pub fn weight(node: &str, scope: &str) -> u64 {
    fmix64(fnv1a64(seed(node), scope))
}

/// The digest of a name and the line break that ends it.
fn seed(node: &str) -> u64 {
    step(fnv1a64(FNV_OFFSET, node), u64::from(b'\n'))
}

/// FNV-1a over UTF-16 code units, each a step of its own.
fn fnv1a64(from: u64, text: &str) -> u64 {
    text.encode_utf16().fold(from, |digest, unit| step(digest, unit.into()))
}

const fn step(digest: u64, unit: u64) -> u64 {
    (digest ^ unit).wrapping_mul(FNV_PRIME)
}

/// The finalizer of MurmurHash3: every bit of the digest decides about every bit of the weight.
const fn fmix64(mut bits: u64) -> u64 {
    bits ^= bits >> 33;
    bits = bits.wrapping_mul(0xff51_afd7_ed55_8ccd);
    bits ^= bits >> 33;
    bits = bits.wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    bits ^ bits >> 33
}
