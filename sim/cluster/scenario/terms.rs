//! The enumerations that both the catalog and the model refer to.

use firedrill_core::io::{CloseReason, ResetReason};
use firedrill_core::issuance::audit::Audit;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::store::Phase;

/// How far a session has come, as scenarios say it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PhaseName {
    /// It takes movements.
    Open,
    /// Its sums are posted.
    Netting,
    /// Its movements are posted one by one.
    Replaying,
    /// It is over.
    Settled,
    /// It is not over.
    Unsettled,
}

impl PhaseName {
    /// Whether a session in this phase is meant.
    pub const fn means(self, phase: Phase) -> bool {
        match self {
            Self::Open => matches!(phase, Phase::Open),
            Self::Netting => matches!(phase, Phase::Netting),
            Self::Replaying => matches!(phase, Phase::Replaying),
            Self::Settled => matches!(phase, Phase::Settled),
            Self::Unsettled => !matches!(phase, Phase::Settled),
        }
    }
}

/// A figure of [`Audit`](firedrill_core::issuance::audit::Audit): of the same name there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each is described where the audit has it, and in AUDIT_FIGURES")]
pub enum AuditFigure {
    Rows,
    DistinctKeys,
    Duplicates,
    Superseded,
    RowsBelowTip,
    ElapsedSum,
    AmountSum,
    Span,
    Forfeited,
    Overlap,
    UnderIssued,
    Supply,
}

impl AuditFigure {
    /// Whether it is an amount, which people write with its twelve places, rather than a count.
    pub const fn is_amount(self) -> bool {
        matches!(self, Self::AmountSum | Self::Supply)
    }

    /// Its value; an amount as its twelfth places, at most what fits.
    pub fn of(self, audit: &Audit) -> u64 {
        let places = |amount: Decimal| u64::try_from(amount.units()).unwrap_or(u64::MAX);
        match self {
            Self::Rows => audit.rows,
            Self::DistinctKeys => audit.distinct_keys,
            Self::Duplicates => audit.duplicates,
            Self::Superseded => audit.superseded,
            Self::RowsBelowTip => audit.rows_below_tip,
            Self::ElapsedSum => audit.elapsed_sum,
            Self::AmountSum => places(audit.amount_sum),
            Self::Span => audit.span,
            Self::Forfeited => audit.forfeited,
            Self::Overlap => audit.overlap,
            Self::UnderIssued => audit.under_issued,
            Self::Supply => places(audit.supply),
        }
    }
}

/// Why a node ended a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// An inbound one.
    Closed(CloseReason),
    /// An outbound one.
    Reset(ResetReason),
}
