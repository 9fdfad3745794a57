//! Why a call was refused: one type, with codes for callers.
//!
//! Spec: src/core/spec/netting.md, Refusals.

use alloc::string::String;

use serde::{Deserialize, Serialize};

use super::movement::MovementError;
use super::names::{Account, Key, Scope, SessionId};
use super::plan::Overflow;
use super::store::Reason;
use crate::id::NodeId;

/// Why a call was refused. It had no effect, unless the variant says otherwise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum NettingError {
    /// Another node writes the scope: send it there.
    #[error("scope {scope:?} belongs to {owner}, not to {node}: send it there")]
    Misrouted {
        /// What was to be written.
        scope: Scope,
        /// Who writes it.
        owner: NodeId,
        /// Who was asked.
        node: NodeId,
    },
    /// The legs have a fault of form.
    #[error("{0}")]
    Malformed(MovementError),
    /// The legs do not balance.
    #[error("{0}")]
    Unbalanced(MovementError),
    /// The key names another movement.
    #[error(
        "key {0} was used in this scope for another movement: a retry has the same legs, another movement another key"
    )]
    Conflict(Key),
    /// A wallet does not have the money that the movement takes from it. The answer is kept under the key.
    #[error("a wallet cannot pay movement {key}: to try again later, use a new key")]
    InsufficientFunds {
        /// Which movement.
        key: Key,
    },
    /// A wallet can pay the movement once a session is settled that gives it the money, or the movement follows an
    /// undecided one in its batch. The key is free.
    #[error(
        "a wallet can pay movement {0} once the session is settled that gives it the money, or an earlier movement of \
         its batch is undecided, or the wallet is locked in the database: make the same call again"
    )]
    Pending(Key),
    /// The session takes no movements any more.
    #[error("session {0} takes no movements any more: record again, under the same key, in the next one")]
    Settled(SessionId),
    /// No session has this name.
    #[error("there is no session {0}")]
    UnknownSession(SessionId),
    /// The journal is not what was written. Nothing of the session is posted until somebody has looked at it.
    #[error("the journal of session {session} was altered: entry {seq} is missing, or does not follow")]
    ChainBroken {
        /// Which session.
        session: SessionId,
        /// The first entry that does not fit, or is missing.
        seq: u64,
    },
    /// The balance of an account is not what was written. Nothing is done with it until somebody has looked.
    #[error(
        "the balance of {0} was altered behind the ledger's back: reconcile restores it from its postings"
    )]
    Altered(Account),
    /// A sum or a balance left its range.
    #[error("session {session} cannot be posted: {what}")]
    Overflow {
        /// Which session.
        session: SessionId,
        /// Which sum.
        what: String,
    },
    /// The store did not answer: it may or may not have carried out the request. Repeat the same call to find out.
    #[error("the store did not answer, and may have done it: make the same call again, with the same key")]
    Unavailable,
    /// The store no longer has what it had reported about a session. What remains of it still has to be settled.
    #[error(
        "the store lost part of session {0} that it had told of, as when a copy takes over that lagged: settle it again"
    )]
    Lost(SessionId),
    /// The node has no netting.
    #[error("this node has no netting: set enabled and nodes in [netting], the same on every node")]
    Off,
    /// The node has left, or is leaving. The movement was not handed in.
    #[error("this node has departed: make the same call to it when it is back, or to the scope's next owner")]
    Departed,
    /// More calls wait for the store than may.
    #[error(
        "{0} movements of this scope wait for the store already: make the same call again a little later"
    )]
    Busy(usize),
    /// The store's answer does not match the request.
    #[error("the store gave an answer that does not belong to the request: please report this as a bug")]
    Confused,
}

impl NettingError {
    /// The code that travels, stable over versions.
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Misrouted { .. } => "SESSION.MISROUTED",
            Self::Malformed(_) => "OP.MALFORMED",
            Self::Unbalanced(_) => "LEDGER.UNBALANCED",
            Self::Conflict(_) => "OP.CONFLICT",
            Self::InsufficientFunds { .. } => "INSUFFICIENT_FUNDS",
            Self::Pending(_) => "FUNDS.PENDING",
            Self::Settled(_) => "SESSION.SETTLED",
            Self::UnknownSession(_) => "SESSION.UNKNOWN",
            Self::ChainBroken { .. } => "CHAIN.BROKEN",
            Self::Altered(_) => "LEDGER.ALTERED",
            Self::Overflow { .. } => "LEDGER.OVERFLOW",
            Self::Unavailable | Self::Busy(_) => "STORE.UNAVAILABLE",
            Self::Lost(_) => "STORE.LOST",
            Self::Off => "NETTING.OFF",
            Self::Departed => "NODE.DEPARTED",
            Self::Confused => "STORE.CONFUSED",
        }
    }

    pub(super) fn rejected(key: &Key, reason: Reason) -> Self {
        match reason {
            Reason::InsufficientFunds => Self::InsufficientFunds { key: key.clone() },
            // Balances are checked when movements are posted, not when they are recorded.
            Reason::Overflow => Self::Confused,
        }
    }

    pub(super) fn overflow(session: &SessionId, why: &Overflow) -> Self {
        Self::Overflow { session: session.clone(), what: alloc::format!("{why}") }
    }
}

impl From<MovementError> for NettingError {
    fn from(why: MovementError) -> Self {
        if why.is_unbalanced() { Self::Unbalanced(why) } else { Self::Malformed(why) }
    }
}
