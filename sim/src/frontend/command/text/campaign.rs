//! A campaign for people: what was played and reached, every kind of failure with its smallest drill, the verdict.

use std::fmt::{self, Display};
use std::io::{self, Write};
use std::time::Duration;

use super::finding::{FindingWriter, legend};
use super::page::{publish_with, write_facts};
use super::verdict::HOW_TO_WAIVE;
use crate::analysis::campaign::{Gap, Report};
use crate::frontend::command::cases::{CampaignResult, first_and_more, noun, reached};
use crate::frontend::command::json;
use crate::frontend::command::warnings::is_under_test_harness;
use crate::model::record::Conclusion;
use crate::model::scenario::USUAL_SEEDS;
use crate::model::seeds::Seeds;
use crate::model::text::say::{self, count, span};
use crate::output::promises::PromiseTable;
use crate::output::results::Format;
use crate::output::terminal;
use crate::output::terminal::style::{BAD, FAINT, GOOD, STRONG, paint, plural};
use crate::output::terminal::wrap::{hanging, labelled, width};

/// Writes a campaign in any format.
pub(in crate::frontend::command) fn tell(
    result: &CampaignResult<'_>,
    format: Format,
    is_verbose: bool,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    let report = result.report;
    match format {
        Format::Text => write!(out, "{}", Page { result, is_verbose, cells: terminal::cells() })?,
        Format::Json => {
            let campaign = json::Campaign { report, conclusion: result.conclusion };
            if result.is_foreign {
                writeln!(out, "{}", json::with_second_spellings(&campaign, result.folder))?;
            } else {
                writeln!(out, "{}", serde_json::to_string(&campaign)?)?;
            }
        }
        Format::Junit | Format::Sarif | Format::Github => {}
    }
    report.refused.iter().try_for_each(|why| write!(err, "{why}"))?;
    let mut overview = result.survival().map(|table| table.markdown()).unwrap_or_default();
    overview.extend(PromiseTable::new(&report.promises).map(|table| table.markdown()));
    publish_with(format, &result.results(), &overview, out, err)
}

/// A campaign for a terminal.
#[derive(Clone, Copy)]
struct Page<'a> {
    result: &'a CampaignResult<'a>,
    is_verbose: bool,
    cells: usize,
}

impl Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { result, is_verbose, cells } = *self;
        let report = result.report;
        let survival = result.survival();
        let survival = survival
            .map(|table| if is_under_test_harness() { table.without_list_of_failures() } else { table });
        let promises = PromiseTable::new(&report.promises);
        let findings = report.findings();
        let writer = FindingWriter { result, cells };

        writeln!(f, "{}", paint(STRONG, format!("fuzz {}", report.profile).trim_end()))?;
        for (position, failed) in findings.iter().enumerate() {
            let is_repeated = !is_verbose && failed.repeats_one_of(&findings[..position]);
            match failed.found.as_ref().filter(|_| is_repeated) {
                Some(found) => writer.further_cause(f, failed, found)?,
                None => writer.failed(f, failed)?,
            }

            let shown = failed.found.as_ref().map(|found| found.seed);
            let others: Vec<u64> = failed.seeds.iter().copied().filter(|seed| Some(*seed) != shown).collect();
            survival
                .iter()
                .filter(|_| !is_verbose)
                .try_for_each(|table| table.write_failures_of(f, &others))?;
        }
        self.other_problems(f)?;

        writeln!(f)?;
        self.facts(f)?;
        if is_verbose {
            survival.iter().try_for_each(|table| table.write(f, cells))?;
            promises.iter().try_for_each(|table| table.write(f, cells))?;
            return self.verdict(f);
        }

        survival.iter().try_for_each(|table| table.write_counts(f, cells))?;
        promises.iter().try_for_each(|table| table.write_counts(f, cells))?;
        // The test harness takes no flags of a campaign.
        if (survival.is_some() || promises.is_some()) && !is_under_test_harness() {
            labelled(
                f,
                "details",
                "--verbose shows the whole table, and --report FILE writes it as a page",
                cells,
            )?;
        }
        self.verdict(f)
    }
}

impl Page<'_> {
    /// What was played and checked.
    fn facts(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { result, is_verbose, cells } = *self;
        let report = result.report;

        let mut line = |label: &str, value: &str| labelled(f, label, value, cells);
        match report.crash_points() {
            Some(points) => line(
                "crashes",
                &format!(
                    "the drill has {}, which take {} runs; played are {}",
                    plural_count(points, "crash point"),
                    points.saturating_mul(crate::running::fuzz::CrashPoints::RUNS_PER_POINT),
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
        match report.basis.idle_runs() {
            idle @ 1.. if !is_verbose => line(
                "played",
                &format!("{}; in {} of them, no fault met any work", played(result), count(idle)),
            )?,
            _ => line("played", &played(result))?,
        }
        if report.storage.skipped > 0 {
            line(
                "not played",
                &format!(
                    "{} with storage faults that had already failed; --faults plays them",
                    plural_count(report.storage.skipped, "drill")
                ),
            )?;
        }

        let basis = if is_verbose {
            line("simulated", &simulated(report))?;
            line("reached", &coverage(report))?;
            report.basis.facts(report.totals.seeds)
        } else {
            let shows_exits = !report.supervised_exits.0.is_empty();
            report.basis.brief_facts(report.totals.seeds, shows_exits, self.missed_goals())
        };
        write_facts(f, basis, cells)?;

        let mut line = |label: &str, value: &str| labelled(f, label, value, cells);
        report.describe_changed_files().iter().try_for_each(|warning| line("warning", warning))?;
        report.describe_cut_off().iter().try_for_each(|seeds| line("cut off", seeds))?;
        report.left_out.iter().try_for_each(|expect| line("left out", expect))?;
        if report.forgotten_expectations().next().is_some() {
            line("", "to keep an expectation that names no step, add in_fuzz = \"every\" or \"some\" to it")?;
        }
        // Of several shards, the one that is furthest from quiet.
        if let Some(summary) = report.corpora.iter().min_by_key(|summary| summary.quiet_for) {
            let of = if report.corpora.len() > 1 { "in the least quiet shard, " } else { "" };
            line("corpus", &format!("{of}{}", summary.corpus()))?;
            line("quiet", &summary.quiet())?;
        }
        if let Some(busiest) = report.busiest.first().filter(|_| is_verbose && report.follows_seeds()) {
            let times = format!("{}.{} times", busiest.tenths / 10, busiest.tenths % 10);
            line("busiest", &format!("seed {}: {times} the events of an idle cluster", busiest.seed))?;
        }
        Ok(())
    }

    /// A failure ends its drill, and may be why a goal was not reached. So goals stand out only without failures, or on request.
    fn missed_goals(&self) -> &[String] {
        let report = self.result.report;
        if report.failures.is_empty() || report.complete && self.is_verbose { &report.missed } else { &[] }
    }

    /// What has gone wrong beside the findings.
    fn other_problems(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { result, cells, .. } = *self;
        let report = result.report;
        let writer = FindingWriter { result, cells };

        report.failures.iter().try_for_each(|failed| writer.unexplained(f, failed))?;
        report.failures.iter().try_for_each(|failed| writer.unconfirmed(f, failed))?;
        if let Some(legend) = legend(&report.failures).filter(|_| !self.is_verbose) {
            writeln!(f, "\n  {}", paint(FAINT, hanging(&legend, 2, cells)))?;
        }
        report.gaps().try_for_each(|(_, gap)| self.gap(f, gap))?;
        if report.failures.is_empty() && report.gaps().next().is_some() {
            writeln!(f, "\n  {}", hanging(HOW_TO_WAIVE, 2, cells))?;
        }
        for (text, example) in report.tolerated() {
            writeln!(f, "\n  {} {}", paint(FAINT, "!"), hanging(&text, 4, cells))?;
            result
                .command_of_example(example.kept.as_ref(), example.seed)
                .iter()
                .try_for_each(|command| writeln!(f, "    {command}"))?;
        }
        if !self.missed_goals().is_empty() {
            writeln!(f)?;
            for goal in self.missed_goals() {
                writeln!(f, "  {} never reached: {goal}", paint(BAD, "✗"))?;
            }
        }
        for (service, failures) in report.storage.fragile() {
            let advice = format!(
                "{failures} drills failed on the storage of {service}. If {service} is not under test, add \
                 `dependency = true` to [service.{service}]."
            );
            writeln!(f, "\n  {}", hanging(&advice, 2, cells))?;
        }
        Ok(())
    }

    fn gap(&self, f: &mut fmt::Formatter<'_>, gap: &Gap) -> fmt::Result {
        let title = paint(BAD, format!("? not checked: {}", gap.check));
        writeln!(f, "\n  {title}  {}", paint(FAINT, plural_count(gap.drills, "drill")))?;
        writeln!(f, "    {}", hanging(&format!("seed {}: {}", gap.first_seed, gap.why), 4, self.cells))?;
        self.result.command_of_gap(gap).iter().try_for_each(|command| writeln!(f, "    {command}"))
    }

    fn verdict(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let conclusion = self.result.conclusion;
        let mark = conclusion.label();
        let why = format!("{} ({})", self.reason(), say::system(&self.result.report.backend));
        let style = if conclusion.is_success() { GOOD } else { BAD };
        writeln!(f)?;
        writeln!(f, "  {}  {}", paint(style, mark), hanging(&why, width(mark) + 4, self.cells))
    }

    /// What the verdict is about.
    fn reason(&self) -> String {
        let result = self.result;
        let report = self.result.report;
        let drills = plural_count(report.totals.seeds, "drill");
        match result.conclusion {
            Conclusion::Pass | Conclusion::Known(_) => {
                let cut_off = if report.cut_off.is_empty() {
                    String::new()
                } else {
                    format!("; {} did not finish", plural(report.cut_off.len(), "further drill"))
                };
                let judged = report.survival.judged();
                let mut cells = judged.map_or_else(String::new, |(judged, all)| {
                    format!("; {judged} of {all} possible situations tested")
                });
                if let partly @ 1.. = report.survival.partly_tried() {
                    cells += &format!(", {partly} of them partly tried");
                }
                if let Some(progress) = report.survival.describe_unplayed().filter(|_| report.is_whole()) {
                    cells += &format!("; {progress}");
                }
                format!("{drills}, {}{}{}{cells}{cut_off}", report.basis.held(), goals(result), known(result))
            }
            Conclusion::Incomplete | Conclusion::Stale => {
                if let Some(guard) = result.unnoticed() {
                    format!("{drills}, and nothing noticed that the guard {guard} is off")
                } else if let Some(missing) = result.missing() {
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
                } else if let Some(why) = report.lack_of_judgement() {
                    format!("nothing failed in {drills}, but {why}")
                } else if report.basis.unchecked() > 0
                    || (report.missed.is_empty() && report.has_complete_drill())
                {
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
                }
            }
            Conclusion::Interrupted => format!("{} drills played, and none of them failed", result.played()),
            Conclusion::NoVerdict => {
                let (seeds, s) = (first_and_more(&report.void), noun(report.void.len(), "seed"));
                format!(
                    "nothing else failed in {drills}, but the simulation lacks something that {s} {seeds} needed"
                )
            }
            Conclusion::Fail(_) | Conclusion::NotDeterministic => {
                let failing: usize = report.failures.iter().map(|failed| failed.seeds.len()).sum();
                let findings = plural(report.findings().len(), "finding");
                format!("{} of {drills} failed: {findings}", count(failing as u64))
            }
        }
    }
}

/// `0..20000, shard 1/4`.
fn seeds(report: &Report) -> String {
    let Seeds { from, to } = report.seeds;
    let mut text = report.seeds.to_string();
    // `--seeds 20` is easily taken for a count.
    if to - from == 1
        && (2..=USUAL_SEEDS).contains(&from)
        && report.failures.is_empty()
        && report.crash_points().is_none()
    {
        text.push_str(&format!(" (one seed; --seeds 0..{from} plays {} seeds)", count(from)));
    }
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
    // Otherwise, the seed of a finding may seem to lie beyond those that were played.
    let first_unplayed = from.saturating_add(report.totals.seeds);
    let mut failed_seeds = report.failures.iter().flat_map(|failed| &failed.seeds);
    if report.shards.iter().all(|shard| shard.of == 1)
        && report.survival.round > 0
        && failed_seeds.any(|seed| *seed >= first_unplayed)
    {
        text.push_str(", not played in numeric order");
    }
    text
}

fn played(result: &CampaignResult<'_>) -> String {
    let report = result.report;
    let venues: Vec<String> = report
        .venues
        .iter()
        .map(|(venue, seeds)| format!("{} on {}", count(*seeds), result.venue(venue).0))
        .collect();
    let drills = plural_count(report.totals.seeds, "drill");
    match report.venues.keys().next().filter(|_| result.has_venues()) {
        None => drills,
        Some(only) if venues.len() == 1 => format!("{drills} on {}", result.venue(only).0),
        Some(_) => format!("{drills}, on simulators of different detail: {}", venues.join("; ")),
    }
}

fn simulated(report: &Report) -> String {
    let simulated = Duration::from_micros(report.totals.simulated_us);
    format!("{}, {} events", span(simulated), count(report.totals.events))
}

fn coverage(report: &Report) -> String {
    let coverage = &report.coverage;
    format!(
        "{} step types with an effect, {} event types, {} of faults close together",
        reached(&coverage.effective),
        reached(&coverage.events),
        plural(coverage.pairs.len(), "pair")
    )
}

/// Why it is no problem that nobody noticed that a guard is off.
fn known(result: &CampaignResult<'_>) -> String {
    let why = result.terms.beyond_any_drill;
    why.map_or_else(String::new, |why| format!("; no drill can notice that this guard is missing: {why}"))
}

fn goals(CampaignResult { report, terms, .. }: &CampaignResult<'_>) -> &'static str {
    let are_demanded = if terms.goals.is_empty() {
        report.is_whole() && !report.goals.is_empty()
    } else {
        report.demands_goals()
    };
    if are_demanded { ", every goal was reached" } else { "" }
}

fn plural_count(number: u64, thing: &str) -> String {
    format!("{} {}", count(number), noun(number, thing))
}
