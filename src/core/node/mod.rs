//! Messages in, messages out: combines the machines and runs them in order.
//!
//! [`Node`] owns the replicated document and translates between membership, counters and replay watermarks, which do
//! not know each other. Every call proceeds in one order: the input first, then what is due: silence, refutation, the
//! round, the nudge. The input comes first so that a frame that waited while its node was held up counts before the
//! silence does.
//!
//! Absent: connections, bytes, MACs (see [`crate::endpoint`]), and any state that survives a boot.
//!
//! Spec: src/core/spec/gossip.md, Receive path; Rounds; Departure; Unmoved watermark; What counts as heard; Hearsay hides nobody.

mod facts;
mod foreign;
mod gossip;
mod issue;
mod merge;
mod net;
mod push;
mod recent;
mod replay;
#[cfg(test)]
mod tests;
mod view;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::config::Config;
use crate::copy_on_write::CopyOnWrite;
use crate::counter;
use crate::id::{Cell, ClusterName, CounterName, Incarnation, NodeId, Seq};
use crate::io::{Command, Event, Lane, NodeInput, NodeOutput, Outbox, Refusal, Reply, Wake};
use crate::issuance::machine::{self as issuance, Issuance};
use crate::limits::{ROUNDS_TO_CATCH_UP, Timing};
use crate::membership::{Membership, Note};
use crate::metrics::{Metrics, Table};
use crate::netting::machine::{Netting, NettingInput};
use crate::part::Turn;
use crate::replica::Replica;
use crate::rng::{Rng, Seed};
use crate::rules::{Guard, Rules};
use crate::time::{Duration, Instant, Now, WallTime, micros};
use crate::wire::envelope::Overhead;
use crate::wire::message::{Document, Folds, Message, Payload, RecordStatus};
use crate::wire::salvage::BadEntries;
use crate::wire::{Header, Reject};

use gossip::Gossip;
use issue::Said;
use net::refuse_departed;
use recent::Recent;

pub use replay::{Freshness, Watermarks};
pub use view::{MemberStatus, MemberView, NodeView, TableSizes};

/// What a node found on disk at boot. The gossip half keeps nothing across boots.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovered {
    /// The rows of the spine, and what was promised.
    pub issuance: issuance::Recovered,
}

/// One cluster node, without any I/O.
///
/// # Calling order
/// [`Node::new`] at boot, then [`Node::handle`] for every frame and command as it comes, and with
/// [`NodeInput::Wake`] no later than [`Node::next_wake`]; look at `next_wake` again after every call. After
/// [`NodeOutput::Departed`] the node is inert.
///
/// # Looking inside
/// [`Node::view`] is for people and services. The rest ([`Node::document`], [`Node::peers_in_view`], the
/// versions and sizes) borrows, for those who look after every event.
#[derive(Debug, Clone)]
pub struct Node {
    cluster: ClusterName,
    overhead: Overhead,
    advertised: SocketAddr,
    timing: Timing,
    rules: &'static Rules,
    /// None, except in a simulation.
    turned_off: Option<Guard>,
    /// False, except in a simulation.
    folds_eagerly: bool,
    membership: Membership,
    replica: Replica,
    watermarks: Watermarks,
    recent: Recent,
    issuance: Option<Box<Issuance>>,
    netting: Option<CopyOnWrite<Netting>>,
    metrics: Metrics,
    gossip: Gossip,
    jitter: Rng,
    /// How far refutations leap.
    leaps: Rng,
    /// The number of the next frame in the present incarnation.
    next_seq: Seq,
    next_round: Instant,
    booted_at: Instant,
    /// When the latest input came.
    handled_at: Instant,
    /// How many rounds had others in view, until this node has caught up.
    rounds_in_company: u32,
    has_caught_up: bool,
    nudge_at: Option<Instant>,
    last_nudge: Option<Instant>,
    /// Where the next part goes on, once the document has outgrown the frame.
    turn: Turn,
    outgrown: bool,
    /// In a large cluster, since the document was last measured.
    rounds_unmeasured: u32,
    departed: bool,
    /// Reused by every call; empty in between.
    notes: Vec<Note>,
}

impl Node {
    /// A node that boots at
    /// `now`: its incarnation is the wall clock in Unix milliseconds (0 before the epoch). Without a configured node id, one is derived from `seed`.
    /// `config.advertised()` must be the address that peers dial. The first push leaves one jittered interval later.
    pub fn new(config: &Config, seed: Seed, recovered: Recovered, now: Now) -> Self {
        Self::with_rules(config, seed, recovered, now, &Rules::PROTOCOL)
    }

    /// As [`Node::new`], by other rules: for simulations alone.
    pub fn with_rules(
        config: &Config,
        seed: Seed,
        recovered: Recovered,
        now: Now,
        rules: &'static Rules,
    ) -> Self {
        let Config { cluster: config, issuance, netting, .. } = config;
        let id = config.node_id.clone().unwrap_or_else(|| drawn_id(&seed));
        let (boot, timing) = ((rules.boot)(now.wall), (rules.timing)(config));
        let advertised = config.advertised();
        let membership = Membership::new(id.clone(), config, boot, timing, rules);
        let issuance = issuance.as_ref().map(|issuance| {
            let seed = seed.fork("issuance");
            Box::new(Issuance::new(issuance, &id, boot, recovered.issuance, &seed, now, rules))
        });
        let netting = netting.as_ref().map(|netting| {
            let nonce = seed.fork("netting nonce").rng().u64();
            CopyOnWrite::new(Netting::new(id, netting, (rules.patience)(netting), nonce, now.instant))
        });
        let mut document = Document::default();
        document.members.insert(membership.id().clone(), membership.own_record().clone());
        document.folds = Some(Folds::new());
        let mut node = Self {
            cluster: config.cluster_name.clone(),
            overhead: Overhead::of(&config.cluster_name, membership.id()),
            advertised,
            timing,
            rules,
            turned_off: None,
            folds_eagerly: false,
            membership,
            replica: Replica::new(document),
            watermarks: Watermarks::default(),
            recent: Recent::default(),
            issuance,
            netting,
            metrics: Metrics { members: 1, ..Metrics::default() },
            gossip: Gossip::new(seed.fork("gossip partners").rng()),
            jitter: seed.fork("push jitter").rng(),
            leaps: seed.fork("refutation leap").rng(),
            next_seq: Seq(0),
            next_round: now.instant,
            booted_at: now.instant,
            handled_at: now.instant,
            rounds_in_company: 0,
            has_caught_up: config.seed_peers.iter().all(|seed| *seed == advertised)
                && config.seed_names.is_empty(),
            nudge_at: None,
            last_nudge: None,
            turn: Turn::default(),
            outgrown: false,
            rounds_unmeasured: 0,
            departed: false,
            notes: Vec::new(),
        };
        node.schedule_round(now.instant);
        node
    }

    /// Takes one input, then does whatever is due, and pushes the outputs. After the departure it has no effect,
    /// except that commands and calls are refused.
    pub fn handle(&mut self, clocks: Now, input: NodeInput, out: &mut Outbox<NodeOutput>) {
        let now = clocks.instant;
        if self.departed {
            return refuse_departed(input, out);
        }
        self.handled_at = now;
        if self.next_round < now {
            self.notice_lateness(now, out);
        }
        match input {
            NodeInput::Wake => {}
            NodeInput::Frame { header, payload } => self.frame(clocks, header, payload, out),
            NodeInput::Command(command) => self.command(clocks, command, out),
            NodeInput::Persisted { token, written } => {
                if let Some(issuance) = &mut self.issuance {
                    issuance.persisted(clocks, token, written);
                }
            }
            NodeInput::Call { id, call } => self.net(now, NettingInput::Call(id, call), out),
            NodeInput::Answered { ask, answer } => self.net(now, NettingInput::Answered(ask, answer), out),
        }
        if !self.departed {
            self.run_due(now, out);
            self.issue(clocks, out);
            self.report_issued(now, out);
            self.net_if_due(now, out);
        }
    }

    /// When to call again at the latest, and why.
    #[inline]
    pub fn next_wake(&self) -> Option<(Instant, Wake)> {
        if self.departed {
            return None;
        }
        let mut next = (self.next_round, Wake::Round);
        let mut consider = |at: Option<Instant>, wake| {
            if let Some(at) = at.filter(|at| *at < next.0) {
                next = (at, wake);
            }
        };
        consider(self.nudge_at, Wake::Nudge);
        consider(self.membership.refutation_due(), Wake::Refute);
        consider(self.membership.next_check(), Wake::Liveness);
        consider(self.issuance.as_ref().map(|issuance| issuance.due_at()), Wake::Issuance);
        consider(self.netting.as_ref().and_then(|netting| netting.next_wake()), Wake::Netting);
        Some(next)
    }

    /// Makes a node that has just booted do without a guard: for simulations alone.
    pub const fn turn_off(&mut self, guard: Guard) {
        self.turned_off = Some(guard);
    }

    /// Takes whoever lives at `addr` for silent: for simulations alone.
    pub fn presume_silent(&mut self, now: Instant, addr: SocketAddr) {
        self.membership.presume_silent(now, self.replica.get(), addr);
    }

    /// From now on, the jitter of rounds, the partners of gossip and the leaps of refutations depend on this random number, too. So a
    /// simulation can give one past several futures.
    pub const fn branch(&mut self, salt: u64) {
        self.jitter.branch(salt);
        self.gossip.picks.branch(salt);
        self.leaps.branch(salt);
    }

    /// The incarnation of a boot: its wall clock in Unix milliseconds, 0 before the epoch.
    pub(crate) fn boot(wall: WallTime) -> Incarnation {
        Incarnation(u64::try_from(wall.unix_ms()).unwrap_or(0))
    }

    // ---- frames: steps 5 to 8 of the receive path --------------------------------------------------------

    fn frame(&mut self, clocks: Now, header: Header, payload: Payload, out: &mut Outbox<NodeOutput>) {
        let now = clocks.instant;
        let freshness = (self.rules.judge)(self.id(), self.watermarks.of(&header.sender), &header);
        match freshness {
            Freshness::Own => {
                if !self.membership.minted(header.incarnation) {
                    self.membership.duplicate_of_self(now, &mut self.notes);
                }
                self.reject(Reject::SelfOrigin, header.sender, out);
                return self.settle(out);
            }
            Freshness::OldSeq | Freshness::OldIncarnation => {
                if self.rules.replays_are_read
                    && let Payload::Text(text) = payload
                {
                    self.read(&header.sender, text, out);
                }
                if freshness == Freshness::OldIncarnation {
                    self.membership.refused_below(now, &header.sender, &mut self.notes);
                }
                self.reject(Reject::Replay, header.sender, out);
                return self.settle(out);
            }
            Freshness::Fresh | Freshness::NewSender => {}
        }
        let message = match payload {
            Payload::Value(message) => message,
            Payload::Text(text) => {
                let Some(message) = self.read(&header.sender, text, out) else { return };
                message
            }
        };
        let is_full = self.watermarks.len() >= (self.rules.room)(Table::Watermarks);
        if freshness == Freshness::NewSender && is_full {
            self.metrics.refused(Table::Watermarks);
            out.push(NodeOutput::Event(Event::NotAdmitted { sender: header.sender }));
            return;
        }
        if self.is_early(&header, &message, out) {
            return self.settle(out);
        }
        let refused = self.membership.return_refused(self.replica.get(), &header.sender, header.incarnation);
        if (self.rules.lifts_watermark)(refused) {
            self.watermarks.advance(now, &header.sender, header.incarnation, header.seq);
        }
        let Header { sender, incarnation, seq } = header;
        out.push(NodeOutput::Event(Event::Accepted { sender: sender.clone(), incarnation, seq }));
        let version = self.replica.version();
        let said = match message {
            Message::StatePush { state, inventory } => {
                self.metrics.pushes_received = self.metrics.pushes_received.saturating_add(1);
                if !self.replica.knows(&state) {
                    self.merge(now, &sender, &state);
                }
                let from = (&sender, incarnation);
                if self.membership.told(from, &state, inventory.as_deref()) && !refused {
                    self.mark(&sender, incarnation);
                }
                if (inventory.is_some() && self.knows_folding()) || !self.pushes_whole() {
                    self.overhear(now, from, inventory.as_ref(), refused);
                }
                Said::Document(state)
            }
            Message::Leave {} => {
                self.leave_of(now, &sender, incarnation);
                Said::Farewell
            }
            other @ (Message::Pull(_)
            | Message::Page(_)
            | Message::Probe(_)
            | Message::Standing(_)
            | Message::Claim(_)
            | Message::Vote(_)) => Said::Other(other),
        };
        if !refused {
            self.heard(now, &sender, incarnation, &said);
        }
        if let Said::Other(message) = said
            && !refused
        {
            // Whoever came into view by this very frame is known first.
            self.settle(out);
            self.tell_issuance(clocks, &sender, message);
        }
        if self.replica.version() != version {
            self.metrics.merges_applied = self.metrics.merges_applied.saturating_add(1);
        }
        self.settle(out);
    }

    /// Step 7: reads a payload. Entries of a document that break a rule are left out, and reported.
    #[inline(never)]
    fn read(&mut self, sender: &NodeId, text: String, out: &mut Outbox<NodeOutput>) -> Option<Message> {
        let Ok((message, bad)) = self.recent.parse(text) else {
            self.reject(Reject::Payload, sender.clone(), out);
            return None;
        };
        if let Some(BadEntries { count, first }) = bad {
            self.metrics.entries_refused = self.metrics.entries_refused.saturating_add(count);
            out.push(NodeOutput::Event(Event::EntriesRefused { sender: sender.clone(), count, first }));
        }
        Some(message)
    }

    #[cold]
    fn reject(&mut self, reason: Reject, sender: NodeId, out: &mut Outbox<NodeOutput>) {
        self.metrics.rejected(reason);
        out.push(NodeOutput::Event(Event::Rejected { reason, sender: Some(sender), inbound: None }));
    }

    /// A leave applies to the sender and incarnation that were authenticated, nothing else.
    #[cold]
    fn leave_of(&mut self, now: Instant, sender: &NodeId, incarnation: Incarnation) {
        if let Some(record) = self.membership.leave(self.replica.get(), sender, incarnation, &mut self.notes)
        {
            let old = self.replica.get().members.get(sender);
            self.membership.took_over(now, sender, old, &record, &mut self.notes);
            self.replica.edit().members.insert(sender.clone(), record);
        }
    }

    /// Records receipt of a frame for the overlay, after the merge.
    fn heard(&mut self, now: Instant, sender: &NodeId, incarnation: Incarnation, said: &Said) {
        let says_left = || match said {
            Said::Document(pushed) => {
                pushed.members.get(sender).map(|record| record.status) == Some(RecordStatus::Left)
            }
            Said::Farewell => true,
            Said::Other(_) => false,
        };
        let document = self.replica.get();
        self.membership.heard(now, sender, incarnation, document, says_left, &mut self.notes);
    }

    // ---- commands ----------------------------------------------------------------------------------------

    #[inline(never)]
    fn command(&mut self, clocks: Now, command: Command, out: &mut Outbox<NodeOutput>) {
        match command {
            Command::Increment { counter, by } => {
                let reply = self.increment(clocks.instant, counter, by);
                out.push(NodeOutput::Reply(reply));
            }
            Command::Leave => {
                out.push(NodeOutput::Reply(Ok(Reply::Leaving)));
                self.depart(clocks, out);
            }
            Command::Seeds(addrs) => {
                self.membership.replace_named_seeds(addrs);
                out.push(NodeOutput::Reply(Ok(Reply::SeedsTaken)));
            }
            Command::PauseIssuance { paused } => {
                let issuance = self.issuance.as_mut().ok_or(Refusal::NoIssuance);
                out.push(NodeOutput::Reply(issuance.map(|issuance| {
                    issuance.pause(paused);
                    Reply::IssuancePaused { paused }
                })));
            }
            Command::ConfirmClock => {
                let issuance = self.issuance.as_mut().ok_or(Refusal::NoIssuance);
                out.push(NodeOutput::Reply(issuance.map(|issuance| {
                    issuance.confirm_clock(clocks);
                    Reply::ClockConfirmed
                })));
            }
            Command::AcceptLoss => {
                let issuance = self.issuance.as_mut().ok_or(Refusal::NoIssuance);
                let accepted = issuance.and_then(|issuance| issuance.accept_loss());
                out.push(NodeOutput::Reply(accepted.map(|rows| Reply::LossAccepted { rows })));
            }
        }
    }

    fn increment(&mut self, now: Instant, counter: CounterName, by: u64) -> Result<Reply, Refusal> {
        let room = (self.rules.room)(Table::Counters);
        if !counter::admits(&self.replica.get().counters, &counter, room) {
            self.metrics.refused(Table::Counters);
            return Err(Refusal::TooManyCounters);
        }
        let cell = Cell { node: self.id().clone(), incarnation: self.cell_incarnation() };
        let cells = self.replica.edit().counters.get_or_default(counter.clone());
        let value = cells.get_or_default(cell);
        *value = value.saturating_add(by);
        self.nudge(now);
        Ok(Reply::Incremented { total: self.counter(&counter) })
    }

    fn nudge(&mut self, now: Instant) {
        let earliest = self.last_nudge.map_or(now, |last| now.max(last.after(self.timing.nudge_floor)));
        self.nudge_at = self.nudge_at.or(Some(earliest));
    }

    /// Last words: the final document with our own record left, then a leave for peers without that record.
    #[cold]
    fn depart(&mut self, clocks: Now, out: &mut Outbox<NodeOutput>) {
        self.hand_over(clocks, out);
        let mut record = self.membership.own_record().clone();
        record.status = RecordStatus::Left;
        let id = self.id().clone();
        self.replica.edit().members.insert(id, record);
        if self.pushes_whole() {
            self.send_document(Lane::Farewell, out);
            self.send(Lane::Farewell, Message::Leave {}, Message::Leave {}.measure(), out);
        } else {
            self.say_goodbye_to_some(out);
        }
        self.departed = true;
        self.end_netting(out);
        out.push(NodeOutput::Departed);
    }

    // ---- what is due -------------------------------------------------------------------------------------

    /// A round that is late by more than a suspicion timeout means that this node was held up.
    fn notice_lateness(&mut self, now: Instant, out: &mut Outbox<NodeOutput>) {
        let late = now.since(self.next_round);
        if late > self.timing.late {
            self.membership.restart_silence(now);
            // The round runs in this very call, so a second input does not find it late again.
            out.push(NodeOutput::Event(Event::RoundLate { late_us: micros(late) }));
        }
    }

    fn run_due(&mut self, now: Instant, out: &mut Outbox<NodeOutput>) {
        if self.membership.next_check().is_some_and(|due| due <= now) {
            self.membership.check_silence(now, &mut self.notes);
        }
        if self.membership.refutation_due().is_some_and(|due| due <= now) {
            self.refute(now, out);
        }
        if self.next_round <= now {
            self.round(now, out);
        } else if self.nudge_at.is_some_and(|at| at <= now) {
            self.last_nudge = Some(now);
            self.push(false, out);
        }
        self.settle(out);
    }

    /// The number of the first frame at a raised incarnation.
    pub(crate) fn first_seq(_before: Seq) -> Seq {
        Seq(0)
    }

    #[cold]
    fn refute(&mut self, now: Instant, out: &mut Outbox<NodeOutput>) {
        let leap = self.leaps.between(0, self.rules.refutation_leap_max);
        if self.membership.refute(now, leap, &mut self.notes) {
            self.metrics.refutations = self.metrics.refutations.saturating_add(1);
            self.next_seq = (self.rules.first_seq)(self.next_seq);
            self.renew_cell();
            self.publish_self();
            if !self.rules.refutations_wait {
                self.push(false, out);
            }
        }
    }

    /// A push round: convert silent members, prune, publish ourselves, send.
    #[inline(never)]
    fn round(&mut self, now: Instant, out: &mut Outbox<NodeOutput>) {
        self.membership.age(now, &mut self.replica, &mut self.notes);
        self.metrics.silence_longest_ms = micros(self.membership.longest_silence(now)) / 1_000;
        self.watermarks.expire(now, self.timing.watermark, self.replica.get().members.keys());
        self.settle(out);
        self.catch_up(now);
        self.publish_self();
        self.fold(now);
        self.push(true, out);
        self.schedule_round(now);
        // Members were heard since the check was planned. A look now moves it, and mostly saves a wake-up.
        if self.membership.next_check().is_some_and(|due| due < self.next_round) {
            self.membership.check_silence(now, &mut self.notes);
        }
    }

    fn catch_up(&mut self, now: Instant) {
        self.rounds_in_company += u32::from(!self.has_caught_up && self.membership.present() > 0);
        let is_alone = self.membership.present() == 0 && now.since(self.booted_at) > self.timing.suspicion;
        self.has_caught_up |= is_alone || self.rounds_in_company >= ROUNDS_TO_CATCH_UP;
    }

    fn schedule_round(&mut self, now: Instant) {
        let (low, high) = self.rules.push_jitter_percent;
        let interval = micros(self.timing.push);
        let drawn =
            self.jitter.between(interval.saturating_mul(low) / 100, interval.saturating_mul(high) / 100);
        self.next_round = now.after(Duration::from_micros(drawn));
    }

    fn publish_self(&mut self) {
        let record = self.membership.own_record();
        if self.replica.get().members.get(self.id()) != Some(record) {
            let id = self.id().clone();
            self.replica.edit().members.insert(id, record.clone());
        }
    }

    /// Translates what membership reported.
    #[inline]
    fn settle(&mut self, out: &mut Outbox<NodeOutput>) {
        self.metrics.members = self.membership.present() as u64 + 1;
        if !self.notes.is_empty() {
            self.translate_notes(out);
        }
    }

    #[cold]
    fn translate_notes(&mut self, out: &mut Outbox<NodeOutput>) {
        for note in self.notes.drain(..) {
            match note {
                Note::Event(event) => {
                    if let Some(issuance) = &mut self.issuance {
                        issue::tell(issuance, &event);
                    }
                    out.push(NodeOutput::Event(event));
                }
                Note::Alarm(alarm) => out.push(NodeOutput::Alarm(alarm)),
                Note::Forgotten(id) => (self.rules.forget_watermark)(&mut self.watermarks, &id),
                Note::Refused => self.metrics.refused(Table::Members),
                Note::Duplicate { .. } if self.rules.duplicates_untold => {}
                Note::Duplicate { id, first } => {
                    self.metrics.duplicate_node_id = self.metrics.duplicate_node_id.saturating_add(1);
                    if first {
                        out.push(NodeOutput::Event(Event::DuplicateNodeId { id }));
                    }
                }
            }
        }
    }
}

/// `node-` and 32 hexadecimal digits.
fn drawn_id(seed: &Seed) -> NodeId {
    let mut rng = seed.fork("node id").rng();
    let name = format!("node-{:016x}{:016x}", rng.u64(), rng.u64());
    NodeId::new(&name).unwrap_or_else(|_| unreachable!("37 bytes of letters, digits and a dash"))
}
