//! An answer of `why` on a terminal.

use std::fmt::Write as _;

use super::style::{BAD, FAINT, FAULT, STRONG, paint};
use super::wrap::hanging;
use crate::analysis::why::{Difference, Event, EventKind, Jump, Varied, Why};
use crate::model::text::say::{count, seconds};

/// Cells before a curve, for its name.
const LABEL: usize = 20;

/// The whole answer, for a terminal of so many cells.
pub fn told(why: &Why, cells: usize) -> String {
    let failure = format!("at {} s, {}", seconds(why.failed_us), why.failure);
    let mut text = format!("  {} {}\n\n", paint(BAD, "✗"), hanging(&failure, 4, cells));
    // Writing to a string never fails.
    for sentence in &why.summary {
        let _ = writeln!(text, "  {}", hanging(sentence, 2, cells));
    }
    let runs = paint(FAINT, format!("from {} futures", count(why.runs as u64)));
    let _ = writeln!(text, "\n  {}  {runs}", paint(STRONG, "Chance of failure"));
    chart(why, cells.saturating_sub(LABEL + 2).clamp(20, 72), &mut text);
    for (letter, jump) in letters().zip(&why.jumps) {
        let _ = writeln!(text, "\n  {letter:<2} {}", paint(STRONG, hanging(&jump.text, 5, cells)));
        details(jump, cells, &mut text);
    }
    text
}

/// Jumps have letters, as steps have numbers.
fn letters() -> impl Iterator<Item = char> {
    ('A'..='Z').cycle()
}

/// Each curve in a line, with the letters of its jumps below it.
fn chart(why: &Why, columns: usize, text: &mut String) {
    const BARS: [char; 9] = ['_', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let column_of =
        |at_us: u64| usize::try_from(at_us * columns as u64 / (why.failed_us + 2)).unwrap_or(columns - 1);
    for curve in &why.curves {
        let bar = |column| {
            let point = curve.points.iter().rfind(|point| column_of(point.at_us) <= column);
            match point.map_or(0, |point| point.percent()) {
                100 => BARS[8],
                percent => BARS[(percent * 7).div_ceil(100)],
            }
        };
        let label = if curve.varied == Varied::Luck { "  steps as written" } else { "  steps varied" };
        let _ = writeln!(text, "{label:LABEL$}{}", (0..columns).map(bar).collect::<String>());
        let mut marks = String::new();
        for (letter, jump) in letters().zip(&why.jumps).filter(|(_, jump)| jump.varied == curve.varied) {
            let column = LABEL + column_of(jump.after.at_us);
            marks = format!("{marks:column$}{letter} ");
        }
        if !marks.is_empty() {
            let _ = writeln!(text, "{}", marks.trim_end());
        }
    }
    let (end, room) = (format!("{} s", seconds(why.failed_us)), columns - 3);
    let _ = writeln!(text, "{:LABEL$}{}", "", paint(FAINT, format!("0 s{end:>room$}")));
}

fn details(jump: &Jump, cells: usize, text: &mut String) {
    let line = |Event { at_us, kind, text }: &Event| {
        let sign = if *kind == EventKind::Step { paint(FAULT, '▲') } else { paint(FAINT, '·') };
        format!("{:>13} s  {sign} {}\n", seconds(*at_us), hanging(text, 19, cells))
    };
    for step in jump.steps.iter().filter(|step| step.lasted) {
        let _ = writeln!(
            text,
            "     {}",
            hanging(&format!("By then {} had lasted long enough.", step.text), 5, cells)
        );
    }
    if jump.events.is_empty() && jump.steps.is_empty() {
        let unseen =
            "In between something was drawn that the story does not show, such as the delay of a disk.";
        let _ = writeln!(text, "     {}", hanging(unseen, 5, cells));
    } else if !jump.events.is_empty() {
        let _ =
            write!(text, "     What happened then:\n{}", jump.events.iter().map(line).collect::<String>());
    }
    if let Some(next) = &jump.next {
        let _ = write!(text, "     What that led to:\n{}", line(next));
    }
    if !jump.differences.is_empty() {
        text.push_str("     How often in futures that survived : in those that failed\n");
    }
    for Difference { text: what, survived_percent, failed_percent } in &jump.differences {
        let _ = writeln!(text, "{survived_percent:>9}% : {failed_percent:>3}%  {}", hanging(what, 19, cells));
    }
}
