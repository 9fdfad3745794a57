//! The table of promises, laid out once for the terminal, the job summary and the page.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

use super::results::markdown_cell;
use super::terminal::style::{BAD, FAINT, GOOD, STRONG, paint};
use super::terminal::wrap::hanging;
use crate::analysis::campaign::{PromiseRow, Promises};
use crate::model::text::say::{count, span};

const NOTE: &str = "Settings differ between drills, so the slowest time is the one that came closest to its own deadline. \
                    `firedrill list promises` describes each promise.";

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
    /// For a promise that was not tried, what it needs.
    needs: Option<String>,

    /// These two are empty without a measurement.
    slowest: String,
    deadline: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Standing {
    Kept,
    Broken,
    NotTried,
}

impl Row {
    fn new(row: &PromiseRow) -> Self {
        let (standing, result) = match (row.broken, row.kept) {
            (0, 0) => (Standing::NotTried, "not tried".to_owned()),
            (0, kept) => (Standing::Kept, format!("kept in {}", count(kept))),
            (broken, _) => (Standing::Broken, format!("BROKEN in {}", count(broken))),
        };

        // Beside a broken promise, the times of the drills that kept it would mislead.
        let timing = row.slowest.filter(|_| standing == Standing::Kept);
        let needs = (standing == Standing::NotTried)
            .then(|| format!("needs {}", row.needs.as_deref().unwrap_or("more seeds")));
        let time = |us: u64| span(Duration::from_micros(us));
        Self {
            name: row.name.clone(),
            claim: row.claim.clone(),
            source: row.source.clone(),
            standing,
            result,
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
        let summary = format!(
            "{} kept, {} broken, {} not tried",
            number(Standing::Kept),
            number(Standing::Broken),
            number(Standing::NotTried)
        );
        Some(Self { summary, rows })
    }

    /// The numbers of promises that were kept, broken and not tried.
    pub(crate) fn summary(&self) -> &str {
        &self.summary
    }

    /// Writes it for a terminal that is this wide.
    pub(crate) fn write(&self, f: &mut fmt::Formatter<'_>, cells: usize) -> fmt::Result {
        let names = self.rows.iter().map(|row| row.name.len()).max().unwrap_or_default() + 2;
        let results = self.rows.iter().map(|row| row.result.len()).max().unwrap_or_default();

        let head = format!("{:names$}{:results$}{:>12}{:>12}", "Promise", "drills", "slowest", "deadline");
        writeln!(f, "\n  {}", paint(STRONG, head))?;

        for Row { name, standing, result, needs, slowest, deadline, .. } in &self.rows {
            let style = match standing {
                Standing::Kept => GOOD,
                Standing::Broken => BAD,
                Standing::NotTried => FAINT,
            };
            let padding = results - result.len();
            let rest = match needs {
                Some(needs) => paint(style, format!(": {needs}")).to_string(),
                None => format!("{:padding$}{slowest:>12}{deadline:>12}", ""),
            };
            writeln!(f, "  {name:names$}{}{}", paint(style, result), rest.trim_end())?;
        }

        writeln!(f, "\n  {}", hanging(&format!("Promises: {}. {NOTE}", self.summary), 2, cells))
    }

    pub(crate) fn markdown(&self) -> String {
        let mut text =
            "### Promises\n\n| promise | what a caller gets | drills | slowest | deadline |\n|---|---|---|--:|--:|\n".to_owned();

        for Row { name, claim, result, needs, slowest, deadline, .. } in &self.rows {
            let [name, claim] = [name, claim].map(|text| markdown_cell(text));
            let needs =
                needs.as_deref().map(|needs| format!(": {}", markdown_cell(needs))).unwrap_or_default();
            text.push_str(&format!("| {name} | {claim} | {result}{needs} | {slowest} | {deadline} |\n"));
        }
        text.push('\n');
        text
    }
}
