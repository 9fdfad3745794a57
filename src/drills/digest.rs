//! The digest of a run: one number that two runs share only if they were the same run.
//!
//! Every handled input is folded into a rolling 128-bit xxh3: its time, host, boot and cause, the frame's sender,
//! incarnation and number, every reported event, what was sent, and the versions of document and view. The replicated
//! document itself is hashed once per version and host, when a push carries it. The digest is not cryptographic: it
//! finds accidents, not forgeries.
//!
//! The state after an event is the hash of the previous state and the event's bytes, so the digest after each event is
//! known at no cost. A stored trail of [`Mark`]s names the first event at which two runs differ, and its host in each
//! run.
//!
//! Absent: payload bytes (a frame is known by sender, incarnation and number) and metrics (they follow from
//! the events).

mod answer;

use firedrill_core::id::NodeId;
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::netting::names::SessionId;
use firedrill_core::time::Instant;
use firedrill_core::wire::message::{Document, RecordStatus};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::engine::{Cause, Loss, Step, Transaction};
use crate::memo::Memo;
use crate::scenario::catalog::HOSTS_MAX_EVENT;
use crate::scenario::model::HostIx;

/// Bits of a mark that hold the host.
const HOST_BITS: u32 = 9;
/// The part of a mark that holds the host.
const HOST_MASK: u64 = (1 << HOST_BITS) - 1;
const _: () = assert!(HOSTS_MAX_EVENT <= 1 << HOST_BITS, "every host fits its bits");

/// What a trail keeps of one event, in 8 bytes: 55 bits of the digest after it, and the host that handled it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark(u64);

impl Mark {
    fn new(state: u128, host: HostIx) -> Self {
        #[expect(clippy::cast_possible_truncation, reason = "the trail keeps the lower half")]
        let state = state as u64;
        Self(state & !HOST_MASK | host.0 as u64 & HOST_MASK)
    }

    /// The host that handled the event.
    pub const fn host(self) -> HostIx {
        let host = (self.0 & HOST_MASK) as usize;
        HostIx(host)
    }

    /// The mark as a number.
    pub const fn bits(self) -> u64 {
        self.0
    }

    /// The mark of this number.
    pub const fn from_bits(bits: u64) -> Self {
        Self(bits)
    }
}

/// The first event at which two runs differ, counted from 0: the first mark that differs, or the end of the
/// shorter trail. `None` when the trails are one and the same.
pub fn first_difference(one: &[Mark], other: &[Mark]) -> Option<usize> {
    let shorter = one.len().min(other.len());
    let ends_early = (one.len() != other.len()).then_some(shorter);
    one.iter().zip(other).position(|(one, other)| one != other).or(ends_early)
}

/// A rolling digest over the steps of a run.
#[derive(Debug, Default)]
pub struct Digest {
    state: u128,
    trail: Option<Vec<Mark>>,
    /// Per host: boot and document version last hashed.
    hashed: Vec<Option<(u32, u64)>>,
    /// Per host: the hashes of its counters.
    counted: Vec<Memo<u64>>,
    /// The bytes of the step being absorbed; reused.
    buffer: Vec<u8>,
}

impl Digest {
    /// A digest of nothing.
    pub fn new() -> Self {
        Self::default()
    }

    /// A digest that also keeps a mark of each step.
    pub fn with_trail() -> Self {
        Self { trail: Some(Vec::new()), ..Self::default() }
    }

    /// Folds one step in.
    pub fn absorb(&mut self, step: &Step<'_>) {
        self.buffer.clear();
        self.buffer.extend_from_slice(&self.state.to_le_bytes());
        let mut bytes = Bytes(&mut self.buffer);
        bytes.head(step);
        bytes.cause(&step.cause);
        for event in step.events {
            bytes.event(event);
        }
        for alarm in step.alarms {
            bytes.text(&alarm.to_string());
        }
        if let Some(issuance) = step.node.issuance() {
            Bytes(&mut self.buffer).issuance(issuance);
        }
        if step.frames_sent > 0 {
            self.document(step);
        }
        self.state = xxh3_128(&self.buffer);
        if let Some(trail) = &mut self.trail {
            trail.push(Mark::new(self.state, step.host));
        }
    }

    /// Folds in that the store lost what it had answered.
    pub fn went_back(&mut self, loss: &Loss<'_>) {
        self.store(101, loss.at, |bytes| bytes.number(loss.movements()));
    }

    /// Folds one transaction of the store in.
    pub fn transacted(&mut self, transaction: &Transaction<'_>) {
        self.store(100, transaction.at, |bytes| {
            bytes.number(transaction.wall.unix_micros().cast_unsigned());
            bytes.number(transaction.host.map_or(u64::MAX, |host| host.0 as u64));
            bytes.text(transaction.request.name());
            // Every transaction shows everything that it did: these two, and with them the store, are the same as
            // before.
            bytes.answer(transaction.answer);
        });
    }

    /// Folds in something that happened at the store.
    fn store(&mut self, kind: u8, at: Instant, tell: impl FnOnce(&mut Bytes<'_>)) {
        self.buffer.clear();
        self.buffer.extend_from_slice(&self.state.to_le_bytes());
        let mut bytes = Bytes(&mut self.buffer);
        bytes.kind(kind);
        bytes.number(at.as_micros());
        tell(&mut bytes);
        self.state = xxh3_128(&self.buffer);
    }

    /// The digest so far.
    pub const fn finish(&self) -> u128 {
        self.state
    }

    /// The marks kept, one per step; empty unless asked for.
    pub fn trail(&self) -> &[Mark] {
        self.trail.as_deref().unwrap_or_default()
    }

    /// Adds the document that the step pushed, unless this very version was added before.
    fn document(&mut self, step: &Step<'_>) {
        let host = step.host.0;
        if self.hashed.len() <= host {
            self.hashed.resize(host + 1, None);
            self.counted.resize(host + 1, Memo::default());
        }
        let version = Some((step.boot, step.node.document_version()));
        if self.hashed[host] != version {
            self.hashed[host] = version;
            Bytes(&mut self.buffer).document(step.node.document(), &mut self.counted[host]);
        }
    }
}

/// Writes facts as bytes. Numbers have fixed width and texts carry their length, so no two lists of facts write
/// the same bytes.
struct Bytes<'a>(&'a mut Vec<u8>);

impl Bytes<'_> {
    fn head(&mut self, step: &Step<'_>) {
        let mut head = [0_u8; 64];
        let numbers = [
            step.at.as_micros(),
            step.now.instant.as_micros(),
            step.now.wall.unix_micros().cast_unsigned(),
            ((step.host.0 as u64) << 32) | u64::from(step.boot),
            step.node.document_version(),
            step.node.view_version(),
            (step.frames_sent << 32) ^ step.bytes_sent,
            ((step.links.inbound as u64) << 42)
                ^ ((step.links.links as u64) << 21)
                ^ step.links.queue_longest as u64,
        ];
        for (place, number) in head.chunks_exact_mut(8).zip(numbers) {
            place.copy_from_slice(&number.to_le_bytes());
        }
        self.0.extend_from_slice(&head);
    }

    fn cause(&mut self, cause: &Cause<'_>) {
        match cause {
            Cause::Boot => self.kind(0),
            Cause::Wake | Cause::Disk(_) => self.kind(1),
            Cause::Wire => self.kind(2),
            Cause::Call(id, _) => {
                self.kind(7);
                self.number(id.0);
            }
            Cause::Answered(ask) => {
                self.kind(8);
                self.number(ask.0);
            }
            Cause::Frame(header) => {
                self.kind(3);
                self.id(&header.sender);
                self.number(header.incarnation.0);
                self.number(header.seq.0);
            }
            Cause::Command(Command::Increment { counter, by }) => {
                self.kind(4);
                self.text(counter.as_str());
                self.number(*by);
            }
            Cause::Command(Command::Leave) => self.kind(5),
            Cause::Command(Command::PauseIssuance { paused }) => {
                self.kind(6);
                self.kind(u8::from(*paused));
            }
            Cause::Command(Command::ConfirmClock) => {
                self.kind(6);
                self.kind(2);
            }
            Cause::Command(Command::AcceptLoss) => self.kind(9),
            Cause::Command(Command::Seeds(addrs)) => {
                self.kind(7);
                addrs.iter().for_each(|addr| self.text(&addr.to_string()));
            }
        }
    }

    fn event(&mut self, event: &Event) {
        match event {
            Event::Started { incarnation } => {
                self.kind(10);
                self.number(incarnation.0);
            }
            Event::Accepted { sender, incarnation, seq } => {
                self.kind(11);
                self.id(sender);
                self.number(incarnation.0);
                self.number(seq.0);
            }
            Event::Rejected { reason, sender, inbound: _ } => {
                self.kind(12);
                self.kind(*reason as u8);
                self.text(sender.as_ref().map_or("", NodeId::as_str));
            }
            Event::NotAdmitted { sender } => self.about(13, sender),
            Event::EntriesRefused { sender, count, first } => {
                self.about(28, sender);
                self.number(*count);
                self.text(first);
            }
            Event::MemberUp { id, addr, incarnation, .. } => {
                self.about(14, id);
                self.text(addr.as_str());
                self.number(incarnation.0);
            }
            Event::MemberSuspect { id } => self.about(15, id),
            Event::MemberRecovered { id } => self.about(16, id),
            Event::MemberDown { id } => self.about(17, id),
            Event::MemberLeft { id } => self.about(18, id),
            Event::MemberConverted { id, incarnation } => {
                self.about(19, id);
                self.number(incarnation.0);
            }
            Event::MemberReaped { id, incarnation } => {
                self.about(20, id);
                self.number(incarnation.0);
            }
            Event::ReturnAnswered { id, incarnation } => {
                self.about(21, id);
                self.number(incarnation.0);
            }
            Event::Refuted { told: _, from, to } => {
                self.kind(22);
                self.number(from.0);
                self.number(to.0);
            }
            Event::DuplicateNodeId { id } => self.about(23, id),
            Event::Outgrown { body_bytes } => {
                self.kind(24);
                self.number(*body_bytes as u64);
            }
            Event::RoundLate { late_us } => {
                self.kind(25);
                self.number(*late_us);
            }
            Event::InboundClosed { inbound, reason } => {
                self.kind(26);
                self.number(inbound.0);
                self.kind(*reason as u8);
            }
            Event::Unreachable { addr, why } => {
                self.kind(29);
                self.text(&addr.to_string());
                self.kind(*why as u8);
            }
            Event::LinkReset { addr, reason } => {
                self.kind(27);
                self.text(&addr.to_string());
                self.kind(*reason as u8);
            }
            Event::Issuance(event) => self.issuance_event(event),
            Event::Netting(event) => self.netting_event(event),
        }
    }

    fn netting_event(&mut self, event: &NettingEvent) {
        match event {
            NettingEvent::Opened { session, superseded } => {
                self.kind(90);
                self.text(session.as_str());
                self.text(superseded.as_ref().map_or("", SessionId::as_str));
            }
            NettingEvent::Settled { session, report } => {
                self.kind(91);
                self.text(session.as_str());
                self.kind(report.mode as u8);
                self.numbers([report.postings, report.netted, report.rejected.len() as u64]);
            }
            NettingEvent::NotSettled { session, why } => {
                self.kind(92);
                self.text(session.as_str());
                self.text(why.code());
            }
            NettingEvent::Swept(report) => {
                self.kind(93);
                let (orphans, failed) = (report.orphans.len() as u64, report.failed.len() as u64);
                self.numbers([report.scanned, orphans, report.settled, failed]);
            }
            NettingEvent::NodesSet { nodes } => {
                self.kind(94);
                nodes.iter().for_each(|node| self.text(node.as_str()));
            }
            NettingEvent::Credited { minor } => {
                self.kind(95);
                self.numbers([minor.unsigned_abs()]);
            }
            NettingEvent::NotCredited => self.kind(96),
        }
    }

    fn issuance_event(&mut self, event: &IssuanceEvent) {
        match event {
            IssuanceEvent::Sealing { window, elapsed, epoch } => {
                self.kind(60);
                self.numbers([window.0, *elapsed]);
                self.epoch(*epoch);
            }
            IssuanceEvent::Sealed { window, from_window, elapsed, epoch, duplicate } => {
                self.kind(61);
                self.numbers([window.0, from_window.0, *elapsed, u64::from(*duplicate)]);
                self.epoch(*epoch);
            }
            IssuanceEvent::SealRefused { window } => {
                self.kind(62);
                self.number(window.0);
            }
            IssuanceEvent::DiskRefused {} => self.kind(63),
            IssuanceEvent::Early { from } => self.about(64, from),
            IssuanceEvent::Replicated { from, rows } => {
                self.about(65, from);
                self.number(*rows);
            }
            IssuanceEvent::RowsConflict { from, rows } => {
                self.about(66, from);
                self.number(*rows);
            }
            IssuanceEvent::SettingsDiffer { peer, differences } => {
                self.about(80, peer);
                for difference in differences {
                    self.text(&difference.to_string());
                }
            }
            IssuanceEvent::LeaseMoved { epoch, holder } => {
                self.about(67, holder);
                self.number(epoch.0);
            }
            IssuanceEvent::TipSilent {} => self.kind(68),
            IssuanceEvent::Decided { decision } => {
                self.kind(69);
                self.text(&decision.to_string());
            }
            IssuanceEvent::Promoted { epoch } => {
                self.kind(70);
                self.number(epoch.0);
            }
            IssuanceEvent::PromotionLapsed { epoch } => {
                self.kind(71);
                self.number(epoch.0);
            }
            IssuanceEvent::Demoted { holder, epoch } => {
                self.about(72, holder);
                self.number(epoch.0);
            }
            IssuanceEvent::FenceHeld { epoch } => {
                self.kind(73);
                self.number(epoch.0);
            }
            IssuanceEvent::FenceLost {} => self.kind(74),
            IssuanceEvent::TipAheadOfClock { wait_z } => {
                self.kind(75);
                self.number(wait_z.0);
            }
            IssuanceEvent::ClockAhead { by_us } => {
                self.kind(76);
                self.number(*by_us);
            }
            IssuanceEvent::ClockBehind { by_us } => {
                self.kind(84);
                self.number(*by_us);
            }
            IssuanceEvent::ClockBeforeGenesis {} => self.kind(77),
            IssuanceEvent::Paused {} => self.kind(78),
            IssuanceEvent::Resumed {} => self.kind(79),
            IssuanceEvent::ClockUnconfirmed { gap_z } => {
                self.kind(80);
                self.number(gap_z.0);
            }
            IssuanceEvent::ClockTrusted { gap_z } => {
                self.kind(81);
                self.number(gap_z.0);
            }
            IssuanceEvent::ClockConfirmed {} => self.kind(82),
            IssuanceEvent::SetAside { rows, latest } => {
                self.kind(83);
                self.numbers([*rows, latest.0]);
            }
            IssuanceEvent::RowsMissing { rows } => {
                self.kind(85);
                self.number(*rows);
            }
            IssuanceEvent::RowsComplete {} => self.kind(86),
            IssuanceEvent::LossAccepted { rows } => {
                self.kind(87);
                self.number(*rows);
            }
        }
    }

    fn epoch(&mut self, epoch: Option<Epoch>) {
        self.kind(u8::from(epoch.is_some()));
        self.number(epoch.map_or(0, |epoch| epoch.0));
    }

    fn issuance(&mut self, issuance: &Issuance) {
        self.kind(50);
        self.number(issuance.spine().version());
        self.number(issuance.spine().fold().tip.map_or(0, |tip| tip.0));
    }

    fn document(&mut self, document: &Document, counted: &mut Memo<u64>) {
        for (id, record) in &document.members {
            self.about(40, id);
            self.text(record.addr.as_str());
            self.number(record.incarnation.0);
            self.kind(match record.status {
                RecordStatus::Alive => 0,
                RecordStatus::Left => 1,
            });
        }
        for (place, (counter, cells)) in document.counters.iter().enumerate() {
            self.kind(41);
            self.text(counter.as_str());
            let hash = counted.of(place, cells, || {
                let start = self.0.len();
                for (cell, value) in cells {
                    self.about(42, &cell.node);
                    self.number(cell.incarnation.0);
                    self.number(*value);
                }
                let hash = xxh3_64(&self.0[start..]);
                self.0.truncate(start);
                hash
            });
            self.number(hash);
        }
    }

    fn about(&mut self, kind: u8, id: &NodeId) {
        self.kind(kind);
        self.id(id);
    }

    fn id(&mut self, id: &NodeId) {
        self.text(id.as_str());
    }

    fn kind(&mut self, kind: u8) {
        self.0.push(kind);
    }

    fn number(&mut self, number: u64) {
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    fn numbers<const COUNT: usize>(&mut self, numbers: [u64; COUNT]) {
        for number in numbers {
            self.number(number);
        }
    }

    fn text(&mut self, text: &str) {
        self.number(text.len() as u64);
        self.0.extend_from_slice(text.as_bytes());
    }
}
