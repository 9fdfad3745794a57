//! The goodbyes of lease holders, which a node keeps across its restarts.
//!
//! A node that has heard no other candidate since its start does not take over, because it may only be cut off. Without a stored
//! goodbye, the last node of a cluster would therefore wait for ever if it restarted before its first row.
//!
//! Stores are written against the released `Batch` and `Recovered`, which cannot grow. So a goodbye is stored as a [`Head`] that
//! is given up, under a stream number that no boot has. Every store keeps such a head, and releases without goodbyes neither wait
//! for it nor pass it on. Only this module knows the encoding.
//!
//! Invariant: there is at most one record for each node, and it is never sent to a peer.
//!
//! Absent: what a goodbye allows, which `machine/handover.rs` decides.
//!
//! Spec: src/core/spec/issuance.md, Handover.

use alloc::collections::BTreeMap;

use super::missing::Head;
use super::row::Origin;
use crate::id::{Incarnation, NodeId, Seq};

/// The stream number that marks a head as a goodbye. Real ones are Unix milliseconds.
const RESERVED_STREAM: Incarnation = Incarnation(u64::MAX);
/// The `seq` of a goodbye that was withdrawn. A batch cannot delete a head, and databases refuse 0.
const WITHDRAWN: u64 = 1;
/// Any other `seq` is the number of the holder's last stream plus this.
const STREAM_OFFSET: u64 = WITHDRAWN + 1;
/// Databases store signed integers. A larger `seq` would make them refuse every later batch.
const SEQ_MAX: u64 = i64::MAX.unsigned_abs();

/// The holders that said goodbye and have not been in view since, each with its last stream at that time.
#[derive(Debug, Clone, Default)]
pub(crate) struct Goodbyes(BTreeMap<NodeId, Incarnation>);

impl Goodbyes {
    /// Takes the goodbyes out of the heads that were read from the disk.
    pub(crate) fn recover(heads: &mut BTreeMap<Origin, Head>) -> Self {
        let mut goodbyes = BTreeMap::new();
        for (origin, head) in heads.extract_if(.., |origin, head| is_goodbye(origin, *head)) {
            if let Some(stream) = head.seq.0.checked_sub(STREAM_OFFSET) {
                goodbyes.insert(origin.node, Incarnation(stream));
            }
        }
        Self(goodbyes)
    }

    /// The last stream of this node when it said goodbye, if it did.
    pub(crate) fn last_stream(&self, node: &NodeId) -> Option<Incarnation> {
        self.0.get(node).copied()
    }

    /// Adds a goodbye, and returns the record to store.
    pub(crate) fn insert(&mut self, holder: &NodeId, last_stream: Incarnation) -> (Origin, Head) {
        self.0.insert(holder.clone(), last_stream);
        record(holder, last_stream.0.saturating_add(STREAM_OFFSET).min(SEQ_MAX))
    }

    /// Removes the goodbye of this node, and returns the record to store if there was one.
    pub(crate) fn withdraw(&mut self, node: &NodeId) -> Option<(Origin, Head)> {
        self.0.remove(node)?;
        Some(record(node, WITHDRAWN))
    }
}

/// Whether a head records a goodbye or its withdrawal.
pub(crate) fn is_goodbye(origin: &Origin, head: Head) -> bool {
    origin.boot == RESERVED_STREAM && head.given_up
}

fn record(node: &NodeId, seq: u64) -> (Origin, Head) {
    debug_assert!((WITHDRAWN..=SEQ_MAX).contains(&seq), "a database would refuse {seq}");

    let origin = Origin { node: node.clone(), boot: RESERVED_STREAM };
    (origin, Head { seq: Seq(seq), given_up: true })
}

#[cfg(test)]
mod tests {
    use super::super::support::{node, origin};
    use super::*;

    #[test]
    fn goodbyes_are_recovered_unless_withdrawn_and_other_heads_remain() {
        let lost_rows = (origin("a.7"), Head { seq: Seq(9), given_up: true });
        let mut heads = BTreeMap::from([lost_rows.clone()]);
        let mut goodbyes = Goodbyes::default();
        for (holder, stream) in [("a", 7), ("b", 0), ("c", 5)] {
            heads.extend([goodbyes.insert(&node(holder), Incarnation(stream))]);
        }
        heads.extend(goodbyes.withdraw(&node("c")));

        let recovered = Goodbyes::recover(&mut heads);
        assert_eq!(recovered.0, [(node("a"), Incarnation(7)), (node("b"), Incarnation(0))].into());
        assert_eq!(heads, [lost_rows].into());
    }

    #[test]
    fn the_stored_form_is_fixed_and_fits_a_database() {
        for (stream, seq) in [(7, 9), (u64::MAX, SEQ_MAX)] {
            let stored = Goodbyes::default().insert(&node("a"), Incarnation(stream));
            assert_eq!(stored, (origin("a.18446744073709551615"), Head { seq: Seq(seq), given_up: true }));
        }
    }
}
