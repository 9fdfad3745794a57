//! The elector: it supports one node at a time, and makes an epoch durable before it answers.
//!
//! Spec: src/core/spec/issuance.md, Fencing.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{Kind, PromiseRecord, Reply, Request, Verdict};
use crate::id::NodeId;
use crate::issuance::election::Electorate;
use crate::issuance::window::Epoch;
use crate::time::{Duration, Instant, micros};

/// A boot asks fewer questions than this. Each begins to number them at a random place among 2⁶³.
const ROUNDS_OF_A_BOOT: u64 = 1 << 32;

/// What an elector does with a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Handled {
    /// Nothing: one of the two is no elector, or their lists differ.
    Ignored,
    /// Send this.
    Answer(Reply),
    /// Make this durable, then call [`Elector::stored`].
    Store(PromiseRecord),
    /// The answer waits for a record that is being stored.
    Waiting,
}

#[derive(Debug, Clone)]
struct Promise {
    to: NodeId,
    /// The question that it answered last.
    round: u64,
    until: Instant,
    /// Until when other boots of the node may rely on it. A request may be late, so one of those may be the boot that runs.
    others_until: Instant,
}

/// One vote: whom this node supports, and until when.
#[derive(Debug, Clone)]
pub struct Elector {
    pub(super) me: NodeId,
    pub(super) electorate: Electorate,
    /// The longest that a promise of this boot lasts.
    fence: Duration,
    /// Everything that was promised before the start has expired by then.
    pub(super) opens_at: Instant,
    /// Those promises may be longer than the ones of this boot.
    pub(super) shortened: bool,
    /// The round under which it asks for waivers, and who has sent one.
    pub(super) notice_round: Option<u64>,
    pub(super) waived: BTreeSet<NodeId>,
    promise: Option<Promise>,
    /// The highest epoch promised, perhaps not durable yet.
    highest: Option<Epoch>,
    durable: Option<PromiseRecord>,
    /// What the disk was given last in this boot, unless it failed.
    storing: Option<PromiseRecord>,
    /// Answers that wait for their epoch to be durable, the latest of each claimant.
    waiting: BTreeMap<NodeId, (Epoch, Reply)>,
}

impl Elector {
    /// An elector that starts now; `stored` is what it stored last, in whatever boot.
    pub fn new(
        me: NodeId,
        electorate: Electorate,
        fence: Duration,
        stored: Option<PromiseRecord>,
        now: Instant,
    ) -> Self {
        let before = stored.and_then(|stored| stored.lasts_us).map_or(fence, Duration::from_micros);
        Self {
            me,
            electorate,
            fence,
            opens_at: now.after(before),
            shortened: before > fence,
            notice_round: None,
            waived: BTreeSet::new(),
            promise: None,
            highest: stored.map(|stored| stored.epoch),
            durable: stored,
            storing: None,
            waiting: BTreeMap::new(),
        }
    }

    /// Takes a request, this node's own included.
    pub fn handle(&mut self, now: Instant, from: &NodeId, request: &Request) -> Handled {
        let members = self.electorate.members();
        let same = request.electorate == self.electorate.digest();
        if !same || !members.contains(from) || !members.contains(&self.me) {
            return Handled::Ignored;
        }
        if self.is_waiver(request) {
            self.waived.insert(from.clone());
            return Handled::Ignored;
        }
        if request.kind == Kind::Release {
            self.release(from, request.round);
            return Handled::Ignored;
        }
        if let Some(refusal) = self.refusal(now, from, request) {
            return Handled::Answer(self.reply(request, refusal));
        }
        let lasts = request.lasts_us.map_or(self.fence, |asked| self.fence.min(Duration::from_micros(asked)));
        // Counted from now, not from when the answer leaves: the claimant counts from even earlier. Earlier promises
        // still hold, however short this one is.
        let (mut until, mut others_until) = (now.after(lasts), now);
        if let Some(promise) = self.promise.as_ref().filter(|promise| promise.to == *from) {
            until = until.max(promise.until);
            let is_same_boot = promise.round.abs_diff(request.round) < ROUNDS_OF_A_BOOT;
            others_until = if is_same_boot { promise.others_until } else { promise.until };
        }
        self.promise = Some(Promise { to: from.clone(), round: request.round, until, others_until });
        self.highest = self.highest.max(Some(request.epoch));
        let reply = Reply { lasts_us: Some(micros(lasts)), ..self.reply(request, Verdict::Promised) };
        if self.is_durable(request.epoch) {
            return Handled::Answer(reply);
        }
        self.waiting.insert(from.clone(), (request.epoch, reply));
        let record = self.highest.map(|epoch| PromiseRecord { epoch, lasts_us: Some(micros(self.fence)) });
        if self.storing == record {
            return Handled::Waiting;
        }
        self.storing = record;
        record.map_or(Handled::Waiting, Handled::Store)
    }

    /// Whether a later boot would know about a promise at this epoch, and how long to wait for its end.
    fn is_durable(&self, epoch: Epoch) -> bool {
        self.durable
            .is_some_and(|record| record.epoch >= epoch && record.lasts_us == Some(micros(self.fence)))
    }

    fn refusal(&self, now: Instant, from: &NodeId, request: &Request) -> Option<Verdict> {
        if self.is_starting_for(now, from) {
            return Some(Verdict::Starting);
        }
        if self.promise.as_ref().is_some_and(|promise| promise.to != *from && now < promise.until) {
            return Some(Verdict::Bound);
        }
        let highest = self.highest?;
        let outdated = match request.kind {
            Kind::Grant => request.epoch <= highest,
            Kind::Renewal => request.epoch < highest,
            Kind::Release => false,
        };
        outdated.then_some(Verdict::Outdated { highest })
    }

    const fn reply(&self, request: &Request, verdict: Verdict) -> Reply {
        Reply { round: request.round, electorate: self.electorate.digest(), verdict, lasts_us: None }
    }

    /// A boot that asked `round` last has ended. A promise to another boot of its node stands: a goodbye may be late.
    fn release(&mut self, node: &NodeId, round: u64) {
        let is_of_boot = |promised: u64| round.wrapping_sub(promised) < ROUNDS_OF_A_BOOT;
        if let Some(promise) =
            self.promise.as_mut().filter(|promise| promise.to == *node && is_of_boot(promise.round))
        {
            promise.until = promise.others_until;
        }
        self.waiting.retain(|to, (_, reply)| to != node || !is_of_boot(reply.round));
    }

    /// This record is durable: the answers that waited for it.
    pub fn stored(&mut self, record: PromiseRecord) -> Vec<(NodeId, Reply)> {
        let epoch = self.durable.map_or(record.epoch, |durable| durable.epoch.max(record.epoch));
        self.durable = Some(PromiseRecord { epoch, ..record });
        let (ready, waiting) = core::mem::take(&mut self.waiting)
            .into_iter()
            .partition::<BTreeMap<_, _>, _>(|(_, (needed, _))| *needed <= epoch);
        self.waiting = waiting;
        ready.into_iter().map(|(to, (_, reply))| (to, reply)).collect()
    }

    /// Storing failed: the waiting answers are never sent, so nobody relies on the epoch, and the next request tries
    /// again. The promise stands.
    pub fn store_failed(&mut self) {
        self.waiting.clear();
        self.storing = None;
        self.highest = self.durable.map(|durable| durable.epoch);
    }

    /// Whom this node supports now, and until when.
    pub fn promised(&self, now: Instant) -> Option<(&NodeId, Instant)> {
        let promise = self.promise.as_ref()?;
        (now < promise.until).then_some((&promise.to, promise.until))
    }
}
