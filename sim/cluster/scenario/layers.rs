//! The configuration of each host of a scenario.
//!
//! It is the production one, read by the production reader, in layers: what the harness supplies, then `[config]` of every file
//! from lowest to highest precedence, then `[config_for.X]` likewise, and `[config_restarted.X]` for later boots. The lowest layer
//! has what is the same in every drill: `enabled` (of the issuance only if a file has that section), the secret, addresses, seeds
//! and the node id.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::SocketAddr;

use firedrill::file::{Files, Problem, at, misplaced};
use firedrill_core::config::{Config, IssuanceConfig, Layer, Origin, Place};
use toml::de::{DeTable, DeValue};

use super::catalog;
use super::nodes::{Nodes, SECRET, address};
use super::provenance::{DEFAULTS_OF_0_1_6, Provenance, is_recorded};

/// Where a file says how single hosts are configured from their first restart on.
pub(super) const RESTARTED: &str = "config_restarted";

/// Which boots of a host a configuration is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Boots {
    First,
    Later,
}

/// Configuration tables by file, without the sections of later versions, which have been reported.
struct Refined<'d> {
    common: Option<DeTable<'d>>,
    single: BTreeMap<String, DeTable<'d>>,
    restarted: BTreeMap<String, DeTable<'d>>,
}

fn refine<'d>(documents: &[DeTable<'d>]) -> Vec<Refined<'d>> {
    let known = |table: &DeTable<'d>| -> DeTable<'d> {
        let mut table = table.clone();
        for section in catalog::LATER_CONFIG {
            table.remove(*section);
        }
        table
    };
    let by_host = |document: &DeTable<'d>, key: &str| -> BTreeMap<String, DeTable<'d>> {
        document
            .get(key)
            .and_then(|hosts| hosts.get_ref().as_table())
            .into_iter()
            .flat_map(|hosts| hosts.iter())
            .filter_map(|(host, config)| match config.get_ref() {
                DeValue::Table(table) => Some((host.get_ref().to_string(), known(table))),
                DeValue::String(_)
                | DeValue::Integer(_)
                | DeValue::Float(_)
                | DeValue::Boolean(_)
                | DeValue::Datetime(_)
                | DeValue::Array(_) => None,
            })
            .collect()
    };
    let tables = |document: &DeTable<'d>| Refined {
        common: document.get("config").and_then(|config| config.get_ref().as_table()).map(known),
        single: by_host(document, "config_for"),
        restarted: by_host(document, RESTARTED),
    };
    documents.iter().map(tables).collect()
}

pub(super) struct Layers<'d, 'f> {
    files: &'f Files,
    documents: &'f [DeTable<'d>],
    refined: Vec<Refined<'d>>,
    /// Whether firedrill wrote the scenario, or a file that it includes.
    is_recorded: bool,
}

impl<'d, 'f> Layers<'d, 'f> {
    pub(super) fn new(files: &'f Files, documents: &'f [DeTable<'d>], provenance: Provenance) -> Self {
        let mut sources = files.files.iter().zip(documents);
        let is_recorded = provenance == Provenance::Artifact
            || sources.any(|(file, document)| is_recorded(&file.text, document));
        Self { files, documents, refined: refine(documents), is_recorded }
    }

    /// Whether this host's `failover`, `fencing` or `fence_z` has a value that does not follow from other keys.
    pub(super) fn fixes_issuance(&self, key: &str, name: &str) -> bool {
        let sets = |table: &DeTable<'_>| {
            let issuance = table.get("issuance").and_then(|issuance| issuance.get_ref().as_table());
            issuance.is_some_and(|issuance| issuance.contains_key(key))
        };
        let mut tables =
            self.refined.iter().flat_map(|tables| tables.common.iter().chain(tables.single.get(name)));
        self.is_recorded || tables.any(sets)
    }

    /// Whether a file says anything in this section on this host.
    fn says(&self, section: &str, name: &str) -> bool {
        let says = |table: &DeTable<'_>| table.contains_key(section);
        let tables = |tables: &Refined<'_>| {
            tables.common.as_ref().is_some_and(says) || tables.single.get(name).is_some_and(says)
        };
        self.refined.iter().any(tables)
    }

    /// Whether a file gives this host an address of its own.
    pub(super) fn sets_address(&self, name: &str) -> bool {
        let tables =
            self.refined.iter().flat_map(|tables| tables.common.iter().chain(tables.single.get(name)));
        let mut sections = tables.filter_map(|table| table.get("cluster")?.get_ref().as_table());
        sections.any(|cluster| cluster.contains_key("bind_addr") || cluster.contains_key("advertise_addr"))
    }

    /// Whether a file changes how this host is configured when it restarts.
    pub(super) fn restarts_changed(&self, name: &str) -> bool {
        self.refined.iter().any(|tables| tables.restarted.contains_key(name))
    }

    /// The configuration of one host, or what is wrong with it.
    pub(super) fn config(
        &self,
        nodes: &Nodes,
        ix: usize,
        seeds: &[SocketAddr],
        boots: Boots,
    ) -> Result<Config, Vec<Problem>> {
        let name = nodes.names.get(ix).map_or("", |host| host.name.as_str());
        let mut supplied = supplied(name, address(ix), seeds);
        if self.says("issuance", name) {
            supplied.push_str("[issuance]\nenabled = true\n");
            if self.is_recorded {
                supplied.push_str(DEFAULTS_OF_0_1_6);
            }
        }
        if self.says("netting", name) {
            supplied.push_str("[netting]\nenabled = true\n");
            supplied.push_str(&nodes.listed(ix));
        }
        let base = DeTable::parse(&supplied).map(toml::Spanned::into_inner).unwrap_or_default();
        let mut layers =
            vec![Layer { table: &base, origin: Origin { name: "the harness", text: &supplied } }];
        let mut from = vec![None];
        let common = |file: usize| self.refined.get(file).and_then(|tables| tables.common.as_ref());
        let single = |file: usize| self.refined.get(file).and_then(|tables| tables.single.get(name));
        let restarted = |file: usize| {
            let tables = self.refined.get(file).filter(|_| boots == Boots::Later);
            tables.and_then(|tables| tables.restarted.get(name))
        };
        let files = || self.files.order.iter().copied();
        let tables = files()
            .map(|file| (file, common(file)))
            .chain(files().map(|file| (file, single(file))))
            .chain(files().map(|file| (file, restarted(file))))
            .filter_map(|(file, table)| table.map(|table| (file, table)));
        for (file, table) in tables {
            let Some(source) = self.files.files.get(file) else { continue };
            layers.push(Layer { table, origin: Origin { name: &source.path, text: &source.text } });
            from.push(Some(file));
        }
        debug_assert_eq!(self.documents.len(), self.refined.len());

        let unsimulated =
            layers.iter().zip(&from).flat_map(|(layer, file)| unsimulated_keys(layer.table, *file));
        let mut problems: Vec<Problem> = unsimulated.collect();
        match Config::from_layers(&layers, &BTreeMap::new()) {
            Ok(mut config) if problems.is_empty() => {
                config.issuance = config.issuance.map(without_older_peers);
                return Ok(config);
            }
            Ok(_) => {}
            Err(invalid) => problems.extend(invalid.into_iter().map(|problem| placed(problem, &from, name))),
        }
        Err(problems)
    }
}

/// A drill has no nodes of an earlier release, so a default and the same value written out are one configuration.
pub(super) fn without_older_peers(config: IssuanceConfig) -> IssuanceConfig {
    IssuanceConfig { has_new_defaults: false, ..config }
}

/// The keys of `[netting]` that simulated nodes do not read, each with what a scenario has instead.
pub(super) const UNSIMULATED_KEYS: [(&str, &str); 2] = [
    ("takeover_after_ms", "remove it, and add a step with `at = \"0s\"` and `takeover = true`"),
    ("shutdown_settle_max_ms", "remove it: simulated nodes do not have this setting"),
];

/// A problem for each of the [`UNSIMULATED_KEYS`] in a configuration table of a file.
fn unsimulated_keys(table: &DeTable<'_>, file: Option<usize>) -> impl Iterator<Item = Problem> {
    UNSIMULATED_KEYS.into_iter().filter_map(move |(key, advice)| {
        let value = table.get("netting")?.get_ref().as_table()?.get(key)?;
        let message = format!("netting.{key} would have no effect in this program");

        let mut problem = Problem::new(at(file?, value.span()), message, "in the configuration");
        problem.help(advice);
        Some(problem)
    })
}

/// A problem of the production reader at its place in the scenario's files.
fn placed(problem: firedrill_core::config::Problem, from: &[Option<usize>], host: &str) -> Problem {
    let span = match &problem.place {
        Place::File { layer, span, .. } => {
            from.get(*layer).copied().flatten().map(|file| at(file, span.clone()))
        }
        Place::Env { .. } | Place::Missing => None,
    };
    let mut placed = match span {
        Some(span) => Problem::new(span, problem.message, "in the configuration"),
        None if problem.key == "issuance.issuer" => {
            Problem::without_place("[config.issuance] names no issuer".to_owned())
        }
        None => Problem::without_place(format!("the configuration of `{host}`: {}", problem.message)),
    };
    if let Some(help) = problem.key.rsplit('.').next().and_then(misplaced).or(problem.help) {
        placed.help(help);
    }
    placed
}

/// What a scenario need not repeat, as the text of a configuration.
fn supplied(name: &str, addr: SocketAddr, seeds: &[SocketAddr]) -> String {
    let mut text = format!(
        "[cluster]\nenabled = true\nsecret = \"{SECRET}\"\nnode_id = \"{name}\"\nbind_addr = \"{addr}\"\n\
         seed_peers = ["
    );
    for seed in seeds {
        // Writing to a string does not fail.
        let _ = write!(text, "\"{seed}\", ");
    }
    text.push_str("]\n");
    text
}
