//! Decides who may activate a copy of a shared ledger.
//!
//! A ledger records the site at which it was activated. A dump or a promoted replica carries that record to another site, and takes
//! no payments until the record names the new one.
//!
//! A snapshot of the server's disk has the same site. The server recovers from it as from a crash, so a recovered database needs an
//! activation too, which any node can give that still reaches it at the same address.
//!
//! Invariant: a node that has started on a copy activates it only together with a majority of the members that served the original.
//!
//! Absent: timers and gossip. Nodes vote in the copy itself, so a node that hears nobody gains nothing by waiting.
//!
//! Spec: docs/cluster/recovery.md, A copy of the ledger.

use std::collections::BTreeSet;

use firedrill_core::id::NodeId;

use crate::node::backend::Instance;

/// One database on one timeline. It stays the same when the server restarts, and differs in a dump and after a promotion.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Site(pub u64);

/// What a ledger records about its use.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Activation {
    /// Where it was last activated. In a copy, that is the site of the original.
    pub site: Site,
    /// The nodes that have served it, and those that they listed. A node that stops remains a member.
    pub members: BTreeSet<NodeId>,
}

/// How a database is related to the one that was activated last.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Provenance {
    /// It is that database.
    #[default]
    Activated,
    /// It has the same site, but its server has gone through crash recovery. It is that database, or a snapshot of it.
    Recovered,
    /// It has another site.
    Copy,
}

/// A node's vote to activate a copy. It counts only while the node stays connected to that copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ballot {
    /// The copy that the node has verified.
    pub instance: Instance,
    /// The node, which is one of the `voters`.
    pub node: NodeId,
    /// The nodes of which a majority has to vote at once.
    pub voters: BTreeSet<NodeId>,
}

impl Ballot {
    /// Whether the nodes that are voting now are enough.
    pub fn is_carried_by(&self, voting: &BTreeSet<NodeId>) -> bool {
        debug_assert!(self.voters.contains(&self.node));
        self.voters.intersection(voting).count() * 2 > self.voters.len()
    }
}

/// What a node knows when it finds a copy that it would serve: no peer objects, and no loss blocks service.
#[derive(Debug, Clone, Copy)]
pub(super) struct Voter<'a> {
    pub(super) node: &'a NodeId,
    /// The record of the ledger that the node last served, from its memory or its position file.
    pub(super) served: Option<&'a Activation>,
    /// Whether this process has served the primary of which the copy is a physical replica. Its URL cannot have changed since.
    pub(super) has_served_primary: bool,
    /// Whether the database was recovered, and this node last served it at the same address. A snapshot beside the original has another.
    pub(super) is_recovered_in_place: bool,
}

impl Voter<'_> {
    /// The nodes of which a majority has to vote for the copy with this record. None if this node has no vote.
    pub(super) fn electorate(&self, copy: &Activation) -> Option<BTreeSet<NodeId>> {
        if self.has_served_primary || self.is_recovered_in_place {
            return Some([self.node.clone()].into());
        }

        // An old copy lacks the nodes that joined later, and those may still be serving the original.
        let mut members = copy.members.clone();
        members.extend(self.served.iter().flat_map(|served| served.members.iter().cloned()));

        // A test cluster on last night's dump has the same node ids, but has never served the original.
        let has_served_original = self.served.is_some_and(|served| served.site == copy.site);
        let has_vote = has_served_original && members.contains(self.node);
        has_vote.then_some(members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(names: &str) -> BTreeSet<NodeId> {
        names.chars().map(|name| NodeId::new(&name.to_string()).unwrap()).collect()
    }

    fn record(site: u64, members: &str) -> Activation {
        Activation { site: Site(site), members: nodes(members) }
    }

    /// A node that has restarted, and has peers.
    fn restarted<'a>(node: &'a NodeId, served: Option<&'a Activation>) -> Voter<'a> {
        Voter { node, served, has_served_primary: false, is_recovered_in_place: false }
    }

    #[test]
    fn a_restarted_node_votes_only_if_it_served_the_original() {
        let a = NodeId::new("a").unwrap();
        let copy = record(1, "abc");

        assert_eq!(restarted(&a, Some(&copy)).electorate(&copy), Some(nodes("abc")));
        assert_eq!(restarted(&a, None).electorate(&copy), None);
        assert_eq!(restarted(&a, Some(&record(2, "abc"))).electorate(&copy), None);
    }

    #[test]
    fn members_that_joined_after_the_copy_was_made_count_too() {
        let a = NodeId::new("a").unwrap();
        let served = record(1, "abc");
        let voter = restarted(&a, Some(&served));

        assert_eq!(voter.electorate(&record(1, "a")), Some(nodes("abc")));
    }

    #[test]
    fn only_a_witness_of_the_failover_or_a_crash_decides_without_evidence() {
        let a = NodeId::new("a").unwrap();
        let witness = Voter { has_served_primary: true, ..restarted(&a, None) };
        assert_eq!(witness.electorate(&record(1, "abc")), Some(nodes("a")));

        let neighbour = Voter { is_recovered_in_place: true, ..restarted(&a, None) };
        assert_eq!(neighbour.electorate(&record(1, "abc")), Some(nodes("a")));

        assert_eq!(restarted(&a, None).electorate(&record(1, "a")), None);
    }

    #[test]
    fn half_of_the_voters_are_not_enough_and_strangers_do_not_count() {
        let node = NodeId::new("a").unwrap();
        let ballot = Ballot { instance: Instance(1), node, voters: nodes("abcd") };

        assert!(ballot.is_carried_by(&nodes("abd")));
        assert!(!ballot.is_carried_by(&nodes("ab")));
        assert!(!ballot.is_carried_by(&nodes("abxyz")));
    }
}
