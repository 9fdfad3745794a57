//! Runs for people. A [`Page`] reports one in full, a [`Line`] reports one of several, and a [`Summary`] ends several.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::io::{self, Write};
use std::time::Duration;

use super::verdict;
use crate::command::played::Played;
use crate::exit::Exit;
use crate::outcome::EntryKind;
use crate::record::basis::Tally;
use crate::results::{self, Format, Results};
use crate::say;
use crate::terminal::style::{BAD, FAINT, GOOD, STRONG, count, paint, plural, span};
use crate::terminal::timeline::{self, Fold};
use crate::terminal::wrap::{hanging, labelled, padded};

/// Writes results in the formats that need all of them, and the summary of a job if the environment asks for one.
pub(in crate::frontend::command) fn publish(
    format: Format,
    results: &Results,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    publish_with(format, results, "", out, err)
}

/// The same, with a section of Markdown at the top of the summary.
pub(super) fn publish_with(
    format: Format,
    results: &Results,
    overview: &str,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    crate::command::warnings::show_if_hidden(results);
    results::write(format, results, out)?;
    results::append_summary_with(results, overview)
        .or_else(|why| writeln!(err, "{}: {why}", paint(BAD, "warning")))
}

/// What is about to happen, with all values resolved.
pub(in crate::frontend::command) fn header(
    Played { head, outcome, .. }: &Played,
    cells: usize,
) -> impl Display {
    fmt::from_fn(move |f| {
        writeln!(f, "{}\n  {}\n", paint(STRONG, &head.name), hanging(&head.about, 2, cells))?;
        outcome.header.iter().try_for_each(|(label, value)| labelled(f, label, value, cells))
    })
}

/// How much of a run is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::frontend::command) enum Detail {
    /// What the verdict rests on.
    Basis,
    /// That, the verdict, and on a failure its reasons and the command that shows it again.
    Verdict,
    /// The expectations, and the verdict without that command.
    Reasons,
    /// All but the header and the timeline.
    Seen,
    /// Everything, with the timeline folded.
    Folded,
    /// Everything.
    Whole,
}

/// One run, reported in full.
pub(in crate::frontend::command) struct Page<'a> {
    pub(in crate::frontend::command) played: &'a Played,
    pub(in crate::frontend::command) detail: Detail,
    /// The width of the terminal.
    pub(in crate::frontend::command) cells: usize,
}

impl Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self { played, detail, cells }, outcome) = (self, &self.played.outcome);
        let (detail, cells) = (*detail, *cells);
        if matches!(detail, Detail::Folded | Detail::Whole) {
            write!(f, "{}", header(played, cells))?;
        }

        let is_brief = detail == Detail::Folded && verdict::mark(played) == "PASS";
        let is_outlined = is_brief && timeline::has_outline(&outcome.timeline, outcome.landmarks);

        if is_outlined {
            timeline::write_outline(f, &outcome.timeline, outcome.landmarks, cells)?;
        } else if is_brief {
            // The expectations follow in a list.
            let mut entries = outcome.timeline.clone();
            entries.retain(|entry| entry.kind != EntryKind::Expectation);
            timeline::write(f, &entries, Fold::But(outcome.landmarks), cells)?;
        } else if matches!(detail, Detail::Folded | Detail::Whole)
            // The last words of a server usually say what the simulation lacks.
|| detail == Detail::Verdict && outcome.record.void.is_some()
        {
            let fold = if detail == Detail::Whole { Fold::Never } else { Fold::But(outcome.landmarks) };
            timeline::write(f, &outcome.timeline, fold, cells)?;
        }

        if !is_outlined && !matches!(detail, Detail::Basis | Detail::Verdict) {
            verdict::expectations(f, &outcome.expectations, cells)?;
        }
        if detail != Detail::Basis {
            // A step that never fired may be the only reason.
            verdict::remarks(f, outcome, cells)?;
        }
        if matches!(detail, Detail::Seen | Detail::Folded | Detail::Whole) {
            f.write_str(&outcome.sections)?;
            verdict::numbers(f, played, cells)?;
        } else if detail != Detail::Basis {
            writeln!(f)?;
        }
        // The line of a pass names the system itself.
        if detail == Detail::Basis || verdict::mark(played) != "PASS" {
            labelled(f, "system", say::system(played.backend), cells)?;
        }
        outcome
            .record
            .basis
            .facts()
            .iter()
            .try_for_each(|(label, value)| labelled(f, label, value, cells))?;
        if detail != Detail::Basis {
            verdict::verdict(f, played, cells)?;
        }
        if matches!(detail, Detail::Basis | Detail::Reasons) || played.exit() == Exit::Pass {
            return Ok(());
        }
        if let Some(renew) = played.renew.as_ref().filter(|_| played.is_stale()) {
            let advice =
                "look for the failure again, and replace this file; if it is not found, delete the file:";
            return writeln!(f, "\n  {}\n{renew}", paint(STRONG, hanging(advice, 2, cells)));
        }
        if let Some(explain) =
            played.explain.as_ref().filter(|_| verdict::mark(played) == "FAIL" && outcome.failure.is_some())
        {
            write!(f, "\n  {}\n{explain}", paint(STRONG, "find the cause:"))?;
        }
        writeln!(f, "\n  {}\n{}", paint(STRONG, "see it again:"), played.reproduce)
    }
}

/// One run of several, on one line.
pub(in crate::frontend::command) struct Line<'a> {
    pub(in crate::frontend::command) played: &'a Played,
    /// Width of the widest scenario name.
    pub(in crate::frontend::command) name_cells: usize,
}

impl Display for Line<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { played, name_cells } = *self;
        let (outcome, passed) = (&played.outcome, played.exit() == Exit::Pass);
        let (mark, style) = if passed { ("✓", GOOD) } else { ("✗", BAD) };
        let venue = ["engine", "wire"].into_iter().filter_map(|name| outcome.settings.get(name)?.as_str());
        let mut facts = String::new();
        // Only our cluster has a choice of engines.
        if played.backend == "cluster" {
            facts = format!("  {:<10}", venue.collect::<Vec<_>>().join("/"));
        }

        let seed = if passed && played.seeds > 1 && !played.is_known() {
            format!("{} seeds", played.seeds)
        } else {
            format!("seed {}", outcome.seed)
        };
        let recovered = outcome.numbers.convergence_us.map(|taken| span(Duration::from_micros(taken)));
        let recovered = recovered.map(|taken| format!("recovered {taken:>8}")).unwrap_or_default();
        let events = count(outcome.numbers.events);
        facts.push_str(&format!(
            "  {seed:<11}  {recovered:<18}  {events:>9} events  {:>8}",
            span(played.real)
        ));

        write!(f, "  {} {}", paint(style, mark), padded(&played.head.name, name_cells))?;
        write!(f, "{}", paint(FAINT, facts))?;
        match &played.fails {
            _ if !passed => writeln!(f, "  {}", paint(style, played.verdict())),
            Some(known) => writeln!(f, "  breaks `{known}`, which is known"),
            None => writeln!(f),
        }
    }
}

/// The result of several runs.
#[derive(Debug, Default)]
pub(in crate::frontend::command) struct Summary {
    /// Runs that passed.
    pub(in crate::frontend::command) passed: usize,
    /// Runs that failed in some way.
    pub(in crate::frontend::command) failed: usize,
    /// Files that are not valid scenarios.
    pub(in crate::frontend::command) invalid: usize,
    /// Scenarios that the engine cannot express.
    pub(in crate::frontend::command) skipped: usize,
    /// Scenarios that an interrupt ended, or prevented from starting.
    pub(in crate::frontend::command) not_judged: usize,
    /// The virtual time of all runs.
    simulated: Duration,
    /// The real time of the whole command, whose runs may overlap.
    pub(in crate::frontend::command) real: Duration,
    basis: Tally,
    systems: BTreeSet<&'static str>,
}

impl Summary {
    pub(in crate::frontend::command) fn add(&mut self, played: &Played) {
        *(if played.exit() == Exit::Pass { &mut self.passed } else { &mut self.failed }) += 1;
        self.simulated += Duration::from_micros(played.outcome.numbers.simulated_us);
        self.systems.insert(say::system(played.backend));
        self.basis.add(&played.outcome.record.basis);
    }
}

impl Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut facts = self.basis.facts((self.passed + self.failed) as u64);
        facts.extend(self.systems.iter().map(|system| ("system", (*system).to_owned())));
        facts.iter().try_for_each(|(label, value)| labelled(f, label, value, crate::terminal::cells()))?;
        let mut parts = vec![format!("{} passed", self.passed)];
        let rest = [
            (self.failed, "failed"),
            (self.invalid, "invalid"),
            (self.skipped, "skipped"),
            (self.not_judged, "not judged"),
        ];
        for (number, what) in rest {
            if number > 0 {
                parts.push(format!("{number} {what}"));
            }
        }
        let style = if self.failed + self.invalid > 0 { BAD } else { STRONG };
        let drills = self.passed + self.failed + self.invalid + self.skipped + self.not_judged;
        let drills = plural(drills, "drill");
        write!(f, "  {}", paint(style, format!("{drills}: {}", parts.join(", "))))?;
        if self.passed + self.failed > 0 {
            write!(f, "  {}", paint(FAINT, verdict::speed(self.simulated, self.real)))?;
        }
        writeln!(f)
    }
}
