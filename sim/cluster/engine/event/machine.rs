//! What the event engine requires of a node on either wire.

use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::config::{Config, Secret};
use firedrill_core::endpoint::{Endpoint, LinkSizes};
use firedrill_core::id::NodeId;
use firedrill_core::io::{Alarm, Command, Event, Refusal, Reply};
use firedrill_core::issuance::machine as issuance;
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_core::netting::machine::{Call, CallId};
use firedrill_core::netting::store::Request;
use firedrill_core::node::{Node, Recovered};
use firedrill_world::{Boot, FaultId, Machine, Source, Uses, Written as OnDisk};

use crate::engine::store_server::StoreServer;
use crate::engine::{Cause, Replied};
use crate::sabotage::{Sabotage, found};
use crate::scenario::engines::Wire;
use crate::scenario::model::FloodKind;

/// What a client asks of a node.
#[derive(Debug, Clone)]
pub enum Client {
    /// Something that is answered at once.
    Command(Command),
    /// Something of the netting, which is replied to in its time.
    Call(CallId, Call),
}

/// The outputs of a node's last call besides events, for observers and for the netting store.
#[derive(Debug, Default)]
pub(super) struct Reports {
    /// What it asked the store.
    pub(super) asks: Vec<(u64, Request)>,
    /// Calls to the netting that it replied to.
    pub(super) replies: Vec<(CallId, Replied)>,
    /// Broken invariants of its own.
    pub(super) alarms: Vec<Alarm>,
}

impl Reports {
    /// Forgets the last call.
    #[inline(always)]
    pub(super) fn clear(&mut self) {
        if !(self.asks.is_empty() && self.replies.is_empty() && self.alarms.is_empty()) {
            self.asks.clear();
            self.replies.clear();
            self.alarms.clear();
        }
    }
}

/// A cluster node in either wire mode, as the engine needs it.
pub(super) trait ClusterMachine:
    Machine<Request = Client, Response = Result<Reply, Refusal>, Record = Batch, Event = Event>
    + Uses<StoreServer>
{
    /// What crosses the network.
    const WIRE: Wire;

    /// A new process.
    fn boot(config: &Config, sabotage: Option<&'static Sabotage>, boot: Boot<'_, Batch>) -> Self;
    /// The node inside.
    fn node(&self) -> &Node;
    /// What it left in its last call.
    fn reports(&self) -> &Reports;
    /// The alarm for a wake-up that was handled and is still due.
    fn stuck(&self) -> Option<Alarm>;
    /// The connections around it, where there are any.
    fn endpoint(&self) -> Option<&Endpoint>;
    /// How full the connection tables are.
    fn links(&self) -> LinkSizes;
    /// What the last delivery was.
    fn delivered(&self) -> Cause<'_>;
    /// As [`Node::branch`].
    fn branch(&mut self, salt: u64);
    /// Signs with one secret from now on, and accepts these others.
    fn replace_secrets(&mut self, signs: &Secret, accepts: &[Secret]);
    /// Present connections dialled to this address carry nothing any more.
    fn half_open(&mut self, to: SocketAddr, fault: FaultId);
    /// The listener fails once. Returns false if there is none.
    fn fail_accept(&mut self) -> bool {
        false
    }

    /// Receives frames as another implementation might write them. Returns false if there are no frames.
    fn hear_foreign_frames(&mut self, _secret: &Secret) -> bool {
        false
    }

    /// What a stranger sends to repeat these frames.
    fn replay(frames: Vec<Self::Message>, stranger: impl FnOnce() -> Source) -> Script<Self::Message>;
    /// What strangers send to forge frames of `sender`.
    fn forge(
        sender: &NodeId,
        to: &Config,
        count: usize,
        stranger: impl FnMut() -> Source,
    ) -> Script<Self::Message>;
    /// What strangers send to flood a host, with the last frame they saw on its way there.
    fn flood(
        kind: FloodKind,
        connections: usize,
        captured: Option<Self::Message>,
        stranger: impl FnMut() -> Source,
    ) -> Script<Self::Message>;
}

/// The first event of a boot, which a machine reports with its first input: the node inside does not.
pub(super) fn started(node: &Node) -> Event {
    Event::Started { incarnation: node.boot_incarnation() }
}

/// The content of a disk, as a node reads it; the last of it was written this long ago, if the machine can tell.
pub(in crate::engine) fn recovered(
    records: &[Batch],
    written_ago: Option<Duration>,
    sabotage: Option<&'static Sabotage>,
) -> Recovered {
    let rows = records.iter().flat_map(|batch| batch.rows.iter().cloned()).collect();
    let promised = records.iter().rev().find_map(|batch| batch.promised);
    let had_peers = records.iter().any(|batch| batch.had_peers);
    let kept = records.last().and_then(|batch| batch.present).zip(written_ago);
    let present = kept.map(|(vouched, ago)| vouched.after(ago));
    let ahead = records.last().and_then(|batch| batch.ahead);
    let heads = records.iter().flat_map(|batch| batch.heads.clone()).collect();
    let issuance = issuance::Recovered { rows, promised, had_peers, present, ahead, heads };
    Recovered { issuance: found(sabotage, issuance) }
}

pub(in crate::engine) const fn written(written: OnDisk) -> Written {
    match written {
        OnDisk::Durable => Written::Durable,
        OnDisk::Refused => Written::Refused,
    }
}

/// What strangers send, and how long from now. They act blindly: no answer changes their course.
pub(in crate::engine) struct Script<Message>(pub(in crate::engine) Vec<(Source, Duration, Message)>);
