//! Whether what clients read and wrote can be explained by one register.
//!
//! Every value is written once, so each read names the write that it saw. A value and everybody who saw it stand together in any
//! order that explains the history. Of two values, one comes first if any call about it had ended before some call about the
//! other began; no order explains a history in which each comes before the other. That this is all there is to check is due to
//! Gibbons and Korach, "Testing Shared Memories" (1997).

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::{HostIx, Instant};

use super::history::{Anomaly, Entry, Reply, moment};

/// A value, with the calls that decide when it was there.
#[derive(Debug, Clone, Copy)]
struct Value<'h> {
    value: Option<u64>,
    write: Option<&'h Entry>,
    /// The end of the call that ended first: the value was there by then. None is before everything.
    there_by: Option<Instant>,
    first: Option<&'h Entry>,
    /// The beginning of the call that began last: it was still there.
    there_at: Option<Instant>,
    last: Option<&'h Entry>,
}

/// Holds the calls about one key against each other.
pub(super) fn check(operations: &[&Entry], name: &dyn Fn(HostIx) -> String) -> Result<(), Box<Anomaly>> {
    // Before anything is written there is nothing, and everybody knows.
    let nothing = Value { value: None, write: None, there_by: None, first: None, there_at: None, last: None };
    let mut values = BTreeMap::from([(None, nothing)]);
    for operation in operations {
        if let Some(value) = operation.op.written() {
            let (ended, asked) = (operation.ended(), operation.asked);
            let there = Value {
                value: Some(value),
                write: Some(operation),
                there_by: Some(ended),
                first: Some(operation),
                there_at: Some(asked),
                last: Some(operation),
            };
            values.insert(Some(value), there);
        }
    }
    for &operation in operations {
        let Some((ended, Reply::Value(read))) = &operation.reply else { continue };
        let Some(value) = values.get_mut(read) else {
            return Err(alone(operation, *read, "nobody wrote it", name));
        };
        if value.write.is_some_and(Entry::was_refused) {
            return Err(alone(operation, *read, "its write was refused", name));
        }
        if value.write.is_some_and(|write| *ended < write.asked) {
            return Err(alone(operation, *read, "its write had not been invoked yet", name));
        }
        if Some(*ended) < value.there_by {
            (value.there_by, value.first) = (Some(*ended), Some(operation));
        }
        if Some(operation.asked) > value.there_at {
            (value.there_at, value.last) = (Some(operation.asked), Some(operation));
        }
    }
    // Who was refused wrote nothing.
    let mut values: Vec<Value<'_>> =
        values.into_values().filter(|value| !value.write.is_some_and(Entry::was_refused)).collect();
    values.sort_by_key(|value| value.there_by);
    // Those seen over a stretch of time exclude each other; those that came and went in a moment must not lie within one.
    let lasting: Vec<Value<'_>> =
        values.iter().copied().filter(|value| value.there_by < value.there_at).collect();
    for pair in lasting.windows(2) {
        if pair[1].there_by < pair[0].there_at {
            return Err(contradiction(pair[0], pair[1], operations, name));
        }
    }
    for brief in values.iter().filter(|value| value.there_by >= value.there_at) {
        let before = lasting.partition_point(|lasting| lasting.there_by < brief.there_at);
        if let Some(lasting) = before.checked_sub(1).map(|ix| lasting[ix])
            && brief.there_by < lasting.there_at
        {
            return Err(contradiction(lasting, *brief, operations, name));
        }
    }
    Ok(())
}

/// Each of the two was there before the other.
fn contradiction(
    one: Value<'_>,
    other: Value<'_>,
    operations: &[&Entry],
    name: &dyn Fn(HostIx) -> String,
) -> Box<Anomaly> {
    // An old value has come back. Nothing is older than anything. Of two that were written at the same time, the last answer shows it.
    let precedes = |one: &Value<'_>, other: &Value<'_>| {
        one.write.zip(other.write).is_some_and(|(one, other)| one.ended() < other.asked)
    };
    let is_older = one.value.is_none()
        || other.value.is_some()
            && (precedes(&one, &other) || !precedes(&other, &one) && one.there_at >= other.there_at);
    let (back, newer) = if is_older { (one, other) } else { (other, one) };
    let (Some(last), Some(seen)) = (back.last, newer.first) else {
        unreachable!("somebody saw the old value again, and somebody the newer one")
    };
    // The first answer that was too old says more than the last one.
    let reads_it =
        |read: &&Entry| matches!(&read.reply, Some((_, Reply::Value(value))) if *value == back.value);
    let too_old = operations.iter().copied().filter(reads_it).filter(|read| read.asked > seen.ended());
    let read = too_old.min_by_key(|read| read.asked).unwrap_or(last);
    let key = read.op.key();
    let how = if seen.op.written().is_some() { "written" } else { "read" };
    let relation = if back.value.is_some() { ", which replaced it," } else { "" };
    Box::new(Anomaly {
        key: read.op.key(),
        at: read.asked,
        hosts: BTreeSet::from([read.host, seen.host]),
        operations: vec![read.id(), seen.id()],
        fact: format!(
            "a client that asked at {} reads {} from key {key} on {}",
            moment(read.asked),
            said(back.value),
            name(read.host)
        ),
        but: format!(
            "{}{relation} had been {how} on {} by {}",
            said(newer.value),
            name(seen.host),
            moment(seen.ended())
        ),
    })
}

fn alone(read: &Entry, value: Option<u64>, but: &str, name: &dyn Fn(HostIx) -> String) -> Box<Anomaly> {
    Box::new(Anomaly {
        key: read.op.key(),
        at: read.asked,
        hosts: BTreeSet::from([read.host]),
        operations: vec![read.id()],
        fact: format!("a client reads {} from key {} on {}", said(value), read.op.key(), name(read.host)),
        but: but.to_owned(),
    })
}

pub(super) fn said(value: Option<u64>) -> String {
    value.map_or_else(|| "nothing".to_owned(), |value| value.to_string())
}
