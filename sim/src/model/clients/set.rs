//! Whether what clients added and read can be explained by one set that only grows.
//!
//! In any order that explains the history, what reads return grows. So reads are taken by size, each after the additions that it
//! is the first to see, and every call takes place as early as those before it allow. A call that would have to take place after
//! its answer cannot be explained by any order.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Anomaly, Entry, Names, Reply, moment};
use crate::model::ordering::{Gather, OrderByKey};

/// How far the order has come.
#[derive(Clone, Copy)]
struct Latest<'h> {
    /// The call that was asked last: whatever comes next takes place then at the earliest.
    call: Option<&'h Entry>,
    /// A read that saw everything so far, and nothing else.
    read: Option<&'h Entry>,
}

/// Holds the calls about one set against each other.
pub(super) fn check(operations: &[&Entry], name: Names<'_>) -> Result<(), Box<Anomaly>> {
    // Something that is gone says more than two reads that no order explains.
    order(operations, name).map_err(|found| first_loss(operations, name).unwrap_or(found))
}

/// The first read that lacks what somebody had been told before it was asked.
fn first_loss(operations: &[&Entry], name: Names<'_>) -> Option<Box<Anomaly>> {
    // The call that first told anybody of each value. A read that lacks none costs no more than its own size.
    let mut told: Vec<&Entry> = operations.iter().copied().filter(|call| !call.was_refused()).collect();
    told.order_by_key(|call| call.ended());
    let (mut seen, mut known) = (BTreeSet::new(), Vec::new());
    for call in told {
        let all = added(call).into_iter().chain(values(call).into_iter().flatten().copied());
        known.extend(all.filter(|value| seen.insert(*value)).map(|value| (call.ended(), value, call)));
    }
    let lost = |read: &Entry| {
        let there = values(read)?;
        let mut before = known.iter().take_while(|(ended, ..)| *ended < read.asked);
        before.find(|(_, value, _)| !there.contains(value)).copied()
    };
    let mut reads: Vec<&Entry> = operations.iter().copied().filter(|read| values(read).is_some()).collect();
    reads.order_by_key(|read| read.ended());
    let (read, (ended, value, call)) = reads.into_iter().find_map(|read| Some((read, lost(read)?)))?;
    let how = if added(call).is_some() { "it had been added" } else { "a client had read it" };
    Some(lacks(read, call, value, format!("{how} on {} by {}", name(call.host), moment(ended)), name))
}

/// Finds an order that explains the calls.
fn order(operations: &[&Entry], name: Names<'_>) -> Result<(), Box<Anomaly>> {
    let took_part = operations.iter().copied().filter(|operation| !operation.was_refused());
    let mut unseen: BTreeMap<u64, &Entry> = took_part.filter_map(|add| Some((added(add)?, add))).gather();
    let mut reads: Vec<(&Entry, &BTreeSet<u64>)> =
        operations.iter().filter_map(|read| Some((*read, values(read)?))).collect();
    reads.order_by_key(|(read, values)| (values.len(), read.asked));
    let mut latest = Latest { call: None, read: None };
    let mut known: &BTreeSet<u64> = &BTreeSet::new();
    for alike in reads.chunk_by(|(_, one), (_, other)| one.len() == other.len()) {
        let (first, values) = alike[0];
        if let Some((other, _)) = alike.iter().find(|(_, other)| *other != values) {
            return Err(apart(first, other, name));
        }
        if let Some(other) = latest.read.filter(|_| !known.is_subset(values)) {
            return Err(apart(other, first, name));
        }
        let before = latest;
        for value in values.difference(known) {
            let Some(add) = unseen.remove(value) else {
                return Err(unknown(first, *value, name));
            };
            place(add, before, &mut latest, name)?;
        }
        latest.read = Some(first);
        let before = latest;
        for (read, _) in alike {
            place(read, before, &mut latest, name)?;
        }
        known = values;
    }
    // What no read has seen was added after the last of them.
    let before = latest;
    unseen.into_values().try_for_each(|add| place(add, before, &mut latest, name))
}

/// Puts a call into the order, after what came `before` it.
fn place<'h>(
    call: &'h Entry,
    before: Latest<'h>,
    latest: &mut Latest<'h>,
    name: Names<'_>,
) -> Result<(), Box<Anomaly>> {
    if let Some(earlier) = before.call.filter(|earlier| call.ended() < earlier.asked) {
        return Err(contradiction(call, earlier, before.read, name));
    }
    if latest.call.is_none_or(|last| call.asked > last.asked) {
        latest.call = Some(call);
    }
    Ok(())
}

/// A call was over before one was asked that has to come first.
fn contradiction(over: &Entry, first: &Entry, read: Option<&Entry>, name: Names<'_>) -> Box<Anomaly> {
    let by = format!("on {} by {}", name(over.host), moment(over.ended()));
    match (added(over), added(first)) {
        // A read lacks what had been added.
        (Some(value), None) => lacks(first, over, value, format!("it had been added {by}"), name),
        // The same, seen by what else the read has.
        (Some(value), Some(newer)) => {
            let but = format!("it had been added {by}, before anybody asked for {newer} to be");
            lacks(read.unwrap_or(first), over, value, but, name)
        }
        // A read lacks what another had seen.
        (None, None) => {
            let lost = values(over).and_then(|all| all.difference(values(first)?).next());
            lacks(first, over, lost.copied().unwrap_or_default(), format!("a client had read it {by}"), name)
        }
        (None, Some(value)) => unknown(over, value, name),
    }
}

/// `earlier` is the operation that had added or seen the value.
fn lacks(read: &Entry, earlier: &Entry, value: u64, but: String, name: Names<'_>) -> Box<Anomaly> {
    Box::new(Anomaly {
        key: read.op.key(),
        at: read.asked,
        hosts: BTreeSet::from([read.host]),
        operations: vec![read.id(), earlier.id()],
        fact: format!(
            "{value} is not in the set that a client reads on {}, asked at {}",
            name(read.host),
            moment(read.asked)
        ),
        but,
    })
}

fn unknown(read: &Entry, value: u64, name: Names<'_>) -> Box<Anomaly> {
    Box::new(Anomaly {
        key: read.op.key(),
        at: read.asked,
        hosts: BTreeSet::from([read.host]),
        operations: vec![read.id()],
        fact: format!("{value} is in the set that a client reads on {}", name(read.host)),
        but: "no client had added it by then, or the request was refused".to_owned(),
    })
}

/// Each of two reads has something that the other lacks.
fn apart(one: &Entry, other: &Entry, name: Names<'_>) -> Box<Anomaly> {
    let only = |here: &Entry, there: &Entry| {
        let only = values(here).and_then(|all| all.difference(values(there)?).next());
        only.copied().unwrap_or_default()
    };
    let (here, there) = (only(one, other), only(other, one));
    Box::new(Anomaly {
        key: one.op.key(),
        at: one.asked.max(other.asked),
        hosts: BTreeSet::from([one.host, other.host]),
        operations: vec![one.id(), other.id()],
        fact: format!("a client on {} reads {here} and not {there}", name(one.host)),
        but: format!("another on {} reads {there} and not {here}", name(other.host)),
    })
}

const fn added(operation: &Entry) -> Option<u64> {
    operation.op.written()
}

fn values(operation: &Entry) -> Option<&BTreeSet<u64>> {
    if let Some((_, Reply::Values(values))) = &operation.reply { Some(values) } else { None }
}
