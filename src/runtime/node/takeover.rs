//! Drives the core's [`Takeover`] on a ledger, and reports its state.
//!
//! Spec: docs/cluster/netting.md, Take-over.

use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{Config, Options};
use firedrill_core::id::NodeId;
use firedrill_core::io::Outbox;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::takeover::{Input, Output, Roster, Setup, TIMEOUT_MS_MIN, Takeover};
use firedrill_core::placement::Placement;
use firedrill_core::time::Instant;
use serde::Serialize;
use tokio::task::JoinSet;
use tracing::{debug, info, warn};

use super::NodeHandle;
use super::backend::LedgerBackend;
use crate::StoreError;
use crate::task::{inherit, sleep, timeout};

/// How long a shutdown waits for the store to confirm the hand-over.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(2);

/// `netting.takeover_after_ms`, checked against the other settings. None if take-over or netting is off.
pub fn takeover_timeout(config: &Config, options: &Options) -> Result<Option<Duration>, StoreError> {
    let Some((netting, timeout_ms)) = config.netting.as_ref().zip(options.takeover_after_ms) else {
        return Ok(None);
    };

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
}

impl TakeoverHealth {
    fn of(roster: &Roster, configured: &Placement) -> Self {
        match &roster.list {
            Some(list) => Self {
                version: Some(list.version),
                nodes: list.placement.nodes().to_vec(),
                ..Self::default()
            },
            // No heartbeat has been answered yet.
            None if roster.nodes.is_empty() => Self::default(),
            None => Self {
                waiting_for: roster.awaited(configured).into_iter().cloned().collect(),
                ..Self::default()
            },
        }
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
        publish(&node, TakeoverHealth::of(machine.roster(), &configured));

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
    let mut is_leaving = false;
    let mut input = Input::Wake;

    while let Some(in_force) = node.cluster().netting(|netting| netting.placement().clone()) {
        let now = Instant::ZERO.after(origin.elapsed());
        machine.handle(now, input, &in_force, &mut out);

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
        publish(&node, TakeoverHealth::of(machine.roster(), &configured));

        let Some(wake) = machine.next_wake() else { return };
        input = tokio::select! {
            biased;
            () = node.stopping(), if !is_leaving => {
                is_leaving = true;
                Input::Leave
            }
            Some(Ok(answered)) = under_way.join_next() => answered,
            () = sleep(wake.since(now)) => Input::Wake,
        };
    }
}

fn publish(node: &NodeHandle, health: TakeoverHealth) {
    let before = node.meter().look().takeover.replace(health.clone());
    if before.as_ref() == Some(&health) {
        return;
    }

    let names = |nodes: &[NodeId]| nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(",");
    let TakeoverHealth { version, nodes, waiting_for } = health;
    if version.is_some() {
        info!(version, nodes = %names(&nodes), "take-over is active, and these nodes own the scopes");
    } else if !waiting_for.is_empty() {
        warn!(
            waiting_for = %names(&waiting_for),
            "take-over is not active, because these nodes would ignore it: start them on 0.1.4 or later, with \
             netting.takeover_after_ms. Remove a retired one from netting.nodes and from the table takeover_opt_outs"
        );
    }
}
