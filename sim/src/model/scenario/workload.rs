//! The workloads that a file or a system can choose.

use serde::{Deserialize, Serialize};

/// What clients do, and by which rules their history is judged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Workload {
    /// Linearizable registers: [`crate::Op::Write`] and [`crate::Op::Read`].
    #[default]
    Register,
    /// The same with [`crate::Op::Cas`].
    CasRegister,
    /// One linearizable set: [`crate::Op::Add`] and [`crate::Op::ReadAll`].
    Set,
    /// One linearizable log: [`crate::Op::Append`] and [`crate::Op::ReadAll`].
    Log,
    /// One linearizable FIFO queue: [`crate::Op::Enqueue`] and [`crate::Op::Dequeue`].
    Queue,
    /// [Accounts](crate::clients::BANK_ACCOUNTS) with a constant total: [`crate::Op::Transfer`] and [`crate::Op::ReadAll`].
    Bank,
    /// Leased locks whose fencing tokens rise: [`crate::Op::Acquire`] and [`crate::Op::Release`].
    Lock,
    /// Transactions for Elle: [`crate::Op::Txn`]. Each list is checked as a log; isolation is not checked.
    ListAppend,
}
