//! Shared data of the money oracles: sessions according to the transactions, postings, and who writes by which list.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::io::Event;
use firedrill_core::netting::machine::{AskId, Call, CallId, NettingEvent};
use firedrill_core::netting::movement::{Leg, Link, Movement};
use firedrill_core::netting::names::{Account, Currency, Scope, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{
    Answer, Entry, Phase, Post, Request, Verdict, chunk_id, comp_id, issued_id, movement_id, transfer_id,
};
use firedrill_core::placement::Placement;
use firedrill_core::time::{Instant, WallTime};

use crate::engine::{Cause, Step, Transaction};
use crate::scenario::model::HostIx;
use crate::truth::world::World;

/// A session according to the transactions so far.
#[derive(Debug, Clone)]
pub(in crate::oracles) struct Held {
    /// Whose.
    pub(super) scope: Scope,
    /// Which boot of which host asked for it.
    pub(super) writer: Option<(HostIx, u32)>,
    /// The boot that has closed it by opening the next session of its scope, and knows that.
    pub(super) heir: Option<(HostIx, u32)>,
    /// The session that its opening closed.
    superseded: Option<SessionId>,
    /// Its writer had given it up by then, and leaves it to a sweep: it was to be closed before it was there, or the store
    /// lost that it was settled, or that its journal was altered.
    pub(super) is_late: bool,
    /// How far it has come.
    pub(super) phase: Phase,
    /// What it accepted, in order.
    pub(super) taken: Vec<Movement>,
    /// When it was opened or its newest movement came, by the store's clock, pulled back as lists do.
    pub(super) stamp: WallTime,
}

/// What one host's running boot does.
#[derive(Debug, Clone, Default)]
pub(in crate::oracles) struct WriterState {
    /// The list by which it writes; none before its first step.
    pub(super) list: Option<Placement>,
    /// Calls it has not replied to.
    pub(super) calls: BTreeMap<CallId, Call>,
    /// Requests it has no answer to, and when it asked by its own clock.
    pub(super) asks: BTreeMap<AskId, Instant>,
    /// Which boot.
    boot: Option<u32>,
}

/// See the module.
#[derive(Debug, Default)]
pub(in crate::oracles) struct MoneyTracker {
    names: Vec<String>,
    initial: Vec<Option<Placement>>,
    sessions: BTreeMap<SessionId, Held>,
    /// Sessions that were to be closed and were not there.
    given_up: BTreeSet<SessionId>,
    writers: Vec<WriterState>,
    /// Which boot of which host asked for a session to be opened, perhaps long before it was.
    openers: BTreeMap<SessionId, (HostIx, u32)>,
    issued: i128,
}

impl MoneyTracker {
    pub(super) fn new(world: &World) -> Self {
        let hosts = 0..world.hosts().len();
        Self {
            names: hosts.clone().map(|ix| world.name(HostIx(ix)).to_owned()).collect(),
            initial: hosts.clone().map(|ix| world.placement(HostIx(ix))).collect(),
            sessions: BTreeMap::new(),
            given_up: BTreeSet::new(),
            writers: vec![WriterState::default(); world.hosts().len()],
            openers: BTreeMap::new(),
            issued: 0,
        }
    }

    /// A host's name.
    pub(super) fn name(&self, host: HostIx) -> &str {
        self.names.get(host.0).map_or("somebody", String::as_str)
    }

    /// A session, if one of that name was opened.
    pub(super) fn session(&self, id: &SessionId) -> Option<&Held> {
        self.sessions.get(id)
    }

    /// Every session.
    pub(super) fn sessions(&self) -> impl Iterator<Item = (&SessionId, &Held)> {
        self.sessions.iter()
    }

    /// What a host's running boot does.
    pub(super) fn writer(&self, host: HostIx) -> Option<&WriterState> {
        self.writers.get(host.0)
    }

    /// The most that may have been credited of what was issued, in minor units.
    pub(super) const fn issued(&self) -> i128 {
        self.issued
    }

    pub(super) const fn set_issued(&mut self, issued: i128) {
        self.issued = issued;
    }

    pub(super) fn transacted(&mut self, transaction: &Transaction<'_>) {
        if let Some((session, decided)) = decided(transaction)
            && let Some(held) = self.sessions.get_mut(session)
        {
            for (movement, verdict) in decided {
                if is_fresh(held, session, verdict) {
                    held.taken.push(movement.clone());
                    held.stamp = transaction.wall;
                }
            }
        }
        match (transaction.request, transaction.answer) {
            (Request::Open { session, scope, .. }, Answer::Opened { superseded }) => {
                let writer = self.openers.get(session).copied();
                let (phase, taken, stamp) = (Phase::Open, Vec::new(), transaction.wall);
                let is_late = self.given_up.contains(session);
                let held = Held {
                    scope: scope.clone(),
                    writer,
                    heir: None,
                    superseded: superseded.clone(),
                    is_late,
                    phase,
                    taken,
                    stamp,
                };
                self.sessions.entry(session.clone()).or_insert(held);
                if let Some(before) = superseded.as_ref().and_then(|id| self.sessions.get_mut(id)) {
                    before.phase = before.phase.max(Phase::Netting);
                }
            }
            (Request::Close { session, .. }, Answer::UnknownSession) => {
                self.given_up.insert(session.clone());
            }
            (Request::ListUnsettled { .. }, Answer::Unsettled(_)) => {
                for held in self.sessions.values_mut().filter(|held| held.phase != Phase::Settled) {
                    held.stamp = held.stamp.min(transaction.wall);
                }
            }
            _ => {}
        }
        if let Some(session) = session_of(transaction.request)
            && let (Some(held), Some(now)) =
                (self.sessions.get_mut(session), transaction.store.sessions.get(session))
        {
            held.phase = now.phase;
        }
    }

    /// The store had this before it went back.
    pub(super) fn had(&mut self, store: &LedgerState) {
        for (id, held) in self.sessions.iter_mut().filter(|(_, held)| held.phase != Phase::Settled) {
            held.is_late |= !is_chained(store.entries_of(id));
        }
    }

    /// The store has this, and no transaction that it knows nothing of counts.
    pub(super) fn went_back(&mut self, store: &LedgerState) {
        self.sessions.retain(|id, _| store.sessions.contains_key(id));
        for (id, now) in &store.sessions {
            let Some(held) = self.sessions.get_mut(id) else { continue };
            held.is_late |= held.phase == Phase::Settled && now.phase != Phase::Settled;
            held.phase = now.phase;
            held.stamp = now.stamp;
            held.taken.truncate(usize::try_from(now.taken).unwrap_or(usize::MAX));
        }
    }

    /// Takes a step in; whether it has anything to do with money.
    pub(super) fn stepped(&mut self, step: &Step<'_>) -> bool {
        let Some(writer) = self.writers.get_mut(step.host.0) else { return false };
        if writer.boot != Some(step.boot) {
            let list = self.initial.get(step.host.0).cloned().flatten();
            *writer = WriterState { list, boot: Some(step.boot), ..WriterState::default() };
        }
        let mut concerned = !step.asks.is_empty() || !step.replies.is_empty();
        match step.cause {
            Cause::Call(id, call) => {
                concerned = true;
                writer.calls.insert(id, call.clone());
                if let Call::SetNodes(list) = call {
                    writer.list = Some(list.clone());
                }
            }
            Cause::Answered(ask) => {
                concerned = true;
                writer.asks.remove(&ask);
            }
            Cause::Boot
            | Cause::Wake
            | Cause::Disk(_)
            | Cause::Frame(_)
            | Cause::Wire
            | Cause::Command(_) => {}
        }
        for (ask, request) in step.asks {
            writer.asks.insert(AskId(*ask), step.now.instant);
            if let Request::Open { session, .. } = request {
                self.openers.insert(session.clone(), (step.host, step.boot));
            }
        }
        for event in step.events {
            let Event::Netting(NettingEvent::Opened { session, .. }) = event else { continue };
            concerned = true;

            let previous = self.sessions.get(session).and_then(|held| held.superseded.clone());
            if let Some(previous) = previous.and_then(|previous| self.sessions.get_mut(&previous)) {
                previous.heir = Some((step.host, step.boot));
            }
        }
        concerned
    }

    pub(super) fn down(&mut self, host: HostIx) {
        if let Some(writer) = self.writers.get_mut(host.0) {
            *writer = WriterState::default();
        }
    }
}

/// What a transaction decided of movements: the session that was asked, and each movement with its verdict.
pub(super) fn decided<'a>(
    transaction: &Transaction<'a>,
) -> Option<(&'a SessionId, impl Iterator<Item = (&'a Movement, &'a Verdict)>)> {
    let (Request::Accept { session, movements }, Answer::Verdicts(verdicts)) =
        (transaction.request, transaction.answer)
    else {
        return None;
    };
    Some((session, movements.iter().zip(verdicts)))
}

/// Whether entries follow from the first link of a chain, each from the one before.
pub(super) fn is_chained<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> bool {
    let mut link = Link::GENESIS;
    entries.into_iter().all(|entry| {
        link = link.then(&entry.movement);
        entry.link == link
    })
}

/// Whether a verdict is about a movement that the session has just accepted.
pub(super) fn is_fresh(held: &Held, asked: &SessionId, verdict: &Verdict) -> bool {
    let next = held.taken.len() as u64 + 1;
    matches!(verdict, Verdict::Accepted { session, seq, outcome: None } if session == asked && *seq == next)
}

/// The session that a request is about.
pub(super) fn session_of(request: &Request) -> Option<&SessionId> {
    match request {
        Request::Open { session, .. }
        | Request::Accept { session, .. }
        | Request::Close { session, .. }
        | Request::Journal { session }
        | Request::PostChunk { session, .. }
        | Request::PostComp { session, .. }
        | Request::ReplayOne { session, .. }
        | Request::Finish { session, .. } => Some(session),
        Request::ListUnsettled { .. }
        | Request::ListOwn { .. }
        | Request::Reconcile
        | Request::Transfer(_)
        | Request::Credit { .. }
        | Request::Statement { .. }
        | Request::Settled { .. }
        | Request::Balances(_)
        | Request::Result { .. } => None,
    }
}

/// The legs of what was transferred outside of netting, and of what was credited.
pub(super) fn transferred(store: &LedgerState) -> impl Iterator<Item = &[Leg]> {
    let is_meant = |id: &String| id.starts_with("tx_") || id.starts_with("issued_");
    store.postings.iter().filter(move |(id, _)| is_meant(id)).map(|(_, legs)| legs.as_slice())
}

/// What a transaction put into the ledger: its name, its session if it has one, and its legs.
pub(super) fn posting<'a>(
    transaction: &Transaction<'a>,
) -> Option<(String, Option<&'a SessionId>, &'a [Leg])> {
    let is_credited = matches!(transaction.answer, Answer::Credited { minor } if *minor > 0);
    if !is_credited && *transaction.answer != Answer::Post(Post::Posted) {
        return None;
    }
    let (id, session) = match transaction.request {
        Request::PostChunk { session, chunk, .. } => (chunk_id(session, *chunk), Some(session)),
        Request::PostComp { session, chunk } => (comp_id(session, *chunk), Some(session)),
        Request::ReplayOne { session, seq } => (movement_id(session, *seq), Some(session)),
        Request::Transfer(movement) => (transfer_id(movement.key()), None),
        Request::Credit { currency, .. } => {
            (issued_id(currency, i64::try_from(credited(transaction.store, currency)).ok()?), None)
        }
        Request::Open { .. }
        | Request::Accept { .. }
        | Request::Close { .. }
        | Request::Journal { .. }
        | Request::Finish { .. }
        | Request::ListUnsettled { .. }
        | Request::ListOwn { .. }
        | Request::Reconcile
        | Request::Balances(_)
        | Request::Statement { .. }
        | Request::Settled { .. }
        | Request::Result { .. } => return None,
    };
    let legs = transaction.store.postings.get(&id).map_or(&[][..], Vec::as_slice);
    Some((id, session, legs))
}

/// What was credited so far, in minor units.
pub(super) fn credited(store: &LedgerState, currency: &Currency) -> i128 {
    let owed = store.balances.get(&Account::issuance()).and_then(|balances| balances.get(currency));
    owed.map_or(0, |owed| -i128::from(owed.minor))
}
