//! `[nodes]`: the names, addresses and seeds of the hosts. Host number n listens at 192.168.0.n, port 7946.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use firedrill::file::{self, Entry, Fields, Problems, suggestion, values};

use super::catalog::{self, Kind};
use super::folding::Folding;
use super::model::{Host, HostIx, Span};

/// The secret of a cluster whose scenario names none. Protects nothing: simulated frames stay in the process.
pub(crate) const SECRET: &str = "a secret for drills only";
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

    /// The rule by which these hosts have their seeds, if there is one.
    pub(crate) fn rule_of(hosts: &[Host]) -> Option<Self> {
        let from_start: Vec<bool> = hosts.iter().map(|host| host.from_start).collect();
        let addresses: Vec<SocketAddr> = hosts.iter().map(|host| host.config.advertised()).collect();

        Self::EVERY.into_iter().find(|rule| {
            hosts
                .iter()
                .enumerate()
                .all(|(ix, host)| host.config.seed_peers == rule.of(ix, &from_start, &addresses))
        })
    }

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
    pub(super) issued: u64,
    pub(super) seeds: Seeds,
    pub(super) walls: BTreeMap<String, i64>,
    /// By the name of a host, or `all`.
    folds: BTreeMap<String, Folding>,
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
    pub(super) fn unknown(&self, entry: &Entry, problems: &mut Problems) {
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
            folds: BTreeMap::new(),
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
        if let Some((_, folds)) = fields.table("folds", problems) {
            for entry in &folds.entries {
                nodes.read_folding(entry, problems);
            }
        }
        nodes
    }

    /// What `folds` says about a host, if anything.
    pub(super) fn folding(&self, host: &str) -> Option<Folding> {
        self.folds.get(host).or(self.folds.get("all")).copied()
    }

    fn read_folding(&mut self, entry: &Entry, problems: &mut Problems) {
        if entry.key != "all" && self.find(&entry.key).is_none() {
            self.unknown(entry, problems);
        }

        let Some(name) = file::text(entry, catalog::kinds::FOLDING, problems) else { return };
        let Some(folding) = Folding::named(name) else {
            problems
                .add(entry.node.span, format!("unknown value `{name}` in `folds`"), "here")
                .help(suggestion(name, || Folding::NAMES.iter().copied(), "the values"));
            return;
        };
        self.folds.insert(entry.key.clone(), folding);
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

/// Reports a name that no host has.
pub(super) fn unknown_host(name: &str, span: Span, help: String, problems: &mut Problems) {
    problems.add(span, format!("unknown host `{name}`"), "no host of this name").help(help);
}

/// Where host `ix` listens: 192.168.0.1 and on, 250 to a network.
pub(crate) fn address(ix: usize) -> SocketAddr {
    let part = |n: usize| u8::try_from(n).unwrap_or(u8::MAX);
    SocketAddr::from(([192, 168, part(ix / 250), part(ix % 250 + 1)], PORT))
}
