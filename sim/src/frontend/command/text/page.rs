//! Runs for people. A [`Page`] reports one in full, a [`Line`] reports one of several, and a [`Summary`] ends several.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::io::{self, Write};
use std::time::Duration;

use super::brief;
use super::verdict::{self, Evidence};
use crate::frontend::command::played::Played;
use crate::model::record::basis::Tally;
use crate::model::record::basis::brief::ALLOWED;
use crate::model::record::concession::GAVE_UP;
use crate::model::record::{Conclusion, EventKind};
use crate::model::text::inert;
use crate::model::text::say::{self, Fact, count, span};
use crate::output::results::{self, Format, Results};
use crate::output::terminal::style::{BAD, FAINT, GOOD, STRONG, paint, plural};
use crate::output::terminal::timeline::{self, Fold};
use crate::output::terminal::wrap::{hanging, labelled, padded};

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
    crate::frontend::command::warnings::show_if_hidden(results);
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
        outcome.wording.header.iter().try_for_each(|(label, value)| labelled(f, label, value, cells))
    })
}

/// Writes the basis of a verdict. A guarantee that a run did without is explained, since it stands above a pass.
pub(super) fn write_facts(f: &mut fmt::Formatter<'_>, facts: Vec<Fact>, cells: usize) -> fmt::Result {
    for (label, value) in facts {
        if label == GAVE_UP {
            labelled(f, ALLOWED, &format!("the settings do not promise {value}"), cells)?;
        } else {
            labelled(f, label, &value, cells)?;
        }
    }
    Ok(())
}

/// How much of a run is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::frontend::command) enum Detail {
    /// What the verdict rests on.
    Basis,
    /// That, the recovery and the verdict: the end of a story that has told the reasons.
    Conclusion,
    /// The basis, the verdict, and on a failure its reasons and the command that shows it again.
    Verdict,
    /// The expectations, and the verdict without that command.
    Reasons,
    /// All but the header and the timeline.
    Seen,
    /// For a stack: the verdict, what failed or what was not checked, and the next command.
    Brief,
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

impl Page<'_> {
    /// Writes as much of the timeline as the detail asks for. Returns whether that was an outline.
    fn timeline(&self, f: &mut fmt::Formatter<'_>) -> Result<bool, fmt::Error> {
        let Self { played, detail, cells } = *self;
        let outcome = &played.outcome;
        let story = &outcome.record.story;
        let has_passed = played.conclusion == Conclusion::Pass;

        match detail {
            Detail::Folded if has_passed && outcome.wording.has_landmarks && timeline::is_long(story) => {
                timeline::write_outline(f, story, cells)?;
                return Ok(true);
            }
            Detail::Folded if has_passed => {
                // The expectations follow in a list.
                let mut events = story.clone();
                events.retain(|event| !matches!(event.kind, EventKind::Expectation(_)));
                timeline::write(f, &events, Fold::USUAL, cells)?;
            }
            Detail::Folded => timeline::write(f, story, Fold::USUAL, cells)?,
            Detail::Whole => timeline::write(f, story, Fold::Never, cells)?,
            // The last words of a server usually say what the simulation lacks.
            Detail::Verdict if outcome.record.void.is_some() => {
                timeline::write(f, story, Fold::USUAL, cells)?
            }
            Detail::Basis
            | Detail::Brief
            | Detail::Conclusion
            | Detail::Verdict
            | Detail::Reasons
            | Detail::Seen => {}
        }
        Ok(false)
    }

    fn is_brief_failure(&self) -> bool {
        let is_short = matches!(self.detail, Detail::Brief | Detail::Reasons | Detail::Verdict);
        is_short && self.played.has_self_contained_failure()
    }

    /// Writes the failure before anything else, and leaves out what held.
    fn brief_failure(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { played, detail, cells } = *self;
        if detail == Detail::Brief {
            writeln!(f, "{}", paint(STRONG, &played.head.name))?;
        }

        verdict::conclusion(f, played, cells)?;
        verdict::reasons(f, played, Evidence::Essential, cells)?;
        self.basis(f)?;
        verdict::remarks(f, &played.outcome, cells)?;

        if detail == Detail::Reasons || played.conclusion.is_success() {
            return Ok(());
        }
        if !played.is_stale() {
            writeln!(f, "\n  {}", paint(FAINT, hanging(brief::AFTER_FAILURE, 2, cells)))?;
        }
        self.next_commands(f)
    }

    fn next_commands(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { played, cells, .. } = *self;

        if let Some(renew) = played.renew.as_ref().filter(|_| played.is_stale()) {
            let has_other_kinds = played.outcome.record.other_kinds.values().any(|kinds| !kinds.is_empty());
            let first = if has_other_kinds {
                "if your fix has replaced what the step waits for, put what came instead into its `kind`; otherwise "
            } else {
                ""
            };
            let advice = format!(
                "{first}look for the failure again, and replace this file; if it is not found, delete the file:"
            );
            return writeln!(f, "\n  {}\n{renew}", paint(STRONG, hanging(&advice, 2, cells)));
        }
        if let Some(explain) = &played.explain
            && matches!(played.conclusion, Conclusion::Fail(_))
            && played.outcome.record.failure().is_some()
        {
            write!(f, "\n  {}\n{explain}", paint(STRONG, "find the cause:"))?;
        }
        writeln!(f, "\n  {}\n{}", paint(STRONG, "see it again:"), played.reproduce)
    }

    fn basis(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { played, detail, cells } = *self;
        let basis = &played.outcome.record.basis;

        if self.is_brief_failure() {
            write_facts(f, basis.caveats(), cells)?;
        } else if detail == Detail::Brief {
            write_facts(f, basis.brief_facts(), cells)?;
        } else {
            // The line of a pass names the system itself.
            if detail == Detail::Basis || played.conclusion != Conclusion::Pass {
                labelled(f, "system", say::system(played.backend), cells)?;
            }
            write_facts(f, basis.facts(), cells)?;
        }

        // These lines are to be copied, so they are neither labelled nor wrapped.
        if !basis.outside.missing.is_empty() {
            writeln!(
                f,
                "\n  Add this to the file, to each table if it has that already, and fill in the answers:"
            )?;
        }
        for section in &basis.outside.missing {
            writeln!(f, "\n    {}", section.header)?;
            section.lines.iter().try_for_each(|line| writeln!(f, "    {}", inert::line(line)))?;
        }
        Ok(())
    }
}

impl Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { played, detail, cells } = *self;
        let outcome = &played.outcome;

        if self.is_brief_failure() {
            return self.brief_failure(f);
        }
        match detail {
            Detail::Basis => return self.basis(f),
            Detail::Brief => {
                brief::write_head(f, played, cells)?;
                self.basis(f)?;
                return brief::write_end(f, played, cells);
            }
            Detail::Conclusion => {
                writeln!(f)?;
                verdict::recovered(f, played)?;
                self.basis(f)?;
                return verdict::conclusion(f, played, cells);
            }
            Detail::Folded | Detail::Whole => write!(f, "{}", header(played, cells))?,
            Detail::Verdict | Detail::Reasons | Detail::Seen => {}
        }

        let is_outlined = self.timeline(f)?;
        if !is_outlined && detail != Detail::Verdict {
            verdict::expectations(f, outcome, cells)?;
        }
        // A step that never fired may be the only reason.
        verdict::remarks(f, outcome, cells)?;

        if matches!(detail, Detail::Seen | Detail::Folded | Detail::Whole) {
            f.write_str(&outcome.wording.sections)?;
            verdict::numbers(f, played, cells)?;
        } else {
            writeln!(f)?;
        }

        self.basis(f)?;
        verdict::conclusion(f, played, cells)?;
        verdict::reasons(f, played, Evidence::All, cells)?;
        if detail == Detail::Reasons || played.conclusion.is_success() {
            return Ok(());
        }
        self.next_commands(f)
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
        let (outcome, passed) = (&played.outcome, played.conclusion.is_success());
        let (mark, style) = if passed { ("✓", GOOD) } else { ("✗", BAD) };
        let venue = ["engine", "wire"].into_iter().filter_map(|name| outcome.setting(name));
        let mut facts = String::new();
        // Only our cluster has a choice of engines.
        if played.backend == "cluster" {
            facts = format!("  {:<10}", venue.collect::<Vec<_>>().join("/"));
        }

        let seed = if passed && played.seeds > 1 && !played.is_known() {
            format!("{} seeds", played.seeds)
        } else {
            format!("seed {}", outcome.record.seed)
        };
        let recovered = verdict::recovered_us(played).map(|taken| span(Duration::from_micros(taken)));
        let recovered = recovered.map(|taken| format!("recovered {taken:>8}")).unwrap_or_default();
        let events = count(outcome.record.stats.events);
        facts.push_str(&format!(
            "  {seed:<11}  {recovered:<18}  {events:>9} events  {:>8}",
            span(played.real_of_all_seeds.unwrap_or(played.real))
        ));

        write!(f, "  {} {}", paint(style, mark), padded(&played.head.name, name_cells))?;
        write!(f, "{}", paint(FAINT, facts))?;
        match &played.fails {
            // The failure follows in words.
            _ if !passed && played.has_self_contained_failure() && !played.is_stale() => writeln!(f),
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
    /// Those of the failed runs that are stale findings.
    stale: usize,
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
    /// Whether what held is only counted, as it is for a single stack.
    is_brief: bool,
}

impl Summary {
    pub(in crate::frontend::command) fn new(is_verbose: bool) -> Self {
        Self { is_brief: !is_verbose, ..Self::default() }
    }

    pub(in crate::frontend::command) fn add(&mut self, played: &Played) {
        *(if played.conclusion.is_success() { &mut self.passed } else { &mut self.failed }) += 1;
        self.stale += usize::from(played.is_stale());
        self.simulated += Duration::from_micros(played.outcome.record.end.as_micros());
        self.systems.insert(say::system(played.backend));
        self.is_brief &= played.outcome.wording.is_stack;
        self.basis.add(&played.outcome.record.basis);
    }
}

impl Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = (self.passed + self.failed) as u64;
        let mut facts =
            if self.is_brief { self.basis.brief_facts(runs, false, &[]) } else { self.basis.facts(runs) };
        // The brief facts leave it to their caller to count these.
        if self.is_brief
            && let idle @ 1.. = self.basis.idle_runs()
        {
            facts.push((
                "warning",
                format!("in {} of these drills, some seeds had no fault that met any work", count(idle)),
            ));
        }
        facts.extend(self.systems.iter().map(|system| ("system", (*system).to_owned())));
        write_facts(f, facts, crate::output::terminal::cells())?;
        let mut parts = vec![format!("{} passed", self.passed)];
        let rest = [
            (self.failed - self.stale, "failed"),
            (self.stale, "stale"),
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
