//! The content of a scenario, once it has been read and checked.
//!
//! Everything here is resolved: hosts are indices, durations are durations, and verbs that the chosen engine cannot
//! express have been refused. Spans point into the files from which the scenario was read.

mod facts;
mod verbs;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::config::{ClusterConfig, Config, IssuanceConfig, NettingConfig};
use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::netting::names::CLEARING;

pub use firedrill::file::{SourceFile, Span};
pub use firedrill::scenario::{Action, StepIx, Target, Value, Window};
pub use firedrill_world::{DiskHealth, HostIx, LinkSpec};

pub use facts::*;
pub use verbs::*;

/// The seed of a scenario that names none.
pub const SEED_DEFAULT: u64 = 1;

/// A checked scenario.
#[derive(Debug, Clone)]
pub struct Scenario {
    /// Short name, unique in a folder.
    pub name: String,
    /// The story in a sentence or two.
    pub about: String,
    /// The seed to use unless the command names one.
    pub seed: u64,
    /// Virtual time at which the faults and the workload are over and the liveness phase begins.
    pub time_limit: Duration,
    /// The hosts, in the order of the file.
    pub hosts: Vec<Host>,
    /// The network when no fault acts on it.
    pub net: LinkSpec,
    /// What clients do.
    pub workloads: Vec<Workload>,
    /// The drill, in the order of the file.
    pub steps: Vec<Step>,
    /// What must hold.
    pub expects: Vec<Expect>,
    /// Oracles turned off, with the reason.
    pub oracles_off: BTreeMap<String, String>,
    /// Extra time the liveness phase may take over the bound that the protocol gives; `None` uses the bound
    /// alone.
    pub settle_within: Option<Duration>,
    /// Two boots may share a millisecond of the wall clock.
    pub same_millisecond: bool,
    /// Whether nodes know their seeds by name, and look them up again and again.
    pub seeds_by_name: bool,
    /// Only real bytes can run it: a byte-level verb, or hosts that differ in secret or cluster name.
    pub needs_full: bool,
    /// What was read.
    pub files: Vec<SourceFile>,
}

/// One host: a node's identity and configuration.
#[derive(Debug, Clone)]
pub struct Host {
    /// Its name in the scenario; unique, also where two hosts share a node id.
    pub name: String,
    /// Its node id, which is its name unless `config_for` sets another.
    pub id: NodeId,
    /// Its `[cluster]`; addresses, seeds, secret and id supplied by the harness where absent.
    pub config: ClusterConfig,
    /// Its `[issuance]`, where the scenario has one.
    pub issuance: Option<IssuanceConfig>,
    /// Its `[issuance]` from its first restart on, where a drill changes that.
    pub restarted: Option<IssuanceConfig>,
    /// Its `[netting]`, where the scenario has one.
    pub netting: Option<NettingConfig>,
    /// Offset of its wall clock from true time at the start, in microseconds.
    pub wall_offset_us: i64,
    /// Whether it runs from the start; otherwise an `add_node` step starts it.
    pub from_start: bool,
    /// Windows that were issued before the drill, whose rows are on its disk.
    pub issued: u64,
}

impl Host {
    /// Its configuration as a node takes it.
    pub fn node_config(&self) -> Config {
        let (issuance, netting) = (self.issuance.clone(), self.netting.clone());
        let mut config = Config::from(self.config.clone());
        config.issuance = issuance;
        config.netting = netting;
        config
    }

    /// What it is configured with in any of its boots.
    pub(crate) fn issuances_mut(&mut self) -> impl Iterator<Item = &mut IssuanceConfig> {
        self.issuance.iter_mut().chain(&mut self.restarted)
    }

    /// Where the network delivers to it: where it listens, whatever it advertises. One that listens at every
    /// address of its machine has the one it advertises.
    pub const fn listens_at(&self) -> SocketAddr {
        let bound = self.config.bind_addr;
        if bound.ip().is_unspecified() {
            SocketAddr::new(self.config.advertised().ip(), bound.port())
        } else {
            bound
        }
    }
}

/// A client's work.
#[derive(Debug, Clone)]
pub struct Workload {
    /// What it does each time.
    pub work: Work,
    /// Time between two.
    pub every: Duration,
    /// The first.
    pub from: Duration,
    /// None after this; the time limit when `None`.
    pub until: Option<Duration>,
    /// Where it stands.
    pub span: Span,
}

impl Workload {
    /// The counters that it increments.
    pub fn counters(&self) -> impl Iterator<Item = CounterName> {
        let counted = match &self.work {
            Work::Increment { counter, counters, .. } => Some((counter, *counters)),
            Work::Transfer(_) => None,
        };
        counted.into_iter().flat_map(|(counter, many)| (0..many).map(move |turn| one_of(counter, many, turn)))
    }

    /// The hosts that it names; none if it goes to all, or to the writer of a scope.
    pub fn on(&self) -> &[HostIx] {
        if let Work::Increment { on, .. } = &self.work { on } else { &[] }
    }

    /// How much each increment adds.
    pub const fn by_mut(&mut self) -> Option<&mut u64> {
        if let Work::Increment { by, .. } = &mut self.work { Some(by) } else { None }
    }

    /// The hosts that it names.
    pub const fn on_mut(&mut self) -> Option<&mut Vec<HostIx>> {
        if let Work::Increment { on, .. } = &mut self.work { Some(on) } else { None }
    }
}

/// The counter of a workload whose turn it is: `name` itself, or `name-0`, `name-1` … where there are many.
pub fn one_of(name: &CounterName, many: u16, turn: u16) -> CounterName {
    match many {
        0 | 1 => name.clone(),
        _ => CounterName::new(&format!("{name}-{turn}")).unwrap_or_else(|_| name.clone()),
    }
}

/// What clients do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Work {
    /// Increments, round robin over the hosts that are up; with each round another counter has its turn.
    Increment {
        /// The counter, or what the names of many begin with.
        counter: CounterName,
        /// How many there are.
        counters: u16,
        /// How much each adds.
        by: u64,
        /// On which hosts; all when empty.
        on: Vec<HostIx>,
    },
    /// Movements of money between wallets, sent to the writer of their scope.
    Transfer(Transfers),
}

/// Movements of money. Shares are per million.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Transfers {
    /// Over how many scopes: s0, s1 …
    pub scopes: u16,
    /// Between how many wallets: wallet:0, wallet:1 …
    pub wallets: u16,
    /// How many take from the first wallet, which every scope uses.
    pub hot_ppm: u32,
    /// What each wallet has at the start, in minor units.
    pub fund: u32,
    /// Most that one moves.
    pub most: u32,
    /// How many are asked again under their key, after they were answered.
    pub repeats_ppm: u32,
    /// How many of those have other legs.
    pub conflicts_ppm: u32,
    /// How many leave a wallet outside of netting.
    pub withdrawals_ppm: u32,
}

impl Transfers {
    /// What a workload that says nothing more has.
    pub const USUAL: Self = Self {
        scopes: 4,
        wallets: 16,
        hot_ppm: 200_000,
        fund: 1_000,
        most: 100,
        repeats_ppm: 50_000,
        conflicts_ppm: 200_000,
        withdrawals_ppm: 0,
    };
    /// Where the money of the wallets comes from.
    pub const BANK: &str = "external:bank";
    /// In which currency it is.
    pub const CURRENCY: &str = "EUR";

    /// The accounts between which it moves money.
    pub fn accounts(&self) -> impl Iterator<Item = String> + use<> {
        let wallets = (0..self.wallets).map(|n| format!("wallet:{n}"));
        wallets.chain([Self::BANK.to_owned(), CLEARING.to_owned()])
    }

    /// Its scopes.
    pub fn scopes(&self) -> impl Iterator<Item = String> + use<> {
        (0..self.scopes).map(|n| format!("s{n}"))
    }
}

/// One step of the drill.
pub type Step = firedrill::scenario::Step<EventPattern>;
/// When a step fires.
pub type Start = firedrill::scenario::Start<EventPattern>;
/// What an expectation demands, and when.
pub type Expect = firedrill::scenario::Expect<Fact, EventPattern>;
/// A moment of the run.
pub type Moment = firedrill::scenario::Moment<EventPattern>;
