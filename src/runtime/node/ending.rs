//! The end of a node's sessions before it leaves: a graceful stop leaves nothing unposted.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::Call;
use tokio::task::JoinSet;
use tracing::{info, warn};

use super::meter::Meter;
use crate::ClusterHandle;

/// How long to wait before retrying what the store did not answer.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Settles what this boot opened, as far as `limit` allows. No more requests arrive.
pub(crate) async fn settle_all(cluster: &ClusterHandle, meter: &Meter, limit: Duration) {
    let ours = meter.unsettled().len();
    if ours == 0 {
        return;
    }
    info!(sessions = ours, "netting: settling this node's sessions before it leaves");
    let in_time = tokio::time::timeout(limit, settle_each(cluster, meter)).await.is_ok();
    let left = meter.unsettled();
    if left.is_empty() {
        info!(sessions = ours, "netting: settled, nothing is left unposted");
    } else {
        let (sessions, first) = (left.len(), left.first().map(tracing::field::display));
        warn!(
            sessions,
            first,
            in_time,
            "netting: not settled, left as orphans: another node's sweep settles them, or POST \
             /netting/sessions/ID/recover"
        );
    }
}

/// Settles until only sessions are left that cannot be settled. A movement whose caller was cut off may open one more.
async fn settle_each(cluster: &ClusterHandle, meter: &Meter) {
    let mut failed = BTreeSet::new();
    loop {
        let mut settles = JoinSet::new();
        for session in meter.unsettled().into_iter().filter(|session| !failed.contains(session)) {
            let cluster = cluster.clone();
            settles.spawn(async move {
                let end = cluster.call(Call::Recover(session.clone())).await;
                (session, end)
            });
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
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
