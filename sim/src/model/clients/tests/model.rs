//! The sequential specification of every workload.

use std::collections::BTreeMap;

use crate::model::clients::{BANK_ACCOUNTS, BANK_OPENING_BALANCE, Op, Reply, TxnStep};
use crate::model::scenario::Workload;

pub(super) const WORKLOADS: [Workload; 8] = [
    Workload::Register,
    Workload::CasRegister,
    Workload::Set,
    Workload::Log,
    Workload::Queue,
    Workload::Bank,
    Workload::Lock,
    Workload::ListAppend,
];

/// A lease expires once it has turned away so many clients.
const LEASE: u32 = 3;

#[derive(Debug, Clone)]
pub(super) struct Model {
    workload: Workload,
    /// A register is the last value of its list.
    lists: BTreeMap<u64, Vec<u64>>,
    balances: BTreeMap<u64, i64>,
    /// The last token of each lock, and what is left of its lease.
    locks: BTreeMap<u64, (u64, u32)>,
}

impl Model {
    pub(super) fn new(workload: Workload) -> Self {
        let balances = (0..BANK_ACCOUNTS).map(|account| (account, BANK_OPENING_BALANCE)).collect();
        Self { workload, lists: BTreeMap::new(), balances, locks: BTreeMap::new() }
    }

    pub(super) fn apply(&mut self, op: &Op) -> Reply {
        let list = self.lists.entry(op.key()).or_default();
        let lock = self.locks.entry(op.key()).or_default();
        match *op {
            Op::Cas { from, .. } if list.last() != Some(&from) => return Reply::Rejected,
            Op::Write { .. } | Op::Cas { .. } | Op::Add { .. } | Op::Append { .. } | Op::Enqueue { .. } => {
                list.extend(op.written())
            }
            Op::Read { .. } => return Reply::Value(list.last().copied()),
            Op::ReadAll if self.workload == Workload::Set => {
                return Reply::Values(list.iter().copied().collect());
            }
            Op::ReadAll if self.workload == Workload::Log => return Reply::List(list.clone()),
            Op::ReadAll => return Reply::Balances(self.balances.values().copied().collect()),
            Op::Dequeue => return Reply::Value((!list.is_empty()).then(|| list.remove(0))),
            Op::Transfer { from, amount, .. } if self.balances[&from] < amount => return Reply::Rejected,
            Op::Transfer { from, to, amount } => {
                *self.balances.entry(from).or_default() -= amount;
                *self.balances.entry(to).or_default() += amount;
            }
            Op::Acquire { .. } if lock.1 > 0 => {
                lock.1 -= 1;
                return Reply::Rejected;
            }
            Op::Acquire { .. } => {
                *lock = (lock.0 + 1, LEASE);
                return Reply::Token(lock.0);
            }
            Op::Release { token, .. } if token != lock.0 => return Reply::Rejected,
            Op::Release { .. } => lock.1 = 0,
            Op::Txn { ref steps } => {
                let mut read = Vec::new();
                for step in steps {
                    match *step {
                        TxnStep::Append { key, value } => self.lists.entry(key).or_default().push(value),
                        TxnStep::Read { key } => read.push(self.lists.entry(key).or_default().clone()),
                    }
                }
                return Reply::Lists(read);
            }
        }
        Reply::Done
    }
}
