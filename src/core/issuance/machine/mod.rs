//! The issuance of one node: combines spine, disk, pulls, election, fence and seal.
//!
//! [`Issuance`] receives what peers say, what the disk answers, who is in view and the time. Every call proceeds in
//! one order: input, time, standing down, retiring, pulls, election, fence, seal, and finally the disk. Its outputs are wishes.
//!
//! Invariants: a row is sent, shown and counted only when it is durable here; received rows are in the fold at once;
//! only one row of this node waits to become durable; only these survive a restart: the spine, what is known to be
//! missing from it, the record of promises, the goodbyes of holders, whether there ever was a peer, and, on a machine
//! that kept running, the present.
//!
//! Absent: membership (the owner of this machine reports who came and went), addresses, bytes.
//!
//! Spec: src/core/spec/issuance.md, The present; Role; Seal; Election; Replication; Disk.

mod arrival;
mod clocks;
mod duty;
mod handover;
mod poll;
mod settings;
mod sync;
#[cfg(test)]
mod tests;
mod upgrade;
mod view;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use self::arrival::Arrival;
use self::handover::{Resignation, Stage};
use self::upgrade::OldPeer;
use super::election::{Answer, Decision, Electorate, Round};
use super::event::IssuanceEvent;
use super::fence::{Claimant, Elector, Intent, PromiseRecord};
use super::goodbyes::Goodbyes;
use super::missing::{Head, Missing};
use super::present::{Present, Reading, Vouched};
use super::replication::Pulls;
use super::row::{Lease, Origin, Stamped};
use super::shared::{Difference, Settings};
use super::spine::Spine;
use super::window::{Calendar, Epoch, Window, Z};
use super::writer::{Batch, Token, Writer, Written};
use crate::config::{Fencing, IssuanceConfig};
use crate::copy_on_write::CopyOnWrite;
use crate::id::{Incarnation, NodeId};
use crate::limits::MEMBERS_MAX;
use crate::map::SharedMap;
use crate::metrics::IssuanceMetrics;
use crate::rng::Seed;
use crate::rules::{Guard, Rules};
use crate::time::{Duration, Instant, Now};
use crate::wire::message::Message;

pub use view::IssuanceView;

/// What a node found on its disk at boot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovered {
    /// Every row that is durable there, in any order.
    pub rows: Vec<Stamped>,
    /// What it may have promised as an elector.
    pub promised: Option<PromiseRecord>,
    /// Whether it ever had a peer.
    pub had_peers: bool,
    /// The present at the last write, advanced to this moment by a clock of the machine that nothing steps. None if
    /// the machine has restarted since, or if nobody can tell.
    pub present: Option<Vouched>,
    /// From which window its rows are from the future.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ahead: Option<Window>,
    /// The ends of streams whose rows it lacked, and the other notes of [`Batch::heads`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub heads: BTreeMap<Origin, Head>,
}

/// Numbers of streams are milliseconds, so this skips a quarter of an hour.
const STREAM_STEP_MAX: u64 = 1_000_000;

/// The outputs of the machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Wish {
    /// Send a message to one node.
    Send { to: NodeId, message: Message },
    /// Write a batch, and answer with what became of it.
    Persist { token: Token, batch: Batch },
    /// Something happened.
    Event(IssuanceEvent),
}

/// The issuance of one node.
#[derive(Debug, Clone)]
pub struct Issuance {
    config: CopyOnWrite<IssuanceConfig>,
    me: NodeId,
    /// Names the stream of rows that this boot seals, unless an earlier boot had this number.
    boot: Incarnation,
    rules: &'static Rules,
    /// None, except in a simulation.
    pub(crate) turned_off: Option<Guard>,
    calendar: Calendar,
    spans: Spans,
    electorate: CopyOnWrite<Electorate>,
    booted_at: Instant,
    /// Since when it has run without a break: for a grace after that, its knowledge may be stale.
    awake_since: Instant,
    /// When it had something to do next, as of the last call.
    due_at: Instant,
    arrival: Arrival,

    spine: Spine,
    missing: Missing,
    writer: Writer,
    pulls: Pulls,
    /// The stream of this boot, once it has sealed.
    origin: Option<Origin>,
    /// How far its number is above the last one, where the boot's own is not.
    stream_step: u64,
    /// When a row of each origin became durable last, in this boot.
    updated: CopyOnWrite<BTreeMap<Origin, Z>>,

    /// Peers in view.
    live: CopyOnWrite<BTreeSet<NodeId>>,
    /// Peers heard since this boot, whether they still are in view or not.
    heard: CopyOnWrite<BTreeSet<NodeId>>,
    /// Of these, the nodes that take part in the issuance: they have sent a request or an answer about it.
    issuing: CopyOnWrite<BTreeSet<NodeId>>,
    /// What live peers told of the time last.
    clocks: SharedMap<NodeId, Reading>,
    /// When each pull was asked for that may still tell a clock.
    asked: BTreeMap<u64, Instant>,
    /// Since when everybody in view is there; none while one has just come.
    company_since: Option<Instant>,
    /// Whether it ever had a peer that takes part in the issuance.
    had_peers: bool,
    present: Present,
    /// Since when the wall clock has run without a step.
    steady_since: Now,
    /// Since when clocks agree on a time far from the present.
    leaps_since: Option<Instant>,
    /// When a peer's clock last confirmed the present against this node's own clock.
    supported_at: Instant,
    /// When clocks last agreed.
    agreed_at: Instant,
    /// What this node reports about its configuration.
    settings: Settings,
    /// Their size in a message.
    settings_bytes: usize,
    /// How peers heard since this boot are configured differently, for those that reported it.
    differing: BTreeMap<NodeId, Vec<Difference>>,
    /// Of these, the ones that run on the defaults of 0.1.6, while this node has the new ones.
    old_peers: BTreeMap<NodeId, OldPeer>,

    /// Up to which window old rows are joined.
    condensed: Window,
    /// The tip and lease that were last acted on.
    tip: Option<Window>,
    lease: Option<Lease>,
    /// When the tip rose last, at boot at the earliest.
    tip_at: Now,
    /// When a row of this node became durable last, if one did in this boot.
    sealed_at: Option<Instant>,
    /// The window of that row.
    sealed_window: Option<Window>,
    /// The last resignation of a holder.
    resigned: Option<Resignation>,
    /// The goodbyes of holders, including those that earlier boots heard.
    goodbyes: CopyOnWrite<Goodbyes>,
    /// The epoch of a promotion that is not sealed yet.
    promoted: Option<Epoch>,
    /// The epoch at which this boot was issuer last, until it stands down.
    issued_at: Option<Epoch>,
    paused: bool,
    stage: Stage,

    next_check: Instant,
    next_round: u64,
    round: Option<Round>,
    decision: Option<Decision>,
    /// The answers that it was made from.
    answers: BTreeMap<NodeId, Answer>,
    fence: Option<CopyOnWrite<Fence>>,
    next_seal: Option<Instant>,

    told: Told,
    metrics: IssuanceMetrics,
    /// The clocks at the last call.
    at: Now,
    /// How often everything was settled.
    turn: u64,
    /// There was input since the last call of [`Issuance::run_due`].
    stirred: bool,
    /// Reused by every call; empty in between.
    wishes: Vec<Wish>,
}

/// Both sides of the fence.
#[derive(Debug, Clone)]
struct Fence {
    elector: Elector,
    claimant: Claimant,
    /// What this node last wanted from it.
    intent: Intent,
    /// The epoch that was held when this was last reported.
    held: Option<Epoch>,
}

/// Times that follow from the configuration, and one number of rows.
#[derive(Debug, Clone, Copy)]
pub struct Spans {
    /// How long the tip may stand still before the holder may be replaced (`silence_z`).
    pub silence: Duration,
    /// How long a node's knowledge may be stale after its start (`boot_grace_z`).
    pub grace: Duration,
    /// Between two elections (`check_z`).
    pub check: Duration,
    /// Between two requests for rows (`pull_z`).
    pub pull: Duration,
    /// How long to wait for an answer (`probe_timeout_ms`).
    pub probe: Duration,
    /// A node that is later than this was held up. It is the least time that another node needs to replace a holder,
    /// so nothing can have happened before.
    pub held: Duration,
    /// A node relies on its own wall clock once no node has reported another time for this long, and the clock was not
    /// stepped meanwhile. Machines whose network starts late have the right time by then.
    pub trust: Duration,
    /// An issuer may have sealed this many last rows before anybody asked for them.
    pub tail: u64,
}

impl Spans {
    /// Those of a node that is configured so.
    pub fn of(config: &IssuanceConfig) -> Self {
        let (silence, pull) = (config.silence_z.duration(), config.pull_z.duration());
        Self {
            silence,
            grace: config.boot_grace_z.duration(),
            check: config.check_z.duration(),
            pull,
            probe: Duration::from_millis(config.probe_timeout_ms),
            held: pull,
            trust: silence * 5,
            tail: 2 * config.pull_z.0.div_ceil(config.width) + 1,
        }
    }
}

/// Conditions that were reported as events and persist.
#[derive(Debug, Clone, Copy, Default)]
struct Told {
    silent: bool,
    tip_ahead: bool,
    clock_ahead: bool,
    clock_behind: bool,
    unconfirmed: bool,
    before_genesis: bool,
    disk: bool,
    /// Rows from the future.
    ahead: u64,
    missing: bool,
}

impl Issuance {
    /// Begins with what the disk holds. `boot` names the stream of rows of this boot.
    pub fn new(
        config: &IssuanceConfig,
        me: &NodeId,
        boot: Incarnation,
        recovered: Recovered,
        seed: &Seed,
        at: Now,
        rules: &'static Rules,
    ) -> Self {
        let now = at.instant;
        let mut spine = Spine::new(me.clone()).with_rules(rules);
        let unusable = spine.recover(recovered.rows);
        // A file from before this was stored shows it by its rows, if at all.
        let had_peers =
            recovered.had_peers || spine.streams().iter().any(|stream| stream.origin().node != *me);
        let mut present = Present::default();
        if let Some(vouched) = recovered.present {
            present.set(now, vouched);
        }
        // Nobody may be there to tell it again.
        if let Some(ahead) = recovered.ahead {
            spine.set_horizon(Some(Window(ahead.0.saturating_sub(1))));
            spine.set_horizon(None);
        }
        let electorate = Electorate::new(config.eligible.clone());
        let mut rounds = seed.fork("rounds").rng();
        // Random, so that an answer to a request of an earlier boot cannot pass for one to this boot's.
        let mut round = || rounds.u64() >> 1;
        let fence = (config.fencing == Fencing::Majority).then(|| {
            let span = config.fence_z.duration();
            let elector = Elector::new(me.clone(), electorate.clone(), span, recovered.promised, now);
            let elector = elector.with_waivers(seed.fork("waivers").rng().u64() >> 1);
            let claimant = Claimant::new(electorate.clone(), span, seed, now, rules);
            CopyOnWrite::new(Fence { elector, claimant, intent: Intent::Nothing, held: None })
        });
        let mut heads = recovered.heads;
        let goodbyes = Goodbyes::recover(&mut heads);
        let settings = Settings::of(config);
        let fold = spine.fold();
        Self {
            me: me.clone(),
            boot,
            rules,
            turned_off: None,
            calendar: config.calendar(),
            spans: (rules.spans)(config),
            electorate: CopyOnWrite::new(electorate),
            booted_at: now,
            awake_since: now,
            due_at: now,
            arrival: Arrival::default(),
            writer: Writer::default(),
            pulls: Pulls::new(
                now,
                config.pull_z.duration(),
                Duration::from_millis(config.probe_timeout_ms),
                round(),
            ),
            origin: None,
            stream_step: seed.fork("stream").rng().between(1, STREAM_STEP_MAX),
            updated: CopyOnWrite::default(),
            live: CopyOnWrite::default(),
            heard: CopyOnWrite::default(),
            issuing: CopyOnWrite::default(),
            company_since: Some(now),
            clocks: SharedMap::new(),
            asked: BTreeMap::new(),
            had_peers,
            present,
            steady_since: at,
            leaps_since: None,
            supported_at: now,
            agreed_at: now,
            settings_bytes: settings.escaped_bytes(),
            settings,
            differing: BTreeMap::new(),
            old_peers: BTreeMap::new(),
            condensed: Window(0),
            tip: fold.tip,
            lease: fold.lease.clone(),
            tip_at: at,
            sealed_at: None,
            sealed_window: None,
            resigned: None,
            goodbyes: CopyOnWrite::new(goodbyes),
            promoted: None,
            issued_at: None,
            paused: false,
            stage: Stage::Running,
            next_check: now.after(config.check_z.duration()),
            next_round: round(),
            round: None,
            decision: None,
            answers: BTreeMap::new(),
            fence,
            next_seal: Some(now),
            told: Told::default(),
            metrics: IssuanceMetrics { rows_unusable: unusable.len() as u64, ..IssuanceMetrics::default() },
            at,
            turn: 0,
            stirred: true,
            wishes: Vec::new(),
            missing: Missing::recover(heads, &spine),
            spine,
            config: CopyOnWrite::new(config.clone()),
        }
    }

    /// A peer came into view: it is a candidate from now on, and is asked for its rows.
    pub(crate) fn joined(&mut self, peer: &NodeId) {
        self.live.insert(peer.clone());
        if self.heard.len() < MEMBERS_MAX {
            self.heard.insert(peer.clone());
        }
        self.stirred = true;
        self.company_since = None;
        self.pulls.joined(peer);
        self.set_old_peer(peer, OldPeer::Active);
        self.returned(peer);
    }

    /// A peer sent something about the issuance, so it takes part. Members that only count never do, and nobody waits
    /// for their rows or their clocks.
    fn takes_part(&mut self, peer: &NodeId) {
        if self.issuing.contains(peer) || !self.heard.contains(peer) {
            return;
        }
        self.issuing.insert(peer.clone());
        if !self.had_peers {
            self.had_peers = true;
            self.writer.note_peers();
            self.stirred = true;
        }
    }

    /// A peer left the view. It stays a candidate.
    pub(crate) fn gone(&mut self, peer: &NodeId) {
        self.stirred = true;
        self.live.remove(peer);
        self.clocks.remove(peer);
        self.pulls.forget(peer);
    }

    /// A peer left the view because it said goodbye.
    pub(crate) fn left(&mut self, peer: &NodeId) {
        self.gone(peer);
        self.forget_settings(peer);
        self.said_goodbye(peer);
    }

    /// A message to this machine was dropped: no document had told of its sender's boot yet.
    pub(crate) fn dropped_early(&mut self) {
        self.metrics.messages_early = self.metrics.messages_early.saturating_add(1);
    }

    /// The disk answered.
    pub(crate) fn persisted(&mut self, now: Now, token: Token, written: Written) {
        let Some(settled) = self.writer.answered(now.instant, token, written) else { return };
        self.stirred = true;
        let z = self.calendar.z(now.wall).ok();
        for stamped in &settled.rows {
            // Old rows that were joined are no news.
            if self.spine.persisted(&stamped.origin, stamped.last_seq()) > 0 {
                self.updated.extend(z.map(|z| (stamped.origin.clone(), z)));
            }
        }
        self.missing.forget_found(&self.spine);
        if let (Some(sealed), Written::Durable) = (&settled.sealed, written) {
            self.updated.extend(z.map(|z| (sealed.origin.clone(), z)));
        }
        if let Some(record) = settled.promised {
            self.promise_written(record, written);
        }
        if let Some(row) = settled.sealed {
            self.seal_written(now.instant, row, written);
        }
        let refused = written == Written::Refused;
        if refused {
            self.metrics.writes_refused = self.metrics.writes_refused.saturating_add(1);
        }
        if refused && !self.told.disk {
            self.tell(IssuanceEvent::DiskRefused {});
        }
        self.told.disk = refused;
    }

    /// An operator stops this node from sealing, or lets it go on.
    pub(crate) fn pause(&mut self, paused: bool) {
        if self.paused != paused {
            self.paused = paused;
            self.stirred = true;
            self.tell(if paused { IssuanceEvent::Paused {} } else { IssuanceEvent::Resumed {} });
        }
    }

    /// Does what is due, and what follows from the input since the last call.
    pub(crate) fn run_due(&mut self, now: Now) -> impl Iterator<Item = Wish> + '_ {
        if now.instant.since(self.due_at) > self.spans.held {
            self.woken(now.instant);
        }
        self.at = now;
        self.due_at = if core::mem::take(&mut self.stirred) { now.instant } else { self.next_deadline() };
        if self.due_at <= now.instant {
            self.settle(now);
            self.due_at = self.next_deadline();
        }
        self.wishes.drain(..)
    }

    /// The next deadline as [`Issuance::run_due`] left it, which follows every input.
    pub(crate) const fn due_at(&self) -> Instant {
        self.due_at
    }

    /// The machine was held up, and another may have been promoted meanwhile. As after a start, it reads the log again
    /// before it seals.
    fn woken(&mut self, now: Instant) {
        self.awake_since = now;
        self.pulls.start_over(now);
    }

    fn settle(&mut self, now: Now) {
        self.turn += 1;
        self.keep_time(now);
        self.follow_fold(now);
        self.condense();
        self.stand_down(now);
        self.retire(now);
        self.pull_due(now.instant);
        self.forgo_tail(now);
        self.watch_missing();
        self.follow_upgrade(now);
        self.poll(now);
        self.ask_electors(now);
        self.seal(now);
        self.watch_clocks(now);
        if let Some((token, mut batch)) = self.writer.start(now.instant) {
            batch.present = self.present.at(now.instant);
            batch.ahead = self.first_ahead();
            self.wishes.push(Wish::Persist { token, batch });
        }
    }

    /// From which window the rows on disk are from the future, once the write under way is durable. The row that it
    /// seals is not in the spine yet, and must not be set aside after a restart: its window would be sealed again.
    fn first_ahead(&self) -> Option<Window> {
        let is_present = |window: &Window| self.spine.horizon().is_none_or(|horizon| *window <= horizon);
        let sealed = self.writer.sealing().map(|sealed| sealed.row.window).filter(is_present);
        let tip = self.spine.fold().tip.max(sealed);
        self.spine.ahead().map(|entry| entry.row.window).filter(|window| Some(*window) > tip).min()
    }

    /// When [`Issuance::run_due`] has something to do at the latest.
    pub(crate) fn next_deadline(&self) -> Instant {
        let round = self.round.as_ref().map(Round::over_at);
        let others = [round, self.writer.next_deadline(), self.next_seal, self.next_claim()];
        let check = if self.config.failover { self.next_check } else { Instant::FAR_FUTURE };
        others.into_iter().flatten().fold(self.pulls.next_deadline().min(check), Instant::min)
    }

    /// Notices a tip that rose and a lease that moved.
    fn follow_fold(&mut self, now: Now) {
        let fold = self.spine.fold();
        if fold.tip > self.tip {
            self.tip_at = now;
            self.told.silent = false;
        }
        // It falls when rows turn out to be from the future.
        self.tip = fold.tip;
        if fold.lease != self.lease {
            self.lease.clone_from(&fold.lease);
            if let Some(Lease { epoch, holder }) = fold.lease.clone() {
                self.tell(IssuanceEvent::LeaseMoved { epoch, holder });
            }
        }
        if !self.told.silent && self.tip.is_some() && self.silence_at(now) > self.spans.silence {
            self.told.silent = true;
            self.tell(IssuanceEvent::TipSilent {});
        }
    }

    /// Joins old rows that only repeat each other, here and on disk, now and then.
    fn condense(&mut self) {
        let detail = (self.config.detail_z.0 / self.config.width).max(1);
        let below = Window(self.tip.map_or(0, |tip| tip.0.saturating_sub(detail)));
        if below.since(self.condensed) > detail / 4 {
            self.condensed = below;
            self.writer.replicate(self.spine.condense(below));
        }
    }

    /// How long the tip has not risen.
    fn silence_at(&self, now: Now) -> Duration {
        (self.rules.passed)(now, self.tip_at)
    }

    /// The epoch at which the spine says that this node holds the lease.
    fn held_epoch(&self) -> Option<Epoch> {
        self.spine.fold().lease.as_ref().filter(|lease| lease.holder == self.me).map(|lease| lease.epoch)
    }

    /// Whether the start is over: the boot grace has passed, or every live peer, at least one, has answered a pull
    /// completely.
    fn is_past_start(&self, now: Instant) -> bool {
        now.since(self.awake_since) >= self.spans.grace || self.pulls.complete(self.live.iter())
    }

    /// The window that the wall clock shows, if any.
    fn window(&self, now: Now) -> Option<Window> {
        self.calendar.window(now.wall).ok()
    }

    fn tell(&mut self, event: IssuanceEvent) {
        self.wishes.push(Wish::Event(event));
    }

    fn send(&mut self, to: &NodeId, message: Message) {
        self.wishes.push(Wish::Send { to: to.clone(), message });
    }
}
