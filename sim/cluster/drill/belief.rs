//! What a node believes about the issuance, compared with a fact.
//!
//! Cheap enough to check after every input, except for the audit: it adds up all rows, so callers do that only when
//! the rows have changed ([`rows_version`]).

use std::cell::OnceCell;

use firedrill_core::issuance::audit::Audit;
use firedrill_core::issuance::election::Decision;
use firedrill_core::node::Node;

use super::words::amount;
use crate::scenario::catalog::figure_name;
use crate::scenario::model::{Bound, Fact};

/// The audit of one state of one node, computed when a fact first needs it. It is `None` if the rows are not plausible.
pub(super) type SharedAudit = OnceCell<Option<Audit>>;

/// Changes with the rows that a node has; `None` without issuance.
pub(super) fn rows_version(node: &Node) -> Option<u64> {
    node.issuance().map(|issuance| issuance.spine().version())
}

/// Whether the fact is true of this node; `None` for one without issuance, and for facts about other things.
pub(super) fn holds(fact: &Fact, node: &Node, audit: &SharedAudit) -> Option<bool> {
    let issuance = node.issuance()?;
    Some(match fact {
        Fact::Lease { holder, epoch, .. } => {
            let lease = issuance.spine().fold().lease.as_ref();
            lease.is_some_and(|lease| {
                holder.as_ref().is_none_or(|holder| *holder == lease.holder)
                    && epoch.is_none_or(|epoch| epoch == lease.epoch)
            })
        }
        Fact::Decision { decision, successor, .. } => {
            let last = issuance.decision();
            last.is_some_and(|last| last.index() == *decision && names(last, successor.as_ref()))
        }
        Fact::Audit { figure, value, .. } => {
            let audit = audit.get_or_init(|| issuance.audit().ok());
            let reading = audit.as_ref().map(|audit| figure.of(audit));
            reading.is_some_and(|reading| meets(*value, reading, None))
        }
        Fact::View { .. }
        | Fact::Counter { .. }
        | Fact::Metric { .. }
        | Fact::Claim(..)
        | Fact::Balance { .. }
        | Fact::Session { .. }
        | Fact::Event(_) => return None,
    })
}

/// What this node, called `host`, has to show instead.
pub(super) fn testify(fact: &Fact, node: &Node, host: &str) -> String {
    let Some(issuance) = node.issuance() else { return format!("{host} takes no part in issuance") };
    match fact {
        Fact::Lease { .. } => match &issuance.spine().fold().lease {
            Some(lease) => format!("{host} sees {} hold the lease, epoch {}", lease.holder, lease.epoch),
            None => format!("{host} sees no lease"),
        },
        Fact::Decision { .. } => match issuance.decision() {
            Some(decision) => format!("{host} decided {decision}"),
            None => format!("{host} has held no election yet"),
        },
        Fact::Audit { figure, .. } => match issuance.audit() {
            Ok(audit) => {
                format!("{host} has {} {}", figure_name(*figure), amount(*figure, figure.of(&audit)))
            }
            Err(error) => format!("{host} cannot audit its rows: {error}"),
        },
        Fact::View { .. }
        | Fact::Counter { .. }
        | Fact::Metric { .. }
        | Fact::Claim(..)
        | Fact::Balance { .. }
        | Fact::Session { .. }
        | Fact::Event(_) => String::new(),
    }
}

fn names(decision: &Decision, wanted: Option<&firedrill_core::id::NodeId>) -> bool {
    match (decision, wanted) {
        (Decision::SuccessorIs { successor }, Some(wanted)) => successor == wanted,
        (_, wanted) => wanted.is_none(),
    }
}

/// Whether a reading is within a bound. `truth` is what the workload added, where that can be meant.
pub(super) fn meets<T: Ord + Copy + Default>(bound: Bound<T>, reading: T, truth: Option<&T>) -> bool {
    match bound {
        Bound::Equals(value) => reading == value,
        Bound::AtLeast(value) => reading >= value,
        Bound::AtMost(value) => reading <= value,
        Bound::Truth => reading == truth.copied().unwrap_or_default(),
    }
}
