//! Histories for other checkers. Times are in nanoseconds.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::history::{Entry, Op, Reply, TxnStep};
use super::workload::History;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::Workload;

/// For Elle and Jepsen's own checkers: a map a line, each operation as it was invoked and as it ended.
pub(crate) fn edn(history: &History) -> String {
    // Requests come before replies of the same moment: both are under way then.
    let mut lines = Vec::new();
    for entry in &history.entries {
        lines.push((entry.asked, None, entry));
        lines.extend(entry.reply.iter().map(|(at, reply)| (*at, Some(reply), entry)));
    }
    lines.order_by_key(|(at, reply, entry)| (*at, reply.is_some(), entry.client));

    // Jepsen pairs each invocation with a completion, which is `:info` if the outcome is unknown. These
    // come last: such an operation may take effect at any time, and its process invokes no other.
    let end = lines.last().map(|(at, ..)| *at);
    for entry in history.entries.iter().filter(|entry| entry.reply.is_none()) {
        lines.extend(end.map(|end| (end, Some(&Reply::Unknown), entry)));
    }

    let mut text = String::new();
    for (ix, (at, reply, entry)) in lines.into_iter().enumerate() {
        let kind = match reply {
            None => "invoke",
            Some(Reply::Refused | Reply::Rejected) => "fail",
            // Jepsen would take nil for an element.
            Some(Reply::Value(None)) if entry.op == Op::Dequeue => "fail",
            Some(Reply::Unknown) => "info",
            Some(_) => "ok",
        };
        let (function, value) = function(history.workload, &entry.op, reply);
        // Writing to a string never fails.
        let _ = writeln!(
            text,
            "{{:index {ix}, :time {}, :type :{kind}, :process {}, :f :{function}, :value {value}}}",
            at.as_micros() * 1_000,
            entry.client,
        );
    }
    text
}

/// `:f` and `:value`.
fn function(workload: Workload, op: &Op, reply: Option<&Reply>) -> (&'static str, String) {
    let read = match reply {
        Some(Reply::Value(Some(value)) | Reply::Token(value)) => value.to_string(),
        Some(Reply::Values(values)) => format!("#{{{}}}", spaced(values)),
        Some(Reply::List(list)) => vector(list),
        Some(Reply::Balances(all)) => {
            format!("{{{}}}", spaced(all.iter().enumerate().map(|(ix, it)| format!("{ix} {it}"))))
        }
        _ => "nil".to_owned(),
    };
    match op {
        Op::Write { key, value } => ("txn", format!("[[:w {key} {value}]]")),
        Op::Read { key } => ("txn", format!("[[:r {key} {read}]]")),
        Op::Cas { key, from, to } if reply == Some(&Reply::Done) => {
            ("txn", format!("[[:r {key} {from}] [:w {key} {to}]]"))
        }
        Op::Cas { key, to, .. } => ("txn", format!("[[:r {key} nil] [:w {key} {to}]]")),
        Op::Add { value } => ("add", value.to_string()),
        Op::Append { value } => ("txn", format!("[[:append 0 {value}]]")),
        Op::ReadAll if workload == Workload::Log => ("txn", format!("[[:r 0 {read}]]")),
        Op::ReadAll => ("read", read),
        Op::Enqueue { value } => ("enqueue", value.to_string()),
        Op::Dequeue => ("dequeue", read),
        Op::Transfer { from, to, amount } => {
            ("transfer", format!("{{:from {from}, :to {to}, :amount {amount}}}"))
        }
        Op::Acquire { key } => ("acquire", format!("[{key} {read}]")),
        Op::Release { key, token } => ("release", format!("[{key} {token}]")),
        Op::Txn { steps } => {
            let mut lists = if let Some(Reply::Lists(lists)) = reply { lists.iter() } else { [].iter() };
            let step = |step: &TxnStep| match step {
                TxnStep::Append { key, value } => format!("[:append {key} {value}]"),
                TxnStep::Read { key } => {
                    format!("[:r {key} {}]", lists.next().map_or("nil".to_owned(), vector))
                }
            };
            ("txn", vector(steps.iter().map(step)))
        }
    }
}

fn spaced(items: impl IntoIterator<Item: ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(" ")
}

fn vector(items: impl IntoIterator<Item: ToString>) -> String {
    format!("[{}]", spaced(items))
}

/// For Porcupine: an array that decodes into its `[]Operation`. An unknown operation returns at the end of time.
pub(crate) fn json(history: &History) -> String {
    let operation = |entry: &Entry| {
        let (op, key) = (&entry.op, entry.op.key());
        // The released format has the same two inputs for registers and sets.
        let input = match op.written() {
            _ if !history.workload.is_register_or_set() => json!(op),
            Some(value) => json!({ "op": "write", "key": key, "value": value }),
            None => json!({ "op": "read", "key": key }),
        };
        let is_conditional = matches!(op, Op::Cas { .. } | Op::Transfer { .. } | Op::Release { .. });
        let output = match entry.served() {
            Some(reply) if is_conditional => json!(*reply == Reply::Done),
            Some(Reply::Value(value)) => json!(value),
            Some(Reply::Values(values)) => json!(values),
            Some(Reply::List(list)) => json!(list),
            Some(Reply::Lists(lists)) => json!(lists),
            Some(Reply::Balances(balances)) => json!(balances),
            Some(Reply::Token(token)) => json!(token),
            Some(Reply::Done | Reply::Rejected | Reply::Refused | Reply::Unknown) | None => Value::Null,
        };
        let ended = entry.reply.as_ref().and_then(|(at, _)| i64::try_from(at.as_micros() * 1_000).ok());
        json!({
            "ClientId": entry.client,
            "Input": input,
            "Call": entry.asked.as_micros() * 1_000,
            "Output": output,
            "Return": ended.unwrap_or(i64::MAX),
        })
    };
    // Whoever got no answer to a read has learned nothing.
    let took_part = |entry: &&Entry| !entry.was_refused() && (entry.reply.is_some() || !entry.op.is_read());
    let all: Vec<Value> = history.entries.iter().filter(took_part).map(operation).collect();
    format!("{:#}\n", Value::Array(all))
}
