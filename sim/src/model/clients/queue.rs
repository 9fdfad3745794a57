//! Whether enqueues and dequeues can be explained by one FIFO queue.
//!
//! An element is certainly in the queue from the end of its enqueue to the request that dequeues it. Values are unique, so the
//! history is linearizable unless one is invented or duplicated, overtakes such a stay, or the stays cover a dequeue that finds
//! nothing. Each unknown dequeue may have taken one element that nobody received: the earliest takes the oldest, which excuses most.

use std::collections::BTreeMap;

use firedrill_world::Instant;

use super::history::{Anomaly, Checked, Entry, Names, Op, Reply, found};
use crate::model::ordering::{Gather, OrderByKey};

/// The time in which an element is certainly in the queue.
#[derive(Clone, Copy)]
struct Stay<'h> {
    value: u64,
    enqueue: &'h Entry,
    /// The first dequeue that returned it.
    dequeue: Option<&'h Entry>,
    until: Instant,
}

pub(super) fn check(history: &[Entry], name: Names<'_>) -> Checked {
    let mut first = BTreeMap::new();
    for (value, again) in deliveries(history) {
        if let Some(first) = first.insert(value, again) {
            let but = format!(
                "an element leaves the queue once; it did {} and {}",
                first.place(name),
                again.place(name)
            );
            return Err(found(&[first, again], format!("{value} is dequeued twice"), but));
        }
    }
    let stays = stays(history, name)?;
    let mut longest: Vec<Stay<'_>> = Vec::new();
    for stay in &stays {
        if longest.last().is_none_or(|last| stay.until > last.until) {
            longest.push(*stay);
        }
    }
    // Of the elements that were enqueued before a moment, the one that stays longest.
    let before = |at| longest[..longest.partition_point(|stay| stay.enqueue.ended() < at)].last();
    for (newer, dequeue) in stays.iter().filter_map(|stay| Some((stay, stay.dequeue?))) {
        if let Some(older) = before(newer.enqueue.asked).filter(|older| older.until > dequeue.ended()) {
            let fact = format!(
                "{} is dequeued before {}, which is older, {}",
                newer.value,
                older.value,
                dequeue.place(name)
            );
            return Err(passed_over(older, dequeue, fact, history, name));
        }
    }
    for empty in history.iter().filter(|entry| entry.served() == Some(&Reply::Value(None))) {
        let mut at = empty.asked;
        while let Some(stay) = before(at).filter(|stay| stay.until > at) {
            at = stay.until;
            if at > empty.ended() {
                let fact = format!("a dequeue finds the queue empty {}", empty.place(name));
                return Err(passed_over(stay, empty, fact, history, name));
            }
        }
    }
    Ok(())
}

/// Whether a queue that has been drained delivered everything that was acknowledged, in any order and any number of times.
pub(super) fn at_least_once(history: &[Entry], name: Names<'_>) -> Checked {
    let left = stays(history, name)?.into_iter().find(|stay| stay.until == Instant::FAR_FUTURE);
    left.map_or(Ok(()), |stay| Err(lost(&stay, stay.enqueue, "the queue has been drained", history, name)))
}

/// How many acknowledged elements were never delivered, and may have gone to unknown dequeues.
pub(crate) fn unproven_losses(history: &[Entry]) -> usize {
    let stays = stays(history, &|_| String::new()).unwrap_or_default();
    stays.iter().filter(|stay| stay.dequeue.is_none() && stay.until != Instant::FAR_FUTURE).count()
}

fn deliveries(history: &[Entry]) -> impl Iterator<Item = (u64, &Entry)> {
    history.iter().filter_map(|entry| {
        if let Reply::Value(value) = entry.served()? { Some(((*value)?, entry)) } else { None }
    })
}

fn unknown_dequeues(history: &[Entry]) -> impl Iterator<Item = Instant> {
    history.iter().filter(|entry| entry.op == Op::Dequeue && entry.reply.is_none()).map(|entry| entry.asked)
}

/// The stay of every element that was acknowledged or delivered, by its beginning.
fn stays<'h>(history: &'h [Entry], name: Names<'_>) -> Result<Vec<Stay<'h>>, Box<Anomaly>> {
    let stay = |enqueue: &'h Entry| {
        let value = enqueue.op.written().filter(|_| !enqueue.was_refused())?;
        Some((value, Stay { value, enqueue, dequeue: None, until: Instant::FAR_FUTURE }))
    };
    let mut stays: BTreeMap<u64, Stay<'h>> = history.iter().filter_map(stay).gather();
    for (value, dequeue) in deliveries(history) {
        let Some(stay) = stays.get_mut(&value).filter(|stay| stay.enqueue.asked <= dequeue.ended()) else {
            let but = "no client had enqueued it by then, or the request was refused".to_owned();
            return Err(found(
                &[dequeue],
                format!("{value} comes out of the queue {}", dequeue.place(name)),
                but,
            ));
        };
        stay.until = stay.dequeue.get_or_insert(dequeue).asked;
    }
    let mut stays: Vec<_> =
        stays.into_values().filter(|stay| stay.enqueue.has_written() || stay.dequeue.is_some()).collect();
    stays.order_by_key(|stay| stay.enqueue.ended());
    for (stay, asked) in stays.iter_mut().filter(|stay| stay.dequeue.is_none()).zip(unknown_dequeues(history))
    {
        stay.until = asked;
    }
    Ok(stays)
}

/// A dequeue should have returned this element. If none ever does, the loss is the finding.
fn passed_over(
    stay: &Stay<'_>,
    by: &Entry,
    fact: String,
    history: &[Entry],
    name: Names<'_>,
) -> Box<Anomaly> {
    let Some(dequeue) = stay.dequeue else { return lost(stay, by, &fact, history, name) };
    let but = format!(
        "{} was enqueued {}, and dequeued only {}",
        stay.value,
        stay.enqueue.place(name),
        dequeue.place(name)
    );
    found(&[by, stay.enqueue, dequeue], fact, but)
}

fn lost(
    stay: &Stay<'_>,
    witness: &Entry,
    evidence: &str,
    history: &[Entry],
    name: Names<'_>,
) -> Box<Anomaly> {
    let mut but = format!("it was enqueued {}", stay.enqueue.place(name));
    if unknown_dequeues(history).next().is_some() {
        but += ", and more elements are missing by then than unknown dequeues can have taken";
    }
    found(&[witness, stay.enqueue], format!("{} is never dequeued; {evidence}", stay.value), but)
}
