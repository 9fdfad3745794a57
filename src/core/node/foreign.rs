//! What a node does about peers that do not fold, or have not shown yet that they do.
//!
//! The rules and their reasons are in [`crate::foreign`].
//!
//! Spec: docs/cluster/gossip.md, Peers that do not fold.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use super::Node;
use crate::foreign::{self, Mark};
use crate::id::{Cell, Incarnation, NodeId};
use crate::io::{Lane, NodeOutput, Outbox};
use crate::limits::REDIAL_MAX;
use crate::part::Turn;
use crate::rules::Guard;
use crate::wire::inventory::Inventory;
use crate::wire::message::{Document, Message};

/// What one target is sent in the place of a document.
pub(super) struct Tailored {
    pub(super) document: Document,
    /// The target does not fold, so sums need labels.
    pub(super) is_foreign: bool,
}

impl Tailored {
    /// A push of this document, or of a part of it.
    pub(super) fn push(&self, state: Document, inventory: Option<Arc<Inventory>>) -> Message {
        let state = if self.is_foreign { foreign::labelled(state) } else { state };
        Message::StatePush { state: Arc::new(state), inventory }
    }
}

impl Node {
    /// Makes a node that has just booted one that knows of no folding, parts or inventories, as the first release and
    /// `autumn-web` do: for simulations alone.
    pub fn forgo_folding(&mut self) {
        self.replica.edit().folds = None;
    }

    /// The ids of the peers that keep the cluster from folding: they do not fold, and may still run. An id is cut after 54 bytes.
    pub fn folds_blocked_by(&self) -> impl Iterator<Item = &str> {
        foreign::blockers(self.document().folds())
    }

    /// Everybody that the last push went to.
    pub(crate) fn pushed_to(&self) -> Option<&Arc<[SocketAddr]>> {
        self.membership.known_targets()
    }

    /// False only in a simulation, after [`Node::forgo_folding`].
    pub(super) fn knows_folding(&self) -> bool {
        self.replica.get().folds.is_some()
    }

    /// A boot of `peer` has shown that it does not fold.
    #[cold]
    pub(super) fn mark(&mut self, peer: &NodeId, incarnation: Incarnation) {
        let (key, number) = (foreign::mark_key(peer), Mark { incarnation, left: false }.number());
        if self.knows_folding() && self.replica.get().folds().get(&key) < Some(&number) {
            self.replica.edit().folds.get_or_insert_default().insert(key, number);
        }
    }

    /// Ends the marks of peers that said goodbye, or have come back as nodes that fold.
    pub(super) fn review_marks(&mut self) {
        let mut changed = Vec::new();
        for (key, begins, mark) in foreign::marks(self.replica.get().folds()) {
            let reviewed = self.membership.review(begins, |id| foreign::mark_key(id) == *key, mark);
            if reviewed != Some(mark) {
                changed.push((key.clone(), reviewed));
            }
        }
        for (key, reviewed) in changed {
            let folds = self.replica.edit().folds.get_or_insert_default();
            match reviewed {
                Some(mark) => folds.insert(key, mark.number()),
                None => folds.remove(&key),
            };
            self.replica.forget_known();
        }
    }

    /// Splits `targets` into those that may have `document` as it is, and the others with what each may have.
    pub(super) fn tailor(
        &mut self,
        targets: Arc<[SocketAddr]>,
        document: &Document,
    ) -> (Arc<[SocketAddr]>, Vec<(SocketAddr, Tailored)>) {
        if document.counters.is_empty() || !self.knows_folding() {
            return (targets, Vec::new());
        }
        let doubtful = self.membership.doubtful(self.replica.get());
        if doubtful.is_empty() {
            return (targets, Vec::new());
        }
        let tailor =
            |addr: &SocketAddr| Some((*addr, self.tailored(doubtful.get(addr)?.as_ref(), document)?));
        let tailored: Vec<_> = targets.iter().filter_map(tailor).collect();
        if tailored.is_empty() {
            return (targets, tailored);
        }
        let is_plain = |addr: &SocketAddr| tailored.iter().all(|(other, _)| other != addr);
        (targets.iter().copied().filter(is_plain).collect(), tailored)
    }

    /// What a target that is not known to fold may have of `document`; `None` if that is all of it.
    fn tailored(&self, resident: Option<&NodeId>, document: &Document) -> Option<Tailored> {
        let now = self.handled_at;
        let is_sum = |cell: &Cell| foreign::is_sum(self.replica.get().folds(), cell);
        let Some(peer) = resident.and_then(|id| self.membership.foreign(now, id)) else {
            // It may hold anything: what a sum holds, or a sum of which this node has not heard. Its own counts it needs to fold.
            let withheld = |cell: &Cell| {
                Some(&cell.node) != resident
                    && (is_sum(cell) || !self.membership.is_in_touch(now, &cell.node))
            };
            return foreign::without(document, withheld)
                .map(|document| Tailored { document, is_foreign: false });
        };
        document.counters.values().flat_map(|cells| cells.keys()).find(|cell| is_sum(cell))?;
        // Single cells may be on their way to it from a node that has not heard of a fold yet, or in a queue.
        let is_new = now.since(peer.first_at) <= self.timing.suspicion.saturating_add(REDIAL_MAX);
        let mut overlapping = foreign::overlapping(self.replica.get(), &peer.document);
        if self.turned_off == Some(Guard::SumsWithheld) {
            overlapping.clear();
        }
        let withheld = |cell: &Cell| is_sum(cell) && (is_new || overlapping.contains(&cell.node));
        let document = foreign::without(document, withheld).unwrap_or_else(|| document.clone());
        Some(Tailored { document, is_foreign: true })
    }

    /// Pushes a tailored document of a small cluster: whole if it fits a frame, else the part whose turn it is for everybody.
    pub(super) fn send_tailored(
        &mut self,
        (addr, tailored): (SocketAddr, Tailored),
        turn: &Turn,
        lane: Lane,
        out: &mut Outbox<NodeOutput>,
    ) {
        let mut message = tailored.push(tailored.document.clone(), None);
        if !self.fits(message.measure()) {
            let boot = self.membership.boot_incarnation();
            let part = (self.rules.part)(&mut turn.clone(), &tailored.document, self.id(), boot);
            message = tailored.push(part, None);
        }
        let measure = message.measure();
        self.send_among(Arc::from([addr]), lane, message, measure, out);
    }
}
