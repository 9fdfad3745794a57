//! Which members fold, as far as their own pushes have shown.
//!
//! Spec: src/core/spec/gossip.md, Peers that do not fold.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use core::net::SocketAddr;

use super::Membership;
use super::liveness::Peer;
use crate::foreign::Mark;
use crate::id::{Incarnation, NodeId};
use crate::time::Instant;
use crate::wire::message::Document;

/// Whether a member folds.
#[derive(Debug, Clone)]
pub(super) enum Folding {
    /// It has not shown yet.
    Unknown,
    /// It did at this incarnation.
    Yes(Incarnation),
    /// It is an older or a foreign node, which also has no use for an inventory.
    No,
}

/// The targets that are not known to fold, each with the member that lives there, if any.
pub(crate) type Doubtful = BTreeMap<SocketAddr, Option<NodeId>>;

impl Peer {
    pub(super) const fn is_foreign(&self) -> bool {
        matches!(self.folding, Folding::No)
    }

    /// It has shown that it folds. Returns whether that is news.
    #[inline(always)]
    pub(super) fn folds(&mut self) -> bool {
        let is_news = !matches!(self.folding, Folding::Yes(_));
        self.folding = Folding::Yes(self.incarnation);
        is_news
    }

    /// It pushed a document without `folds`. Returns whether that is news.
    #[cold]
    pub(super) fn does_not_fold(&mut self) -> bool {
        let is_news = !self.is_foreign();
        self.folding = Folding::No;
        is_news
    }
}

impl Membership {
    /// The targets that are not known to fold.
    pub(crate) fn doubtful(&mut self, document: &Document) -> Arc<Doubtful> {
        let targets = self.targets(document);
        if let Some((known, doubtful)) = &self.doubtful
            && Arc::ptr_eq(known, &targets)
        {
            return Arc::clone(doubtful);
        }
        // Of several records with one address, the member that was heard last lives there.
        let mut residents: BTreeMap<SocketAddr, (&NodeId, &Peer)> = BTreeMap::new();
        for (id, peer) in self.peers.iter() {
            let Some(addr) = document.members.get(id).and_then(|record| record.addr.socket()) else {
                continue;
            };
            if residents.get(&addr).is_none_or(|(_, other)| other.heard_at < peer.heard_at) {
                residents.insert(addr, (id, peer));
            }
        }
        let doubt = |addr: &SocketAddr| match residents.get(addr) {
            Some((_, peer)) if matches!(peer.folding, Folding::Yes(_)) => None,
            resident => Some((*addr, resident.map(|(id, _)| (*id).clone()))),
        };
        let doubtful = Arc::new(targets.iter().filter_map(doubt).collect());
        self.doubtful = Some((targets, Arc::clone(&doubtful)));
        doubtful
    }

    /// Whether a member has shown that it does not fold.
    pub(crate) fn is_foreign(&self, id: &NodeId) -> bool {
        self.peers.get(id).is_some_and(Peer::is_foreign)
    }

    /// Whether this node would know of the latest fold of a node: it is that node, or has heard it within a suspicion timeout.
    pub(crate) fn is_in_touch(&self, now: Instant, id: &NodeId) -> bool {
        let heard_at = self.peers.get(id).and_then(|peer| peer.heard_at);
        *id == self.id || heard_at.is_some_and(|at| now.since(at) <= self.timing.suspicion)
    }

    /// What becomes of the mark of a peer whose id begins so, and which `is_marked` recognises; `None` if it is of no more use.
    pub(crate) fn review(
        &self,
        begins: &str,
        is_marked: impl Fn(&NodeId) -> bool,
        mark: Mark,
    ) -> Option<Mark> {
        if is_marked(&self.id) {
            return None;
        }
        let marked = self.peers.iter().find(|(id, _)| id.as_str().starts_with(begins) && is_marked(id));
        let Some((_, peer)) = marked else { return Some(mark).filter(|mark| !mark.left) };
        // A later boot that folds has taken its place.
        if matches!(peer.folding, Folding::Yes(incarnation) if incarnation == peer.incarnation) {
            return None;
        }
        let goodbye = Mark { incarnation: peer.incarnation, left: true };
        Some(if peer.said_goodbye { mark.max(goodbye) } else { mark })
    }
}
