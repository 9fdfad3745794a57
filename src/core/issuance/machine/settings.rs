//! What this node does about peers with a different configuration.
//!
//! Nodes report their settings with each request for rows. A node that most of the nodes it knows contradict does not
//! begin to seal: it was forgotten in a roll-out, has a typo, or belongs to another issuance. A node that has already
//! begun continues despite other terms, so that a new rate can be rolled out while it runs, but not beside another
//! issuer.
//!
//! Spec: src/core/spec/issuance.md, Settings that differ.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::Issuance;
use crate::id::NodeId;
use crate::issuance::event::IssuanceEvent;
use crate::issuance::shared::{Conflict, Difference, Settings};
use crate::time::Instant;

impl Issuance {
    /// A peer reported its configuration, or is of a version that does not.
    pub(super) fn compare(&mut self, peer: &NodeId, theirs: Option<&Settings>) {
        let Some(theirs) = theirs.filter(|_| self.heard.contains(peer)) else { return };
        let mut differences = self.settings.differences(theirs);
        if self.note_release(peer, theirs) {
            // The same file gives these differences, and they end with the upgrade.
            differences.retain(|difference| !difference.is_in_new_default());
        }
        if self.differing.get(peer) == Some(&differences) {
            return;
        }

        let before = self.differing.insert(peer.clone(), differences.clone());
        if before.unwrap_or_default() != differences {
            self.stirred = true;
            self.count_differing();
            self.tell(IssuanceEvent::SettingsDiffer { peer: peer.clone(), differences });
        }
    }

    /// A peer said goodbye, so it seals nothing beside this node. It reports its settings again when it returns.
    pub(super) fn forget_settings(&mut self, peer: &NodeId) {
        self.differing.remove(peer);
        self.old_peers.remove(peer);
        self.count_differing();
    }

    fn count_differing(&mut self) {
        for (count, key) in self.metrics.settings_differ.iter_mut().zip(Settings::KEYS) {
            let has =
                |differences: &&Vec<Difference>| differences.iter().any(|difference| difference.key == key);
            *count = self.differing.values().filter(has).count() as u64;
        }
    }

    /// Whether a peer is known to be configured otherwise in anything.
    pub(super) fn differs(&self, peer: &NodeId) -> bool {
        self.differing.get(peer).is_some_and(|differences| !differences.is_empty())
    }

    /// Whether a peer is known to count windows differently: its rows mean other times, and so does its tip.
    pub(super) fn has_other_calendar(&self, peer: &NodeId) -> bool {
        self.conflict(peer) == Some(Conflict::Calendar)
    }

    /// Whether so many nodes contradict this one that it may not seal.
    pub(super) fn is_outvoted(&self, now: Instant) -> bool {
        // This is asked several times for each input, and nearly always all peers agree.
        if self.differing.values().all(Vec::is_empty) {
            return false;
        }

        let has_begun = self.sealed_at.is_some();
        let least = if has_begun { Conflict::Issuer } else { Conflict::Terms };
        let conflicts = self.differing.values().filter_map(|differences| self.gravest(differences));
        let (mut against, mut gravest) = (0, Conflict::Terms);
        for conflict in conflicts.filter(|conflict| *conflict >= least) {
            against += 1;
            gravest = gravest.max(conflict);
        }
        let with = self.differing.len() - against + 1;
        // If both sides are equal, a node that has already begun continues. No other node begins where two would
        // issue, or before it had time to hear the rest.
        let waits = !has_begun && (gravest >= Conflict::Issuer || self.in_grace(now));
        against > with || (against == with && waits)
    }

    /// The gravest difference to a peer.
    fn conflict(&self, peer: &NodeId) -> Option<Conflict> {
        self.gravest(self.differing.get(peer)?)
    }

    fn gravest(&self, differences: &[Difference]) -> Option<Conflict> {
        // Once rows name an issuer, the configured one has no say.
        let issuer_matters = self.spine.fold().lease.is_none() || !self.config.failover;
        differences.iter().filter_map(|difference| (self.rules.conflict)(difference, issuer_matters)).max()
    }

    /// Where peers heard since the start are configured otherwise; peers that agree have an empty list.
    pub const fn differing(&self) -> &BTreeMap<NodeId, Vec<Difference>> {
        &self.differing
    }
}
