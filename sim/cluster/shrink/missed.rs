//! How an expectation was missed, so that a smaller drill does not miss it in another way.
//!
//! That an expectation does not hold says little: an event that a kill should cause in time is also missing without
//! the kill. So a smaller drill has to miss the same thing as the original: members that are missing, members that
//! should not be there, a fact that became true too late, or one that never did.
//!
//! Absent: which expectations there are to miss; see [`super::shrink`].

use std::collections::BTreeSet;

use crate::scenario::Scenario;
use crate::scenario::model::{Expect, Window};
use firedrill::record::{Expectation, Record};

/// How an expectation was missed, whatever the hosts are called and the numbers are.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Missed {
    /// A host is in the expected value and not in the seen one.
    lacks: bool,
    /// A host is in the seen value and not in the expected one.
    exceeds: bool,
    /// The fact was true at some moment of the run.
    ever: bool,
    /// The other words of what was seen.
    words: BTreeSet<String>,
}

/// The scenario with every expectation once more, wanted at any moment at all.
pub(super) fn watched(scenario: &Scenario) -> Scenario {
    let mut watched = scenario.clone();
    let ever = |expect: &Expect| Expect { window: Window::Sometimes, ..expect.clone() };
    watched.expects.extend(scenario.expects.iter().map(ever));
    watched
}

/// What a run of the [`watched`] scenario missed.
pub(super) fn missed(watched: &Scenario, record: &Record) -> BTreeSet<Missed> {
    let names: BTreeSet<&str> =
        watched.hosts.iter().flat_map(|host| [host.name.as_str(), host.id.as_str()]).collect();
    let (wanted, ever) = record.expectations.split_at(record.expectations.len() / 2);
    let pairs = wanted.iter().zip(ever).filter(|(wanted, _)| !wanted.has_held());
    pairs.map(|(wanted, ever)| how(wanted, ever, &names)).collect()
}

fn how(wanted: &Expectation, ever: &Expectation, names: &BTreeSet<&str>) -> Missed {
    let seen = wanted.seen.as_deref().unwrap_or_default();
    let hosts = |text| words(text).filter(|word| names.contains(word)).collect::<BTreeSet<&str>>();
    let (expected, found) = (hosts(&wanted.text), hosts(seen));
    let is_number = |word: &&str| word.starts_with(|c: char| c.is_ascii_digit());
    Missed {
        lacks: expected.difference(&found).next().is_some(),
        exceeds: found.difference(&expected).next().is_some(),
        ever: ever.has_held(),
        words: words(seen)
            .filter(|word| !names.contains(word) && !is_number(word))
            .map(str::to_owned)
            .collect(),
    }
}

/// Words as host names are made of.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_part = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
    text.split(move |c| !is_part(c)).map(|word| word.trim_matches('.')).filter(|word| !word.is_empty())
}
