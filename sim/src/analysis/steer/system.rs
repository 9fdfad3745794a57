//! What a run of any system has reached, read from its story, from what its nodes believed, and from the calls of programs.

use std::time::Duration;

use super::drills::{Reached, faults, pairs};
use crate::model::record::{Firing, Record};
use crate::model::scenario::DrillSpec;
use crate::running::fuzz::shape;

/// Two faults that are no further apart are a pair.
pub(crate) const NEAR: Duration = Duration::from_secs(2);
/// Words of an event or a state that count. The end of a long line of a log is detail.
const WORDS_MAX: usize = 10;

/// Of a run that was played with [`Options::TOLD`](crate::running::drill::Options::TOLD).
pub(crate) fn reached(scenario: &DrillSpec, record: &Record) -> Reached {
    let events = record.story.iter().filter(|entry| entry.node.is_some());
    let events = events.map(|entry| general(&entry.text, scenario));
    let beliefs = record.beliefs.iter().flatten().flat_map(|(subject, changes)| {
        changes.iter().map(move |(_, belief)| general(&format!("{subject} {belief}"), scenario))
    });
    let outputs = record.calls.iter().filter(|call| call.operation.is_output());
    let sites = outputs.map(|call| format!("{} {} by {}", call.operation.name(), shape(call), call.site));
    let assertions = record.basis.properties.reached().map(|name| format!("the assertion {name}"));
    let acted: Vec<Firing> = record.firings.iter().filter(|firing| firing.acted).copied().collect();
    let effective = acted.iter().map(|firing| scenario.steps[firing.step.0].action.verb.name).collect();
    Reached {
        states: events
            .chain(beliefs)
            .chain(sites)
            .chain(assertions)
            .filter(|state| !state.is_empty())
            .collect(),
        faults: faults(&effective, &pairs(&scenario.steps, &acted, NEAR)),
        cost: record.stats.events,
    }
}

/// A text without numbers, names of hosts and dates. With them nearly every run would be new, and no campaign ever quiet.
fn general(text: &str, scenario: &DrillSpec) -> String {
    let mut words = crate::model::text::say::general(text, &scenario.host_names());
    words.truncate(WORDS_MAX);
    words.join(" ")
}
