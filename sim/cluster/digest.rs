//! The digest of a run: one number that two runs share only if they were the same run.
//!
//! Every handled input is folded into a state of 128 bits: its time, host, boot and cause, the frame's sender,
//! incarnation and number, every reported event, what was sent, and the versions of document and view. The replicated
//! document itself is hashed once per version and host, when a push carries it. The digest is not cryptographic: it
//! finds accidents, not forgeries.
//!
//! The digest after each event is known, too. A stored trail of [`Mark`]s names the first event at which two runs differ,
//! and its host in each run.
//!
//! Absent: payload bytes (a frame is known by sender, incarnation and number) and metrics (they follow from
//! the events).

mod answer;

pub use firedrill::artifact::{Mark, first_difference};
use firedrill_core::id::NodeId;
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::netting::names::SessionId;
use firedrill_core::wire::message::{Cells, Document, Members};
use xxhash_rust::xxh3::xxh3_128;

use crate::engine::{Cause, Loss, Step, Transaction};
use crate::memo::Memo;
use crate::scenario::catalog::HOSTS_MAX_EVENT;

const _: () = assert!(HOSTS_MAX_EVENT <= Mark::HOSTS_MAX, "every host fits into a mark");

/// A rolling digest over the steps of a run.
#[derive(Debug, Default)]
pub struct Digest {
    state: State,
    trail: Option<Vec<Mark>>,
    hosts: Vec<Hashed>,
}

/// What was hashed last of one host's document.
#[derive(Debug, Clone, Default)]
struct Hashed {
    /// The boot, and the version of its document.
    version: Option<(u32, u64)>,
    members: (Members, State),
    counters: Memo<State>,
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
        self.state.head(step);
        self.state.cause(&step.cause);
        for event in step.events {
            self.state.event(event);
        }
        for alarm in step.alarms {
            self.state.text(&alarm.to_string());
        }
        if let Some(issuance) = step.node.issuance() {
            self.state.issuance(issuance);
        }
        if step.frames_sent > 0 {
            self.document(step);
        }
        if let Some(trail) = &mut self.trail {
            trail.push(Mark::new(self.state.finish(), step.host));
        }
    }

    /// Folds in that the store lost what it had answered.
    pub fn went_back(&mut self, loss: &Loss<'_>) {
        self.state.kind(101);
        self.state.numbers([loss.at.as_micros(), loss.movements()]);
    }

    /// Folds one transaction of the store in.
    pub fn transacted(&mut self, transaction: &Transaction<'_>) {
        let host = transaction.host.map_or(u64::MAX, |host| host.0 as u64);
        self.state.kind(100);
        self.state.numbers([
            transaction.at.as_micros(),
            transaction.wall.unix_micros().cast_unsigned(),
            host,
        ]);
        self.state.text(transaction.request.name());
        // The answer shows everything that the transaction did to the store.
        self.state.answer(transaction.answer);
    }

    /// The digest so far.
    pub fn finish(&self) -> u128 {
        self.state.finish()
    }

    /// The marks kept, one per step; empty unless asked for.
    pub fn trail(&self) -> &[Mark] {
        self.trail.as_deref().unwrap_or_default()
    }

    /// Adds the document that the step pushed, unless this very version was added before.
    #[inline(never)]
    fn document(&mut self, step: &Step<'_>) {
        let host = step.host.0;
        if self.hosts.len() <= host {
            self.hosts.resize(host + 1, Hashed::default());
        }
        let hashed = &mut self.hosts[host];
        let version = (step.boot, step.node.document_version());
        if hashed.version.replace(version) == Some(version) {
            return;
        }
        let Document { members, counters, .. } = step.node.document();
        if !hashed.members.0.shares(members) {
            hashed.members = (members.clone(), State::of_members(members));
        }
        self.state.part(hashed.members.1);
        for (place, (name, cells)) in counters.iter().enumerate() {
            self.state.text(name.as_str());
            self.state.part(hashed.counters.of(place, cells, || State::of_cells(cells)));
        }
    }
}

/// Takes facts as numbers. Texts carry their length, so that it counts where one ends.
///
/// An event is a dozen numbers, and writing them out for a hash function cost a tenth of a run. So each is mixed in as it comes, in
/// the way of FxHash at twice the width. That step is one to one: runs that differ in a single number never share a state.
#[derive(Debug, Clone, Copy)]
struct State(u128);

/// Odd, and of 64 bits: the multiplier of the generator PCG64 DXSM.
const MULTIPLIER: u128 = 0xda94_2042_e4dd_58b5;

impl Default for State {
    /// Not zero, which zeros would leave as it is.
    fn default() -> Self {
        Self(MULTIPLIER)
    }
}

impl State {
    fn finish(self) -> u128 {
        xxh3_128(&self.0.to_le_bytes())
    }

    fn head(&mut self, step: &Step<'_>) {
        self.numbers([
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
        ]);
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

    fn of_members(members: &Members) -> Self {
        let mut state = Self::default();
        for (id, record) in members {
            state.id(id);
            state.text(record.addr.as_str());
            state.numbers([record.incarnation.0, record.status as u64]);
        }
        state
    }

    fn of_cells(cells: &Cells) -> Self {
        let mut state = Self::default();
        for (cell, value) in cells {
            state.id(&cell.node);
            state.numbers([cell.incarnation.0, *value]);
        }
        state
    }

    /// Facts that were hashed apart.
    fn part(&mut self, part: Self) {
        self.0 ^= part.0;
        self.kind(40);
    }

    fn about(&mut self, kind: u8, id: &NodeId) {
        self.kind(kind);
        self.id(id);
    }

    fn id(&mut self, id: &NodeId) {
        self.text(id.as_str());
    }

    fn kind(&mut self, kind: u8) {
        self.number(kind.into());
    }

    fn number(&mut self, number: u64) {
        self.0 = (self.0 ^ u128::from(number)).wrapping_mul(MULTIPLIER).rotate_left(64);
    }

    fn numbers<const COUNT: usize>(&mut self, numbers: [u64; COUNT]) {
        for number in numbers {
            self.number(number);
        }
    }

    fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }

    #[inline]
    fn bytes(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        self.number(
            rest.iter().fold(bytes.len() as u64, |word, byte| word.rotate_left(8) ^ u64::from(*byte)),
        );
        words.iter().for_each(|word| self.number(u64::from_le_bytes(*word)));
    }
}
