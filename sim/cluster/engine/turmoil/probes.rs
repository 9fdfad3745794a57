//! Reads the health probes of a node with netting between ticks, as a load balancer that polls without a pause would.

use firedrill_runtime::NodeHandle;
use tokio::runtime::Handle;

use crate::engine::api::Health;

/// Readiness, and the reasons for which the other two probes fail.
type Answers = (bool, Option<&'static str>, Option<&'static str>);

pub(super) struct Probes {
    node: NodeHandle,
    /// Health depends on the age of events, which tokio measures on the clock of the current runtime.
    runtime: Handle,
    last: Option<Answers>,
}

impl Probes {
    /// Has to be called on the node's host.
    pub(super) fn new(node: NodeHandle) -> Option<Self> {
        node.has_netting().then(|| Self { node, runtime: Handle::current(), last: None })
    }

    /// The node's health, if it has changed.
    pub(super) fn poll(&mut self) -> Option<Health> {
        let _clock = self.runtime.enter();
        let answers = (self.node.is_ready(), self.node.commit_problem(), self.node.netting_problem());
        if self.last.replace(answers) == Some(answers) {
            return None;
        }

        let (is_ready, commit_problem, netting_problem) = answers;
        let causes = if netting_problem.is_some() { self.causes() } else { Vec::new() };
        Some(Health {
            is_ready,
            can_commit: commit_problem.is_none(),
            is_netting_sound: netting_problem.is_none(),
            causes,
        })
    }

    /// Makes the next poll report the health, changed or not.
    pub(super) const fn forget(&mut self) {
        self.last = None;
    }

    fn causes(&self) -> Vec<String> {
        let health = serde_json::to_value(self.node.health()).expect("health is a JSON document");
        let faults = health["components"]["store"]["details"]["faults"].as_array().into_iter().flatten();
        faults.filter_map(|fault| fault["cause"].as_str().map(str::to_owned)).collect()
    }
}
