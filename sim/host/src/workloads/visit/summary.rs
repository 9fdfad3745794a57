//! Tells the user what was learned, and what cannot be judged.

use std::collections::BTreeSet;

use firedrill::record::{Learned, LearnedRequest, TakenId};
use firedrill::say::shortened;
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::micros;

use super::counters::Counter;
use super::learn::Lesson;
use super::model::{Detail, Read};
use super::reading::{STATUS, shown_field_name};
use super::recording::{PATH_CHARS_MAX, Recording, operation};
use crate::workloads::io::{Io, Notice};

const QUOTED_MAX: usize = 30;

/// The last names in these paths, each once.
fn fields<'p>(paths: impl Iterator<Item = &'p String>) -> Vec<String> {
    BTreeSet::from_iter(paths.map(|path| shown_field_name(path))).into_iter().collect()
}

fn judged_paths(read: &Read) -> impl Iterator<Item = &String> {
    let expected = read.states.values().flatten();
    let is_compared = |path: &str, detail: Detail| detail == Detail::Values || path.starts_with('"');
    expected.filter(move |(path, expected)| is_compared(path, expected.detail)).map(|(path, _)| path)
}

fn describe_request(lesson: &Lesson, index: usize, known_names: &mut BTreeSet<String>) -> LearnedRequest {
    let Lesson { plan, model, useless, counters, .. } = lesson;
    let request = &plan.requests[index];
    let account = lesson.accounts.iter().find(|account| account.request == index);

    let given = plan.variables.iter().filter(|variable| variable.request == index);
    let fresh = request.fresh_values().filter(|value| known_names.insert((*value).clone()));
    let taken = request.numbers.iter().filter_map(|number| {
        let variable = &plan.variables[number.variable?];
        Some(TakenId {
            field: number.name.clone(),
            from: variable.request + 1,
            source: variable.name.clone(),
        })
    });

    let kept = request.numbers.iter().filter(|number| number.is_kept()).map(|number| number.name.clone());

    // A read that the visit repeats is judged once.
    let is_same = |other: usize| !request.is_write && plan.requests[other].places == request.places;
    let judged = model.reads.iter().find(|(other, _)| is_same(**other)).map(|(_, read)| read);
    let read = judged.or_else(|| useless.get(&index));

    let counted: BTreeSet<String> =
        counters.iter().filter(|counter| is_same(counter.read)).map(Counter::name).collect();
    let mut varying = fields(read.into_iter().flat_map(|read| &read.varying));
    varying.retain(|name| !counted.contains(name));

    let recorded = &request.entry.request;
    LearnedRequest {
        request: format!("{} {}", recorded.method, shortened(recorded.path(), PATH_CHARS_MAX)),
        operation: operation(recorded),
        label: plan.label(index),
        is_write: request.is_write,
        fresh: fresh.map(|value| format!("{:?}", shortened(value, QUOTED_MAX))).collect(),
        carried: BTreeSet::from_iter(given.map(|variable| variable.name.clone())).into_iter().collect(),
        needs: plan.needs(index).iter().map(|earlier| earlier + 1).collect(),
        taken: taken.collect(),
        kept: BTreeSet::from_iter(kept).into_iter().collect(),
        shown_by: account.into_iter().flat_map(|account| &account.shown_by).map(|read| read + 1).collect(),
        noticed: account.map(|account| account.noticed.clone()).unwrap_or_default(),
        is_sent_again: account.is_some_and(|account| account.is_sent_again),
        judged: fields(judged.into_iter().flat_map(judged_paths)),
        counted: counted.into_iter().collect(),
        varying,
        is_page: judged.into_iter().flat_map(judged_paths).any(|path| path.starts_with('"')),
    }
}

pub(super) fn report(io: &Io, recording: &Recording, lesson: &Lesson) {
    let plan = &lesson.plan;
    warn(io, recording, lesson);

    if lesson.accounts.is_empty() {
        io.notify(Notice::CannotJudge(BuiltInCheck::UserReturns));
    }
    if lesson.accounts.iter().all(|account| account.shown_by.is_empty()) {
        for check in [BuiltInCheck::WritesLast, BuiltInCheck::WritesAreWhole, BuiltInCheck::WritesAppearOnce]
        {
            io.notify(Notice::CannotJudge(check));
        }
    }

    let is_shown =
        |step| lesson.accounts.iter().any(|account| account.request == step && !account.shown_by.is_empty());
    lesson.effects.withdraw_checks(io, is_shown);

    let mut known_names = BTreeSet::new();
    io.notify(Notice::Learned(Learned {
        requests: (0..plan.requests.len())
            .map(|index| describe_request(lesson, index, &mut known_names))
            .collect(),
        left_out: recording.left_out.iter().map(|(why, count)| ((*why).to_owned(), *count)).collect(),
        takes_us: micros(lesson.visit_takes),
    }));
}

fn warn(io: &Io, recording: &Recording, lesson: &Lesson) {
    let Lesson { plan, useless, accounts, .. } = lesson;

    if !recording.failed_writes.is_empty() {
        let writes = recording.failed_writes.join(", ");
        io.warn(format!("not played, as it failed in the recording: {writes}; record the visit again, or name it in `skip`"));
    }

    for index in &lesson.ambiguous {
        io.warn(format!(
            "{} is not judged: several answers could have given its id, and none is confirmed; name the right one in `carry`",
            plan.name(*index)
        ));
    }

    if let Some((index, _)) = useless.iter().find(|(_, read)| read.varying.contains(STATUS)) {
        io.warn(format!(
            "{} is not judged: its status changes within minutes, or with a clean restart; are sessions or data kept in memory?",
            plan.name(*index)
        ));
    }

    let unshown = accounts.iter().filter(|account| account.shown_by.is_empty());
    let unshown: Vec<String> = unshown.map(|account| plan.name(account.request)).collect();
    if unshown.len() == accounts.len() {
        io.warn("writes are not judged, as no read shows one; record a visit that writes something, and reads it back".to_owned());
    } else if !unshown.is_empty() {
        io.warn(format!("not judged, as no read shows the effect: {}; add such a read, or name a text that is written in `fresh`", unshown.join(", ")));
    }
}
