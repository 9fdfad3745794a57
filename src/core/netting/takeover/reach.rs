//! Who reaches whom, by the reports that the nodes keep in the store, and what follows for the node list.
//!
//! Invariant: a node that [is welcome](Reach::is_welcome) is not [unreachable](Reach::is_unreachable) once it is added, so a steady
//! fault never makes the list flap.
//!
//! A node without a report, as of release 0.1.4, neither counts against a peer nor is removed: it would add itself again.
//!
//! Spec: src/core/spec/netting.md, Unreachable nodes.

use alloc::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::roster::Roster;
use crate::id::NodeId;
use crate::placement::Placement;

/// The state of one path from a node to a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Path {
    Up,
    /// It works now, but this path or the other one to the peer has failed within `netting.takeover_after_ms`.
    Recent,
    /// It does not work now, but has not failed for long.
    Doubtful,
    /// It has failed for `netting.takeover_after_ms`, while both nodes sent heartbeats.
    Down,
}

/// What a node knows about one process of a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    pub boot: u64,
    /// Whether the node hears the peer's gossip.
    pub gossip: Path,
    /// Whether the peer answers the node's probes. `Up` if the node does not forward to it.
    pub forwarding: Path,
}

/// A node's latest statement about its peers. Only that node writes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub boot: u64,
    /// Rises with each change, because heartbeats can overtake each other.
    pub revision: u64,
    /// False for an embedded node, whose server belongs to its service.
    pub answers_probes: bool,
    pub contacts: BTreeMap<NodeId, Contact>,
}

/// The reports of the nodes whose heartbeats go on. Those of the others are outdated.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reach<'a> {
    roster: &'a Roster,
    live: &'a BTreeSet<NodeId>,
}

impl<'a> Reach<'a> {
    pub(super) const fn new(roster: &'a Roster, live: &'a BTreeSet<NodeId>) -> Self {
        Self { roster, live }
    }

    fn is_live(&self, node: &NodeId) -> bool {
        self.live.contains(node) && self.roster.nodes.get(node).is_some_and(|presence| !presence.has_left)
    }

    fn report(&self, node: &NodeId) -> Option<&'a Report> {
        if self.is_live(node) { self.roster.report_of(node) } else { None }
    }

    fn contact(&self, from: &NodeId, to: &NodeId) -> Option<Contact> {
        let contact = self.report(from)?.contacts.get(to)?;
        (contact.boot == self.report(to)?.boot).then_some(*contact)
    }

    /// The paths that a call from one node to the other needs. Gossip has no replies, so each node reports one direction of it.
    fn paths(&self, from: &NodeId, to: &NodeId) -> [Path; 3] {
        let there = self.contact(from, to);
        let back = self.contact(to, from);

        let paths = [
            there.map(|there| there.gossip),
            there.map(|there| there.forwarding),
            back.map(|back| back.gossip),
        ];
        paths.map(|path| path.unwrap_or(Path::Doubtful))
    }

    fn reaches(&self, from: &NodeId, to: &NodeId) -> bool {
        self.paths(from, to).iter().all(|path| matches!(path, Path::Up | Path::Recent))
    }

    /// Whether two nodes have reached each other for the whole timeout.
    fn are_together(&self, one: &NodeId, other: &NodeId) -> bool {
        one == other || (self.paths(one, other) == [Path::Up; 3] && self.paths(other, one) == [Path::Up; 3])
    }

    /// Whether one node has been unable to reach the other for the whole timeout.
    pub(super) fn has_lost(&self, from: &NodeId, to: &NodeId) -> bool {
        self.paths(from, to).contains(&Path::Down)
    }

    /// Whether most nodes, listed or not, are on this node's side. Otherwise a minority that holds the list would keep them out.
    fn has_majority(&self, list: &Placement, node: &NodeId) -> bool {
        // The node itself counts even if it is evicted, so that an eviction has no effect on whether it is reached.
        let may_join = |other: &&NodeId| self.is_live(other) && !self.roster.evicted.contains(*other);
        let all: BTreeSet<&NodeId> =
            self.live.iter().filter(may_join).chain(list.nodes()).chain([node]).collect();

        let is_on_side =
            |other: &&&NodeId| **other == node || (self.reaches(node, other) && self.reaches(other, node));
        2 * all.iter().filter(is_on_side).count() > all.len()
    }

    /// Whether a majority of the list has lost this node, and has held together meanwhile. If every node was alone, none is to blame,
    /// not even the last one to report the heal.
    pub(super) fn is_unreachable(&self, list: &Placement, node: &NodeId) -> bool {
        let accusers = || list.nodes().iter().filter(|other| self.has_lost(other, node));
        let side_of = |accuser: &NodeId| accusers().filter(|other| self.are_together(accuser, other)).count();
        let is_outvoted = accusers().any(|accuser| 2 * side_of(accuser) > list.nodes().len());
        is_outvoted && !self.has_majority(list, node)
    }

    /// Whether a node that is not listed is reached well enough to be added.
    pub(super) fn is_welcome(&self, list: &Placement, node: &NodeId) -> bool {
        let objects = |other: &&NodeId| self.report(other).is_some() && !self.reaches(other, node);
        let objections = list.nodes().iter().filter(objects).count();
        2 * objections < list.nodes().len() || self.has_majority(list, node)
    }
}
