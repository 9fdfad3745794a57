//! One cell, one writer: no two boots of a host write one counter cell. Two writers would hide each other's
//! increments, because cells merge by maximum.
//!
//! Two hosts with one id may reach the same cell, if one refutes its way to the other's incarnation: that is reported
//! (the "duplicate id" rule), not prevented.

use std::collections::BTreeMap;

use firedrill_core::id::{Cell, CounterName};
use firedrill_core::io::Command;

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Remembers who wrote each cell first.
#[derive(Debug)]
pub(crate) struct CellSingleWriter {
    writers: BTreeMap<(CounterName, Cell), (HostIx, u32)>,
}

impl CellSingleWriter {
    pub(crate) const fn new(_world: &World) -> Self {
        Self { writers: BTreeMap::new() }
    }
}

impl Oracle for CellSingleWriter {
    const RULE: Rule = Rule {
        name: "cell_single_writer",
        invariant: "no two boots share a counter cell or an initial incarnation, unless they start in the \
                    same millisecond or a clock is set back",
        why: "Cells merge by maximum, which is right only while a single boot writes a cell: of two writers, the \
         smaller count would vanish in the larger one.",
        source: "src/core/spec/gossip.md, Counters (a node adds to its present cell alone); New counter cell; Boots a millisecond apart",
        liveness: false,
    };
    const WHEN: When = When::Active;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        if sight.world.reuse_allowed() {
            return Ok(());
        }
        match sight.look.cause {
            Cause::Boot => reused(sight),
            Cause::Command(Command::Increment { counter, .. }) => self.write(sight, counter),
            Cause::Command(
                Command::Leave
                | Command::Seeds(_)
                | Command::PauseIssuance { .. }
                | Command::ConfirmClock
                | Command::AcceptLoss,
            )
            | Cause::Wake
            | Cause::Disk(_)
            | Cause::Frame(_)
            | Cause::Call(..)
            | Cause::Answered(_)
            | Cause::Wire => Ok(()),
        }
    }
}

impl CellSingleWriter {
    fn write<S: Subject>(&mut self, sight: &Sight<'_, S>, counter: &CounterName) -> Result<(), Box<Broken>> {
        let node = sight.look.node;
        let cell = Cell { node: node.id().clone(), incarnation: node.cell_incarnation() };
        // A refused command wrote nothing.
        let wrote = node.document().counters.get(counter).is_some_and(|cells| cells.contains_key(&cell));
        if !wrote || node.has_departed() {
            return Ok(());
        }
        let us = (sight.look.host, sight.look.boot);
        let first = *self.writers.entry((counter.clone(), cell.clone())).or_insert(us);
        if first == us || first.0 != us.0 {
            return Ok(());
        }
        let other = sight.world.name(first.0);
        Err(Broken::new(
            nodes(sight, other),
            format!("{} in its boot {} wrote cell {cell} of counter {counter}", sight.name(), us.1),
            format!("{other} in its boot {} wrote that cell before", first.1),
        ))
    }
}

fn reused<S: Subject>(sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
    let (host, boot) = (sight.look.host, sight.look.boot);
    let Some(reuse) = sight.world.reused().iter().find(|reuse| (reuse.host, reuse.boot) == (host, boot))
    else {
        return Ok(());
    };
    let earlier = sight.world.name(reuse.earlier);
    Err(Broken::new(
        nodes(sight, earlier),
        format!("{} began its boot {boot} with incarnation {}", sight.name(), reuse.incarnation),
        format!("{earlier} began its boot {} of the same id with that incarnation", reuse.earlier_boot),
    ))
}

fn nodes<S: Subject>(sight: &Sight<'_, S>, other: &str) -> Vec<String> {
    let mut nodes = vec![sight.name()];
    if nodes[0] != other {
        nodes.push(String::from(other));
    }
    nodes
}

#[cfg(test)]
mod tests {
    use firedrill_core::id::Incarnation;

    use crate::oracles::testing::Bench;

    #[test]
    fn a_second_boot_in_an_old_cell_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.increment(0, 5, "c", 3).unwrap();
        let cell = bench.nodes[0].cell_incarnation;
        bench.kill(0, 6);
        bench.boot(0, 9, 9).unwrap();
        bench.nodes[0].cell_incarnation = cell;
        let broken = bench.increment(0, 10, "c", 1).unwrap_err();
        assert_eq!(broken.oracle, "cell_single_writer");
        assert!(broken.fact.contains("boot 1") && broken.contradiction.contains("boot 0"), "{broken:?}");
    }

    #[test]
    fn a_reused_incarnation_fires_unless_the_scenario_allows_it() {
        let mut bench = Bench::new(&["a"]);
        let Incarnation(first) = bench.nodes[0].incarnation;
        bench.kill(0, 6);
        assert_eq!(bench.boot(0, 9, first).unwrap_err().oracle, "cell_single_writer");

        let mut bench = Bench::with(&["a"], crate::oracles::testing::calm_net(), true);
        bench.increment(0, 5, "c", 3).unwrap();
        bench.kill(0, 6);
        bench.boot(0, 9, first).unwrap();
        bench.increment(0, 10, "c", 1).unwrap();
    }
}
