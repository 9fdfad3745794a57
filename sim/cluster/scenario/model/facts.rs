//! What expectations require: facts, events, and when they must hold.

use firedrill::scenario::Claim;
use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::issuance::window::Epoch;
use firedrill_core::netting::names::{Account, Currency, Scope};
use firedrill_core::wire::Reject;
use firedrill_world::HostIx;

use crate::scenario::catalog::{self, Event};
pub use crate::scenario::terms::{AuditFigure, Ending, PhaseName};

/// Something that is true of the cluster, or not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fact {
    /// The views of these hosts (those of them that run) are exactly these ids.
    View {
        /// Whose; every running host when empty.
        on: Vec<HostIx>,
        /// The ids, the viewer included.
        members: Vec<NodeId>,
    },
    /// A counter's value on these hosts (those of them that run).
    Counter {
        /// Whose; every running host when empty.
        on: Vec<HostIx>,
        /// Which.
        name: CounterName,
        /// The bound.
        value: Bound,
    },
    /// An event happened.
    Event(EventPattern),
    /// A metric's value on these hosts (those of them that run).
    Metric {
        /// Whose; every running host when empty.
        on: Vec<HostIx>,
        /// The Prometheus name.
        name: String,
        /// A label and its value.
        label: Option<(String, String)>,
        /// The bound.
        value: Bound,
    },
    /// What the spines of these hosts (those of them that run) say of the lease.
    Lease {
        /// Whose; every running host when empty.
        on: Vec<HostIx>,
        /// The holder; any when `None`.
        holder: Option<NodeId>,
        /// At which epoch; any when `None`. One of both is given.
        epoch: Option<Epoch>,
    },
    /// Nodes hold this for true.
    Claim(&'static catalog::Fact, Claim),
    /// What the last election of these hosts (those of them that run) decided.
    Decision {
        /// Whose; every running host when empty.
        on: Vec<HostIx>,
        /// By its place in [`Decision::NAMES`](firedrill_core::issuance::election::Decision::NAMES).
        decision: usize,
        /// Which successor, for a decision that names one; whichever when `None`.
        successor: Option<NodeId>,
    },
    /// A figure of the audit of these hosts (those of them that run).
    Audit {
        /// Whose; every running host when empty.
        on: Vec<HostIx>,
        /// Which.
        figure: AuditFigure,
        /// The bound, an amount as its twelfth places. Never [`Bound::Truth`].
        value: Bound,
    },
    /// What the store of the netting has of an account.
    Balance {
        /// Whose.
        account: Account,
        /// In which currency.
        currency: Currency,
        /// What is reserved of it, in place of what it has.
        reserved: bool,
        /// The bound, in minor units. Never [`Bound::Truth`].
        value: Bound<i64>,
    },
    /// How many sessions the store of the netting has.
    Session {
        /// Of which scope; of any when `None`.
        scope: Option<Scope>,
        /// The host that opened them; any when `None`.
        writer: Option<NodeId>,
        /// How far they have come.
        phase: PhaseName,
        /// The bound. Never [`Bound::Truth`].
        value: Bound,
    },
}

impl Fact {
    pub(crate) fn is_readiness(&self) -> bool {
        matches!(self, Self::Claim(row, _) if row.name == catalog::READY)
    }

    /// Whether it is about something that happens, rather than about what nodes believe.
    pub const fn is_event(&self) -> bool {
        matches!(self, Self::Event(_))
    }

    /// Whether the store of the netting is asked rather than nodes.
    pub const fn is_of_store(&self) -> bool {
        matches!(self, Self::Balance { .. } | Self::Session { .. })
    }

    /// The hosts that it asks; every running one when empty. Nobody is asked about an event or the store.
    pub fn on(&self) -> &[HostIx] {
        match self {
            Self::View { on, .. }
            | Self::Counter { on, .. }
            | Self::Metric { on, .. }
            | Self::Lease { on, .. }
            | Self::Decision { on, .. }
            | Self::Audit { on, .. } => on,
            Self::Claim(_, claim) => &claim.on,
            Self::Event(_) | Self::Balance { .. } | Self::Session { .. } => &[],
        }
    }
}

/// A bound on a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bound<T = u64> {
    /// Exactly.
    Equals(T),
    /// No less.
    AtLeast(T),
    /// No more.
    AtMost(T),
    /// Exactly the increments the workload made so far (counters only).
    Truth,
}

/// Which events are meant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventPattern {
    /// Which.
    pub event: &'static Event,
    /// Why a frame was rejected, for an event that says so.
    pub rejected: Option<Reject>,
    /// The member that it is about; any when `None`.
    pub subject: Option<NodeId>,
    /// Seen on which host; any when `None`.
    pub on: Option<HostIx>,
    /// Why a connection ended; for whatever reason when `None`.
    pub reason: Option<Ending>,
    /// At which epoch, for an event of the issuance; any when `None`.
    pub epoch: Option<Epoch>,
    /// How many windows the row covers, for one that was sealed; however many when `None`.
    pub elapsed: Option<u64>,
}
