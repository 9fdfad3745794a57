//! What other members have told this node: of their documents, and of who has lived lately.
//!
//! Spec: src/core/spec/gossip.md, Folded boots; Large clusters.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use super::Membership;
use super::liveness::Peer;
use crate::id::{Incarnation, NodeId};
use crate::time::Instant;
use crate::wire::inventory::{Beat, Inventory, Item, record_sum};
use crate::wire::message::{Document, MemberRecord};

/// Where pushes may go in a large cluster.
#[derive(Debug, Default)]
pub(crate) struct Partners {
    /// To members in view.
    pub(crate) seen: Vec<SocketAddr>,
    /// To all other places.
    pub(crate) unseen: Vec<SocketAddr>,
    /// To members in view that have no use for an inventory.
    pub(crate) foreign: Vec<SocketAddr>,
}

impl Partners {
    /// Where news is most likely to be heard. A node that sees nobody may still be.
    pub(crate) fn listeners(&self) -> &[SocketAddr] {
        if self.seen.is_empty() { &self.unseen } else { &self.seen }
    }
}

impl Membership {
    /// A push of this member was merged. Returns whether it shows that the member does not fold.
    #[inline(always)]
    pub(crate) fn told(
        &mut self,
        (sender, incarnation): (&NodeId, Incarnation),
        pushed: &Document,
        inventory: Option<&Inventory>,
    ) -> bool {
        let is_heard = |peer: &&mut Peer| (self.rules.is_heard)(incarnation, peer.incarnation);
        let Some(peer) = self.peers.get_mut(sender).filter(is_heard) else { return false };
        let is_foreign = pushed.folds.is_none();
        if if is_foreign { peer.does_not_fold() } else { peer.folds() } {
            (self.partners, self.doubtful) = (None, None);
        }
        // Whoever does not know that this node lives here withholds counts from it.
        let knows_us = || pushed.members.get(&self.id).is_some_and(|own| own.addr == self.record.addr);
        if is_foreign {
            peer.pushes = 0;
        } else if inventory.is_none() && (peer.pushes > 0 || knows_us()) {
            peer.pushes = peer.pushes.saturating_add(1);
        }
        is_foreign
    }

    /// Whether every member in the document has made so many pushes or has the counts of our earlier boots as we have them, and no
    /// other host is known to count under this id.
    pub(crate) fn have_told(&self, now: Instant, pushes: u64) -> bool {
        let is_alone =
            self.own_duplicate_reported_at.is_none_or(|reported| now.since(reported) > self.timing.tombstone);
        let has_told = |peer: &Peer| !peer.is_foreign() && (peer.pushes >= pushes || peer.confirms_counts);
        is_alone && self.peers.values().all(has_told)
    }

    /// A member has all counts of our earlier boots that we have. A frame below its record may be of a boot that knew less.
    pub(crate) fn confirm_counts(&mut self, id: &NodeId, incarnation: Incarnation) {
        let is_heard = |peer: &&mut Peer| (self.rules.is_heard)(incarnation, peer.incarnation);
        if let Some(peer) = self.peers.get_mut(id).filter(is_heard) {
            peer.confirms_counts = true;
        }
    }

    /// We have learned something new of our own earlier boots: everybody has to confirm the counts again.
    pub(crate) fn unconfirm_counts(&mut self) {
        for peer in self.peers.values_mut() {
            peer.confirms_counts = false;
        }
    }

    pub(crate) fn renew_cell(&mut self, above: Incarnation) {
        self.own.renew_cell(above);
    }

    /// The sum of our own record.
    pub(crate) fn own_sum(&self) -> u32 {
        self.own_sum
    }

    /// The document has another record of a peer.
    pub(super) fn record_changed(&mut self, id: &NodeId, record: &MemberRecord) {
        let sum = record_sum(id, record);
        if let Some(peer) = self.peers.get_mut(id).filter(|peer| peer.record_sum != sum) {
            (peer.record_sum, peer.beat) = (sum, Beat::NONE);
        }
    }

    /// A small cluster passes no beats on, so those of its time as a large one differ from node to node. Once it grows again, the later
    /// of two would be taken for a sign of life of a member that has died since.
    pub(crate) fn forget_beats(&mut self) {
        for peer in self.peers.values_mut() {
            peer.beat = Beat::NONE;
        }
    }

    /// What this node has of each member, at its own `beat`, with what their counts add up to.
    pub(crate) fn items(&self, beat: Beat, counts: &[u16]) -> Vec<Item> {
        let own = self.peers.search(&self.id).unwrap_or_else(|place| place);
        let known =
            |peer: &Peer| (peer.record_sum, if peer.said_goodbye { Beat::GOODBYE } else { peer.beat });
        let before = self.peers.values().take(own).map(known);
        let after = self.peers.values().skip(own).map(known);
        let members = before.chain([(self.own_sum, beat)]).chain(after).chain([(0, Beat::NONE)]);
        members.zip(counts).map(|((record, beat), counts)| Item { record, beat, counts: *counts }).collect()
    }

    /// Others pass on when members pushed last. A later push than the last one known is a sign of life, as if it had come here.
    pub(crate) fn overhear(
        &mut self,
        now: Instant,
        document: &Document,
        inventory: &Inventory,
        notes: &mut Vec<super::Note>,
    ) {
        self.inventory_at = Some(now);
        let (own, mut next) = (self.own_sum, 0);
        for item in inventory.items.iter().filter(|item| item.beat != Beat::NONE && item.record != own) {
            let Some(place) = self.peers.with_record(item.record, next) else { continue };
            next = place + 1;
            let (_, peer) = self.peers.at(place);
            let is_first = peer.beat == Beat::NONE;
            let says_goodbye = item.beat == Beat::GOODBYE;
            if !(says_goodbye || (self.rules.is_later_beat)(peer.beat, item.beat)) {
                continue;
            }
            peer.beat = item.beat;
            // Only a node that folds has beats; a goodbye is passed on for any node.
            if !says_goodbye && peer.folds() {
                (self.partners, self.doubtful) = (None, None);
            }
            // The first beat that is known may be of long ago.
            if !peer.said_goodbye && (says_goodbye || !is_first) {
                let incarnation = peer.incarnation;
                self.heard_peer(now, place, incarnation, document, || says_goodbye, notes);
            }
        }
    }

    /// Where pushes may go in a large cluster.
    pub(crate) fn partners(&mut self, document: &Document) -> Arc<Partners> {
        let targets = self.targets(document);
        if let Some((view, known, partners)) = &self.partners
            && *view == self.view_version
            && Arc::ptr_eq(known, &targets)
        {
            return Arc::clone(partners);
        }
        let mut partners = Partners::default();
        for (id, peer) in self.peers.iter().filter(|(_, peer)| peer.is_present()) {
            let addr = document.members.get(id).and_then(|record| record.addr.socket());
            let list = if peer.is_foreign() { &mut partners.foreign } else { &mut partners.seen };
            list.extend(addr);
        }
        let seen: BTreeSet<&SocketAddr> = partners.seen.iter().chain(&partners.foreign).collect();
        partners.unseen = targets.iter().filter(|addr| !seen.contains(addr)).copied().collect();
        let partners = Arc::new(partners);
        self.partners = Some((self.view_version, targets, Arc::clone(&partners)));
        partners
    }
}
