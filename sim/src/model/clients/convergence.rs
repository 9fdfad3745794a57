//! Whether nodes that may differ for a while agree in the end.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::HostIx;

use super::history::{Anomaly, Entry, Reply, by_key, found, moment};
use super::register::said;
use crate::model::ordering::Gather;

/// Holds what every node answered once writes had stopped against what the others answered, and against what was acknowledged.
pub(super) fn converged(
    history: &[Entry],
    last: &[Entry],
    name: &dyn Fn(HostIx) -> String,
) -> Result<(), Box<Anomaly>> {
    let by_key = by_key(history);
    let mut first: BTreeMap<u64, &Entry> = BTreeMap::new();
    for read in last {
        let Some((_, answer)) = read.reply.as_ref().filter(|_| !read.was_refused()) else { continue };
        let key = read.op.key();
        let history = by_key.get(&key).map_or(&[][..], Vec::as_slice);
        if let Some(write) = history.iter().copied().find(|write| is_lost(write, answer)) {
            let Some(value) = write.op.written() else { continue };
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
        if let Some((_, before)) = other.reply.as_ref().filter(|(_, before)| before != answer) {
            return Err(found(
                &[other, read],
                format!("clients read {} from key {key} on {}", told(before), name(other.host)),
                format!("they read {} on {}", told(answer), name(read.host)),
            ));
        }
    }
    Ok(())
}

/// Whether every value that was ever read is one that a client has sent. A read may be stale, but not made up.
pub(super) fn nothing_invented(
    history: &[Entry],
    name: &dyn Fn(HostIx) -> String,
) -> Result<(), Box<Anomaly>> {
    let sent: BTreeSet<(u64, u64)> =
        history.iter().filter_map(|it| Some((it.op.key(), it.op.written()?))).gather();

    for read in history {
        let key = read.op.key();
        let is_invented = |value: &&u64| !sent.contains(&(key, **value));
        let invented = match read.served() {
            Some(Reply::Value(value)) => value.iter().find(is_invented),
            Some(Reply::Values(values)) => values.iter().find(is_invented),
            Some(Reply::List(values)) => values.iter().find(is_invented),
            _ => None,
        };

        if let Some(value) = invented {
            let fact = format!("a client reads {value} from key {key} {}", read.place(name));
            return Err(found(&[read], fact, "no client wrote it".to_owned()));
        }
    }
    Ok(())
}

/// Whether no register is back at a value that was overwritten.
///
/// Nodes may order two writes either way if neither knew of the other. But a node that had acknowledged or shown a value knew it,
/// so a write that it acknowledges later has to win.
pub(super) fn kept_order(
    history: &[Entry],
    last: &[Entry],
    name: &dyn Fn(HostIx) -> String,
) -> Result<(), Box<Anomaly>> {
    let mut by_key = by_key(history);
    for read in last {
        let Some((_, Reply::Value(Some(value)))) = read.reply else { continue };
        let key = read.op.key();
        let mut known: BTreeMap<HostIx, &Entry> = BTreeMap::new();
        // All nodes give the same answer, so one of them stands for its key.
        for call in by_key.remove(&key).unwrap_or_default() {
            let (shown, is_write) = match (call.op.written(), &call.reply) {
                (Some(written), Some(_)) if !call.was_refused() => (written, true),
                (None, Some((_, Reply::Value(Some(read))))) => (*read, false),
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
fn is_lost(write: &Entry, reply: &Reply) -> bool {
    let Some(value) = write.op.written().filter(|_| write.has_written()) else { return false };
    if let Reply::Values(read) = reply { !read.contains(&value) } else { *reply == Reply::Value(None) }
}

/// A value that nobody can have written.
fn invented(history: &[&Entry], reply: &Reply) -> Option<u64> {
    let written: BTreeSet<u64> =
        history.iter().filter(|write| !write.was_refused()).filter_map(|write| write.op.written()).collect();
    if let Reply::Values(values) = reply {
        return values.difference(&written).next().copied();
    }
    if let Reply::Value(value) = reply { value.filter(|value| !written.contains(value)) } else { None }
}

fn told(reply: &Reply) -> String {
    if let Reply::Values(values) = reply {
        return format!("{} values", values.len());
    }
    said(if let Reply::Value(value) = reply { *value } else { None })
}
