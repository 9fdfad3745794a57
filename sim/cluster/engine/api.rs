//! The typed API of a node as data: what clients ask for, and what they receive. It serves the drill, and may change.

use std::sync::Arc;
use std::time::Duration;

use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::netting::machine::{self as netting, Call};
use firedrill_core::netting::takeover::{Heartbeat, NodeList, Roster, Snapshot};
use firedrill_core::node::{MemberView, Node};
use firedrill_runtime::MemberEvent;
use firedrill_runtime::node::{
    AuditReport, CallError, Cursor, Epoch, Journal, Key, LeaseStatus, Leg, Line, Movement, Scope, SessionId,
    SettledSession, StatementQuery,
};

/// How long a follower of the feed waits for a settlement.
pub(crate) const FEED_WAIT: Duration = Duration::from_secs(1);

/// Identifies a call within a run. The movements of a batch have consecutive numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallNumber(pub(crate) u64);

/// What a client does on a node.
#[derive(Debug)]
pub enum ClientAction {
    /// Makes a call, and awaits its result.
    Await(CallNumber, Operation),
    /// Makes a call, and drops its future after the first poll.
    HangUp(CallNumber, Operation),
    /// Records a batch, and awaits the results.
    Batch(CallNumber, Scope, Vec<Movement>),
    /// Reads a [`Status`], which has to contain this text.
    Status(Option<String>),
    /// Follows membership events for a while.
    Subscribe,
    /// Runs a job under the lease for a while.
    LeaseJob,
}

/// A call of the netting. Each variant but the first is named after a method of `NodeHandle`.
#[derive(Debug, Clone)]
pub enum Operation {
    /// A call that the core carries out.
    Core(Call),
    Transfer(Movement),
    FindTransfer(Key),
    Statement(StatementQuery),
    Journal(SessionId),
    Settlements(Cursor),
    Owner(Scope),
    ConfirmStoreClock,
}

/// The result of an [`Operation`].
pub type Response = Result<Reply, CallError>;

/// The result of an [`Operation`] that succeeded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    Core(netting::Reply),
    Transferred {
        is_repeat: bool,
    },
    /// The legs of a transfer, and whether it was posted.
    Transfer(Option<(Vec<Leg>, bool)>),
    Statement {
        lines: Vec<Line>,
        next: Option<u64>,
    },
    Journal(Journal),
    Settlements {
        sessions: Vec<SettledSession>,
        skipped: u64,
        next: Cursor,
    },
    Owner {
        node: NodeId,
        is_self: bool,
        among: Vec<NodeId>,
    },
    /// The store's clock, in Unix milliseconds.
    StoreClock(i64),
}

/// What a client has received from a node.
#[derive(Debug)]
pub enum Observation {
    Response(CallNumber, Response),
    Status(Box<Status>),
    /// The members before and after a subscription, and the events in between.
    Subscription {
        before: Vec<MemberView>,
        events: Vec<MemberEvent>,
        after: Vec<MemberView>,
    },
    /// A job under the lease was polled, with this fencing token.
    JobPolled {
        epoch: Epoch,
        core: Arc<Node>,
    },
    /// The client has stopped offering a job, which it had offered for this long.
    JobWithdrawn {
        after: Duration,
    },
    /// The readiness of a node with netting has changed. Unlike that of other nodes, it does not follow from the core alone.
    Ready(bool),
    /// What the probes of a node with netting answer has changed.
    Health(Health),
    /// What the probes answer between the announcement of a shutdown and its beginning, while a service drains its requests.
    Draining {
        is_ready: bool,
        can_commit: bool,
    },
    /// The store has committed a take-over heartbeat of the node.
    Heartbeat(Box<HeartbeatCommit>),
    /// A crash has taken the store back to this node list. The host does not matter.
    ListRestored(Option<NodeList>),
}

/// What the probes of a node with netting answer.
#[derive(Debug, Clone)]
pub struct Health {
    pub(crate) is_ready: bool,
    pub(crate) can_commit: bool,
    pub(crate) is_netting_sound: bool,
    /// The causes of the faults of its store.
    pub(crate) causes: Vec<String>,
}

impl Health {
    pub(crate) fn reports(&self, cause: &str) -> bool {
        self.causes.iter().any(|reported| reported == cause)
    }
}

/// The transaction of a take-over heartbeat.
#[derive(Debug)]
pub struct HeartbeatCommit {
    pub(crate) heartbeat: Heartbeat,
    pub(crate) before: Roster,
    pub(crate) after: Snapshot,
}

/// What the handle reports about its node at one instant.
#[derive(Debug)]
pub struct Status {
    /// The core at that instant, whose state the other oracles judge.
    pub(crate) core: Arc<Node>,
    pub(crate) members: Vec<MemberView>,
    pub(crate) counters: Vec<(CounterName, u64)>,
    pub(crate) health: serde_json::Value,
    pub(crate) metrics: String,
    pub(crate) is_ready: bool,
    pub(crate) commit_problem: Option<&'static str>,
    pub(crate) netting_problem: Option<&'static str>,
    pub(crate) lease: Option<LeaseStatus>,
    pub(crate) audit: Option<AuditReport>,
    /// What the scenario requires of it: a line of the metrics, or a part of the health document.
    pub(crate) required: Option<String>,
}
