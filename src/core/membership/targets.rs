//! Where pushes go, and where nobody is left to receive any.
//!
//! Absent: connections. An address is a target whether or not anybody can be reached there.
//!
//! Spec: src/core/spec/gossip.md, Rounds; Departure.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use super::Membership;
use crate::id::NodeId;
use crate::limits::MEMBERS_MAX;
use crate::time::Instant;
use crate::wire::message::Document;

/// Where pushes may go.
#[derive(Debug, Clone)]
pub struct Places<'a> {
    /// Who pushes.
    pub me: &'a NodeId,
    /// Whose records hold addresses.
    pub document: &'a Document,
    /// The seeds, by address and by name.
    pub seeds: [&'a [SocketAddr]; 2],
    /// Where members say that they live after they were answered with a tombstone (the "refused return" rule).
    pub answers: Vec<SocketAddr>,
    /// Where others say that pruned members live.
    pub rumours: Vec<SocketAddr>,
}

impl Places<'_> {
    /// The targets of pushes: every record with an address that can be dialled, tombstones included, and the seeds; if
    /// records leave room, also the rumoured addresses of pruned members.
    pub fn targets(&self) -> BTreeSet<SocketAddr> {
        let members = self.document.members.iter().filter(|(id, _)| *id != self.me);
        let mut targets: BTreeSet<SocketAddr> =
            members.filter_map(|(_, record)| record.addr.socket()).collect();
        let room = MEMBERS_MAX.saturating_sub(self.document.members.len());
        targets.extend(
            self.answers.iter().chain(self.rumours.iter().take(room)).chain(self.seeds.into_iter().flatten()),
        );
        targets
    }
}

impl Membership {
    /// Where pushes go.
    pub(crate) fn targets(&mut self, document: &Document) -> Arc<[SocketAddr]> {
        if let Some(targets) = &self.targets {
            return Arc::clone(targets);
        }
        let rumours = self.reaped.rumours().filter(|(id, _)| self.peers.get(id).is_none());
        let mut addrs = (self.rules.targets)(&Places {
            me: &self.id,
            document,
            seeds: [&self.seeds, &self.named_seeds],
            answers: self.peers.values().filter_map(|peer| peer.answer_at).collect(),
            rumours: rumours.map(|(_, addr)| addr).collect(),
        });
        if let Some(own) = self.record.addr.socket() {
            addrs.remove(&own);
        }
        let targets: Arc<[SocketAddr]> = addrs.into_iter().collect();
        self.targets = Some(Arc::clone(&targets));
        targets
    }

    /// The same, unless something has changed since it was last asked for.
    pub(crate) const fn known_targets(&self) -> Option<&Arc<[SocketAddr]>> {
        self.targets.as_ref()
    }

    /// Since when nobody lives at `addr` who has not said goodbye; `None` while somebody may.
    pub(crate) fn left_since(&self, document: &Document, addr: SocketAddr) -> Option<Instant> {
        let at_addr = document.members.iter().filter(|(_, record)| record.addr.socket() == Some(addr));
        let left_at = at_addr.map(|(id, _)| {
            let peer = self.peers.get(id).filter(|peer| peer.said_goodbye);
            peer.and_then(|peer| peer.left_at)
        });
        left_at.reduce(|one, other| Some(one?.max(other?))).flatten()
    }
}
