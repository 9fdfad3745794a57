//! A number of a stream names one row, in every spine and every boot: spines with two different rows under one number
//! would differ for ever.
//!
//! If two boots began with one incarnation, nothing is required: the stream is named after it.

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::all_rows::{Twice, told};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Checks every row that a spine accepts.
#[derive(Debug)]
pub(crate) struct NumbersOnce;

impl NumbersOnce {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for NumbersOnce {
    const RULE: Rule = Rule {
        name: "numbers_once",
        invariant: "no two different rows ever have the same number in one stream",
        why: "Nodes ask each other for what follows a number. If two rows have one number, each node keeps the one \
         that it got, and nobody ever asks for the other.",
        source: "src/core/spec/issuance.md, Rows",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let Some(Twice { origin, seq, first, other }) = turn.all_rows.twice() else { return Ok(()) };
        if !sight.world.reused().is_empty() {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("number {seq} of {origin} is {} at {}", told(other), sight.name()),
            format!("it was {} before", told(first)),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, row, stamped};

    #[test]
    fn a_number_used_for_two_rows_fires() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.take(0, 2, mint("a", vec![stamped("a.1", 1, row(9, 10, 1, 0, "a"))])).unwrap();
        let other = mint("b", vec![stamped("a.1", 1, row(10, 11, 1, 0, "a"))]);
        assert_eq!(bench.take(1, 2, other).unwrap_err().oracle, "numbers_once");
    }
}
