//! The run of a stack on one screen: its faults, what was not checked, the verdict and the next command.

use std::fmt;

use super::verdict;
use crate::frontend::command::called::name;
use crate::frontend::command::played::Played;
use crate::frontend::command::shell::quoted;
use crate::model::text::say::{count, moment};
use crate::output::terminal::style::{FAINT, STRONG, paint};
use crate::output::terminal::wrap::labelled;

/// Further faults are counted.
const FAULTS_MAX: usize = 3;

pub(super) const AFTER_FAILURE: &str = "To accept this failure for now, write `fails = \"IDENTITY\"` at the top of the file. --verbose shows every event.";

pub(super) fn write_head(f: &mut fmt::Formatter<'_>, played: &Played, cells: usize) -> fmt::Result {
    let record = &played.outcome.record;
    writeln!(f, "{}\n", paint(STRONG, &played.head.name))?;

    labelled(f, "seed", &record.seed.to_string(), cells)?;
    labelled(f, "faults", &faults(played), cells)
}

pub(super) fn write_end(f: &mut fmt::Formatter<'_>, played: &Played, cells: usize) -> fmt::Result {
    verdict::remarks(f, &played.outcome, cells)?;
    verdict::conclusion(f, played, cells)?;

    if played.renew.is_some() {
        return writeln!(f, "  {}", paint(FAINT, "--verbose shows every event."));
    }
    let next = format!(
        "--verbose shows every event. For random faults: {} fuzz {}",
        name(),
        quoted(played.head.path())
    );
    writeln!(f, "  {}", paint(FAINT, next))
}

fn faults(played: &Played) -> String {
    let events = played.outcome.record.story.iter().filter(|event| event.kind.is_fault());
    let mut faults: Vec<String> =
        events.map(|event| format!("{} at {}", event.text, moment(event.at_us))).collect();

    if faults.is_empty() {
        return "none".to_owned();
    }
    if let more @ 2.. = faults.len().saturating_sub(FAULTS_MAX) {
        faults.splice(FAULTS_MAX.., [format!("{} more", count(more as u64))]);
    }
    faults.join("; ") + &played.outcome.wording.meanings_of_verbs()
}
