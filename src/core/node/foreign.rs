//! What a node does about peers that do not fold, or have not shown yet that they do.
//!
//! The rules and their reasons are in [`crate::foreign`].
//!
//! Spec: src/core/spec/gossip.md, Peers that do not fold.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use super::Node;
use crate::foreign::{self, Mark};
use crate::id::{Cell, Incarnation, NodeId};
use crate::io::{Lane, NodeOutput, Outbox};
use crate::part::Turn;
use crate::rules::Guard;
use crate::wire::message::{Document, Message};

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
    ) -> (Arc<[SocketAddr]>, Vec<(SocketAddr, Document)>) {
        if document.counters.is_empty() || self.nodes_folded() == 0 {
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
    fn tailored(&self, resident: Option<&NodeId>, document: &Document) -> Option<Document> {
        let is_sum = |cell: &Cell| foreign::is_sum(self.replica.get().folds(), cell);
        let is_in_touch = |id: &NodeId| self.membership.is_in_touch(self.handled_at, id);
        let is_foreign = resident.is_some_and(|id| self.membership.is_foreign(id));
        if is_foreign && self.turned_off == Some(Guard::SumsWithheld) {
            return None;
        }

        // A node of 0.1.2 may have sent the target a sum of which we have not heard. A recent push would have shown its label.
        let has_shown_sums = is_foreign && resident.is_some_and(is_in_touch);
        let may_be_in_a_sum = |cell: &Cell| !has_shown_sums && !is_in_touch(&cell.node);
        // A node needs all of its own counts before it folds.
        let is_needed = |cell: &Cell| !is_foreign && Some(&cell.node) == resident;
        foreign::without(document, |cell| !is_needed(cell) && (is_sum(cell) || may_be_in_a_sum(cell)))
    }

    /// Pushes a tailored document of a small cluster: whole if it fits a frame, else the part whose turn it is for everybody.
    pub(super) fn send_tailored(
        &mut self,
        (addr, tailored): (SocketAddr, Document),
        turn: &Turn,
        lane: Lane,
        out: &mut Outbox<NodeOutput>,
    ) {
        let mut message = Message::push(tailored.clone());
        if !self.fits(message.measure()) {
            let boot = self.membership.boot_incarnation();
            let part = (self.rules.part)(&mut turn.clone(), &tailored, self.id(), boot);
            message = Message::push(part);
        }
        let measure = message.measure();
        self.send_among(Arc::from([addr]), lane, message, measure, out);
    }
}
