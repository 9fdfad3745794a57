//! Which row counts for a window.
//!
//! Almost every row wins a window that nobody else sealed, right after the one before it. So winners are kept as
//! streaks of rows that repeat each other, and two streaks never interleave.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use core::ops::Bound;

use super::{Entry, Place, Spine};
use crate::issuance::row::Row;
use crate::issuance::window::Window;

/// The durable winners, by the window of the first row of each streak.
#[derive(Debug, Clone, Default)]
pub(super) struct Winners(BTreeMap<Window, Won>);

/// Rows of one stream that repeat each other, and all won their windows.
#[derive(Debug, Clone, Copy)]
pub(super) struct Won {
    /// The first of them.
    place: Place,
    repeats: u64,
    /// Windows from one row to the next.
    step: u64,
}

impl Won {
    const fn last(&self, first: Window) -> Window {
        Window(first.0 + self.repeats * self.step)
    }

    /// The part after so many rows, and its first window.
    const fn after(&self, first: Window, rows: u64) -> (Window, Self) {
        let rest = Self { place: self.place.after(rows), repeats: self.repeats - rows, step: self.step };
        (Window(first.0 + rows * self.step), rest)
    }
}

impl Winners {
    /// The streak that reaches `window`, or the next one after it.
    fn near(&self, window: Window) -> Option<(Window, Won)> {
        let before = self.0.range(..=window).next_back().filter(|(first, won)| won.last(**first) >= window);
        before.or_else(|| self.0.range(window..).next()).map(|(first, won)| (*first, *won))
    }

    /// The highest window up to `window` that a row won.
    pub(super) fn last_up_to(&self, window: Window) -> Option<Window> {
        let (first, won) = self.0.range(..=window).next_back()?;
        let repeats = (window.since(*first) / won.step).min(won.repeats);
        Some(Window(first.0 + repeats * won.step))
    }

    /// Takes `rows` of a streak out, after the first `before` of them.
    fn take_out(&mut self, first: Window, won: Won, before: u64, rows: u64) {
        self.0.remove(&first);
        if let Some(repeats) = before.checked_sub(1) {
            self.0.insert(first, Won { repeats, ..won });
        }
        if before + rows <= won.repeats {
            let (window, rest) = won.after(first, before + rows);
            self.0.insert(window, rest);
        }
    }
}

impl Spine {
    /// Lets rows that became durable win or lose their windows. They are `rows` in number, and repeat each other.
    pub(super) fn enter(&mut self, mut place: Place, mut rows: u64) {
        while rows > 0 {
            let Some(row) = self.streams[place.stream].row(place.position) else { return };
            let settled = match self.winners.near(row.window) {
                None => self.win(place, &row, rows),
                Some((first, _)) if first > row.window => {
                    let free = first.since(row.window).div_ceil(row.elapsed);
                    self.win(place, &row, free.min(rows))
                }
                Some((first, won)) => self.contend(place, &row, rows, (first, won)),
            };
            place = place.after(settled);
            rows -= settled;
        }
    }

    /// Rows whose windows are free win them. Returns their number.
    fn win(&mut self, place: Place, row: &Arc<Row>, rows: u64) -> u64 {
        let streams = &self.streams;
        if let Some((_, last)) = self.winners.0.range_mut(..row.window).next_back()
            && last.place.stream == place.stream
            && last.place.after(last.repeats + 1).position == place.position
            && streams[place.stream]
                .streak(last.place.position)
                .is_some_and(|streak| streak.row.is_repeated_by(place.position - 1 - streak.first, row))
        {
            last.repeats += rows;
            return rows;
        }
        self.winners.0.insert(row.window, Won { place, repeats: rows - 1, step: row.elapsed });
        rows
    }

    /// Rows meet a streak of winners that begins at or before their first window, and reaches it. Returns how many of
    /// them it settled.
    fn contend(&mut self, place: Place, row: &Arc<Row>, rows: u64, (first, won): (Window, Won)) -> u64 {
        let (steps, between) = (row.window.since(first) / won.step, row.window.since(first) % won.step);
        if between > 0 {
            // No row of theirs has this window.
            self.winners.take_out(first, won, steps + 1, 0);
            return self.win(place, row, 1);
        }
        let rival_place = won.place.after(steps);
        let (Some(new), Some(rival)) = (self.entry(place, 0, false), self.entry(rival_place, 0, false))
        else {
            return rows;
        };
        // The claims decide alike for all windows that both have.
        let alike = row.elapsed == won.step && row.lease != rival.row.lease;
        let met = if alike { rows.min(won.repeats + 1 - steps) } else { 1 };
        if (self.rules.row_wins)(&new, &rival) {
            self.winners.take_out(first, won, steps, met);
            self.streams[rival_place.stream].lost.add(rival_place.position..rival_place.position + met);
            self.win(place, row, met);
        } else {
            self.streams[place.stream].lost.add(place.position..place.position + met);
        }
        met
    }
}

/// Looking at winners and losers.
impl Spine {
    /// The durable row that won `window`.
    pub fn at(&self, window: Window) -> Option<Entry<'_>> {
        self.winners_from(window).next().filter(|entry| entry.row.window == window)
    }

    /// The durable winners, by window.
    pub fn winners(&self) -> impl Iterator<Item = Entry<'_>> {
        self.winners_from(Window(0))
    }

    /// The durable winners of `window` and of those above it, by window.
    pub fn winners_from(&self, window: Window) -> impl Iterator<Item = Entry<'_>> {
        let near = self.winners.near(window);
        let after = Bound::Excluded(near.map_or(window, |(first, _)| first));
        let begun = near.map(|(first, won)| won.after(first, window.since(first).div_ceil(won.step)).1);
        let others = self.winners.0.range((after, Bound::Unbounded)).map(|(_, won)| *won);
        begun.into_iter().chain(others).flat_map(move |won| {
            (0..=won.repeats).filter_map(move |repeats| self.entry(won.place.after(repeats), 0, false))
        })
    }

    /// The same as few entries, of which each stands for those that repeat it.
    pub fn winning_streaks(&self) -> impl Iterator<Item = Entry<'_>> {
        self.winners.0.values().filter_map(|won| self.entry(won.place, won.repeats, false))
    }

    /// The window below the last so many durable winners up to `tip`.
    pub(crate) fn window_before(&self, tip: Window, rows: u64) -> Window {
        let below =
            |window| Window(self.winners.last_up_to(window).map_or(0, |last| last.0.saturating_sub(1)));
        (0..rows).fold(tip, |window, _| below(window))
    }

    /// The durable rows that lost their window, stream by stream.
    pub fn superseded(&self) -> impl Iterator<Item = Entry<'_>> {
        self.index.values().flat_map(move |&stream| {
            let lost = self.streams[stream].lost.iter().flatten();
            lost.filter_map(move |position| self.entry(Place { stream, position }, 0, true))
        })
    }

    /// How many those are.
    pub fn superseded_rows(&self) -> u64 {
        self.streams.iter().map(|stream| stream.lost.count()).sum()
    }
}
