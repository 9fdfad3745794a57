//! Drills of the crate `foca`: does everybody see everybody again after the last fault?

mod node;

use firedrill::prelude::*;
use node::{Event, Node};
use serde::Deserialize;

#[derive(Clone)]
struct Swim;

/// `[config]` of a scenario.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Config {
    /// Nodes announce themselves when they boot, and never again.
    joins_once: bool,
}

impl System for Swim {
    type Node = Node;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        Node::new(&boot.startup(), boot.config.joins_once)
    }

    fn turmoil() -> Option<Engine<Node>> {
        Some(firedrill_sim_driver::engine(firedrill_sim_driver::Postcard))
    }

    /// Whoever is left has to know it.
    fn quorum(_nodes: usize) -> usize {
        1
    }

    fn words(words: &mut Words<Self>) {
        words
            .event("sees", "A member came into view.", |event| match event {
                Event::Sees(id) => Some(About::Host(id.host)),
                Event::Drops(_) => None,
            })
            .event("drops", "A member was declared down.", |event| match event {
                Event::Drops(id) => Some(About::Host(id.host)),
                Event::Sees(_) => None,
            })
            .fact("members", "The other members that a node sees.", Sort::Hosts, |node| {
                Belief::Hosts(node.members())
            });
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.settled("all_see_all", "every node sees all that run", |cluster| {
            let up: Vec<HostIx> = cluster.running().map(|(host, _)| host).collect();
            let blind = cluster.running().find(|(host, node)| {
                let mut seen = node.members();
                seen.push(*host);
                seen.sort();
                seen != up
            });
            blind.map_or(Ok(()), |(host, node)| {
                let (name, seen) = (cluster.name(host), cluster.names(&node.members()));
                Err(format!("{name} sees {seen}, and these run: {}", cluster.names(&up)))
            })
        });
    }
}

fn main() {
    drills(Swim, "examples/foca/scenarios")
}
