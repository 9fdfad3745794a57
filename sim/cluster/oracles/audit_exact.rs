//! A node's audit reports exactly what its durable rows up to its tip add up to, as they were sealed: every figure,
//! computed a second time in another way.
//!
//! The audit processes windows as intervals; here the rows of each window are compared with each other, and what they
//! cover is merged from the lowest window up.

use firedrill_core::issuance::audit::Audit;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::spine::Streak;
use firedrill_core::issuance::window::Window;

use super::sight::{Sight, Subject};
use super::world::World;
use super::{Broken, Oracle, Rule, When};

/// Recounts every spine at the end.
#[derive(Debug)]
pub(super) struct AuditExact;

impl AuditExact {
    pub(super) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for AuditExact {
    const RULE: Rule = Rule {
        name: "audit_exact",
        invariant: "a node's audit reports exactly what its durable rows add up to",
        why: "After an incident, people rely on the audit. Rows overlap and replace each other, so a sum that does \
         not count windows reports money that does not exist, or misses some that does.",
        source: "docs/cluster/issuance.md, Audit",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn().filter(|_| sight.changed.sweep) else { return Ok(()) };
        if turn.all_rows.ever_twice() {
            // Nobody can tell which of two rows under one number this node has.
            return Ok(());
        }
        // As they were sealed: the node may have joined them since.
        let rows = turn.holdings.held.iter();
        let rows = rows.flat_map(|held| turn.all_rows.streams()[held.stream].first(held.durable));
        let tip = turn.issuance.spine().durable_tip().unwrap_or_default();
        let recount = Recount::of(rows.filter_map(|rows| up_to(rows, tip)));
        let told = match turn.issuance.audit() {
            Ok(audit) => recount.differs(&audit),
            Err(error) => Some((error.to_string(), String::from("its rows are those of a drill"))),
        };
        let Some((told, counted)) = told else { return Ok(()) };
        let fact = format!("the audit of {} reports: {told}", sight.name());
        Err(Broken::new(vec![sight.name()], fact, format!("its rows add up to: {counted}")))
    }
}

/// The sum of the rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Recount {
    rows: u64,
    pub(super) superseded: u64,
    elapsed_sum: u64,
    forfeited: u64,
    /// From the lowest watermark to the highest window.
    pub(super) span: u64,
    /// Windows covered by any row.
    pub(super) covered: u64,
    overlap: u64,
    /// The rate of all rows, if they have one.
    pub(super) rate: Option<Decimal>,
}

impl Recount {
    /// Counts these rows, one a window.
    pub(super) fn of(rows: impl IntoIterator<Item = Streak>) -> Self {
        let mut rows = apart(rows.into_iter().collect());
        rows.sort_by(|one, other| {
            one.row.window.cmp(&other.row.window).then_with(|| one.row.precedence(&other.row))
        });
        let all = rows.len();
        rows.dedup_by_key(|rows| rows.row.window);
        let mut recount = Self { superseded: (all - rows.len()) as u64, ..Self::default() };
        // Where rows begin to cover, and where they end.
        let mut edges = Vec::with_capacity(2 * rows.len());
        for Streak { row, repeats, .. } in &rows {
            recount.rows += 1 + repeats;
            recount.elapsed_sum += row.elapsed * (1 + repeats);
            recount.forfeited += row.window.0 - row.elapsed - row.from_window.0;
            edges.extend([(row.window.0 - row.elapsed, 1_i64), (row.window_after(*repeats).0, -1)]);
        }
        edges.sort_unstable();
        let (mut depth, mut at) = (0, 0);
        for (edge, change) in edges {
            recount.covered += if depth > 0 { edge - at } else { 0 };
            recount.overlap += if depth > 1 { edge - at } else { 0 };
            (depth, at) = (depth + change, edge);
        }
        let lowest = rows.iter().map(|rows| rows.row.from_window.0).min();
        let highest = rows.last().map(|rows| rows.last_window().0);
        recount.span = lowest.zip(highest).map_or(0, |(lowest, highest)| highest - lowest);
        let mut rates = rows.iter().map(|rows| rows.row.rate);
        recount.rate = rates.next().filter(|rate| rates.all(|other| other == *rate));
        recount
    }

    /// What an audit reports and what the count is, where they differ.
    fn differs(&self, audit: &Audit) -> Option<(String, String)> {
        let figures = [
            ("rows", audit.rows, self.rows),
            ("distinct keys", audit.distinct_keys, self.rows),
            ("duplicates", audit.duplicates, 0),
            ("superseded", audit.superseded, self.superseded),
            ("rows below the tip", audit.rows_below_tip, 0),
            ("elapsed", audit.elapsed_sum, self.elapsed_sum),
            ("forfeited", audit.forfeited, self.forfeited),
            ("span", audit.span, self.span),
            ("overlap", audit.overlap, self.overlap),
            ("under-issued", audit.under_issued, self.span - self.covered),
        ];
        let differs = figures.into_iter().find(|(_, told, counted)| told != counted);
        if let Some((what, told, counted)) = differs {
            return Some((format!("{what} {told}"), format!("{what} {counted}")));
        }
        let supply = self.rate.and_then(|rate| rate.checked_mul(self.covered).ok())?;
        (audit.supply != supply).then(|| (format!("supply {}", audit.supply), format!("supply {supply}")))
    }
}

/// The rows of a streak up to a window.
pub(super) fn up_to(rows: Streak, window: Window) -> Option<Streak> {
    let repeats = rows.rows_up_to(window).checked_sub(1)?;
    Some(Streak { repeats, ..rows })
}

/// The same rows, one by one, except for streaks whose windows no other row touches.
fn apart(mut rows: Vec<Streak>) -> Vec<Streak> {
    rows.sort_by_key(|rows| rows.row.window);
    let mut reached = 0;
    let mut apart = Vec::new();
    for (number, streak) in rows.iter().enumerate() {
        let touches = |next: &Streak| next.row.floor() < streak.last_window();
        let alone = streak.repeats == 0
            || (streak.row.floor().0 >= reached && !rows[number + 1..].iter().any(touches));
        reached = streak.last_window().0.max(reached);
        if alone {
            apart.push(streak.clone());
        } else {
            let row = |first| Streak { first, row: streak.at(first), repeats: 0 };
            apart.extend((streak.first..streak.end()).map(row));
        }
    }
    apart
}

#[cfg(test)]
mod tests {
    use firedrill_core::issuance::row::Stamped;

    use super::super::testing::{Bench, mint, row, stamped};
    use super::*;

    fn rows() -> Vec<Stamped> {
        vec![
            stamped("a.1", 1, row(9, 10, 1, 0, "a")),
            stamped("a.1", 2, row(10, 20, 8, 0, "a")),
            stamped("b.1", 1, row(10, 14, 4, 1, "b")),
            stamped("b.1", 2, row(14, 20, 2, 1, "b")),
        ]
    }

    #[test]
    fn rows_are_counted_by_window_once_each() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.kill(1, 1);
        bench.take(0, 2, mint("a", rows())).unwrap();
        bench.at_end().unwrap();
        let stamped = rows();
        let recount =
            Recount::of(stamped.into_iter().map(|one| Streak { first: 0, row: one.row, repeats: 0 }));
        // 10; 11..=14; 19..=20: the row of b at 20 wins over that of a, which covered 13..=20.
        assert_eq!((recount.rows, recount.superseded, recount.span), (3, 1, 11));
        assert_eq!((recount.covered, recount.overlap, recount.forfeited), (7, 0, 4));
    }

    #[test]
    fn an_audit_that_is_off_by_one_is_told() {
        let issuance = mint("a", rows());
        let stamped = rows();
        let recount =
            Recount::of(stamped.into_iter().map(|one| Streak { first: 0, row: one.row, repeats: 0 }));
        let audit = issuance.audit().unwrap();
        assert_eq!(recount.differs(&audit), None);
        let (told, counted) = recount.differs(&Audit { under_issued: 3, ..audit.clone() }).unwrap();
        assert_eq!((told.as_str(), counted.as_str()), ("under-issued 3", "under-issued 4"));
        assert!(recount.differs(&Audit { supply: audit.amount_sum, ..audit.clone() }).is_none());
        assert!(recount.differs(&Audit { supply: Decimal::ONE, ..audit }).is_some());
    }
}
