//! Which objects of a visit an answer shows inside which others.
//!
//! A write with the id of another visit's object succeeds, and a shared list still shows all names. Only the nesting tells that a reply
//! has been attached to the wrong comment.

use std::collections::BTreeSet;

use serde_json::Value;

use super::plan::Plan;
use super::session::Session;
use crate::workloads::http::{Response, has_string};

/// Two fresh names, by their positions: one in a field of an object, and one further inside that object.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Nesting {
    outer: usize,
    inner: usize,
}

/// How many nestings of the recorded answer to a request are missing from this visit's answer.
pub(super) fn detached_names(plan: &Plan, index: usize, session: &Session, response: &Response) -> usize {
    let recorded_json = plan.requests[index].entry.response.json().unwrap_or_default();
    let recorded = nestings(&recorded_json, plan.fresh.iter().cloned());
    if recorded.is_empty() {
        return 0;
    }

    let json = response.json().unwrap_or_default();
    let found = nestings(&json, plan.fresh.iter().map(|name| session.spell(name)));
    recorded.difference(&found).count()
}

fn nestings(json: &Value, names: impl Iterator<Item = String>) -> BTreeSet<Nesting> {
    let names: Vec<String> = names.map(|name| name.to_lowercase()).collect();
    let mut found = BTreeSet::new();
    collect(json, &names, &mut found);
    found
}

fn collect(value: &Value, names: &[String], found: &mut BTreeSet<Nesting>) {
    let children: Vec<&Value> = match value {
        Value::Array(elements) => elements.iter().collect(),
        Value::Object(fields) => fields.values().collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => return,
    };

    if value.is_object() {
        let texts = children.iter().filter(|child| child.is_string());
        for outer in texts.flat_map(|text| names_in(text, names)) {
            let containers = children.iter().filter(|child| !child.is_string());
            let inner_names = containers.flat_map(|container| names_in(container, names));
            found.extend(inner_names.map(|inner| Nesting { outer, inner }));
        }
    }

    for child in children {
        collect(child, names, found);
    }
}

/// A service may wrap a text, as in `<p>Hello</p>`.
fn names_in(value: &Value, names: &[String]) -> Vec<usize> {
    let is_shown = |name: &String| has_string(value, &|text| text.to_lowercase().contains(name));
    (0..names.len()).filter(|position| is_shown(&names[*position])).collect()
}
