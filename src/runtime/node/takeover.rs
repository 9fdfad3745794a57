//! Drives the core's [`Takeover`] on a ledger, and reports its state.
//!
//! Spec: src/core/spec/netting.md, Take-over.

use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::id::NodeId;
use firedrill_core::io::Outbox;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::takeover::{
    EvictionError, Input, Output, Setup, Surroundings, TIMEOUT_MS_MIN, Takeover,
};
use firedrill_core::placement::Placement;
use firedrill_core::time::Instant;
use serde::Serialize;
use tokio::task::JoinSet;
use tracing::{debug, info, warn};

use super::backend::LedgerBackend;
use super::{CallError, NodeHandle};
use crate::StoreError;
use crate::task::{inherit, sleep, timeout};

/// How long a shutdown waits for the store to confirm the hand-over.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(2);

/// `netting.takeover_after_ms`, checked against the other settings. None if take-over or netting is off.
pub fn takeover_timeout(config: &Config) -> Result<Option<Duration>, StoreError> {
    let Some(netting) = &config.netting else { return Ok(None) };
    let Some(timeout_ms) = netting.takeover_after_ms else { return Ok(None) };

    if timeout_ms < TIMEOUT_MS_MIN {
        return Err(StoreError(format!(
            "netting.takeover_after_ms is {timeout_ms}, so a brief outage of the database would look like a dead node: set it to \
             {TIMEOUT_MS_MIN} or more"
        )));
    }
    if netting.sweep.settle_older_than_ms.is_none() {
        return Err(StoreError(format!(
            "netting.takeover_after_ms needs netting.sweep.settle_older_than_ms, or the sessions of a dead node could stay \
             unsettled: set that to {} or more",
            netting.epoch_max_age_ms.saturating_mul(2)
        )));
    }
    Ok(Some(Duration::from_millis(timeout_ms)))
}

/// The state of take-over, as this node last read it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct TakeoverHealth {
    /// The version of the shared list; none while take-over is not active.
    pub(crate) version: Option<u64>,
    pub(crate) nodes: Vec<NodeId>,
    /// The configured nodes that have not enabled take-over, and so prevent it.
    pub(crate) waiting_for: Vec<NodeId>,
    /// The running peers that this node cannot reach, or that cannot reach it.
    pub(crate) unreachable: Vec<NodeId>,
    pub(crate) evicted: Vec<NodeId>,
}

impl TakeoverHealth {
    fn of(machine: &Takeover, configured: &Placement) -> Self {
        let roster = machine.roster();
        let mut health = Self {
            unreachable: machine.unreachable(),
            evicted: roster.evicted.iter().cloned().collect(),
            ..Self::default()
        };

        match &roster.list {
            Some(list) => {
                health.version = Some(list.version);
                health.nodes = list.placement.nodes().to_vec();
            }
            // No heartbeat has been answered yet.
            None if roster.nodes.is_empty() => {}
            None => health.waiting_for = roster.awaited(configured).into_iter().cloned().collect(),
        }
        health
    }
}

/// The node list of take-over after an eviction or a readmission.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Evictions {
    /// The nodes that own scopes.
    pub nodes: Vec<NodeId>,
    /// The nodes that stay off that list until they are readmitted.
    pub evicted: Vec<NodeId>,
}

/// Evictions, which need take-over. They are stored in the ledger, so one call on any node is enough, and may be repeated.
impl NodeHandle {
    /// Moves the scopes of a node to the others, and keeps it off the list until [`readmit_node`](Self::readmit_node), even if it
    /// restarts. Its [`commit_problem`](Self::commit_problem) then takes it out of its load balancer.
    ///
    /// Fails with `EVICTION.REFUSED` for an unknown node, a node of release 0.1.4, and the last node in the list.
    pub async fn evict_node(&self, node: &NodeId) -> Result<Evictions, CallError> {
        self.set_evicted(node, true).await
    }

    /// Undoes an eviction. The node is then added like any other that returns.
    pub async fn readmit_node(&self, node: &NodeId) -> Result<Evictions, CallError> {
        self.set_evicted(node, false).await
    }

    async fn set_evicted(&self, node: &NodeId, is_evicted: bool) -> Result<Evictions, CallError> {
        let refused =
            |why: EvictionError| CallError::EvictionRefused { node: node.clone(), reason: why.to_string() };

        let attempt = self.attempt()?;
        if self.reachability().boot().is_none() {
            return Err(refused(EvictionError::Inactive));
        }

        let changed = attempt.query(attempt.netting.backend.set_evicted(node.clone(), is_evicted)).await?;
        let roster = changed.map_err(refused)?;
        let nodes = roster.list.map(|list| list.placement.nodes().to_vec()).unwrap_or_default();
        Ok(Evictions { nodes, evicted: roster.evicted.into_iter().collect() })
    }
}

/// The task that sends a node's heartbeats. Dropping it ends them without a hand-over.
pub(super) struct Heartbeats(JoinSet<()>);

impl Heartbeats {
    pub(super) fn start(
        node: NodeHandle,
        ledger: Arc<dyn LedgerBackend>,
        configured: Placement,
        boot: u64,
        setup: Setup,
    ) -> Self {
        let machine = Takeover::new(node.node_id().clone(), boot, configured.clone(), setup, Instant::ZERO);
        publish(&node, &machine, &configured);

        let mut task = JoinSet::new();
        task.spawn(inherit(drive(machine, node, ledger, configured)));
        Self(task)
    }

    /// Waits for the hand-over, which begins as soon as the node is stopping.
    pub(super) async fn finish(mut self) {
        if timeout(HAND_OVER_LIMIT, self.0.join_next()).await.is_err() {
            warn!(
                "the database has not confirmed the hand-over: this node's scopes move after netting.takeover_after_ms"
            );
        }
        self.0.shutdown().await;
    }
}

/// Returns after the hand-over, or once the core has ended.
async fn drive(
    mut machine: Takeover,
    node: NodeHandle,
    ledger: Arc<dyn LedgerBackend>,
    configured: Placement,
) {
    let origin = tokio::time::Instant::now();
    let mut under_way = JoinSet::new();
    let mut out = Outbox::new();
    let mut input = Input::Wake;

    while let Some(in_force) = node.cluster().netting(|netting| netting.placement().clone()) {
        let now = Instant::ZERO.after(origin.elapsed());
        let heard: Vec<NodeId> = node.members().into_iter().map(|member| member.id).collect();
        let condition = node.condition();
        let surroundings = Surroundings { in_force: &in_force, heard: &heard, condition };

        for target in node.reachability().take_answered() {
            machine.handle(now, Input::Probed(target), surroundings, &mut out);
        }
        machine.handle(now, input, surroundings, &mut out);

        for output in out.drain() {
            match output {
                Output::SetNodes(placement) => _ = node.cluster().begin_call(Call::SetNodes(placement)),
                Output::Send(number, heartbeat) => {
                    let ledger = Arc::clone(&ledger);
                    under_way.spawn(inherit(async move {
                        // The health checks report an outage, so this does not repeat it twice a second.
                        let answer = ledger.report_presence(heartbeat).await;
                        Input::Answered(
                            number,
                            answer.inspect_err(|why| debug!(%why, "a take-over heartbeat failed")).ok(),
                        )
                    }));
                }
            }
        }
        publish(&node, &machine, &configured);

        let Some(wake) = machine.next_wake() else { return };
        input = tokio::select! {
            biased;
            () = node.stopping(), if !condition.is_stopping => Input::Wake,
            Some(Ok(answered)) = under_way.join_next() => answered,
            () = sleep(wake.since(now)) => Input::Wake,
        };
    }
}

fn publish(node: &NodeHandle, machine: &Takeover, configured: &Placement) {
    node.reachability().publish(machine);

    let health = TakeoverHealth::of(machine, configured);
    let before = node.meter().look().takeover.replace(health.clone()).unwrap_or_default();
    if before == health {
        return;
    }

    let names = |nodes: &[NodeId]| nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(",");
    let TakeoverHealth { version, nodes, waiting_for, unreachable, evicted } = health;
    if unreachable.iter().any(|peer| !before.unreachable.contains(peer)) {
        warn!(
            peers = %names(&unreachable),
            "these peers use the database, but calls between them and this node fail: check the network, the cluster secret, and the \
             addresses and certificates that the nodes publish"
        );
    }
    if evicted != before.evicted {
        info!(evicted = %names(&evicted), "an operator keeps these nodes off the list");
    }

    if version.is_some() && (version != before.version || nodes != before.nodes) {
        info!(version, nodes = %names(&nodes), "take-over is active, and these nodes own the scopes");
    } else if !waiting_for.is_empty() && waiting_for != before.waiting_for {
        warn!(
            waiting_for = %names(&waiting_for),
            "take-over is not active, because these nodes would ignore it: start them on 0.1.4 or later, with \
             netting.takeover_after_ms. Remove a retired one from netting.nodes and from the table takeover_opt_outs"
        );
    }
}
