//! What a drill does with money: its clients' calls, and the list of nodes that write scopes.
//!
//! The list changes with `add_node` and `remove_node`. Each running node gets the new one at a random moment later, as
//! if operators handed it out, and so do clients; a node that boots has it at once, unless it has a list of its own.
//! With take-over, nodes get the list from the store instead.

use std::time::Duration;

use firedrill::drill::Agenda;
use firedrill_core::id::NodeId;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::store::Request;
use firedrill_core::placement::Placement;

use super::calls::CallOptions;
use super::clients::{PATIENCE, PAUSE, Turn, pick};
use super::cluster::Cluster;
use super::money_state::Money;
use super::tasks::{Due, add};
use crate::engine::HostState;
use crate::engine::api::Operation;
use crate::scenario::model::{Action, HostIx};
use firedrill::scenario::Args;

/// The longest that a list is on its way to a node, in milliseconds.
const LIST_MS_MAX: u64 = 3_000;

impl Cluster<'_, '_> {
    /// Puts money into the wallets.
    pub(super) fn fund(&mut self) {
        for clients in self.money.clients.iter().flatten() {
            for movement in clients.funding() {
                self.engine.at_store(&Request::Transfer(movement), &mut self.observer);
            }
        }
    }

    /// One turn of a workload's clients.
    pub(super) fn transfer(&mut self, ix: usize, agenda: &mut Agenda<Due>) {
        let Some(clients) = self.money.clients.get_mut(ix).and_then(Option::as_mut) else { return };
        match clients.turn() {
            Turn::Ask(wish) => self.ask(ix, wish, agenda),
            Turn::Withdraw(movement) => {
                self.engine.at_store(&Request::Transfer(movement), &mut self.observer);
            }
        }
    }

    /// Carries out a `burst` step. Returns whether any workload pays.
    pub(super) fn burst(&self, args: &Args, agenda: &mut Agenda<Due>) -> bool {
        let Some(workload) = self.money.clients.iter().position(Option::is_some) else { return false };
        let interval = args.duration("interval").unwrap_or_default();

        let mut at = self.engine.now();
        for _ in 0..args.size("count") {
            add(agenda, at, Due::Burst(workload));
            at = at.after(interval);
        }
        true
    }

    /// A client asks, for the first time or again.
    pub(super) fn ask(&mut self, workload: usize, wish: u64, agenda: &mut Agenda<Due>) {
        let balanced = if self.money.has_takeover { self.any_running_node() } else { None };
        let Money { clients, hosts, known, .. } = &mut self.money;
        let Some(clients) = clients.get_mut(workload).and_then(Option::as_mut) else { return };
        let now = self.engine.now();
        let Some((call, scope, sent_to)) = clients.call(now, wish) else { return };
        let sent = sent_to.and_then(|id| NodeId::new(&id).ok()).and_then(|id| hosts.get(&id).copied());
        let owner = known.as_ref().and_then(|list| hosts.get(list.owner_of(&scope)).copied());
        let asked = sent
            .or(balanced)
            .or(owner)
            .and_then(|host| self.call(host, Operation::Core(call), CallOptions::default()));

        if asked.is_none()
            && !self.money.has_takeover
            && self.money.hosts.len() > 1
            && let Some(owner) = sent.or(owner)
            && self.engine.state(owner) != HostState::Up
        {
            self.observer.concessions.owner_is_absent(owner);
        }

        let Some(clients) = &mut self.money.clients[workload] else { return };
        if let Some(call) = asked {
            clients.asked(wish, call);
        }
        let again = now.after(if asked.is_some() { PATIENCE } else { PAUSE });
        clients.asks_at(wish, again);
        add(agenda, again, Due::Client(workload, wish));
    }

    /// The choice of a load balancer.
    fn any_running_node(&mut self) -> Option<HostIx> {
        let mut hosts: Vec<HostIx> = self.money.hosts.values().copied().collect();
        hosts.retain(|host| self.engine.state(*host) == HostState::Up);
        (!hosts.is_empty()).then(|| pick(&mut self.money.rng, &hosts))
    }

    /// Lets clients read what nodes replied.
    pub(super) fn take_replies(&mut self, agenda: &mut Agenda<Due>) {
        let now = self.engine.now();
        if let Some(list) = self.observer.calls.shared_list.take() {
            self.money.list = Some(list);
        }

        for (call, reply) in std::mem::take(&mut self.observer.calls.responses) {
            self.caller.received(&reply);
            for (ix, clients) in self.money.clients.iter_mut().enumerate() {
                let Some(clients) = clients else { continue };
                if let Some((wish, pause)) = clients.replied(call, &reply) {
                    let again = now.after(pause);
                    clients.asks_at(wish, again);
                    add(agenda, again, Due::Client(ix, wish));
                }
            }
        }
    }

    /// A verb may change the list.
    pub(super) fn listed_by(&mut self, action: &Action, agenda: &mut Agenda<Due>) {
        let joins = action.is("add_node");
        if self.money.has_takeover || (!joins && !action.is("remove_node")) {
            return;
        }
        let hosts = action.args.hosts("target");
        let Some(list) = &self.money.list else { return };
        let named: Vec<NodeId> = hosts.iter().map(|host| self.scenario.hosts[host.0].id.clone()).collect();
        let mut nodes: Vec<NodeId> = list.nodes().iter().filter(|id| !named.contains(id)).cloned().collect();
        if joins {
            nodes.extend(named);
        }
        // A list that names nobody is no list: the last one to leave stays on it.
        let Ok(list) = Placement::new(nodes) else { return };
        self.money.list = Some(list);
        self.money.changed = true;
        let on_its_way = Duration::from_millis(self.money.rng.between(0, LIST_MS_MAX));
        add(agenda, self.engine.now().after(on_its_way), Due::ListForClients);
        for host in self.money.hosts.values() {
            if self.engine.state(*host) != HostState::Down {
                let on_its_way = Duration::from_millis(self.money.rng.between(0, LIST_MS_MAX));
                add(agenda, self.engine.now().after(on_its_way), Due::List(*host));
            }
        }
    }

    /// Hands a node the list as it is; one that is held is tried again, one that is down reads it as it boots.
    pub(super) fn hand_list(&mut self, host: HostIx, agenda: &mut Agenda<Due>) {
        let nets = self.scenario.hosts.get(host.0).is_some_and(|host| host.netting.is_some());
        let Some(list) = self.money.list.clone().filter(|_| self.money.changed && nets) else { return };
        if self.engine.state(host) == HostState::Down {
            return;
        }
        if self.call(host, Operation::Core(Call::SetNodes(list)), CallOptions::default()).is_none() {
            add(agenda, self.engine.now().after(PAUSE), Due::List(host));
        }
    }
}
