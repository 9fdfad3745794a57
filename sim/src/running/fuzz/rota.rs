//! Which [situations](super::situations) concern which service. The [schedule](super::schedule) gives those cells their seeds.

use std::time::Duration;

use firedrill_world::HostIx;

use super::backend::Backend;
use super::points::Work;
use super::procedures::ProcedureMode;
use super::schedule::{Pace, Rest, Schedule};
use super::settings::HostSettings;
use super::situations::{
    Concern, Condition, Course, Length, LinkFault, POWER_LOSS, PROCEDURE, Replicas, SITUATIONS, Situation,
};
use super::survey::{Phase, Survey};
use crate::model::ordering::OrderByKey;
use crate::model::record::FirstStart;
use crate::model::scenario::stack::{Procedure, Section, Service};
use crate::model::scenario::{
    Dialect, DrillSpec, Facility, FuzzOptions, Operation, Purpose, Race, ServiceCall, VERBS, Verb, VerbId,
};

/// A file with a shorter `time_limit` has its long faults shortened.
const EXTENSION_MAX: Duration = Duration::from_secs(140);
/// How often a drill takes a dependency down. The start of a server can cost more than all the rest of a drill.
const DEPENDENCY_RESTARTS: u32 = 3;

/// A test is short, and its clients often have few retries.
const STRIKES_IN_TEST_MAX: u32 = 4;

/// A service and a situation that concerns it: one cell of the table, and how its drills are drawn.
pub(crate) struct CellPlan {
    pub(crate) service: String,
    pub(super) situation: &'static Situation,
    /// The procedure that takes the place of a fault, if one does.
    pub(super) procedure: Option<Procedure>,
    pub(super) verb: &'static Verb,
    /// The fault of links that stands for the situation, if one does.
    pub(super) on_links: Option<LinkFault>,
    /// The points that it goes through on this back end.
    pub(super) concern: Concern,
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

impl CellPlan {
    /// The name of its row in the table.
    pub(crate) fn situation(&self) -> String {
        match &self.procedure {
            Some(procedure) => format!("{} {}", self.situation.name, procedure.name),
            None => self.situation.name.to_owned(),
        }
    }

    pub(crate) const fn has_races(&self) -> bool {
        matches!(self.situation.course, Course::Race(_))
    }

    pub(super) const fn course(&self) -> Course {
        if self.on_links.is_some() { Course::AtWork } else { self.situation.course }
    }

    pub(super) const fn replicas(&self) -> Replicas {
        if self.on_links.is_some() { Replicas::Varying } else { self.situation.replicas }
    }

    /// A link has to stay cut for a while to lose a message.
    pub(super) const fn length(&self) -> Length {
        if self.on_links.is_some() { Length::Sustained } else { self.situation.length }
    }

    /// Whether its fault may come at a rare call without an aged cell of its own.
    pub(super) fn fits_rare_call(&self) -> bool {
        let is_single = matches!(self.course(), Course::AtWork | Course::ThenPowerLoss);
        is_single && !self.is_optional && !self.is_of_dependency && !self.verb.id().takes_down()
    }

    pub(super) fn purpose(&self, backend: Backend<'_>) -> Purpose {
        Purpose {
            service: self.service.clone(),
            situation: self.situation(),
            verb: self.verb.id(),
            is_procedure: self.procedure.is_some(),
            is_optional: self.is_optional,
            loses_members: self.situation.course.loses_members(),
            is_silence: self.situation.course == Course::Silence,
            adds_power_loss: self.situation.course.adds_power_loss(),
            ends_with_clients: backend.test().is_some(),
            calls: self.calls.clone(),
            points: Vec::new(),
            races: Vec::new(),
        }
    }
}

/// Hosts that run the same program.
pub(super) struct Group<'a> {
    pub(super) name: &'a str,
    pub(super) hosts: Vec<HostIx>,
    pub(super) service: Option<&'a Service>,
}

/// What decides the cells of a campaign.
#[derive(Clone, Copy)]
pub(crate) struct Rota<'a> {
    pub(crate) like: &'a DrillSpec,
    pub(crate) words: &'a Dialect,
    pub(crate) tuning: &'a FuzzOptions,
    /// Without one, every service is assumed to use the network and its disk.
    pub(crate) survey: Option<&'a Survey>,
}

impl<'a> Rota<'a> {
    /// All cells in the order of a report, including those that the file rules out.
    pub(crate) fn cells(self) -> Vec<CellPlan> {
        if self.backend().test().is_some_and(|rules| !rules.has_points) {
            return Vec::new();
        }

        let groups = self.groups();
        let of_situations = SITUATIONS
            .iter()
            .flat_map(|situation| groups.iter().filter_map(move |group| self.cell(situation, group)));
        let procedures = self.like.stack.iter().flat_map(|stack| &stack.procedures);
        let of_procedures = procedures.filter_map(|procedure| self.cell_of_procedure(procedure));

        of_situations.chain(self.cells_of_concurrency(&groups)).chain(of_procedures).collect()
    }

    fn cell_of_procedure(self, procedure: &Procedure) -> Option<CellPlan> {
        let service = self.like.stack.as_ref()?.service_of(procedure.host)?;

        Some(CellPlan {
            service: service.name.clone(),
            situation: &PROCEDURE,
            procedure: Some(procedure.clone()),
            verb: self.words.find(VerbId::Run)?,
            on_links: None,
            concern: Concern::Nothing,
            hosts: vec![procedure.host],
            is_of_dependency: false,
            is_optional: false,
            volume_sharers: Vec::new(),
            spared_sharer: None,
            calls: Vec::new(),
            points: 0,
            pace: Pace { strikes: 1, turns: ProcedureMode::ALL.len() as u64 },
            obstacle: None,
        })
    }

    /// The cells that get drills, and the seeds of those.
    pub(crate) fn schedule(self) -> (Vec<CellPlan>, Schedule) {
        let mut cells = self.cells();
        cells.retain(|cell| cell.obstacle.is_none());
        // Neighbours in this list get turns that are far apart, so services alternate.
        cells.order_by_key(|cell| cell.hosts[0]);

        let turns: Vec<u64> = cells.iter().map(|cell| cell.pace.turns).collect();
        let rare_points = self
            .survey
            .filter(|_| cells.iter().any(CellPlan::fits_rare_call))
            .map_or(0, |survey| survey.rare_points.len());
        let has_dependency = cells.iter().any(|cell| cell.is_of_dependency);
        let is_replicated = cells.iter().any(|cell| cell.hosts.len() > 1);
        let of_faults = cells.iter().filter(|cell| !cell.course().is_concurrency()).count();
        let rest = Rest::new(self.backend(), of_faults, has_dependency, is_replicated, rare_points);
        let schedule = Schedule::new(&turns, rest);
        (cells, schedule)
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

        let may_go_down =
            |host: &HostIx| self.admits(VerbId::Kill, *host) || self.admits(VerbId::Crash, *host);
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

    fn cell(self, situation: &'static Situation, group: &Group<'_>) -> Option<CellPlan> {
        if !situation.conditions.iter().all(|condition| self.holds(*condition, group)) {
            return None;
        }

        let backend = self.backend();
        // No replica is the busiest in every seed.
        if backend.merges_replicas() && situation.course == Course::LoseBusiest {
            return None;
        }

        let on_links = situation.on_links.filter(|_| !backend.sees_exchanges());
        let concern = self.concern(situation);
        let is_of_dependency = self.holds(Condition::Dependency, group);
        let points_of = |hosts: &[HostIx]| self.count_points(concern, hosts, is_of_dependency);
        if concern.needs_points() && points_of(&group.hosts) == 0 {
            return None;
        }

        let verb = self.choose_verb(situation, on_links.map_or(situation.verbs, LinkFault::verbs), group)?;
        let mut hosts = self.targets(situation, verb, group);
        let obstacle_in_test = self.obstacle_in_test(situation, verb, &hosts);
        hosts.retain(|host| self.has_facility_for(verb.id(), *host));

        let is_optional = self.is_optional(verb, group);
        let is_admitted = |host: &HostIx| {
            is_optional || self.like.stack.as_ref().is_none_or(|stack| stack.admits(verb.id(), *host))
        };
        let obstacle = match group.service {
            _ if obstacle_in_test.is_some() => obstacle_in_test,
            // Nobody expects a provider to behave like a managed database.
            Some(service) if verb.id().is_opt_in() && service.outside.is_some() && !service.fails_over => {
                return None;
            }
            Some(service) if verb.id() == VerbId::ReadOnly && !service.has_read_only_mode() => {
                Some("add `read_only_mode` to the service")
            }
            Some(service) if verb.id().is_opt_in() && !service.fails_over && !is_optional => {
                Some("add `failover = true` to the service")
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
            _ if concern.needs_points() && points_of(&hosts) == 0 => Some("`targets` rules it out"),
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
            _ if situation.course == Course::EarlyRequest
                && !hosts.iter().all(|host| self.admits(VerbId::Hold, *host)) =>
            {
                Some("`faults` does not allow `hold`")
            }
            _ => None,
        };
        let points = if obstacle_in_test.is_some() { 0 } else { points_of(&hosts) };
        let pace = match backend {
            Backend::Test(_) => self.pace_in_test(situation, &hosts),
            Backend::Programs | Backend::Machines => self.pace(situation, &hosts, points, is_of_dependency),
        };

        let mut volume_sharers = if situation.replicas == Replicas::Machine {
            self.volume_sharers(group).to_vec()
        } else {
            Vec::new()
        };
        let spared = volume_sharers.iter().copied().find(|host| !self.admits(VerbId::Kill, *host));
        if spared.is_some() {
            volume_sharers.clear();
        }

        Some(CellPlan {
            service: group.name.to_owned(),
            situation,
            procedure: None,
            verb,
            on_links,
            concern,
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

    /// The points that a situation goes through, of those that the back end can see.
    fn concern(self, situation: &Situation) -> Concern {
        match (situation.concern, self.backend().sees_exchanges()) {
            (Concern::Requests | Concern::Replies | Concern::Outline, false) => Concern::Nothing,
            // Code without system calls has no gaps in which a job could run.
            (Concern::Gaps, false) => Concern::Steps,
            (concern, _) => concern,
        }
    }

    /// The first of these verbs that the file allows, or else the first that the back end has.
    fn choose_verb(
        self,
        situation: &Situation,
        verbs: &[VerbId],
        group: &Group<'_>,
    ) -> Option<&'static Verb> {
        let backend = self.backend();
        let mut ids: Vec<VerbId> = verbs.iter().map(|verb| backend.verb_for(*verb)).collect();

        // A database keeps the locks of a caller that has lost power for hours, whatever the caller's migrations are like.
        if situation.course == Course::FirstStart
            && group.service.is_some_and(|service| self.first_start(service).sends > 0)
        {
            ids.sort_by_key(|verb| *verb == VerbId::Kill);
        }
        // Unlike `isolate`, a partition can leave a replica some of its clients.
        if backend.test().is_some() {
            ids.sort_by_key(|verb| *verb == VerbId::Isolate);
        }

        let mut verbs = ids.iter().filter_map(|verb| self.words.find(*verb));
        let allowed = verbs.clone().find(|verb| !self.targets(situation, verb, group).is_empty());
        let is_missed =
            |verb: &&Verb| ids.contains(&verb.id()) && backend.explain_lack_of(verb.id()).is_some();
        allowed.or_else(|| verbs.next()).or_else(|| VERBS.iter().find(is_missed))
    }

    /// Why a turmoil test cannot have a situation. `hosts` are those that it allows to get the fault.
    fn obstacle_in_test(self, situation: &Situation, verb: &Verb, hosts: &[HostIx]) -> Option<&'static str> {
        let rules = self.backend().test()?;
        let lacks_facility = !hosts.iter().any(|host| self.has_facility_for(verb.id(), *host));

        if let Some(reason) = self.backend().explain_lack_of(verb.id()) {
            Some(reason)
        } else if hosts.is_empty() {
            Some("`spare`, `faults` or `targets` rules it out")
        } else if situation.name == POWER_LOSS && !rules.loses_power {
            Some("`crashes_close_connections` rules it out")
        } else if lacks_facility {
            verb.id().properties().needs.map(Facility::advice)
        } else {
            None
        }
    }

    /// A drill of a test strikes one occasion of one point. A second strike would miss its count.
    fn pace_in_test(self, situation: &Situation, hosts: &[HostIx]) -> Pace {
        let survey = self.survey.expect("a test has a survey");
        let work = Work { survey, stack: None, hosts, is_dependency: false };
        let points = work.points(self.concern(situation));
        let occasions: usize = points.iter().map(|point| point.routine.occasions.len()).sum();

        let most =
            self.tuning.intensity.and_then(|most| u32::try_from(most).ok()).unwrap_or(STRIKES_IN_TEST_MAX);
        let strikes = if points.is_empty() { situation.strikes.min(most) } else { 1 };
        // A fault of the disk is tried with a power loss after it, and without one.
        let turns_min = if situation.course == Course::ThenPowerLoss { 2 } else { 1 };
        Pace { strikes, turns: (occasions as u64).clamp(turns_min, situation.turns_max_if_cheap()) }
    }

    fn count_points(self, concern: Concern, hosts: &[HostIx], is_dependency: bool) -> usize {
        let Some(survey) = self.survey.filter(|_| !hosts.is_empty()) else { return 0 };
        if concern == Concern::RareCalls {
            return survey.rare_points_of(hosts).len();
        }

        Work { survey, stack: self.like.stack.as_ref(), hosts, is_dependency }.points(concern).len()
    }

    /// The points of a cell in words, in the order of their positions.
    pub(crate) fn point_names(self, cell: &CellPlan) -> Vec<String> {
        let Some(survey) = self.survey.filter(|_| cell.points > 0) else { return Vec::new() };

        let concern = cell.concern;
        let mut names: Vec<String> = if cell.has_races() {
            self.races(cell.course()).iter().map(Race::describe).collect()
        } else if concern == Concern::RareCalls {
            survey.rare_points_of(&cell.hosts).iter().map(|point| point.describe(self.like)).collect()
        } else {
            let stack = self.like.stack.as_ref();
            let work = Work { survey, stack, hosts: &cell.hosts, is_dependency: cell.is_of_dependency };
            work.points(concern).into_iter().map(|point| point.describe(self.like, self.backend())).collect()
        };
        assert_eq!(names.len(), cell.points);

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

        // A drill can strike a first start or lose its members only once.
        let strikes_once = situation.course == Course::FirstStart || situation.course.loses_members();
        if strikes_once && self.backend().is_cheap() {
            return Pace { strikes: 1, turns: situation.turns_max_if_cheap() };
        }

        let turns_max =
            if self.backend().is_cheap() { situation.turns_max_if_cheap() } else { situation.turns_max };
        Pace::new(situation, points, most, turns_max)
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
        if self.is_optional(verb, group) {
            hosts.retain(|host| self.tuning.admits(verb.id(), *host));
        } else {
            hosts.retain(|host| self.admits(verb.id(), *host));
        }

        if let Some(stack) = self.like.stack.as_ref().filter(|_| situation.course.loses_members()) {
            // A replica that is the only host of a check is never lost, or that check could not run.
            hosts.retain(|host| stack.checks.iter().all(|check| stack.runs_without(check, &[*host])));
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

    pub(super) fn writes_data(self, group: &Group<'_>) -> bool {
        self.holds(Condition::WritesData, group)
    }

    fn holds(self, condition: Condition, Group { hosts, service, .. }: &Group<'_>) -> bool {
        let stack = self.like.stack.as_ref();
        let is_dependency = service.is_some_and(|service| service.is_dependency);
        let does =
            |operation| self.survey.is_none_or(|survey| survey.points_of(hosts, operation).next().is_some());
        let is_called = || self.survey.is_none_or(|survey| !survey.requests_to(hosts).is_empty());

        let backend = self.backend();
        match condition {
            // It may use a network that the back end does not look into.
            Condition::UsesNetwork | Condition::Calls | Condition::IsCalled | Condition::Replies
                if !backend.sees_exchanges() =>
            {
                self.like.hosts.len() > 1
            }
            // The cell of a test without files says what it needs.
            Condition::WritesData if backend.test().is_some() => true,
            Condition::WritesData if !backend.sees_exchanges() => does(Operation::Write),
            Condition::Replicated if backend.merges_replicas() => {
                self.survey.is_some_and(|survey| survey.has_spare_nodes)
            }
            Condition::HasOpaqueLinks => !backend.sees_exchanges() && self.like.hosts.len() > 1,
            Condition::AnswersHttp => hosts.iter().any(|host| self.answers_http(*host)),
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
