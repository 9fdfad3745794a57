//! After the recovery: compares the view of each visit with the states that it may be in.
//!
//! A difference fails a check only if it persists, and has no [innocent explanation](excuses).

mod blame;
mod effects;
mod excuses;
mod new_visit;
mod returning;
mod sign_in;

use std::collections::{BTreeMap, BTreeSet};

use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::Duration;

use self::sign_in::Repetition;
use super::counters::{self, Counter, Resolved};
use super::drill::{DrillVisit, SentWrite};
use super::learn::{Lesson, OLDEST_SAMPLE};
use super::model::{Difference, State, View};
use super::reading::{STATUS, TAG};
use super::session::Server;
use crate::workloads::effects::Verdicts;
use crate::workloads::io::{CheckOrder, Failure, Judgement};

/// A visit of the drill, with its latest view.
struct Audited {
    visit: DrillVisit,
    view: View,
    /// Whether it is older than the samples were, so that a token or an object may have expired.
    is_old: bool,
    /// The facts that have changed in the same way for a visit of the set-up.
    expired: BTreeSet<(usize, String)>,
    has_tried_sign_in: bool,
    /// Why its view says nothing about its data, if that is so.
    unreadable: Option<&'static str>,
}

pub(super) struct Audit<'a> {
    server: &'a Server<'a>,
    lesson: &'a Lesson,
    reads: Vec<usize>,
    unsynced_for: Option<Duration>,
    visits: Vec<Audited>,
    is_audited: bool,
    effects: Verdicts,
    failures: BTreeMap<BuiltInCheck, Vec<Failure>>,
    /// The states for which a twin has been played: a new visit that stops there.
    twins: BTreeSet<State>,
    /// The facts that differ for a twin too.
    drifted: BTreeSet<(usize, String)>,
    /// For a read with a list of all visits, whether that list is complete.
    is_complete: BTreeMap<usize, bool>,
    /// What comes of a write, by its position, if a twin in some state sends it again.
    repetitions: BTreeMap<(usize, State), Repetition>,
}

impl<'a> Audit<'a> {
    pub(super) fn new(
        server: &'a Server<'a>,
        lesson: &'a Lesson,
        visits: Vec<DrillVisit>,
        unsynced_for: Option<Duration>,
    ) -> Self {
        let unread = |visit| Audited {
            visit,
            view: View::new(),
            is_old: false,
            expired: BTreeSet::new(),
            has_tried_sign_in: false,
            unreadable: None,
        };

        Self {
            server,
            lesson,
            reads: lesson.needed_reads(),
            unsynced_for,
            visits: visits.into_iter().map(unread).collect(),
            is_audited: false,
            effects: Verdicts::default(),
            failures: BTreeMap::new(),
            twins: BTreeSet::new(),
            drifted: BTreeSet::new(),
            is_complete: BTreeMap::new(),
            repetitions: BTreeMap::new(),
        }
    }

    pub(super) async fn judge(&mut self, order: CheckOrder) -> Judgement {
        if order.check == BuiltInCheck::NewVisit {
            let judgement = self.await_new_visit(order).await;
            if let Judgement::Fails(failures) = &judgement {
                self.failures.insert(order.check, failures.clone());
            }
            return judgement;
        }

        // One audit serves all further checks.
        if !self.is_audited {
            self.is_audited = true;
            self.audit(order).await;
        }
        if order.check == BuiltInCheck::CountEffects {
            self.effects = self.audit_effects(order).await;
            return Judgement::Undecided;
        }
        if BuiltInCheck::OF_EFFECTS.contains(&order.check) {
            return self.effects.of(order.check);
        }
        if order.check == BuiltInCheck::UserReturns {
            return self.await_returning_users(order).await;
        }

        match (self.failures.get(&order.check), self.why_nothing_was_read()) {
            (Some(failures), _) => Judgement::Fails(failures.clone()),
            (None, Some(_)) if !self.failures.is_empty() => Judgement::Undecided,
            (None, Some(why)) => Judgement::Unread(why.to_owned()),
            (None, None) => Judgement::Holds,
        }
    }

    async fn audit(&mut self, order: CheckOrder) {
        let io = self.server.io;
        let mut visits = std::mem::take(&mut self.visits);

        let count = visits.len();
        visits.retain(|audited| self.must_be_kept(&audited.visit));
        let must_all_be_kept = visits.len() == count;

        for audited in &mut visits {
            audited.is_old =
                io.has_changed_clocks() || io.drill_time().since(audited.visit.began_at) > OLDEST_SAMPLE;
            self.read_again(audited).await;
        }

        // An innocent explanation costs a few requests, and the wait for a store that lags costs a minute.
        for audited in &mut visits {
            self.seek_explanations(audited, order).await;
        }

        let since = io.now();
        while visits.iter().any(|audited| !self.fits(audited))
            && io.back_off(since, order.settles_within).await
        {
            for audited in visits.iter_mut().filter(|audited| !self.fits(audited)) {
                self.read_again(audited).await;
            }
        }

        let mut suspects = BTreeSet::new();
        for audited in &mut visits {
            self.seek_explanations(audited, order).await;
            if !self.fits(audited) {
                let (check, failure) = self.blame(audited);
                failure.add_to(self.failures.entry(check).or_default());
                suspects.extend(self.suspect_writes(audited));
            }
        }

        self.visits = visits;

        // A counter would only repeat the failure of a write that moves it.
        let mut counters: Vec<&Counter> = self.lesson.counters.iter().collect();
        counters.retain(|counter| !suspects.iter().any(|write| counter.is_moved_by(*write)));
        if !counters.is_empty() && !self.failures.contains_key(&BuiltInCheck::NewVisit) {
            self.audit_counters(&counters, order, must_all_be_kept).await;
        }
    }

    /// Whether the service has to keep the writes of a visit.
    fn must_be_kept(&self, visit: &DrillVisit) -> bool {
        let io = self.server.io;
        let is_unsynced = |write: &SentWrite| {
            self.unsynced_for
                .is_some_and(|window| io.precedes_power_loss(write.sent_at, write.ended_at, window))
        };

        // A step of the clock can make an idempotency key expire between two attempts.
        let may_have_lost_key = visit.has_retried() && io.has_changed_clocks();
        !visit.acknowledged.iter().any(is_unsynced) && !may_have_lost_key
    }

    async fn audit_counters(&mut self, counters: &[&Counter], order: CheckOrder, must_all_be_kept: bool) {
        let server = self.server;
        let lesson = self.lesson;
        let io = server.io;
        let give_up =
            |name: String, why: &str| io.warn(format!("the shared number `{name}` is not judged: {why}"));

        if !order.is_alone || !must_all_be_kept || server.has_replayed_race.get() {
            let why = if order.is_alone {
                "some writes may be lost"
            } else {
                "other clients or commands may move it too"
            };
            counters.iter().for_each(|counter| give_up(counter.name(), why));
            return;
        }

        let resolved = self.resolve_unknown_writes();
        let may_have_expired = io.has_changed_clocks() || self.visits.iter().any(|audited| audited.is_old);
        let since = io.now();
        let view = loop {
            let view = counters::view_of_witness(server, lesson).await;
            let is_right =
                counters.iter().all(|counter| counter.deviation(server, lesson, &view, &resolved).is_none());
            if is_right || !io.back_off(since, order.settles_within).await {
                break view;
            }
        };

        for counter in counters {
            match counter.deviation(server, lesson, &view, &resolved) {
                None if counter.value(&view).is_none() => {
                    give_up(counter.name(), "a visit of the set-up can no longer read it")
                }
                None => {}
                Some(deviation) if deviation.is_short && may_have_expired => {
                    give_up(counter.name(), "it has moved too little, but it may count only recent writes");
                }
                Some(deviation) => {
                    deviation.failure.add_to(self.failures.entry(deviation.check).or_default())
                }
            }
        }
    }

    fn resolve_unknown_writes(&self) -> BTreeMap<usize, Resolved> {
        let mut resolved: BTreeMap<usize, Resolved> = BTreeMap::new();
        for audited in &self.visits {
            if let Some(is_applied) = self.is_unknown_write_applied(audited) {
                let request = self.lesson.accounts[audited.visit.acknowledged.len()].request;
                let counts = resolved.entry(request).or_default();
                if is_applied {
                    counts.applied += 1;
                } else {
                    counts.absent += 1;
                }
            }
        }
        resolved
    }

    /// `None` if the visit has no write with an unknown outcome, or if its view does not tell.
    fn is_unknown_write_applied(&self, audited: &Audited) -> Option<bool> {
        let [absent, applied] = audited.visit.states()[..] else { return None };
        let [fits_absent, fits_applied] =
            [absent, applied].map(|state| self.differences(audited, state).is_empty());
        if fits_absent == fits_applied || audited.unreadable.is_some() { None } else { Some(fits_applied) }
    }

    /// The reason, if no visit's data has been compared although some had to be.
    fn why_nothing_was_read(&self) -> Option<&'static str> {
        let has_expired =
            |audited: &Audited, read: usize| audited.expired.contains(&(read, STATUS.to_owned()));
        let is_compared = |audited: &Audited| {
            let mut judged = audited.view.keys().filter(|read| self.lesson.model.reads.contains_key(read));
            audited.unreadable.is_none() && judged.any(|read| !has_expired(audited, *read))
        };
        if self.visits.iter().any(is_compared) {
            return None;
        }

        let has_any_expired = self.visits.iter().any(|audited| !audited.expired.is_empty());
        let unreadable = self.visits.iter().find_map(|audited| audited.unreadable);
        if unreadable.is_none() && has_any_expired {
            Some("what the visits have read has expired")
        } else {
            unreadable
        }
    }

    async fn read_again(&self, audited: &mut Audited) {
        let Audited { visit, view, .. } = audited;
        *view = self.lesson.view(self.server, &visit.session, visit.furthest(), &self.reads).await;
    }

    fn fits(&self, audited: &Audited) -> bool {
        let mut states = audited.visit.states().into_iter();
        audited.unreadable.is_some() || states.any(|state| self.differences(audited, state).is_empty())
    }

    /// The differences between a visit's view and a state that have no innocent explanation, the most informative first.
    fn differences(&self, audited: &Audited, state: State) -> Vec<Difference> {
        let mut differences = self.lesson.model.differences(state, &audited.view);
        differences.retain(|it| {
            let fact = (it.read, it.path.clone());
            let is_off_page = self.may_be_off_page(it) && self.is_complete.get(&it.read) == Some(&false);
            !is_off_page && !self.drifted.contains(&fact) && !audited.expired.contains(&fact)
        });

        // The fields that the visit has written say most, and of those its own names.
        let has_name =
            |it: &Difference| it.expected.values.iter().chain(&it.seen).any(|value| value.contains(TAG));
        differences.sort_by_key(|it| (!self.is_written(it), !has_name(it)));
        differences
    }

    fn is_written(&self, difference: &Difference) -> bool {
        self.lesson.model.reads[&difference.read].written.contains(&difference.path)
    }

    fn may_be_off_page(&self, difference: &Difference) -> bool {
        let is_paged = self.lesson.model.reads[&difference.read].paged.contains(&difference.path);
        is_paged && difference.seen.len() < difference.expected.values.len()
    }
}
