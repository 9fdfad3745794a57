//! What take-over shares with the rest of a node: its standing, and the probes of the forwarding path.
//!
//! Spec: src/core/spec/netting.md, Unreachable nodes.

use std::sync::{Mutex, MutexGuard, PoisonError};

use firedrill_core::id::NodeId;
use firedrill_core::netting::takeover::{ProbeTarget, Takeover};
use firedrill_core::service::Standing;

/// The state of take-over that health checks and the server of `firedrilld` use.
#[derive(Debug, Default)]
pub struct Reachability(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// None without take-over.
    boot: Option<u64>,
    standing: Standing,
    has_invalid_certificate: bool,
    removed: Vec<NodeId>,
    targets: Vec<ProbeTarget>,
    answered: Vec<ProbeTarget>,
}

impl Reachability {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The number by which peers know this process; none without take-over.
    pub fn boot(&self) -> Option<u64> {
        self.state().boot
    }

    /// Whom to probe now.
    pub fn probe_targets(&self) -> Vec<ProbeTarget> {
        self.state().targets.clone()
    }

    /// Reports that a target counts as reached.
    pub fn probed(&self, target: ProbeTarget) {
        let answered = &mut self.state().answered;
        if !answered.contains(&target) {
            answered.push(target);
        }
    }

    /// Reports whether a new connection to this node's server would fail on its certificate.
    pub fn set_certificate_invalid(&self, is_invalid: bool) {
        self.state().has_invalid_certificate = is_invalid;
    }

    /// Whether a node is off the list without having handed over, so that it may never answer a call.
    pub fn is_removed(&self, node: &NodeId) -> bool {
        self.state().removed.contains(node)
    }

    pub(super) fn standing(&self) -> Standing {
        self.state().standing
    }

    pub(super) fn has_invalid_certificate(&self) -> bool {
        self.state().has_invalid_certificate
    }

    pub(super) fn take_answered(&self) -> Vec<ProbeTarget> {
        std::mem::take(&mut self.state().answered)
    }

    pub(super) fn publish(&self, machine: &Takeover) {
        let roster = machine.roster();
        let is_listed = |node: &NodeId| roster.list.as_ref().is_none_or(|list| list.placement.has(node));
        let removed = roster.nodes.iter().filter(|(node, presence)| !presence.has_left && !is_listed(node));

        let mut state = self.state();
        state.boot = Some(machine.boot());
        state.standing = machine.standing();
        state.removed = removed.map(|(node, _)| node.clone()).collect();
        state.targets = machine.probe_targets();
    }
}
