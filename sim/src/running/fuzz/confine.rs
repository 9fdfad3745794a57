//! Holds a drawn drill to what `[fuzz]` allows: its kinds of fault, its targets and its number of faults.

use firedrill_world::{HostIx, Seed};

use super::draw::Draw;
use super::settings::sole_survivors;
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{
    Dialect, DrillSpec, FuzzOptions, Start, Step, Target, Trigger, VerbId, without_steps,
};

pub(crate) fn confine(drill: &mut DrillSpec, tuning: &FuzzOptions, words: &Dialect) {
    let mut draw = Draw { rng: Seed::from_u64(drill.seed).fork("confine").rng(), words };
    let hosts = drill.hosts.len();
    // The same host in each step, as a restart has to follow the fault whose damage it shows.
    let shift = draw.host(hosts).0;
    let mut kept = vec![true; drill.steps.len()];
    let (mut faults, mut down) = (Vec::new(), Vec::new());
    for (ix, step) in drill.steps.iter_mut().enumerate() {
        let verb = step.action.verb.id();
        let (is_restart, named) = (verb == VerbId::Restart, step.action.args.hosts("target").to_vec());
        let ends_a_fault = is_restart
            && (matches!(step.start, Start::AfterStep(..))
                || step.action.args.targets().any(|target| *target == Target::DOWN)
                || !named.is_empty() && named.iter().all(|host| down.contains(host)));
        // A restart stays whatever the options say, but one with `wall` also steps a clock.
        if is_restart && !tuning.draws(VerbId::ClockStep) {
            step.action.args.0.remove("wall");
        }

        if is_restart {
            down.retain(|host| !named.contains(host));
        } else if matches!(verb, VerbId::Kill | VerbId::Crash) {
            down.extend(named);
        }
        if verb.needs_built_in_client() {
            kept[ix] = tuning.draws(verb);
        } else if verb.is_fault() && !ends_a_fault {
            kept[ix] = tuning.draws(verb) && retarget(step, tuning, drill.stack.as_ref(), shift).is_some();
            kept[ix] &= step.action.objection(hosts).is_none();
            faults.extend(kept[ix].then_some(ix));
        }
    }
    while tuning.intensity.is_some_and(|most| faults.len() as u64 > most) {
        let gone = draw.one_of(&faults);
        kept[gone] = false;
        faults.retain(|ix| *ix != gone);
    }
    for (ix, step) in drill.steps.iter().enumerate() {
        // Fitting a step to a stack or to `targets` may have moved it.
        if let Some(survivors) = sole_survivors(drill, &step.action) {
            let is_allowed = |target: &Target| {
                target.symbol().is_none() && target.hosts().iter().all(|host| survivors.contains(host))
            };
            kept[ix] &= step.action.args.targets().all(is_allowed);
        }
        if let Start::AfterStep(fault, _) = step.start {
            kept[ix] &= kept[fault.0];
        }
    }
    if kept.contains(&false) {
        *drill = without_steps(drill, |ix| kept[ix]);
    }
}

/// Makes a step strike none but the targets. Of a link, one end has to be among them.
fn retarget(
    step: &mut Step<Trigger>,
    tuning: &FuzzOptions,
    stack: Option<&Stack>,
    shift: usize,
) -> Option<()> {
    let Some(mut allowed) = tuning.targets.clone() else { return Some(()) };
    allowed.retain(|host| stack.is_none_or(|stack| stack.admits(step.action.verb.id(), *host)));
    let instead = allowed[shift.checked_rem(allowed.len())?];
    let there = if let Start::AfterEvent(trigger, _) = &step.start { trigger.hosts() } else { Vec::new() };
    let is_allowed = |target: &Target| {
        let role = target.symbol().and_then(|name| stack?.role(name));
        let hosts = role
            .map_or(if *target == Target::THERE { &there[..] } else { target.hosts() }, |role| &role.hosts);
        !hosts.is_empty() && hosts.iter().all(|host| allowed.contains(host))
    };
    if !step.action.args.targets().any(is_allowed) {
        let target = step.action.args.targets_mut().next()?;
        let some: Vec<HostIx> = match *target == Target::ALL {
            true => allowed,
            false => target.hosts().iter().copied().filter(|host| allowed.contains(host)).collect(),
        };
        *target = Target::Hosts(if some.is_empty() { vec![instead] } else { some });
    }
    Some(())
}
