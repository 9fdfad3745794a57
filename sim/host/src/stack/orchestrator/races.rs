//! What the orchestrator does for a race: it connects the recorded visit with the kernels and with the run.

use std::collections::BTreeSet;

use firedrill::orchestrator::{ClientCall, Forked, Observation};
use firedrill::scenario::stack::{BuiltIn, Load, NO_RACE};
use firedrill::scenario::{Race, VerbId};
use firedrill::verdict::Cause;
use firedrill_world::{HostIx, HostState};

use super::built_in::tell;
use super::{Orchestration, Sim};
use crate::interleaving::Interleaving;
use crate::stack::host::Host;
use crate::workloads::io::{RaceOrder, RaceVerdict, Stage};

impl Orchestration {
    fn visit(&self) -> Option<&BuiltIn> {
        self.stack.built_in.iter().find(|client| matches!(client.load, Load::Visit(_)))
    }

    /// Returns whether a recorded visit is there to take the order.
    pub(super) fn order_race(&mut self, race: Race, sim: &mut Sim) -> bool {
        let Some(BuiltIn { host: client, service: Some(service), .. }) = self.visit().cloned() else {
            return false;
        };
        let stage = sim.machine(client).and_then(Host::built_in).map(|io| io.mailbox().stage);
        if sim.state(client) != HostState::Up || !matches!(stage, Some(Stage::Prepared | Stage::Working)) {
            return false;
        }

        // `service` names a service or one of its replicas.
        let is_entry = |host: &usize| {
            self.names[*host] == service
                || self.stack.service_of(HostIx(*host)).is_some_and(|it| it.name == service)
        };
        let is_dependency =
            |host: &usize| self.stack.service_of(HostIx(*host)).is_some_and(|it| it.is_dependency);
        let entries: BTreeSet<usize> = (0..self.names.len()).filter(is_entry).collect();
        let dependencies = (0..self.names.len()).filter(is_dependency).collect();

        let has_replicas = entries.len() > 1;
        self.interleaving = Interleaving::new(entries, dependencies);
        for host in self.hosts() {
            if let Some(node) = sim.machine_mut(host) {
                node.join_race(self.interleaving.clone());
            }
        }

        let order = RaceOrder {
            race,
            interleaving: self.interleaving.clone(),
            has_replicas,
            settles_within: self.timeout,
            recovers_within: self.patience,
            is_alone: self.is_client_alone(),
        };
        tell(sim, client, |mailbox| mailbox.race = Some(order));
        true
    }

    pub(super) fn take_client_call(&mut self, sim: &mut Sim) -> Option<ClientCall> {
        let client = self.visit()?.host;

        // An empty change wakes a host, which then sees that the hold has begun or ended.
        if self.interleaving.take_news_for_client() {
            tell(sim, client, |_| {});
        }
        if let Some(host) = self.interleaving.take_released_host() {
            sim.change_machine(HostIx(host), |_| {});
        }

        let call = sim.machine(client)?.built_in()?.mailbox().call.take()?;
        self.hear_built_in_clients(sim);
        Some(call)
    }

    pub(super) fn tell_fork(&self, forked: Forked, sim: &mut Sim) {
        let client = self.visit().expect("only a visit forks").host;
        tell(sim, client, |mailbox| mailbox.forked = Some(forked));
    }

    pub(super) fn hear_race(&mut self, client: HostIx, verdict: RaceVerdict, sim: &Sim) {
        let verb = VerbId::Race.name();
        match verdict {
            RaceVerdict::Holds => self.conclude_check(NO_RACE.to_owned(), Vec::new(), sim),
            RaceVerdict::Fails(failure) => {
                let violation = self.violation_of_request(NO_RACE, client, *failure);
                self.conclude_check(NO_RACE.to_owned(), vec![violation], sim);
            }
            // Nothing can go wrong in this stack, so the drill has left nothing unchecked. A global lock is also a fix for a finding,
            // which would be stale if its check were not named.
            RaceVerdict::CannotOverlap(why) => {
                let unreached =
                    Observation::Property { name: NO_RACE.to_owned(), holds: None, required: false };
                self.observations.extend([unreached, Observation::Warning(verb, why)]);
            }
            RaceVerdict::Unplayable(why) => {
                self.observations.push(Observation::Prevented(verb, why, Cause::IdleFaults))
            }
        }
    }
}
