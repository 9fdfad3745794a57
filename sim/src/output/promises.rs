//! The table of promises, laid out once for the terminal, the job summary and the page.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

use super::results::markdown_cell;
use super::terminal::style::{BAD, FAINT, GOOD, STRONG, paint};
use super::terminal::wrap::{hanging, labelled};
use crate::analysis::campaign::{PromiseRow, Promises};
use crate::model::text::say::{count, counted, span};

const NOTE: &str = "A promise that is only exercised has no check of its own. An occasion is excluded if the conditions of the promise \
                    did not hold to its end. Settings differ between drills, so the slowest time is the one that came closest to \
                    its own deadline. `firedrill list promises` describes each promise.";

/// The default output counts further promises of one standing.
const NAMED_MAX: usize = 6;

#[derive(Serialize)]
pub(crate) struct PromiseTable {
    summary: String,
    rows: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    name: String,
    claim: String,
    source: String,
    standing: Standing,
    /// The standing with its number of drills.
    result: String,
    /// Why the result is no verdict on the promise itself, such as what it needs.
    needs: Option<String>,

    /// These three are empty without a measurement.
    excluded: String,
    slowest: String,
    deadline: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Standing {
    Kept,
    Exercised,
    Broken,
    Failed,
    NotJudged,
    NotTried,
}

impl Row {
    fn new(row: &PromiseRow) -> Self {
        let (standing, result) = match *row {
            PromiseRow { broken: drills @ 1.., .. } => {
                (Standing::Broken, format!("BROKEN in {}", count(drills)))
            }
            PromiseRow { failed: drills @ 1.., .. } => {
                (Standing::Failed, format!("FAILED in {}", count(drills)))
            }
            PromiseRow { kept: drills @ 1.., .. } => (Standing::Kept, format!("kept in {}", count(drills))),
            PromiseRow { exercised: drills @ 1.., .. } => {
                (Standing::Exercised, format!("exercised in {}", count(drills)))
            }
            PromiseRow { unjudged: 1.., .. } => (Standing::NotJudged, "not judged".to_owned()),
            PromiseRow { .. } => (Standing::NotTried, "not tried".to_owned()),
        };

        let needs = match standing {
            Standing::Kept | Standing::Exercised | Standing::Broken => None,
            Standing::Failed => Some("another check failed in its drill".to_owned()),
            Standing::NotJudged => {
                let setting = row.excluded_by.as_ref().map(|setting| format!(", with {setting}"));
                Some(format!(
                    "its conditions excluded {}{}",
                    counted(usize::try_from(row.excluded).unwrap_or(usize::MAX), "occasion"),
                    setting.unwrap_or_default()
                ))
            }
            Standing::NotTried => Some(format!("needs {}", row.needs.as_deref().unwrap_or("more seeds"))),
        };

        // Beside a broken promise, the times of the drills that kept it would mislead.
        let timing = row.slowest.filter(|_| standing == Standing::Kept);
        let time = |us: u64| span(Duration::from_micros(us));
        Self {
            name: row.name.clone(),
            claim: row.claim.clone(),
            source: row.source.clone(),
            standing,
            result,
            excluded: if row.excluded > 0 && needs.is_none() {
                count(row.excluded).to_string()
            } else {
                String::new()
            },
            needs,
            slowest: timing.map(|timing| time(timing.took_us)).unwrap_or_default(),
            deadline: timing.map(|timing| time(timing.deadline_us)).unwrap_or_default(),
        }
    }
}

impl PromiseTable {
    /// `None` if the campaign has no table.
    pub(crate) fn new(promises: &Promises) -> Option<Self> {
        if promises.is_empty() {
            return None;
        }

        let rows: Vec<Row> = promises.0.iter().map(Row::new).collect();
        let number = |standing| rows.iter().filter(|row| row.standing == standing).count();
        let mut summary = format!(
            "{} kept, {} broken, {} not tried",
            number(Standing::Kept),
            number(Standing::Broken),
            number(Standing::NotTried)
        );

        let others = [
            (Standing::Failed, "failed another check"),
            (Standing::NotJudged, "not judged"),
            (Standing::Exercised, "only exercised"),
        ];
        for (standing, words) in others {
            if number(standing) > 0 {
                summary.push_str(&format!(", {} {words}", number(standing)));
            }
        }
        Some(Self { summary, rows })
    }

    /// The numbers of promises in each standing.
    pub(crate) fn summary(&self) -> &str {
        &self.summary
    }

    /// Writes the numbers, and names the promises that were broken or not judged.
    pub(crate) fn write_counts(&self, f: &mut fmt::Formatter<'_>, cells: usize) -> fmt::Result {
        let has_exercised = self.rows.iter().any(|row| row.standing == Standing::Exercised);
        let legend = if has_exercised {
            " (their situations came about, but they have no check of their own)"
        } else {
            ""
        };
        let text = format!("of the documented guarantees of the built-in cluster: {}{legend}", self.summary);
        labelled(f, "promises", &text, cells)?;

        let lists = [
            ("broken", Standing::Broken),
            ("failed", Standing::Failed),
            ("not judged", Standing::NotJudged),
            ("not tried", Standing::NotTried),
        ];
        for (label, standing) in lists {
            let rows = self.rows.iter().filter(|row| row.standing == standing);
            let mut names: Vec<String> = rows.map(|row| row.name.clone()).collect();

            if standing != Standing::Broken && names.len() > NAMED_MAX {
                let more = names.len() - NAMED_MAX;
                names.splice(NAMED_MAX.., [format!("and {more} more")]);
            }
            if !names.is_empty() {
                labelled(f, label, &names.join(", "), cells)?;
            }
        }
        Ok(())
    }

    /// Writes it for a terminal that is this wide.
    pub(crate) fn write(&self, f: &mut fmt::Formatter<'_>, cells: usize) -> fmt::Result {
        let names = self.rows.iter().map(|row| row.name.len()).max().unwrap_or_default() + 2;
        let results = self.rows.iter().map(|row| row.result.len()).max().unwrap_or_default();

        let head = format!(
            "{:names$}{:results$}{:>10}{:>12}{:>12}",
            "Promise", "drills", "excluded", "slowest", "deadline"
        );
        writeln!(f, "\n  {}", paint(STRONG, head))?;

        for Row { name, standing, result, needs, excluded, slowest, deadline, .. } in &self.rows {
            let style = match standing {
                Standing::Kept => GOOD,
                Standing::Broken | Standing::Failed => BAD,
                Standing::Exercised | Standing::NotJudged | Standing::NotTried => FAINT,
            };
            let padding = results - result.len();
            let rest = match needs {
                Some(needs) => paint(style, format!(": {needs}")).to_string(),
                None => format!("{:padding$}{excluded:>10}{slowest:>12}{deadline:>12}", ""),
            };
            writeln!(f, "  {name:names$}{}{}", paint(style, result), rest.trim_end())?;
        }

        writeln!(f, "\n  {}", hanging(&format!("Promises: {}. {NOTE}", self.summary), 2, cells))
    }

    pub(crate) fn markdown(&self) -> String {
        let mut text =
            "### Promises\n\n| promise | what a caller gets | drills | excluded | slowest | deadline |\n|---|---|---|--:|--:|--:|\n".to_owned();

        for Row { name, claim, result, needs, excluded, slowest, deadline, .. } in &self.rows {
            let [name, claim] = [name, claim].map(|text| markdown_cell(text));
            let needs =
                needs.as_deref().map(|needs| format!(": {}", markdown_cell(needs))).unwrap_or_default();
            text.push_str(&format!(
                "| {name} | {claim} | {result}{needs} | {excluded} | {slowest} | {deadline} |\n"
            ));
        }
        text.push('\n');
        text
    }
}
