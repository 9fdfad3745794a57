//! What steps and expectations may speak of: hosts, each other, and what only the system knows that they are read for.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::HostIx;

use super::model::{Moment, StepIx};
use super::values::Names;
use super::verb::Verb;
use crate::model::file::{Entry, Kind, Problems, Span, Table, Value, suggestion, text, values, wrong};

/// Steps by id, with the place of the id.
pub type Ids = BTreeMap<String, (StepIx, Span)>;

/// A scenario in which steps and expectations are read.
pub trait Scene: Names {
    /// What a step can wait for.
    type Event;
    /// What an expectation can demand.
    type Fact;

    /// What steps can do.
    fn verbs(&self) -> &[&'static Verb];

    /// When the drill is over; none where that could not be read.
    fn time_limit(&self) -> Option<Duration>;

    /// The steps that have an id.
    fn ids(&self) -> &Ids;

    /// The hosts that only a step starts, with the places of their names.
    fn later(&self) -> Vec<(HostIx, Span)>;

    /// Reads an event.
    fn event(&self, table: &Table, place: Span, problems: &mut Problems) -> Option<Self::Event>;

    /// Whether an event has this name.
    fn is_event(&self, word: &str) -> bool;

    /// The words of the facts.
    fn facts(&self) -> Vec<&'static str>;

    /// Reads the fact that an entry states.
    fn fact(&self, entry: &Entry, problems: &mut Problems) -> Option<Self::Fact>;

    /// Whether a fact happens, rather than lasts.
    fn happens(&self, fact: &Self::Fact) -> bool;

    /// Whether a verb means nothing here, which has been reported then.
    fn refuses(&self, _verb: &Verb, _entry: &Entry, _problems: &mut Problems) -> bool {
        false
    }
}

/// Reports a moment after the time limit.
pub fn within_limit<S: Scene>(
    scene: &S,
    moment: Option<Duration>,
    span: Span,
    what: &str,
    problems: &mut Problems,
) {
    if let (Some(moment), Some(limit)) = (moment, scene.time_limit())
        && moment > limit
    {
        let (moment, limit) = (values::words(moment), values::words(limit));
        let problem = format!("{what} {moment} lies beyond the time limit of {limit}");
        problems
            .add(span, problem, "the run is over by then")
            .help("raise `time_limit` or choose an earlier moment");
    }
}

/// An event in a table; a time, which begins with a digit; or a step's id, which begins with a letter.
pub(super) fn moment<S: Scene>(
    entry: &Entry,
    scene: &S,
    problems: &mut Problems,
) -> Option<Moment<S::Event>> {
    if let Value::Table(table) = &entry.node.value {
        return scene.event(table, entry.key_span, problems).map(Moment::Event);
    }
    let text = text(entry, Kind::MOMENT, problems)?;
    if text.starts_with(|c: char| c.is_ascii_alphabetic()) {
        return step(text, entry, scene, problems).map(Moment::Step);
    }
    match values::duration(text) {
        Ok(at) => {
            within_limit(scene, Some(at), entry.node.span, &format!("`{}`", entry.key), problems);
            Some(Moment::At(at))
        }
        Err(why) => {
            wrong(entry, Kind::MOMENT, &why, problems);
            None
        }
    }
}

/// The step of this id.
pub(super) fn step<S: Scene>(id: &str, entry: &Entry, scene: &S, problems: &mut Problems) -> Option<StepIx> {
    let found = scene.ids().get(id).map(|(step, _)| *step);
    if found.is_none() {
        let known = || scene.ids().keys().map(String::as_str);
        let help = match scene.ids().is_empty() {
            true => "no step has an id; add for example id = \"cut\" to the step that is meant".to_owned(),
            false => suggestion(id, known, "the ids"),
        };
        problems.add(entry.node.span, format!("no step has the id `{id}`"), "unknown").help(help);
    }
    found
}
