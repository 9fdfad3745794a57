//! Who succeeds a silent issuer: a pure function of what a node knows at the end of an election round.
//!
//! In a round, a node asks the holder and every ranked candidate;
//! [`Round`] keeps the answers that arrived in time, and [`elect`] decides. With the same facts it decides the same on
//! every node, so of the nodes that agree on the answers, at most one promotes itself. Nodes that do not agree, on two
//! sides of a cut, may both promote themselves: the spine merges afterwards, or a fence prevents it.
//!
//! Absent: a clock, a memory, messages. The machine measures silence, sends the questions and keeps the promotion
//! until it is sealed.
//!
//! Spec: src/core/spec/issuance.md, Election.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::present::Clock;
use super::spine::Fold;
use super::window::{Epoch, Window};
use crate::id::NodeId;
use crate::time::{Duration, Instant, WallTime};

/// Everything an election depends on.
#[derive(Debug, Clone)]
pub struct Ballot<'a> {
    /// Whether failover is configured.
    pub failover: bool,
    /// This node.
    pub me: &'a NodeId,
    /// The configured issuer, which begins.
    pub configured: &'a NodeId,
    /// Whether this node's role is issuer: the holder, promoted, or the configured issuer of a spine without lease.
    pub is_issuer: bool,
    /// Whether the boot grace still runs.
    pub in_boot_grace: bool,
    /// The spine as this node has it.
    pub fold: &'a Fold,
    /// The last window that is not in the future, where this node can tell: a tip beyond it says nothing.
    pub horizon: Option<Window>,
    /// The windows of rows that were set aside here: a peer that learned the time later may count them for its tip.
    pub set_aside: &'a BTreeSet<Window>,
    /// How long the tip has not advanced here, counted from this boot at the earliest.
    pub silence: Duration,
    /// How long it may stand still before the holder may be replaced (`silence_z`).
    pub silence_max: Duration,
    /// The candidates.
    pub field: &'a Field,
    /// Whether this node itself could seal.
    pub own: Fitness,
    /// What the others answered in this round ([`Round::outcome`]); an entry for this node is ignored.
    pub answers: &'a BTreeMap<NodeId, Answer>,
    /// The electorate of this node's configuration.
    pub electorate: &'a Electorate,
    /// What the fence says about a promotion.
    pub consent: Consent,
}

/// What a fence says about a promotion of this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consent {
    /// No fence: nobody is asked.
    NotNeeded,
    /// A majority has granted this epoch, and the grants have not expired.
    Granted(Epoch),
    /// A majority has not; the next step is to ask.
    Missing {
        /// Electors that granted.
        granted: usize,
        /// Electors that must.
        needed: usize,
    },
}

/// The decision of an election, and the facts behind it. Displays as the decision's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    /// Failover is not configured.
    Disabled,
    /// This node is the issuer.
    IsHolder,
    /// This node started too recently to judge.
    BootGrace,
    /// There are no rows: the configured issuer has to begin, unless it says that it cannot.
    SpineEmptyBootstrapOnly,
    /// Fewer than two candidates are known: there is nobody to have won against.
    FieldOfOne {
        /// How many are known.
        candidates: usize,
    },
    /// Rows still arrive.
    TipAdvancing {
        /// How long ago the last one did.
        silence: Duration,
        /// How long there must have been none.
        needed: Duration,
    },
    /// The holder answered and is fit.
    HolderReachable {
        /// The holder.
        holder: NodeId,
    },
    /// Another node knows more of the spine than this one.
    SpineBehind {
        /// Who.
        peer: NodeId,
        /// The tip it has.
        tip: Option<Window>,
        /// The epoch it knows.
        epoch: Option<Epoch>,
    },
    /// No candidate is both fit and reachable, this node included.
    NoFitCandidate {
        /// Why this node is not, when it is a candidate itself.
        own: Option<Unfit>,
    },
    /// Another candidate comes first.
    SuccessorIs {
        /// Which.
        successor: NodeId,
    },
    /// This node is the successor, but a majority has not granted it.
    NoMajority {
        /// The epoch that it asks for, at least.
        epoch: Epoch,
        /// Electors that granted.
        granted: usize,
        /// Electors that must.
        needed: usize,
    },
    /// This node is the successor.
    Promote {
        /// The epoch that it seals with.
        epoch: Epoch,
    },
}

impl Decision {
    /// The decisions by name, in the order in which their conditions are tried.
    pub const NAMES: [&'static str; 12] = [
        "disabled",
        "is_holder",
        "boot_grace",
        "spine_empty_bootstrap_only",
        "field_of_one",
        "tip_advancing",
        "holder_reachable",
        "spine_behind",
        "no_fit_candidate",
        "successor_is",
        "no_majority",
        "promote",
    ];

    /// Which of [`Decision::NAMES`] it is.
    pub const fn index(&self) -> usize {
        match self {
            Self::Disabled => 0,
            Self::IsHolder => 1,
            Self::BootGrace => 2,
            Self::SpineEmptyBootstrapOnly => 3,
            Self::FieldOfOne { .. } => 4,
            Self::TipAdvancing { .. } => 5,
            Self::HolderReachable { .. } => 6,
            Self::SpineBehind { .. } => 7,
            Self::NoFitCandidate { .. } => 8,
            Self::SuccessorIs { .. } => 9,
            Self::NoMajority { .. } => 10,
            Self::Promote { .. } => 11,
        }
    }

    /// Whether it stands whatever others would answer: then nobody has to be asked.
    pub const fn needs_no_answer(&self) -> bool {
        self.index() <= 5
    }

    /// Whether two decisions are the same for people, whatever their facts: equal names.
    pub fn same_as(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::SuccessorIs { successor: one }, Self::SuccessorIs { successor: two }) => one == two,
            _ => self.index() == other.index(),
        }
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::NAMES[self.index()])?;
        if let Self::SuccessorIs { successor } = self { write!(f, "_{successor}") } else { Ok(()) }
    }
}

/// Decides one election. The conditions are checked in the order of [`Decision`]; the first that fails is the
/// decision.
pub fn elect(ballot: &Ballot<'_>) -> Decision {
    cannot_vote(ballot)
        .or_else(|| holder_stands(ballot))
        .or_else(|| spine_behind(ballot))
        .unwrap_or_else(|| successor(ballot))
}

/// What keeps this node from judging at all.
fn cannot_vote(ballot: &Ballot<'_>) -> Option<Decision> {
    let candidates = ballot.field.len();
    if !ballot.failover {
        Some(Decision::Disabled)
    } else if ballot.is_issuer {
        Some(Decision::IsHolder)
    } else if ballot.in_boot_grace {
        Some(Decision::BootGrace)
    } else if ballot.fold.is_empty() && ballot.answer(ballot.configured).is_none_or(|answer| answer.fit) {
        Some(Decision::SpineEmptyBootstrapOnly)
    } else if candidates <= 1 {
        Some(Decision::FieldOfOne { candidates })
    } else {
        None
    }
}

/// The holder is alive, according to rows or its own answer.
fn holder_stands(ballot: &Ballot<'_>) -> Option<Decision> {
    let (silence, needed) = (ballot.silence, ballot.silence_max);
    if silence <= needed {
        return Some(Decision::TipAdvancing { silence, needed });
    }
    let holder = &ballot.fold.lease.as_ref()?.holder;
    let stands = ballot.answer(holder).is_some_and(|answer| answer.fit);
    stands.then(|| Decision::HolderReachable { holder: holder.clone() })
}

/// Anybody's answer counts, whoever may become issuer.
fn spine_behind(ballot: &Ballot<'_>) -> Option<Decision> {
    let epoch = ballot.fold.lease.as_ref().map(|lease| lease.epoch);
    let is_news = |tip: &Window| {
        ballot.horizon.is_none_or(|horizon| *tip <= horizon) && !ballot.set_aside.contains(tip)
    };
    let knows_more = |answer: &Answer| answer.tip.filter(is_news) > ballot.fold.tip || answer.epoch > epoch;
    let (peer, answer) = ballot.counted().find(|(_, answer)| knows_more(answer))?;
    Some(Decision::SpineBehind { peer: peer.clone(), tip: answer.tip, epoch: answer.epoch })
}

/// The first ranked candidate that is fit and reachable, other than the holder that is being replaced.
fn successor(ballot: &Ballot<'_>) -> Decision {
    let holder = ballot.fold.lease.as_ref().map(|lease| &lease.holder);
    let first =
        ballot.field.ranked().find(|candidate| Some(*candidate) != holder && ballot.is_fit(candidate));
    match first {
        None => Decision::NoFitCandidate {
            own: ballot.field.contains(ballot.me).then_some(ballot.own.err()).flatten(),
        },
        Some(first) if first != ballot.me => Decision::SuccessorIs { successor: first.clone() },
        Some(_) => promotion(ballot),
    }
}

fn promotion(ballot: &Ballot<'_>) -> Decision {
    // Legacy rows are those of the configured issuer, which would adopt them at 0.
    let epoch = ballot.fold.lease.as_ref().map_or(Epoch(0), |lease| lease.epoch).next();
    match ballot.consent {
        Consent::NotNeeded => Decision::Promote { epoch },
        Consent::Granted(granted) if granted >= epoch => Decision::Promote { epoch: granted },
        // Grants for a generation that the spine has meanwhile reached are worthless.
        Consent::Granted(_) => {
            Decision::NoMajority { epoch, granted: 0, needed: ballot.electorate.majority() }
        }
        Consent::Missing { granted, needed } => Decision::NoMajority { epoch, granted, needed },
    }
}

impl Ballot<'_> {
    /// The answers that count. With promises, an answer from a node with another electorate does not count; without
    /// promises it does, because a list that is being changed must not make a holder look silent.
    fn counted(&self) -> impl Iterator<Item = (&NodeId, &Answer)> {
        self.answers.iter().filter(|(id, answer)| {
            let fenced = self.consent != Consent::NotNeeded;
            *id != self.me && (!fenced || answer.electorate == self.electorate.digest())
        })
    }

    fn answer(&self, id: &NodeId) -> Option<&Answer> {
        self.counted().find(|(from, _)| *from == id).map(|(_, answer)| answer)
    }

    fn is_fit(&self, candidate: &NodeId) -> bool {
        if candidate == self.me {
            self.own.is_ok()
        } else {
            self.answer(candidate).is_some_and(|answer| answer.fit)
        }
    }
}

/// The candidates, ranked by the bytes of their ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field(Vec<NodeId>);

impl Field {
    /// This node and every member heard alive since this boot, including those that are down now, as far as eligible.
    ///
    /// With live members only, a cluster of two would never fail over: the dead one leaves the view before the silence
    /// is long enough, and a field of one remains.
    pub fn new<'a>(
        me: &NodeId,
        heard: impl IntoIterator<Item = &'a NodeId>,
        electorate: &Electorate,
    ) -> Self {
        let mut known: BTreeSet<NodeId> = heard.into_iter().cloned().collect();
        known.insert(me.clone());
        known.retain(|id| electorate.includes(id));
        known.into_iter().collect()
    }

    /// The candidates, first choice first.
    pub fn ranked(&self) -> impl Iterator<Item = &NodeId> {
        self.0.iter()
    }

    /// Whether a node may be chosen.
    pub fn contains(&self, id: &NodeId) -> bool {
        self.0.contains(id)
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The first one is the first choice.
impl FromIterator<NodeId> for Field {
    fn from_iter<I: IntoIterator<Item = NodeId>>(ranked: I) -> Self {
        Self(ranked.into_iter().collect())
    }
}

/// The nodes that may become issuer (`eligible`), and a digest that distinguishes two such lists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Electorate {
    members: BTreeSet<NodeId>,
    digest: ElectorateDigest,
}

/// Equal for equal lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ElectorateDigest(pub u64);

impl Electorate {
    /// The nodes of `eligible`; everybody when it is empty.
    pub fn new(eligible: BTreeSet<NodeId>) -> Self {
        let mut hash = Sha256::new();
        for member in &eligible {
            hash.update(member.as_str());
            hash.update("#"); // which no id holds
        }
        let [a, b, c, d, e, f, g, h, ..] = <[u8; 32]>::from(hash.finalize());
        let digest = ElectorateDigest(u64::from_be_bytes([a, b, c, d, e, f, g, h]));
        Self { members: eligible, digest }
    }

    /// Whether a node may become issuer.
    pub fn includes(&self, id: &NodeId) -> bool {
        self.members.is_empty() || self.members.contains(id)
    }

    /// The nodes named; none when everybody is eligible.
    pub const fn members(&self) -> &BTreeSet<NodeId> {
        &self.members
    }

    /// How many of those named are more than half of them.
    pub fn majority(&self) -> usize {
        self.members.len() / 2 + 1
    }

    /// What tells this list from others.
    pub const fn digest(&self) -> ElectorateDigest {
        self.digest
    }
}

/// What a node answers about itself when it is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// Whether it could seal ([`Condition::fitness`]).
    pub fit: bool,
    /// The tip it knows.
    pub tip: Option<Window>,
    /// The lease's epoch as it knows it.
    pub epoch: Option<Epoch>,
    /// The time on its wall clock.
    pub wall: WallTime,
    /// Which electorate it is configured with.
    pub electorate: ElectorateDigest,
}

/// How late a node may look at its round without having slept: its timers are never later than that.
const ROUND_SLACK: Duration = Duration::from_millis(250);

/// One election round: who was asked when, and who answered in time.
#[derive(Debug, Clone)]
pub struct Round {
    number: u64,
    asked_at: Instant,
    asked: BTreeSet<NodeId>,
    answers: BTreeMap<NodeId, Answer>,
    timeout: Duration,
}

/// The state of a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome<'a> {
    /// Answers may still come, until this moment.
    Waiting(Instant),
    /// Everybody answered, or the time for the others is up.
    Over(&'a BTreeMap<NodeId, Answer>),
    /// This node slept through its own round, so the silence of others means nothing. Ask again.
    Void,
}

impl Round {
    /// Begins a round. `number` is above that of every round before it in this boot.
    pub const fn begin(number: u64, now: Instant, asked: BTreeSet<NodeId>, timeout: Duration) -> Self {
        Self { number, asked_at: now, asked, answers: BTreeMap::new(), timeout }
    }

    /// The number that answers must carry.
    pub const fn number(&self) -> u64 {
        self.number
    }

    /// Who is asked.
    pub const fn asked(&self) -> &BTreeSet<NodeId> {
        &self.asked
    }

    /// Takes an answer. False when it is dropped: of another round, late, or from somebody not asked.
    pub fn record(&mut self, now: Instant, from: &NodeId, number: u64, answer: Answer) -> bool {
        let wanted = number == self.number && self.asked.contains(from) && now <= self.over_at();
        if wanted {
            self.answers.insert(from.clone(), answer);
        }
        wanted
    }

    /// Where the round stands.
    pub fn outcome(&self, now: Instant) -> Outcome<'_> {
        if now > self.over_at().after(ROUND_SLACK) {
            Outcome::Void
        } else if now >= self.over_at() || self.answers.len() == self.asked.len() {
            Outcome::Over(&self.answers)
        } else {
            Outcome::Waiting(self.over_at())
        }
    }

    /// When the time for answers is up.
    pub const fn over_at(&self) -> Instant {
        self.asked_at.after(self.timeout)
    }
}

/// Fit to seal, or why not.
pub type Fitness = Result<(), Unfit>;

/// Why a node cannot be expected to seal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unfit {
    /// It holds the lease, and no row of its own became durable for too long.
    Stalled,
    /// An operator paused it.
    Paused,
    /// Its disk does not take rows.
    DiskFails,
    /// Its wall clock is too far ahead of the present.
    ClockAhead,
    /// Its wall clock is too far behind the present.
    ClockBehind,
    /// Nothing confirms its wall clock.
    ClockUnconfirmed,
    /// Its wall clock is behind the tip, or before the genesis.
    ClockBehindTip,
    /// Most of the nodes that it knows have other settings.
    Outvoted,
    /// It lacks rows that a peer has, or had.
    LacksRows,
    /// It leaves the issuance to peers of release 0.1.6 until they are upgraded.
    OlderPeers,
}

impl fmt::Display for Unfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stalled => "its rows do not become durable",
            Self::Paused => "it is paused",
            Self::DiskFails => "its disk fails",
            Self::ClockAhead => "its clock is ahead of the time that others or its own uptime vouch for",
            Self::ClockBehind => "its clock is behind the time that others vouch for",
            Self::ClockUnconfirmed => "its clock is far above the tip, and nothing confirms it",
            Self::ClockBehindTip => "its clock is behind the tip",
            Self::Outvoted => "most nodes have other settings",
            Self::LacksRows => "it lacks rows that a peer has or had",
            Self::OlderPeers => "it leaves the issuance to the nodes that are not upgraded yet",
        })
    }
}

/// What a node's fitness depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Condition {
    /// Whether the fold names this node as holder.
    pub is_holder: bool,
    /// Whether a row of its own became durable in this boot.
    pub sealed: bool,
    /// How long ago a row of its own became durable, counted from this boot at the earliest.
    pub unsealed_for: Duration,
    /// `silence_z`.
    pub silence_max: Duration,
    /// Whether an operator paused it.
    pub paused: bool,
    /// Whether the disk takes writes: the last one neither failed nor hangs.
    pub disk_works: bool,
    /// How the wall clock compares with the present.
    pub clock: Clock,
    /// Whether most of the nodes that it knows have other settings.
    pub outvoted: bool,
    /// Whether rows are missing that it needs before it issues.
    pub lacks_rows: bool,
    /// The window of its wall clock; `None` before the genesis.
    pub window: Option<Window>,
    /// The tip of the spine.
    pub tip: Option<Window>,
}

impl Condition {
    /// A holder is judged by what it does, all others by what they could do. So is a holder that has done nothing in
    /// this boot: otherwise one that fails and is restarted again and again would keep its lease for ever.
    pub fn fitness(&self) -> Fitness {
        if self.is_holder && self.unsealed_for > self.silence_max {
            return Err(Unfit::Stalled);
        }
        if self.is_holder && self.sealed { Ok(()) } else { self.able() }
    }

    /// Whether an unsealed promotion of this node ends: it does if the node could not seal.
    pub fn lapses(&self) -> bool {
        self.able().is_err()
    }

    /// Whether the next row could be sealed here, as far as this node can tell. If not, the node neither asks for a
    /// promise nor renews one, and an unsealed promotion lapses.
    pub fn able(&self) -> Fitness {
        if self.paused {
            Err(Unfit::Paused)
        } else if !self.disk_works {
            Err(Unfit::DiskFails)
        } else if self.window.is_none() || self.window < self.tip {
            Err(Unfit::ClockBehindTip)
        } else if self.outvoted {
            Err(Unfit::Outvoted)
        } else if self.lacks_rows {
            Err(Unfit::LacksRows)
        } else {
            match self.clock {
                Clock::Right => Ok(()),
                Clock::Ahead { .. } => Err(Unfit::ClockAhead),
                Clock::Behind { .. } => Err(Unfit::ClockBehind),
                Clock::Unconfirmed => Err(Unfit::ClockUnconfirmed),
            }
        }
    }
}

#[cfg(test)]
mod tests;
