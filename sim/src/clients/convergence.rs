//! Whether nodes that may differ for a while agree in the end.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::HostIx;

use super::history::{Answer, Call, Contradiction, Operation, by_key};
use super::register::{moment, said};

/// Holds what every node answered once writes had stopped against what the others answered, and against what was acknowledged.
pub fn converged(
    history: &[Operation],
    last: &[Operation],
    name: &dyn Fn(HostIx) -> String,
) -> Result<(), Box<Contradiction>> {
    let by_key = by_key(history);
    let mut first: BTreeMap<u64, &Operation> = BTreeMap::new();
    for read in last {
        let Some((_, answer)) = read.answer.as_ref().filter(|_| !read.was_refused()) else { continue };
        let key = read.call.key();
        let history = by_key.get(&key).map_or(&[][..], Vec::as_slice);
        if let Some(write) = history.iter().copied().find(|write| is_lost(write, key, answer)) {
            let Call::Write(_, value) = write.call else { continue };
            return Err(found(
                &[read, write],
                format!("{} is missing on {}, where a client reads {}", value, name(read.host), told(answer)),
                format!("{} had acknowledged it by {}", name(write.host), moment(write.ended())),
            ));
        }
        if let Some(value) = invented(history, answer) {
            let fact = format!("clients read {value} from key {key} on {}", name(read.host));
            return Err(found(&[read], fact, "no client wrote it, or its write was refused".to_owned()));
        }
        let other = *first.entry(key).or_insert(read);
        if let Some((_, before)) = other.answer.as_ref().filter(|(_, before)| before != answer) {
            return Err(found(
                &[other, read],
                format!("clients read {} from key {key} on {}", told(before), name(other.host)),
                format!("they read {} on {}", told(answer), name(read.host)),
            ));
        }
    }
    Ok(())
}

/// Whether no register is back at a value that was overwritten.
///
/// Nodes may order two writes either way if neither knew of the other. But a node that had acknowledged or shown a value knew it,
/// so a write that it acknowledges later has to win.
pub(crate) fn kept_order(
    history: &[Operation],
    last: &[Operation],
    name: &dyn Fn(HostIx) -> String,
) -> Result<(), Box<Contradiction>> {
    let mut by_key = by_key(history);
    for read in last {
        let Some((_, Answer::Value(Some(value)))) = read.answer else { continue };
        let key = read.call.key();
        let mut known: BTreeMap<HostIx, &Operation> = BTreeMap::new();
        // All nodes give the same answer, so one of them stands for its key.
        for call in by_key.remove(&key).unwrap_or_default() {
            let (shown, is_write) = match (call.call, &call.answer) {
                (Call::Write(_, written), Some(_)) if !call.was_refused() => (written, true),
                (Call::Read(_), Some((_, Answer::Value(Some(read))))) => (*read, false),
                _ => continue,
            };
            if shown == value {
                known.entry(call.host).or_insert(call);
            } else if let Some(before) =
                known.get(&call.host).filter(|it| is_write && it.ended() < call.asked)
            {
                let (host, had, acknowledged) =
                    (name(call.host), moment(before.ended()), moment(call.ended()));
                return Err(found(
                    &[read, call],
                    format!("key {key} is back at {value} on {}", name(read.host)),
                    format!(
                        "{host} had that value by {had}, and acknowledged {shown} in its place by {acknowledged}"
                    ),
                ));
            }
        }
    }
    Ok(())
}

/// Whether an answer lacks what had been acknowledged. A register may have been overwritten, but never with nothing.
fn is_lost(write: &Operation, key: u64, answer: &Answer) -> bool {
    let Call::Write(written, value) = write.call else { return false };
    let is_acknowledged = write.answer.is_some() && !write.was_refused();
    is_acknowledged
        && written == key
        && match answer {
            Answer::Value(read) => read.is_none(),
            Answer::Values(read) => !read.contains(&value),
            Answer::Written | Answer::Refused | Answer::Unknown => false,
        }
}

/// A value that nobody can have written.
fn invented(history: &[&Operation], answer: &Answer) -> Option<u64> {
    let written = |write: &&Operation| match write.call {
        Call::Write(_, value) if !write.was_refused() => Some(value),
        Call::Write(..) | Call::Read(_) => None,
    };
    let written: BTreeSet<u64> = history.iter().filter_map(written).collect();
    let wrote = |value: u64| written.contains(&value);
    match answer {
        Answer::Value(value) => value.filter(|value| !wrote(*value)),
        Answer::Values(values) => values.iter().copied().find(|value| !wrote(*value)),
        Answer::Written | Answer::Refused | Answer::Unknown => None,
    }
}

fn told(answer: &Answer) -> String {
    match answer {
        Answer::Value(value) => said(*value),
        Answer::Values(values) => format!("{} values", values.len()),
        Answer::Written | Answer::Refused | Answer::Unknown => "nothing".to_owned(),
    }
}

fn found(operations: &[&Operation], fact: String, but: String) -> Box<Contradiction> {
    let at = operations.iter().map(|operation| operation.asked).max().unwrap_or_default();
    let key = operations.first().map_or(0, |operation| operation.call.key());
    Box::new(Contradiction {
        key,
        at,
        hosts: operations.iter().map(|operation| operation.host).collect(),
        fact,
        but,
    })
}
