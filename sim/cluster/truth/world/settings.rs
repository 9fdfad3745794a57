//! Settings that change with a restart. A boot is judged by its own; bounds on the whole cluster allow for all that were in use.

use firedrill_core::config::Config;

use super::{Host, HostFacts, World, is_calm};
use crate::scenario::model::HostIx;

impl World {
    /// The next boot of a host has this configuration.
    pub(crate) fn configure(&mut self, host: HostIx, config: &Config) {
        self.pending.insert(host, config.clone());
    }

    /// Every host with its facts, and again with those of earlier boots where they differ.
    pub(crate) fn facts_so_far(&self) -> impl Iterator<Item = (&Host, &HostFacts)> {
        let former = self.former.iter().map(|(host, facts)| (self.host(*host), facts));
        self.hosts.iter().map(|host| (host, &host.facts)).chain(former)
    }

    pub(super) fn adopt_settings(&mut self, host: HostIx) {
        let Some(config) = self.pending.remove(&host) else { return };
        let facts = &mut self.hosts[host.0].facts;
        self.former.push((host, facts.clone()));
        facts.timing = config.cluster.timing();
        facts.netting = config.netting;
        self.calm_config &= is_calm(&self.hosts, &self.net);
    }
}
