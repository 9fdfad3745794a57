//! The account of each write: which reads show it, and which of its failures would be noticed.

use firedrill::record::WriteFault;

use super::counters;
use super::learn::{Lesson, SETTLED_AFTER};
use super::model::{Detail, Expected, State};
use super::play::{Names, compare, play};
use super::reading::{STATUS, field_name};
use super::session::Server;

#[derive(Debug, Clone)]
pub(super) struct Account {
    /// The position of the write among the requests.
    pub(super) request: usize,
    /// The positions of the reads that show its effect.
    pub(super) shown_by: Vec<usize>,
    pub(super) noticed: Vec<WriteFault>,
    /// Whether the service deduplicates it by its idempotency key, so that a visit sends it again after an unknown outcome.
    pub(super) is_sent_again: bool,
}

/// Whether a second application of a write would change a fact again: the write adds an element to a list, or moves a number.
fn accumulates(path: &str, before: &Expected, after: &Expected) -> bool {
    let is_number =
        |expected: &Expected| matches!(&expected.values[..], [only] if only.parse::<f64>().is_ok());
    let is_listed = path.contains('[') || path.starts_with('"');

    let is_added = is_listed && after.detail != Detail::Presence && after.values.len() > before.values.len();
    path != STATUS && (is_added || is_number(before) && is_number(after))
}

/// One account for each write, in the order of the visit.
pub(super) fn open(lesson: &Lesson) -> Vec<Account> {
    let account = |(request, write): (usize, usize)| {
        let showing = lesson.model.reads.iter().filter(|(_, read)| read.shows(write));
        let counters: Vec<_> =
            lesson.counters.iter().filter(|counter| counter.is_moved_by(request)).collect();
        let mut shown_by: Vec<usize> = showing.clone().map(|(index, _)| *index).collect();
        shown_by.extend(counters.iter().map(|counter| counter.read));
        shown_by.sort_unstable();
        shown_by.dedup();

        let changes: Vec<_> = showing.flat_map(|(_, read)| read.changes(write)).collect();
        let mut fields: Vec<String> = changes.iter().map(|(path, ..)| field_name(path)).collect();
        fields.extend(counters.iter().map(|counter| counter.name()));
        fields.sort();
        fields.dedup();

        let mut noticed = Vec::new();
        if !shown_by.is_empty() {
            noticed.push(WriteFault::Lost);
        }
        // Half a write can be told from none and from all of it only by two of its effects.
        if fields.len() > 1 {
            noticed.push(WriteFault::HalfDone);
        }
        if !counters.is_empty()
            || changes.iter().any(|(path, before, after)| accumulates(path, before, after))
        {
            noticed.push(WriteFault::DoneTwice);
        }
        Account { request, shown_by, noticed, is_sent_again: false }
    };
    lesson.plan.writes().into_iter().zip(1..).map(account).collect()
}

/// Sends each write that has an idempotency key twice, and notes those that have had their effect once.
pub(super) async fn try_idempotency_keys(server: &Server<'_>, lesson: &mut Lesson) {
    for position in 0..lesson.accounts.len() {
        let Account { request, noticed, .. } = &lesson.accounts[position];
        if lesson.plan.requests[*request].has_idempotency_key() && noticed.contains(&WriteFault::DoneTwice) {
            lesson.accounts[position].is_sent_again = is_deduplicated(server, lesson, position).await;
        }
    }
}

async fn is_deduplicated(server: &Server<'_>, lesson: &Lesson, position: usize) -> bool {
    let plan = &lesson.plan;
    let index = lesson.accounts[position].request;
    let state = State::after(position + 1);

    let Ok(played) = play(server, plan, state.writes, Names::Nowhere).await else { return false };
    server.io.sleep(SETTLED_AFTER).await;
    let counts = counters::read(server, lesson).await;

    let mut again = played.unanswered.expect("the visit has sent a write");
    let step = again.step(server, plan, index).await;
    if compare(plan, index, &again, &step, Names::Nowhere).is_some() {
        return false;
    }

    server.io.sleep(SETTLED_AFTER).await;
    let view = lesson.view(server, &played.session, state, &lesson.needed_reads()).await;
    lesson.model.differences(state, &view).is_empty() && counters::read(server, lesson).await == counts
}
