//! The table of situations for the default output. Situations with nothing to report are only counted.

use std::fmt;

use super::{Entry, FailingCell, SurvivalTable};
use crate::analysis::campaign::Standing;
use crate::output::terminal::style::{FAINT, paint};
use crate::output::terminal::wrap::labelled;

const STANDINGS: [(Standing, &str); 7] = [
    (Standing::Failed, "FAILED"),
    (Standing::Known, "with a known failure"),
    (Standing::Reported, "with a warning"),
    (Standing::Survived, "survived"),
    (Standing::PartlyTried, "survived so far (more seeds try other timings)"),
    (Standing::NotJudged, "not judged"),
    (Standing::NotTried, "not tried"),
];
/// With more services than this, one line counts the situations of all.
const SERVICES_MAX: usize = 4;

impl SurvivalTable {
    /// Writes the failing situations whose drills have one of these seeds. Each may show another bug that fails the same check.
    pub(crate) fn write_failures_of(&self, f: &mut fmt::Formatter<'_>, seeds: &[u64]) -> fmt::Result {
        let is_wanted = |cell: &&FailingCell| seeds.iter().any(|seed| seed.to_string() == cell.seed);
        let failing: Vec<&FailingCell> = self.failures.iter().filter(is_wanted).collect();
        if failing.is_empty() {
            return Ok(());
        }

        writeln!(f, "    {}", paint(FAINT, "It also fails in these situations, perhaps for other causes:"))?;
        super::write_commands(f, &failing)
    }

    /// Writes how many situations each service has survived, the slow recoveries, and what was not checked.
    pub(crate) fn write_counts(&self, f: &mut fmt::Formatter<'_>, cells: usize) -> fmt::Result {
        let entries_of = |column: usize| self.rows.iter().filter_map(move |row| row.entries[column].as_ref());

        if self.services.len() > SERVICES_MAX {
            let all = count_standings((0..self.services.len()).flat_map(entries_of));
            labelled(f, "situations", &format!("{} services: {all}", self.services.len()), cells)?;
        } else {
            for (column, service) in self.services.iter().enumerate() {
                let label = if column == 0 { "situations" } else { "" };
                labelled(f, label, &format!("on {service}: {}", count_standings(entries_of(column))), cells)?;
            }
        }

        let mut slow = Vec::new();
        for row in &self.rows {
            for (service, entry) in self.services.iter().zip(&row.entries) {
                if let Some(minutes) = entry.as_ref().and_then(|entry| entry.slow_minutes) {
                    slow.push(format!("{minutes} minutes after {} ({service})", row.situation));
                }
            }
        }
        if !slow.is_empty() {
            labelled(f, "slow", &format!("requests succeeded again only {}", slow.join(", ")), cells)?;
        }

        self.limits.iter().try_for_each(|(label, text)| labelled(f, label, text, cells))
    }
}

/// `9 survived, 2 not tried`.
fn count_standings<'a>(entries: impl Iterator<Item = &'a Entry> + Clone) -> String {
    let part = |(standing, words): &(Standing, &str)| {
        let number = entries.clone().filter(|entry| entry.standing == *standing).count();
        (number > 0).then(|| format!("{number} {words}"))
    };
    STANDINGS.iter().filter_map(part).collect::<Vec<_>>().join(", ")
}
