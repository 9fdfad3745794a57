//! A rolling upgrade from release 0.1.6, with settings that leave `failover` and `fencing` to their defaults.
//!
//! Nodes of 0.1.6 read such settings as failover without fencing. They do not vote, and they take the lease without asking. An
//! upgraded node therefore *yields* while one of them could issue: it neither seals, votes nor stands for election. The old nodes
//! hand the lease among themselves, and the new defaults take effect when the last of them resigns it.
//!
//! If the new defaults have no failover, the lease may be left with a node that no longer seals. The configured issuer then
//! *reclaims* it with one row at the next epoch, so that the lease names the node that issues.
//!
//! Invariant: nothing here affects a node whose settings mean the same in 0.1.6.
//!
//! Spec: src/core/spec/issuance.md, Upgrading from 0.1.6.

use super::Issuance;
use super::handover::UNASKED;
use crate::id::NodeId;
use crate::issuance::election::Decision;
use crate::issuance::message::Standing;
use crate::issuance::shared::Settings;
use crate::time::Now;
use crate::wire::message::Message;

/// Whether a peer with the defaults of 0.1.6 could issue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OldPeer {
    Active,
    /// It has resigned the lease because it is stopping, or it is out of view and no rows arrive.
    Inactive,
}

impl Issuance {
    /// Notes which release a peer runs. Returns whether it has the defaults of 0.1.6, and this node the new ones.
    pub(super) fn note_release(&mut self, peer: &NodeId, theirs: &Settings) -> bool {
        if !self.config.has_new_defaults {
            if theirs.has_new_defaults() {
                // Otherwise the peer would take an explicit `failover = true` for an old default, and yield to it.
                self.settings.announce_release();
                self.settings_bytes = self.settings.escaped_bytes();
            }
            return false;
        }

        self.stirred = true;
        if !theirs.has_old_defaults() {
            self.old_peers.remove(peer);
            return false;
        }

        self.old_peers.entry(peer.clone()).or_insert(OldPeer::Active);
        if let Some(fence) = &mut self.fence {
            // A node without fencing relies on no promise, and would never send its waiver.
            fence.elector.assume_waiver(peer);
        }
        true
    }

    /// Does nothing unless the peer has the defaults of 0.1.6.
    pub(super) fn set_old_peer(&mut self, peer: &NodeId, state: OldPeer) {
        if let Some(known) = self.old_peers.get_mut(peer) {
            *known = state;
        }
    }

    /// Whether this node leaves the issuance to peers of 0.1.6. Without a lease, they would not notice that it does.
    pub(super) fn yields(&self) -> bool {
        let Some(lease) = &self.spine.fold().lease else { return false };
        self.old_peers.iter().any(|(peer, state)| {
            *state == OldPeer::Active && (self.electorate.includes(peer) || *peer == lease.holder)
        })
    }

    /// A holder that restarts before its successor has sealed keeps its lease, so it has to resign again if it yields.
    ///
    /// The peer has just pulled. It has therefore seen this node return, which would have cancelled an earlier resignation.
    pub(super) fn resign_to_old_peer(&mut self, now: Now, peer: &NodeId) {
        if self.old_peers.contains_key(peer) && self.held_epoch().is_some() && self.yields() {
            self.send(peer, Message::Standing(Standing::new(UNASKED, self.own_answer(now))));
        }
    }

    /// Whether this node has lost failover with the new defaults, and another node holds the lease.
    pub(super) fn has_foreign_lease(&self) -> bool {
        let lease = self.spine.fold().lease.as_ref();
        self.config.has_new_defaults
            && !self.config.failover
            && lease.is_some_and(|lease| lease.holder != self.me)
    }

    /// Stops waiting for old peers that have failed, and reclaims the lease when its holder no longer issues.
    pub(super) fn follow_upgrade(&mut self, now: Now) {
        if !self.config.has_new_defaults {
            return;
        }

        // An old peer that is merely cut off may still be issuing, as it would beside another node of its own release.
        let is_silent = self.silence_at(now) > self.spans.silence;
        for (peer, state) in &mut self.old_peers {
            if is_silent && !self.live.contains(peer) {
                *state = OldPeer::Inactive;
            }
        }

        let may_reclaim =
            self.config.issuer == self.me && self.promoted.is_none() && self.has_foreign_lease();
        let Some(lease) = self.spine.fold().lease.as_ref().filter(|_| may_reclaim) else { return };

        // A peer whose settings or rows are still unknown may be an old one that has taken over.
        let knows_peers = self.knows_who_is_up(now.instant)
            && self.is_everything_told()
            && self.live.intersection(&self.issuing).all(|peer| self.differing.contains_key(peer));
        // A holder whose settings are known issues only if it is an active old peer, to which this node yields.
        let knows_holder = self.differing.contains_key(&lease.holder) || self.departed_holder().is_some();

        if (is_silent || (knows_peers && knows_holder)) && self.condition(now).able().is_ok() {
            let epoch = lease.epoch.next();
            self.decided(Decision::Promote { epoch });
        }
    }
}
