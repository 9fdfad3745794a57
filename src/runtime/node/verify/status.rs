//! The result of the verification, as health and metrics show it.

use std::fmt::Write as _;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill_core::config::LedgerId;
use serde::Serialize;
use tokio::time::Instant;

use super::SILENCE;
use super::fault::Fault;
use crate::node::backend::RowsStatus;
use crate::node::exposition::head;

/// What the verification has found, shared with the admin server.
#[derive(Debug, Default)]
pub(crate) struct StoreStatus(Mutex<Findings>);

#[derive(Debug, Default)]
pub(super) struct Findings {
    /// When the last examination of the ledger was answered; none if it failed.
    pub(super) answered_at: Option<Instant>,
    pub(super) ledger_id: Option<LedgerId>,
    pub(super) is_position_unwritable: bool,
    pub(super) is_verified: bool,
    pub(super) holds_rollout: bool,
    pub(super) ledger_fault: Option<Fault>,
    pub(super) credit_fault: Option<Fault>,
    pub(super) is_credit_refused: bool,
    pub(super) lost_transactions: u64,
    pub(super) rows: Arc<RowsStatus>,
}

/// The component `store` of `/health`.
#[derive(Debug, Serialize)]
pub(crate) struct StoreHealth {
    /// The value for `store.ledger_id`; none without a durable ledger.
    ledger_id: Option<String>,
    faults: Vec<FaultHealth>,
    lost_transactions: u64,
    rewritten_rows: u64,
}

#[derive(Debug, Serialize)]
struct FaultHealth {
    cause: &'static str,
    message: &'static str,
}

impl StoreStatus {
    pub(super) fn lock(&self) -> MutexGuard<'_, Findings> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the ledger answers.
    pub(crate) fn is_up(&self) -> bool {
        self.lock().answered_at.is_some_and(|at| at.elapsed() < SILENCE)
    }

    pub(crate) fn is_ledger_missing(&self) -> bool {
        self.lock().ledger_fault == Some(Fault::LedgerMissing)
    }

    /// Whether the next node must not be restarted, because this one may have started on an outdated copy.
    pub(crate) fn holds_rollout(&self) -> bool {
        self.lock().holds_rollout
    }

    pub(crate) fn ledger_id(&self) -> Option<LedgerId> {
        self.lock().ledger_id
    }

    /// Why credits have stopped.
    pub(crate) fn credit_problem(&self) -> Option<&'static str> {
        self.lock().credit_fault.map(Fault::message)
    }

    /// Why no request can use the ledger, as far as the verification knows.
    pub(crate) fn ledger_problem(&self) -> Option<&'static str> {
        if !self.is_up() {
            return Some("the database does not answer, or is not usable yet: the log says why");
        }

        let found = self.lock();
        let pending =
            (!found.is_verified).then_some("the node is comparing its database with those of its peers");
        found.ledger_fault.map(Fault::message).or(pending)
    }

    /// Notes whether the ledger refused the last credit, because the account would overflow.
    pub(crate) fn set_credit_refused(&self, is_refused: bool) {
        self.lock().is_credit_refused = is_refused;
    }

    pub(crate) fn health(&self) -> StoreHealth {
        let found = self.lock();
        let rows_fault = found.rows.is_failing.load(Relaxed).then_some(Fault::RowsUnwritable);
        let position_fault = found.is_position_unwritable.then_some(Fault::PositionUnwritable);
        let faults =
            [found.ledger_fault, found.credit_fault, rows_fault, position_fault].into_iter().flatten();

        StoreHealth {
            ledger_id: found.ledger_id.map(|id| id.to_string()),
            faults: faults
                .map(|fault| FaultHealth { cause: fault.cause(), message: fault.message() })
                .collect(),
            lost_transactions: found.lost_transactions,
            rewritten_rows: found.rows.rewritten.load(Relaxed),
        }
    }
}

impl StoreHealth {
    /// The same as metrics, in the Prometheus text format.
    pub(crate) fn render(&self) -> String {
        let mut text = String::new();

        // Writing to a String cannot fail.
        let name = "firedrill_store_fault";
        head(
            &mut text,
            name,
            "gauge",
            "Whether the store has this fault. /health and the log have the remedy.",
        );
        for cause in Fault::ALL.map(Fault::cause).into_iter().chain(Fault::RETIRED_CAUSES) {
            let is_present = self.faults.iter().any(|fault| fault.cause == cause);
            let _ = writeln!(text, "{name}{{cause=\"{cause}\"}} {}", u8::from(is_present));
        }

        let name = "firedrill_store_lost_transactions_total";
        head(
            &mut text,
            name,
            "counter",
            "Committed transactions that this node knew of, and that the ledger has lost.",
        );
        let _ = writeln!(text, "{name} {}", self.lost_transactions);

        let name = "firedrill_store_rewritten_rows_total";
        head(
            &mut text,
            name,
            "counter",
            "Issuance rows that the database had lost, and that this node wrote again.",
        );
        let _ = writeln!(text, "{name} {}", self.rewritten_rows);
        text
    }
}
