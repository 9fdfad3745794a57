//! The two requests of a race side by side.

use std::fmt;

use super::style::{BAD, FAINT, STRONG, paint};
use super::wrap::{hanging, padded, width, wrap};
use crate::model::record::{ShownRace, Side};
use crate::model::text::say::shortened;

/// The space between the two columns.
const GUTTER: usize = 3;
/// Narrower columns would break most statements into single words.
const COLUMN_MIN: usize = 24;
/// A request is cut after about so many lines. The page has more of its body.
const HEADING_LINES: usize = 3;

/// Writes a race for a terminal that is `cells` wide. Each line begins with `indent` spaces.
pub(crate) fn write_race(
    f: &mut fmt::Formatter<'_>,
    race: &ShownRace,
    indent: usize,
    cells: usize,
) -> fmt::Result {
    let column = (cells.saturating_sub(indent + GUTTER) / 2).max(COLUMN_MIN);
    let margin = |side: Side| " ".repeat(indent + side.index() * (column + GUTTER));

    let heading = |side: Side| {
        let request = shortened(&race.requests[side.index()], column * HEADING_LINES);
        lines(&format!("{}: {request}", side.name()), column)
    };
    let [left, right] = Side::BOTH.map(heading);
    for row in 0..left.len().max(right.len()) {
        let [left, right] = [&left, &right].map(|lines| lines.get(row).map_or("", String::as_str));
        let line = padded(&format!("{left} "), column + GUTTER) + right;
        writeln!(f, "{}{}", margin(Side::A), paint(STRONG, line.trim_end()))?;
    }

    for step in &race.steps {
        for line in lines(&step.marked(), column) {
            let text = if step.is_stale { paint(BAD, line).to_string() } else { line };
            writeln!(f, "{}{text}", margin(step.side))?;
        }
    }
    writeln!(f)?;

    let labels = race.results.iter().map(|result| width(&result.order)).max().unwrap_or_default() + 2;
    for result in &race.results {
        let label = paint(FAINT, padded(&result.order, labels));
        writeln!(f, "{}{label}{}", margin(Side::A), hanging(&result.outcome, indent + labels, cells))?;
    }
    Ok(())
}

/// The lines of a text in a column. All but the first are indented, and a long word such as a path is broken too.
fn lines(text: &str, column: usize) -> Vec<String> {
    const INDENT: &str = "  ";
    let room = column - INDENT.len();

    let mut lines = Vec::new();
    for line in wrap(text, room) {
        let chars: Vec<char> = line.chars().collect();
        for piece in chars.chunks(room) {
            let indent = if lines.is_empty() { "" } else { INDENT };
            lines.push(indent.chars().chain(piece.iter().copied()).collect());
        }
    }
    lines
}
