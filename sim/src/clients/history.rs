//! Who asked what, when, and what came back.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::{HostIx, Instant};

/// What a client asks. A set has one key, 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Call {
    /// Put this value under this key, or into the set.
    Write(u64, u64),
    /// What is under this key, or in the set?
    Read(u64),
}

impl Call {
    /// What it is about.
    pub const fn key(self) -> u64 {
        match self {
            Self::Write(key, _) | Self::Read(key) => key,
        }
    }
}

/// What a response means.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// It was written.
    Written,
    /// This is under the key; `None` when nothing was ever written.
    Value(Option<u64>),
    /// These are in the set.
    Values(BTreeSet<u64>),
    /// Nothing was done, and nothing will be: somebody else leads, say. The client asks the next node.
    Refused,
    /// Nobody can tell whether it was done, as after an error in the middle. The client asks the next node.
    Unknown,
}

/// One request of a client. A client asks one thing at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operation {
    /// Who asked. One that gives up waiting is another client from then on, as its request may still be carried out.
    pub client: usize,
    /// The node that received the request.
    pub host: HostIx,
    /// The request.
    pub call: Call,
    /// When the request was sent.
    pub asked: Instant,
    /// What came back, and when. With none, nobody knows whether it was carried out.
    pub answer: Option<(Instant, Answer)>,
}

impl Operation {
    /// Whether it was refused: it took no part in anything.
    pub fn was_refused(&self) -> bool {
        matches!(self.answer, Some((_, Answer::Refused)))
    }

    /// When it was over; never, when nobody answered.
    pub(super) fn ended(&self) -> Instant {
        self.answer.as_ref().map_or(Instant::FAR_FUTURE, |(at, _)| *at)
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

/// The operations on each key, in the order of the history.
pub(super) fn by_key(history: &[Operation]) -> BTreeMap<u64, Vec<&Operation>> {
    let mut by_key: BTreeMap<u64, Vec<&Operation>> = BTreeMap::new();
    for operation in history {
        by_key.entry(operation.call.key()).or_default().push(operation);
    }
    by_key
}
