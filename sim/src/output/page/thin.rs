//! Makes a long run small enough for a page, and says what was left out.
//!
//! Frames stay complete around what matters (the start, faults, failures, whoever comes, goes, rises or falls) and are
//! left out elsewhere: half of them everywhere would show a traffic that never was. Of what repeats itself a fair share
//! stays, and of numbers the highs and lows.

use std::collections::BTreeMap;

use crate::model::ordering::OrderByKey;
use crate::model::outcome::{ExpectationResult, Violation};
use crate::model::record::trace::{Mark, Message, Trace};

/// Frames on a page: about 16 bytes each.
const MESSAGES_MAX: usize = 36_000;
/// Marks of one kind on a page: about 60 bytes each.
const MARKS_MAX: usize = 3_000;
/// Points of all charts together: about 10 bytes each.
const POINTS_MAX: usize = 50_000;
/// Less than this around a moment shows nothing of it, in microseconds.
const AROUND_MIN_US: u64 = 200_000;

/// What a page was not given.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Thinned {
    /// Where frames are complete; everywhere when empty.
    pub windows: Vec<(u64, u64)>,
    /// Frames there were.
    pub messages: usize,
    /// Marks that were left out.
    pub marks: usize,
}

/// Leaves out what is too much. `failures` are moments at which something failed.
pub fn thin(trace: &mut Trace, failures: &[u64]) -> Thinned {
    let messages = trace.messages.len();
    let windows = complete(trace, failures, MESSAGES_MAX);
    if !windows.is_empty() {
        trace.messages.retain(|message| is_in(&windows, message.sent_us));
    }
    let marks = thin_marks(&mut trace.marks);
    thin_charts(trace);
    Thinned { windows, messages, marks }
}

/// The moments at which something failed.
pub fn failures(expectations: &[ExpectationResult], violation: Option<&Violation>) -> Vec<u64> {
    let missed = expectations.iter().filter(|expectation| !expectation.held);
    let broken = violation.iter().map(|broken| broken.at_us);
    missed.map(|missed| missed.at_us).chain(broken).collect()
}

/// Where `most` frames can be shown without a gap; everywhere when empty.
pub fn complete(trace: &Trace, failures: &[u64], most: usize) -> Vec<(u64, u64)> {
    if trace.messages.len() > most { windows(trace, failures, most) } else { Vec::new() }
}

/// Whether a moment is in one of these stretches.
pub fn is_in(windows: &[(u64, u64)], at_us: u64) -> bool {
    let next = windows.partition_point(|(from, _)| *from <= at_us);
    next > 0 && at_us <= windows[next - 1].1
}

/// Each time as what it is more than the one before.
pub(super) fn differences(times: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut before = 0;
    times.map(|at| at - std::mem::replace(&mut before, at)).collect()
}

/// Stretches around what matters, as long as the frames in them are few enough.
fn windows(trace: &Trace, failures: &[u64], most: usize) -> Vec<(u64, u64)> {
    let spans = trace.spans.iter().flat_map(|span| [span.from_us, span.until_us]);
    let marks = trace.marks.iter().filter(|mark| mark.matters).map(|mark| mark.at_us);
    let mut moments: Vec<u64> = spans.chain(marks).chain([0]).collect();
    moments.sort_unstable();
    moments.dedup();
    loop {
        let mut all = moments.clone();
        all.extend(failures);
        all.sort_unstable();
        let fits = |around_us| count(&trace.messages, &around(&all, around_us, trace.end_us)) <= most;
        if fits(AROUND_MIN_US) || moments.is_empty() {
            let (mut low, mut high) = (AROUND_MIN_US, trace.end_us.max(AROUND_MIN_US));
            while high - low > 10_000 {
                let middle = low.midpoint(high);
                *(if fits(middle) { &mut low } else { &mut high }) = middle;
            }
            return around(&all, low, trace.end_us);
        }
        // Too much happened to see all of it: every other moment.
        moments = moments.iter().skip(1).step_by(2).copied().collect();
    }
}

/// The stretches around these moments, joined where they meet.
fn around(moments: &[u64], around_us: u64, end_us: u64) -> Vec<(u64, u64)> {
    let mut windows: Vec<(u64, u64)> = Vec::new();
    for moment in moments {
        let (from, until) = (moment.saturating_sub(around_us), moment.saturating_add(around_us).min(end_us));
        match windows.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(until),
            Some(_) | None => windows.push((from, until)),
        }
    }
    windows
}

/// Messages are in the order in which they were sent.
fn count(messages: &[Message], windows: &[(u64, u64)]) -> usize {
    let before = |at_us: u64| messages.partition_point(|message| message.sent_us < at_us);
    windows.iter().map(|(from, until)| before(until.saturating_add(1)) - before(*from)).sum()
}

/// Of each kind that is too frequent, every so manieth stays. Returns how many were left out.
fn thin_marks(marks: &mut Vec<Mark>) -> usize {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for mark in marks.iter() {
        *counts.entry(mark.kind).or_default() += 1;
    }
    let before = marks.len();
    let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
    marks.retain(|mark| {
        let number = seen.entry(mark.kind).or_default();
        *number += 1;
        (*number - 1).is_multiple_of(counts[&mark.kind].div_ceil(MARKS_MAX))
    });
    before - marks.len()
}

fn thin_charts(trace: &mut Trace) {
    let lines = trace.charts.iter().map(|chart| chart.series.len()).sum::<usize>().max(1);
    let most = (POINTS_MAX / lines).clamp(60, 2_000);
    for series in trace.charts.iter_mut().flat_map(|chart| &mut chart.series) {
        if series.points.len() > most {
            series.points = highs_and_lows(&series.points, most / 2);
        }
    }
    for lane in &mut trace.lanes {
        if lane.clock.len() > most {
            let every = lane.clock.len().div_ceil(most);
            lane.clock = lane.clock.iter().step_by(every).copied().collect();
        }
    }
}

/// The lowest and the highest point of each of so many stretches, and every gap.
fn highs_and_lows(points: &[(u64, Option<f64>)], stretches: usize) -> Vec<(u64, Option<f64>)> {
    let mut kept = Vec::new();
    for stretch in points.chunks(points.len().div_ceil(stretches.max(1))) {
        let by_value = |one: &&(u64, Option<f64>), other: &&(u64, Option<f64>)| {
            one.1.unwrap_or(f64::NEG_INFINITY).total_cmp(&other.1.unwrap_or(f64::NEG_INFINITY))
        };
        let mut few: Vec<_> =
            [stretch.iter().min_by(by_value), stretch.iter().max_by(by_value), stretch.last()]
                .into_iter()
                .flatten()
                .copied()
                .collect();
        few.order_by_key(|(at_us, _)| *at_us);
        few.dedup();
        kept.extend(few);
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::record::trace::{Fate, Span};

    fn message(sent_us: u64) -> Message {
        Message {
            from: 0,
            to: 1,
            sent_us,
            ended_us: sent_us + 1,
            bytes: 1,
            kind: "push",
            fate: Fate::Delivered,
            held: false,
            copy: false,
        }
    }

    #[test]
    fn frames_stay_complete_around_a_fault_and_a_failure() {
        let fault = Span {
            from_us: 50_000_000,
            until_us: 50_000_000,
            text: String::new(),
            verb: String::new(),
            lanes: Vec::new(),
            momentary: true,
        };
        let messages: Vec<_> = (0..200_000).map(|number| message(number * 1_000)).collect();
        let mut trace = Trace { end_us: 200_000_000, messages, spans: vec![fault], ..Trace::default() };
        let thinned = thin(&mut trace, &[150_000_000]);
        assert_eq!((thinned.messages, thinned.windows.len()), (200_000, 3));
        assert!(trace.messages.len() <= MESSAGES_MAX && trace.messages.len() > MESSAGES_MAX * 9 / 10);
        for moment in [50_000_000, 150_000_000] {
            let near = |message: &&Message| message.sent_us.abs_diff(moment) < 5_000_000;
            assert_eq!(trace.messages.iter().filter(near).count(), 9_999);
        }
    }

    #[test]
    fn a_short_run_is_left_alone() {
        let mut trace = Trace { end_us: 10, messages: vec![message(1)], ..Trace::default() };
        assert_eq!(thin(&mut trace, &[]), Thinned { messages: 1, ..Thinned::default() });
        assert_eq!(trace.messages.len(), 1);
    }

    #[test]
    fn a_peak_survives() {
        let mut points: Vec<_> = (0..10_000).map(|at| (at, Some(1.0))).collect();
        points[4_321].1 = Some(99.0);
        let kept = highs_and_lows(&points, 50);
        assert!(kept.len() <= 150 && kept.contains(&(4_321, Some(99.0))));
    }
}
