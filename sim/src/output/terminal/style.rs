//! The palette, and how quantities are written.
//!
//! Everything is written with colours, and the stream at the very end drops them where they do not belong (no
//! terminal, `NO_COLOR`). There are few colours, each with one meaning.

use std::fmt::{self, Display};
use std::time::Duration;

use anstyle::{AnsiColor, Style};

use crate::model::text::say::trimmed;
pub use crate::model::text::say::{count, moment, span};

/// Titles.
pub const STRONG: Style = Style::new().bold();
/// Labels, and what a quick reader may skip.
pub const FAINT: Style = Style::new().dimmed();
/// What held.
pub const GOOD: Style = AnsiColor::Green.on_default();
/// What did not.
pub const BAD: Style = AnsiColor::Red.on_default().bold();
/// What the drill did to the cluster.
pub const FAULT: Style = AnsiColor::Yellow.on_default();
/// What was asked of the cluster.
pub const ASKED: Style = AnsiColor::Cyan.on_default();

/// A text in a style.
pub struct Painted<T>(Style, T);

/// Puts `text` into `style`.
pub const fn paint<T: Display>(style: Style, text: T) -> Painted<T> {
    Painted(style, text)
}

impl<T: Display> Display for Painted<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(style, text) = self;
        write!(f, "{style}{text}{style:#}")
    }
}

/// Bytes in the unit that reads best.
pub fn bytes(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} bytes"),
        1_000..1_000_000 => trimmed(bytes.into(), 1_000, "kB"),
        1_000_000..1_000_000_000 => trimmed(bytes.into(), 1_000_000, "MB"),
        _ => trimmed(bytes.into(), 1_000_000_000, "GB"),
    }
}

/// A rate per million as a percentage.
pub fn percent(ppm: u32) -> String {
    let text = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
    format!("{} %", text.trim_end_matches('0').trim_end_matches('.'))
}

/// How often `part` goes into `whole`, to two leading digits: nobody reads a ratio more exactly.
pub fn ratio(whole: Duration, part: Duration) -> String {
    let ratio = whole.as_micros() / part.as_micros().max(1);
    let mut scale = 1;
    while ratio / scale >= 100 {
        scale *= 10;
    }
    count(u64::try_from(ratio / scale * scale).unwrap_or(u64::MAX))
}

/// `one thing`, `two things`.
pub fn plural(number: usize, thing: &str) -> String {
    let s = if number == 1 { "" } else { "s" };
    format!("{number} {thing}{s}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_read_as_a_person_would_write_them() {
        let spans = [999, 4_100, 250_000, 2_500_000, 33_240_000, 140_000_000, 3_661_000_000];
        let spans: Vec<_> = spans.into_iter().map(|us| span(Duration::from_micros(us))).collect();
        assert_eq!(spans, ["999 µs", "4.1 ms", "250 ms", "2.5 s", "33.2 s", "140 s", "1 h 1 min 1 s"]);
        assert_eq!([count(7), count(1_234), count(1_234_567)], ["7", "1,234", "1,234,567"]);
        assert_eq!([bytes(512), bytes(20_480), bytes(1_500_000)], ["512 bytes", "20.5 kB", "1.5 MB"]);
        assert_eq!([percent(1_000), percent(1_000_000), percent(25)], ["0.1 %", "100 %", "0.0025 %"]);
        assert_eq!(moment(60_002_345), "60.002 s");
        assert_eq!(ratio(Duration::from_secs(63), Duration::from_micros(4_071)), "15,000");
    }
}
