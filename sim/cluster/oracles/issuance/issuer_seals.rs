//! After the last fault some node issues: the holder of the lease runs and its rows become durable, wherever the rules
//! allow anybody to be elected ([`crate::truth::closing`] says where that is).

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::world::World;

/// Speaks at the end.
#[derive(Debug)]
pub(crate) struct IssuerSeals;

impl IssuerSeals {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for IssuerSeals {
    const RULE: Rule = Rule {
        name: "issuer_seals",
        invariant: "after recovery, a running node holds the lease and seals",
        why: "Windows that nobody seals are given up for good. If a node could issue, one has to, within a known \
         time.",
        source: "src/core/spec/issuance.md, Election",
        liveness: true,
    };

    fn at_end(&mut self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if nodes.is_parted(world) { Ok(()) } else { nodes.closing().seals.clone() }
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::facts::Facts;
    use firedrill_core::id::Incarnation;
    use firedrill_core::io::Event;
    use firedrill_core::time::Instant;
    use firedrill_core::wire::message::Addr;

    use crate::engine::true_window;
    use crate::oracles::testing::{Bench, mint, node_id, row, stamped};

    #[test]
    fn a_cluster_in_which_somebody_could_issue_and_nobody_does_fires() {
        for (heard, fires) in [(false, false), (true, true)] {
            let mut bench = Bench::new(&["a", "b"]);
            bench.converge();
            bench.take(1, 2, mint("b", vec![stamped("a.1", 1, row(9, 10, 1, 0, "a"))])).unwrap();
            if heard {
                let incarnation = Incarnation(1000);
                let up = Event::MemberUp {
                    id: node_id("a"),
                    addr: Addr::default(),
                    incarnation,
                    facts: Facts::default(),
                };
                bench.events(1, 3, &[up]).unwrap();
            }
            let told = bench.at_end().err().map(|told| (told.oracle, told.liveness));
            assert_eq!(told, fires.then_some(("issuer_seals", true)));
        }
    }

    #[test]
    fn whoever_sealed_the_present_a_moment_ago_is_an_issuer() {
        let now = true_window(mint("a", vec![]).config(), Instant::from_micros(99_000_000)).0;
        // A row of the past does not help anybody who waits for one of today. Below one of the future nobody can seal, and
        // `seals_by_sane_clock` has judged it.
        for (window, fires) in [(now, false), (now + 600, false), (now - 600, true)] {
            let mut bench = Bench::new(&["a"]);
            bench.turn_off_all(&["late_round", "seals_above_tip"]);
            bench.take(0, 2, mint("a", vec![])).unwrap();
            assert_eq!(bench.at_end().unwrap_err().oracle, "issuer_seals");
            let row = stamped("a.1", 1, row(window - 1, window, 1, 0, "a"));
            bench.take(0, 99_000, mint("a", vec![row])).unwrap();
            let told = bench.at_end().err().map(|told| told.oracle);
            assert_eq!(told, fires.then_some("issuer_seals"), "{window}");
        }
    }
}
