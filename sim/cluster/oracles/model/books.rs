//! The ledger of the reference model, written from the specification.
//!
//! From the store it takes the order of commits, and the steps of a settlement, which the oracles of money judge. It decides every
//! payment itself, and computes every figure that a caller can read.
//!
//! Spec: src/core/spec/netting.md, Session; Statements; Settle.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::movement::{Leg, Link, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Entry, Line, Outcome, Phase, Post, Reason, Request, Verdict};
use firedrill_runtime::node::CallError;
use sha2::{Digest as _, Sha256};

use crate::engine::Transaction;
use crate::engine::api::{Reply, Response};

/// An account in one currency.
pub(super) type Holding = (Account, Currency);

#[derive(Debug, Default)]
pub(super) struct Books {
    pub(super) statements: BTreeMap<Holding, Vec<Line>>,
    pub(super) sessions: BTreeMap<SessionId, Session>,
    /// In the order in which sweeps list them.
    pub(super) unsettled: Vec<SessionId>,
    /// In the order in which they were settled.
    pub(super) feed: Vec<SessionId>,
    /// Each decided movement, with its session and index unless it was refused.
    movements: BTreeMap<(Scope, Key), (Movement, Option<JournalIndex>)>,
    /// The legs of each decided transfer, and whether it was posted.
    pub(super) transfers: BTreeMap<Key, (Vec<Leg>, bool)>,
    pub(super) frozen: BTreeSet<Holding>,
    /// The store's clock at the current commit, in Unix milliseconds.
    pub(super) now_ms: i64,
}

type JournalIndex = (SessionId, usize);

#[derive(Debug)]
pub(super) struct Session {
    pub(super) scope: Scope,
    pub(super) phase: Phase,
    pub(super) is_replayed: bool,
    pub(super) chunk_width: Option<u16>,
    pub(super) active_at_ms: i64,
    pub(super) entries: Vec<Entry>,
    pub(super) postings: BTreeMap<String, Vec<Leg>>,
    flows: BTreeMap<Holding, Flow>,
}

/// What the movements of a session do to one wallet.
#[derive(Debug, Clone, Copy, Default)]
struct Flow {
    sum: i64,
    /// The minimum of the running sum.
    lowest: i64,
    posted: i64,
}

impl Flow {
    fn reserved(self) -> i64 {
        (self.posted - self.lowest).max(0)
    }
}

fn holding(leg: &Leg) -> Holding {
    (leg.account.clone(), leg.currency.clone())
}

fn is_wallet(leg: &Leg) -> bool {
    leg.account.as_str().starts_with("wallet:")
}

impl Session {
    pub(super) fn head(&self) -> Link {
        self.entries.last().map_or(Link::GENESIS, |entry| entry.link)
    }

    fn flow(&self, holding: &Holding) -> Flow {
        self.flows.get(holding).copied().unwrap_or_default()
    }

    fn append(&mut self, movement: Movement, outcome: Option<Outcome>) {
        let mut text = format!("{}\n{}\n", self.head(), movement.key());
        for leg in movement.legs() {
            text += &format!("{}\n{}\n{}\n", leg.account, leg.currency, leg.minor);
        }
        let digest = Sha256::digest(text);
        let halves = digest.as_chunks().0.iter().map(|half| format!("{:032x}", u128::from_be_bytes(*half)));
        let link = Link::parse(&halves.collect::<String>()).expect("a digest has 64 digits");

        for leg in movement.legs().iter().filter(|leg| is_wallet(leg)) {
            let flow = self.flows.entry(holding(leg)).or_default();
            flow.sum += leg.minor;
            flow.lowest = flow.lowest.min(flow.sum);
        }
        self.entries.push(Entry { seq: self.entries.len() as u64 + 1, movement, link, outcome });
    }

    fn add_posting(&mut self, name: String, legs: Vec<Leg>) {
        for leg in legs.iter().filter(|leg| is_wallet(leg)) {
            self.flows.entry(holding(leg)).or_default().posted += leg.minor;
        }
        self.postings.insert(name, legs);
    }
}

impl Books {
    pub(super) fn balance(&self, holding: &Holding) -> i64 {
        self.statements.get(holding).and_then(|lines| lines.last()).map_or(0, |line| line.balance)
    }

    pub(super) fn reserved(&self, holding: &Holding) -> i64 {
        self.unsettled.iter().map(|id| self.sessions[id].flow(holding).reserved()).sum()
    }

    /// What has become of a key, and the movement that it names.
    pub(super) fn find(&self, scope: &Scope, key: &Key) -> Option<(&Movement, Verdict)> {
        let (movement, place) = self.movements.get(&(scope.clone(), key.clone()))?;
        let Some((session, index)) = place else {
            return Some((movement, Verdict::Rejected(Reason::InsufficientFunds)));
        };

        let Entry { seq, outcome, .. } = self.sessions[session].entries[*index];
        Some((movement, Verdict::Accepted { session: session.clone(), seq, outcome }))
    }

    /// Decides a movement that reaches a session. `is_held_up` if it follows an undecided movement of its batch.
    pub(super) fn record(&mut self, id: &SessionId, movement: &Movement, is_held_up: bool) -> Verdict {
        let Some(session) = self.sessions.get(id) else { return Verdict::Closed };
        if let Some((known, verdict)) = self.find(&session.scope, movement.key()) {
            return if known.legs() == movement.legs() { verdict } else { Verdict::Conflict };
        }
        if session.phase != Phase::Open {
            return Verdict::Closed;
        }
        if is_held_up {
            return Verdict::Pending;
        }

        let wallets = || movement.legs().iter().filter(|leg| is_wallet(leg));
        if let Some(leg) = wallets().find(|leg| self.frozen.contains(&holding(leg))) {
            return Verdict::Altered(leg.account.clone());
        }

        let key = (session.scope.clone(), movement.key().clone());
        let mut is_pending = false;
        for leg in wallets() {
            let wallet = holding(leg);
            let own = session.flow(&wallet);
            let needed = own.lowest - (own.sum + leg.minor);
            if needed <= 0 || needed <= self.balance(&wallet) - self.reserved(&wallet) {
                continue;
            }

            let others = self.unsettled.iter().filter(|other| *other != id);
            let unposted: i64 = others
                .map(|other| self.sessions[other].flow(&wallet))
                .map(|flow| flow.sum - flow.posted)
                .sum();
            if needed > self.balance(&wallet) - own.reserved() + unposted {
                self.movements.insert(key, (movement.clone(), None));
                return Verdict::Rejected(Reason::InsufficientFunds);
            }
            is_pending = true;
        }
        if is_pending {
            return Verdict::Pending;
        }

        let index = session.entries.len();
        self.movements.insert(key, (movement.clone(), Some((id.clone(), index))));
        let now_ms = self.now_ms;
        self.change(id, |session| {
            session.append(movement.clone(), None);
            session.active_at_ms = now_ms;
        });
        Verdict::Accepted { session: id.clone(), seq: index as u64 + 1, outcome: None }
    }

    /// Decides a transfer.
    pub(super) fn transfer(&mut self, movement: &Movement) -> Response {
        let key = movement.key().clone();
        let legs = movement.legs();
        match self.transfers.get(&key) {
            Some((known, _)) if known != legs => return Err(NettingError::Conflict(key).into()),
            Some((_, true)) => return Ok(Reply::Transferred { is_repeat: true }),
            Some((_, false)) => return Err(NettingError::InsufficientFunds { key }.into()),
            None => {}
        }

        for leg in legs {
            if self.frozen.contains(&holding(leg)) {
                return Err(NettingError::Altered(leg.account.clone()).into());
            }
            let Some(after) = self.balance(&holding(leg)).checked_add(leg.minor) else {
                return Err(CallError::TransferOverflow(key));
            };
            if after < 0 && is_wallet(leg) {
                self.transfers.insert(key.clone(), (legs.to_vec(), false));
                return Err(NettingError::InsufficientFunds { key }.into());
            }
        }

        self.post(&format!("tx_{key}"), legs);
        self.transfers.insert(key, (legs.to_vec(), true));
        Ok(Reply::Transferred { is_repeat: false })
    }

    fn post(&mut self, name: &str, legs: &[Leg]) {
        for leg in legs {
            let lines = self.statements.entry(holding(leg)).or_default();
            lines.push(Line {
                number: lines.len() as u64 + 1,
                posting: name.to_owned(),
                minor: leg.minor,
                balance: lines.last().map_or(0, |last| last.balance).saturating_add(leg.minor),
                at_ms: lines.last().map_or(0, |last| last.at_ms).max(self.now_ms),
            });
        }
    }
}

/// The life of sessions.
impl Books {
    /// Follows a commit that is neither a payment nor a transfer.
    pub(super) fn follow(&mut self, transaction: &Transaction<'_>) {
        match (transaction.request, transaction.answer) {
            (Request::Open { session, scope, .. }, Answer::Opened { .. }) => self.open(session, scope),
            (Request::Close { session, chunk_width, .. }, Answer::Closed { .. }) => {
                self.change(session, |session| {
                    session.phase = session.phase.max(Phase::Netting);
                    session.chunk_width.get_or_insert(*chunk_width);
                })
            }
            (Request::PostChunk { session, chunk, legs, .. }, Answer::Post(Post::Posted)) => {
                self.post_for(session, format!("net_{session}_c{chunk}"), legs.clone());
            }
            (Request::PostChunk { session, .. }, Answer::Post(Post::Refused)) => {
                self.change(session, |session| session.phase = Phase::Replaying);
            }
            (Request::PostComp { session, chunk }, Answer::Post(Post::Posted)) => {
                let name = format!("net_{session}_c{chunk}");
                let legs = self.sessions.get(session).and_then(|session| session.postings.get(&name));
                let undone = legs.into_iter().flatten().map(|leg| Leg { minor: -leg.minor, ..leg.clone() });
                self.post_for(session, format!("{name}_comp"), undone.collect());
            }
            (Request::ReplayOne { session, seq }, Answer::Post(Post::Posted | Post::Refused)) => {
                self.replay(session, *seq)
            }
            (Request::Finish { session, .. }, Answer::Finished(_)) => self.finish(session),
            (Request::Credit { account, currency, .. }, Answer::Credited { minor: minor @ 1.. }) => {
                let debit = Leg { account: Account::issuance(), currency: currency.clone(), minor: -minor };
                let credit = Leg { account: account.clone(), currency: currency.clone(), minor: *minor };
                let total = minor - self.balance(&holding(&debit));
                self.post(&format!("issued_{currency}_{total}"), &[debit, credit]);
            }
            (Request::ListUnsettled { limit, takes_turn }, _) => self.list(*limit as usize, *takes_turn),
            (Request::Reconcile, _) => self.frozen.clear(),
            _ => {}
        }
    }

    fn change(&mut self, id: &SessionId, change: impl FnOnce(&mut Session)) {
        if let Some(session) = self.sessions.get_mut(id) {
            change(session);
        }
    }

    pub(super) fn open(&mut self, id: &SessionId, scope: &Scope) {
        if self.sessions.contains_key(id) {
            return;
        }

        for earlier in &self.unsettled {
            if let Some(earlier) = self.sessions.get_mut(earlier).filter(|earlier| earlier.scope == *scope) {
                earlier.phase = earlier.phase.max(Phase::Netting);
            }
        }

        let session = Session {
            scope: scope.clone(),
            phase: Phase::Open,
            is_replayed: false,
            chunk_width: None,
            active_at_ms: self.now_ms,
            entries: Vec::new(),
            postings: BTreeMap::new(),
            flows: BTreeMap::new(),
        };
        self.sessions.insert(id.clone(), session);
        self.unsettled.push(id.clone());
    }

    fn post_for(&mut self, id: &SessionId, name: String, legs: Vec<Leg>) {
        self.post(&name, &legs);
        self.change(id, |session| session.add_posting(name, legs));
    }

    /// Decides a movement of a session that could not be netted. It may take no money that another session has reserved.
    fn replay(&mut self, id: &SessionId, seq: u64) {
        let Some(session) = self.sessions.get(id) else { return };
        let is_meant = |entry: &Entry| entry.seq == seq && entry.outcome.is_none();
        let Some(index) = session.entries.iter().position(is_meant) else { return };
        let legs = session.entries[index].movement.legs().to_vec();

        let is_uncovered = |leg: &Leg| {
            let wallet = holding(leg);
            let free = (self.balance(&wallet) - self.reserved(&wallet)).max(0);
            -leg.minor > self.balance(&wallet).min(free + session.flow(&wallet).reserved())
        };
        let outcome = if legs.iter().filter(|leg| is_wallet(leg)).any(is_uncovered) {
            Outcome::Rejected(Reason::InsufficientFunds)
        } else if legs.iter().any(|leg| self.balance(&holding(leg)).checked_add(leg.minor).is_none()) {
            Outcome::Rejected(Reason::Overflow)
        } else {
            self.post_for(id, format!("mv_{id}_{seq}"), legs);
            Outcome::Posted
        };
        self.change(id, |session| session.entries[index].outcome = Some(outcome));
    }

    fn finish(&mut self, id: &SessionId) {
        let Some(index) = self.unsettled.iter().position(|unsettled| unsettled == id) else { return };
        self.feed.push(self.unsettled.remove(index));

        self.change(id, |session| {
            session.is_replayed = session.phase == Phase::Replaying;
            session.phase = Phase::Settled;
            for entry in &mut session.entries {
                entry.outcome.get_or_insert(Outcome::Posted);
            }
        });
    }

    /// A listing makes sessions from the future age from now on, and a sweep moves what it lists to the end of the queue.
    fn list(&mut self, limit: usize, is_sweep: bool) {
        for id in &self.unsettled {
            if let Some(session) = self.sessions.get_mut(id) {
                session.active_at_ms = session.active_at_ms.min(self.now_ms);
            }
        }

        if is_sweep && limit < self.unsettled.len() {
            self.unsettled.rotate_left(limit);
        }
    }

    /// Forgets what a crash of the store has undone.
    pub(super) fn roll_back(&mut self, store: &LedgerState) {
        self.statements.retain(|holding, lines| {
            lines.truncate(store.statements.get(holding).map_or(0, |kept| kept.lines.len()));
            !lines.is_empty()
        });
        self.transfers.retain(|key, _| {
            let name = format!("tx_{key}");
            store.postings.contains_key(&name) || store.refused.contains_key(&name)
        });

        self.sessions.retain(|id, session| {
            let Some(kept) = store.sessions.get(id) else { return false };
            if kept.phase == Phase::Settled {
                return true;
            }

            session.phase = kept.phase;
            session.chunk_width = kept.chunk_width;
            session.active_at_ms = kept.stamp.unix_ms();
            session.flows.clear();
            for (entry, kept) in std::mem::take(&mut session.entries).into_iter().zip(store.entries_of(id)) {
                session.append(entry.movement, kept.outcome.and(entry.outcome));
            }
            for (name, legs) in std::mem::take(&mut session.postings) {
                if store.postings.contains_key(&name) {
                    session.add_posting(name, legs);
                }
            }
            true
        });

        let is_kept = |(id, index): &JournalIndex| {
            self.sessions.get(id).is_some_and(|kept| *index < kept.entries.len())
        };
        self.movements
            .retain(|key, (_, place)| store.keys.contains_key(key) && place.as_ref().is_none_or(is_kept));
        self.feed.truncate(store.settled.len());
        self.unsettled = store.turns.iter().filter(|id| self.sessions.contains_key(*id)).cloned().collect();
    }
}
