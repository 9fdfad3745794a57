//! Publishes this node's claim, and collects those of its peers.

use std::collections::BTreeSet;

use firedrill_core::facts::Facts;
use firedrill_core::id::NodeId;
use tracing::warn;

use super::claim::{Claim, FACT, Form, Stance};
use super::judge::Peers;
use crate::ClusterHandle;

/// The exchange of claims among the nodes that share a PostgreSQL.
#[derive(Debug, Default)]
pub(super) struct Exchange {
    published: Claim,
    revision: u32,
    form: Form,
    /// The peers that had a claim in the last view.
    seen: BTreeSet<NodeId>,
    /// Peers to wait for even if they own no scopes.
    expected: Vec<NodeId>,
}

impl Exchange {
    /// Adds a first claim to the facts that a node boots with, so that no peer takes it for a node of an earlier release.
    ///
    /// With take-over, the node list comes from the store under verification. An outdated copy could name too few peers, so the
    /// configured ones are `expected` too.
    pub(super) fn reserve(facts: &mut Facts, expected: Vec<NodeId>) -> Self {
        // Facts that left room for the claim of an earlier release must not end the verification.
        let fitting = [Form::Full, Form::Short].into_iter().find(|form| {
            let claim = Claim::default().encode(0, *form);
            *facts = facts.clone().or_with(FACT, claim.clone());
            facts.get(FACT) == Some(&claim)
        });

        if fitting != Some(Form::Full) {
            let bytes = FACT.len() + Claim::default().encode(0, Form::Full).len();
            warn!(
                "peers cannot fully check which database this node uses: leave {bytes} bytes of cluster.facts free for the fact {FACT}"
            );
        }
        Self { expected, form: fitting.unwrap_or_default(), ..Self::default() }
    }

    /// The members that have a ledger in a PostgreSQL. A cluster has one ledger, so it does not matter whether this node lists them.
    ///
    /// The view is incomplete without the listed nodes, and without the `awaited` ones.
    pub(super) fn peers(&mut self, cluster: &ClusterHandle, awaited: Option<&BTreeSet<NodeId>>) -> Peers {
        let mut listed = cluster.netting(|netting| netting.placement().nodes().to_vec()).unwrap_or_default();
        listed.extend_from_slice(&self.expected);
        let members = cluster.members();

        let mut needed = listed.iter().chain(awaited.into_iter().flatten());
        let is_incomplete = needed.any(|node| members.iter().all(|member| member.id != *node));
        let is_unheard = |addr| members.iter().all(|member| member.addr.socket() != Some(addr));
        let may_dial_back = is_incomplete
            && cluster.dials().iter().any(|dials| dials.failing.is_none() && is_unheard(dials.addr));

        let mut peers = Peers { is_incomplete, may_dial_back, listed, ..Peers::default() };
        for member in members.into_iter().filter(|member| member.id != *cluster.node_id()) {
            if let Some(claim) = claim_in(&member.facts) {
                peers.claims.insert(member.id, claim);
            }
        }

        // A farewell carries the final position of its sender.
        let before = std::mem::replace(&mut self.seen, peers.claims.keys().cloned().collect());
        for node in before.difference(&self.seen) {
            if let Some(claim) = cluster.last_facts(node).as_ref().and_then(claim_in) {
                peers.departed.insert(node.clone(), claim);
            }
        }
        peers
    }

    /// Publishes a claim if a peer could decide differently because of it.
    ///
    /// A large cluster recognises members by a checksum of their records, so those must not change with every transaction.
    pub(super) fn update(&mut self, cluster: &ClusterHandle, claim: Claim, peers: &Peers) {
        let old = self.published;
        let has_only_advanced = old.is_confirmed == claim.is_confirmed
            && old.stance == Stance::Serving
            && claim.stance == Stance::Serving
            && old.store.instance == claim.store.instance
            && old.store.acceptance == claim.store.acceptance;

        let passed = old.store.position..claim.store.position;
        let outdates_a_copy = passed.contains(&0)
            || peers.elsewhere(claim.store).any(|(_, peer)| passed.contains(&peer.store.position));

        if !has_only_advanced || outdates_a_copy {
            self.publish(cluster, claim);
        }
    }

    pub(super) fn publish(&mut self, cluster: &ClusterHandle, claim: Claim) {
        if claim != self.published {
            self.published = claim;
            self.revision += 1;
            cluster.raise_fact(FACT, claim.encode(self.revision, self.form));
        }
    }
}

pub(super) fn claim_in(facts: &Facts) -> Option<Claim> {
    facts.get(FACT).and_then(Claim::parse)
}

/// Whether a member has the ledger with this id in a PostgreSQL. Nodes on other stores publish no claim.
pub(super) fn is_claimed(cluster: &ClusterHandle, ledger: u64) -> bool {
    let members = cluster.members();
    members.iter().filter_map(|member| claim_in(&member.facts)).any(|claim| claim.store.ledger == ledger)
}
