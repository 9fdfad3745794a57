//! Follows `depends_on` from a service that fails to the one that makes it fail.

use firedrill::scenario::stack::{Service, Stack};
use firedrill::system::{Cluster, System};
use firedrill_world::HostIx;

use super::host::Host;

/// The services that a host depends on, directly or not. Each comes after its own dependencies.
pub(super) fn dependencies(stack: &Stack, host: HostIx) -> Vec<&Service> {
    // The reader has refused cycles.
    fn visit(stack: &Stack, service: &Service, found: &mut Vec<usize>) {
        for &other in &service.depends_on {
            if !found.contains(&other) {
                visit(stack, &stack.services[other], found);
                found.push(other);
            }
        }
    }

    let mut found = Vec::new();
    if let Some(service) = stack.service_of(host) {
        visit(stack, service, &mut found);
    }
    found.into_iter().map(|place| &stack.services[place]).collect()
}

/// The deepest dependency of a host that is not ready.
fn unready_dependency<'c, S: System<Node = Host>>(
    cluster: &'c Cluster<'_, S>,
    host: HostIx,
) -> Option<(HostIx, &'c Host)> {
    dependencies(cluster.stack()?, host).into_iter().find_map(|service| {
        cluster.running().find(|(other, node)| service.hosts.contains(other) && !node.is_ready())
    })
}

/// The invariant `ready`.
pub(crate) fn all_are_ready<S: System<Node = Host>>(cluster: &Cluster<'_, S>) -> Result<(), String> {
    let unready = || cluster.running().filter(|(_, node)| !node.is_ready());
    let Some(first) = unready().next() else { return Ok(()) };

    let (host, node) = unready_dependency(cluster, first.0).unwrap_or(first);
    let mut fact = format!("{} does not answer `ready` with success, {}", cluster.blame(host), node.probed());

    // A file need not declare its dependencies, so the cause may be among the others.
    let Some(stack) = cluster.stack() else { return Err(fact) };
    for service in stack.services.iter().filter(|service| !service.hosts.contains(&host)) {
        let Some((other, node)) = unready().find(|(other, _)| service.hosts.contains(other)) else {
            continue;
        };
        let name = cluster.name(other);

        fact += &if dependencies(stack, other).iter().any(|service| service.hosts.contains(&host)) {
            format!("; {name} depends on {}, and is not ready either", cluster.name(host))
        } else {
            format!("; {name} is not ready either, {}", node.probed())
        };
    }
    Err(fact)
}

/// The invariant `ends`.
pub(crate) fn all_have_ended<S: System<Node = Host>>(cluster: &Cluster<'_, S>) -> Result<(), String> {
    let Some((host, node)) = cluster.running().find(|(_, node)| node.has_work()) else { return Ok(()) };

    let reason = match unready_dependency(cluster, host) {
        Some((other, node)) => {
            format!("; it depends on {}, which is not ready: {}", cluster.name(other), node.probed())
        }
        None if node.is_client() => {
            "; let it end once /run/drill-over exists, or write ends = false".to_owned()
        }
        None => String::new(),
    };
    Err(format!("{} has not ended{reason}", cluster.blame(host)))
}
