//! The keys that most facts share: `on`, `equals`, `at_least` and `at_most`.

use firedrill::file::{self, Entry, Fields, Problems, Value};
use firedrill::scenario::Names;

use super::catalog;
use super::model::{Bound, HostIx, Span};
use super::scope::Scope;

/// The hosts of `on`; all running ones, an empty list, when absent.
pub(super) fn on(fields: &Fields<'_>, scope: &Scope<'_>, problems: &mut Problems) -> Option<Vec<HostIx>> {
    match fields.entry("on") {
        Some(entry) => scope.named(entry, problems),
        None => Some(Vec::new()),
    }
}

/// Exactly one of `equals`, `at_least`, `at_most`.
pub(super) fn bound(fields: &Fields<'_>, what: &str, place: Span, problems: &mut Problems) -> Option<Bound> {
    let only = one_bound(fields, what, place, problems)?;
    match (only.key.as_str(), &only.node.value) {
        ("equals", Value::Text(text)) if text == "truth" && what == "counter" => Some(Bound::Truth),
        ("equals", Value::Text(text)) if what == "counter" => {
            file::wrong(
                only,
                catalog::kinds::NUMBER_OR_TRUTH,
                &format!("{text:?} is not a number"),
                problems,
            );
            None
        }
        ("at_least", _) => fields.count("at_least", problems).map(Bound::AtLeast),
        ("at_most", _) => fields.count("at_most", problems).map(Bound::AtMost),
        _ => fields.count("equals", problems).map(Bound::Equals),
    }
}

/// The one bound that is given.
pub(super) fn one_bound<'t>(
    fields: &Fields<'t>,
    what: &str,
    place: Span,
    problems: &mut Problems,
) -> Option<&'t Entry> {
    let given: Vec<&'t Entry> =
        ["equals", "at_least", "at_most"].iter().filter_map(|name| fields.entry(name)).collect();
    match given.as_slice() {
        [] => {
            problems
                .add(place, format!("`{what}` says nothing about the value"), "no bound")
                .help("add `equals`, `at_least` or `at_most`");
            None
        }
        [only] => Some(only),
        [first, second, ..] => {
            problems
                .add(second.key_span, format!("`{what}` has more than one bound"), "one too many")
                .also(first.key_span, "the first")
                .help("write two expectations");
            None
        }
    }
}
