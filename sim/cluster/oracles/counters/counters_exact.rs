//! At the end all nodes show the same counters, and nothing is lost that a surviving node wrote, held or was sent.
//!
//! A boot that takes part has its own cell, so every node has to have it in full, unless two boots share it (because the scenario
//! lets boots share a millisecond). For boots that have ended, the upper bound is what they wrote, and the lower bound is what
//! [plain grow-only counters](crate::truth::plain_counters) would have kept. Once names were refused, only the cells of running boots are
//! checked, in the counters that a node has admitted: the merge is commutative only below its bound.

use firedrill_core::limits::COUNTERS_MAX;
use firedrill_core::wire::message::Cells;

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::plain_counters::PlainCounters;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Follows the run, and speaks at the end.
#[derive(Debug)]
pub(crate) struct CountersExact {
    plain: PlainCounters,
}

impl CountersExact {
    pub(crate) fn new(world: &World) -> Self {
        Self { plain: PlainCounters::new(world) }
    }

    /// No total is below that of the plain counters.
    fn nothing_lost(&self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if world.counters().len() > COUNTERS_MAX {
            return Ok(());
        }

        let total = |cells: &Cells| {
            let judged = cells.iter().filter(|(cell, _)| !self.plain.is_exempt(cell));
            judged.fold(0, |sum: u64, (_, value)| sum.saturating_add(*value))
        };
        for (name, cells) in &self.plain.merged(nodes.held().map(|(host, _)| host)) {
            let expected = total(cells);
            for (host, counters) in nodes.held() {
                let held = counters.get(name).map_or(0, total);
                if held < expected {
                    return Err(Broken::new(
                        vec![world.name(host).to_owned()],
                        format!("{} has lost {} of counter {name}", world.name(host), expected - held),
                        format!(
                            "a plain grow-only counter with the same deliveries keeps {expected} where it keeps {held}"
                        ),
                    ));
                }
            }
        }
        Ok(())
    }
}

impl Oracle for CountersExact {
    const RULE: Rule = Rule {
        name: "counters_exact",
        invariant: "after recovery, all nodes have the same counters, with every increment of a running \
                    node; unless a fold was forced, they have lost no more than plain grow-only counters \
                    would",
        why: "What a node counted while it was cut off must be there once the cut is over: a partition may delay an \
         increment, never lose it.",
        source: "src/core/spec/gossip.md, Counters (nothing is lost by a partition)",
        liveness: true,
    };

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        self.plain.follow(sight);
        Ok(())
    }

    fn at_end(&mut self, world: &World, nodes: &Agreement) -> Result<(), Box<Broken>> {
        if nodes.is_parted(world) {
            return Ok(());
        }
        nodes.counters(world)?;
        nodes.truth(world)?;
        self.nothing_lost(world, nodes)
    }
}

#[cfg(test)]
mod tests {
    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, ms};
    use crate::scenario::model::HostIx;

    /// Two nodes that agree on three increments of `a`.
    fn counted() -> Bench {
        let mut bench = Bench::new(&["a", "b"]);
        bench.converge();
        bench.increment(0, 10, "c", 3).unwrap();
        bench.set_cell(1, "c", "a", 3);
        bench
    }

    #[test]
    fn counters_that_differ_fire() {
        let mut bench = counted();
        bench.at_end().unwrap();
        bench.increment(1, 20, "c", 1).unwrap();
        assert_eq!(bench.at_end().unwrap_err().oracle, "counters_exact");
    }

    #[test]
    fn losing_what_a_living_node_wrote_fires_even_when_all_agree() {
        let mut bench = counted();
        bench.turn_off("counter_monotonic");
        for node in 0..2 {
            bench.set_cell(node, "c", "a", 2);
        }
        let broken = bench.at_end().unwrap_err();
        assert_eq!(broken.oracle, "counters_exact");
        assert!(broken.contradiction.contains("wrote 3"), "{broken:?}");
    }

    /// `a` wrote five more that nobody has heard of, and has gone from the other's view.
    fn unheard() -> Bench {
        let mut bench = counted();
        bench.increment(0, 20, "c", 5).unwrap();
        bench.nodes[1].hide("a");
        bench
    }

    #[test]
    fn what_a_node_wrote_that_departs_at_the_end_may_be_lost() {
        let mut bench = unheard();
        bench.turn_off("views_agree");
        assert_eq!(bench.at_end().unwrap_err().oracle, "counters_exact");
        bench.world.fault_applied(ms(30), &Fault::Stop(HostIx(0)));
        bench.nodes[0].departed = true;
        bench.at_end().unwrap();
    }

    #[test]
    fn what_a_held_node_wrote_may_be_unheard() {
        let mut bench = unheard();
        bench.world.fault_applied(ms(30), &Fault::Pause(HostIx(0)));
        bench.at_end().unwrap();
    }

    #[test]
    fn what_a_killed_boot_wrote_may_be_lost() {
        let mut bench = counted();
        bench.increment(0, 20, "c", 5).unwrap();
        bench.kill(0, 30);
        bench.nodes[1].hide("a");
        bench.at_end().unwrap();
    }

    #[test]
    fn what_a_push_of_a_killed_boot_should_have_carried_may_not_be_lost() {
        let end_after = |carried| {
            let mut bench = counted();
            bench.increment(0, 20, "c", 5).unwrap();
            bench.nodes[0].next_seq.0 = 2;
            bench.wake(0, 21).unwrap();

            bench.set_cell(1, "c", "a", carried);
            bench.nodes[1].metrics.pushes_received += 1;
            bench.hear_only(1, 22, 0, 1).unwrap();

            bench.kill(0, 30);
            bench.nodes[1].hide("a");
            bench.at_end().map_err(|broken| broken.fact)
        };

        assert_eq!(end_after(8), Ok(()));
        assert_eq!(end_after(3), Err("b has lost 5 of counter c".to_owned()));
    }

    #[test]
    fn a_full_table_has_to_follow_the_counters_that_it_has_admitted() {
        let mut bench = counted();
        for name in 1..super::COUNTERS_MAX {
            bench.increment(0, 20, &format!("c{name}"), 1).unwrap();
        }
        bench.increment(1, 21, "refused", 1).unwrap();
        bench.at_end().unwrap();

        bench.increment(0, 22, "c", 1).unwrap();
        assert!(bench.at_end().unwrap_err().contradiction.contains("wrote 4"));
    }

    #[test]
    fn a_table_that_is_full_but_has_refused_nothing_is_checked() {
        let mut bench = counted();
        for name in 1..super::COUNTERS_MAX {
            bench.increment(0, 20, &format!("c{name}"), 1).unwrap();
        }
        assert!(bench.at_end().unwrap_err().contradiction.contains("b does not hold"));
    }
}
