//! Text from a system under test, made safe to show: it cannot steer a terminal or pass for a command of GitHub Actions.
//!
//! It is escaped once, where it enters a story or a verdict, so every format gets the same text.

use std::fmt::Write as _;

/// One line: colours are dropped, and whatever else a terminal or a CI log would obey is written as an escape.
pub(crate) fn line(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text.trim_end_matches('\r');
    while let Some(char) = rest.chars().next() {
        if let Some(after) = after_colour(rest) {
            rest = after;
            continue;
        }
        // Wrapping may put any word at the start of a line, where GitHub reads `::name`. It reads `##[` anywhere.
        let begins_word = shown.chars().next_back().is_none_or(char::is_whitespace);
        if begins_word && rest.strip_prefix("::").is_some_and(|name| name.contains("::")) {
            shown.push('\\');
        }
        match char {
            '[' if shown.ends_with("##") => shown.push_str("\\["),
            '\t' => shown.push(char),
            // Writing to a string never fails.
            _ if char.is_control() || is_invisible(char) => drop(write!(shown, "{}", char.escape_default())),
            _ => shown.push(char),
        }
        rest = &rest[char.len_utf8()..];
    }
    shown
}

/// The same for several lines.
pub(crate) fn lines(text: &str) -> String {
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

/// What follows a sequence that only sets a colour or a weight.
fn after_colour(text: &str) -> Option<&str> {
    let parameters = text.strip_prefix("\x1b[")?;
    parameters.trim_start_matches(|char: char| char.is_ascii_digit() || char == ';').strip_prefix('m')
}

/// Line separators, overrides of the writing direction, and what XML does not allow.
const fn is_invisible(char: char) -> bool {
    matches!(char, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}' | '\u{ffff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        for (printed, shown) in [
            ("\x1b[1;31mERROR\x1b[0m disk\r", "ERROR disk"),
            ("\x1b[2J\x1b]0;title\x07", r"\u{1b}[2J\u{1b}]0;title\u{7}"),
            ("x\r::error::y\nz", r"x\r::error::y\nz"),
            ("::error::x ::add-mask::y", r"\::error::x \::add-mask::y"),
            ("\x1b[0m::error file=a::x", r"\::error file=a::x"),
            ("##[error]x #\x1b[m#[group]", r"##\[error]x ##\[group]"),
            ("\0\u{9b}\u{2028}\u{ffff}", r"\u{0}\u{9b}\u{2028}\u{ffff}"),
            ("std::io at ::1, <b>é</b>\t100%", "std::io at ::1, <b>é</b>\t100%"),
        ] {
            assert_eq!(line(printed), shown);
            assert_eq!(line(shown), shown, "escaping twice changes nothing");
        }
    }
}
