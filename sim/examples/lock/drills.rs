//! Drills of a lock service: never may two clients hold the lock.

mod service;

use firedrill::prelude::*;
use serde::Deserialize;
use service::Process;

#[derive(Clone)]
struct LockService;

/// `[config]` of a scenario.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Config {
    /// Clients count their time from the answer, which took its own time, and not from their question.
    from_answer: bool,
}

impl System for LockService {
    type Node = Process;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Process {
        Process::new(&boot.startup(), boot.config.from_answer)
    }

    fn turmoil() -> Option<Engine<Process>> {
        Some(firedrill_sim_driver::engine(firedrill_sim_driver::Postcard))
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.always("one_holder", "no two clients hold the lock", |cluster| {
            let holds = |(host, node): (_, &Process)| node.holds(cluster.clock(host)).then_some(host);
            let holders: Vec<_> = cluster.running().filter_map(holds).collect();
            if holders.len() < 2 { Ok(()) } else { Err(format!("{} hold it", cluster.names(&holders))) }
        });
    }
}

fn main() {
    drills(LockService, "examples/lock/scenarios")
}
