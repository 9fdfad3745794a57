//! Whom facts and workloads name, written.

use firedrill::file::Written;

use crate::scenario::model::{HostIx, Scenario};

/// A host's name.
pub(super) fn host(scenario: &Scenario, host: HostIx) -> Written {
    Written::text(scenario.hosts.get(host.0).map_or("", |host| host.name.as_str()))
}

/// One host by its name, several as a list.
pub(super) fn hosts(scenario: &Scenario, hosts: &[HostIx]) -> Written {
    match hosts {
        [only] => host(scenario, *only),
        _ => Written::List(hosts.iter().map(|&one| host(scenario, one)).collect()),
    }
}
