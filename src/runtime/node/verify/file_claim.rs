//! What a node on SQLite tells its peers, so that two nodes do not take payments on copies of one file.
//!
//! No two nodes share a file, so a peer that serves the same ledger has a copy. This is a fact of its own, because a
//! [claim](super::claim) tells every release that the ledger has moved to PostgreSQL.
//!
//! Invariant: a node claims the ledger only once it has served it. So a node that hears of the original at its start stops only itself.
//!
//! Spec: docs/cluster/recovery.md, A copy of the ledger.

use firedrill_core::facts::Facts;
use tracing::warn;

use crate::ClusterHandle;

/// The name of the fact.
const FACT: &str = "firedrill.file";

/// Gossip keeps the greater of two values, and both have the same length.
fn encode(ledger: u64, has_served: bool) -> String {
    format!("{}.{ledger:016x}", u8::from(has_served))
}

/// Adds the fact to those that a node boots with, since no fact can be added later.
pub(super) fn reserve(facts: &mut Facts, ledger: u64) {
    let value = encode(ledger, false);
    let bytes = FACT.len() + value.len();
    *facts = facts.clone().or_with(FACT, value);

    if facts.get(FACT).is_none() {
        warn!(
            "peers cannot notice a copy of this node's file: leave {bytes} bytes of cluster.facts free for the fact {FACT}"
        );
    }
}

/// Claims the ledger until this process ends.
pub(super) fn publish(cluster: &ClusterHandle, ledger: u64) {
    cluster.raise_fact(FACT, encode(ledger, true));
}

/// Whether the member with these facts has served a file with this ledger.
pub(super) fn has_served(facts: &Facts, ledger: u64) -> bool {
    facts.get(FACT) == Some(&encode(ledger, true))
}

/// Whether another member has served a copy of this ledger.
pub(super) fn is_served_by_peer(cluster: &ClusterHandle, ledger: u64) -> bool {
    let members = cluster.members();
    let Some(own) = members.iter().find(|member| member.id == *cluster.node_id()) else { return false };

    // A member at this node's address is this node itself, or its last process under another name.
    let mut peers = members.iter().filter(|member| member.addr != own.addr);
    peers.any(|peer| has_served(&peer.facts, ledger))
}
