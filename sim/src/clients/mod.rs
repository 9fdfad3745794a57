//! What clients asked and were told, held against what a register or a set may do.
//!
//! A system says how its clients write and read ([`Clients`]). That is enough for traffic in every drill, for a check that no
//! answer contradicts another, and for histories that other checkers read.

mod convergence;
mod export;
mod history;
mod linearizable;
mod register;
mod set;

use firedrill_world::Machine;

pub use convergence::converged;
pub(crate) use convergence::kept_order;
pub use export::{elle, porcupine};
pub use history::{Answer, Call, Contradiction, Operation};
pub use linearizable::check;

#[cfg(test)]
mod tests;

/// How clients use a system, as far as firedrill has to know: how they write and read, and what a response means.
pub struct Clients<M: Machine> {
    requests: Requests<M>,
    /// Whether nodes may differ for a while.
    pub(crate) is_eventual: bool,
    pub(crate) answer: fn(&M::Response) -> Answer,
}

enum Requests<M: Machine> {
    Registers { write: fn(u64, u64) -> M::Request, read: fn(u64) -> M::Request },
    Set { add: fn(u64) -> M::Request, read: fn() -> M::Request },
}

impl<M: Machine> Clients<M> {
    /// The system keeps registers: a value under a key, overwritten by the next. Keys and values are numbers, and no value is
    /// written twice.
    pub const fn of_registers(
        write: fn(key: u64, value: u64) -> M::Request,
        read: fn(key: u64) -> M::Request,
        answer: fn(&M::Response) -> Answer,
    ) -> Self {
        Self { requests: Requests::Registers { write, read }, is_eventual: false, answer }
    }

    /// The system keeps one set of numbers that only grows: a log, a ledger, a queue of jobs.
    pub const fn of_a_set(
        add: fn(value: u64) -> M::Request,
        read: fn() -> M::Request,
        answer: fn(&M::Response) -> Answer,
    ) -> Self {
        Self { requests: Requests::Set { add, read }, is_eventual: false, answer }
    }

    /// The system promises less than one order for all: a read may miss what another node has acknowledged. Once faults are over
    /// and clients pause, every node has to give the same answers, and nothing that was acknowledged may be missing.
    #[must_use]
    pub const fn eventual(mut self) -> Self {
        self.is_eventual = true;
        self
    }

    /// Whether there are keys.
    pub(crate) const fn is_keyed(&self) -> bool {
        matches!(self.requests, Requests::Registers { .. })
    }

    pub(crate) fn request(&self, call: Call) -> M::Request {
        match (&self.requests, call) {
            (Requests::Registers { write, .. }, Call::Write(key, value)) => write(key, value),
            (Requests::Registers { read, .. }, Call::Read(key)) => read(key),
            (Requests::Set { add, .. }, Call::Write(_, value)) => add(value),
            (Requests::Set { read, .. }, Call::Read(_)) => read(),
        }
    }
}
