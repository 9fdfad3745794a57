//! The hosts of a scenario, each with its configuration.

use firedrill::file::{self, Entry, Fields, Problem, Problems, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use firedrill_core::config::{ClusterConfig, Secret};
use firedrill_core::facts::Facts;
use firedrill_core::id::{ClusterName, NodeId};
use firedrill_core::placement::Placement;

use super::catalog;
use super::layers::{Boots, Layers, RESTARTED};
use super::model::{Host, HostIx};
pub use super::nodes::Seeds;
pub(crate) use super::nodes::made_up;
use super::nodes::{Nodes, SECRET, address};

/// The name of a cluster whose scenario gives none: the production default.
const CLUSTER: &str = "firedrill";

/// Hosts as the reader would create them for a file with these names, dial rule and pace.
/// `starters` of them run from the start; an `add_node` step brings the others.
///
/// # Panics
/// If a name is no valid node id.
pub fn plain(names: &[String], starters: usize, seeds: Seeds, push_ms: u64, suspicion_ms: u64) -> Vec<Host> {
    let from_start: Vec<bool> = (0..names.len()).map(|ix| ix < starters).collect();
    let addresses: Vec<SocketAddr> = (0..names.len()).map(address).collect();
    let host = |(ix, name): (usize, &String)| {
        let id = NodeId::new(name).expect("the caller's names are valid node ids");
        Host {
            name: name.clone(),
            id: id.clone(),
            config: ClusterConfig {
                enabled: true,
                secret: Secret::new(SECRET),
                accepted_secrets: Vec::new(),
                secrets_file: None,
                cluster_name: ClusterName::new(CLUSTER).expect("a literal that keeps the rule"),
                node_id: Some(id),
                bind_addr: address(ix),
                advertise_addr: None,
                seed_peers: seeds.of(ix, &from_start, &addresses),
                seed_names: Vec::new(),
                facts: Facts::default(),
                push_interval_ms: push_ms,
                suspicion_timeout_ms: suspicion_ms,
            },
            issuance: None,
            restarted: None,
            netting: None,
            wall_offset_us: 0,
            from_start: ix < starters,
            issued: 0,
        }
    };
    names.iter().enumerate().map(host).collect()
}

/// Lists the nodes that write scopes, at every host that takes part: those that run from the start, and itself.
pub(crate) fn list_nodes(hosts: &mut [Host]) {
    let starters: BTreeMap<NodeId, Option<SocketAddr>> = hosts
        .iter()
        .enumerate()
        .filter(|(_, host)| host.from_start && host.netting.is_some())
        .map(|(ix, host)| (host.id.clone(), Some(address(ix))))
        .collect();
    for (ix, host) in hosts.iter_mut().enumerate() {
        let Some(netting) = &mut host.netting else { continue };
        let own = (host.id.clone(), Some(address(ix)));
        netting.nodes = starters.clone().into_iter().chain([own]).collect();
        if let Ok(placement) = Placement::new(netting.nodes.keys().cloned()) {
            netting.placement = placement;
        }
    }
}

/// Adds a host for `add_node` to start.
pub(crate) fn add_latecomer(hosts: &mut Vec<Host>) {
    let index = hosts.len();
    let name = made_up(index, index + 1);
    let id = NodeId::new(&name).expect("a generated name is a node id");

    let mut host = Host { name, id, from_start: false, issued: 0, ..hosts[0].clone() };
    host.config.node_id = Some(host.id.clone());
    host.config.bind_addr = address(index);
    host.config.advertise_addr = None;
    host.config.seed_peers = hosts.iter().map(|peer| peer.config.advertised()).collect();

    hosts.push(host);
    list_nodes(hosts);
}

/// The list with which a host boots, unless it is the one that the harness generates.
pub(crate) fn own_list(hosts: &[Host], host: HostIx) -> Option<&[NodeId]> {
    let list = hosts[host.0].netting.as_ref()?.placement.nodes();
    let listed: BTreeSet<&str> = list.iter().map(NodeId::as_str).collect();

    // Whether a host without netting is listed makes no difference here.
    let is_as_generated = |(ix, other): (usize, &Host)| {
        other.netting.is_none() || listed.contains(other.name.as_str()) == (other.from_start || ix == host.0)
    };
    if hosts.iter().enumerate().all(is_as_generated) { None } else { Some(list) }
}

/// Gives a host a list of its own, which has to include it.
pub(crate) fn set_list(host: &mut Host, list: impl IntoIterator<Item = NodeId>) {
    let Some(netting) = &mut host.netting else { return };

    netting.nodes = list.into_iter().map(|node| (node, None)).collect();
    debug_assert!(netting.nodes.contains_key(&host.id));
    netting.placement = Placement::new(netting.nodes.keys().cloned()).expect("the host itself is listed");
}

/// Where a host's key of `[issuance]` is set: in its own table, or else in the common one.
pub(super) fn issuance_entry<'t>(
    top: &Fields<'t>,
    nodes: &Nodes,
    host: HostIx,
    key: &str,
) -> Option<&'t Entry> {
    let inner = |entry: &'t Entry, key: &str| {
        if let Value::Table(table) = &entry.node.value { table.get(key) } else { None }
    };
    let name = &nodes.names.get(host.0)?.name;
    let own = top.entry("config_for").and_then(|hosts| inner(hosts, name));
    let given = |config: &'t Entry| inner(inner(config, "issuance")?, key);
    own.and_then(given).or_else(|| top.entry("config").and_then(given))
}

/// Makes every host: reads its layers, supplies what is absent.
pub(super) fn hosts(
    nodes: &Nodes,
    top: &Fields<'_>,
    layers: &Layers<'_, '_>,
    problems: &mut Problems,
) -> Vec<Host> {
    shapes(nodes, top, problems);
    let addresses: Vec<SocketAddr> = (0..nodes.names.len())
        .map(|ix| {
            let own = address(ix);
            if !layers.sets_address(&nodes.names[ix].name) {
                return own;
            }
            layers.config(nodes, ix, &[], Boots::First).map_or(own, |config| config.cluster.advertised())
        })
        .collect();
    let from_start: Vec<bool> = nodes.names.iter().map(|name| name.from_start).collect();
    let mut told: BTreeSet<String> = BTreeSet::new();
    let mut hosts = Vec::with_capacity(nodes.names.len());
    for (ix, name) in nodes.names.iter().enumerate() {
        let seeds = nodes.seeds.of(ix, &from_start, &addresses);
        let config = layers.config(nodes, ix, &seeds, Boots::First);
        let restarted = match layers.restarts_changed(&name.name) {
            true => layers.config(nodes, ix, &seeds, Boots::Later).map(|config| config.issuance),
            false => Ok(None),
        };
        match config.and_then(|config| Ok((config, restarted?))) {
            Ok((mut config, restarted)) => {
                let id = config.cluster.node_id.clone().or_else(|| NodeId::new(&name.name).ok());
                let Some(id) = id else { continue };
                if !config.cluster.enabled {
                    problems
                        .add(name.span, format!("`{}` takes no part in the cluster", name.name), "this host")
                        .help("remove `enabled` from the configuration; the harness sets it");
                }
                if config.cluster.advertise_name().is_some() {
                    problems
                        .add(name.span, format!("`{}` advertises a host name", name.name), "this host")
                        .help("a drill has no name server: write an IP address in `advertise_addr`");
                }
                if let Some(folding) = nodes.folding(&name.name)
                    && folding.apply(&mut config.cluster).is_err()
                {
                    problems
                        .add(name.span, format!("the facts of `{}` are too long", name.name), "this host")
                        .help("shorten its `facts` by 28 bytes: a host in `folds` advertises one more");
                }
                hosts.push(Host {
                    name: name.name.clone(),
                    id,
                    config: config.cluster,
                    issuance: config.issuance,
                    restarted,
                    netting: config.netting,
                    wall_offset_us: nodes.walls.get(&name.name).copied().unwrap_or(0),
                    from_start: name.from_start,
                    issued: if name.from_start { nodes.issued } else { 0 },
                });
            }
            Err(found) => {
                // What is said of no place is said once, not for every host.
                let fresh = |problem: &Problem| told.insert(problem.to_string());
                found.into_iter().filter(fresh).for_each(|problem| {
                    problems.push(problem);
                });
            }
        }
    }
    addresses_differ(nodes, &hosts, problems);
    lists_name_hosts(nodes, &hosts, problems);
    hosts
}

/// Checks what the production reader does not know: the shapes around its tables and the hosts they are for.
fn shapes(nodes: &Nodes, top: &Fields<'_>, problems: &mut Problems) {
    if let Some((_, config)) = top.table("config", problems) {
        for section in &config.entries {
            check_section(section, problems);
            refuse_common_list(section, problems);
        }
    }
    for table in ["config_for", RESTARTED] {
        let Some((_, hosts)) = top.table(table, problems) else { continue };
        for host in &hosts.entries {
            if nodes.find(&host.key).is_none() {
                nodes.unknown(host, problems);
            }
            let Some(config) = file::entry_table(host, catalog::kinds::CONFIG_FOR, problems) else {
                continue;
            };
            config.entries.iter().for_each(|section| check_section(section, problems));
            for section in
                config.entries.iter().filter(|section| table == RESTARTED && section.key != "issuance")
            {
                problems
                    .add(
                        section.key_span,
                        format!("`{}` has no place in [config_restarted]", section.key),
                        "here",
                    )
                    .help(
                        "[config_restarted] only changes [issuance]; put the rest in `config` of a restart",
                    );
            }
        }
    }
}

fn refuse_common_list(section: &Entry, problems: &mut Problems) {
    if section.key == "netting"
        && let Value::Table(table) = &section.node.value
        && let Some(nodes) = table.get("nodes")
    {
        problems
            .add(
                nodes.key_span,
                "a drill generates the list of nodes that write scopes",
                "not set in the file",
            )
            .help(
                "remove `nodes`: all hosts are on the list, and `add_node` and `remove_node` change it. One host can \
                 have another list in [config_for.HOST.netting]",
            );
    }
}

fn lists_name_hosts(nodes: &Nodes, hosts: &[Host], problems: &mut Problems) {
    for host in hosts {
        let listed = host.netting.iter().flat_map(|netting| netting.placement.nodes());
        let mut strangers = listed.filter(|node| nodes.find(node.as_str()).is_none());

        if let (Some(stranger), Some(place)) = (strangers.next(), nodes.find(&host.name)) {
            problems
                .add(
                    nodes.span(place),
                    format!("`{}` lists `{stranger}`, which is no host", host.name),
                    "this host",
                )
                .help(format!("name only hosts in `nodes` of [config_for.{}.netting]", host.name));
        }
    }
}

fn check_section(section: &Entry, problems: &mut Problems) {
    if catalog::LATER_CONFIG.contains(&section.key.as_str()) {
        problems
            .add(section.key_span, format!("`{}` arrives with a later version", section.key), "not known yet")
            .help("this version drills [config.cluster], [config.issuance] and [config.netting]");
    }
}

fn addresses_differ(nodes: &Nodes, hosts: &[Host], problems: &mut Problems) {
    let mut taken: BTreeMap<SocketAddr, &Host> = BTreeMap::new();
    for host in hosts {
        let Some(first) = taken.insert(host.listens_at(), host) else { continue };
        let span = |host: &Host| nodes.names.iter().find(|name| name.name == host.name).map(|name| name.span);
        if let (Some(here), Some(there)) = (span(host), span(first)) {
            problems
                .add(
                    here,
                    format!("`{}` and `{}` both listen at {}", first.name, host.name, host.listens_at()),
                    "the second",
                )
                .also(there, "the first")
                .help(
                    "give one of them another `bind_addr`, or remove it; the harness gives each host its own",
                );
        }
    }
}

/// Whether all hosts share one secret and one cluster name; if not, only real bytes can show the difference.
pub(super) fn alike(hosts: &[Host]) -> bool {
    let kinds: BTreeSet<(&[u8], &str)> =
        hosts.iter().map(|host| (host.config.secret.as_bytes(), host.config.cluster_name.as_str())).collect();
    kinds.len() <= 1
}
