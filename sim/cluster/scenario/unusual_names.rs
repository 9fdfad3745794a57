//! Gives nodes and clusters names that need escapes, and takes those names back.

use firedrill_core::id::{ClusterName, NodeId};

use super::model::Scenario;

/// Names are compared by their first seven bytes, and escaped twice in a frame.
pub(crate) const PREFIXES: [&str; 4] = ["node-0", "eu-west-1.node.", "nœud-𝄞-", "\"\\/\t\r\u{1}\u{8}\u{c} "];

/// Prefixes the names of nodes and clusters, which keeps their order.
pub(crate) fn rename(drill: &mut Scenario, prefix: &str) {
    map_names(drill, |name| format!("{prefix}{name}"));
}

/// Undoes [`rename`], so that a finding has unusual names only if it needs them.
pub(crate) fn plain_names(drill: &mut Scenario) {
    for prefix in PREFIXES {
        if drill.hosts.iter().all(|host| host.config.cluster_name.as_str().starts_with(prefix)) {
            map_names(drill, |name| name.strip_prefix(prefix).unwrap_or(name).to_owned());
        }
    }
}

fn map_names(drill: &mut Scenario, map: impl Fn(&str) -> String) {
    // A scenario file lists the nodes of the netting by their host names.
    if drill.hosts.iter().any(|host| host.netting.is_some()) {
        return;
    }

    let renamed = |id: &NodeId| NodeId::new(&map(id.as_str())).unwrap_or_else(|_| id.clone());

    for host in &mut drill.hosts {
        host.id = renamed(&host.id);
        host.config.node_id = Some(host.id.clone());
        if let Ok(name) = ClusterName::new(&map(host.config.cluster_name.as_str())) {
            host.config.cluster_name = name;
        }

        for config in host.issuances_mut() {
            config.issuer = renamed(&config.issuer);
            config.eligible = config.eligible.iter().map(renamed).collect();
        }
    }
}
