//! The netting of one node: takes calls and answers of the store, and returns requests and replies.
//!
//! The node writes the scopes that its
//! [`Placement`] assigns to it. Each has a lane, in which movements wait. They go to the store in batches, one at a time, and the store's answer determines the reply. A lane's session is replaced within `epoch_max_age`,
//! and the old one is settled. The node also settles what its earlier boots left, and the sweep finds what other nodes left.
//!
//! # Invariants
//! - A call has exactly one reply.
//! - A movement is reported as accepted, rejected or in conflict only if the store said so; a missing answer is no
//!   refusal.
//! - A lane has at most one request under way, so its movements reach the store in the order of their calls.
//! - A scope that the placement assigns to another node accepts no calls after the list is replaced.
//!
//! If an answer does not arrive within [`ANSWER_PATIENCE`], the node stops waiting, and ignores it if it arrives
//! later. Every request is safe to repeat, so the next one finds out.
//!
//! Absent: the store, and who the callers are.
//!
//! Spec: src/core/spec/netting.md, Session; Settle; Orphans; List changes; What is issued.

mod batch;
mod credit;
mod invariants;
mod lane;
mod leftovers;
mod settling;
mod sweep;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use self::batch::Batches;
pub use self::credit::CREDIT_PAUSE;
use self::credit::Credit;
use self::lane::Lane;
use self::leftovers::Leftovers;
use self::settling::Settling;
use self::sweep::Sweep;
pub use self::sweep::{Failure, SweepReport};
use super::error::NettingError;
use super::movement::{MINOR_MAX, Movement};
use super::names::{Key, Scope, SessionId};
use super::store::{Accounts, Answer, Balances, Outcome, Report, Request, Unavailable, Unsettled, Verdict};
use crate::config::{BATCH_MAX_MAX, NettingConfig};
use crate::copy_on_write::CopyOnWrite;
use crate::id::NodeId;
use crate::io::Outbox;
use crate::issuance::decimal::Decimal;
use crate::placement::Placement;
use crate::time::{Duration, Instant};

/// How long an answer of the store may take.
pub const ANSWER_PATIENCE: Duration = Duration::from_secs(10);
/// How long a settle pauses after the store was away.
pub const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Most movements that wait in a lane.
pub const WAITING_MAX: usize = 4096;
/// How often a movement that met a closed session is recorded in the next one before its caller is told.
pub const TRIES_MAX: u8 = 3;
/// With this many movements a session is full, and is replaced. One more batch fits, and no sum of all can exceed its
/// range.
pub const SESSION_FULL: u64 = 4096;
const _: () = assert!((SESSION_FULL + BATCH_MAX_MAX) * MINOR_MAX.unsigned_abs() <= i64::MAX.unsigned_abs());
/// Most settles that run at once; more wait for their turn.
pub const SETTLES_MAX: usize = 4;

/// How long a node continues with something, and how often it tries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Patience {
    /// How long a session takes movements: `epoch_max_age_ms`.
    pub session: Duration,
    /// How long an answer of the store may take: [`ANSWER_PATIENCE`].
    pub answer: Duration,
    /// How long a settle rests after the store was away: [`RETRY_PAUSE`].
    pub retry: Duration,
    /// How often a movement that met a closed session is recorded in the next one: [`TRIES_MAX`].
    pub tries: u8,
}

impl Patience {
    /// That of a node that is configured so.
    pub const fn of(config: &NettingConfig) -> Self {
        let session = config.epoch_max_age();
        Self { session, answer: ANSWER_PATIENCE, retry: RETRY_PAUSE, tries: TRIES_MAX }
    }
}

/// The name of a call, for its reply; the caller's to choose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CallId(pub u64);

/// The name of a request to the store, for its answer; never reused within a boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AskId(pub u64);

/// The inputs of the netting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NettingInput {
    /// Time has passed: do whatever is due. Sent when [`Netting::next_wake`] is reached; harmless if early.
    Wake,
    /// Somebody asks something of this node.
    Call(CallId, Call),
    /// The store answered, or nobody knows whether it carried out the request.
    Answered(AskId, Result<Answer, Unavailable>),
    /// What the cluster ever issued, as far as this node can tell: whenever [`Netting::wants_issued`].
    Issued(Option<Decimal>),
}

/// The outputs of the netting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NettingOutput {
    /// Ask the store, and hand its answer in.
    Ask(AskId, Request),
    /// The answer to a call.
    Reply(CallId, Result<Reply, NettingError>),
    /// Something happened.
    Event(NettingEvent),
}

/// The calls that a node accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Call {
    /// Record a movement: [`Reply::Recorded`].
    Record(Scope, Movement),
    /// Open the scope's session, unless it has one: [`Reply::Opened`].
    OpenSession(Scope),
    /// End the scope's session and settle it: [`Reply::Settled`], or [`Reply::Nothing`] if this node has no unsettled
    /// one.
    Settle(Scope),
    /// Settle a session, whoever wrote it: [`Reply::Settled`].
    Recover(SessionId),
    /// List unsettled sessions, the next in turn, without changing their turn: [`Reply::Orphans`].
    ListOrphans,
    /// List them, and settle those that are old enough, if there is a bound: [`Reply::Swept`].
    Sweep,
    /// Rebuild what is reserved: [`Reply::Reconciled`].
    Reconcile,
    /// Read what accounts have: [`Reply::Balances`].
    Balances(Accounts),
    /// Read the result of a movement: [`Reply::Result`].
    Result(Scope, Key),
    /// Place scopes by another list of nodes. Replied to once every request that was under way is answered.
    SetNodes(Placement),
}

/// The result of a call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// The movement is durable.
    Recorded {
        /// The session that has it.
        session: SessionId,
        /// Its number there.
        seq: u64,
        /// Its final result, once there is one.
        outcome: Option<Outcome>,
    },
    /// The scope's session.
    Opened(SessionId),
    /// The session is settled.
    Settled(SessionId, Report),
    /// This node has no session of the scope.
    Nothing,
    /// Sessions that are not settled.
    Orphans(Vec<Unsettled>),
    /// What a sweep found and did.
    Swept(SweepReport),
    /// Counters are exact.
    Reconciled {
        /// Accounts looked at, each in one currency.
        accounts: u64,
        /// Of these, the ones that were wrong.
        adjusted: u64,
        /// Sessions that were open meanwhile.
        open: u64,
    },
    /// What accounts have.
    Balances(Balances),
    /// What became of a movement; none when nobody knows its key.
    Result(Option<Verdict>),
    /// The new list holds.
    NodesSet,
}

/// Something that happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NettingEvent {
    /// A session was opened.
    Opened {
        /// Which.
        session: SessionId,
        /// The one that it closed.
        superseded: Option<SessionId>,
    },
    /// A session was settled.
    Settled {
        /// Which.
        session: SessionId,
        /// To what.
        report: Report,
    },
    /// A settle ended early.
    NotSettled {
        /// Of which session.
        session: SessionId,
        /// Why.
        why: NettingError,
    },
    /// A sweep has ended. Without a bound, its orphans are only the sessions that are too old for a live writer.
    Swept(SweepReport),
    /// The configured account was credited with what was issued.
    Credited {
        /// How much, in minor units.
        minor: i64,
    },
    /// What was issued cannot be credited: it is more than an amount holds.
    NotCredited,
    /// Scopes are placed by another list.
    NodesSet {
        /// Its nodes.
        nodes: Vec<NodeId>,
    },
}

/// A request under way.
#[derive(Debug, Clone)]
enum Asked {
    /// A lane opens a session.
    Opening(Scope, SessionId),
    /// A lane hands in a batch.
    Accepting(Scope),
    /// A settle takes a step.
    Settling(SessionId),
    /// The sweep looks.
    Listing,
    /// The node looks for sessions of its earlier boots.
    ListingOwn,
    /// What was issued is credited.
    Crediting,
    /// A call is answered as the store answers.
    Plain(CallId),
}

/// The netting of one node.
#[derive(Debug, Clone)]
pub struct Netting {
    config: CopyOnWrite<NettingConfig>,
    patience: Patience,
    me: NodeId,
    placement: Placement,
    nonce: u64,
    opened: u64,
    lanes: BTreeMap<Scope, Lane>,
    batches: Batches,
    /// When the sessions of lanes are due to end.
    due: BTreeSet<(Instant, Scope)>,
    settling: Settling,
    sweep: Sweep,
    leftovers: Leftovers,
    credit: Option<Credit>,
    /// Requests under way, with the time up to which their answer is waited for: both rise together.
    asks: BTreeMap<AskId, (Instant, Asked)>,
    next_ask: AskId,
    /// New lists, and the requests that were under way when each came.
    lists: Vec<(CallId, BTreeSet<AskId>)>,
}

impl Netting {
    /// The netting of node `me`. No two boots of any node may have the same `nonce`: use a random one.
    pub fn new(me: NodeId, config: &NettingConfig, patience: Patience, nonce: u64, now: Instant) -> Self {
        Self {
            me,
            patience,
            placement: config.placement.clone(),
            nonce,
            opened: 0,
            lanes: BTreeMap::new(),
            batches: Batches::default(),
            due: BTreeSet::new(),
            settling: Settling::default(),
            sweep: Sweep::new(config, now),
            leftovers: Leftovers::new(now),
            credit: config.credit.clone().map(|to| Credit::new(to, now)),
            asks: BTreeMap::new(),
            next_ask: AskId(0),
            lists: Vec::new(),
            config: CopyOnWrite::new(config.clone()),
        }
    }

    /// Whose it is.
    pub const fn id(&self) -> &NodeId {
        &self.me
    }

    /// By which list of nodes it places scopes.
    pub const fn placement(&self) -> &Placement {
        &self.placement
    }

    /// Who writes a scope.
    pub fn owner_of(&self, scope: &Scope) -> &NodeId {
        self.placement.owner_of(scope)
    }

    /// Whether this node writes a scope.
    pub fn owns(&self, scope: &Scope) -> bool {
        *self.owner_of(scope) == self.me
    }

    /// That this node writes a scope.
    ///
    /// # Errors
    /// [`NettingError::Misrouted`], with who does.
    pub fn assert_owns(&self, scope: &Scope) -> Result<(), NettingError> {
        let (owner, node) = (self.owner_of(scope), &self.me);
        if owner == node {
            return Ok(());
        }
        Err(NettingError::Misrouted { scope: scope.clone(), owner: owner.clone(), node: node.clone() })
    }

    /// When it wants to be woken, at the latest.
    pub fn next_wake(&self) -> Option<Instant> {
        let overdue = self.asks.first_key_value().map(|(_, (until, _))| *until);
        let due = self.due.first().map(|(at, _)| *at);
        let credit = self.credit.as_ref().map(Credit::next);
        let timers =
            [overdue, due, self.settling.next_retry(), self.sweep.next(), self.leftovers.next(), credit];
        timers.into_iter().flatten().min()
    }

    /// Takes an input, and does all that follows from it.
    pub fn handle(&mut self, now: Instant, input: NettingInput, out: &mut Outbox<NettingOutput>) {
        // A node that was held up must not add new movements to a session whose time is over.
        self.rotate_due(now, out);
        match input {
            NettingInput::Wake => {}
            NettingInput::Call(id, call) => self.call(now, id, call, out),
            NettingInput::Answered(ask, answer) => self.answered(now, ask, answer, out),
            NettingInput::Issued(issued) => self.report_issued(now, issued, out),
        }
        self.give_up_waiting(now, out);
        self.sweep_if_due(now, out);
        self.run_settles(now, out);
        self.finish_leftovers(now, out);
        self.confirm_lists(out);
    }

    /// Ends with the node. Callers that wait for a request under way are told that its result is unknown, the others
    /// that nothing was done.
    pub fn end(self, out: &mut Outbox<NettingOutput>) {
        for lane in self.lanes.into_values() {
            lane.end(out);
        }
        let plain = self.asks.into_values().filter_map(|(_, asked)| match asked {
            Asked::Plain(id) => Some(id),
            Asked::Opening(..)
            | Asked::Accepting(_)
            | Asked::Settling(_)
            | Asked::Listing
            | Asked::ListingOwn
            | Asked::Crediting => None,
        });
        let unknown = plain.chain(self.settling.callers()).chain(self.sweep.into_callers());
        for id in unknown.chain(self.lists.into_iter().map(|(id, _)| id)) {
            reply(id, Err(NettingError::Unavailable), out);
        }
    }

    fn call(&mut self, now: Instant, id: CallId, call: Call, out: &mut Outbox<NettingOutput>) {
        match call {
            Call::Record(scope, movement) => self.record(now, id, scope, movement, out),
            Call::OpenSession(scope) => self.open_session(now, id, scope, out),
            Call::Settle(scope) => self.settle_scope(now, id, &scope, out),
            Call::Recover(session) => self.settling.add(session, None, settling::Waiter::Call(id)),
            Call::ListOrphans => {
                self.ask(
                    now,
                    Asked::Plain(id),
                    Request::ListUnsettled { limit: self.config.sweep.limit, takes_turn: false },
                    out,
                );
            }
            Call::Sweep => self.sweep_now(now, id, out),
            Call::Reconcile => self.ask(now, Asked::Plain(id), Request::Reconcile, out),
            Call::Balances(accounts) => self.ask(now, Asked::Plain(id), Request::Balances(accounts), out),
            Call::Result(scope, key) => self.ask(now, Asked::Plain(id), Request::Result { scope, key }, out),
            Call::SetNodes(placement) => self.set_nodes(now, id, placement, out),
        }
    }

    fn answered(
        &mut self,
        now: Instant,
        ask: AskId,
        answer: Result<Answer, Unavailable>,
        out: &mut Outbox<NettingOutput>,
    ) {
        let Some((_, asked)) = self.asks.remove(&ask) else { return };
        match asked {
            Asked::Opening(scope, session) => self.opened(now, scope, session, answer, out),
            Asked::Accepting(scope) => self.accepted(now, scope, answer, out),
            Asked::Settling(session) => self.settle_answered(now, &session, answer, out),
            Asked::Listing => self.listed(now, answer, out),
            Asked::ListingOwn => self.listed_own(now, answer),
            Asked::Crediting => Self::credited(&answer, out),
            Asked::Plain(id) => reply(id, plain(answer), out),
        }
    }

    fn ask(&mut self, now: Instant, asked: Asked, request: Request, out: &mut Outbox<NettingOutput>) {
        let id = self.next_ask;
        self.next_ask.0 += 1;
        self.asks.insert(id, (now.after(self.patience.answer), asked));
        out.push(NettingOutput::Ask(id, request));
    }

    fn give_up_waiting(&mut self, now: Instant, out: &mut Outbox<NettingOutput>) {
        while let Some((id, _)) = self.asks.first_key_value().filter(|(_, (until, _))| *until <= now) {
            let id = *id;
            self.answered(now, id, Err(Unavailable), out);
        }
    }

    fn set_nodes(&mut self, now: Instant, id: CallId, placement: Placement, out: &mut Outbox<NettingOutput>) {
        let nodes = placement.nodes().to_vec();
        self.placement = placement;
        out.push(NettingOutput::Event(NettingEvent::NodesSet { nodes }));
        self.lists.push((id, self.asks.keys().copied().collect()));
        let lost: Vec<Scope> = self.lanes.keys().filter(|scope| !self.owns(scope)).cloned().collect();
        for scope in lost {
            self.advance(now, scope, out);
        }
    }

    /// A list is in force once no request from before it is under way.
    fn confirm_lists(&mut self, out: &mut Outbox<NettingOutput>) {
        let asks = &self.asks;
        self.lists.retain_mut(|(id, before)| {
            before.retain(|ask| asks.contains_key(ask));
            if before.is_empty() {
                reply(*id, Ok(Reply::NodesSet), out);
            }
            !before.is_empty()
        });
    }
}

fn reply(id: CallId, reply: Result<Reply, NettingError>, out: &mut Outbox<NettingOutput>) {
    out.push(NettingOutput::Reply(id, reply));
}

/// The reply to a call that the store answers alone.
fn plain(answer: Result<Answer, Unavailable>) -> Result<Reply, NettingError> {
    match answer {
        Ok(Answer::Unsettled(listed)) => Ok(Reply::Orphans(listed)),
        Ok(Answer::Reconciled { accounts, adjusted, open }) => {
            Ok(Reply::Reconciled { accounts, adjusted, open })
        }
        Ok(Answer::Balances(balances)) => Ok(Reply::Balances(balances)),
        Ok(Answer::Altered(account)) => Err(NettingError::Altered(account)),
        Ok(Answer::Verdicts(mut verdicts)) => Ok(Reply::Result(verdicts.pop())),
        Ok(_) => Err(NettingError::Confused),
        Err(Unavailable) => Err(NettingError::Unavailable),
    }
}
