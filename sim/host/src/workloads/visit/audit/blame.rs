//! Names the write that a difference is about, and the check that it fails.

use firedrill::record::{ExchangeRole, ShownExchange};
use firedrill::scenario::stack::BuiltInCheck;

use super::{Audit, Audited};
use crate::workloads::io::Failure;
use crate::workloads::visit::model::{Difference, State, View};
use crate::workloads::visit::reading::{STATUS, shown_field_name};
use crate::workloads::visit::session::Session;
use crate::workloads::visit::transcript::Transcript;

impl Audit<'_> {
    pub(super) fn describe(&self, difference: &Difference, session: &Session) -> String {
        format!("{} {}", self.lesson.plan.name(difference.read), difference.describe(&session.tag))
    }

    /// The failure for a difference. `write` has the number of the write to blame, from 1, and its attempts.
    pub(super) fn failure(
        &self,
        difference: &Difference,
        session: &Session,
        view: &View,
        write: Option<(usize, &[Transcript])>,
        fact: String,
    ) -> Failure {
        let read = view[&difference.read].transcript.as_ref().expect("a view keeps its reads");
        let symptom =
            if difference.path == STATUS { read.symptom() } else { shown_field_name(&difference.path) };
        let request = write.map_or(difference.read, |(number, _)| self.lesson.accounts[number - 1].request);

        let mut failure = Failure::new(&self.lesson.plan.label(request), &symptom, fact);
        let attempts = write.into_iter().flat_map(|(_, attempts)| attempts);
        failure.request.exchanges.extend(attempts.map(|attempt| attempt.shown(ExchangeRole::Write)));

        let shown_read = ShownExchange { focus: session.tag.clone(), ..read.shown(ExchangeRole::Read) };
        failure.request.exchanges.push(shown_read);
        failure
    }

    /// The check that a visit fails whose view fits none of its states.
    pub(super) fn blame(&self, audited: &Audited) -> (BuiltInCheck, Failure) {
        let Audited { visit, view, .. } = audited;
        let furthest = visit.furthest();
        let from_acknowledged = self.differences(audited, State::after(visit.acknowledged.len()));
        let from_furthest = self.differences(audited, furthest);
        assert!(!from_acknowledged.is_empty() && !from_furthest.is_empty(), "a view that fits is not blamed");

        let describe = |difference| self.describe(difference, &visit.session);
        let failure = |difference, write: Option<usize>, mut fact: String| {
            if let Some(write) = write {
                let request = self.lesson.plan.name(self.lesson.accounts[write - 1].request);
                fact += &format!("; {request} {}", visit.history(write));
            }
            self.failure(
                difference,
                &visit.session,
                view,
                write.map(|write| (write, &visit.write(write).attempts[..])),
                fact,
            )
        };

        let repeated =
            from_furthest.iter().find_map(|it| Some((it, self.repeated_write(it, furthest.writes)?)));
        if let Some((difference, write)) = repeated {
            let fact = format!("finds a write twice: {}", describe(difference));
            return (BuiltInCheck::WritesAppearOnce, failure(difference, Some(write), fact));
        }

        // A read that fails after an unacknowledged write has probably stumbled over a part of that write.
        let is_failure = |it: &Difference| it.path == STATUS && !it.seen[0].starts_with(['2', '3', '4']);
        let is_lost =
            |it: &&Difference| visit.unknown.is_none() || from_furthest.contains(it) && !is_failure(it);
        if let Some(difference) = from_acknowledged.iter().find(is_lost) {
            let write = self.last_change(difference, visit.acknowledged.len());

            if write.is_some() || visit.unknown.is_none() {
                // If an object was created twice, its deletion has removed only one of the copies.
                let is_undeleted = difference.expected.values.is_empty();
                let what = if is_undeleted {
                    "a lost deletion, or an object that was created twice"
                } else {
                    "a lost write"
                };
                let fact = format!("finds {what}: {}", describe(difference));
                return (BuiltInCheck::WritesLast, failure(difference, write, fact));
            }
        }

        let fact = format!(
            "finds half a write: {}, but {}",
            describe(&from_acknowledged[0]),
            describe(&from_furthest[0])
        );
        (BuiltInCheck::WritesAreWhole, failure(&from_furthest[0], Some(furthest.writes), fact))
    }

    /// The positions of the writes that may have gone wrong in a visit whose view fits none of its states.
    pub(super) fn suspect_writes(&self, audited: &Audited) -> Vec<usize> {
        let mut suspects = Vec::new();
        for state in audited.visit.states() {
            for difference in self.differences(audited, state) {
                // A read that fails hides the effects of all writes.
                if difference.path == STATUS {
                    suspects.extend(1..=state.writes);
                }
                suspects.extend(self.last_change(&difference, audited.visit.furthest().writes));
            }
        }
        suspects.into_iter().map(|write| self.lesson.accounts[write - 1].request).collect()
    }

    /// The values of a fact after so many writes.
    fn values_after(&self, Difference { read, path, .. }: &Difference, writes: usize) -> Option<&[String]> {
        Some(&self.lesson.model.reads[read].states.get(&State::after(writes))?.get(path)?.values)
    }

    /// The number of the last write, up to `writes`, that has changed a fact.
    pub(super) fn last_change(&self, difference: &Difference, writes: usize) -> Option<usize> {
        (1..=writes)
            .rfind(|write| self.values_after(difference, write - 1) != self.values_after(difference, *write))
    }

    /// The number of a write whose second application explains a difference: it has added an element, or added to a number.
    fn repeated_write(&self, difference: &Difference, writes: usize) -> Option<usize> {
        let number = |values: &[String]| if let [only] = values { only.parse::<f64>().ok() } else { None };
        let expected = &difference.expected.values;

        // If the fact is as it was before its last change, that change is missing.
        let last = self.last_change(difference, writes)?;
        if self.values_after(difference, last - 1) == Some(&difference.seen) {
            return None;
        }

        (1..=writes).find(|write| {
            let before = self.values_after(difference, write - 1).unwrap_or_default();
            let after = self.values_after(difference, *write).unwrap_or_default();

            let is_added =
                after.len() > before.len() && !expected.is_empty() && difference.seen.len() > expected.len();
            let step = number(after).zip(number(before)).map(|(after, before)| after - before);
            let excess =
                number(&difference.seen).zip(number(expected)).map(|(seen, expected)| seen - expected);
            difference.path != STATUS && (is_added || step.is_some() && step == excess)
        })
    }
}
