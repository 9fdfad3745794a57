//! The hosts of a scenario: their names, addresses and seeds. Host number n listens at 192.168.0.n, port 7946.

use firedrill::file::{self, Entry, Fields, Problem, Problems, Value, suggestion, values};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use firedrill_core::config::{ClusterConfig, Secret};
use firedrill_core::facts::Facts;
use firedrill_core::id::{ClusterName, NodeId};
use firedrill_core::placement::Placement;

use super::catalog::{self, Kind};
use super::layers::{Boots, Layers, RESTARTED};
use super::model::{Host, HostIx, Span};

/// The secret of a cluster whose scenario names none. Protects nothing: simulated frames stay in the process.
pub(crate) const SECRET: &str = "a secret for drills only";
/// The name of a cluster whose scenario gives none: the production default.
const CLUSTER: &str = "firedrill";
/// The port at which every host listens by default.
const PORT: u16 = 7946;

/// A host before its configuration is known.
#[derive(Debug, Clone)]
pub(super) struct Name {
    pub(super) name: String,
    pub(super) from_start: bool,
    pub(super) span: Span,
}

/// The hosts that each host dials first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seeds {
    /// Every other host.
    All,
    /// The first host.
    First,
    /// The next one in a ring.
    Ring,
    /// The one before.
    Chain,
}

impl Seeds {
    /// In the order of the words for them in the catalog.
    pub(crate) const EVERY: [Self; 4] = [Self::All, Self::First, Self::Ring, Self::Chain];

    /// The addresses that `host` dials first. `from_start` and `addresses` are by host.
    pub(crate) fn of(self, host: usize, from_start: &[bool], addresses: &[SocketAddr]) -> Vec<SocketAddr> {
        let starters: Vec<usize> =
            from_start.iter().enumerate().filter(|&(_, starts)| *starts).map(|(ix, _)| ix).collect();
        let place = starters.iter().position(|&ix| ix == host);
        let last = starters.len().saturating_sub(1);
        let dialled: Vec<usize> = match (self, place) {
            (Self::All, _) => starters,
            (Self::First, _) | (Self::Ring, None) => starters.into_iter().take(1).collect(),
            (Self::Ring, Some(place)) => starters.iter().copied().cycle().skip(place + 1).take(1).collect(),
            (Self::Chain, Some(place)) => {
                place.checked_sub(1).and_then(|before| starters.get(before)).copied().into_iter().collect()
            }
            (Self::Chain, None) => starters.get(last).copied().into_iter().collect(),
        };
        dialled.into_iter().filter(|&ix| ix != host).filter_map(|ix| addresses.get(ix)).copied().collect()
    }
}

/// `[nodes]`, read.
#[derive(Debug)]
pub(super) struct Nodes {
    pub(super) names: Vec<Name>,
    pub(super) same_millisecond: bool,
    pub(super) seeds_by_name: bool,
    /// Windows that were issued before the drill.
    issued: u64,
    seeds: Seeds,
    walls: BTreeMap<String, i64>,
}

impl Nodes {
    /// The host of this name.
    pub(super) fn find(&self, name: &str) -> Option<HostIx> {
        self.names.iter().position(|host| host.name == name).map(HostIx)
    }

    /// The list of nodes that write scopes, as host `ix` has it at its first boot: those that run from the start, and
    /// itself. Later the drill hands it the list as it then is.
    pub(super) fn listed(&self, ix: usize) -> String {
        let listed = self.names.iter().enumerate().filter(|(place, name)| name.from_start || *place == ix);
        let nodes: Vec<String> =
            listed.map(|(place, name)| format!("\"{}={}\"", name.name, address(place))).collect();
        format!("nodes = [{}]\n", nodes.join(", "))
    }

    /// Reports a key that names no host.
    fn unknown(&self, entry: &Entry, problems: &mut Problems) {
        if !self.names.is_empty() {
            let help = suggestion(&entry.key, || self.words(), "the hosts");
            unknown_host(&entry.key, entry.key_span, help, problems);
        } // else what is wrong with [nodes] has been told
    }

    /// Where a host is named.
    pub(super) fn span(&self, host: HostIx) -> Span {
        self.names.get(host.0).map_or(Span { file: 0, start: 0, end: 0 }, |name| name.span)
    }

    /// All names, in the order of the hosts.
    pub(super) fn words(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(|host| host.name.as_str())
    }

    /// Reads `[nodes]`; what cannot be read is left out and has been reported.
    pub(super) fn read(top: &Fields<'_>, problems: &mut Problems) -> Self {
        let mut nodes = Self {
            names: Vec::new(),
            same_millisecond: false,
            seeds_by_name: false,
            issued: 0,
            seeds: Seeds::All,
            walls: BTreeMap::new(),
        };
        let Some((entry, table)) = top.table("nodes", problems) else { return nodes };
        let fields = Fields::open(table, catalog::NODES, "[nodes]", entry.key_span, problems);
        nodes.named(&fields, entry, problems);
        if let Some(later) = fields.entry("later") {
            nodes.add(later, false, problems);
        }
        nodes.same_millisecond = fields.bool("same_millisecond", problems).unwrap_or(false);
        nodes.seeds_by_name = fields.bool("seeds_by_name", problems).unwrap_or(false);
        nodes.issued = fields.count("issued", problems).unwrap_or(0);
        let seeds = fields.choice("seeds", problems).and_then(|word| Seeds::EVERY.get(word));
        nodes.seeds = seeds.copied().unwrap_or(Seeds::All);
        if let Some((_, walls)) = fields.table("wall", problems) {
            for wall in &walls.entries {
                nodes.wall(wall, problems);
            }
        }
        nodes
    }

    fn named(&mut self, fields: &Fields<'_>, nodes: &Entry, problems: &mut Problems) {
        match (fields.entry("names"), fields.entry("count")) {
            (Some(names), Some(count)) => {
                problems
                    .add(count.key_span, "`count` and `names` both define the hosts", "one too many")
                    .also(names.key_span, "the names")
                    .help("keep `names`; `count` generates names itself");
                fields.size("count", problems);
                self.add(names, true, problems);
            }
            (Some(names), None) => self.add(names, true, problems),
            (None, Some(count)) => {
                let many = fields.size("count", problems).unwrap_or(0);
                for n in 0..many {
                    let name = made_up(n, many);
                    self.names.push(Name { name, from_start: true, span: count.node.span });
                }
            }
            (None, None) => {
                problems
                    .add(nodes.key_span, "[nodes] names no host", "`names` or `count` is missing")
                    .help("write names = [\"a\", \"b\", \"c\"], or count = 3");
            }
        }
    }

    fn add(&mut self, entry: &Entry, from_start: bool, problems: &mut Problems) {
        let Some(names) = file::texts(entry, Kind::TEXTS, false, problems) else { return };
        if names.is_empty() && from_start {
            problems
                .add(entry.node.span, format!("`{}` is empty", entry.key), "no host runs")
                .help("name at least one host that runs from the start");
        }
        for (name, span) in names {
            let mut symbols = catalog::SYMBOLS.iter().map(|(word, _)| word);
            if let Err(why) = file::id(name) {
                problems
                    .add(span, format!("{name:?} cannot name a host: {why}"), "here")
                    .help(format!("a host's name is {}", Kind::ID.wants));
            } else if symbols.any(|word| *word == name) {
                problems
                    .add(span, format!("{name:?} cannot name a host: it is a symbol"), "this word has another meaning")
                    .help("choose another name; steps use this word for hosts that are chosen while the drill runs");
            } else if let Some(first) = self.names.iter().find(|host| host.name == name) {
                problems
                    .add(span, format!("two hosts are called `{name}`"), "the second")
                    .also(first.span, "the first")
                    .help(format!(
                        "to give two hosts one node id, give them different names and write \
                         [config_for.OTHER.cluster] node_id = \"{name}\""
                    ));
            } else {
                self.names.push(Name { name: name.to_owned(), from_start, span });
            }
        }
    }

    fn wall(&mut self, entry: &Entry, problems: &mut Problems) {
        if self.find(&entry.key).is_none() {
            self.unknown(entry, problems);
        }
        let Some(text) = file::text(entry, Kind::OFFSET, problems) else { return };
        match values::offset_us(text) {
            Ok(offset) => {
                self.walls.insert(entry.key.clone(), offset);
            }
            Err(why) => {
                let named = Entry { key: format!("wall.{}", entry.key), ..entry.clone() };
                file::wrong(&named, Kind::OFFSET, &why, problems);
            }
        }
    }
}

/// Host `n` of `many`: a, b, c …, or n00, n01 … when the letters do not suffice.
pub(crate) fn made_up(n: usize, many: usize) -> String {
    match u8::try_from(n) {
        Ok(n) if many <= 26 => char::from(b'a' + n).to_string(),
        _ => format!("n{n:02}"),
    }
}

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

/// Reports a name that no host has.
pub(super) fn unknown_host(name: &str, span: Span, help: String, problems: &mut Problems) {
    problems.add(span, format!("unknown host `{name}`"), "no host of this name").help(help);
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
            Ok((config, restarted)) => {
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
    hosts
}

/// Checks what the production reader does not know: the shapes around its tables and the hosts they are for.
fn shapes(nodes: &Nodes, top: &Fields<'_>, problems: &mut Problems) {
    if let Some((_, config)) = top.table("config", problems) {
        config.entries.iter().for_each(|section| check_section(section, problems));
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

fn check_section(section: &Entry, problems: &mut Problems) {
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
            .help("remove `nodes`: all hosts are on the list, and `add_node` and `remove_node` change it");
    }
    if catalog::LATER_CONFIG.contains(&section.key.as_str()) {
        problems
            .add(section.key_span, format!("`{}` arrives with a later version", section.key), "not known yet")
            .help("this version drills [config.cluster], [config.issuance] and [config.netting]");
    }
}

/// Where host `ix` listens: 192.168.0.1 and on, 250 to a network.
pub(crate) fn address(ix: usize) -> SocketAddr {
    let part = |n: usize| u8::try_from(n).unwrap_or(u8::MAX);
    SocketAddr::from(([192, 168, part(ix / 250), part(ix % 250 + 1)], PORT))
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
