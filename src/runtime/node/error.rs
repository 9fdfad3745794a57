//! Why a call of the netting failed, and whether to repeat it.
//!
//! Spec: src/core/spec/netting.md, Refusals.

use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::names::{Account, Currency, Key, Scope};
use firedrill_core::netting::store::ACCOUNTS_MAX;

/// Most postings that a message names.
const NAMED_MAX: usize = 20;

/// Why a call failed. Most callers need only [`code`](Self::code) and [`retry`](Self::retry).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CallError {
    /// The netting refused the call, or the store did not answer.
    #[error(transparent)]
    Netting(#[from] NettingError),
    /// The node has found its store to be the wrong one, for this reason.
    #[error("this node refuses its store, so this request has changed nothing: {0}")]
    StoreRefused(&'static str),
    /// The row of a movement is not what was written. Do not pay again under another key.
    #[error("movement {key:?} of scope {scope:?} was altered in the database, so its result is not known")]
    #[non_exhaustive]
    MovementAltered {
        /// The scope of the movement.
        scope: Scope,
        /// Its key.
        key: Key,
    },
    /// The transfer with this key would take a balance out of its range.
    #[error("with transfer {0:?}, the balance of an account would exceed its range")]
    TransferOverflow(Key),
    /// A reconcile has stopped, because it would drop postings.
    #[error(
        "statements such as that of {account} lack postings, which balances restored from them would drop: {}",
        first_of(postings)
    )]
    #[non_exhaustive]
    PostingsUnlisted {
        /// The first account that is affected.
        account: Account,
        /// The names of the postings.
        postings: Vec<String>,
    },
    /// The lines that were asked for have left the database.
    #[error(
        "the statement of {account} in {currency} has left the database before line {first_line}, which is from {at_ms}"
    )]
    #[non_exhaustive]
    StatementArchived {
        /// The account of the statement.
        account: Account,
        /// Its currency.
        currency: Currency,
        /// The number of the oldest line that remains.
        first_line: u64,
        /// The time of that line, in Unix milliseconds.
        at_ms: i64,
    },
    /// The store does not have the settled session that a follower saw last.
    #[error(
        "the settled session that you saw as number {number} is not in this store: it was restored, or is another"
    )]
    #[non_exhaustive]
    HistoryChanged {
        /// The number in the follower's cursor.
        number: u64,
        /// The last number that both have in common, if that is known. Otherwise, follow from the start.
        resume: Option<u64>,
    },
    /// A request for balances names too many accounts.
    #[error("more than {ACCOUNTS_MAX} accounts are named: ask for them in several calls")]
    TooManyAccounts,
    /// The ledger's database has an encoding other than UTF-8, and cannot store a name in the call.
    #[error("{name:?} cannot be stored, because the encoding of the ledger's database lacks {character:?}")]
    #[non_exhaustive]
    Unstorable {
        /// The account, currency, key, scope or session.
        name: String,
        /// Its first character that the encoding lacks.
        character: char,
    },
    /// Take-over is active, so the node list cannot be set by hand.
    #[error("take-over is active, so the node list follows the heartbeats in the database")]
    ListManaged,
    /// A node cannot be evicted or readmitted.
    #[error("the eviction of {node} was not changed: {reason}")]
    #[non_exhaustive]
    EvictionRefused {
        /// The node that was named.
        node: NodeId,
        /// Why not, and what to do.
        reason: String,
    },
}

/// What to do after a [`CallError`]. Repeating a call with the same key is always safe; this says whether it can help.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Retry {
    /// Repeat the call after a pause, with the same key. Under a new key, the money may move twice.
    SameKey,
    /// Make the same call on the scope's [owner](super::NodeHandle::owner).
    AtOwner,
    /// The same call fails again, at least until an operator has acted.
    Never,
}

impl CallError {
    /// The code that the HTTP API uses for the same failure, such as `SESSION.MISROUTED`. It is stable across versions.
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Netting(why) => why.code(),
            Self::StoreRefused(_) => "STORE.UNAVAILABLE",
            Self::MovementAltered { .. } => "CHAIN.BROKEN",
            Self::TransferOverflow(_) => "LEDGER.OVERFLOW",
            Self::PostingsUnlisted { .. } => "LEDGER.ALTERED",
            Self::StatementArchived { .. } => "STATEMENT.ARCHIVED",
            Self::HistoryChanged { .. } => "HISTORY.CHANGED",
            Self::TooManyAccounts | Self::Unstorable { .. } => "OP.MALFORMED",
            Self::ListManaged => "LIST.MANAGED",
            Self::EvictionRefused { .. } => "EVICTION.REFUSED",
        }
    }

    /// Whether and where to repeat the call.
    pub const fn retry(&self) -> Retry {
        use NettingError::{Busy, Departed, Lost, Misrouted, Pending, Settled, Unavailable};

        match self {
            Self::Netting(Misrouted { .. }) => Retry::AtOwner,
            Self::Netting(Unavailable | Busy(_) | Lost(_) | Pending(_) | Settled(_) | Departed)
            | Self::StoreRefused(_) => Retry::SameKey,
            Self::Netting(_)
            | Self::MovementAltered { .. }
            | Self::TransferOverflow(_)
            | Self::PostingsUnlisted { .. }
            | Self::StatementArchived { .. }
            | Self::HistoryChanged { .. }
            | Self::ListManaged
            | Self::EvictionRefused { .. }
            | Self::Unstorable { .. }
            | Self::TooManyAccounts => Retry::Never,
        }
    }

    /// Whether the call may have taken effect all the same. Even if it has not, an earlier attempt with its key may have.
    pub const fn is_outcome_unknown(&self) -> bool {
        use NettingError::{ChainBroken, Confused, Lost, Unavailable};

        matches!(
            self,
            Self::Netting(Unavailable | Lost(_) | Confused | ChainBroken { .. })
                | Self::MovementAltered { .. }
        )
    }
}

/// An answer that does not belong to its request.
pub(super) const CONFUSED: CallError = CallError::Netting(NettingError::Confused);
pub(super) const UNAVAILABLE: CallError = CallError::Netting(NettingError::Unavailable);

fn first_of(postings: &[String]) -> String {
    let (named, more) = postings.split_at(postings.len().min(NAMED_MAX));
    let named = named.join(", ");
    if more.is_empty() { named } else { format!("{named}, and {} more", more.len()) }
}
