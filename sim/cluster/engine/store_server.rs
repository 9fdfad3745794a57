//! The simulated netting store: one host that all nodes use, with its own clock, crashes and faults.
//!
//! The contract itself
//! ([`LedgerState`]) determines its content and answers. This module adds what may happen on the way: a request travels, waits, is carried out or not, and its answer may be lost; the caller then gets [`Unavailable`],
//! or nothing. A request whose answer was given up may still be carried out later.
//!
//! An answer leaves when its transaction is synced, so a crash loses only transactions that nobody was told about: of
//! those under way, some may be carried out and some not. For hosts that find the store [`StoreState::Unsynced`], the
//! answer does not wait. What they wrote becomes durable with the next write of a host that does wait, or when no host
//! finds the store unsynced any more; if a crash comes first, it is lost.
//!
//! Absent: the callers, and queues of due work; each engine has its own.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::{Account, Currency, Scope, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Phase, Request, Unavailable};
use firedrill_core::netting::takeover::{EvictionError, Heartbeat, Probing, Roster, Setup, Snapshot};
use firedrill_core::time::WallTime;
use firedrill_world::{Arrival, FaultId, HostClock, HostIx, Instant, Rng, Seed, Service, micros};

use super::api::{HeartbeatCommit, Observation};
use super::{StoreFault, clocks};
use crate::sabotage::{RosterRules, Sabotage, Store, store_of};
use crate::scenario::engines::TAKEOVER_AFTER;
use crate::scenario::model::{StoreSpec, StoreState};

/// A way through a quiet network, one way.
const WAY_US: (u64, u64) = (100, 400);
/// How long a transaction takes that nothing slows.
const SYNC_US: u64 = 300;
/// How late a transaction may be that its asker has given up.
const LATE_MS: (u64, u64) = (500, 30_000);
/// How long the store takes to come back from a crash.
const BACK_MS: (u64, u64) = (20, 1_500);

/// A request under way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ticket {
    /// How often the store had crashed when it was sent.
    crashes: usize,
    /// Nobody waits for its answer.
    given_up: bool,
}

/// How one host reaches the store, and through which fault.
#[derive(Debug, Clone, Copy)]
struct Way {
    spec: StoreSpec,
    fault: Option<FaultId>,
}

impl Way {
    const GOOD: Self = Self { spec: StoreSpec::GOOD, fault: None };
}

/// What came at once of striking the store.
#[derive(Debug, Default)]
pub(in crate::engine) struct Struck {
    /// The faults that have changed something by it.
    pub(in crate::engine) felt: [Option<FaultId>; 2],
    /// What it had before it lost transactions that it had answered.
    pub(in crate::engine) lost: Option<LedgerState>,
    /// How many of those transactions were writes.
    pub(in crate::engine) lost_writes: usize,
    /// The node list that remains after such a loss, if any node uses take-over.
    pub(in crate::engine) list: Option<Observation>,
}

/// What became of a take-over heartbeat.
pub(in crate::engine) struct HeartbeatArrival {
    pub(in crate::engine) commit: Option<Observation>,
    pub(in crate::engine) answer: Option<Snapshot>,
    /// The sender gets neither an answer nor an error.
    pub(in crate::engine) hangs: bool,
}

/// Something that was done to the ledger.
#[derive(Debug)]
pub(in crate::engine) enum Change {
    Handled(WallTime, Request),
    Failed(WallTime, Request),
    Tampered(SessionId, u64, Movement),
    /// These balances, and no others, have a wrong checksum.
    Altered(BTreeSet<(Account, Currency)>),
    /// A crash took it back to this state.
    Restored(Box<LedgerState>),
}

impl Change {
    /// Does the same to a copy of the ledger.
    pub(in crate::engine) fn repeat(self, ledger: &mut LedgerState, store: Store) {
        match self {
            Self::Handled(wall, request) => _ = (store.handle)(ledger, wall, &request),
            Self::Failed(wall, request) => (store.fail)(ledger, wall, &request),
            Self::Tampered(session, seq, altered) => _ = ledger.tamper(&session, seq, altered),
            Self::Altered(balances) => ledger.altered = balances,
            Self::Restored(durable) => *ledger = *durable,
        }
    }
}

/// The way back to what is durable. Synced and unsynced writes may alternate thousands of times before one crash, so the
/// ledger is copied once, and a crash repeats the durable changes on the copy.
#[derive(Debug)]
struct Backup {
    ledger: LedgerState,
    changes: Vec<Change>,
    /// How many of the changes are durable, where that is not all, and the fault by which.
    synced: Option<(usize, Option<FaultId>)>,
    /// The roster when the first of the other changes was made.
    roster: Roster,
}

impl Backup {
    fn unsynced_writes(&self) -> usize {
        let durable = self.synced.map_or(self.changes.len(), |(durable, _)| durable);
        let is_write = |change: &&Change| matches!(change, Change::Handled(_, request) if !request.is_read());
        self.changes[durable..].iter().filter(is_write).count()
    }

    /// What a crash leaves, and by which fault; `None` if it loses nothing.
    fn restore(self, store: Store) -> Option<(LedgerState, Option<FaultId>)> {
        let Self { mut ledger, changes, synced, .. } = self;
        let (durable, fault) = synced?;
        for change in changes.into_iter().take(durable) {
            change.repeat(&mut ledger, store);
        }
        Some((ledger, fault))
    }
}

/// The store and the ways to it.
#[derive(Debug)]
pub struct StoreServer {
    ledger: Arc<LedgerState>,
    /// Changes that were not taken yet, if somebody follows them.
    journal: Option<Vec<Change>>,
    store: Store,
    roster: Roster,
    roster_rules: RosterRules,
    clock: HostClock,
    ways: Vec<Way>,
    /// From the first unsynced write on, while a host finds the store unsynced.
    backup: Option<Backup>,
    /// When it crashed.
    crashes: Vec<Instant>,
    crash: Option<FaultId>,
    /// When it is back from the last crash.
    back_at: Instant,
    clock_fault: Option<FaultId>,
    rng: Rng,
}

impl StoreServer {
    /// An empty store, used by this many hosts.
    pub(in crate::engine) fn new(hosts: usize, seed: &Seed, sabotage: Option<&'static Sabotage>) -> Self {
        Self {
            ledger: Arc::default(),
            journal: None,
            store: store_of(sabotage),
            roster: Roster::default(),
            roster_rules: RosterRules::of(sabotage),
            clock: HostClock::new(firedrill_world::WallTime::AT_START),
            ways: vec![Way::GOOD; hosts],
            backup: None,
            crashes: Vec::new(),
            crash: None,
            back_at: Instant::ZERO,
            clock_fault: None,
            rng: seed.fork("store").rng(),
        }
    }

    /// The same store, which keeps its changes for [`Self::take_changes`].
    pub(in crate::engine) fn with_journal(self) -> Self {
        Self { journal: Some(Vec::new()), ..self }
    }

    /// What it holds. The next change copies it if a clone of this is still alive.
    pub(in crate::engine) const fn ledger(&self) -> &Arc<LedgerState> {
        &self.ledger
    }

    /// What was done to the ledger since the last call.
    pub(in crate::engine) fn take_changes(&mut self) -> Vec<Change> {
        self.journal.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// What its clock shows.
    pub(in crate::engine) fn wall(&self, now: Instant) -> WallTime {
        clocks::wall(self.clock.read(now).wall)
    }

    /// Does something to it.
    pub(in crate::engine) fn apply(&mut self, now: Instant, what: &StoreFault, fault: FaultId) -> Struck {
        let mut struck = Struck::default();
        match what {
            StoreFault::Way { host, spec } => {
                if let Some(way) = self.ways.get_mut(host.0) {
                    *way = Way { spec: *spec, fault: Some(fault) };
                }
                if self.ways.iter().all(|way| way.spec.state != StoreState::Unsynced) {
                    self.backup = None;
                }
            }
            // Whatever is under way is lost, done or not, and nothing is done until it is back.
            StoreFault::Crash => {
                self.crashes.push(now);
                self.crash = Some(fault);
                self.back_at = now.after(Duration::from_millis(self.rng.between(BACK_MS.0, BACK_MS.1)));
                let lost_writes = self.backup.as_ref().map_or(0, Backup::unsynced_writes);
                let durable_roster =
                    self.backup.as_ref().map(|backup| backup.roster.clone()).unwrap_or_default();
                if let Some((mut synced, by)) =
                    self.backup.take().and_then(|backup| backup.restore(self.store))
                {
                    // A crash neither ends `tamper_balance` nor brings it back.
                    synced.altered.clone_from(&self.ledger.altered);
                    self.note(|| Change::Restored(Box::new(synced.clone())));
                    let lost = std::mem::replace(Arc::make_mut(&mut self.ledger), synced);

                    let had_takeover = !self.roster.nodes.is_empty();
                    self.roster = durable_roster;
                    let list = had_takeover.then(|| Observation::ListRestored(self.roster.list.clone()));
                    struck = Struck { felt: [Some(fault), by], lost: Some(lost), lost_writes, list };
                }
            }
            StoreFault::ClockStep(by_us) => {
                if self.clock.step(now, *by_us) {
                    self.clock_fault = Some(fault);
                }
            }
            StoreFault::Tamper(scope) => struck.felt = [self.tamper(scope).map(|_| fault), None],
        }
        struck
    }

    /// Spoils or repairs the checksum of a balance. Returns false if the account has none.
    pub(in crate::engine) fn alter(
        &mut self,
        account: &Account,
        currency: &Currency,
        is_altered: bool,
    ) -> bool {
        let ledger = Arc::make_mut(&mut self.ledger);
        let balance = (account.clone(), currency.clone());
        if !is_altered {
            ledger.altered.remove(&balance);
        } else if ledger.statements.contains_key(&balance) {
            ledger.altered.insert(balance);
        } else {
            return false;
        }

        let altered = ledger.altered.clone();
        self.note(|| Change::Altered(altered.clone()));
        true
    }

    /// The ledger for a query outside of the contract, which must not change it; none if that query fails.
    pub(in crate::engine) fn query(
        &mut self,
        now: Instant,
        host: HostIx,
        is_write: bool,
        mark: &mut dyn FnMut(FaultId),
    ) -> Option<&mut LedgerState> {
        let Way { spec, fault } = self.ways[host.0];
        let fails = match spec.state {
            StoreState::Works | StoreState::Unsynced => false,
            StoreState::Away => true,
            StoreState::Full => is_write,
            StoreState::Ambiguous => self.rng.chance_ppm(spec.share_ppm),
        };

        if fails || now < self.back_at {
            let cause = if fails { fault } else { self.crash };
            cause.into_iter().for_each(mark);
            return None;
        }
        Some(Arc::make_mut(&mut self.ledger))
    }

    /// Whether this host cannot reach the store at all.
    pub(in crate::engine) fn is_away(&self, host: HostIx) -> bool {
        self.ways[host.0].spec.state == StoreState::Away
    }

    /// The fault that delays the requests of this host.
    pub(in crate::engine) fn slowed_by(&self, host: HostIx) -> Option<FaultId> {
        let Way { spec, fault } = self.ways[host.0];
        fault.filter(|_| !spec.latency.is_zero())
    }

    /// The node list and the heartbeats of take-over.
    pub(in crate::engine) const fn roster(&self) -> &Roster {
        &self.roster
    }

    /// What a node with take-over finds as it starts.
    pub(in crate::engine) fn takeover_setup(&self) -> Setup {
        Setup { timeout: TAKEOVER_AFTER, list: self.roster.list.clone(), probing: Probing::None }
    }

    /// An operator evicts or readmits a node. That commit is synced, so no crash undoes it.
    pub(in crate::engine) fn set_evicted(
        &mut self,
        node: &NodeId,
        is_evicted: bool,
    ) -> Result<(), EvictionError> {
        self.roster.set_evicted(node, is_evicted)?;
        if let Some(backup) = &mut self.backup {
            let _refused_at_that_time = backup.roster.set_evicted(node, is_evicted);
        }
        Ok(())
    }

    /// Whether the node list admits a request.
    pub(in crate::engine) fn admits(&self, request: &Request) -> bool {
        !self.roster_rules.checks_owners
            || self.roster.list.as_ref().is_none_or(|list| list.admits(&self.ledger, request))
    }

    /// A heartbeat of take-over has arrived.
    pub(in crate::engine) fn heartbeat(
        &mut self,
        now: Instant,
        host: HostIx,
        heartbeat: Heartbeat,
        mark: &mut dyn FnMut(FaultId),
    ) -> HeartbeatArrival {
        let mut arrival = HeartbeatArrival { commit: None, answer: None, hangs: false };

        if self.query(now, host, true, mark).is_some() {
            let at = self.wall(now);
            let before = self.roster.clone();
            (self.roster_rules.apply)(&mut self.roster, at, heartbeat.clone());
            let after = Snapshot { at, roster: self.roster.clone() };

            // An ambiguous store can also lose the answer.
            arrival.answer = self.query(now, host, true, mark).map(|_| after.clone());
            arrival.commit =
                Some(Observation::Heartbeat(Box::new(HeartbeatCommit { heartbeat, before, after })));
        }

        arrival.hangs = arrival.answer.is_none() && self.rng.between(0, 3) == 0;
        arrival
    }

    /// How often the store has crashed.
    pub(in crate::engine) const fn crashes(&self) -> usize {
        self.crashes.len()
    }

    /// Carries out a request at once, for a caller outside the cluster.
    pub(in crate::engine) fn at_once(&mut self, now: Instant, request: &Request) -> Answer {
        if let Some(backup) = self.backup.as_mut().filter(|_| !request.is_read()) {
            backup.synced = None;
        }
        self.handle(now, request)
    }

    fn handle(&mut self, now: Instant, request: &Request) -> Answer {
        let wall = self.wall(now);
        self.note(|| Change::Handled(wall, request.clone()));
        (self.store.handle)(Arc::make_mut(&mut self.ledger), wall, request)
    }

    fn note(&mut self, change: impl Fn() -> Change) {
        let backup = self.backup.as_mut().map(|backup| &mut backup.changes);
        for changes in backup.into_iter().chain(&mut self.journal) {
            changes.push(change());
        }
    }

    /// Alters the last movement that an unsettled session of the scope accepted; whether there is one.
    fn tamper(&mut self, scope: &Scope) -> Option<SessionId> {
        let unsettled = self
            .ledger
            .sessions
            .iter()
            .filter(|(_, session)| session.scope == *scope && session.phase != Phase::Settled);
        let (session, seq) = unsettled
            .filter(|(_, session)| session.taken > 0)
            .map(|(id, one)| (id.clone(), one.taken))
            .next_back()?;
        let movement = self.ledger.entries.get(&(session.clone(), seq))?.movement.clone();
        let altered = doubled(&movement)?;
        self.note(|| Change::Tampered(session.clone(), seq, altered.clone()));
        Arc::make_mut(&mut self.ledger).tamper(&session, seq, altered).then_some(session)
    }

    /// It is not carried out, or carried out unheard, or later when nobody waits for it.
    fn ambiguous(&mut self, now: Instant, request: &Request, ticket: Ticket) -> Arrival<Self> {
        let heard = self.broken(now, ticket);
        match self.rng.between(0, 2) {
            0 => Arrival { heard, ..Arrival::default() },
            1 => Arrival { done: Some(self.at_once(now, request)), heard, again: None },
            _ => {
                let late = Duration::from_millis(self.rng.between(LATE_MS.0, LATE_MS.1));
                let ticket = Ticket { given_up: true, ..ticket };
                Arrival { done: None, heard, again: Some((now.after(late), ticket)) }
            }
        }
    }

    /// The connection breaks: reported at once, or noticed by nobody.
    fn broken(&mut self, now: Instant, ticket: Ticket) -> Option<(Instant, Result<Answer, Unavailable>)> {
        let told = !ticket.given_up && self.rng.between(0, 3) > 0;
        told.then(|| (now.after(self.way()), Err(Unavailable)))
    }

    fn spec(&self, host: HostIx) -> StoreSpec {
        self.ways.get(host.0).map_or(StoreSpec::GOOD, |way| way.spec)
    }

    /// How much later something is: requests overtake each other on their way to a slow store.
    fn slowed(&mut self, spec: StoreSpec) -> Duration {
        if spec.latency.is_zero() {
            return Duration::ZERO;
        }
        Duration::from_micros(self.rng.between(0, micros(spec.latency)))
    }

    fn way(&mut self) -> Duration {
        Duration::from_micros(self.rng.between(WAY_US.0, WAY_US.1))
    }
}

impl Service for StoreServer {
    type Request = Request;
    type Response = Result<Answer, Unavailable>;
    type Done = Answer;
    type Ticket = Ticket;

    fn departs(&mut self, now: Instant, host: HostIx) -> (Instant, Ticket) {
        let slowed = self.slowed(self.spec(host));
        let ticket = Ticket { crashes: self.crashes.len(), given_up: false };
        (now.after(self.way()).after(slowed), ticket)
    }

    fn arrives(
        &mut self,
        now: Instant,
        host: HostIx,
        request: &Request,
        ticket: Ticket,
        mark: &mut dyn FnMut(FaultId),
    ) -> Arrival<Self> {
        let mut felt = |fault: Option<FaultId>| fault.into_iter().for_each(&mut *mark);
        let nothing = Arrival::default();
        if ticket.crashes != self.crashes.len() || now < self.back_at {
            felt(self.crash);
            let wall = self.wall(now);
            self.note(|| Change::Failed(wall, request.clone()));
            (self.store.fail)(Arc::make_mut(&mut self.ledger), wall, request);
            return Arrival { heard: self.broken(now, ticket), ..nothing };
        }
        felt(self.clock_fault);
        if !self.admits(request) {
            let heard = (!ticket.given_up).then(|| (now.after(self.way()), Err(Unavailable)));
            return Arrival { heard, ..nothing };
        }
        if ticket.given_up {
            return Arrival { done: Some(self.at_once(now, request)), ..nothing };
        }
        let Way { spec, fault } = self.ways.get(host.0).copied().unwrap_or(Way::GOOD);
        match spec.state {
            StoreState::Works | StoreState::Unsynced => {}
            StoreState::Away => {
                felt(fault);
                return Arrival { heard: self.broken(now, ticket), ..nothing };
            }
            StoreState::Full if request.is_read() => {}
            StoreState::Full => {
                felt(fault);
                return Arrival { heard: Some((now.after(self.way()), Err(Unavailable))), ..nothing };
            }
            StoreState::Ambiguous if !self.rng.chance_ppm(spec.share_ppm) => {}
            StoreState::Ambiguous => {
                felt(fault);
                return self.ambiguous(now, request, ticket);
            }
        }
        if !spec.latency.is_zero() {
            felt(fault);
        }
        let answer = if spec.state == StoreState::Unsynced && !request.is_read() {
            let begin = || Backup {
                ledger: LedgerState::clone(&self.ledger),
                changes: Vec::new(),
                synced: None,
                roster: Roster::default(),
            };
            let backup = self.backup.get_or_insert_with(begin);
            if backup.synced.is_none() {
                backup.synced = Some((backup.changes.len(), fault));
                backup.roster = self.roster.clone();
            }
            self.handle(now, request)
        } else {
            self.at_once(now, request)
        };
        let synced = now.after(Duration::from_micros(SYNC_US)).after(self.slowed(spec));
        let heard = Some((synced.after(self.way()), Ok(answer.clone())));
        Arrival { done: Some(answer), heard, again: None }
    }

    fn returns(
        &self,
        ticket: Ticket,
        at: Instant,
        response: Result<Answer, Unavailable>,
        mark: &mut dyn FnMut(FaultId),
    ) -> Result<Answer, Unavailable> {
        // A crash breaks the connection, and takes nothing from a caller that has its answer.
        if self.crashes.get(ticket.crashes).is_none_or(|crashed| at < *crashed) {
            return response;
        }
        self.crash.into_iter().for_each(mark);
        Err(Unavailable)
    }
}

/// The movement with twice as much in each leg.
fn doubled(movement: &Movement) -> Option<Movement> {
    let mut legs = movement.legs().to_vec();
    for leg in &mut legs {
        leg.minor = leg.minor.checked_mul(2)?;
    }
    Movement::new(movement.key().clone(), legs).ok()
}
