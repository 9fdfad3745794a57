//! Reads a pushed document with invalid entries: those are left out, the rest counts.
//!
//! A push is its sender's heartbeat. If it were refused completely because of one counter name that is too long, its
//! sender would be taken for dead. Only a text that the strict reader refuses comes here, so good pushes cost nothing
//! extra.
//!
//! Absent: any repair. An entry is taken as it is or not at all.
//!
//! Spec: src/core/spec/gossip.md, Receive path (step 7); Optional fields.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use core::fmt::Display;

use serde_json::{Map, Value};

use crate::id::{Cell, CounterName, Incarnation, NodeId};
use crate::wire::message::{Counters, Document, Folds, Members, Message};

/// Longest description of an entry, in bytes: its sender controls the content.
const DESCRIPTION_BYTES_MAX: usize = 200;
/// Characters of a name that are shown: the reason has to fit behind them.
const NAME_CHARS_SHOWN: usize = 24;

/// Entries that were left out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BadEntries {
    /// How many.
    pub(crate) count: u64,
    /// Which one came first, and what is wrong with it.
    pub(crate) first: String,
}

/// Reads a payload text (step 7).
///
/// # Errors
/// What the strict reader says, when the text is no pushed document.
pub(crate) fn read(text: &str) -> Result<(Message, Option<BadEntries>), serde_json::Error> {
    Message::parse(text).map(|message| (message, None)).or_else(|error| salvage(text).ok_or(error))
}

fn salvage(text: &str) -> Option<(Message, Option<BadEntries>)> {
    let Value::Object(mut message) = serde_json::from_str(text).ok()? else { return None };
    if message.get("type")? != "state_push" {
        return None;
    }
    let Value::Object(mut state) = message.remove("state")? else { return None };
    let mut bad = Bad::default();
    let document = Document {
        members: members(table(&mut state, "members")?, &mut bad),
        counters: counters(table(&mut state, "counters")?, &mut bad),
        folds: match state.remove("folds") {
            Some(table) => Some(folds(table, &mut bad)?),
            None => None,
        },
    };
    let inventory = message.remove("inventory").and_then(|text| serde_json::from_value(text).ok());
    Some((Message::StatePush { state: Arc::new(document), inventory }, bad.0))
}

/// A table of the document; one that is left out is empty.
fn table(state: &mut Map<String, Value>, name: &str) -> Option<Map<String, Value>> {
    match state.remove(name) {
        None => Some(Map::new()),
        Some(Value::Object(table)) => Some(table),
        Some(_) => None,
    }
}

fn members(table: Map<String, Value>, bad: &mut Bad) -> Members {
    let member = |(name, value): (String, Value)| {
        let id = bad.check("member", &name, NodeId::new(&name))?;
        Some((id, bad.check("member", &name, serde_json::from_value(value))?))
    };
    table.into_iter().filter_map(member).collect()
}

fn counters(table: Map<String, Value>, bad: &mut Bad) -> Counters {
    let mut counters = Counters::new();
    for (name, value) in table {
        let Some(counter) = bad.check("counter", &name, CounterName::new(&name)) else { continue };
        let cells = if let Value::Object(cells) = value { Ok(cells) } else { Err("is no table of cells") };
        let Some(cells) = bad.check("counter", &name, cells) else { continue };
        let cell = |(key, value): (String, Value)| {
            let cell = Cell::parse(&key).ok_or("is not NODE#INCARNATION");
            let cell = bad.check("cell", &key, cell)?;
            Some((cell, bad.check("cell", &key, value.as_u64().ok_or("holds no whole number of 64 bits"))?))
        };
        counters.insert(counter, cells.into_iter().filter_map(cell).collect());
    }
    counters
}

fn folds(table: Value, bad: &mut Bad) -> Option<Folds> {
    let Value::Object(table) = table else { return None };
    let fold = |(name, value): (String, Value)| {
        let node = bad.check("fold", &name, NodeId::new(&name))?;
        let up_to = bad.check("fold", &name, value.as_u64().ok_or("is no incarnation"))?;
        Some((node, Incarnation(up_to)))
    };
    Some(table.into_iter().filter_map(fold).collect())
}

/// What was found to be bad so far.
#[derive(Default)]
struct Bad(Option<BadEntries>);

impl Bad {
    /// What was read, or a note of why it was not.
    fn check<T, E: Display>(&mut self, kind: &str, name: &str, read: Result<T, E>) -> Option<T> {
        match read {
            Ok(read) => Some(read),
            Err(why) => {
                let found = self.0.get_or_insert_with(|| BadEntries {
                    count: 0,
                    first: describe(kind, name, &why.to_string()),
                });
                found.count += 1;
                None
            }
        }
    }
}

fn describe(kind: &str, name: &str, why: &str) -> String {
    let shown: String = name.chars().take(NAME_CHARS_SHOWN).collect();
    let more = if shown.len() < name.len() { "…" } else { "" };
    let mut text = format!("{kind} {shown:?}{more} {why}");
    text.truncate(text.floor_char_boundary(DESCRIPTION_BYTES_MAX));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn push(members: &str, counters: &str) -> String {
        format!(r#"{{"type":"state_push","state":{{"members":{{{members}}},"counters":{{{counters}}}}}}}"#)
    }

    const GOOD_MEMBER: &str = r#""a":{"addr":"10.0.0.1:1","incarnation":1,"status":"alive"}"#;
    const GOOD_COUNTER: &str = r#""c":{"a#1":3}"#;

    #[test]
    fn a_bad_entry_is_left_out_and_the_rest_is_as_if_it_had_never_been_there() {
        let good = Message::parse(&push(GOOD_MEMBER, GOOD_COUNTER)).unwrap();
        assert_eq!(read(&push(GOOD_MEMBER, GOOD_COUNTER)).unwrap(), (good.clone(), None));
        let long = "x".repeat(65);
        let cases = [
            (r#""b":{"incarnation":1}"#, "", r#"member "b" missing field `status`"#),
            (r#""b":{"incarnation":1,"status":"sleeping"}"#, "", r#"member "b" unknown variant"#),
            (r#""b#":{"incarnation":1,"status":"alive"}"#, "", r##"member "b#" contains '#'"##),
            (
                "",
                &format!(r#""{long}":{{"a#1":1}}"#),
                r#"counter "xxxxxxxxxxxxxxxxxxxxxxxx"… is 65 bytes long"#,
            ),
            ("", r#""d":7"#, r#"counter "d" is no table"#),
        ];
        for (member, counter, why) in cases {
            let with =
                |good: &str, bad: &str| if bad.is_empty() { good.into() } else { format!("{good},{bad}") };
            let text = push(&with(GOOD_MEMBER, member), &with(GOOD_COUNTER, counter));
            let (message, bad) = read(&text).unwrap();
            let bad = bad.unwrap();
            assert_eq!((message, bad.count), (good.clone(), 1), "{text}");
            assert!(bad.first.starts_with(why), "{}", bad.first);
        }
    }

    #[test]
    fn of_a_counter_the_bad_cells_alone_are_left_out() {
        let cells =
            r#""c":{"a#1":3,"a":1,"a#01":1,"b#1":-1,"b#2":2.0,"b#3":18446744073709551616,"b#4":null}"#;
        let (message, bad) = read(&push("", cells)).unwrap();
        assert_eq!(message, Message::parse(&push("", GOOD_COUNTER)).unwrap());
        assert_eq!(bad.unwrap().count, 6);
    }

    #[test]
    fn an_address_that_no_frame_could_pass_on_is_a_bad_entry() {
        let addr = "x".repeat(60_000);
        let (message, bad) =
            read(&push(&format!(r#""b":{{"addr":"{addr}","incarnation":1,"status":"alive"}}"#), "")).unwrap();
        assert_eq!(message, Message::parse(&push("", "")).unwrap());
        assert!(bad.unwrap().first.len() <= DESCRIPTION_BYTES_MAX);
    }

    #[test]
    fn what_is_no_pushed_document_is_refused_whole() {
        for text in [
            "",
            "{",
            "[]",
            r#"{"type":"later"}"#,
            r#"{"type":"state_push"}"#,
            r#"{"type":"state_push","state":7}"#,
            r#"{"type":"state_push","state":{"members":[]}}"#,
            r#"{"type":"probe"}"#,
        ] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
