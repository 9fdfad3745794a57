//! A lease that needs the consent of a majority: for services that need exclusion rather than issuance on every side
//! of a cut.
//!
//! Two small machines. An [`Elector`] promises to support one node, for one fence at a time. A [`Claimant`] asks every
//! elector, including its own, and holds while promises of a majority last. Any two majorities share an elector, and
//! that one supports nobody else until its promise has expired. The claimant counts from when it *sent* the request,
//! and relies on only 98 % of the fence, so its hold ends first wherever clocks run within 1 % of each other. So two
//! nodes never hold at the same instant.
//!
//! - The length of a promise travels with it, so
//!   `fence_z` may differ: the claimant says how long it would like to be supported; the elector binds itself for that time or for its own `fence_z`,
//!   whichever is shorter, and answers with it.
//! - Promises are not durable. Instead, after its start an elector makes none for as long as those of an earlier boot
//!   may last, unless the other electors waive them. That length is durable before the first promise.
//! - The highest epoch it ever promised is durable before it answers: epochs do not regress.
//! - A node without a majority lets its promises expire before it asks again, at a random moment: two halves that kept
//!   refreshing theirs would wait for each other for ever. This also applies to a holder that lost its majority.
//! - The clock must include the time during which a machine is suspended.
//!
//! Absent: who may ask.
//! [`intent`] decides that: an issuer renews, a successor claims, and neither does if it could not seal. Also absent: the disk and the network; the machine transports [`Request`]s and [`Reply`]s
//! and stores epochs.
//!
//! Spec: src/core/spec/issuance.md, Fencing.

mod elector;
mod waiver;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

pub use self::elector::{Elector, Handled};
use self::waiver::Notice;
use super::election::{Consent, Decision, Electorate, ElectorateDigest, Fitness};
use super::seal::Role;
use super::window::Epoch;
use crate::id::NodeId;
use crate::rng::{Rng, Seed};
use crate::rules::Rules;
use crate::time::{Duration, Instant, micros};

/// How much of a fence a holder relies on, in percent: with clock rates within 1 %, less than an elector's fence
/// lasts by any clock (0.98 / 0.99 < 1 / 1.01).
pub const RELIED_ON_PERCENT: u64 = 98;
/// How long a claimant without a majority waits before it asks again, in percent of a fence: until its promises have
/// expired, and a random time longer.
pub const CLAIM_PAUSE_PERCENT: (u64, u64) = (100, 200);
/// Renewals in one fence: one or two may be lost.
const RENEWALS_PER_FENCE: u32 = 4;
/// A shorter promise does not count. No configuration allows one (a tick is 777 ms), and renewing it would leave time
/// for nothing else.
const PROMISE_MIN: Duration = Duration::from_millis(777);

const _: () = assert!(RELIED_ON_PERCENT * 101 < 99 * 100, "a holder must stop before its electors do");

/// What an elector is asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// To support a new generation.
    Grant,
    /// To continue supporting one.
    Renewal,
    /// Nothing more: the asking boot ends, and relies on no promise; or it waives those of the elector's earlier boots.
    Release,
}

/// A question to every elector.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// What is asked.
    pub kind: Kind,
    /// Which question of the asking boot this is; the reply repeats it.
    pub round: u64,
    /// For which epoch.
    pub epoch: Epoch,
    /// The electorate as the asking node has it.
    pub electorate: ElectorateDigest,
    /// How long the promise should last, in microseconds. Versions that do not send it expect the elector's `fence_z`
    /// to equal theirs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts_us: Option<u64>,
}

/// An elector's reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The round of the request.
    pub round: u64,
    /// The electorate as the elector has it.
    pub electorate: ElectorateDigest,
    /// Yes, or why not.
    pub verdict: Verdict,
    /// With a promise: how long it lasts, in microseconds. Versions that do not send it promise for their `fence_z`. With
    /// [`Verdict::Starting`], it makes the reply a notice that asks for a waiver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts_us: Option<u64>,
}

/// What an elector stores on disk: from this, a later boot knows what may have been promised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromiseRecord {
    /// The highest epoch that it ever supported.
    pub epoch: Epoch,
    /// The longest that a promise of the boot that wrote this lasts, in microseconds. Earlier versions did not keep it.
    pub lasts_us: Option<u64>,
}

/// Yes, or why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The elector supports nobody else while the promise lasts.
    Promised,
    /// Promises that it made before its start may still run.
    Starting,
    /// Its promise to another has not run out.
    Bound,
    /// It has promised a later epoch: a renewal is too low below it, a grant at or below it.
    Outdated {
        /// The highest epoch it knows.
        highest: Epoch,
    },
}

impl Verdict {
    /// The verdicts by name, for metrics.
    pub const NAMES: [&'static str; 4] = ["promised", "starting", "bound", "outdated"];

    /// Which of [`Verdict::NAMES`] it is.
    pub const fn index(self) -> usize {
        match self {
            Self::Promised => 0,
            Self::Starting => 1,
            Self::Bound => 2,
            Self::Outdated { .. } => 3,
        }
    }
}

/// What a node wants from the fence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    /// Nothing: what it holds expires.
    Nothing,
    /// Consent to a new generation, at this epoch or above.
    Claim(Epoch),
    /// To keep holding at this epoch.
    Hold(Epoch),
}

/// What a node wants: an issuer renews, and the successor that an election found claims. A node that could not seal
/// wants nothing, so that another one gets its majority. It does not matter whether it *has* sealed: otherwise the
/// very first issuer could never begin.
pub fn intent(role: Role, able: Fitness, decision: Option<&Decision>) -> Intent {
    if able.is_err() {
        return Intent::Nothing;
    }
    match (role, decision) {
        (Role::Issuer(Some(epoch)), _) => Intent::Hold(epoch),
        (Role::Replica, Some(Decision::NoMajority { epoch, .. })) => Intent::Claim(*epoch),
        (Role::Issuer(None) | Role::Replica, _) => Intent::Nothing,
    }
}

/// A question that was sent and whose answers still count.
#[derive(Debug, Clone, Copy)]
struct Sent {
    at: Instant,
    kind: Kind,
    epoch: Epoch,
}

/// An elector's latest promise to this node.
#[derive(Debug, Clone, Copy)]
struct Promised {
    epoch: Epoch,
    /// The question that it answers.
    round: u64,
    /// When the question was sent.
    since: Instant,
    /// How long the elector bound itself.
    lasts: Duration,
}

/// One hold: what a node asked the electors, and whose promises it has.
#[derive(Debug, Clone)]
pub struct Claimant {
    electorate: Electorate,
    /// How long it asks to be supported.
    fence: Duration,
    rules: &'static Rules,
    rng: Rng,
    round: u64,
    rounds: BTreeMap<u64, Sent>,
    promises: BTreeMap<NodeId, Promised>,
    /// The highest epoch that a refusal named.
    named: Option<Epoch>,
    /// Without a majority, no request is sent before then.
    quiet_until: Instant,
    /// Who answered the latest question with [`Verdict::Starting`].
    starting: BTreeSet<NodeId>,
    /// Grants of this attempt that may still be asked again because a refusal named a higher epoch.
    repeats: usize,
    repeat_due: bool,
    /// The electors that have restarted.
    notices: BTreeMap<NodeId, Notice>,
    /// One of them waits for a renewal.
    renewal_due: bool,
    last_sent: Option<Instant>,
}

impl Claimant {
    /// A claimant without any promise. `seed` must differ from boot to boot: rounds are numbered from a random
    /// start, so that no reply to an earlier boot passes for one to this.
    pub fn new(
        electorate: Electorate,
        fence: Duration,
        seed: &Seed,
        now: Instant,
        rules: &'static Rules,
    ) -> Self {
        let mut rng = seed.fork("fence").rng();
        let round = rng.u64() >> 1;
        Self {
            electorate,
            fence,
            rules,
            rng,
            round,
            rounds: BTreeMap::new(),
            promises: BTreeMap::new(),
            named: None,
            quiet_until: now,
            starting: BTreeSet::new(),
            repeats: 0,
            repeat_due: false,
            notices: BTreeMap::new(),
            renewal_due: false,
            last_sent: None,
        }
    }

    /// What a node says before it ends, if it ever asked for support.
    pub fn last_request(&self) -> Option<Request> {
        self.last_sent.map(|_| self.release(self.round))
    }

    /// Those who refused may have changed their mind.
    pub fn ask_again(&mut self, now: Instant) {
        self.quiet_until = self.quiet_until.min(now);
    }

    /// When it last asked.
    pub(crate) const fn last_sent(&self) -> Option<Instant> {
        self.last_sent
    }

    /// The request to send to every elector now, including this node's own, if any.
    pub fn tick(&mut self, now: Instant, intent: Intent) -> Option<Request> {
        if now < self.next_wake(now, intent)? {
            return None;
        }
        let (kind, epoch) = self.question(now, intent)?;
        if core::mem::take(&mut self.repeat_due) {
            self.repeats = self.repeats.saturating_sub(1);
        } else {
            self.repeats = self.electorate.members().len();
        }
        self.round = self.round.wrapping_add(1);
        let longest = self.relied_on(self.fence);
        self.rounds.retain(|_, sent| now.since(sent.at) < longest);
        self.rounds.insert(self.round, Sent { at: now, kind, epoch });
        self.last_sent = Some(now);
        self.starting.clear();
        self.renewal_due = false;
        // Drawn even if a majority makes it unnecessary, so that the draws depend only on what was sent.
        let (least, most) = self.rules.claim_pause_percent;
        let wait = self.rng.between(percent_of(self.fence, least), percent_of(self.fence, most));
        self.quiet_until = now.after(Duration::from_micros(wait));
        Some(Request {
            kind,
            round: self.round,
            epoch,
            electorate: self.electorate.digest(),
            lasts_us: Some(micros(self.fence)),
        })
    }

    /// When [`Claimant::tick`] has something to send, if this stays the intent; `None` when it has nothing.
    pub fn next_wake(&self, now: Instant, intent: Intent) -> Option<Instant> {
        let held = if matches!(intent, Intent::Nothing) { None } else { self.held(now) };
        match (intent, held) {
            (Intent::Nothing, _) => None,
            (Intent::Hold(wanted), Some(held)) if held.epoch == wanted => {
                let sent = self.last_sent.filter(|_| !self.renewal_due);
                Some(sent.map_or(now, |sent| sent.after(self.renewal())))
            }
            // Granted: the next step is to promote, or to let it expire.
            (Intent::Claim(wanted) | Intent::Hold(wanted), Some(held)) if held.epoch >= wanted => {
                Some(held.until)
            }
            (Intent::Claim(_) | Intent::Hold(_), _) if self.repeat_due => Some(now),
            (Intent::Claim(_) | Intent::Hold(_), _) => Some(self.quiet_until),
        }
    }

    /// A holder that an elector refused because of a later epoch, and that lost its majority, needs a later epoch
    /// itself.
    fn question(&self, now: Instant, intent: Intent) -> Option<(Kind, Epoch)> {
        let above_named = |epoch: Epoch| self.named.map_or(epoch, |named| epoch.max(named.next()));
        match intent {
            Intent::Nothing => None,
            Intent::Claim(epoch) => Some((Kind::Grant, above_named(epoch))),
            Intent::Hold(epoch) if self.named > Some(epoch) && self.held(now).is_none() => {
                Some((Kind::Grant, above_named(epoch)))
            }
            Intent::Hold(epoch) => Some((Kind::Renewal, epoch)),
        }
    }

    /// Takes a reply. False if it is dropped: of an unknown round, not from an elector, or from one with another list.
    pub fn answered(&mut self, from: &NodeId, reply: &Reply) -> bool {
        let same = reply.electorate == self.electorate.digest();
        if !same || !self.electorate.members().contains(from) {
            return false;
        }
        if reply.verdict == Verdict::Starting && reply.lasts_us.is_some() {
            self.noticed(from, reply.round);
            return true;
        }
        let Some(sent) = self.rounds.get(&reply.round).copied() else { return false };
        let latest = reply.round == self.round;
        match reply.verdict {
            Verdict::Promised if self.is_before_notice(from, reply.round) => return false,
            Verdict::Promised => self.promised(from, sent, reply),
            Verdict::Starting if latest => self.starting(from, sent),
            Verdict::Outdated { highest } => {
                self.named = self.named.max(Some(highest));
                self.repeat_due |=
                    latest && sent.kind == Kind::Grant && highest >= sent.epoch && self.repeats > 0;
            }
            Verdict::Starting | Verdict::Bound => {}
        }
        true
    }

    /// While a majority of the electors is starting, nobody can have one: there is nothing to wait for except their
    /// start.
    fn starting(&mut self, from: &NodeId, sent: Sent) {
        self.starting.insert(from.clone());
        if self.starting.len() >= self.electorate.majority() {
            self.quiet_until = self.quiet_until.min(sent.at.after(self.renewal()));
        }
    }

    fn promised(&mut self, from: &NodeId, Sent { at, epoch, .. }: Sent, reply: &Reply) {
        let Reply { round, lasts_us, .. } = *reply;
        let lasts = lasts_us.map_or(self.fence, |told| self.fence.min(Duration::from_micros(told)));
        let newer = self.promises.get(from).is_none_or(|had| (had.epoch, had.round) < (epoch, round));
        if newer && lasts >= PROMISE_MIN {
            self.promises.insert(from.clone(), Promised { epoch, round, since: at, lasts });
        }
    }

    /// What is held now: the epoch that a majority has promised to support, and until when. A node may seal only on
    /// this basis, checked again at the moment of sealing.
    pub fn held(&self, now: Instant) -> Option<Hold> {
        // An elector has one promise, so at most one epoch has a majority.
        let electors = |epoch| self.promises.values().filter(|promised| promised.epoch == epoch).count();
        let mut epochs = self.promises.values().map(|promised| promised.epoch);
        self.held_at(now, epochs.find(|epoch| electors(*epoch) >= self.electorate.majority())?)
    }

    fn held_at(&self, now: Instant, epoch: Epoch) -> Option<Hold> {
        let mut until = Vec::with_capacity(self.promises.len());
        until.extend(self.running(now, epoch));
        until.sort_unstable_by(|a, b| b.cmp(a));
        // The majority ends when the first promise that it needs does.
        let first = until.get(self.electorate.majority() - 1)?;
        Some(Hold { epoch, until: *first })
    }

    /// Until when each elector that supports this epoch now does.
    fn running(&self, now: Instant, epoch: Epoch) -> impl Iterator<Item = Instant> {
        let promised = self.promises.values().filter(move |promised| promised.epoch == epoch);
        let until = promised.map(|promised| promised.since.after(self.relied_on(promised.lasts)));
        until.filter(move |until| now < *until)
    }

    /// How much of a promise its holder relies on.
    fn relied_on(&self, lasts: Duration) -> Duration {
        Duration::from_micros(percent_of(lasts, self.rules.relied_on_percent))
    }

    /// What an election should know about a promotion at `epoch` or above.
    pub fn consent(&self, now: Instant, epoch: Epoch) -> Consent {
        match self.held(now).filter(|held| held.epoch >= epoch) {
            Some(held) => Consent::Granted(held.epoch),
            None => {
                Consent::Missing {
                    granted: self.promises.values().map(|promised| promised.epoch).max().map_or(
                        0,
                        |latest| if latest >= epoch { self.running(now, latest).count() } else { 0 },
                    ),
                    needed: self.electorate.majority(),
                }
            }
        }
    }

    /// Time between two renewals: the shortest promise that an elector gave must not run out in between.
    fn renewal(&self) -> Duration {
        let lasts = self.promises.values().map(|promised| promised.lasts);
        lasts.fold(self.fence, Duration::min) / RENEWALS_PER_FENCE
    }
}

/// A part of a span, in microseconds.
fn percent_of(span: Duration, percent: u64) -> u64 {
    micros(span).saturating_mul(percent) / 100
}

/// A hold on the fence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Hold {
    /// The epoch that a majority supports.
    pub epoch: Epoch,
    /// When that ends if nothing is renewed.
    pub until: Instant,
}

#[cfg(test)]
mod tests;
