//! The table of services against situations, laid out once for the terminal, the job summary and the page.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

use super::results::markdown_cell;
use super::terminal::style::{BAD, FAINT, GOOD, STRONG, paint};
use super::terminal::wrap::{hanging, padded, width};
use crate::analysis::campaign::{Counts, KeptDrill, Report, Standing, Survival};
use crate::model::text::say::{Fact, counted, general};
use crate::running::fuzz::describe_situation;

mod brief;

const TITLE: &str = "What the system survived";
/// Stands for a situation that does not concern a service.
const NOT_APPLICABLE: &str = "-";
/// A note counts its cells if there are more than this.
const NAMED_MAX: usize = 6;
/// A recovery that takes longer than a minute is slow.
const SLOW_US: u64 = 60_000_000;
const LEGEND: &str = "In brackets: the longest time from the last fault until all services served again, and the requests that failed until then, also between services.";

#[derive(Serialize)]
pub(crate) struct SurvivalTable {
    services: Vec<String>,
    rows: Vec<Row>,
    mixed: Entry,
    failures: Vec<FailingCell>,
    /// Why cells were not tried, and other caveats.
    notes: Vec<String>,
    /// Those of the notes that limit what a pass means.
    #[serde(skip)]
    limits: Vec<Fact>,
}

#[derive(Serialize)]
struct Row {
    situation: String,
    about: Option<&'static str>,
    /// One for each service.
    entries: Vec<Option<Entry>>,
}

#[derive(Serialize)]
struct Entry {
    standing: Standing,
    /// Whether services took so long to resume that the cell has to stand out.
    is_slow: bool,
    #[serde(skip)]
    slow_minutes: Option<u64>,
    text: String,
    why_not_tried: Option<String>,
    /// The points of the cell, a line each.
    #[serde(skip_serializing_if = "Option::is_none")]
    points: Option<String>,
    /// The seed of its [`FailingCell`]. A page cannot represent every seed as a number.
    seed: Option<String>,
}

#[derive(Serialize)]
struct FailingCell {
    name: String,
    seed: String,
    headline: String,
    #[serde(skip)]
    identity: String,
    #[serde(skip)]
    is_of_check: bool,
    command: Option<String>,
    scenario: Option<String>,
}

/// The time until services resumed and the failed requests, as in ` (back in 3 s, 12 requests failed)`.
fn cost(counts: Counts) -> String {
    let Some(resumed_us) = counts.resumed_after_us else { return String::new() };

    let seconds = resumed_us.div_ceil(1_000_000).max(1);
    let time = if resumed_us > SLOW_US {
        format!("after {} MINUTES", seconds.div_ceil(60))
    } else {
        format!("in {seconds} s")
    };
    match counts.failed_requests {
        0 => format!(" (back {time})"),
        1 => format!(" (back {time}, 1 request failed)"),
        failed => format!(" (back {time}, {failed} requests failed)"),
    }
}

impl Entry {
    /// `points` are those that were tried, and all.
    fn of(counts: Counts, points: Option<(usize, usize)>) -> Self {
        let judged = counts.survived + counts.failed + counts.known + counts.reported;
        let exit = if counts.with_exit > 0 { "*" } else { "" };
        let points =
            points.map(|(tried, all)| format!(", {tried} of {}", counted(all, "point"))).unwrap_or_default();

        let text = match counts.standing() {
            Standing::Survived => format!("survived {judged}{exit}{points}{}", cost(counts)),
            Standing::PartlyTried => format!("partly tried{exit}{points}{}", cost(counts)),
            Standing::Failed => format!("FAILED {} of {judged}", counts.failed),
            Standing::Known => format!("known {} of {judged}", counts.known),
            Standing::Reported => format!("reported {} of {judged}", counts.reported + counts.optional),
            Standing::NotJudged => format!("not judged{}", cost(counts)),
            Standing::NotTried => "not tried".to_owned(),
        };
        let is_slow = matches!(counts.standing(), Standing::Survived | Standing::PartlyTried)
            && counts.resumed_after_us > Some(SLOW_US);
        let slow_minutes = counts.resumed_after_us.filter(|_| is_slow).map(|us| us.div_ceil(SLOW_US));
        Self {
            standing: counts.standing(),
            is_slow,
            slow_minutes,
            text,
            why_not_tried: None,
            points: None,
            seed: None,
        }
    }

    fn painted(&self, cells: usize) -> String {
        let style = match self.standing {
            Standing::Survived if self.is_slow => STRONG,
            Standing::Survived => GOOD,
            Standing::Failed => BAD,
            Standing::Known | Standing::Reported | Standing::PartlyTried | Standing::NotJudged => STRONG,
            Standing::NotTried => FAINT,
        };
        format!("{}{}", paint(style, &self.text), " ".repeat(cells.saturating_sub(self.text.len())))
    }

    fn markdown(&self) -> String {
        match self.standing {
            Standing::Survived | Standing::PartlyTried if self.is_slow => format!("⚠️ **{}**", self.text),
            Standing::Survived => format!("✅ {}", self.text),
            Standing::Failed => format!("❌ **{}**", self.text),
            Standing::Known
            | Standing::Reported
            | Standing::PartlyTried
            | Standing::NotJudged
            | Standing::NotTried => self.text.clone(),
        }
    }
}

impl SurvivalTable {
    /// `command` gives the command line that plays a failing drill, by its file or its seed. `None` if the campaign has no table.
    pub(crate) fn new(
        report: &Report,
        command: impl Fn(Option<&KeptDrill>, u64) -> Option<String>,
    ) -> Option<Self> {
        let survival = &report.survival;
        if survival.is_empty() {
            return None;
        }

        let mut services: Vec<String> = survival.cells.iter().map(|cell| cell.service.clone()).collect();
        services.sort_unstable();
        services.dedup();

        let mut rows: Vec<Row> = Vec::new();
        let mut failures = Vec::new();
        let mut reasons: Vec<((Standing, String), Vec<String>)> = Vec::new();
        for cell in &survival.cells {
            if rows.iter().all(|row| row.situation != cell.situation) {
                let entries =
                    services.iter().map(|service| entry(survival, service, &cell.situation)).collect();
                rows.push(Row {
                    situation: cell.situation.clone(),
                    about: describe_situation(&cell.situation),
                    entries,
                });
            }

            let name = format!("{} ({})", cell.situation, cell.service);
            if cell.example.is_some() {
                failures.extend(cell.examples().map(|example| FailingCell {
                    name: name.clone(),
                    seed: example.seed.to_string(),
                    headline: example.headline.clone(),
                    identity: example.identity.clone(),
                    is_of_check: example.is_of_check,
                    command: command(example.kept.as_ref(), example.seed),
                    scenario: example.kept.as_ref().map(|kept| kept.scenario.clone()),
                }));
            } else if let Some(why) = survival.why_not_tried(cell) {
                let why = (cell.counts.standing(), why);
                match reasons.iter_mut().find(|(reason, _)| *reason == why) {
                    Some((_, names)) => names.push(name),
                    None => reasons.push((why, vec![name])),
                }
            }
        }

        let mut notes = Vec::new();
        let mut limits = Vec::new();
        for ((standing, why), names) in reasons {
            let cells = if names.len() > NAMED_MAX {
                format!("{} situations", names.len())
            } else {
                names.join(", ")
            };
            let is_played = standing == Standing::NotJudged;

            notes.push(format!("{}: {cells}: {why}.", if is_played { "Not judged" } else { "Not tried" }));
            limits.push((if is_played { "not judged" } else { "not tried" }, format!("{cells}: {why}")));
        }

        let mut caveats = survival.limits();
        let needs = report.findings().into_iter().filter_map(|failed| failed.found?.needs);
        caveats
            .extend(needs.collect::<BTreeSet<_>>().iter().filter_map(|needs| survival.contradiction(needs)));
        limits.extend(caveats.iter().map(|caveat| ("note", caveat.clone())));

        let has_costs = survival.cells.iter().any(|cell| cell.counts.resumed_after_us.is_some());
        let legend = has_costs.then(|| LEGEND.to_owned());

        Some(Self {
            services,
            rows,
            mixed: Entry::of(survival.mixed, None),
            failures,
            notes: legend.into_iter().chain(notes).chain(survival.statistics()).chain(caveats).collect(),
            limits,
        })
    }

    pub(crate) fn without_list_of_failures(self) -> Self {
        Self { failures: Vec::new(), ..self }
    }

    /// The failing cells of each failure. Every cell keeps its own drill, since two bugs can fail the same check.
    fn failures_by_identity(&self) -> Vec<Vec<&FailingCell>> {
        // The identity of a check has only its name, and not what it has printed.
        let is_same = |one: &FailingCell, other: &FailingCell| {
            let says_the_same =
                !one.is_of_check || general(&one.headline, &[]) == general(&other.headline, &[]);
            one.identity == other.identity && !one.identity.is_empty() && says_the_same
        };

        let mut groups: Vec<Vec<&FailingCell>> = Vec::new();
        for cell in &self.failures {
            match groups.iter_mut().find(|group| is_same(group[0], cell)) {
                Some(group) => group.push(cell),
                None => groups.push(vec![cell]),
            }
        }
        groups
    }

    /// Writes it for a terminal that is this wide. Services that do not fit continue in another block.
    pub(crate) fn write(&self, f: &mut fmt::Formatter<'_>, cells: usize) -> fmt::Result {
        let first = self.rows.iter().map(|row| row.situation.len()).fold(TITLE.len(), usize::max) + 2;
        let texts = self.rows.iter().flat_map(|row| row.entries.iter().flatten()).map(|entry| &entry.text);
        let column = texts.chain(&self.services).map(|text| width(text)).max().unwrap_or_default() + 2;
        let per_block = (cells.saturating_sub(first) / column).max(1);

        for (block, services) in self.services.chunks(per_block).enumerate() {
            let names: String = services.iter().map(|service| padded(service, column)).collect();
            writeln!(f, "\n  {}", paint(STRONG, format!("{TITLE:first$}{}", names.trim_end())))?;

            for Row { situation, entries, .. } in &self.rows {
                let shown = entries.iter().skip(block * per_block).take(per_block);
                if shown.clone().all(Option::is_none) {
                    continue;
                }

                let line: String = shown
                    .map(|entry| {
                        entry
                            .as_ref()
                            .map_or_else(|| padded(NOT_APPLICABLE, column), |entry| entry.painted(column))
                    })
                    .collect();
                writeln!(f, "  {situation:first$}{}", line.trim_end())?;
            }
        }
        writeln!(f, "  {:first$}{}", "mixed faults", self.mixed.painted(0))?;

        if !self.failures.is_empty() || !self.notes.is_empty() {
            writeln!(f)?;
        }
        for failing in self.failures_by_identity() {
            writeln!(f, "  {}", hanging(&failing[0].headline, 4, cells))?;
            write_commands(f, &failing)?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "  {}", paint(FAINT, hanging(note, 4, cells))))
    }

    pub(crate) fn markdown(&self) -> String {
        let names: Vec<String> = self.services.iter().map(|service| markdown_cell(service)).collect();
        let mut text = format!(
            "### {TITLE}\n\n| situation | {} |\n|---|{}\n",
            names.join(" | "),
            "---|".repeat(names.len())
        );

        for Row { situation, entries, .. } in &self.rows {
            let entries: Vec<String> = entries
                .iter()
                .map(|entry| entry.as_ref().map_or(NOT_APPLICABLE.to_owned(), Entry::markdown))
                .collect();
            text += &format!("| {} | {} |\n", markdown_cell(situation), entries.join(" | "));
        }
        text += &format!("\nDrills that mix faults: {}\n\n", self.mixed.markdown());

        for failing in self.failures_by_identity() {
            text += &format!("- {}\n", markdown_cell(&failing[0].headline));
            for FailingCell { name, command, .. } in failing {
                let command = command.as_deref().map(|command| format!(": {}", markdown_cell(command)));
                text += &format!("  - **{}**{}\n", markdown_cell(name), command.unwrap_or_default());
            }
        }
        text.extend(self.notes.iter().map(|note| format!("- {}\n", markdown_cell(note))));
        text + "\n"
    }
}

fn write_commands(f: &mut fmt::Formatter<'_>, failing: &[&FailingCell]) -> fmt::Result {
    let column = failing.iter().map(|cell| width(&cell.name)).max().unwrap_or_default() + 2;
    for FailingCell { name, command, .. } in failing {
        let line = padded(name, column) + command.as_deref().unwrap_or_default();
        writeln!(f, "    {}", line.trim_end())?;
    }
    Ok(())
}

fn entry(survival: &Survival, service: &str, situation: &str) -> Option<Entry> {
    let cell = &survival.cells[survival.position(service, situation)?];
    let seed = cell.example.as_ref().map(|example| example.seed.to_string());
    let points = cell.points.map(|all| (cell.tried_points.len(), all));
    Some(Entry {
        why_not_tried: survival.why_not_tried(cell),
        points: cell.list_points(),
        seed,
        ..Entry::of(cell.counts, points)
    })
}
