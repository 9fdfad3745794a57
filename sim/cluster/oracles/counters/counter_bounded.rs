//! No cell holds more than was written into it, so no counter exceeds the increments of all boots.

use firedrill_core::id::{Cell, CounterName};
use firedrill_core::io::Command;
use firedrill_core::wire::message::{Counters, Folds};

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::folds::holds;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Holds every changed document against what the harness knows was written.
#[derive(Debug)]
pub(crate) struct CounterBounded {
    /// By host, the counters that were found to be sound.
    sound: Vec<Counters>,
    /// How far its node had folded then.
    folds: Vec<Folds>,
}

impl CounterBounded {
    pub(crate) fn new(world: &World) -> Self {
        let hosts = world.hosts().len();
        Self { sound: vec![Counters::new(); hosts], folds: vec![Folds::new(); hosts] }
    }
}

impl Oracle for CounterBounded {
    const RULE: Rule = Rule {
        name: "counter_bounded",
        invariant: "a counter is the saturating sum of its cells, and neither exceeds the increments that \
                    were made",
        why: "A counter is a lower bound of what was counted. Each cell has one writer, so a cell that holds more \
         than its writer added counts things that never happened.",
        source: "src/core/spec/gossip.md, Counters (a lower bound of the truth, as cells and sum saturate); Folded boots",
        liveness: false,
    };
    const WHEN: When = When::Document;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let node = sight.look.node;
        let folds = node.document().folds();
        let sound = &mut self.sound[sight.look.host.0];
        if *folds != self.folds[sight.look.host.0] {
            self.folds[sight.look.host.0] = folds.clone();
            *sound = Counters::new();
        }
        for (name, cells) in &node.document().counters {
            // What was written only grows, so what was no more than that still is.
            if sound.get(name).is_some_and(|sound| sound.shares(cells)) {
                continue;
            }
            let truth = sight.world.counters().get(name);
            let pending = pending(sight, name);
            let mut written = truth.map_or(&[][..], |truth| truth.cells.as_slice());
            let mut total: u64 = 0;
            for (cell, &value) in cells {
                total = total.saturating_add(value);
                // Both are sorted, so one walk pairs them.
                while written.first().is_some_and(|(other, _)| other < cell) {
                    written = &written[1..];
                }
                let same = written.first().filter(|(other, _)| other == cell);
                let mut known = same.map_or(0, |(_, truth)| truth.value);
                if holds(folds, cell) {
                    // One cell holds all up to there, and whatever else is there would be counted twice.
                    let is_fold = folds.get(&cell.node) == Some(&cell.incarnation);
                    known = truth.filter(|_| is_fold).map_or(0, |truth| truth.up_to(cell));
                }
                // By the end of the step, its increment may be in a sum or in a cell that the node has left.
                let allowed = known.saturating_add(if cell.node == *node.id() { pending } else { 0 });
                if value > allowed {
                    return Err(cell_above(sight, name, cell, value, allowed));
                }
            }
            let allowed = truth.map_or(0, |truth| truth.total).saturating_add(pending);
            if total > allowed {
                return Err(Broken::new(
                    vec![sight.name()],
                    format!("{} shows counter {name} at {total}", sight.name()),
                    format!("all increments of {name} by all boots together are {allowed}"),
                ));
            }
            if let Some(shown) = node.counter_shown(name)
                && shown != total
            {
                return Err(wrong_total(sight, name, shown, total));
            }
        }
        // The harness has not counted the increment of this step yet, and may never.
        if !matches!(sight.look.cause, Cause::Command(Command::Increment { .. })) {
            sound.clone_from(&node.document().counters);
        }
        Ok(())
    }
}

/// What the command of this very step may have added: the harness counts it only once it is answered.
fn pending<S: Subject>(sight: &Sight<'_, S>, name: &CounterName) -> u64 {
    match sight.look.cause {
        Cause::Command(Command::Increment { counter, by }) if counter == name => *by,
        Cause::Command(_)
        | Cause::Boot
        | Cause::Wake
        | Cause::Disk(_)
        | Cause::Frame(_)
        | Cause::Call(..)
        | Cause::Answered(_)
        | Cause::Wire => 0,
    }
}

#[cold]
fn wrong_total<S: Subject>(sight: &Sight<'_, S>, name: &CounterName, shown: u64, total: u64) -> Box<Broken> {
    Broken::new(
        vec![sight.name()],
        format!("{} shows counter {name} at {shown}", sight.name()),
        format!("the saturating sum of the cells that it holds is {total}"),
    )
}

fn cell_above<S: Subject>(
    sight: &Sight<'_, S>,
    name: &CounterName,
    cell: &Cell,
    value: u64,
    allowed: u64,
) -> Box<Broken> {
    let mut nodes = vec![sight.name()];
    let writer = cell.node.as_str();
    if nodes[0] != writer {
        nodes.push(String::from(writer));
    }
    Broken::new(
        nodes,
        format!("{} holds cell {cell} of counter {name} at {value}", sight.name()),
        format!("the increments written into that cell add up to {allowed}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::Bench;

    #[test]
    fn a_cell_above_what_was_written_fires_at_whoever_holds_it() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.increment(1, 5, "c", 3).unwrap();
        bench.set_cell(0, "c", "b", 4);
        let broken = bench.wake(0, 6).unwrap_err();
        assert_eq!(broken.oracle, "counter_bounded");
        assert_eq!(broken.nodes, ["a", "b"]);
        assert!(broken.fact.contains("at 4") && broken.contradiction.contains("add up to 3"), "{broken:?}");
    }

    #[test]
    fn a_command_may_add_what_it_asks_for_and_no_more() {
        let mut bench = Bench::new(&["a"]);
        bench.increment(0, 5, "c", 3).unwrap();
        bench.nodes[0].extra = 1;
        assert_eq!(bench.increment(0, 6, "c", 3).unwrap_err().oracle, "counter_bounded");
    }

    #[test]
    fn a_cell_nobody_wrote_fires() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.set_cell(0, "c", "b", 1);
        assert_eq!(bench.wake(0, 6).unwrap_err().oracle, "counter_bounded");
    }

    #[test]
    fn an_increment_that_was_refused_must_not_stay() {
        let mut bench = Bench::new(&["a"]);
        bench.set_cell(0, "c", "a", 3);
        let refused = Command::Increment { counter: CounterName::new("c").unwrap(), by: 3 };
        bench.command(0, 5, &refused, &[]).unwrap();
        assert_eq!(bench.at_end().unwrap_err().oracle, "counter_bounded");
    }

    #[test]
    fn a_cell_that_stays_below_its_fold_fires() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.turn_off("counter_monotonic");
        bench.increment(1, 5, "c", 3).unwrap();
        bench.set_cell(0, "c", "b", 3);
        bench.wake(0, 6).unwrap();
        let fold = (bench.nodes[1].id.clone(), bench.nodes[1].incarnation.next());
        bench.nodes[0].document.folds = Some([fold].into());
        bench.nodes[0].document_version += 1;
        assert_eq!(bench.wake(0, 7).unwrap_err().oracle, "counter_bounded");
    }

    #[test]
    fn a_total_beyond_the_maximum_has_to_read_as_the_maximum() {
        let read_as = |shown| {
            let mut bench = Bench::new(&["a", "b"]);
            bench.increment(0, 5, "c", u64::MAX - 1).unwrap();
            bench.increment(1, 6, "c", 3).unwrap();

            bench.set_cell(0, "c", "b", 3);
            bench.nodes[0].counter_shown = Some(shown);
            bench.wake(0, 7).map_err(|broken| broken.oracle)
        };

        assert_eq!(read_as(u64::MAX), Ok(()));
        assert_eq!(read_as(u64::MAX - 1), Err("counter_bounded"));
        assert_eq!(read_as(1), Err("counter_bounded"));
    }
}
