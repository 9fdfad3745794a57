//! The contract of the store: requests and answers, each request one transaction and safe to repeat. Only a
//! reconcile may take several.
//!
//! A store may be slow, away, or lose the answer to something that it did. Nothing here says which of these happened:
//! a caller without an answer asks again, and learns the result of the first attempt. So a request names everything
//! that it creates (session, key, posting), and if it already exists, the store answers without doing it twice.
//!
//! The store's clock stamps movements and determines a session's age. Nodes' clocks do not matter.
//!
//! [`memory`] is the contract as code: other stores are compared with it, and with [`contract`].
//!
//! Absent: SQL, connections, and time-outs.
//!
//! Spec: src/core/spec/netting.md, Store.

pub mod contract;
pub mod memory;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};

use super::movement::{Leg, Link, Movement};
use super::names::{Account, Currency, Key, Scope, SessionId};
use crate::id::NodeId;

/// How far a session has come. It never goes back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// It takes movements.
    Open,
    /// It takes none any more; chunks are posted.
    Netting,
    /// A chunk was refused: chunks are undone, and movements posted one by one.
    Replaying,
    /// Everything is decided, and nothing reserved for it.
    Settled,
}

impl Phase {
    /// Its name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Netting => "netting",
            Self::Replaying => "replaying",
            Self::Settled => "settled",
        }
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// What became of a movement for good.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It is in the ledger, once.
    Posted,
    /// It is not, and never will be.
    Rejected(Reason),
}

/// Why a movement was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// A wallet does not have the money that it would have to give.
    InsufficientFunds,
    /// An account would have more, or owe more, than an amount holds.
    Overflow,
}

/// What the store makes of one movement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It is durable, and will be posted or rejected; `outcome` once that is decided.
    Accepted {
        /// The session that has it; another than the one asked when the key was known.
        session: SessionId,
        /// Its number there, from 1.
        seq: u64,
        /// Its final result, once there is one.
        outcome: Option<Outcome>,
    },
    /// It was refused for good, under its key.
    Rejected(Reason),
    /// The balance of this wallet is not what was written. Nothing was kept.
    Altered(Account),
    /// A wallet can pay it only once another session is settled that gives it the money, or it follows an undecided
    /// movement in its caller's batch. Nothing was kept.
    Pending,
    /// The key names another movement.
    Conflict,
    /// The session takes no movements any more.
    Closed,
}

/// A movement in the journal of a session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Its number in the session, from 1.
    pub seq: u64,
    /// What moves.
    pub movement: Movement,
    /// The chain's link, over it and all before.
    pub link: Link,
    /// What became of it, once that is decided.
    pub outcome: Option<Outcome>,
}

/// A session and all it accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// How far it has come.
    pub phase: Phase,
    /// The width of its chunks, once it is closed.
    pub chunk_width: Option<u16>,
    /// How many movements it accepted.
    pub taken: u64,
    /// The last link of its chain.
    pub head: Link,
    /// What it accepted, by number.
    pub entries: Vec<Entry>,
}

/// What the chunks of a settle follow from: two settles with the same have the same chunks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Basis {
    /// The last link of the journal.
    pub head: Link,
    /// The width of chunks.
    pub chunk_width: u16,
}

/// A session that is not settled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unsettled {
    /// Which.
    pub session: SessionId,
    /// How far it has come.
    pub phase: Phase,
    /// How long ago its newest movement came, or it was opened, in milliseconds of the store's clock.
    pub age_ms: u64,
}

/// How a session was settled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// All its movements at once, as positions.
    Netted,
    /// One by one, since a position could not be paid.
    Replayed,
}

/// What a settled session came to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// How it was settled.
    pub mode: Mode,
    /// Postings in the ledger that are this session's, undone ones and their undoing included.
    pub postings: u64,
    /// The movements that were rejected, by number.
    pub rejected: Vec<Rejection>,
    /// The last link of its chain.
    pub journal_head: Link,
    /// Movements that are in the ledger.
    pub netted: u64,
}

/// A settled session, by when it was settled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettledSession {
    /// Its number among all that were settled, from 1.
    pub number: u64,
    /// Its name.
    pub session: SessionId,
    /// What it came to.
    pub report: Report,
}

/// Most settled sessions of one answer.
pub const SETTLED_MAX: u32 = 100;

/// A movement that was accepted and could not be posted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    /// Its key.
    pub key: Key,
    /// Why.
    pub reason: Reason,
}

/// What an account has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Balance {
    /// In the ledger, in minor units.
    pub minor: i64,
    /// Of it, promised to movements that are not settled.
    pub reserved: i64,
}

/// One posting in the statement of an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// Its number in the statement, from 1.
    pub number: u64,
    /// The name of the posting.
    pub posting: String,
    /// What it gave the account, in minor units; below zero if it took.
    pub minor: i64,
    /// What the account had then.
    pub balance: i64,
    /// When, in Unix milliseconds of the store's clock; never before the line above it.
    pub at_ms: i64,
}

/// Most lines of one answer.
pub const LINES_MAX: u32 = 1_000;

/// Balances by account and currency.
pub type Balances = BTreeMap<Account, BTreeMap<Currency, Balance>>;

/// Most accounts of one answer.
pub const ACCOUNTS_MAX: usize = 1_000;

/// Accounts to look at, at most [`ACCOUNTS_MAX`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Accounts {
    /// These.
    Named(Vec<Account>),
    /// Those whose names follow on this one; the first ones without.
    After(Option<Account>),
}

/// One transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Opens a session, and closes the one that its scope has: [`Answer::Opened`].
    Open {
        /// Its name, never used before.
        session: SessionId,
        /// Whose.
        scope: Scope,
        /// Who writes.
        node: NodeId,
    },
    /// Takes movements, each or none: [`Answer::Verdicts`], in their order.
    Accept {
        /// Into which session.
        session: SessionId,
        /// At most a batch.
        movements: Vec<Movement>,
    },
    /// Ends the taking: [`Answer::Closed`], or [`Answer::Young`].
    Close {
        /// Which.
        session: SessionId,
        /// Kept unless one was kept before.
        chunk_width: u16,
        /// Only if its newest movement is older than so many milliseconds, by the store's clock.
        older_than_ms: Option<u64>,
    },
    /// Reads a session: [`Answer::Journal`].
    Journal {
        /// Which.
        session: SessionId,
    },
    /// Posts a chunk, while netting: [`Answer::Post`]. A refusal sets replaying.
    PostChunk {
        /// Of which session.
        session: SessionId,
        /// Which, from 0.
        chunk: u32,
        /// What it was planned from.
        basis: Basis,
        /// Its legs, balanced.
        legs: Vec<Leg>,
    },
    /// Undoes a chunk, while replaying: [`Answer::Post`].
    PostComp {
        /// Of which session.
        session: SessionId,
        /// Which, from 0.
        chunk: u32,
    },
    /// Posts a movement, or rejects it, while replaying: [`Answer::Post`], or [`Answer::ChainBroken`].
    ReplayOne {
        /// Of which session.
        session: SessionId,
        /// Which, from 1.
        seq: u64,
    },
    /// Settles a session of which every chunk is posted, or every movement decided: [`Answer::Finished`], or
    /// [`Answer::Unfinished`], or [`Answer::ChainBroken`].
    Finish {
        /// Which.
        session: SessionId,
        /// What its chunks were planned from.
        basis: Basis,
        /// How many there are.
        chunks: u32,
    },
    /// Looks at sessions that are not settled, those first that were not looked at for longest: [`Answer::Unsettled`].
    ListUnsettled {
        /// At most so many.
        limit: u32,
        /// Whether they come last from now on. Who only looks leaves the turn to the sweeps.
        takes_turn: bool,
    },
    /// Reads all unsettled sessions that a node has opened, in any boot: [`Answer::Unsettled`]. It changes no turn.
    ListOwn {
        /// Which node.
        node: NodeId,
    },
    /// Rebuilds what is reserved from the journals: [`Answer::Reconciled`].
    Reconcile,
    /// Posts a movement outside of netting, once: [`Answer::Post`]. What is reserved does not hinder it.
    Transfer(Movement),
    /// Credits an account with what was issued and was not credited before: [`Answer::Credited`]. Nothing is ever taken
    /// back.
    Credit {
        /// Whom.
        account: Account,
        /// In what.
        currency: Currency,
        /// All that was ever issued, in minor units.
        issued: i64,
    },
    /// Reads what accounts have: [`Answer::Balances`]. An altered account has no balance in a page, and is the answer if it
    /// was named.
    Balances(Accounts),
    /// Reads what changed the balance of an account, the latest first: [`Answer::Statement`].
    Statement {
        /// Whose.
        account: Account,
        /// In what.
        currency: Currency,
        /// Only up to this time, in Unix milliseconds: the first line then says what the account had.
        until_ms: Option<i64>,
        /// Only lines with a lower number.
        before: Option<u64>,
        /// At most so many, and at most [`LINES_MAX`].
        limit: u32,
    },
    /// Reads what was settled after a session, in that order: [`Answer::Settled`] of at most [`SETTLED_MAX`].
    Settled {
        /// The number of that session; 0 for all.
        after: u64,
    },
    /// Reads what became of a movement: [`Answer::Verdicts`] of one or none.
    Result {
        /// Whose.
        scope: Scope,
        /// Which.
        key: Key,
    },
}

impl Request {
    /// Whether it changes nothing.
    pub const fn is_read(&self) -> bool {
        match self {
            Self::Journal { .. }
            | Self::ListOwn { .. }
            | Self::Balances(_)
            | Self::Statement { .. }
            | Self::Settled { .. }
            | Self::Result { .. } => true,
            Self::Open { .. }
            | Self::Accept { .. }
            | Self::Close { .. }
            | Self::PostChunk { .. }
            | Self::PostComp { .. }
            | Self::ReplayOne { .. }
            | Self::Finish { .. }
            | Self::ListUnsettled { .. }
            | Self::Reconcile
            | Self::Transfer(_)
            | Self::Credit { .. } => false,
        }
    }

    /// Its name.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Open { .. } => "open",
            Self::Accept { .. } => "accept",
            Self::Close { .. } => "close",
            Self::Journal { .. } => "journal",
            Self::PostChunk { .. } => "post_chunk",
            Self::PostComp { .. } => "post_comp",
            Self::ReplayOne { .. } => "replay_one",
            Self::Finish { .. } => "finish",
            Self::ListUnsettled { .. } => "list_unsettled",
            Self::ListOwn { .. } => "list_own",
            Self::Reconcile => "reconcile",
            Self::Transfer(_) => "transfer",
            Self::Credit { .. } => "credit",
            Self::Balances(_) => "balances",
            Self::Statement { .. } => "statement",
            Self::Settled { .. } => "settled",
            Self::Result { .. } => "result",
        }
    }
}

/// What the store did, or found done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// The session is there.
    Opened {
        /// The session of the scope that it closed.
        superseded: Option<SessionId>,
    },
    /// What became of each movement.
    Verdicts(Vec<Verdict>),
    /// It takes no movements any more.
    Closed {
        /// How far it has come.
        phase: Phase,
        /// The width of its chunks.
        chunk_width: u16,
    },
    /// Its newest movement is not old enough; nothing was done.
    Young,
    /// All of it.
    Journal(Journal),
    /// What became of a posting.
    Post(Post),
    /// It is settled.
    Finished(Report),
    /// Not everything is posted or decided; nothing was done.
    Unfinished {
        /// How far it has come.
        phase: Phase,
    },
    /// Sessions that are not settled, by whose turn it is.
    Unsettled(Vec<Unsettled>),
    /// What is reserved is exact.
    Reconciled {
        /// Accounts looked at, each in one currency.
        accounts: u64,
        /// Of these, the ones that were wrong.
        adjusted: u64,
        /// Sessions that were open meanwhile.
        open: u64,
    },
    /// What was issued is credited; this much of it, in minor units, just now.
    Credited {
        /// 0 if there was nothing new.
        minor: i64,
    },
    /// What accounts have.
    Balances(Balances),
    /// What changed the balance of an account, the latest first.
    Statement(Vec<Line>),
    /// Sessions, by when they were settled.
    Settled(Vec<SettledSession>),
    /// The balance of this account is not what was written; nothing was done.
    Altered(Account),
    /// No session has this name.
    UnknownSession,
    /// The name is taken by something else; nothing was done.
    NameTaken,
    /// A balance would leave its range; nothing was done. Only undoing a chunk, a transfer and a credit are told this.
    Overflow,
    /// The journal is not what was written, from this entry on; nothing was done.
    ChainBroken {
        /// The first entry that does not follow, or is missing.
        seq: u64,
    },
}

/// What became of a posting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Post {
    /// It is in the ledger.
    Posted,
    /// It was in the ledger before.
    Already,
    /// A wallet has not got what it would have to give, or an account would be beyond an amount. A chunk has set the
    /// session replaying; a movement is rejected; a transfer is refused for good, under its key.
    Refused,
    /// There is no such chunk in the ledger, so there is nothing to undo.
    Nothing,
    /// The session is in another phase; nothing was done.
    Phase(Phase),
    /// The store has not got what this follows from, though it has told of it: movements that a chunk was planned from,
    /// or the step before. Nothing was done.
    Lost,
}

/// Nobody knows what the store did, if anything. Ask again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("the store did not answer")]
pub struct Unavailable;

/// The first entry that does not follow from those before it, is missing, or is too many, by its place: of a session
/// that took so many, and whose last link is this.
pub fn first_broken<'a>(entries: impl IntoIterator<Item = &'a Entry>, taken: u64, head: Link) -> Option<u64> {
    let (mut last, mut link) = (0, Link::GENESIS);
    for (seq, entry) in (1..).zip(entries) {
        link = link.then(&entry.movement);
        if entry.seq != seq || entry.link != link || seq > taken {
            return Some(seq);
        }
        last = seq;
    }
    if last < taken { Some(last + 1) } else { (link != head).then_some(last) }
}

/// The name of a chunk's posting.
pub fn chunk_id(session: &SessionId, chunk: u32) -> String {
    format!("net_{session}_c{chunk}")
}

/// The session that a posting belongs to, by its name; none for a transfer or a credit.
pub fn session_of(posting: &str) -> Option<SessionId> {
    let chunk = posting.strip_prefix("net_").map(|name| name.strip_suffix("_comp").unwrap_or(name));
    let session = match chunk {
        Some(chunk) => chunk.rsplit_once("_c"),
        None => posting.strip_prefix("mv_")?.rsplit_once('_'),
    };
    SessionId::new(session?.0).ok()
}

/// The name of what undoes a chunk.
pub fn comp_id(session: &SessionId, chunk: u32) -> String {
    format!("net_{session}_c{chunk}_comp")
}

/// The name of a posting outside of netting.
pub fn transfer_id(key: &Key) -> String {
    format!("tx_{key}")
}

/// The name of the posting after which so much is credited of what was issued, in minor units.
pub fn issued_id(currency: &Currency, credited: i64) -> String {
    format!("issued_{currency}_{credited}")
}

/// The name of a movement's own posting.
pub fn movement_id(session: &SessionId, seq: u64) -> String {
    format!("mv_{session}_{seq}")
}
