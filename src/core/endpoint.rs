//! Bytes in, bytes out: connections, framing, MACs, limits and queues around a [`Node`].
//!
//! The endpoint combines three machines that do not know each other: the [`Node`], the outbound and the inbound
//! connections. It runs steps 1 to 4 of the receive path and passes the payload on as the signed text; the node runs
//! steps 5 to 8. For sending, a message is encoded and signed once, and all its targets share the bytes.
//!
//! Invariants: an input about a connection that is gone changes nothing; a wake-up that was handled at its time is
//! never requested again for that time; after [`EndpointOutput::Departed`] there are only refusals.
//!
//! Three duties of a driver are easy to miss:
//!
//! - **Read `secrets_file`**, and pass changes to [`Endpoint::replace_secrets`]. An endpoint with an empty secret sends
//!   nothing and rejects every frame.
//! - **Time out unacknowledged writes.** A write succeeds once the kernel has the data, so nothing else detects a
//!   connection that is dead in one direction. The tokio driver sets the TCP user timeout to 2 s (drill
//!   `half-open-one-way`).
//! - **Read from outgoing connections** to detect that they close. Otherwise the first write to a closed connection is
//!   silently lost, and a returning peer misses a gossip round (drill `refutation-is-prompt`).
//!
//! Absent: sockets, and the order of a real network; the driver reports what happened to each connection.
//!
//! Spec: src/core/spec/gossip.md, Wire and envelope; Receive path; Departure.

mod slot;

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;

use self::slot::NodeSlot;
use crate::config::{Config, Secret};
use crate::id::ClusterName;
use crate::io::{
    Alarm, Command, EndpointInput, EndpointOutput, Event, InboundId, Lane, LinkId, NodeInput, NodeOutput,
    Outbox, Outgoing, Refusal, Wake,
};
use crate::issuance::writer::{LastWrites, Token, Written};
use crate::limits::FRAME_PREFIX_BYTES;
use crate::link::inbound::Inbound;
use crate::link::outbound::{Outbound, Report};
use crate::link::target::DialCounts;
use crate::link::{Dials, Frame};
use crate::metrics::Metrics;
use crate::netting::error::NettingError;
use crate::netting::machine::{Call, CallId};
use crate::node::{Node, NodeView, Recovered};
use crate::rng::Seed;
use crate::rules::Rules;
use crate::time::{Instant, Now};
use crate::wire::encoded::Encoded;
use crate::wire::envelope::{self, Key};
use crate::wire::frame::Oversize;
use crate::wire::message::Payload;
use crate::wire::{Header, Reject};

/// A node with its connections.
///
/// # Methods
/// - To drive it: [`Endpoint::handle`] takes one input, [`Endpoint::next_wake`] says when to call again without one.
/// - To inspect it:
///   [`Endpoint::view`], [`Endpoint::node`], [`Endpoint::metrics`], [`Endpoint::sizes`], [`Endpoint::links`]. They
///   change nothing and may be called at any time.
///
/// # Calling order
/// 1. Bind the listener, so that `config.advertised()` is what peers can dial; then [`Endpoint::new`].
/// 2. Wait for whichever comes first: something to report, or [`Endpoint::next_wake`].
/// 3. Call [`Endpoint::handle`] with it ([`EndpointInput::Wake`] for the time), drain the outbox and carry out
///    every output in order. Then go back to step 2.
/// 4. To stop, pass in [`Command::Leave`] and continue until [`EndpointOutput::Departed`], at most 250 ms later. Then
///    drop every connection; no output closes them one by one.
///
/// Times must not go back from one call to the next. A late call is safe: everything due is done at once.
#[derive(Debug)]
pub struct Endpoint {
    node: NodeSlot,
    outbound: Outbound,
    inbound: Inbound,
    phase: Phase,
    /// The disk writes that the departure still waits for.
    last_writes: Option<LastWrites>,
    /// None while the secret is empty: the endpoint then sends and accepts no frame.
    key: Option<Key>,
    /// What peers may sign with, too, while the secret is replaced.
    accepted: Vec<Key>,
    cluster: ClusterName,
    rules: &'static Rules,
    /// Frames rejected before the MAC; the node counts the others.
    rejected: [u64; Reject::ALL.len()],
    /// Frames that were signed with one of the accepted secrets.
    other_secret: u64,
    /// The latest payloads. Messages for one peer come between pushes, and must not displace them.
    push: Encoded,
    direct: Encoded,
    /// The node's outputs. Kept to reuse the allocation.
    wanted: Outbox<NodeOutput>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Running,
    /// The farewells and the last batches are being written, at most until then.
    Departing {
        until: Instant,
    },
    Departed,
}

impl Endpoint {
    /// An endpoint that boots at `now`. `config.advertised()` must be the address that peers dial.
    ///
    /// The driver has to read `secrets_file`. With an empty secret, the endpoint sends nothing and rejects every frame, until
    /// [`Endpoint::replace_secrets`] gives it one. Empty accepted secrets are ignored.
    pub fn new(config: &Config, seed: Seed, recovered: Recovered, now: Now) -> Self {
        Self::with_rules(config, seed, recovered, now, &Rules::PROTOCOL)
    }

    /// Like [`Endpoint::new`], with other rules: only for simulations.
    pub fn with_rules(
        config: &Config,
        seed: Seed,
        recovered: Recovered,
        now: Now,
        rules: &'static Rules,
    ) -> Self {
        let Config { cluster, .. } = config;
        let timing = (rules.timing)(cluster);
        Self {
            outbound: Outbound::new(timing.redial, seed.fork("outbound"), rules),
            inbound: Inbound::new(timing.idle, timing.rest, rules),
            phase: Phase::Running,
            last_writes: None,
            key: key_of(&cluster.secret),
            accepted: cluster.accepted_secrets.iter().filter_map(key_of).collect(),
            cluster: cluster.cluster_name.clone(),
            rules,
            rejected: [0; Reject::ALL.len()],
            other_secret: 0,
            push: Encoded::default(),
            direct: Encoded::default(),
            wanted: Outbox::new(),
            node: NodeSlot::Owned(Node::with_rules(config, seed, recovered, now, rules)),
        }
    }

    /// Takes one input and pushes its consequences, due timers included.
    pub fn handle(&mut self, now: Now, input: EndpointInput, out: &mut Outbox<EndpointOutput>) {
        let at = now.instant;
        match input {
            EndpointInput::Command(command) => self.command(now, command, out),
            EndpointInput::Call { id, call } => self.call(now, id, call, out),
            _ if self.phase == Phase::Departed => return,
            EndpointInput::Wake => {}
            EndpointInput::Accepted { inbound } => self.accepted(at, inbound, out),
            EndpointInput::AcceptFailed => self.inbound.accept_failed(at, out),
            EndpointInput::Received { inbound, bytes } => self.received(now, inbound, bytes, out),
            EndpointInput::InboundClosed { inbound } => self.inbound.ended(inbound),
            EndpointInput::Connected { link } => self.outbound.report(at, link, Report::Connected, out),
            EndpointInput::Written { link } => self.outbound.report(at, link, Report::Written, out),
            EndpointInput::Persisted { token, written } => {
                self.tell_node(now, NodeInput::Persisted { token, written }, out);
                self.continue_last_writes(token, written, out);
            }
            EndpointInput::Answered { ask, answer } => {
                self.tell_node(now, NodeInput::Answered { ask, answer }, out);
            }
            EndpointInput::DialFailed { link, why } => self.broken(at, link, Report::DialFailed(why), out),
            EndpointInput::LinkClosed { link } => self.broken(at, link, Report::Broken, out),
        }
        self.run_due(now, out);
    }

    /// Announces that [`Command::Leave`] will follow, so that an issuer hands over already. If this returns true, the endpoint has
    /// to be woken now. This serves our runtime, and may change.
    #[doc(hidden)]
    pub fn announce_stop(&mut self, now: Instant) -> bool {
        self.node.announce_stop(now)
    }

    /// As [`Node::branch`].
    pub const fn branch(&mut self, salt: u64) {
        self.node_mut().branch(salt);
    }

    /// The node inside, for what simulations alone ask of it.
    pub const fn node_mut(&mut self) -> &mut Node {
        match &mut self.node {
            NodeSlot::Owned(node) => node,
            NodeSlot::Shared(_) => panic!("after `enable_cheap_snapshots`, only inputs may change the node"),
        }
    }

    /// Makes [`Endpoint::snapshot`] copy-on-write. After this, [`Endpoint::node_mut`] and [`Endpoint::branch`] panic.
    #[doc(hidden)]
    pub fn enable_cheap_snapshots(&mut self) {
        self.node = NodeSlot::Shared(self.snapshot());
    }

    /// As [`Node::raise_fact`]. Unlike `node_mut`, it works with cheap snapshots.
    #[doc(hidden)]
    pub fn raise_fact(&mut self, name: &str, value: alloc::string::String) {
        self.node.raise_fact(name, value);
    }

    /// The node as it is now. Later inputs do not change the result.
    #[doc(hidden)]
    pub fn snapshot(&self) -> Arc<Node> {
        match &self.node {
            NodeSlot::Owned(node) => Arc::new(node.clone()),
            NodeSlot::Shared(node) => Arc::clone(node),
        }
    }

    /// Signs with this secret from now on, and accepts these others. Frames that are under way stay as they are, so no peer
    /// should hear from a secret before it accepts it.
    pub fn replace_secrets(&mut self, secret: &Secret, accepted: &[Secret]) {
        self.key = key_of(secret);
        self.accepted = accepted.iter().filter_map(key_of).collect();
    }

    /// When to call again at the latest, and why. Cheap; may come early, never late.
    pub fn next_wake(&self) -> Option<(Instant, Wake)> {
        let mut next = self.node_wake();
        let mut consider = |at: Option<Instant>, wake| {
            if let Some(at) = at.filter(|at| next.is_none_or(|(first, _)| *at < first)) {
                next = Some((at, wake));
            }
        };
        consider(self.outbound.next_wake(), Wake::Link);
        consider(self.inbound.next_idle(), Wake::Inbound);
        consider(self.inbound.next_resume(), Wake::Accept);
        consider(self.departs_at(), Wake::Departure);
        next
    }

    /// The state of the connections. Looks at each of them.
    pub fn links(&self) -> LinkStates {
        LinkStates {
            unheard_since: self.outbound.unheard_since(|addr| self.node.heard_at(addr)),
            farewell_overtaken_at: self.outbound.farewell_overtaken_at(),
            strangers: self.inbound.strangers(),
            frame_awaited_since: self.inbound.frame_awaited_since(),
            rests_since: self.inbound.rests_since(),
        }
    }

    /// The state of the dials, by target; a target that is given up takes its counts with it.
    pub fn dials(&self) -> impl Iterator<Item = Dials> {
        self.outbound.dials()
    }

    /// What the node believes.
    pub fn view(&self) -> NodeView {
        self.node.view()
    }

    /// The inner node, for inspection.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The counts of this boot: the node's, with the refusals, dials and drops of this layer added.
    pub fn metrics(&self) -> Metrics {
        let mut metrics = self.node.metrics().clone();
        for (sum, own) in metrics.frames_rejected.iter_mut().zip(self.rejected) {
            *sum = sum.saturating_add(own);
        }
        metrics.frames_other_secret = self.other_secret;
        let DialCounts { made, failed } = *self.outbound.dial_counts();
        (metrics.dials, metrics.dials_failed) = (made, failed);
        metrics.targets_unreachable = self.dials().filter(|dials| dials.failing.is_some()).count() as u64;
        metrics.frames_dropped = metrics.frames_dropped.saturating_add(self.outbound.losses().frames);
        metrics
    }

    /// Inbound connections held, and frames in the longest send queue.
    pub fn sizes(&self) -> LinkSizes {
        LinkSizes {
            inbound: self.inbound.len(),
            links: self.outbound.len(),
            queue_longest: self.outbound.queue_longest(),
        }
    }

    fn command(&mut self, now: Now, command: Command, out: &mut Outbox<EndpointOutput>) {
        if self.phase == Phase::Running {
            self.tell_node(now, NodeInput::Command(command), out);
        } else {
            out.push(EndpointOutput::Reply(Err(Refusal::Departed)));
        }
    }

    fn call(&mut self, now: Now, id: CallId, call: Call, out: &mut Outbox<EndpointOutput>) {
        if self.phase == Phase::Running {
            self.tell_node(now, NodeInput::Call { id, call }, out);
        } else {
            out.push(EndpointOutput::Called { id, reply: Err(NettingError::Departed) });
        }
    }

    fn accepted(&mut self, at: Instant, inbound: InboundId, out: &mut Outbox<EndpointOutput>) {
        if self.phase == Phase::Running {
            self.inbound.accepted(at, inbound, out);
        } else {
            out.push(EndpointOutput::CloseInbound { inbound });
        }
    }

    /// Steps 1 to 4 for every frame that `chunk` completes.
    fn received(&mut self, now: Now, inbound: InboundId, mut chunk: Bytes, out: &mut Outbox<EndpointOutput>) {
        while self.phase == Phase::Running {
            match self.inbound.next_body(now.instant, inbound, &mut chunk, out) {
                Ok(Some(body)) => self.frame(now, inbound, &body, out),
                Ok(None) => return,
                Err(Oversize { .. }) => return self.count_rejected(Reject::Oversize, inbound, out),
            }
        }
    }

    fn frame(&mut self, now: Now, inbound: InboundId, body: &[u8], out: &mut Outbox<EndpointOutput>) {
        match self.open(body) {
            Ok((header, payload)) => {
                let before = out.as_slice().len();
                self.tell_node(now, NodeInput::Frame { header, payload: Payload::Text(payload) }, out);
                let is_accepted =
                    |output: &EndpointOutput| matches!(output, EndpointOutput::Event(Event::Accepted { .. }));
                let accepted = out.as_slice()[before..].iter().any(is_accepted);
                self.inbound.judged(inbound, if accepted { Frame::Accepted } else { Frame::Signed }, out);
            }
            Err(reason) => {
                self.count_rejected(reason, inbound, out);
                self.inbound.judged(inbound, Frame::Refused(reason), out);
            }
        }
    }

    /// Steps 2 to 4. The MAC is the last of them, so another secret is only tried where nothing else is wrong.
    fn open(&mut self, body: &[u8]) -> Result<(Header, String), Reject> {
        let key = self.key.as_ref().ok_or(Reject::Mac)?;

        // In a converged cluster, peers push the same text as this node. Rules with their own `open` must see every frame.
        if core::ptr::fn_addr_eq(self.rules.open, Rules::PROTOCOL.open)
            && let Some(opened) = envelope::open_if_equal(body, key, &self.cluster, &self.push)
        {
            return Ok(opened);
        }

        let mut opened = (self.rules.open)(body, key, &self.cluster);
        for key in &self.accepted {
            if !matches!(opened, Err(Reject::Mac)) {
                break;
            }
            opened = (self.rules.open)(body, key, &self.cluster);
            self.other_secret = self.other_secret.saturating_add(opened.is_ok().into());
        }
        opened
    }

    /// A dial failed or a connection of ours ended.
    fn broken(&mut self, at: Instant, link: LinkId, how: Report, out: &mut Outbox<EndpointOutput>) {
        if let Some(addr) = self.outbound.addr(link) {
            (self.rules.link_broke)(&mut self.node, at, addr);
        }
        self.outbound.report(at, link, how, out);
    }

    fn count_rejected(&mut self, reason: Reject, inbound: InboundId, out: &mut Outbox<EndpointOutput>) {
        let count = &mut self.rejected[reason as usize];
        *count = count.saturating_add(1);
        out.push(EndpointOutput::Event(Event::Rejected { reason, sender: None, inbound: Some(inbound) }));
    }

    fn run_due(&mut self, now: Now, out: &mut Outbox<EndpointOutput>) {
        if self.node_wake().is_some_and(|(at, _)| at <= now.instant) {
            self.tell_node(now, NodeInput::Wake, out);
        }
        let node = &self.node;
        self.outbound.wake(now.instant, |addr| node.heard_at(addr), out);
        self.inbound.wake(now.instant, out);
        if let Phase::Departing { until } = self.phase {
            let pending = self.outbound.farewell_pending();
            let is_done = !pending && self.last_writes.is_none();
            if is_done || now.instant >= until {
                self.depart(!pending && !self.outbound.losses().farewell, out);
            }
        }
    }

    /// The node's own wake-up; none once it has said goodbye.
    fn node_wake(&self) -> Option<(Instant, Wake)> {
        if self.phase == Phase::Running { self.node.next_wake() } else { None }
    }

    const fn departs_at(&self) -> Option<Instant> {
        match self.phase {
            Phase::Departing { until } => Some(until),
            Phase::Running | Phase::Departed => None,
        }
    }

    /// A node takes no input after its goodbye, so the endpoint finishes its writes.
    fn continue_last_writes(&mut self, answered: Token, written: Written, out: &mut Outbox<EndpointOutput>) {
        let Some(writes) = self.last_writes.take_if(|writes| writes.under_way == answered) else { return };
        debug_assert!(matches!(self.phase, Phase::Departing { .. }), "a running node starts its own writes");

        // After a refusal, the rows of the next batch could leave a gap in their stream.
        if written == Written::Durable
            && let Some((token, batch)) = writes.next
        {
            self.last_writes = Some(LastWrites { under_way: token, next: None });
            out.push(EndpointOutput::Persist { token, batch });
        }
    }

    fn depart(&mut self, flushed: bool, out: &mut Outbox<EndpointOutput>) {
        self.phase = Phase::Departed;
        self.outbound.clear();
        self.inbound.clear();
        out.push(EndpointOutput::Departed { flushed });
    }

    fn tell_node(&mut self, now: Now, input: NodeInput, out: &mut Outbox<EndpointOutput>) {
        let mut wanted = core::mem::take(&mut self.wanted);
        self.node.handle(now, input, &mut wanted);
        for output in wanted.drain() {
            match output {
                NodeOutput::Send(outgoing) => self.send(now.instant, &outgoing, out),
                NodeOutput::Event(event) => out.push(EndpointOutput::Event(event)),
                NodeOutput::Persist { token, batch } => out.push(EndpointOutput::Persist { token, batch }),
                NodeOutput::Ask { ask, request } => out.push(EndpointOutput::Ask { ask, request }),
                NodeOutput::Called { id, reply } => out.push(EndpointOutput::Called { id, reply }),
                NodeOutput::Reply(reply) => out.push(EndpointOutput::Reply(reply)),
                NodeOutput::Alarm(alarm) => out.push(EndpointOutput::Alarm(alarm)),
                NodeOutput::Departed => {
                    self.phase = Phase::Departing { until: now.instant.after(self.rules.departure) };
                    self.last_writes =
                        self.node.issuance().and_then(|issuance| issuance.last_writes(now.instant));
                }
            }
        }
        self.wanted = wanted;
    }

    /// Encodes and signs a message once, for all its targets.
    fn send(&mut self, at: Instant, outgoing: &Outgoing, out: &mut Outbox<EndpointOutput>) {
        let Some(key) = &self.key else { return };
        let payload = if outgoing.message.is_direct() { &mut self.direct } else { &mut self.push };
        payload.set(&outgoing.message);

        let measured = outgoing.body_bytes;
        let frame = envelope::seal_measured(key, &self.cluster, &outgoing.header, payload, measured);
        let encoded = frame.len() - FRAME_PREFIX_BYTES;
        if encoded != measured {
            out.push(EndpointOutput::Alarm(Alarm::MeasureWrong { measured, encoded }));
        }
        if encoded <= self.rules.frame_bytes_max {
            let node = &self.node;
            let left = |addr| node.left_since(addr);
            // A push may have a frame of its own for some targets: the links to all of them stay.
            let all = node.pushed_to().filter(|all| all.len() > outgoing.targets.len());
            let lane = match all.filter(|_| outgoing.lane == Lane::Normal) {
                Some(all) => {
                    self.outbound.keep(at, all, out);
                    Lane::Direct
                }
                None => outgoing.lane,
            };
            self.outbound.send(at, &outgoing.targets, lane, &frame, left, out);
        }
    }
}

fn key_of(secret: &Secret) -> Option<Key> {
    (!secret.is_empty()).then(|| Key::new(secret))
}

/// How full the connection tables are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LinkSizes {
    /// Inbound connections held.
    pub inbound: usize,
    /// Outbound links.
    pub links: usize,
    /// Frames in the longest send queue.
    pub queue_longest: usize,
}

/// The state of the connections, for observers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LinkStates {
    /// How long the peer has been unheard that was unheard the longest, of those with an open connection.
    pub unheard_since: Option<Instant>,
    /// When a queued frame's write last began on a connection where last words wait.
    pub farewell_overtaken_at: Option<Instant>,
    /// Inbound connections on which no frame was accepted yet.
    pub strangers: usize,
    /// Since when an inbound connection has not delivered a whole frame, for the one that has taken longest.
    pub frame_awaited_since: Option<Instant>,
    /// Since when a peer has sent nothing over its connection, for the one that has rested for longest.
    pub rests_since: Option<Instant>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Facts;
    use crate::id::{Incarnation, NodeId, Seq};
    use crate::limits::FRAME_BYTES_MAX;
    use crate::time::WallTime;
    use crate::wire::message::{Addr, Document, MemberRecord, Message, RecordStatus};
    use alloc::sync::Arc;

    fn endpoint(rules: &'static Rules) -> Endpoint {
        let addr = core::net::SocketAddr::from(([127, 0, 0, 1], 7000));
        let config = crate::config::ClusterConfig {
            enabled: true,
            secret: crate::config::Secret::new("a-shared-cluster-secret-value-32"),
            accepted_secrets: Vec::new(),
            secrets_file: None,
            cluster_name: ClusterName::new("autumn").unwrap(),
            node_id: Some(NodeId::new("node-self").unwrap()),
            bind_addr: addr,
            advertise_addr: None,
            seed_peers: Vec::new(),
            seed_names: Vec::new(),
            facts: Facts::default(),
            push_interval_ms: 500,
            suspicion_timeout_ms: 2500,
        };
        let now = Now { instant: Instant::ZERO, wall: WallTime::from_unix_ms(1) };
        Endpoint::with_rules(&config.into(), Seed::from_u64(1), Recovered::default(), now, rules)
    }

    /// A push of one member whose address has `addr_bytes`, said to measure `off` more than it does.
    fn outgoing(addr_bytes: usize, off: usize) -> Outgoing {
        let id = NodeId::new("node-self").unwrap();
        let addr = Addr::new(&"x".repeat(addr_bytes));
        let mut state = Document::default();
        let record = MemberRecord {
            addr,
            incarnation: Incarnation(1),
            status: RecordStatus::Alive,
            facts: Facts::default(),
        };
        state.members.insert(id.clone(), record);
        let header = Header { sender: id, incarnation: Incarnation(1), seq: Seq(0) };
        let message = Message::push(state);
        let cluster = ClusterName::new("autumn").unwrap();
        let body_bytes = envelope::encoded_len(&cluster, &header, message.measure()) + off;
        let targets = Arc::from([core::net::SocketAddr::from(([127, 0, 0, 1], 7001))]);
        Outgoing { targets, lane: Lane::Normal, header, message, body_bytes }
    }

    /// Alarms raised, and links made, by sending `outgoing`.
    fn send(rules: &'static Rules, outgoing: &Outgoing) -> (Vec<Alarm>, usize) {
        let (mut endpoint, mut out) = (endpoint(rules), Outbox::new());
        endpoint.send(Instant::ZERO, outgoing, &mut out);
        let alarm = |output| if let EndpointOutput::Alarm(alarm) = output { Some(alarm) } else { None };
        (out.drain().filter_map(alarm).collect(), endpoint.sizes().links)
    }

    #[test]
    fn a_wrong_measure_is_an_alarm_and_the_frame_still_goes() {
        let right = outgoing(10, 0);
        assert_eq!(send(&Rules::PROTOCOL, &right), (Vec::new(), 1));
        let alarm = Alarm::MeasureWrong { measured: right.body_bytes + 3, encoded: right.body_bytes };
        assert_eq!(send(&Rules::PROTOCOL, &outgoing(10, 3)), (alloc::vec![alarm], 1));
    }

    #[test]
    fn only_a_simulation_without_the_cap_emits_an_oversized_frame() {
        const UNCAPPED: Rules = Rules { frame_bytes_max: usize::MAX, ..Rules::PROTOCOL };
        assert_eq!(send(&Rules::PROTOCOL, &outgoing(FRAME_BYTES_MAX, 0)), (Vec::new(), 0));
        assert_eq!(send(&UNCAPPED, &outgoing(FRAME_BYTES_MAX, 0)), (Vec::new(), 1));
    }
}
