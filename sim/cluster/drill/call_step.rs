//! The verb `call`: chooses the node that a step leaves open, and sends the call.

use std::time::Duration;

use firedrill::scenario::Args;

use super::caller::scope;
use super::calls::CallOptions;
use super::clients::pick;
use super::cluster::Cluster;
use crate::engine::api::ClientAction;
use crate::scenario::catalog::calls::{OPERATIONS, OperationRow};
use crate::scenario::model::{HostIx, Target};

impl Cluster<'_, '_> {
    /// Carries out a `call` step. Returns whether any node was called.
    pub(super) fn call_step(&mut self, args: &Args) -> bool {
        let op = args.text("op").unwrap_or_default();
        let Some(row) = OperationRow::named(op) else { return self.call_any(args) };
        if !self.can_run(row) {
            return false;
        }

        let mut hosts = self.callees(row, args);
        let named = hosts.len();
        hosts.retain(|host| self.takes_calls(*host));

        if let Some(required) = args.text("returns").or(args.text("shows"))
            && hosts.len() < named.max(1)
        {
            let at = self.engine.now();
            self.observer.judge(|_, _| Err(crate::oracles::model::not_called(at, op, required)));
        }
        for host in &hosts {
            self.call_one(*host, row.name, args);
        }
        !hosts.is_empty()
    }

    fn can_run(&self, row: &OperationRow) -> bool {
        row.is_possible(&self.scenario.hosts) && (!row.needs_whole_node || self.engine.runs_whole_nodes())
    }

    /// Draws a call with all its arguments, and makes it as a step would that named them.
    fn call_any(&mut self, args: &Args) -> bool {
        let rows = OPERATIONS.iter().filter(|row| self.can_run(row));
        let rows: Vec<&OperationRow> = rows.flat_map(|row| std::iter::repeat_n(row, row.weight)).collect();
        if rows.is_empty() {
            return false;
        }
        let row = pick(&mut self.explorer.rng, &rows);

        // The store shows what the nodes have done only once the watch has seen it.
        self.engine.flush(&mut self.observer);
        let mut action = None;
        self.engine
            .with_store(&mut |store| action = Some(self.explorer.draw(row, &self.caller, Some(store))));
        let action = action.unwrap_or_else(|| self.explorer.draw(row, &self.caller, None));

        let mut hosts = if args.0.contains_key("on") {
            args.hosts("on").to_vec()
        } else if row.goes_to_owner && !self.explorer.one_in(6) {
            self.money.owner(&scope(&action.args)).into_iter().collect()
        } else {
            let up = self.nodes_for(row);
            if up.is_empty() { up } else { vec![pick(&mut self.explorer.rng, &up)] }
        };
        hosts.retain(|host| self.takes_calls(*host));
        if hosts.is_empty() {
            return false;
        }

        let action = action.with("on", Target::Hosts(hosts));
        let has_called = self.call_step(&action.args);
        self.explorer.drawn.push((Duration::from_micros(self.engine.now().as_micros()), action));
        has_called
    }

    /// The nodes that run the part that an operation needs, and take calls now.
    fn nodes_for(&mut self, row: &OperationRow) -> Vec<HostIx> {
        let hosts = &self.scenario.hosts;
        (0..hosts.len())
            .map(HostIx)
            .filter(|host| row.is_possible(&hosts[host.0..=host.0]) && self.takes_calls(*host))
            .collect()
    }

    fn callees(&mut self, row: &OperationRow, args: &Args) -> Vec<HostIx> {
        if args.0.contains_key("on") {
            return args.hosts("on").to_vec();
        }
        if row.goes_to_owner {
            return self.money.owner(&scope(args)).into_iter().collect();
        }

        let up = self.nodes_for(row);
        if up.is_empty() { up } else { vec![pick(&mut self.caller.rng, &up)] }
    }

    fn call_one(&mut self, host: HostIx, op: &str, args: &Args) {
        let options =
            CallOptions { is_narrated: true, hangs_up: args.truth("hang_up"), returns: args.text("returns") };

        match op {
            "status" => {
                let required = args.text("shows").map(str::to_owned);
                if let Some(model) = &mut self.observer.calls.model
                    && required.is_some()
                {
                    model.await_status(host);
                }
                self.engine.submit(host, ClientAction::Status(required));
            }
            "subscribe" => self.engine.submit(host, ClientAction::Subscribe),
            "lease_job" => self.engine.submit(host, ClientAction::LeaseJob),
            "batch" => {
                let movements = self.caller.batch(args);
                self.call_batch(host, scope(args), movements, options);
            }
            _ => {
                let mut operation = None;
                self.engine.with_store(&mut |store| operation = Some(self.caller.operation(op, args, store)));
                self.call(host, operation.expect("a cluster with netting has a store"), options);
            }
        }
    }
}
