//! The workloads, and which replies fit their operations.

use super::history::{Entry, Op, Reply};
use crate::model::scenario::{InvariantRow, LINEARIZABLE, WORKLOAD, Workload};

/// All operations of a run, in the order of their requests.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct History {
    /// The workload that they belong to.
    pub workload: Workload,
    /// The operations.
    pub entries: Vec<Entry>,
}

impl Workload {
    pub(crate) const fn is_register_or_set(self) -> bool {
        matches!(self, Self::Register | Self::Set)
    }

    pub(crate) const fn invariant(self) -> InvariantRow {
        match self {
            Self::Register | Self::CasRegister | Self::Set | Self::Log | Self::Queue => LINEARIZABLE,
            Self::Bank | Self::Lock | Self::ListAppend => WORKLOAD,
        }
    }

    /// A check that one would expect of it and that does not run, with the reason.
    pub(crate) fn unchecked(self, history: &[Entry]) -> Option<(&'static str, &'static str)> {
        let compared = |entry: &Entry| matches!(entry.op, Op::Cas { .. });
        match self {
            Self::CasRegister if !history.iter().any(compared) => {
                Some(("compare_and_set", "none was requested"))
            }
            Self::ListAppend => Some((
                "isolation",
                "each list is checked alone; `run --history FILE.edn` exports the transactions for Elle",
            )),
            Self::Lock => Some((
                "mutual_exclusion",
                "a lease may expire at any time, so only the fencing tokens are checked",
            )),
            Self::Register | Self::CasRegister | Self::Set | Self::Log | Self::Queue | Self::Bank => None,
        }
    }

    /// Whether the checker can make sense of this reply to an operation that was served.
    pub(super) fn fits(self, op: &Op, reply: &Reply) -> bool {
        match (op, reply) {
            // `Clients::of_registers` and `of_a_set` allow every `Answer` to every call.
            (_, Reply::Done | Reply::Value(_) | Reply::Values(_)) if self.is_register_or_set() => true,
            (Op::Write { .. } | Op::Append { .. } | Op::Enqueue { .. }, Reply::Done)
            | (Op::Cas { .. } | Op::Transfer { .. } | Op::Release { .. }, Reply::Done | Reply::Rejected)
            | (Op::Read { .. } | Op::Dequeue, Reply::Value(_))
            | (Op::Acquire { .. }, Reply::Token(_) | Reply::Rejected) => true,
            (Op::ReadAll, Reply::List(_)) => self == Self::Log,
            (Op::ReadAll, Reply::Balances(_)) => self == Self::Bank,
            (Op::Txn { steps }, Reply::Lists(lists)) => {
                lists.len() == steps.iter().filter(|step| step.is_read()).count()
            }
            _ => false,
        }
    }
}
