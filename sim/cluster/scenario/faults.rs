//! The faults that a campaign can select, and what a cluster needs for each to have an effect.

use firedrill::scenario::stack::FaultVerb;

use super::catalog::properties::{Object, Properties, Role, TABLE};
use super::model::{Scenario, Work};

fn selectable() -> impl Iterator<Item = (FaultVerb, Object)> {
    TABLE.iter().filter_map(|row| {
        let Role::Fault { kind, object } = row.role else { return None };
        Some((FaultVerb { name: row.verb, kind }, object))
    })
}

pub(crate) fn all() -> Vec<FaultVerb> {
    selectable().map(|(fault, _)| fault).collect()
}

/// Whether a verb is a fault, as opposed to one that ends or repairs a fault.
pub(crate) fn is_fault(verb: &str) -> bool {
    Properties::named(verb).is_some_and(|row| matches!(row.role, Role::Fault { .. } | Role::ProfileFault))
}

/// Whether drills that are like a file draw this fault, unless the file chooses others.
pub(crate) fn is_default(verb: &str) -> bool {
    Properties::named(verb).is_some_and(|row| row.is_default_fault)
}

/// The faults that can strike this cluster. With `has_targets`, only those that strike single hosts.
pub(crate) fn possible(cluster: &Scenario, has_targets: bool) -> Vec<FaultVerb> {
    let starters = cluster.hosts.iter().filter(|host| host.from_start).count();
    let has_store = cluster.hosts.iter().any(|host| host.netting.is_some());
    let has_transfers = cluster.workloads.iter().any(|workload| matches!(workload.work, Work::Transfer(_)));

    let exists = |object| match object {
        Object::Host => true,
        Object::Link => starters > 1,
        Object::Issuer => cluster.hosts.iter().any(|host| host.issuance.is_some()),
        Object::StoreClient => has_store,
        Object::Store => has_store && !has_targets,
        Object::Journal => has_transfers && !has_targets,
        Object::Latecomer => starters < cluster.hosts.len() && !has_targets,
        Object::EveryHost => !has_targets,
    };
    selectable().filter(|(_, object)| exists(*object)).map(|(fault, _)| fault).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::all;

    #[test]
    fn the_manual_lists_each_fault_under_its_kind() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/cluster/drills.md");
        let page = std::fs::read_to_string(path).unwrap();
        let table = page.lines().skip_while(|line| *line != "| kind | verbs |").skip(2);

        let mut listed = BTreeSet::new();
        for (kind, verbs) in table.map_while(|row| row.split_once(" | ")) {
            let kind = kind.split('`').nth(1);
            listed.extend(verbs.split('`').skip(1).step_by(2).map(|verb| (verb, kind)));
        }

        let selectable: BTreeSet<_> = all().iter().map(|fault| (fault.name, fault.kind)).collect();
        let differences: Vec<_> = selectable.symmetric_difference(&listed).collect();
        assert!(
            differences.is_empty(),
            "update the table of kinds in docs/cluster/drills.md for {differences:?}"
        );
    }
}
