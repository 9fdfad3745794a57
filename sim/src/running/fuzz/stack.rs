//! Fits a random drill to a stack: its faults go where the file allows them, some to roles, and its commands come between.

use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::draw::{Draw, Planned, at};
use crate::model::scenario::stack::{Offered, Role, Stack};
use crate::model::scenario::{
    ANSWERS, Action, Dialect, DrillSpec, Pattern, Start, Step, Subject, Target, Trigger, Value, VerbId,
};

/// The commands of the file. A fault may keep them from succeeding.
pub(super) fn offered(stack: &Stack, words: &Dialect) -> impl Iterator<Item = Action> {
    stack.commands.iter().filter_map(|Offered { command, on }| {
        let run = Action::new(words.find(VerbId::Run)?);
        Some(run.with("on", on.clone()).with("command", &**command).with("may_fail", Value::Truth(true)))
    })
}

/// Each of them up to twice.
pub(super) fn commands(
    stack: &Stack,
    seed: u64,
    words: &Dialect,
    (calm_ms, limit_ms): (u64, u64),
) -> Vec<Planned> {
    let mut draw = Draw { rng: Seed::from_u64(seed).fork("commands").rng(), words };
    let mut planned = Vec::new();
    for action in offered(stack, words) {
        for _ in 0..draw.between((0, 2)) {
            planned.push((draw.between((calm_ms, limit_ms - limit_ms / 10)), None, action.clone()));
        }
    }
    planned
}

/// Gives each step targets that may have its fault, and leaves it out if there is none.
pub(super) fn aim(drill: &mut DrillSpec, stack: &Stack, words: &Dialect) {
    let mut draw = Draw { rng: Seed::from_u64(drill.seed).fork("stack").rng(), words };
    let shift = draw.host(stack.hosts.len()).0;
    drill.steps.retain_mut(|step| {
        step.action.does(VerbId::Run) || aim_step(step, stack, shift, &mut draw).is_some()
    });
}

/// The same for a variation of a drill.
pub(crate) fn fit_to_stack(drill: &mut DrillSpec, words: &Dialect) {
    if let Some(stack) = drill.stack.clone() {
        aim(drill, &stack, words);
        bring_back(drill, words);
    }
}

/// Whoever went down comes back, so that every check can run.
pub(super) fn bring_back(drill: &mut DrillSpec, words: &Dialect) {
    let restart = words
        .find(VerbId::Restart)
        .filter(|_| drill.steps.iter().any(|step| step.action.verb.id().may_take_down()));
    let last = drill.time_limit.saturating_sub(Duration::from_millis(1));
    let restart = restart.filter(|_| drill.steps.last().is_none_or(|step| step.start != Start::At(last)));
    drill.steps.extend(restart.map(|restart| at(last, Action::new(restart).with("target", Target::DOWN))));
}

fn aim_step(
    Step { action, start, .. }: &mut Step<Trigger>,
    stack: &Stack,
    shift: usize,
    draw: &mut Draw<'_>,
) -> Option<()> {
    let (verb, all) = (action.verb.id(), || (0..stack.hosts.len()).map(HostIx));
    let hosts: Vec<HostIx> = all().filter(|host| stack.admits(verb, *host)).collect();
    let roles: Vec<&Role> = stack.roles.iter().filter(|role| role.admits(verb, &hosts)).collect();
    if all().any(|host| !stack.keeps_links(VerbId::Kill, host) && !stack.admits(VerbId::ClockStep, host)) {
        action.args.0.remove("wall");
    }
    let mut event = if let Start::AfterEvent(event, _) = start { Some(event) } else { None };
    if let Some(Trigger::Event(event)) = &mut event
        && event.event == ANSWERS.name
        && stack.driver.is_none()
    {
        *event = Pattern { event: "log", about: Subject::Text(String::new()), on: None };
    }
    for target in action.args.targets_mut().filter(|target| **target != Target::DOWN) {
        let is_one = target.hosts().len() == 1;
        if !roles.is_empty() && (hosts.is_empty() || is_one && draw.one_in(3).is_some()) {
            *target = Target::Symbol(draw.one_of(&roles).name.clone().into());
            continue;
        }
        // The same host in each step, as a restart has to follow the fault whose damage it shows.
        let instead =
            hosts[(target.hosts().first().map_or(0, |host| host.0) + shift).checked_rem(hosts.len())?];
        if let Target::Hosts(named) = target {
            named.retain(|host| hosts.contains(host));
            if named.is_empty() || verb == VerbId::Partition && named.len() == hosts.len() {
                *named = vec![instead];
            } else if is_one && verb != VerbId::Partition && draw.one_in(8).is_some() {
                named.clone_from(&stack.service_of(named[0])?.hosts);
                named.retain(|host| hosts.contains(host));
            }
        } else if let Some(event) = event.as_mut().filter(|_| *target == Target::THERE) {
            event.watch_only(instead);
        }
    }
    if action.args.0.contains_key("from") && action.args.0.get("from") == action.args.0.get("to") {
        action.args.0.insert("to", Target::ALL.into());
    }
    action.objection(stack.hosts.len()).is_none().then_some(())
}
