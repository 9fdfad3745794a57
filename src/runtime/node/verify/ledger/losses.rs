//! What a node does about transactions that its ledger lacks: it records its position, and refuses a loss until that is accepted.
//!
//! Spec: docs/cluster/recovery.md, An older ledger.

use tracing::{debug, error, warn};

use super::{Fault, LedgerCheck, PAUSE};
use crate::node::backend::{Comparison, StoreState};
use crate::task::timeout;

/// The state of a store that lacks committed transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    /// The node refuses the store until an operator accepts the loss.
    Refused,
    /// An operator has accepted the loss.
    Accepted,
}

impl LedgerCheck {
    /// Adds the losses that this node has reported before a restart.
    pub(super) fn with_own_reports(&self, mut found: StoreState) -> StoreState {
        let has_served = self.state().judge.served().is_some();
        if !has_served {
            found.writes = self.ledger.position().recall(self.cluster.node_id().as_str(), found.writes);
        }
        found
    }

    /// Records in a shared ledger what this node misses there, for `--accept-loss`. The next examination repeats a failed attempt.
    pub(super) async fn store_report(&self, found: &StoreState) {
        let report = self.ledger.position().known().report(self.cluster.node_id().as_str());
        if !self.ledger.is_shared() || found.writes.acceptances.has_report(&report) {
            return;
        }

        if let Ok(Err(why)) = timeout(PAUSE, self.ledger.store_report(found.instance, report)).await {
            debug!(%why, "the loss could not be reported in the ledger");
        }
    }

    pub(super) async fn loss(&self, comparison: &Comparison) -> Loss {
        if self.ledger.is_loss_accepted(comparison).await { Loss::Accepted } else { Loss::Refused }
    }

    pub(super) async fn save_position(&self) {
        let saved = self.ledger.save_position().await;

        let was_unwritable =
            std::mem::replace(&mut self.status.lock().is_position_unwritable, saved.is_err());
        if let Err(why) = saved
            && !was_unwritable
        {
            let fault = Fault::PositionUnwritable;
            error!(cause = fault.cause(), %why, "{}", fault.message());
        }
    }

    pub(super) fn report_loss(&self, found: &StoreState, transactions: u64) {
        if transactions > 0 {
            self.status.lock().lost_transactions += transactions;
            error!(
                transactions,
                "the ledger has lost committed transactions, as after a restore or a failover to an asynchronous standby. That loss \
                 is accepted: callers have to repeat their latest calls, as \"Repeat lost payments\" in the operating guide \
                 describes"
            );

            let known = self.ledger.position().known().report(self.cluster.node_id().as_str());
            for undone in known.undone(&found.evicted) {
                warn!("{undone}");
            }
        }
    }
}
