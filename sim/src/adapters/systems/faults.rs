//! The classes of faults in a drill of a system.

use firedrill_world::HostIx;

use crate::analysis::campaign::StorageFaults;
use crate::model::scenario::stack::{ANY_OF, Section};
use crate::model::scenario::{
    Classifier, DrillSpec, FaultKind, FaultSet, Start, Step, Target, Trigger, VerbId,
};
use crate::running::drill::Driver;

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
        is_fault: |verb| VerbId::of(verb).is_fault(),
        kinds: (0..drill.hosts.len()).map(HostIx).map(kind).collect(),
        supervised: S::supervised(drill),
        resolve: Box::new(|step, target| possible_hosts(drill, step, target)),
    }
}

/// See [`Draws::storage_faults`](crate::analysis::campaign::Draws::storage_faults).
pub(super) fn storage_faults<S: Driver>(drill: &DrillSpec, culprit: Option<HostIx>) -> Vec<StorageFaults> {
    let services = drill.stack.iter().flat_map(|stack| &stack.services);
    let services: Vec<_> = services.filter(|service| service.section == Section::Service).collect();
    // The only service is under test, and so is one that builds on others.
    if services.len() < 2 {
        return Vec::new();
    }

    let drawn = classifier::<S>(drill).faults(&drill.steps);
    let mut suspects = Vec::new();
    for service in services.iter().filter(|service| service.depends_on.is_empty() && !service.is_dependency) {
        // A power loss also breaks connections. It is a matter of storage only if the service itself fails.
        let is_subject = |host: &HostIx| culprit == Some(*host);
        let kinds = [FaultKind::Disk]
            .into_iter()
            .chain(service.hosts.iter().any(is_subject).then_some(FaultKind::Power));

        let mut faults = FaultSet::default();
        for kind in kinds {
            let is_of_kind = |verb| VerbId::of(verb).is_of_kind(kind);
            let before = faults.0.len();
            faults.0.extend(
                drawn
                    .0
                    .iter()
                    .filter(|class| class.target == service.name && is_of_kind(&class.verb))
                    .cloned(),
            );

            if faults.0.len() > before {
                suspects.push(StorageFaults { service: service.name.clone(), faults: faults.clone() });
            }
        }
    }
    suspects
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
        (0..drill.hosts.len()).map(HostIx).filter(|host| stack.admits(step.action.verb.id(), *host)).collect()
    }
}
