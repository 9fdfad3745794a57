//! The workloads that a file or a system can choose.

use serde::{Deserialize, Serialize};

/// What clients do, and by which rules their history is judged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Workload {
    /// Linearizable registers: [`crate::model::clients::Op::Write`] and [`crate::model::clients::Op::Read`].
    #[default]
    Register,
    /// The same with [`crate::model::clients::Op::Cas`].
    CasRegister,
    /// One linearizable set: [`crate::model::clients::Op::Add`] and [`crate::model::clients::Op::ReadAll`].
    Set,
    /// One linearizable log: [`crate::model::clients::Op::Append`] and [`crate::model::clients::Op::ReadAll`].
    Log,
    /// One linearizable FIFO queue: [`crate::model::clients::Op::Enqueue`] and [`crate::model::clients::Op::Dequeue`].
    Queue,
    /// [Accounts](crate::model::clients::BANK_ACCOUNTS) with a constant total: [`crate::model::clients::Op::Transfer`] and [`crate::model::clients::Op::ReadAll`].
    Bank,
    /// Leased locks whose fencing tokens rise: [`crate::model::clients::Op::Acquire`] and [`crate::model::clients::Op::Release`].
    Lock,
    /// Transactions for Elle: [`crate::model::clients::Op::Txn`]. Each list is checked as a log; isolation is not checked.
    ListAppend,
}
