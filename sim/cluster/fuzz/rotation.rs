//! The profile `promises`: one campaign that rotates through the promises, the other profiles and both engines.
//!
//! The seed alone decides what is played, and with which settings. Seeds form cycles of a prime length, so every shard meets every kind of drill too.

use std::time::Duration;

use super::calls::{keep_settings, with_calls};
use super::coverage::Goal;
use super::deployments::{DEPLOYED, Source};
use super::gossip::Gossip;
use super::issuance::{Fencing, Issuance};
use super::netting::{All, Netting, Takeover};
use super::profile::Profile;
use super::situations;
use super::venue::{Mix, Venue};
use crate::oracles::promises::row::{Promise, Simulates};
use crate::oracles::promises::situation::Lack;
use crate::oracles::promises::table::promises;
use crate::planning::draw::Draw;
use crate::planning::planned::{self, Planned, one};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{HOLDER, HostIx, Scenario, Target, Value};
use crate::shrink::{settled, stepless};

pub(crate) const NAME: &str = "promises";

/// A prime below 50, so that any 50 consecutive seeds have a whole cycle.
const CYCLE: u64 = 47;
/// The odd places of a cycle.
const PROMISES_PER_CYCLE: u64 = CYCLE / 2;

/// The drills of the other profiles on the fast wire, in each cycle. The cheap ones come more often.
const FAST: [&dyn Profile; 20] = [
    &Gossip, &Issuance, &Netting, &Fencing, &Gossip, &Issuance, &All, &Gossip, &Netting, &Takeover, &Gossip,
    &Issuance, &Netting, &Fencing, &Gossip, &Issuance, &Netting, &Gossip, &Fencing, &Takeover,
];
/// The places among those that go to the shipped scenarios, if the campaign can play them.
const SHIPPED: [u64; 6] = [0, 4, 5, 10, 11, 12];
/// Those that take turns on the full wire, and on turmoil. The lengths are prime.
const FULL: [&dyn Profile; 5] = [&Gossip, &Issuance, &Gossip, &Fencing, &Gossip];
const TURMOIL: [&dyn Profile; 7] = [&Netting, &Gossip, &Takeover, &Issuance, &Netting, &All, &Fencing];

/// What a seed stands for.
#[derive(Clone, Copy)]
pub(crate) enum Turn {
    Promise(&'static Promise),
    Profile(&'static dyn Profile),
    /// A partition, a kill, a clock step and a failover in one drill.
    Medley,
}

/// The turn of a seed, and where it is played unless the campaign rules that out.
pub(crate) fn turn(seed: u64) -> (Turn, Venue) {
    let cycle = seed / CYCLE;
    let place = seed % CYCLE;
    let in_turn = |profiles: &[&'static dyn Profile], number: u64| {
        profiles[usize::try_from(number % profiles.len() as u64).unwrap_or(0)]
    };

    if place % 2 == 1 {
        let number = promise_number(seed);
        let count = promises().count() as u64;
        let promise =
            promises().nth(usize::try_from(number % count).unwrap_or(0)).expect("the table is not empty");

        let preferred = match number / count % 6 {
            2 => Venue::Turmoil,
            5 => Venue::Full,
            _ => Venue::Fast,
        };
        return (Turn::Promise(promise), preferred.max(least_venue(promise)));
    }

    match place / 2 {
        20 => (Turn::Profile(in_turn(&FULL, 2 * cycle)), Venue::Full),
        21 => (Turn::Profile(in_turn(&TURMOIL, cycle)), Venue::Turmoil),
        22 => (Turn::Profile(in_turn(&FULL, 2 * cycle + 1)), Venue::Full),
        23 => (Turn::Medley, Venue::Turmoil),
        number => (Turn::Profile(in_turn(&FAST, number)), Venue::Fast),
    }
}

/// How many earlier seeds are for a promise.
const fn promise_number(seed: u64) -> u64 {
    seed / CYCLE * PROMISES_PER_CYCLE + seed % CYCLE / 2
}

/// The settings of a promise's drill in a campaign without a file.
///
/// Random settings have short timers, so three of their drills cost less than one of the others. The period of five rounds has no
/// factor in common with that of the venues.
fn source(seed: u64) -> Source<'static> {
    let count = promises().count() as u64;
    let round = promise_number(seed) / count;
    let row = promise_number(seed) % count;

    match (round + row) % 5 {
        1 => Source::File(&DEPLOYED),
        3 => Source::Defaults,
        _ => Source::Random,
    }
}

/// How many earlier seeds are for a shipped scenario. None if this seed is not.
pub(crate) fn shipped_number(seed: u64) -> Option<u64> {
    let place = seed % CYCLE;
    let within_cycle = SHIPPED.iter().position(|shipped| shipped * 2 == place)?;
    Some(seed / CYCLE * SHIPPED.len() as u64 + within_cycle as u64)
}

const fn least_venue(promise: &Promise) -> Venue {
    match promise.needs.engine {
        Simulates::Core => Venue::Fast,
        Simulates::Connections => Venue::Full,
        Simulates::WholeNode => Venue::Turmoil,
    }
}

/// The cheapest venue on which a campaign with this mix can try a promise.
fn venue_for(promise: &Promise, mix: Mix) -> Option<Venue> {
    [Venue::Fast, Venue::Full, Venue::Turmoil]
        .into_iter()
        .find(|venue| mix.reaches(*venue) && *venue >= least_venue(promise))
}

/// Whether a campaign with this mix can try a promise.
pub(crate) fn can_try(promise: &Promise, mix: Mix) -> bool {
    venue_for(promise, mix).is_some()
}

/// What keeps a campaign from playing the drill of a promise, however many seeds it has. `is_chosen` says whether `--faults` allows a drill.
pub(crate) fn lack(
    promise: &Promise,
    mix: Mix,
    like: Option<&Scenario>,
    is_chosen: impl Fn(&Scenario) -> bool,
) -> Option<Lack> {
    /// The drills of a promise vary in their size and their faults.
    const SAMPLES: u64 = 12;

    let Some(venue) = venue_for(promise, mix) else {
        return Some(if least_venue(promise) == Venue::Turmoil { "turmoil" } else { "the full wire" });
    };

    let mut lack = None;
    for seed in 0..SAMPLES {
        match situations::draw(promise, seed, venue, like.map_or(Source::Random, Source::File)) {
            Ok(drill) if is_chosen(&drill) => return None,
            Ok(_) => lack = Some("other faults"),
            Err(setting) => lack = lack.or(Some(setting)),
        }
    }
    lack
}

/// The drill of the promise whose turn it is, with the settings of `like` if there is one.
pub(crate) fn promise_drill(seed: u64, venue: Venue, like: Option<&Scenario>) -> Option<Scenario> {
    let (Turn::Promise(promise), _) = turn(seed) else { return None };
    if venue < least_venue(promise) {
        return None;
    }
    let draw = |source| situations::draw(promise, seed, venue, source).ok();

    match like {
        Some(like) => draw(Source::File(like)),
        // Some promises are about what the manifest does not have, such as a single node.
        None => draw(source(seed)).or_else(|| draw(Source::Defaults)),
    }
}

/// Every promise of the manual, and all other profiles.
#[derive(Debug)]
pub(crate) struct Promises;

impl Profile for Promises {
    fn name(&self) -> &'static str {
        NAME
    }

    fn about(&self) -> &'static str {
        "every documented promise with its deadline, in turn with all other profiles, on both engines"
    }

    fn venue(&self, seed: u64, mix: Mix) -> Venue {
        let (turn, preferred) = turn(seed);
        let least = if let Turn::Promise(promise) = turn { least_venue(promise) } else { Venue::Fast };

        let candidates = [preferred, Venue::Fast, Venue::Full, Venue::Turmoil];
        let fitting = candidates.into_iter().find(|venue| mix.reaches(*venue) && *venue >= least);
        fitting.unwrap_or_else(|| mix.venue(seed))
    }

    fn draw(&self, seed: u64, venue: Venue) -> Scenario {
        match turn(seed).0 {
            Turn::Promise(_) => promise_drill(seed, venue, None).unwrap_or_else(|| Netting.draw(seed, venue)),
            Turn::Profile(profile) => profile.draw(seed, venue),
            Turn::Medley if seed / CYCLE % 5 == 1 => medley(&DEPLOYED, seed, venue),
            Turn::Medley => medley(&medley_cluster(seed, venue), seed, venue),
        }
    }

    /// Its goals are the promises, which a report counts by itself.
    fn sometimes(&self) -> &'static [Goal] {
        &[]
    }
}

/// A cluster of the profile `all` that can fail over soon.
fn medley_cluster(seed: u64, venue: Venue) -> Scenario {
    let mut draw = Draw::new(seed, "medley cluster");

    loop {
        let Some(cluster) = stepless(&All.draw(draw.between(0, u32::MAX.into()), venue)) else { continue };
        let issuance = cluster.hosts[0].issuance.as_ref().expect("the profile `all` issues");
        let can_fail_over = issuance.failover
            && (issuance.eligible.is_empty() || issuance.eligible.len() == cluster.hosts.len());
        if can_fail_over && issuance.silence_z.0 <= 12 && cluster.hosts.len() <= 4 {
            return cluster;
        }
    }
}

/// Cuts the holder off until it is replaced, and then kills a node and steps a clock.
pub(crate) fn medley(cluster: &Scenario, seed: u64, venue: Venue) -> Scenario {
    let mut draw = Draw::new(seed, "medley");
    let ms = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
    let starters = cluster.hosts.iter().filter(|host| host.from_start).count();
    let first = &cluster.hosts[0];
    let suspicion_ms = first.config.suspicion_timeout_ms;

    let (ready_ms, failover_ms, cut_off) = match &first.issuance {
        Some(config) => {
            let waits = config.pull_z.duration() + Duration::from_millis(2 * config.probe_timeout_ms);
            let failover = config.silence_z.duration() + config.check_z.duration() + waits;
            (ms(config.boot_grace_z.duration() + waits) + 3_000, ms(failover) + 3_000, HOLDER)
        }
        None => (2 * suspicion_ms, 2 * suspicion_ms, one(HostIx(0))),
    };

    let heal_ms = ready_ms + failover_ms;
    let kill_ms = heal_ms + draw.between(1, 2 * suspicion_ms);
    let restart_ms = kill_ms + draw.between(1, 2 * suspicion_ms);
    let step_ms = heal_ms + draw.between(1, 4 * suspicion_ms);
    let by_us = draw.pick(&[-3_600_000_000, -5_000_000, 5_000_000, 3_600_000_000]);
    let victim = one(HostIx(draw.index(starters)));

    let planned = vec![
        Planned {
            at_ms: ready_ms,
            lasts_ms: Some(failover_ms),
            action: action("partition").with("groups", vec![cut_off]),
        },
        Planned { at_ms: kill_ms, lasts_ms: None, action: on("kill", victim.clone()) },
        Planned { at_ms: restart_ms, lasts_ms: None, action: on("restart", victim) },
        Planned {
            at_ms: step_ms,
            lasts_ms: None,
            action: on("clock_step", Target::ANY).with("by", Value::Offset(by_us)),
        },
    ];

    let drill = planned::drill(NAME, seed, heal_ms + 4 * suspicion_ms + 3_000, planned);
    let mut drill = Scenario {
        hosts: cluster.hosts.clone(),
        net: cluster.net,
        workloads: cluster.workloads.clone(),
        seeds_by_name: cluster.seeds_by_name,
        ..drill
    };
    keep_settings(&mut drill, cluster, venue);
    let limit = drill.time_limit;
    drill.workloads.retain(|workload| workload.from < limit && workload.until.is_none());

    let drill = with_calls(drill, venue);
    settled(drill.clone()).unwrap_or(drill)
}

#[cfg(test)]
mod tests;
