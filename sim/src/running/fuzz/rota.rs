//! Which seed tries which [situation](super::situations) on which service.
//!
//! Invariant: any run of consecutive seeds as long as one round tries every pair exactly once. The other seeds of a round get mixed
//! drills. The length of a round is prime, so a shard, which takes every nth seed, goes through the table too.

use std::time::Duration;

use firedrill_world::HostIx;

use super::settings::{HostSettings, clients};
use super::situations::{Condition, Course, Replicas, SITUATIONS, Situation};
use super::survey::{Phase, Survey};
use super::timing::EXTENSION_MAX;
use crate::model::file::Value;
use crate::model::scenario::stack::{Section, Service};
use crate::model::scenario::{Dialect, DrillSpec, FuzzOptions, Operation, Purpose, ServiceCall, Verb};

/// Without a dependency, a server is under test, and its bugs often need several kinds of fault. Mixed drills then fill a round up to
/// this length, or to about half of it.
const ROUND_FILLED_TO: usize = 37;
/// Any round has at least one mixed drill for this many pairs.
const PAIRS_PER_MIXED_DRILL: usize = 4;

/// A service and a situation that concerns it.
pub(crate) struct Pair {
    pub(crate) service: String,
    pub(super) situation: &'static Situation,
    pub(super) verb: &'static Verb,
    /// The replicas that may get the fault.
    pub(super) hosts: Vec<HostIx>,
    pub(super) is_of_dependency: bool,
    /// The hosts that have to lose power together with the service, for a shared volume to lose anything.
    pub(super) volume_sharers: Vec<HostIx>,
    /// One of those that the file does not allow to lose power. `volume_sharers` is empty then.
    pub(crate) spared_sharer: Option<String>,
    /// The steady calls of the survey that came from the service or went to it.
    pub(super) calls: Vec<ServiceCall>,
    /// Why no drill tries it, if none does.
    pub(crate) obstacle: Option<&'static str>,
}

impl Pair {
    pub(crate) const fn situation(&self) -> &'static str {
        self.situation.name
    }

    pub(super) fn purpose(&self) -> Purpose {
        Purpose {
            service: self.service.clone(),
            situation: self.situation(),
            verb: self.verb.name,
            loses_members: self.situation.course.loses_members(),
            adds_power_loss: self.situation.course.adds_power_loss(),
            calls: self.calls.clone(),
        }
    }
}

/// Hosts that run the same program.
pub(super) struct Group<'a> {
    pub(super) name: &'a str,
    pub(super) hosts: Vec<HostIx>,
    pub(super) service: Option<&'a Service>,
}

/// What decides the pairs of a campaign.
#[derive(Clone, Copy)]
pub(crate) struct Rota<'a> {
    pub(crate) like: &'a DrillSpec,
    pub(crate) words: &'a Dialect,
    pub(crate) tuning: &'a FuzzOptions,
    /// Without one, every service is assumed to use the network and its disk.
    pub(crate) survey: Option<&'a Survey>,
}

impl<'a> Rota<'a> {
    /// All pairs in the order of a report, including those that the file rules out.
    pub(crate) fn pairs(self) -> Vec<Pair> {
        let groups = self.groups();
        SITUATIONS
            .iter()
            .flat_map(|situation| groups.iter().filter_map(move |group| self.pair(situation, group)))
            .collect()
    }

    /// The file's `time_limit`, if it keeps long faults shorter than their names suggest.
    pub(crate) fn shortening_limit(self) -> Option<Duration> {
        (!self.like.may_run_longer && self.like.time_limit < EXTENSION_MAX).then_some(self.like.time_limit)
    }

    pub(crate) fn disposable_services(self) -> Vec<String> {
        let groups = self.groups();
        groups.iter().filter(|group| self.is_disposable(group)).map(|group| group.name.to_owned()).collect()
    }

    /// The dependencies that got no requests from other hosts during the survey.
    pub(crate) fn unused_dependencies(self) -> Vec<String> {
        let mut groups = self.groups();
        groups.retain(|group| {
            self.holds(Condition::Dependency, group) && !self.holds(Condition::IsCalled, group)
        });
        groups.iter().map(|group| group.name.to_owned()).collect()
    }

    pub(super) fn groups(self) -> Vec<Group<'a>> {
        let clients = clients(self.like);
        let mut groups: Vec<Group<'a>> = Vec::new();

        for (host, spec) in (0..).map(HostIx).zip(&self.like.hosts).filter(|(_, spec)| spec.from_start) {
            let service = self
                .like
                .stack
                .as_ref()
                .and_then(|stack| stack.service_of(host))
                .filter(|service| !service.is_shorthand);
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
            let name = match service {
                Some(service) => &service.name,
                None if has_own_program => &spec.name,
                None => "nodes",
            };
            match groups.iter_mut().find(|group| group.name == name) {
                Some(group) => group.hosts.push(host),
                None => groups.push(Group { name, hosts: vec![host], service }),
            }
        }
        groups
    }

    fn pair(self, situation: &'static Situation, group: &Group<'_>) -> Option<Pair> {
        if !situation.conditions.iter().all(|condition| self.holds(*condition, group)) {
            return None;
        }

        let mut verbs = situation.verbs.iter().filter_map(|name| self.words.verb(name));
        let allowed = verbs.clone().find(|verb| !self.targets(situation, verb, group).is_empty());
        let verb = allowed.or_else(|| verbs.next())?;
        let hosts = self.targets(situation, verb, group);

        let is_admitted =
            |host: &HostIx| self.like.stack.as_ref().is_none_or(|stack| stack.admits(verb.name, *host));
        let obstacle = match group.service {
            Some(service) if Service::is_opt_in(verb.name) && !service.fails_over => {
                Some("add `failover = true` to the service")
            }
            Some(service) if verb.name == "read_only" && !service.has_read_only_mode() => {
                Some("add `read_only_mode` to the service")
            }
            // These are not under test, so nobody misses the faults that they are spared.
            Some(service)
                if (service.is_dependency || service.section != Section::Service)
                    && !group.hosts.iter().any(is_admitted) =>
            {
                return None;
            }
            Some(service) if situation.course.loses_members() && service.may_lose == 0 => {
                Some("add `may_lose` to the service")
            }
            _ if hosts.is_empty() => Some("`faults` or `targets` rules it out"),
            _ if situation.course == Course::WithoutLoad && !self.may_suspend_clients() => {
                Some("`faults` or `targets` does not allow pausing the clients")
            }
            _ => None,
        };
        let is_of_dependency = self.holds(Condition::Dependency, group);
        let mut volume_sharers = if situation.replicas == Replicas::Machine {
            self.volume_sharers(group).to_vec()
        } else {
            Vec::new()
        };
        let may_lose_power = |host: &HostIx| {
            self.tuning.admits("kill", *host)
                && self.like.stack.as_ref().is_none_or(|stack| stack.admits("kill", *host))
        };
        let spared = volume_sharers.iter().copied().find(|host| !may_lose_power(host));
        if spared.is_some() {
            volume_sharers.clear();
        }

        Some(Pair {
            service: group.name.to_owned(),
            situation,
            verb,
            hosts,
            is_of_dependency,
            volume_sharers,
            spared_sharer: spared
                .filter(|_| !self.is_disposable(group))
                .map(|host| self.like.name_of(host).to_owned()),
            calls: self.steady_calls(group.name),
            obstacle,
        })
    }

    fn steady_calls(self, service: &str) -> Vec<ServiceCall> {
        let Some((survey, stack)) = self.survey.zip(self.like.stack.as_ref()) else { return Vec::new() };

        let mut calls = Vec::new();
        for caller in stack.services.iter().filter(|caller| caller.section == Section::Service) {
            let callees = survey.steady_callees(&caller.hosts).into_iter();
            calls.extend(callees.map(|callee| ServiceCall { caller: caller.name.clone(), callee }));
        }
        calls.retain(|call| call.caller == service || call.callee == service);
        calls
    }

    pub(super) fn volume_sharers(self, group: &Group<'_>) -> &'a [HostIx] {
        self.survey.and_then(|survey| survey.work_of(group.name)).map_or(&[], |work| &work.volume_sharers)
    }

    pub(super) fn is_disposable(self, group: &Group<'_>) -> bool {
        HostSettings::of_all(self.like).nth(group.hosts[0].0).is_some_and(|settings| settings.is_disposable)
    }

    fn targets(self, situation: &Situation, verb: &Verb, group: &Group<'_>) -> Vec<HostIx> {
        let mut hosts = group.hosts.clone();
        hosts.retain(|host| self.tuning.admits(verb.name, *host));

        if let Some(stack) = &self.like.stack {
            hosts.retain(|host| stack.admits(verb.name, *host));
            if situation.course.loses_members() {
                hosts.retain(|host| stack.checks.iter().all(|check| stack.runs_without(check, &[*host])));
            }
        }
        for condition in situation.conditions {
            if let Condition::Survives(fault) = condition {
                hosts.retain(|host| self.survives(*host, fault));
            }
        }
        hosts
    }

    fn survives(self, host: HostIx, fault: &str) -> bool {
        HostSettings::of_all(self.like).nth(host.0).is_some_and(|settings| settings.survives.contains(&fault))
    }

    fn holds(self, condition: Condition, Group { hosts, service, .. }: &Group<'_>) -> bool {
        let stack = self.like.stack.as_ref();
        let is_dependency = service.is_some_and(|service| service.is_dependency);
        let does =
            |operation| self.survey.is_none_or(|survey| survey.points_of(hosts, operation).next().is_some());
        let is_called = || self.survey.is_none_or(|survey| !survey.requests_to(hosts).is_empty());

        match condition {
            Condition::Tested => !is_dependency,
            Condition::Dependency => is_dependency,
            Condition::HasPeers => {
                let can_be_cut_off =
                    |host: &HostIx| stack.is_none_or(|stack| !stack.keeps_links("isolate", *host));
                (0..self.like.hosts.len()).map(HostIx).filter(can_be_cut_off).any(|other| *hosts != [other])
            }
            Condition::UsesNetwork => does(Operation::Send) || does(Operation::Answer),
            Condition::Calls => does(Operation::Send),
            Condition::IsCalled => is_called(),
            Condition::Replies => is_called() || does(Operation::Answer) && does(Operation::Sync),
            // A file that is written only at the start and never synced is a pid file or a cache.
            Condition::WritesData => {
                let changes = [Operation::Write, Operation::Create, Operation::Rename, Operation::Truncate];
                let mut points = self.survey.into_iter().flat_map(|survey| {
                    changes.into_iter().flat_map(|change| survey.points_of(hosts, change))
                });
                does(Operation::Sync)
                    || points.any(|point| {
                        point.phase == Phase::Service || !point.is_rare() && !self.like.has_setup()
                    })
            }
            Condition::Survives(fault) => hosts.iter().any(|host| self.survives(*host, fault)),
            Condition::Replicated => {
                hosts.len() > 1 && service.is_some_and(|service| service.section == Section::Service)
            }
            Condition::BootsInDrill => !self.like.has_setup(),
            Condition::HasClientPrograms => {
                stack.is_some_and(|stack| stack.client_programs().next().is_some())
            }
        }
    }

    /// A client that lists its own `faults` gets no others.
    fn may_suspend_clients(self) -> bool {
        let Some(stack) = &self.like.stack else { return false };

        stack.client_programs().all(|client| {
            let is_allowed = |host: &HostIx| {
                self.tuning.admits("pause", *host)
                    && (client.table.get("faults").is_none() || stack.admits("pause", *host))
            };
            client.hosts.iter().all(is_allowed)
        })
    }
}

/// How many consecutive seeds try each of these pairs that the file allows.
pub(crate) fn round_length(pairs: &[Pair]) -> u64 {
    let mut allowed = pairs.iter().filter(|pair| pair.obstacle.is_none());
    length_for(allowed.clone().count(), allowed.any(|pair| pair.is_of_dependency))
}

fn length_for(pairs: usize, has_dependency: bool) -> u64 {
    let filled = if has_dependency { 0 } else { ROUND_FILLED_TO.min(pairs * 2) };
    prime_from(filled.max(pairs + pairs.div_ceil(PAIRS_PER_MIXED_DRILL)))
}

pub(super) fn prime_from(least: usize) -> u64 {
    let is_prime = |number: &u64| (2..=number.isqrt()).all(|divisor| !number.is_multiple_of(divisor));
    (least.max(2) as u64..).find(is_prime).expect("there is always a larger prime")
}

/// The index of the pair that a seed tries, or `None` for a mixed drill.
pub(super) fn turn(seed: u64, pairs: usize, length: u64) -> Option<usize> {
    // A stride near the golden section keeps similar rows apart, so that even a few seeds see several kinds of fault.
    let stride = (length * 382).div_ceil(1_000);
    usize::try_from(seed % length * stride % length).ok().filter(|index| *index < pairs)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{length_for, turn};

    proptest! {
        #[test]
        fn a_round_tries_each_pair_once_from_any_seed_and_in_any_shard(pairs in 0..200_usize, first in 0..u64::MAX / 2, shards in 1..20_u64, has_dependency: bool) {
            let length = length_for(pairs, has_dependency);
            prop_assume!(shards % length != 0);

            let mut tried: Vec<usize> = (0..length).filter_map(|place| turn(first + place * shards, pairs, length)).collect();
            tried.sort_unstable();
            prop_assert_eq!(tried, Vec::from_iter(0..pairs));
            prop_assert!((length - pairs as u64) * 5 >= length, "a fifth of the drills are mixed");
        }
    }
}
