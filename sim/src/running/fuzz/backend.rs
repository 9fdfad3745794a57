//! What the generator has to know about the back end that will play its drills.

use std::time::Duration;

use firedrill_world::HostIx;

use crate::model::scenario::{Facility, Operation, VerbId};

/// The kinds of system for which drills are drawn.
#[derive(Debug, Clone, Copy)]
pub(super) enum Backend<'a> {
    /// Unmodified programs on the simulated Linux.
    Programs,
    /// State machines on the event simulator.
    Machines,
    /// A turmoil test. Its run ends with its clients, so its faults follow its progress instead of filling a fixed time.
    Test(&'a TestRules),
}

/// What a turmoil test allows its random drills.
#[derive(Debug, Clone)]
pub(crate) struct TestRules {
    pub(crate) clients: Vec<HostIx>,
    /// The hosts that get no fault of their process or machine, including the clients.
    pub(crate) spared: Vec<HostIx>,
    /// The verbs that may be drawn.
    pub(crate) verbs: Vec<VerbId>,
    /// Whether a `kill` may be a power loss.
    pub(crate) loses_power: bool,
    /// Whether the test's runs are isolated. Otherwise it has no table of situations, and faults are timed by its traffic alone.
    pub(crate) has_points: bool,
    /// Whether faults have to end by the time limit. Otherwise a drill is extended for them.
    pub(crate) is_limited: bool,
    /// When the last client of a run without faults ended.
    pub(crate) end: Duration,
}

impl<'a> Backend<'a> {
    /// Whether it sees the requests and replies inside a connection. Otherwise a message can only be lost or delayed with its link.
    pub(super) const fn sees_exchanges(self) -> bool {
        matches!(self, Self::Programs)
    }

    /// Whether a drill takes milliseconds instead of seconds. A round can then afford more drills than it has cells.
    pub(super) const fn is_cheap(self) -> bool {
        !matches!(self, Self::Programs)
    }

    /// Whether the replicas of a service share their points. Each seed boots them anew, so any of them may get any role.
    pub(super) const fn merges_replicas(self) -> bool {
        !matches!(self, Self::Programs)
    }

    pub(super) const fn test(self) -> Option<&'a TestRules> {
        if let Self::Test(rules) = self { Some(rules) } else { None }
    }

    /// The verb by which it injects a fault of the table. On turmoil, a `kill` is a crash unless it has `power_loss`.
    pub(super) fn verb_for(self, verb: VerbId) -> VerbId {
        if verb == VerbId::Crash && self.test().is_some() { VerbId::Kill } else { verb }
    }

    /// Why the back end lacks a verb, if its users would miss that verb in the table.
    pub(super) fn explain_lack_of(self, verb: VerbId) -> Option<&'static str> {
        let is_missed = verb == VerbId::Pause && self.test().is_some();
        if is_missed { Some("turmoil cannot pause a host; `firedrill_host::Sim` can") } else { None }
    }
}

impl Facility {
    /// The facility whose use a call shows.
    pub(super) const fn of_call(operation: Operation) -> Option<Self> {
        if operation.is_on_file() {
            Some(Self::Files)
        } else if matches!(operation, Operation::Connect) {
            Some(Self::Streams)
        } else if matches!(operation, Operation::Barrier) {
            Some(Self::Barriers)
        } else {
            None
        }
    }

    /// Why a turmoil test without it lacks a cell.
    pub(super) const fn advice(self) -> &'static str {
        match self {
            Self::Streams => "it needs the TCP streams of `firedrill_turmoil::net`",
            Self::Files => {
                "it needs the files of `firedrill_turmoil::fs`, as does a power loss before a sync"
            }
            Self::Barriers => "it needs `.barriers(…)`, and a host that triggers one",
        }
    }
}
