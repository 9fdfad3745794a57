//! Negative controls: drills that do certain harm to one service, to learn whether the checks of a file would notice it.
//!
//! Absent: a hang of a service that is in `[resumes]`. Each drill shows directly whether such a service has answered after its faults.
//!
//! Spec: docs/reference/stacks.md, Controls.

use std::ops::Range;
use std::time::Duration;

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use super::draw::at;
use super::draw::millis;
use super::rota::{CellPlan, Group, Rota};
use super::settings::clients;
use super::stack::{bring_back, offered};
use super::survey::{OBSERVED_MAX, Phase};
use crate::model::file::Table;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::stack::{Faults, Section};
use crate::model::scenario::{Action, DrillSpec, Operation, Step, Target, Trigger, Value, VerbId};

const MILLISECOND: Duration = Duration::from_millis(1);
/// Workers are paused for this long before a loss of data, so that a queue has something to lose.
const BACKLOG: Duration = Duration::from_secs(2);
/// A hang never ends, so the long recovery that a dependency gets would only cost time.
const HANG_NOTICED_WITHIN: Duration = Duration::from_secs(60);

/// What a control does to all replicas of its service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Harm {
    /// They lose their memory, and what they have written since the set-up.
    DataLoss,
    /// They keep their ports open, and do nothing any more.
    Hang,
}

/// How much data a control loses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    /// The beginning of the work is kept. Clients often create an account or a table then, and without that even a check fails
    /// that reads nothing back.
    LaterWrites,
    AllWrites,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Control {
    pub(crate) service: String,
    pub(crate) harm: Harm,
}

impl Group<'_> {
    fn control(&self, harm: Harm) -> Control {
        Control { service: self.name.to_owned(), harm }
    }

    fn is_service(&self) -> bool {
        self.service.is_none_or(|service| service.section == Section::Service)
    }
}

impl<'a> Rota<'a> {
    /// The controls that the cell of a cell depends on. At least one of each list has to be noticed.
    pub(crate) fn controls(self, cell: &CellPlan) -> Vec<Vec<Control>> {
        let groups = self.groups();
        // Nobody knows which service a procedure acts on.
        if cell.procedure.is_some() {
            let holders = groups.iter().filter(|group| self.holds_data(group, &groups));
            let losses: Vec<Control> = holders.map(|group| group.control(Harm::DataLoss)).collect();
            return if losses.is_empty() { Vec::new() } else { vec![losses] };
        }

        // A race is compared with its own serial orders, so it depends on no other check.
        if cell.has_races() {
            return Vec::new();
        }

        let Some(own) = groups.iter().find(|group| group.name == cell.service) else { return Vec::new() };
        let mut lists = Vec::new();

        if !cell.situation.tests_reconnection {
            let mut holders =
                if self.holds_data(own, &groups) { vec![own] } else { self.downstream(own, &groups) };
            holders.retain(|group| self.holds_data(group, &groups));
            lists.push(holders.iter().map(|group| group.control(Harm::DataLoss)).collect());
        }

        // A fault of one service also tests the workers that call it, unless the file keeps all faults away from those.
        let is_tested = |group: &&Group<'_>| {
            let stack = self.like.stack.as_ref();
            stack.is_none_or(|stack| Faults::verbs().any(|verb| stack.admits(verb, group.hosts[0])))
        };
        let callers = groups.iter().filter(|group| self.keeps_calling(group, own)).filter(is_tested);
        for group in std::iter::once(own).chain(callers).filter(|group| self.may_hang_unseen(group)) {
            lists.push(vec![group.control(Harm::Hang)]);
        }

        lists.retain(|list: &Vec<Control>| !list.is_empty());
        lists
    }

    pub(super) fn calls(self, caller: &Group<'_>, callee: &Group<'_>) -> bool {
        let work = self.survey.and_then(|survey| survey.work_of(callee.name));
        work.is_some_and(|work| work.callers.iter().any(|span| caller.hosts.contains(&span.host)))
    }

    fn keeps_calling(self, caller: &Group<'_>, callee: &Group<'_>) -> bool {
        self.survey
            .is_some_and(|survey| survey.steady_callees(&caller.hosts).iter().any(|name| name == callee.name))
    }

    /// The services that a group calls, directly or through others.
    fn downstream<'g>(self, group: &'g Group<'a>, groups: &'g [Group<'a>]) -> Vec<&'g Group<'a>> {
        let mut reached = vec![group];
        let mut visited = 0;
        while let Some(caller) = reached.get(visited).copied() {
            visited += 1;
            for callee in groups.iter().filter(|callee| self.calls(caller, callee)) {
                if reached.iter().all(|known| known.name != callee.name) {
                    reached.push(callee);
                }
            }
        }
        reached.split_off(1)
    }

    pub(super) fn holds_data(self, group: &Group<'_>, groups: &[Group<'_>]) -> bool {
        // What an outside service has received is judged by its calls, and nobody reads it back.
        let is_sink = group
            .service
            .is_some_and(|service| service.outside.is_some() || service.effects.delivery.is_some());
        if !group.is_service() || self.is_disposable(group) || is_sink {
            return false;
        }
        let Some(survey) = self.survey else { return true };

        let changes =
            [Operation::Write, Operation::Sync, Operation::Create, Operation::Rename, Operation::Truncate];
        let mut points = changes.into_iter().flat_map(|change| survey.points_of(&group.hosts, change));
        if points.any(|point| point.phase == Phase::Service) {
            return true;
        }

        // A service that takes more than reads, and passes nothing on, can only keep it in its memory.
        let is_asked = match survey.work_of(group.name) {
            Some(work) => !work.callers.is_empty(),
            None => !clients(self.like).is_empty(),
        };
        let mut requests =
            survey.usual_requests.iter().filter(|request| request.listener.service == group.name).peekable();
        let is_only_read = requests.peek().is_some() && requests.all(|request| request.is_read);
        let calls_others = groups.iter().any(|other| self.calls(group, other));

        (is_asked || survey.has_history) && !is_only_read && !calls_others
    }

    fn may_hang_unseen(self, group: &Group<'_>) -> bool {
        let resumes = self.survey.and_then(|survey| survey.resumes(self.like));
        group.is_service() && resumes.is_none_or(|resumes| !resumes.has_service(group.name))
    }

    /// The drill of a control. Like the survey, it has the file's seed, and runs each command that the file offers.
    pub(crate) fn control_drill(self, control: &Control, extent: Extent) -> DrillSpec {
        let groups = self.groups();
        let group =
            groups.iter().find(|group| group.name == control.service).expect("a control is of a group");

        let limit = self.like.time_limit.min(OBSERVED_MAX);
        let short_work = self.survey.and_then(|survey| survey.activity_of(&group.hosts).short_work.clone());
        let work = short_work.clone().unwrap_or(Duration::ZERO..=limit);
        let within_work = |percent: u32| *work.start() + (*work.end() - *work.start()) * percent / 100;
        let commands = self.like.stack.iter().flat_map(|stack| offered(stack, self.words));
        let mut steps: Vec<_> = commands.map(|command| (limit / 2, command, None)).collect();

        let mut drill = DrillSpec {
            time_limit: limit,
            fails: None,
            resumes: None,
            shared_until: None,
            ends_after: None,
            expects: Vec::new(),
            ..self.like.clone()
        };
        match control.harm {
            Harm::DataLoss => {
                let after_work = short_work.map_or(Duration::ZERO, |work| *work.end() + MILLISECOND * 100);
                let moment = after_work.max(limit * 3 / 4).min(limit.saturating_sub(MILLISECOND * 4));
                let kept_until =
                    if extent == Extent::LaterWrites { within_work(30).min(moment) } else { Duration::ZERO };
                steps.extend(self.lose_data(group, &groups, kept_until..moment));
            }
            Harm::Hang => {
                let moment = within_work(40);
                steps.extend(self.action(VerbId::Hang, &group.hosts).map(|hang| (moment, hang, None)));

                drill.resumes = self.survey.and_then(|survey| survey.resumes(self.like));
                drill.settle_within =
                    drill.settle_within.or(drill.slow_recovery_limit().and(Some(HANG_NOTICED_WITHIN)));
            }
        }

        steps.order_by_key(|(moment, ..)| *moment);
        let whole_millis = |duration| Duration::from_millis(millis(duration));
        let step = |(moment, action, lasts): Planned| Step::<Trigger> {
            lasts: lasts.map(whole_millis),
            ..at(whole_millis(moment), action)
        };
        drill.steps = steps.into_iter().map(step).collect();
        if drill.is_stack() {
            bring_back(&mut drill, self.words);
        }
        drill
    }

    /// During `lost`, the disks report syncs without doing them. A power loss at its end takes all writes of that time back.
    fn lose_data(self, group: &Group<'_>, groups: &[Group<'_>], lost: Range<Duration>) -> Vec<Planned> {
        let moment = lost.end;
        let mut steps = Vec::new();
        let mut add = |moment, action: Option<Action>, lasts| {
            steps.extend(action.map(|action| (moment, action, lasts)))
        };
        let restarts_at = moment + MILLISECOND;
        let ends_at = restarts_at + MILLISECOND;

        let lying_disk = self.action(VerbId::Disk, &group.hosts).map(|disk| disk.with("state", "unsynced"));
        add(lost.start, lying_disk, Some(ends_at - lost.start + MILLISECOND));

        let is_worker = |other: &&Group<'_>| {
            let work = self.survey.and_then(|survey| survey.work_of(other.name));
            work.is_some_and(|work| work.callers.is_empty()) && self.calls(other, group)
        };
        let workers: Vec<HostIx> =
            groups.iter().filter(is_worker).flat_map(|worker| worker.hosts.clone()).collect();
        let pauses_at = moment.saturating_sub(BACKLOG).max(moment / 2);
        add(pauses_at, self.action(VerbId::Pause, &workers), Some(ends_at - pauses_at));

        // A client has to keep its own record of what was accepted.
        let clients = clients(self.like);
        let mut sharers = self.volume_sharers(group).to_vec();
        sharers.retain(|host| !clients.contains(host) && !group.hosts.contains(host));

        let loses_everything = Table::parse("power_loss = \"lost\"").expect("this is a table");
        let restart = self
            .action(VerbId::Restart, &group.hosts)
            .map(|restart| restart.with("config", Value::Config(loses_everything)));
        add(moment, self.action(VerbId::Kill, &[&group.hosts[..], &sharers].concat()), None);
        add(restarts_at, restart, None);
        add(restarts_at, self.action(VerbId::Restart, &sharers), None);
        steps
    }

    /// `None` without hosts.
    fn action(self, verb: VerbId, hosts: &[HostIx]) -> Option<Action> {
        let verb = self.words.find(verb).filter(|_| !hosts.is_empty())?;
        Some(Action::new(verb).with("target", Target::Hosts(hosts.to_vec())))
    }
}

/// The moment of a step, its action, and how long that lasts.
type Planned = (Duration, Action, Option<Duration>);
