//! The end of a run: expectations, numbers, and the verdict with everything needed to act on it.

use std::fmt;
use std::time::Duration;

use super::{caret, replay};
use crate::backend::Outcome;
use crate::command::called::{divergence_advice, is_test};
use crate::command::played::Played;
use crate::exit::Exit;
use crate::outcome::{EntryKind, ExpectationResult, Violation};
use crate::record::basis::Skipped;
use crate::say;
use crate::scenario::stack::SETUP;
use crate::terminal::style::{BAD, FAINT, GOOD, STRONG, bytes, count, moment, paint, plural, ratio, span};
use crate::terminal::wrap::{INDENT, hanging, labelled};

/// Width of the bar that compares convergence with its bound.
const BAR_CELLS: u64 = 24;
/// The advice that follows a check that did not run.
pub(super) const HOW_TO_WAIVE: &str = "If that is meant, say why under [oracles.off]: checked = \"…\"";
/// The faults that a verdict lists.
const FAULTS_MAX: usize = 4;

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
    // A test is over when its clients end, and a run that failed early never got to recover.
    if let Some(taken) = numbers.convergence_us.filter(|_| !is_test()) {
        // Other systems are first examined at the time limit, and their limit counts from there. Their time is only an upper bound.
        let text = if played.backend == "cluster" {
            recovery(taken, numbers.convergence_bound_us)
        } else {
            format!("within {} of the last fault, or of the start", span(Duration::from_micros(taken)))
        };
        line("recovered", text)?;
    }
    // The packets of programs say nothing to those who wrote them.
    if numbers.frames_delivered + numbers.frames_lost > 0 && played.backend != "programs" {
        line(
            "messages",
            format!("{} delivered, {} lost", count(numbers.frames_delivered), count(numbers.frames_lost)),
        )?;
    }
    // A system may not say how long its messages are.
    if numbers.bytes_sent > 0 {
        line("sent", bytes(numbers.bytes_sent))?;
    }
    if numbers.increments > 0 {
        line("increments", count(numbers.increments))?;
    }
    let simulated = Duration::from_micros(numbers.simulated_us);
    let speed = format!("{}, {} events", speed(simulated, played.real), count(numbers.events));
    line("speed", hanging(&speed, INDENT, cells))?;
    line("digest", played.outcome.digest.clone())
}

pub(super) fn speed(simulated: Duration, real: Duration) -> String {
    let mut text = format!("{} simulated in {}", span(simulated), span(real));
    if simulated >= real * 2 {
        text.push_str(&format!(", {} × real time", ratio(simulated, real)));
    }
    text
}

fn recovery(taken: u64, bound: u64) -> String {
    let bound_text = span(Duration::from_micros(bound));
    let filled = taken.saturating_mul(BAR_CELLS).div_ceil(bound.max(1)).min(BAR_CELLS);
    let cells = |number: u64, cell: &str| (0..number).map(|_| cell).collect::<String>();
    let style = if taken <= bound { GOOD } else { BAD };
    format!(
        "{}  {}{}  limit {bound_text}",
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
pub(in crate::frontend::command) fn mark(played: &Played) -> &'static str {
    match played.exit() {
        Exit::Pass if played.is_known() => "KNOWN",
        Exit::Pass => "PASS",
        Exit::NothingRan if played.is_stale() => "STALE",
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
        let off =
            if outcome.record.basis.skipped.iter().any(is_invariant) { " that was checked" } else { "" };
        let held = match outcome.expectations.len() {
            0 => format!("every invariant{off} held"),
            number => format!("{} and every invariant{off} held", plural(number, "expectation")),
        };
        let twice =
            if played.twice.is_some() && played.seeds == 1 { ", twice, with identical events" } else { "" };
        let seeds = played.with_seeds();
        let warnings = match outcome.record.basis.warnings().count() {
            0 => String::new(),
            number => format!("; {}", plural(number, "warning")),
        };
        return writeln!(
            f,
            "  {}  {held}{seeds}{twice}{warnings} ({})",
            paint(GOOD.bold(), mark),
            say::system(played.backend)
        );
    }
    let why = match played.exit() {
        Exit::Pass => "it fails as its file says".to_owned(),
        Exit::NothingRan if played.is_stale() => played.why_stale(),
        Exit::NothingRan => "nothing failed, but a check that the file asks for did not run".to_owned(),
        Exit::Invalid => "it failed after the simulation could not do something".to_owned(),
        Exit::NotDeterministic => "two runs of one seed differ".to_owned(),
        Exit::Liveness | Exit::Violated | Exit::Internal | Exit::Interrupted => headline(played),
    };
    writeln!(
        f,
        "  {}",
        paint(if mark == "KNOWN" { STRONG } else { BAD }, hanging(&format!("{mark}: {why}"), 2, cells))
    )?;
    if let Some(difference) = played.parted() {
        writeln!(f)?;
        replay::parted(f, difference, ["one run", "the other"], cells)?;
        writeln!(f)?;
        let advice = divergence_advice(outcome.differing_call.as_ref());
        return advice.lines().try_for_each(|line| writeln!(f, "  {}", hanging(line, 2, cells)));
    }
    if outcome.record.gap().is_some() && !played.is_stale() {
        return writeln!(f, "  {}", hanging(HOW_TO_WAIVE, 2, cells));
    }
    if let Some(violation) = &outcome.violation {
        broken(f, played, violation, cells)?;
        outcome.record.identity.iter().try_for_each(|identity| labelled(f, "identity", identity, cells))?;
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

/// What went wrong in a run that failed.
fn headline(played: &Played) -> String {
    let outcome = &played.outcome;
    if let Some(violation) = &outcome.record.violation {
        return violation.headline();
    }

    if let Some(missed) = outcome.expectations.iter().find(|result| !result.held) {
        format!("an expectation was not met: {}", missed.text)
    } else if let Some((step, _)) = outcome.unfired.first() {
        format!("a step never fired: {step}")
    } else {
        played.fixed().unwrap_or_else(|| "the drill did not go as its file requires".to_owned())
    }
}

/// The evidence of a violation, and the faults that came before it.
fn broken(f: &mut fmt::Formatter<'_>, played: &Played, violation: &Violation, cells: usize) -> fmt::Result {
    let outcome = &played.outcome;
    let mut lines = Vec::new();

    if mark(played) != "FAIL" || outcome.record.violation.is_none() {
        lines.push(("violation", violation.headline()));
    }

    let mut when = moment(violation.at_us);
    let limit_us = outcome.numbers.convergence_bound_us;
    if violation.liveness && violation.oracle != SETUP.name && violation.at_us >= limit_us && limit_us > 0 {
        when.push_str(&format!(": did not recover within {}", span(Duration::from_micros(limit_us))));
    }
    lines.push(("when", when));
    lines.push(("nodes", violation.nodes.join(", ")));
    lines.push(("faults", faults(outcome, violation.at_us)));
    lines.push(("rule", format!("{} ({})", violation.oracle, violation.invariant)));
    lines.push(("source", violation.source.to_owned()));

    writeln!(f)?;
    lines.retain(|(_, value)| !value.is_empty());
    lines.iter().try_for_each(|(label, value)| labelled(f, label, value, cells))
}

/// The last steps up to a moment.
fn faults(outcome: &Outcome, until_us: u64) -> String {
    let entries =
        outcome.timeline.iter().filter(|entry| entry.kind == EntryKind::Fault && entry.at_us <= until_us);
    let mut faults: Vec<String> =
        entries.map(|entry| format!("{} at {}", entry.text, moment(entry.at_us))).collect();

    let earlier = faults.len().saturating_sub(FAULTS_MAX);
    if earlier > 1 {
        faults.splice(..earlier, [format!("{earlier} earlier ones")]);
    }
    faults.join("; ")
}
