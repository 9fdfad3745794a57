//! What a terminal shows of a run: its timeline, and its lanes at a pace that people can follow.

pub(crate) mod diagnostic;
pub mod keys;
mod lanes;
mod line;
pub(crate) mod processes;
pub(crate) mod race;
pub mod setting;
pub mod style;
pub mod timeline;
mod watch;
pub(crate) mod why;
pub mod wrap;

pub use lanes::Lanes;
pub use line::Line;
pub use watch::{Run, Speed, play};

/// The widest text; longer lines are hard to read.
const CELLS_MAX: usize = 110;
/// The narrowest; anything else would be a word a line.
const CELLS_MIN: usize = 48;

/// The width of the terminal, within reason; without a terminal, the maximum.
pub fn cells() -> usize {
    let terminal = terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
    terminal.unwrap_or(CELLS_MAX).clamp(CELLS_MIN, CELLS_MAX)
}

/// A file's problems, as people read them, without colours.
pub fn render(report: &crate::model::file::Report) -> String {
    diagnostic::report(report, false, cells())
}
