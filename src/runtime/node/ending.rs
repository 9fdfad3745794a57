//! The end of a node's sessions before it leaves: a graceful stop leaves nothing unposted.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::Call;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{info, warn};

use super::SETTLE_LIMIT;
use super::meter::Meter;
use crate::ClusterHandle;
use crate::task::{inherit, sleep, timeout};

/// How long to wait before retrying what the store did not answer.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// The time between two checks for calls in flight.
const POLL_PAUSE: Duration = Duration::from_millis(5);
/// The time between two checks for progress.
const PROGRESS_PAUSE: Duration = Duration::from_millis(250);

/// Awaits calls in flight, and settles what this boot opened, while that makes progress and `limit` allows. No more calls begin.
pub(crate) async fn settle_all(cluster: &ClusterHandle, meter: &Meter, limit: Duration) {
    let calls = meter.calls_in_flight();
    let sessions = meter.unsettled().len();
    if calls == 0 && sessions == 0 {
        return;
    }
    info!(sessions, calls, "netting: settling this node's sessions before it leaves");

    let settling = async {
        // Settling closes a session under the movements that wait for it. But a call that hangs must leave time for the others.
        if timeout(limit.min(SETTLE_LIMIT) / 2, await_calls(meter)).await.is_err() {
            settle_each(cluster, meter).await;
            await_calls(meter).await;
        }
        settle_each(cluster, meter).await;
    };
    let in_time = tokio::select! {
        biased;
        () = settling => true,
        () = until_stalled(meter) => false,
        () = sleep(limit) => {
            warn!(?limit, "netting: settling has used up netting.shutdown_settle_max_ms: raise it, and the supervisor's timeout");
            false
        }
    };

    let calls = meter.calls_in_flight();
    let left = meter.unsettled();
    if calls > 0 {
        warn!(
            calls,
            "netting: calls were still running, so their results are unknown: repeat them with the same keys"
        );
    } else if left.is_empty() {
        info!(sessions, "netting: settled, nothing is left unposted");
    }
    if !left.is_empty() {
        let (sessions, first) = (left.len(), left.first().map(tracing::field::display));
        warn!(
            sessions,
            first,
            in_time,
            "netting: not settled, left as orphans: this node settles them when it starts again, or POST \
             /netting/sessions/ID/recover on another node"
        );
    }
}

/// Completes once no settlement has advanced for [`SETTLE_LIMIT`].
async fn until_stalled(meter: &Meter) {
    let mut steps = meter.look().settlement_steps;
    let mut advanced_at = Instant::now();

    while advanced_at.elapsed() < SETTLE_LIMIT {
        sleep(PROGRESS_PAUSE).await;

        let latest = meter.look().settlement_steps;
        if latest != steps {
            steps = latest;
            advanced_at = Instant::now();
        }
    }
}

async fn await_calls(meter: &Meter) {
    while meter.calls_in_flight() > 0 {
        sleep(POLL_PAUSE).await;
    }
}

/// Settles until only sessions are left that cannot be settled. A movement whose caller was cut off may open one more.
async fn settle_each(cluster: &ClusterHandle, meter: &Meter) {
    let mut failed = BTreeSet::new();
    loop {
        let mut settles = JoinSet::new();
        for session in meter.unsettled().into_iter().filter(|session| !failed.contains(session)) {
            let cluster = cluster.clone();
            settles.spawn(inherit(async move {
                let end = cluster.call(Call::Recover(session.clone())).await;
                (session, end)
            }));
        }
        if settles.is_empty() {
            return;
        }
        let mut rests = false;
        for (session, end) in settles.join_all().await {
            match end {
                Err(NettingError::Unavailable | NettingError::Lost(_)) => rests = true,
                Err(_) => drop(failed.insert(session)),
                Ok(_) => {}
            }
        }
        if rests {
            sleep(RETRY_PAUSE).await;
        }
    }
}
