//! The store's side of take-over: the node list, the heartbeats, and the transaction that changes them.
//!
//! The simulated stores and PostgreSQL all run this code. Transactions that change the list are serialised, so the store decides
//! between competing changes.
//!
//! Invariant: the list is never empty, and each change raises its version by one.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::reach::{Reach, Report};
use crate::id::NodeId;
use crate::netting::store::Request;
use crate::netting::store::memory::LedgerState;
use crate::placement::Placement;
use crate::time::WallTime;

/// The nodes that own scopes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeList {
    /// Counts from 1.
    pub version: u64,
    pub placement: Placement,
}

/// The latest heartbeat of a node. Only that node writes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Presence {
    /// By the store's clock.
    pub at: WallTime,
    pub boot: u64,
    /// Whether that boot has handed over.
    pub has_left: bool,
    /// How often the node was added since it was last stable or shut down cleanly.
    pub rejoins: u32,
}

/// The content of the store.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Roster {
    /// None until take-over is active.
    pub list: Option<NodeList>,
    /// The nodes whose latest start had take-over enabled.
    pub nodes: BTreeMap<NodeId, Presence>,
    /// The nodes that have turned it off since. One that was added may be missing from the configuration of the others.
    pub opted_out: Vec<NodeId>,
    /// A report may be from an earlier process of its node; see [`Roster::report_of`].
    pub reports: BTreeMap<NodeId, Report>,
    /// The nodes that an operator keeps off the list.
    pub evicted: BTreeSet<NodeId>,
}

/// Why a node cannot be evicted or readmitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EvictionError {
    #[error("take-over is not active: change netting.nodes instead")]
    Inactive,
    #[error("no node with this id has ever taken part in take-over: check the id")]
    UnknownNode,
    #[error("it runs release 0.1.4, and would add itself again: stop or upgrade it")]
    EarlierRelease,
    #[error("it is the last node in the list: start another one, and wait until that is listed")]
    LastNode,
}

/// A sign of life, with the changes that its sender proposes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heartbeat {
    pub node: NodeId,
    /// A random number that identifies the process.
    pub boot: u64,
    /// The sender's `netting.nodes`, which may become the first list.
    pub configured: Placement,
    /// Nodes to remove, each with the time of the last heartbeat that the sender has seen.
    pub silent: BTreeMap<NodeId, WallTime>,
    /// The sender asks to be added to this version of the list.
    pub joins: Option<u64>,
    pub report: Report,
    /// The nodes whose reports the sender knows to be current.
    pub live: BTreeSet<NodeId>,
    /// The sender has been listed for long enough that its earlier failures no longer count.
    pub is_stable: bool,
    /// The sender gives up its scopes, but keeps running and may join again.
    pub withdraws: bool,
    pub is_leaving: bool,
}

/// The answer to a heartbeat.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Snapshot {
    /// The store's clock.
    pub at: WallTime,
    pub roster: Roster,
}

impl NodeList {
    /// Whether a request may run under this list. `ledger` has to contain the session that it names, if that exists.
    ///
    /// This compares owners instead of version numbers. A change then does not disturb the scopes that stay, and a version that a
    /// failover has lost and reused cannot admit the wrong node.
    pub fn admits(&self, ledger: &LedgerState, request: &Request) -> bool {
        if let Request::Open { scope, node, .. } = request {
            return self.placement.owner_of(scope) == node;
        }

        // Any node may settle a session.
        let Request::Accept { session, .. } = request else { return true };
        ledger
            .sessions
            .get(session)
            .is_none_or(|session| *self.placement.owner_of(&session.scope) == session.node)
    }
}

impl Roster {
    /// The report of the process that sent a node's latest heartbeat. Release 0.1.4 writes none.
    pub fn report_of(&self, node: &NodeId) -> Option<&Report> {
        let boot = self.nodes.get(node)?.boot;
        self.reports.get(node).filter(|report| report.boot == boot)
    }

    /// Removes a node from the list until it is readmitted, or readmits it. Repeating either changes nothing.
    pub fn set_evicted(&mut self, node: &NodeId, is_evicted: bool) -> Result<(), EvictionError> {
        if !is_evicted && self.evicted.remove(node) {
            return Ok(());
        }

        let list = self.list.as_ref().ok_or(EvictionError::Inactive)?;
        let presence = self.nodes.get(node).ok_or(EvictionError::UnknownNode)?;
        if !is_evicted {
            return Ok(());
        }
        if !presence.has_left && self.report_of(node).is_none() {
            return Err(EvictionError::EarlierRelease);
        }

        if list.placement.has(node) {
            let others = list.placement.nodes().iter().filter(|other| *other != node).cloned();
            let placement = Placement::new(others).map_err(|_| EvictionError::LastNode)?;
            self.list = Some(NodeList { version: list.version + 1, placement });
        }
        self.evicted.insert(node.clone());
        Ok(())
    }

    /// Applies a heartbeat. It changes at most the list, and the sender's presence and report.
    pub fn apply(&mut self, now: WallTime, heartbeat: &Heartbeat) {
        let Heartbeat { node, boot, is_stable, is_leaving, .. } = heartbeat;
        let before = self.nodes.get(node).copied();

        // The hand-over has overtaken this heartbeat on another connection.
        if before.is_some_and(|before| before.boot == *boot && before.has_left) {
            return;
        }

        let rejoins = if *is_stable || *is_leaving { 0 } else { before.map_or(0, |before| before.rejoins) };
        let mut presence = Presence { at: now, boot: *boot, has_left: *is_leaving, rejoins };
        self.nodes.insert(node.clone(), presence);
        if self.report_of(node).is_none_or(|stored| stored.revision < heartbeat.report.revision) {
            self.reports.insert(node.clone(), heartbeat.report.clone());
        }

        let Some(placement) = self.next_placement(heartbeat) else { return };
        let current = self.list.as_ref();
        if current.is_some_and(|list| list.placement == placement) {
            return;
        }

        if placement.has(node) && current.is_some_and(|list| !list.placement.has(node)) {
            presence.rejoins = rejoins.saturating_add(1);
            self.nodes.insert(node.clone(), presence);
        }
        self.list = Some(NodeList { version: current.map_or(1, |list| list.version + 1), placement });
    }

    /// The nodes that have not enabled take-over. They would ignore a list, so they prevent the first one.
    pub fn awaited<'a>(&'a self, configured: &'a Placement) -> Vec<&'a NodeId> {
        let unknown = configured
            .nodes()
            .iter()
            .filter(|node| !self.nodes.contains_key(*node) && !self.opted_out.contains(node));
        unknown.chain(&self.opted_out).collect()
    }

    /// None if the list has to stay as it is.
    fn next_placement(&self, heartbeat: &Heartbeat) -> Option<Placement> {
        let current = match &self.list {
            Some(list) => &list.placement,
            None if self.awaited(&heartbeat.configured).is_empty() => &heartbeat.configured,
            None => return None,
        };

        // A node that has sent another heartbeat since the proposal stays.
        let stays = |node: &&NodeId| {
            let presence = self.nodes.get(*node);
            presence.is_some_and(|presence| {
                !presence.has_left && heartbeat.silent.get(*node) != Some(&presence.at)
            })
        };
        let staying = current.nodes().iter().filter(stays).filter(|node| !self.evicted.contains(*node));
        let mut nodes: Vec<NodeId> = staying.cloned().collect();
        if heartbeat.withdraws {
            nodes.retain(|node| *node != heartbeat.node);
        }

        // A majority belongs to one version of the list, so it removes one node at a time, and none beside another change.
        if self.list.is_some() && nodes == current.nodes() {
            let reach = Reach::new(self, &heartbeat.live);
            if let Some(place) = nodes.iter().position(|node| reach.is_unreachable(current, node)) {
                nodes.remove(place);
                debug_assert!(nodes.len() >= 2, "the majority stays");
            }
        }

        let joins = self.list.as_ref().is_some_and(|list| heartbeat.joins == Some(list.version));
        let may_join =
            !heartbeat.is_leaving && !heartbeat.withdraws && !self.evicted.contains(&heartbeat.node);
        if (joins || nodes.is_empty()) && may_join && !nodes.contains(&heartbeat.node) {
            nodes.push(heartbeat.node.clone());
        }

        // The last node stays listed when it leaves or withdraws, until another one replaces it.
        Placement::new(nodes).ok()
    }
}
