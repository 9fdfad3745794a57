//! The contract as code: a pure store in memory whose clock is passed in.
//!
//! Other stores are compared with it, and a simulation runs it as a host. It is a value: a clone of it is what a disk
//! would hold at that moment.
//!
//! Invariants, between any two requests: the accounts of a currency add up to zero; no wallet is below zero; a scope
//! has at most one open session; the reserved amounts are what unsettled sessions still need of wallets; the last line of
//! a statement says what the account has.

mod settling;
mod statement;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Bound;

pub use self::statement::Statement;
use super::super::movement::{Leg, Link, Movement};
use super::super::names::{Account, Currency, Key, Scope, SessionId};
use super::{
    ACCOUNTS_MAX, Accounts, Answer, Balance, Balances, Basis, Entry, Journal, Phase, Reason, Report, Request,
    SETTLED_MAX, SettledSession, Unsettled, Verdict, first_broken,
};
use crate::id::NodeId;
use crate::time::WallTime;

/// Sessions, ledger and counters, table by table. An adapter for a database fills in what a request touches
/// ([`LedgerState::handle`] says what that is), lets it be handled, and writes back what changed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LedgerState {
    /// The sessions.
    pub sessions: BTreeMap<SessionId, Session>,
    /// The open session of each scope.
    pub open: BTreeMap<Scope, SessionId>,
    /// What the sessions accepted, by number.
    pub entries: BTreeMap<(SessionId, u64), Entry>,
    /// The keys that were used, by scope.
    pub keys: BTreeMap<(Scope, Key), Known>,
    /// What unsettled sessions do to wallets.
    pub positions: BTreeMap<SessionId, Positions>,
    /// What accounts have.
    pub balances: Balances,
    /// What changed them.
    pub statements: BTreeMap<(Account, Currency), Statement>,
    /// Accounts whose balance is not what was written: nothing is done with them.
    pub altered: BTreeSet<(Account, Currency)>,
    /// The ledger: balanced legs by the name of their posting.
    pub postings: BTreeMap<String, Vec<Leg>>,
    /// Transfers that were refused, by the name that their posting would have had.
    pub refused: BTreeMap<String, Vec<Leg>>,
    /// Those that are, by when they were.
    pub settled: Vec<SessionId>,
    /// Sessions that are not settled, by whose turn it is to be listed.
    pub turns: Vec<SessionId>,
}

/// A session without what it accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// Whose.
    pub scope: Scope,
    /// Who writes.
    pub node: NodeId,
    /// How far it has come.
    pub phase: Phase,
    /// The session that its opening closed.
    pub superseded: Option<SessionId>,
    /// The width of its chunks, once it is closed.
    pub chunk_width: Option<u16>,
    /// When it was opened, its newest movement came, or it was settled.
    pub stamp: WallTime,
    /// How many movements it accepted.
    pub taken: u64,
    /// The last link of its chain.
    pub head: Link,
    /// What it came to, once it is settled.
    pub report: Option<Report>,
}

impl Session {
    /// Whether its chunks are those that were planned from this.
    pub fn is_planned_from(&self, basis: Basis) -> bool {
        (self.head, self.chunk_width) == (basis.head, Some(basis.chunk_width))
    }
}

/// What the movements of one session do to one wallet, in minor units.
///
/// A session is posted as a whole, or one movement after the other in their order. So it can pay with what it received
/// before, and needs of the wallet's own money only what the running sum ever fell below zero.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Position {
    /// What they give, less what they take.
    pub net: i64,
    /// The wallet's own money that they need, one after the other.
    pub need: i64,
    /// Of `net`, what is in the ledger.
    pub posted: i64,
}

impl Position {
    /// What is reserved for it. While its movements are posted, this changes as the balance does; what the wallet received
    /// is free once the session is settled, since a later movement may take it.
    pub const fn reserved(self) -> i64 {
        let reserved = self.need.saturating_add(self.posted);
        if reserved > 0 { reserved } else { 0 }
    }

    /// After one more movement.
    const fn then(self, minor: i64) -> Self {
        let net = self.net.saturating_add(minor);
        let need = if -net > self.need { -net } else { self.need };
        Self { net, need, posted: self.posted }
    }
}

/// The positions of a session.
pub type Positions = BTreeMap<(Account, Currency), Position>;

/// What a key was used for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Known {
    /// An entry of a session.
    Accepted(SessionId, u64),
    /// A movement that was refused.
    Rejected(Movement, Reason),
}

impl LedgerState {
    /// Carries out a request, completely or not at all, at the store's own time.
    ///
    /// It touches the session that the request names; to open, also the open session of the scope; to accept, the keys
    /// of the movements with their entries, the balances of the wallets they take from, and the positions of all their
    /// wallets, in every session; to post, the postings of the same chunk and of its neighbours, or the entry and the one before (for the
    /// first, the postings of the first chunk), and the balances and positions of the legs; to finish, the postings of the
    /// session's chunks, its positions and their balances, and all its entries if it is replaying; to credit, the balances of
    /// both accounts. The rest of the requests touch everything.
    pub fn handle(&mut self, now: WallTime, request: &Request) -> Answer {
        match request {
            Request::Open { session, scope, node } => self.open(now, session, scope, node),
            Request::Accept { session, movements } => self.accept(now, session, movements),
            Request::Close { session, chunk_width, older_than_ms } => {
                self.close(now, session, *chunk_width, *older_than_ms)
            }
            Request::Journal { session: id } => match self.sessions.get(id) {
                None => Answer::UnknownSession,
                Some(Session { phase, chunk_width, taken, head, .. }) => Answer::Journal(Journal {
                    phase: *phase,
                    chunk_width: *chunk_width,
                    taken: *taken,
                    head: *head,
                    entries: self.entries_of(id).cloned().collect(),
                }),
            },
            Request::PostChunk { session, chunk, basis, legs } => {
                self.post_chunk(now, session, *chunk, *basis, legs)
            }
            Request::PostComp { session, chunk } => self.post_comp(now, session, *chunk),
            Request::ReplayOne { session, seq } => self.replay_one(now, session, *seq),
            Request::Finish { session, basis, chunks } => self.finish(now, session, *basis, *chunks),
            Request::ListUnsettled { limit, takes_turn } => self.list_unsettled(now, *limit, *takes_turn),
            Request::ListOwn { node } => {
                let own = self.in_turn().filter(|(_, session)| session.node == *node);
                Answer::Unsettled(own.map(|(id, session)| unsettled(now, id, session)).collect())
            }
            Request::Reconcile => self.reconcile(),
            Request::Transfer(movement) => self.transfer(now, movement),
            Request::Credit { account, currency, issued } => self.credit(now, account, currency, *issued),
            Request::Balances(accounts) => self.read_balances(accounts),
            Request::Statement { account, currency, until_ms, before, limit } => {
                let statement = self.statements.get(&(account.clone(), currency.clone()));
                let lines = statement.map(|one| one.latest(*until_ms, *before, *limit));
                Answer::Statement(lines.unwrap_or_default())
            }
            Request::Settled { after } => {
                let next = usize::try_from(*after).unwrap_or(usize::MAX);
                let sessions =
                    (*after + 1..).zip(self.settled.iter().skip(next)).filter_map(|(number, id)| {
                        let report = self.sessions.get(id)?.report.clone()?;
                        Some(SettledSession { number, session: id.clone(), report })
                    });
                Answer::Settled(sessions.take(SETTLED_MAX as usize).collect())
            }
            Request::Result { scope, key } => {
                Answer::Verdicts(self.verdict_of(scope, key, None).into_iter().collect())
            }
        }
    }

    /// What a session accepted, in order.
    pub fn entries_of(&self, session: &SessionId) -> impl Iterator<Item = &Entry> {
        let all = (session.clone(), 0)..=(session.clone(), u64::MAX);
        self.entries.range(all).map(|(_, entry)| entry)
    }

    /// Changes an entry behind everybody's back, as somebody with access to a database could.
    pub fn tamper(&mut self, session: &SessionId, seq: u64, movement: Movement) -> bool {
        let entry = self.entries.get_mut(&(session.clone(), seq));
        entry.map(|entry| entry.movement = movement).is_some()
    }
}

/// Taking movements.
impl LedgerState {
    fn open(&mut self, now: WallTime, id: &SessionId, scope: &Scope, node: &NodeId) -> Answer {
        if let Some(known) = self.sessions.get(id) {
            return if known.scope == *scope && known.node == *node {
                Answer::Opened { superseded: known.superseded.clone() }
            } else {
                Answer::NameTaken
            };
        }
        let superseded = self.open.insert(scope.clone(), id.clone());
        if let Some(before) = superseded.as_ref().and_then(|id| self.sessions.get_mut(id)) {
            before.phase = Phase::Netting;
        }
        let session = Session {
            scope: scope.clone(),
            node: node.clone(),
            phase: Phase::Open,
            superseded: superseded.clone(),
            chunk_width: None,
            stamp: now,
            taken: 0,
            head: Link::GENESIS,
            report: None,
        };
        self.sessions.insert(id.clone(), session);
        self.turns.push(id.clone());
        Answer::Opened { superseded }
    }

    fn accept(&mut self, now: WallTime, id: &SessionId, movements: &[Movement]) -> Answer {
        if !self.sessions.contains_key(id) {
            return Answer::UnknownSession;
        }

        // A request mixes the movements of many callers. An undecided one holds up only the rest of its own batch.
        let mut stalled = BTreeSet::new();
        let mut verdicts = Vec::with_capacity(movements.len());
        for movement in movements {
            let batch = movement.slot().map(|slot| slot.batch);
            let must_wait = batch.is_some_and(|batch| stalled.contains(&batch));
            let verdict = self.accept_one(now, id, movement, must_wait);
            if matches!(verdict, Verdict::Pending | Verdict::Altered(_)) {
                stalled.extend(batch);
            }
            verdicts.push(verdict);
        }
        Answer::Verdicts(verdicts)
    }

    fn accept_one(&mut self, now: WallTime, id: &SessionId, movement: &Movement, must_wait: bool) -> Verdict {
        let Some(session) = self.sessions.get(id) else { return Verdict::Closed };
        let key = (session.scope.clone(), movement.key().clone());
        if let Some(known) = self.verdict_of(&key.0, &key.1, Some(movement)) {
            return known;
        }
        if session.phase != Phase::Open {
            return Verdict::Closed;
        }
        if must_wait {
            return Verdict::Pending;
        }
        let positions = self.positions.get(id);
        let moved = movement.wallet_legs().map(|leg| {
            let place = (leg.account.clone(), leg.currency.clone());
            let before = positions.and_then(|all| all.get(&place)).copied().unwrap_or_default();
            let after = before.then(leg.minor);
            (place, after, after.reserved() - before.reserved())
        });
        let moved: Vec<_> = moved.collect();
        if let Some((wallet, ..)) = moved.iter().find(|(wallet, ..)| self.altered.contains(wallet)) {
            return Verdict::Altered(wallet.0.clone());
        }
        let can_pay = |((account, currency), _, more): &((Account, Currency), Position, i64)| {
            *more == 0 || self.free(account, currency) >= Some(*more)
        };
        if !moved.iter().all(can_pay) {
            let will_pay = |moved: &((Account, Currency), Position, i64)| {
                can_pay(moved) || self.free_when_settled(id, &moved.0) >= moved.2
            };
            if moved.iter().all(will_pay) {
                return Verdict::Pending;
            }
            let reason = Reason::InsufficientFunds;
            self.keys.insert(key, Known::Rejected(movement.with_slot(None), reason));
            return Verdict::Rejected(reason);
        }
        for ((account, currency), position, more) in moved {
            if more > 0 {
                // It is at most what the wallet has.
                entry(&mut self.balances, &account, &currency).reserved += more;
            }
            self.positions.entry(id.clone()).or_default().insert((account, currency), position);
        }
        let Some(session) = self.sessions.get_mut(id) else { return Verdict::Closed };
        let (seq, link) = (session.taken + 1, session.head.then(movement));
        (session.taken, session.head, session.stamp) = (seq, link, now);
        self.entries.insert(
            (id.clone(), seq),
            Entry { seq, movement: movement.with_slot(None), link, outcome: None },
        );
        self.keys.insert(key, Known::Accepted(id.clone(), seq));
        Verdict::Accepted { session: id.clone(), seq, outcome: None }
    }

    /// What a wallet has and has not promised; none if that is beyond an amount.
    fn free(&self, account: &Account, currency: &Currency) -> Option<i64> {
        let Balance { minor, reserved } = balance(&self.balances, account, currency);
        minor.checked_sub(reserved)
    }

    /// What a wallet will have for a session once all others are settled.
    fn free_when_settled(&self, session: &SessionId, wallet: &(Account, Currency)) -> i64 {
        let positions = self.positions.iter().filter_map(|(id, all)| Some((id, all.get(wallet)?)));
        let minor = balance(&self.balances, &wallet.0, &wallet.1).minor;
        positions.fold(minor, |free, (id, position)| match id == session {
            true => free.saturating_sub(position.reserved()),
            false => free.saturating_add(position.net.saturating_sub(position.posted)),
        })
    }

    /// What a key was answered with, if it was used; a conflict when it was for another movement than `asked`.
    fn verdict_of(&self, scope: &Scope, key: &Key, asked: Option<&Movement>) -> Option<Verdict> {
        let (movement, verdict) = match self.keys.get(&(scope.clone(), key.clone()))? {
            Known::Rejected(movement, reason) => (movement, Verdict::Rejected(*reason)),
            Known::Accepted(session, seq) => {
                let Entry { movement, outcome, .. } = self.entries.get(&(session.clone(), *seq))?;
                (movement, Verdict::Accepted { session: session.clone(), seq: *seq, outcome: *outcome })
            }
        };
        Some(if asked.is_none_or(|asked| asked == movement) { verdict } else { Verdict::Conflict })
    }

    fn close(
        &mut self,
        now: WallTime,
        id: &SessionId,
        chunk_width: u16,
        older_than_ms: Option<u64>,
    ) -> Answer {
        let Some(session) = self.sessions.get_mut(id) else { return Answer::UnknownSession };
        if session.phase == Phase::Open {
            if older_than_ms.is_some_and(|bound| age_ms(now, session.stamp) <= bound) {
                return Answer::Young;
            }
            session.phase = Phase::Netting;
            self.open.remove(&session.scope);
        }
        let chunk_width = *session.chunk_width.get_or_insert(chunk_width);
        Answer::Closed { phase: session.phase, chunk_width }
    }
}

/// Looking after what others left.
impl LedgerState {
    /// The unsettled sessions, by whose turn it is.
    fn in_turn(&self) -> impl Iterator<Item = (&SessionId, &Session)> {
        self.turns.iter().filter_map(|id| Some((id, self.sessions.get(id)?)))
    }

    fn list_unsettled(&mut self, now: WallTime, limit: u32, takes_turn: bool) -> Answer {
        for id in &self.turns {
            if let Some(session) = self.sessions.get_mut(id) {
                session.stamp = session.stamp.min(now);
            }
        }
        let next = self.in_turn().take(usize::try_from(limit).unwrap_or(usize::MAX));
        let listed: Vec<Unsettled> = next.map(|(id, session)| unsettled(now, id, session)).collect();
        if takes_turn {
            let names: BTreeSet<&SessionId> = listed.iter().map(|one| &one.session).collect();
            self.turns.retain(|id| !names.contains(id));
            self.turns.extend(listed.iter().map(|one| one.session.clone()));
        }
        Answer::Unsettled(listed)
    }

    fn reconcile(&mut self) -> Answer {
        let is_unsettled =
            |id: &SessionId| self.sessions.get(id).is_some_and(|session| session.phase != Phase::Settled);
        let mut positions = self.positions.clone();
        positions.retain(|id, _| is_unsettled(id));
        positions
            .values_mut()
            .flat_map(Positions::values_mut)
            .for_each(|position| *position = Position::default());
        // Also those whose positions are missing.
        for id in self.sessions.keys().filter(|id| is_unsettled(id)) {
            for leg in self.legs_posted(id).into_iter().filter(|leg| leg.account.is_wallet()) {
                let place = (leg.account.clone(), leg.currency.clone());
                let position = positions.entry(id.clone()).or_default().entry(place).or_default();
                position.posted = position.posted.saturating_add(leg.minor);
            }
        }
        for ((id, _), entry) in self.entries.iter().filter(|((id, _), _)| is_unsettled(id)) {
            for Leg { account, currency, minor } in entry.movement.wallet_legs() {
                let all = positions.entry(id.clone()).or_default();
                let position = all.entry((account.clone(), currency.clone())).or_default();
                *position = position.then(*minor);
            }
        }

        // An altered journal must not free money that was promised, so its session keeps what it has reserved.
        for (id, session) in self.sessions.iter().filter(|(id, _)| is_unsettled(id)) {
            if first_broken(self.entries_of(id), session.taken, session.head).is_some() {
                positions.remove(id);
                positions.extend(self.positions.get(id).map(|kept| (id.clone(), kept.clone())));
            }
        }

        let mut exact = BTreeMap::<(&Account, &Currency), i64>::new();
        for ((account, currency), position) in positions.values().flatten() {
            let sum = exact.entry((account, currency)).or_default();
            let Some(more) = sum.checked_add(position.reserved()) else { return Answer::Overflow };
            *sum = more;
        }
        exact.retain(|_, reserved| *reserved > 0);
        for (account, currency) in exact.keys() {
            entry(&mut self.balances, account, currency);
        }
        // Where the last line of the statement was altered or removed, nothing says what the account has.
        let is_lost = |place: &(Account, Currency)| {
            self.statements
                .get(place)
                .is_some_and(|statement| statement.count > 0 && statement.lines.is_empty())
        };
        let (lost, altered): (BTreeSet<_>, BTreeSet<_>) =
            core::mem::take(&mut self.altered).into_iter().partition(is_lost);
        let (mut accounts, mut adjusted) = (0, 0);
        for (account, balances) in &mut self.balances {
            for (currency, balance) in balances {
                let reserved = exact.get(&(account, currency)).copied().unwrap_or(0);
                let place = (account.clone(), currency.clone());
                if lost.contains(&place) {
                    continue;
                }
                let is_altered = altered.contains(&place);
                if is_altered {
                    let last = self.statements.get(&place).and_then(|statement| statement.lines.last());
                    balance.minor = last.map_or(0, |line| line.balance);
                }
                accounts += 1;
                adjusted += u64::from(balance.reserved != reserved || is_altered);
                balance.reserved = reserved;
            }
        }
        (self.positions, self.altered) = (positions, lost);
        Answer::Reconciled { accounts, adjusted, open: self.open.len() as u64 }
    }

    /// What a session has posted so far.
    fn legs_posted(&self, id: &SessionId) -> Vec<&Leg> {
        let names = self.postings_of(id);
        names.iter().filter_map(|name| self.postings.get(name)).flatten().collect()
    }

    fn read_balances(&self, accounts: &Accounts) -> Answer {
        let found: Vec<_> = match accounts {
            Accounts::Named(names) => {
                names.iter().filter_map(|account| self.balances.get_key_value(account)).collect()
            }
            Accounts::After(None) => self.balances.iter().take(ACCOUNTS_MAX).collect(),
            Accounts::After(Some(last)) => {
                let behind = (Bound::Excluded(last), Bound::Unbounded);
                self.balances.range::<Account, _>(behind).take(ACCOUNTS_MAX).collect()
            }
        };
        let is_page = matches!(accounts, Accounts::After(_));
        let altered = found.iter().find(|(account, _)| self.is_altered(account));
        if let Some((account, _)) = altered.filter(|_| !is_page) {
            return Answer::Altered((*account).clone());
        }
        // In a page, an altered account has no balance, and hides none of the others.
        let shown = |account: &Account, balances: &BTreeMap<Currency, Balance>| {
            if self.is_altered(account) { BTreeMap::new() } else { balances.clone() }
        };
        let found = found.into_iter().map(|(account, has)| (account.clone(), shown(account, has)));
        Answer::Balances(found.collect())
    }

    fn is_altered(&self, account: &Account) -> bool {
        self.altered.iter().any(|(altered, _)| altered == account)
    }
}

fn balance(balances: &Balances, account: &Account, currency: &Currency) -> Balance {
    balances.get(account).and_then(|balances| balances.get(currency)).copied().unwrap_or_default()
}

fn entry<'a>(balances: &'a mut Balances, account: &Account, currency: &Currency) -> &'a mut Balance {
    balances.entry(account.clone()).or_default().entry(currency.clone()).or_default()
}

fn unsettled(now: WallTime, id: &SessionId, session: &Session) -> Unsettled {
    Unsettled { session: id.clone(), phase: session.phase, age_ms: age_ms(now, session.stamp) }
}

/// How long ago a stamp is, in milliseconds; none for stamps ahead.
fn age_ms(now: WallTime, stamp: WallTime) -> u64 {
    u64::try_from(now.unix_ms().saturating_sub(stamp.unix_ms())).unwrap_or(0)
}
