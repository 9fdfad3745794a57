//! The clusters that a profile draws, without its faults.

use std::time::Duration;

use super::faults::{Pace, millis};
use crate::fuzz::Venue;
use crate::fuzz::profile::Profile;
use crate::planning::draw::Draw;
use crate::scenario::model::{Host, LinkSpec, Scenario};
use crate::shrink::stepless;

/// The hosts, network and workload of a seed, with enough time for faults.
pub(super) fn healthy(profile: &dyn Profile, seed: u64, venue: Venue) -> Scenario {
    let mut draw = Draw::new(seed, "healthy cluster");
    let mut next_seed = seed;
    let mut cluster = loop {
        match stepless(&profile.draw(next_seed, venue)) {
            Some(cluster) if is_uniform(&cluster) && pays_throughout(&cluster) => break cluster,
            _ => next_seed = draw.between(0, u32::MAX.into()),
        }
    };

    cluster.net = reliable(cluster.net);
    cluster.hosts.iter_mut().for_each(|host| host.wall_offset_us = 0);

    let pace = Pace::of(&cluster);
    let shortest_ms = 2 * pace.ready_ms + (4 * pace.longest_timeout_ms()).max(pace.failover_ms * 3 / 2);
    cluster.time_limit = Duration::from_millis(millis(cluster.time_limit).max(shortest_ms));
    cluster
}

/// Whether the hosts form one cluster with one configuration. Some stories misconfigure a host, which is a fault in itself.
pub(super) fn is_uniform(cluster: &Scenario) -> bool {
    let is_like_first = |host: &Host| host.issuance == cluster.hosts[0].issuance && host.restarted.is_none();
    cluster.hosts.len() > 1 && cluster.oracles_off.is_empty() && cluster.hosts.iter().all(is_like_first)
}

/// A network with the same latency that delivers every frame once and in order.
pub(super) const fn reliable(net: LinkSpec) -> LinkSpec {
    LinkSpec { latency_min: net.latency_min, latency_max: net.latency_max, ..LinkSpec::DEFAULT }
}

/// In some drills of a profile, clients pay only for a while, which would leave other faults nothing to hit.
fn pays_throughout(cluster: &Scenario) -> bool {
    cluster.workloads.iter().all(|workload| workload.until.is_none() || workload.counters().next().is_some())
}
