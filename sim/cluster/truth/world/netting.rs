//! What the world knows about the netting: who takes part, and how long money may take to settle.
//!
//! Spec: src/core/spec/netting.md.

use std::time::Duration;

use firedrill_core::config::NettingConfig;
use firedrill_core::placement::Placement;

use super::World;
use crate::scenario::model::HostIx;

/// How long after the last fault a request may come that was given up, and how long its answer may stay out.
const LATE: Duration = Duration::from_secs(60);

impl World {
    /// Whether any host takes part in netting.
    pub fn nets(&self) -> bool {
        self.hosts.iter().any(|host| host.facts.netting.is_some())
    }

    /// The list of nodes that a host boots with.
    pub fn placement(&self, host: HostIx) -> Option<Placement> {
        self.hosts[host.0].facts.netting.as_ref().map(|netting| netting.placement.clone())
    }

    /// How long a host's sessions take movements.
    pub fn epoch_max_age(&self, host: HostIx) -> Option<Duration> {
        self.hosts[host.0].facts.netting.as_ref().map(NettingConfig::epoch_max_age)
    }

    /// Whether a host that runs settles what others left.
    pub fn is_swept(&self) -> bool {
        self.hosts.iter().any(|host| {
            let netting = host.facts.netting.as_ref();
            host.running().is_some()
                && netting.is_some_and(|netting| netting.sweep.settle_older_than_ms.is_some())
        })
    }

    /// How long sessions take at the most to be settled, once nothing is done to the cluster: the age of a session by a
    /// slow clock, the bound, four sweeps, and what was given up and comes late.
    pub(super) fn money_settles_within(&self) -> Option<Duration> {
        let spans = self.facts_so_far().filter_map(|(_, facts)| facts.netting.as_ref()).map(|netting| {
            let sweep = netting.sweep;
            let bound = Duration::from_millis(sweep.settle_older_than_ms.unwrap_or(0));
            let sweeps = Duration::from_millis(sweep.every_ms).saturating_mul(4);
            netting.epoch_max_age().saturating_mul(2).saturating_add(bound).saturating_add(sweeps)
        });
        spans.max().map(|longest| longest.saturating_add(LATE))
    }
}
