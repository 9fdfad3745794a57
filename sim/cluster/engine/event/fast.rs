//! Fast mode: a [`Node`] whose messages cross the network as values.
//!
//! No bytes, no MAC, no connections: the engine guarantees who sent a message. Lengths are those of the real encoding,
//! so the frame cap and bandwidth apply. Faults of bytes (corrupt, forge, flood) and of connections (half_open) have
//! nothing to act on here, and report that they had no effect.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{Config, Secret};
use firedrill_core::endpoint::{Endpoint, LinkSizes};
use firedrill_core::id::NodeId;
use firedrill_core::io::{
    Alarm, Command, Event, Lane, NodeInput, NodeOutput, Outbox, Outgoing, Refusal, Reply,
};
use firedrill_core::issuance::writer::{Batch, Token};
use firedrill_core::netting::machine::AskId;
use firedrill_core::netting::store::{Answer, Request, Unavailable};
use firedrill_core::node::Node;
use firedrill_core::time::Now;
use firedrill_core::wire::Header;
use firedrill_core::wire::message::{Message, Payload};
use firedrill_world::{Boot, Effects, FaultId, Input, Instant, Machine, RequestId, Source, Uses, WriteId};

use super::machine::{Client, ClusterMachine, Reports, Script, recovered, started, written};
use crate::engine::store_server::StoreServer;
use crate::engine::traffic::FrameKind;
use crate::engine::{Cause, clocks};
use crate::sabotage::{Sabotage, rules_of};
use crate::scenario::engines::Wire;
use crate::scenario::model::FloodKind;

/// One frame as a value, which all its targets share.
#[derive(Debug)]
pub struct ValueFrame {
    header: Header,
    message: Message,
    body_bytes: usize,
}

/// A [`Node`] as a [`Machine`].
#[derive(Debug)]
pub struct FastNode {
    node: Node,
    /// The frame handled last, for observers.
    last_frame: Option<Arc<ValueFrame>>,
    outbox: Outbox<NodeOutput>,
    reports: Reports,
}

impl Machine for FastNode {
    type Message = Arc<ValueFrame>;
    type Request = Client;
    type Response = Result<Reply, Refusal>;
    type Record = Batch;
    type Event = Event;

    #[inline(always)]
    fn handle(&mut self, now: firedrill_world::Now, input: Input<Self>, effects: &mut Effects<Self>) {
        let mut asked = None;
        let input = match input {
            Input::Boot => {
                effects.event(started(&self.node));
                NodeInput::Wake
            }
            Input::Deliver { message, .. } => {
                let frame = self.last_frame.insert(message);
                NodeInput::Frame {
                    header: frame.header.clone(),
                    payload: Payload::Value(frame.message.clone()),
                }
            }
            Input::Request { id, request: Client::Command(command) } => {
                asked = Some(id);
                NodeInput::Command(command)
            }
            Input::Request { request: Client::Call(id, call), .. } => NodeInput::Call { id, call },
            Input::Persisted(write, outcome) => {
                NodeInput::Persisted { token: Token(write.0), written: written(outcome) }
            }
            Input::Wake => NodeInput::Wake,
        };
        self.call(clocks::now(now), input, asked, effects);
    }

    fn stop(&mut self, now: firedrill_world::Now, effects: &mut Effects<Self>) {
        self.call(clocks::now(now), NodeInput::Command(Command::Leave), None, effects);
    }

    fn next_wake(&self) -> Option<Instant> {
        self.node.next_wake().map(|(at, _)| clocks::world_instant(at))
    }

    fn frame_bytes(message: &Self::Message) -> Option<usize> {
        Some(message.body_bytes)
    }

    fn frame_kind(message: &Self::Message) -> &'static str {
        FrameKind::of(&message.message).name()
    }
}

impl Uses<StoreServer> for FastNode {
    fn asked(&self) -> &[(u64, Request)] {
        &self.reports.asks
    }

    fn answered(
        &mut self,
        now: firedrill_world::Now,
        ask: u64,
        answer: Result<Answer, Unavailable>,
        effects: &mut Effects<Self>,
    ) {
        self.call(clocks::now(now), NodeInput::Answered { ask: AskId(ask), answer }, None, effects);
    }
}

impl FastNode {
    /// One call of the node; `asked` is the client's request that it answers.
    #[inline(always)]
    fn call(&mut self, now: Now, input: NodeInput, asked: Option<RequestId>, effects: &mut Effects<Self>) {
        self.reports.clear();
        self.node.handle(now, input, &mut self.outbox);
        for output in self.outbox.drain() {
            match output {
                NodeOutput::Send(Outgoing { targets, lane, header, message, body_bytes }) => {
                    let frame = Arc::new(ValueFrame { header, message, body_bytes });
                    match (lane, &*targets) {
                        (Lane::Direct, [target]) => effects.send(*target, frame),
                        (Lane::Direct | Lane::Normal | Lane::Gossip | Lane::Farewell, _) => {
                            effects.send_all(targets, frame);
                        }
                    }
                }
                NodeOutput::Persist { token, batch } => effects.persist(WriteId(token.0), batch),
                NodeOutput::Ask { ask, request } => self.reports.asks.push((ask.0, request)),
                NodeOutput::Called { id, reply } => self.reports.replies.push((id, reply)),
                NodeOutput::Event(event) => effects.event(event),
                NodeOutput::Reply(reply) => {
                    if let Some(id) = asked {
                        effects.respond(id, reply);
                    }
                }
                NodeOutput::Departed => effects.depart(),
                NodeOutput::Alarm(alarm) => self.reports.alarms.push(alarm),
            }
        }
    }
}

impl ClusterMachine for FastNode {
    const WIRE: Wire = Wire::Fast;

    fn boot(config: &Config, sabotage: Option<&'static Sabotage>, boot: Boot<'_, Batch>) -> Self {
        let recovered = recovered(boot.recovered, boot.written_ago, sabotage);
        let mut node = Node::with_rules(
            config,
            clocks::seed(&boot.seed),
            recovered,
            clocks::now(boot.now),
            rules_of(sabotage),
        );
        crate::engine::prepare(&mut node, config, boot.boot, sabotage);
        Self { node, last_frame: None, outbox: Outbox::new(), reports: Reports::default() }
    }

    fn node(&self) -> &Node {
        &self.node
    }

    fn reports(&self) -> &Reports {
        &self.reports
    }

    fn stuck(&self) -> Option<Alarm> {
        self.node.next_wake().map(|(_, wake)| Alarm::WakeStuck { wake })
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        None
    }

    fn links(&self) -> LinkSizes {
        LinkSizes::default()
    }

    fn delivered(&self) -> Cause<'_> {
        self.last_frame.as_ref().map_or(Cause::Wire, |frame| Cause::Frame(&frame.header))
    }

    fn branch(&mut self, salt: u64) {
        self.node.branch(salt);
    }

    fn replace_secrets(&mut self, _signs: &Secret, _accepts: &[Secret]) {}

    fn half_open(&mut self, _to: SocketAddr, _fault: FaultId) {}

    fn replay(frames: Vec<Self::Message>, stranger: impl FnOnce() -> Source) -> Script<Self::Message> {
        let source = stranger();
        Script(frames.into_iter().map(|frame| (source, Duration::ZERO, frame)).collect())
    }

    fn forge(
        _sender: &NodeId,
        _to: &Config,
        _count: usize,
        _stranger: impl FnMut() -> Source,
    ) -> Script<Self::Message> {
        Script(Vec::new())
    }

    fn flood(
        _kind: FloodKind,
        _connections: usize,
        _captured: Option<Self::Message>,
        _stranger: impl FnMut() -> Source,
    ) -> Script<Self::Message> {
        Script(Vec::new())
    }
}
