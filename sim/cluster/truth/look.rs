//! One step of a node, and what the harness can ask that node.
//!
//! [`Subject`] is the part of a node's interface that oracles need. It is implemented by the real [`Node`] and, in
//! tests, by a puppet that can be put into states that a correct node never reaches: an oracle that cannot be made to
//! fire proves nothing.

use std::net::SocketAddr;

use firedrill_core::endpoint::{Endpoint, LinkSizes, LinkStates};
use firedrill_core::id::{ClusterName, CounterName, Incarnation, NodeId, Seq};
use firedrill_core::io::{Alarm, Event};
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::metrics::Metrics;
use firedrill_core::node::{MemberStatus, Node, TableSizes};
use firedrill_core::time::{Instant, Now};
use firedrill_core::wire::message::Document;

use super::peer::PeerIx;
use crate::engine::{Cause, Counts, Step};
use crate::scenario::model::HostIx;

/// What oracles ask of a node. Every method is cheap; see [`Node`] for their meaning.
pub trait Subject {
    /// Its id.
    fn id(&self) -> &NodeId;
    /// Its present incarnation.
    fn incarnation(&self) -> Incarnation;
    /// The cell its increments go to.
    fn cell_incarnation(&self) -> Incarnation;
    /// Its document.
    fn document(&self) -> &Document;
    /// Rises with every change of the document.
    fn document_version(&self) -> u64;
    /// The members in view, except the node itself, by id.
    fn peers_in_view(&self) -> impl Iterator<Item = (&NodeId, MemberStatus)>;
    /// Rises with every change of the view.
    fn view_version(&self) -> u64;
    /// How full its tables are.
    fn sizes(&self) -> TableSizes;
    /// Its counts.
    fn metrics(&self) -> &Metrics;
    /// Whether it has departed.
    fn has_departed(&self) -> bool;
    /// Its cluster.
    fn cluster(&self) -> &ClusterName;
    /// The number of its next frame.
    fn next_seq(&self) -> Seq;
    /// How many payload texts it has read.
    fn payloads_read(&self) -> u64;
    /// Its issuance, if it has one.
    fn issuance(&self) -> Option<&Issuance>;
    /// The value of a counter as callers read it, if the subject has callers.
    #[doc(hidden)]
    fn counter_shown(&self, _name: &CounterName) -> Option<u64> {
        None
    }
}

impl Subject for Node {
    fn id(&self) -> &NodeId {
        self.id()
    }
    fn incarnation(&self) -> Incarnation {
        self.incarnation()
    }
    fn cell_incarnation(&self) -> Incarnation {
        self.cell_incarnation()
    }
    fn document(&self) -> &Document {
        self.document()
    }
    fn document_version(&self) -> u64 {
        self.document_version()
    }
    fn peers_in_view(&self) -> impl Iterator<Item = (&NodeId, MemberStatus)> {
        self.peers_in_view()
    }
    fn view_version(&self) -> u64 {
        self.view_version()
    }
    fn sizes(&self) -> TableSizes {
        self.sizes()
    }
    fn metrics(&self) -> &Metrics {
        self.metrics()
    }
    fn has_departed(&self) -> bool {
        self.has_departed()
    }
    fn cluster(&self) -> &ClusterName {
        self.cluster()
    }
    fn next_seq(&self) -> Seq {
        self.next_seq()
    }
    fn payloads_read(&self) -> u64 {
        self.payloads_read()
    }
    fn issuance(&self) -> Option<&Issuance> {
        self.issuance()
    }
    fn counter_shown(&self, name: &CounterName) -> Option<u64> {
        Some(self.counter(name))
    }
}

/// What oracles ask about the connections around a node. Each call goes through every connection, so it is made
/// rarely.
pub trait Connections {
    /// How they fare.
    fn states(&self) -> LinkStates;
    /// Calls `visit` for every target, with the dials made to it.
    fn dials(&self, visit: &mut dyn FnMut(SocketAddr, u64));
}

impl Connections for Endpoint {
    fn states(&self) -> LinkStates {
        self.links()
    }
    fn dials(&self, visit: &mut dyn FnMut(SocketAddr, u64)) {
        self.dials().for_each(|dials| visit(dials.addr, dials.made));
    }
}

/// One handled input without its surroundings: a [`Step`] over any [`Subject`].
#[derive(Clone, Copy)]
pub struct Look<'a, S> {
    /// True time of the run.
    pub at: Instant,
    /// The node's own clocks.
    pub now: Now,
    /// Which host.
    pub host: HostIx,
    /// Which boot of it.
    pub boot: u32,
    /// Why it was called.
    pub cause: Cause<'a>,
    /// The node after the step.
    pub node: &'a S,
    /// What it reported, in order.
    pub events: &'a [Event],
    /// Frames it handed to the network.
    pub frames_sent: u64,
    /// Bytes of their bodies.
    pub bytes_sent: u64,
    /// How full its connection tables are.
    pub links: LinkSizes,
    /// The connections, where the engine has them.
    pub connections: Option<&'a dyn Connections>,
    /// Broken invariants it reported.
    pub alarms: &'a [Alarm],
}

impl<'a> From<&Step<'a>> for Look<'a, Node> {
    fn from(step: &Step<'a>) -> Self {
        Self {
            at: step.at,
            now: step.now,
            host: step.host,
            boot: step.boot,
            cause: step.cause,
            node: step.node,
            events: step.events,
            frames_sent: step.frames_sent,
            bytes_sent: step.bytes_sent,
            links: step.links,
            connections: match step.counts {
                Counts::Endpoint(endpoint) => Some(endpoint),
                Counts::Node | Counts::Taken(_) => None,
            },
            alarms: step.alarms,
        }
    }
}

/// What a step changed, so that an oracle checks nothing else.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Changed {
    /// It is the first step of its boot: what was kept about the host is void.
    pub boot: bool,
    /// The document's version moved.
    pub document: bool,
    /// The view's version moved.
    pub view: bool,
    /// The step was not routine. A routine step accepts frames of other hosts, sends or counts. It reports nothing else,
    /// and leaves records, folds, the view, and the node's incarnation and cell as they were.
    pub news: bool,
    /// The node took a command, or sent something.
    pub active: bool,
    /// The node's issuance did something.
    pub issuance: bool,
    /// Nothing happened: it is the final check of everything.
    pub sweep: bool,
}

/// A frame that a node accepted.
#[derive(Debug, Clone, Copy)]
pub struct Accepted {
    /// Its sender.
    pub peer: PeerIx,
    /// The sender's incarnation.
    pub incarnation: Incarnation,
    /// Its number.
    pub seq: Seq,
}
