//! The check `an interrupted user can write again`: each visit whose write had an unknown outcome makes a new attempt at it.
//!
//! This changes the visit's data, so it comes after the audit.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use firedrill::record::ExchangeRole;
use firedrill::say::time;
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::{Duration, Instant};

use super::sign_in::{Repetition, SignIn};
use super::{Audit, Audited};
use crate::workloads::io::{CheckOrder, Judgement};
use crate::workloads::visit::model::State;
use crate::workloads::visit::play::{Mismatch, MismatchKind, redo};

/// A lock that an interrupted request has left may be held until it expires.
const LOCK_EXPIRES_WITHIN: Duration = Duration::from_secs(600);

impl Audit<'_> {
    pub(super) async fn await_returning_users(&mut self, order: CheckOrder) -> Judgement {
        if self.failures.contains_key(&BuiltInCheck::NewVisit) {
            return Judgement::Undecided;
        }

        let io = self.server.io;
        let plan = &self.lesson.plan;
        let since = io.now();
        let limit = order.recovers_within.max(LOCK_EXPIRES_WITHIN);
        let mut witness_refusals = BTreeMap::new();
        let mut failures = Vec::new();

        let has_lost_id: Vec<bool> =
            (0..self.visits.len()).map(|position| self.has_lost_id(position)).collect();
        for (mut audited, has_lost_id) in std::mem::take(&mut self.visits).into_iter().zip(has_lost_id) {
            if audited.visit.unknown.is_none()
                || audited.unreadable.is_some()
                || has_lost_id
                || !self.fits(&audited)
            {
                continue;
            }
            let Some((state, mismatch)) = self.retry_interrupted_write(&mut audited, since, limit).await
            else {
                continue;
            };

            // An offer or a one-time code may have expired. A visit of the set-up in the same state is older still.
            let number = audited.visit.furthest().writes;
            let write = self.lesson.accounts[number - 1].request;
            if let Entry::Vacant(entry) = witness_refusals.entry(state) {
                let attempt = redo(self.server, plan, &self.lesson.witnesses[&state], write).await;
                entry.insert(attempt.err());
            }

            // A witness that has only lost its session says nothing about another refusal.
            let is_alike = |refusal: &Mismatch| {
                !refusal.transcript.is_signed_out()
                    || refusal.transcript.symptom() == mismatch.transcript.symptom()
            };
            if witness_refusals[&state].as_ref().is_some_and(is_alike) {
                io.warn(format!(
                    "a new attempt at {} is not judged: an old visit without faults is refused too",
                    plan.name(write)
                ));
                continue;
            }

            let fact = format!(
                "finds a user who cannot write again: {}; {} {}, and the user has tried again for {}",
                mismatch.describe(plan),
                plan.name(write),
                audited.visit.history(number),
                time(limit)
            );
            let mut failure = mismatch.failure(plan, fact);
            let interrupted = audited
                .visit
                .write(number)
                .attempts
                .iter()
                .map(|attempt| attempt.shown(ExchangeRole::Attempt));
            failure.request.exchanges.splice(..0, interrupted);
            failure.add_to(&mut failures);
        }

        if failures.is_empty() { Judgement::Holds } else { Judgement::Fails(failures) }
    }

    /// Whether the interrupted write of a visit names an id that a later visit has been given.
    ///
    /// SQLite gives the id of a deleted row to the next one. A repeated `DELETE` would then remove the other visit's object.
    fn has_lost_id(&self, position: usize) -> bool {
        let plan = &self.lesson.plan;
        let visit = &self.visits[position].visit;
        let Some(account) = self.lesson.accounts.get(visit.acknowledged.len()) else { return false };

        let is_lost = |variable: usize| {
            let Some(own) = &visit.session.values[variable] else { return false };
            let mut witnessed =
                self.lesson.witnesses.values().filter_map(|witness| witness.values[variable].as_ref());
            let is_constant = witnessed.all(|value| value == own);

            // Ids of different tables are often equal, so only those from the same kind of request count.
            let source = |variable: usize| plan.label(plan.variables[variable].request);
            let is_given = |later: &Audited| {
                let mut values = later.visit.session.values.iter().enumerate();
                values.any(|(other, value)| value.as_ref() == Some(own) && source(other) == source(variable))
            };
            !is_constant && self.visits[position + 1..].iter().any(is_given)
        };
        plan.requests[account.request].variables().any(is_lost)
    }

    /// Returns the refusal that remains at `limit`, with the state of the visit. `None` if the write succeeds, or need not.
    async fn retry_interrupted_write(
        &mut self,
        audited: &mut Audited,
        since: Instant,
        limit: Duration,
    ) -> Option<(State, Mismatch)> {
        let server = self.server;
        let lesson = self.lesson;
        let acknowledged = audited.visit.acknowledged.len();
        let write = lesson.accounts[acknowledged].request;
        let applied = audited.visit.furthest();

        loop {
            let mismatch = redo(server, &lesson.plan, &audited.visit.session, write).await.err()?;
            if mismatch.kind != MismatchKind::Refused {
                return None;
            }

            if mismatch.transcript.is_signed_out() && !audited.has_tried_sign_in {
                audited.has_tried_sign_in = true;
                let SignIn::Done(session) = self.sign_in(&audited.visit.session, acknowledged).await else {
                    return None;
                };
                audited.visit.session = session;
                continue;
            }

            // A token that was issued while a clock was wrong may be invalid, although an older one is not.
            if mismatch.transcript.is_signed_out() && server.io.has_changed_clocks() {
                let request = lesson.plan.name(write);
                server.io.warn(format!(
                    "a new attempt at {request} is not judged: its token has met a clock fault"
                ));
                return None;
            }

            // A write that has taken effect, perhaps only now, may be refused for that reason.
            self.read_again(audited).await;
            let is_absent = self.is_unknown_write_applied(audited) == Some(false);
            let is_repeatable = matches!(
                self.repetition(write, applied).await,
                Repetition::KeepsView | Repetition::ChangesView
            );
            if !is_absent && !is_repeatable {
                return None;
            }

            if !server.io.back_off(since, limit).await {
                return Some((if is_absent { State::after(acknowledged) } else { applied }, mismatch));
            }
        }
    }
}
