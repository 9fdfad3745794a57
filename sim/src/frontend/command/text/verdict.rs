//! The end of a run: expectations, numbers, and the verdict with everything needed to act on it.

use std::fmt;
use std::time::Duration;

use super::{caret, replay};
use crate::analysis::backend::Outcome;
use crate::frontend::command::called::{divergence_advice, is_test};
use crate::frontend::command::played::Played;
use crate::model::record::basis::Skipped;
use crate::model::record::{BrokenRule, Conclusion, Record, ShownExchange};
use crate::model::scenario::RESUMES;
use crate::model::scenario::stack::SETUP;
use crate::model::text::inert;
use crate::model::text::say::{self, count, moment, span};
use crate::output::terminal::race::write_race;
use crate::output::terminal::style::{BAD, FAINT, GOOD, STRONG, bytes, paint, plural, ratio};
use crate::output::terminal::wrap::{INDENT, hanging, labelled};

/// Width of the bar that compares convergence with its bound.
const BAR_CELLS: u64 = 24;
/// The advice that follows a check that did not run.
pub(super) const HOW_TO_WAIVE: &str = "If that is meant, say why under [oracles.off]: checked = \"…\"";
/// The faults that a verdict lists.
const FAULTS_MAX: usize = 4;

/// How much is said about a violation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Evidence {
    /// Without the rule and the nodes, which its identity repeats.
    Essential,
    All,
}

/// Writes each expectation with its verdict.
pub(super) fn expectations(f: &mut fmt::Formatter<'_>, outcome: &Outcome, cells: usize) -> fmt::Result {
    if outcome.expectations().next().is_none() {
        return Ok(());
    }
    writeln!(f)?;
    for result in outcome.expectations() {
        let (mark, style) = if result.has_held() { ("✓", GOOD) } else { ("✗", BAD) };
        let text = format!("{} (at {})", result.text, moment(result.at_us));
        writeln!(f, "  {} {}", paint(style, mark), hanging(&text, 4, cells))?;
        if let Some(seen) = &result.seen {
            writeln!(f, "    {}", paint(FAINT, hanging(&format!("seen: {seen}"), 4, cells)))?;
        }
    }
    Ok(())
}

fn write_figure(f: &mut fmt::Formatter<'_>, label: &str, value: &str) -> fmt::Result {
    writeln!(f, "{}{value}", paint(FAINT, format!("  {label:<width$}", width = INDENT - 2)))
}

/// When the system recovered. Programs can be ready again and still fail their requests or their checks, which is no recovery.
pub(super) fn recovered_us(played: &Played) -> Option<u64> {
    let record = &played.outcome.record;
    record.recovered_us.filter(|_| !played.outcome.wording.is_stack || record.violation.is_none())
}

/// Writes how long the system took to recover.
pub(super) fn recovered(f: &mut fmt::Formatter<'_>, played: &Played) -> fmt::Result {
    let record = &played.outcome.record;

    // A test is over when its clients end, and a run that failed early never got to recover.
    let Some(taken) = recovered_us(played).filter(|_| !is_test()) else { return Ok(()) };

    // Other systems are first examined at the time limit, and their limit counts from there. Their time is only an upper bound.
    let text = if played.backend == "cluster" {
        recovery(taken, record.recovers_within_us)
    } else {
        let bound = span(Duration::from_micros(taken));
        format!("at most {bound} after the last fault, or after the start if there was none")
    };
    write_figure(f, "recovered", &text)
}

/// Writes convergence, traffic and speed.
pub(super) fn numbers(f: &mut fmt::Formatter<'_>, played: &Played, cells: usize) -> fmt::Result {
    let record = &played.outcome.record;
    let numbers = &record.stats;
    writeln!(f)?;
    recovered(f, played)?;

    let mut line = |label: &str, value: String| write_figure(f, label, &value);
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
    if record.increments > 0 {
        line("increments", count(record.increments))?;
    }
    let simulated = Duration::from_micros(record.end.as_micros());
    let speed = format!("{}, {} events", speed(simulated, played.real), count(numbers.events));
    line("speed", hanging(&speed, INDENT, cells))?;
    line("digest", record.digest_text())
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
    let unfired = outcome.unfired();
    if unfired.is_empty() && outcome.wording.idle_faults().next().is_none() {
        return Ok(());
    }
    writeln!(f)?;
    for ((step, _), position) in unfired.iter().zip(&outcome.record.unfired) {
        let text = hanging(&format!("never fired: {step}"), 4, cells);
        writeln!(f, "  {} {text}", paint(BAD, "✗"))?;

        for kind in outcome.record.other_kinds.get(position).into_iter().flatten() {
            writeln!(f, "    came instead: {}", hanging(&inert::line(kind), 6, cells))?;
        }
    }
    if is_test() && !unfired.is_empty() {
        writeln!(
            f,
            "    the run ended at {}; it ends when all clients have",
            moment(outcome.record.end.as_micros())
        )?;
    }
    for fault in outcome.wording.idle_faults() {
        let text = hanging(&format!("had no effect: {fault}"), 4, cells);
        writeln!(f, "  {} {text}", paint(FAINT, "!"))?;
    }
    Ok(())
}

/// Writes the line of the verdict.
pub(super) fn conclusion(f: &mut fmt::Formatter<'_>, played: &Played, cells: usize) -> fmt::Result {
    let label = played.conclusion.label();
    writeln!(f)?;

    let why = match played.conclusion {
        Conclusion::Pass => return writeln!(f, "  {}  {}", paint(GOOD.bold(), label), what_held(played)),
        Conclusion::Known(_) => "it fails as its file says".to_owned(),
        Conclusion::Fail(_) | Conclusion::Interrupted => headline(played),
        Conclusion::Incomplete if played.is_known() => {
            "only the known defect showed, but a check that the file asks for did not run".to_owned()
        }
        Conclusion::Incomplete => "nothing failed, but a check that the file asks for did not run".to_owned(),
        Conclusion::Stale => played.why_stale(),
        Conclusion::NoVerdict => "it failed after the simulation could not do something".to_owned(),
        Conclusion::NotDeterministic => "two runs of one seed differ".to_owned(),
    };
    let style = if played.conclusion.is_success() { STRONG } else { BAD };
    writeln!(f, "  {}", paint(style, hanging(&format!("{label}: {why}"), 2, cells)))?;

    if played.conclusion == Conclusion::Incomplete && played.outcome.record.gap().is_some() {
        writeln!(f, "  {}", hanging(HOW_TO_WAIVE, 2, cells))?;
    }
    Ok(())
}

fn what_held(played: &Played) -> String {
    let outcome = &played.outcome;

    let is_invariant = |skipped: &Skipped| !["fuzz", "clients"].contains(&&*skipped.check);
    let off = if outcome.record.basis.skipped.iter().any(is_invariant) { " that was checked" } else { "" };
    let held = match outcome.expectations().count() {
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
    format!("{held}{seeds}{twice}{warnings} ({})", say::system(played.backend))
}

/// Writes the evidence of a verdict that is no pass.
pub(super) fn reasons(
    f: &mut fmt::Formatter<'_>,
    played: &Played,
    evidence: Evidence,
    cells: usize,
) -> fmt::Result {
    let outcome = &played.outcome;
    if let Some(difference) = played.parted() {
        writeln!(f)?;
        replay::parted(f, difference, ["one run", "the other"], cells)?;
        writeln!(f)?;
        let advice = divergence_advice(outcome.recording.differing_call.as_ref());
        return advice.lines().try_for_each(|line| writeln!(f, "  {}", hanging(line, 2, cells)));
    }
    if outcome.record.failure().is_none() {
        return Ok(());
    }

    if let Some(violation) = &outcome.record.violation {
        broken(f, played, violation, evidence, cells)?;
        outcome.record.identity.iter().try_for_each(|identity| labelled(f, "identity", identity, cells))?;
        if let Some(fails) = played.fails.as_ref().filter(|_| !played.is_known()) {
            labelled(f, "fails", &format!("the file expects only `{fails}`"), cells)?;
        }
    }
    for (place, line) in outcome.record.last_lines(&played.head.hosts).iter().enumerate() {
        labelled(f, if place == 0 { "last lines" } else { "" }, &format!("│ {line}"), cells)?;
    }
    outcome.missed().try_for_each(|result| caret::write(f, &played.head.files, result, cells))
}

/// What went wrong in a run that failed.
fn headline(played: &Played) -> String {
    let outcome = &played.outcome;
    if let Some(violation) = outcome.record.decisive_violation() {
        return violation.headline();
    }

    if let Some(missed) = outcome.missed().next() {
        format!("an expectation was not met: {}", missed.text)
    } else if let Some((step, _)) = outcome.unfired().first() {
        format!("a step never fired: {step}")
    } else {
        played.fixed().unwrap_or_else(|| "the drill did not go as its file requires".to_owned())
    }
}

/// The evidence of a violation, and the faults that came before it.
fn broken(
    f: &mut fmt::Formatter<'_>,
    played: &Played,
    violation: &BrokenRule,
    evidence: Evidence,
    cells: usize,
) -> fmt::Result {
    let record = &played.outcome.record;
    let mut lines = Vec::new();
    let is_in_headline =
        matches!(played.conclusion, Conclusion::Fail(_)) && record.decisive_violation().is_some();
    if !is_in_headline {
        lines.push(("violation", violation.headline()));
    }

    if let Some(race) = violation.race() {
        writeln!(f)?;
        write_race(f, race, 2, cells)?;
    }

    let exchanges = ShownExchange::facts(violation.exchanges());
    lines.extend(exchanges.into_iter().map(|(label, text)| (label, paint(STRONG, text).to_string())));

    let mut when = moment(violation.at_us);
    let limit_us = record.recovers_within_us;
    // These two rules have time limits of their own, which their facts state.
    let has_own_limit = [SETUP.name, RESUMES.name].contains(&violation.oracle);
    if violation.liveness && !has_own_limit && violation.at_us >= limit_us && limit_us > 0 {
        when.push_str(&format!(": did not recover within {}", span(Duration::from_micros(limit_us))));
    }
    // A check at the end of a drill may find what a fault has broken minutes earlier.
    let is_of_final_check = violation.request().is_some() && record.recovered_us.is_some();
    let late =
        if is_of_final_check { ", by the final check, which first waits for late effects" } else { "" };
    lines.push(if evidence == Evidence::All {
        ("when", when)
    } else {
        ("noticed", format!("at {when}{late}"))
    });
    if evidence == Evidence::All {
        lines.push(("nodes", violation.nodes.join(", ")));
    }
    let mut faults = faults(record, violation.at_us);
    if evidence == Evidence::Essential && !faults.is_empty() {
        faults += &played.outcome.wording.meanings_of_verbs();
    }
    lines.push(("faults", faults));
    if evidence == Evidence::All {
        lines.push(("rule", format!("{} ({})", violation.oracle, violation.invariant)));
        lines.push(("source", violation.source.to_owned()));
    }

    writeln!(f)?;
    lines.retain(|(_, value)| !value.is_empty());
    lines.iter().try_for_each(|(label, value)| labelled(f, label, value, cells))
}

/// The last steps up to a moment.
fn faults(record: &Record, until_us: u64) -> String {
    let entries = record.story.iter().filter(|entry| entry.kind.is_fault() && entry.at_us <= until_us);
    let mut faults: Vec<String> =
        entries.map(|entry| format!("{} at {}", entry.text, moment(entry.at_us))).collect();

    let earlier = faults.len().saturating_sub(FAULTS_MAX);
    if earlier > 1 {
        faults.splice(..earlier, [format!("{earlier} earlier ones")]);
    }
    faults.join("; ")
}
