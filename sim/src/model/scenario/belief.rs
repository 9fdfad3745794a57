//! What nodes hold for true, as far as people are told of it.

use firedrill_world::HostIx;

use crate::model::file::Kind;
use crate::model::text::say;

/// What a node holds for true of one subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Belief {
    /// Some of the hosts, in any order.
    Hosts(Vec<HostIx>),
    /// A whole number.
    Number(u64),
    /// A word or two.
    Text(String),
    /// Yes or no.
    Truth(bool),
}

impl Belief {
    /// As a story says it.
    pub fn say<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> String {
        match self {
            Self::Hosts(hosts) => say::names(hosts.iter().map(|host| name(*host))),
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text.clone(),
            Self::Truth(truth) => truth.to_string(),
        }
    }
}

/// Sorts of beliefs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sort {
    /// Some of the hosts.
    Hosts,
    /// A whole number.
    Number,
    /// A word or two.
    Text,
    /// One of these words.
    Word(&'static [&'static str]),
    /// Yes or no.
    Truth,
}

impl Sort {
    /// How a value of it is written.
    pub const fn kind(self) -> Kind {
        match self {
            Self::Hosts => Kind::HOSTS,
            Self::Number => Kind::count(0, i64::MAX.unsigned_abs()),
            Self::Text => Kind::TEXT,
            Self::Word(words) => Kind::choice(words),
            Self::Truth => Kind::BOOL,
        }
    }

    /// Whether a belief is of this sort.
    pub const fn is_of(self, belief: &Belief) -> bool {
        matches!(
            (self, belief),
            (Self::Hosts, Belief::Hosts(_))
                | (Self::Number, Belief::Number(_))
                | (Self::Text | Self::Word(_), Belief::Text(_))
                | (Self::Truth, Belief::Truth(_))
        )
    }
}
