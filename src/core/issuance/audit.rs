//! What the rows of a spine add up to: a pure function with an exact result, or an error.
//!
//! The audit sums windows, not rows: a row may cover windows that another one covers too (after a takeover or
//! catch-up), and a forfeited window may have been sealed by a node whose rows arrived later. So the supply counts
//! each covered window once, at the rate of the lowest-window row that covers it. The span minus the covered windows
//! is missing. The span begins below the lowest watermark of any row, so it contains every covered window: the supply
//! never exceeds the span times the highest rate.
//!
//! Cost: streaks of rows that repeat each other are sorted, and windows are processed as intervals. There is no step
//! for each window, nor for each row unless rows overlap.
//!
//! Spec: src/core/spec/issuance.md, Audit.

#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BinaryHeap};
use alloc::vec::Vec;
use core::cmp::Reverse;

use serde::{Deserialize, Serialize};

use super::decimal::{Decimal, Overflow};
use super::row::Origin;
use super::spine::Entry;
use super::window::Window;

/// The figures of a spine. Counts of rows and of windows; amounts are exact.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Audit {
    /// Rows that count.
    pub rows: u64,
    /// Different keys among them.
    pub distinct_keys: u64,
    /// Rows whose key another row also has: 0 in a sound spine.
    pub duplicates: u64,
    /// Rows that lost their key to another and do not count.
    pub superseded: u64,
    /// Rows, lost ones included, that are not above the one before in their origin's stream: 0 in a sound spine.
    pub rows_below_tip: u64,
    /// Σ elapsed of the rows, in windows.
    pub elapsed_sum: u64,
    /// Σ amount of the rows; windows covered twice count twice here.
    pub amount_sum: Decimal,
    /// From the lowest watermark to the highest window, in windows.
    pub span: u64,
    /// Σ of the windows that rows gave up between their watermark and what they cover; others may have sealed them.
    pub forfeited: u64,
    /// Windows covered by more than one row.
    pub overlap: u64,
    /// Windows of the span that no row covers.
    pub under_issued: u64,
    /// The amount of all covered windows, each once.
    pub supply: Decimal,
}

/// A figure exceeded its range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{figure} is beyond the range of the audit; the rows are not plausible")]
pub struct AuditError {
    /// Which figure of [`Audit`].
    pub figure: &'static str,
}

impl Audit {
    /// Adds up `entries`: the durable rows, those of one origin in the order of their stream
    /// ([`super::spine::Spine::durable_streaks`]).
    ///
    /// # Errors
    /// [`AuditError`] when a sum leaves its range; real rows never come near.
    pub fn of<'a>(entries: impl IntoIterator<Item = Entry<'a>>) -> Result<Self, AuditError> {
        let mut audit = Self::default();
        let mut tips = BTreeMap::<&Origin, Window>::new();
        let mut counted = Vec::new();
        for entry in entries {
            if tips.insert(entry.origin, entry.last_window()).is_some_and(|tip| entry.row.window <= tip) {
                audit.rows_below_tip += 1;
            }
            if entry.superseded {
                audit.superseded += entry.repeats + 1;
            } else {
                audit.add(&entry)?;
                counted.push(entry);
            }
        }
        let lowest = counted.iter().map(|entry| entry.row.from_window).min();
        let highest = counted.iter().map(Entry::last_window).max();
        if let (Some(lowest), Some(highest)) = (lowest, highest) {
            audit.span = highest.since(lowest);
        }
        audit.sweep(&counted)?;
        audit.distinct_keys = audit.rows - audit.duplicates;
        Ok(audit)
    }

    fn add(&mut self, Entry { row, repeats, .. }: &Entry<'_>) -> Result<(), AuditError> {
        // Only the first of a streak can give windows up: the others continue where it ends.
        let forfeited = row.floor().since(row.from_window);
        let rows = repeats + 1;
        let elapsed = row.elapsed.checked_mul(rows).ok_or(AuditError { figure: "elapsed_sum" })?;
        let amount = row.amount().checked_mul(rows).map_err(beyond("amount_sum"))?;
        self.rows += rows;
        self.elapsed_sum = sum(self.elapsed_sum, elapsed, "elapsed_sum")?;
        self.forfeited = sum(self.forfeited, forfeited, "forfeited")?;
        self.amount_sum = self.amount_sum.checked_add(amount).map_err(beyond("amount_sum"))?;
        Ok(())
    }

    /// Walks the edges of what rows cover, from low to high. Between two edges the same rows cover every window.
    fn sweep(&mut self, entries: &[Entry<'_>]) -> Result<(), AuditError> {
        let mut openings: Vec<Opening> =
            (0..).zip(entries).map(|(number, entry)| Opening::of(number, entry)).collect();
        openings.sort_unstable();
        let mut openings = openings.into_iter().peekable();
        // The row that ends first comes first.
        let mut open = BinaryHeap::<Reverse<Open>>::new();
        let (mut covered, mut at) = (0_u64, Window(0));
        loop {
            let next = openings.peek().map(|opening| opening.floor);
            if open.len() == 1
                && let Some(Reverse(alone)) = open.pop()
            {
                open.push(Reverse(alone.undisturbed_until(next)));
            }
            let closing = open.peek().map(|Reverse(row)| row.window);
            let Some(edge) = closing.into_iter().chain(next).min() else { break };
            if let Some(Reverse(Open { rate, .. })) = open.peek() {
                let windows = edge.since(at);
                covered += windows;
                let amount = rate.checked_mul(windows).map_err(beyond("supply"))?;
                self.supply = self.supply.checked_add(amount).map_err(beyond("supply"))?;
                if open.len() > 1 {
                    self.overlap += windows;
                }
            }
            at = edge;
            let mut closed = 0;
            while open.peek().is_some_and(|Reverse(row)| row.window == edge) {
                closed += 1;
                if let Some(following) = open.pop().and_then(|Reverse(row)| row.next()) {
                    open.push(Reverse(following));
                }
            }
            self.duplicates += u64::saturating_sub(closed, 1);
            while let Some(opening) = openings.next_if(|opening| opening.floor == edge) {
                open.push(Reverse(opening.row));
            }
        }
        // Every covered window lies above the lowest watermark and not above the highest window.
        self.under_issued = self.span - covered;
        Ok(())
    }
}

/// Where a streak of rows begins to cover: the windows above `floor`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Opening {
    floor: Window,
    row: Open,
}

/// A row that covers the windows up to its own, and how many rows after it repeat it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Open {
    window: Window,
    rate: Decimal,
    /// Tells equal ones apart.
    number: usize,
    elapsed: u64,
    repeats: u64,
}

impl Opening {
    fn of(number: usize, Entry { row, repeats, .. }: &Entry<'_>) -> Self {
        let (window, rate, elapsed) = (row.window, row.rate, row.elapsed);
        Self { floor: row.floor(), row: Open { window, rate, number, elapsed, repeats: *repeats } }
    }
}

impl Open {
    /// The row after it, which begins where it ends.
    fn next(self) -> Option<Self> {
        (self.repeats > 0).then(|| self.passing(1))
    }

    /// The last row that ends before `next` begins: until then nothing else covers anything.
    fn undisturbed_until(self, next: Option<Window>) -> Self {
        let rows = next.map_or(self.repeats, |next| next.since(self.window) / self.elapsed);
        let rows = rows.min(self.repeats);
        self.passing(rows)
    }

    fn passing(self, rows: u64) -> Self {
        Self { window: Window(self.window.0 + rows * self.elapsed), repeats: self.repeats - rows, ..self }
    }
}

fn sum(one: u64, other: u64, figure: &'static str) -> Result<u64, AuditError> {
    one.checked_add(other).ok_or(AuditError { figure })
}

fn beyond(figure: &'static str) -> impl Fn(Overflow) -> AuditError {
    move |_| AuditError { figure }
}
