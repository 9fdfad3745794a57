//! Columns: widths and wrapping.
//!
//! Works on plain text, before colours are added. Width counts what a terminal shows, not bytes.

use std::fmt;

use unicode_width::UnicodeWidthStr;

use super::style::{FAINT, paint};

/// Width of `text` on a terminal.
pub fn width(text: &str) -> usize {
    UnicodeWidthStr::width(text)
}

/// `text`, padded with spaces to `cells`.
pub fn padded(text: &str, cells: usize) -> String {
    let missing = cells.saturating_sub(width(text));
    format!("{text}{}", " ".repeat(missing))
}

/// Breaks at spaces so that no line exceeds `cells`, unless a single word does.
pub fn wrap(text: &str, cells: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = String::new();
    for word in text.split_whitespace() {
        if !line.is_empty() && width(&line) + 1 + width(word) > cells {
            lines.push(std::mem::take(&mut line));
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    lines.push(line);
    lines
}

/// Wraps `text` to `cells` in all. The first line follows `indent` cells that are already written; all others are
/// indented by as many spaces.
pub fn hanging(text: &str, indent: usize, cells: usize) -> String {
    let room = cells.saturating_sub(indent).max(24);
    wrap(text, room).join(&format!("\n{}", " ".repeat(indent)))
}

/// Width before the value of a labelled line.
pub const INDENT: usize = 14;

/// Writes a labelled line; its value may take several lines.
pub fn labelled(f: &mut fmt::Formatter<'_>, label: &str, value: &str, cells: usize) -> fmt::Result {
    let label = paint(FAINT, format!("  {label:<width$}", width = INDENT - 2));
    writeln!(f, "{label}{}", hanging(value, INDENT, cells))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_at_spaces_and_hang_under_their_first_word() {
        let text = hanging("one two three four five six seven eight", 4, 28);
        assert_eq!(text, "one two three four five\n    six seven eight");
        assert_eq!(wrap("", 10), [""]);
        assert_eq!(wrap("unbreakable-word", 4), ["unbreakable-word"]);
    }

    #[test]
    fn padding_counts_cells_not_bytes() {
        assert_eq!(padded("é→", 4), "é→  ");
    }
}
