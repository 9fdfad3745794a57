//! `[nodes]` as a service, and the set-up phase, which is where the two forms differ for a whole file.

use std::collections::BTreeMap;

use firedrill_world::HostIx;

use super::keys::{START_WITHIN, WAIT_FOR_SETUP};
use super::{EffectKeys, Faults, Section, Service, Stack};
use crate::model::file::{Entry, Problems, Table, Value};
use crate::model::scenario::Host;
use crate::model::scenario::date::DATE;

/// The name by which steps, checks and clients refer to all hosts of `[nodes]`.
pub(super) const SERVICE_NAME: &str = "nodes";

/// The parts of a file outside of a stack's sections that bear on the stack.
#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'a> {
    /// The hosts of `[nodes]`.
    pub(crate) nodes: &'a [Host],
    pub(crate) config: &'a Table,
    pub(crate) config_for: &'a BTreeMap<String, Table>,
}

impl Surroundings<'_> {
    /// The entry `ends = true` that applies to a node.
    fn ends(&self, node: &Host) -> Option<&Entry> {
        let own = self.config_for.get(&node.name).and_then(|config| config.get("ends"));
        own.or(self.config.get("ends")).filter(|entry| entry.node.value == Value::Bool(true))
    }
}

impl Stack {
    pub(super) fn add_nodes(&mut self, file: Surroundings<'_>) {
        for node in file.nodes {
            // Such a node is a test of the others, and has to reach its end.
            let faults = if file.ends(node).is_some() { Faults::survivable() } else { Faults::all() };
            self.hosts.push((node.name.clone(), faults));
        }

        self.services.push(Service {
            name: SERVICE_NAME.to_owned(),
            section: Section::Service,
            hosts: (0..file.nodes.len()).map(HostIx).collect(),
            depends_on: Vec::new(),
            bootstrap: None,
            start_within: START_WITHIN,
            is_dependency: false,
            fails_over: false,
            tries_failover: false,
            may_lose: 0,
            is_ready_made: false,
            is_shorthand: true,
            outside: None,
            effects: EffectKeys::default(),
            table: Table::default(),
        });
    }

    /// Decides whether there is a set-up phase, and reports the keys that contradict that.
    pub(super) fn read_setup(&mut self, file: Surroundings<'_>, problems: &mut Problems) {
        self.has_setup = match file.config.get(WAIT_FOR_SETUP) {
            // The back end reports a value of the wrong type.
            Some(entry) => entry.node.value != Value::Bool(false),
            None => self.services.iter().any(|service| !service.is_shorthand),
        };

        if !self.has_setup {
            let entries = self.services.iter().flat_map(|service| &service.table.entries);
            for entry in
                entries.filter(|entry| ["depends_on", "bootstrap", "start_within"].contains(&&*entry.key))
            {
                problems
                    .add(
                        entry.key_span,
                        format!("`{}` needs a set-up phase", entry.key),
                        "would have no effect",
                    )
                    .help("remove it, or remove wait_for_setup = false from [config]");
            }
        } else if self.shorthand().is_some() {
            for entry in file.nodes.iter().filter_map(|node| file.ends(node)) {
                problems
                    .add(
                        entry.key_span,
                        "this program would end in the set-up phase, before any fault",
                        "would test nothing",
                    )
                    .help("move it to a [client.NAME], or write wait_for_setup = false in [config]");
            }
        }
    }
}

/// Reports the keys of the whole file in the configuration of single hosts, where they would be ignored.
pub(crate) fn refuse_misplaced_setup<'t>(tables: impl Iterator<Item = &'t Table>, problems: &mut Problems) {
    for entry in tables.flat_map(|table| [WAIT_FOR_SETUP, DATE].map(|key| table.get(key))).flatten() {
        problems
            .add(entry.key_span, format!("`{}` applies to the whole file", entry.key), "not to single hosts")
            .help("move it to [config]");
    }
}
