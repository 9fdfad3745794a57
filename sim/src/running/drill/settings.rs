//! How the nodes of a drill are configured: what is a host's own, laid over what all have; over that, what restarts brought.

use std::sync::{Arc, Mutex, PoisonError};

use firedrill_world::HostIx;

use crate::model::file::{Problems, Report, Table};
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{Args, DrillSpec};
use crate::running::system::System;

pub(crate) const NO_TURMOIL: &str = "this system has no turmoil engine";
pub(crate) const HOW_TO_GET_TURMOIL: &str =
    "add the package firedrill-sim-driver to [dev-dependencies], derive Serialize and Deserialize for \
    the messages and records, and add this to `impl System`:
  fn turmoil() -> Option<firedrill::Engine<Self::Node>> {
      Some(firedrill_sim_driver::engine(firedrill_sim_driver::Postcard))
  }";

/// The configuration of every host, as of now.
pub(super) struct Settings<S: System> {
    tables: Vec<Table>,
    /// Empty unless the file has services.
    pub(super) stack: Stack,
    /// What nodes are given when they boot.
    pub(super) configs: Arc<Mutex<Vec<S::Config>>>,
    /// Every configuration that a host has from the start, or that a step may give it.
    pub(super) all: Vec<(HostIx, S::Config)>,
    /// What could not be read on the way.
    pub(super) problems: Problems,
}

impl<S: System> Settings<S> {
    /// As nodes begin. Whatever a step lays over that is checked too, as if every step before it had fired.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub(super) fn new(scenario: &DrillSpec) -> Result<Self, Report> {
        let mut problems = Problems::default();
        if scenario.is_on_turmoil() {
            check_turmoil::<S>(scenario, &mut problems);
        }

        let mut tables = Vec::with_capacity(scenario.hosts.len());
        let stack = scenario.stack.clone().unwrap_or_default();
        for (ix, host) in scenario.hosts.iter().enumerate() {
            let mut table = scenario.config.clone();
            stack.configure(HostIx(ix), &mut table);
            if let Some(own) = scenario.config_for.get(&host.name) {
                table.merge(own.clone());
            }
            tables.push(table);
        }
        let read = |(host, table): (usize, &Table)| {
            configure::<S>(&stack.complete(HostIx(host), table.clone()), HostIx(host), &stack, &mut problems)
        };
        let configs: Vec<S::Config> = tables.iter().enumerate().filter_map(read).collect();
        let mut all: Vec<_> = (0..).map(HostIx).zip(configs.iter().cloned()).collect();
        if problems.is_empty() {
            let mut laid = tables.clone();
            for step in &scenario.steps {
                let Some(over) = step.action.args.config("config") else { continue };
                let named = step.action.args.hosts("target");
                // A symbol may mean anybody.
                let hosts = laid
                    .iter_mut()
                    .enumerate()
                    .filter(|(host, _)| named.is_empty() || named.iter().any(|named| named.0 == *host));
                for (host, table) in hosts {
                    table.merge(over.clone());
                    let config = configure::<S>(
                        &stack.complete(HostIx(host), table.clone()),
                        HostIx(host),
                        &stack,
                        &mut problems,
                    );
                    all.extend(config.map(|config| (HostIx(host), config)));
                }
            }
        }
        let configs = problems.finish(&scenario.files, Some(configs))?;
        Ok(Self { tables, stack, all, configs: Arc::new(Mutex::new(configs)), problems: Problems::default() })
    }

    /// What a step brings its hosts, from their next boot on.
    pub(super) fn lay_over(&mut self, args: &Args) {
        let Some(over) = args.config("config") else { return };
        for host in args.hosts("target") {
            let table = &mut self.tables[host.0];
            table.merge(over.clone());
            if let Some(config) = configure::<S>(
                &self.stack.complete(*host, table.clone()),
                *host,
                &self.stack,
                &mut self.problems,
            ) {
                self.configs.lock().unwrap_or_else(PoisonError::into_inner)[host.0] = config;
            }
        }
    }
}

fn configure<S: System>(
    table: &Table,
    host: HostIx,
    stack: &Stack,
    problems: &mut Problems,
) -> Option<S::Config> {
    match S::linux() {
        Some(linux) => linux.configure(table, host, stack, problems),
        None => crate::model::file::configured(table, problems),
    }
}

fn check_turmoil<S: System>(scenario: &DrillSpec, problems: &mut Problems) {
    if S::turmoil().is_some() {
        scenario.check_for_turmoil(problems);
    } else {
        problems.add(scenario.config.span, NO_TURMOIL, "played on turmoil").help(HOW_TO_GET_TURMOIL);
    }
}
