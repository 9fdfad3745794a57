//! The verb `call`: chooses the node that a step leaves open, and sends the call.

use firedrill::scenario::Args;
use firedrill_core::netting::names::Scope;

use super::calls::CallOptions;
use super::clients::pick;
use super::cluster::Cluster;
use crate::engine::api::ClientAction;
use crate::scenario::catalog::calls::{OPERATIONS, OperationRow};
use crate::scenario::model::HostIx;

impl Cluster<'_, '_> {
    /// Carries out a `call` step. Returns whether any node was called.
    pub(super) fn call_step(&mut self, args: &Args) -> bool {
        let op = args.text("op").unwrap_or_default();
        let is_possible = |row: &&OperationRow| {
            row.is_possible(&self.scenario.hosts) && (!row.needs_whole_node || self.engine.runs_whole_nodes())
        };
        let rows = OPERATIONS.iter().filter(is_possible);

        self.caller.explores = op == "any";
        let weight = |row: &OperationRow| if op == "any" { row.weight } else { usize::from(row.name == op) };
        let rows: Vec<&OperationRow> = rows.flat_map(|row| std::iter::repeat_n(row, weight(row))).collect();
        if rows.is_empty() {
            return false;
        }

        let row = pick(&mut self.caller.rng, &rows);
        let scope = self.caller.scope(args);
        let mut hosts = self.callees(row, &scope, args);
        let named = hosts.len();
        hosts.retain(|host| self.takes_calls(*host));

        if let Some(required) = args.text("returns").or(args.text("shows"))
            && hosts.len() < named.max(1)
        {
            let at = self.engine.now();
            self.observer.judge(|_, _| Err(crate::oracles::model::not_called(at, op, required)));
        }
        for host in &hosts {
            self.call_one(*host, row.name, scope.clone(), args);
        }
        !hosts.is_empty()
    }

    fn callees(&mut self, row: &OperationRow, scope: &Scope, args: &Args) -> Vec<HostIx> {
        if args.0.contains_key("on") {
            return args.hosts("on").to_vec();
        }
        if row.goes_to_owner && !self.caller.sometimes(6) {
            return self.money.owner(scope).into_iter().collect();
        }

        let hosts = &self.scenario.hosts;
        let up: Vec<HostIx> = (0..hosts.len())
            .map(HostIx)
            .filter(|host| row.is_possible(&hosts[host.0..=host.0]) && self.takes_calls(*host))
            .collect();
        if up.is_empty() { up } else { vec![pick(&mut self.caller.rng, &up)] }
    }

    fn call_one(&mut self, host: HostIx, op: &str, scope: Scope, args: &Args) {
        let options = CallOptions { is_narrated: true, hangs_up: false, returns: args.text("returns") };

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
                let mut movements = Vec::new();
                self.engine.with_store(&mut |store| movements = self.caller.batch(args, store));
                self.call_batch(host, scope, movements, options);
            }
            _ => {
                let mut operation = None;
                self.engine.with_store(&mut |store| {
                    operation = Some(self.caller.operation(op, scope.clone(), args, store))
                });

                let hangs_up = args.truth("hang_up") || self.caller.sometimes(8);
                self.call(
                    host,
                    operation.expect("a cluster with netting has a store"),
                    CallOptions { hangs_up, ..options },
                );
            }
        }
    }
}
