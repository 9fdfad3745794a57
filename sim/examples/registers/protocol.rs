//! The messages of the replicated registers, and the bugs that can be planted in them.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

pub(super) const SERVERS: [&str; 3] = ["server-1", "server-2", "server-3"];
/// TCP for clients, UDP for servers.
pub(super) const PORT: u16 = 7000;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Bug {
    /// A leader answers reads without a lease.
    StaleLeader,
    /// The lease is measured on the wall clock.
    WallClockLease,
    /// A client relies on the server's timeout, which dies with the server.
    HalfOpenConnection,
    /// The version and the data are saved in two writes.
    TornSave,
    /// A write is acknowledged before it is replicated.
    EarlyAcknowledgement,
    /// A retried write is applied again.
    DuplicateWrite,
    /// A candidate gets votes although it lacks committed writes.
    StaleCandidate,
    /// Only every fourth version is saved.
    LazySave,
    /// The uptime is computed as if the wall clock never went back.
    UptimePanic,
}

/// The term of the leader that made a state, and the number of writes in it.
pub(super) type Version = (u64, u64);

/// It is small, so it is replicated as a whole.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) version: Version,
    pub(super) registers: HashMap<u64, u64>,
    /// The number of each client's latest write.
    pub(super) sessions: HashMap<u64, u64>,
}

/// Between servers. It is sent with the index and the term of its sender.
#[derive(Serialize, Deserialize)]
pub(super) enum Message {
    RequestVote(Version),
    Vote,
    Replicate { round: usize, state: State },
    Acknowledge { round: usize, version: Version },
}

/// From a client. The answer is the value of the register; a server that has none to give closes the connection.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Request {
    Read { key: u64 },
    Write { key: u64, value: u64, client: u64, number: u64 },
}
