//! Tells the user what was learned, and what cannot be judged.

use std::collections::BTreeSet;

use firedrill::record::{Learned, LearnedRequest};
use firedrill::scenario::stack::BuiltInCheck;

use super::learn::Lesson;
use super::model::{Detail, Read};
use super::reading::{STATUS, TAG};
use super::recording::Recording;
use crate::workloads::io::{Io, Notice};

const QUOTED_MAX: usize = 30;

/// The last names in these paths, each once. That is also what `ignore` takes.
fn fields<'p>(paths: impl Iterator<Item = &'p String>) -> Vec<String> {
    let field = |path: &String| {
        let last = path.rsplit('.').next().unwrap_or(path);
        last.split('[').find(|name| !name.is_empty()).unwrap_or(last).trim_end_matches(']').replace(TAG, "")
    };
    BTreeSet::from_iter(paths.map(field)).into_iter().collect()
}

fn judged_paths(read: &Read) -> impl Iterator<Item = &String> {
    let expected = read.states.values().flatten();
    let is_compared = |path: &str, detail: Detail| detail == Detail::Values || path.starts_with('"');
    expected.filter(move |(path, expected)| is_compared(path, expected.detail)).map(|(path, _)| path)
}

pub(super) fn report(io: &Io, recording: &Recording, lesson: &Lesson) {
    let Lesson { plan, model, useless, .. } = lesson;
    let writes = plan.writes();

    let mut learned = Learned::default();
    let mut known_names = BTreeSet::new();
    for (index, request) in plan.requests.iter().enumerate() {
        let write = writes.iter().position(|write| *write == index).map(|position| position + 1);
        let showing = model.reads.iter().filter(|(_, read)| write.is_some_and(|write| read.shows(write)));
        let given = plan.variables.iter().filter(|variable| variable.request == index);
        let fresh = request.fresh_values().filter(|value| known_names.insert(*value));

        // A read that the visit repeats is judged once.
        let is_same = |other: &&usize| !request.is_write && plan.requests[**other].places == request.places;
        let judged = model.reads.iter().find(|(other, _)| is_same(other)).map(|(_, read)| read);
        let read = judged.or_else(|| useless.get(&index));

        learned.requests.push(LearnedRequest {
            request: plan.line(index),
            is_write: request.is_write,
            fresh: fresh.map(|value| format!("{:?}", firedrill::say::shortened(value, QUOTED_MAX))).collect(),
            carried: BTreeSet::from_iter(given.map(|variable| variable.name.clone())).into_iter().collect(),
            shown_by: showing.map(|(read, _)| read + 1).collect(),
            judged: fields(judged.into_iter().flat_map(judged_paths)),
            varying: fields(read.into_iter().flat_map(|read| &read.varying)),
        });
    }
    learned.left_out = recording.left_out.iter().map(|(why, count)| ((*why).to_owned(), *count)).collect();

    let unshown: Vec<usize> =
        writes.into_iter().filter(|write| learned.requests[*write].shown_by.is_empty()).collect();
    let unstable = useless.iter().find(|(_, read)| read.varying.contains(STATUS));
    if let Some((index, _)) = unstable {
        io.warn(format!(
            "{} is not judged: its status changes within minutes, or with a clean restart; are sessions or data kept in memory?",
            plan.name(*index)
        ));
    }

    if model.reads.is_empty() {
        io.warn("writes are not judged, as no read shows one; record a visit that writes something, and reads it back".to_owned());
        for check in [BuiltInCheck::WritesLast, BuiltInCheck::WritesAreWhole, BuiltInCheck::WritesAppearOnce]
        {
            io.notify(Notice::CannotJudge(check));
        }
    } else if !unshown.is_empty() {
        let names: Vec<String> = unshown.iter().map(|write| plan.name(*write)).collect();
        io.warn(format!("not judged, as no read shows the effect: {}", names.join(", ")));
    }
    io.notify(Notice::Learned(learned));
}
