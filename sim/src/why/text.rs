//! The answer in words, and its curves for a terminal.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use super::answer::{Curve, Difference, Event, EventKind, Jump, Needs, Point, Varied, Why};
use crate::say::{counted, names, seconds};
use crate::terminal::style::{BAD, FAINT, FAULT, STRONG, count, paint, span};
use crate::terminal::wrap::hanging;

/// From this chance on, little is left to decide.
const NEARLY_ALL_PERCENT: usize = 90;
/// Cells before a curve, for its name.
const LABEL: usize = 20;

/// `all 50 futures`, `17 of 50 futures`.
fn share(Point { futures, failed, .. }: Point) -> String {
    match failed {
        0 => format!("none of {futures} futures"),
        _ if failed == futures => format!("all {futures} futures"),
        _ => format!("{failed} of {futures} futures"),
    }
}

/// A jump in a sentence.
pub(super) fn jump(before: Point, after: Point) -> String {
    let (from, until) = (seconds(before.at_us), seconds(after.at_us));
    let then = if from == until { "from then on".to_owned() } else { format!("from {until} s on") };
    let failed =
        if after.failed == after.futures { "all did".to_owned() } else { format!("{} did", after.failed) };
    format!("Until {from} s, {} failed; {then}, {failed}.", share(before))
}

/// Which of these steps the failure needs.
pub(super) fn needs(Needs { needed, revealing, untried }: &Needs, steps: &[String]) -> Vec<String> {
    let said = |some: &[usize]| some.iter().map(|step| &*steps[*step]).collect::<Vec<_>>().join(" and ");
    let others = steps.len() - needed.len() - revealing.len() - untried.len();
    let first = match (needed.is_empty(), others) {
        (true, _) if untried.is_empty() => {
            Some("It needs no step: it fails in the same way without any.".to_owned())
        }
        (true, _) => None,
        (false, 0) => Some(format!("It needs {}.", said(needed))),
        (false, _) => {
            Some(format!("It needs {}, and fails without {}.", said(needed), counted(others, "other step")))
        }
    };
    let revealing =
        (!revealing.is_empty()).then(|| format!("What that did only shows after {}.", said(revealing)));
    let untried =
        (!untried.is_empty()).then(|| format!("There was no time to try it without {}.", said(untried)));
    first.into_iter().chain(revealing).chain(untried).collect()
}

/// What each curve says. If it is known which steps are needed, that of the steps adds only their moment. At
/// `restarts_us`, nodes come back from the faults that are needed.
pub(super) fn summary(why: &Why, knows_needs: bool, restarts_us: &[u64]) -> Vec<String> {
    let tell = |curve: &Curve| {
        let jumps: Vec<&Jump> = why.jumps.iter().filter(|jump| jump.varied == curve.varied).collect();
        let start = *curve.points.first()?;
        Some(match curve.varied {
            Varied::Luck => of_luck(why, start, &jumps, restarts_us),
            Varied::Steps if knows_needs && (jumps.is_empty() || takes_luck(why)) => return None,
            Varied::Steps => of_steps(why, start, &jumps),
        })
    };
    why.curves.iter().filter_map(tell).collect()
}

fn of_luck(why: &Why, start: Point, jumps: &[&Jump], restarts_us: &[u64]) -> String {
    let fail = format!("as the drill is written, {} fail", share(start));
    match jumps.last() {
        Some(last) if last.before.at_us == 0 => format!(
            "It takes bad luck: {fail}. The luck is in what the nodes drew as they started, such as the phases of their timers."
        ),
        // What a power loss keeps is drawn only when somebody looks.
        Some(last)
            if restarts_us.iter().any(|at_us| (last.before.at_us..=last.after.at_us).contains(at_us)) =>
        {
            format!(
                "It takes bad luck: {fail}. The luck is in what the fault left on the disk, or in how the node recovers from it; the restart only shows it."
            )
        }
        Some(last) => format!("It takes bad luck: {fail}. {}", too_late(why, last)),
        None if start.percent() == 100 => format!("It fails whatever the network does: {fail}."),
        None if start.percent() >= NEARLY_ALL_PERCENT => format!("Luck hardly matters: {fail}."),
        None => {
            format!("It takes bad luck: {fail}. The bad luck has no single moment: the chance creeps up.")
        }
    }
}

fn of_steps(why: &Why, start: Point, jumps: &[&Jump]) -> String {
    let Some(last) = jumps.last() else {
        let fail = format!("when steps are left out, moved or shortened, {} fail", share(start));
        return match start.percent() {
            100 => format!("No step decided it: {fail}. Look at the configuration, and at what is demanded."),
            _ => format!("No single step stands out: {fail}. Shrink the drill, and ask again."),
        };
    };
    let mut steps: Vec<&str> = Vec::new();
    for step in jumps.iter().flat_map(|jump| &jump.steps) {
        if !steps.contains(&step.text.as_str()) {
            steps.push(&step.text);
        }
    }
    let steps = steps.join(" and ");
    if takes_luck(why) {
        format!("It also takes {steps}.")
    } else {
        format!("It was decided by {steps}. {}", too_late(why, last))
    }
}

fn takes_luck(why: &Why) -> bool {
    why.jumps.iter().any(|jump| jump.varied == Varied::Luck && jump.before.at_us > 0)
}

/// What the last jump of a curve means.
fn too_late(why: &Why, Jump { after, .. }: &Jump) -> String {
    let before = match why.failed_us.saturating_sub(after.at_us) {
        0 => "just as the failure showed".to_owned(),
        early_us => format!("{} before the failure showed", span(Duration::from_micros(early_us))),
    };
    let at = seconds(after.at_us);
    match after.percent() {
        100 => format!("It was too late at {at} s, {before}."),
        NEARLY_ALL_PERCENT.. => format!("It was all but certain at {at} s, {before}."),
        percent => {
            format!("The chance jumped to {percent}% at {at} s, {before}; no single moment decided the rest.")
        }
    }
}

/// What the numbers hide.
pub(super) fn caveats(others: &BTreeMap<&str, usize>, unplayable: usize) -> impl Iterator<Item = String> {
    let others = (!others.is_empty()).then(|| {
        let futures = counted(others.values().sum(), "future");
        format!("Counted as failing, too: {futures} that broke {} instead.", names(others.keys().copied()))
    });
    let unplayable = (unplayable > 0).then(|| {
        format!("Not counted: {} that the simulation could not play.", counted(unplayable, "future"))
    });
    others.into_iter().chain(unplayable)
}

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
