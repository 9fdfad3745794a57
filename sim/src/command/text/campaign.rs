//! A campaign for people: what was played and reached, every kind of failure with its smallest drill, the verdict.

use std::fmt::{self, Display};
use std::io::{self, Write};
use std::time::Duration;

use super::page::publish;
use crate::campaign::{Failed, Found, Gap, Report};
use crate::command::called::name;
use crate::command::cases::{Judged, first_and_more, noun, reached};
use crate::command::json;
use crate::command::shell::quoted;
use crate::exit::Exit;
use crate::results::Format;
use crate::terminal::style::{BAD, FAINT, GOOD, STRONG, count, moment, paint, plural, span};
use crate::terminal::{
    self,
    wrap::{hanging, labelled, width},
};

/// Writes a campaign in any format.
pub(in crate::command) fn tell(
    judged: &Judged<'_>,
    format: Format,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    let report = judged.report;
    match format {
        Format::Text => write!(out, "{}", Page { judged, cells: terminal::cells() })?,
        Format::Json if judged.is_foreign => {
            writeln!(out, "{}", json::with_second_spellings(report, judged.exit(), judged.folder))?
        }
        Format::Json => writeln!(out, "{}", serde_json::to_string(report)?)?,
        Format::Junit | Format::Sarif | Format::Github => {}
    }
    report.refused.iter().try_for_each(|why| write!(err, "{why}"))?;
    publish(format, &judged.results(), out, err)
}

/// A campaign, reported in full.
#[derive(Clone, Copy)]
struct Page<'a> {
    judged: &'a Judged<'a>,
    cells: usize,
}

impl Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self { judged, cells }, report) = (*self, self.judged.report);
        writeln!(f, "{}", paint(STRONG, format!("fuzz {}", report.profile).trim_end()))?;
        writeln!(f)?;
        let mut line = |label: &str, value: &str| labelled(f, label, value, cells);
        match report.crash_points() {
            Some(points) => line(
                "crashes",
                &format!(
                    "the drill has {}, which take {} runs; played are {}",
                    plural_count(points, "crash point"),
                    points.saturating_mul(crate::fuzz::CrashPoints::RUNS_PER_POINT),
                    seeds(report)
                ),
            )?,
            None => line("seeds", &seeds(report))?,
        }
        if let Some(faults) = report.chosen_faults() {
            line("faults", &faults)?;
        }
        if let Some(guard) = &report.sabotage {
            line("sabotage", &format!("the guard {guard} is off"))?;
        }
        line("played", &played(judged))?;
        line("simulated", &simulated(report))?;
        line("reached", &coverage(report))?;
        report.basis.facts(report.totals.seeds).iter().try_for_each(|(label, value)| line(label, value))?;
        report.left_out.iter().try_for_each(|expect| line("left out", expect))?;
        if !report.left_out.is_empty() {
            line("", "to keep an expectation that names no step, add in_fuzz = \"every\" or \"some\" to it")?;
        }
        // Of several shards, the one that is furthest from quiet.
        if let Some(summary) = report.corpora.iter().min_by_key(|summary| summary.quiet_for) {
            let of = if report.corpora.len() > 1 { "in the least quiet shard, " } else { "" };
            line("corpus", &format!("{of}{}", summary.corpus()))?;
            line("quiet", &summary.quiet())?;
        }
        if let Some(busiest) = report.busiest.first().filter(|_| report.follows_seeds()) {
            let times = format!("{}.{} times", busiest.tenths / 10, busiest.tenths % 10);
            line("busiest", &format!("seed {}: {times} the inputs of its pushes alone", busiest.seed))?;
        }
        for failed in &report.failures {
            self.failed(f, failed)?;
        }
        report.gaps().try_for_each(|(_, gap)| self.gap(f, gap))?;
        if !report.missed.is_empty() {
            writeln!(f)?;
            for goal in &report.missed {
                writeln!(f, "  {} never reached: {goal}", paint(BAD, "✗"))?;
            }
        }
        self.verdict(f)
    }
}

impl Page<'_> {
    fn failed(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        let cells = self.cells;
        writeln!(f)?;
        let unit = if self.judged.report.crash_points().is_some() { "run" } else { "seed" };
        let many = plural(failed.seeds.len(), unit);
        writeln!(f, "  {} {}  {}", paint(BAD, "✗"), paint(BAD, &failed.failure), paint(FAINT, many))?;
        writeln!(f, "    {}", paint(FAINT, hanging(&first_and_more(&failed.seeds), 4, cells)))?;
        if failed.identity.contains(':') {
            writeln!(
                f,
                "    {}",
                paint(FAINT, hanging(&format!("identity: {}", failed.identity), 4, cells))
            )?;
        }
        for path in failed.paths() {
            writeln!(f, "    in the corpus: {path}")?;
        }
        if !failed.hung.is_empty() {
            let hung = first_and_more(&failed.hung);
            let told = format!("the drill of seed {hung} never ended: play it alone, under a debugger");
            writeln!(f, "    {}", hanging(&told, 4, cells))?;
        }
        let Some(found) = &failed.found else { return self.again(f, failed) };
        let sentence = format!("{} must hold: {}", failed.failure, found.invariant);
        writeln!(f, "    {}", paint(FAINT, hanging(&sentence, 4, cells)))?;
        writeln!(f, "    {}", hanging(&format!("at {}: {}", moment(found.at_us), found.fact), 4, cells))?;
        if found.contradiction != found.invariant {
            writeln!(f, "    {}", hanging(&format!("but {}", found.contradiction), 4, cells))?;
        }
        let (venue, flags) = self.judged.venue(&found.venue);
        writeln!(f, "    {}", paint(FAINT, hanging(&shrunk(found, venue), 4, cells)))?;
        let path = |ending| self.judged.lost.and_then(|_| self.judged.path(found, ending));
        let (Some(drill), Some(artifact)) = (path("toml"), path("json")) else {
            return self.again(f, failed);
        };
        let sabotage = self
            .judged
            .report
            .sabotage
            .as_ref()
            .map_or_else(String::new, |guard| format!(" --sabotage {guard}"));
        let (name, drill) = (name(), quoted(&drill));
        if found.cut_short {
            writeln!(f, "    {name} shrink {drill}{flags}{sabotage}")?;
        }
        writeln!(f, "    {name} explain {drill}{flags}{sabotage}")?;
        writeln!(f, "    {name} replay {}", quoted(&artifact))
    }

    fn gap(&self, f: &mut fmt::Formatter<'_>, gap: &Gap) -> fmt::Result {
        let title = paint(BAD, format!("? not checked: {}", gap.check));
        writeln!(f, "\n  {title}  {}", paint(FAINT, plural_count(gap.drills, "drill")))?;
        writeln!(f, "    {}", hanging(&format!("seed {}: {}", gap.first_seed, gap.why), 4, self.cells))?;
        self.judged.command_of_gap(gap).iter().try_for_each(|command| writeln!(f, "    {command}"))
    }

    /// The command that plays a seed again, when there is no file for it.
    fn again(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        match self.judged.command(failed) {
            Some(command) => writeln!(f, "    {command}"),
            None => Ok(()),
        }
    }

    fn verdict(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mark, why) = self.verdict_in_words();
        let style = if mark == "PASS" { GOOD } else { BAD };
        writeln!(f)?;
        writeln!(f, "  {}  {}", paint(style, mark), hanging(&why, width(mark) + 4, self.cells))
    }

    /// One word, and what it is about.
    fn verdict_in_words(&self) -> (&'static str, String) {
        let (judged, report) = (self.judged, self.judged.report);
        let drills = plural_count(report.totals.seeds, "drill");
        match judged.exit() {
            Exit::Pass => {
                ("PASS", format!("{drills}, {}{}{}", report.basis.held(), goals(judged), known(judged)))
            }
            Exit::NothingRan => {
                if let Some(guard) = judged.unnoticed() {
                    return ("FAIL", format!("{drills}, and nothing noticed that the guard {guard} is off"));
                }
                let why = if let Some(missing) = judged.missing() {
                    missing
                } else if report.totals.seeds == 0 && report.complete {
                    format!(
                        "this shard has none of the seeds {}: play more seeds, or fewer shards",
                        report.seeds
                    )
                } else if report.totals.seeds == 0 {
                    "no drill was played to its end".to_owned()
                } else if report.lacks_crash_points() {
                    format!("nothing failed in {drills}, but not every crash point was tried")
                } else if report.missed.is_empty() && report.has_complete_drill() {
                    let some =
                        report.gaps().map(|(_, gap)| gap.drills).fold(report.basis.unchecked(), u64::max);
                    format!(
                        "nothing failed, but {} of {drills} missed a check that the file asks for",
                        count(some)
                    )
                } else if report.missed.is_empty() && !report.basis.known.is_empty() {
                    format!(
                        "nothing new failed in {drills}, but known failures kept all from running every check"
                    )
                } else if report.missed.is_empty() {
                    format!(
                        "nothing failed in {drills}, but none had a fault and ran every check that the file asks for"
                    )
                } else {
                    format!("{drills} passed, but never reached {}", plural(report.missed.len(), "goal"))
                };
                ("INCOMPLETE", why)
            }
            Exit::Interrupted => {
                let played = judged.played();
                ("INTERRUPTED", format!("{played} drills played, and none of them failed"))
            }
            Exit::Invalid => {
                let (seeds, s) = (first_and_more(&report.void), noun(report.void.len(), "seed"));
                (
                    "NO VERDICT",
                    format!(
                        "nothing else failed in {drills}, but the simulation lacks something that {s} {seeds} needed"
                    ),
                )
            }
            Exit::Liveness | Exit::Violated | Exit::NotDeterministic | Exit::Internal => {
                let failing: usize = report.failures.iter().map(|failed| failed.seeds.len()).sum();
                let kinds = plural(report.failures.len(), "kind");
                ("FAIL", format!("{} of {drills} failed, of {kinds}", count(failing as u64)))
            }
        }
    }
}

/// `0..20000, shard 1/4`.
fn seeds(report: &Report) -> String {
    let mut text = report.seeds.to_string();
    match report.shards.as_slice() {
        [whole] if whole.of == 1 => {}
        [one] => text.push_str(&format!(", shard {one}")),
        [one, ..] if report.is_whole() => text.push_str(&format!(", all {} shards", count(one.of))),
        [one, ..] => {
            let there = count(report.shards.len() as u64);
            text.push_str(&format!(", {there} of {} shards", count(one.of)));
        }
        [] => {}
    }
    if report.corpora.iter().any(|summary| summary.steered) {
        text.push_str(", steered");
    }
    if !report.corpora.is_empty() && report.corpora.iter().all(|summary| summary.is_quiet) {
        text.push_str(", until quiet");
    } else if !report.complete && !report.seeds.is_endless() {
        text.push_str(", stopped before the end");
    }
    text
}

fn played(judged: &Judged<'_>) -> String {
    let report = judged.report;
    let venues: Vec<String> = report
        .venues
        .iter()
        .map(|(venue, seeds)| format!("{} on {}", count(*seeds), judged.venue(venue).0))
        .collect();
    let drills = plural_count(report.totals.seeds, "drill");
    if venues.is_empty() { drills } else { format!("{drills}: {}", venues.join("; ")) }
}

fn simulated(report: &Report) -> String {
    let simulated = Duration::from_micros(report.totals.simulated_us);
    format!("{} of simulated time, {} inputs", span(simulated), count(report.totals.events))
}

fn coverage(report: &Report) -> String {
    let coverage = &report.coverage;
    format!(
        "{} kinds of event, {} verbs with an effect, {}",
        reached(&coverage.events),
        reached(&coverage.effective),
        pairs(coverage.pairs.len())
    )
}

fn pairs(number: usize) -> String {
    format!("{} of verbs", plural(number, "pair"))
}

/// Why it is no problem that nobody noticed that a guard is off.
fn known(judged: &Judged<'_>) -> String {
    let why = judged.terms.beyond_any_drill;
    why.map_or_else(String::new, |why| format!("; no drill can notice that this guard is missing: {why}"))
}

fn goals(Judged { report, terms, .. }: &Judged<'_>) -> &'static str {
    let are_demanded = if terms.goals.is_empty() {
        report.is_whole() && !report.goals.is_empty()
    } else {
        report.demands_goals()
    };
    if are_demanded { ", every goal was reached" } else { "" }
}

fn shrunk(found: &Found, venue: &str) -> String {
    let size = |steps: usize, hosts: usize| format!("{}, {}", plural(steps, "step"), plural(hosts, "host"));
    format!(
        "seed {} on {}: shrunk to {} from {}{}",
        found.seed,
        venue,
        size(found.steps.1, found.hosts.1),
        size(found.steps.0, found.hosts.0),
        if found.cut_short { "; the search was cut short" } else { "" }
    )
}

fn plural_count(number: u64, thing: &str) -> String {
    format!("{} {}", count(number), noun(number, thing))
}
