//! The services of a drill, and the faults that each of their hosts may get.

use firedrill_world::HostIx;

use super::backend::Backend;
use super::rota::{Group, Rota};
use super::settings::clients;
use crate::model::file::Value;
use crate::model::scenario::stack::Section;
use crate::model::scenario::{SYMBOLS, VerbId};

/// The name of the hosts that no file groups into services.
const NODES: &str = "nodes";

/// A name such as `leader`, which is resolved to hosts when its step fires.
pub(super) struct Role<'a> {
    pub(super) name: &'a str,
    /// The hosts that may have the role.
    pub(super) hosts: Vec<HostIx>,
}

impl<'a> Rota<'a> {
    pub(super) fn backend(self) -> Backend<'a> {
        match self.survey.and_then(|survey| survey.test.as_ref()) {
            Some(rules) => Backend::Test(rules),
            None if self.words.capabilities.programs => Backend::Programs,
            None => Backend::Machines,
        }
    }

    pub(super) fn hosts(self) -> impl Iterator<Item = HostIx> + use<> {
        (0..self.like.hosts.len()).map(HostIx)
    }

    /// The hosts that make the load.
    pub(super) fn clients(self) -> Vec<HostIx> {
        match self.backend() {
            Backend::Programs => clients(self.like),
            Backend::Machines => Vec::new(),
            Backend::Test(rules) => rules.clients.clone(),
        }
    }

    pub(super) fn groups(self) -> Vec<Group<'a>> {
        let clients = self.clients();
        let mut groups: Vec<Group<'a>> = Vec::new();

        for (host, spec) in self.hosts().zip(&self.like.hosts).filter(|(_, spec)| spec.from_start) {
            let service = self.like.stack.as_ref().and_then(|stack| stack.service_of(host));
            let service = service.filter(|service| !service.is_shorthand);
            let is_left_out = match service {
                // A migration is over before the drill begins.
                Some(service) if service.section == Section::Service => {
                    service.table.get("ends").is_some_and(|ends| ends.node.value == Value::Bool(true))
                }
                Some(client) => client.table.get("faults").is_none(),
                None => clients.contains(&host),
            };
            if is_left_out {
                continue;
            }

            let has_own_program =
                self.like.config_for.get(&spec.name).is_some_and(|config| config.get("program").is_some());
            let name = match (service, self.backend()) {
                (Some(service), _) => &service.name,
                (None, Backend::Programs) if has_own_program => &spec.name,
                (None, Backend::Test(_)) => service_name(&spec.name),
                (None, Backend::Programs | Backend::Machines) => NODES,
            };
            match groups.iter_mut().find(|group| group.name == name) {
                Some(group) => group.hosts.push(host),
                None => groups.push(Group { name, hosts: vec![host], service }),
            }
        }
        groups
    }

    /// For each host, the hosts that share its points, in ascending order. The survey records those points for the first of them.
    pub(super) fn equivalent_hosts(self) -> Vec<Vec<HostIx>> {
        let mut all: Vec<Vec<HostIx>> = self.hosts().map(|host| vec![host]).collect();
        if !self.backend().merges_replicas() {
            return all;
        }

        // A step that strikes "there" must not wait on a host that is spared.
        let is_target = |host: &HostIx| {
            self.tuning.targets.as_ref().is_none_or(|targets| targets.contains(host))
                && self.backend().test().is_none_or(|rules| !rules.spared.contains(host))
        };
        for group in self.groups() {
            let (targets, spared): (Vec<HostIx>, Vec<HostIx>) = group.hosts.into_iter().partition(is_target);
            for hosts in [targets, spared] {
                hosts.iter().for_each(|host| all[host.0].clone_from(&hosts));
            }
        }
        all
    }

    /// How many nodes a cluster of state machines can lose, and still owe its clients answers.
    pub(super) fn count_spare_nodes(self) -> usize {
        let running = self.like.hosts.iter().filter(|host| host.from_start).count();
        running.saturating_sub((self.words.quorum)(self.like.hosts.len()))
    }

    /// Whether the file and the test allow a host to get a fault.
    pub(super) fn admits(self, verb: VerbId, host: HostIx) -> bool {
        let is_allowed_by_test = self.backend().test().is_none_or(|rules| {
            rules.verbs.contains(&verb) && !(verb.harms_host() && rules.spared.contains(&host))
        });

        is_allowed_by_test
            && self.tuning.admits(verb, host)
            && self.like.stack.as_ref().is_none_or(|stack| stack.admits(verb, host))
    }

    /// Whether a host belongs to a dependency that has received HTTP requests in the survey.
    pub(super) fn answers_http(self, host: HostIx) -> bool {
        let service = self.like.stack.as_ref().and_then(|stack| stack.service_of(host));
        let Some((service, survey)) = service.zip(self.survey) else { return false };

        service.is_dependency && survey.work_of(&service.name).is_some_and(|work| !work.http_ports.is_empty())
    }

    /// Whether a host has what a fault acts on. A turmoil test lacks that if it uses the types of turmoil or tokio themselves.
    pub(super) fn has_facility_for(self, verb: VerbId, host: HostIx) -> bool {
        if verb.needs_http() {
            return self.answers_http(host);
        }
        let survey = self.survey.filter(|survey| survey.test.is_some());
        let needed = survey.zip(verb.properties().needs);
        needed.is_none_or(|(survey, facility)| survey.facilities.contains(&(host, facility)))
    }

    /// The hosts that may get a fault, and on which it can have an effect.
    pub(super) fn victims(self, verb: VerbId) -> Vec<HostIx> {
        self.hosts().filter(|host| self.admits(verb, *host) && self.has_facility_for(verb, *host)).collect()
    }

    /// The roles that may get a fault.
    pub(super) fn roles(self, verb: VerbId) -> Vec<Role<'a>> {
        let victims = self.victims(verb);

        if let Backend::Programs = self.backend() {
            let roles = self.like.stack.iter().flat_map(|stack| &stack.roles);
            let admitted = roles.filter(|role| {
                let is_allowed =
                    |host: &HostIx| self.tuning.admits(verb, *host) && self.has_facility_for(verb, *host);
                role.hosts.iter().all(is_allowed) && role.admits(verb, &victims)
            });
            return admitted.map(|role| Role { name: &role.name, hosts: role.hosts.clone() }).collect();
        }

        // Code defines these roles, and does not say who may have them.
        let servers: Vec<HostIx> = self.groups().into_iter().flat_map(|group| group.hosts).collect();
        let has_points = self.backend().test().is_none_or(|rules| rules.has_points);
        if !has_points || servers.is_empty() || !servers.iter().all(|host| victims.contains(host)) {
            return Vec::new();
        }
        let own = self.words.symbols.iter().filter(|symbol| !SYMBOLS.contains(symbol));
        own.map(|symbol| Role { name: symbol.name, hosts: servers.clone() }).collect()
    }
}

/// In a test, the names of replicas end in a number or in a single letter, as in `db-1`, `node_a` and `b`.
fn service_name(host: &str) -> &str {
    let is_separator = |char: char| !char.is_alphabetic();
    let stem = host.trim_end_matches(is_separator);

    match stem.rsplit_once(is_separator) {
        Some((name, letter)) if letter.len() == 1 => name,
        _ if stem.len() <= 1 => NODES,
        _ => stem,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn replicas_are_recognised_by_their_names() {
        let hosts = ["db-1", "db12", "node_a", "b", "n3", "api-server", "host-10.0.0.1"];
        assert_eq!(
            hosts.map(super::service_name),
            ["db", "db", "node", "nodes", "nodes", "api-server", "host"]
        );
    }
}
