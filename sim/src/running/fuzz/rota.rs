//! Which [situations](super::situations) concern which service. The [schedule](super::schedule) gives those pairs their seeds.

use std::time::Duration;

use firedrill_world::HostIx;

use super::points::Work;
use super::procedures::Company;
use super::schedule::{Pace, Schedule};
use super::settings::{HostSettings, clients};
use super::situations::{Concern, Condition, Course, PROCEDURE, Replicas, SITUATIONS, Situation};
use super::survey::{Phase, Survey};
use crate::model::file::Value;
use crate::model::ordering::OrderByKey;
use crate::model::record::FirstStart;
use crate::model::scenario::stack::{Procedure, Section, Service};
use crate::model::scenario::{
    Dialect, DrillSpec, FuzzOptions, Operation, Purpose, ServiceCall, Verb, VerbId,
};

/// A file with a shorter `time_limit` has its long faults shortened.
const EXTENSION_MAX: Duration = Duration::from_secs(140);
/// How often a drill takes a dependency down. The start of a server can cost more than all the rest of a drill.
const DEPENDENCY_RESTARTS: u32 = 3;

/// A service and a situation that concerns it.
pub(crate) struct Pair {
    pub(crate) service: String,
    pub(super) situation: &'static Situation,
    /// The procedure that takes the place of a fault, if one does.
    pub(super) procedure: Option<Procedure>,
    pub(super) verb: &'static Verb,
    /// The replicas that may get the fault.
    pub(super) hosts: Vec<HostIx>,
    pub(super) is_of_dependency: bool,
    /// See [`Purpose::is_optional`].
    pub(super) is_optional: bool,
    /// The hosts that have to lose power together with the service, for a shared volume to lose anything.
    pub(super) volume_sharers: Vec<HostIx>,
    /// One of those that the file does not allow to lose power. `volume_sharers` is empty then.
    pub(crate) spared_sharer: Option<String>,
    /// The steady calls of the survey that came from the service or went to it.
    pub(super) calls: Vec<ServiceCall>,
    /// How many points it goes through. 0 if its faults are not aimed at single points.
    pub(crate) points: usize,
    pub(super) pace: Pace,
    /// Why no drill tries it, if none does.
    pub(crate) obstacle: Option<&'static str>,
}

impl Pair {
    /// The name of its row in the table.
    pub(crate) fn situation(&self) -> String {
        match &self.procedure {
            Some(procedure) => format!("{} {}", self.situation.name, procedure.name),
            None => self.situation.name.to_owned(),
        }
    }

    pub(super) fn purpose(&self) -> Purpose {
        Purpose {
            service: self.service.clone(),
            situation: self.situation(),
            verb: self.verb.id(),
            is_procedure: self.procedure.is_some(),
            is_optional: self.is_optional,
            loses_members: self.situation.course.loses_members(),
            is_silence: self.situation.course == Course::Silence,
            adds_power_loss: self.situation.course.adds_power_loss(),
            ends_with_clients: false,
            calls: self.calls.clone(),
            points: Vec::new(),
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
        let of_situations = SITUATIONS
            .iter()
            .flat_map(|situation| groups.iter().filter_map(move |group| self.pair(situation, group)));
        let procedures = self.like.stack.iter().flat_map(|stack| &stack.procedures);

        of_situations.chain(procedures.filter_map(|procedure| self.pair_of_procedure(procedure))).collect()
    }

    fn pair_of_procedure(self, procedure: &Procedure) -> Option<Pair> {
        let service = self.like.stack.as_ref()?.service_of(procedure.host)?;

        Some(Pair {
            service: service.name.clone(),
            situation: &PROCEDURE,
            procedure: Some(procedure.clone()),
            verb: self.words.find(VerbId::Run)?,
            hosts: vec![procedure.host],
            is_of_dependency: false,
            is_optional: false,
            volume_sharers: Vec::new(),
            spared_sharer: None,
            calls: Vec::new(),
            points: 0,
            pace: Pace { strikes: 1, turns: Company::ALL.len() as u64 },
            obstacle: None,
        })
    }

    /// The pairs that get drills, and the seeds of those.
    pub(crate) fn schedule(self) -> (Vec<Pair>, Schedule) {
        let mut pairs = self.pairs();
        pairs.retain(|pair| pair.obstacle.is_none());
        // Neighbours in this list get turns that are far apart, so services alternate.
        pairs.order_by_key(|pair| pair.hosts[0]);

        let turns: Vec<u64> = pairs.iter().map(|pair| pair.pace.turns).collect();
        let schedule = Schedule::new(&turns, pairs.iter().any(|pair| pair.is_of_dependency));
        (pairs, schedule)
    }

    /// The hosts whose rare file operations are worth a long run: those under test that have data, and may crash.
    pub(crate) fn ageing_hosts(self) -> Vec<HostIx> {
        let has_steady_load = self.survey.is_some_and(|survey| survey.activity.short_work.is_none());
        let has_time =
            self.tuning.age.map_or(self.like.may_run_longer && has_steady_load, |age| !age.is_zero());

        let groups = self.groups();
        let has_data =
            |group: &&Group<'_>| self.holds(Condition::WritesData, group) || self.holds_data(group, &groups);
        let is_asked_for = self.tuning.age.is_some();
        let tested = groups.iter().filter(|group| has_time && self.holds(Condition::Tested, group));

        let may_go_down = |host: &HostIx| {
            let is_allowed = |verb| {
                self.tuning.admits(verb, *host)
                    && self.like.stack.as_ref().is_none_or(|stack| stack.admits(verb, *host))
            };
            is_allowed(VerbId::Kill) || is_allowed(VerbId::Crash)
        };
        tested
            .filter(|group| is_asked_for || has_data(group))
            .flat_map(|group| group.hosts.clone())
            .filter(may_go_down)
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

        let is_of_dependency = self.holds(Condition::Dependency, group);
        let points_of = |hosts: &[HostIx]| self.count_points(situation.concern, hosts, is_of_dependency);
        if situation.concern.needs_points() && points_of(&group.hosts) == 0 {
            return None;
        }

        // A database keeps the locks of a caller that has lost power for hours, whatever the caller's migrations are like.
        let mut names = situation.verbs.to_vec();
        if situation.course == Course::FirstStart
            && group.service.is_some_and(|service| self.first_start(service).sends > 0)
        {
            names.sort_by_key(|verb| *verb == VerbId::Kill);
        }

        let mut verbs = names.iter().filter_map(|verb| self.words.find(*verb));
        let allowed = verbs.clone().find(|verb| !self.targets(situation, verb, group).is_empty());
        let verb = allowed.or_else(|| verbs.next())?;
        let hosts = self.targets(situation, verb, group);

        let is_optional = self.is_optional(verb, group);
        let is_admitted = |host: &HostIx| {
            is_optional || self.like.stack.as_ref().is_none_or(|stack| stack.admits(verb.id(), *host))
        };
        let obstacle = match group.service {
            Some(service) if verb.id().is_opt_in() && !service.fails_over && !is_optional => {
                Some("add `failover = true` to the service")
            }
            Some(service) if verb.id() == VerbId::ReadOnly && !service.has_read_only_mode() => {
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
            _ if situation.concern.needs_points() && points_of(&hosts) == 0 => Some("`targets` rules it out"),
            _ if situation.course == Course::Silence && !self.like.may_run_longer => {
                Some("it needs a file without `time_limit`")
            }
            // Only that rule judges it, and excuses the exits during it.
            _ if situation.course == Course::Silence
                && self.survey.and_then(|survey| survey.resumes(self.like)).is_none() =>
            {
                Some("it needs the rule `resumes`")
            }
            _ if situation.course == Course::WithoutLoad && !self.may_suspend_clients() => {
                Some("`faults` or `targets` does not allow pausing the clients")
            }
            _ => None,
        };
        let points = points_of(&hosts);
        let pace = self.pace(situation, &hosts, points, is_of_dependency);

        let mut volume_sharers = if situation.replicas == Replicas::Machine {
            self.volume_sharers(group).to_vec()
        } else {
            Vec::new()
        };
        let may_lose_power = |host: &HostIx| {
            self.tuning.admits(VerbId::Kill, *host)
                && self.like.stack.as_ref().is_none_or(|stack| stack.admits(VerbId::Kill, *host))
        };
        let spared = volume_sharers.iter().copied().find(|host| !may_lose_power(host));
        if spared.is_some() {
            volume_sharers.clear();
        }

        Some(Pair {
            service: group.name.to_owned(),
            situation,
            procedure: None,
            verb,
            hosts,
            is_of_dependency,
            is_optional,
            volume_sharers,
            spared_sharer: spared
                .filter(|_| !self.is_disposable(group))
                .map(|host| self.like.name_of(host).to_owned()),
            calls: self.steady_calls(group.name),
            points,
            pace,
            obstacle,
        })
    }

    fn count_points(self, concern: Concern, hosts: &[HostIx], is_dependency: bool) -> usize {
        let Some(survey) = self.survey.filter(|_| !hosts.is_empty()) else { return 0 };
        if concern == Concern::RareCalls {
            return survey.rare_points_of(hosts).len();
        }

        Work { survey, stack: self.like.stack.as_ref(), hosts, is_dependency }.points(concern).len()
    }

    /// The points of a pair in words, in the order of their positions.
    pub(crate) fn point_names(self, pair: &Pair) -> Vec<String> {
        let Some(survey) = self.survey.filter(|_| pair.points > 0) else { return Vec::new() };

        let concern = pair.situation.concern;
        let mut names: Vec<String> = if concern == Concern::RareCalls {
            survey.rare_points_of(&pair.hosts).iter().map(|point| point.describe(self.like)).collect()
        } else {
            let stack = self.like.stack.as_ref();
            let work = Work { survey, stack, hosts: &pair.hosts, is_dependency: pair.is_of_dependency };
            work.points(concern).into_iter().map(|point| point.describe(self.like)).collect()
        };
        assert_eq!(names.len(), pair.points);

        self.like.secrets().mask_all(names.iter_mut());
        names
    }

    fn pace(self, situation: &Situation, hosts: &[HostIx], points: usize, is_dependency: bool) -> Pace {
        // A few requests, or a drill of a fixed length, leave no room for more strikes than usual.
        let has_short_work = self.survey.is_some_and(|survey| survey.activity_of(hosts).short_work.is_some());
        let has_room = !has_short_work && self.like.may_run_longer;
        let most = if is_dependency && situation.course == Course::AgainInRecovery {
            DEPENDENCY_RESTARTS
        } else if has_room {
            situation.strikes.max(situation.strikes_max)
        } else {
            situation.strikes
        };
        let most = self
            .tuning
            .intensity
            .and_then(|intensity| u32::try_from(intensity).ok())
            .map_or(most, |intensity| intensity.min(most));

        Pace::new(situation, points, most)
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

    /// Whether a fault is tried without the file's consent. A user who has chosen faults gets only those.
    fn is_optional(self, verb: &Verb, group: &Group<'_>) -> bool {
        let Some((stack, service)) = self.like.stack.as_ref().zip(group.service) else { return false };
        let is_possible =
            verb.id() == VerbId::Failover || verb.id() == VerbId::ReadOnly && service.has_read_only_mode();

        is_possible
            && service.tries_failover
            && !self.tuning.names_faults()
            && stack.admits(VerbId::Kill, group.hosts[0])
    }

    fn targets(self, situation: &Situation, verb: &Verb, group: &Group<'_>) -> Vec<HostIx> {
        let mut hosts = group.hosts.clone();
        hosts.retain(|host| self.tuning.admits(verb.id(), *host));

        if let Some(stack) = &self.like.stack {
            hosts.retain(|host| stack.admits(verb.id(), *host) || self.is_optional(verb, group));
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
                    |host: &HostIx| stack.is_none_or(|stack| !stack.keeps_links(VerbId::Isolate, *host));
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
            Condition::HasFirstStart if self.like.has_setup() => {
                !is_dependency
                    && service.is_some_and(|service| self.first_start(service) != FirstStart::default())
            }
            Condition::HasFirstStart => true,
            Condition::HasClientPrograms => {
                stack.is_some_and(|stack| stack.client_programs().next().is_some())
            }
        }
    }

    /// What a service does before it is first ready. Only a built-in client notices whatever a broken migration leaves behind.
    fn first_start(self, service: &Service) -> FirstStart {
        let is_judged = self.like.stack.as_ref().is_some_and(|stack| !stack.built_in.is_empty());
        let work = self.survey.filter(|_| is_judged).and_then(|survey| survey.work_of(&service.name));
        work.map(|work| work.first_start).unwrap_or_default()
    }

    /// A client that lists its own `faults` gets no others.
    fn may_suspend_clients(self) -> bool {
        let Some(stack) = &self.like.stack else { return false };

        stack.client_programs().all(|client| {
            let is_allowed = |host: &HostIx| {
                self.tuning.admits(VerbId::Pause, *host)
                    && (client.table.get("faults").is_none() || stack.admits(VerbId::Pause, *host))
            };
            client.hosts.iter().all(is_allowed)
        })
    }
}
