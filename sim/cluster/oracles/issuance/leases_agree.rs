//! After the last fault every node follows one lease: one holder per epoch, and the same epoch.

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::world::World;

/// Speaks at the end.
#[derive(Debug)]
pub(crate) struct LeasesAgree;

impl LeasesAgree {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for LeasesAgree {
    const RULE: Rule = Rule {
        name: "leases_agree",
        invariant: "after recovery, all running nodes agree on the holder of the lease and its epoch",
        why: "While nodes follow different holders, there are two issuers, or none that all accept. This has to end \
         by itself when a cut ends.",
        source: "src/core/spec/issuance.md, What partitions do",
        liveness: true,
    };

    fn at_end(&mut self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if nodes.is_parted(world) { Ok(()) } else { nodes.closing().leases.clone() }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, row, stamped};

    #[test]
    fn a_node_that_names_another_holder_fires() {
        let all = [stamped("a.1", 1, row(9, 10, 1, 0, "a")), stamped("b.1", 1, row(10, 11, 1, 1, "b"))];
        for (known, fires) in [(2, false), (1, true)] {
            let mut bench = Bench::new(&["a", "b"]);
            bench.converge();
            bench.turn_off_all(&["issuer_seals", "spines_agree"]);
            bench.take(0, 2, mint("a", all.to_vec())).unwrap();
            bench.take(1, 2, mint("b", all[..known].to_vec())).unwrap();
            let told = bench.at_end().err().map(|told| (told.oracle, told.liveness));
            assert_eq!(told, fires.then_some(("leases_agree", true)));
        }
    }
}
