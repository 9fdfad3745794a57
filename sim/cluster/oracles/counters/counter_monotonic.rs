//! A counter never falls within a boot: cells only grow, and leave only for a sum that is no less. An increment raises it at once.

use firedrill_core::id::{Cell, CounterName};
use firedrill_core::io::Command;
use firedrill_core::limits::COUNTERS_MAX;
use firedrill_core::wire::message::{Cells, Counters, Folds};

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule};
use crate::truth::broken::Broken;
use crate::truth::folds::{folded, further};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Remembers every cell's last value per host.
#[derive(Debug)]
pub(crate) struct CounterMonotonic {
    seen: Vec<Counters>,
    /// How far its node had folded then.
    folds: Vec<Folds>,
}

impl CounterMonotonic {
    pub(crate) fn new(world: &World) -> Self {
        let hosts = world.hosts().len();
        Self { seen: vec![Counters::new(); hosts], folds: vec![Folds::new(); hosts] }
    }
}

impl Oracle for CounterMonotonic {
    const RULE: Rule = Rule {
        name: "counter_monotonic",
        invariant: "within a boot, neither a counter nor any of its cells decreases, and a node sees its own \
                    increments at once",
        why: "Counters only grow, and readers may act on them: a value that falls takes back something that was \
         already shown. So cells are merged by maximum, and leave only with a sum that holds them.",
        source: "src/core/spec/gossip.md, Counters (cells merge by maximum); Folded boots",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        if let Cause::Command(Command::Increment { counter, by }) = sight.look.cause {
            self.check_increment(sight, counter, *by)?;
        }
        if sight.changed.document { self.check_cells(sight) } else { Ok(()) }
    }
}

impl CounterMonotonic {
    fn check_increment<S: Subject>(
        &self,
        sight: &Sight<'_, S>,
        name: &CounterName,
        by: u64,
    ) -> Result<(), Box<Broken>> {
        let counters = &sight.look.node.document().counters;
        let has_no_room = counters.len() >= COUNTERS_MAX && !counters.contains_key(name);
        if has_no_room || sight.look.node.has_departed() {
            return Ok(());
        }

        let total = |counters: &Counters| {
            counters.get(name).map_or(0, |cells| cells.values().copied().fold(0, u64::saturating_add))
        };
        let before = if sight.changed.boot { 0 } else { total(&self.seen[sight.look.host.0]) };
        let now = total(counters);
        if now >= before.saturating_add(by) {
            return Ok(());
        }

        Err(Broken::new(
            vec![sight.name()],
            format!("{} showed counter {name} at {before}, and took an increment of {by}", sight.name()),
            format!("now it shows {now}"),
        ))
    }

    #[inline(never)]
    fn check_cells<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let seen = &mut self.seen[sight.look.host.0];
        if sight.changed.boot {
            *seen = Counters::new();
        }
        let folds = sight.look.node.document().folds();
        if *folds != self.folds[sight.look.host.0] {
            *seen = folded(seen, &further(&self.folds[sight.look.host.0], folds));
            self.folds[sight.look.host.0] = folds.clone();
        }
        let counters = &sight.look.node.document().counters;
        for (name, known) in seen.iter() {
            let cells = counters.get(name);
            if cells.is_some_and(|cells| cells.shares(known)) {
                continue;
            }
            let mut shown = cells.map_or(&[][..], Cells::as_slice).iter();
            for (cell, before) in known {
                // Both sides are sorted: whatever comes before this cell is new, and past the end it is gone.
                let now = shown.by_ref().find(|(other, _)| other == cell).map(|(_, value)| *value);
                match now {
                    Some(now) if now >= *before => {}
                    Some(now) => return Err(fell(sight, name, cell, *before, &format!("holds {now}"))),
                    None => return Err(fell(sight, name, cell, *before, "is gone")),
                }
            }
        }
        seen.clone_from(counters);
        Ok(())
    }
}

fn fell<S: Subject>(
    sight: &Sight<'_, S>,
    name: &CounterName,
    cell: &Cell,
    before: u64,
    now: &str,
) -> Box<Broken> {
    Broken::new(
        vec![sight.name()],
        format!("{} showed counter {name} with cell {cell} at {before} earlier in this boot", sight.name()),
        format!("now that cell {now}"),
    )
}

#[cfg(test)]
mod tests {
    use super::{Command, CounterName};
    use crate::oracles::testing::Bench;

    #[test]
    fn a_falling_cell_fires_even_when_another_makes_up_for_it() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.increment(0, 5, "c", 3).unwrap();
        bench.increment(1, 6, "c", 4).unwrap();
        bench.set_cell(0, "c", "a", 1);
        bench.set_cell(0, "c", "b", 4);
        let broken = bench.wake(0, 7).unwrap_err();
        assert_eq!(broken.oracle, "counter_monotonic");
        assert!(broken.fact.contains("at 3") && broken.contradiction.contains("holds 1"), "{broken:?}");
    }

    #[test]
    fn a_dropped_counter_fires_and_a_reboot_starts_afresh() {
        let mut bench = Bench::new(&["a"]);
        bench.increment(0, 5, "c", 3).unwrap();
        bench.nodes[0].document.counters = [].into();
        bench.nodes[0].document_version += 1;
        assert_eq!(bench.wake(0, 6).unwrap_err().oracle, "counter_monotonic");

        let mut bench = Bench::new(&["a"]);
        bench.increment(0, 5, "c", 3).unwrap();
        bench.kill(0, 6);
        bench.boot(0, 9, 9).unwrap();
    }

    #[test]
    fn an_increment_that_changes_nothing_fires() {
        let mut bench = Bench::new(&["a"]);
        let increment = Command::Increment { counter: CounterName::new("c").unwrap(), by: 3 };
        assert_eq!(bench.command(0, 5, &increment, &[]).unwrap_err().oracle, "counter_monotonic");
    }
}
