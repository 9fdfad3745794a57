//! Properties: the checks of a file and the assertions of its programs, under their own names.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::model::text::Secrets;
use crate::model::text::say::{Fact, count};

/// In how many runs a property held, and in how many it broke. With neither, it was never reached.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Property {
    pub(crate) held: u64,
    pub(crate) broken: u64,
    /// Whether a campaign has to reach it.
    pub(crate) required: bool,
}

/// The properties of one run or of many, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Properties(pub(crate) BTreeMap<String, Property>);

impl Properties {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes what one run has seen of a property, if anything.
    pub(crate) fn note(&mut self, name: &str, holds: Option<bool>, required: bool) {
        let property = self.0.entry(crate::model::text::inert::line(name)).or_default();
        property.required |= required;
        match holds {
            Some(true) if property.broken == 0 => property.held = 1,
            Some(false) => (property.held, property.broken) = (0, 1),
            Some(true) | None => {}
        }
    }

    pub(super) fn mask(&mut self, secrets: &Secrets, checks: &[&str]) {
        for (name, property) in std::mem::take(&mut self.0) {
            let mut name = if checks.contains(&&*name) { name } else { secrets.mask(&name).into_owned() };

            // An assertion that held must not count for one whose name differs only in a secret.
            while self.0.contains_key(&name) {
                name.push('\'');
            }
            self.0.insert(name, property);
        }
    }

    pub(crate) fn merge(&mut self, others: &Self) {
        for (name, other) in &others.0 {
            let own = self.0.entry(name.clone()).or_default();
            own.held += other.held;
            own.broken += other.broken;
            own.required |= other.required;
        }
    }

    pub(crate) fn has_broken(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(|property| property.broken > 0)
    }

    pub(crate) fn names(&self) -> Vec<&str> {
        self.0.keys().map(String::as_str).collect()
    }

    pub(crate) fn reached(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, it)| it.held + it.broken > 0).map(|(name, _)| name.as_str())
    }

    /// Those that a campaign has to reach, each with the drills that did.
    pub(crate) fn goals(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().filter(|(_, it)| it.required).map(|(name, it)| (name.as_str(), it.held + it.broken))
    }

    /// A line for each, of so many runs.
    pub(crate) fn facts(&self, runs: u64) -> Vec<Fact> {
        let fact = |(name, Property { held, broken, .. }): (&String, &Property)| {
            let (label, some) = if *broken > 0 { ("broken", *broken) } else { ("held", *held) };
            match some {
                0 => ("unreached", name.clone()),
                _ if runs == 1 => (label, name.clone()),
                _ => (label, format!("{name} (in {} of {} drills)", count(some), count(runs))),
            }
        };
        let mut facts: Vec<Fact> = self.0.iter().map(fact).collect();
        facts.sort();
        facts
    }
}
