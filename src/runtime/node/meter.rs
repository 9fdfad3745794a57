//! What this node counts about its netting: calls, requests to the store, sessions, movements, sweeps.
//!
//! Calls and events are counted where the node is observed, so a caller that hung up counts too. A settle that only
//! reads how the session was settled before is not counted again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::endpoint::Endpoint;
use firedrill_core::io::{EndpointInput, EndpointOutput, Event};
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{AskId, Call, CallId, NettingEvent};
use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::{Answer, Mode, Phase, Post, Request, Unavailable};
use firedrill_core::time::Now;
use tokio::time::Instant;

use super::takeover::TakeoverHealth;
use super::verify::recipient::Choice;
use crate::node::backend::{LedgerBackend, RequestFailure};
use crate::node::health::ArchiveHealth;
use crate::node::readiness::Readiness;
use crate::{Ledger, Observer, StoreFuture};

/// The outcome of a call that was accepted.
pub(super) const ACCEPTED: &str = "accepted";
/// Histogram buckets for the store's answers, in milliseconds.
pub(super) const BUCKETS_MS: [u64; 8] = [1, 5, 20, 100, 500, 1_000, 5_000, 10_000];

/// The calls that the server accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "each is the call of that name")]
pub enum Operation {
    Record,
    OpenSession,
    Settle,
    Recover,
    ListOrphans,
    Sweep,
    Reconcile,
    Balances,
    Result,
    Transfer,
    SetNodes,
    Statement,
    Movements,
    Settled,
    FindTransfer,
}

impl Operation {
    /// All of them.
    pub(super) const EXPORTED: [Self; 15] = [
        Self::Record,
        Self::OpenSession,
        Self::Settle,
        Self::Recover,
        Self::ListOrphans,
        Self::Sweep,
        Self::Reconcile,
        Self::Balances,
        Self::Result,
        Self::Transfer,
        Self::SetNodes,
        Self::Statement,
        Self::Movements,
        Self::Settled,
        Self::FindTransfer,
    ];

    /// Its label.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Record => "record",
            Self::OpenSession => "open_session",
            Self::Settle => "settle",
            Self::Recover => "recover",
            Self::ListOrphans => "list_orphans",
            Self::Sweep => "sweep",
            Self::Reconcile => "reconcile",
            Self::Balances => "balances",
            Self::Result => "result",
            Self::Transfer => "transfer",
            Self::SetNodes => "set_nodes",
            Self::Statement => "statement",
            Self::Movements => "movements",
            Self::Settled => "settled",
            Self::FindTransfer => "find_transfer",
        }
    }

    const fn of(call: &Call) -> Self {
        match call {
            Call::Record(..) => Self::Record,
            Call::OpenSession(_) => Self::OpenSession,
            Call::Settle(_) => Self::Settle,
            Call::Recover(_) => Self::Recover,
            Call::ListOrphans => Self::ListOrphans,
            Call::Sweep => Self::Sweep,
            Call::Reconcile => Self::Reconcile,
            Call::Balances(_) => Self::Balances,
            Call::Result(..) => Self::Result,
            Call::SetNodes(_) => Self::SetNodes,
        }
    }
}

/// What became of a request that was to be forwarded.
#[derive(Debug, Clone, Copy)]
pub enum Forwarded {
    /// The owner answered, perhaps with a refusal.
    Answered,
    /// It never left this node.
    NotSent,
    /// It may have reached the owner.
    Unknown,
}

/// The labels of [`Request`], in the order of [`kind`].
pub(super) const KINDS: [&str; 17] = [
    "open",
    "accept",
    "close",
    "journal",
    "post_chunk",
    "post_comp",
    "replay_one",
    "finish",
    "list_unsettled",
    "reconcile",
    "transfer",
    "balances",
    "result",
    "credit",
    "statement",
    "settled",
    "list_own",
];

const fn kind(request: &Request) -> usize {
    match request {
        Request::Open { .. } => 0,
        Request::Accept { .. } => 1,
        Request::Close { .. } => 2,
        Request::Journal { .. } => 3,
        Request::PostChunk { .. } => 4,
        Request::PostComp { .. } => 5,
        Request::ReplayOne { .. } => 6,
        Request::Finish { .. } => 7,
        Request::ListUnsettled { .. } => 8,
        Request::Reconcile => 9,
        Request::Transfer(_) => 10,
        Request::Balances(_) => 11,
        Request::Result { .. } => 12,
        Request::Credit { .. } => 13,
        Request::Statement { .. } => 14,
        Request::Settled { .. } => 15,
        Request::ListOwn { .. } => 16,
    }
}

/// The numbers of this boot.
#[derive(Debug, Default)]
pub struct Meter {
    counts: Mutex<Counts>,
    pub(crate) readiness: Readiness,
}

/// What was counted, and what is needed to count correctly.
#[derive(Debug, Clone, Default)]
pub(super) struct Counts {
    pub(super) calls: BTreeMap<(&'static str, &'static str), u64>,
    pub(super) store: [StoreCounts; KINDS.len()],
    /// Rows that an inspection found altered.
    pub(super) altered: usize,
    pub(super) archive: ArchiveHealth,
    /// None without `netting.takeover_after_ms`.
    pub(super) takeover: Option<TakeoverHealth>,
    /// The keys of the token files whose last read failed.
    pub(super) invalid_token_files: BTreeSet<&'static str>,
    /// By [`Forwarded`].
    pub(super) forwarded: [u64; 3],
    pub(super) opened: u64,
    /// By [`Mode`]: netted, replayed.
    pub(super) settled: [u64; 2],
    pub(super) not_settled: BTreeMap<&'static str, u64>,
    pub(super) posted: u64,
    pub(super) rejected: u64,
    pub(super) sweeps: u64,
    /// Found by the last sweep.
    pub(super) orphans: u64,
    pub(super) orphans_settled: u64,
    pub(super) orphans_failed: u64,
    /// Sessions of this boot that are not settled yet, or that were requested and may exist.
    pub(super) unsettled: BTreeSet<SessionId>,
    /// Closings, postings and completions of settlements. A retry that changes nothing does not count.
    pub(super) settlement_steps: u64,
    /// Calls under way.
    calling: BTreeMap<CallId, Operation>,
    /// Transfers under way. They do not pass through the core.
    transfers: usize,
    /// Which session is being closed.
    closing: BTreeMap<AskId, SessionId>,
    /// Those of the unsettled sessions that the store has closed.
    closed: BTreeSet<SessionId>,
    /// Sessions that are being settled again.
    known: BTreeSet<SessionId>,
}

/// The results of requests of one kind.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct StoreCounts {
    pub(super) answered: u64,
    pub(super) unavailable: u64,
    /// For each of [`BUCKETS_MS`], without the previous ones.
    pub(super) within: [u64; BUCKETS_MS.len()],
    pub(super) took: Duration,
}

impl Meter {
    /// One for a node with this configuration.
    pub(crate) fn of(config: &Config) -> Self {
        let meter = Self::default();
        if let Some(archive) = config.netting.as_ref().and_then(|netting| netting.archive.as_ref()) {
            meter.look().archive = ArchiveHealth::of(archive);
        }
        meter
    }

    /// Reads or changes the state of the archive.
    pub fn archived<T>(&self, with: impl FnOnce(&mut ArchiveHealth) -> T) -> T {
        with(&mut self.look().archive)
    }

    pub(super) fn look(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// So many rows are altered, by the present inspection; it ends with this.
    pub fn altered(&self, rows: usize, is_last: bool) {
        let mut counts = self.look();
        counts.altered = if is_last { rows } else { rows.max(counts.altered) };
    }

    /// Counts a request that was meant for the owner of its scope.
    pub fn forwarded(&self, outcome: Forwarded) {
        self.look().forwarded[outcome as usize] += 1;
    }

    /// Notes the result of reading the token file that this key names.
    pub fn token_file_read(&self, key: &'static str, is_valid: bool) {
        let invalid = &mut self.look().invalid_token_files;
        if is_valid {
            invalid.remove(key);
        } else {
            invalid.insert(key);
        }
    }

    /// A call ended with `outcome`.
    pub fn called(&self, operation: Operation, outcome: &'static str) {
        self.look().called(operation, outcome);
    }

    /// Sessions that this boot opened and that are not settled yet.
    pub(crate) fn unsettled(&self) -> Vec<SessionId> {
        self.look().unsettled.iter().cloned().collect()
    }

    /// How many calls that move money or open a session are under way, whether or not their callers still wait.
    pub(super) fn calls_in_flight(&self) -> usize {
        use Operation::{OpenSession, Record, Recover, Settle};

        let counts = self.look();
        let calls =
            counts.calling.values().filter(|call| matches!(call, Record | OpenSession | Settle | Recover));
        calls.count() + counts.transfers
    }

    fn asked(&self, kind: usize, took: Duration, answered: bool) {
        let mut counts = self.look();
        let counts = &mut counts.store[kind];
        if answered {
            counts.answered += 1;
        } else {
            counts.unavailable += 1;
        }
        counts.took += took;
        let within = BUCKETS_MS.iter().position(|bound| took <= Duration::from_millis(*bound));
        if let Some(bucket) = within {
            counts.within[bucket] += 1;
        }
    }
}

impl Counts {
    fn called(&mut self, operation: Operation, outcome: &'static str) {
        *self.calls.entry((operation.name(), outcome)).or_default() += 1;
    }

    fn input(&mut self, input: &EndpointInput) {
        if let EndpointInput::Call { id, call } = input {
            self.calling.insert(*id, Operation::of(call));
        }
        let EndpointInput::Answered { ask, answer } = input else { return };
        let Some(session) = self.closing.remove(ask) else { return };
        let Ok(Answer::Closed { phase, .. }) = answer else { return };

        if *phase == Phase::Settled {
            self.known.insert(session);
        } else if self.unsettled.contains(&session) {
            self.settlement_steps += u64::from(self.closed.insert(session));
        }
    }

    /// Returns whether the session was unsettled.
    fn forget(&mut self, session: &SessionId) -> bool {
        self.closed.remove(session);
        self.unsettled.remove(session)
    }

    fn output(&mut self, output: &EndpointOutput) {
        if let EndpointOutput::Ask { ask, request } = output {
            if let Request::Open { session, .. } = request {
                self.unsettled.insert(session.clone());
            }
            if let Request::Close { session, .. } = request {
                self.closing.insert(*ask, session.clone());
            }
        }
        if let EndpointOutput::Called { id, reply } = output
            && let Some(operation) = self.calling.remove(id)
        {
            self.called(operation, reply.as_ref().map_or_else(NettingError::code, |_| ACCEPTED));
        }
        if let EndpointOutput::Event(Event::Netting(event)) = output {
            self.event(event);
        }
    }

    fn event(&mut self, event: &NettingEvent) {
        match event {
            NettingEvent::Opened { .. } => self.opened += 1,
            NettingEvent::Settled { session, report } => {
                self.settlement_steps += u64::from(self.forget(session));
                if self.known.remove(session) {
                    return;
                }
                let mode = match report.mode {
                    Mode::Netted => 0,
                    Mode::Replayed => 1,
                };
                self.settled[mode] += 1;
                self.posted += report.netted;
                self.rejected += report.rejected.len() as u64;
            }
            NettingEvent::NotSettled { session, why } => {
                self.known.remove(session);
                *self.not_settled.entry(why.code()).or_default() += 1;
                if let NettingError::UnknownSession(_) = why {
                    self.forget(session);
                }
            }
            NettingEvent::Swept(report) => {
                self.sweeps += 1;
                self.orphans = report.orphans.len() as u64;
                self.orphans_settled += report.settled;
                self.orphans_failed += report.failed.len() as u64;
            }
            NettingEvent::Credited { .. } | NettingEvent::NotCredited | NettingEvent::NodesSet { .. } => {}
        }
    }
}

/// Counts a transfer as in flight until this is dropped.
pub(super) struct TransferInFlight(Arc<Meter>);

impl TransferInFlight {
    pub(super) fn begin(meter: &Arc<Meter>) -> Self {
        meter.look().transfers += 1;
        Self(Arc::clone(meter))
    }
}

impl Drop for TransferInFlight {
    fn drop(&mut self) {
        self.0.look().transfers -= 1;
    }
}

/// Observes a node for its meter, and for one more observer.
pub(crate) struct Watch<O> {
    pub(crate) meter: Arc<Meter>,
    pub(crate) next: O,
}

impl<O: Observer> Observer for Watch<O> {
    fn handled(&mut self, endpoint: &Endpoint, now: Now, input: &EndpointInput, outputs: &[EndpointOutput]) {
        self.next.handled(endpoint, now, input, outputs);

        let mut counts = self.meter.look();
        counts.input(input);
        outputs.iter().for_each(|output| counts.output(output));
    }
}

/// A ledger that counts and times its answers, and takes credits only if it is their recipient.
pub(crate) struct Metered {
    pub(crate) ledger: Arc<dyn LedgerBackend>,
    pub(crate) meter: Arc<Meter>,
    pub(crate) choice: Option<Arc<Choice>>,
}

impl Ledger for Metered {
    fn handle(&self, request: Request) -> StoreFuture<'_, Result<Answer, Unavailable>> {
        Box::pin(async move {
            let (begun, kind) = (Instant::now(), kind(&request));
            let is_credit = matches!(request, Request::Credit { .. });
            // Settlements do not count: the node retries them by itself, so one bad session would keep it unhealthy.
            let is_payment =
                matches!(request, Request::Open { .. } | Request::Accept { .. } | Request::Transfer(_));
            let is_settlement = matches!(
                request,
                Request::PostChunk { .. } | Request::PostComp { .. } | Request::ReplayOne { .. }
            );

            if is_credit
                && let Some(choice) = &self.choice
                && !choice.admits_credit().await
            {
                return Err(Unavailable);
            }

            let answer = self.ledger.execute(request).await;
            if is_payment && answer == Err(RequestFailure::Store) {
                self.meter.readiness.commits.payment_failed();
            }
            if is_settlement && answer == Ok(Answer::Post(Post::Posted)) {
                self.meter.look().settlement_steps += 1;
            }

            self.meter.asked(kind, begun.elapsed(), answer.is_ok());
            if let Ok(answer) = &answer {
                self.meter.readiness.saw(answer);
                if is_credit {
                    self.meter.readiness.store.set_credit_refused(*answer == Answer::Overflow);
                }
            }
            answer.map_err(|_| Unavailable)
        })
    }
}
