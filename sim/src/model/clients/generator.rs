//! Draws the operations of a workload. No value is written twice, so every read names the write that it saw.
//!
//! The order of the draws is a part of every digest. Absent: when and whom a client asks, which the drill decides.

use std::collections::BTreeMap;

use firedrill_world::Rng;

use super::bank::{AMOUNT, BANK_ACCOUNTS};
use super::history::{Entry, Op, Reply, TxnStep};
use crate::model::scenario::{ClientLoad, Workload};

/// The most steps in a transaction.
const TXN_STEPS_MAX: u64 = 4;
/// After so many appends a new list replaces the oldest one, which keeps reads short.
const APPENDS_PER_LIST: u64 = 32;

#[derive(Debug)]
pub(crate) struct Generator {
    workload: Workload,
    load: ClientLoad,
    /// The last value that was written.
    written: u64,
    clients: Vec<Memory>,
}

/// What a client remembers.
#[derive(Debug, Clone, Default)]
struct Memory {
    /// A key of its own that it has written once.
    once: Option<u64>,
    /// The value that it last saw in each shared register.
    seen: BTreeMap<u64, u64>,
    /// The release of the lock that it holds.
    release: Option<Op>,
}

/// What the drill needs of the next operation.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Phase {
    pub(crate) must_write: bool,
    /// Whether faults are over.
    pub(crate) is_recovering: bool,
}

impl Generator {
    pub(crate) fn new(workload: Workload, load: ClientLoad) -> Self {
        let keys = match workload {
            Workload::Register | Workload::CasRegister | Workload::Lock | Workload::ListAppend => load.keys,
            Workload::Set | Workload::Log | Workload::Queue => 1,
            Workload::Bank => BANK_ACCOUNTS,
        };
        Self {
            workload,
            load: ClientLoad { keys, ..load },
            written: 0,
            clients: vec![Memory::default(); load.count],
        }
    }

    /// One of the shared keys.
    pub(crate) fn key(&self, rng: &mut Rng) -> u64 {
        rng.between(0, self.load.keys - 1)
    }

    /// The next operation of a client that has drawn `key`.
    pub(crate) fn next(&mut self, client: usize, key: u64, phase: Phase, rng: &mut Rng) -> Op {
        match self.workload {
            Workload::ListAppend => {
                Op::Txn { steps: (0..rng.between(1, TXN_STEPS_MAX)).map(|_| self.step(phase, rng)).collect() }
            }
            Workload::Lock => self.read(client, key),
            _ if self.reads(phase, rng) => self.read(client, key),
            Workload::Register | Workload::CasRegister => self.write(client, key, phase, rng),
            Workload::Set => Op::Add { value: self.value() },
            Workload::Log => Op::Append { value: self.value() },
            Workload::Queue => Op::Enqueue { value: self.value() },
            Workload::Bank => {
                let to = (key + rng.between(1, BANK_ACCOUNTS - 1)) % BANK_ACCOUNTS;
                Op::Transfer { from: key, to, amount: AMOUNT }
            }
        }
    }

    /// The operation that shows the state of a key. A client that holds a lock releases it first.
    pub(crate) fn read(&self, client: usize, key: u64) -> Op {
        match self.workload {
            Workload::Register | Workload::CasRegister => Op::Read { key },
            Workload::Set | Workload::Log | Workload::Bank => Op::ReadAll,
            Workload::Queue => Op::Dequeue,
            Workload::Lock => self.clients[client].release.clone().unwrap_or(Op::Acquire { key }),
            Workload::ListAppend => Op::Txn { steps: vec![TxnStep::Read { key }] },
        }
    }

    /// A client got a reply.
    pub(crate) fn observe(&mut self, client: usize, entry: &Entry) {
        let (memory, key) = (&mut self.clients[client], entry.op.key());
        let compares = self.workload == Workload::CasRegister && key < self.load.keys;
        match (&entry.op, entry.served()) {
            (Op::Acquire { .. }, Some(&Reply::Token(token))) => {
                memory.release = Some(Op::Release { key, token })
            }
            (Op::Release { .. }, Some(_)) => memory.release = None,
            (Op::Write { value, .. } | Op::Cas { to: value, .. }, Some(Reply::Done))
            | (Op::Read { .. }, Some(Reply::Value(Some(value))))
                if compares =>
            {
                memory.seen.insert(key, *value);
            }
            _ => {}
        }
    }

    fn reads(&self, phase: Phase, rng: &mut Rng) -> bool {
        !phase.must_write && rng.chance_ppm(self.load.reads_ppm)
    }

    const fn value(&mut self) -> u64 {
        self.written += 1;
        self.written
    }

    fn write(&mut self, client: usize, shared: u64, phase: Phase, rng: &mut Rng) -> Op {
        let value = self.value();
        let memory = &mut self.clients[client];
        // What is never overwritten is missed in the end if it was lost.
        let own = rng.chance_ppm(500_000);
        let fresh = self.load.keys + value;
        let key = match memory.once.take_if(|_| own) {
            Some(once) => once,
            // An eventual store is judged by its last values, and later writes to a shared key would hide a rollback.
            None if own && self.load.is_eventual => *memory.once.insert(fresh),
            // Nobody may have read a shared key since the last fault, and a write would hide what that did to it.
            None if own || phase.is_recovering => fresh,
            None => shared,
        };
        match memory.seen.get(&key) {
            Some(&from) if rng.chance_ppm(750_000) => Op::Cas { key, from, to: value },
            _ => Op::Write { key, value },
        }
    }

    fn step(&mut self, phase: Phase, rng: &mut Rng) -> TxnStep {
        let key = self.written / APPENDS_PER_LIST + self.key(rng);
        if self.reads(phase, rng) {
            TxnStep::Read { key }
        } else {
            TxnStep::Append { key, value: self.value() }
        }
    }
}
