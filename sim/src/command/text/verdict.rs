//! The end of a run: expectations, numbers, and the verdict with everything needed to act on it.

use std::fmt;
use std::time::Duration;

use super::{caret, replay};
use crate::backend::Outcome;
use crate::basis::Skipped;
use crate::command::called::{is_test, unseeded};
use crate::command::played::Played;
use crate::exit::Exit;
use crate::outcome::{ExpectationResult, Numbers, Violation};
use crate::scenario::stack::SETUP;
use crate::terminal::style::{BAD, FAINT, GOOD, STRONG, bytes, count, moment, paint, plural, ratio, span};
use crate::terminal::wrap::{INDENT, hanging, labelled};

/// Width of the bar that compares convergence with its bound.
const BAR_CELLS: u64 = 24;
/// Writes each expectation with its verdict.
pub(super) fn expectations(
    f: &mut fmt::Formatter<'_>,
    results: &[ExpectationResult],
    cells: usize,
) -> fmt::Result {
    if results.is_empty() {
        return Ok(());
    }
    writeln!(f)?;
    for result in results {
        let (mark, style) = if result.held { ("✓", GOOD) } else { ("✗", BAD) };
        let text = format!("{} (at {})", result.text, moment(result.at_us));
        writeln!(f, "  {} {}", paint(style, mark), hanging(&text, 4, cells))?;
        if let Some(seen) = &result.seen {
            writeln!(f, "    {}", paint(FAINT, hanging(&format!("seen: {seen}"), 4, cells)))?;
        }
    }
    Ok(())
}

/// Writes convergence, traffic and speed.
pub(super) fn numbers(f: &mut fmt::Formatter<'_>, played: &Played, cells: usize) -> fmt::Result {
    let numbers = &played.outcome.numbers;
    writeln!(f)?;
    let mut line = |label: &str, value: String| {
        writeln!(f, "{}{value}", paint(FAINT, format!("  {label:<width$}", width = INDENT - 2)))
    };
    // A test is over when its clients end.
    if !is_test() {
        line("converged", convergence(numbers))?;
    }
    line(
        "frames",
        format!("{} delivered, {} lost", count(numbers.frames_delivered), count(numbers.frames_lost)),
    )?;
    // A system may not say how long its messages are.
    if numbers.bytes_sent > 0 {
        line("sent", bytes(numbers.bytes_sent))?;
    }
    if numbers.increments > 0 {
        line("increments", count(numbers.increments))?;
    }
    let simulated = Duration::from_micros(numbers.simulated_us);
    let speed = format!(
        "{} simulated in {}: {} × real time, {} events",
        span(simulated),
        span(played.real),
        ratio(simulated, played.real),
        count(numbers.events)
    );
    line("speed", hanging(&speed, INDENT, cells))?;
    line("digest", played.outcome.digest.clone())
}

fn convergence(numbers: &Numbers) -> String {
    let bound = numbers.convergence_bound_us;
    let bound_text = span(Duration::from_micros(bound));
    let Some(taken) = numbers.convergence_us else {
        return format!("{}, bound {bound_text}", paint(BAD, "not"));
    };
    let filled = taken.saturating_mul(BAR_CELLS).div_ceil(bound.max(1)).min(BAR_CELLS);
    let cells = |number: u64, cell: &str| (0..number).map(|_| cell).collect::<String>();
    let style = if taken <= bound { GOOD } else { BAD };
    format!(
        "{}  {}{}  bound {bound_text}",
        if taken == 0 { "at once".to_owned() } else { format!("in {}", span(Duration::from_micros(taken))) },
        paint(style, cells(filled, "━")),
        paint(FAINT, cells(BAR_CELLS - filled, "─")),
    )
}

/// Writes what the drill itself did not achieve: steps that never fired, faults without effect.
pub(super) fn remarks(f: &mut fmt::Formatter<'_>, outcome: &Outcome, cells: usize) -> fmt::Result {
    if outcome.unfired.is_empty() && outcome.ineffective.is_empty() {
        return Ok(());
    }
    writeln!(f)?;
    for (step, _) in &outcome.unfired {
        let text = hanging(&format!("never fired: {step}"), 4, cells);
        writeln!(f, "  {} {text}", paint(BAD, "✗"))?;
    }
    if is_test() && !outcome.unfired.is_empty() {
        writeln!(
            f,
            "    the run ended at {}; it ends when all clients have",
            moment(outcome.numbers.simulated_us)
        )?;
    }
    for (fault, _) in &outcome.ineffective {
        let text = hanging(&format!("had no effect: {fault}"), 4, cells);
        writeln!(f, "  {} {text}", paint(FAINT, "!"))?;
    }
    Ok(())
}

/// The verdict in capitals.
pub(in crate::command) fn mark(played: &Played) -> &'static str {
    match played.exit() {
        Exit::Pass if played.is_known() => "KNOWN",
        Exit::Pass => "PASS",
        Exit::NothingRan => "INCOMPLETE",
        Exit::Invalid => "NO VERDICT",
        Exit::NotDeterministic => "NOT DETERMINISTIC",
        Exit::Liveness | Exit::Violated | Exit::Internal | Exit::Interrupted => "FAIL",
    }
}

/// Writes the verdict and, on a failure, the reasons.
pub(super) fn verdict(f: &mut fmt::Formatter<'_>, played: &Played, cells: usize) -> fmt::Result {
    let (outcome, mark) = (&played.outcome, mark(played));
    writeln!(f)?;
    if mark == "PASS" {
        let is_invariant = |skipped: &Skipped| !["fuzz", "clients"].contains(&&*skipped.check);
        let off = if outcome.basis.skipped.iter().any(is_invariant) { " that was checked" } else { "" };
        let held = match outcome.expectations.len() {
            0 => format!("every invariant{off} held"),
            number => format!("{} and every invariant{off} held", plural(number, "expectation")),
        };
        let twice = if played.twice.is_some() { ", twice, with identical events" } else { "" };
        let warnings = match outcome.basis.warnings().count() {
            0 => String::new(),
            number => format!("; {}", plural(number, "warning")),
        };
        return writeln!(f, "  {}  {held}{twice}{warnings}", paint(GOOD.bold(), mark));
    }
    let why = match played.exit() {
        Exit::Pass => "it fails as its file says".to_owned(),
        Exit::NothingRan => "nothing failed, but a check that the file asks for did not run".to_owned(),
        Exit::Invalid => "it failed after the simulation could not do something".to_owned(),
        Exit::NotDeterministic => "two runs of one seed differ".to_owned(),
        Exit::Liveness if is_test() => "the test did not end in time once faults were over".to_owned(),
        Exit::Liveness
            if outcome.violation.as_ref().is_some_and(|broken| broken.invariant == SETUP.demands) =>
        {
            "the stack did not come up".to_owned()
        }
        Exit::Liveness => "the cluster did not converge within its bound".to_owned(),
        Exit::Violated if outcome.violation.is_some() => "an invariant broke".to_owned(),
        Exit::Violated | Exit::Internal | Exit::Interrupted => {
            played.fixed().unwrap_or_else(|| "the drill did not go as its file requires".to_owned())
        }
    };
    writeln!(
        f,
        "  {}",
        paint(if mark == "KNOWN" { STRONG } else { BAD }, hanging(&format!("{mark}: {why}"), 2, cells))
    )?;
    if let Some(difference) = played.parted() {
        writeln!(f)?;
        replay::parted(f, difference, ["one run", "the other"], cells)?;
        return writeln!(f, "\n  {}", hanging(unseeded(), 2, cells));
    }
    if outcome.is_incomplete() {
        let advice = "If that is meant, say why under [oracles.off]: checked = \"…\"";
        return writeln!(f, "  {}", hanging(advice, 2, cells));
    }
    if let Some(violation) = &outcome.violation {
        broken(f, violation, cells)?;
        outcome.identity.iter().try_for_each(|identity| labelled(f, "identity", identity, cells))?;
        if let Some(fails) = played.fails.as_ref().filter(|_| !played.is_known()) {
            labelled(f, "fails", &format!("the file expects only `{fails}`"), cells)?;
        }
    }
    for (place, line) in outcome.last_lines.iter().enumerate() {
        labelled(f, if place == 0 { "last lines" } else { "" }, &format!("│ {line}"), cells)?;
    }
    let mut missed = outcome.expectations.iter().filter(|result| !result.held);
    missed.try_for_each(|result| caret::write(f, &played.head.files, result, cells))
}

fn broken(f: &mut fmt::Formatter<'_>, violation: &Violation, cells: usize) -> fmt::Result {
    writeln!(f)?;
    let nodes =
        if violation.nodes.is_empty() { "the cluster".to_owned() } else { violation.nodes.join(", ") };
    let moment = format!("{} ({} µs)", moment(violation.at_us), violation.at_us);
    let lines = [
        ("oracle", violation.oracle),
        ("invariant", violation.invariant),
        ("source", violation.source),
        ("when", &moment),
        ("nodes", &nodes),
        ("fact", &violation.fact),
        ("but", &violation.contradiction),
    ];
    // A rule of somebody else's system has no page, and may say all that speaks against a fact.
    let says_more = |(label, value): &(&str, &str)| {
        !value.is_empty() && (*label != "but" || *value != violation.invariant)
    };
    for (label, value) in lines.into_iter().filter(says_more) {
        let style = if matches!(label, "fact" | "but") { STRONG } else { anstyle::Style::new() };
        let label = paint(FAINT, format!("  {label:<width$}", width = INDENT - 2));
        writeln!(f, "{label}{}", paint(style, hanging(value, INDENT, cells)))?;
    }
    Ok(())
}
