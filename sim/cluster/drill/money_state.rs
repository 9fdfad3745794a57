//! The clients of the netting in one drill, and the list of nodes that each of them knows.

use std::collections::BTreeMap;

use firedrill_core::id::NodeId;
use firedrill_core::netting::names::Scope;
use firedrill_core::placement::Placement;
use firedrill_world::{Rng, Seed};

use super::clients::Clients;
use crate::scenario::model::{HostIx, Scenario, Work, owned};

/// The state of it.
#[derive(Debug)]
pub(super) struct Money {
    /// By workload; none where it increments.
    pub(super) clients: Vec<Option<Clients>>,
    /// Which node writes which scope, according to the operators. None if nobody nets.
    pub(super) list: Option<Placement>,
    /// The list that clients go by.
    pub(super) known: Option<Placement>,
    /// Hosts by node id.
    pub(super) hosts: BTreeMap<NodeId, HostIx>,
    /// Whether it is another than nodes boot with.
    pub(super) changed: bool,
    pub(super) has_takeover: bool,
    pub(super) rng: Rng,
}

impl Money {
    pub(super) fn new(scenario: &Scenario, seed: &Seed) -> Self {
        let seed = seed.fork("money");
        let clients = scenario.workloads.iter().enumerate().map(|(ix, workload)| match &workload.work {
            Work::Transfer(spec) => Some(Clients::new(*spec, &seed.fork_index("clients", ix as u64))),
            Work::Increment { .. } => None,
        });
        let nets = || scenario.hosts.iter().enumerate().filter(|(_, host)| host.netting.is_some());
        let starters = nets().filter(|(_, host)| host.from_start).map(|(_, host)| host.id.clone());
        let list = Placement::new(starters).ok();
        Self {
            clients: clients.collect(),
            known: list.clone(),
            list,
            hosts: nets().map(|(ix, host)| (host.id.clone(), HostIx(ix))).collect(),
            changed: false,
            has_takeover: scenario.steps.iter().any(|step| step.action.is("takeover")),
            rng: seed.fork("lists").rng(),
        }
    }

    /// Clients go by the list as it is.
    pub(super) fn tell_clients(&mut self) {
        self.known = self.list.clone();
    }

    pub(super) fn owner(&self, scope: &Scope) -> Option<HostIx> {
        self.hosts.get(self.list.as_ref()?.owner_of(scope)).copied()
    }

    /// The target of a symbol that refers to the writer of a scope.
    pub(super) fn meant(&self, symbol: &str) -> Option<HostIx> {
        self.owner(&Scope::new(owned(symbol)?).ok()?)
    }
}
