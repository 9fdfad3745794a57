//! Observes a run and records what can be drawn.
//!
//! A node's beliefs are read again only if one of its versions has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill::page::trace::{Band, Fate, Lane, Mark, Message, Request, Trace};
use firedrill::scenario::{Action, StepIx};
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::seal::Role;
use firedrill_core::node::{MemberStatus, Node};
use firedrill_core::time::Instant;

use super::faults::Faults;
use super::kinds::{lane, mark, matters, state};
use super::marks;
use super::numbers::Numbers;
use super::sessions::Sessions;
use crate::drill::timeline::went_down;
use crate::drill::{Gone, Witness, words};
use crate::engine::traffic::FrameKind;
use crate::engine::{Cause, Fault, Loss, OwnFault, Passage, Step, StoreFault, Transaction};
use crate::scenario::engines::WALL_AT_START;
use crate::scenario::model::{HostIx, Scenario, StoreState};
use crate::truth::bounds::Bound;

/// Wall clocks are recorded if their error has changed by this much, in microseconds.
const CLOCK_STEP_US: u64 = 1_000;

/// Versions of a node at which it was read last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Read {
    view: u64,
    issuance: Option<u64>,
}

/// The notes of one run.
#[derive(Debug)]
pub(super) struct Recorder<'s> {
    scenario: &'s Scenario,
    lanes: Vec<Lane>,
    marks: Vec<Mark>,
    messages: Vec<Message>,
    requests: Vec<Request>,
    faults: Faults,
    numbers: Numbers,
    sessions: Sessions,
    read: Vec<Option<Read>>,
    /// Frames that a node refused, by time and by sender.
    refused: BTreeSet<(u64, usize)>,
    settling: Option<Instant>,
    /// Hosts whose requests to the store do not arrive.
    cut_off: BTreeSet<HostIx>,
}

impl<'s> Recorder<'s> {
    pub(super) fn new(scenario: &'s Scenario) -> Self {
        let lane = |name: String, id: String, kind| Lane {
            name,
            id,
            kind,
            bands: Vec::new(),
            beliefs: BTreeMap::new(),
            clock: Vec::new(),
        };
        let hosts = scenario.hosts.iter();
        let mut lanes: Vec<Lane> =
            hosts.map(|host| lane(host.name.clone(), host.id.to_string(), lane::NODE)).collect();
        if scenario.hosts.iter().any(|host| host.netting.is_some()) {
            let mut store = lane("store".to_owned(), "store".to_owned(), lane::STORE);
            store.bands.push(Band { from_us: 0, until_us: 0, state: state::UP, epoch: None });
            lanes.push(store);
        }
        Self {
            scenario,
            lanes,
            marks: Vec::new(),
            messages: Vec::new(),
            requests: Vec::new(),
            faults: Faults::default(),
            numbers: Numbers::new(scenario),
            sessions: Sessions::default(),
            read: vec![None; scenario.hosts.len()],
            refused: BTreeSet::new(),
            settling: None,
            cut_off: BTreeSet::new(),
        }
    }

    /// Everything, once the run is over.
    pub(super) fn finish(self, end_us: u64) -> Trace {
        let Self {
            mut lanes,
            mut marks,
            mut messages,
            mut requests,
            faults,
            numbers,
            sessions,
            settling,
            ..
        } = self;
        for lane in &mut lanes {
            if let Some(band) = lane.bands.last_mut() {
                band.until_us = end_us;
            }
            lane.bands.retain(|band| band.until_us > band.from_us);
        }
        marks.sort_by_key(|mark| mark.at_us);
        let charts = numbers.charts(&messages, end_us);
        messages.sort_by_key(|message| message.sent_us);
        requests.sort_by_key(|request| request.at_us);
        let settling_us = settling.map(Instant::as_micros);
        let (spans, sessions) = (faults.finish(end_us), sessions.finish(end_us));
        Trace { end_us, settling_us, lanes, messages, spans, marks, sessions, charts, requests }
    }

    fn mark(&mut self, at: Instant, lane: usize, kind: &'static str, text: String) {
        self.marks.push(Mark { at_us: at.as_micros(), lane, by: None, matters: matters(kind), kind, text });
    }

    fn request(&mut self, at: Instant, host: HostIx, kind: &'static str, is_done: bool) {
        self.requests.push(Request { at_us: at.as_micros(), from: host.0, kind, is_done });
    }

    fn turn_into(&mut self, at: Instant, lane: usize, state: &'static str, epoch: Option<u64>) {
        let at_us = at.as_micros();
        let bands = &mut self.lanes[lane].bands;
        if let Some(last) = bands.last_mut() {
            if (last.state, last.epoch) == (state, epoch) {
                return;
            }
            last.until_us = at_us;
        }
        bands.push(Band { from_us: at_us, until_us: at_us, state, epoch });
    }

    fn event(&mut self, step: &Step<'_>, event: &Event) {
        let at_us = step.at.as_micros();
        if let Event::Rejected { .. } | Event::NotAdmitted { .. } = event {
            self.refused.insert((at_us, step.host.0));
        }
        if let Some((kind, text)) = marks::of(self.scenario, step.host, event) {
            self.mark(step.at, step.host.0, kind, text);
        }
        self.numbers.event(at_us, event);
    }

    fn clock(&mut self, step: &Step<'_>) {
        let right = WALL_AT_START.unix_micros().saturating_add_unsigned(step.at.as_micros());
        let ahead_us = step.now.wall.unix_micros().saturating_sub(right);
        let clock = &mut self.lanes[step.host.0].clock;
        let last = clock.last().map_or(0, |(_, ahead_us)| *ahead_us);
        if last.abs_diff(ahead_us) >= CLOCK_STEP_US {
            clock.push((step.at.as_micros(), ahead_us));
        }
    }

    /// What the node holds for true, where that may have changed.
    fn read(&mut self, step: &Step<'_>) {
        let (node, lane) = (step.node, step.host.0);
        let read = Read {
            view: node.view_version(),
            issuance: node.issuance().map(firedrill_core::issuance::machine::Issuance::turn),
        };
        let before = self.read[lane].replace(read);
        if before == Some(read) {
            return;
        }
        let at_us = step.at.as_micros();
        if before.is_none_or(|before| before.view != read.view) {
            self.believe(at_us, lane, "view", view(node));
            self.believe(at_us, lane, "incarnation", node.incarnation().to_string());
            let members = node.peers_in_view().count() + 1;
            self.numbers.members(at_us, lane, Some(members));
        }
        let Some(issuance) = node.issuance() else {
            self.turn_into(step.at, lane, state::UP, None);
            return;
        };
        let (state, epoch) = match (issuance.promoted(), issuance.role_at_last()) {
            (Some(epoch), _) => (state::PROMOTED, Some(epoch.0)),
            (None, Role::Issuer(epoch)) => (state::ISSUER, epoch.map(|epoch| epoch.0)),
            (None, Role::Replica) => (state::UP, None),
        };
        self.turn_into(step.at, lane, state, epoch);
        let role = match state {
            state::ISSUER => "issuer",
            state::PROMOTED => "promoted, not sealed yet",
            _ => "replica",
        };
        self.believe(at_us, lane, "role", role.to_owned());
        let fold = issuance.spine().fold();
        let lease = fold.lease.as_ref();
        let lease =
            lease.map_or("nobody".to_owned(), |lease| format!("{}, epoch {}", lease.holder, lease.epoch));
        self.believe(at_us, lane, "lease", lease);
        if let Some(decision) = issuance.decision() {
            self.believe(at_us, lane, "last election", decision.to_string());
        }
        self.numbers.tip(at_us, lane, issuance.spine().durable_tip());
    }

    fn believe(&mut self, at_us: u64, lane: usize, subject: &'static str, what: String) {
        let changes = self.lanes[lane].beliefs.entry(subject).or_default();
        match changes.last_mut() {
            Some((_, last)) if *last == what => {}
            // Several inputs at one moment leave the last word.
            Some((at, last)) if *at == at_us => *last = what,
            Some(_) | None => changes.push((at_us, what)),
        }
    }
}

/// The members in a node's view, including itself; suspects with a question mark.
fn view(node: &Node) -> String {
    let peers = node.peers_in_view().map(|(id, status)| match status {
        MemberStatus::Suspect => format!("{id}?"),
        MemberStatus::Alive => id.to_string(),
    });
    let mut names: Vec<String> = peers.chain([node.id().to_string()]).collect();
    names.sort_unstable();
    names.join(" ")
}

impl Witness for Recorder<'_> {
    fn step(&mut self, step: &Step<'_>) {
        if let Cause::Boot = step.cause {
            self.read[step.host.0] = None;
            self.turn_into(step.at, step.host.0, state::UP, None);
        }
        self.clock(step);
        for event in step.events {
            self.event(step, event);
        }
        for (_, request) in step.asks {
            self.request(step.at, step.host, request.name(), false);
        }
        self.read(step);
        if let Cause::Command(Command::Increment { counter, by }) = step.cause {
            self.numbers.incremented(step.at.as_micros(), counter, *by);
        }
        self.numbers.counters(step);
    }

    fn down(&mut self, at: Instant, gone: Gone) {
        let lane = gone.host.0;
        self.turn_into(at, lane, state::DOWN, None);
        self.read[lane] = None;
        self.mark(at, lane, mark::DOWN, went_down(gone.graceful).to_owned());
        self.numbers.down(at.as_micros(), lane);
    }

    fn step_acts(&mut self, at: Instant, step: StepIx, action: Option<&Action>, text: &str) {
        match action {
            Some(action) => self.faults.begin(at.as_micros(), step, action, text),
            None => self.faults.expire(at.as_micros(), step),
        }
    }

    fn fault(&mut self, at: Instant, fault: &Fault) {
        self.faults.fault(at.as_micros(), fault, self.scenario);
        if let Fault::Own(OwnFault::Store(StoreFault::Way { host, spec })) = fault {
            if spec.state == StoreState::Away {
                self.cut_off.insert(*host);
            } else {
                self.cut_off.remove(host);
            }
            let nets = self.scenario.hosts.iter().filter(|host| host.netting.is_some()).count();
            let state = if self.cut_off.len() >= nets { state::DOWN } else { state::UP };
            self.turn_into(at, self.scenario.hosts.len(), state, None);
        }
        let (Fault::Pause(host) | Fault::Resume(host)) = fault else { return };
        if self.lanes[host.0].bands.last().is_none_or(|band| band.state == state::DOWN) {
            return;
        }
        let paused = matches!(fault, Fault::Pause(_));
        self.turn_into(at, host.0, if paused { state::PAUSED } else { state::UP }, None);
        // What it is again is read with its next input.
        self.read[host.0] = None;
    }

    fn transacted(&mut self, transaction: &Transaction<'_>) {
        let lane = self.scenario.hosts.len();
        if let Some((kind, text)) = marks::of_transaction(self.scenario, transaction) {
            let by = transaction.host.map(|host| host.0);
            self.marks.push(Mark {
                at_us: transaction.at.as_micros(),
                lane,
                by,
                matters: matters(kind),
                kind,
                text,
            });
        }
        if let Some(host) = transaction.host {
            self.request(transaction.at, host, transaction.request.name(), true);
        }
        self.numbers.stored(transaction.at.as_micros(), transaction.store);
        self.sessions.transacted(transaction);
    }

    fn went_back(&mut self, loss: &Loss<'_>) {
        let (at_us, lane) = (loss.at.as_micros(), self.scenario.hosts.len());
        let text = words::lost(loss.movements());
        self.marks.push(Mark { at_us, lane, by: None, matters: true, kind: mark::DOWN, text });
        self.numbers.stored(at_us, loss.has);
        self.sessions.went_back(at_us, loss.has);
    }

    fn follows_traffic(&self) -> bool {
        true
    }

    fn traffic(&mut self, passages: &[Passage]) {
        for passage in passages {
            let ended_us = passage.ended.as_micros();
            let refused = self.refused.contains(&(ended_us, passage.to.0));
            self.messages.push(Message {
                from: passage.from.0,
                to: passage.to.0,
                sent_us: passage.sent.as_micros(),
                ended_us,
                bytes: passage.bytes,
                kind: FrameKind::named(passage.kind).name(),
                fate: match (passage.lost, refused) {
                    (true, _) => Fate::Lost,
                    (false, true) => Fate::Refused,
                    (false, false) => Fate::Delivered,
                },
                held: passage.held,
                copy: passage.copy,
            });
        }
    }

    fn settling(&mut self, began: Instant, _within: Duration, _bound: &Bound) {
        self.settling = Some(began);
    }
}
