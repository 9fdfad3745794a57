//! After the last fault, views agree: each lists exactly the nodes that run.

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::world::World;

/// Speaks at the end.
#[derive(Debug)]
pub(crate) struct ViewsAgree;

impl ViewsAgree {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for ViewsAgree {
    const RULE: Rule = Rule {
        name: "views_agree",
        invariant: "after recovery, every running node sees exactly the running nodes",
        why: "A partition may split what the nodes believe, but when it ends they have to agree again within a known \
         time. If a cluster stays split after the network is whole, a person has to repair it.",
        source: "src/core/spec/gossip.md, Bounds after a heal; View (agreement compares ids, not suspicion)",
        liveness: true,
    };

    fn at_end(&mut self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if nodes.is_parted(world) { Ok(()) } else { nodes.views(world) }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::Bench;

    #[test]
    fn a_node_that_differs_at_the_end_fires_as_liveness() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.converge();
        bench.at_end().unwrap();
        bench.nodes[0].hide("b");
        let broken = bench.at_end().unwrap_err();
        assert_eq!((broken.oracle, broken.liveness), ("views_agree", true));
    }
}
