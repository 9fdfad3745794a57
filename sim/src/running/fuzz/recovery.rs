//! Keeps an edited drill fair: a system cannot be blamed for a host that the drill leaves down.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::HostIx;

use super::draw::{GONE_AFTER, at};
use super::spare::may_lack_quorum;
use super::time_limit::end_in_time;
use crate::model::scenario::{
    Action, Dialect, DrillSpec, Start, Step, StepIx, Target, Trigger, VerbId, without_steps,
};

/// Which hosts have to run at the end of a drill.
pub(crate) struct Recovery {
    pub(crate) dialect: Dialect,
    /// Whether some hosts end by themselves. They need all others, and `restart = "down"` would start them again.
    pub(crate) has_clients: bool,
}

impl Recovery {
    /// Whether a host that the checks need may be down at the end.
    pub(crate) fn is_missing_from(&self, drill: &DrillSpec) -> bool {
        let needs_all = drill.is_stack() || self.has_clients;
        !left_down(drill).is_empty() && (needs_all || may_lack_quorum(drill, &self.dialect))
    }

    /// The drill with a last step that starts those hosts, if there are any.
    pub(crate) fn complete(&self, drill: &DrillSpec) -> DrillSpec {
        // Nothing fires at the time limit.
        let mut drill = without_steps(drill, |index| moment(&drill.steps[index]) < Some(drill.time_limit));
        let Some(restart) = self.dialect.find(VerbId::Restart).filter(|_| self.is_missing_from(&drill))
        else {
            return drill;
        };

        // A host that gave up must not meet the same fault when it starts.
        for step in drill.steps.iter_mut().filter(|step| step.action.verb.lasts() && step.every.is_none()) {
            if step.action.verb.id().may_give_up() {
                step.lasts.get_or_insert(drill.time_limit);
            }
        }
        end_in_time(&mut drill, &self.dialect);

        let named: Option<Vec<HostIx>> = left_down(&drill).into_iter().collect();
        let target =
            named.filter(|_| self.has_clients && !drill.is_stack()).map_or(Target::DOWN, Target::Hosts);
        let last = drill.steps.iter().filter_map(moment).fold(drill.end_of_breakpoints(), Duration::max);
        let mut step = at(last, Action::new(restart).with("target", target));

        // A step at the time limit would keep the drill from ending early.
        if drill.ends_after.is_some() {
            step.start = Start::AfterStep(StepIx(drill.steps.len() - 1), GONE_AFTER);
        }
        drill.steps.push(step);
        drill
    }
}

const fn moment(step: &Step<Trigger>) -> Option<Duration> {
    if let Start::At(at) = step.start { Some(at) } else { None }
}

/// The hosts that a step may take down, and that no later step is sure to start. `None` stands for those of a symbol.
fn left_down(drill: &DrillSpec) -> BTreeSet<Option<HostIx>> {
    let mut down = BTreeSet::new();

    for (index, step) in drill.steps.iter().enumerate() {
        let verb = step.action.verb.id();
        if !verb.may_take_down() || verb == VerbId::Kill && step.lasts.is_some() {
            continue;
        }

        // A restart by name also cuts short a host that is still on its way down.
        let is_in_time = |restart: &Step<Trigger>, is_by_name: bool| {
            let fault_ends = moment(step).filter(|_| step.every.is_none()).and_then(|at| match step.lasts {
                Some(lasts) => Some(at + lasts),
                None => (!step.action.verb.lasts()).then_some(at),
            });
            let is_certain = is_by_name || verb == VerbId::Kill;
            let earliest = fault_ends.filter(|_| is_certain).unwrap_or(Duration::MAX);
            let ends_drill = drill.ends_after.is_some()
                && drill.steps.last().is_some_and(|last| std::ptr::eq(last, restart))
                && matches!(restart.start, Start::AfterStep(_, delay) if delay >= GONE_AFTER);
            ends_drill || moment(restart) >= Some(earliest.min(drill.end_of_breakpoints()))
        };
        let comes_back = |host: &Option<HostIx>| {
            drill.steps[index..].iter().filter(|later| later.action.does(VerbId::Restart)).any(|restart| {
                let is_for = |symbol| restart.action.args.targets().any(|target| *target == symbol);
                let is_by_name =
                    is_for(Target::ALL) || restart.action.args.named().any(|it| Some(it) == *host);
                (is_by_name || is_for(Target::DOWN)) && is_in_time(restart, is_by_name)
            })
        };

        let hosts = step.action.args.hosts("target");
        let struck = hosts.iter().copied().map(Some).chain(hosts.is_empty().then_some(None));
        down.extend(struck.filter(|host| !comes_back(host)));
    }

    // A host that may be down for another reason than `kill` is no lost member.
    let has_only_kills = drill
        .steps
        .iter()
        .all(|step| step.action.does(VerbId::Kill) || !step.action.verb.id().may_take_down());
    if let Some(stack) = &drill.stack
        && has_only_kills
        && !down.contains(&None)
    {
        for host in stack.lost_members(|host| down.contains(&Some(host))) {
            down.remove(&Some(host));
        }
    }
    down
}
