//! After the last fault, documents agree on every node that runs. Tombstones may differ: they age locally.

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::world::World;

/// Speaks at the end.
#[derive(Debug)]
pub(crate) struct DocumentsAgree;

impl DocumentsAgree {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for DocumentsAgree {
    const RULE: Rule = Rule {
        name: "documents_agree",
        invariant: "after recovery, every running node has the current record of every other",
        why: "Views are made from records. While nodes hold different records of a running member, one of them \
         pushes to the wrong address or waits for a boot that is over.",
        source: "src/core/spec/gossip.md, Bounds after a heal; Membership merge",
        liveness: true,
    };

    fn at_end(&mut self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if nodes.is_parted(world) { Ok(()) } else { nodes.documents(world) }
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
        bench.turn_off("records_monotone");
        bench.nodes[0].set_record("b", 1, firedrill_core::wire::message::RecordStatus::Left);
        let broken = bench.at_end().unwrap_err();
        assert_eq!((broken.oracle, broken.liveness), ("documents_agree", true));
    }
}
