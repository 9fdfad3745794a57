//! What a driver reads and writes: one line of JSON for each operation, and one for its reply.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::history::{Op, Reply};
use crate::model::scenario::Workload;

/// How many characters of a bad line an error quotes.
const QUOTED_MAX: usize = 200;

/// The line for an operation, without a line break.
pub fn request_line(op: &Op) -> String {
    serde_json::to_string(op).expect("an operation has only numbers and lists")
}

/// Reads a driver's reply to `op`.
///
/// # Errors
/// A sentence with the request, the line and what was expected.
pub fn parse_reply(workload: Workload, op: &Op, line: &str) -> Result<Reply, String> {
    parse(workload, op, line).map_err(|expected| {
        let line = line.trim();
        let quoted: String = line.chars().take(QUOTED_MAX).collect();
        let more = if quoted.len() < line.len() { "…" } else { "" };
        format!(
            "expected {expected}; the reply to {} is `{}{more}`",
            request_line(op),
            crate::model::text::inert::line(&quoted)
        )
    })
}

fn parse(workload: Workload, op: &Op, line: &str) -> Result<Reply, String> {
    let fields: Map<String, Value> =
        serde_json::from_str(line).map_err(|_| r#"one JSON object, such as {"status":"done"}"#)?;
    if fields.keys().any(|key| !["status", "value", "error"].contains(&key.as_str())) {
        return Err(r#"no fields but "status", "value" and "error""#.to_owned());
    }
    if fields.get("error").is_some_and(|error| !error.is_string() && !error.is_null()) {
        return Err(r#"text in "error""#.to_owned());
    }
    match fields.get("status").and_then(Value::as_str) {
        Some("done") => {
            served(workload, op, fields.get("value")).map_err(|what| format!(r#"a "value" with {what}"#))
        }
        Some("refused") => Ok(Reply::Refused),
        Some("unknown") => Ok(Reply::Unknown),
        _ => Err(r#"a "status" of "done", "refused" or "unknown""#.to_owned()),
    }
}

/// A value that is absent is not null: a driver that forgets it must not look like a system that lost data.
fn typed<T: DeserializeOwned>(value: Option<&Value>) -> Option<T> {
    T::deserialize(value?).ok()
}

fn served(workload: Workload, op: &Op, value: Option<&Value>) -> Result<Reply, &'static str> {
    let condition = || typed(value).map(|held| if held { Reply::Done } else { Reply::Rejected });
    match op {
        Op::Write { .. } | Op::Add { .. } | Op::Append { .. } | Op::Enqueue { .. } => Ok(Reply::Done),
        Op::Release { .. } => Ok(condition().unwrap_or(Reply::Done)),
        Op::Cas { .. } => condition().ok_or("true, or false on a mismatch"),
        Op::Transfer { .. } => condition().ok_or("true, or false for insufficient funds"),
        Op::Read { .. } => {
            typed(value).map(Reply::Value).ok_or("a whole number, or null if the key has none")
        }
        Op::Dequeue => typed(value).map(Reply::Value).ok_or("a whole number, or null if the queue is empty"),
        Op::Acquire { .. } => typed::<Option<u64>>(value)
            .map(|token| token.map_or(Reply::Rejected, Reply::Token))
            .ok_or("the token as a whole number, or null if the lock is busy"),
        Op::ReadAll if workload == Workload::Bank => {
            typed(value).map(Reply::Balances).ok_or("a list of whole numbers, one for each account")
        }
        Op::ReadAll if workload == Workload::Set => {
            typed(value).map(Reply::Values).ok_or("a list of whole numbers")
        }
        Op::ReadAll => typed(value).map(Reply::List).ok_or("a list of whole numbers, oldest first"),
        Op::Txn { .. } => typed(value)
            .map(Reply::Lists)
            .filter(|reply| workload.fits(op, reply))
            .ok_or("a list that has one list of whole numbers for each read"),
    }
}
