//! An engine in which only the events of a script happen.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::endpoint::LinkSizes;
use firedrill_core::facts::Facts;
use firedrill_core::id::{Incarnation, Seq};
use firedrill_core::io::{Command, Event, NodeInput, NodeOutput, Outbox, Refusal, Reply};
use firedrill_core::metrics::Metrics;
use firedrill_core::node::{Node, Recovered};
use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now};
use firedrill_core::wire::Header;
use firedrill_core::wire::message::{Document, MemberRecord, Message, Payload, RecordStatus};

use crate::engine::{Cause, Engine, Fault, FaultId, Flow, HostState, OwnFault, Stats, Step, Watch};
use crate::scenario::engines::WALL_AT_START;
use crate::scenario::model::{HostIx, Scenario};

/// What the script makes a host do.
#[derive(Debug, Clone)]
pub(super) enum Act {
    /// Report this.
    Report(Event),
    /// Accept a push of this peer, which brings it into the view.
    Hear(HostIx),
    /// Fall over.
    Panic,
}

/// An engine in which nothing happens but what the script says, and what faults do to hosts.
pub(super) struct Fake {
    now: Instant,
    scenario: Scenario,
    nodes: Vec<Option<(Node, u32, bool)>>,
    pub(super) boots: Vec<u32>,
    script: BTreeMap<(u64, usize), (HostIx, Act)>,
    applied: RefCell<Vec<(u64, Fault)>>,
    pub(super) idle: BTreeSet<usize>,
    seq: u64,
    pub(super) commands: Vec<(u64, HostIx)>,
}

impl Fake {
    pub(super) fn new(scenario: &Scenario, script: &[(u64, HostIx, Act)]) -> Self {
        let hosts = scenario.hosts.len();
        Self {
            now: Instant::ZERO,
            scenario: scenario.clone(),
            nodes: (0..hosts).map(|_| None).collect(),
            boots: vec![0; hosts],
            script: script
                .iter()
                .enumerate()
                .map(|(n, (at, host, act))| ((*at, n), (*host, act.clone())))
                .collect(),
            applied: RefCell::default(),
            idle: BTreeSet::new(),
            seq: 0,
            commands: Vec::new(),
        }
    }

    fn clocks(&self) -> Now {
        let us = i64::try_from(self.now.as_micros()).unwrap();
        Now { instant: self.now, wall: WALL_AT_START.offset_micros(us) }
    }

    fn show(&self, host: HostIx, cause: Cause<'_>, events: &[Event], watch: &mut dyn Watch) -> Flow {
        let Some((node, boot, _)) = &self.nodes[host.0] else { return Flow::Continue };
        watch.observe(&Step {
            asks: &[],
            replies: &[],
            at: self.now,
            now: self.clocks(),
            host,
            boot: *boot,
            cause,
            node,
            counts: crate::engine::Counts::Node,
            events,
            frames_sent: 0,
            bytes_sent: 0,
            links: LinkSizes::default(),
            alarms: &[],
        })
    }

    fn boot(&mut self, host: HostIx, watch: &mut dyn Watch) {
        let config = self.scenario.hosts[host.0].node_config();
        let node = Node::new(&config, Seed::from_u64(1), Recovered::default(), self.clocks());
        let started = Event::Started { incarnation: node.boot_incarnation() };
        self.nodes[host.0] = Some((node, self.boots[host.0], false));
        self.boots[host.0] += 1;
        self.show(host, Cause::Boot, &[started], watch);
    }

    fn down(&mut self, host: HostIx, graceful: bool, watch: &mut dyn Watch) {
        if let Some((_, boot, _)) = self.nodes[host.0].take() {
            watch.down(self.now, host, boot, graceful);
        }
    }

    /// Hands an input to a node and shows what it reported.
    fn feed(&mut self, host: HostIx, input: NodeInput, watch: &mut dyn Watch) -> Flow {
        let now = self.clocks();
        let mut out = Outbox::new();
        if let Some((node, ..)) = &mut self.nodes[host.0] {
            node.handle(now, input, &mut out);
        }
        let events: Vec<Event> = out
            .drain()
            .filter_map(|output| if let NodeOutput::Event(event) = output { Some(event) } else { None })
            .collect();
        self.show(host, Cause::Wire, &events, watch)
    }

    fn push_of(&mut self, peer: HostIx) -> NodeInput {
        let host = &self.scenario.hosts[peer.0];
        let incarnation = Incarnation(1_767_225_600_000);
        let record = MemberRecord {
            addr: host.config.advertised().into(),
            incarnation,
            status: RecordStatus::Alive,
            facts: Facts::default(),
        };
        let mut document = Document::default();
        document.members.insert(host.id.clone(), record);
        self.seq += 1;
        let header = Header { sender: host.id.clone(), incarnation, seq: Seq(self.seq) };
        NodeInput::Frame { header, payload: Payload::Value(Message::push(document)) }
    }

    /// The faults applied, boots at the very start left out, as `(ms, fault)`.
    pub(super) fn applied(&self) -> Vec<(u64, Fault)> {
        let first = |(at, fault): &&(u64, Fault)| !(*at == 0 && matches!(fault, Fault::Start { .. }));
        self.applied.borrow().iter().filter(first).cloned().collect()
    }
}

impl Engine for Fake {
    fn now(&self) -> Instant {
        self.now
    }

    fn run_until(&mut self, until: Instant, watch: &mut dyn Watch) -> Flow {
        while let Some(entry) = self.script.first_entry() {
            if entry.key().0 >= until.as_micros() {
                break;
            }
            self.now = Instant::from_micros(entry.key().0);
            let (host, act) = entry.remove();
            let flow = match act {
                Act::Report(event) => self.show(host, Cause::Wire, &[event], watch),
                Act::Hear(peer) => {
                    let push = self.push_of(peer);
                    self.feed(host, push, watch)
                }
                Act::Panic => panic!("scripted"),
            };
            if flow == Flow::Stop {
                return Flow::Stop;
            }
        }
        self.now = until;
        Flow::Continue
    }

    fn command(
        &mut self,
        host: HostIx,
        command: Command,
        watch: &mut dyn Watch,
    ) -> Option<Result<Reply, Refusal>> {
        self.commands.push((self.now.as_micros() / 1000, host));
        let now = self.clocks();
        let mut out = Outbox::new();
        self.nodes[host.0].as_mut()?.0.handle(now, NodeInput::Command(command.clone()), &mut out);
        self.show(host, Cause::Command(&command), &[], watch);
        out.drain().find_map(|output| if let NodeOutput::Reply(reply) = output { Some(reply) } else { None })
    }

    fn apply(&mut self, fault: &Fault, watch: &mut dyn Watch) -> FaultId {
        self.applied.borrow_mut().push((self.now.as_micros() / 1000, fault.clone()));
        match fault {
            Fault::Kill(host) => self.down(*host, false, watch),
            Fault::Stop(host) => self.down(*host, true, watch),
            Fault::Start { host, .. } => self.boot(*host, watch),
            Fault::Disk { .. } | Fault::Own(OwnFault::Store(_)) => {}
            Fault::Pause(host) | Fault::Resume(host) => {
                if let Some((.., paused)) = &mut self.nodes[host.0] {
                    *paused = matches!(fault, Fault::Pause(_));
                }
            }
            Fault::Block(_)
            | Fault::Unblock(_)
            | Fault::Hold(_)
            | Fault::Release(_)
            | Fault::Sift { .. }
            | Fault::Link(..)
            | Fault::ClockStep { .. }
            | Fault::ClockRate { .. }
            | Fault::ClockFreeze { .. }
            | Fault::Replay { .. }
            | Fault::Corrupt(..)
            | Fault::Own(
                OwnFault::HalfOpen(_)
                | OwnFault::Forge { .. }
                | OwnFault::Flood { .. }
                | OwnFault::Secrets { .. },
            ) => {}
        }
        FaultId(self.applied.borrow().len() - 1)
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        !self.idle.contains(&fault.0)
    }

    fn state(&self, host: HostIx) -> HostState {
        match &self.nodes[host.0] {
            None => HostState::Down,
            Some((.., true)) => HostState::Paused,
            Some(_) => HostState::Up,
        }
    }

    fn with_node(&self, host: HostIx, look: &mut dyn FnMut(&Node)) {
        if let Some((node, ..)) = &self.nodes[host.0] {
            look(node);
        }
    }

    fn metrics(&self, host: HostIx) -> Option<Metrics> {
        self.nodes[host.0].as_ref().map(|(node, ..)| node.metrics().clone())
    }

    fn stats(&self) -> Stats {
        Stats::default()
    }
}
