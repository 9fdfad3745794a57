//! After the last fault every node has the same rows, the same of them count, and the same have lost their window: up
//! to the tip of one pull ago, since later rows are still in transit.

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::world::World;

/// Speaks at the end.
#[derive(Debug)]
pub(crate) struct SpinesAgree;

impl SpinesAgree {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for SpinesAgree {
    const RULE: Rule = Rule {
        name: "spines_agree",
        invariant: "after recovery, all running nodes have the same rows, except for those of the last pull \
                    interval",
        why: "The spine is the ledger. If two ledgers stay different after the network is whole, a person has to \
         decide which one is true.",
        source: "src/core/spec/issuance.md, What partitions do",
        liveness: true,
    };

    fn at_end(&mut self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if nodes.is_parted(world) { Ok(()) } else { nodes.closing().spines.clone() }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, mint_without, row, stamped};

    #[test]
    fn a_row_that_one_node_lacks_fires_and_so_does_another_winner() {
        let all = [stamped("a.1", 1, row(9, 10, 1, 0, "a")), stamped("b.1", 1, row(9, 10, 1, 1, "b"))];
        for (known, guard, fires) in [(2, None, false), (1, None, true), (2, Some("rows_merged"), true)] {
            let mut bench = Bench::new(&["a", "b"]);
            bench.converge();
            bench.turn_off_all(&["issuer_seals", "leases_agree", "one_row_a_window"]);
            bench.take(0, 2, mint("a", all.to_vec())).unwrap();
            bench.take(1, 2, mint_without("b", all[..known].to_vec(), guard)).unwrap();
            let told = bench.at_end().err().map(|told| (told.oracle, told.liveness));
            assert_eq!(told, fires.then_some(("spines_agree", true)));
        }
    }
}
