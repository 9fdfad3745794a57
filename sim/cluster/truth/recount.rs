//! Adds up issued rows independently of the audit of a node.

use firedrill_core::issuance::audit::Audit;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::spine::Streak;
use firedrill_core::issuance::window::Window;

/// The sum of the rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Recount {
    pub(crate) rows: u64,
    pub(crate) superseded: u64,
    elapsed_sum: u64,
    pub(crate) forfeited: u64,
    /// From the lowest watermark to the highest window.
    pub(crate) span: u64,
    /// Windows covered by any row.
    pub(crate) covered: u64,
    pub(crate) overlap: u64,
    /// The rate of all rows, if they have one.
    pub(crate) rate: Option<Decimal>,
}

impl Recount {
    /// Counts these rows, one a window.
    pub(crate) fn of(rows: impl IntoIterator<Item = Streak>) -> Self {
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
    pub(crate) fn differs(&self, audit: &Audit) -> Option<(String, String)> {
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
pub(crate) fn up_to(rows: Streak, window: Window) -> Option<Streak> {
    let repeats = rows.rows_up_to(window).checked_sub(1)?;
    Some(Streak { repeats, ..rows })
}

/// The same rows, one by one, except for streaks whose windows no other row touches.
pub(crate) fn apart(mut rows: Vec<Streak>) -> Vec<Streak> {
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
