//! A random campaign against three openraft nodes that replicate a few registers.
//!
//! On openraft 0.9.24 it finds <https://github.com/databendlabs/openraft/issues/1828>: a leader that restarts
//! with a fully purged log sends no data to a lagging follower until the next write. 0.9.25 has the fix.

mod client;
mod log_store;
mod network;
mod node;
mod protocol;
mod state_machine;

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_turmoil::{Context, drill_with};
use turmoil::Sim;

use crate::node::Node;
use crate::protocol::{NODES, host_name};

firedrill_turmoil::isolate!();

fn cluster(sim: &mut Sim<'static>, context: &mut Context) {
    let nodes = BTreeMap::from(NODES.map(|id| (host_name(id), Node::new(id))));
    for (name, node) in nodes.clone() {
        sim.host(name, move || node.clone().serve());
    }

    context.role("leader", move |host| nodes.get(host).is_some_and(Node::is_leader));

    sim.client("client", client::workload(context));
}

#[test]
fn replicas_converge() {
    drill_with(cluster).builder(|builder| builder.tick_duration(Duration::from_millis(10))).fuzz(0..200);
}
