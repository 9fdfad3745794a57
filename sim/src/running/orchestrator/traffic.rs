//! What a node reports of the requests that other hosts send to its programs.

use std::sync::Arc;

use firedrill_world::HostIx;

/// A step of an exchange. Only a server can tell a request that is ignored from one that never arrived, so it reports most of them.
#[derive(Debug, Clone)]
pub enum Traffic {
    /// A request has arrived.
    Asked(ExchangeId, Request),
    /// The exchange is over. The number is how many bytes the server had written on the connection by then.
    Ended(ExchangeId, Outcome, u64),
    /// A connection was not taken, because nothing listens on the port, or its backlog is full.
    Refused(Caller, u16),
    /// A connection that this node has opened was reset or has timed out, after it had brought this many bytes.
    Broken(ConnectionNumber, u64),
    /// A request of this node to that host, or its attempt to connect, has ended without a reply.
    Failed(HostIx),
    /// The node has sent a datagram to that host, or to a group.
    Datagram(Option<HostIx>),
}

/// The number that both ends of a connection know it by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionNumber(pub u32);

/// A connection, and the position of an exchange on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExchangeId(pub ConnectionNumber, pub u64);

/// Who has sent a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    /// A program or a command on this host.
    Host(HostIx),
    /// The testbed, which [repeats](super::Orchestrator::repeat) a request.
    Testbed,
}

/// A request without its literals.
#[derive(Debug, Clone)]
pub struct Request {
    /// Who has sent it.
    pub caller: Caller,
    /// The port of the server.
    pub port: u16,
    /// Such as `POST /orders/*/pay`. `None` if the protocol is not decoded.
    pub kind: Option<String>,
    /// Whether its protocol is HTTP.
    pub is_http: bool,
    /// Whether a healthy server may leave it unanswered for a long time.
    pub may_block: bool,
    /// All bytes of an HTTP `GET`. They can contain secrets, so no record has them.
    pub repeatable: Option<Arc<[u8]>>,
}

/// How an exchange has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The server has done what was asked. Any reply counts in a protocol that is not decoded.
    Success,
    /// The request itself has caused an error.
    Rejected,
    /// The server has replied that it cannot serve.
    ServerError,
    /// The connection has ended before the reply was complete.
    Unanswered,
}
