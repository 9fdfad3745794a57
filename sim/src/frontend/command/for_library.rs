//! Gives a run that the library has played the verdict and the outputs of `run`.

use super::called::name;
use super::played::Played;
use super::shell::quoted;
use super::text::{Detail, Page};
use crate::adapters::systems;
use crate::analysis::backend::RunSummary;
use crate::model::record::{Conclusion, Record};
use crate::model::scenario::DrillSpec;

/// Judges a run that the library has played, as `run` would.
fn judged(scenario: &DrillSpec, record: Record) -> Played {
    let outcome = systems::outcome(scenario, "event", record);
    Played::judge("", systems::head(scenario), &scenario.demands(), outcome, None)
}

/// The verdict of such a run, and its record with the warnings that `run` adds.
pub(crate) fn verdict_of(scenario: &DrillSpec, record: Record) -> (Conclusion, Record) {
    let played = judged(scenario, record);
    (played.conclusion, played.outcome.record)
}

/// What the page of such a run says of it. `reproduce` is the command that shows it again.
pub(crate) fn summary_of(scenario: &DrillSpec, record: Record, reproduce: &str) -> RunSummary {
    Played { elsewhere: reproduce.to_owned(), ..judged(scenario, record) }.summary()
}

/// The story of a run and its verdict. Long ones are shortened unless `is_verbose`.
pub(crate) fn story_of(scenario: &DrillSpec, record: Record, is_verbose: bool) -> String {
    let mut played = judged(scenario, record);
    played.reproduce =
        format!("{} run {} --seed {}", name(), quoted(played.head.path()), played.outcome.record.seed);

    let detail = if is_verbose { Detail::Whole } else { Detail::Folded };
    let page = Page { played: &played, detail, cells: crate::output::terminal::cells() };
    anstream::adapter::strip_str(&page.to_string()).to_string()
}
