//! Compares what the ledger has credited with what the rows issue, and reports credits that have stopped.
//!
//! Spec: docs/cluster/recovery.md, Credits that stop.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::CreditConfig;
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::standstill::Standstill;
use firedrill_core::netting::machine::CREDIT_PAUSE;
use tokio::time::Instant;
use tracing::{error, info};

use super::fault::Fault;
use super::recipient::Choice;
use super::settings::capacity;
use super::status::StoreStatus;
use crate::ClusterHandle;
use crate::node::backend::LedgerBackend;
use crate::task::sleep;

/// Adding up the rows takes the node's lock, so this runs less often than the other checks.
const PAUSE: Duration = Duration::from_secs(3);

pub(super) async fn watch(
    credit: CreditConfig,
    choice: Option<Arc<Choice>>,
    ledger: Arc<dyn LedgerBackend>,
    cluster: ClusterHandle,
    status: Arc<StoreStatus>,
) -> Infallible {
    let mut last_credited = None;
    let mut unchanged_since = Instant::now();

    loop {
        sleep(PAUSE).await;
        let Ok(credited) = ledger.credited(&credit).await else { continue };
        let Some(Supply { due: supply, credited_max }) = supply(&cluster) else { continue };
        if std::mem::replace(&mut last_credited, credited) != credited {
            unchanged_since = Instant::now();
        }

        // The rows of this node may be behind while another node goes on crediting.
        let nodes = cluster.netting(|netting| netting.placement().nodes().to_vec()).unwrap_or_default();
        let has_stopped = nodes.len() == 1 || unchanged_since.elapsed() > CREDIT_PAUSE * 2;
        let is_ahead = credited.is_some_and(|credited| credited > credited_max);

        let fault = if credited.is_none() || supply > capacity(credit.places) {
            Some(Fault::CurrencyExhausted)
        } else if choice.as_ref().is_some_and(|choice| choice.has_rival()) {
            Some(Fault::CreditedElsewhere)
        } else if is_issuer_gone(&cluster, &nodes) {
            Some(Fault::IssuerGone)
        } else if is_ahead && has_stopped {
            Some(Fault::CreditsAhead)
        } else {
            status.lock().is_credit_refused.then_some(Fault::CreditAccountFull)
        };

        let before = std::mem::replace(&mut status.lock().credit_fault, fault);
        let credited = credited.map(tracing::field::display);
        match fault {
            _ if fault == before => {}
            Some(fault) => error!(cause = fault.cause(), %supply, credited, "{}", fault.message()),
            None => info!("credits go on"),
        }
    }
}

/// Whether issuance waits for a node that the configuration no longer knows. One that is only down is no fault of the store.
fn is_issuer_gone(cluster: &ClusterHandle, nodes: &[NodeId]) -> bool {
    let dials_nobody = cluster.dials().is_empty();

    let is_gone = cluster.issuance(|issuance| {
        let is_stuck =
            matches!(issuance.standstill(), Some(Standstill::NoOtherCandidate | Standstill::IssuerAway));
        let is_unlisted =
            issuance.spine().fold().lease.as_ref().is_some_and(|lease| !nodes.contains(&lease.holder));
        is_stuck && is_unlisted && (dials_nobody || nodes.contains(&issuance.config().issuer))
    });
    is_gone.unwrap_or(false)
}

struct Supply {
    /// What this node would credit.
    due: Decimal,
    /// The most that the ledger can have credited, unless rows are lost.
    credited_max: Decimal,
}

/// None while the node is fetching rows.
fn supply(cluster: &ClusterHandle) -> Option<Supply> {
    cluster.issuance(|issuance| {
        if !issuance.is_caught_up() || issuance.missing_rows() > 0 {
            return None;
        }

        // A healthy node may lag behind the one that credits.
        let config = issuance.config();
        let lag = config.rate.checked_mul(config.silence_z.0).unwrap_or(Decimal::MAX);
        let due = issuance.lasting_supply().unwrap_or_default();
        let of_peers = due.checked_add(lag).unwrap_or(Decimal::MAX);

        // After a restart the latest rows count as young again, though they may be credited. One of them can cover many windows.
        let of_all_rows = issuance.audit().map_or(Decimal::ZERO, |audit| audit.supply);
        Some(Supply { due, credited_max: of_peers.max(of_all_rows) })
    })?
}
