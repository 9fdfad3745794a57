//! What clients asked and were told, held against what their [`Workload`] allows.
//!
//! A system says how its clients write and read ([`Clients`]). That is enough for traffic in every drill, for a check that no
//! answer contradicts another, and for histories that other checkers read.

mod bank;
mod cas;
mod compat;
mod convergence;
mod export;
mod generator;
mod history;
mod judge;
mod line;
mod linearizable;
mod lock;
mod log;
mod queue;
mod register;
mod search;
mod set;
mod workload;

use firedrill_world::Machine;

pub(crate) use self::queue::unproven_losses;
#[doc(inline)]
pub use super::scenario::Workload;
pub use bank::{BANK_ACCOUNTS, BANK_OPENING_BALANCE};
pub use compat::{Answer, Call, Operation, check, converged, elle, porcupine};
pub(crate) use compat::{entries, operations};
pub(crate) use export::{edn, json};
pub(crate) use generator::{Generator, Phase};
pub(crate) use history::{Anomaly, OperationId};
pub use history::{Contradiction, Entry, Op, Reply, TxnStep};
pub(crate) use judge::{HistoryError, judge, judge_eventual};
#[doc(hidden)]
pub use line::{parse_reply, request_line};
#[doc(hidden)]
pub use workload::History;

#[cfg(test)]
mod tests;

/// How clients use a system, as far as firedrill has to know: how they write and read, and what a response means.
pub struct Clients<M: Machine> {
    requests: Requests<M>,
    /// Whether nodes may differ for a while.
    pub(crate) is_eventual: bool,
    pub(crate) workload: Workload,
    pub(crate) replies: Replies<M>,
}

/// Says what a response means.
pub(crate) enum Replies<M: Machine> {
    Answer(fn(&M::Response) -> Answer),
    Reply(fn(&M::Response) -> Reply),
}

// A derive would demand the same of `M`.
impl<M: Machine> Copy for Replies<M> {}

impl<M: Machine> Clone for Replies<M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Machine> Replies<M> {
    pub(crate) fn of(self, response: &M::Response) -> Reply {
        match self {
            Self::Answer(answer) => answer(response).into(),
            Self::Reply(reply) => reply(response),
        }
    }
}

enum Requests<M: Machine> {
    Registers { write: fn(u64, u64) -> M::Request, read: fn(u64) -> M::Request },
    Set { add: fn(u64) -> M::Request, read: fn() -> M::Request },
    Any(fn(Op) -> M::Request),
}

impl<M: Machine> Clients<M> {
    /// The system keeps registers: a value under a key, overwritten by the next. Keys and values are numbers, and no value is
    /// written twice.
    pub const fn of_registers(
        write: fn(key: u64, value: u64) -> M::Request,
        read: fn(key: u64) -> M::Request,
        answer: fn(&M::Response) -> Answer,
    ) -> Self {
        Self {
            requests: Requests::Registers { write, read },
            is_eventual: false,
            workload: Workload::Register,
            replies: Replies::Answer(answer),
        }
    }

    /// The system keeps one set of numbers that only grows: a log, a ledger, a queue of jobs.
    pub const fn of_a_set(
        add: fn(value: u64) -> M::Request,
        read: fn() -> M::Request,
        answer: fn(&M::Response) -> Answer,
    ) -> Self {
        Self {
            requests: Requests::Set { add, read },
            is_eventual: false,
            workload: Workload::Set,
            replies: Replies::Answer(answer),
        }
    }

    /// The system serves this workload. `request` gets only the operations that the workload names, and each [`Op`] says which
    /// replies fit it.
    pub const fn of_workload(
        workload: Workload,
        request: fn(Op) -> M::Request,
        reply: fn(&M::Response) -> Reply,
    ) -> Self {
        Self {
            requests: Requests::Any(request),
            is_eventual: false,
            workload,
            replies: Replies::Reply(reply),
        }
    }

    /// The system promises less than one order for all: a read may miss what another node has acknowledged. Once faults are over
    /// and clients pause, every node has to give the same answers, and nothing that was acknowledged may be missing.
    #[must_use]
    pub const fn eventual(mut self) -> Self {
        self.is_eventual = true;
        self
    }

    pub(crate) fn request(&self, op: &Op) -> M::Request {
        match (&self.requests, op.written()) {
            (Requests::Registers { write, .. }, Some(value)) => write(op.key(), value),
            (Requests::Registers { read, .. }, None) => read(op.key()),
            (Requests::Set { add, .. }, Some(value)) => add(value),
            (Requests::Set { read, .. }, None) => read(),
            (Requests::Any(request), _) => request(op.clone()),
        }
    }
}
