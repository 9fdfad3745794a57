//! What hosts did within a tick, kept until the watch can be shown it.
//!
//! Hosts run inside turmoil, which accepts no borrowed data, so a step is stored completely: with a snapshot of the node,
//! which is copied only if it handles another input in the same tick.

use std::collections::VecDeque;
use std::sync::Arc;

use firedrill_core::endpoint::LinkSizes;
use firedrill_core::io::{Alarm, Command, Event};
use firedrill_core::issuance::writer::Written;
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::machine::{AskId, Call, CallId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::node::Node;
use firedrill_core::time::{Now, WallTime};
use firedrill_world::{HostIx, Instant};

use crate::engine::api::Observation;
use crate::engine::clocks;
use crate::engine::store_server::Change;
use crate::engine::{Cause, Counts, Flow, Replied, Step, Transaction, Watch};
use crate::sabotage::Store;

/// Why a node was called.
#[derive(Debug)]
pub(super) enum Why {
    Boot,
    Wake,
    Disk(Written),
    Wire,
    Command(Command),
    Call(CallId, Box<Call>),
    Answered(AskId),
}

/// One handled input.
#[derive(Debug)]
pub(super) struct Handled {
    pub(super) now: Now,
    pub(super) why: Why,
    pub(super) node: Arc<Node>,
    pub(super) metrics: Metrics,
    pub(super) events: Vec<Event>,
    pub(super) asks: Vec<(u64, Request)>,
    pub(super) replies: Vec<(CallId, Replied)>,
    pub(super) frames_sent: u64,
    pub(super) bytes_sent: u64,
    pub(super) links: LinkSizes,
    pub(super) alarms: Vec<Alarm>,
}

/// What happened.
#[derive(Debug)]
pub(super) enum What {
    Handled(Box<Handled>),
    /// A client has received something from the handle.
    Received(Observation),
    /// The host departed by itself.
    Departed,
    /// The store of the netting did what it asked.
    Transacted {
        wall: WallTime,
        request: Request,
        answer: Answer,
        /// What was done to the ledger since the transaction before, this one included.
        changes: Vec<Change>,
    },
}

/// Something that happened on a host.
#[derive(Debug)]
pub(super) struct Record {
    pub(super) at: Instant,
    pub(super) host: HostIx,
    pub(super) boot: u32,
    pub(super) what: What,
}

/// What the watch has yet to see, in order of time; what happened at one time, in the order in which it did.
#[derive(Debug)]
pub(super) struct Unseen {
    records: VecDeque<Record>,
    /// The ledger after the last transaction that was shown. A copy in every record would take quadratic time.
    ledger: LedgerState,
    store: Store,
}

impl Unseen {
    pub(super) fn new(store: Store) -> Self {
        Self { records: VecDeque::new(), ledger: LedgerState::default(), store }
    }

    /// Adds what happened since, none of it earlier than what is here.
    pub(super) fn add(&mut self, mut records: Vec<Record>) {
        records.sort_by_key(|record| record.at);
        self.records.extend(records);
    }

    /// Shows the watch one thing after another until it says stop.
    pub(super) fn show(&mut self, watch: &mut dyn Watch) -> Flow {
        while let Some(Record { at, host, boot, what }) = self.records.pop_front() {
            match what {
                What::Handled(handled) => {
                    if watch.observe(&handled.step(at, host, boot)) == Flow::Stop {
                        return Flow::Stop;
                    }
                }
                What::Received(observation) => {
                    if watch.received(clocks::instant(at), host, observation) == Flow::Stop {
                        return Flow::Stop;
                    }
                }
                What::Departed => watch.down(clocks::instant(at), host, boot, true),
                What::Transacted { wall, request, answer, changes } => {
                    for change in changes {
                        change.repeat(&mut self.ledger, self.store);
                    }
                    let (request, answer, store) = (&request, &answer, &self.ledger);
                    let at = clocks::instant(at);
                    let transaction = Transaction { at, wall, host: Some(host), request, answer, store };
                    if watch.transacted(&transaction) == Flow::Stop {
                        return Flow::Stop;
                    }
                }
            }
        }
        Flow::Continue
    }
}

impl Handled {
    fn step(&self, at: Instant, host: HostIx, boot: u32) -> Step<'_> {
        Step {
            at: clocks::instant(at),
            now: self.now,
            host,
            boot,
            cause: match &self.why {
                Why::Boot => Cause::Boot,
                Why::Wake => Cause::Wake,
                Why::Disk(written) => Cause::Disk(*written),
                Why::Wire => Cause::Wire,
                Why::Command(command) => Cause::Command(command),
                Why::Call(id, call) => Cause::Call(*id, call),
                Why::Answered(ask) => Cause::Answered(*ask),
            },
            node: &self.node,
            counts: Counts::Taken(&self.metrics),
            events: &self.events,
            asks: &self.asks,
            replies: &self.replies,
            frames_sent: self.frames_sent,
            bytes_sent: self.bytes_sent,
            links: self.links,
            alarms: &self.alarms,
        }
    }
}
