//! Assertions, as the SDKs of Antithesis write them: an object of JSON a line, protocol 1.1.0.
//!
//! Absent: guidance, and the SDKs' native library, which brings coverage.

use firedrill::orchestrator::{Assertion, Fragment};
use serde::Deserialize;
use serde_json::Value;

use super::abridged::Abridged;
use crate::fs::ASSERTIONS;

/// How much of a line or of its details a message quotes.
const QUOTED_MAX: usize = 500;
/// A longer message is data rather than a name, and only its start is kept.
const NAME_BYTES_MAX: usize = 4_096;

/// What tells programs where to write.
pub(super) fn variables() -> [(String, String); 2] {
    let directory = ASSERTIONS.rsplit_once('/').unwrap_or_default().0;
    [("ANTITHESIS_OUTPUT_DIR", directory), ("ANTITHESIS_SDK_LOCAL_OUTPUT", ASSERTIONS)]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
}

#[derive(Deserialize)]
struct Record {
    message: String,
    assert_type: Type,
    condition: Option<bool>,
    hit: Option<bool>,
    must_hit: Option<bool>,
    #[serde(default)]
    details: Value,
    #[serde(default)]
    location: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Type {
    Always,
    Sometimes,
    Reachability,
}

pub(super) fn quoted(text: &str) -> String {
    text.char_indices()
        .nth(QUOTED_MAX)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// The assertions in a line. Other records of the SDKs have none.
///
/// # Errors
/// Why it is no record. It may have been an assertion that failed.
pub(super) fn parse(line: &str) -> Result<Vec<Assertion>, String> {
    let read = |value: serde_json::Result<Abridged>| match value.map_err(|error| error.to_string())?.0 {
        Value::Object(mut record) if record.contains_key("antithesis_assert") => {
            let record = serde_json::from_value(record["antithesis_assert"].take());
            assertion(record.map_err(|error| error.to_string())?).map(Some)
        }
        // The SDKs send events under any name.
        Value::Object(record)
            if record.len() == 1 && record.values().all(|it| it.get("assert_type").is_none()) =>
        {
            Ok(None)
        }
        Value::Object(_)
        | Value::Null
        | Value::Bool(_)
        | Value::Number(_)
        | Value::String(_)
        | Value::Array(_) => Err("it is no object with the one key \"antithesis_assert\"".to_owned()),
    };
    let records =
        serde_json::Deserializer::from_str(line).into_iter().map(read).filter_map(Result::transpose);
    records.collect::<Result<_, _>>().map_err(|why| format!("{}: {why}", quoted(line)))
}

/// What the start of a record shows.
pub(super) fn fragment(start: &str) -> Fragment {
    let text: String = start.split_whitespace().collect();
    let is_harmless = text.contains(r#""hit":false"#) || text.contains(r#""assert_type":"sometimes""#);
    let is_unreachable =
        text.contains(r#""assert_type":"reachability""#) && text.contains(r#""must_hit":false"#);

    let suggests_failure = !is_harmless && (is_unreachable || text.contains(r#""condition":false"#));
    Fragment { quoted: quoted(start), suggests_failure }
}

fn assertion(
    Record { message, assert_type, condition, hit, must_hit, details, location }: Record,
) -> Result<Assertion, String> {
    let (required, condition) = (must_hit.unwrap_or(true), condition.ok_or("missing field `condition`"));
    let holds = match assert_type {
        _ if hit == Some(false) => None,
        Type::Always => Some(condition?),
        Type::Sometimes => condition?.then_some(true),
        Type::Reachability => Some(required),
    };
    let mut circumstances = String::new();
    if let Some(file) = location["file"].as_str() {
        circumstances += &format!(" at {}", file.rsplit("/_cwd/").next().unwrap_or(file));
        circumstances.extend(location["begin_line"].as_u64().map(|line| format!(":{line}")));
    }
    circumstances.extend(location["function"].as_str().map(|function| format!(" in {function}")));
    if !details.is_null() && details.as_object().is_none_or(|details| !details.is_empty()) {
        circumstances += &format!(", with {}", quoted(&details.to_string()));
    }

    let name = if message.len() > NAME_BYTES_MAX { quoted(&message) } else { message };
    Ok(Assertion {
        name,
        holds,
        required,
        is_sometimes: matches!(assert_type, Type::Sometimes),
        circumstances,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn record(fields: &str) -> String {
        format!(r#"{{"antithesis_assert":{{"message":"m","assert_type":{fields}}}}}"#)
    }

    #[test]
    fn each_kind_has_the_meaning_that_the_sdks_give_it() {
        for (fields, holds, required) in [
            (r#""always","condition":true"#, Some(true), true),
            (r#""always","condition":false,"must_hit":false"#, Some(false), false),
            (r#""always","condition":false,"hit":false"#, None, true),
            (r#""sometimes","condition":false"#, None, true),
            (r#""sometimes","condition":true"#, Some(true), true),
            (r#""reachability""#, Some(true), true),
            (r#""reachability","must_hit":false"#, Some(false), false),
            (r#""reachability","must_hit":false,"hit":false"#, None, false),
        ] {
            let read = parse(&record(fields)).unwrap().remove(0);
            assert_eq!((read.holds, read.required), (holds, required), "{fields}");
        }
    }

    #[test]
    fn what_may_have_been_an_assertion_is_never_passed_over() {
        let misspelt = record(r#""always","condition":false"#).replace("antithesis_assert", "assert");
        for line in [
            &record(r#""always""#),
            &record(r#""alwys""#),
            &misspelt,
            r#"{"message":"m","condition":false}"#,
            "{",
            "3",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
        for line in ["", r#"{"antithesis_setup":{"status":"complete"}}"#, r#"{"my event":{}}"#] {
            assert_eq!(parse(line), Ok(Vec::new()));
        }
        assert_eq!(parse(&record(r#""reachability""#).repeat(2)).unwrap().len(), 2);
    }

    proptest! {
        #[test]
        fn a_failure_with_garbage_in_it_is_not_lost(at in 0..80_usize, garbage in "\\PC{0,4}") {
            let mut line = record(r#""always","condition":false"#);
            line.insert_str(at.min(line.len()), &garbage);
            if let Ok(read) = parse(&line) {
                prop_assert_eq!(read[0].holds, Some(false));
            }
        }
    }
}
