//! The classes of faults in a drill of a system.

use firedrill_world::HostIx;

use crate::drill::Driver;
use crate::scenario::stack::{ANY_OF, Faults};
use crate::scenario::{Classifier, DrillSpec, Start, Step, Target, Trigger};

pub(super) fn classifier<S: Driver>(drill: &DrillSpec) -> Classifier<'_, Trigger> {
    let kind = |host| match drill.stack.as_ref().and_then(|stack| stack.service_of(host)) {
        Some(service) if !service.is_shorthand => &service.name,
        // The replicas in a test differ by a number.
        None if S::HAS_FIXED_HOSTS => {
            drill.name_of(host).trim_end_matches(|char: char| !char.is_alphabetic())
        }
        // Shrinking renames other hosts.
        Some(_) | None => "",
    };

    Classifier {
        is_fault: Faults::is_fault,
        kinds: (0..drill.hosts.len()).map(HostIx).map(kind).collect(),
        supervised: S::supervised(drill),
        resolve: Box::new(|step, target| possible_hosts(drill, step, target)),
    }
}

fn possible_hosts(drill: &DrillSpec, step: &Step<Trigger>, target: &Target) -> Vec<HostIx> {
    if let Start::AfterEvent(trigger, _) = &step.start
        && *target == Target::THERE
    {
        return trigger.hosts();
    }
    let Some((symbol, stack)) = target.symbol().zip(drill.stack.as_ref()) else {
        return target.hosts().to_vec();
    };

    if let Some(role) = stack.role(symbol) {
        role.hosts.clone()
    } else if let Some(service) = symbol.strip_prefix(ANY_OF).and_then(|name| stack.service(name)) {
        service.hosts.clone()
    } else {
        (0..drill.hosts.len()).map(HostIx).filter(|host| stack.admits(step.action.verb.name, *host)).collect()
    }
}
