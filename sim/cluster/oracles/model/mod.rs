//! The reference model: judges what clients receive from the API of a node.
//!
//! The model applies each payment to its own [books](books), in the order in which the store commits them. Meanwhile it collects, for
//! each call in flight, the responses that would be right. Any other response needs a [cause](causes), and every call has to end.
//! A call with an unknown outcome needs no special treatment: it has either reached the store or not.
//!
//! Invariant: the model calls no logic of the node or of the store, and reports only what a caller can see.
//!
//! Spec: docs/cluster/drills.md, The reference model.

mod audit;
mod books;
mod causes;
mod check;
mod deadlines;
mod fragment;
mod metrics;
mod reach;
mod reads;
mod reports;
mod responses;
mod roster;
mod status;
mod takeover;
mod timers;
mod views;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill::outcome::Violation;
use firedrill_core::config::IssuanceConfig;
use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{self as netting, Call};
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::{Key, SessionId};
use firedrill_core::netting::store::{Report, Request, Unsettled, Verdict};
use firedrill_core::time::Instant;
use firedrill_runtime::node::{Cursor, SETTLE_LIMIT};

use self::audit::Audits;
use self::books::Books;
use self::causes::{Causes, Period};
use self::deadlines::Deadlines;
use self::metrics::Tally;
use self::reports::Reports;
use self::roster::TakeoverModel;
use self::timers::Timers;
use super::promises::settings::{Platform, Settings};
use super::rule::{Rule, violation};
use crate::engine::api::{CallNumber, Operation, Reply, Response};
use crate::engine::{Database, ExtraFault, Fault, Loss, OwnFault, StoreFault, Transaction, call_words};
use crate::scenario::model::HostIx;
use crate::truth::broken::{Broken, clock};
use crate::truth::world::World;

pub(crate) const RULE: Rule = Rule {
    name: "reference_model",
    invariant: "clients receive what a reference model of the API predicts, every refusal has a cause, and every call ends",
    why: "A correct ledger does not help a caller who gets the reply of another, a wrong statement, a refusal of a funded \
          payment, or no reply at all.",
    source: "docs/cluster/drills.md, The reference model",
    liveness: false,
};

/// The result of a check.
pub(crate) type Judgement = Result<(), Box<Violation>>;

/// A call, as its client makes it.
#[derive(Debug)]
pub(crate) struct Invocation {
    pub(crate) host: HostIx,
    pub(crate) at: Instant,
    pub(crate) operation: Operation,
    /// The first call of its batch.
    pub(crate) batch: Option<CallNumber>,
    pub(crate) hangs_up: bool,
    /// The result that the scenario requires: `ok`, or the code of an error.
    pub(crate) returns: Option<String>,
}

#[derive(Debug)]
struct InFlight {
    call: Invocation,
    /// The responses that the books have justified so far.
    right: Vec<Response>,
    /// The index of the node list that was in force when the call began.
    first_list: usize,
}

/// What the model knows about the running boot of a host.
#[derive(Debug, Default)]
struct Boot {
    /// The node lists that it was given, oldest first.
    lists: Vec<Vec<NodeId>>,
    /// The sessions that it has asked to open.
    opened: BTreeSet<SessionId>,
    /// What its latest sweep had to find.
    swept: Vec<Unsettled>,
    tally: Tally,
    reports: Reports,
    /// Calls of `status` with a requirement that it has not answered yet.
    awaited_statuses: usize,
    timers: Timers,
    /// The supply has outgrown the credited currency.
    exhausted: Period,
    /// The transfers that it has confirmed.
    confirmed: Vec<Key>,
    /// Whether a crash of the store has undone one of them.
    has_lost_transfer: bool,
    /// When each of its rows became durable.
    sealed_at: Vec<Instant>,
    /// When a job under its lease was last polled.
    job_polled_at: Option<Instant>,
    has_takeover: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Model {
    books: Books,
    causes: Causes,
    audits: Audits,
    takeover: TakeoverModel,
    boots: Vec<Boot>,
    has_whole_nodes: bool,
    calls: BTreeMap<CallNumber, InFlight>,
    /// The calls in flight by node, and payments also by key: thousands of payments can queue for a slow store.
    index: BTreeMap<(HostIx, Option<Key>), Vec<CallNumber>>,
    /// For each key that was sent in a batch, the first call of the batch and its own. Clients use such a key only once.
    batch_of: BTreeMap<Key, (CallNumber, CallNumber)>,
    /// The movements of batches that the store has never decided.
    undecided: BTreeSet<CallNumber>,
    /// For each batch, its first movement that was answered without a decision.
    stalled_batches: BTreeMap<CallNumber, CallNumber>,
    /// Every report that was ever true. A response can arrive after a crash has undone its settlement.
    reports: BTreeMap<SessionId, Vec<Report>>,
    /// The session that each cursor of the feed stood for when a follower received it.
    cursors: Vec<(Cursor, SessionId)>,
}

impl Invocation {
    fn index_key(&self) -> (HostIx, Option<Key>) {
        let Operation::Core(Call::Record(_, movement)) = &self.operation else { return (self.host, None) };
        (self.host, Some(movement.key().clone()))
    }

    const fn moves_money(&self) -> bool {
        matches!(self.operation, Operation::Core(Call::Record(..)) | Operation::Transfer(_))
    }
}

fn broken(world: &World, host: HostIx, at: Instant, fact: &str, contradiction: String) -> Box<Violation> {
    let name = world.name(host);
    violation(
        RULE,
        Broken { nodes: vec![name.to_owned()], fact: format!("{name} {fact}"), contradiction },
        at,
    )
}

/// A step requires a result, and its call could not be made.
pub(crate) fn not_called(at: Instant, op: &str, required: &str) -> Box<Violation> {
    let fact = format!("the node for the call of {op} is down, paused or still starting");
    violation(
        RULE,
        Broken { nodes: Vec::new(), fact, contradiction: format!("the step requires {required}") },
        at,
    )
}

/// Faults and boots.
impl Model {
    pub(crate) fn new(hosts: usize, has_whole_nodes: bool) -> Self {
        let boots = std::iter::repeat_with(Boot::default).take(hosts).collect();
        Self { causes: Causes::new(hosts), boots, has_whole_nodes, ..Self::default() }
    }

    pub(crate) fn booted(
        &mut self,
        world: &World,
        at: Instant,
        host: HostIx,
        issuance: Option<&IssuanceConfig>,
        platform: Platform,
    ) {
        let lists = world.placement(host).iter().map(|list| list.nodes().to_vec()).collect();

        // On the event engine, a command at time 0 reaches a node before the step that boots it.
        let reports = std::mem::take(&mut self.boots[host.0].reports);
        self.boots[host.0] =
            Boot { lists, reports, has_takeover: self.takeover.is_enabled, ..Boot::default() };

        let settings = Settings::of_boot(&world.host(host).facts, issuance, platform);
        self.causes.hosts[host.0].boot(at, Deadlines::new(&settings));
    }

    pub(crate) fn fault(&mut self, at: Instant, fault: &Fault) {
        let hosts = &mut self.causes.hosts;
        if let Fault::Pause(host) | Fault::Resume(host) = fault {
            hosts[host.0].paused.set(at, matches!(fault, Fault::Pause(_)));
        } else if let Fault::Stop(host) = fault {
            hosts[host.0].stopped_at.get_or_insert(at);
        } else if let Fault::Start { host, lose_disk, .. } = fault {
            // A pause or a stop of a host that was down does not carry over.
            hosts[host.0].go_down(at);
            if *lose_disk {
                hosts[host.0].lose_position(at);
            }
        }

        let Fault::Own(OwnFault::Store(fault)) = fault else { return };
        match fault {
            StoreFault::Way { host, spec } => hosts[host.0].set_store(at, *spec),
            StoreFault::Crash => self.causes.crashed_at = Some(at),
            StoreFault::ClockStep(by_us) => self.causes.step_store_clock(at, *by_us),
            StoreFault::Tamper(scope) => {
                for id in &self.books.unsettled {
                    let session = &self.books.sessions[id];
                    if let Some(last) = session.entries.last()
                        && session.scope == *scope
                    {
                        self.causes.tampered.entry(id.clone()).or_default().push(last.movement.key().clone());
                    }
                }
            }
        }
    }

    pub(crate) fn extra_fault(&mut self, world: &World, at: Instant, fault: &ExtraFault) {
        match fault {
            ExtraFault::FailAccept(_) | ExtraFault::FailLookups(_) | ExtraFault::Backup => {}
            ExtraFault::Takeover => self.enable_takeover(at),
            ExtraFault::Eviction { node, is_evicted } => self.takeover.set_evicted(at, node, *is_evicted),
            ExtraFault::ForeignFrames(host) => self.causes.hosts[host.0].hears_foreign_frames = true,
            ExtraFault::StateFolder { host, accepts_losses } => {
                self.causes.set_state_folder(at, *host, *accepts_losses)
            }
            ExtraFault::Redirect(host, database) => {
                let outranks_empty = !self.books.statements.is_empty() && !causes::credits(world);
                self.causes.redirect(at, *host, *database, outranks_empty);
            }
            ExtraFault::Balance { account, currency, is_altered } => {
                let holding = (account.clone(), currency.clone());
                if *is_altered {
                    self.books.frozen.insert(holding);
                    self.causes.ever_frozen.insert(account.clone());
                } else {
                    self.books.frozen.remove(&holding);
                }
                self.causes.frozen.set(at, !self.books.frozen.is_empty());
            }
        }
    }

    /// The database that has taken the latest payment.
    pub(crate) fn latest_database(&self) -> Database {
        self.causes.written.last().expect("the list begins with the original").0
    }

    /// Whether the nodes may refuse the store until an operator decides, as `docs/cluster/recovery.md` describes under Limits.
    pub(crate) fn may_await_operator(&self, at: Instant) -> bool {
        self.has_whole_nodes && self.causes.unwitnessed_failover.overlaps(at, Duration::ZERO)
    }

    pub(crate) fn went_back(&mut self, loss: &Loss<'_>) {
        self.books.roll_back(loss.has);
        self.causes.roll_back(loss.at, |key| !self.books.transfers.contains_key(key));
        for boot in &mut self.boots {
            boot.has_lost_transfer |=
                boot.confirmed.iter().any(|key| !self.books.transfers.contains_key(key));
        }
        self.refresh_transfer_lookups();
    }

    /// A host has gone down, and its calls end with it.
    pub(crate) fn down(&mut self, world: &World, at: Instant, host: HostIx, is_graceful: bool) -> Judgement {
        let judgement =
            if is_graceful && self.has_whole_nodes { self.check_shutdown(world, at, host) } else { Ok(()) };

        if is_graceful {
            self.check_hand_over(world, at, host)?;
        }

        let unanswered =
            self.calls.values().map(|in_flight| &in_flight.call).filter(|call| call.host == host);
        if let Some((call, required)) =
            unanswered.filter_map(|call| Some((call, call.returns.as_ref()?))).next()
        {
            let fact = format!("went down without answering {}", call_words::operation(&call.operation));
            return Err(broken(world, host, at, &fact, format!("the step requires {required}")));
        }

        if self.boots[host.0].awaited_statuses > 0 {
            return Err(broken(
                world,
                host,
                at,
                "went down without answering status()",
                "the step has `shows`".to_owned(),
            ));
        }

        self.calls.retain(|_, in_flight| in_flight.call.host != host);
        self.index.retain(|(indexed, _), _| *indexed != host);
        self.boots[host.0].reports = Reports::default();
        self.causes.go_down(at, host);
        judgement
    }

    /// A shutdown awaits payments and settles its sessions, unless a fault or its time limit prevents that.
    fn check_shutdown(&self, world: &World, at: Instant, host: HostIx) -> Judgement {
        let causes = &self.causes.hosts[host.0];
        let Some((booted_at, stopped_at)) = causes.booted_at.zip(causes.stopped_at) else { return Ok(()) };
        let is_impaired = self.causes.explain_failure(world, host, booted_at, Duration::ZERO);
        if is_impaired || !self.causes.ever_frozen.is_empty() {
            return Ok(());
        }

        if at.since(stopped_at) >= SETTLE_LIMIT {
            let may_be_verifying = stopped_at.since(booted_at) < causes.deadlines.verified;
            if may_be_verifying || causes.slow.overlaps(booted_at, Duration::ZERO) {
                return Ok(());
            }
            return Err(broken(
                world,
                host,
                at,
                "used up the time limit of its shutdown",
                "its store was healthy".to_owned(),
            ));
        }

        let had_time = || "its store was healthy, and its time limit had not expired".to_owned();
        for InFlight { call, right, .. } in self.calls.values() {
            // The node confirms a conflict with a read, for which it does not wait.
            let is_done = right.iter().any(|response| call.hangs_up || response.is_err());
            if call.host == host
                && call.moves_money()
                && call.at < stopped_at
                && !is_done
                && !self.may_vanish(world, call)
            {
                let fact = format!("shut down in the middle of {}", call_words::operation(&call.operation));
                return Err(broken(world, host, at, &fact, had_time()));
            }
        }

        let is_due = |id: &&SessionId| {
            self.boots[host.0].opened.contains(*id) && !self.causes.tampered.contains_key(*id)
        };
        match self.books.unsettled.iter().find(is_due) {
            Some(id) => Err(broken(world, host, at, &format!("shut down without settling {id}"), had_time())),
            None => Ok(()),
        }
    }
}

impl Model {
    pub(crate) fn begin(&mut self, number: CallNumber, call: Invocation) {
        let lists = &mut self.boots[call.host.0].lists;
        let first_list = lists.len().saturating_sub(1);

        let mut right = Vec::new();
        if let Operation::Core(Call::SetNodes(list)) = &call.operation {
            lists.push(list.nodes().to_vec());
            right.push(Ok(Reply::Core(netting::Reply::NodesSet)));
        } else if let Operation::FindTransfer(key) = &call.operation {
            right.push(Ok(self.books.find_transfer(key)));
        }

        if let (Some(key), Some(batch)) = (call.index_key().1, call.batch) {
            self.batch_of.insert(key, (batch, number));
            self.undecided.insert(number);
        }

        // Of a caller that hangs up, only payments leave a trace.
        if !call.hangs_up || call.moves_money() {
            self.index.entry(call.index_key()).or_default().push(number);
            self.calls.insert(number, InFlight { call, right, first_list });
        }
    }

    fn take_call(&mut self, number: CallNumber) -> Option<InFlight> {
        let in_flight = self.calls.remove(&number)?;

        let key = in_flight.call.index_key();
        let mut others = self.index.remove(&key).expect("every call in flight is indexed");
        others.retain(|other| *other != number);
        if !others.is_empty() {
            self.index.insert(key, others);
        }
        Some(in_flight)
    }

    /// Applies a commit of the store. `caller` is the node on whose behalf it was made.
    pub(crate) fn committed(&mut self, world: &World, caller: Option<HostIx>, transaction: &Transaction<'_>) {
        let request = transaction.request;
        self.books.now_ms = transaction.wall.unix_ms();
        if let Some(host) = transaction.host {
            self.causes.served(transaction.at, host);
        }

        if let Request::Accept { session, movements } = request {
            self.record(caller, session, movements);
        } else if let Request::Transfer(movement) = request {
            let response = self.books.transfer(movement);
            self.justify(caller, None, |_, operation| {
                matches!(operation, Operation::Transfer(own) if own == movement).then(|| response.clone())
            });
            self.refresh_transfer_lookups();
        } else {
            let netting = caller.and_then(|host| world.host(host).facts.netting.as_ref());
            let sweep_limit = netting.map_or(0, |netting| netting.sweep.limit);
            if let (Some(host), Request::ListUnsettled { takes_turn: true, .. }) = (caller, request) {
                self.boots[host.0].swept = self.books.listing(sweep_limit);
            }

            self.justify(caller, None, |books, operation| books.read(operation, request, sweep_limit));
            let settled = self.books.feed.len();
            self.books.follow(transaction);
            if let Some(host) = caller {
                self.boots[host.0].tally.finished.extend(self.books.feed.get(settled).cloned());
            }
            self.causes.frozen.set(transaction.at, !self.books.frozen.is_empty());
        }

        if let Request::Finish { session, .. } = request {
            self.reports.entry(session.clone()).or_default().extend(self.books.report(session));
        }
    }

    fn record(&mut self, caller: Option<HostIx>, session: &SessionId, movements: &[Movement]) {
        let scope = self.books.sessions.get(session).map(|session| session.scope.clone());
        let mut stalled = BTreeSet::new();

        for movement in movements {
            let key = movement.key().clone();
            let place = self.batch_of.get(&key).copied();

            // The order of a batch is the caller's, whatever order the node sends its movements in.
            let is_held_up = place.is_some_and(|(batch, own)| {
                stalled.contains(&batch) || self.undecided.range(batch..own).next().is_some()
            });
            let verdict = self.books.record(session, movement, is_held_up);
            if let Some((batch, own)) = place {
                match verdict {
                    Verdict::Accepted { .. } | Verdict::Rejected(_) | Verdict::Conflict => {
                        self.undecided.remove(&own);
                    }
                    Verdict::Pending | Verdict::Altered(_) => {
                        stalled.insert(batch);
                    }
                    Verdict::Closed => {}
                }
            }

            let result = match verdict {
                Verdict::Accepted { session, seq, outcome } => {
                    Ok(netting::Reply::Recorded { session, seq, outcome })
                }
                Verdict::Rejected(_) => Err(NettingError::InsufficientFunds { key }),
                Verdict::Conflict => Err(NettingError::Conflict(key)),
                Verdict::Pending => Err(NettingError::Pending(key)),
                Verdict::Altered(account) => Err(NettingError::Altered(account)),
                Verdict::Closed => Err(NettingError::Settled(session.clone())),
            };
            self.justify(caller, Some(movement.key()), |_, operation| {
                let Operation::Core(Call::Record(own_scope, own)) = operation else { return None };
                let is_same =
                    own.legs() == movement.legs() && scope.as_ref().is_none_or(|scope| scope == own_scope);
                is_same.then(|| Ok(Reply::Core(result.clone()?)))
            });
        }
    }

    /// Adds a right response to each call of a node for which `response` has one.
    fn justify(
        &mut self,
        host: Option<HostIx>,
        key: Option<&Key>,
        response: impl Fn(&Books, &Operation) -> Option<Response>,
    ) {
        let Some(numbers) = host.and_then(|host| self.index.get(&(host, key.cloned()))) else { return };

        for number in numbers {
            let in_flight = self.calls.get_mut(number).expect("only calls in flight are indexed");
            in_flight.right.extend(response(&self.books, &in_flight.call.operation));
        }
    }

    /// A lookup of a transfer is no request of the store's contract, so it may read at any instant of its call.
    fn refresh_transfer_lookups(&mut self) {
        for host in (0..self.boots.len()).map(HostIx) {
            self.justify(Some(host), None, |books, operation| {
                let Operation::FindTransfer(key) = operation else { return None };
                Some(Ok(books.find_transfer(key)))
            });
        }
    }

    /// Whether a call may have failed without anybody seeing the error.
    fn may_vanish(&self, world: &World, call: &Invocation) -> bool {
        let has_new_list = self.boots[call.host.0].lists.len() > 1 || self.may_be_fenced(world, call);
        call.hangs_up
            && (has_new_list || self.causes.explain_failure(world, call.host, call.at, Duration::ZERO))
    }

    /// Checks that every call has ended, and that every payment whose caller hung up was completed.
    pub(crate) fn calls_ended(&self, world: &World, at: Instant) -> Judgement {
        for InFlight { call, right, .. } in self.calls.values() {
            if (call.hangs_up && !right.is_empty()) || self.may_vanish(world, call) {
                continue;
            }

            let fact = format!("has not completed {}", call_words::operation(&call.operation));
            let contradiction = format!("the call began at {}, and all faults have ended", clock(call.at));
            return Err(broken(world, call.host, at, &fact, contradiction));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::netting::movement::Leg;
    use firedrill_core::netting::names::{Account, Currency, Scope};

    use super::*;

    /// Whether the model lets the second movement of a batch be accepted, if the node sends these movements one by one.
    fn accepts_second(sent: &[usize]) -> bool {
        let (host, scope) = (HostIx(0), Scope::new("s0").unwrap());
        let session = SessionId::of(&scope, 0, 1);
        let leg = |account, minor| Leg {
            account: Account::new(account).unwrap(),
            currency: Currency::new("EUR").unwrap(),
            minor,
        };
        let deposit = |key| {
            Movement::new(Key::new(key).unwrap(), vec![leg("external:bank", -1), leg("wallet:0", 1)]).unwrap()
        };
        let batch = [deposit("first"), deposit("second")];

        let mut model = Model::new(1, false);
        model.books.open(&session, &scope);
        for (number, movement) in (0..).zip(&batch) {
            let operation = Operation::Core(Call::Record(scope.clone(), movement.clone()));
            let call = Invocation {
                host,
                at: Instant::ZERO,
                operation,
                batch: Some(CallNumber(0)),
                hangs_up: false,
                returns: None,
            };
            model.begin(CallNumber(number), call);
        }

        for index in sent {
            model.record(Some(host), &session, &batch[*index..=*index]);
        }
        model.calls[&CallNumber(1)].right.iter().any(Result::is_ok)
    }

    #[test]
    fn a_movement_may_not_be_decided_before_an_earlier_one_of_its_batch() {
        assert!(accepts_second(&[0, 1]));
        assert!(!accepts_second(&[1, 0]));
    }
}
