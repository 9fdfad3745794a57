//! Who asked what, when, and what came back.
//!
//! An operation without a reply may take effect at any time after its request, or never. Operations that touch in time are
//! concurrent.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::{HostIx, Instant};
use serde::{Deserialize, Serialize};

use crate::model::ordering::OrderByKey;
use crate::model::text::say::time;

/// What a client asks. Each [`Workload`](crate::model::scenario::Workload) uses a few of these.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
#[non_exhaustive]
pub enum Op {
    /// Overwrites a register. The reply is [`Reply::Done`].
    Write {
        /// The register.
        key: u64,
        /// A number that no other operation writes.
        value: u64,
    },
    /// Reads a register. The reply is [`Reply::Value`].
    Read {
        /// The register.
        key: u64,
    },
    /// Compare-and-set. The reply is [`Reply::Done`], or [`Reply::Rejected`] on a mismatch.
    Cas {
        /// The register.
        key: u64,
        /// The value that it has to hold.
        from: u64,
        /// Its new value.
        to: u64,
    },
    /// Adds to the set. The reply is [`Reply::Done`].
    Add {
        /// A number that no other operation writes.
        value: u64,
    },
    /// Appends to the log. The reply is [`Reply::Done`].
    Append {
        /// A number that no other operation writes.
        value: u64,
    },
    /// Reads the set ([`Reply::Values`]), the log ([`Reply::List`]) or all accounts ([`Reply::Balances`]).
    #[serde(rename(serialize = "read"))]
    ReadAll,
    /// Adds to the tail of the queue. The reply is [`Reply::Done`].
    Enqueue {
        /// A number that no other operation writes.
        value: u64,
    },
    /// Removes the head of the queue. The reply is [`Reply::Value`].
    Dequeue,
    /// Moves money. The reply is [`Reply::Done`], or [`Reply::Rejected`] for insufficient funds.
    Transfer {
        /// The account that pays.
        from: u64,
        /// The account that is paid; never the same one.
        to: u64,
        /// How much.
        amount: i64,
    },
    /// Tries to take a lock, as a new owner. The reply is [`Reply::Token`], or [`Reply::Rejected`] if it is busy.
    Acquire {
        /// The lock.
        key: u64,
    },
    /// Frees a lock. The reply is [`Reply::Done`], or [`Reply::Rejected`] if the token no longer holds it.
    Release {
        /// The lock.
        key: u64,
        /// The fencing token that it was granted with.
        token: u64,
    },
    /// A transaction on lists. The reply is [`Reply::Lists`].
    Txn {
        /// Its reads and appends, in order.
        steps: Vec<TxnStep>,
    },
}

/// A part of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
#[non_exhaustive]
pub enum TxnStep {
    /// Appends to a list, which is empty at first.
    Append {
        /// The list.
        key: u64,
        /// A number that no other operation writes.
        value: u64,
    },
    /// Reads a whole list.
    Read {
        /// The list.
        key: u64,
    },
}

impl TxnStep {
    const fn key(&self) -> u64 {
        let (Self::Append { key, .. } | Self::Read { key }) = self;
        *key
    }

    pub(super) const fn is_read(&self) -> bool {
        matches!(self, Self::Read { .. })
    }
}

impl Op {
    /// Its first key; 0 in a workload without keys.
    pub(crate) fn key(&self) -> u64 {
        match self {
            Self::Write { key, .. }
            | Self::Read { key }
            | Self::Cas { key, .. }
            | Self::Acquire { key }
            | Self::Release { key, .. } => *key,
            Self::Txn { steps } => steps.first().map_or(0, TxnStep::key),
            Self::Add { .. }
            | Self::Append { .. }
            | Self::ReadAll
            | Self::Enqueue { .. }
            | Self::Dequeue
            | Self::Transfer { .. } => 0,
        }
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = u64> {
        std::iter::once(self.key()).chain(self.steps().iter().skip(1).map(TxnStep::key))
    }

    pub(super) fn steps(&self) -> &[TxnStep] {
        if let Self::Txn { steps } = self { steps } else { &[] }
    }

    /// The single value that it stores.
    pub(crate) const fn written(&self) -> Option<u64> {
        match self {
            Self::Write { value, .. }
            | Self::Cas { to: value, .. }
            | Self::Add { value }
            | Self::Append { value }
            | Self::Enqueue { value } => Some(*value),
            Self::Read { .. }
            | Self::ReadAll
            | Self::Dequeue
            | Self::Transfer { .. }
            | Self::Acquire { .. }
            | Self::Release { .. }
            | Self::Txn { .. } => None,
        }
    }

    /// Whether it changes nothing.
    pub(crate) fn is_read(&self) -> bool {
        matches!(self, Self::Read { .. } | Self::ReadAll)
            || matches!(self, Self::Txn { steps } if steps.iter().all(TxnStep::is_read))
    }
}

/// What a response means.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Reply {
    /// It was carried out.
    Done,
    /// It was served, and its condition was false: a mismatch, insufficient funds, a busy lock. Nothing changed.
    Rejected,
    /// The value of the register, or the head of the queue; `None` if there is none.
    Value(Option<u64>),
    /// The members of the set.
    Values(BTreeSet<u64>),
    /// The log, oldest first.
    List(Vec<u64>),
    /// The transaction committed: one list for each of its reads.
    Lists(Vec<Vec<u64>>),
    /// The balance of every account, from account 0 on.
    Balances(Vec<i64>),
    /// The lock was granted with this fencing token.
    Token(u64),
    /// It was not carried out, and never will be. The client asks the next node.
    Refused,
    /// It may have been carried out, or may be later. The client asks the next node.
    Unknown,
}

/// One operation in a history. A client has one under way at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// The client. After an unknown outcome it has a new number, as its request may still be carried out.
    pub client: usize,
    /// The node that received the request.
    pub host: HostIx,
    /// The request.
    pub op: Op,
    /// When the request was sent.
    pub asked: Instant,
    /// The reply, and when it came; `None` if the outcome is unknown.
    pub reply: Option<(Instant, Reply)>,
}

impl Entry {
    pub(crate) fn was_refused(&self) -> bool {
        matches!(self.reply, Some((_, Reply::Refused)))
    }

    /// The reply, unless it is a refusal.
    pub(crate) fn served(&self) -> Option<&Reply> {
        self.reply.as_ref().map(|(_, reply)| reply).filter(|_| !self.was_refused())
    }

    /// Whether it is known to have stored something that could be lost.
    pub(crate) fn has_written(&self) -> bool {
        let stores = !self.op.is_read() && !matches!(self.op, Op::Dequeue | Op::Release { .. });
        stores && self.served().is_some_and(|reply| *reply != Reply::Rejected)
    }

    /// When it was over; never, when nobody answered.
    pub(super) fn ended(&self) -> Instant {
        self.reply.as_ref().map_or(Instant::FAR_FUTURE, |(at, _)| *at)
    }

    /// Another operation of the same client, node and times. `reply` replaces a reply that was served.
    pub(super) fn part(&self, op: Op, reply: Reply) -> Self {
        let reply = if self.was_refused() { Reply::Refused } else { reply };
        Self { op, reply: self.reply.as_ref().map(|(at, _)| (*at, reply)), ..*self }
    }

    /// Where and when it was served, for a message.
    pub(super) fn place(&self, name: Names<'_>) -> String {
        let until = self.reply.as_ref().map(|(at, _)| format!(" to {}", moment(*at))).unwrap_or_default();
        format!("on {} from {}{until}", name(self.host), moment(self.asked))
    }
}

/// Two things that clients saw and that cannot both be true.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contradiction {
    /// When the later one was asked.
    pub at: Instant,
    /// Who gave the answers.
    pub hosts: BTreeSet<HostIx>,
    /// What a client was told.
    pub fact: String,
    /// What speaks against it.
    pub but: String,
    /// The key that it is about.
    pub key: u64,
}

/// A [`Contradiction`], with the operations that it is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Anomaly {
    pub(crate) at: Instant,
    pub(crate) hosts: BTreeSet<HostIx>,
    pub(crate) fact: String,
    pub(crate) but: String,
    pub(crate) key: u64,
    pub(crate) operations: Vec<OperationId>,
}

/// A client makes one request at a time, so the client and the moment identify an operation.
pub(crate) type OperationId = (usize, Instant);

impl Entry {
    pub(crate) const fn id(&self) -> OperationId {
        (self.client, self.asked)
    }
}

/// The result of a checker.
pub(super) type Checked = Result<(), Box<Anomaly>>;

/// Gives the names of hosts.
pub(super) type Names<'a> = &'a dyn Fn(HostIx) -> String;

/// A contradiction between these operations. `fact` becomes the identity of the failure, so only its numbers and names may vary.
pub(super) fn found(entries: &[&Entry], fact: String, but: String) -> Box<Anomaly> {
    let at = entries.iter().map(|entry| entry.asked).max().unwrap_or_default();
    let key = entries.first().map_or(0, |entry| entry.op.key());
    Box::new(Anomaly {
        key,
        at,
        operations: entries.iter().map(|entry| entry.id()).collect(),
        hosts: entries.iter().map(|entry| entry.host).collect(),
        fact,
        but,
    })
}

pub(super) fn moment(at: Instant) -> String {
    time(at.since(Instant::ZERO))
}

/// The operations on each key, in the order of the history.
pub(super) fn by_key(history: &[Entry]) -> BTreeMap<u64, Vec<&Entry>> {
    let mut by_key: BTreeMap<u64, Vec<&Entry>> = BTreeMap::new();
    for entry in history {
        by_key.entry(entry.op.key()).or_default().push(entry);
    }
    by_key
}

/// Two operations whose ranks contradict real time: the first ended before the second began, and has the higher rank.
pub(super) fn inversion<R: Ord + Copy>(mut ranked: Vec<(R, &Entry)>) -> Option<[(R, &Entry); 2]> {
    let mut by_end = ranked.clone();
    by_end.order_by_key(|(_, entry)| entry.ended());
    ranked.order_by_key(|(_, entry)| entry.asked);
    let mut by_end = by_end.into_iter().peekable();
    let mut highest: Option<(R, &Entry)> = None;
    ranked.into_iter().find_map(|(rank, later)| {
        while let Some(over) = by_end.next_if(|(_, entry)| entry.ended() < later.asked) {
            highest = highest.filter(|(highest, _)| *highest >= over.0).or(Some(over));
        }
        Some([highest.filter(|(highest, _)| *highest > rank)?, (rank, later)])
    })
}

impl Reply {
    /// How many numbers its collections hold.
    pub(crate) fn value_count(&self) -> usize {
        match self {
            Self::Values(values) => values.len(),
            Self::List(values) => values.len(),
            Self::Lists(lists) => lists.iter().map(Vec::len).sum(),
            Self::Balances(balances) => balances.len(),
            Self::Done | Self::Rejected | Self::Value(_) | Self::Token(_) | Self::Refused | Self::Unknown => {
                0
            }
        }
    }
}
