//! The timeline: time, node, what happened, in aligned columns.
//!
//! Long stretches of node events are folded. What the drill did, expectations and violations are always shown, unless
//! there are hundreds of them. A long drill that passes gets only an outline. `--verbose` folds nothing, and JSON has every line.

use std::fmt;

use anstyle::Style;

use super::line::Line;
use super::style::{ASKED, BAD, FAINT, FAULT, STRONG, paint};
use super::wrap::{hanging, padded, width};
use crate::model::outcome::{Entry, EntryKind};
use crate::model::record::{Event, EventKind};
use crate::model::text::say::{count, moment};

/// A timeline this short is never folded.
const UNFOLDED_LINES_MAX: usize = 40;
/// How many lines of a stretch of events are shown at its beginning …
const STRETCH_HEAD: usize = 3;
/// … and at its end.
const STRETCH_TAIL: usize = 1;
/// A folded timeline longer than this loses its middle.
const FOLDED_LINES_MAX: usize = 160;
/// The same for the outline of a drill that passes.
const OUTLINE_LINES_MAX: usize = 24;

/// How much of a timeline is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fold {
    /// Everything.
    Never,
    /// All but the middle of each long stretch of events. Landmarks stay, and so do events that begin with one of these words.
    But(&'static [&'static str]),
}

impl Fold {
    /// The folding of a record's timeline, whose landmarks have a kind of their own.
    pub(crate) const USUAL: Self = Self::But(&[]);
}

/// A line to show, or how many lines are left out.
#[derive(Debug, PartialEq, Eq)]
pub enum Row<'a, L = Entry> {
    /// This one.
    Line(&'a L),
    /// Left out.
    Folded {
        /// How many.
        lines: usize,
        /// What they are called.
        what: &'static str,
    },
}

/// Writes the timeline, folded as asked.
pub fn write<L: Line>(f: &mut fmt::Formatter<'_>, timeline: &[L], fold: Fold, cells: usize) -> fmt::Result {
    if timeline.is_empty() {
        return Ok(());
    }
    writeln!(f)?;
    lines(f, timeline, fold, cells)
}

/// Whether a timeline is too long for a screen.
pub(crate) const fn is_long(timeline: &[Event]) -> bool {
    timeline.len() > UNFOLDED_LINES_MAX
}

/// Writes only the faults, the phases and the landmarks.
pub(crate) fn write_outline(f: &mut fmt::Formatter<'_>, timeline: &[Event], cells: usize) -> fmt::Result {
    let is_shown = |event: &&Event| match event.category() {
        EntryKind::Event => event.is_landmark(),
        EntryKind::Expectation => false,
        EntryKind::Fault | EntryKind::Phase | EntryKind::Violation => true,
    };
    let mut shown: Vec<Event> = timeline.iter().filter(is_shown).cloned().collect();

    if shown.len() > OUTLINE_LINES_MAX {
        let middle = OUTLINE_LINES_MAX / 2..shown.len() - OUTLINE_LINES_MAX / 2;
        let gap = Event {
            at_us: shown[middle.start].at_us,
            node: None,
            kind: EventKind::Output,
            text: "…".to_owned(),
        };
        shown.splice(middle, [gap]);
    }
    write(f, &shown, Fold::Never, cells)?;

    let indent = " ".repeat(columns(&shown).0);
    let hint = "⋮ --verbose shows all events and expectations";
    writeln!(f, "  {indent}  {}", paint(FAINT, hint))
}

/// Writes the lines alone.
pub fn lines<L: Line>(f: &mut fmt::Formatter<'_>, timeline: &[L], fold: Fold, cells: usize) -> fmt::Result {
    let (time_cells, node_cells) = columns(timeline);
    let indent = 2 + time_cells + 2 + 2 + node_cells + 2;
    let mut shown = None;
    let mut hint = " (--verbose shows them)";
    for row in rows(timeline, fold) {
        match row {
            Row::Line(entry) => {
                let time =
                    if shown == Some(entry.at_us() / 1_000) { String::new() } else { moment(entry.at_us()) };
                shown = Some(entry.at_us() / 1_000);
                let (mark, style) = dress(entry.category());
                let node = padded(entry.node().unwrap_or(""), node_cells);
                let text = hanging(entry.text(), indent, cells);
                let time = paint(FAINT, format!("{time:>time_cells$}"));
                writeln!(f, "  {time}  {} {node}  {}", paint(style, mark), paint(style, text))?;
            }
            Row::Folded { lines, what } => {
                shown = None;
                let gap = " ".repeat(time_cells);
                let lines = u64::try_from(lines).unwrap_or(u64::MAX);
                writeln!(f, "  {gap}  {}", paint(FAINT, format!("⋮ {} more {what}{hint}", count(lines))))?;
                hint = "";
            }
        }
    }
    Ok(())
}

/// The visible part of a timeline: all of it if it is short.
pub fn rows<L: Line>(timeline: &[L], fold: Fold) -> Vec<Row<'_, L>> {
    match fold {
        Fold::Never => timeline.iter().map(Row::Line).collect(),
        Fold::But(kept) => folded(timeline, kept),
    }
}

/// Width of the column of times, and of the column of nodes.
pub fn columns<L: Line>(timeline: &[L]) -> (usize, usize) {
    let times = timeline.iter().map(|entry| moment(entry.at_us()).len());
    let nodes = timeline.iter().filter_map(|entry| entry.node()).map(width);
    (times.max().unwrap_or(0), nodes.max().unwrap_or(0).max(1))
}

/// The mark and colour of a kind of line.
pub const fn dress(kind: EntryKind) -> (&'static str, Style) {
    match kind {
        EntryKind::Fault => ("▲", FAULT),
        EntryKind::Event => ("·", Style::new()),
        EntryKind::Expectation => ("◇", ASKED),
        EntryKind::Phase => ("─", STRONG),
        EntryKind::Violation => ("✗", BAD),
    }
}

fn folded<'a, L: Line>(timeline: &'a [L], kept: &[&str]) -> Vec<Row<'a, L>> {
    if timeline.len() <= UNFOLDED_LINES_MAX {
        return timeline.iter().map(Row::Line).collect();
    }
    let mut rows = Vec::new();
    let stays = |entry: &L| entry.is_landmark() || kept.iter().any(|text| entry.text().starts_with(text));
    for stretch in
        timeline.chunk_by(|one, next| one.category() == next.category() && stays(one) == stays(next))
    {
        let is_long = stretch.len() > STRETCH_HEAD + STRETCH_TAIL + 1;
        if is_long && stretch[0].category() == EntryKind::Event && !stays(&stretch[0]) {
            let lines = stretch.len() - STRETCH_HEAD - STRETCH_TAIL;
            rows.extend(stretch[..STRETCH_HEAD].iter().map(Row::Line));
            rows.push(Row::Folded { lines, what: "events" });
            rows.extend(stretch[stretch.len() - STRETCH_TAIL..].iter().map(Row::Line));
        } else {
            rows.extend(stretch.iter().map(Row::Line));
        }
    }
    if rows.len() > FOLDED_LINES_MAX {
        let cut = FOLDED_LINES_MAX / 2..rows.len() - FOLDED_LINES_MAX / 2;
        let lines = rows[cut.clone()]
            .iter()
            .map(|row| match row {
                Row::Line(_) => 1,
                Row::Folded { lines, .. } => *lines,
            })
            .sum();
        rows.splice(cut, [Row::Folded { lines, what: "lines" }]);
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(at_ms: u64, node: Option<&str>, kind: EntryKind, text: &str) -> Entry {
        Entry { at_us: at_ms * 1_000, node: node.map(str::to_owned), kind, text: text.to_owned() }
    }

    fn told(rows: &[Row<'_>]) -> usize {
        rows.iter()
            .map(|row| match row {
                Row::Line(_) => 1,
                Row::Folded { lines, .. } => *lines,
            })
            .sum()
    }

    #[test]
    fn folding_keeps_faults_and_accounts_for_every_line() {
        let mut timeline: Vec<_> =
            (0..50).map(|ms| entry(ms, Some("a"), EntryKind::Event, "b is up")).collect();
        timeline.insert(20, entry(19, None, EntryKind::Fault, "kill b"));
        let rows = folded(&timeline, &["promotes itself"]);
        assert_eq!(told(&rows), timeline.len());
        assert!(rows.len() < 12, "{rows:?}");
        assert!(rows.iter().any(|row| matches!(row, Row::Line(entry) if entry.text == "kill b")));
    }

    #[test]
    fn a_promotion_is_shown_however_much_happens_around_it() {
        let mut timeline: Vec<_> =
            (0..50).map(|ms| entry(ms, Some("a"), EntryKind::Event, "b is up")).collect();
        timeline[30].text = "promotes itself, epoch 1".to_owned();
        let rows = folded(&timeline, &["promotes itself"]);
        assert_eq!((told(&rows), rows.len()), (50, 11));
        assert!(rows.iter().any(|row| matches!(row, Row::Line(entry) if entry.text.starts_with("promotes"))));
    }

    #[test]
    fn hundreds_of_faults_lose_their_middle_and_are_still_counted() {
        let timeline: Vec<_> = (0..900).map(|ms| entry(ms, None, EntryKind::Fault, "pause a")).collect();
        let rows = folded(&timeline, &["promotes itself"]);
        assert_eq!(told(&rows), 900);
        assert_eq!(rows.len(), FOLDED_LINES_MAX + 1);
    }

    #[test]
    fn a_short_timeline_is_shown_whole() {
        let timeline: Vec<_> = (0..40).map(|ms| entry(ms, Some("a"), EntryKind::Event, "b is up")).collect();
        assert!(folded(&timeline, &["promotes itself"]).iter().all(|row| matches!(row, Row::Line(_))));
    }
}
