//! The calls of clients that a failure is about: those on the failing key, and the rest of its batch.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::netting::machine::Call;
use firedrill_core::netting::names::Key;
use firedrill_core::netting::store::Request;
use firedrill_core::time::Instant;

use crate::drill::{Called, words};
use crate::engine::api::{CallNumber, Operation, Response};
use crate::engine::call_words;
use crate::oracles::all::subsystem_of;
use crate::oracles::model;
use crate::oracles::subsystem::Subsystem;
use crate::outcome::{Entry, EntryKind, Violation};
use crate::scenario::Scenario;
use crate::scenario::model::HostIx;

/// How many calls are shown, the last ones.
const CALLS_MAX: usize = 6;

#[derive(Debug)]
struct Logged {
    at: Instant,
    host: HostIx,
    batch: Option<CallNumber>,
    operation: Operation,
    answer: Option<(Instant, String)>,
}

/// What the harness is judging.
#[derive(Debug, Default)]
enum Focus {
    #[default]
    Nothing,
    Response(CallNumber),
    Transaction(Vec<Key>),
}

#[derive(Debug, Default)]
pub(super) struct CallLog {
    calls: BTreeMap<CallNumber, Logged>,
    focus: Focus,
    /// The calls that the first violation is about.
    failing: Vec<CallNumber>,
    has_failed: bool,
}

impl Logged {
    fn key(&self) -> Option<&Key> {
        if let Operation::Core(Call::Record(_, movement)) | Operation::Transfer(movement) = &self.operation {
            Some(movement.key())
        } else if let Operation::Core(Call::Result(_, key)) | Operation::FindTransfer(key) = &self.operation {
            Some(key)
        } else {
            None
        }
    }
}

impl CallLog {
    pub(super) fn called(&mut self, at: Instant, host: HostIx, call: Called<'_>) {
        let logged = Logged { at, host, batch: call.batch, operation: call.operation.clone(), answer: None };
        self.calls.insert(call.number, logged);
    }

    pub(super) fn answered(&mut self, at: Instant, number: CallNumber, response: &Response) {
        if let Some(call) = self.calls.get_mut(&number).filter(|_| !self.has_failed) {
            call.answer = Some((at, call_words::response(response, None)));
        }
        self.focus = Focus::Response(number);
    }

    pub(super) fn transacted(&mut self, request: &Request) {
        self.focus = if let Request::Accept { movements, .. } = request {
            Focus::Transaction(movements.iter().map(|movement| movement.key().clone()).collect())
        } else if let Request::Transfer(movement) = request {
            Focus::Transaction(vec![movement.key().clone()])
        } else {
            Focus::Nothing
        };
    }

    /// A node has handled an input. If it replies, that follows from the last transaction.
    pub(super) fn stepped(&mut self, has_replies: bool) {
        if !has_replies {
            self.focus = Focus::Nothing;
        }
    }

    pub(super) fn violated(&mut self, violation: &Violation) {
        self.has_failed = true;
        let is_of_model = violation.oracle == model::RULE.name;
        if !is_of_model && subsystem_of(violation.oracle) != Some(Subsystem::Netting) {
            return;
        }

        let is_in_focus = |(number, call): &(&CallNumber, &Logged)| match &self.focus {
            Focus::Response(answered) => *number == answered,
            Focus::Transaction(keys) => call.key().is_some_and(|key| keys.contains(key)),
            Focus::Nothing => false,
        };
        let judged: BTreeMap<_, _> = self.calls.iter().filter(is_in_focus).collect();
        let keys: BTreeSet<&Key> = judged.values().filter_map(|call| call.key()).collect();
        let batches: BTreeSet<CallNumber> = judged.values().filter_map(|call| call.batch).collect();

        // The later movements of a batch cannot have affected the failing one.
        let last = judged.keys().next_back().copied().copied();
        let is_related = |(number, call): &(&CallNumber, &Logged)| {
            judged.contains_key(number)
                || call.key().is_some_and(|key| keys.contains(key))
                || (call.batch.is_some_and(|batch| batches.contains(&batch)) && Some(**number) < last)
        };
        self.failing = self.calls.iter().filter(is_related).map(|(number, _)| *number).collect();
    }

    /// Each failing call, and its response.
    pub(super) fn entries(&self, scenario: &Scenario) -> Vec<Entry> {
        let shown = &self.failing[self.failing.len().saturating_sub(CALLS_MAX)..];
        let mut entries = Vec::new();

        for call in shown.iter().map(|number| &self.calls[number]) {
            let node = Some(words::host_name(scenario, call.host).to_owned());
            let entry = |at: Instant, text| Entry {
                at_us: at.as_micros(),
                node: node.clone(),
                kind: EntryKind::Event,
                text,
            };

            let batch = if call.batch.is_some() { " in a batch" } else { "" };
            entries
                .push(entry(call.at, format!("receives {}{batch}", call_words::operation(&call.operation))));

            let subject = call.key().map_or(call_words::name(&call.operation), Key::as_str);
            entries.extend(
                call.answer.iter().map(|(at, answer)| entry(*at, format!("answers {subject}: {answer}"))),
            );
        }
        entries
    }
}
