//! One row counts for each window, and it is the same on every node: the one of the higher epoch, then of the lower
//! issuer, then the smaller text without the phase, whichever arrived first.

use std::cmp::Ordering;
use std::sync::Arc;

use firedrill_core::issuance::row::Row;
use firedrill_core::issuance::spine::{Streak, Stream};

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::all_rows::told;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Checks every row that becomes durable, and all rows at the end.
#[derive(Debug)]
pub(crate) struct OneRowAWindow;

impl OneRowAWindow {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for OneRowAWindow {
    const RULE: Rule = Rule {
        name: "one_row_a_window",
        invariant: "each node counts exactly one durable row per window: the first in merge order",
        why: "Two sides of a cut seal the same windows. They end up with one supply only if every node prefers the \
         same row, whichever arrived first.",
        source: "src/core/spec/issuance.md, Merge of rows",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let spine = turn.issuance.spine();
        let judge = |row: &Row| {
            let winner = spine.at(row.window).map(|entry| entry.row);
            let wrong = winner.as_ref().is_none_or(|winner| order(winner, row) == Ordering::Greater);
            wrong.then(|| {
                let counted = winner.map_or_else(|| String::from("no row of that window"), |row| told(&row));
                let fact = format!("{} counts {counted}", sight.name());
                Broken::new(vec![sight.name()], fact, format!("it holds {}, which comes first", told(row)))
            })
        };
        for gain in &turn.holdings.gained {
            let durable = turn.rows(gain.place, gain.durable);
            durable.flat_map(ends).find_map(|row| judge(&row)).map_or(Ok(()), Err)?;
        }
        if !sight.changed.sweep {
            return Ok(());
        }
        let durable = spine.streams().iter().flat_map(|rows| rows.streaks(0..rows.durable()));
        durable.flat_map(ends).find_map(|row| judge(&row)).map_or(Ok(()), Err)?;
        let rows: u64 = spine.streams().iter().map(Stream::durable).sum();
        let counted: u64 = spine.winning_streaks().map(|entry| entry.repeats + 1).sum();
        let lost = spine.superseded_rows();
        if rows != counted + lost {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} counts {counted} rows and has {lost} that lost their window", sight.name()),
                format!("it holds {rows} durable rows"),
            ));
        }
        Ok(())
    }
}

/// The first and the last row: of rows that were joined, each was judged when it came.
fn ends(rows: Streak) -> impl Iterator<Item = Arc<Row>> {
    [rows.at(rows.first), rows.at(rows.end() - 1)].into_iter().take(if rows.repeats == 0 { 1 } else { 2 })
}

/// The order of the merge, implemented a second time: `Less` comes first.
fn order(one: &Row, other: &Row) -> Ordering {
    // Most often it is the very row; its text is not worth being made.
    if one == other {
        return Ordering::Equal;
    }
    let text = |row: &Row| row.without_phase().to_text();
    let epochs = other.epoch().cmp(&one.epoch());
    epochs.then_with(|| one.issuer().cmp(&other.issuer())).then_with(|| text(one).cmp(&text(other)))
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, mint_without, row, stamped};

    #[test]
    fn a_window_that_the_first_comer_keeps_fires() {
        let rows =
            || vec![stamped("a.1", 1, row(9, 10, 1, 0, "a")), stamped("b.1", 1, row(9, 10, 1, 1, "b"))];
        let mut bench = Bench::new(&["a", "b"]);
        bench.take(0, 2, mint("a", rows())).unwrap();
        let mut bench = Bench::new(&["a", "b"]);
        let unmerged = mint_without("a", rows(), Some("rows_merged"));
        assert_eq!(bench.take(0, 2, unmerged).unwrap_err().oracle, "one_row_a_window");
    }
}
