//! Engines: three ways to run one cluster.
//!
//! An
//! [`Engine`] owns the hosts, the network and time. It knows nothing about scenarios, oracles or expectations: it advances, reports every handled input to a [`Watch`], and applies [`Fault`]s
//! whose targets are resolved.
//!
//! - `event`: an event queue over the state machines; time jumps to the next event.
//! - `turmoil`: the production node on turmoil's network.

#[doc(hidden)]
pub mod api;
pub(crate) mod call_words;
pub(crate) mod clocks;
pub(crate) mod dialect;
pub mod event;
mod history;
mod store_server;
pub mod traffic;
pub mod turmoil;

use firedrill_core::config::{Config, IssuanceConfig, Secret};
use firedrill_core::endpoint::Endpoint;
use firedrill_core::id::NodeId;
use firedrill_core::io::{Command, Event, Refusal, Reply};
use firedrill_core::issuance::window::Window;
use firedrill_core::issuance::writer::Written;
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{self as netting, AskId, Call, CallId};
use firedrill_core::netting::names::{Account, Currency, Scope};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::node::Node;
use firedrill_core::rules::Guard;
use firedrill_core::time::{Instant, Now, WallTime};
use firedrill_core::wire::Header;
pub use firedrill_world::{FaultId, Flow, HostState, Passage, Stats, Way};

use crate::sabotage::Sabotage;
use crate::scenario::Folding;
pub use crate::scenario::engines::{EngineKind, WALL_AT_START, Wire};
use crate::scenario::model::{FloodKind, HostIx, Scenario, StoreSpec};

/// The window that is current at a moment of true time.
pub fn true_window(config: &IssuanceConfig, at: Instant) -> Window {
    let since_start = i64::try_from(at.as_micros()).unwrap_or(i64::MAX);
    config.calendar().window(WALL_AT_START.offset_micros(since_start)).unwrap_or_default()
}

/// Makes a node that has just booted what the drill wants it to be: one that lacks a guard, or folds never or always.
fn prepare(node: &mut Node, config: &Config, boot: u32, sabotage: Option<&Sabotage>) {
    if let Some(guard) = sabotage.and_then(|sabotage| Guard::named(sabotage.guard)) {
        node.turn_off(guard);
    }

    let folding = Folding::of(&config.cluster);
    if folding.is_off(boot) {
        node.forgo_folding();
    } else if folding == Folding::Always {
        node.fold_eagerly();
    }
}

/// Why a node was called.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Cause<'a> {
    /// It booted.
    Boot,
    /// A timer was due.
    Wake,
    /// Its disk answered for a write: it is durable, or was refused.
    Disk(Written),
    /// A frame arrived, in fast mode (in the others it shows as events).
    Frame(&'a Header),
    /// Bytes or a connection report arrived.
    Wire,
    /// The workload or a stop asked for something.
    Command(&'a Command),
    /// The workload asked something of the netting.
    Call(CallId, &'a Call),
    /// The store of the netting answered, or nobody knows.
    Answered(AskId),
}

/// One handled input, right after the node handled it.
#[derive(Debug, Clone, Copy)]
pub struct Step<'a> {
    /// True time of the run.
    pub at: Instant,
    /// The node's own clocks.
    pub now: Now,
    /// Which host.
    pub host: HostIx,
    /// Which boot of it, from 0.
    pub boot: u32,
    /// Why it was called.
    pub cause: Cause<'a>,
    /// The node as it is now.
    pub node: &'a Node,
    /// Where its counts are.
    pub counts: Counts<'a>,
    /// What it reported, in order.
    pub events: &'a [Event],
    /// What it asked the store of the netting.
    pub asks: &'a [(u64, Request)],
    /// Calls to the netting that it replied to.
    pub replies: &'a [(CallId, Replied)],
    /// Frames it handed to the network in this step, per target, and the bytes of their bodies.
    pub frames_sent: u64,
    /// Bytes of those frames' bodies.
    pub bytes_sent: u64,
    /// Inbound connections, links and longest queue; zero in fast mode.
    pub links: firedrill_core::endpoint::LinkSizes,
    /// Broken invariants it reported.
    pub alarms: &'a [firedrill_core::io::Alarm],
}

impl Step<'_> {
    /// The counts of this boot, including those of its connections. Computed by every call.
    pub fn metrics(&self) -> Metrics {
        match self.counts {
            Counts::Node => self.node.metrics().clone(),
            Counts::Endpoint(endpoint) => endpoint.metrics(),
            Counts::Taken(metrics) => metrics.clone(),
        }
    }
}

/// Where to read the counts of a boot.
#[derive(Debug, Clone, Copy)]
pub enum Counts<'a> {
    /// At the node: it has no connections.
    Node,
    /// At the endpoint around it, which adds what connections refused and dropped.
    Endpoint(&'a Endpoint),
    /// Here: they were taken when the input was handled.
    Taken(&'a Metrics),
}

/// The result of a call to the netting.
pub type Replied = Result<netting::Reply, NettingError>;

/// One transaction of the store of the netting, right after it was carried out.
#[derive(Debug, Clone, Copy)]
pub struct Transaction<'a> {
    /// True time of the run.
    pub at: Instant,
    /// The store's clock.
    pub wall: WallTime,
    /// The caller; none for a request from outside the cluster.
    pub host: Option<HostIx>,
    /// What was asked.
    pub request: &'a Request,
    /// The result.
    pub answer: &'a Answer,
    /// The store as it is now.
    pub store: &'a LedgerState,
}

/// What a crash of the netting's store took back, though it had answered.
#[derive(Debug)]
pub struct Loss<'a> {
    /// When it crashed.
    pub at: Instant,
    /// What the store had.
    pub had: &'a LedgerState,
    /// What it has now: what it had at an earlier moment.
    pub has: &'a LedgerState,
}

impl Loss<'_> {
    /// How many accepted movements are gone.
    pub fn movements(&self) -> u64 {
        self.had.entries.len().saturating_sub(self.has.entries.len()) as u64
    }
}

/// An observer of every handled input.
pub trait Watch {
    /// Called once per handled input, in order.
    fn observe(&mut self, step: &Step<'_>) -> Flow;

    /// Called once per transaction of the netting's store, in order.
    fn transacted(&mut self, _transaction: &Transaction<'_>) -> Flow {
        Flow::Continue
    }

    /// A crash of the netting's store took back transactions that it had answered.
    fn went_back(&mut self, _loss: &Loss<'_>) {}

    /// A client has received something from the handle of a node.
    #[doc(hidden)]
    fn received(&mut self, _at: Instant, _host: HostIx, _observation: api::Observation) -> Flow {
        Flow::Continue
    }

    /// A host went down, by power loss or after its departure. `boot` is the one that ended.
    fn down(&mut self, at: Instant, host: HostIx, boot: u32, graceful: bool);
}

/// A fault with its targets resolved.
pub type Fault = firedrill_world::Fault<OwnFault>;

/// What only this cluster can have done to it.
#[derive(Debug, Clone, PartialEq)]
pub enum OwnFault {
    /// Present connections carry nothing any more, on these ways.
    HalfOpen(Vec<Way>),
    /// Frames in a member's name, signed with a wrong secret.
    Forge {
        /// In whose name.
        sender: NodeId,
        /// The receiver.
        to: HostIx,
        /// How many.
        count: usize,
    },
    /// A host has other secrets from now on, also after a restart.
    Secrets {
        /// Which.
        host: HostIx,
        /// The one that it signs with.
        signs: Secret,
        /// Those that it accepts, too.
        accepts: Vec<Secret>,
    },
    /// Something is done to the store of the netting.
    Store(StoreFault),
    /// Strangers connect.
    Flood {
        /// The receiver.
        to: HostIx,
        /// How many.
        connections: usize,
        /// What they send.
        garbage: FloodKind,
    },
}

/// What is done to the store of the netting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoreFault {
    /// A host reaches it so from now on.
    Way {
        /// Who.
        host: HostIx,
        /// How.
        spec: StoreSpec,
    },
    /// It loses power, and comes back.
    Crash,
    /// Its clock is stepped, by this many microseconds.
    ClockStep(i64),
    /// A movement of this scope's unsettled session is altered.
    Tamper(Scope),
}

/// Further faults of this cluster, for which the released [`OwnFault`] has no variants.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExtraFault {
    /// The listener of this host fails to accept.
    FailAccept(HostIx),
    /// The running process of this host can look up no more names.
    FailLookups(HostIx),
    /// The checksum of a balance becomes wrong, or right again.
    Balance { account: Account, currency: Currency, is_altered: bool },
    /// The ledger is copied to [`Database::Backup`].
    Backup,
    /// The store URL of this host leads to this database from now on.
    Redirect(HostIx, Database),
    /// The running process of this host receives frames as another implementation might write them.
    ForeignFrames(HostIx),
    /// Whether the operator of this host accepts whatever the cluster's ledger has lost, from now on.
    StateFolder { host: HostIx, accepts_losses: bool },
    /// Nodes that start from now on have take-over enabled. At time 0, that includes the first boots.
    Takeover,
    /// An operator evicts this node from the list of take-over, or readmits it.
    Eviction { node: NodeId, is_evicted: bool },
}

/// Where the store URL of a node can lead.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Database {
    /// The ledger of the cluster.
    #[default]
    Original,
    /// A restored dump of that ledger.
    Backup,
    /// Another ledger, which has no money.
    Empty,
    /// Another server, whose dump of the ledger lacks nothing.
    Copy,
    /// A physical replica that lacks nothing, and was promoted.
    Standby,
}

impl Database {
    /// Whether it has every transaction of the cluster's ledger.
    pub(crate) const fn is_current(self) -> bool {
        matches!(self, Self::Original | Self::Copy | Self::Standby)
    }
}

/// A cluster whose time is controlled from outside.
pub trait Engine {
    /// True time of the run.
    fn now(&self) -> Instant;

    /// Handles everything due before `until`, then moves time there; returns early when the watch says so.
    /// Everything due at the same instant is handled in the order it was scheduled.
    fn run_until(&mut self, until: Instant, watch: &mut dyn Watch) -> Flow;

    /// Hands a command to a host that is up (a paused one is not); `None` when it is not.
    fn command(
        &mut self,
        host: HostIx,
        command: Command,
        watch: &mut dyn Watch,
    ) -> Option<Result<Reply, Refusal>>;

    /// Makes a call to the netting of a running host; `None` if it does not run. A step reports the result.
    fn call(&mut self, _host: HostIx, _call: Call, _watch: &mut dyn Watch) -> Option<CallId> {
        None
    }

    /// Whether hosts run the whole production node, and not only its core. They then look up names and verify their store.
    #[doc(hidden)]
    fn runs_whole_nodes(&self) -> bool {
        false
    }

    /// Tells the engine, before its first step, which scenario it runs.
    #[doc(hidden)]
    fn prepare(&mut self, _scenario: &Scenario) {}

    /// Lets a client use the handle of a whole node that is up. [`Watch::received`] reports the results.
    #[doc(hidden)]
    fn submit(&mut self, _host: HostIx, _action: api::ClientAction) {}

    /// Whether a transaction of this host would succeed now, on an engine without whole nodes.
    #[doc(hidden)]
    fn reaches_store(&mut self, _host: HostIx, _is_write: bool) -> bool {
        true
    }

    /// Shows the watch whatever has happened and was not shown yet.
    #[doc(hidden)]
    fn flush(&mut self, _watch: &mut dyn Watch) {}

    /// Applies a fault now, and returns whether the engine could.
    #[doc(hidden)]
    fn inject(&mut self, _fault: &ExtraFault) -> bool {
        false
    }

    /// Carries out a request at the netting store at once, for a caller outside the cluster. `None` if there is no
    /// store.
    fn at_store(&mut self, _request: &Request, _watch: &mut dyn Watch) -> Option<Answer> {
        None
    }

    /// Reads the netting store, if there is one.
    fn with_store(&self, _look: &mut dyn FnMut(&LedgerState)) {}

    /// Applies a fault now.
    fn apply(&mut self, fault: &Fault, watch: &mut dyn Watch) -> FaultId;

    /// Gives a host the timing, issuance and netting of this configuration, from its next boot on.
    fn configure(&mut self, _host: HostIx, _config: &Config) {}

    /// Whether the fault changed anything so far: a frame it swallowed, kept, delayed or altered, a process it
    /// stopped, a clock reading that differed.
    fn had_effect(&self, fault: FaultId) -> bool;

    /// What a host is doing.
    fn state(&self, host: HostIx) -> HostState;

    /// Reads the node of a running (or paused) host.
    fn with_node(&self, host: HostIx, look: &mut dyn FnMut(&Node));

    /// The counts of a running (or paused) host's boot, those of its connections included.
    fn metrics(&self, host: HostIx) -> Option<Metrics>;

    /// Counts so far.
    fn stats(&self) -> Stats;

    /// Lets every running node [branch](Node::branch), if the engine can reach into them.
    fn branch(&mut self, _salt: u64) {}

    /// Keeps a record of frames from now on, for [`Engine::take_traffic`].
    fn record_traffic(&mut self) {}

    /// Takes the recorded frames that ended before a moment, in that order. What a cut swallows on arrival counts as
    /// arrived until then: that is known a few ticks later on turmoil.
    fn take_traffic(&mut self, _before: Instant) -> Vec<Passage> {
        Vec::new()
    }
}
