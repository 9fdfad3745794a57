//! Whether appends and reads can be explained by one append-only log for each key.
//!
//! The longest read fixes the order of the appends, and the length of each read fixes its place among them. So there is no
//! search: the history is linearizable if that order agrees with real time.

use std::collections::BTreeMap;

use super::history::{Anomaly, Checked, Entry, Names, Op, Reply, TxnStep, by_key, found, inversion};
use crate::model::ordering::Gather;

pub(super) fn check(history: &[Entry], name: Names<'_>) -> Checked {
    by_key(history).values().try_for_each(|entries| check_key(entries, name))
}

fn check_key(entries: &[&Entry], name: Names<'_>) -> Checked {
    let Some((longest, log)) = reads(entries).max_by_key(|(_, list)| list.len()) else { return Ok(()) };
    let appends = appends(entries);
    let positions = positions(longest, log, &appends, name)?;
    if let Some((read, list)) = reads(entries).find(|(_, list)| !log.starts_with(list)) {
        // A log that lost its tail and grew again diverges too. The loss is the cause.
        for (read, list) in [(read, list), (longest, log)] {
            complete(read, list, &appends, name)?;
        }
        return Err(diverge((read, list), (longest, log), name));
    }
    let rank = |value| positions.get(value).map_or(usize::MAX, |position| 2 * position + 1);
    let ranked = appends.iter().map(|(value, append)| (rank(value), *append));
    let ranked = ranked.chain(reads(entries).map(|(read, list)| (2 * list.len(), read)));
    let Some([(_, earlier), (rank, later)]) = inversion(ranked.collect()) else { return Ok(()) };
    Err(match (earlier.op.written(), later.op.written()) {
        (Some(value), None) => lost(value, later, earlier, name),
        (None, None) => lost(log[rank / 2], later, earlier, name),
        (None, Some(value)) => invented(value, earlier, name),
        (Some(value), Some(_)) if !positions.contains_key(&value) => lost(value, longest, earlier, name),
        (Some(first), Some(second)) => found(
            &[longest, earlier, later],
            format!("{second} comes before {first} in {}", said(longest, name)),
            format!(
                "{first} was appended {}, and {second} later, {}",
                earlier.place(name),
                later.place(name)
            ),
        ),
    })
}

/// Whether the final reads are equal, and have every acknowledged append once, in any order.
pub(super) fn converged(history: &[Entry], last: &[Entry], name: Names<'_>) -> Checked {
    let history = by_key(history);
    for (key, last) in by_key(last) {
        let appends = history.get(&key).map(|entries| appends(entries)).unwrap_or_default();
        reads(&last).try_for_each(|(read, list)| complete(read, list, &appends, name))?;
        if let Some((one, other)) =
            reads(&last).zip(reads(&last).skip(1)).find(|(one, other)| one.1 != other.1)
        {
            return Err(diverge(one, other, name));
        }
    }
    Ok(())
}

/// Each step of each transaction as an operation of its own. That drops atomicity and the order within a transaction.
pub(super) fn split(transactions: &[Entry]) -> Vec<Entry> {
    let mut parts = Vec::new();
    for txn in transactions {
        let mut lists = if let Some(Reply::Lists(lists)) = txn.served() { lists.iter() } else { [].iter() };
        parts.extend(txn.op.steps().iter().filter_map(|step| match *step {
            TxnStep::Append { key, value } => Some(txn.part(Op::Write { key, value }, Reply::Done)),
            TxnStep::Read { key } => Some(txn.part(Op::Read { key }, Reply::List(lists.next()?.clone()))),
        }));
    }
    parts
}

/// Whether the steps of each transaction on one list took effect in their order. Every isolation level promises that.
pub(super) fn check_order_within(transactions: &[Entry], name: Names<'_>) -> Checked {
    let all = split(transactions);
    let by_key = by_key(&all);
    let longest: BTreeMap<u64, Read<'_>> = by_key
        .iter()
        .filter_map(|(key, entries)| Some((*key, reads(entries).max_by_key(|(_, list)| list.len())?)))
        .gather();

    for txn in transactions.iter().filter(|txn| txn.served().is_some()) {
        let steps = split(std::slice::from_ref(txn));
        for (index, first) in steps.iter().enumerate() {
            let Some(longest) = longest.get(&first.op.key()) else { continue };
            let mut later = steps[index + 1..].iter().filter(|step| step.op.key() == first.op.key());
            later.try_for_each(|second| check_pair(first, second, *longest, name))?;
        }
    }
    Ok(())
}

fn check_pair(first: &Entry, second: &Entry, (longest, log): Read<'_>, name: Names<'_>) -> Checked {
    let has = |read, value| reads(&[read]).any(|(_, list)| list.contains(&value));
    let position = |value| log.iter().position(|other| *other == value).unwrap_or(usize::MAX);

    let (fact, but) = match (first.op.written(), second.op.written()) {
        (Some(value), None) if !has(second, value) => (
            format!("{value} is missing from {}", said(second, name)),
            "the same transaction had appended it",
        ),
        (None, Some(value)) if has(first, value) => (
            format!("{value} appears in {}", said(first, name)),
            "the same transaction appends it only later",
        ),
        (Some(one), Some(other)) if position(other) < position(one) => (
            format!("{other} comes before {one} in {}", said(longest, name)),
            "one transaction appended them in the other order",
        ),
        _ => return Ok(()),
    };
    Err(found(&[first], fact, but.to_owned()))
}

type Read<'h> = (&'h Entry, &'h [u64]);
/// The appends that may have taken effect, by value.
type Appends<'h> = BTreeMap<u64, &'h Entry>;

fn reads<'h>(entries: &[&'h Entry]) -> impl Iterator<Item = Read<'h>> {
    entries.iter().filter_map(|read| {
        if let Reply::List(list) = read.served()? { Some((*read, &list[..])) } else { None }
    })
}

fn appends<'h>(entries: &[&'h Entry]) -> Appends<'h> {
    entries.iter().filter(|it| !it.was_refused()).filter_map(|it| Some((it.op.written()?, *it))).gather()
}

/// Where each value stands in a read, if each was appended and stands there once.
fn positions(
    read: &Entry,
    list: &[u64],
    appends: &Appends<'_>,
    name: Names<'_>,
) -> Result<BTreeMap<u64, usize>, Box<Anomaly>> {
    let mut positions = BTreeMap::new();
    for (position, &value) in list.iter().enumerate() {
        let append = appends.get(&value).ok_or_else(|| invented(value, read, name))?;
        if positions.insert(value, position).is_some() {
            let but = format!("it was appended once, {}", append.place(name));
            return Err(found(&[read, append], format!("{value} is twice in {}", said(read, name)), but));
        }
    }
    Ok(positions)
}

/// Whether a read has everything that was acknowledged before it.
fn complete(read: &Entry, list: &[u64], appends: &Appends<'_>, name: Names<'_>) -> Checked {
    let there = positions(read, list, appends, name)?;
    let missing =
        appends.iter().find(|(value, append)| append.ended() < read.asked && !there.contains_key(value));
    missing.map_or(Ok(()), |(value, append)| Err(lost(*value, read, append, name)))
}

fn said(read: &Entry, name: Names<'_>) -> String {
    let log = if let Op::Read { key } = read.op { format!("list {key}") } else { "the log".to_owned() };
    format!("{log} as read {}", read.place(name))
}

fn lost(value: u64, read: &Entry, witness: &Entry, name: Names<'_>) -> Box<Anomaly> {
    let how = if witness.op.is_read() { "read" } else { "appended" };
    let but = format!("it had been {how} {}", witness.place(name));
    found(&[read, witness], format!("{value} is missing from {}", said(read, name)), but)
}

fn invented(value: u64, read: &Entry, name: Names<'_>) -> Box<Anomaly> {
    let but = "no client had appended it by then, or the request was refused".to_owned();
    found(&[read], format!("{value} appears in {}", said(read, name)), but)
}

fn diverge(one: Read<'_>, other: Read<'_>, name: Names<'_>) -> Box<Anomaly> {
    let position = one.1.iter().zip(other.1).take_while(|(one, other)| one == other).count();
    let has = |(read, list): Read<'_>| {
        format!("{} has {} there", said(read, name), super::register::said(list.get(position).copied()))
    };
    found(&[one.0, other.0], format!("two reads diverge at position {position}; {}", has(one)), has(other))
}
